// Checkpointer: keeps the journal running and its ring free.
//
// It starts the journal, also after a failure or when its file is gone. In a
// pass, it lets the logs that pin the ring sync their own files, oldest pin
// first, and then trims the ring.
// A pass is due when the ring fills, or when a pin is old. It leaves pauses
// between the logs unless the ring is nearly full, so that the journal's own
// syncs find the disk free.
//
// OnRound is thread-safe. All other work runs on the control loop.
#ifndef BARNABAS_BROKER_PARTITION_CHECKPOINTER_H_
#define BARNABAS_BROKER_PARTITION_CHECKPOINTER_H_

#include <atomic>
#include <deque>
#include <functional>
#include <memory>
#include <utility>

#include "absl/time/time.h"
#include "broker/partition/partition.h"
#include "proto/types/topic_partition.h"
#include "storage/env/event_loop.h"
#include "storage/log/log_directory.h"

namespace barnabas::broker {

class Checkpointer {
 public:
  // This limits the replay after a crash, and how long the loss of the journal
  // can affect a record.
  static constexpr absl::Duration kPinAgeMax = absl::Seconds(30);

  struct Deps {
    log::LogDirectory* directory = nullptr;
    env::EventLoop* control = nullptr;
    env::WorkerPool* workers = nullptr;
    std::function<std::shared_ptr<Partition>(const TopicPartition&)> find;
  };

  explicit Checkpointer(Deps deps) : deps_(std::move(deps)) {}

  // The cluster permits the journal. Later calls do nothing. `started` is kept
  // until the first attempt to start the journal has ended.
  void Enable(std::shared_ptr<void> started);
  // The journal has written a round.
  void OnRound();

 private:
  void ArmTick();
  void TendJournal(std::shared_ptr<void> started);
  // Runs on a worker.
  void StartOrCheckJournal() const;
  void BeginPassIfDue();
  void ContinuePass();
  void EndPass();

  const Deps deps_;

  bool enabled_ = false;
  bool tending_ = false;
  absl::Duration next_tending_;
  // OnRound has asked for a pass. If that frees too little, for example because
  // a log has failed, it stays set until the next tick.
  std::atomic<bool> asked_ = false;
  bool passing_ = false;
  std::deque<TopicPartition> due_;
  int running_ = 0;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PARTITION_CHECKPOINTER_H_
