// The messages about transactions. codec.h explains how they are declared.
#ifndef BARNABAS_PROTO_KAFKA_TRANSACTION_MESSAGES_H_
#define BARNABAS_PROTO_KAFKA_TRANSACTION_MESSAGES_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "proto/kafka/codec.h"
#include "proto/kafka/error_code.h"

namespace barnabas::kafka {

struct AddPartitionsToTxnRequest {
  static constexpr Api kApi{24, "AddPartitionsToTxn", 0, 3, 3};

  struct Topic {
    std::string name = {};
    std::vector<int32_t> partitions = {};

    void Fields(auto& f) {
      WIRE_FIELD(name);
      WIRE_FIELD(partitions);
    }
  };

  std::string v3_and_below_transactional_id = {};
  int64_t v3_and_below_producer_id = 0;
  int16_t v3_and_below_producer_epoch = 0;
  std::vector<Topic> v3_and_below_topics = {};

  void Fields(auto& f) {
    WIRE_FIELD(v3_and_below_transactional_id);
    WIRE_FIELD(v3_and_below_producer_id);
    WIRE_FIELD(v3_and_below_producer_epoch);
    WIRE_FIELD(v3_and_below_topics);
  }
};

struct AddPartitionsToTxnResponse {
  struct Partition {
    int32_t partition_index = 0;
    Error partition_error_code = Error::kNone;

    void Fields(auto& f) {
      WIRE_FIELD(partition_index);
      WIRE_FIELD(partition_error_code);
    }
  };

  struct Topic {
    std::string name = {};
    std::vector<Partition> results_by_partition = {};

    void Fields(auto& f) {
      WIRE_FIELD(name);
      WIRE_FIELD(results_by_partition);
    }
  };

  int32_t throttle_time_ms = 0;
  std::vector<Topic> results_by_topic_v3_and_below = {};

  void Fields(auto& f) {
    WIRE_FIELD(throttle_time_ms);
    WIRE_FIELD(results_by_topic_v3_and_below);
  }
};

struct AddOffsetsToTxnRequest {
  static constexpr Api kApi{25, "AddOffsetsToTxn", 0, 4, 3};

  std::string transactional_id = {};
  int64_t producer_id = 0;
  int16_t producer_epoch = 0;
  std::string group_id = {};

  void Fields(auto& f) {
    WIRE_FIELD(transactional_id);
    WIRE_FIELD(producer_id);
    WIRE_FIELD(producer_epoch);
    WIRE_FIELD(group_id);
  }
};

struct AddOffsetsToTxnResponse {
  int32_t throttle_time_ms = 0;
  Error error_code = Error::kNone;

  void Fields(auto& f) {
    WIRE_FIELD(throttle_time_ms);
    WIRE_FIELD(error_code);
  }
};

struct EndTxnRequest {
  static constexpr Api kApi{26, "EndTxn", 0, 5, 3};

  std::string transactional_id = {};
  int64_t producer_id = 0;
  int16_t producer_epoch = 0;
  bool committed = false;

  void Fields(auto& f) {
    WIRE_FIELD(transactional_id);
    WIRE_FIELD(producer_id);
    WIRE_FIELD(producer_epoch);
    WIRE_FIELD(committed);
  }
};

struct EndTxnResponse {
  int32_t throttle_time_ms = 0;
  Error error_code = Error::kNone;
  int64_t producer_id = -1;
  int16_t producer_epoch = -1;

  void Fields(auto& f) {
    WIRE_FIELD(throttle_time_ms);
    WIRE_FIELD(error_code);
    WIRE_FIELD(producer_id, Since(5));
    WIRE_FIELD(producer_epoch, Since(5));
  }
};

struct WriteTxnMarkersRequest {
  static constexpr Api kApi{27, "WriteTxnMarkers", 1, 2, 1};

  struct Topic {
    std::string name = {};
    std::vector<int32_t> partition_indexes = {};

    void Fields(auto& f) {
      WIRE_FIELD(name);
      WIRE_FIELD(partition_indexes);
    }
  };

  struct Marker {
    int64_t producer_id = 0;
    int16_t producer_epoch = 0;
    bool transaction_result = false;
    std::vector<Topic> topics = {};
    int32_t coordinator_epoch = 0;
    int8_t transaction_version = 0;

    void Fields(auto& f) {
      WIRE_FIELD(producer_id);
      WIRE_FIELD(producer_epoch);
      WIRE_FIELD(transaction_result);
      WIRE_FIELD(topics);
      WIRE_FIELD(coordinator_epoch);
      WIRE_FIELD(transaction_version, Since(2));
    }
  };

  std::vector<Marker> markers = {};

  void Fields(auto& f) { WIRE_FIELD(markers); }
};

struct WriteTxnMarkersResponse {
  struct Partition {
    int32_t partition_index = 0;
    Error error_code = Error::kNone;

    void Fields(auto& f) {
      WIRE_FIELD(partition_index);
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

  struct Marker {
    int64_t producer_id = 0;
    std::vector<Topic> topics = {};

    void Fields(auto& f) {
      WIRE_FIELD(producer_id);
      WIRE_FIELD(topics);
    }
  };

  std::vector<Marker> markers = {};

  void Fields(auto& f) { WIRE_FIELD(markers); }
};

struct TxnOffsetCommitRequest {
  static constexpr Api kApi{28, "TxnOffsetCommit", 0, 5, 3};

  struct Partition {
    int32_t partition_index = 0;
    int64_t committed_offset = 0;
    int32_t committed_leader_epoch = -1;
    std::optional<std::string> committed_metadata = "";

    void Fields(auto& f) {
      WIRE_FIELD(partition_index);
      WIRE_FIELD(committed_offset);
      WIRE_FIELD(committed_leader_epoch, Since(2));
      WIRE_FIELD(committed_metadata);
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

  std::string transactional_id = {};
  std::string group_id = {};
  int64_t producer_id = 0;
  int16_t producer_epoch = 0;
  int32_t generation_id = -1;
  std::string member_id = {};
  std::optional<std::string> group_instance_id = {};
  std::vector<Topic> topics = {};

  void Fields(auto& f) {
    WIRE_FIELD(transactional_id);
    WIRE_FIELD(group_id);
    WIRE_FIELD(producer_id);
    WIRE_FIELD(producer_epoch);
    WIRE_FIELD(generation_id, Since(3));
    WIRE_FIELD(member_id, Since(3));
    WIRE_FIELD(group_instance_id, Since(3));
    WIRE_FIELD(topics);
  }
};

struct TxnOffsetCommitResponse {
  struct Partition {
    int32_t partition_index = 0;
    Error error_code = Error::kNone;

    void Fields(auto& f) {
      WIRE_FIELD(partition_index);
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

struct DescribeProducersRequest {
  static constexpr Api kApi{61, "DescribeProducers", 0, 0, 0};

  struct Topic {
    std::string name = {};
    std::vector<int32_t> partition_indexes = {};

    void Fields(auto& f) {
      WIRE_FIELD(name);
      WIRE_FIELD(partition_indexes);
    }
  };

  std::vector<Topic> topics = {};

  void Fields(auto& f) { WIRE_FIELD(topics); }
};

struct DescribeProducersResponse {
  struct Producer {
    int64_t producer_id = 0;
    int32_t producer_epoch = 0;
    int32_t last_sequence = -1;
    int64_t last_timestamp = -1;
    int32_t coordinator_epoch = 0;
    int64_t current_txn_start_offset = -1;

    void Fields(auto& f) {
      WIRE_FIELD(producer_id);
      WIRE_FIELD(producer_epoch);
      WIRE_FIELD(last_sequence);
      WIRE_FIELD(last_timestamp);
      WIRE_FIELD(coordinator_epoch);
      WIRE_FIELD(current_txn_start_offset);
    }
  };

  struct Partition {
    int32_t partition_index = 0;
    Error error_code = Error::kNone;
    std::optional<std::string> error_message = {};
    std::vector<Producer> active_producers = {};

    void Fields(auto& f) {
      WIRE_FIELD(partition_index);
      WIRE_FIELD(error_code);
      WIRE_FIELD(error_message);
      WIRE_FIELD(active_producers);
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

struct DescribeTransactionsRequest {
  static constexpr Api kApi{65, "DescribeTransactions", 0, 0, 0};

  std::vector<std::string> transactional_ids = {};

  void Fields(auto& f) { WIRE_FIELD(transactional_ids); }
};

struct DescribeTransactionsResponse {
  struct Topic {
    std::string topic = {};
    std::vector<int32_t> partitions = {};

    void Fields(auto& f) {
      WIRE_FIELD(topic);
      WIRE_FIELD(partitions);
    }
  };

  struct State {
    Error error_code = Error::kNone;
    std::string transactional_id = {};
    std::string transaction_state = {};
    int32_t transaction_timeout_ms = 0;
    int64_t transaction_start_time_ms = 0;
    int64_t producer_id = 0;
    int16_t producer_epoch = 0;
    std::vector<Topic> topics = {};

    void Fields(auto& f) {
      WIRE_FIELD(error_code);
      WIRE_FIELD(transactional_id);
      WIRE_FIELD(transaction_state);
      WIRE_FIELD(transaction_timeout_ms);
      WIRE_FIELD(transaction_start_time_ms);
      WIRE_FIELD(producer_id);
      WIRE_FIELD(producer_epoch);
      WIRE_FIELD(topics);
    }
  };

  int32_t throttle_time_ms = 0;
  std::vector<State> transaction_states = {};

  void Fields(auto& f) {
    WIRE_FIELD(throttle_time_ms);
    WIRE_FIELD(transaction_states);
  }
};

struct ListTransactionsRequest {
  static constexpr Api kApi{66, "ListTransactions", 0, 2, 0};

  std::vector<std::string> state_filters = {};
  std::vector<int64_t> producer_id_filters = {};
  int64_t duration_filter = -1;
  std::optional<std::string> transactional_id_pattern = {};

  void Fields(auto& f) {
    WIRE_FIELD(state_filters);
    WIRE_FIELD(producer_id_filters);
    WIRE_FIELD(duration_filter, Since(1));
    WIRE_FIELD(transactional_id_pattern, Since(2));
  }
};

struct ListTransactionsResponse {
  struct State {
    std::string transactional_id = {};
    int64_t producer_id = 0;
    std::string transaction_state = {};

    void Fields(auto& f) {
      WIRE_FIELD(transactional_id);
      WIRE_FIELD(producer_id);
      WIRE_FIELD(transaction_state);
    }
  };

  int32_t throttle_time_ms = 0;
  Error error_code = Error::kNone;
  std::vector<std::string> unknown_state_filters = {};
  std::vector<State> transaction_states = {};

  void Fields(auto& f) {
    WIRE_FIELD(throttle_time_ms);
    WIRE_FIELD(error_code);
    WIRE_FIELD(unknown_state_filters);
    WIRE_FIELD(transaction_states);
  }
};

}  // namespace barnabas::kafka

#endif  // BARNABAS_PROTO_KAFKA_TRANSACTION_MESSAGES_H_
