// DeadLetterWriter: copies the dead records of a LedPartition to the
// dead-letter topic.
//
// For up to a batch of records at a time, it waits until their state is stored,
// appends their letters with acks=all, and only then finishes them (Q6). A
// failure in between can write a letter twice. While the topic refuses, the
// records stay dead and the writer tries again. A letter whose content the
// topic refuses is written with its headers only. A record that cannot be read
// now does not delay the letters of other records.
//
// It runs on the loop of the queue.
#ifndef BARNABAS_BROKER_DISPATCH_DEAD_LETTER_WRITER_H_
#define BARNABAS_BROKER_DISPATCH_DEAD_LETTER_WRITER_H_

#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "barnabas/v1/producer.pb.h"
#include "broker/dispatch/unreadable_ranges.h"
#include "broker/queue/queue_types.h"
#include "proto/types/offsets.h"

namespace barnabas::broker {

class LedPartition;

class DeadLetterWriter {
 public:
  explicit DeadLetterWriter(LedPartition* owner) : owner_(owner) {}

  // Begins the next batch if it can. Returns the monotonic time at which it
  // needs another call, which may be infinite.
  absl::Duration Continue();
  void Stop();
  // These records begin anew. A letter on its way must not finish them, because
  // they may die again with the same lease, or without one.
  void Disregard(OffsetRange range);
  // Why the last attempts have failed, or OK.
  const absl::Status& fault() const { return fault_; }

 private:
  // Returns the range for which the letter of `offset` must wait, or null.
  const UnreadableRanges::Range* FindBlocking(Offset offset) const;
  // Returns an error if a letter needs a record whose read fails or hangs.
  absl::Status CheckReadable() const;
  absl::Status Append();
  absl::StatusOr<v1::Record> LetterOf(Offset offset);
  void OnAppended(const absl::Status& status);
  void Fail(const absl::Status& why);
  void SetFault(const absl::Status& why);
  void ClearFault();

  LedPartition* const owner_;

  // The records of the present attempt, with their last leases.
  std::vector<std::pair<Offset, queue::LeaseId>> batch_;
  // After a batch was refused for its content, this is the number of letters
  // that are still to be written one by one.
  size_t singles_ = 0;
  // The record whose content the topic has refused, and why.
  Offset refused_ = kNoOffset;
  std::string refusal_;

  // The appends in a row that have timed out. Each may have left its letters.
  int timeouts_ = 0;
  absl::Status fault_;
  // Whether `fault_` is a result of CheckReadable.
  bool unreadable_ = false;
  absl::Duration failing_since_ = absl::InfiniteDuration();
  absl::Duration retry_at_ = -absl::InfiniteDuration();
  // Whether `cluster health` shows the fault.
  bool reported_ = false;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_DISPATCH_DEAD_LETTER_WRITER_H_
