// AppliedMetadata: a MetadataFollower whose versions count as applied only when
// the partitions have applied them as well.
//
// Admin calls wait for it, so a client that creates a topic through this broker
// can use the topic at once. It neither starts nor stops the wrapped follower.
#ifndef BARNABAS_BROKER_CLUSTER_APPLIED_METADATA_H_
#define BARNABAS_BROKER_CLUSTER_APPLIED_METADATA_H_

#include <utility>

#include "broker/cluster/metadata_follower.h"
#include "broker/partition/partition_table.h"
#include "storage/env/event_loop.h"

namespace barnabas::broker {

class AppliedMetadata final : public MetadataFollower {
 public:
  // All must outlive this object. `loop` is the follower's.
  AppliedMetadata(MetadataFollower* follower, PartitionTable* table,
                  env::EventLoop* loop)
      : follower_(follower), table_(table), loop_(loop) {}

  void Subscribe(Subscriber subscriber) override {
    follower_->Subscribe(std::move(subscriber));
  }
  void Start() override {}
  void Stop() override {}

  image::ClusterImage image() const override { return table_->image(); }
  LogIndex committed_end() const override { return follower_->committed_end(); }

  void WhenApplied(LogIndex version, absl::Duration timeout,
                   absl::AnyInvocable<void(const absl::Status&)> done) override;

 private:
  MetadataFollower* const follower_;
  PartitionTable* const table_;
  env::EventLoop* const loop_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_CLUSTER_APPLIED_METADATA_H_
