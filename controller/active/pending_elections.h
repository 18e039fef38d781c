// PendingElections: the logs that brokers have reported for partitions without
// a leader.
//
// The active controller adds the reports of heartbeats and plans the elections
// that are due (controller/planner/log_election.h). The reports are not
// persistent: brokers send them again to a new active controller, which also
// begins its waits again. There is at most one report for each replica.
#ifndef BARNABAS_CONTROLLER_ACTIVE_PENDING_ELECTIONS_H_
#define BARNABAS_CONTROLLER_ACTIVE_PENDING_ELECTIONS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "barnabas/internal/v1/controller.pb.h"
#include "controller/planner/log_election.h"
#include "metadata/image/cluster_image.h"

namespace barnabas::active {

class PendingElections {
 public:
  // The least time between two passes over all waiting elections.
  static constexpr absl::Duration kPassInterval = absl::Milliseconds(250);

  // Ignores reports of other leader epochs than those in `image`.
  void Add(const image::ClusterImage& image, BrokerId broker,
           const internal::v1::BrokerHeartbeat& heartbeat);
  // Notes the followers whose refusal has removed a leader. The next election
  // waits for their reports.
  void NoteRefusals(const image::ClusterImage& image,
                    const internal::v1::AlterPartitionsRequest& request);
  // Adds the record that removes the leader, which `follower` cannot reach. The
  // next election waits for the reports of both, and prefers `follower`.
  void Depose(const image::ClusterImage& image, const TopicPartition& key,
              BrokerId follower, planner::Records& records);
  // The next Plan looks at all elections, because a broker has become live.
  void PassSoon() { next_pass_ = -absl::InfiniteDuration(); }

  // Returns the records of the elections that are due.
  planner::Records Plan(const planner::PlanContext& context,
                        absl::Duration now);

  // The results point into this object, and are valid until it changes.
  std::vector<planner::ReplicaLog> LogsOf(const image::ClusterImage& image,
                                          const TopicPartition& key) const;
  // Why elections have not taken place, each with a repair as its hint.
  std::map<TopicPartition, absl::Status> Obstacles() const;

  void Clear() { *this = PendingElections(); }

 private:
  struct Report {
    BrokerEpoch sender;
    internal::v1::LogReport log;
  };
  struct Election {
    LeaderEpoch epoch;
    std::map<BrokerId, Report> reports;
    // Since when all replicas that have reported have been waiting.
    std::optional<absl::Duration> since;
    BrokerId refuser = kNoBroker;
    BrokerId deposed = kNoBroker;
    BrokerId deposer = kNoBroker;
    absl::Status obstacle;
  };

  // Returns the election of the present epoch, or nullptr if `epoch` is not it.
  Election* Find(const image::ClusterImage& image, const TopicPartition& key,
                 LeaderEpoch epoch);

  std::map<TopicPartition, Election> elections_;
  // Partitions with reports that Plan has not seen.
  std::vector<TopicPartition> changed_;
  absl::Duration next_pass_ = -absl::InfiniteDuration();
};

}  // namespace barnabas::active

#endif  // BARNABAS_CONTROLLER_ACTIVE_PENDING_ELECTIONS_H_
