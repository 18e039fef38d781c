#include "storage/object/key_cache.h"

#include <glog/logging.h>

namespace barnabas::object {

void KeyCache::Get(KeyFound done) {
  const absl::Duration now = clock_->Monotonic();
  const bool usable = IsValid() && !distrusted_;
  if (!reading_ && now >= read_at_ + kGapMin && (!usable || now >= renew_at_)) {
    reading_ = true;
    source_([this](const absl::StatusOr<AccessKey>& key) { OnRead(key); });
  }
  if (usable || !reading_) return done(key_);
  waiting_.push_back(std::move(done));
}

void KeyCache::OnRead(const absl::StatusOr<AccessKey>& key) {
  reading_ = false;
  read_at_ = clock_->Monotonic();
  if (key.ok() || !IsValid() || distrusted_) {
    // A new key counts even if it seems to have expired. This clock may be
    // wrong, and the store decides.
    key_ = key;
  } else if (!failing_) {
    LOG(WARNING) << "The store keeps its earlier key: "
                 << key.status().message();
  }
  failing_ = !key.ok();
  distrusted_ = false;
  renew_at_ = read_at_ + (key.ok() && key->expires != absl::InfiniteFuture()
                              ? (key->expires - clock_->Wall()) / 2
                              : kRereadAfter);
  for (const KeyFound& done : std::exchange(waiting_, {})) done(key_);
}

}  // namespace barnabas::object
