// DataLoops: the event loops of partitions.
//
// The key of a partition selects its loop, so its state needs no locks.
// Consecutive partitions of a topic use consecutive loops. The choice depends
// only on the key and the number of loops, so simulations can be repeated. For
// and At are thread-safe. Call Stop once, not on a loop.
#ifndef BARNABAS_BROKER_PARTITION_DATA_LOOPS_H_
#define BARNABAS_BROKER_PARTITION_DATA_LOOPS_H_

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "proto/types/topic_partition.h"
#include "storage/env/clock.h"
#include "storage/env/event_loop.h"
#include "storage/env/histogram.h"
#include "storage/env/thread_event_loop.h"

namespace barnabas::broker {

class DataLoops {
 public:
  // Starts `count` threads, each with a loop, and at least one. `lag` records
  // how long tasks waited, in nanoseconds. May be null.
  DataLoops(const env::Clock* clock, const std::string& name, size_t count,
            env::Histogram* lag);
  // Uses loops that the caller runs and stops, at least one.
  explicit DataLoops(std::vector<env::EventLoop*> loops);

  env::EventLoop* For(const TopicPartition& key) const;
  // Selects loops in turn, for work that belongs to no partition.
  env::EventLoop* At(size_t turn) const;
  size_t size() const { return loops_.size(); }

  // Stops the threads that this object has started.
  void Stop();

 private:
  std::vector<std::unique_ptr<env::ThreadEventLoop>> threads_;
  std::vector<env::EventLoop*> loops_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PARTITION_DATA_LOOPS_H_
