#include "broker/cluster/controller_choice.h"

#include <glog/logging.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "proto/types/error.h"

namespace barnabas::broker {

ControllerChoice::ControllerChoice(std::vector<std::string> endpoints)
    : configured_(std::move(endpoints)), endpoints_(configured_) {
  CHECK(!endpoints_.empty()) << "there must be at least one controller";
  current_ = endpoints_.front();
}

void ControllerChoice::SetVoters(const std::vector<std::string>& voters) {
  absl::MutexLock lock(&mutex_);
  endpoints_ = configured_;
  for (const std::string& voter : voters) {
    if (std::count(endpoints_.begin(), endpoints_.end(), voter) == 0) {
      endpoints_.push_back(voter);
    }
  }
}

bool ControllerChoice::IsOnlyVoter(const std::string& endpoint) const {
  absl::MutexLock lock(&mutex_);
  return std::count(endpoints_.begin() + std::ssize(configured_),
                    endpoints_.end(), endpoint) > 0;
}

std::string ControllerChoice::Current() const {
  absl::MutexLock lock(&mutex_);
  return current_;
}

void ControllerChoice::Failed(const std::string& endpoint,
                              const absl::Status& status) {
  absl::MutexLock lock(&mutex_);
  if (endpoint != current_) return;
  const std::optional<LeaderHint> hint = LeaderOf(status);
  if (hint.has_value() && !hint->endpoint.empty() &&
      hint->endpoint != current_) {
    current_ = hint->endpoint;
    return;
  }
  next_ = (next_ + 1) % endpoints_.size();
  // This endpoint may have been selected because of a hint. Do not select it
  // again.
  if (endpoints_[next_] == endpoint) next_ = (next_ + 1) % endpoints_.size();
  current_ = endpoints_[next_];
}

void ControllerChoice::Led(const std::string& endpoint) {
  absl::MutexLock lock(&mutex_);
  current_ = endpoint;
  if (leader_ == endpoint) return;
  leader_ = endpoint;
  ++leaders_seen_;
}

int64_t ControllerChoice::leaders_seen() const {
  absl::MutexLock lock(&mutex_);
  return leaders_seen_;
}

bool ControllerChoice::Replaced(const std::string& endpoint,
                                int64_t seen) const {
  absl::MutexLock lock(&mutex_);
  return leaders_seen_ > seen && leader_ != endpoint;
}

}  // namespace barnabas::broker
