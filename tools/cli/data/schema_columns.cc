#include "tools/cli/data/schema_columns.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "glog/logging.h"
#include "metadata/schema/avro_schema.h"
#include "metadata/schema/value_text.h"
#include "proto/types/error.h"
#include "proto/types/json_string.h"
#include "proto/types/status_macros.h"
#include "tools/cli/output/json_reader.h"

namespace barnabas::cli {
namespace {

std::string FoldedName(std::string name) {
  std::erase_if(name, [](char c) { return c == '_' || c == '-' || c == ' '; });
  absl::AsciiStrToLower(&name);
  return name;
}

bool TakesAvroString(const schema::AvroType& type) {
  using enum schema::AvroType::Kind;
  return type.kind == kString ||
         (type.kind == kUnion &&
          std::ranges::count(type.items, kString, &schema::AvroType::kind) > 0);
}

std::string TypedCell(const schema::Column& column, const std::string& cell) {
  using enum schema::Column::Kind;
  if (cell.empty() && column.nullable) return "null";
  if (int64_t number = 0;
      column.kind == kInteger && absl::SimpleAtoi(cell, &number))
    return absl::StrCat(number);
  if (bool truth = false;
      column.kind == kBoolean && absl::SimpleAtob(cell, &truth))
    return truth ? "true" : "false";
  if (column.kind == kNested && CheckJson(cell).ok()) return cell;
  double real = 0;
  // An overflow is no infinity.
  if (column.kind != kReal || !absl::SimpleAtod(cell, &real) ||
      (std::isinf(real) && std::ranges::any_of(cell, absl::ascii_isdigit)))
    return JsonQuoted(cell);
  std::string json;
  schema::AppendReal(real, &json);
  return json;
}

}  // namespace

SchemaColumns::SchemaColumns(const schema::ValueCodec& codec,
                             std::function<void(const std::string&)> warn)
    : warn_(std::move(warn)) {
  for (const schema::Column& column : codec.Columns()) {
    fields_[column.name] = {
        .column = column,
        .keeps_spaces = column.kind == schema::Column::Kind::kText ||
                        column.kind == schema::Column::Kind::kMixed};
    similar_names_[FoldedName(column.name)].insert(column.name);
    if (!column.json_name.empty()) json_names_[column.json_name] = column.name;
  }
  // Symbols, dates and bytes are text in JSON, but have no spaces.
  if (const auto* avro = dynamic_cast<const schema::AvroSchema*>(&codec)) {
    for (const schema::AvroType::Field& each : avro->root().fields)
      fields_[each.name].keeps_spaces = TakesAvroString(*each.type);
  }
  // An empty message shows what readers get for missing values. It is invalid
  // only in proto2, whose fields all have presence.
  std::string empty;
  if (codec.MessageName().empty() || !codec.Decode("", &empty).ok() ||
      !empty.starts_with('{'))
    return;
  const auto take = [this](const std::string& name, std::string_view json) {
    // An empty text, list or map is what an empty cell says.
    if (json != "null" && json != "\"\"" && json != "[]" && json != "{}") {
      fields_[name].zero = json;
      fields_[name].keeps_spaces = false;
    }
    return absl::OkStatus();
  };
  CHECK(ForEachJsonItem(empty, take).ok()) << "a codec writes valid JSON";
}

absl::StatusOr<SchemaColumns::Field*> SchemaColumns::FindField(
    const std::string& name) {
  if (const auto exact = fields_.find(name); exact != fields_.end())
    return &exact->second;
  if (const auto second = json_names_.find(name); second != json_names_.end())
    return &fields_[second->second];
  const auto similar = similar_names_.find(FoldedName(name));
  if (similar == similar_names_.end()) return nullptr;
  const std::set<std::string>& names = similar->second;
  if (names.size() == 1) return &fields_[*names.begin()];
  const auto differs_in_case = [&](const std::string& each) {
    return absl::EqualsIgnoreCase(each, name);
  };
  if (std::ranges::count_if(names, differs_in_case) == 1)
    return &fields_[*std::ranges::find_if(names, differs_in_case)];
  return MakeError(ErrorCode::kInvalidRecord,
                   absl::StrCat("column ", JsonQuoted(name),
                                " fits several fields of the schema: ",
                                absl::StrJoin(names, ", ")),
                   "write its name in the header exactly as the schema does");
}

void SchemaColumns::WarnOfZero(Field& field, const char* cause) {
  if (field.zero.empty() || std::exchange(field.warned, true)) return;
  warn_(absl::StrCat(
      "the field ", field.column.name, " is stored as ", field.zero, " ", cause,
      ", because it cannot be null; declare it \"optional\" in the Protobuf "
      "schema, or give it a value in the input"));
}

absl::StatusOr<std::string> SchemaColumns::ConvertRow(std::string_view row) {
  std::vector<std::pair<std::string, std::string_view>> cells;
  std::set<const Field*> filled;
  RETURN_IF_ERROR(
      ForEachJsonItem(row, [&](const std::string& name, std::string_view json) {
        cells.emplace_back(name, json);
        if (const auto exact = fields_.find(name); exact != fields_.end())
          filled.insert(&exact->second);
        return absl::OkStatus();
      }));
  std::string typed = "{";
  bool has_unknown_column = false;
  for (const auto& [name, json] : cells) {
    if (typed.size() > 1) typed += ',';
    ASSIGN_OR_RETURN(Field* const field, FindField(name));
    // A second column for one field keeps its name, so that no cell is dropped.
    if (field == nullptr ||
        (field->column.name != name && !filled.insert(field).second)) {
      has_unknown_column = true;
      absl::StrAppend(&typed, JsonQuoted(name), ":", std::string(json));
      continue;
    }
    const schema::Column& column = field->column;
    // With --typed, an empty cell is already null.
    std::string cell = json == "null" ? "" : PlainJson(json);
    if (!field->keeps_spaces) absl::StripAsciiWhitespace(&cell);
    if (cell.empty()) WarnOfZero(*field, "where its cell is empty");
    absl::StrAppend(&typed, JsonQuoted(column.name), ":",
                    TypedCell(column, cell));
  }
  // The codec refuses a row with an unknown column.
  if (!has_unknown_column && filled.size() < fields_.size()) {
    for (auto& [name, field] : fields_) {
      if (!filled.contains(&field))
        WarnOfZero(field, "where the CSV has no column for it");
    }
  }
  return typed + "}";
}

absl::Status SchemaColumns::CheckDocument(std::string_view json) {
  if (json.find("null") == std::string_view::npos) return absl::OkStatus();
  // The codec explains why another text is invalid.
  const absl::StatusOr<std::string_view> object = CheckJson(json);
  if (!object.ok() || !object->starts_with('{')) return absl::OkStatus();
  return ForEachJsonItem(
      *object, [this](const std::string& name, std::string_view value) {
        if (value != "null") return absl::OkStatus();
        // The codec also explains a name that fits no single field.
        if (Field* const field = FindField(name).value_or(nullptr))
          WarnOfZero(*field, "where the input has null");
        return absl::OkStatus();
      });
}

}  // namespace barnabas::cli
