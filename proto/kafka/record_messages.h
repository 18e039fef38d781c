// The messages that write, read, look up and delete records. codec.h explains
// how they are declared.
#ifndef BARNABAS_PROTO_KAFKA_RECORD_MESSAGES_H_
#define BARNABAS_PROTO_KAFKA_RECORD_MESSAGES_H_

#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <vector>

#include "proto/kafka/codec.h"
#include "proto/kafka/error_code.h"
#include "proto/types/uuid.h"

namespace barnabas::kafka {

struct CurrentLeader {
  int32_t leader_id = -1;
  int32_t leader_epoch = -1;

  void Fields(auto& f) {
    WIRE_FIELD(leader_id);
    WIRE_FIELD(leader_epoch);
  }
};

struct NodeEndpoint {
  int32_t node_id = 0;
  std::string host = {};
  int32_t port = 0;
  std::optional<std::string> rack = {};

  void Fields(auto& f) {
    WIRE_FIELD(node_id);
    WIRE_FIELD(host);
    WIRE_FIELD(port);
    WIRE_FIELD(rack);
  }
};

struct ReplicaState {
  int32_t replica_id = -1;
  int64_t replica_epoch = -1;

  void Fields(auto& f) {
    WIRE_FIELD(replica_id);
    WIRE_FIELD(replica_epoch);
  }
};

struct DivergingEpoch {
  int32_t epoch = -1;
  int64_t end_offset = -1;

  void Fields(auto& f) {
    WIRE_FIELD(epoch);
    WIRE_FIELD(end_offset);
  }
};

struct SnapshotId {
  int64_t end_offset = -1;
  int32_t epoch = -1;

  void Fields(auto& f) {
    WIRE_FIELD(end_offset);
    WIRE_FIELD(epoch);
  }
};

struct ProduceRequest {
  static constexpr Api kApi{0, "Produce", 3, 13, 9};

  struct Partition {
    int32_t index = 0;
    std::optional<Records> records = {};

    void Fields(auto& f) {
      WIRE_FIELD(index);
      WIRE_FIELD(records);
    }
  };

  struct Topic {
    std::string name = {};
    Uuid topic_id = {};
    std::vector<Partition> partition_data = {};

    void Fields(auto& f) {
      WIRE_FIELD(name, Until(12));
      WIRE_FIELD(topic_id, Since(13));
      WIRE_FIELD(partition_data);
    }
  };

  std::optional<std::string> transactional_id = {};
  int16_t acks = 0;
  int32_t timeout_ms = 0;
  std::vector<Topic> topic_data = {};

  void Fields(auto& f) {
    WIRE_FIELD(transactional_id);
    WIRE_FIELD(acks);
    WIRE_FIELD(timeout_ms);
    WIRE_FIELD(topic_data);
  }
};

struct ProduceResponse {
  struct RecordError {
    int32_t batch_index = 0;
    std::optional<std::string> batch_index_error_message = {};

    void Fields(auto& f) {
      WIRE_FIELD(batch_index);
      WIRE_FIELD(batch_index_error_message);
    }
  };

  struct Partition {
    int32_t index = 0;
    Error error_code = Error::kNone;
    int64_t base_offset = 0;
    int64_t log_append_time_ms = -1;
    int64_t log_start_offset = -1;
    std::vector<RecordError> record_errors = {};
    std::optional<std::string> error_message = {};
    std::optional<CurrentLeader> current_leader = {};

    void Fields(auto& f) {
      WIRE_FIELD(index);
      WIRE_FIELD(error_code);
      WIRE_FIELD(base_offset);
      WIRE_FIELD(log_append_time_ms);
      WIRE_FIELD(log_start_offset, Since(5));
      WIRE_FIELD(record_errors, Since(8));
      WIRE_FIELD(error_message, Since(8));
      WIRE_FIELD(current_leader, Tagged(0) | Since(10));
    }
  };

  struct Topic {
    std::string name = {};
    Uuid topic_id = {};
    std::vector<Partition> partition_responses = {};

    void Fields(auto& f) {
      WIRE_FIELD(name, Until(12));
      WIRE_FIELD(topic_id, Since(13));
      WIRE_FIELD(partition_responses);
    }
  };

  std::vector<Topic> responses = {};
  int32_t throttle_time_ms = 0;
  std::optional<std::vector<NodeEndpoint>> node_endpoints = {};

  void Fields(auto& f) {
    WIRE_FIELD(responses);
    WIRE_FIELD(throttle_time_ms);
    WIRE_FIELD(node_endpoints, Tagged(0) | Since(10));
  }
};

struct FetchRequest {
  static constexpr Api kApi{1, "Fetch", 4, 18, 12};

  struct Partition {
    int32_t partition = 0;
    int32_t current_leader_epoch = -1;
    int64_t fetch_offset = 0;
    int32_t last_fetched_epoch = -1;
    int64_t log_start_offset = -1;
    int32_t partition_max_bytes = 0;
    std::optional<Uuid> replica_directory_id = {};
    std::optional<int64_t> high_watermark = {};

    void Fields(auto& f) {
      WIRE_FIELD(partition);
      WIRE_FIELD(current_leader_epoch, Since(9));
      WIRE_FIELD(fetch_offset);
      WIRE_FIELD(last_fetched_epoch, Since(12));
      WIRE_FIELD(log_start_offset, Since(5));
      WIRE_FIELD(partition_max_bytes);
      WIRE_FIELD(replica_directory_id, Tagged(0) | Since(17));
      WIRE_FIELD(high_watermark, Tagged(1) | Since(18));
    }
  };

  struct Topic {
    std::string topic = {};
    Uuid topic_id = {};
    std::vector<Partition> partitions = {};

    void Fields(auto& f) {
      WIRE_FIELD(topic, Until(12));
      WIRE_FIELD(topic_id, Since(13));
      WIRE_FIELD(partitions);
    }
  };

  struct ForgottenTopic {
    std::string topic = {};
    Uuid topic_id = {};
    std::vector<int32_t> partitions = {};

    void Fields(auto& f) {
      WIRE_FIELD(topic, Until(12));
      WIRE_FIELD(topic_id, Since(13));
      WIRE_FIELD(partitions);
    }
  };

  std::optional<std::string> cluster_id = {};
  int32_t replica_id = -1;
  std::optional<ReplicaState> replica_state = {};
  int32_t max_wait_ms = 0;
  int32_t min_bytes = 0;
  int32_t max_bytes = std::numeric_limits<int32_t>::max();
  int8_t isolation_level = 0;
  int32_t session_id = 0;
  int32_t session_epoch = -1;
  std::vector<Topic> topics = {};
  std::vector<ForgottenTopic> forgotten_topics_data = {};
  std::string rack_id = {};

  void Fields(auto& f) {
    WIRE_FIELD(cluster_id, Tagged(0) | Since(12));
    WIRE_FIELD(replica_id, Until(14));
    WIRE_FIELD(replica_state, Tagged(1) | Since(15));
    WIRE_FIELD(max_wait_ms);
    WIRE_FIELD(min_bytes);
    WIRE_FIELD(max_bytes);
    WIRE_FIELD(isolation_level);
    WIRE_FIELD(session_id, Since(7));
    WIRE_FIELD(session_epoch, Since(7));
    WIRE_FIELD(topics);
    WIRE_FIELD(forgotten_topics_data, Since(7));
    WIRE_FIELD(rack_id, Since(11));
  }
};

struct FetchResponse {
  struct AbortedTransaction {
    int64_t producer_id = 0;
    int64_t first_offset = 0;

    void Fields(auto& f) {
      WIRE_FIELD(producer_id);
      WIRE_FIELD(first_offset);
    }
  };

  struct Partition {
    int32_t partition_index = 0;
    Error error_code = Error::kNone;
    int64_t high_watermark = 0;
    int64_t last_stable_offset = -1;
    int64_t log_start_offset = -1;
    std::optional<DivergingEpoch> diverging_epoch = {};
    std::optional<CurrentLeader> current_leader = {};
    std::optional<SnapshotId> snapshot_id = {};
    std::optional<std::vector<AbortedTransaction>> aborted_transactions =
        std::vector<AbortedTransaction>();
    int32_t preferred_read_replica = -1;
    // Empty by default, because librdkafka fails on null.
    std::optional<Records> records = Records();

    void Fields(auto& f) {
      WIRE_FIELD(partition_index);
      WIRE_FIELD(error_code);
      WIRE_FIELD(high_watermark);
      WIRE_FIELD(last_stable_offset);
      WIRE_FIELD(log_start_offset, Since(5));
      WIRE_FIELD(diverging_epoch, Tagged(0) | Since(12));
      WIRE_FIELD(current_leader, Tagged(1) | Since(12));
      WIRE_FIELD(snapshot_id, Tagged(2) | Since(12));
      WIRE_FIELD(aborted_transactions);
      WIRE_FIELD(preferred_read_replica, Since(11));
      WIRE_FIELD(records);
    }
  };

  struct Topic {
    std::string topic = {};
    Uuid topic_id = {};
    std::vector<Partition> partitions = {};

    void Fields(auto& f) {
      WIRE_FIELD(topic, Until(12));
      WIRE_FIELD(topic_id, Since(13));
      WIRE_FIELD(partitions);
    }
  };

  int32_t throttle_time_ms = 0;
  Error error_code = Error::kNone;
  int32_t session_id = 0;
  std::vector<Topic> responses = {};
  std::optional<std::vector<NodeEndpoint>> node_endpoints = {};

  void Fields(auto& f) {
    WIRE_FIELD(throttle_time_ms);
    WIRE_FIELD(error_code, Since(7));
    WIRE_FIELD(session_id, Since(7));
    WIRE_FIELD(responses);
    WIRE_FIELD(node_endpoints, Tagged(0) | Since(16));
  }
};

struct ListOffsetsRequest {
  static constexpr Api kApi{2, "ListOffsets", 1, 11, 6};

  struct Partition {
    int32_t partition_index = 0;
    int32_t current_leader_epoch = -1;
    int64_t timestamp = 0;

    void Fields(auto& f) {
      WIRE_FIELD(partition_index);
      WIRE_FIELD(current_leader_epoch, Since(4));
      WIRE_FIELD(timestamp);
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

  int32_t replica_id = 0;
  int8_t isolation_level = 0;
  std::vector<Topic> topics = {};
  int32_t timeout_ms = 0;

  void Fields(auto& f) {
    WIRE_FIELD(replica_id);
    WIRE_FIELD(isolation_level, Since(2));
    WIRE_FIELD(topics);
    WIRE_FIELD(timeout_ms, Since(10));
  }
};

struct ListOffsetsResponse {
  struct Partition {
    int32_t partition_index = 0;
    Error error_code = Error::kNone;
    int64_t timestamp = -1;
    int64_t offset = -1;
    int32_t leader_epoch = -1;

    void Fields(auto& f) {
      WIRE_FIELD(partition_index);
      WIRE_FIELD(error_code);
      WIRE_FIELD(timestamp);
      WIRE_FIELD(offset);
      WIRE_FIELD(leader_epoch, Since(4));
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
  std::vector<Topic> topics = {};

  void Fields(auto& f) {
    WIRE_FIELD(throttle_time_ms, Since(2));
    WIRE_FIELD(topics);
  }
};

struct OffsetForLeaderEpochRequest {
  static constexpr Api kApi{23, "OffsetForLeaderEpoch", 2, 4, 4};

  struct Partition {
    int32_t partition = 0;
    int32_t current_leader_epoch = -1;
    int32_t leader_epoch = 0;

    void Fields(auto& f) {
      WIRE_FIELD(partition);
      WIRE_FIELD(current_leader_epoch);
      WIRE_FIELD(leader_epoch);
    }
  };

  struct Topic {
    std::string topic = {};
    std::vector<Partition> partitions = {};

    void Fields(auto& f) {
      WIRE_FIELD(topic);
      WIRE_FIELD(partitions);
    }
  };

  int32_t replica_id = -2;
  std::vector<Topic> topics = {};

  void Fields(auto& f) {
    WIRE_FIELD(replica_id, Since(3));
    WIRE_FIELD(topics);
  }
};

struct OffsetForLeaderEpochResponse {
  struct Partition {
    Error error_code = Error::kNone;
    int32_t partition = 0;
    int32_t leader_epoch = -1;
    int64_t end_offset = -1;

    void Fields(auto& f) {
      WIRE_FIELD(error_code);
      WIRE_FIELD(partition);
      WIRE_FIELD(leader_epoch);
      WIRE_FIELD(end_offset);
    }
  };

  struct Topic {
    std::string topic = {};
    std::vector<Partition> partitions = {};

    void Fields(auto& f) {
      WIRE_FIELD(topic);
      WIRE_FIELD(partitions);
    }
  };

  int32_t throttle_time_ms = 0;
  std::vector<Topic> topics = {};

  void Fields(auto& f) {
    WIRE_FIELD(throttle_time_ms);
    WIRE_FIELD(topics);
  }
};

struct InitProducerIdRequest {
  static constexpr Api kApi{22, "InitProducerId", 0, 5, 2};

  std::optional<std::string> transactional_id = "";
  int32_t transaction_timeout_ms = 0;
  int64_t producer_id = -1;
  int16_t producer_epoch = -1;

  void Fields(auto& f) {
    WIRE_FIELD(transactional_id);
    WIRE_FIELD(transaction_timeout_ms);
    WIRE_FIELD(producer_id, Since(3));
    WIRE_FIELD(producer_epoch, Since(3));
  }
};

struct InitProducerIdResponse {
  int32_t throttle_time_ms = 0;
  Error error_code = Error::kNone;
  int64_t producer_id = -1;
  int16_t producer_epoch = 0;

  void Fields(auto& f) {
    WIRE_FIELD(throttle_time_ms);
    WIRE_FIELD(error_code);
    WIRE_FIELD(producer_id);
    WIRE_FIELD(producer_epoch);
  }
};

struct DeleteRecordsRequest {
  static constexpr Api kApi{21, "DeleteRecords", 0, 2, 2};

  struct Partition {
    int32_t partition_index = 0;
    int64_t offset = 0;

    void Fields(auto& f) {
      WIRE_FIELD(partition_index);
      WIRE_FIELD(offset);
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

  std::vector<Topic> topics = {};
  int32_t timeout_ms = 0;

  void Fields(auto& f) {
    WIRE_FIELD(topics);
    WIRE_FIELD(timeout_ms);
  }
};

struct DeleteRecordsResponse {
  struct Partition {
    int32_t partition_index = 0;
    int64_t low_watermark = 0;
    Error error_code = Error::kNone;

    void Fields(auto& f) {
      WIRE_FIELD(partition_index);
      WIRE_FIELD(low_watermark);
      WIRE_FIELD(error_code);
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
  std::vector<Topic> topics = {};

  void Fields(auto& f) {
    WIRE_FIELD(throttle_time_ms);
    WIRE_FIELD(topics);
  }
};

}  // namespace barnabas::kafka

#endif  // BARNABAS_PROTO_KAFKA_RECORD_MESSAGES_H_
