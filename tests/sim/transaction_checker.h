// TransactionChecker: compares what readers get with what producers have done.
//
// The value of each record names its transaction. The checker reads every
// replica with the product's reader, and checks T1 to T9, T11, T13, T15, T16,
// G4 and G5.
#ifndef BARNABAS_TESTS_SIM_TRANSACTION_CHECKER_H_
#define BARNABAS_TESTS_SIM_TRANSACTION_CHECKER_H_

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "broker/requests/buffer_pool.h"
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
  // Producers that got another id after their last epoch.
  int64_t renewed_ids = 0;
  int64_t inputs = 0;
  int64_t refused_members = 0;
  int64_t orphans = 0;
  int64_t lost_indexes = 0;

  void Add(const TransactionCounts& other);
  std::string Text() const;
  bool HasAll() const {
    return committed > 0 && aborted > 0 && fenced > 0 && late_requests > 0 &&
           closed_connections > 0 && renewed_ids > 0 && inputs > 0 &&
           refused_members > 0 && orphans > 0 && lost_indexes > 0;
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

  // Its index in the checker. Without `input`, it commits twice that number as
  // its offset.
  int64_t number = 0;
  std::string id = {};
  std::vector<Record> records = {};
  bool has_offset = false;
  // The record that it handles as a member of a group.
  std::optional<int64_t> input = std::nullopt;
  // It began after another producer had taken over the id.
  bool of_zombie = false;
  bool commit_sent = false;
  // Set by an answer, or when a reader has got a record.
  std::optional<bool> committed = std::nullopt;
};

class TransactionChecker {
 public:
  // The value of the batches that only have the transactional bit.
  static constexpr char kOldValue[] = "old";

  // The least offset that the group of an id must have, by its cause.
  struct OffsetFloor {
    int64_t of_transaction = -1;
    int64_t of_plain_commit = -1;
  };

  TransactionChecker(const ReplicationChecker* replicas,
                     ControllerChecker* violations)
      : replicas_(replicas), violations_(violations) {}

  // The result stays valid.
  SentTransaction& Begin(const std::string& id);
  static std::string ValueOf(const SentTransaction& transaction, size_t record);
  // A producer or a reader has learned the outcome.
  void OnOutcome(SentTransaction& transaction, bool committed,
                 const char* invariant);
  void Break(const std::string& what) { violations_->Break(what); }

  // Returns whether the replica serves readers and has no open transaction.
  bool Read(BrokerNode& broker, const SimPartition& partition);
  void OnOldBatch(const TopicPartition& key, Offset offset) {
    old_batches_[key].insert(offset);
  }
  // Some markers of this producer will be lost.
  void ExpectOrphans(ProducerId producer) { orphaned_.insert(producer); }
  // The run has stored a producer id that this coordinator did not give out.
  void ExpectUnknownId(PartitionIndex index) { with_unknown_id_.insert(index); }
  void CheckOrphans(BrokerNode& broker);
  // The broker has acknowledged the marker in `call`.
  void OnMarked(BrokerNode& broker, const transaction::Call& call);

  void OnPlainCommit(const std::string& id, int64_t offset);
  OffsetFloor FloorOf(const std::string& id) { return floors_[id]; }
  // `offset` is stable, and `floor` is from before it was requested.
  void CheckOffset(const std::string& id, std::optional<int64_t> offset,
                   const OffsetFloor& floor);
  // A member begins at this input.
  void CheckPosition(int64_t position);

  TransactionCounts& counts() { return counts_; }

 private:
  void OnCommitted(const SentTransaction& transaction);
  void CheckComplete(const BrokerNode& broker, const SimPartition& partition,
                     const v1::RecordBatch& read, OffsetRange range,
                     Offset log_end);
  using Headers = std::vector<record::BatchHeader>;
  void CheckStableEnd(const broker::Partition& replica, const Headers& headers,
                      const broker::Partition::Positions& positions);
  void CheckAbortedIndex(const broker::Partition& replica,
                         const Headers& headers);
  void CheckRemovedMarkers(const broker::Partition& replica,
                           const Headers& headers, Offset high_watermark);

  const ReplicationChecker* const replicas_;
  ControllerChecker* const violations_;
  broker::BufferPool buffers_{kMiB};
  std::deque<SentTransaction> transactions_;
  std::map<std::string, OffsetFloor> floors_;
  std::set<int64_t> committed_inputs_;
  std::map<TopicPartition, std::set<Offset>> old_batches_;
  // The committed markers that any replica has had.
  std::map<TopicPartition, std::set<Offset>> markers_;
  std::set<ProducerId> orphaned_;
  std::set<PartitionIndex> with_unknown_id_;
  std::set<std::pair<ProducerId, absl::Duration>> seen_orphans_;
  TransactionCounts counts_;
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_TRANSACTION_CHECKER_H_
