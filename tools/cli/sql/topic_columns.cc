#include "tools/cli/sql/topic_columns.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/time/time.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "proto/types/units.h"
#include "tools/cli/output/json_reader.h"
#include "tools/cli/output/tree.h"
#include "tools/cli/records/record_decoder.h"

namespace barnabas::cli {
namespace {

constexpr int64_t kSampledRecords = 1000;
// The last offsets of a partition may be markers of transactions.
constexpr int64_t kSampledOfPartitionMin = 10;
constexpr int64_t kSampledBytesMax = 64 * kMiB;

const char* TypeOfJson(std::string_view json) {
  if (json.starts_with('"')) return "text";
  if (json.starts_with('{') || json.starts_with('[')) return "json";
  if (KindOfJson(json) == Tree::Kind::kBool) return "boolean";
  std::string buffer;
  const SqlValue value = SqlValue::OfJson(json, &buffer);
  if (!value.is_number()) return "text";
  return value.type == SqlValue::Type::kInteger ? "integer" : "real";
}

constexpr const char* kFieldTypeNames[] = {
    "stored", "integer", "real", "empty", "text", "boolean", "json", "mixed"};

FieldType FieldTypeOf(std::string_view json) {
  if (KindOfJson(json) == Tree::Kind::kBool) return FieldType::kBoolean;
  std::string buffer;
  SqlValue value = SqlValue::OfJson(json, &buffer);
  if (value.nested) return FieldType::kJson;
  if (value.bytes.empty()) return FieldType::kEmpty;
  if (!value.is_number()) value = SqlValue::OfCell(value.bytes);
  if (!value.is_number()) return FieldType::kText;
  return value.type == SqlValue::Type::kReal ? FieldType::kReal
                                             : FieldType::kInteger;
}

// During sampling, kStored means that the field has had no value.
FieldType CommonType(FieldType a, FieldType b) {
  if (a > b) std::swap(a, b);
  if (a == b || a == FieldType::kStored || a == FieldType::kEmpty) return b;
  if (b == FieldType::kEmpty) return a;
  return b <= FieldType::kText ? b : FieldType::kMixed;
}

// Older versions give columns only if a sampled record has them.
constexpr size_t kDeclaringVersionsMax = 50;

FieldType FieldTypeOf(schema::Column::Kind kind) {
  using enum schema::Column::Kind;
  switch (kind) {
    case kInteger:
      return FieldType::kInteger;
    case kReal:
    case kDecimal:
      return FieldType::kReal;
    case kText:
    case kTime:
      return FieldType::kText;
    case kBoolean:
      return FieldType::kBoolean;
    case kNested:
      return FieldType::kJson;
    case kMixed:
      break;
  }
  return FieldType::kMixed;
}

}  // namespace

const char* NameOf(FieldType type) {
  return kFieldTypeNames[static_cast<int>(type)];
}

absl::StatusOr<FieldType> FieldTypeNamed(std::string_view name) {
  for (int i = 0; i < std::ssize(kFieldTypeNames); ++i) {
    if (name == kFieldTypeNames[i]) return static_cast<FieldType>(i);
  }
  return MakeError(ErrorCode::kUnsupportedFormat,
                   absl::StrCat("a column has the unknown type ", AsAbsl(name)),
                   "use the version of barnabas that has written the file");
}

SqlValue TopicColumns::Field::ValueOf(std::string_view json,
                                      std::string* buffer) const {
  SqlValue value = SqlValue::OfJson(json, buffer);
  if (type == FieldType::kStored) value.nested = false;
  if (!is_numeric() || !json.starts_with('"')) return value;
  return value.bytes.empty() ? SqlValue() : SqlValue::OfCell(value.bytes);
}

std::string TopicColumns::Serialize() const {
  Tree object = Tree::Object();
  for (const Field& field : fields_)
    object.Add(field.name,
               Tree::Text(field.is_time ? kTimeCollation : NameOf(field.type)));
  return ToJson(object, false);
}

absl::StatusOr<TopicColumns> TopicColumns::Parse(const std::string& json) {
  ASSIGN_OR_RETURN(const Tree tree, ParseJson(json));
  TopicColumns columns;
  for (size_t i = 0; i < tree.items.size(); ++i) {
    if (tree.kind == Tree::Kind::kList) {
      columns.Add(tree.items[i].text);
    } else if (tree.items[i].text == kTimeCollation) {
      if (Field* const field = columns.Add(tree.keys[i], FieldType::kText))
        field->is_time = true;
    } else {
      ASSIGN_OR_RETURN(const FieldType type,
                       FieldTypeNamed(tree.items[i].text));
      columns.Add(tree.keys[i], type);
    }
  }
  return columns;
}

absl::StatusOr<TopicColumns> TopicColumns::Sample(
    const RangeReader::Options& options, const ReadRanges& ranges,
    SchemaCache* schemas, const std::string& topic) {
  const int64_t filled = std::max<int64_t>(
      1, std::ranges::count_if(
             ranges, [](const auto& each) { return !each.second.empty(); }));
  const int64_t share =
      std::max(kSampledOfPartitionMin, (kSampledRecords + filled - 1) / filled);
  // The order of the columns must not depend on which broker answers first.
  std::map<int32_t, TopicColumns> of_partitions;
  Codecs codecs;
  RangeReader reader(options);
  ReadRanges wanted = ranges;
  for (int pass = 0; pass < 2; ++pass) {
    std::map<int32_t, std::pair<int64_t, int64_t>> taken;
    RETURN_IF_ERROR(reader.Begin(wanted));
    while (!reader.done()) {
      ASSIGN_OR_RETURN(const auto chunks, reader.PollAll(absl::Seconds(1)));
      for (const ReadChunk& chunk : chunks) {
        auto& [records, bytes] = taken[chunk.partition.partition];
        // Binary values need no registry, and decoding names a failure again.
        if (schemas != nullptr)
          schemas->Fetch(chunk.records, SchemaCache::Part::kValue)
              .IgnoreError();
        for (const record::RecordView& record : chunk.records) {
          wanted[chunk.partition].begin = record.offset.value() + 1;
          if (!record.value.has_value()) continue;
          of_partitions[chunk.partition.partition].AddRecord(record, schemas,
                                                             codecs);
          bytes += std::ssize(*record.value);
          if (++records < share && bytes < kSampledBytesMax / filled) continue;
          RETURN_IF_ERROR(reader.Drop(chunk.partition));
          break;
        }
      }
    }
    for (auto& [partition, range] : wanted)
      range.begin = std::max(range.begin, range.end - share);
  }
  TopicColumns all;
  for (auto& [partition, columns] : of_partitions) {
    all.framed_ |= columns.framed_;
    all.undecodable_.Update(columns.undecodable_);
    for (Field& field : columns.fields_) {
      Field* const merged = all.Add(field.name);
      if (merged == nullptr) continue;
      merged->types.merge(field.types);
      merged->type = CommonType(merged->type, field.type);
    }
  }
  for (Field& field : all.fields_) {
    if (field.type == FieldType::kStored) field.type = FieldType::kReal;
    if (field.type == FieldType::kText && field.types.size() > 1)
      field.type = FieldType::kMixed;
  }
  if (schemas != nullptr && (!codecs.empty() || of_partitions.empty()))
    RETURN_IF_ERROR(all.AddDeclared(*schemas, topic, codecs));
  return all;
}

void TopicColumns::AddRecord(const record::RecordView& record,
                             SchemaCache* schemas, Codecs& codecs) {
  if (schemas == nullptr) return AddFieldsOf(*record.value);
  std::string json;
  const auto opened = schemas->Decode(record, SchemaCache::Part::kValue, &json);
  if (!opened.ok()) return undecodable_.Update(opened.status());
  framed_ |= opened->framed;
  if (opened->codec != nullptr)
    codecs[{opened->schema->version.id(), opened->codec->Indexes()}] =
        opened->codec;
  AddFieldsOf(opened->payload);
}

absl::Status TopicColumns::AddDeclared(SchemaCache& schemas,
                                       const std::string& topic,
                                       const Codecs& sampled) {
  ASSIGN_OR_RETURN(
      const auto versions,
      schemas.FetchVersions(topic + "-value", kDeclaringVersionsMax));
  const std::string message =
      sampled.empty() ? "" : sampled.begin()->second->MessageName();
  std::vector<const schema::ValueCodec*> codecs;
  for (const SchemaCache::Registered* const each : versions) {
    // A version need not have that message.
    if (const auto codec = each->parsed->CodecNamed(message); codec.ok())
      codecs.push_back(*codec);
  }
  for (const auto& each : sampled) codecs.push_back(each.second);
  if (!codecs.empty()) codec_ = codecs.front();
  std::set<std::string> declared;
  for (const schema::ValueCodec* const codec : codecs) {
    for (const schema::Column& column : codec->Columns()) {
      Field* const field = Add(column.name);
      if (field == nullptr) continue;
      // A sample would take a string of digits for a number.
      const FieldType type = FieldTypeOf(column.kind);
      if (declared.insert(column.name).second) field->type = type;
      if (field->type != type)
        field->type = std::max(field->type, type) == FieldType::kReal
                          ? FieldType::kReal
                          : FieldType::kMixed;
      field->is_time =
          field->type == FieldType::kText &&
          (field->is_time || column.kind == schema::Column::Kind::kTime);
    }
  }
  return absl::OkStatus();
}

void TopicColumns::AddFieldsOf(std::string_view value) {
  std::vector<std::pair<std::string, std::string_view>> found;
  const absl::Status decoded =
      DecodeFields(value, [&](const std::string& name, std::string_view json) {
        if (found.size() < kFieldsMax) found.emplace_back(name, json);
      });
  // A scan counts such records.
  if (!decoded.ok()) return;
  for (const auto& [name, json] : found) {
    Field* const field = Add(name);
    if (field == nullptr || json == "null") continue;
    field->types.insert(TypeOfJson(json));
    field->type = CommonType(field->type, FieldTypeOf(json));
  }
}

TopicColumns::Field* TopicColumns::Add(const std::string& name,
                                       FieldType type) {
  if (const int known = Find(name); known >= 0) return &fields_[known];
  if (fields_.size() >= kFieldsMax) return nullptr;
  std::string stem = ToUtf8(std::string_view(name).substr(0, 255));
  std::ranges::replace(stem, '\0', '_');
  std::string column = stem;
  for (int n = 2; !taken_.insert(absl::AsciiStrToLower(column)).second; ++n)
    column = absl::StrCat(stem, "_", n);
  indexes_[name] = static_cast<int>(fields_.size());
  fields_.push_back({name, column, {}, type});
  return &fields_.back();
}

void TopicColumns::AddLike(const Field& other) {
  if (Find(other.name) >= 0) return;
  if (Field* added = Add(other.name, other.type))
    added->is_time = other.is_time;
}

std::vector<std::string> TopicColumns::Names() const {
  std::vector<std::string> names(std::begin(kRecordColumnNames),
                                 std::end(kRecordColumnNames));
  for (const Field& field : fields_) names.push_back(field.column);
  return names;
}

std::string TopicColumns::Declaration() const {
  std::string text = absl::StrCat(
      "_partition INTEGER, _offset INTEGER, _time TEXT, _key TEXT, _value TEXT",
      fields_.empty() ? "" : " HIDDEN",
      ", _headers TEXT HIDDEN, _error TEXT HIDDEN");
  for (const Field& field : fields_) {
    absl::StrAppend(&text, ", ", SqlName(field.column));
    if (field.type == FieldType::kText) text += " TEXT";
    if (field.is_time) absl::StrAppend(&text, " COLLATE ", kTimeCollation);
    if (!field.is_numeric()) continue;
    text += " NUMERIC";
    // SQLite sorts integers faster without a collation.
    if (field.type != FieldType::kInteger)
      absl::StrAppend(&text, " COLLATE ", kNumberCollation);
  }
  return text;
}

std::vector<ValueWatch*> TopicColumns::AddWatches(const std::string& topic,
                                                  ValueChecks& checks) const {
  using enum ValueWatch::Source;
  std::vector<ValueWatch*> watches;
  const auto add = [&](const std::string& column, ValueWatch::Source source) {
    watches.push_back(
        checks.AddWatch(absl::StrCat(topic, ".", column), source));
  };
  for (const char* const name : kRecordColumnNames) add(name, kOtherColumn);
  // A wrong condition on these columns may prevent that any record is read.
  watches[kPartitionColumn]->Note(ValueWatch::kInteger, "0");
  watches[kOffsetColumn]->Note(ValueWatch::kInteger, "0");
  watches[kTimeColumn]->Note(ValueWatch::kIsoTime, kTimeExample);
  for (const Field& field : fields_) {
    add(field.column, !field.is_numeric()                 ? kOtherColumn
                      : field.type == FieldType::kInteger ? kIntegerColumn
                                                          : kRealColumn);
    // A view reads rows of `latest` that an earlier run has observed.
    if (field.type == FieldType::kJson)
      watches.back()->Note(ValueWatch::kNested, "{}");
  }
  return watches;
}

}  // namespace barnabas::cli
