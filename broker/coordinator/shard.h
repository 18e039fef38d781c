// Shard: coordinates the groups of one partition of __consumer_offsets, during
// one leader epoch of this broker.
//
// It carries out the rounds of the pure GroupCore:
//
//   state       event                                    next state
//   stopped     Tick, and the partition returns its end  starting
//   starting    the table has applied the log            idle
//   idle        the core plans a round                   storing
//   storing     records committed, or leader confirmed   applying
//   applying    the table has applied them; replies      idle
//   any         a step fails                             stopped
//
// When a step fails, all sessions and calls end with COORDINATOR_NOT_AVAILABLE.
// Members join again with their ids and keep their partitions. All methods must
// be called on the loop of the Coordinator.
#ifndef BARNABAS_BROKER_COORDINATOR_SHARD_H_
#define BARNABAS_BROKER_COORDINATOR_SHARD_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "broker/coordinator/offset_applier.h"
#include "broker/group/group_core.h"
#include "broker/partition/clock_watch.h"
#include "broker/partition/partition.h"
#include "storage/env/event_loop.h"
#include "storage/env/metrics.h"

namespace barnabas::broker {

// Sends a frame to a member. `left` and `failed` are the last ones.
using SendToMember = std::function<void(const v1::JoinSessionResponse&)>;
using GroupCallDone = absl::AnyInvocable<void(absl::StatusOr<group::Response>)>;

// Returns COORDINATOR_NOT_AVAILABLE with the message and hint of `cause`.
absl::Status CoordinatorNotAvailable(const absl::Status& cause);

struct GroupCounters {
  explicit GroupCounters(env::Registry* registry);

  env::Counter* committed;
  env::Counter* refused;
  env::Counter* expired;
  std::map<v1::RebalanceCause, env::Counter*> rebalances;
};

class Shard : public std::enable_shared_from_this<Shard> {
 public:
  static constexpr size_t kCallsMax = 10 * size_t{1000};

  // All outlive the shard.
  struct Deps {
    BrokerId self;
    env::EventLoop* loop = nullptr;
    OffsetApplier* applier = nullptr;
    const group::GroupCore::Metadata* metadata = nullptr;
    const GroupCounters* counters = nullptr;
    // May be null.
    ClockWatch* clock = nullptr;
  };

  Shard(const Deps& deps, std::shared_ptr<Partition> partition,
        LeaderEpoch epoch);

  bool Leads(const Partition* partition, LeaderEpoch epoch) const {
    return partition == partition_.get() && epoch == epoch_;
  }
  // Join and Call require that this returns OK.
  absl::Status CheckAvailable() const;

  void Join(group::GroupCore::Joined joined, SendToMember send);
  // Both ignore sessions that have ended.
  void Receive(group::SessionId session, group::Frame frame);
  void Close(group::SessionId session);
  void Call(std::shared_ptr<const group::Request> request, GroupCallDone done);

  // Call it first, and then at intervals of GroupCore::kTick.
  void Tick();
  void OnTableChanged();
  // Ends all sessions and calls with `error`.
  void Stop(const absl::Status& error);

 private:
  enum class State { kStopped, kStarting, kIdle, kStoring, kApplying };
  // Gets the offset up to which the table must apply the log next.
  using PartitionDone = std::function<void(absl::StatusOr<Offset>)>;

  PartitionIndex index() const { return partition_->key().partition; }
  group::Instant Now() const;
  // Runs `work` on the loop of the partition. Its result goes to
  // OnPartitionDone.
  void AskPartition(absl::AnyInvocable<void(Partition&, PartitionDone)> work);
  void OnPartitionDone(State asked_in, const absl::StatusOr<Offset>& end);
  void Enqueue(group::GroupCore::Event event);
  void ScheduleRound();
  void BeginRound();
  void AppendNextBatch();
  void EndRound();
  void Report(const group::GroupCore::Replies& replies) const;
  void Fail(const absl::Status& cause);
  void OnReadFailed(const absl::Status& cause);

  const Deps deps_;
  const std::shared_ptr<Partition> partition_;
  const LeaderEpoch epoch_;

  State state_ = State::kStopped;
  // Why the shard is stopped.
  absl::Status error_;
  // The shard does not start again before the partition has answered, because a
  // batch could be appended after the new core has read the table.
  bool asking_ = false;
  bool round_scheduled_ = false;
  Offset awaited_;
  std::optional<group::GroupCore> core_;
  // The batches of this round that are not appended yet.
  std::deque<group::Batch> batches_;
  std::map<group::SessionId, SendToMember> sessions_;
  std::map<group::CallId, GroupCallDone> calls_;
  group::CallId last_call_ = 0;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_COORDINATOR_SHARD_H_
