// The messages about data directories, leaders, moves of replicas and the
// controllers. codec.h explains how they are declared.
#ifndef BARNABAS_PROTO_KAFKA_CLUSTER_MESSAGES_H_
#define BARNABAS_PROTO_KAFKA_CLUSTER_MESSAGES_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "proto/kafka/codec.h"
#include "proto/kafka/error_code.h"
#include "proto/types/uuid.h"

namespace barnabas::kafka {

struct DescribeLogDirsRequest {
  static constexpr Api kApi{35, "DescribeLogDirs", 1, 5, 2};

  struct Topic {
    std::string topic = {};
    std::vector<int32_t> partitions = {};

    void Fields(auto& f) {
      WIRE_FIELD(topic);
      WIRE_FIELD(partitions);
    }
  };

  std::optional<std::vector<Topic>> topics = std::vector<Topic>();

  void Fields(auto& f) { WIRE_FIELD(topics); }
};

struct DescribeLogDirsResponse {
  struct Partition {
    int32_t partition_index = 0;
    int64_t partition_size = 0;
    int64_t offset_lag = 0;
    bool is_future_key = false;

    void Fields(auto& f) {
      WIRE_FIELD(partition_index);
      WIRE_FIELD(partition_size);
      WIRE_FIELD(offset_lag);
      WIRE_FIELD(is_future_key);
    }
  };

  struct Topic {
    std::string name = {};
    std::vector<Partition> partitions = {};

    void Fields(auto& f) {
      WIRE_FIELD(name);
      WIRE_FIELD(partitions);
    }
  };

  struct Directory {
    Error error_code = Error::kNone;
    std::string log_dir = {};
    std::vector<Topic> topics = {};
    int64_t total_bytes = -1;
    int64_t usable_bytes = -1;
    bool is_cordoned = false;

    void Fields(auto& f) {
      WIRE_FIELD(error_code);
      WIRE_FIELD(log_dir);
      WIRE_FIELD(topics);
      WIRE_FIELD(total_bytes, Since(4));
      WIRE_FIELD(usable_bytes, Since(4));
      WIRE_FIELD(is_cordoned, Since(5));
    }
  };

  int32_t throttle_time_ms = 0;
  Error error_code = Error::kNone;
  std::vector<Directory> results = {};

  void Fields(auto& f) {
    WIRE_FIELD(throttle_time_ms);
    WIRE_FIELD(error_code, Since(3));
    WIRE_FIELD(results);
  }
};

struct ElectLeadersRequest {
  static constexpr Api kApi{43, "ElectLeaders", 0, 2, 2};

  struct Topic {
    std::string topic = {};
    std::vector<int32_t> partitions = {};

    void Fields(auto& f) {
      WIRE_FIELD(topic);
      WIRE_FIELD(partitions);
    }
  };

  int8_t election_type = 0;
  std::optional<std::vector<Topic>> topic_partitions = std::vector<Topic>();
  int32_t timeout_ms = 60000;

  void Fields(auto& f) {
    WIRE_FIELD(election_type, Since(1));
    WIRE_FIELD(topic_partitions);
    WIRE_FIELD(timeout_ms);
  }
};

struct ElectLeadersResponse {
  struct Partition {
    int32_t partition_id = 0;
    Error error_code = Error::kNone;
    std::optional<std::string> error_message = "";

    void Fields(auto& f) {
      WIRE_FIELD(partition_id);
      WIRE_FIELD(error_code);
      WIRE_FIELD(error_message);
    }
  };

  struct Topic {
    std::string topic = {};
    std::vector<Partition> partition_result = {};

    void Fields(auto& f) {
      WIRE_FIELD(topic);
      WIRE_FIELD(partition_result);
    }
  };

  int32_t throttle_time_ms = 0;
  Error error_code = Error::kNone;
  std::vector<Topic> replica_election_results = {};

  void Fields(auto& f) {
    WIRE_FIELD(throttle_time_ms);
    WIRE_FIELD(error_code, Since(1));
    WIRE_FIELD(replica_election_results);
  }
};

struct AlterPartitionReassignmentsRequest {
  static constexpr Api kApi{45, "AlterPartitionReassignments", 0, 1, 0};

  struct Partition {
    int32_t partition_index = 0;
    std::optional<std::vector<int32_t>> replicas = {};

    void Fields(auto& f) {
      WIRE_FIELD(partition_index);
      WIRE_FIELD(replicas);
    }
  };

  struct Topic {
    std::string name = {};
    std::vector<Partition> partitions = {};

    void Fields(auto& f) {
      WIRE_FIELD(name);
      WIRE_FIELD(partitions);
    }
  };

  int32_t timeout_ms = 60000;
  bool allow_replication_factor_change = true;
  std::vector<Topic> topics = {};

  void Fields(auto& f) {
    WIRE_FIELD(timeout_ms);
    WIRE_FIELD(allow_replication_factor_change, Since(1));
    WIRE_FIELD(topics);
  }
};

struct AlterPartitionReassignmentsResponse {
  struct Partition {
    int32_t partition_index = 0;
    Error error_code = Error::kNone;
    std::optional<std::string> error_message = "";

    void Fields(auto& f) {
      WIRE_FIELD(partition_index);
      WIRE_FIELD(error_code);
      WIRE_FIELD(error_message);
    }
  };

  struct Topic {
    std::string name = {};
    std::vector<Partition> partitions = {};

    void Fields(auto& f) {
      WIRE_FIELD(name);
      WIRE_FIELD(partitions);
    }
  };

  int32_t throttle_time_ms = 0;
  bool allow_replication_factor_change = true;
  Error error_code = Error::kNone;
  std::optional<std::string> error_message = "";
  std::vector<Topic> responses = {};

  void Fields(auto& f) {
    WIRE_FIELD(throttle_time_ms);
    WIRE_FIELD(allow_replication_factor_change, Since(1));
    WIRE_FIELD(error_code);
    WIRE_FIELD(error_message);
    WIRE_FIELD(responses);
  }
};

struct ListPartitionReassignmentsRequest {
  static constexpr Api kApi{46, "ListPartitionReassignments", 0, 0, 0};

  struct Topic {
    std::string name = {};
    std::vector<int32_t> partition_indexes = {};

    void Fields(auto& f) {
      WIRE_FIELD(name);
      WIRE_FIELD(partition_indexes);
    }
  };

  int32_t timeout_ms = 60000;
  std::optional<std::vector<Topic>> topics = {};

  void Fields(auto& f) {
    WIRE_FIELD(timeout_ms);
    WIRE_FIELD(topics);
  }
};

struct ListPartitionReassignmentsResponse {
  struct Partition {
    int32_t partition_index = 0;
    std::vector<int32_t> replicas = {};
    std::vector<int32_t> adding_replicas = {};
    std::vector<int32_t> removing_replicas = {};

    void Fields(auto& f) {
      WIRE_FIELD(partition_index);
      WIRE_FIELD(replicas);
      WIRE_FIELD(adding_replicas);
      WIRE_FIELD(removing_replicas);
    }
  };

  struct Topic {
    std::string name = {};
    std::vector<Partition> partitions = {};

    void Fields(auto& f) {
      WIRE_FIELD(name);
      WIRE_FIELD(partitions);
    }
  };

  int32_t throttle_time_ms = 0;
  Error error_code = Error::kNone;
  std::optional<std::string> error_message = "";
  std::vector<Topic> topics = {};

  void Fields(auto& f) {
    WIRE_FIELD(throttle_time_ms);
    WIRE_FIELD(error_code);
    WIRE_FIELD(error_message);
    WIRE_FIELD(topics);
  }
};

struct AlterReplicaLogDirsRequest {
  static constexpr Api kApi{34, "AlterReplicaLogDirs", 1, 2, 2};

  struct Topic {
    std::string name = {};
    std::vector<int32_t> partitions = {};

    void Fields(auto& f) {
      WIRE_FIELD(name);
      WIRE_FIELD(partitions);
    }
  };

  struct Directory {
    std::string path = {};
    std::vector<Topic> topics = {};

    void Fields(auto& f) {
      WIRE_FIELD(path);
      WIRE_FIELD(topics);
    }
  };

  std::vector<Directory> dirs = {};

  void Fields(auto& f) { WIRE_FIELD(dirs); }
};

struct AlterReplicaLogDirsResponse {
  struct Partition {
    int32_t partition_index = 0;
    Error error_code = Error::kNone;

    void Fields(auto& f) {
      WIRE_FIELD(partition_index);
      WIRE_FIELD(error_code);
    }
  };

  struct Topic {
    std::string topic_name = {};
    std::vector<Partition> partitions = {};

    void Fields(auto& f) {
      WIRE_FIELD(topic_name);
      WIRE_FIELD(partitions);
    }
  };

  int32_t throttle_time_ms = 0;
  std::vector<Topic> results = {};

  void Fields(auto& f) {
    WIRE_FIELD(throttle_time_ms);
    WIRE_FIELD(results);
  }
};

struct DescribeQuorumRequest {
  static constexpr Api kApi{55, "DescribeQuorum", 0, 2, 0};

  struct Partition {
    int32_t partition_index = 0;

    void Fields(auto& f) { WIRE_FIELD(partition_index); }
  };

  struct Topic {
    std::string topic_name = {};
    std::vector<Partition> partitions = {};

    void Fields(auto& f) {
      WIRE_FIELD(topic_name);
      WIRE_FIELD(partitions);
    }
  };

  std::vector<Topic> topics = {};

  void Fields(auto& f) { WIRE_FIELD(topics); }
};

struct DescribeQuorumResponse {
  struct Replica {
    int32_t replica_id = 0;
    Uuid replica_directory_id = {};
    int64_t log_end_offset = 0;
    int64_t last_fetch_timestamp = -1;
    int64_t last_caught_up_timestamp = -1;

    void Fields(auto& f) {
      WIRE_FIELD(replica_id);
      WIRE_FIELD(replica_directory_id, Since(2));
      WIRE_FIELD(log_end_offset);
      WIRE_FIELD(last_fetch_timestamp, Since(1));
      WIRE_FIELD(last_caught_up_timestamp, Since(1));
    }
  };

  struct Partition {
    int32_t partition_index = 0;
    Error error_code = Error::kNone;
    std::optional<std::string> error_message = "";
    int32_t leader_id = 0;
    int32_t leader_epoch = 0;
    int64_t high_watermark = 0;
    std::vector<Replica> current_voters = {};
    std::vector<Replica> observers = {};

    void Fields(auto& f) {
      WIRE_FIELD(partition_index);
      WIRE_FIELD(error_code);
      WIRE_FIELD(error_message, Since(2));
      WIRE_FIELD(leader_id);
      WIRE_FIELD(leader_epoch);
      WIRE_FIELD(high_watermark);
      WIRE_FIELD(current_voters);
      WIRE_FIELD(observers);
    }
  };

  struct Topic {
    std::string topic_name = {};
    std::vector<Partition> partitions = {};

    void Fields(auto& f) {
      WIRE_FIELD(topic_name);
      WIRE_FIELD(partitions);
    }
  };

  struct Listener {
    std::string name = {};
    std::string host = {};
    uint16_t port = 0;

    void Fields(auto& f) {
      WIRE_FIELD(name);
      WIRE_FIELD(host);
      WIRE_FIELD(port);
    }
  };

  struct Node {
    int32_t node_id = 0;
    std::vector<Listener> listeners = {};

    void Fields(auto& f) {
      WIRE_FIELD(node_id);
      WIRE_FIELD(listeners);
    }
  };

  Error error_code = Error::kNone;
  std::optional<std::string> error_message = "";
  std::vector<Topic> topics = {};
  std::vector<Node> nodes = {};

  void Fields(auto& f) {
    WIRE_FIELD(error_code);
    WIRE_FIELD(error_message, Since(2));
    WIRE_FIELD(topics);
    WIRE_FIELD(nodes, Since(2));
  }
};

}  // namespace barnabas::kafka

#endif  // BARNABAS_PROTO_KAFKA_CLUSTER_MESSAGES_H_
