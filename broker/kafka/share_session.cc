#include "broker/kafka/share_session.h"

#include <limits>
#include <utility>

#include "broker/dispatch/queue_dispatcher.h"
#include "metadata/config/effective.h"

namespace barnabas::broker {

kafka::Error ShareSession::Begin(const std::string& queue,
                                 const std::string& member, int32_t epoch) {
  const bool known = id_ != 0 && queue == queue_ && member == member_;
  if (epoch != kOpeningEpoch) {
    if (!known) return kafka::Error::kShareSessionNotFound;
    if (epoch == kClosingEpoch) return kafka::Error::kNone;
    if (epoch != next_epoch_) return kafka::Error::kInvalidShareSessionEpoch;
  } else if (known) {
    partitions_.clear();
  } else {
    Close();
    const absl::StatusOr<queue::SessionId> opened =
        context_->dispatcher->OpenSession();
    if (!opened.ok()) return kafka::Error::kShareSessionLimitReached;
    id_ = *opened;
    queue_ = queue;
    member_ = member;
  }
  next_epoch_ = epoch == std::numeric_limits<int32_t>::max() ? 1 : epoch + 1;
  return kafka::Error::kNone;
}

void ShareSession::Close() {
  if (id_ == 0) return;
  context_->dispatcher->CloseSession(queue_, std::exchange(id_, 0));
  partitions_.clear();
  lease_version_ = LogIndex(-1);
}

int32_t ShareSession::LeaseMs(const image::ClusterImage& image) {
  if (std::exchange(lease_version_, image.version()) != image.version())
    lease_ms_ =
        config::GroupConfigOf(image, queue_).share_record_lock_duration_ms();
  return lease_ms_;
}

int64_t ShareSession::held_bytes() const {
  // A node of the set, as the allocator rounds it.
  constexpr int64_t kPartitionBytes = 64;
  return std::ssize(partitions_) * kPartitionBytes;
}

}  // namespace barnabas::broker
