// The messages about authentication, access control and quotas. codec.h
// explains how they are declared.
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

struct SaslAuthenticateRequest {
  static constexpr Api kApi{36, "SaslAuthenticate", 0, 2, 2};

  std::string auth_bytes = {};

  void Fields(auto& f) { WIRE_FIELD(auth_bytes, AsBytes()); }
};

struct SaslAuthenticateResponse {
  Error error_code = Error::kNone;
  std::optional<std::string> error_message = "";
  std::string auth_bytes = {};
  int64_t session_lifetime_ms = 0;

  void Fields(auto& f) {
    WIRE_FIELD(error_code);
    WIRE_FIELD(error_message);
    WIRE_FIELD(auth_bytes, AsBytes());
    WIRE_FIELD(session_lifetime_ms, Since(1));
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

// A null name means the default of the type.
struct QuotaEntityPart {
  std::string entity_type = {};
  std::optional<std::string> entity_name = "";

  void Fields(auto& f) {
    WIRE_FIELD(entity_type);
    WIRE_FIELD(entity_name);
  }
};

struct DescribeClientQuotasRequest {
  static constexpr Api kApi{48, "DescribeClientQuotas", 0, 1, 1};

  struct Component {
    std::string entity_type = {};
    int8_t match_type = 0;
    std::optional<std::string> match = "";

    void Fields(auto& f) {
      WIRE_FIELD(entity_type);
      WIRE_FIELD(match_type);
      WIRE_FIELD(match);
    }
  };

  std::vector<Component> components = {};
  bool strict = false;

  void Fields(auto& f) {
    WIRE_FIELD(components);
    WIRE_FIELD(strict);
  }
};

struct DescribeClientQuotasResponse {
  struct Value {
    std::string key = {};
    double value = 0;

    void Fields(auto& f) {
      WIRE_FIELD(key);
      WIRE_FIELD(value);
    }
  };

  struct Entry {
    std::vector<QuotaEntityPart> entity = {};
    std::vector<Value> values = {};

    void Fields(auto& f) {
      WIRE_FIELD(entity);
      WIRE_FIELD(values);
    }
  };

  int32_t throttle_time_ms = 0;
  Error error_code = Error::kNone;
  std::optional<std::string> error_message = "";
  std::optional<std::vector<Entry>> entries = std::vector<Entry>();

  void Fields(auto& f) {
    WIRE_FIELD(throttle_time_ms);
    WIRE_FIELD(error_code);
    WIRE_FIELD(error_message);
    WIRE_FIELD(entries);
  }
};

struct AlterClientQuotasRequest {
  static constexpr Api kApi{49, "AlterClientQuotas", 0, 1, 1};

  struct Operation {
    std::string key = {};
    double value = 0;
    bool remove = false;

    void Fields(auto& f) {
      WIRE_FIELD(key);
      WIRE_FIELD(value);
      WIRE_FIELD(remove);
    }
  };

  struct Entry {
    std::vector<QuotaEntityPart> entity = {};
    std::vector<Operation> ops = {};

    void Fields(auto& f) {
      WIRE_FIELD(entity);
      WIRE_FIELD(ops);
    }
  };

  std::vector<Entry> entries = {};
  bool validate_only = false;

  void Fields(auto& f) {
    WIRE_FIELD(entries);
    WIRE_FIELD(validate_only);
  }
};

struct AlterClientQuotasResponse {
  struct Entry {
    Error error_code = Error::kNone;
    std::optional<std::string> error_message = "";
    std::vector<QuotaEntityPart> entity = {};

    void Fields(auto& f) {
      WIRE_FIELD(error_code);
      WIRE_FIELD(error_message);
      WIRE_FIELD(entity);
    }
  };

  int32_t throttle_time_ms = 0;
  std::vector<Entry> entries = {};

  void Fields(auto& f) {
    WIRE_FIELD(throttle_time_ms);
    WIRE_FIELD(entries);
  }
};

struct DescribeUserScramCredentialsRequest {
  static constexpr Api kApi{50, "DescribeUserScramCredentials", 0, 0, 0};

  struct User {
    std::string name = {};

    void Fields(auto& f) { WIRE_FIELD(name); }
  };

  std::optional<std::vector<User>> users = std::vector<User>();

  void Fields(auto& f) { WIRE_FIELD(users); }
};

struct DescribeUserScramCredentialsResponse {
  struct Credential {
    int8_t mechanism = 0;
    int32_t iterations = 0;

    void Fields(auto& f) {
      WIRE_FIELD(mechanism);
      WIRE_FIELD(iterations);
    }
  };

  struct Result {
    std::string user = {};
    Error error_code = Error::kNone;
    std::optional<std::string> error_message = "";
    std::vector<Credential> credential_infos = {};

    void Fields(auto& f) {
      WIRE_FIELD(user);
      WIRE_FIELD(error_code);
      WIRE_FIELD(error_message);
      WIRE_FIELD(credential_infos);
    }
  };

  int32_t throttle_time_ms = 0;
  Error error_code = Error::kNone;
  std::optional<std::string> error_message = "";
  std::vector<Result> results = {};

  void Fields(auto& f) {
    WIRE_FIELD(throttle_time_ms);
    WIRE_FIELD(error_code);
    WIRE_FIELD(error_message);
    WIRE_FIELD(results);
  }
};

struct AlterUserScramCredentialsRequest {
  static constexpr Api kApi{51, "AlterUserScramCredentials", 0, 0, 0};

  struct Deletion {
    std::string name = {};
    int8_t mechanism = 0;

    void Fields(auto& f) {
      WIRE_FIELD(name);
      WIRE_FIELD(mechanism);
    }
  };

  struct Upsertion {
    std::string name = {};
    int8_t mechanism = 0;
    int32_t iterations = 0;
    std::string salt = {};
    std::string salted_password = {};

    void Fields(auto& f) {
      WIRE_FIELD(name);
      WIRE_FIELD(mechanism);
      WIRE_FIELD(iterations);
      WIRE_FIELD(salt, AsBytes());
      WIRE_FIELD(salted_password, AsBytes());
    }
  };

  std::vector<Deletion> deletions = {};
  std::vector<Upsertion> upsertions = {};

  void Fields(auto& f) {
    WIRE_FIELD(deletions);
    WIRE_FIELD(upsertions);
  }
};

struct AlterUserScramCredentialsResponse {
  struct Result {
    std::string user = {};
    Error error_code = Error::kNone;
    std::optional<std::string> error_message = "";

    void Fields(auto& f) {
      WIRE_FIELD(user);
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

}  // namespace barnabas::kafka

#endif  // BARNABAS_PROTO_KAFKA_SECURITY_MESSAGES_H_
