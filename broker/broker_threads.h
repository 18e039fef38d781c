// BrokerThreads: the loops and workers on which the BrokerCore of a process
// runs.
//
// BrokerProcess creates and stops them. Tasks posted after Stop are dropped.
#ifndef BARNABAS_BROKER_BROKER_THREADS_H_
#define BARNABAS_BROKER_BROKER_THREADS_H_

#include <cstddef>
#include <functional>
#include <memory>

#include "broker/broker_core.h"
#include "broker/partition/data_loops.h"
#include "storage/env/clock.h"
#include "storage/env/histogram.h"
#include "storage/env/loop_watch.h"
#include "storage/env/thread_event_loop.h"
#include "storage/env/thread_pool.h"

namespace barnabas::broker {

class BrokerThreads {
 public:
  // One loop for each processor that the process may use, and at most eight.
  static size_t DefaultLoopCount();

  // `loops` is the number of loops for partitions, and also for readers.
  // `lag` records how long tasks waited. May be null.
  BrokerThreads(const env::Clock* clock, size_t loops, env::Histogram* lag);
  ~BrokerThreads() { Stop(); }

  BrokerCore::Threads ForCore();
  env::EventLoop* control() { return &control_; }
  // Shared with calls to controllers, which may end later.
  std::shared_ptr<env::EventLoop> membership() { return membership_; }
  // For streams between brokers. Shared with calls that may end later.
  std::shared_ptr<env::EventLoop> following() { return following_; }
  const DataLoops& partitions() const { return partitions_; }
  // For the coordinator. Shared with calls that may end later.
  std::shared_ptr<env::EventLoop> groups() { return groups_; }
  env::WorkerPool* workers() { return &workers_; }

  // Run `work` on a loop and wait until it has finished.
  void RunOnMembership(std::function<void()> work);
  void RunOnFollowing(std::function<void()> work);

  void AddLoopsTo(env::LoopWatch* watch);
  // Stops the two threads of the coordinator, so that it writes no more
  // records.
  void StopGroups();
  void Stop();

 private:
  env::ThreadEventLoop control_;
  const std::shared_ptr<env::ThreadEventLoop> membership_;
  const std::shared_ptr<env::ThreadEventLoop> following_;
  const std::shared_ptr<env::ThreadEventLoop> groups_;
  // It writes the saved metadata.
  env::ThreadEventLoop saving_;
  DataLoops partitions_;
  DataLoops reading_;
  env::ThreadPool workers_;
  // One thread for the rounds of the journal.
  env::ThreadPool journal_;
  // For compaction, which must not delay syncs.
  env::ThreadPool cleaner_;
  // One thread that reads logs to check them.
  env::ThreadPool checker_;
  // They decompress and compress produced batches.
  env::ThreadPool validators_;
  // One thread that writes the table of the coordinator.
  env::ThreadPool offsets_{{.name = "offsets"}};
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_BROKER_THREADS_H_
