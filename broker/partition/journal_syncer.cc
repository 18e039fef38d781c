#include "broker/partition/journal_syncer.h"

#include <algorithm>
#include <iterator>

#include "storage/env/disk_pacing.h"
#include "storage/env/task_group.h"

namespace barnabas::broker {
namespace {

// Delay before the next attempt if the worker's queue is full.
constexpr absl::Duration kRoundRetry = absl::Milliseconds(5);
// A round for so many logs shows that the broker is busy. The next one then
// begins after a multiple of its time, which saves syncs and messages. A slow
// disk makes large rounds without a pause.
constexpr size_t kPacedLogsMin = 4;
constexpr int kSyncsPerPeriod = 6;
constexpr absl::Duration kPeriodMax = absl::Milliseconds(2);

}  // namespace

void JournalSyncer::Await(int64_t round, absl::Duration patience,
                          env::EventLoop* loop, Done done) {
  absl::ReleasableMutexLock lock(&mutex_);
  if (round <= durable_round_) {
    lock.Release();
    env::TaskGroup::PostAlways(
        loop, [done = std::move(done)]() mutable { done(absl::OkStatus()); });
    return;
  }
  waiters_.push_back({round, loop, std::move(done)});
  if (patience == absl::ZeroDuration()) {
    due_round_ = std::max(due_round_, round);
    if (running_) return;
    lock.Release();
    // The other partitions of the group join this round.
    return env::TaskGroup::AtEnd(this, [this, loop] { Begin(loop); });
  }
  if (std::exchange(timer_armed_, true)) return;
  lock.Release();
  loop->After(patience, [this, loop] {
    {
      absl::MutexLock timer_lock(&mutex_);
      timer_armed_ = false;
      for (const Waiter& waiter : waiters_) {
        due_round_ = std::max(due_round_, waiter.round);
      }
    }
    Begin(loop);
  });
}

void JournalSyncer::Begin(env::EventLoop* loop) {
  {
    absl::MutexLock lock(&mutex_);
    if (due_round_ == 0 || std::exchange(running_, true)) return;
  }
  env::RunOnWorker(loop, deps_.worker, kRoundRetry,
                   [this, loop] { RunRounds(loop->clock()); });
}

void JournalSyncer::RunRounds(const env::Clock& clock) {
  while (true) {
    int64_t round = 0;
    {
      absl::MutexLock lock(&mutex_);
      round = std::exchange(due_round_, 0);
      running_ = round != 0;
      if (!running_) return;
    }
    const absl::Duration begin = clock.Monotonic();
    const absl::Status result = deps_.journal->Sync(round);
    const absl::Duration sync_time = clock.Monotonic() - begin;
    deps_.metrics->sync_nanoseconds()->Record(
        absl::ToInt64Nanoseconds(sync_time));
    const int64_t durable = deps_.journal->usage().durable_round;
    std::vector<Waiter> ended;
    {
      absl::MutexLock lock(&mutex_);
      durable_round_ = durable;
      if (due_round_ <= durable) due_round_ = 0;
      const int64_t last = result.ok() ? durable : round;
      const auto later = std::stable_partition(
          waiters_.begin(), waiters_.end(),
          [last](const Waiter& waiter) { return waiter.round <= last; });
      ended.assign(std::make_move_iterator(waiters_.begin()),
                   std::make_move_iterator(later));
      waiters_.erase(waiters_.begin(), later);
    }
    const bool busy = ended.size() >= kPacedLogsMin;
    Notify(std::move(ended), result);
    deps_.on_round();
    if (!busy) continue;
    env::PauseWorker(begin + std::min(kSyncsPerPeriod * sync_time, kPeriodMax) -
                     clock.Monotonic());
  }
}

void JournalSyncer::Notify(std::vector<Waiter> waiters,
                           const absl::Status& result) {
  const env::TaskGroup group;
  for (Waiter& waiter : waiters) {
    env::TaskGroup::RunOrPost(
        waiter.loop,
        [done = std::move(waiter.done), result]() mutable { done(result); });
  }
}

}  // namespace barnabas::broker
