// UnreachableLeaders: decides when a follower replaces a live leader that it
// cannot reach.
//
// The active controller asks at two times:
//
// * The leader proposes to drop below min.insync.replicas. An in-sync follower
//   that reports the leader then takes over at once (isr_planner.h).
// * An eligible follower reports the leader in a heartbeat, and the partition
//   is below its minimum already. The leader is then removed, and the
//   comparison of the logs prefers that follower (log_election.h).
//
// Two brokers that report each other do not take turns. A second replacement
// between them needs enough other replicas that report only the present leader
// to reach the minimum.
//
// The state is not persistent. It has at most one entry for each replica and
// for each partition.
#ifndef BARNABAS_CONTROLLER_ACTIVE_UNREACHABLE_LEADERS_H_
#define BARNABAS_CONTROLLER_ACTIVE_UNREACHABLE_LEADERS_H_

#include <map>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "barnabas/internal/v1/controller.pb.h"
#include "controller/active/liveness.h"
#include "metadata/image/cluster_image.h"
#include "proto/types/topic_partition.h"

namespace barnabas::active {

class UnreachableLeaders {
 public:
  // The least time between two replacements in one partition.
  static constexpr absl::Duration kDeposePeriod = absl::Seconds(10);
  // A follower still reports a leader for some seconds after one of them has
  // returned. A replacement would then drop records with acks=leader in vain.
  static constexpr absl::Duration kReportedMin = absl::Seconds(5);

  // Whether `follower` reports `leader`, and may replace it now.
  bool MayDepose(const Liveness& liveness, const TopicPartition& key,
                 BrokerId follower, BrokerId leader, absl::Duration now) const;
  // Notes the partitions whose leader was replaced by its own proposal.
  void OnProposed(const image::ClusterImage& before,
                  const image::ClusterImage& after,
                  const internal::v1::AlterPartitionsRequest& request,
                  absl::Duration now);
  // Returns the partitions whose leader the caller must remove in favour of
  // `follower`. `liveness` must contain the heartbeat.
  std::vector<TopicPartition> OnHeartbeat(const image::ClusterImage& image,
                                          const Liveness& liveness,
                                          BrokerId follower,
                                          absl::Duration now);

  // The session of `follower` begins, so its earlier reports do not count.
  void Forget(BrokerId follower) { reported_.erase(follower); }

 private:
  using Reports =
      std::map<std::pair<TopicPartition, LeaderEpoch>, absl::Duration>;

  // Since when each follower has reported the leaders of stalled partitions.
  std::map<BrokerId, Reports> reported_;
  // The time of the last replacement. An entry stays for kDeposePeriod, and
  // then for as long as the partition is below its minimum.
  std::map<TopicPartition, absl::Duration> deposed_;
};

}  // namespace barnabas::active

#endif  // BARNABAS_CONTROLLER_ACTIVE_UNREACHABLE_LEADERS_H_
