// LeaderState: the state of a partition on the broker that leads it.
//
// It knows how far each replica is, computes the high watermark from that, and
// proposes which replicas are in sync. The owner reports events with the
// monotonic time, publishes high_watermark(), and sends the proposals of
// Propose() to the controller. One object belongs to one leader epoch.
//
//   counted position of a replica: its synced end with flush=disk, the end of
//   its log with flush=os
//
//   high watermark = the lowest counted position of the replicas that are in
//   sync, that are proposed to be, and that are joining
//
// The high watermark never decreases within an epoch (P2). It does not advance
// while fewer than `needed` replicas are in sync (KIP-966), nor while an
// in-sync replica has not reported its position on its present connection.
//
// Eligible replicas must have every committed record, so the high watermark
// also stands still while there are any. An election leaves some even if its
// winner alone is enough. Each accepted proposal then ends their eligibility.
// If none of them joins within kEligibleWaitMax, the leader proposes the
// present replicas.
//
// With flush=disk, a proposal also says whether its replicas have synced all
// committed records. The controller then marks the partition as synced, and
// trusts their logs after a crash. After a change from flush=os, the leader
// proposes the present replicas as soon as they have synced. It does not ask
// for a new mark with fewer than `needed` replicas, because the controller
// would clear the eligible ones, and nobody could replace a cut-off leader.
//
// Joining: a follower that reached the end of the log within the last 500 ms
// becomes a joining one. The high watermark then waits for it, for at most 1 s,
// because otherwise a slightly slower follower would never be at the high
// watermark when it is compared. When its counted position has reached the high
// watermark and the start of the epoch, and it has applied all trims, it is
// proposed. A follower that reports a backfill does not join.
//
// Leaving: an in-sync follower is proposed to leave when it has been behind the
// end of the log for `lag_max`, when it is behind and was disconnected for
// `disconnected_max`, or at once when it cannot continue. The time of a
// connection that has stalled and broken counts as disconnected, and so does
// that of further connections that bring no records.
//
// Probes: a follower returns the number of a probe only while it follows this
// epoch. The next leader is a replica that is in sync or proposed to be, or an
// eligible one. So if enough are in sync, none is eligible, and the in-sync and
// proposed ones have returned a probe, no other broker led when the probe
// began. Unclean elections are an exception.
// From the first probe on, a disconnected follower counts as behind, because it
// blocks probes even if it has all records.
//
// One proposal is open at a time. The committed in-sync replicas come only from
// the metadata (SetMembers).
#ifndef BARNABAS_BROKER_PARTITION_CORE_LEADER_STATE_H_
#define BARNABAS_BROKER_PARTITION_CORE_LEADER_STATE_H_

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "proto/types/flush_mode.h"
#include "proto/types/ids.h"
#include "proto/types/offsets.h"

namespace barnabas::replica {

// How far the log of a replica reaches. `durable` is at most `written`.
struct ReplicaEnds {
  Offset written;
  Offset durable;
  Offset log_start;
  // The highest probe that a follower has received in its session.
  uint64_t probe = 0;
  // A follower has checked that the records below may be deleted.
  Offset checked_start{0};
  // The disk of a follower has reached its reserve.
  bool disk_full = false;
  // No reader waits for the high watermark of a follower.
  bool unread = false;
  // The target of a move still lacks older records that it should have.
  bool backfills = false;

  bool operator==(const ReplicaEnds&) const = default;
};

// What a leader knows about a follower.
struct FollowerPosition {
  bool connected = false;
  // The last report in this epoch, also of an earlier connection.
  std::optional<ReplicaEnds> ends;
};

// A replica in one run of its broker.
struct Member {
  BrokerId broker;
  BrokerEpoch epoch;

  bool operator==(const Member&) const = default;
};

// The replicas of a partition according to the metadata.
struct Members {
  // Those whose brokers are live, with the present epochs.
  std::vector<Member> live;
  std::vector<BrokerId> isr;
  PartitionEpoch partition_epoch{0};
  // The high watermark stands still while fewer are in sync.
  int32_t needed = 1;
  // The recorded trims. Absent below level 6 of the feature "metadata".
  std::optional<Offset> trimmed = std::nullopt;
  // Replicas that are not in sync, but may be elected.
  std::vector<BrokerId> eligible = {};
  // Every committed record is on the disks of `isr`.
  bool synced = false;

  bool operator==(const Members&) const = default;
};

// A change for the controller.
struct IsrProposal {
  std::vector<Member> isr;
  // The epoch to which the change applies.
  PartitionEpoch partition_epoch{0};
  // Every committed record is on the disks of `isr`, and will be: replicas sync
  // records before these are committed.
  bool synced = false;
  // The replica that shall lead. `isr` is then empty.
  std::optional<BrokerId> successor;

  bool operator==(const IsrProposal&) const = default;
};

class LeaderState {
 public:
  struct Options {
    BrokerId self;
    LeaderEpoch epoch;
    // Positions of this broker's log when it begins to lead.
    ReplicaEnds own;
    // The high watermark that it knew before.
    Offset high_watermark;
    FlushMode flush = FlushMode::kDisk;
    Members members;
    absl::Duration lag_max = absl::Seconds(10);
    absl::Duration disconnected_max = absl::Seconds(3);
  };

  static constexpr absl::Duration kCaughtUpMax = absl::Milliseconds(500);
  static constexpr absl::Duration kJoiningMax = absl::Seconds(1);
  static constexpr absl::Duration kJoiningPause = absl::Seconds(5);
  static constexpr absl::Duration kEligibleWaitMax = absl::Milliseconds(250);
  static constexpr absl::Duration kRefusedPause = absl::Milliseconds(200);

  LeaderState(const Options& options, absl::Duration now);

  // The leader's own log grew or was synced.
  void OnOwnEnds(const ReplicaEnds& ends, absl::Duration now);
  // A follower begins to copy. It has not reported its position yet.
  void OnFollowerConnected(const Member& follower, absl::Duration now);
  void OnFollowerEnds(BrokerId follower, const ReplicaEnds& ends,
                      absl::Duration now);
  // `failed`: the follower said that it cannot continue.
  void OnFollowerGone(BrokerId follower, bool failed, absl::Duration now);
  void SetMembers(const Members& members, absl::Duration now);
  void SetFlush(FlushMode flush);
  void SetLimits(absl::Duration lag_max, absl::Duration disconnected_max) {
    options_.lag_max = lag_max;
    options_.disconnected_max = disconnected_max;
  }

  // Returns the next change of the in-sync replicas, if one is due and no other
  // one is open. Call it after each event and every kCaughtUpMax while
  // NeedsTick().
  [[nodiscard]] std::optional<IsrProposal> Propose(absl::Duration now);
  // Returns a proposal to hand leadership to `successor`, or nullopt if it is
  // not in sync, lacks records, or another proposal is open.
  [[nodiscard]] std::optional<IsrProposal> ProposeSuccessor(BrokerId successor);
  // The controller refused the proposal for the epoch `proposed`. If it is
  // `in_doubt` whether an earlier attempt will be accepted, the high watermark
  // still waits for the proposed replicas, until a proposal of the present ones
  // is committed.
  void OnProposalRefused(PartitionEpoch proposed, bool in_doubt,
                         absl::Duration now);

  // Returns the number of a new probe, which the owner sends to all followers.
  uint64_t BeginProbe() { return ++probe_; }
  // The newest probe; 0 if there was none.
  uint64_t probe() const { return probe_; }
  // The highest probe that all replicas that may lead next have returned.
  uint64_t ConfirmedProbe() const;

  bool HasEnough() const {
    return static_cast<int32_t>(members_.isr.size()) >= members_.needed;
  }
  FollowerPosition PositionOf(BrokerId follower) const;
  // Whether time alone may lead to a proposal.
  bool NeedsTick() const;
  bool IsInSync(BrokerId broker) const;
  // Whether `broker` has the whole log of the leader.
  bool HasEverything(BrokerId broker) const;

  BrokerId self() const { return options_.self; }
  LeaderEpoch epoch() const { return options_.epoch; }
  Offset high_watermark() const { return high_watermark_; }
  // The leader's own counted position.
  Offset own_position() const { return Counted(own_); }
  // Whether the high watermark includes everything that earlier leaders
  // committed. Before that, the end of the partition is not known (KIP-207).
  bool IsEndKnown() const {
    return high_watermark_ >= epoch_start_ || !HasEnough();
  }
  // Number of replicas whose counted position is at least `end`.
  int32_t ReplicasWith(Offset end) const;
  // Whether `end` is on the disks of all in-sync replicas.
  bool IsDurableOnAll(Offset end) const;
  // The lowest log end among the connected followers; nullopt without any.
  std::optional<Offset> LowestFollowerEnd() const;
  // The lowest log start of the replicas that may lead next.
  Offset LogStartOnAll() const;
  // The highest log start that a follower has checked for itself.
  Offset confirmed_start() const { return confirmed_start_; }
  // Whether a proposal may still be committed.
  bool HasOpenProposal() const { return open_.has_value(); }
  const Members& members() const { return members_; }

 private:
  struct Follower {
    BrokerEpoch epoch;
    bool connected = false;
    bool failed = false;
    // Not set before the first report on this connection.
    std::optional<ReplicaEnds> ends;
    std::optional<ReplicaEnds> last_report;
    // When the follower last had everything that the leader had at that time.
    absl::Duration caught_up;
    // `caught_up` becomes `goal_time` when the follower reaches `goal`.
    Offset goal;
    absl::Duration goal_time;
    absl::Duration disconnected;
    // When it last got further, or had everything.
    absl::Duration progressed;
    // A connection has ended since then.
    bool interrupted = false;
    std::optional<absl::Duration> joining_since;
    // Not considered for joining before.
    absl::Duration pause_until;
  };
  // A proposal without a definite answer.
  struct OpenProposal {
    std::vector<BrokerId> isr;
    PartitionEpoch partition_epoch;
    // It was refused, but an earlier attempt may be accepted.
    bool in_doubt = false;
  };

  Offset Counted(const ReplicaEnds& ends) const {
    return options_.flush == FlushMode::kOs ? ends.written : ends.durable;
  }
  bool MayCommit() const { return HasEnough() && members_.eligible.empty(); }
  // Whether only eligible replicas prevent commits, and none may join soon.
  bool MustEndEligibility(absl::Duration now) const;
  // Whether a proposal of `isr` may say that the partition is synced.
  bool MayReportSynced(const std::vector<BrokerId>& isr) const;
  // Whether the partition is synced, and the metadata does not say so yet.
  bool MustReportSynced() const;
  std::optional<BrokerEpoch> LiveEpoch(BrokerId broker) const;
  // Whether the high watermark waits for this follower.
  bool IsCounted(BrokerId broker, const Follower& follower) const;
  uint64_t ProbeReturnedBy(BrokerId broker) const;
  bool IsBehind(const Follower* follower) const;
  bool MustLeave(BrokerId broker, absl::Duration now) const;
  // Updates the joining state. Returns whether the follower can be proposed.
  // Returns a proposal of `isr`, or nullopt if a broker in it is not live.
  std::optional<IsrProposal> ProposalOf(const std::vector<BrokerId>& isr) const;
  bool MayJoin(BrokerId broker, Follower& follower, absl::Duration now);
  void Advance();

  Options options_;
  const Offset epoch_start_;
  // When this broker began to lead.
  const absl::Duration begun_;
  ReplicaEnds own_;
  Members members_;
  Offset high_watermark_;
  Offset confirmed_start_{0};
  std::map<BrokerId, Follower> followers_;
  std::optional<OpenProposal> open_;
  absl::Duration propose_after_;
  uint64_t probe_ = 0;
};

// Checks the leader epoch in a request against that of the partition. Errors:
// FENCED_LEADER_EPOCH, UNKNOWN_LEADER_EPOCH.
absl::Status CheckLeaderEpoch(LeaderEpoch current,
                              std::optional<LeaderEpoch> expected);

}  // namespace barnabas::replica

#endif  // BARNABAS_BROKER_PARTITION_CORE_LEADER_STATE_H_
