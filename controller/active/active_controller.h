// ActiveController: the logic of the controller, as a function of events.
//
// Requests and broker sessions are planned against the latest image, which
// includes entries that are not committed yet. The resulting records are
// appended to the metadata log, and the response is sent when they are
// committed (C9): plan → append → commit → replay → reply. ActiveDriver and
// simulations drive it; they provide threads, timers, time and random seeds.
//
// Roles:
//
//   standby     -> taking over  GainedLeadership
//   taking over -> leading      its LeaderRecord is committed, and so is
//                               everything before it
//   any         -> standby      LostLeadership
//
// A standby replays committed entries and answers requests with NOT_CONTROLLER;
// while taking over, the answer is CONTROLLER_NOT_AVAILABLE. When leadership is
// lost, uncommitted entries are dropped and their callers get NOT_CONTROLLER.
//
// A broker is fenced when it is silent for broker.session.timeout.ms, or at
// once when its process is known to have ended. After a stall, the controller
// does not count the time it missed against brokers. Every request is answered
// exactly once. OVERLOADED if too much is uncommitted.
//
// While brokers replicate records, live leaders are not replaced but asked to
// hand over (pending_yields.h), also to the preferred replicas once a minute.
// Heartbeats also carry the logs for elections (pending_elections.h) and the
// wall clocks (node_clocks.h), and the reports for automatic moves
// (auto_moves.h).
#ifndef BARNABAS_CONTROLLER_ACTIVE_ACTIVE_CONTROLLER_H_
#define BARNABAS_CONTROLLER_ACTIVE_ACTIVE_CONTROLLER_H_

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "barnabas/internal/v1/cluster_record.pb.h"
#include "controller/active/deleted_topics.h"
#include "controller/active/effects.h"
#include "controller/active/event.h"
#include "controller/active/liveness.h"
#include "controller/active/node_clocks.h"
#include "controller/active/pending_elections.h"
#include "controller/active/pending_replies.h"
#include "controller/active/pending_yields.h"
#include "controller/active/unreachable_leaders.h"
#include "controller/planner/plan_context.h"
#include "metadata/image/cluster_image.h"
#include "metadata/view/health_view.h"
#include "proto/types/ids.h"
#include "proto/types/limits.h"
#include "proto/types/offsets.h"
#include "proto/types/topic_partition.h"

namespace barnabas::active {

struct Options {
  NodeId id;
  // Random seed, for example for topic ids. Use a new one for each start.
  uint64_t seed = 0;
  // The committed image. The next Committed event follows its version.
  image::ClusterImage image;
  absl::Duration heartbeat = absl::Milliseconds(500);
  // In-sync replicas of a new partition while the feature "metadata" is below
  // level 3 (plan_context.h).
  int32_t in_sync_max = kReplicationFactorMax;
  // Partitions of __consumer_offsets. Only simulations change it.
  int32_t offsets_partitions = kOffsetsPartitions;
  // Limits of uncommitted entries and pending replies. Further requests are
  // refused.
  int32_t pending_entries_max = 1024;
  int32_t pending_replies_max = 8 * 1024;
  // Larger plans are split into several entries, each of which is valid by
  // itself.
  int64_t entry_bytes_max = kMetadataEntryBytesMax;
  // Whether the driver answers Effects::balance.
  bool plans_moves = false;
};

enum class Role { kStandby, kTakingOver, kLeading };

class ActiveController {
 public:
  explicit ActiveController(const Options& options);

  // Processes one event. Errors are in the effects. Events of unknown sessions
  // are ignored.
  Effects Step(const Event& event, const Instant& now);

  // Returns OK if writes are accepted, otherwise the reason.
  absl::Status CheckReady() const;
  Role role() const { return role_; }
  // While it is suspended, no session expires and no leader is elected or
  // moved. Afterwards each broker gets a whole session timeout.
  void SetSuspended(bool suspended) {
    resumes_ = resumes_ || (suspended_ && !suspended);
    suspended_ = suspended;
  }
  // Whether this controller leads or knows the leader.
  bool ready() const { return role_ == Role::kLeading || leader_.has_value(); }
  const image::ClusterImage& committed() const { return committed_; }
  // The committed image with all pending entries applied.
  const image::ClusterImage& latest() const { return latest_; }
  // State of brokers from their heartbeats, for DescribeCluster.
  const Liveness& liveness() const { return liveness_; }
  // What it knows for `cluster health`, apart from the other voters.
  view::HealthInputs DescribeHealth() const;
  const AutoMoves& auto_moves() const { return auto_moves_; }

 private:
  struct PendingEntry {
    LogIndex offset;
    image::ClusterImage image;
  };
  using Records = std::vector<internal::v1::ClusterRecord>;

  void On(const GainedLeadership& event, const Instant& now, Effects& effects);
  void On(const LostLeadership& event, const Instant& now, Effects& effects);
  void On(const SnapshotLoaded& event, const Instant& now, Effects& effects);
  void On(const Committed& event, const Instant& now, Effects& effects);
  void On(const Request& event, const Instant& now, Effects& effects);
  void On(const SessionRegister& event, const Instant& now, Effects& effects);
  void On(const SessionHeartbeat& event, const Instant& now, Effects& effects);
  void On(const SessionClosed& event, const Instant& now, Effects& effects);
  void On(const VoterClock& event, const Instant& now, Effects& effects);
  void On(const MovesPlanned& event, const Instant& now, Effects& effects);
  void On(const Tick& event, const Instant& now, Effects& effects);

  // Returns NOT_CONTROLLER with the address of the leader.
  absl::Status NotActive() const;
  planner::PlanContext MakeContext(const Instant& now);
  // Appends the records as one or more entries and updates the latest image.
  // Returns the offset of the last entry, or that of the latest image if there
  // are no records.
  absl::StatusOr<LogIndex> AppendRecords(Records records, const Instant& now,
                                         Effects& effects);
  // Sends `answer` when `offset` is committed.
  void AnswerAt(LogIndex offset, PendingReply answer, Effects& effects);
  void Fence(BrokerId broker, const Instant& now, Effects& effects);
  void EndSession(SessionId session, const absl::Status& status,
                  Effects& effects);
  void ExpireSessions(const Instant& now, Effects& effects);
  void CompensateStall(const Instant& now);
  bool OthersAppliedStop(BrokerId broker);
  void BeginLeading(const Instant& now);
  // Asks leaders to hand over to the preferred replicas, once a minute.
  void BalanceLeaders(const Instant& now);
  // Asks for a plan of automatic moves, or applies a part of one if `idle`.
  // Returns when to call it again.
  absl::Duration MoveReplicas(bool idle, const Instant& now, Effects& effects);
  bool IsConnected(BrokerId broker) const;
  placement::Standing DiskOf(BrokerId broker) const;
  // The settings in the latest image. Each event needs them.
  const v1::ClusterConfig& Settings() const;
  // Adapts the replicas of __consumer_offsets to the live brokers.
  void MaintainOffsetsTopic(const Instant& now, Effects& effects);
  void StepDown(Effects& effects);
  absl::Duration SessionTimeout() const;

  const Options options_;

  Role role_ = Role::kStandby;
  bool suspended_ = false;
  bool resumes_ = false;
  Term term_{0};
  // The leader, if known to a standby.
  std::optional<NodeId> leader_;
  // Offset of this term's LeaderRecord.
  LogIndex takeover_end_{-1};
  image::ClusterImage committed_;
  image::ClusterImage latest_;
  std::deque<PendingEntry> pending_;
  PendingReplies replies_;
  Liveness liveness_;
  PendingYields yields_;
  PendingElections elections_;
  NodeClocks clocks_;
  AutoMoves auto_moves_;
  // The result of Settings, and the overrides from which it was made.
  mutable v1::ClusterConfig settings_;
  mutable std::optional<image::SettingMap> overrides_;
  DeletedTopics deleted_topics_;
  // The wall-clock time of the last event.
  int64_t wall_ms_ = 0;
  // When leaders are balanced next.
  absl::Duration balance_due_;
  UnreachableLeaders unreachable_;
  uint64_t plans_ = 0;
  // The next producer id when this term began.
  ProducerId first_producer_id_{0};
  // The latest time at which the driver was asked to call again.
  std::optional<absl::Duration> reported_deadline_;
};

// Splits the records of a plan into entries of the metadata log. A plan is one
// entry, so that it takes effect as a whole, unless it is larger than
// `bytes_max`. Then it becomes several, which is safe because every prefix of a
// plan's records gives a valid image. A single record above the limit is an
// entry of its own, and the quorum refuses it.
std::vector<internal::v1::MetadataEntry> SplitIntoEntries(
    std::vector<internal::v1::ClusterRecord> records, int64_t bytes_max,
    int64_t time_ms);

}  // namespace barnabas::active

#endif  // BARNABAS_CONTROLLER_ACTIVE_ACTIVE_CONTROLLER_H_
