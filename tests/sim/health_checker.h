// HealthChecker: checks that `cluster health` reports stalled work and lost
// records, and that its findings end (H1 to H3).
//
// It runs the product's health code on the state of the active controller,
// which has the heartbeats of the simulated brokers. The caller knows from its
// workloads what waits and what is lost. A finding counts only if it concerns
// that work, so an unrelated problem hides no missing finding.
//
// Call the methods between tasks. They change no node and draw no random
// number.
#ifndef BARNABAS_TESTS_SIM_HEALTH_CHECKER_H_
#define BARNABAS_TESTS_SIM_HEALTH_CHECKER_H_

#include <compare>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "barnabas/v1/cluster_admin.pb.h"
#include "proto/types/topic_partition.h"
#include "storage/env/clock.h"
#include "tests/sim/controller_checker.h"
#include "tests/sim/controller_node.h"

namespace barnabas::sim {

class HealthChecker {
 public:
  static constexpr absl::Duration kStallMax = absl::Minutes(1);
  // A finding may be absent for this time, because a restarted broker or a new
  // controller must notice the problem again.
  static constexpr absl::Duration kGapMax = absl::Seconds(15);

  // kPartition is the storing and the replication of records.
  enum class Work { kPartition, kQueue, kUpload };
  struct Subject {
    Work work;
    TopicPartition partition;
    std::string queue = "";

    auto operator<=>(const Subject&) const = default;
  };
  struct Counts {
    int64_t reported_stalls = 0;
    int64_t reported_losses = 0;
  };
  // All must outlive the checker.
  struct Deps {
    const env::Clock* clock = nullptr;
    const std::vector<std::unique_ptr<ControllerNode>>* controllers = nullptr;
    ControllerChecker* violations = nullptr;
  };

  explicit HealthChecker(const Deps& deps) : deps_(deps) {}

  // The subject has work to do. Its stall begins with the first such call.
  void OnWaiting(const Subject& subject);
  // The subject has done some work, or has none to do.
  void OnProgress(const Subject& subject) { stalls_.erase(subject); }
  // The partition has lost acknowledged records, and neither acks=1 nor
  // flush=os permits that.
  void OnLost(const TopicPartition& partition);

  // Checks H1 and H2. Call it at least once in a simulated second.
  void Check();
  // For H3, after all faults have ended. Returns the remaining findings and the
  // unreported losses as text, which must become empty. It leaves out the
  // findings of losses, which wait for an operator, and of clocks, which stay
  // wrong.
  std::string Settle();
  // Returns what `cluster health` would show now.
  v1::CheckHealthResponse Ask() const;

  const Counts& counts() const { return counts_; }

 private:
  struct Stall {
    absl::Duration since;
    // H1 is broken at this time, unless a finding comes first.
    absl::Duration deadline;
    bool counted = false;
  };

  // Returns null if no controller answers requests.
  ControllerNode* Active() const;

  const Deps deps_;

  std::map<Subject, Stall> stalls_;
  // The losses without a finding, each with its deadline.
  std::map<TopicPartition, absl::Duration> unreported_;
  std::set<TopicPartition> lost_;
  absl::Duration check_at_;
  Counts counts_;
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_HEALTH_CHECKER_H_
