#include "tools/cli/sql/decimal_checks.h"

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "metadata/schema/avro_schema.h"
#include "proto/types/text.h"

namespace barnabas::cli {
namespace {

const char* ExactWayFor(const std::string& operation) {
  if (operation == "+") return "decimal_add(A, B) is exact";
  if (operation == "-") return "decimal_sub(A, B) is exact";
  if (operation == "*") return "decimal_mul(A, B) is exact";
  if (operation == "avg()") return "sum() and count() are exact";
  if (operation == "/") return "decimal_mul(A, 0.25) is exact, unlike A / 4";
  if (operation == kUnparsedArithmetic)
    return "decimal_add(), decimal_sub() and decimal_mul() are exact";
  return "for an exact result, use whole cents, as in "
         "CAST(decimal_mul(COLUMN, 100) AS INTEGER)";
}

}  // namespace

DecimalChecks::Source* DecimalChecks::Field(std::string_view name) {
  const std::string lower = absl::AsciiStrToLower(AsAbsl(name));
  Source& field = sources_[{Kind::kField, lower}];
  field.content = &sources_[{Kind::kContent, lower}];
  field.content->is_content = true;
  return &field;
}

DecimalChecks::Sources DecimalChecks::ContentOf(const Sources& sources) {
  Sources contents;
  for (const Source* const source : sources) {
    if (source->content != nullptr) contents.insert(source->content);
  }
  return contents;
}

DecimalChecks::Source* DecimalChecks::Column(const std::string& table,
                                             const std::string& name) {
  return &sources_[{Kind::kColumn, table.empty() ? name : table + "." + name}];
}

DecimalChecks::Source* DecimalChecks::Function(const std::string& name) {
  Source* const source = &sources_[{Kind::kFunction, name + "()"}];
  MarkAsDecimal(source);
  return source;
}

void DecimalChecks::Add(const Sources& sources, bool mixed) {
  for (Source* const source : sources) {
    source->is_added = true;
    source->is_mixed |= mixed;
    are_added_ |= source->is_decimal;
    are_mixed_ |= source->is_decimal && mixed;
  }
}

void DecimalChecks::Round(const Sources& sources,
                          const std::string& operation) {
  for (Source* const source : sources) source->roundings.insert(operation);
}

void DecimalChecks::Store(const Sources& sources, Source* column) {
  for (Source* const source : sources) {
    source->copies.insert(column);
    if (source->is_decimal) MarkAsDecimal(column);
  }
}

void DecimalChecks::MarkAsDecimal(Source* source) {
  std::vector<Source*> pending = {source};
  while (!pending.empty()) {
    Source& next = *pending.back();
    pending.pop_back();
    if (std::exchange(next.is_decimal, true)) continue;
    are_added_ |= next.is_added;
    are_mixed_ |= next.is_mixed;
    pending.insert(pending.end(), next.copies.begin(), next.copies.end());
  }
}

void DecimalChecks::AddSchema(const schema::ValueCodec* codec,
                              std::string_view root) {
  if (!codecs_.insert({codec, root}).second) return;
  const auto* const avro = dynamic_cast<const schema::AvroSchema*>(codec);
  if (avro == nullptr) return;
  struct Place {
    const schema::AvroType* type;
    // The innermost field, and the type that directly contains this one.
    std::string_view name;
    const schema::AvroType* owner;
  };
  std::map<const schema::AvroType*, std::vector<Place>> places;
  std::vector<const schema::AvroType*> with_decimals;
  std::vector<Place> pending = {{&avro->root(), root, nullptr}};
  while (!pending.empty()) {
    const auto [type, name, owner] = pending.back();
    pending.pop_back();
    if (type->precision > 0) {
      MarkAsDecimal(Field(name));
      if (name == "_value") MarkAsDecimal(ItemsOfValue());
      NoteScale(type->scale);
      with_decimals.push_back(type);
    }
    places[type].push_back({type, name, owner});
    // A record can contain itself.
    if (places[type].size() > 1) continue;
    for (const schema::AvroType* const item : type->items)
      pending.push_back({item, name, type});
    for (const auto& field : type->fields)
      pending.push_back({field.type, field.name, type});
  }
  while (!with_decimals.empty()) {
    const schema::AvroType* const type = with_decimals.back();
    with_decimals.pop_back();
    for (const Place& place : std::exchange(places[type], {})) {
      MarkAsDecimal(Field(place.name)->content);
      with_decimals.push_back(place.owner);
    }
  }
}

std::map<std::string, std::string> DecimalChecks::Explain() const {
  std::map<std::string, std::string> warnings;
  for (const auto& [key, source] : sources_) {
    if (!source.is_decimal) continue;
    for (const std::string& operation : source.roundings)
      warnings.try_emplace(
          operation,
          absl::StrCat(operation, " computes with the decimals of ", key.second,
                       " in floating point, which can round; ",
                       ExactWayFor(operation),
                       "; CAST(COLUMN AS REAL) accepts the rounding"));
  }
  return warnings;
}

void DecimalChecks::Clear() {
  std::erase_if(sources_, [](const auto& each) {
    return each.first.first != Kind::kColumn || !each.second.is_decimal;
  });
  for (auto& [key, source] : sources_) source = {.is_decimal = true};
  codecs_.clear();
  are_added_ = are_mixed_ = false;
  if (sources_.empty()) scale_max_ = 0;
}

}  // namespace barnabas::cli
