// OpenStreams: the streams and waiting calls that must end when the broker
// stops.
//
// GoAwayAll notifies them, also those that are added later, and Wait returns
// when the last one has ended. Thread-safe. GoAway of a stream is called
// without a lock.
#ifndef BARNABAS_BROKER_SERVICE_OPEN_STREAMS_H_
#define BARNABAS_BROKER_SERVICE_OPEN_STREAMS_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "metadata/access/rules.h"
#include "storage/env/metrics.h"

namespace barnabas::broker {

class DrainableStream {
 public:
  virtual ~DrainableStream() = default;
  // The broker stops. Complete the accepted work, then end the stream.
  virtual void GoAway() = 0;
  // Checks the rights again. Called on any thread, like OnExpired.
  virtual void OnRulesChanged() {}
  // The credential of the caller no longer holds, or the caller is blocked.
  // Called once.
  virtual void OnExpired(const absl::Status& /*why*/) { GoAway(); }

  // Call it before the stream is added.
  void SetCaller(const access::Caller& caller);
  // Call it after a renewal.
  void SetValidity(const access::Validity& validity);
  void CheckValidity(const access::Rules& rules, int64_t now_ms);

 private:
  absl::Mutex validity_mutex_;
  access::Identity user_ ABSL_GUARDED_BY(validity_mutex_);
  access::Validity validity_ ABSL_GUARDED_BY(validity_mutex_);
};

class OpenStreams {
 public:
  // `open` is set to their number. May be null.
  explicit OpenStreams(env::Gauge* open) : open_(open) {}

  void Add(const std::shared_ptr<DrainableStream>& stream);
  void Remove(DrainableStream* stream);
  size_t size() const;

  // Returns a number, from 1, that is unique among the streams of this broker.
  uint64_t NewId() { return 1 + ids_.fetch_add(1, std::memory_order_relaxed); }

  void GoAwayAll();
  // Ends the streams whose credentials no longer hold, and tells all if the
  // rules have changed.
  void Review(const access::Rules& rules, int64_t now_ms, bool rules_changed);
  // Waits up to `patience` until none is left. Returns whether none is left.
  bool Wait(absl::Duration patience);

 private:
  std::vector<std::shared_ptr<DrainableStream>> All() const;

  env::Gauge* const open_;
  std::atomic<uint64_t> ids_{0};
  mutable absl::Mutex mutex_;
  bool going_ ABSL_GUARDED_BY(mutex_) = false;
  absl::flat_hash_map<DrainableStream*, std::weak_ptr<DrainableStream>> streams_
      ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_SERVICE_OPEN_STREAMS_H_
