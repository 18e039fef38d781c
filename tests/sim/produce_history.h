// ProduceHistory: every record that simulated producers sent, and what they
// were told about it.
//
// Each record carries its number in the history as a header, so that it can be
// recognized in a log.
#ifndef BARNABAS_TESTS_SIM_PRODUCE_HISTORY_H_
#define BARNABAS_TESTS_SIM_PRODUCE_HISTORY_H_

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "barnabas/v1/common.pb.h"
#include "client/producer/delivery.h"
#include "proto/types/error.h"
#include "proto/types/topic_partition.h"

namespace barnabas::sim {

struct SentRecord {
  enum class Outcome {
    // No answer yet.
    kOpen,
    kStored,
    // It was reported as certainly not stored.
    kFailed,
    // It may be stored.
    kUnknown,
  };
  TopicPartition partition;
  int32_t producer = 0;
  v1::Acks acks = v1::ACKS_ALL;
  // Absent in topics that are not compacted.
  std::optional<std::string> key;
  bool tombstone = false;
  Outcome outcome = Outcome::kOpen;
  // -1 if the answer did not contain it.
  int64_t offset = -1;
  // It was acknowledged as stored by an earlier attempt.
  bool duplicate = false;
};

class ProduceHistory {
 public:
  // Returns the number of the record.
  int64_t Add(SentRecord record) {
    records_.push_back(std::move(record));
    return static_cast<int64_t>(records_.size()) - 1;
  }
  void OnAnswer(int64_t number,
                const absl::StatusOr<client::Delivery>& answer) {
    SentRecord& record = records_[static_cast<size_t>(number)];
    if (answer.ok()) {
      record.outcome = SentRecord::Outcome::kStored;
      record.offset = answer->offset;
      record.duplicate = answer->duplicate;
      ++stored_;
    } else {
      record.outcome = CodeOf(answer.status()) == ErrorCode::kRequestTimedOut
                           ? SentRecord::Outcome::kUnknown
                           : SentRecord::Outcome::kFailed;
    }
  }

  const std::vector<SentRecord>& records() const { return records_; }
  int64_t stored() const { return stored_; }

 private:
  std::vector<SentRecord> records_;
  int64_t stored_ = 0;
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_PRODUCE_HISTORY_H_
