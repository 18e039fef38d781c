#include "tools/cli/sql/flink_ddl.h"

#include <set>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "metadata/schema/avro_schema.h"
#include "proto/types/error.h"
#include "proto/types/units.h"
#include "tools/cli/sql/database.h"

namespace barnabas::cli {
namespace {

const char* FlinkType(const std::set<std::string>& types) {
  const std::string all = absl::StrJoin(types, ",");
  if (all == "integer") return "BIGINT";
  if (all == "real" || all == "integer,real") return "DOUBLE";
  return all == "boolean" ? "BOOLEAN" : "STRING";
}

std::string FlinkName(const std::string& name) {
  return absl::StrCat("`", absl::StrReplaceAll(name, {{"`", "``"}}), "`");
}

absl::Status NotInFlink(const std::string& what) {
  return MakeError(
      ErrorCode::kUnsupportedFeature, "Flink SQL has " + what,
      "publish the fields as JSON with barnabas view, and read that topic");
}

bool AppendFlinkType(const schema::AvroType& type, int level,
                     std::string* text) {
  using enum schema::AvroType::Kind;
  using Time = schema::TimeUnit::Kind;
  if (level > schema::kSchemaLevelsMax || text->size() > kMiB) return false;
  const auto add = [&](const std::string& word) {
    return !text->append(word).empty();
  };
  if (type.precision > 0)
    return add(absl::StrCat("DECIMAL(", type.precision, ", ", type.scale, ")"));
  // Flink's format has no finer times, so these stay numbers.
  if (type.time.has_value() && type.time->digits <= 3)
    return add(type.time->kind == Time::kDate   ? "DATE"
               : type.time->kind == Time::kTime ? "TIME(3)"
                                                : "TIMESTAMP(3)");
  switch (type.kind) {
    case kBoolean:
    case kInt:
    case kFloat:
    case kDouble:
      return add(absl::AsciiStrToUpper(type.name));
    case kLong:
      return add("BIGINT");
    case kNull:
    case kString:
    case kEnum:
      return add("STRING");
    case kBytes:
    case kFixed:
      return add("BYTES");
    case kArray:
    case kMap:
      return add(type.kind == kMap ? "MAP<STRING, " : "ARRAY<") &&
             AppendFlinkType(*type.items[0], level + 1, text) && add(">");
    case kUnion: {
      auto branches = type.items;
      std::erase_if(branches,
                    [](const auto* each) { return each->kind == kNull; });
      return branches.size() == 1 && AppendFlinkType(*branches[0], level, text);
    }
    case kRecord:
      break;
  }
  add("ROW<");
  for (const schema::AvroType::Field& field : type.fields) {
    add((&field == type.fields.data() ? "" : ", ") + FlinkName(field.name) +
        " ");
    if (!AppendFlinkType(*field.type, level + 1, text)) return false;
  }
  return add(">");
}

}  // namespace

absl::StatusOr<std::string> FlinkDdl(const std::string& topic,
                                     const TopicColumns& columns,
                                     const std::string& bootstrap,
                                     const std::string& registry) {
  const auto* const avro =
      dynamic_cast<const schema::AvroSchema*>(columns.codec());
  if ((columns.framed() || columns.codec() != nullptr) &&
      (avro == nullptr || avro->root().fields.empty()))
    return NotInFlink(
        "a format only for records of Avro among those with a schema id");
  if (avro != nullptr && registry.empty())
    return MakeError(
        ErrorCode::kUnsupportedFeature,
        "no broker has the REST API of the registry, which Flink needs",
        "add listeners.schemas to the node files");
  const bool raw = columns.fields().empty();
  std::string text = absl::StrCat("CREATE TABLE ", FlinkName(topic), " (\n",
                                  raw ? "  `_value` STRING,\n" : "");
  std::string format = raw ? "'raw'" : "'json'";
  if (avro != nullptr) {
    format = "'avro-confluent',\n  'avro-confluent.url' = " + SqlText(registry);
    for (const schema::AvroType::Field& field : avro->root().fields) {
      absl::StrAppend(&text, "  ", FlinkName(field.name), " ");
      if (!AppendFlinkType(*field.type, 0, &text))
        return NotInFlink(
            "no type for the union or the recursion in the field " +
            field.name);
      text += ",\n";
    }
  } else {
    for (const TopicColumns::Field& field : columns.fields())
      absl::StrAppend(&text, "  ", FlinkName(field.name), " ",
                      FlinkType(field.types), ",\n");
  }
  std::string time = "_time";
  while (columns.Find(time) >= 0) time += "_";
  absl::StrAppendFormat(
      &text,
      "  `%1$s` TIMESTAMP_LTZ(3) METADATA FROM 'timestamp',\n"
      "  WATERMARK FOR `%1$s` AS `%1$s` - INTERVAL '5' SECOND\n"
      ") WITH (\n"
      "  'connector' = 'kafka',\n"
      "  'topic' = %2$s,\n"
      "  'properties.bootstrap.servers' = %3$s,\n"
      "  'properties.isolation.level' = 'read_committed',\n"
      "  'scan.startup.mode' = 'earliest-offset',\n"
      "  'format' = %4$s\n"
      ");\n",
      time, SqlText(topic), SqlText(bootstrap), format);
  return text;
}

}  // namespace barnabas::cli
