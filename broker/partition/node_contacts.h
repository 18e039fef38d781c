// NodeContacts: when this broker last heard from the active controller and from
// each of its followers.
//
// A leader that hears from none of them has probably been replaced. Records
// that only it has would then be lost. Times are monotonic. Thread-safe.
#ifndef BARNABAS_BROKER_PARTITION_NODE_CONTACTS_H_
#define BARNABAS_BROKER_PARTITION_NODE_CONTACTS_H_

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <map>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "proto/types/ids.h"

namespace barnabas::broker {

class NodeContacts {
 public:
  // A broker that was paused first reads old messages. With kLasting, a contact
  // that was interrupted therefore counts only after it has lasted again.
  enum class Evidence { kAnyMessage, kLasting };

  // A broker may have been fenced after two thirds of its session timeout
  // without a message, because its own last heartbeat is older still.
  void SetSessionTimeout(absl::Duration timeout) {
    absl::MutexLock lock(&mutex_);
    gap_max_ = std::max(timeout * 2 / 3, kGapMaxLeast);
  }

  void OnController(absl::Duration time) {
    absl::MutexLock lock(&mutex_);
    controller_.Note(time, gap_max_);
    controller_heard_ns_.store(absl::ToInt64Nanoseconds(time),
                               std::memory_order_relaxed);
    controller_lasted_ns_.store(
        absl::ToInt64Nanoseconds(controller_.LastedUntil()),
        std::memory_order_relaxed);
  }
  void OnFollower(BrokerId follower, absl::Duration time) {
    absl::MutexLock lock(&mutex_);
    followers_[follower].Note(time, gap_max_);
  }

  bool HeardControllerSince(absl::Duration time) const {
    return Load(controller_heard_ns_) >= time;
  }
  // Whether the controller or one of `followers` was heard since `time`.
  bool HeardAnySince(absl::Span<const BrokerId> followers, absl::Duration time,
                     Evidence evidence) const {
    const bool lasting = evidence == Evidence::kLasting;
    if (Load(lasting ? controller_lasted_ns_ : controller_heard_ns_) >= time)
      return true;
    absl::MutexLock lock(&mutex_);
    for (const BrokerId follower : followers) {
      const auto found = followers_.find(follower);
      if (found == followers_.end()) continue;
      const Contact& contact = found->second;
      if ((lasting ? contact.LastedUntil() : contact.last) >= time) return true;
    }
    return false;
  }

 private:
  // Heartbeats arrive every 500 ms, and must not count as interruptions.
  static constexpr absl::Duration kGapMaxLeast = absl::Milliseconds(750);
  static constexpr absl::Duration kSettling = absl::Seconds(1);
  static constexpr absl::Duration kNever = -absl::InfiniteDuration();

  struct Contact {
    void Note(absl::Duration time, absl::Duration gap_max) {
      if (last != kNever && time - last > gap_max) settled = time + kSettling;
      last = std::max(last, time);
    }
    absl::Duration LastedUntil() const {
      return last >= settled ? last : kNever;
    }

    absl::Duration last = kNever;
    absl::Duration settled = kNever;
  };

  static absl::Duration Load(const std::atomic<int64_t>& nanoseconds) {
    return absl::Nanoseconds(nanoseconds.load(std::memory_order_relaxed));
  }

  // Appends and reads use these copies of `controller_` without the mutex.
  // Before the first contact, the broker leads nothing.
  std::atomic<int64_t> controller_heard_ns_{INT64_MAX};
  std::atomic<int64_t> controller_lasted_ns_{INT64_MAX};
  mutable absl::Mutex mutex_;
  // It is set when the broker gets its first replica.
  absl::Duration gap_max_ ABSL_GUARDED_BY(mutex_) = absl::InfiniteDuration();
  Contact controller_ ABSL_GUARDED_BY(mutex_);
  std::map<BrokerId, Contact> followers_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PARTITION_NODE_CONTACTS_H_
