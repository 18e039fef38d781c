#include "broker/partition/checkpointer.h"

#include <glog/logging.h>

#include <algorithm>
#include <vector>

namespace barnabas::broker {
namespace {

constexpr absl::Duration kCheckpointTick = absl::Seconds(1);
constexpr absl::Duration kTendingInterval = absl::Seconds(5);
constexpr absl::Duration kCheckpointPause = absl::Milliseconds(10);
constexpr absl::Duration kBusyWorkersRetry = absl::Milliseconds(20);
// The part of the ring at which a pass begins, and at which it should end.
constexpr double kFillDue = 0.4;
constexpr double kFillAtPassEnd = 0.75;
// The duration of a pass if the ring fills slowly.
constexpr absl::Duration kPassTimePerLog = absl::Milliseconds(50);
constexpr absl::Duration kPassTimeMax = absl::Seconds(20);
// A pass runs one more checkpoint at a time for each such part that it is late.
constexpr double kLatePartPerCheckpoint = 0.04;
constexpr int kConcurrentCheckpointsMax = 8;

}  // namespace

void Checkpointer::Enable(std::shared_ptr<void> started) {
  if (std::exchange(enabled_, true)) return;
  TendJournal(std::move(started));
  ArmTick();
}

void Checkpointer::ArmTick() {
  deps_.control->After(kCheckpointTick, [this] {
    if (!pass_.has_value()) asked_ = false;
    TendJournal(nullptr);
    WriteOverdueBatches();
    BeginPassIfDue();
    ArmTick();
  });
}

void Checkpointer::WriteOverdueBatches() {
  log::WriteBuffers* const buffers = &deps_.directory->journal().buffers();
  if (buffers->held_bytes() == 0 || std::exchange(writing_, true)) return;
  env::RunOnWorker(deps_.control, deps_.workers, kBusyWorkersRetry,
                   [this, buffers] {
                     buffers->WriteOverdue();
                     deps_.control->PostAlways([this] { writing_ = false; });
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
  const log::Journal::Usage usage = deps_.directory->journal().usage();
  if (usage.has_large_logs && !large_reported_.exchange(true)) {
    deps_.control->PostAlways([this] { Continue(); });
  }
  if (usage.fill >= kFillDue && !asked_.exchange(true)) {
    deps_.control->PostAlways([this] { BeginPassIfDue(); });
  }
}

void Checkpointer::BeginPassIfDue() {
  if (pass_.has_value()) return;
  const log::Journal& journal = deps_.directory->journal();
  const log::Journal::Usage usage = journal.usage();
  const bool all = usage.fill >= kFillDue || !usage.running;
  // Pins that are nearly as old go with the oldest, and share one trim.
  if (!all && journal.PinnedFor(kPinAgeMax).empty()) return;
  pass_ = Pass{
      .logs = journal.PinnedFor(all ? absl::ZeroDuration() : kPinAgeMax / 2),
      .began = deps_.control->clock().Monotonic(),
      .usage_before = usage};
  Continue();
}

double Checkpointer::Pass::DuePart(absl::Duration now,
                                   const log::Journal::Usage& usage) const {
  const double room = kFillAtPassEnd - usage_before.fill;
  if (!usage.running || room <= 0 || logs.empty()) return 2;
  return std::max((usage.laps - usage_before.laps) / room,
                  absl::FDivDuration(
                      now - began, std::min(kPassTimePerLog * std::ssize(logs),
                                            kPassTimeMax)));
}

void Checkpointer::Continue() {
  if (pass_.has_value() && !pass_->trimming) ContinuePass(*pass_);
  if (pass_.has_value() && pass_->running > 0) return;
  while (large_running_ == 0) {
    const std::optional<TopicPartition> key =
        deps_.directory->journal().TakeLargeLog();
    large_reported_ = key.has_value();
    if (!key.has_value()) return;
    BeginCheckpoint(*key, &large_running_);
  }
}

void Checkpointer::ContinuePass(Pass& pass) {
  const log::Journal& journal = deps_.directory->journal();
  const double due =
      pass.DuePart(deps_.control->clock().Monotonic(), journal.usage());
  while (pass.begun < pass.logs.size()) {
    const double late = due - static_cast<double>(pass.begun) /
                                  static_cast<double>(pass.logs.size());
    const int running = pass.running + large_running_;
    if (running >= kConcurrentCheckpointsMax) return;
    if (late < running * kLatePartPerCheckpoint) {
      if (std::exchange(pause_armed_, true)) return;
      deps_.control->After(kCheckpointPause, [this] {
        pause_armed_ = false;
        Continue();
      });
      return;
    }
    const TopicPartition& key = pass.logs[pass.begun++];
    // The log may have been synced since the pass began. At that time, one
    // round may have been on its way to the disk, and the next one open.
    if (journal.Pins(key, pass.usage_before.durable_round + 2)) {
      BeginCheckpoint(key, &pass.running);
    }
  }
  if (pass.running == 0) EndPass(pass);
}

void Checkpointer::BeginCheckpoint(const TopicPartition& key, int* running) {
  const std::shared_ptr<Partition> partition = deps_.find(key);
  if (partition == nullptr) return;
  ++*running;
  partition->loop()->PostAlways([this, partition, running] {
    partition->Checkpoint([this, running] {
      deps_.control->PostAlways([this, running] {
        --*running;
        Continue();
      });
    });
  });
}

void Checkpointer::EndPass(Pass& pass) {
  pass.trimming = true;
  env::RunOnWorker(
      deps_.control, deps_.workers, kBusyWorkersRetry,
      [this, before = pass.usage_before] {
        // After an error the journal has stopped, and has logged why.
        const bool trimmed = deps_.directory->journal().Trim().ok();
        deps_.control->PostAlways([this, before, trimmed] {
          pass_.reset();
          const log::Journal::Usage usage = deps_.directory->journal().usage();
          const double freed =
              (usage.laps - usage.fill) - (before.laps - before.fill);
          if (trimmed && (usage.fill < kFillDue || freed > kFillDue / 2)) {
            asked_ = false;
          }
        });
      });
}

}  // namespace barnabas::broker
