// Checkpointer: keeps the journal running and its ring free.
//
// It starts the journal, also after a failure or when its file is gone. It lets
// logs sync their own files at an even pace, so that a round of the journal
// finds little other work at the disk:
//
// * A busy log gets a checkpoint after Journal::kCheckpointBytes.
// * A pass is due when the ring fills, or when a pin is old. It takes the logs
//   that pin the ring, oldest pin first, and then trims the ring. It advances
//   with the time or with the rounds, whichever is faster.
//
// One checkpoint runs at a time, unless a pass is behind its schedule.
//
// OnRound is thread-safe. All other work runs on the control loop.
#ifndef BARNABAS_BROKER_PARTITION_CHECKPOINTER_H_
#define BARNABAS_BROKER_PARTITION_CHECKPOINTER_H_

#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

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
  struct Pass {
    // The part of `logs` that should have begun. It exceeds 1 when the pass
    // should have ended.
    double DuePart(absl::Duration now, const log::Journal::Usage& usage) const;

    std::vector<TopicPartition> logs;
    // The time and the state of the journal when the pass began.
    absl::Duration began;
    log::Journal::Usage usage_before;
    // The number of logs that have begun, and of those that have not ended.
    size_t begun = 0;
    int running = 0;
    bool trimming = false;
  };

  void ArmTick();
  void WriteOverdueBatches();
  void TendJournal(std::shared_ptr<void> started);
  // Runs on a worker.
  void StartOrCheckJournal() const;
  void BeginPassIfDue();
  // Begins the checkpoints that are due.
  void Continue();
  void ContinuePass(Pass& pass);
  // `running` counts the checkpoint until it has ended.
  void BeginCheckpoint(const TopicPartition& key, int* running);
  void EndPass(Pass& pass);

  const Deps deps_;

  bool enabled_ = false;
  bool tending_ = false;
  bool writing_ = false;
  absl::Duration next_tending_;
  // OnRound has asked for a pass. If that frees too little, for example because
  // a log has failed, it stays set until the next tick.
  std::atomic<bool> asked_ = false;
  std::optional<Pass> pass_;
  bool pause_armed_ = false;
  // OnRound has reported large logs, and Continue has not yet taken the last.
  std::atomic<bool> large_reported_ = false;
  int large_running_ = 0;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PARTITION_CHECKPOINTER_H_
