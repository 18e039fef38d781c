// The messages of classic groups, and those that list and delete all groups.
// codec.h explains how they are declared.
#ifndef BARNABAS_PROTO_KAFKA_CLASSIC_GROUP_MESSAGES_H_
#define BARNABAS_PROTO_KAFKA_CLASSIC_GROUP_MESSAGES_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "proto/kafka/codec.h"
#include "proto/kafka/error_code.h"

namespace barnabas::kafka {

struct JoinGroupRequest {
  static constexpr Api kApi{11, "JoinGroup", 0, 9, 6};

  struct Protocol {
    std::string name = {};
    std::string metadata = {};

    void Fields(auto& f) {
      WIRE_FIELD(name);
      WIRE_FIELD(metadata, AsBytes());
    }
  };

  std::string group_id = {};
  int32_t session_timeout_ms = 0;
  int32_t rebalance_timeout_ms = -1;
  std::string member_id = {};
  std::optional<std::string> group_instance_id = {};
  std::string protocol_type = {};
  std::vector<Protocol> protocols = {};
  std::optional<std::string> reason = {};

  void Fields(auto& f) {
    WIRE_FIELD(group_id);
    WIRE_FIELD(session_timeout_ms);
    WIRE_FIELD(rebalance_timeout_ms, Since(1));
    WIRE_FIELD(member_id);
    WIRE_FIELD(group_instance_id, Since(5));
    WIRE_FIELD(protocol_type);
    WIRE_FIELD(protocols);
    WIRE_FIELD(reason, Since(8));
  }
};

struct JoinGroupResponse {
  struct Member {
    std::string member_id = {};
    std::optional<std::string> group_instance_id = {};
    std::string metadata = {};

    void Fields(auto& f) {
      WIRE_FIELD(member_id);
      WIRE_FIELD(group_instance_id, Since(5));
      WIRE_FIELD(metadata, AsBytes());
    }
  };

  int32_t throttle_time_ms = 0;
  Error error_code = Error::kNone;
  int32_t generation_id = -1;
  std::optional<std::string> protocol_type = {};
  std::optional<std::string> protocol_name = "";
  std::string leader = {};
  bool skip_assignment = false;
  std::string member_id = {};
  std::vector<Member> members = {};

  void Fields(auto& f) {
    WIRE_FIELD(throttle_time_ms, Since(2));
    WIRE_FIELD(error_code);
    WIRE_FIELD(generation_id);
    WIRE_FIELD(protocol_type, Since(7));
    WIRE_FIELD(protocol_name, NullSince(7));
    WIRE_FIELD(leader);
    WIRE_FIELD(skip_assignment, Since(9));
    WIRE_FIELD(member_id);
    WIRE_FIELD(members);
  }
};

struct SyncGroupRequest {
  static constexpr Api kApi{14, "SyncGroup", 0, 5, 4};

  struct Assignment {
    std::string member_id = {};
    std::string assignment = {};

    void Fields(auto& f) {
      WIRE_FIELD(member_id);
      WIRE_FIELD(assignment, AsBytes());
    }
  };

  std::string group_id = {};
  int32_t generation_id = 0;
  std::string member_id = {};
  std::optional<std::string> group_instance_id = {};
  std::optional<std::string> protocol_type = {};
  std::optional<std::string> protocol_name = {};
  std::vector<Assignment> assignments = {};

  void Fields(auto& f) {
    WIRE_FIELD(group_id);
    WIRE_FIELD(generation_id);
    WIRE_FIELD(member_id);
    WIRE_FIELD(group_instance_id, Since(3));
    WIRE_FIELD(protocol_type, Since(5));
    WIRE_FIELD(protocol_name, Since(5));
    WIRE_FIELD(assignments);
  }
};

struct SyncGroupResponse {
  int32_t throttle_time_ms = 0;
  Error error_code = Error::kNone;
  std::optional<std::string> protocol_type = {};
  std::optional<std::string> protocol_name = {};
  std::string assignment = {};

  void Fields(auto& f) {
    WIRE_FIELD(throttle_time_ms, Since(1));
    WIRE_FIELD(error_code);
    WIRE_FIELD(protocol_type, Since(5));
    WIRE_FIELD(protocol_name, Since(5));
    WIRE_FIELD(assignment, AsBytes());
  }
};

struct HeartbeatRequest {
  static constexpr Api kApi{12, "Heartbeat", 0, 4, 4};

  std::string group_id = {};
  int32_t generation_id = 0;
  std::string member_id = {};
  std::optional<std::string> group_instance_id = {};

  void Fields(auto& f) {
    WIRE_FIELD(group_id);
    WIRE_FIELD(generation_id);
    WIRE_FIELD(member_id);
    WIRE_FIELD(group_instance_id, Since(3));
  }
};

struct HeartbeatResponse {
  int32_t throttle_time_ms = 0;
  Error error_code = Error::kNone;

  void Fields(auto& f) {
    WIRE_FIELD(throttle_time_ms, Since(1));
    WIRE_FIELD(error_code);
  }
};

struct LeaveGroupRequest {
  static constexpr Api kApi{13, "LeaveGroup", 0, 5, 4};

  struct Member {
    std::string member_id = {};
    std::optional<std::string> group_instance_id = {};
    std::optional<std::string> reason = {};

    void Fields(auto& f) {
      WIRE_FIELD(member_id);
      WIRE_FIELD(group_instance_id);
      WIRE_FIELD(reason, Since(5));
    }
  };

  std::string group_id = {};
  std::string member_id = {};
  std::vector<Member> members = {};

  void Fields(auto& f) {
    WIRE_FIELD(group_id);
    WIRE_FIELD(member_id, Until(2));
    WIRE_FIELD(members, Since(3));
  }
};

struct LeaveGroupResponse {
  struct Member {
    std::string member_id = {};
    std::optional<std::string> group_instance_id = "";
    Error error_code = Error::kNone;

    void Fields(auto& f) {
      WIRE_FIELD(member_id);
      WIRE_FIELD(group_instance_id);
      WIRE_FIELD(error_code);
    }
  };

  int32_t throttle_time_ms = 0;
  Error error_code = Error::kNone;
  std::vector<Member> members = {};

  void Fields(auto& f) {
    WIRE_FIELD(throttle_time_ms, Since(1));
    WIRE_FIELD(error_code);
    WIRE_FIELD(members, Since(3));
  }
};

struct DescribeGroupsRequest {
  static constexpr Api kApi{15, "DescribeGroups", 0, 6, 5};

  std::vector<std::string> groups = {};
  bool include_authorized_operations = false;

  void Fields(auto& f) {
    WIRE_FIELD(groups);
    WIRE_FIELD(include_authorized_operations, Since(3));
  }
};

struct DescribeGroupsResponse {
  struct Member {
    std::string member_id = {};
    std::optional<std::string> group_instance_id = {};
    std::string client_id = {};
    std::string client_host = {};
    std::string member_metadata = {};
    std::string member_assignment = {};

    void Fields(auto& f) {
      WIRE_FIELD(member_id);
      WIRE_FIELD(group_instance_id, Since(4));
      WIRE_FIELD(client_id);
      WIRE_FIELD(client_host);
      WIRE_FIELD(member_metadata, AsBytes());
      WIRE_FIELD(member_assignment, AsBytes());
    }
  };

  struct Group {
    Error error_code = Error::kNone;
    std::optional<std::string> error_message = {};
    std::string group_id = {};
    std::string group_state = {};
    std::string protocol_type = {};
    std::string protocol_data = {};
    std::vector<Member> members = {};
    int32_t authorized_operations = kNoOperations;

    void Fields(auto& f) {
      WIRE_FIELD(error_code);
      WIRE_FIELD(error_message, Since(6));
      WIRE_FIELD(group_id);
      WIRE_FIELD(group_state);
      WIRE_FIELD(protocol_type);
      WIRE_FIELD(protocol_data);
      WIRE_FIELD(members);
      WIRE_FIELD(authorized_operations, Since(3));
    }
  };

  int32_t throttle_time_ms = 0;
  std::vector<Group> groups = {};

  void Fields(auto& f) {
    WIRE_FIELD(throttle_time_ms, Since(1));
    WIRE_FIELD(groups);
  }
};

struct ListGroupsRequest {
  static constexpr Api kApi{16, "ListGroups", 0, 5, 3};

  std::vector<std::string> states_filter = {};
  std::vector<std::string> types_filter = {};

  void Fields(auto& f) {
    WIRE_FIELD(states_filter, Since(4));
    WIRE_FIELD(types_filter, Since(5));
  }
};

struct ListGroupsResponse {
  struct Group {
    std::string group_id = {};
    std::string protocol_type = {};
    std::string group_state = {};
    std::string group_type = {};

    void Fields(auto& f) {
      WIRE_FIELD(group_id);
      WIRE_FIELD(protocol_type);
      WIRE_FIELD(group_state, Since(4));
      WIRE_FIELD(group_type, Since(5));
    }
  };

  int32_t throttle_time_ms = 0;
  Error error_code = Error::kNone;
  std::vector<Group> groups = {};

  void Fields(auto& f) {
    WIRE_FIELD(throttle_time_ms, Since(1));
    WIRE_FIELD(error_code);
    WIRE_FIELD(groups);
  }
};

struct DeleteGroupsRequest {
  static constexpr Api kApi{42, "DeleteGroups", 0, 2, 2};

  std::vector<std::string> groups_names = {};

  void Fields(auto& f) { WIRE_FIELD(groups_names); }
};

struct DeleteGroupsResponse {
  struct Result {
    std::string group_id = {};
    Error error_code = Error::kNone;

    void Fields(auto& f) {
      WIRE_FIELD(group_id);
      WIRE_FIELD(error_code);
    }
  };

  int32_t throttle_time_ms = 0;
  std::vector<Result> results = {};

  void Fields(auto& f) {
    WIRE_FIELD(throttle_time_ms);
    WIRE_FIELD(results);
  }
};

}  // namespace barnabas::kafka

#endif  // BARNABAS_PROTO_KAFKA_CLASSIC_GROUP_MESSAGES_H_
