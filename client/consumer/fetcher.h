// Fetcher: fetches all assigned partitions into the inbox.
//
// It selects the link to the leader of each partition and starts a session at
// the partition's position. When a stream ends or the leader changes, it starts
// another session after the last frame. The metadata may name a new leader
// before the old one reports it, or while the old one is silent; the session
// then moves after kLateAnswers. A seek is a new session; frames of old
// sessions are dropped by their number. FetchRoutes passes the frames directly
// to the inbox.
//
// With ConsumerOptions::rack, a session goes to an in-sync replica of that
// rack. The partition returns to its leader for kReplicaPause when the replica
// refuses the session, its stream ends, or it sends nothing for
// kReplicaPatience while the leader has more records.
//
// It runs on the loop. Errors that the caller must handle go to the inbox and
// stop the partition until Begin: OFFSET_OUT_OF_RANGE, LOG_TRUNCATED,
// CORRUPT_RECORD, and errors that must not be retried. UNKNOWN_TOPIC and
// UNKNOWN_PARTITION are reported once after kUnknownGrace, and retried.
// Partitions without a session are reported every kDelayGap, with the reason. A
// partition has at most one session.
#ifndef BARNABAS_CLIENT_CONSUMER_FETCHER_H_
#define BARNABAS_CLIENT_CONSUMER_FETCHER_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/cluster_view.h"
#include "client/consumer/consumer_options.h"
#include "client/consumer/fetch_inbox.h"
#include "client/consumer/fetch_link.h"
#include "client/consumer/leader_offsets.h"

namespace barnabas::client {

class Fetcher final : public FetchLinkEvents {
 public:
  static constexpr absl::Duration kUnknownGrace = absl::Seconds(2);
  static constexpr absl::Duration kDelayGap = absl::Seconds(1);
  static constexpr absl::Duration kLateAnswers = absl::Milliseconds(200);
  static constexpr absl::Duration kReplicaPatience = absl::Seconds(2);
  static constexpr absl::Duration kReplicaPause = absl::Minutes(1);

  struct Deps {
    ConsumerOptions options;
    std::shared_ptr<rpc::ChannelPool> channels;
    std::shared_ptr<env::EventLoop> loop;
    uint64_t seed = 0;
    FetchInbox* inbox = nullptr;
    // Called after each attempt to reach the cluster.
    std::function<void(const absl::Status&)> on_contact;
    // Whether to retry after TOPIC_PERMISSION_DENIED for a topic. May be empty.
    std::function<bool(const std::string&)> awaits_right = {};
  };

  explicit Fetcher(Deps deps);
  ~Fetcher() override;

  void Start() { view_.Refresh(); }
  // Starts reading `partition` at `from` and ends its previous session.
  // `last_epoch` is the leader epoch of the record before `from`, or -1. With a
  // `topic_id`, it waits while brokers know the topic under another id. With
  // `suspect`, brokers check the checksums of what they send.
  void Begin(const ConsumerPartition& partition, uint64_t token, StartAt from,
             int32_t last_epoch = -1, const std::string& topic_id = "",
             bool suspect = false);
  void End(const ConsumerPartition& partition);
  void Stop();
  ClusterView* view() { return &view_; }

 private:
  // An assigned partition.
  struct Track {
    ConsumerPartition partition;
    uint64_t token = 0;
    v1::Position start;
    // Updated by the routes of its sessions.
    std::shared_ptr<FetchProgress> progress;
    std::string topic_id;
    // Whether the caller has given the id.
    bool id_given = false;
    bool suspect = false;
    // The present session; null and 0 if there is none.
    FetchLink* link = nullptr;
    uint32_t session = 0;
    // Whether a replica serves the session that is not the leader.
    bool at_replica = false;
    // The leader epoch in which the session began.
    int32_t epoch = -1;
    // Only the leader is used before this time.
    absl::Duration leader_until = -absl::InfiniteDuration();
    // Time at which to ask the leader for its high watermark.
    absl::Duration check_at = absl::InfiniteDuration();
    // next_offset at the last check.
    int64_t checked_offset = -1;
    int check_failures = 0;
    // Stopped because of an error that the caller must handle.
    bool stopped = false;
    int failures = 0;
    absl::Duration not_before = -absl::InfiniteDuration();
    std::optional<absl::Duration> unknown_since;
    bool unknown_reported = false;
    // Time since which it has no session, and time of the last report.
    std::optional<absl::Duration> delayed_since;
    absl::Duration delay_reported = -absl::InfiniteDuration();
    // The offset at which the object store last failed. Each new session there
    // begins well and then fails, so it does not end the delay.
    std::optional<int64_t> store_failed_at;
    absl::Duration store_failed_since;
  };
  using SessionKey = std::pair<FetchLink*, uint32_t>;

  void OnFetchAdded(FetchLink* link, const v1::SessionAdded& added) override;
  void OnFetchFailure(FetchLink* link,
                      const v1::SessionFailure& failure) override;
  void OnFetchClosed(FetchLink* link, const absl::Status& status) override;
  void OnFetchSilent(FetchLink* link) override;

  void OnViewRound();
  // Returns the address of the broker that should serve `track`, or null.
  const std::string* TargetOf(const Track& track) const;
  // Whether this is another broker than the one of the session.
  bool IsServedElsewhere(const Track& track) const;
  // Moves the sessions of such partitions after kLateAnswers.
  void MoveSessions();
  // Starts a session if the partition needs and may have one.
  void Consider(Track* track);
  // Returns whether the topic and partition exist. Reports it to the caller if
  // they do not for some time.
  bool PartitionExists(Track* track);
  bool AwaitsRight(const Track& track, const absl::Status& status) const;
  // Stops a partition without a session if its metadata is refused.
  void StopIfUnauthorized(Track* track);
  void DropSession(Track* track);
  // The session of `track` is over.
  static void ForgetSession(Track* track);
  // Ends the session at a replica, and starts one at the leader.
  void ReturnToLeader(Track* track);
  // Uses only the leader for kReplicaPause.
  void AvoidReplicas(Track* track);
  // Asks the leader of `track` for its high watermark at `moment`, to find out
  // whether there are more records.
  void CheckAt(Track* track, absl::Duration moment);
  void ArmCheck(absl::Duration moment);
  void CheckDue();
  void OnLeaderOffset(const ConsumerPartition& partition,
                      const absl::StatusOr<LeaderOffset>& answer);
  Track* Find(FetchLink* link, uint32_t session);
  void Notify(const Track& track, const absl::Status& trouble);
  // Reports that `track` cannot be read because of `why`, unless this was
  // reported shortly before.
  void ReportDelay(Track* track, const absl::Status& why);
  // Reports the partitions of assigned topics that are not assigned.
  void ReportUnassigned();
  // Sets a timer that has no effect after the fetcher was destroyed.
  env::TimerId After(absl::Duration delay, env::Task task);
  int64_t CreditShare() const;
  absl::Duration Now() const { return deps_.loop->clock().Monotonic(); }

  const Deps deps_;
  const FetchLinkDeps link_deps_;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
  ClusterView view_;
  LeaderOffsets leader_offsets_;

  absl::flat_hash_map<std::string, std::unique_ptr<FetchLink>> links_;
  std::map<ConsumerPartition, Track> tracks_;
  absl::flat_hash_map<SessionKey, Track*> sessions_;
  // The earliest check_at of all partitions, when check_timer_ is due.
  absl::Duration next_check_ = absl::InfiniteDuration();
  env::TimerId check_timer_ = 0;
  bool stopped_ = false;
};

}  // namespace barnabas::client

#endif  // BARNABAS_CLIENT_CONSUMER_FETCHER_H_
