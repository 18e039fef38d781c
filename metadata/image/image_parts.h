// ImageParts: the contents of a ClusterImage.
//
// Copies are cheap because the maps share their structure. Only images, deltas
// and snapshots access this type. Both topic maps contain the same topics,
// `hosted` lists exactly the replicas of all partitions, and `partitions` is
// their number.
#ifndef BARNABAS_METADATA_IMAGE_IMAGE_PARTS_H_
#define BARNABAS_METADATA_IMAGE_IMAGE_PARTS_H_

#include <compare>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "metadata/access/rules.h"
#include "metadata/image/broker_state.h"
#include "metadata/image/cluster_image.h"
#include "metadata/image/persistent_map.h"
#include "metadata/image/schema_state.h"
#include "metadata/image/topic_state.h"
#include "proto/types/ids.h"
#include "proto/types/offsets.h"
#include "proto/types/uuid.h"

namespace barnabas::image {

// No controller is active.
inline constexpr NodeId kNoController{-1};

// Identifies the partitions of one topic on one broker.
struct HostedKey {
  BrokerId broker;
  TopicId topic;

  auto operator<=>(const HostedKey&) const = default;
};

struct SettingsKey {
  ConfigScope scope = ConfigScope::kCluster;
  std::string name;

  auto operator<=>(const SettingsKey&) const = default;
};

// The overrides of one object. The entry stays when the last override is
// removed, to keep the version. That of a group does not, because nothing else
// would remove it.
struct SettingsState {
  LogIndex version{-1};
  std::shared_ptr<const SettingMap> values;
};

// The entries of one active controller in one term (history.h).
struct Span {
  LogIndex begin;
  // The last entry that changed something.
  LogIndex last;
  uint64_t id = 0;
};

struct History {
  // The spans before the current one, oldest first. May be null.
  std::shared_ptr<const std::vector<Span>> earlier;
  // Absent after a snapshot of a program that keeps no history.
  std::optional<Span> current;
  // The offset at which the last `quorum recover` began the log, or 0.
  LogIndex recovered_at{0};
};

using TopicLink = std::shared_ptr<const TopicState>;
using RemoteLink = std::shared_ptr<const RemotePartition>;
using BrokerLink = std::shared_ptr<const BrokerState>;
using HostedLink = std::shared_ptr<const std::vector<PartitionIndex>>;

struct ImageParts {
  LogIndex version{-1};
  int64_t time_ms = 0;
  Uuid cluster_id;
  Uuid first_start_id;
  History history;
  int32_t format_version = 0;
  std::vector<VoterState> voters;
  NodeId active_controller = kNoController;
  Term term{0};
  ProducerId next_producer_id{0};
  // Committed feature levels; 1 for those that are not listed.
  std::map<std::string, int32_t, std::less<>> features;
  int32_t partitions = 0;
  PersistentMap<std::string, TopicLink> topics_by_name;
  PersistentMap<TopicId, TopicLink> topics_by_id;
  PersistentMap<BrokerId, BrokerLink> brokers;
  PersistentMap<HostedKey, HostedLink> hosted;
  // The number of replicas in `hosted`, for each broker that has any.
  PersistentMap<BrokerId, int64_t> hosted_counts;
  PersistentMap<SettingsKey, SettingsState> settings;
  std::shared_ptr<const access::Rules> rules = access::NoRules();
  SchemaState schemas;
  // It is apart from the topics, so that a new manifest wakes no client.
  PersistentMap<TopicPartition, RemoteLink> remote;
  std::shared_ptr<const RemoteStore> remote_store =
      std::make_shared<RemoteStore>();
  std::shared_ptr<const Mirrors> mirrors = std::make_shared<Mirrors>();
  std::shared_ptr<const ReportedLosses> reported_losses =
      std::make_shared<ReportedLosses>();
};

// Offset of the last change to the settings of the cluster, a broker or a
// group, -1 if there was none. The settings of a topic share the version of the
// topic.
LogIndex SettingsVersion(const ClusterImage& image, ConfigScope scope,
                         std::string_view name);

}  // namespace barnabas::image

#endif  // BARNABAS_METADATA_IMAGE_IMAGE_PARTS_H_
