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
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "proto/types/ids.h"

namespace barnabas::broker {

class NodeContacts {
 public:
  void OnController(absl::Duration time) {
    controller_ns_.store(absl::ToInt64Nanoseconds(time),
                         std::memory_order_relaxed);
    absl::MutexLock lock(&mutex_);
    controller_.Note(time);
  }
  void OnFollower(BrokerId follower, absl::Duration time) {
    absl::MutexLock lock(&mutex_);
    followers_[follower].Note(time);
  }

  bool HeardControllerSince(absl::Duration time) const {
    return absl::Nanoseconds(controller_ns_.load(std::memory_order_relaxed)) >=
           time;
  }
  // Whether the controller or one of `followers` was heard since `time`.
  bool HeardAnySince(const std::vector<BrokerId>& followers,
                     absl::Duration time) const {
    if (HeardControllerSince(time)) return true;
    absl::MutexLock lock(&mutex_);
    return std::any_of(
        followers_.begin(), followers_.end(), [&](const auto& each) {
          return each.second.last >= time &&
                 std::count(followers.begin(), followers.end(), each.first) > 0;
        });
  }

  // Like HeardAnySince, but a contact that was interrupted counts only after it
  // has lasted again. A broker that was paused first reads old messages.
  bool IsInTouchSince(BrokerId follower, absl::Duration time) const {
    absl::MutexLock lock(&mutex_);
    const auto found = followers_.find(follower);
    return !controller_.IsKnown() || controller_.HasLastedUntil(time) ||
           (found != followers_.end() && found->second.HasLastedUntil(time));
  }

 private:
  struct Contact {
    static constexpr absl::Duration kGapMax = absl::Seconds(2);
    static constexpr absl::Duration kSettling = absl::Seconds(1);

    void Note(absl::Duration time) {
      if (IsKnown() && time - last > kGapMax) settled = time + kSettling;
      last = std::max(last, time);
    }
    bool IsKnown() const { return last != -absl::InfiniteDuration(); }
    bool HasLastedUntil(absl::Duration time) const {
      return last >= std::max(time, settled);
    }

    absl::Duration last = -absl::InfiniteDuration();
    absl::Duration settled = -absl::InfiniteDuration();
  };

  // Before the first contact, the broker leads nothing.
  std::atomic<int64_t> controller_ns_{INT64_MAX};
  mutable absl::Mutex mutex_;
  Contact controller_ ABSL_GUARDED_BY(mutex_);
  std::map<BrokerId, Contact> followers_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PARTITION_NODE_CONTACTS_H_
