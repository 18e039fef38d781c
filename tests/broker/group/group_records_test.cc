#include "broker/group/group_records.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <sstream>

#include "absl/strings/escaping.h"
#include "proto/kafka/consumer_protocol.h"
#include "proto/types/offsets_topic.h"
#include "proto/types/status_macros.h"
#include "tests/support/matchers.h"

namespace barnabas::group {
namespace {

using support::HasErrorCode;

struct KafkaRecord {
  int32_t partition = 0;
  std::string key;
  // Empty for a tombstone.
  std::string value;
  // As Kafka prints it.
  std::string text;
};

std::vector<KafkaRecord> KafkaRecords() {
  std::vector<KafkaRecord> records;
  std::stringstream file;
  file << std::ifstream("tests/golden/kafka_group_records.txt").rdbuf()
       << std::ifstream("tests/golden/kafka_classic_records.txt").rdbuf();
  for (KafkaRecord record;
       std::getline(file >> record.partition >> record.key >> record.value,
                    record.text);) {
    record.key = absl::HexStringToBytes(record.key);
    record.value =
        record.value == "-" ? "" : absl::HexStringToBytes(record.value);
    // Kafka's caches of topics and of resolved patterns.
    if (record.key[1] == 4 || record.key[1] == 16) {
      EXPECT_THAT(DecodeKey(record.key),
                  HasErrorCode(ErrorCode::kUnsupportedFormat));
    } else {
      records.push_back(record);
    }
  }
  EXPECT_GT(records.size(), 30u);
  return records;
}

template <typename Value>
Value KafkaValueWith(const std::string& text) {
  for (const KafkaRecord& record : KafkaRecords()) {
    if (record.text.find(text) == std::string::npos) continue;
    return DecodeValue<Value>(record.value).value();
  }
  ADD_FAILURE() << "no record has " << text;
  return {};
}

template <typename Value>
absl::StatusOr<std::string> EncodeAgain(std::string_view bytes) {
  ASSIGN_OR_RETURN(const Value value, DecodeValue<Value>(bytes));
  return EncodeValue(value);
}

absl::StatusOr<std::string> EncodeAgain(RecordType type,
                                        std::string_view bytes) {
  const std::map<RecordType, absl::StatusOr<std::string> (*)(std::string_view)>
      codecs = {{RecordType::kOffset, EncodeAgain<OffsetValue>},
                {RecordType::kClassic, EncodeAgain<ClassicValue>},
                {RecordType::kGroup, EncodeAgain<GroupValue>},
                {RecordType::kMember, EncodeAgain<MemberValue>},
                {RecordType::kTargetEpoch, EncodeAgain<TargetEpochValue>},
                {RecordType::kTarget, EncodeAgain<TargetValue>},
                {RecordType::kCurrent, EncodeAgain<CurrentValue>}};
  return codecs.at(type)(bytes);
}

TEST(GroupRecordsTest, RecordsOfKafkaAreEncodedToTheSameBytes) {
  std::set<RecordType> types;
  for (const KafkaRecord& record : KafkaRecords()) {
    SCOPED_TRACE(record.text);
    ASSERT_OK_AND_ASSIGN(const RecordKey key, DecodeKey(record.key));
    EXPECT_EQ(EncodeKey(key), record.key);
    if (record.value.empty()) continue;
    EXPECT_EQ(EncodeAgain(key.type, record.value).value(), record.value);
    types.insert(key.type);
  }
  EXPECT_EQ(types.size(), 7u);
}

TEST(GroupRecordsTest, GroupsAreInTheSamePartitionsAsInKafka) {
  int negative_hashes = 0;
  for (const KafkaRecord& record : KafkaRecords()) {
    const std::string group = DecodeKey(record.key).value().group;
    EXPECT_EQ(OffsetsPartitionOf(group).value(), record.partition) << group;
    if (JavaStringHash(group) > 0x80000000) ++negative_hashes;
  }
  EXPECT_GT(negative_hashes, 0);
}

TEST(GroupRecordsTest, FieldsHaveTheValuesThatKafkaWrote) {
  const auto offset = KafkaValueWith<OffsetValue>("leaderEpoch=7");
  EXPECT_EQ(offset.offset, Offset(5'000'000'000));
  EXPECT_EQ(offset.leader_epoch, LeaderEpoch(7));
  EXPECT_EQ(offset.metadata.size(), 140u);
  EXPECT_EQ(KafkaValueWith<OffsetValue>("offset=42").leader_epoch,
            std::nullopt);
  EXPECT_EQ(KafkaValueWith<MemberValue>("pod-1"),
            (MemberValue{.instance_id = "pod-1",
                         .rack = "east",
                         .client_name = "first",
                         .host = "/127.0.0.1",
                         .topics = {"orders"},
                         .rebalance_timeout_ms = 300'000,
                         .assignor = "uniform"}));
  const auto current = KafkaValueWith<CurrentValue>("state=1");
  EXPECT_EQ(current.state, MemberState::kRevoking);
  EXPECT_EQ(current.revoking.at({offset.topic, PartitionIndex(3)}),
            GroupEpoch(2));
  EXPECT_EQ(KafkaValueWith<CurrentValue>("memberEpoch=3").epoch, GroupEpoch(3));
}

TEST(GroupRecordsTest, AClassicGroupHasTheValuesThatKafkaWrote) {
  const auto group = KafkaValueWith<ClassicValue>("generation=5");
  EXPECT_EQ(group.protocol_type, "consumer");
  EXPECT_EQ(group.generation, 5);
  EXPECT_EQ(group.protocol, "range");
  EXPECT_EQ(group.leader, "b");
  EXPECT_EQ(group.changed_ms, 1'700'000'000'000);
  ASSERT_EQ(group.members.size(), 2u);
  EXPECT_EQ(group.members[0].instance_id, std::nullopt);
  const ClassicValue::Member& member = group.members[1];
  EXPECT_EQ(member.id, "b");
  EXPECT_EQ(member.instance_id, "pod-1");
  EXPECT_EQ(member.client_name, "client-b");
  EXPECT_EQ(member.host, "/192.0.2.1");
  EXPECT_EQ(member.rebalance_timeout_ms, 300'000);
  EXPECT_EQ(member.session_timeout_ms, 45'000);
  EXPECT_EQ(KafkaValueWith<ClassicValue>("generation=6").leader, std::nullopt);
}

TEST(GroupRecordsTest, TheBytesOfConsumersAreDecodedInAllVersions) {
  const auto group = KafkaValueWith<ClassicValue>("generation=5");
  for (const ClassicValue::Member& member : group.members) {
    const auto subscription =
        kafka::DecodeConsumerBytes<kafka::ConsumerSubscription>(
            member.subscription)
            .value();
    EXPECT_THAT(subscription.topics, testing::ElementsAre("orders", "refunds"));
    const auto assignment =
        kafka::DecodeConsumerBytes<kafka::ConsumerAssignment>(member.assignment)
            .value();
    EXPECT_EQ(assignment.assigned_partitions.at(0).topic, "orders");
    EXPECT_THAT(assignment.assigned_partitions.at(0).partitions,
                testing::ElementsAre(subscription.version, 7));
    EXPECT_EQ(kafka::EncodeConsumerBytes(assignment), member.assignment);
  }
}

TEST(GroupRecordsTest, OwnFieldsHaveAFixedFormat) {
  GroupValue group{.epoch = GroupEpoch(9),
                   .topics = {{TopicId({1}), {"t", 2, 3, 4}}}};
  group.rebalances.emplace_back().set_group_epoch(9);
  const std::string bytes = EncodeValue(group);
  EXPECT_EQ(absl::BytesToHexString(bytes),
            "00000000000902"
            "904e240201000000000000000000000000000000"
            "02740000000200000003000000000000000400"
            "914e0402030809");
  EXPECT_EQ(EncodeAgain<GroupValue>(bytes).value(), bytes);
  group.topics.begin()->second.unsubscribed_ms.reset();
  EXPECT_EQ(DecodeValue<GroupValue>(EncodeValue(group)).value().topics,
            group.topics);
  const MemberValue member{.session_timeout_ms = 5};
  EXPECT_THAT(absl::BytesToHexString(EncodeValue(member)),
              testing::EndsWith("02000100904e0400000005"));
  EXPECT_EQ(DecodeValue<MemberValue>(EncodeValue(member)).value(), member);
  const MemberValue away{.uses_kafka = true, .left = true};
  EXPECT_THAT(absl::BytesToHexString(EncodeValue(away)),
              testing::EndsWith("02000100914e0101"));
  EXPECT_EQ(DecodeValue<MemberValue>(EncodeValue(away)).value(), away);
}

TEST(GroupRecordsTest, AClassicMemberHasTheFieldThatKafkaWrites) {
  const MemberValue member{.session_timeout_ms = 5,
                           .classic_protocols = {"range"}};
  EXPECT_THAT(absl::BytesToHexString(EncodeValue(member)),
              testing::HasSubstr("000f0100000005020672616e6765010000"));
  EXPECT_EQ(DecodeValue<MemberValue>(EncodeValue(member)).value(), member);
}

TEST(GroupRecordsTest, APrefixDoesNotMatchLongerNames) {
  constexpr RecordType kType = RecordType::kOffset;
  const std::string key = EncodeKey({kType, "ab", "cd", PartitionIndex(1)});
  EXPECT_TRUE(key.starts_with(KeyPrefix(kType)));
  EXPECT_TRUE(key.starts_with(KeyPrefix(kType, "ab")));
  EXPECT_TRUE(key.starts_with(KeyPrefix(kType, "ab", "cd")));
  EXPECT_FALSE(key.starts_with(KeyPrefix(kType, "a")));
  EXPECT_FALSE(key.starts_with(KeyPrefix(kType, "ab", "c")));
}

TEST(GroupRecordsTest, UnknownTagsAreSkippedAndUnknownVersionsRefused) {
  const auto decode = [](const char* hex) {
    return DecodeValue<TargetEpochValue>(absl::HexStringToBytes(hex));
  };
  EXPECT_EQ(decode("000000000007010502abcd").value().epoch, GroupEpoch(7));
  EXPECT_THAT(decode("00010000000700"),
              HasErrorCode(ErrorCode::kUnsupportedFormat));
}

TEST(GroupRecordsTest, MalformedRecordsAreCorrupt) {
  const auto corrupt = HasErrorCode(ErrorCode::kCorruptRecord);
  // An array that claims four billion elements.
  EXPECT_THAT(
      DecodeValue<TargetValue>(absl::HexStringToBytes("0000ffffffff0f00")),
      corrupt);
  for (const KafkaRecord& record : KafkaRecords()) {
    const RecordType type = DecodeKey(record.key).value().type;
    for (size_t size = 0; size < record.key.size(); ++size) {
      ASSERT_THAT(DecodeKey(record.key.substr(0, size)), corrupt);
    }
    for (size_t size = 0; size < record.value.size(); ++size) {
      ASSERT_THAT(EncodeAgain(type, record.value.substr(0, size)), corrupt);
    }
    // The codec of Kafka's messages ignores bytes after the last field.
    if (type == RecordType::kClassic) continue;
    ASSERT_THAT(EncodeAgain(type, record.value + "x"), corrupt);
  }
}

}  // namespace
}  // namespace barnabas::group
