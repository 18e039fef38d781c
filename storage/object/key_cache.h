// KeyCache: keeps an access key, and renews it before it expires.
//
// It runs on the loop of its source. Requests continue with a valid key while
// the source is slow or fails. The source is read at most once a second.
#ifndef BARNABAS_STORAGE_OBJECT_KEY_CACHE_H_
#define BARNABAS_STORAGE_OBJECT_KEY_CACHE_H_

#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "storage/env/clock.h"
#include "storage/object/key_source.h"

namespace barnabas::object {

class KeyCache {
 public:
  static constexpr absl::Duration kGapMin = absl::Seconds(1);
  // A key without an expiration is read again so often, because its file may
  // have changed.
  static constexpr absl::Duration kRereadAfter = absl::Seconds(10);

  KeyCache(KeySource source, const env::Clock* clock)
      : source_(std::move(source)), clock_(clock) {}

  void Get(KeyFound done);
  // The store has refused the key, so Get waits for the next reading.
  void Distrust() { distrusted_ = true; }

 private:
  bool IsValid() const { return key_.ok() && clock_->Wall() < key_->expires; }
  void OnRead(const absl::StatusOr<AccessKey>& key);

  const KeySource source_;
  const env::Clock* const clock_;

  absl::StatusOr<AccessKey> key_;
  bool distrusted_ = false;
  bool reading_ = false;
  bool failing_ = false;
  // Both are monotonic times.
  absl::Duration read_at_ = -absl::InfiniteDuration();
  absl::Duration renew_at_;
  std::vector<KeyFound> waiting_;
};

}  // namespace barnabas::object

#endif  // BARNABAS_STORAGE_OBJECT_KEY_CACHE_H_
