#include "broker/partition/checkpointer.h"

#include <glog/logging.h>

#include <vector>

namespace barnabas::broker {
namespace {

constexpr absl::Duration kCheckpointTick = absl::Seconds(1);
constexpr absl::Duration kJournalStartRetry = absl::Seconds(5);
constexpr absl::Duration kCheckpointPause = absl::Milliseconds(4);
constexpr absl::Duration kBusyWorkersRetry = absl::Milliseconds(20);
// The part of the ring at which a pass begins, and at which it leaves no pauses
// and syncs several logs at once.
constexpr double kFillDue = 0.4;
constexpr double kFillUrgent = 0.6;
constexpr int kUrgentCheckpoints = 3;

}  // namespace

void Checkpointer::Enable(std::shared_ptr<void> started) {
  if (std::exchange(enabled_, true)) return;
  StartJournal(std::move(started));
  ArmTick();
}

void Checkpointer::ArmTick() {
  deps_.control->After(kCheckpointTick, [this] {
    if (!passing_) asked_ = false;
    StartJournal(nullptr);
    BeginPassIfDue();
    ArmTick();
  });
}

void Checkpointer::StartJournal(std::shared_ptr<void> started) {
  const absl::Duration now = deps_.control->clock().Monotonic();
  if (deps_.directory->journal().running() || starting_ ||
      (started == nullptr && now < next_start_)) {
    return;
  }
  starting_ = true;
  next_start_ = now + kJournalStartRetry;
  env::RunOnWorker(
      deps_.control, deps_.workers, kBusyWorkersRetry,
      [this, started = std::move(started)] {
        const absl::Status status = deps_.directory->StartJournal();
        if (status.ok()) {
          LOG(INFO) << "The journal runs";
        } else {
          LOG_EVERY_N(WARNING, 12)
              << "Each log syncs its own files until the journal can start: "
              << status.message();
        }
        deps_.control->PostAlways([this] { starting_ = false; });
      });
}

void Checkpointer::OnRound() {
  if (deps_.directory->journal().usage().fill < kFillDue ||
      asked_.exchange(true)) {
    return;
  }
  deps_.control->PostAlways([this] { BeginPassIfDue(); });
}

void Checkpointer::BeginPassIfDue() {
  if (passing_) return;
  const log::Journal& journal = deps_.directory->journal();
  const log::Journal::Usage usage = journal.usage();
  const bool all = usage.fill >= kFillDue || !usage.running;
  // Pins that are nearly as old go with the oldest, and share one trim.
  if (!all && journal.PinnedFor(kPinAgeMax).empty()) return;
  const std::vector<TopicPartition> pinned =
      journal.PinnedFor(all ? absl::ZeroDuration() : kPinAgeMax / 2);
  due_.assign(pinned.begin(), pinned.end());
  passing_ = true;
  ContinuePass();
}

void Checkpointer::ContinuePass() {
  const bool urgent = deps_.directory->journal().usage().fill >= kFillUrgent;
  while (!due_.empty() && running_ < (urgent ? kUrgentCheckpoints : 1)) {
    const std::shared_ptr<Partition> partition = deps_.find(due_.front());
    due_.pop_front();
    if (partition == nullptr) continue;
    ++running_;
    partition->loop()->PostAlways([this, partition, urgent] {
      partition->Checkpoint([this, urgent] {
        deps_.control->After(urgent ? absl::ZeroDuration() : kCheckpointPause,
                             [this] {
                               --running_;
                               ContinuePass();
                             });
      });
    });
  }
  if (due_.empty() && running_ == 0) EndPass();
}

void Checkpointer::EndPass() {
  env::RunOnWorker(deps_.control, deps_.workers, kBusyWorkersRetry, [this] {
    // After an error the journal has stopped, and has logged why.
    const bool trimmed = deps_.directory->journal().Trim().ok();
    deps_.control->PostAlways([this, trimmed] {
      passing_ = false;
      if (trimmed && deps_.directory->journal().usage().fill < kFillDue) {
        asked_ = false;
      }
    });
  });
}

}  // namespace barnabas::broker
