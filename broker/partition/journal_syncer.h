// JournalSyncer: runs the rounds of the journal for all partitions of a broker.
//
// One round runs at a time, on a worker. What partitions add meanwhile belongs
// to the next one, so rounds grow under load. The end of a round is one task on
// each loop, for all of its partitions. Thread-safe.
#ifndef BARNABAS_BROKER_PARTITION_JOURNAL_SYNCER_H_
#define BARNABAS_BROKER_PARTITION_JOURNAL_SYNCER_H_

#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "broker/partition/replication_metrics.h"
#include "storage/env/event_loop.h"
#include "storage/log/journal.h"

namespace barnabas::broker {

class JournalSyncer {
 public:
  struct Deps {
    log::Journal* journal = nullptr;
    env::WorkerPool* worker = nullptr;
    ReplicationMetrics* metrics = nullptr;
    // Called on the worker after each round.
    std::function<void()> on_round;
  };
  using Done = absl::AnyInvocable<void(const absl::Status&)>;

  explicit JournalSyncer(Deps deps) : deps_(std::move(deps)) {}

  // Calls `done` on `loop` when `round` is durable or has failed. If no round
  // runs, one begins within `patience`.
  void Await(int64_t round, absl::Duration patience, env::EventLoop* loop,
             Done done) ABSL_LOCKS_EXCLUDED(mutex_);

 private:
  struct Waiter {
    int64_t round = 0;
    env::EventLoop* loop = nullptr;
    Done done;
  };

  void Begin(env::EventLoop* loop) ABSL_LOCKS_EXCLUDED(mutex_);
  void RunRounds(const env::Clock& clock) ABSL_LOCKS_EXCLUDED(mutex_);
  static void Notify(std::vector<Waiter> waiters, const absl::Status& result);

  const Deps deps_;

  absl::Mutex mutex_;
  std::vector<Waiter> waiters_ ABSL_GUARDED_BY(mutex_);
  // The highest round that must be synced now.
  int64_t due_round_ ABSL_GUARDED_BY(mutex_) = 0;
  int64_t durable_round_ ABSL_GUARDED_BY(mutex_) = 0;
  bool running_ ABSL_GUARDED_BY(mutex_) = false;
  bool timer_armed_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PARTITION_JOURNAL_SYNCER_H_
