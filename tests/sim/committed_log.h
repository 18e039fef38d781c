// CommittedLog: reads each batch of a partition once, as soon as it is
// committed. RecordHistory keeps what a queue finds at each offset.
//
// Both are for partitions of the ReplicationChecker, which never lose a
// committed batch. Call Follow after every task, so that it precedes trims and
// compaction.
#ifndef BARNABAS_TESTS_SIM_COMMITTED_LOG_H_
#define BARNABAS_TESTS_SIM_COMMITTED_LOG_H_

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "storage/record/batch_reader.h"
#include "tests/sim/replication_checker.h"

namespace barnabas::sim {

// Visits the records of a batch. Returns false if one is malformed.
bool ForEachRecord(const record::BatchView& batch,
                   absl::FunctionRef<void(const record::RecordView&)> visit);

class CommittedLog {
 public:
  // `replicas` and `brokers` must outlive this object.
  CommittedLog(const ReplicationChecker* replicas,
               const ReplicationChecker::Brokers* brokers,
               const TopicPartition& key)
      : replicas_(replicas), brokers_(brokers), key_(key) {}

  // Visits the new batches. Fails if no replica can read one of them.
  absl::Status Follow(absl::FunctionRef<void(const record::BatchView&)> visit);

 private:
  Offset CommittedEnd() const;
  // Returns the intact batch at `next_`, whose bytes are in `buffer_`.
  std::optional<record::BatchView> ReadNext();

  const ReplicationChecker* const replicas_;
  const ReplicationChecker::Brokers* const brokers_;
  const TopicPartition key_;

  Offset next_{0};
  std::string buffer_;
};

class RecordHistory {
 public:
  // kOpen and kAborted are records of such transactions.
  enum class Kind { kRecord, kOpen, kAborted, kMarker, kMalformed };
  struct Entry {
    Kind kind = Kind::kRecord;
    std::optional<std::string> key = std::nullopt;
    std::string value = {};
  };

  RecordHistory(CommittedLog log, bool compacted)
      : log_(std::move(log)), compacted_(compacted) {}

  absl::Status Follow();

  Offset end() const { return Offset(std::ssize(entries_)); }
  // `offset` must be below the end.
  const Entry& At(Offset offset) const { return entries_.at(offset.value()); }
  // Whether compaction may have removed the record.
  bool IsObsolete(Offset offset) const;

 private:
  void Add(const record::BatchView& batch);

  CommittedLog log_;
  const bool compacted_;

  std::vector<Entry> entries_;
  std::map<ProducerId, std::vector<Offset>> open_;
  std::map<std::optional<std::string>, Offset> last_of_key_;
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_COMMITTED_LOG_H_
