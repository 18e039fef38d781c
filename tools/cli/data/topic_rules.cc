#include "tools/cli/data/topic_rules.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"
#include "storage/log/append_rules.h"
#include "storage/log/batch_encoding.h"
#include "storage/record/batch_builder.h"
#include "storage/record/batch_check.h"
#include "storage/record/compression.h"
#include "storage/record/schema_frame.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/records/range_reader.h"

namespace barnabas::cli {
namespace {

// Settings come from the controllers, but brokers take records without them.
constexpr absl::Duration kSettingsPatience = absl::Seconds(2);

absl::StatusOr<v1::DescribeConfigResponse> SettingsOfScope(
    Session& session, v1::ScopeKind kind, const std::string& name) {
  ASSIGN_OR_RETURN(client::ClientOptions options, ClientOptionsFor(session));
  options.request_timeout =
      std::min(options.request_timeout, kSettingsPatience);
  ASSIGN_OR_RETURN(const auto admin, Connect(session, options));
  v1::DescribeConfigRequest request;
  request.mutable_scope()->set_kind(kind);
  request.mutable_scope()->set_name(name);
  return admin->DescribeConfig(request);
}

}  // namespace

TopicRules::TopicRules(Session* session, record::Codec codec)
    : session_(session), codec_(codec) {
  config_.message_bytes_max = kBatchBytesMax;
  config_.timestamp_after_max_ms = INT64_MAX;
}

absl::StatusOr<TopicRules> TopicRules::Load(Session& session,
                                            const std::string& topic,
                                            record::Codec codec) {
  TopicRules rules(&session, codec);
  ASSIGN_OR_RETURN(const auto admin, Connect(session));
  const absl::StatusOr<v1::TopicInfo> found = LookUpTopic(*admin, topic);
  if (found.ok()) {
    rules.partitions_ = found->partitions_size();
    if (found->batch_bytes_max() > 0)
      rules.config_.message_bytes_max = found->batch_bytes_max();
  } else if (CodeOf(found.status()) != ErrorCode::kUnknownTopic) {
    return found.status();
  }
  const auto described =
      found.ok() ? SettingsOfScope(session, v1::SCOPE_KIND_TOPIC, topic)
                 : SettingsOfScope(session, v1::SCOPE_KIND_CLUSTER, "");
  if (!described.ok()) {
    if (found.ok()) {
      rules.unchecked_ = absl::StrCat(
          "keys and timestamps are not checked in advance, "
          "because the settings of the topic cannot be read: ",
          described.status().message());
    }
    return rules;
  }
  std::string level_key;
  for (const v1::DescribedSetting& setting : described->settings()) {
    rules.ApplySetting(setting.key(), setting.value());
    if (setting.key() == "compression.type")
      level_key = absl::StrCat("compression.", setting.value(), ".level");
  }
  for (const v1::DescribedSetting& setting : described->settings()) {
    int level = 0;
    if (setting.key() == level_key && absl::SimpleAtoi(setting.value(), &level))
      rules.config_.compression.level = level;
  }
  return rules;
}

void TopicRules::ApplySetting(const std::string& key,
                              const std::string& value) {
  if (key == "schema.validation" && value != "none") schema_validation_ = value;
  if (key == "cleanup.policy") {
    config_.compaction.enabled = absl::StrContains(value, "compact");
  } else if (key == "message.timestamp.type" && value == "LogAppendTime") {
    config_.timestamp_type = record::TimestampType::kLogAppendTime;
  } else if (key == "compression.type") {
    config_.compression.codec =
        record::CodecOf(value == "uncompressed" ? "none" : value);
  }
  int64_t number = 0;
  if (!absl::SimpleAtoi(value, &number)) return;
  if (key == "num.partitions") partitions_ = number;
  if (key == "max.message.bytes") config_.message_bytes_max = number;
  if (key == "segment.bytes") config_.segment_bytes = number;
  if (key == "message.timestamp.before.max.ms")
    config_.timestamp_before_max_ms = number;
  if (key == "message.timestamp.after.max.ms")
    config_.timestamp_after_max_ms = number;
}

void TopicRules::WarnIfUnchecked(const client::ProducerRecord& record) {
  if (unchecked_.empty()) return;
  if (record.key.has_value()) {
    seen_key_ = true;
  } else if (!std::exchange(seen_no_key_, true)) {
    session_->WarnOnce(unchecked_);
  }
  // Only such input can be stored in part.
  if (record.timestamp_ms.has_value() || (seen_key_ && seen_no_key_))
    session_->WarnDespiteQuiet(std::exchange(unchecked_, ""));
}

absl::Status TopicRules::Check(const client::ProducerRecord& record) {
  WarnIfUnchecked(record);
  const int32_t partition = record.partition.value_or(0);
  if (partitions_.has_value() && (partition < 0 || partition >= *partitions_)) {
    return MakeError(
        ErrorCode::kUnknownPartition,
        absl::StrCat("the topic has partitions 0 to ", *partitions_ - 1,
                     ", not ", partition),
        "use a topic with more partitions, or -p N for all records");
  }
  if (record.timestamp_ms.has_value() ||
      (config_.compaction.enabled && !record.key.has_value())) {
    log::RecordRules rules(config_, session_->clock().WallMs());
    rules.Check(record.timestamp_ms.value_or(-1), record.key.has_value());
    const absl::Status refusal = rules.Result();
    if (!refusal.ok()) {
      return MakeError(CodeOf(refusal), RecordErrorsOf(refusal).front().message,
                       HintOf(refusal));
    }
  }
  for (const bool key : {true, false}) {
    const char* const part = key ? "key" : "value";
    const auto& bytes = key ? record.key : record.value;
    if (schema_validation_.empty() ||
        (schema_validation_ != part && schema_validation_ != "both") ||
        !bytes.has_value() ||
        record::SchemaFrameOf(
            *bytes, record.headers,
            key ? record::kKeySchemaHeader : record::kValueSchemaHeader))
      continue;
    return MakeError(
        ErrorCode::kInvalidRecord,
        absl::StrCat(
            "the ", part,
            " has no schema id, which schema.validation of the topic requires"),
        key ? "add --key-schema latest" : "add --schema latest");
  }
  return CheckSize(record);
}

// The producer sends a record near the limit in a batch of its own.
absl::Status TopicRules::CheckSize(const client::ProducerRecord& record) const {
  const auto bytes = static_cast<int64_t>(record::BatchBuilder::RecordBytesMax(
      record.key, record.value, record.headers));
  const int64_t limit =
      std::min(config_.message_bytes_max, config_.segment_bytes);
  // The limit is at least 1 KiB, so header and codec cannot fill its other
  // half.
  if (bytes <= limit / 2) return absl::OkStatus();
  if (bytes > kBatchBytesMax) {
    return MakeError(
        ErrorCode::kBatchTooLarge,
        absl::StrCat("the record takes ", bytes,
                     " bytes; the limit of a producer is ", kBatchBytesMax),
        "split the record");
  }
  record::BatchBuilder builder(codec_);
  builder.Append(/*timestamp_ms=*/-1, record.key, record.value, record.headers);
  const std::string batch = builder.Finish();
  if (std::ssize(batch) > limit) {
    return WithSize(
        MakeError(ErrorCode::kBatchTooLarge,
                  absl::StrCat("the record takes ", batch.size(),
                               " bytes; the limit of the topic is ", limit),
                  absl::StrCat("split the record, or raise ",
                               limit < config_.message_bytes_max
                                   ? "segment.bytes"
                                   : "max.message.bytes")),
        {std::ssize(batch), limit});
  }
  if (!config_.compression.Changes(codec_)) return absl::OkStatus();
  const std::string_view slices[] = {batch};
  ASSIGN_OR_RETURN(const record::BatchHeader header,
                   record::CheckBatch(slices));
  ASSIGN_OR_RETURN(
      const log::CheckedBatch checked,
      log::CheckRecords(header, slices, config_, session_->clock().WallMs()));
  return log::EncodeAgain(checked, slices, config_).status();
}

}  // namespace barnabas::cli
