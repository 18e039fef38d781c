// LeaderRole: what a broker does for a partition while it leads it.
//
// It appends produced batches to the log, notifies the followers, raises the
// high watermark and acknowledges batches. The pure LeaderState decides which
// replicas are in sync and what counts as stored; this class carries that out.
//
//   Lead -> (Produce | Configure | SetMembers | follower events | Yield)*
//        -> Resign -> Lead -> ...
//
// A Partition owns one object for all its epochs. All methods must be called on
// the partition's loop. Every produced batch gets one response: a receipt when
// it is stored as its acks ask for, or an error.
//
// Handing over (Yield): the role holds new batches back until the successor has
// the whole log, and then proposes it. If that takes longer than kYieldMax, the
// role goes on, and the held batches are appended. After the proposal, the role
// appends nothing until that can no longer be committed; if this takes longer
// than kYieldDecisionMax, it refuses batches. No record is lost, also with
// acks=leader.
#ifndef BARNABAS_BROKER_PARTITION_LEADER_ROLE_H_
#define BARNABAS_BROKER_PARTITION_LEADER_ROLE_H_

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "barnabas/internal/v1/controller.pb.h"
#include "broker/partition/batch_coalescer.h"
#include "broker/partition/core/leader_state.h"
#include "broker/partition/disk_guard.h"
#include "broker/partition/log_syncer.h"
#include "broker/partition/partition_acks.h"
#include "broker/partition/partition_settings.h"
#include "broker/partition/produced_batch.h"
#include "broker/partition/recent_batches.h"
#include "broker/partition/replica_network.h"
#include "broker/partition/replication_metrics.h"
#include "broker/partition/transaction_gate.h"
#include "proto/types/offsets.h"
#include "proto/types/topic_partition.h"
#include "storage/env/event_loop.h"
#include "storage/log/partition_log.h"

namespace barnabas::broker {

class LeaderRole {
 public:
  // How long new batches are held back for a successor, and how long the
  // controller may take to decide.
  static constexpr absl::Duration kYieldMax = absl::Milliseconds(500);
  static constexpr absl::Duration kYieldDecisionMax = absl::Seconds(2);
  // How long, and how many, callers may wait for a confirmation.
  static constexpr absl::Duration kConfirmationMax = absl::Seconds(5);
  static constexpr size_t kConfirmationsMax = 100 * 1000;

  // The partition to which the role belongs.
  class Owner {
   public:
    virtual ~Owner() = default;
    // Keeps the owner and the role alive while a task refers to them.
    virtual std::shared_ptr<void> Share() = 0;
    // Makes everything below `high_watermark` visible to readers.
    // `end_known` is that of LeaderState::IsEndKnown.
    virtual void Publish(Offset high_watermark, bool end_known) = 0;
    // A follower has checked that the records below `start` may be deleted.
    virtual void PublishConfirmedStart(Offset start) = 0;
    // The log accepts no more batches.
    virtual void OnLogFailed(const absl::Status& why) = 0;
  };
  struct Deps {
    TopicPartition key;
    BrokerId self;
    env::EventLoop* loop = nullptr;
    LogSyncer* syncer = nullptr;
    ReplicationMetrics* metrics = nullptr;
    // May be null, for no limit.
    DiskGuard* disk = nullptr;
    // Null if brokers do not copy records.
    PartitionReporter* reporter = nullptr;
    RecentBatches* recent = nullptr;
    TransactionGate* gate = nullptr;
  };
  // What the metadata says about a partition that this broker leads.
  struct Term {
    LeaderEpoch epoch;
    replica::Members members;
    // Number of assigned replicas.
    int32_t replicas = 1;
  };

  // `owner` must outlive the role.
  LeaderRole(const Deps& deps, const TopicCounters& counters, Owner* owner);

  // Begins to lead, begins a newer epoch, or updates the members.
  // `high_watermark` is the one that the broker knew as a follower.
  void Lead(std::shared_ptr<log::PartitionLog> log, const Term& term,
            Offset high_watermark, const PartitionSettings& settings);
  void Configure(const PartitionSettings& settings);
  // Ends to lead, if it does. Batches that were not appended are refused with
  // `why`; the result of the others is unknown.
  void Resign(const absl::Status& why);

  // Appends the batch, now or together with others. The caller has checked that
  // this broker leads and may append.
  void Produce(ProducedBatch batch);
  void Refuse(const ProducedBatch& batch, const absl::Status& why) {
    acks_.Refuse(batch, why);
  }
  // Appends the structured records that wait to be merged with others.
  void DrainGathered();
  void OnSynced(const absl::Status& result);

  // A follower agrees with this log and copies on `stream`. It replaces an
  // earlier connection of the same follower.
  void AddFollower(const replica::Member& follower,
                   std::shared_ptr<FollowerStream> stream, uint32_t session);
  // Events of other connections than the present one are ignored.
  void OnFollowerEnds(BrokerId follower, const FollowerStream* stream,
                      uint32_t session, const replica::ReplicaEnds& ends);
  void RemoveFollower(BrokerId follower, const FollowerStream* stream,
                      uint32_t session, const absl::Status& error);

  // Hands leadership to an in-sync replica.
  void Yield(BrokerId successor);
  // The same for any in-sync replica, because this broker accepts no more
  // batches. Returns false if there is none; otherwise, new batches are held
  // back meanwhile.
  bool YieldToAny();

  // Calls `done` when all in-sync replicas have removed the records below
  // `log_start` and the metadata records that, or with REQUEST_TIMED_OUT after
  // PartitionAcks::kWaitMax.
  // Without `always_records`, the trim of a single replica is not recorded.
  void AwaitLogStart(Offset log_start, LogSyncer::Done done,
                     bool always_records = false);
  void OnLogStartAdvanced();
  // Only a trim lets a log start inside a batch. A new replica copies the whole
  // batch, so the trim must be in the metadata before that replica joins. It is
  // missing there if the partition had one replica or a level below 6.
  void OnStartInsideBatch(Offset log_start);

  // See Partition::ConfirmLeadership. Call only while leading.
  void Confirm(LogSyncer::Done done);

  // The lowest log end among the followers that copy now, or nullopt if there
  // are none.
  std::optional<Offset> LowestFollowerEnd() const {
    return state_.has_value() ? state_->LowestFollowerEnd() : std::nullopt;
  }

  bool leading() const { return state_.has_value(); }
  // Call only while leading.
  const replica::LeaderState& state() const { return *state_; }

 private:
  struct Connection {
    std::shared_ptr<FollowerStream> stream;
    uint32_t session = 0;
    // From the last report of the follower.
    bool unread = false;
  };
  struct Handover {
    BrokerId successor;
    absl::Duration until;
    // The partition epoch for which the successor was proposed.
    std::optional<PartitionEpoch> proposed = std::nullopt;
  };
  struct StartWaiter {
    Offset log_start;
    absl::Duration until;
    LogSyncer::Done done;
    bool recorded = false;
  };
  struct Confirmation {
    // The first probe that begins after the call.
    uint64_t probe = 0;
    absl::Duration until;
    LogSyncer::Done done;
  };

  void Gather(ProducedBatch batch);
  // Returns whether a batch of a transaction may be appended now.
  bool PassGate(ProducedBatch* batch);
  void AppendOne(ProducedBatch batch);
  void AppendMirrored(const ProducedBatch& batch);
  // Appends nothing, and acknowledges when the whole log is stored.
  void AcknowledgeEnd(const ProducedBatch& batch);
  void AppendGathered(const GatheredBatch& gathered);
  void OnAppendFailed(const absl::Status& why);
  void AfterAppend(const log::AppendOutcome& outcome, int64_t bytes);
  void RefuseHeld(const absl::Status& why);
  replica::ReplicaEnds OwnEnds() const;

  // Ends the connections of followers that are not in sync. They compare their
  // logs again.
  void ReconnectOthers();
  // Carries out what the last event has changed.
  void Advance();
  void ContinueHandover();
  void EndHandover();
  void ReleaseStartWaiters();
  // Publishes what has changed for readers and followers.
  void PublishMarks();
  void RecordTrim(Offset log_start);
  void RecordFoundTrim();
  // Answers the callers whose result is known, and begins the next probe.
  void ContinueConfirmations();
  void FailConfirmations(const absl::Status& why);
  void Send(const replica::IsrProposal& proposal);
  void ArmTick();
  void Tick();
  PartitionAcks::Stored StoredAt(v1::Acks acks, Offset end) const;
  absl::Duration Now() const { return deps_.loop->clock().Monotonic(); }

  const Deps deps_;
  const TopicCounters counters_;
  Owner* const owner_;

  // Set while this broker leads.
  std::optional<replica::LeaderState> state_;
  int32_t replicas_ = 1;
  std::shared_ptr<log::PartitionLog> log_;
  PartitionSettings settings_;
  Offset published_high_watermark_;
  bool published_end_known_ = false;
  Offset published_confirmed_start_;
  std::map<BrokerId, Connection> followers_;
  PartitionAcks acks_;
  BatchCoalescer gathering_;
  bool drain_posted_ = false;
  bool tick_armed_ = false;
  std::optional<Handover> handover_;
  // Batches that arrived during a handover.
  std::vector<ProducedBatch> held_;
  std::vector<StartWaiter> start_waiters_;
  // From OnStartInsideBatch, until the metadata can record trims.
  std::optional<Offset> found_trim_;
  // Oldest first.
  std::deque<Confirmation> confirmations_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PARTITION_LEADER_ROLE_H_
