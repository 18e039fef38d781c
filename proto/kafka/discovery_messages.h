// The messages with which clients find brokers, leaders and coordinators.
// codec.h explains how they are declared.
#ifndef BARNABAS_PROTO_KAFKA_DISCOVERY_MESSAGES_H_
#define BARNABAS_PROTO_KAFKA_DISCOVERY_MESSAGES_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "proto/kafka/codec.h"
#include "proto/kafka/error_code.h"
#include "proto/types/uuid.h"

namespace barnabas::kafka {

struct ApiVersionsRequest {
  static constexpr Api kApi{18, "ApiVersions", 0, 4, 3};

  std::string client_software_name = {};
  std::string client_software_version = {};

  void Fields(auto& f) {
    WIRE_FIELD(client_software_name, Since(3));
    WIRE_FIELD(client_software_version, Since(3));
  }
};

struct ApiVersionsResponse {
  struct ApiKey {
    int16_t api_key = 0;
    int16_t min_version = 0;
    int16_t max_version = 0;

    void Fields(auto& f) {
      WIRE_FIELD(api_key);
      WIRE_FIELD(min_version);
      WIRE_FIELD(max_version);
    }
  };

  struct SupportedFeature {
    std::string name = {};
    int16_t min_version = 0;
    int16_t max_version = 0;

    void Fields(auto& f) {
      WIRE_FIELD(name);
      WIRE_FIELD(min_version);
      WIRE_FIELD(max_version);
    }
  };

  struct FinalizedFeature {
    std::string name = {};
    int16_t max_version_level = 0;
    int16_t min_version_level = 0;

    void Fields(auto& f) {
      WIRE_FIELD(name);
      WIRE_FIELD(max_version_level);
      WIRE_FIELD(min_version_level);
    }
  };

  Error error_code = Error::kNone;
  std::vector<ApiKey> api_keys = {};
  int32_t throttle_time_ms = 0;
  std::optional<std::vector<SupportedFeature>> supported_features = {};
  std::optional<int64_t> finalized_features_epoch = {};
  std::optional<std::vector<FinalizedFeature>> finalized_features = {};
  std::optional<bool> zk_migration_ready = {};

  void Fields(auto& f) {
    WIRE_FIELD(error_code);
    WIRE_FIELD(api_keys);
    WIRE_FIELD(throttle_time_ms, Since(1));
    WIRE_FIELD(supported_features, Tagged(0) | Since(3));
    WIRE_FIELD(finalized_features_epoch, Tagged(1) | Since(3));
    WIRE_FIELD(finalized_features, Tagged(2) | Since(3));
    WIRE_FIELD(zk_migration_ready, Tagged(3) | Since(3));
  }
};

struct MetadataRequest {
  static constexpr Api kApi{3, "Metadata", 0, 13, 9};

  struct Topic {
    Uuid topic_id = {};
    std::optional<std::string> name = "";

    void Fields(auto& f) {
      WIRE_FIELD(topic_id, Since(10));
      WIRE_FIELD(name, NullSince(10));
    }
  };

  std::optional<std::vector<Topic>> topics = std::vector<Topic>();
  bool allow_auto_topic_creation = true;
  bool include_cluster_authorized_operations = false;
  bool include_topic_authorized_operations = false;

  void Fields(auto& f) {
    WIRE_FIELD(topics, NullSince(1));
    WIRE_FIELD(allow_auto_topic_creation, Since(4));
    WIRE_FIELD(include_cluster_authorized_operations, Since(8) | Until(10));
    WIRE_FIELD(include_topic_authorized_operations, Since(8));
  }
};

struct MetadataResponse {
  struct Broker {
    int32_t node_id = 0;
    std::string host = {};
    int32_t port = 0;
    std::optional<std::string> rack = {};

    void Fields(auto& f) {
      WIRE_FIELD(node_id);
      WIRE_FIELD(host);
      WIRE_FIELD(port);
      WIRE_FIELD(rack, Since(1));
    }
  };

  struct Partition {
    Error error_code = Error::kNone;
    int32_t partition_index = 0;
    int32_t leader_id = 0;
    int32_t leader_epoch = -1;
    std::vector<int32_t> replica_nodes = {};
    std::vector<int32_t> isr_nodes = {};
    std::vector<int32_t> offline_replicas = {};

    void Fields(auto& f) {
      WIRE_FIELD(error_code);
      WIRE_FIELD(partition_index);
      WIRE_FIELD(leader_id);
      WIRE_FIELD(leader_epoch, Since(7));
      WIRE_FIELD(replica_nodes);
      WIRE_FIELD(isr_nodes);
      WIRE_FIELD(offline_replicas, Since(5));
    }
  };

  struct Topic {
    Error error_code = Error::kNone;
    std::optional<std::string> name = "";
    Uuid topic_id = {};
    bool is_internal = false;
    std::vector<Partition> partitions = {};
    int32_t topic_authorized_operations = kNoOperations;

    void Fields(auto& f) {
      WIRE_FIELD(error_code);
      WIRE_FIELD(name, NullSince(12));
      WIRE_FIELD(topic_id, Since(10));
      WIRE_FIELD(is_internal, Since(1));
      WIRE_FIELD(partitions);
      WIRE_FIELD(topic_authorized_operations, Since(8));
    }
  };

  int32_t throttle_time_ms = 0;
  std::vector<Broker> brokers = {};
  std::optional<std::string> cluster_id = {};
  int32_t controller_id = -1;
  std::vector<Topic> topics = {};
  int32_t cluster_authorized_operations = kNoOperations;
  Error error_code = Error::kNone;

  void Fields(auto& f) {
    WIRE_FIELD(throttle_time_ms, Since(3));
    WIRE_FIELD(brokers);
    WIRE_FIELD(cluster_id, Since(2));
    WIRE_FIELD(controller_id, Since(1));
    WIRE_FIELD(topics);
    WIRE_FIELD(cluster_authorized_operations, Since(8) | Until(10));
    WIRE_FIELD(error_code, Since(13));
  }
};

struct DescribeClusterRequest {
  static constexpr Api kApi{60, "DescribeCluster", 0, 2, 0};

  bool include_cluster_authorized_operations = false;
  int8_t endpoint_type = 1;
  bool include_fenced_brokers = false;

  void Fields(auto& f) {
    WIRE_FIELD(include_cluster_authorized_operations);
    WIRE_FIELD(endpoint_type, Since(1));
    WIRE_FIELD(include_fenced_brokers, Since(2));
  }
};

struct DescribeClusterResponse {
  struct Broker {
    int32_t broker_id = 0;
    std::string host = {};
    int32_t port = 0;
    std::optional<std::string> rack = {};
    bool is_fenced = false;

    void Fields(auto& f) {
      WIRE_FIELD(broker_id);
      WIRE_FIELD(host);
      WIRE_FIELD(port);
      WIRE_FIELD(rack);
      WIRE_FIELD(is_fenced, Since(2));
    }
  };

  int32_t throttle_time_ms = 0;
  Error error_code = Error::kNone;
  std::optional<std::string> error_message = {};
  int8_t endpoint_type = 1;
  std::string cluster_id = {};
  int32_t controller_id = -1;
  std::vector<Broker> brokers = {};
  int32_t cluster_authorized_operations = kNoOperations;

  void Fields(auto& f) {
    WIRE_FIELD(throttle_time_ms);
    WIRE_FIELD(error_code);
    WIRE_FIELD(error_message);
    WIRE_FIELD(endpoint_type, Since(1));
    WIRE_FIELD(cluster_id);
    WIRE_FIELD(controller_id);
    WIRE_FIELD(brokers);
    WIRE_FIELD(cluster_authorized_operations);
  }
};

struct FindCoordinatorRequest {
  static constexpr Api kApi{10, "FindCoordinator", 0, 6, 3};

  std::string key = {};
  int8_t key_type = 0;
  std::vector<std::string> coordinator_keys = {};

  void Fields(auto& f) {
    WIRE_FIELD(key, Until(3));
    WIRE_FIELD(key_type, Since(1));
    WIRE_FIELD(coordinator_keys, Since(4));
  }
};

struct FindCoordinatorResponse {
  struct Coordinator {
    std::string key = {};
    int32_t node_id = 0;
    std::string host = {};
    int32_t port = 0;
    Error error_code = Error::kNone;
    std::optional<std::string> error_message = "";

    void Fields(auto& f) {
      WIRE_FIELD(key);
      WIRE_FIELD(node_id);
      WIRE_FIELD(host);
      WIRE_FIELD(port);
      WIRE_FIELD(error_code);
      WIRE_FIELD(error_message);
    }
  };

  int32_t throttle_time_ms = 0;
  Error error_code = Error::kNone;
  std::optional<std::string> error_message = "";
  int32_t node_id = 0;
  std::string host = {};
  int32_t port = 0;
  std::vector<Coordinator> coordinators = {};

  void Fields(auto& f) {
    WIRE_FIELD(throttle_time_ms, Since(1));
    WIRE_FIELD(error_code, Until(3));
    WIRE_FIELD(error_message, Since(1) | Until(3));
    WIRE_FIELD(node_id, Until(3));
    WIRE_FIELD(host, Until(3));
    WIRE_FIELD(port, Until(3));
    WIRE_FIELD(coordinators, Since(4));
  }
};

}  // namespace barnabas::kafka

#endif  // BARNABAS_PROTO_KAFKA_DISCOVERY_MESSAGES_H_
