#include "tools/cli/sql/avro_decimals.h"

#include <algorithm>
#include <limits>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "metadata/schema/avro_schema.h"
#include "tools/cli/formats/number_text.h"
#include "tools/cli/output/json_reader.h"

namespace barnabas::cli {
namespace {

bool ExceedsFloatingPoint(std::string_view decimal) {
  constexpr int kDigitsMax = std::numeric_limits<double>::digits10;
  if (decimal.size() <= kDigitsMax ||
      SqlValue::OfNumber(decimal).type == SqlValue::Type::kInteger)
    return false;
  decimal = decimal.substr(0, decimal.find_last_not_of("-0.") + 1);
  return !decimal.empty() &&
         std::ranges::count_if(decimal.substr(decimal.find_first_not_of("-0.")),
                               absl::ascii_isdigit) > kDigitsMax;
}

bool HasFieldsOf(const schema::AvroType& record, std::string_view json) {
  size_t count = 0;
  bool fits = true;
  const absl::Status read = ForEachJsonItem(
      json, [&](const std::string& name, std::string_view item) {
        if (record.positions.contains(name)) {
          ++count;
        } else {
          fits &= name == "@type" && PlainJson(item) == record.name;
        }
        return absl::OkStatus();
      });
  return read.ok() && fits && count == record.fields.size();
}

}  // namespace

const schema::AvroType* AvroBranchOf(const schema::AvroType& type,
                                     std::string_view json) {
  using enum schema::AvroType::Kind;
  if (type.kind != kUnion) return &type;
  std::vector<const schema::AvroType*> branches = type.items;
  std::erase_if(branches, [&](const schema::AvroType* each) {
    if (each->kind == kArray) return !json.starts_with('[');
    if (each->kind == kRecord || each->kind == kMap)
      return !json.starts_with('{');
    return each->kind < kBytes || !json.starts_with('"');
  });
  if (branches.size() > 1) {
    std::erase_if(branches, [&](const schema::AvroType* each) {
      return each->kind == kRecord && !HasFieldsOf(*each, json);
    });
  }
  return branches.size() == 1 ? branches.front() : nullptr;
}

const schema::AvroType* AvroItemOf(const schema::AvroType& type,
                                   const std::string& name) {
  if (!type.items.empty()) return type.items.front();
  const auto found = type.positions.find(name);
  return type.fields.empty() || found == type.positions.end()
             ? nullptr
             : type.fields[found->second].type;
}

bool AvroDecimals::OccurIn(const schema::AvroType& type) {
  const auto [entry, added] = occur_.try_emplace(&type, false);
  if (!added) return entry->second;
  std::set<const schema::AvroType*> visited;
  std::vector<const schema::AvroType*> pending = {&type};
  while (!pending.empty()) {
    const schema::AvroType* const next = pending.back();
    pending.pop_back();
    if (next->precision > 0) return entry->second = true;
    if (!visited.insert(next).second) continue;
    pending.insert(pending.end(), next->items.begin(), next->items.end());
    for (const auto& field : next->fields) pending.push_back(field.type);
  }
  return false;
}

void AvroDecimals::AppendUnquoted(const schema::AvroType& type,
                                  std::string_view json, ValueWatch& watch,
                                  std::string* out) {
  const schema::AvroType* const own = AvroBranchOf(type, json);
  if (own != nullptr && own->precision > 0) {
    // Another branch may have given a date or "NaN".
    const std::string_view digits = json.substr(1, json.size() - 2);
    if (NotationOf(digits) != Notation::kNone) {
      json = digits;
      if (ExceedsFloatingPoint(digits))
        watch.Note(ValueWatch::kLongDecimal, digits);
    }
  } else if (own != nullptr && OccurIn(*own)) {
    // Each item is a part of `json`. What follows a failure stays as it is.
    ForEachJsonItem(json, [&](const std::string& name, std::string_view item) {
      const schema::AvroType* const inner = AvroItemOf(*own, name);
      if (inner == nullptr) return absl::OkStatus();
      const size_t begin = item.data() - json.data();
      out->append(json.substr(0, begin));
      json.remove_prefix(begin + item.size());
      AppendUnquoted(*inner, item, watch, out);
      return absl::OkStatus();
    }).IgnoreError();
  }
  out->append(json);
}

}  // namespace barnabas::cli
