// Simulates whole clusters with any number of seeds.
//
//   replication_soak FIRST COUNT [EVENTS]
//   group_soak FIRST COUNT [EVENTS]
//
// It prints a report for every seed that violates an invariant (seed,
// invariant, necessary decisions, last events), and a summary after every 500
// seeds and at the end. To continue, run it again with FIRST + COUNT. The exit
// code is 1 after a violation.
#include <glog/logging.h>

#include <cstdint>
#include <cstdlib>
#include <iostream>
#include <string>

#include "absl/synchronization/mutex.h"
#include "tests/sim/replicated_cluster.h"
#include "tests/sim/shrinker.h"

// The BUILD file defines it for group_soak.
#ifndef SIM_CLUSTER
#define SIM_CLUSTER ReplicatedCluster
#endif

int main(int argc, char** argv) {
  FLAGS_minloglevel = google::GLOG_FATAL;
  // There is only one thread, and deadlock detection takes a tenth of the time.
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  if (argc < 3) {
    std::cerr << "usage: " << argv[0] << " FIRST COUNT [EVENTS]\n";
    return 2;
  }
  const uint64_t first = std::stoull(argv[1]);
  const uint64_t count = std::stoull(argv[2]);
  const int64_t events = argc > 3 ? std::stoll(argv[3]) : 20000;
  int64_t broken = 0;
  barnabas::sim::ReplicationOutcome total;
  const auto run = [events](const barnabas::sim::SimOptions& options) {
    return barnabas::sim::SIM_CLUSTER(options).Run(events);
  };
  for (uint64_t done = 1; done <= count; ++done) {
    const uint64_t seed = first + done - 1;
    const auto outcome = run(seed);
    total.Add(outcome);
    if (!outcome.broken.empty()) {
      ++broken;
      // Shrinking takes a while.
      std::cout << "seed " << seed << " violates " << outcome.broken
                << std::endl;
      std::cout << barnabas::sim::ReportOf(seed, run) << std::flush;
    }
    if (done % 500 != 0 && done != count) continue;
    std::cout << "seeds " << first << " to " << seed << ": " << broken
              << " broken, " << total.Text() << std::endl;
  }
  return broken == 0 ? 0 : 1;
}
