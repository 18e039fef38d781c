// The messages that create, describe, enlarge and delete topics. codec.h
// explains how they are declared.
#ifndef BARNABAS_PROTO_KAFKA_TOPIC_MESSAGES_H_
#define BARNABAS_PROTO_KAFKA_TOPIC_MESSAGES_H_

#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <vector>

#include "proto/kafka/codec.h"
#include "proto/kafka/error_code.h"
#include "proto/types/uuid.h"

namespace barnabas::kafka {

struct CreateTopicsRequest {
  static constexpr Api kApi{19, "CreateTopics", 2, 7, 5};

  struct Assignment {
    int32_t partition_index = 0;
    std::vector<int32_t> broker_ids = {};

    void Fields(auto& f) {
      WIRE_FIELD(partition_index);
      WIRE_FIELD(broker_ids);
    }
  };

  struct Config {
    std::string name = {};
    std::optional<std::string> value = "";

    void Fields(auto& f) {
      WIRE_FIELD(name);
      WIRE_FIELD(value);
    }
  };

  struct Topic {
    std::string name = {};
    int32_t num_partitions = 0;
    int16_t replication_factor = 0;
    std::vector<Assignment> assignments = {};
    std::vector<Config> configs = {};

    void Fields(auto& f) {
      WIRE_FIELD(name);
      WIRE_FIELD(num_partitions);
      WIRE_FIELD(replication_factor);
      WIRE_FIELD(assignments);
      WIRE_FIELD(configs);
    }
  };

  std::vector<Topic> topics = {};
  int32_t timeout_ms = 60000;
  bool validate_only = false;

  void Fields(auto& f) {
    WIRE_FIELD(topics);
    WIRE_FIELD(timeout_ms);
    WIRE_FIELD(validate_only);
  }
};

struct CreateTopicsResponse {
  struct Config {
    std::string name = {};
    std::optional<std::string> value = "";
    bool read_only = false;
    int8_t config_source = -1;
    bool is_sensitive = false;

    void Fields(auto& f) {
      WIRE_FIELD(name);
      WIRE_FIELD(value);
      WIRE_FIELD(read_only);
      WIRE_FIELD(config_source);
      WIRE_FIELD(is_sensitive);
    }
  };

  struct Topic {
    std::string name = {};
    Uuid topic_id = {};
    Error error_code = Error::kNone;
    std::optional<std::string> error_message = "";
    std::optional<Error> topic_config_error_code = {};
    int32_t num_partitions = -1;
    int16_t replication_factor = -1;
    std::optional<std::vector<Config>> configs = std::vector<Config>();

    void Fields(auto& f) {
      WIRE_FIELD(name);
      WIRE_FIELD(topic_id, Since(7));
      WIRE_FIELD(error_code);
      WIRE_FIELD(error_message);
      WIRE_FIELD(topic_config_error_code, Tagged(0) | Since(5));
      WIRE_FIELD(num_partitions, Since(5));
      WIRE_FIELD(replication_factor, Since(5));
      WIRE_FIELD(configs, Since(5));
    }
  };

  int32_t throttle_time_ms = 0;
  std::vector<Topic> topics = {};

  void Fields(auto& f) {
    WIRE_FIELD(throttle_time_ms);
    WIRE_FIELD(topics);
  }
};

struct DeleteTopicsRequest {
  static constexpr Api kApi{20, "DeleteTopics", 1, 6, 4};

  struct Topic {
    std::optional<std::string> name = {};
    Uuid topic_id = {};

    void Fields(auto& f) {
      WIRE_FIELD(name);
      WIRE_FIELD(topic_id);
    }
  };

  std::vector<Topic> topics = {};
  std::vector<std::string> topic_names = {};
  int32_t timeout_ms = 0;

  void Fields(auto& f) {
    WIRE_FIELD(topics, Since(6));
    WIRE_FIELD(topic_names, Until(5));
    WIRE_FIELD(timeout_ms);
  }
};

struct DeleteTopicsResponse {
  struct Topic {
    std::optional<std::string> name = "";
    Uuid topic_id = {};
    Error error_code = Error::kNone;
    std::optional<std::string> error_message = {};

    void Fields(auto& f) {
      WIRE_FIELD(name, NullSince(6));
      WIRE_FIELD(topic_id, Since(6));
      WIRE_FIELD(error_code);
      WIRE_FIELD(error_message, Since(5));
    }
  };

  int32_t throttle_time_ms = 0;
  std::vector<Topic> responses = {};

  void Fields(auto& f) {
    WIRE_FIELD(throttle_time_ms);
    WIRE_FIELD(responses);
  }
};

struct CreatePartitionsRequest {
  static constexpr Api kApi{37, "CreatePartitions", 0, 3, 2};

  struct Assignment {
    std::vector<int32_t> broker_ids = {};

    void Fields(auto& f) { WIRE_FIELD(broker_ids); }
  };

  struct Topic {
    std::string name = {};
    int32_t count = 0;
    std::optional<std::vector<Assignment>> assignments =
        std::vector<Assignment>();

    void Fields(auto& f) {
      WIRE_FIELD(name);
      WIRE_FIELD(count);
      WIRE_FIELD(assignments);
    }
  };

  std::vector<Topic> topics = {};
  int32_t timeout_ms = 0;
  bool validate_only = false;

  void Fields(auto& f) {
    WIRE_FIELD(topics);
    WIRE_FIELD(timeout_ms);
    WIRE_FIELD(validate_only);
  }
};

struct CreatePartitionsResponse {
  struct Result {
    std::string name = {};
    Error error_code = Error::kNone;
    std::optional<std::string> error_message = {};

    void Fields(auto& f) {
      WIRE_FIELD(name);
      WIRE_FIELD(error_code);
      WIRE_FIELD(error_message);
    }
  };

  int32_t throttle_time_ms = 0;
  std::vector<Result> results = {};

  void Fields(auto& f) {
    WIRE_FIELD(throttle_time_ms);
    WIRE_FIELD(results);
  }
};

// The partition at which a description begins.
struct PartitionCursor {
  std::string topic_name = {};
  int32_t partition_index = 0;

  void Fields(auto& f) {
    WIRE_FIELD(topic_name);
    WIRE_FIELD(partition_index);
  }
};

struct DescribeTopicPartitionsRequest {
  static constexpr Api kApi{75, "DescribeTopicPartitions", 0, 0, 0};

  struct Topic {
    std::string name = {};

    void Fields(auto& f) { WIRE_FIELD(name); }
  };

  std::vector<Topic> topics = {};
  int32_t response_partition_limit = 2000;
  std::optional<PartitionCursor> cursor = {};

  void Fields(auto& f) {
    WIRE_FIELD(topics);
    WIRE_FIELD(response_partition_limit);
    WIRE_FIELD(cursor);
  }
};

struct DescribeTopicPartitionsResponse {
  struct Partition {
    Error error_code = Error::kNone;
    int32_t partition_index = 0;
    int32_t leader_id = 0;
    int32_t leader_epoch = -1;
    std::vector<int32_t> replica_nodes = {};
    std::vector<int32_t> isr_nodes = {};
    std::optional<std::vector<int32_t>> eligible_leader_replicas = {};
    std::optional<std::vector<int32_t>> last_known_elr = {};
    std::vector<int32_t> offline_replicas = {};

    void Fields(auto& f) {
      WIRE_FIELD(error_code);
      WIRE_FIELD(partition_index);
      WIRE_FIELD(leader_id);
      WIRE_FIELD(leader_epoch);
      WIRE_FIELD(replica_nodes);
      WIRE_FIELD(isr_nodes);
      WIRE_FIELD(eligible_leader_replicas);
      WIRE_FIELD(last_known_elr);
      WIRE_FIELD(offline_replicas);
    }
  };

  struct Topic {
    Error error_code = Error::kNone;
    std::optional<std::string> name = "";
    Uuid topic_id = {};
    bool is_internal = false;
    std::vector<Partition> partitions = {};
    int32_t topic_authorized_operations = std::numeric_limits<int32_t>::min();

    void Fields(auto& f) {
      WIRE_FIELD(error_code);
      WIRE_FIELD(name);
      WIRE_FIELD(topic_id);
      WIRE_FIELD(is_internal);
      WIRE_FIELD(partitions);
      WIRE_FIELD(topic_authorized_operations);
    }
  };

  int32_t throttle_time_ms = 0;
  std::vector<Topic> topics = {};
  std::optional<PartitionCursor> next_cursor = {};

  void Fields(auto& f) {
    WIRE_FIELD(throttle_time_ms);
    WIRE_FIELD(topics);
    WIRE_FIELD(next_cursor);
  }
};

}  // namespace barnabas::kafka

#endif  // BARNABAS_PROTO_KAFKA_TOPIC_MESSAGES_H_
