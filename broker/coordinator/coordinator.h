// Coordinator: the consumer groups that this broker coordinates.
//
// It keeps a Shard for each partition of __consumer_offsets that the broker
// leads, and passes sessions and calls to the shard of their group. Until that
// topic exists, it has no timer and opens no table.
//
// All methods must be called on `loop`. Callbacks run there as well, perhaps
// immediately, and must not call the coordinator. The loop and the worker must
// stop before the coordinator is destroyed.
//
// Errors: NOT_COORDINATOR with the coordinator; COORDINATOR_NOT_AVAILABLE;
// UNSUPPORTED_FEATURE below metadata level 5; OVERLOADED; those of GroupCore.
#ifndef BARNABAS_BROKER_COORDINATOR_COORDINATOR_H_
#define BARNABAS_BROKER_COORDINATOR_COORDINATOR_H_

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "broker/coordinator/offset_applier.h"
#include "broker/coordinator/shard.h"
#include "broker/group/group_core.h"
#include "broker/partition/clock_watch.h"
#include "broker/partition/partition_table.h"
#include "metadata/access/caller.h"
#include "storage/env/event_loop.h"
#include "storage/env/metrics.h"

namespace barnabas::broker {

// Fails while the broker starts, and below metadata level 5.
absl::Status CheckGroupsSupported(const image::ClusterImage& image);

class Coordinator {
 public:
  struct Deps {
    BrokerId self;
    env::EventLoop* loop = nullptr;
    // One thread, which writes the table.
    env::WorkerPool* worker = nullptr;
    const PartitionTable* partitions = nullptr;
    env::Registry* registry = nullptr;
    // May be null. Offsets then always expire by age.
    ClockWatch* clock = nullptr;
    // Opens the table; see OffsetApplier.
    std::function<absl::StatusOr<std::shared_ptr<offsets::OffsetStore>>(
        bool discard)>
        open;
    // Asks a controller to create __consumer_offsets, and passes the result to
    // its argument, on `loop`.
    std::function<void(std::function<void(const absl::Status&)>)> create_topic;
    // Simulations shorten the session of ConsumerGroupHeartbeat.
    std::optional<int32_t> consumer_session_timeout_ms = {};
  };

  explicit Coordinator(Deps deps);

  // Call it after `partitions` has applied an image.
  void OnMetadataChanged();

  // `session` must be unique, and `frame` is the first one of its stream.
  void Join(const access::Caller& caller, group::SessionId session,
            group::Frame frame, SendToMember send);
  void Receive(group::SessionId session, group::Frame frame);
  // The stream has ended. Call it for every session, however it ended.
  void Close(group::SessionId session);

  // `index` is the partition of the request's group, or the one to list.
  void Call(PartitionIndex index, std::shared_ptr<const group::Request> request,
            GroupCallDone done);
  void Call(PartitionIndex index,
            std::shared_ptr<const group::KafkaRequest> request,
            KafkaCallDone done);
  // Present and later calls of Kafka's clients fail, because the broker stops.
  void EndKafkaCalls();
  // Begins to create __consumer_offsets if it is missing, and fails until it
  // exists.
  absl::Status EnsureTopic();

  OffsetApplier& applier() { return applier_; }

 private:
  void UpdateShards();
  void Tick();
  // Returns the shard if it accepts requests.
  absl::StatusOr<std::shared_ptr<Shard>> Find(PartitionIndex index);
  absl::Status CreateTopic();
  absl::Status NotCoordinatedHere(PartitionIndex index) const;

  const Deps deps_;
  const GroupCounters counters_;
  env::Gauge* const session_count_;

  OffsetApplier applier_;
  group::GroupCore::Metadata metadata_;
  // __consumer_offsets in the image of `metadata_`, or null.
  const image::TopicState* topic_ = nullptr;
  // The number of partitions of every topic, to detect changes.
  std::vector<std::pair<TopicId, size_t>> topic_sizes_;
  std::map<PartitionIndex, std::shared_ptr<Shard>> shards_;
  std::map<group::SessionId, std::weak_ptr<Shard>> sessions_;
  bool ticking_ = false;
  bool creating_ = false;
  // The error of Kafka's calls after EndKafkaCalls.
  absl::Status ended_;
  // The result of the last attempt to create the topic.
  absl::Status creation_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_COORDINATOR_COORDINATOR_H_
