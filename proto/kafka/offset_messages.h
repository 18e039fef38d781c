// The messages about the committed offsets of groups. codec.h explains how they
// are declared.
#ifndef BARNABAS_PROTO_KAFKA_OFFSET_MESSAGES_H_
#define BARNABAS_PROTO_KAFKA_OFFSET_MESSAGES_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "proto/kafka/codec.h"
#include "proto/kafka/error_code.h"
#include "proto/types/uuid.h"

namespace barnabas::kafka {

struct OffsetCommitRequest {
  static constexpr Api kApi{8, "OffsetCommit", 2, 10, 8};

  struct Partition {
    int32_t partition_index = 0;
    int64_t committed_offset = 0;
    int32_t committed_leader_epoch = -1;
    std::optional<std::string> committed_metadata = "";

    void Fields(auto& f) {
      WIRE_FIELD(partition_index);
      WIRE_FIELD(committed_offset);
      WIRE_FIELD(committed_leader_epoch, Since(6));
      WIRE_FIELD(committed_metadata);
    }
  };

  struct Topic {
    std::string name = {};
    Uuid topic_id = {};
    std::vector<Partition> partitions = {};

    void Fields(auto& f) {
      WIRE_FIELD(name, Until(9));
      WIRE_FIELD(topic_id, Since(10));
      WIRE_FIELD(partitions);
    }
  };

  std::string group_id = {};
  int32_t generation_id_or_member_epoch = -1;
  std::string member_id = {};
  std::optional<std::string> group_instance_id = {};
  int64_t retention_time_ms = -1;
  std::vector<Topic> topics = {};

  void Fields(auto& f) {
    WIRE_FIELD(group_id);
    WIRE_FIELD(generation_id_or_member_epoch);
    WIRE_FIELD(member_id);
    WIRE_FIELD(group_instance_id, Since(7));
    WIRE_FIELD(retention_time_ms, Until(4));
    WIRE_FIELD(topics);
  }
};

struct OffsetCommitResponse {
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
    Uuid topic_id = {};
    std::vector<Partition> partitions = {};

    void Fields(auto& f) {
      WIRE_FIELD(name, Until(9));
      WIRE_FIELD(topic_id, Since(10));
      WIRE_FIELD(partitions);
    }
  };

  int32_t throttle_time_ms = 0;
  std::vector<Topic> topics = {};

  void Fields(auto& f) {
    WIRE_FIELD(throttle_time_ms, Since(3));
    WIRE_FIELD(topics);
  }
};

struct OffsetFetchRequest {
  static constexpr Api kApi{9, "OffsetFetch", 1, 10, 6};

  struct Topic {
    std::string name = {};
    Uuid topic_id = {};
    std::vector<int32_t> partition_indexes = {};

    void Fields(auto& f) {
      WIRE_FIELD(name, Until(9));
      WIRE_FIELD(topic_id, Since(10));
      WIRE_FIELD(partition_indexes);
    }
  };

  struct Group {
    std::string group_id = {};
    std::optional<std::string> member_id = {};
    int32_t member_epoch = -1;
    std::optional<std::vector<Topic>> topics = std::vector<Topic>();

    void Fields(auto& f) {
      WIRE_FIELD(group_id);
      WIRE_FIELD(member_id, Since(9));
      WIRE_FIELD(member_epoch, Since(9));
      WIRE_FIELD(topics);
    }
  };

  std::string group_id = {};
  std::optional<std::vector<Topic>> topics = std::vector<Topic>();
  std::vector<Group> groups = {};
  bool require_stable = false;

  void Fields(auto& f) {
    WIRE_FIELD(group_id, Until(7));
    WIRE_FIELD(topics, Until(7) | NullSince(2));
    WIRE_FIELD(groups, Since(8));
    WIRE_FIELD(require_stable, Since(7));
  }
};

struct OffsetFetchResponse {
  struct Partition {
    int32_t partition_index = 0;
    int64_t committed_offset = 0;
    int32_t committed_leader_epoch = -1;
    std::optional<std::string> metadata = "";
    Error error_code = Error::kNone;

    void Fields(auto& f) {
      WIRE_FIELD(partition_index);
      WIRE_FIELD(committed_offset);
      WIRE_FIELD(committed_leader_epoch, Since(5));
      WIRE_FIELD(metadata);
      WIRE_FIELD(error_code);
    }
  };

  struct Topic {
    std::string name = {};
    Uuid topic_id = {};
    std::vector<Partition> partitions = {};

    void Fields(auto& f) {
      WIRE_FIELD(name, Until(9));
      WIRE_FIELD(topic_id, Since(10));
      WIRE_FIELD(partitions);
    }
  };

  struct Group {
    std::string group_id = {};
    std::vector<Topic> topics = {};
    Error error_code = Error::kNone;

    void Fields(auto& f) {
      WIRE_FIELD(group_id);
      WIRE_FIELD(topics);
      WIRE_FIELD(error_code);
    }
  };

  int32_t throttle_time_ms = 0;
  std::vector<Topic> topics = {};
  Error error_code = Error::kNone;
  std::vector<Group> groups = {};

  void Fields(auto& f) {
    WIRE_FIELD(throttle_time_ms, Since(3));
    WIRE_FIELD(topics, Until(7));
    WIRE_FIELD(error_code, Since(2) | Until(7));
    WIRE_FIELD(groups, Since(8));
  }
};

struct OffsetDeleteRequest {
  static constexpr Api kApi{47, "OffsetDelete", 0, 0, kNoVersion};

  struct Partition {
    int32_t partition_index = 0;

    void Fields(auto& f) { WIRE_FIELD(partition_index); }
  };

  struct Topic {
    std::string name = {};
    std::vector<Partition> partitions = {};

    void Fields(auto& f) {
      WIRE_FIELD(name);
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

struct OffsetDeleteResponse {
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

  Error error_code = Error::kNone;
  int32_t throttle_time_ms = 0;
  std::vector<Topic> topics = {};

  void Fields(auto& f) {
    WIRE_FIELD(error_code);
    WIRE_FIELD(throttle_time_ms);
    WIRE_FIELD(topics);
  }
};

}  // namespace barnabas::kafka

#endif  // BARNABAS_PROTO_KAFKA_OFFSET_MESSAGES_H_
