// LogRounds: carries out the rounds of a state machine that is stored in one
// partition of an internal topic, during one leader epoch of this broker.
//
// A derived class plans the records of a round. This class appends them, or
// confirms the leadership if there are none, waits until the table has applied
// them, and then lets the derived class reply:
//
//   state       event                                    next state
//   stopped     Tick, and the partition returns its end  starting
//   starting    the table has applied the log            idle
//   idle        Plan returns a round                     storing
//   storing     records committed, or leader confirmed   applying
//   applying    the table has applied them; replies      idle
//   any         a step fails                             stopped
//
// All methods must be called on `loop`, and a shared_ptr must own the object.
#ifndef BARNABAS_BROKER_COORDINATOR_LOG_ROUNDS_H_
#define BARNABAS_BROKER_COORDINATOR_LOG_ROUNDS_H_

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "broker/coordinator/offset_applier.h"
#include "broker/partition/partition.h"
#include "broker/table/round_table.h"
#include "storage/env/event_loop.h"

namespace barnabas::broker {

// The error while the table of a partition is behind its log.
absl::Status NotApplied(const Partition& partition);

class LogRounds : public std::enable_shared_from_this<LogRounds> {
 public:
  using Batch = table::Batch;

  // `loop` and `applier` outlive the object.
  LogRounds(env::EventLoop* loop, OffsetApplier* applier,
            std::shared_ptr<Partition> partition, LeaderEpoch epoch);
  virtual ~LogRounds() = default;

  bool Leads(const Partition* partition, LeaderEpoch epoch) const {
    return partition == partition_.get() && epoch == epoch_;
  }
  // Call it first, and then at regular intervals.
  void Tick();
  void OnTableChanged();
  // No round begins for this time. The next Tick after it continues, and so
  // does a time of zero.
  void Pause(absl::Duration time) {
    paused_until_ = loop_->clock().Monotonic() + time;
    if (time == absl::ZeroDuration()) ScheduleRound();
  }
  bool IsStoring() const { return state_ == State::kStoring; }
  // Ends all calls with `error`, because the broker no longer leads.
  virtual void Stop(const absl::Status& error) = 0;
  // Call it at regular intervals.
  virtual void EndOverdueCalls() = 0;

 protected:
  // The table has applied the log, so the state can be read from it.
  virtual void Start() = 0;
  // Whether events wait for a round.
  virtual bool HasEvents() const = 0;
  // Returns the batches of the next round, or nullopt if there is nothing to
  // store or to answer. Errors of both are those of reading the table.
  virtual absl::StatusOr<std::optional<std::vector<Batch>>> Plan() = 0;
  // The round is stored and applied. Returns the task that sends its replies.
  virtual absl::StatusOr<env::Task> Complete() = 0;
  // A step has failed. The derived class discards its state and calls Halt.
  virtual void OnFailed(const absl::Status& cause) = 0;

  // Call it after an event was added.
  void ScheduleRound();
  // Ends the present round. Tick starts again.
  void Halt();

  const Partition& partition() const { return *partition_; }
  PartitionIndex index() const { return partition_->key().partition; }
  // Reads the table of the partition.
  table::StoredRecords Stored() const;
  table::Instant Now() const {
    return {loop_->clock().Monotonic(), loop_->clock().WallMs()};
  }
  // Returns `error`, or the failure of the store if there is one.
  absl::Status WhyStopped(const absl::Status& error) const;

 private:
  enum class State { kStopped, kStarting, kIdle, kStoring, kApplying };
  // Gets the offset up to which the table must apply the log next.
  using PartitionDone = std::function<void(absl::StatusOr<Offset>)>;

  // Runs `work` on the loop of the partition. Its result goes to
  // OnPartitionDone.
  void AskPartition(absl::AnyInvocable<void(Partition&, PartitionDone)> work);
  void OnPartitionDone(State asked_in, const absl::StatusOr<Offset>& end);
  void BeginRound();
  // Begins a round that stores the next rows of the table again. Returns false
  // if none are left.
  absl::StatusOr<bool> StoreRowsAgain();
  void AppendNextBatch();
  void EndRound();
  void OnReadFailed(const absl::Status& cause);

  env::EventLoop* const loop_;
  OffsetApplier* const applier_;
  const std::shared_ptr<Partition> partition_;
  const LeaderEpoch epoch_;

  State state_ = State::kStopped;
  // The rounds do not start again before the partition has answered, because a
  // batch could be appended after the new state was read from the table.
  bool asking_ = false;
  bool round_scheduled_ = false;
  Offset awaited_;
  absl::Duration paused_until_ = -absl::InfiniteDuration();
  // The batches of this round that are not appended yet.
  std::deque<Batch> batches_;
  // If the log gives up damaged records, the table may still have them. The
  // rows from this key on are appended again, so that all replicas get them.
  std::optional<std::string> unsaved_from_ = "";
  // Set during such a round: the key after its rows.
  std::optional<std::string> saving_until_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_COORDINATOR_LOG_ROUNDS_H_
