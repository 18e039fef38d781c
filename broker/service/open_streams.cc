#include "broker/service/open_streams.h"

#include <utility>
#include <vector>

namespace barnabas::broker {

void DrainableStream::SetCaller(const access::Caller& caller) {
  absl::MutexLock lock(&validity_mutex_);
  user_ = {.principal = caller.principal, .alias = caller.alias};
  validity_ = caller.validity;
}

void DrainableStream::SetValidity(const access::Validity& validity) {
  absl::MutexLock lock(&validity_mutex_);
  validity_ = validity;
}

void DrainableStream::CheckValidity(const access::Rules& rules,
                                    int64_t now_ms) {
  absl::ReleasableMutexLock lock(&validity_mutex_);
  absl::Status valid = access::CheckNotBlocked(rules, user_);
  valid.Update(access::CheckValidity(rules, validity_, now_ms));
  if (valid.ok()) return;
  user_ = {};
  validity_ = {};
  lock.Release();
  OnExpired(valid);
}

void OpenStreams::Add(const std::shared_ptr<DrainableStream>& stream) {
  bool going = false;
  {
    absl::MutexLock lock(&mutex_);
    streams_.emplace(stream.get(), stream);
    going = going_;
    if (open_ != nullptr) open_->Set(static_cast<double>(streams_.size()));
  }
  if (going) stream->GoAway();
}

void OpenStreams::Remove(DrainableStream* stream) {
  absl::MutexLock lock(&mutex_);
  streams_.erase(stream);
  if (open_ != nullptr) open_->Set(static_cast<double>(streams_.size()));
}

size_t OpenStreams::size() const {
  absl::MutexLock lock(&mutex_);
  return streams_.size();
}

std::vector<std::shared_ptr<DrainableStream>> OpenStreams::All() const {
  std::vector<std::shared_ptr<DrainableStream>> open;
  absl::MutexLock lock(&mutex_);
  for (const auto& [key, weak] : streams_) {
    std::shared_ptr<DrainableStream> stream = weak.lock();
    if (stream != nullptr) open.push_back(std::move(stream));
  }
  return open;
}

void OpenStreams::GoAwayAll() {
  {
    absl::MutexLock lock(&mutex_);
    going_ = true;
  }
  for (const std::shared_ptr<DrainableStream>& stream : All()) stream->GoAway();
}

void OpenStreams::Review(const access::Rules& rules, int64_t now_ms,
                         bool rules_changed) {
  for (const std::shared_ptr<DrainableStream>& stream : All()) {
    // In this order, a blocked member leaves its group at once.
    if (rules_changed) stream->OnRulesChanged();
    stream->CheckValidity(rules, now_ms);
  }
}

bool OpenStreams::Wait(absl::Duration patience) {
  absl::MutexLock lock(&mutex_);
  const auto empty = [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    return streams_.empty();
  };
  return mutex_.AwaitWithTimeout(absl::Condition(&empty), patience);
}

}  // namespace barnabas::broker
