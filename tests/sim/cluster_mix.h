// ClusterMix: the workloads and conditions of one run of a whole cluster.
//
// The campaign `mixed` draws them from the seed. Each other campaign of whole
// clusters names a fixed subset of the workloads, and has no conditions.
#ifndef BARNABAS_TESTS_SIM_CLUSTER_MIX_H_
#define BARNABAS_TESTS_SIM_CLUSTER_MIX_H_

#include <cstdint>
#include <map>
#include <string>

#include "absl/time/time.h"

namespace barnabas::sim {

// How often each kind of event has occurred, by its name in the summary.
using NamedCounts = std::map<std::string, int64_t>;

// A fault that lasts while LastingPhase checks the cluster.
enum class LastingFault {
  kNone,
  kBrokerDown,
  kBrokerIsolated,
  // One broker cannot send to another one, and perhaps not receive from it.
  kCutLink,
  kSlowLink,
  kDiskFull,
  kDiskHangs,
  kControllersDown,
  // These two need tiering.
  kStoreAway,
  kPartialStore,
};

struct ClusterMix {
  // The result depends only on the seed, so a seed keeps its mix when the
  // product changes.
  static ClusterMix Draw(uint64_t seed);

  std::string Text() const;

  // The workloads.
  bool producers = false;
  bool groups = false;
  bool transactions = false;
  bool queues = false;
  bool tiering = false;
  bool compaction = true;
  bool moves = true;

  // Whether Draw has made this mix. Only then are the fields below set.
  bool mixed = false;
  // With four brokers, partitions with three replicas can move too.
  int32_t brokers = 3;
  bool two_loops = false;
  // Whether an idle loop may run a task within the task that posts it.
  bool runs_now = false;
  // Whether one partition of a queue can reach the limit of its broker.
  bool tight_queue_limit = false;
  // These conditions begin during the random faults, and end with them.
  bool slow_links = false;
  bool small_disks = false;
  bool partial_store = false;

  LastingFault lasting_fault = LastingFault::kNone;
  // How long the fault continues after the first checks.
  absl::Duration lasting_time = {};
  // Whether it follows the random faults. Otherwise it precedes the workloads,
  // which takes less processor time.
  bool lasts_at_end = false;
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_CLUSTER_MIX_H_
