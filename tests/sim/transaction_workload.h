// TransactionWorkload: the transactional producers of a simulated cluster, and
// the readers that check them.
//
// Producers die in open transactions, and are replaced while they still run.
// Two ids begin shortly before their last epoch and transaction number. Brokers
// lose indexes of aborted transactions, and have batches of earlier versions.
#ifndef BARNABAS_TESTS_SIM_TRANSACTION_WORKLOAD_H_
#define BARNABAS_TESTS_SIM_TRANSACTION_WORKLOAD_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/decisions.h"
#include "tests/sim/sim_transactional_producer.h"

namespace barnabas::sim {

class TransactionWorkload {
 public:
  // It sets `partitions`, `checker` and `shared` of `deps` itself.
  TransactionWorkload(const SimTransactionalProducer::Deps& deps,
                      std::vector<SimPartition> partitions,
                      Decisions* decisions, const ReplicationChecker* replicas,
                      ControllerChecker* violations);

  void Step();
  // All producers die.
  void Heal();
  // Call it repeatedly after Heal. Returns what is still missing, or an empty
  // text when all transactions have ended and everything was read (T6).
  std::string Settle();

  const TransactionCounts& counts() { return checker_.counts(); }

  TransactionChecker& checker() { return checker_; }

 private:
  using Id = SimTransactionalProducer::Id;
  using Kind = SimTransactionalProducer::Kind;

  void StartProducer(size_t index);
  // `done` gets the offset if the leader stores the batch.
  void Append(const TopicPartition& key, std::string bytes,
              const std::function<void(Offset)>& done);
  void StoreNearLimits(const Id& id);
  void AppendOldBatch();
  void DamageIndex(BrokerNode& broker);
  void ReadOffset(const std::string& name);

  const std::vector<SimPartition> partitions_;
  Decisions& decisions_;
  const ReplicationChecker& replicas_;
  TransactionChecker checker_;
  SimTransactionalProducer::Shared shared_;
  SimTransactionalProducer::Deps deps_;
  std::deque<Id> ids_;
  int64_t old_batches_ = 0;
  bool healed_ = false;
  // By id, the newest last.
  std::vector<std::vector<std::shared_ptr<SimTransactionalProducer>>>
      producers_;
  std::set<std::string> offsets_read_;
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_TRANSACTION_WORKLOAD_H_
