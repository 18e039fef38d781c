// The records of __consumer_offsets, in Kafka's format (KIP-848).
//
// A key is its type (2 bytes), the group, and then topic and partition or the
// member id. Values that Kafka does not have are tagged fields from 10,000 on,
// which Kafka's tools skip.
//
//   record   tag    content
//   kOffset  10000  i64 retention ms
//   kGroup   10000  array of {uuid topic, string name, i32 first partitions,
//                   i32 partitions, i64 unsubscribed ms or -1, tagged fields}
//   kGroup   10001  array of bytes, each a barnabas.v1.Rebalance
//   kMember  0      Kafka's field for a classic member, from level 14 on. Its
//                   protocols have names, but no subscriptions
//   kMember  10000  i32 session timeout ms
//   kMember  10001  only for Kafka's members: i8, 1 if the member has left
//
// Decoding fails with CORRUPT_RECORD, and with UNSUPPORTED_FORMAT for an
// unknown type or version.
#ifndef BARNABAS_BROKER_GROUP_GROUP_RECORDS_H_
#define BARNABAS_BROKER_GROUP_GROUP_RECORDS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "barnabas/v1/groups.pb.h"
#include "proto/kafka/codec.h"
#include "proto/types/offsets.h"
#include "proto/types/strong_int.h"
#include "proto/types/topic_partition.h"

namespace barnabas::group {

// Increases with each rebalance. The epoch of a member is the group epoch that
// it has reached.
using GroupEpoch = StrongInt<struct GroupEpochTag, int32_t>;

enum class RecordType : int16_t {
  kOffset = 1,
  kClassic = 2,
  kGroup = 3,
  kMember = 5,
  kTargetEpoch = 6,
  kTarget = 7,
  kCurrent = 8,
  // Our own. The value is a StagedOffsetsValue of transaction_state.proto.
  kStaged = 10000,
  // Those of queues, whose values are messages of queue_state.proto.
  kProgress = 10010,
  kProgressRow = 10011,
  kQueue = 10012,
};

struct RecordKey {
  RecordType type = RecordType::kOffset;
  std::string group;
  // The topic of kOffset; the member id of kMember, kTarget and kCurrent; the
  // producer id of kStaged, in decimal digits; the text of the topic id of
  // kProgress and kProgressRow.
  std::string name;
  // Only for kOffset, kProgress and kProgressRow.
  PartitionIndex partition;
  // Only for kProgressRow.
  int32_t row = 0;

  bool operator==(const RecordKey&) const = default;
};

std::string EncodeKey(const RecordKey& key);
absl::StatusOr<RecordKey> DecodeKey(std::string_view bytes);
// The bytes with which all keys of a type, a group or a name begin.
std::string KeyPrefix(RecordType type);
std::string KeyPrefix(RecordType type, std::string_view group);
std::string KeyPrefix(RecordType type, std::string_view group,
                      std::string_view name);

struct OffsetValue {
  Offset offset;
  std::optional<LeaderEpoch> leader_epoch;
  std::string metadata;
  int64_t commit_time_ms = 0;
  TopicId topic;
  // If positive, the client has asked to keep the offset at least this long.
  int64_t retention_ms = -1;
};

// A topic to which members of a group subscribe, or subscribed earlier.
struct KnownTopic {
  std::string name;
  // The number of partitions when the group first subscribed, which is 0 if the
  // topic did not exist then, and at the last rebalance.
  int32_t first_partitions = 0;
  int32_t partitions = 0;
  // When the last subscription ended. Absent while there is one.
  std::optional<int64_t> unsubscribed_ms;

  bool operator==(const KnownTopic&) const = default;
};

struct GroupValue {
  GroupEpoch epoch;
  std::map<TopicId, KnownTopic> topics;
  // The last rebalances, oldest first.
  std::vector<v1::Rebalance> rebalances;
  // Kafka's hash of the subscribed topics. Barnabas uses `topics` instead.
  int64_t metadata_hash = 0;
};

// Texts are empty if the member has none.
struct MemberValue {
  bool IsClassic() const { return !classic_protocols.empty(); }

  std::string instance_id;
  std::string rack;
  std::string client_name;
  std::string host;
  std::vector<std::string> topics;
  std::string pattern;
  int32_t rebalance_timeout_ms = 0;
  std::string assignor;
  int32_t session_timeout_ms = 0;
  // The member uses one of Kafka's protocols, and has no stream.
  bool uses_kafka = false;
  // Such a member is static and has left, so another one may take its place.
  bool left = false;
  // Only for a classic member of a mixed group: the names of its own assignors.
  // It was told to use the first one.
  std::vector<std::string> classic_protocols = {};

  bool operator==(const MemberValue&) const = default;
};

// The members of a classic group, in version 3 of Kafka's value.
struct ClassicValue {
  struct Member {
    std::string id = {};
    std::optional<std::string> instance_id = {};
    std::string client_name = {};
    std::string host = {};
    int32_t rebalance_timeout_ms = 0;
    int32_t session_timeout_ms = 0;
    std::string subscription = {};
    std::string assignment = {};

    void Fields(auto& f) {
      WIRE_FIELD(id);
      WIRE_FIELD(instance_id);
      WIRE_FIELD(client_name);
      WIRE_FIELD(host);
      WIRE_FIELD(rebalance_timeout_ms);
      WIRE_FIELD(session_timeout_ms);
      WIRE_FIELD(subscription, kafka::AsBytes());
      WIRE_FIELD(assignment, kafka::AsBytes());
    }
  };

  std::string protocol_type = {};
  int32_t generation = 0;
  // Both are null if there are no members.
  std::optional<std::string> protocol = {};
  std::optional<std::string> leader = {};
  int64_t changed_ms = 0;
  std::vector<Member> members = {};

  void Fields(auto& f) {
    WIRE_FIELD(protocol_type);
    WIRE_FIELD(generation);
    WIRE_FIELD(protocol);
    WIRE_FIELD(leader);
    WIRE_FIELD(changed_ms);
    WIRE_FIELD(members);
  }
};

// The group epoch for which the targets were computed.
struct TargetEpochValue {
  GroupEpoch epoch;
  int64_t time_ms = 0;
};

// The partitions that a member should have.
struct TargetValue {
  std::set<TopicPartition> partitions;

  bool operator==(const TargetValue&) const = default;
};

enum class MemberState : int8_t {
  kStable = 0,
  // The member must release partitions.
  kRevoking = 1,
  // The member waits for partitions that others must release.
  kWaiting = 2,
};

// The partitions that a member has, each with the member epoch at which it got
// the partition (KIP-1251).
struct CurrentValue {
  GroupEpoch epoch;
  GroupEpoch previous_epoch;
  MemberState state = MemberState::kStable;
  std::map<TopicPartition, GroupEpoch> assigned;
  std::map<TopicPartition, GroupEpoch> revoking;

  bool operator==(const CurrentValue&) const = default;
};

std::string EncodeValue(const OffsetValue& value);
std::string EncodeValue(const GroupValue& value);
std::string EncodeValue(const MemberValue& value);
std::string EncodeValue(const TargetEpochValue& value);
std::string EncodeValue(const TargetValue& value);
std::string EncodeValue(const CurrentValue& value);
std::string EncodeValue(const ClassicValue& value);

// `Value` is one of the seven types above.
template <typename Value>
absl::StatusOr<Value> DecodeValue(std::string_view bytes);

}  // namespace barnabas::group

#endif  // BARNABAS_BROKER_GROUP_GROUP_RECORDS_H_
