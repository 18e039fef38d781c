// TransactionChecker: compares what readers get with what producers have done.
//
// The value of each record names its transaction. The checker reads every
// replica with the product's reader, and checks T1 to T9 and T15.
#ifndef BARNABAS_TESTS_SIM_TRANSACTION_CHECKER_H_
#define BARNABAS_TESTS_SIM_TRANSACTION_CHECKER_H_

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "broker/access/buffer_pool.h"
#include "proto/types/units.h"
#include "tests/sim/broker_node.h"
#include "tests/sim/controller_checker.h"
#include "tests/sim/replication_checker.h"

namespace barnabas::sim {

struct TransactionCounts {
  int64_t committed = 0;
  int64_t aborted = 0;
  int64_t fenced = 0;
  int64_t late_requests = 0;
  int64_t closed_connections = 0;

  void Add(const TransactionCounts& other);
  std::string Text() const;
  bool HasAll() const {
    return committed > 0 && aborted > 0 && fenced > 0 && late_requests > 0 &&
           closed_connections > 0;
  }
};

// A transaction as its producer knows it.
struct SentTransaction {
  struct Record {
    TopicPartition partition;
    std::string key;
    // Set when it is acknowledged.
    std::optional<Offset> offset = std::nullopt;
  };

  // Its index in the checker. It is also the offset that it commits.
  int64_t number = 0;
  std::string id = {};
  std::vector<Record> records = {};
  bool has_offset = false;
  // It began after another producer had taken over the id.
  bool of_zombie = false;
  bool commit_sent = false;
  // Set by an answer, or when a reader has got a record.
  std::optional<bool> committed = std::nullopt;
};

class TransactionChecker {
 public:
  explicit TransactionChecker(ControllerChecker* violations)
      : violations_(violations) {}

  // The result stays valid.
  SentTransaction& Begin(const std::string& id);
  static std::string ValueOf(const SentTransaction& transaction, size_t record);
  // A producer or a reader has learned the outcome.
  void OnOutcome(SentTransaction& transaction, bool committed,
                 const char* invariant);
  void Break(const std::string& what) { violations_->Break(what); }

  // Returns whether the replica serves readers and has no open transaction.
  bool Read(BrokerNode& broker, const SimPartition& partition);
  // Call it when all transactions have ended, and all records were read.
  void CheckOffset(const std::string& id, std::optional<int64_t> offset);

  TransactionCounts& counts() { return counts_; }

 private:
  void CheckStableEnd(const broker::Partition& replica,
                      const broker::Partition::Positions& positions);

  ControllerChecker* const violations_;
  broker::BufferPool buffers_{kMiB};
  std::deque<SentTransaction> transactions_;
  TransactionCounts counts_;
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_TRANSACTION_CHECKER_H_
