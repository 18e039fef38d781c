// Source: the cluster that a mirror copies.
//
// KafkaSource implements it, and so does the simulator. All methods block and
// are thread-safe. Each makes one attempt, so the caller repeats it. An answer
// may come from a broker with outdated metadata, but never from another
// cluster. Texts in errors are valid UTF-8.
//
// Errors that callers distinguish: UNKNOWN_TOPIC, also for an unknown id;
// OFFSET_OUT_OF_RANGE; NOT_LEADER, also for another leader epoch;
// UNAUTHENTICATED and PERMISSION_DENIED; UNSUPPORTED_FEATURE.
#ifndef BARNABAS_TOOLS_MIRROR_SOURCE_H_
#define BARNABAS_TOOLS_MIRROR_SOURCE_H_

#include <compare>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "barnabas/v1/access.pb.h"
#include "barnabas/v1/security.pb.h"

namespace barnabas::mirror {

struct PartitionName {
  std::string topic;
  int32_t partition = 0;

  auto operator<=>(const PartitionName&) const = default;
  std::string ToString() const {
    return topic + "[" + std::to_string(partition) + "]";
  }
};

struct SourceLeader {
  // -1 if there is none.
  int32_t broker = -1;
  int32_t epoch = -1;

  bool operator==(const SourceLeader&) const = default;
};

struct SourceTopic {
  // Uuid::ToString of its id. Empty if the source has no ids.
  std::string id = {};
  // By partition.
  std::vector<SourceLeader> leaders = {};
  // Only for a topic that the call has named.
  absl::Status error = {};
};
using SourceTopics = std::map<std::string, SourceTopic>;

// A partition in a request to its leader, which checks the leader epoch.
struct SourcePosition {
  PartitionName name;
  std::string topic_id = {};
  SourceLeader leader = {};
  // For Fetch.
  int64_t offset = 0;
  // For EndsOfEpochs.
  int32_t epoch = -1;
};

// The largest epoch up to the requested one, and its end (KIP-320). Both are -1
// if the leader knows no such epoch.
struct EpochEnd {
  int32_t epoch = -1;
  int64_t end = -1;
};

enum class Bound { kLogStart, kStableEnd, kHighWatermark };

struct AbortedTransaction {
  int64_t producer_id = 0;
  int64_t first_offset = 0;
};

struct FetchedPartition {
  absl::Status error = {};
  int64_t log_start = 0;
  int64_t stable_end = 0;
  int64_t high_watermark = 0;
  std::vector<AbortedTransaction> aborted = {};
  // Unchecked. The last batch may be incomplete.
  std::string_view batches = {};
};

struct Fetched {
  // One for each position, in order. Empty if a quota has delayed the answer.
  std::vector<FetchedPartition> partitions;
  // The source has found the topics by their names, and ignored their ids.
  bool by_name = false;
  // Owns the memory of the batches.
  std::shared_ptr<const void> keeper;
};

// The first batch is returned even if it exceeds the limits.
struct FetchLimits {
  int32_t bytes_max = 0;
  int32_t partition_bytes_max = 0;
  absl::Duration wait = {};
};

struct CommittedOffset {
  int64_t offset = 0;
  std::string metadata = {};

  bool operator==(const CommittedOffset&) const = default;
};
using CommittedOffsets = std::map<PartitionName, CommittedOffset>;

struct SourceGroup {
  bool has_members = false;
  CommittedOffsets offsets = {};
};
using SourceGroups = std::map<std::string, SourceGroup>;

using Settings = std::map<std::string, std::string>;

struct SourceSettings {
  Settings effective;
  // The settings that the topic does not inherit from a broker or a default.
  Settings own = {};
};

class Source {
 public:
  virtual ~Source() = default;

  // Returns an entry for each name. Without names, it returns the topics that
  // the caller may see, except internal ones. It asks `broker`, or any for -1.
  // It never creates a topic.
  virtual absl::StatusOr<SourceTopics> Topics(
      const std::vector<std::string>& names, int32_t broker) = 0;
  // Returns the settings of each topic, in order. `broker` is as for Topics.
  virtual std::vector<absl::StatusOr<SourceSettings>> TopicSettings(
      const std::vector<std::string>& names, int32_t broker) = 0;

  // These two return one result for each position, in order. The positions may
  // have different leaders. The source finds the topics by their names.
  virtual std::vector<absl::StatusOr<int64_t>> Bounds(
      const std::vector<SourcePosition>& positions, Bound bound) = 0;
  virtual std::vector<absl::StatusOr<EpochEnd>> EndsOfEpochs(
      const std::vector<SourcePosition>& positions) = 0;
  // Reads below the stable ends. All positions have the same leader, which
  // prefers the first ones.
  virtual absl::StatusOr<Fetched> Fetch(
      const std::vector<SourcePosition>& positions,
      const FetchLimits& limits) = 0;

  // Returns all wanted groups with their offsets, except share groups, or
  // fails. With `stable`, it also fails while a transaction has offsets of a
  // wanted topic.
  virtual absl::StatusOr<SourceGroups> Groups(
      absl::FunctionRef<bool(const std::string&)> wants_group,
      absl::FunctionRef<bool(const std::string&)> wants_topic, bool stable) = 0;

  // UNSUPPORTED_FEATURE if the source does not enforce ACLs. The enums have
  // Kafka's numbers, also those that Barnabas does not know.
  virtual absl::StatusOr<std::vector<v1::Acl>> Acls() = 0;
  // The quotas of users and client ids, with Kafka's keys.
  virtual absl::StatusOr<std::vector<v1::Quota>> Quotas() = 0;
  // The settings of one broker. A hidden value is empty.
  virtual absl::StatusOr<Settings> BrokerSettings() = 0;

  // These two change the source. Repeating them is no error.
  virtual absl::Status CreateAcls(const std::vector<v1::Acl>& acls) = 0;
  virtual absl::Status DeleteAcls(const std::vector<v1::Acl>& acls) = 0;
};

}  // namespace barnabas::mirror

#endif  // BARNABAS_TOOLS_MIRROR_SOURCE_H_
