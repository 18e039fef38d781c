// The requests of Kafka's clients that GroupCore answers, and their responses.
//
// A request concerns one group, except for a listing. The handlers divide the
// messages that name several groups.
#ifndef BARNABAS_BROKER_GROUP_KAFKA_REQUEST_H_
#define BARNABAS_BROKER_GROUP_KAFKA_REQUEST_H_

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "barnabas/v1/groups.pb.h"
#include "metadata/access/caller.h"
#include "proto/kafka/classic_group_messages.h"
#include "proto/kafka/consumer_group_messages.h"
#include "proto/kafka/error_code.h"
#include "proto/kafka/offset_messages.h"

namespace barnabas::group {

using CallId = uint64_t;

// The member epoch of a static member that has left for a while (KIP-848).
inline constexpr int32_t kAwayMemberEpoch = -2;

inline std::optional<std::string> NullIfEmpty(const std::string& text) {
  if (text.empty()) return std::nullopt;
  return text;
}

// Who sends a request. Texts are empty if the request has none.
struct KafkaSender {
  std::string member_id = {};
  std::string instance_id = {};
  // The generation or the member epoch. Negative without membership.
  int32_t epoch = -1;
};

struct KafkaCommit {
  std::string group_id = {};
  KafkaSender sender = {};
  // A negative offset deletes the stored one.
  google::protobuf::RepeatedPtrField<v1::GroupOffset> offsets = {};
  // See OffsetValue.
  int64_t retention_ms = -1;
};
struct KafkaCommitted {
  // If set, nothing was committed.
  kafka::Error error_code = kafka::Error::kNone;
  google::protobuf::RepeatedPtrField<v1::RefusedOffset> refused = {};
};

struct KafkaOffsetLookup {
  std::string group_id = {};
  KafkaSender sender = {};
  // All topics if empty.
  google::protobuf::RepeatedPtrField<v1::PartitionList> topics = {};
  bool require_stable = false;
};
struct KafkaOffsets {
  kafka::Error error_code = kafka::Error::kNone;
  // Ordered by topic and partition.
  std::vector<v1::GroupOffset> offsets = {};
  // With `require_stable`: the topics and partitions with staged offsets.
  std::set<std::pair<std::string, int32_t>> unstable = {};
};

// One group of DescribeGroups, ConsumerGroupDescribe and DeleteGroups.
struct ClassicGroupLookup {
  std::string group_id = {};
};
struct ConsumerGroupLookup {
  std::string group_id = {};
};
struct KafkaGroupDeletion {
  std::string group_id = {};
};
// All groups in the partition of __consumer_offsets.
struct KafkaListing {};

struct KafkaRequest {
  // LeaveGroup has its member in `members`, in all versions.
  using Body = std::variant<kafka::JoinGroupRequest, kafka::SyncGroupRequest,
                            kafka::HeartbeatRequest, kafka::LeaveGroupRequest,
                            kafka::ConsumerGroupHeartbeatRequest, KafkaCommit,
                            KafkaOffsetLookup, kafka::OffsetDeleteRequest,
                            ClassicGroupLookup, ConsumerGroupLookup,
                            KafkaGroupDeletion, KafkaListing>;

  kafka::Version version = 0;
  std::string client_id = {};
  std::string host = {};
  Body body = {};
  access::Identity caller = {};
};

// In the order of KafkaRequest::Body.
using KafkaResponse = std::variant<
    kafka::JoinGroupResponse, kafka::SyncGroupResponse,
    kafka::HeartbeatResponse, kafka::LeaveGroupResponse,
    kafka::ConsumerGroupHeartbeatResponse, KafkaCommitted, KafkaOffsets,
    kafka::OffsetDeleteResponse, kafka::DescribeGroupsResponse::Group,
    kafka::ConsumerGroupDescribeResponse::Group,
    kafka::DeleteGroupsResponse::Result, kafka::ListGroupsResponse>;

}  // namespace barnabas::group

#endif  // BARNABAS_BROKER_GROUP_KAFKA_REQUEST_H_
