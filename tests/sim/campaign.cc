// Runs many seeds as a test.
//
//   campaign WHAT SEEDS TWICE EVENTS
//
// WHAT is raft, controllers, replication, groups or transactions. It runs SEEDS
// seeds of EVENTS events each, and repeats the first TWICE of them, which must
// give the same run. It prints a report for every seed that violates an
// invariant, and a summary. With Bazel's test sharding, each shard runs a part
// of the seeds. The exit code is 1 after a violation, or if too little happened
// in the runs.
#include <glog/logging.h>

#include <cstdint>
#include <cstdlib>
#include <fstream>
#include <iostream>
#include <string>
#include <type_traits>

#include "absl/synchronization/mutex.h"
#include "tests/sim/controller_cluster.h"
#include "tests/sim/raft_cluster.h"
#include "tests/sim/replicated_cluster.h"
#include "tests/sim/shrinker.h"

namespace barnabas::sim {
namespace {

constexpr char kUsage[] =
    "campaign raft|controllers|replication|groups|transactions SEEDS TWICE "
    "EVENTS\n";

int64_t NumberOf(const char* variable, int64_t otherwise) {
  const char* const text = std::getenv(variable);
  return text == nullptr ? otherwise : std::stoll(text);
}

struct Total {
  int64_t seeds = 0;
  int64_t twice = 0;
  int64_t events = 0;
  int64_t commits = 0;
  int64_t terms = 0;
  int64_t broken = 0;
  // Only of whole clusters.
  ReplicationOutcome replication;
};

template <typename Cluster>
class Campaign {
 public:
  Campaign(uint64_t seeds, uint64_t twice, int64_t events)
      : seeds_(seeds), twice_(twice), events_(events) {}

  Total Run(uint64_t shard, uint64_t shards) {
    for (uint64_t seed = 1 + shard; seed <= seeds_; seed += shards) {
      RunSeed(seed);
    }
    return total_;
  }

 private:
  void RunSeed(uint64_t seed) {
    const auto outcome = Cluster(seed).Run(events_);
    ++total_.seeds;
    total_.events += outcome.events;
    total_.commits += outcome.commits;
    total_.terms += outcome.terms;
    if constexpr (std::is_base_of_v<ReplicatedCluster, Cluster>) {
      total_.replication.Add(outcome);
    }
    if (!outcome.broken.empty()) {
      ++total_.broken;
      std::cout << ReportOf(seed, [this](const SimOptions& options) {
        return Cluster(options).Run(events_);
      }) << std::flush;
    }
    if (seed > twice_) return;
    ++total_.twice;
    const auto again = Cluster(seed).Run(events_);
    if (again.fingerprint == outcome.fingerprint &&
        again.events == outcome.events) {
      return;
    }
    ++total_.broken;
    std::cout << "seed " << seed << ": two runs differ: " << outcome.events
              << " events, fingerprint " << outcome.fingerprint << ", then "
              << again.events << ", " << again.fingerprint << std::endl;
  }

  const uint64_t seeds_;
  const uint64_t twice_;
  const int64_t events_;

  Total total_;
};

int Run(const std::string& what, uint64_t seeds, uint64_t twice,
        int64_t events) {
  const auto shard = static_cast<uint64_t>(NumberOf("TEST_SHARD_INDEX", 0));
  const auto shards = static_cast<uint64_t>(NumberOf("TEST_TOTAL_SHARDS", 1));
  // This tells Bazel that sharding is supported.
  if (const char* const told = std::getenv("TEST_SHARD_STATUS_FILE")) {
    std::ofstream touched(told);
  }
  Total total;
  // A simulation without activity would prove nothing.
  int64_t commits_per_seed = 50;
  if (what == "raft") {
    total = Campaign<RaftCluster>(seeds, twice, events).Run(shard, shards);
  } else if (what == "controllers") {
    total =
        Campaign<ControllerCluster>(seeds, twice, events).Run(shard, shards);
  } else if (what == "replication" || what == "groups" ||
             what == "transactions") {
    total =
        what == "transactions"
            ? Campaign<TransactionCluster>(seeds, twice, events)
                  .Run(shard, shards)
        : what == "groups"
            ? Campaign<GroupCluster>(seeds, twice, events).Run(shard, shards)
            : Campaign<ReplicatedCluster>(seeds, twice, events)
                  .Run(shard, shards);
    std::cout << total.replication.Text() << std::endl;
    if (!total.replication.IsBusy()) {
      std::cout << "one of these events never occurred" << std::endl;
      return EXIT_FAILURE;
    }
    commits_per_seed = 10;
  } else {
    std::cerr << kUsage;
    return 2;
  }
  std::cout << what << ": " << total.seeds << " seeds, " << total.twice
            << " of them twice, " << total.events << " events, "
            << total.commits << " commits, " << total.terms << " terms, "
            << total.broken << " broken" << std::endl;
  const bool busy = total.commits > commits_per_seed * total.seeds &&
                    total.terms > total.seeds && total.seeds > 0;
  return total.broken == 0 && busy ? EXIT_SUCCESS : EXIT_FAILURE;
}

}  // namespace
}  // namespace barnabas::sim

int main(int argc, char** argv) {
  FLAGS_minloglevel = google::GLOG_FATAL;
  // There is only one thread, and deadlock detection takes a tenth of the time.
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  if (argc != 5) {
    std::cerr << barnabas::sim::kUsage;
    return 2;
  }
  return barnabas::sim::Run(argv[1], std::stoull(argv[2]), std::stoull(argv[3]),
                            std::stoll(argv[4]));
}
