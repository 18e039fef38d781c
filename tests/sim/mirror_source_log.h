// MirrorSourceLog: a model of one partition of Kafka, with real batches.
//
// Each record has a unique timestamp, under which the history remembers it for
// the checker, also after the log has lost it. All records are replicated at
// once, so the end of the log is its high watermark.
#ifndef BARNABAS_TESTS_SIM_MIRROR_SOURCE_LOG_H_
#define BARNABAS_TESTS_SIM_MIRROR_SOURCE_LOG_H_

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "storage/record/batch_header.h"
#include "tests/sim/mirror_scheduler.h"
#include "tools/mirror/source.h"

namespace barnabas::sim {

class MirrorSourceLog;

struct SourceRecord {
  enum class State { kOpen, kCommitted, kAborted };

  const MirrorSourceLog* log = nullptr;
  // The record before it when it was written. A truncation begins a branch.
  SourceRecord* previous = nullptr;
  int64_t timestamp = 0;
  int64_t offset = 0;
  int64_t producer = -1;
  std::string key = {};
  std::optional<std::string> value = std::nullopt;
  State state = State::kCommitted;
  bool compacted = false;
  absl::Duration produced_at = {};
  // It is true if a restore has removed the record, and no trim had done so.
  bool lost_in_restore = false;
};
// All records of a run, by timestamp.
using SourceHistory = std::deque<SourceRecord>;

class MirrorSourceLog {
 public:
  static constexpr absl::Duration kTombstoneRetention = absl::Seconds(20);

  // A time, and the size of the history at that time.
  struct Moment {
    absl::Duration at;
    int64_t records = 0;
  };

  MirrorSourceLog(MirrorScheduler* scheduler, SourceHistory* history,
                  int32_t broker, int64_t start);

  mirror::SourceLeader leader() const { return leader_; }
  absl::Duration created_at() const { return created_at_; }
  int64_t start() const { return start_; }
  // The highest log start that any leader has had.
  int64_t start_max() const { return start_max_; }
  int64_t end() const { return end_; }
  int64_t StableEnd() const;
  const SourceRecord* last() const { return last_; }
  // Whether a truncation has removed a batch that somebody had fetched.
  bool lost_fetched_batch() const { return lost_fetched_batch_; }
  // Whether an election has lowered the log start.
  bool lost_trim() const { return lost_trim_; }
  // When the log start first passed `offset`, which is below start_max().
  Moment TrimOf(int64_t offset) const {
    return trims_.upper_bound(offset)->second;
  }
  int damaged_answers() const { return damaged_answers_; }

  // Appends a batch, in a transaction unless `producer` is -1.
  void Produce(int64_t count, int64_t producer = -1);
  void EndTransaction(int64_t producer, bool commit);
  void Trim(int64_t start);
  // Cleans the stable batches. The last one stays, perhaps without records.
  void Compact();
  // The new leader lacks the newest `lost_batches` batches, unless they were
  // compacted. With `lacks_trim`, it has the previous log start.
  void Elect(int32_t broker, int64_t lost_batches, bool lacks_trim);
  // The backup lacks the newest `lost_batches` batches. If it is `emptied`, it
  // has only the end offset.
  void Restore(int64_t lost_batches, bool emptied);

  // Flips a bit in each of the next answers that have batches.
  void Damage(int64_t answers) { damage_ = answers; }
  // A producer appends during each of the next fetches.
  void RaceWithFetches(int64_t fetches) { races_ = fetches; }

  mirror::EpochEnd EndOfEpoch(int32_t epoch) const;
  // The answer points into `bytes`. It is cut after `bytes_max` bytes, but not
  // within its first batch if `whole_batch` is set.
  mirror::FetchedPartition Fetch(int64_t offset, int64_t bytes_max,
                                 bool whole_batch, std::string* bytes);

 private:
  struct Batch {
    record::BatchHeader header;
    std::string bytes;
  };
  struct Transaction {
    int64_t producer = 0;
    int64_t first = 0;
    int64_t marker = 0;
    bool commit = false;
  };

  void Append(std::string bytes, int64_t producer);
  void Truncate(int64_t batches);
  // Writes the markers again that a truncation has removed.
  void RepeatMarkers();

  MirrorScheduler* const scheduler_;
  SourceHistory* const history_;
  const absl::Duration created_at_;

  // The log. It keeps the batches and epochs below its start.
  mirror::SourceLeader leader_;
  int64_t start_, previous_start_, start_max_, cleaned_end_, end_;
  std::vector<Batch> batches_;
  SourceRecord* last_ = nullptr;
  // The first offset of each epoch, and of each producer's open transaction.
  std::map<int32_t, int64_t> epochs_;
  std::map<int64_t, int64_t> open_;
  std::vector<Transaction> ended_;
  // By each value that `start_max_` has had.
  std::map<int64_t, Moment> trims_;

  // Faults.
  int64_t fetched_end_ = 0;
  bool lost_fetched_batch_ = false;
  bool lost_trim_ = false;
  int64_t damage_ = 0;
  int damaged_answers_ = 0;
  int64_t races_ = 0;
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_MIRROR_SOURCE_LOG_H_
