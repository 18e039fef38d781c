#include "broker/cluster/outdated_controllers.h"

#include <utility>

#include "proto/types/error.h"

namespace barnabas::broker {

bool OutdatedControllers::OnSessionFailed(const absl::Status& failure,
                                          size_t voters) {
  absl::MutexLock lock(&mutex_);
  absl::Status next = status_;
  if (CodeOf(failure) == ErrorCode::kVersionMismatch) {
    next = failure;
    empty_.clear();
  } else if (CodeOf(failure) == ErrorCode::kNotFormatted) {
    if (empty_.size() < voters) empty_.emplace(failure.message());
    // The others are not a majority.
    if (voters > 0 && 2 * empty_.size() >= voters) {
      next = MakeError(
          ErrorCode::kNotFormatted,
          "too many controllers have an empty data directory to elect a "
          "leader, and the brokers still have the metadata",
          "mount the directories again; if they are lost: barnabas quorum "
          "recover");
    }
  }
  return std::exchange(status_, next).message() != next.message();
}

void OutdatedControllers::OnRegistered() {
  absl::MutexLock lock(&mutex_);
  status_ = absl::OkStatus();
  empty_.clear();
}

absl::Status OutdatedControllers::status() const {
  absl::MutexLock lock(&mutex_);
  return status_;
}

}  // namespace barnabas::broker
