// TransactionWorkload: the transactional producers of a simulated cluster, and
// the readers that check them.
//
// Producers die in open transactions, and are replaced while they still run.
#ifndef BARNABAS_TESTS_SIM_TRANSACTION_WORKLOAD_H_
#define BARNABAS_TESTS_SIM_TRANSACTION_WORKLOAD_H_

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/decisions.h"
#include "tests/sim/sim_transactional_producer.h"

namespace barnabas::sim {

class TransactionWorkload {
 public:
  // It sets `partitions`, `checker` and `connections` of `deps` itself.
  TransactionWorkload(const SimTransactionalProducer::Deps& deps,
                      std::vector<SimPartition> partitions,
                      Decisions* decisions, ControllerChecker* violations);

  void Step();
  // All producers die.
  void Heal();
  // Call it repeatedly after Heal. Returns what is still missing, or an empty
  // text when all transactions have ended and everything was read (T6).
  std::string Settle();

  const TransactionCounts& counts() { return checker_.counts(); }

 private:
  void StartProducer(size_t index);

  const std::vector<SimPartition> partitions_;
  Decisions& decisions_;
  TransactionChecker checker_;
  uint64_t connections_ = 0;
  SimTransactionalProducer::Deps deps_;
  std::vector<SimTransactionalProducer::Id> ids_;
  // By id, the newest last.
  std::vector<std::vector<std::shared_ptr<SimTransactionalProducer>>>
      producers_;
  std::set<std::string> offsets_read_;
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_TRANSACTION_WORKLOAD_H_
