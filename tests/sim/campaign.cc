// Runs the simulators with many seeds.
//
//   campaign test|soak|list|find|trace SIMULATOR FIRST COUNT [EVENTS]
//   campaign fingerprints COUNT
//
// README.md describes the modes. The exit code is 1 after a violation of an
// invariant, or if too little happened in the runs of a test.
#include <glog/logging.h>

#include <cstdint>
#include <cstdlib>
#include <iostream>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/synchronization/mutex.h"
#include "tests/sim/balance_cluster.h"
#include "tests/sim/controller_cluster.h"
#include "tests/sim/mirror_cluster.h"
#include "tests/sim/raft_cluster.h"
#include "tests/sim/remote_cluster.h"
#include "tests/sim/replicated_cluster.h"
#include "tests/sim/shrinker.h"

namespace barnabas::sim {
namespace {

constexpr std::string_view kUsage =
    "usage: campaign test|soak|list|find|trace SIMULATOR FIRST COUNT [EVENTS]\n"
    "       campaign fingerprints COUNT\n"
    "SIMULATOR is raft, controllers, replication, groups, transactions, "
    "queues, mirror, balance, remote, tiered or mixed.\n";

constexpr uint64_t kSeedsPerSummary = 500;

struct Arguments {
  std::string mode;
  uint64_t first = 1;
  uint64_t count = 0;
  int64_t events = 20'000;
};

template <typename Cluster>
class Campaign {
 public:
  // Returns whether the campaign has passed.
  static bool Run(std::string_view name, const Arguments& arguments) {
    Campaign campaign(name, arguments);
    if (arguments.mode == "fingerprints") {
      campaign.PrintFingerprints();
      return true;
    }
    if (arguments.mode == "find") return !campaign.FindViolation();
    if (arguments.mode != "test") return campaign.RunSeeds(/*twice=*/0);
    return campaign.RunSeeds(/*twice=*/arguments.count / 10) &&
           campaign.CheckActivity();
  }

 private:
  using Outcome = decltype(std::declval<Cluster>().Run(0));
  static constexpr bool kHasLogs =
      std::is_same_v<Outcome, ReplicationOutcome> ||
      std::is_same_v<Outcome, MirrorOutcome> ||
      std::is_same_v<Outcome, BalanceOutcome> ||
      std::is_same_v<Outcome, RemoteOutcome>;
  static constexpr bool kHasCallers =
      std::is_same_v<Outcome, ControllerOutcome>;

  Campaign(std::string_view name, Arguments arguments)
      : name_(name), arguments_(std::move(arguments)) {}

  Outcome Simulate(const SimOptions& options) const {
    return Cluster(options).Run(arguments_.events);
  }

  void PrintFingerprints() const {
    for (uint64_t seed = 1; seed <= arguments_.count; ++seed) {
      const Outcome outcome = Simulate(seed);
      std::cout << name_ << " " << seed << " " << outcome.events << " "
                << outcome.fingerprint << "\n";
    }
  }

  static void PrintViolation(uint64_t seed, const Outcome& outcome) {
    std::cout << "seed " << seed << " violates " << outcome.broken << std::endl;
  }

  void PrintReport(uint64_t seed) const {
    if (arguments_.mode == "trace") {
      const Outcome outcome =
          Simulate({seed, std::nullopt, /*keep_trace=*/true});
      for (const Decision& each : outcome.decisions)
        std::cout << each.Text() << "\n";
      for (const std::string& each : outcome.last_events)
        std::cout << each << "\n";
    } else if (arguments_.mode != "list") {
      std::cout << ReportOf(seed, [this](const SimOptions& options) {
        return Simulate(options);
      });
    }
    std::cout << std::flush;
  }

  bool FindViolation() const {
    for (uint64_t i = 0; i < arguments_.count; ++i) {
      const Outcome outcome = Simulate(arguments_.first + i);
      if (outcome.broken.empty()) continue;
      PrintViolation(arguments_.first + i, outcome);
      return true;
    }
    return false;
  }

  // Runs all seeds, and repeats the first `twice` of them.
  bool RunSeeds(uint64_t twice) {
    for (uint64_t done = 1; done <= arguments_.count; ++done) {
      const uint64_t seed = arguments_.first + done - 1;
      const Outcome outcome = Simulate(seed);
      Add(outcome);
      if (!outcome.broken.empty()) {
        ++broken_;
        // The violation is printed first, because shrinking takes a while.
        PrintViolation(seed, outcome);
        PrintReport(seed);
      }
      if (done <= twice) Repeat(seed, outcome);
      if (done % kSeedsPerSummary == 0 || done == arguments_.count)
        PrintSummary(seed);
    }
    return broken_ == 0;
  }

  void Repeat(uint64_t seed, const Outcome& outcome) {
    const Outcome again = Simulate(seed);
    if (again.fingerprint == outcome.fingerprint &&
        again.events == outcome.events) {
      return;
    }
    ++broken_;
    std::cout << "seed " << seed << ": two runs differ: " << outcome.events
              << " events, fingerprint " << outcome.fingerprint << ", then "
              << again.events << ", " << again.fingerprint << std::endl;
  }

  void Add(const Outcome& outcome) {
    events_ += outcome.events;
    commits_ += outcome.commits;
    terms_ += outcome.terms;
    if constexpr (kHasLogs) details_.Add(outcome);
    if constexpr (kHasCallers) {
      details_.made += outcome.made;
      details_.reads += outcome.reads;
      details_.moves += outcome.moves;
    }
  }

  void PrintSummary(uint64_t last_seed) const {
    if constexpr (kHasLogs) std::cout << details_.Text() << "\n";
    if constexpr (kHasCallers) {
      std::cout << details_.made << " topics made, " << details_.reads
                << " reads, " << details_.moves << " moves of leaders\n";
    }
    std::cout << name_ << ": seeds " << arguments_.first << " to " << last_seed
              << ", " << events_ << " events, " << commits_ << " commits, "
              << terms_ << " terms, " << broken_ << " broken" << std::endl;
  }

  // A simulation without activity would prove nothing.
  bool CheckActivity() const {
    const auto seeds = static_cast<int64_t>(arguments_.count);
    const int64_t commits_per_seed = kHasLogs ? 10 : 50;
    bool busy = commits_ > commits_per_seed * seeds && terms_ > seeds;
    if constexpr (kHasLogs) busy = busy && details_.IsBusy();
    if (!busy) std::cout << "one of these events occurred too rarely\n";
    return busy;
  }

  const std::string_view name_;
  const Arguments arguments_;

  // Sums over the seeds that have run.
  int64_t events_ = 0;
  int64_t commits_ = 0;
  int64_t terms_ = 0;
  int64_t broken_ = 0;
  Outcome details_;
};

struct Simulator {
  std::string_view name;
  bool (*run)(std::string_view name, const Arguments& arguments);
};

constexpr Simulator kSimulators[] = {
    {"raft", Campaign<RaftCluster>::Run},
    {"controllers", Campaign<ControllerCluster>::Run},
    {"replication", Campaign<ReplicatedCluster>::Run},
    {"groups", Campaign<GroupCluster>::Run},
    {"transactions", Campaign<TransactionCluster>::Run},
    {"queues", Campaign<QueueCluster>::Run},
    {"mirror", Campaign<MirrorCluster>::Run},
    {"balance", Campaign<BalanceCluster>::Run},
    {"remote", Campaign<RemoteCluster>::Run},
    {"tiered", Campaign<TieredCluster>::Run},
    {"mixed", Campaign<MixedCluster>::Run},
};

int Run(const std::vector<std::string>& words) {
  Arguments arguments{.mode = words.empty() ? "" : words[0]};
  const std::string& mode = arguments.mode;
  if (mode == "fingerprints" && words.size() == 2 &&
      absl::SimpleAtoi(words[1], &arguments.count)) {
    for (const auto& [name, run] : kSimulators) run(name, arguments);
    return EXIT_SUCCESS;
  }
  const bool valid =
      (mode == "test" || mode == "soak" || mode == "list" || mode == "find" ||
       mode == "trace") &&
      (words.size() == 4 ||
       (words.size() == 5 && absl::SimpleAtoi(words[4], &arguments.events))) &&
      absl::SimpleAtoi(words[2], &arguments.first) &&
      absl::SimpleAtoi(words[3], &arguments.count);
  for (const auto& [name, run] : kSimulators) {
    if (valid && name == words[1])
      return run(name, arguments) ? EXIT_SUCCESS : EXIT_FAILURE;
  }
  std::cerr << kUsage;
  return 2;
}

}  // namespace
}  // namespace barnabas::sim

int main(int argc, char** argv) {
  FLAGS_minloglevel = google::GLOG_FATAL;
  // There is only one thread, and deadlock detection takes a tenth of the time.
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  return barnabas::sim::Run(std::vector<std::string>(argv + 1, argv + argc));
}
