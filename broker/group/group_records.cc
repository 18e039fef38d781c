#include "broker/group/group_records.h"

#include <algorithm>
#include <type_traits>
#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/kafka/wire.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"

namespace barnabas::group {
namespace {

// All other values have version 0.
constexpr int16_t kOffsetVersion = 4;
constexpr int16_t kClassicVersion = 3;

// Kafka has at most one tagged field in each structure.
constexpr uint32_t kKafkaTag = 0;
constexpr uint32_t kRetentionTag = 10000;
constexpr uint32_t kKnownTopicsTag = 10000;
constexpr uint32_t kRebalancesTag = 10001;
constexpr uint32_t kSessionTimeoutTag = 10000;
constexpr uint32_t kKafkaMemberTag = 10001;

using kafka::Reader;
using kafka::Writer;

absl::Status Finish(const Reader& reader, const char* part) {
  if (reader.AtValidEnd()) return absl::OkStatus();
  return MakeError(
      ErrorCode::kCorruptRecord,
      absl::StrCat("the ", part, " of a group's record is malformed, ",
                   reader.bytes_left(), " bytes before its end"),
      "barnabas storage verify DIR");
}

void IgnoreField(size_t /*tag*/, Reader& /*field*/) {}

absl::Status Unsupported(const char* what, int number) {
  return MakeError(
      ErrorCode::kUnsupportedFormat,
      absl::StrCat("a group's record has the unknown ", what, " ", number),
      "start a newer version");
}

// Whether a name follows the group in the key; nullopt for an unknown type.
std::optional<bool> HasName(RecordType type) {
  switch (type) {
    case RecordType::kClassic:
    case RecordType::kGroup:
    case RecordType::kQueue:
    case RecordType::kTargetEpoch:
      return false;
    case RecordType::kProgress:
    case RecordType::kProgressRow:
    case RecordType::kOffset:
    case RecordType::kMember:
    case RecordType::kStaged:
    case RecordType::kTarget:
    case RecordType::kCurrent:
      return true;
  }
  return std::nullopt;
}

bool HasPartition(RecordType type) {
  return type == RecordType::kOffset || type == RecordType::kProgress ||
         type == RecordType::kProgressRow;
}

// A key begins with its type, and a value with its version.
Writer Begin(int16_t type_or_version) {
  Writer out;
  out.Int(type_or_version);
  return out;
}

std::string Finish(Writer& out, const Writer::Tags& tags) {
  out.EndStructure(tags);
  return out.Take();
}

// The partitions of one topic. Targets have no epochs.
struct TopicNumbers {
  std::vector<int32_t> partitions;
  std::vector<int32_t> epochs;
};

void WriteNumbers(const std::vector<int32_t>& numbers, Writer& out) {
  out.Count(numbers.size());
  for (const int32_t number : numbers) out.Int(number);
}

std::vector<int32_t> ReadNumbers(Reader& in) {
  std::vector<int32_t> numbers;
  in.Array([&] { numbers.push_back(in.Int<int32_t>()); });
  return numbers;
}

void WriteTopics(const std::map<TopicId, TopicNumbers>& topics, Writer& out) {
  out.Count(topics.size());
  for (const auto& [topic, numbers] : topics) {
    out.Id(topic);
    WriteNumbers(numbers.partitions, out);
    Writer::Tags tags;
    if (!numbers.epochs.empty()) WriteNumbers(numbers.epochs, tags[kKafkaTag]);
    out.EndStructure(tags);
  }
}

void WriteOwned(const std::map<TopicPartition, GroupEpoch>& owned,
                Writer& out) {
  std::map<TopicId, TopicNumbers> topics;
  for (const auto& [key, epoch] : owned) {
    TopicNumbers& numbers = topics[key.topic];
    numbers.partitions.push_back(key.partition.value());
    numbers.epochs.push_back(epoch.value());
  }
  WriteTopics(topics, out);
}

// Records from before KIP-1251 have no epochs; they get `member_epoch`.
std::map<TopicPartition, GroupEpoch> ReadOwned(Reader& in,
                                               GroupEpoch member_epoch) {
  std::map<TopicPartition, GroupEpoch> owned;
  in.Array([&] {
    const TopicId topic = in.Id();
    const std::vector<int32_t> partitions = ReadNumbers(in);
    std::vector<int32_t> epochs;
    in.EndStructure([&](size_t tag, Reader& field) {
      if (tag == kKafkaTag) epochs = ReadNumbers(field);
    });
    if (epochs.empty()) epochs.assign(partitions.size(), member_epoch.value());
    if (!in.Require(epochs.size() == partitions.size())) return;
    for (size_t i = 0; i < partitions.size(); ++i) {
      owned[{topic, PartitionIndex(partitions[i])}] = GroupEpoch(epochs[i]);
    }
  });
  return owned;
}

void ReadFields(Reader& in, OffsetValue& value) {
  value.offset = Offset(in.Int<int64_t>());
  const LeaderEpoch epoch(in.Int<int32_t>());
  if (epoch != kNoLeaderEpoch) value.leader_epoch = epoch;
  value.metadata = in.Text();
  value.commit_time_ms = in.Int<int64_t>();
  in.EndStructure([&](size_t tag, Reader& field) {
    if (tag == kKafkaTag) value.topic = field.Id();
    if (tag == kRetentionTag) value.retention_ms = field.Int<int64_t>();
  });
}

void ReadFields(Reader& in, KnownTopic& topic) {
  topic.name = in.Text();
  topic.first_partitions = in.Int<int32_t>();
  topic.partitions = in.Int<int32_t>();
  const auto unsubscribed_ms = in.Int<int64_t>();
  if (unsubscribed_ms != -1) topic.unsubscribed_ms = unsubscribed_ms;
  in.EndStructure(IgnoreField);
}

void ReadFields(Reader& in, GroupValue& value) {
  value.epoch = GroupEpoch(in.Int<int32_t>());
  in.EndStructure([&](size_t tag, Reader& field) {
    if (tag == kKafkaTag) {
      value.metadata_hash = field.Int<int64_t>();
    } else if (tag == kKnownTopicsTag) {
      field.Array([&] { ReadFields(field, value.topics[field.Id()]); });
    } else if (tag == kRebalancesTag) {
      field.Array([&] {
        field.Require(
            value.rebalances.emplace_back().ParseFromString(field.Text()));
      });
    }
  });
}

void ReadFields(Reader& in, MemberValue& value) {
  value.instance_id = in.Text();
  value.rack = in.Text();
  value.client_name = in.Text();
  value.host = in.Text();
  in.Array([&] { value.topics.push_back(in.Text()); });
  value.pattern = in.Text();
  value.rebalance_timeout_ms = in.Int<int32_t>();
  value.assignor = in.Text();
  in.EndStructure([&](size_t tag, Reader& field) {
    if (tag == kKafkaTag && field.Varint() != 0) {
      value.session_timeout_ms = field.Int<int32_t>();
      field.Array([&] {
        value.classic_protocols.push_back(field.Text());
        field.Bytes(field.Count());
        field.EndStructure(IgnoreField);
      });
      field.EndStructure(IgnoreField);
    }
    if (tag == kSessionTimeoutTag)
      value.session_timeout_ms = field.Int<int32_t>();
    if (tag == kKafkaMemberTag) {
      value.uses_kafka = true;
      value.left = field.Int<int8_t>() != 0;
    }
  });
}

void ReadFields(Reader& in, TargetEpochValue& value) {
  value.epoch = GroupEpoch(in.Int<int32_t>());
  in.EndStructure([&](size_t tag, Reader& field) {
    if (tag == kKafkaTag) value.time_ms = field.Int<int64_t>();
  });
}

void ReadFields(Reader& in, TargetValue& value) {
  in.Array([&] {
    const TopicId topic = in.Id();
    for (const int32_t partition : ReadNumbers(in)) {
      value.partitions.insert({topic, PartitionIndex(partition)});
    }
    in.EndStructure(IgnoreField);
  });
  in.EndStructure(IgnoreField);
}

void ReadFields(Reader& in, CurrentValue& value) {
  value.epoch = GroupEpoch(in.Int<int32_t>());
  value.previous_epoch = GroupEpoch(in.Int<int32_t>());
  value.state = static_cast<MemberState>(in.Int<int8_t>());
  in.Require(value.state >= MemberState::kStable &&
             value.state <= MemberState::kWaiting);
  value.assigned = ReadOwned(in, value.epoch);
  value.revoking = ReadOwned(in, value.epoch);
  in.EndStructure(IgnoreField);
}

void ReadFields(Reader& in, ClassicValue& value) {
  in.Require(kafka::Decoder(in.Bytes(in.bytes_left()), {kClassicVersion})
                 .Decode(value));
}

}  // namespace

std::string EncodeKey(const RecordKey& key) {
  Writer out = Begin(static_cast<int16_t>(key.type));
  out.KeyText(key.group);
  if (HasName(key.type).value_or(false)) out.KeyText(key.name);
  if (HasPartition(key.type)) out.Int(key.partition.value());
  if (key.type == RecordType::kProgressRow) out.Int(key.row);
  return out.Take();
}

absl::StatusOr<RecordKey> DecodeKey(std::string_view bytes) {
  Reader in(bytes);
  RecordKey key;
  key.type = static_cast<RecordType>(in.Int<int16_t>());
  const std::optional<bool> has_name = HasName(key.type);
  if (in.valid() && !has_name.has_value()) {
    return Unsupported("type", static_cast<int>(key.type));
  }
  key.group = in.KeyText();
  if (has_name.value_or(false)) key.name = in.KeyText();
  if (HasPartition(key.type)) key.partition = PartitionIndex(in.Int<int32_t>());
  if (key.type == RecordType::kProgressRow) key.row = in.Int<int32_t>();
  RETURN_IF_ERROR(Finish(in, "key"));
  return key;
}

std::string KeyPrefix(RecordType type) {
  return Begin(static_cast<int16_t>(type)).Take();
}

std::string KeyPrefix(RecordType type, std::string_view group) {
  Writer out = Begin(static_cast<int16_t>(type));
  out.KeyText(group);
  return out.Take();
}

std::string KeyPrefix(RecordType type, std::string_view group,
                      std::string_view name) {
  Writer out = Begin(static_cast<int16_t>(type));
  out.KeyText(group);
  out.KeyText(name);
  return out.Take();
}

std::string EncodeValue(const OffsetValue& value) {
  Writer out = Begin(kOffsetVersion);
  out.Int(value.offset.value());
  out.Int(value.leader_epoch.value_or(kNoLeaderEpoch).value());
  out.Text(value.metadata);
  out.Int(value.commit_time_ms);
  Writer::Tags tags;
  if (!value.topic.IsNil()) tags[kKafkaTag].Id(value.topic);
  if (value.retention_ms > 0) tags[kRetentionTag].Int(value.retention_ms);
  return Finish(out, tags);
}

std::string EncodeValue(const GroupValue& value) {
  Writer out = Begin(0);
  out.Int(value.epoch.value());
  Writer::Tags tags;
  if (value.metadata_hash != 0) tags[kKafkaTag].Int(value.metadata_hash);
  if (!value.topics.empty()) {
    Writer& field = tags[kKnownTopicsTag];
    field.Count(value.topics.size());
    for (const auto& [id, topic] : value.topics) {
      field.Id(id);
      field.Text(topic.name);
      field.Int(topic.first_partitions);
      field.Int(topic.partitions);
      field.Int(topic.unsubscribed_ms.value_or(-1));
      field.EndStructure({});
    }
  }
  if (!value.rebalances.empty()) {
    Writer& field = tags[kRebalancesTag];
    field.Count(value.rebalances.size());
    for (const v1::Rebalance& rebalance : value.rebalances) {
      field.Text(rebalance.SerializeAsString());
    }
  }
  return Finish(out, tags);
}

std::string EncodeValue(const MemberValue& value) {
  Writer out = Begin(0);
  out.TextOrNull(value.instance_id);
  out.TextOrNull(value.rack);
  out.Text(value.client_name);
  out.Text(value.host);
  out.Count(value.topics.size());
  for (const std::string& topic : value.topics) out.Text(topic);
  out.Text(value.pattern);
  out.Int(value.rebalance_timeout_ms);
  out.TextOrNull(value.assignor);
  Writer::Tags tags;
  // The structure is null for the members of other protocols.
  Writer& classic = tags[kKafkaTag];
  classic.Varint(value.IsClassic() ? 1 : 0);
  if (value.IsClassic()) {
    classic.Int(value.session_timeout_ms);
    classic.Count(value.classic_protocols.size());
    for (const std::string& name : value.classic_protocols) {
      classic.Text(name);
      classic.Text("");
      classic.EndStructure({});
    }
    classic.EndStructure({});
  }
  if (value.session_timeout_ms != 0) {
    tags[kSessionTimeoutTag].Int(value.session_timeout_ms);
  }
  if (value.uses_kafka) tags[kKafkaMemberTag].Int<int8_t>(value.left ? 1 : 0);
  return Finish(out, tags);
}

std::string EncodeValue(const TargetEpochValue& value) {
  Writer out = Begin(0);
  out.Int(value.epoch.value());
  Writer::Tags tags;
  if (value.time_ms != 0) tags[kKafkaTag].Int(value.time_ms);
  return Finish(out, tags);
}

std::string EncodeValue(const TargetValue& value) {
  std::map<TopicId, TopicNumbers> topics;
  for (const TopicPartition& key : value.partitions) {
    topics[key.topic].partitions.push_back(key.partition.value());
  }
  Writer out = Begin(0);
  WriteTopics(topics, out);
  return Finish(out, {});
}

std::string EncodeValue(const CurrentValue& value) {
  Writer out = Begin(0);
  out.Int(value.epoch.value());
  out.Int(value.previous_epoch.value());
  out.Int(static_cast<int8_t>(value.state));
  WriteOwned(value.assigned, out);
  WriteOwned(value.revoking, out);
  return Finish(out, {});
}

std::string EncodeValue(const ClassicValue& value) {
  kafka::Encoder encoder({kClassicVersion});
  encoder.out().Int(kClassicVersion);
  // It refuses only texts of 32 KiB or more, and members have shorter ones.
  static_cast<void>(encoder.Encode(value));
  return encoder.out().Take();
}

template <typename Value>
absl::StatusOr<Value> DecodeValue(std::string_view bytes) {
  Reader in(bytes);
  const auto version = in.Int<int16_t>();
  const int known = std::is_same_v<Value, OffsetValue>    ? kOffsetVersion
                    : std::is_same_v<Value, ClassicValue> ? kClassicVersion
                                                          : 0;
  if (in.valid() && version != known) return Unsupported("version", version);
  Value value;
  ReadFields(in, value);
  RETURN_IF_ERROR(Finish(in, "value"));
  return value;
}

template absl::StatusOr<OffsetValue> DecodeValue(std::string_view);
template absl::StatusOr<GroupValue> DecodeValue(std::string_view);
template absl::StatusOr<MemberValue> DecodeValue(std::string_view);
template absl::StatusOr<TargetEpochValue> DecodeValue(std::string_view);
template absl::StatusOr<TargetValue> DecodeValue(std::string_view);
template absl::StatusOr<CurrentValue> DecodeValue(std::string_view);
template absl::StatusOr<ClassicValue> DecodeValue(std::string_view);

}  // namespace barnabas::group
