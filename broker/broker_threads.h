// BrokerThreads: all threads of a broker except those of gRPC, of groups and of
// Kafka's listeners.
//
// These are the loops for metadata, for the controller connection, for streams
// between brokers, for partitions and for readers, and the workers for blocking
// calls. BrokerProcess
// creates and stops them. Tasks posted after Stop are dropped.
#ifndef BARNABAS_BROKER_BROKER_THREADS_H_
#define BARNABAS_BROKER_BROKER_THREADS_H_

#include <functional>
#include <memory>

#include "broker/partition/data_loops.h"
#include "storage/env/clock.h"
#include "storage/env/histogram.h"
#include "storage/env/loop_watch.h"
#include "storage/env/thread_event_loop.h"
#include "storage/env/thread_pool.h"

namespace barnabas::broker {

class BrokerThreads {
 public:
  // `lag` records how long tasks waited. May be null.
  BrokerThreads(const env::Clock* clock, env::Histogram* lag);
  ~BrokerThreads() { Stop(); }

  env::EventLoop* control() { return &control_; }
  // Shared with calls to controllers, which may end later.
  std::shared_ptr<env::EventLoop> membership() { return membership_; }
  // For streams between brokers. Shared with calls that may end later.
  std::shared_ptr<env::EventLoop> following() { return following_; }
  const DataLoops& partitions() const { return partitions_; }
  const DataLoops& reading() const { return reading_; }
  env::WorkerPool* workers() { return &workers_; }
  // One thread for the rounds of the journal.
  env::WorkerPool* journal() { return &journal_; }
  // For compaction, which must not delay syncs.
  env::WorkerPool* cleaner() { return &cleaner_; }
  // One thread that reads logs to check them.
  env::WorkerPool* checker() { return &checker_; }
  // They decompress and compress produced batches.
  env::WorkerPool* validators() { return &validators_; }

  // Run `work` on a loop and wait until it has finished.
  void RunOnMembership(std::function<void()> work);
  void RunOnFollowing(std::function<void()> work);

  void AddLoopsTo(env::LoopWatch* watch);
  void Stop();

 private:
  env::ThreadEventLoop control_;
  const std::shared_ptr<env::ThreadEventLoop> membership_;
  const std::shared_ptr<env::ThreadEventLoop> following_;
  DataLoops partitions_;
  DataLoops reading_;
  env::ThreadPool workers_;
  env::ThreadPool journal_;
  env::ThreadPool cleaner_;
  env::ThreadPool checker_;
  env::ThreadPool validators_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_BROKER_THREADS_H_
