// BackgroundCheck: reads every log of the broker once in an interval.
//
// It finds damage in records that nobody reads, while other replicas still have
// them. It checks one log at a time, in slices, from the disk and not through
// the page cache (batch_verification.h). Once a minute it also checks that the
// files of all segments exist. At the end of a log, it repairs the index of
// aborted transactions.
//
// A log is due one interval after its last complete check began, and a new log
// one interval after its creation. The file "verified" in the partition's
// folder keeps the progress across restarts. It has these lines, and a checksum
// (checkpoint_file.h):
//
//   version=1
//   checked=<wall time in ms at which the last complete check began>
//   began=<the same for the check in progress; 0 if there is none>
//   next=<offset at which that check continues>
//   damaged=<offset of known damage; -1 if there is none>
//
// Known damage is checked again after a restart, so that a replica that could
// not be repaired is reported again. A missing or invalid file only makes the
// log due earlier.
//
// Start and NoteDamage are thread-safe. All work runs on `worker`.
#ifndef BARNABAS_BROKER_PARTITION_BACKGROUND_CHECK_H_
#define BARNABAS_BROKER_PARTITION_BACKGROUND_CHECK_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "broker/partition/partition.h"
#include "proto/types/offsets.h"
#include "proto/types/topic_partition.h"
#include "storage/env/event_loop.h"
#include "storage/env/file.h"
#include "storage/env/metrics.h"
#include "storage/log/partition_log.h"

namespace barnabas::broker {

class BackgroundCheck {
 public:
  // Intervals at which the files of all logs are checked, and at which the
  // progress is saved.
  static constexpr absl::Duration kScanInterval = absl::Minutes(1);
  static constexpr absl::Duration kSaveInterval = absl::Seconds(10);

  struct Settings {
    // No records are read if it is negative.
    int64_t interval_ms = 0;
    int64_t bytes_per_second = 1;
  };
  struct Deps {
    std::function<std::vector<std::shared_ptr<Partition>>()> partitions;
    std::function<Settings()> settings;
    // For timers and the clock.
    env::EventLoop* control = nullptr;
    // Must have exactly one thread.
    env::WorkerPool* worker = nullptr;
    env::FileSystem* files = nullptr;
    std::string data_directory;
    env::Registry* registry = nullptr;
  };

  // The loop and the worker must stop before this object is destroyed.
  explicit BackgroundCheck(Deps deps);

  void Start() { Schedule(absl::ZeroDuration()); }
  // Remembers damage that somebody else has found and reported.
  void NoteDamage(std::shared_ptr<Partition> partition, Offset offset);

 private:
  // A log and the contents of its file "verified".
  struct CheckedLog {
    std::weak_ptr<Partition> partition;
    int64_t checked_ms = 0;
    int64_t began_ms = 0;
    Offset next;
    Offset damaged = kNoOffset;
  };
  // The log that is being read.
  struct Pass {
    TopicPartition key;
    // Records that are appended later belong to the next pass.
    Offset end;
    log::ReadCursor cursor;
    absl::Duration saved_at;
  };

  void Schedule(absl::Duration delay);
  // Does the next piece of work. Returns the time to wait after it.
  absl::Duration Step();
  // Updates `logs_`, and checks the files of all logs if `with_files`.
  void Scan(const Settings& settings, bool with_files);
  // Returns the entry of a partition whose log is open, and loads it if needed.
  CheckedLog& EntryOf(const std::shared_ptr<Partition>& partition,
                      const Settings& settings);
  CheckedLog Load(const TopicPartition& key, const Settings& settings) const;
  void Save(const Partition& partition, const CheckedLog& log) const;
  void RecordDamage(const Partition& partition, Offset offset, CheckedLog* log);
  // Starts reading the log that has been due longest, if any is.
  void BeginPass(const Settings& settings);
  // Returns the number of bytes that it has read.
  int64_t CheckSlice(const Settings& settings);
  std::string FolderOf(const TopicPartition& key) const;
  const env::Clock& clock() const { return deps_.control->clock(); }

  // Constant after construction.
  const Deps deps_;
  env::Counter* const checked_bytes_;
  env::Counter* const checked_logs_;
  env::Counter* const damages_;
  env::Gauge* const overdue_logs_;

  // Accessed on the worker only.
  std::map<TopicPartition, CheckedLog> logs_;
  std::optional<Pass> pass_;
  absl::Duration listed_at_ = -absl::InfiniteDuration();
  absl::Duration files_checked_at_ = -absl::InfiniteDuration();
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PARTITION_BACKGROUND_CHECK_H_
