// AwaitedBatches: the refused batches that their producers will send again.
//
// A producer that a log does not know may begin with any sequence. Its second
// batch could then overtake a first one that was refused for a temporary
// reason, and the first could never be stored (KAFKA-15591). This class refuses
// the later batches meanwhile. A client that only repeats those for kPatience
// has given up the first one, and may continue.
//
// The class also orders the batches of a transactional client that keeps its
// epoch, because that client may reuse the sequences of an aborted transaction.
//
// Each listener has one object. It is thread-safe. Times are monotonic.
#ifndef BARNABAS_BROKER_KAFKA_AWAITED_BATCHES_H_
#define BARNABAS_BROKER_KAFKA_AWAITED_BATCHES_H_

#include <compare>
#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <optional>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"

namespace barnabas::broker {

class AwaitedBatches {
 public:
  static constexpr absl::Duration kPatience = absl::Seconds(5);
  // Refusals can come out of order for this long, because some batches wait for
  // a transaction's coordinator.
  static constexpr absl::Duration kDisorderMax = absl::Seconds(10);
  // Beyond these limits, the oldest refusal is forgotten.
  static constexpr absl::Duration kAgeMax = absl::Minutes(5);
  static constexpr size_t kCountMax = 50'000;

  // One producer in one partition, as the request names them.
  struct Sender {
    int64_t producer = -1;
    int16_t epoch = -1;
    // The broker may not know the topic yet.
    size_t topic_hash = 0;
    int32_t partition = 0;

    auto operator<=>(const Sender&) const = default;
  };
  struct Batch {
    Sender sender = {};
    int32_t sequence = -1;
    int32_t records = 0;
  };

  // `retried` says whether clients send a batch again after this refusal.
  void OnRefused(const Batch& batch, bool retried, absl::Duration now);
  // Returns a temporary error if `batch` would overtake an awaited one.
  absl::Status CheckFirst(const Batch& batch, absl::Duration now);

 private:
  struct Awaited {
    Batch batch;
    // The sequence after the highest refused batch.
    int32_t end = 0;
    absl::Duration refused;
    // When the first of the later batches arrived.
    std::optional<absl::Duration> held_since = std::nullopt;
    std::optional<int32_t> last_held_sequence = std::nullopt;
  };

  void Forget(Sender sender) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void ForgetOld(absl::Duration now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  // No other lock is taken while this one is held.
  absl::Mutex mutex_;
  std::list<Awaited> oldest_first_ ABSL_GUARDED_BY(mutex_);
  std::map<Sender, std::list<Awaited>::iterator> by_sender_
      ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_KAFKA_AWAITED_BATCHES_H_
