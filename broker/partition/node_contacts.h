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
  }
  void OnFollower(BrokerId follower, absl::Duration time) {
    absl::MutexLock lock(&mutex_);
    followers_[follower] = std::max(followers_[follower], time);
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
          return each.second >= time &&
                 std::count(followers.begin(), followers.end(), each.first) > 0;
        });
  }

 private:
  // Before the first contact, the broker leads nothing.
  std::atomic<int64_t> controller_ns_{INT64_MAX};
  mutable absl::Mutex mutex_;
  std::map<BrokerId, absl::Duration> followers_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PARTITION_NODE_CONTACTS_H_
