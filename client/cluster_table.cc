#include "client/cluster_table.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "proto/types/error_proto.h"
#include "proto/types/host_port.h"
#include "proto/types/limits.h"
#include "proto/types/text.h"

namespace barnabas::client {
namespace {

constexpr char kListener[] = "client";

// Returns the address of a broker for clients, or an empty string.
std::string ClientEndpoint(const v1::BrokerInfo& broker) {
  const v1::Endpoint* chosen = nullptr;
  for (const v1::Endpoint& endpoint : broker.endpoints()) {
    if (chosen == nullptr || endpoint.listener() == kListener) {
      chosen = &endpoint;
    }
    if (endpoint.listener() == kListener) break;
  }
  if (chosen == nullptr) return "";
  return JoinHostPort(chosen->host(), chosen->port());
}

void UpdateLeaders(const v1::TopicInfo& topic, bool same, KnownTopic* known) {
  if (!same) known->partitions.clear();
  for (const v1::PartitionInfo& partition : topic.partitions()) {
    if (partition.partition() < 0 ||
        partition.partition() >= kPartitionsPerTopicMax) {
      continue;
    }
    const auto index = static_cast<size_t>(partition.partition());
    if (index >= known->partitions.size()) known->partitions.resize(index + 1);
    KnownPartition& latest = known->partitions[index];
    // A broker with older metadata must not replace newer information.
    if (partition.leader_epoch() < latest.epoch) continue;
    latest.leader = partition.has_leader() ? partition.leader() : -1;
    latest.epoch = partition.leader_epoch();
    latest.in_sync.assign(partition.isr().begin(), partition.isr().end());
    latest.replicas = partition.replicas_size();
  }
}

}  // namespace

void ClusterTable::Update(const v1::DescribeClusterResponse& cluster) {
  if (!cluster_id_.empty() && cluster_id_ != cluster.cluster_id()) {
    // There is another cluster at this address now, whose epochs start again.
    for (auto& [name, topic] : topics_) topic.partitions.clear();
    endpoints_.clear();
  }
  cluster_id_ = cluster.cluster_id();
  live_.clear();
  for (const v1::BrokerInfo& broker : cluster.brokers()) {
    std::string endpoint = ClientEndpoint(broker);
    if (endpoint.empty()) continue;
    endpoints_[broker.id()] = std::move(endpoint);
    racks_[broker.id()] = broker.rack();
    if (broker.state() == v1::BROKER_STATE_RUNNING) {
      live_.push_back(broker.id());
    }
  }
}

void ClusterTable::Update(const v1::DescribeTopicsResponse& topics) {
  for (const v1::DescribedTopic& described : topics.topics()) {
    const std::string& name =
        described.name().empty() ? described.topic().name() : described.name();
    KnownTopic& known = topics_[name];
    known.name = name;
    known.status = FromProto(described.error());
    if (!known.status.ok()) continue;
    const bool same = known.id == described.topic().id();
    known.id = described.topic().id();
    known.batch_bytes_max = described.topic().batch_bytes_max();
    UpdateLeaders(described.topic(), same, &known);
  }
}

bool ClusterTable::ApplyHint(std::string_view topic, int32_t partition,
                             const LeaderHint& hint) {
  const auto found = topics_.find(AsAbsl(topic));
  if (found == topics_.end() || partition < 0 ||
      static_cast<size_t>(partition) >= found->second.partitions.size()) {
    return true;
  }
  KnownPartition& known =
      found->second.partitions[static_cast<size_t>(partition)];
  if (hint.epoch.value() < known.epoch) return false;
  if (hint.broker == kNoBroker) return true;
  if (hint.epoch.value() > known.epoch) known.in_sync.clear();
  known.leader = hint.broker.value();
  known.epoch = hint.epoch.value();
  if (!hint.endpoint.empty()) endpoints_[known.leader] = hint.endpoint;
  return true;
}

const KnownTopic* ClusterTable::Find(std::string_view topic) const {
  const auto found = topics_.find(AsAbsl(topic));
  return found == topics_.end() ? nullptr : &found->second;
}

const KnownPartition* ClusterTable::FindPartition(std::string_view topic,
                                                  int32_t partition) const {
  const KnownTopic* known = Find(topic);
  if (known == nullptr || partition < 0 ||
      static_cast<size_t>(partition) >= known->partitions.size()) {
    return nullptr;
  }
  return &known->partitions[static_cast<size_t>(partition)];
}

const std::string* ClusterTable::EndpointOf(std::string_view topic,
                                            int32_t partition) const {
  const KnownPartition* known = FindPartition(topic, partition);
  return known == nullptr ? nullptr : EndpointOfBroker(known->leader);
}

const std::string* ClusterTable::ReplicaInRack(std::string_view topic,
                                               int32_t partition,
                                               std::string_view rack) const {
  const KnownPartition* known = FindPartition(topic, partition);
  if (known == nullptr) return nullptr;
  std::vector<int32_t> replicas;
  for (const int32_t broker : known->in_sync) {
    const auto found = racks_.find(broker);
    if (found == racks_.end() || found->second != rack ||
        std::find(live_.begin(), live_.end(), broker) == live_.end()) {
      continue;
    }
    if (broker == known->leader) return EndpointOfBroker(broker);
    replicas.push_back(broker);
  }
  if (replicas.empty()) return nullptr;
  return EndpointOfBroker(
      replicas[static_cast<size_t>(partition) % replicas.size()]);
}

const std::string* ClusterTable::EndpointOfBroker(int32_t broker) const {
  const auto found = endpoints_.find(broker);
  return found == endpoints_.end() ? nullptr : &found->second;
}

absl::Status ClusterTable::Unreached(const std::string& endpoint,
                                     const absl::Status& status) const {
  // Errors from a server have a code and a hint. A status from gRPC itself has
  // neither.
  if (status.code() != absl::StatusCode::kUnavailable ||
      CodeOf(status) != ErrorCode::kBrokerNotAvailable ||
      !HintOf(status).empty()) {
    return status;
  }
  // Only the text of gRPC's status distinguishes the two cases.
  const bool unresolved =
      absl::StartsWith(status.message(), "DNS resolution failed");
  if (!unresolved && !absl::StartsWith(status.message(), "failed to connect")) {
    return status;
  }
  std::string message =
      unresolved ? absl::StrCat("cannot resolve ",
                                endpoint.substr(0, endpoint.rfind(':')))
                 : absl::StrCat("cannot reach ", endpoint);
  std::string hint;
  for (const auto& [broker, advertised] : endpoints_) {
    if (advertised != endpoint) continue;
    absl::StrAppend(&message, ", which broker ", broker, " advertises");
    hint = absl::StrCat(
        unresolved
            ? "make sure that this machine can resolve the name"
            : "check whether the broker is running (barnabas broker list)",
        ", or change listeners.client.advertised in the node file of broker ",
        broker);
    break;
  }
  if (!unresolved) {
    // The last part is the error of the system call: "Connection refused".
    const size_t cause = status.message().rfind(": ");
    if (cause != absl::string_view::npos) {
      absl::StrAppend(&message, status.message().substr(cause));
    }
  }
  // The user has entered an address that no broker advertises.
  return hint.empty()
             ? absl::Status(absl::StatusCode::kUnavailable, message)
             : MakeError(ErrorCode::kBrokerNotAvailable, message, hint);
}

std::vector<std::string> ClusterTable::LiveEndpoints() const {
  std::vector<std::string> endpoints;
  for (const int32_t broker : live_) {
    const std::string* endpoint = EndpointOfBroker(broker);
    if (endpoint != nullptr) endpoints.push_back(*endpoint);
  }
  return endpoints;
}

absl::Status NoLeader(const std::string& topic, int32_t partition) {
  return MakeError(
      ErrorCode::kLeaderNotAvailable,
      absl::StrCat("partition ", partition, " of ", topic, " has no leader"),
      absl::StrCat(
          "show which broker must be started: barnabas topic describe ", topic,
          " --unavailable"));
}

}  // namespace barnabas::client
