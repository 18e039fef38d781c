// The messages about authentication and access control. codec.h explains how
// they are declared.
#ifndef BARNABAS_PROTO_KAFKA_SECURITY_MESSAGES_H_
#define BARNABAS_PROTO_KAFKA_SECURITY_MESSAGES_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "proto/kafka/codec.h"
#include "proto/kafka/error_code.h"

namespace barnabas::kafka {

struct SaslHandshakeRequest {
  static constexpr Api kApi{17, "SaslHandshake", 0, 1, kNoVersion};

  std::string mechanism = {};

  void Fields(auto& f) { WIRE_FIELD(mechanism); }
};

struct SaslHandshakeResponse {
  Error error_code = Error::kNone;
  std::vector<std::string> mechanisms = {};

  void Fields(auto& f) {
    WIRE_FIELD(error_code);
    WIRE_FIELD(mechanisms);
  }
};

struct DescribeAclsRequest {
  static constexpr Api kApi{29, "DescribeAcls", 1, 3, 2};

  int8_t resource_type_filter = 0;
  std::optional<std::string> resource_name_filter = "";
  int8_t pattern_type_filter = 3;
  std::optional<std::string> principal_filter = "";
  std::optional<std::string> host_filter = "";
  int8_t operation = 0;
  int8_t permission_type = 0;

  void Fields(auto& f) {
    WIRE_FIELD(resource_type_filter);
    WIRE_FIELD(resource_name_filter);
    WIRE_FIELD(pattern_type_filter);
    WIRE_FIELD(principal_filter);
    WIRE_FIELD(host_filter);
    WIRE_FIELD(operation);
    WIRE_FIELD(permission_type);
  }
};

struct DescribeAclsResponse {
  struct Acl {
    std::string principal = {};
    std::string host = {};
    int8_t operation = 0;
    int8_t permission_type = 0;

    void Fields(auto& f) {
      WIRE_FIELD(principal);
      WIRE_FIELD(host);
      WIRE_FIELD(operation);
      WIRE_FIELD(permission_type);
    }
  };

  struct Resource {
    int8_t resource_type = 0;
    std::string resource_name = {};
    int8_t pattern_type = 3;
    std::vector<Acl> acls = {};

    void Fields(auto& f) {
      WIRE_FIELD(resource_type);
      WIRE_FIELD(resource_name);
      WIRE_FIELD(pattern_type);
      WIRE_FIELD(acls);
    }
  };

  int32_t throttle_time_ms = 0;
  Error error_code = Error::kNone;
  std::optional<std::string> error_message = "";
  std::vector<Resource> resources = {};

  void Fields(auto& f) {
    WIRE_FIELD(throttle_time_ms);
    WIRE_FIELD(error_code);
    WIRE_FIELD(error_message);
    WIRE_FIELD(resources);
  }
};

struct CreateAclsRequest {
  static constexpr Api kApi{30, "CreateAcls", 1, 3, 2};

  struct Creation {
    int8_t resource_type = 0;
    std::string resource_name = {};
    int8_t resource_pattern_type = 3;
    std::string principal = {};
    std::string host = {};
    int8_t operation = 0;
    int8_t permission_type = 0;

    void Fields(auto& f) {
      WIRE_FIELD(resource_type);
      WIRE_FIELD(resource_name);
      WIRE_FIELD(resource_pattern_type);
      WIRE_FIELD(principal);
      WIRE_FIELD(host);
      WIRE_FIELD(operation);
      WIRE_FIELD(permission_type);
    }
  };

  std::vector<Creation> creations = {};

  void Fields(auto& f) { WIRE_FIELD(creations); }
};

struct CreateAclsResponse {
  struct Result {
    Error error_code = Error::kNone;
    std::optional<std::string> error_message = "";

    void Fields(auto& f) {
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

struct DeleteAclsRequest {
  static constexpr Api kApi{31, "DeleteAcls", 1, 3, 2};

  struct Filter {
    int8_t resource_type_filter = 0;
    std::optional<std::string> resource_name_filter = "";
    int8_t pattern_type_filter = 3;
    std::optional<std::string> principal_filter = "";
    std::optional<std::string> host_filter = "";
    int8_t operation = 0;
    int8_t permission_type = 0;

    void Fields(auto& f) {
      WIRE_FIELD(resource_type_filter);
      WIRE_FIELD(resource_name_filter);
      WIRE_FIELD(pattern_type_filter);
      WIRE_FIELD(principal_filter);
      WIRE_FIELD(host_filter);
      WIRE_FIELD(operation);
      WIRE_FIELD(permission_type);
    }
  };

  std::vector<Filter> filters = {};

  void Fields(auto& f) { WIRE_FIELD(filters); }
};

struct DeleteAclsResponse {
  struct Acl {
    Error error_code = Error::kNone;
    std::optional<std::string> error_message = "";
    int8_t resource_type = 0;
    std::string resource_name = {};
    int8_t pattern_type = 3;
    std::string principal = {};
    std::string host = {};
    int8_t operation = 0;
    int8_t permission_type = 0;

    void Fields(auto& f) {
      WIRE_FIELD(error_code);
      WIRE_FIELD(error_message);
      WIRE_FIELD(resource_type);
      WIRE_FIELD(resource_name);
      WIRE_FIELD(pattern_type);
      WIRE_FIELD(principal);
      WIRE_FIELD(host);
      WIRE_FIELD(operation);
      WIRE_FIELD(permission_type);
    }
  };

  struct Result {
    Error error_code = Error::kNone;
    std::optional<std::string> error_message = "";
    std::vector<Acl> matching_acls = {};

    void Fields(auto& f) {
      WIRE_FIELD(error_code);
      WIRE_FIELD(error_message);
      WIRE_FIELD(matching_acls);
    }
  };

  int32_t throttle_time_ms = 0;
  std::vector<Result> filter_results = {};

  void Fields(auto& f) {
    WIRE_FIELD(throttle_time_ms);
    WIRE_FIELD(filter_results);
  }
};

}  // namespace barnabas::kafka

#endif  // BARNABAS_PROTO_KAFKA_SECURITY_MESSAGES_H_
