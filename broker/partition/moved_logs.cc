#include "broker/partition/moved_logs.h"

#include <glog/logging.h>

#include <algorithm>
#include <utility>

#include "proto/types/status_macros.h"
#include "storage/log/folder_removal.h"

namespace barnabas::broker {
namespace {

// A pause is so many times as long as its step.
constexpr int kRemovalPauseFactor = 20;
constexpr absl::Duration kRemovalPauseMin = absl::Milliseconds(20);
constexpr absl::Duration kRemovalPauseMax = absl::Milliseconds(250);

}  // namespace

absl::Status MovedLogs::Delete(const TopicPartition& key) {
  RETURN_IF_ERROR(deps_.directory->DeleteGradually(key));
  if (bytes() > 0)
    deps_.control->PostAlways([this] { StepAfter(kRemovalPauseMax); });
  return absl::OkStatus();
}

int64_t MovedLogs::bytes() const { return deps_.directory->removal().bytes(); }

bool MovedLogs::IsSpaceShort() const {
  if (deps_.disk == nullptr) return false;
  const DiskGuard::Facts disk = deps_.disk->facts();
  return disk.free_bytes - disk.reserve_bytes < disk.total_bytes / 20;
}

void MovedLogs::StepAfter(absl::Duration pause) {
  if (bytes() == 0 || std::exchange(stepping_, true)) return;
  deps_.control->After(IsSpaceShort() ? absl::ZeroDuration() : pause, [this] {
    env::RunOnWorker(deps_.control, deps_.workers, kRemovalPauseMin,
                     [this] { Step(); });
  });
}

void MovedLogs::Step() {
  const env::Clock& clock = deps_.control->clock();
  const absl::Duration begin = clock.Monotonic();
  const absl::Status freed = deps_.directory->removal().Step();
  LOG_IF(ERROR, !freed.ok())
      << "The log of a moved replica stays on the disk until the next start: "
      << freed.message();
  deps_.control->PostAlways([this, time = clock.Monotonic() - begin] {
    stepping_ = false;
    StepAfter(std::clamp(kRemovalPauseFactor * time, kRemovalPauseMin,
                         kRemovalPauseMax));
  });
}

}  // namespace barnabas::broker
