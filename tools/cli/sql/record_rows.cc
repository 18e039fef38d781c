#include "tools/cli/sql/record_rows.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "metadata/schema/avro_schema.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "tools/cli/formats/field_text.h"
#include "tools/cli/output/tree.h"
#include "tools/cli/output/units.h"
#include "tools/cli/records/record_decoder.h"

namespace barnabas::cli {
namespace {

// Times from the year 10000 on would not sort as text.
constexpr int64_t kSortedTimesEndMs = 253'402'300'800'000;

// An object, for the operator ->>. The last header of a name counts, as in
// Kafka.
std::string HeadersObject(const record::RecordView& record) {
  std::map<std::string, std::optional<std::string>> last;
  for (const record::HeaderView& header : record.headers)
    last[ToUtf8(header.name)] = header.value;
  Tree object = Tree::Object();
  for (const auto& [name, value] : last) object.Add(name, BytesTree(value));
  return ToJson(object, false);
}

}  // namespace

void RecordTally::Add(const client::ConsumerPartition& partition,
                      int64_t offset, std::string_view reason) {
  int64_t& end = ends_[partition.partition];
  if (offset < end) return;
  end = offset + 1;
  if (count_++ == 0)
    example_ = absl::StrCat(PartitionLabel(partition), " offset ", offset, ": ",
                            AsAbsl(reason));
}

std::string RecordTally::TakeMessage(const char* what) {
  const int64_t count = std::exchange(count_, 0);
  if (count == 0) return "";
  return absl::StrCat(CountText(count), count == 1 ? " record " : " records ",
                      what, " (", example_, ")");
}

int64_t FirstTimeAtLeast(std::string_view text) {
  int64_t low = 0;
  for (int64_t high = kSortedTimesEndMs; low < high;) {
    const int64_t middle = low + (high - low) / 2;
    if (TimeText(middle) < text) {
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  return low;
}

RecordRows::RecordRows(const TopicColumns* columns,
                       const std::vector<ValueWatch*>* watches,
                       RecordTally* undecodable, DecimalChecks* decimal_checks,
                       SchemaCache* schemas, bool reads_errors, Source source)
    : columns_(*columns),
      watches_(*watches),
      undecodable_(*undecodable),
      decimal_checks_(*decimal_checks),
      schemas_(schemas),
      decodes_(reads_errors || !columns->fields().empty()),
      source_(std::move(source)),
      fields_(columns->fields().size()),
      buffers_(kFirstFieldColumn + fields_.size()) {}

absl::StatusOr<bool> RecordRows::Next() {
  if (chunk_ < chunks_.size() && chunks_[chunk_].records.empty()) ++chunk_;
  if (chunk_ == chunks_.size()) {
    chunk_ = 0;
    ASSIGN_OR_RETURN(chunks_, source_());
    if (chunks_.empty()) return false;
    for (const ReadChunk& each : chunks_) {
      if (schemas_ != nullptr && decodes_)
        RETURN_IF_ERROR(
            schemas_->Fetch(each.records, SchemaCache::Part::kValue));
    }
  }
  ReadChunk& chunk = chunks_[chunk_];
  record_ = chunk.records.data();
  chunk.records.remove_prefix(1);
  decoded_ = false;
  if (!chunk.malformed.empty()) Decode();
  return true;
}

void RecordRows::Decode() {
  if (std::exchange(decoded_, true)) return;
  std::ranges::fill(fields_, std::string_view());
  with_decimals_ = nullptr;
  error_ = chunks_[chunk_].malformed;
  if (record_->value.has_value() && decodes_) {
    const absl::Status status = DecodeValue();
    if (!status.ok()) error_ = AsStd(status.message());
  }
  if (!error_.empty())
    undecodable_.Add(chunks_[chunk_].partition, record_->offset.value(),
                     error_);
}

const RecordRows::Plan& RecordRows::PlanFor(const schema::ValueCodec* codec) {
  const auto [entry, added] = plans_.try_emplace(codec);
  Plan& plan = entry->second;
  if (!added) return plan;
  decimal_checks_.AddSchema(codec);
  const auto* const avro = dynamic_cast<const schema::AvroSchema*>(codec);
  if (avro == nullptr) return plan;
  if (decimals_.OccurIn(avro->root())) plan.with_decimals = &avro->root();
  if (avro->root().fields.empty()) return plan;
  plan.avro = avro;
  for (const schema::AvroType::Field& field : avro->root().fields) {
    const int index = columns_.Find(field.name);
    const bool read = index >= 0 && texts_[index].has_value();
    plan.wanted.push_back(read ? &*texts_[index] : nullptr);
    if (read) plan.fields.push_back(index);
  }
  return plan;
}

absl::Status RecordRows::DecodeValue() {
  SchemaCache::Opened opened{.payload = *record_->value};
  if (schemas_ != nullptr) {
    ASSIGN_OR_RETURN(opened,
                     schemas_->Open(*record_, SchemaCache::Part::kValue));
  }
  if (fields_.empty()) {
    json_.clear();
    if (opened.codec != nullptr)
      return opened.codec->Decode(opened.payload, &json_);
    const size_t first = opened.payload.find_first_not_of(" \t\r\n");
    if (first == std::string_view::npos || opened.payload[first] != '{')
      return absl::OkStatus();
  }
  if (opened.codec != nullptr &&
      opened.schema->version.schema().type() != v1::SCHEMA_TYPE_JSON) {
    const Plan& plan = PlanFor(opened.codec);
    with_decimals_ = plan.with_decimals;
    if (plan.avro != nullptr) {
      RETURN_IF_ERROR(plan.avro->DecodeFields(opened.payload, plan.wanted));
      for (const int index : plan.fields) fields_[index] = *texts_[index];
      return absl::OkStatus();
    }
    json_.clear();
    RETURN_IF_ERROR(opened.codec->Decode(opened.payload, &json_));
    opened.payload = json_;
    if (with_decimals_ != nullptr)
      with_decimals_ = AvroBranchOf(*with_decimals_, json_);
  }
  return DecodeFields(opened.payload,
                      [&](const std::string& name, std::string_view json) {
                        if (const int index = columns_.Find(name); index >= 0)
                          fields_[index] = json;
                      });
}

const schema::AvroType* RecordRows::DecimalTypeOf(const std::string& field) {
  if (with_decimals_ == nullptr) return nullptr;
  const schema::AvroType* const type = AvroItemOf(*with_decimals_, field);
  return type != nullptr && decimals_.OccurIn(*type) ? type : nullptr;
}

SqlValue RecordRows::Time() {
  int64_t ms = record_->timestamp_ms;
  if (ms < 0 || ms >= kSortedTimesEndMs) return {};
  std::string& text = buffers_[kTimeColumn];
  if (std::exchange(second_, ms / 1000) != ms / 1000) text = TimeText(ms);
  // The text ends with three digits and "Z".
  for (size_t i = 2; i <= 4; ++i, ms /= 10)
    text[text.size() - i] = static_cast<char>('0' + ms % 10);
  return SqlValue::Text(text);
}

SqlValue RecordRows::Get(int column) {
  return watches_[column]->Pass(Read(column));
}

SqlValue RecordRows::Read(int column) {
  switch (static_cast<RecordColumn>(std::min<int>(column, kFirstFieldColumn))) {
    case kPartitionColumn:
      return SqlValue::Integer(chunks_[chunk_].partition.partition);
    case kOffsetColumn:
      return SqlValue::Integer(record_->offset.value());
    case kTimeColumn:
      return Time();
    case kKeyColumn:
      return SqlValue::OfBytes(record_->key);
    case kValueColumn:
      return SqlValue::OfBytes(record_->value);
    case kHeadersColumn:
      return SqlValue::Text(buffers_[column] = HeadersObject(*record_));
    case kErrorColumn:
      Decode();
      return error_.empty() ? SqlValue() : SqlValue::Text(error_);
    case kFirstFieldColumn:
      break;
  }
  if (auto& text = texts_[column - kFirstFieldColumn]; !text.has_value()) {
    // Decoding again writes the same texts, so earlier values stay valid.
    text.emplace();
    if (!plans_.empty()) decoded_ = false;
    plans_.clear();
  }
  Decode();
  if (!error_.empty()) return {};
  const TopicColumns::Field& field =
      columns_.fields()[column - kFirstFieldColumn];
  const std::string_view json = fields_[column - kFirstFieldColumn];
  if (json == R"("")" && field.is_numeric()) {
    ValueWatch& watch = *watches_[column];
    if (field.type == FieldType::kEmpty &&
        !watch.IsUsed(ValueWatch::kOrdered | ValueWatch::kComputed |
                      ValueWatch::kTestedForNull |
                      ValueWatch::kComparedWithNumber))
      return SqlValue::Text("");
    watch.Note(ValueWatch::kBlank, "");
  }
  std::string& buffer = buffers_[column];
  if (const auto* const type = DecimalTypeOf(field.name);
      type != nullptr && !json.empty() && field.type != FieldType::kText) {
    buffer.clear();
    decimals_.AppendUnquoted(*type, json, *watches_[column], &buffer);
    // Only a string needs a second buffer.
    if (!buffer.starts_with('"')) return field.ValueOf(buffer, nullptr);
  }
  return field.ValueOf(json, &buffer);
}

}  // namespace barnabas::cli
