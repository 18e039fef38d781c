// RoundTable: reads the stored records of one partition of an internal topic,
// and collects the records that the present round adds.
//
// Reads do not see the collected records. After a read has failed, status()
// keeps the error, and the caller must discard all results of the round.
#ifndef BARNABAS_BROKER_TABLE_ROUND_TABLE_H_
#define BARNABAS_BROKER_TABLE_ROUND_TABLE_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"

namespace barnabas::table {

// The time of a round, according to both clocks.
struct Instant {
  absl::Duration monotonic;
  int64_t wall_ms = 0;
};

struct Record {
  std::string key;
  // Absent if the record deletes the key.
  std::optional<std::string> value;
};
// Records that are stored together or not at all.
using Batch = std::vector<Record>;

// The applied records: the last value of each key.
struct StoredRecords {
  // Returns false to end the scan.
  using Visit =
      absl::FunctionRef<bool(std::string_view key, std::string_view value)>;

  std::function<absl::StatusOr<std::optional<std::string>>(
      std::string_view key)>
      get;
  // Visits the keys with `prefix` that are not below `from`, in order.
  std::function<absl::Status(std::string_view prefix, std::string_view from,
                             Visit)>
      scan;
};

class RoundTable {
 public:
  // A batch ends at the first permitted point after this size.
  static constexpr int64_t kBatchBytes = int64_t{8} << 20;

  explicit RoundTable(StoredRecords stored) : stored_(std::move(stored)) {}

  const absl::Status& status() const { return status_; }
  // Returns the value, or keeps the error.
  template <typename Value>
  std::optional<Value> Checked(absl::StatusOr<Value> result) {
    if (result.ok()) return std::make_optional(*std::move(result));
    status_.Update(result.status());
    return std::nullopt;
  }

  std::optional<std::string> Read(std::string_view key) {
    return Checked(stored_.get(key)).value_or(std::nullopt);
  }
  void Scan(std::string_view prefix, std::string_view from,
            StoredRecords::Visit visit) {
    status_.Update(stored_.scan(prefix, from, visit));
  }

  void Add(Record record) {
    if (std::exchange(split_, false) || batches_.empty()) {
      batches_.emplace_back();
      batch_begin_ = bytes_;
    }
    bytes_ += std::ssize(record.key);
    if (record.value.has_value()) bytes_ += std::ssize(*record.value);
    batches_.back().push_back(std::move(record));
  }

  // The records so far are valid without those that follow.
  void PermitSplit() { split_ = bytes_ - batch_begin_ >= kBatchBytes; }

  // The size of the collected records.
  int64_t bytes() const { return bytes_; }
  std::vector<Batch> TakeBatches() {
    bytes_ = 0;
    return std::exchange(batches_, {});
  }

 private:
  const StoredRecords stored_;

  absl::Status status_;
  std::vector<Batch> batches_;
  int64_t bytes_ = 0;
  // The value of `bytes_` when the last batch began.
  int64_t batch_begin_ = 0;
  bool split_ = false;
};

}  // namespace barnabas::table

#endif  // BARNABAS_BROKER_TABLE_ROUND_TABLE_H_
