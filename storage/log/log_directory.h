// LogDirectory: all partition logs in a data directory.
//
// It locks the directory, reads its identity, knows whether the last stop was
// clean, and opens, creates, moves aside and deletes partition logs.
//
//   DIR/identity  DIR/first-start  DIR/lock  DIR/clean-stop
//   DIR/journal  DIR/journal-damage   see journal.h and journal_replay.h
//   DIR/spare-space   released to delete records on a full disk
//   DIR/<topic id>-<partition>/{partition.metadata, *.log, *.index, ...}
//   DIR/set-aside/...  unknown partitions and removed records
//   DIR/deleted/...    being deleted; the next Open completes it
//
// It is thread-safe. Several logs can be opened at once on worker threads, each
// by one caller at a time. A mutex serializes renames.
//
// Errors: DIRECTORY_LOCKED (in use, with the process id), NOT_FORMATTED,
// WRONG_IDENTITY, UNSUPPORTED_FORMAT, DIRECTORY_UNUSABLE, DISK_FULL,
// CORRUPT_LOG for a single log.
//
// The clean-stop marker is written last and removed durably before the first
// write (S10). Unknown data is never deleted at startup (C6).
#ifndef BARNABAS_STORAGE_LOG_LOG_DIRECTORY_H_
#define BARNABAS_STORAGE_LOG_LOG_DIRECTORY_H_

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/types/ids.h"
#include "proto/types/topic_partition.h"
#include "storage/env/clock.h"
#include "storage/env/file.h"
#include "storage/log/batch_copy.h"
#include "storage/log/identity.h"
#include "storage/log/journal.h"
#include "storage/log/log_config.h"
#include "storage/log/partition_log.h"
#include "storage/log/spare_space.h"

namespace barnabas::log {

class GradualRemoval;
class SharedSyncs;

class LogDirectory {
 public:
  struct Options {
    env::FileSystem* files = nullptr;
    const env::Clock* clock = nullptr;
    std::string path;
    NodeId node_id;
    std::string role;
    std::optional<Uuid> cluster_id;
    uint64_t seed = 0;
    // Names of other files of the owner in this directory.
    std::vector<std::string> owner_files = {};
    // By default it depends on the size of the disk.
    std::optional<JournalShape> journal_shape = std::nullopt;
    // The size of the spare space. Simulations with small disks lower it.
    int64_t spare_bytes = SpareSpace::kBytes;
  };

  // If the directory has a journal, it is replayed and started.
  static absl::StatusOr<std::unique_ptr<LogDirectory>> Open(
      const Options& options);

  virtual ~LogDirectory() = default;

  virtual const Identity& identity() const = 0;
  virtual const std::string& path() const = 0;
  // The broker epoch in the clean-stop marker (C3), or nullopt after an unclean
  // stop.
  virtual std::optional<BrokerEpoch> clean_stop_epoch() const = 0;

  // The first start of the cluster to which the data belonged when the
  // directory was opened, or the nil id.
  virtual const Uuid& first_start_id() const = 0;
  // Stores that id durably.
  virtual absl::Status StoreFirstStartId(const Uuid& id) = 0;

  virtual Journal& journal() = 0;
  // Starts the journal unless it runs. The first time, this raises the format
  // of the directory.
  virtual absl::Status StartJournal() = 0;
  // Whether a start has found the journal damaged or missing, until this is
  // cleared. Any log may then lack durable batches.
  virtual bool HasJournalDamage() const = 0;
  virtual absl::Status ClearJournalDamage() = 0;

  // Partitions that have a directory here.
  virtual std::vector<TopicPartition> Present() const = 0;

  // Other names in the directory, which are not touched.
  virtual std::vector<std::string> Unknown() const = 0;

  // Opens or creates the log of `partition`. Blocks until it is recovered.
  // `topic_name` is only written to partition.metadata.
  virtual absl::StatusOr<std::unique_ptr<PartitionLog>> OpenLog(
      const TopicPartition& partition, const std::string& topic_name,
      const LogConfig& config) = 0;

  // The file system of the logs. Tasks that open or close many logs run faster
  // in its RunTogether.
  virtual SharedSyncs& shared_syncs() = 0;

  // Moves the directory of a partition aside (C6). Returns the new path.
  virtual absl::StatusOr<std::string> SetAside(
      const TopicPartition& partition) = 0;
  // Moves it aside as an entry that LimitSetAside may delete (set_aside.h).
  virtual absl::StatusOr<std::string> Retire(const TopicPartition& partition,
                                             std::string_view cause) = 0;
  // Makes such an entry from the batches of `log` from `from` on.
  virtual absl::StatusOr<std::string> KeepBatches(
      const TopicPartition& partition, const PartitionLog& log, Offset from,
      std::string_view cause) = 0;
  // Continues `log` from the first entry of the partition that can do so
  // (ContinueFrom). Returns the appended bytes.
  virtual absl::StatusOr<int64_t> ContinueFromSetAside(
      const TopicPartition& partition, PartitionLog* log) = 0;
  // Returns batches from one entry of the partition (ReadEntry), or none. The
  // entries that have some take turns by `attempt`.
  virtual absl::StatusOr<BatchCopy> ReadSetAside(
      const TopicPartition& partition, OffsetRange range, size_t attempt) = 0;
  virtual absl::StatusOr<int64_t> LimitSetAside(
      int64_t bytes_max, const std::set<TopicPartition>& needed) = 0;
  // Returns the open log of a partition, or null.
  using FindLog = std::function<std::shared_ptr<const PartitionLog>(
      const TopicPartition& partition)>;
  // Calls RemoveCopiedSegments for each retired log whose successor is found.
  virtual absl::Status ShortenSetAside(const FindLog& find) = 0;

  // Calls RepairableEnd (lost_bytes.h) for a log that is too damaged to open.
  virtual absl::StatusOr<std::pair<LeaderEpoch, Offset>> RepairableEndOf(
      const TopicPartition& partition) = 0;

  // Removes a partition after a committed record has deleted it. Its log must
  // be closed. The directory is renamed first, so a crash leaves all or
  // nothing.
  virtual absl::Status Delete(const TopicPartition& partition) = 0;
  // The same, but the steps of removal() free the space.
  virtual absl::Status DeleteGradually(const TopicPartition& partition) = 0;
  virtual GradualRemoval& removal() = 0;

  virtual absl::StatusOr<env::FileSystem::Space> Space() const = 0;
  // Creates the spare space (spare_space.h) if the disk has `free_bytes` free.
  // Call it periodically, so that logs can be trimmed on a full disk.
  virtual void KeepSpareSpace(int64_t free_bytes) = 0;

  // Writes the clean-stop marker. Call it last, after all logs are closed.
  virtual absl::Status MarkCleanStop(BrokerEpoch epoch) = 0;
};

// Whether the logs of a data directory may be incomplete without its journal.
absl::StatusOr<bool> NeedsJournal(env::FileSystem* files,
                                  const std::string& directory);

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_LOG_DIRECTORY_H_
