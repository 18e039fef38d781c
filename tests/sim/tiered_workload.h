// TieredWorkload: the store of a simulated cluster, its faults, and readers of
// evicted records.
//
// The store is away at times, flips bits, and completes calls after their
// timeout. The clock of one broker jumps unnoticed. In some runs, a restore
// claims the store just when a sweep writes its floor.

#ifndef BARNABAS_TESTS_SIM_TIERED_WORKLOAD_H_
#define BARNABAS_TESTS_SIM_TIERED_WORKLOAD_H_

#include <map>
#include <string>

#include "barnabas/v1/config_admin.pb.h"
#include "tests/sim/decisions.h"
#include "tests/sim/store_route.h"
#include "tests/sim/tiered_checker.h"
#include "tests/sim/tiered_faults.h"

namespace barnabas::sim {

class TieredWorkload {
 public:
  // The faults that the seed may choose, whose effects outlast Heal.
  struct Faults {
    bool wrong_clock = false;
    bool claim = false;
  };

  TieredWorkload(const TieredChecker::Deps& deps, Decisions* decisions,
                 uint64_t seed, Faults faults);

  // Whether all events have occurred that the runs must cover.
  static bool HasAll(const std::map<std::string, int64_t>& counts);

  // Enables tiering for all topics.
  v1::AlterConfigRequest Settings() const { return Settings(evicts()); }
  v1::AlterConfigRequest Settings(bool evicting) const;
  // Returns the replicas that lack records of the store, or an empty text. Call
  // it repeatedly after the local retention was removed.
  std::string SettleBackfill();
  void OnTask();
  void Step();
  // From now on, the store returns as soon as a move may need it. Repairs must
  // end without it.
  void HealForMoves();
  void Heal();
  // Call it repeatedly after Heal. Returns what is still missing, or an empty
  // text.
  std::string Settle();
  // Removes all logs of one partition, which must then continue at its remote
  // end. Returns the violation. It ends the run, because no checker expects
  // this loss.
  std::string LoseAllReplicas(
      absl::FunctionRef<void(const v1::ElectLeadersRequest&)> submit_and_wait);

  // The store as one broker reaches it. Heal unblocks all routes.
  StoreRoute& RouteOf(BrokerId broker) {
    return routes_.try_emplace(broker, &store_, deps_.loop).first->second;
  }
  // Whether the topics have a local retention.
  bool evicts() const { return seed_ % 5 != 0; }

  object::SimStore* store() { return &store_; }
  TieredChecker& checker() { return checker_; }
  const TieredFaults& faults() const { return faults_; }

 private:
  const TieredChecker::Deps deps_;
  Decisions& decisions_;
  const uint64_t seed_;
  // Only one node is wrong at a time.
  const bool moves_clock_;
  const bool has_wrong_leader_;
  object::SimStore store_;
  std::map<BrokerId, StoreRoute> routes_;
  TieredChecker checker_{deps_, &store_};
  TieredFaults faults_{&checker_, &store_, &decisions_};
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_TIERED_WORKLOAD_H_
