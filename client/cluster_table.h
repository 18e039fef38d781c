// ClusterTable: the brokers, topics and partition leaders that a client knows.
//
// It is updated from Discovery responses and from hints of brokers. A leader is
// never replaced with one of an older epoch of the same topic. If a topic could
// not be described, it keeps the error as its status. Lookups return null for
// unknown objects. Use it on one thread at a time.
#ifndef BARNABAS_CLIENT_CLUSTER_TABLE_H_
#define BARNABAS_CLIENT_CLUSTER_TABLE_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/status/status.h"
#include "barnabas/v1/discovery.pb.h"
#include "proto/types/error.h"

namespace barnabas::client {

struct KnownPartition {
  // -1 if there is none.
  int32_t leader = -1;
  int32_t epoch = -1;
  // The brokers with in-sync replicas. Empty until the next description if a
  // hint has named the leader.
  std::vector<int32_t> in_sync;
  // 0 if not known.
  int32_t replicas = 0;
};

struct KnownTopic {
  std::string name;
  std::string id;
  std::vector<KnownPartition> partitions;
  // Size limit of an encoded batch; 0 if the brokers do not report it.
  int64_t batch_bytes_max = 0;
  // The error of the last description. The other fields are then the previous
  // ones.
  absl::Status status;
};

class ClusterTable {
 public:
  void Update(const v1::DescribeClusterResponse& cluster);
  void Update(const v1::DescribeTopicsResponse& topics);
  // Applies the hint in a NOT_LEADER error. Returns false if it is older than
  // the known leader, and ignores it then.
  bool ApplyHint(std::string_view topic, int32_t partition,
                 const LeaderHint& hint);

  // Both return null for what was never described.
  const KnownTopic* Find(std::string_view topic) const;
  const KnownPartition* FindPartition(std::string_view topic,
                                      int32_t partition) const;
  // Returns null if there is no leader or its address is unknown.
  const std::string* EndpointOf(std::string_view topic,
                                int32_t partition) const;
  const std::string* EndpointOfBroker(int32_t broker) const;
  // Returns the address of a running broker in `rack` that has an in-sync
  // replica: the leader if it is there, otherwise a different one for each
  // partition. Returns null if there is none.
  const std::string* ReplicaInRack(std::string_view topic, int32_t partition,
                                   std::string_view rack) const;

  // Explains why a call to `endpoint` failed with `status`. If there was no
  // connection, the result says so and names the broker that advertises the
  // address; any other status is returned unchanged.
  absl::Status Unreached(const std::string& endpoint,
                         const absl::Status& status) const;

  // Returns the addresses of running brokers.
  std::vector<std::string> LiveEndpoints() const;
  const std::string& cluster_id() const { return cluster_id_; }

 private:
  std::string cluster_id_;
  absl::flat_hash_map<int32_t, std::string> endpoints_;
  absl::flat_hash_map<int32_t, std::string> racks_;
  std::vector<int32_t> live_;
  absl::flat_hash_map<std::string, KnownTopic> topics_;
};

// The error for a partition without a leader.
absl::Status NoLeader(const std::string& topic, int32_t partition);

}  // namespace barnabas::client

#endif  // BARNABAS_CLIENT_CLUSTER_TABLE_H_
