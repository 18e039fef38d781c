#include "broker/partition/checkpointer.h"

#include <glog/logging.h>

#include <vector>

namespace barnabas::broker {
namespace {

constexpr absl::Duration kCheckpointTick = absl::Seconds(1);
constexpr absl::Duration kTendingInterval = absl::Seconds(5);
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
  TendJournal(std::move(started));
  ArmTick();
}

void Checkpointer::ArmTick() {
  deps_.control->After(kCheckpointTick, [this] {
    if (!passing_) asked_ = false;
    TendJournal(nullptr);
    BeginPassIfDue();
    ArmTick();
  });
}

void Checkpointer::TendJournal(std::shared_ptr<void> started) {
  const absl::Duration now = deps_.control->clock().Monotonic();
  if (tending_ || (started == nullptr && now < next_tending_)) return;
  tending_ = true;
  next_tending_ = now + kTendingInterval;
  env::RunOnWorker(deps_.control, deps_.workers, kBusyWorkersRetry,
                   [this, started = std::move(started)] {
                     StartOrCheckJournal();
                     deps_.control->PostAlways([this] { tending_ = false; });
                   });
}

void Checkpointer::StartOrCheckJournal() const {
  log::Journal& journal = deps_.directory->journal();
  if (journal.running()) {
    const absl::Status checked = journal.CheckFile();
    // If it has stopped, it has logged why.
    LOG_IF(WARNING, !checked.ok() && journal.running())
        << "The file of the journal was not checked: " << checked.message();
    return;
  }
  const absl::Status status = deps_.directory->StartJournal();
  if (status.ok()) {
    LOG(INFO) << "The journal runs";
  } else {
    LOG_EVERY_N(WARNING, 12)
        << "Each log syncs its own files until the journal can start: "
        << status.message();
  }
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
