// ReplicaRestart: grants the RestartPermit of a follower whose leader has
// evicted the records that the follower needs next.
//
//   the follower                        its log begins
//   can read the store                  at the remote end
//   cannot, and is the target of a move not yet, and a finding says why
//   cannot, and is being repaired       where the leader's disk begins
//
// A move therefore makes no record unreadable, and a repair needs no store
// (O7). A move counts as a repair while its partition is below
// min.insync.replicas, or tiering ends. If the leader cannot supply the
// producers for its first records, the repair begins at the next offset for
// which they are known. It runs on the loop of the context.
#ifndef BARNABAS_BROKER_REMOTE_REPLICA_RESTART_H_
#define BARNABAS_BROKER_REMOTE_REPLICA_RESTART_H_

#include <memory>
#include <utility>

#include "broker/partition/restart_permit.h"
#include "broker/remote/replica_context.h"
#include "broker/remote/work_schedule.h"

namespace barnabas::broker {

// Returns true if `broker` is the target of a move that does more than replace
// replicas which are out of sync.
bool MustReadStore(const image::PartitionState& state, BrokerId broker);

class ReplicaRestart : public std::enable_shared_from_this<ReplicaRestart> {
 public:
  static constexpr absl::Duration kGrantLife = absl::Seconds(10);
  // A repair waits no longer for the store.
  static constexpr absl::Duration kReadTimeout = absl::Seconds(1);

  explicit ReplicaRestart(std::shared_ptr<ReplicaContext> replica)
      : replica_(std::move(replica)) {}

  // `image` must have the partition.
  void Tick(const image::ClusterImage& image);
  // Answers a `beginning` call as the leader, whose positions are `now`.
  void Serve(const internal::v1::BeginningCall& call,
             const Partition::Positions& now, const RemoteReply& reply);

 private:
  void ReadStore(const remote::ObjectRef& manifest);
  void AskLeader(const image::PartitionState& state,
                 const RestartPermit::Request& request);
  absl::Status OnLeaderAnswer(const absl::StatusOr<RemoteAnswer>& answer);
  void Grant(RestartPermit::Beginning beginning);

  const std::shared_ptr<ReplicaContext> replica_;
  RemoteContext* const context_ = replica_->context();
  const std::shared_ptr<Partition> partition_ = replica_->partition();

  WorkSchedule read_{context_->loop->clock()};
  WorkSchedule ask_{context_->loop->clock()};
  bool waits_ = false;
  // Why the store could not be read for the present request.
  absl::Status unreadable_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REMOTE_REPLICA_RESTART_H_
