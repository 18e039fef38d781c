// The messages that show and change settings. codec.h explains how they are
// declared.
#ifndef BARNABAS_PROTO_KAFKA_CONFIG_MESSAGES_H_
#define BARNABAS_PROTO_KAFKA_CONFIG_MESSAGES_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "proto/kafka/codec.h"
#include "proto/kafka/error_code.h"

namespace barnabas::kafka {

struct DescribeConfigsRequest {
  static constexpr Api kApi{32, "DescribeConfigs", 1, 4, 4};

  struct Resource {
    int8_t resource_type = 0;
    std::string resource_name = {};
    std::optional<std::vector<std::string>> configuration_keys =
        std::vector<std::string>();

    void Fields(auto& f) {
      WIRE_FIELD(resource_type);
      WIRE_FIELD(resource_name);
      WIRE_FIELD(configuration_keys);
    }
  };

  std::vector<Resource> resources = {};
  bool include_synonyms = false;
  bool include_documentation = false;

  void Fields(auto& f) {
    WIRE_FIELD(resources);
    WIRE_FIELD(include_synonyms);
    WIRE_FIELD(include_documentation, Since(3));
  }
};

struct DescribeConfigsResponse {
  struct Synonym {
    std::string name = {};
    std::optional<std::string> value = "";
    int8_t source = 0;

    void Fields(auto& f) {
      WIRE_FIELD(name);
      WIRE_FIELD(value);
      WIRE_FIELD(source);
    }
  };

  struct Config {
    std::string name = {};
    std::optional<std::string> value = "";
    bool read_only = false;
    int8_t config_source = -1;
    bool is_sensitive = false;
    std::vector<Synonym> synonyms = {};
    int8_t config_type = 0;
    std::optional<std::string> documentation = "";

    void Fields(auto& f) {
      WIRE_FIELD(name);
      WIRE_FIELD(value);
      WIRE_FIELD(read_only);
      WIRE_FIELD(config_source);
      WIRE_FIELD(is_sensitive);
      WIRE_FIELD(synonyms);
      WIRE_FIELD(config_type, Since(3));
      WIRE_FIELD(documentation, Since(3));
    }
  };

  struct Result {
    Error error_code = Error::kNone;
    std::optional<std::string> error_message = "";
    int8_t resource_type = 0;
    std::string resource_name = {};
    std::vector<Config> configs = {};

    void Fields(auto& f) {
      WIRE_FIELD(error_code);
      WIRE_FIELD(error_message);
      WIRE_FIELD(resource_type);
      WIRE_FIELD(resource_name);
      WIRE_FIELD(configs);
    }
  };

  int32_t throttle_time_ms = 0;
  std::vector<Result> results = {};

  void Fields(auto& f) {
    WIRE_FIELD(throttle_time_ms);
    WIRE_FIELD(results);
  }
};

struct AlterConfigsRequest {
  static constexpr Api kApi{33, "AlterConfigs", 0, 2, 2};

  struct Config {
    std::string name = {};
    std::optional<std::string> value = "";

    void Fields(auto& f) {
      WIRE_FIELD(name);
      WIRE_FIELD(value);
    }
  };

  struct Resource {
    int8_t resource_type = 0;
    std::string resource_name = {};
    std::vector<Config> configs = {};

    void Fields(auto& f) {
      WIRE_FIELD(resource_type);
      WIRE_FIELD(resource_name);
      WIRE_FIELD(configs);
    }
  };

  std::vector<Resource> resources = {};
  bool validate_only = false;

  void Fields(auto& f) {
    WIRE_FIELD(resources);
    WIRE_FIELD(validate_only);
  }
};

struct AlterConfigsResponse {
  struct Result {
    Error error_code = Error::kNone;
    std::optional<std::string> error_message = "";
    int8_t resource_type = 0;
    std::string resource_name = {};

    void Fields(auto& f) {
      WIRE_FIELD(error_code);
      WIRE_FIELD(error_message);
      WIRE_FIELD(resource_type);
      WIRE_FIELD(resource_name);
    }
  };

  int32_t throttle_time_ms = 0;
  std::vector<Result> responses = {};

  void Fields(auto& f) {
    WIRE_FIELD(throttle_time_ms);
    WIRE_FIELD(responses);
  }
};

struct IncrementalAlterConfigsRequest {
  static constexpr Api kApi{44, "IncrementalAlterConfigs", 0, 1, 1};

  struct Config {
    std::string name = {};
    int8_t config_operation = 0;
    std::optional<std::string> value = "";

    void Fields(auto& f) {
      WIRE_FIELD(name);
      WIRE_FIELD(config_operation);
      WIRE_FIELD(value);
    }
  };

  struct Resource {
    int8_t resource_type = 0;
    std::string resource_name = {};
    std::vector<Config> configs = {};

    void Fields(auto& f) {
      WIRE_FIELD(resource_type);
      WIRE_FIELD(resource_name);
      WIRE_FIELD(configs);
    }
  };

  std::vector<Resource> resources = {};
  bool validate_only = false;

  void Fields(auto& f) {
    WIRE_FIELD(resources);
    WIRE_FIELD(validate_only);
  }
};

using IncrementalAlterConfigsResponse = AlterConfigsResponse;

struct ListConfigResourcesRequest {
  static constexpr Api kApi{74, "ListConfigResources", 0, 1, 0};

  std::vector<int8_t> resource_types = {};

  void Fields(auto& f) { WIRE_FIELD(resource_types, Since(1)); }
};

struct ListConfigResourcesResponse {
  struct Resource {
    std::string resource_name = {};
    int8_t resource_type = 16;

    void Fields(auto& f) {
      WIRE_FIELD(resource_name);
      WIRE_FIELD(resource_type, Since(1));
    }
  };

  int32_t throttle_time_ms = 0;
  Error error_code = Error::kNone;
  std::vector<Resource> config_resources = {};

  void Fields(auto& f) {
    WIRE_FIELD(throttle_time_ms);
    WIRE_FIELD(error_code);
    WIRE_FIELD(config_resources);
  }
};

}  // namespace barnabas::kafka

#endif  // BARNABAS_PROTO_KAFKA_CONFIG_MESSAGES_H_
