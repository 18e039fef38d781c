// ClusterImage: the metadata of the cluster at one offset of the metadata log.
//
// An image is an immutable value and can be read from any thread. It results
// from replaying committed entries and is the same on controllers and brokers.
// Copies share their structure, so the next image is cheap to make and an old
// one cheap to keep, also with 100,000 partitions.
//
// The default image has version -1, the state before the first entry. Lookups
// return nullptr for unknown objects. An image satisfies the invariants C2, C5
// and C7 (invariants.h).
#ifndef BARNABAS_METADATA_IMAGE_CLUSTER_IMAGE_H_
#define BARNABAS_METADATA_IMAGE_CLUSTER_IMAGE_H_

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "metadata/image/broker_state.h"
#include "metadata/image/topic_state.h"
#include "proto/types/ids.h"
#include "proto/types/offsets.h"
#include "proto/types/topic_partition.h"
#include "proto/types/uuid.h"

namespace barnabas::access {
struct Rules;
}  // namespace barnabas::access

namespace barnabas::image {

// A voter of the controller quorum.
struct VoterState {
  NodeId id;
  Uuid directory;
  std::string host;
  int32_t port = 0;

  bool operator==(const VoterState&) const = default;
};

// Settings of one scope: key and value as text.
using SettingMap = std::map<std::string, std::string>;

enum class ConfigScope { kCluster, kBroker, kTopic, kGroup };

using ReportedLosses = std::vector<internal::v1::LossReportRecord>;
// By name.
using Mirrors = std::map<std::string, v1::Mirror>;
using RemotePartition = internal::v1::RemotePartitionRecord;
using RemoteStore = internal::v1::RemoteStoreRecord;

struct ImageParts;
class SchemaState;

class ClusterImage {
 public:
  ClusterImage();
  explicit ClusterImage(std::shared_ptr<const ImageParts> parts);

  LogIndex version() const;
  // Wall-clock time at which the last entry was planned.
  int64_t time_ms() const;
  const Uuid& cluster_id() const;
  // The id that `quorum begin` gave to the first start, or nil (data_origin.h).
  const Uuid& first_start_id() const;
  const std::vector<VoterState>& voters() const;
  // The controller that leads the quorum, and its term.
  NodeId active_controller() const;
  Term term() const;
  // Valid as long as this image.
  const access::Rules& rules() const;
  const SchemaState& schemas() const;
  const Mirrors& mirrors() const;
  // Both have version 0 until a record sets them.
  const RemoteStore& remote_store() const;
  const RemotePartition& RemoteOf(const TopicPartition& key) const;
  // What brokers have reported and no operator has confirmed, oldest first.
  const ReportedLosses& reported_losses() const;

  const TopicState* FindTopic(std::string_view name) const;
  const TopicState* FindTopic(const TopicId& id) const;
  const PartitionState* FindPartition(const TopicPartition& key) const;
  const BrokerState* FindBroker(BrokerId id) const;

  // Ordered by name and by id.
  void ForEachTopic(absl::FunctionRef<void(const TopicState&)> visit) const;
  void ForEachBroker(absl::FunctionRef<void(const BrokerState&)> visit) const;
  // Partitions with a replica on `broker`.
  std::vector<TopicPartition> PartitionsOn(BrokerId broker) const;
  int64_t CountPartitionsOn(BrokerId broker) const;

  // Overrides of one scope. `name` is the text of a topic id or broker id, the
  // name of a group, or empty for the cluster.
  const SettingMap& Settings(ConfigScope scope, std::string_view name) const;
  // Visits the names of the groups that have overrides, in order.
  void ForEachConfiguredGroup(
      absl::FunctionRef<void(const std::string&)> visit) const;

  // Numbers of objects, and the next unused producer id.
  struct Totals {
    int32_t topics = 0;
    int32_t partitions = 0;
    int32_t brokers = 0;
    ProducerId next_producer_id{0};
  };
  Totals totals() const;

  // Only for deltas and snapshots.
  const std::shared_ptr<const ImageParts>& parts() const { return parts_; }

 private:
  std::shared_ptr<const ImageParts> parts_;
};

// The number of brokers that take new replicas.
int32_t LiveBrokerCount(const ClusterImage& image);
// The number of brokers that get replicas of new partitions: all that are
// registered and not draining, also if they are down.
int32_t PlacementBrokerCount(const ClusterImage& image);

}  // namespace barnabas::image

#endif  // BARNABAS_METADATA_IMAGE_CLUSTER_IMAGE_H_
