// Prints the fingerprint of each simulator for a range of seeds.
//
//   fingerprints COUNT
//
// A change that must not alter behaviour gives the same output.
#include <glog/logging.h>

#include <cstdint>
#include <iostream>

#include "absl/strings/numbers.h"
#include "absl/synchronization/mutex.h"
#include "tests/sim/controller_cluster.h"
#include "tests/sim/raft_cluster.h"
#include "tests/sim/replicated_cluster.h"

namespace {

template <typename Cluster>
void PrintFingerprints(const char* name, uint64_t count) {
  for (uint64_t seed = 1; seed <= count; ++seed) {
    const auto outcome = Cluster(seed).Run(20'000);
    std::cout << name << " " << seed << " " << outcome.events << " "
              << outcome.fingerprint << "\n";
  }
}

}  // namespace

int main(int argc, char** argv) {
  uint64_t count = 0;
  if (argc != 2 || !absl::SimpleAtoi(argv[1], &count)) {
    std::cerr << "usage: fingerprints COUNT\n";
    return 2;
  }
  FLAGS_minloglevel = google::GLOG_FATAL;
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  PrintFingerprints<barnabas::sim::RaftCluster>("raft", count);
  PrintFingerprints<barnabas::sim::ControllerCluster>("controllers", count);
  PrintFingerprints<barnabas::sim::ReplicatedCluster>("replication", count);
  PrintFingerprints<barnabas::sim::GroupCluster>("groups", count);
  return 0;
}
