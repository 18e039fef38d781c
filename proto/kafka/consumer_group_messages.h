// The messages of groups whose partitions the coordinator assigns (KIP-848).
// codec.h explains how they are declared.
#ifndef BARNABAS_PROTO_KAFKA_CONSUMER_GROUP_MESSAGES_H_
#define BARNABAS_PROTO_KAFKA_CONSUMER_GROUP_MESSAGES_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "proto/kafka/codec.h"
#include "proto/kafka/error_code.h"
#include "proto/types/uuid.h"

namespace barnabas::kafka {

struct TopicPartitions {
  Uuid topic_id = {};
  std::vector<int32_t> partitions = {};

  void Fields(auto& f) {
    WIRE_FIELD(topic_id);
    WIRE_FIELD(partitions);
  }
};

struct MemberAssignment {
  std::vector<TopicPartitions> topic_partitions = {};

  void Fields(auto& f) { WIRE_FIELD(topic_partitions); }
};

struct ConsumerGroupHeartbeatRequest {
  static constexpr Api kApi{68, "ConsumerGroupHeartbeat", 0, 1, 0};

  std::string group_id = {};
  std::string member_id = {};
  int32_t member_epoch = 0;
  std::optional<std::string> instance_id = {};
  std::optional<std::string> rack_id = {};
  int32_t rebalance_timeout_ms = -1;
  std::optional<std::vector<std::string>> subscribed_topic_names = {};
  std::optional<std::string> subscribed_topic_regex = {};
  std::optional<std::string> server_assignor = {};
  std::optional<std::vector<TopicPartitions>> topic_partitions = {};

  void Fields(auto& f) {
    WIRE_FIELD(group_id);
    WIRE_FIELD(member_id);
    WIRE_FIELD(member_epoch);
    WIRE_FIELD(instance_id);
    WIRE_FIELD(rack_id);
    WIRE_FIELD(rebalance_timeout_ms);
    WIRE_FIELD(subscribed_topic_names);
    WIRE_FIELD(subscribed_topic_regex, Since(1));
    WIRE_FIELD(server_assignor);
    WIRE_FIELD(topic_partitions);
  }
};

struct ConsumerGroupHeartbeatResponse {
  int32_t throttle_time_ms = 0;
  Error error_code = Error::kNone;
  std::optional<std::string> error_message = {};
  std::optional<std::string> member_id = {};
  int32_t member_epoch = 0;
  int32_t heartbeat_interval_ms = 0;
  std::optional<MemberAssignment> assignment = {};

  void Fields(auto& f) {
    WIRE_FIELD(throttle_time_ms);
    WIRE_FIELD(error_code);
    WIRE_FIELD(error_message);
    WIRE_FIELD(member_id);
    WIRE_FIELD(member_epoch);
    WIRE_FIELD(heartbeat_interval_ms);
    WIRE_FIELD(assignment);
  }
};

struct ConsumerGroupDescribeRequest {
  static constexpr Api kApi{69, "ConsumerGroupDescribe", 0, 1, 0};

  std::vector<std::string> group_ids = {};
  bool include_authorized_operations = false;

  void Fields(auto& f) {
    WIRE_FIELD(group_ids);
    WIRE_FIELD(include_authorized_operations);
  }
};

struct ConsumerGroupDescribeResponse {
  struct Topic {
    Uuid topic_id = {};
    std::string topic_name = {};
    std::vector<int32_t> partitions = {};

    void Fields(auto& f) {
      WIRE_FIELD(topic_id);
      WIRE_FIELD(topic_name);
      WIRE_FIELD(partitions);
    }
  };

  struct Assignment {
    std::vector<Topic> topic_partitions = {};

    void Fields(auto& f) { WIRE_FIELD(topic_partitions); }
  };

  struct Member {
    std::string member_id = {};
    std::optional<std::string> instance_id = {};
    std::optional<std::string> rack_id = {};
    int32_t member_epoch = 0;
    std::string client_id = {};
    std::string client_host = {};
    std::vector<std::string> subscribed_topic_names = {};
    std::optional<std::string> subscribed_topic_regex = {};
    Assignment assignment = {};
    Assignment target_assignment = {};
    int8_t member_type = -1;

    void Fields(auto& f) {
      WIRE_FIELD(member_id);
      WIRE_FIELD(instance_id);
      WIRE_FIELD(rack_id);
      WIRE_FIELD(member_epoch);
      WIRE_FIELD(client_id);
      WIRE_FIELD(client_host);
      WIRE_FIELD(subscribed_topic_names);
      WIRE_FIELD(subscribed_topic_regex);
      WIRE_FIELD(assignment);
      WIRE_FIELD(target_assignment);
      WIRE_FIELD(member_type, Since(1));
    }
  };

  struct Group {
    Error error_code = Error::kNone;
    std::optional<std::string> error_message = {};
    std::string group_id = {};
    std::string group_state = {};
    int32_t group_epoch = 0;
    int32_t assignment_epoch = 0;
    std::string assignor_name = {};
    std::vector<Member> members = {};
    int32_t authorized_operations = kNoOperations;

    void Fields(auto& f) {
      WIRE_FIELD(error_code);
      WIRE_FIELD(error_message);
      WIRE_FIELD(group_id);
      WIRE_FIELD(group_state);
      WIRE_FIELD(group_epoch);
      WIRE_FIELD(assignment_epoch);
      WIRE_FIELD(assignor_name);
      WIRE_FIELD(members);
      WIRE_FIELD(authorized_operations);
    }
  };

  int32_t throttle_time_ms = 0;
  std::vector<Group> groups = {};

  void Fields(auto& f) {
    WIRE_FIELD(throttle_time_ms);
    WIRE_FIELD(groups);
  }
};

}  // namespace barnabas::kafka

#endif  // BARNABAS_PROTO_KAFKA_CONSUMER_GROUP_MESSAGES_H_
