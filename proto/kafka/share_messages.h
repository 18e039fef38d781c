// The messages of share groups (KIP-932), with the record limit of KIP-1206 and
// the renewals of KIP-1222. codec.h explains how they are declared.
#ifndef BARNABAS_PROTO_KAFKA_SHARE_MESSAGES_H_
#define BARNABAS_PROTO_KAFKA_SHARE_MESSAGES_H_

#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <vector>

#include "proto/kafka/codec.h"
#include "proto/kafka/consumer_group_messages.h"
#include "proto/kafka/error_code.h"
#include "proto/kafka/record_messages.h"
#include "proto/types/uuid.h"

namespace barnabas::kafka {

struct ShareGroupHeartbeatRequest {
  static constexpr Api kApi{76, "ShareGroupHeartbeat", 1, 1, 0};

  std::string group_id = {};
  std::string member_id = {};
  int32_t member_epoch = 0;
  std::optional<std::string> rack_id = {};
  std::optional<std::vector<std::string>> subscribed_topic_names = {};

  void Fields(auto& f) {
    WIRE_FIELD(group_id);
    WIRE_FIELD(member_id);
    WIRE_FIELD(member_epoch);
    WIRE_FIELD(rack_id);
    WIRE_FIELD(subscribed_topic_names);
  }
};

using ShareGroupHeartbeatResponse = ConsumerGroupHeartbeatResponse;

struct ShareGroupDescribeRequest {
  static constexpr Api kApi{77, "ShareGroupDescribe", 1, 1, 0};

  std::vector<std::string> group_ids = {};
  bool include_authorized_operations = false;

  void Fields(auto& f) {
    WIRE_FIELD(group_ids);
    WIRE_FIELD(include_authorized_operations);
  }
};

struct ShareGroupDescribeResponse {
  using Assignment = ConsumerGroupDescribeResponse::Assignment;

  struct Member {
    std::string member_id = {};
    std::optional<std::string> rack_id = {};
    int32_t member_epoch = 0;
    std::string client_id = {};
    std::string client_host = {};
    std::vector<std::string> subscribed_topic_names = {};
    Assignment assignment = {};

    void Fields(auto& f) {
      WIRE_FIELD(member_id);
      WIRE_FIELD(rack_id);
      WIRE_FIELD(member_epoch);
      WIRE_FIELD(client_id);
      WIRE_FIELD(client_host);
      WIRE_FIELD(subscribed_topic_names);
      WIRE_FIELD(assignment);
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

// The results of deliveries. `acknowledge_types` has one element for all
// offsets, or one for each. `last_offset` is inclusive.
struct AcknowledgementBatch {
  int64_t first_offset = 0;
  int64_t last_offset = 0;
  std::vector<int8_t> acknowledge_types = {};

  void Fields(auto& f) {
    WIRE_FIELD(first_offset);
    WIRE_FIELD(last_offset);
    WIRE_FIELD(acknowledge_types);
  }
};

// A topic in ShareFetch and ShareAcknowledge.
struct SharedTopic {
  struct Partition {
    int32_t partition_index = 0;
    std::vector<AcknowledgementBatch> acknowledgement_batches = {};

    void Fields(auto& f) {
      WIRE_FIELD(partition_index);
      WIRE_FIELD(acknowledgement_batches);
    }
  };

  Uuid topic_id = {};
  std::vector<Partition> partitions = {};

  void Fields(auto& f) {
    WIRE_FIELD(topic_id);
    WIRE_FIELD(partitions);
  }
};

// Unlike CurrentLeader, it is always sent, and 0 by default.
struct ShareLeader {
  int32_t leader_id = 0;
  int32_t leader_epoch = 0;

  void Fields(auto& f) {
    WIRE_FIELD(leader_id);
    WIRE_FIELD(leader_epoch);
  }
};

struct ShareFetchRequest {
  static constexpr Api kApi{78, "ShareFetch", 1, 2, 0};

  std::optional<std::string> group_id = {};
  std::optional<std::string> member_id = "";
  int32_t share_session_epoch = 0;
  int32_t max_wait_ms = 0;
  int32_t min_bytes = 0;
  int32_t max_bytes = std::numeric_limits<int32_t>::max();
  int32_t max_records = 0;
  int32_t batch_size = 0;
  int8_t share_acquire_mode = 0;
  bool is_renew_ack = false;
  std::vector<SharedTopic> topics = {};
  std::vector<TopicPartitions> forgotten_topics_data = {};

  void Fields(auto& f) {
    WIRE_FIELD(group_id);
    WIRE_FIELD(member_id);
    WIRE_FIELD(share_session_epoch);
    WIRE_FIELD(max_wait_ms);
    WIRE_FIELD(min_bytes);
    WIRE_FIELD(max_bytes);
    WIRE_FIELD(max_records);
    WIRE_FIELD(batch_size);
    WIRE_FIELD(share_acquire_mode, Since(2));
    WIRE_FIELD(is_renew_ack, Since(2));
    WIRE_FIELD(topics);
    WIRE_FIELD(forgotten_topics_data);
  }
};

struct ShareFetchResponse {
  // `last_offset` is inclusive.
  struct AcquiredRecords {
    int64_t first_offset = 0;
    int64_t last_offset = 0;
    int16_t delivery_count = 0;

    void Fields(auto& f) {
      WIRE_FIELD(first_offset);
      WIRE_FIELD(last_offset);
      WIRE_FIELD(delivery_count);
    }
  };

  struct Partition {
    int32_t partition_index = 0;
    Error error_code = Error::kNone;
    std::optional<std::string> error_message = {};
    Error acknowledge_error_code = Error::kNone;
    std::optional<std::string> acknowledge_error_message = {};
    ShareLeader current_leader = {};
    Records records = {};
    std::vector<AcquiredRecords> acquired_records = {};

    void Fields(auto& f) {
      WIRE_FIELD(partition_index);
      WIRE_FIELD(error_code);
      WIRE_FIELD(error_message);
      WIRE_FIELD(acknowledge_error_code);
      WIRE_FIELD(acknowledge_error_message);
      WIRE_FIELD(current_leader);
      WIRE_FIELD(records);
      WIRE_FIELD(acquired_records);
    }
  };

  struct Topic {
    Uuid topic_id = {};
    std::vector<Partition> partitions = {};

    void Fields(auto& f) {
      WIRE_FIELD(topic_id);
      WIRE_FIELD(partitions);
    }
  };

  int32_t throttle_time_ms = 0;
  Error error_code = Error::kNone;
  std::optional<std::string> error_message = {};
  int32_t acquisition_lock_timeout_ms = 0;
  std::vector<Topic> responses = {};
  std::vector<NodeEndpoint> node_endpoints = {};

  void Fields(auto& f) {
    WIRE_FIELD(throttle_time_ms);
    WIRE_FIELD(error_code);
    WIRE_FIELD(error_message);
    WIRE_FIELD(acquisition_lock_timeout_ms);
    WIRE_FIELD(responses);
    WIRE_FIELD(node_endpoints);
  }
};

struct ShareAcknowledgeRequest {
  static constexpr Api kApi{79, "ShareAcknowledge", 1, 2, 0};

  std::optional<std::string> group_id = {};
  std::optional<std::string> member_id = "";
  int32_t share_session_epoch = 0;
  bool is_renew_ack = false;
  std::vector<SharedTopic> topics = {};

  void Fields(auto& f) {
    WIRE_FIELD(group_id);
    WIRE_FIELD(member_id);
    WIRE_FIELD(share_session_epoch);
    WIRE_FIELD(is_renew_ack, Since(2));
    WIRE_FIELD(topics);
  }
};

struct ShareAcknowledgeResponse {
  struct Partition {
    int32_t partition_index = 0;
    Error error_code = Error::kNone;
    std::optional<std::string> error_message = {};
    ShareLeader current_leader = {};

    void Fields(auto& f) {
      WIRE_FIELD(partition_index);
      WIRE_FIELD(error_code);
      WIRE_FIELD(error_message);
      WIRE_FIELD(current_leader);
    }
  };

  struct Topic {
    Uuid topic_id = {};
    std::vector<Partition> partitions = {};

    void Fields(auto& f) {
      WIRE_FIELD(topic_id);
      WIRE_FIELD(partitions);
    }
  };

  int32_t throttle_time_ms = 0;
  Error error_code = Error::kNone;
  std::optional<std::string> error_message = {};
  int32_t acquisition_lock_timeout_ms = 0;
  std::vector<Topic> responses = {};
  std::vector<NodeEndpoint> node_endpoints = {};

  void Fields(auto& f) {
    WIRE_FIELD(throttle_time_ms);
    WIRE_FIELD(error_code);
    WIRE_FIELD(error_message);
    WIRE_FIELD(acquisition_lock_timeout_ms, Since(2));
    WIRE_FIELD(responses);
    WIRE_FIELD(node_endpoints);
  }
};

struct DescribedShareTopic {
  std::string topic_name = {};
  std::vector<int32_t> partitions = {};

  void Fields(auto& f) {
    WIRE_FIELD(topic_name);
    WIRE_FIELD(partitions);
  }
};

struct DescribeShareGroupOffsetsRequest {
  static constexpr Api kApi{90, "DescribeShareGroupOffsets", 0, 1, 0};

  struct Group {
    std::string group_id = {};
    std::optional<std::vector<DescribedShareTopic>> topics =
        std::vector<DescribedShareTopic>();

    void Fields(auto& f) {
      WIRE_FIELD(group_id);
      WIRE_FIELD(topics);
    }
  };

  std::vector<Group> groups = {};

  void Fields(auto& f) { WIRE_FIELD(groups); }
};

struct DescribeShareGroupOffsetsResponse {
  struct Partition {
    int32_t partition_index = 0;
    int64_t start_offset = 0;
    int32_t leader_epoch = 0;
    int64_t lag = -1;
    Error error_code = Error::kNone;
    std::optional<std::string> error_message = {};

    void Fields(auto& f) {
      WIRE_FIELD(partition_index);
      WIRE_FIELD(start_offset);
      WIRE_FIELD(leader_epoch);
      WIRE_FIELD(lag, Since(1));
      WIRE_FIELD(error_code);
      WIRE_FIELD(error_message);
    }
  };

  struct Topic {
    std::string topic_name = {};
    Uuid topic_id = {};
    std::vector<Partition> partitions = {};

    void Fields(auto& f) {
      WIRE_FIELD(topic_name);
      WIRE_FIELD(topic_id);
      WIRE_FIELD(partitions);
    }
  };

  struct Group {
    std::string group_id = {};
    std::vector<Topic> topics = {};
    Error error_code = Error::kNone;
    std::optional<std::string> error_message = {};

    void Fields(auto& f) {
      WIRE_FIELD(group_id);
      WIRE_FIELD(topics);
      WIRE_FIELD(error_code);
      WIRE_FIELD(error_message);
    }
  };

  int32_t throttle_time_ms = 0;
  std::vector<Group> groups = {};

  void Fields(auto& f) {
    WIRE_FIELD(throttle_time_ms);
    WIRE_FIELD(groups);
  }
};

struct AlterShareGroupOffsetsRequest {
  static constexpr Api kApi{91, "AlterShareGroupOffsets", 0, 0, 0};

  struct Partition {
    int32_t partition_index = 0;
    int64_t start_offset = 0;

    void Fields(auto& f) {
      WIRE_FIELD(partition_index);
      WIRE_FIELD(start_offset);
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

  std::string group_id = {};
  std::vector<Topic> topics = {};

  void Fields(auto& f) {
    WIRE_FIELD(group_id);
    WIRE_FIELD(topics);
  }
};

struct AlterShareGroupOffsetsResponse {
  struct Partition {
    int32_t partition_index = 0;
    Error error_code = Error::kNone;
    std::optional<std::string> error_message = {};

    void Fields(auto& f) {
      WIRE_FIELD(partition_index);
      WIRE_FIELD(error_code);
      WIRE_FIELD(error_message);
    }
  };

  struct Topic {
    std::string topic_name = {};
    Uuid topic_id = {};
    std::vector<Partition> partitions = {};

    void Fields(auto& f) {
      WIRE_FIELD(topic_name);
      WIRE_FIELD(topic_id);
      WIRE_FIELD(partitions);
    }
  };

  int32_t throttle_time_ms = 0;
  Error error_code = Error::kNone;
  std::optional<std::string> error_message = {};
  std::vector<Topic> responses = {};

  void Fields(auto& f) {
    WIRE_FIELD(throttle_time_ms);
    WIRE_FIELD(error_code);
    WIRE_FIELD(error_message);
    WIRE_FIELD(responses);
  }
};

struct DeleteShareGroupOffsetsRequest {
  static constexpr Api kApi{92, "DeleteShareGroupOffsets", 0, 0, 0};

  struct Topic {
    std::string topic_name = {};

    void Fields(auto& f) { WIRE_FIELD(topic_name); }
  };

  std::string group_id = {};
  std::vector<Topic> topics = {};

  void Fields(auto& f) {
    WIRE_FIELD(group_id);
    WIRE_FIELD(topics);
  }
};

struct DeleteShareGroupOffsetsResponse {
  struct Topic {
    std::string topic_name = {};
    Uuid topic_id = {};
    Error error_code = Error::kNone;
    std::optional<std::string> error_message = {};

    void Fields(auto& f) {
      WIRE_FIELD(topic_name);
      WIRE_FIELD(topic_id);
      WIRE_FIELD(error_code);
      WIRE_FIELD(error_message);
    }
  };

  int32_t throttle_time_ms = 0;
  Error error_code = Error::kNone;
  std::optional<std::string> error_message = {};
  std::vector<Topic> responses = {};

  void Fields(auto& f) {
    WIRE_FIELD(throttle_time_ms);
    WIRE_FIELD(error_code);
    WIRE_FIELD(error_message);
    WIRE_FIELD(responses);
  }
};

}  // namespace barnabas::kafka

#endif  // BARNABAS_PROTO_KAFKA_SHARE_MESSAGES_H_
