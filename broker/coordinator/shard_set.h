// ShardSet: the shards of one internal topic, one for each partition that this
// broker leads.
//
// It also has the topic created on first use. All methods must be called on the
// loop of the Coordinator.
#ifndef BARNABAS_BROKER_COORDINATOR_SHARD_SET_H_
#define BARNABAS_BROKER_COORDINATOR_SHARD_SET_H_

#include <functional>
#include <map>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "broker/coordinator/log_rounds.h"
#include "broker/partition/partition_table.h"
#include "proto/types/internal_topics.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {

// Fails while the broker starts, and below the level of `topic`.
absl::Status CheckSupported(const image::ClusterImage& image,
                            const InternalTopic& topic);

// Asks a controller to create the topic with this name, and passes the result
// to the second argument, on the loop.
using CreateInternalTopic =
    std::function<void(const char*, std::function<void(const absl::Status&)>)>;

class ShardSet {
 public:
  struct Deps {
    InternalTopic topic;
    BrokerId self;
    const PartitionTable* partitions = nullptr;
    CreateInternalTopic create_topic;
    std::function<std::shared_ptr<LogRounds>(const std::shared_ptr<Partition>&,
                                             LeaderEpoch)>
        make_shard;
  };

  explicit ShardSet(Deps deps) : deps_(std::move(deps)) {}

  void SetImage(const image::ClusterImage& image);
  // Starts and stops shards, and adds the replicas on this broker to `hosted`.
  void Update(std::vector<std::shared_ptr<Partition>>* hosted);
  void Tick();
  // `table` may belong to another topic.
  void OnTableChanged(PartitionIndex table);

  bool exists() const { return topic_ != nullptr; }
  // Begins to create the topic if it is missing, and fails until it exists.
  absl::Status EnsureTopic();
  // The partition for a group or a transactional id.
  PartitionIndex PartitionOf(std::string_view name) const;

  // `Shard` is the type that `make_shard` returns.
  template <typename Shard>
  absl::StatusOr<std::shared_ptr<Shard>> Find(PartitionIndex index) {
    RETURN_IF_ERROR(EnsureTopic());
    const auto shard = shards_.find(index);
    if (shard == shards_.end()) return NotCoordinatedHere(index);
    return std::static_pointer_cast<Shard>(shard->second);
  }
  template <typename Shard, typename Visit>
  void ForEach(Visit visit) {
    for (const auto& [index, shard] : shards_)
      visit(static_cast<Shard&>(*shard));
  }

 private:
  absl::Status NotCoordinatedHere(PartitionIndex index) const;

  const Deps deps_;

  image::ClusterImage image_;
  // In `image_`, or null.
  const image::TopicState* topic_ = nullptr;
  std::map<PartitionIndex, std::shared_ptr<LogRounds>> shards_;
  bool creating_ = false;
  // The result of the last attempt to create the topic.
  absl::Status creation_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_COORDINATOR_SHARD_SET_H_
