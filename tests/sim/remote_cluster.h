// RemoteCluster: a random run of the uploads and remote reads of one partition.
//
// It runs storage/remote on three real logs and a faulty store. Replication,
// eviction and the commit by the controller are models. One replica at a time
// may be wrong: it has changed or uncommitted records, a wrong start, clock or
// metadata version. After the faults, the store must have all records.
#ifndef BARNABAS_TESTS_SIM_REMOTE_CLUSTER_H_
#define BARNABAS_TESTS_SIM_REMOTE_CLUSTER_H_

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "storage/remote/remote_reader.h"
#include "storage/remote/uploads.h"
#include "tests/sim/decisions.h"
#include "tests/sim/remote_history.h"
#include "tests/storage/object/sim_store.h"
#include "tests/storage/remote/memory_log.h"
#include "tests/support/sim_event_loop.h"

namespace barnabas::sim {

struct RemoteOutcome : SimReport {
  int64_t commits = 0;
  int64_t terms = 0;
  uint64_t fingerprint = 0;
  // How often each kind of event has occurred.
  std::map<std::string, int64_t> counts;

  void Add(const RemoteOutcome& other);
  std::string Text() const;
  bool IsBusy() const;
};

class RemoteCluster {
 public:
  explicit RemoteCluster(const SimOptions& options);

  // Faults last for a round for each 100 of `events`.
  RemoteOutcome Run(int64_t events);

 private:
  enum class Wrong { kNothing, kRecords, kTail, kStart, kClock, kVersion };
  struct Replica {
    remote::MemoryLog* disk = nullptr;
    remote::ReplicaView view;
  };

  // Gives the replica an empty log that begins at the remote end.
  void Replace(Replica& replica);
  void Follow(Replica& replica);
  void Disturb();
  void Upload();
  void Commit(const remote::Uploads::Outcome& checked, LeaderEpoch epoch);
  void Read(Offset from, int64_t bytes_max);
  void FindTime();
  void Heal();

  // Counts the result of a read. Returns whether it has succeeded.
  bool EndRead(const absl::Status& status);
  void Count(const std::string& event);
  void Check(const std::string& violation);

  Decisions decisions_;
  support::SimScheduler scheduler_;
  support::SimEventLoop loop_{&scheduler_};
  support::SimWorkerPool workers_{
      &scheduler_, {.workers = 4, .task_time_max = absl::Milliseconds(20)}};
  object::SimStore store_{&loop_, scheduler_.Draw()};
  RemoteHistory history_{scheduler_.Draw()};
  const remote::ChunkSizes sizes_;
  const int64_t cache_bytes_;
  support::FakeClock wrong_clock_;
  remote::Uploads uploads_{{&store_, &workers_, scheduler_.clock(), sizes_}};
  remote::Uploads mistimed_uploads_{
      {&store_, &workers_, &wrong_clock_, sizes_}};
  remote::BlockCache cache_{
      {.store = &store_, .bytes_max = cache_bytes_, .downloads_max = 4}};
  remote::RemoteReader reader_{&cache_, &workers_};

  // Replaced logs stay, because running uploads still read them.
  std::vector<std::unique_ptr<remote::MemoryLog>> disks_;
  std::array<Replica, 3> replicas_;
  // It concerns the first replica.
  Wrong wrong_ = Wrong::kNothing;
  int64_t leader_ = 0;
  LeaderEpoch epoch_;
  // What the controller knows. It has no log.
  remote::ReplicaView metadata_;
  // No record from here on was deleted before its upload.
  Offset complete_since_;
  int reads_ = 0;
  bool healed_ = false;
  RemoteOutcome outcome_;
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_REMOTE_CLUSTER_H_
