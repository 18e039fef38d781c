// RemoteTier: the records of a partition that are in the object store.
//
// It holds the newest committed manifest that the broker has loaded, and
// answers from the cache of downloads. No method waits for the store. A read
// or a lookup that needs a download is pending (pending_download.h). The end of
// the download also wakes the partition's readers() at that offset, so streams
// wait for evicted records as they do for new ones.
//
// Thread-safe. Errors: REMOTE_UNAVAILABLE, OVERLOADED and CORRUPT_RECORD, but
// never OFFSET_OUT_OF_RANGE, after which clients would skip records.
#ifndef BARNABAS_BROKER_PARTITION_REMOTE_TIER_H_
#define BARNABAS_BROKER_PARTITION_REMOTE_TIER_H_

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "broker/partition/pending_download.h"
#include "broker/partition/restart_permit.h"
#include "storage/log/partition_log.h"

namespace barnabas::remote {
class RemoteReader;
struct Manifest;
struct ManifestEntry;
}  // namespace barnabas::remote

namespace barnabas::broker {

class Partition;

// What the metadata says about the objects of a partition.
struct RemoteRange {
  // Whether the store has records that are not trimmed. The next four fields
  // are 0 otherwise.
  bool HasRecords() const { return start < end; }
  // Whether `log` has the last of these records, or begins after it.
  bool IsReachedBy(const log::PartitionLog& log) const;

  Offset start{0};
  Offset end{0};
  LeaderEpoch last_epoch{0};
  int64_t size_bytes = 0;
  // After a restore, a log must reach this offset before it leads.
  Offset restored_end{0};
  // The election of this epoch may have lost records that the newest point has.
  // Both epochs are absent otherwise.
  LeaderEpoch loss_epoch = kNoLeaderEpoch;
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
};

// Returns the offset from which `log` may have records that the store lacks.
Offset EndOfUploaded(const log::PartitionLog& log,
                     const remote::Manifest& manifest);

// The result of a read that has not failed.
struct PartitionRead : log::ReadOutcome {
  // It is set if the read is pending. The result has no batches then.
  SharedDownload download = nullptr;
};

class RemoteTier {
 public:
  // Readers get the error of a download for this time, until it is retried.
  static constexpr absl::Duration kErrorLife = absl::Seconds(1);
  static constexpr size_t kRememberedMax = 256;
  static constexpr size_t kBlocksPerReadMax = 8;

  struct Loaded {
    // Both are null until a manifest is loaded.
    std::shared_ptr<const remote::Manifest> manifest = nullptr;
    remote::RemoteReader* reader = nullptr;
    // Why a newer manifest could not be loaded.
    absl::Status error = {};
  };
  using TimeResult = ReadStatusOr<std::optional<log::PartitionLog::TimeMatch>>;

  explicit RemoteTier(Partition* partition) : partition_(partition) {}

  void Set(Loaded loaded);
  std::shared_ptr<const remote::Manifest> manifest() const;

  // Like PartitionLog::Read, for an offset below the committed remote end.
  absl::StatusOr<PartitionRead> Read(Offset from, int64_t bytes_max,
                                     log::ReadCursor* cursor,
                                     absl::FunctionRef<char*(size_t)> allocate);
  // Completes the result of a search in the log, which lacks the offsets
  // `evicted`. Without a timestamp, it finds the largest one.
  TimeResult FindTime(OffsetRange evicted, std::optional<int64_t> timestamp_ms,
                      const std::optional<log::PartitionLog::TimeMatch>& local);
  // Returns the end of the chunk or page that has `offset`, or nullopt if the
  // loaded manifest has none.
  std::optional<Offset> EndOfObject(Offset offset) const;
  // Makes all callers that wait for a download repeat their reads.
  void WakeAll();

  // Whether uploaded records may leave the disks.
  bool evicts() const { return evicts_; }
  void set_evicts(bool evicts) { evicts_ = evicts; }
  RestartPermit& restart_permit() { return restart_permit_; }
  // A replica that has omitted records joins the in-sync replicas only if its
  // log begins here or earlier.
  Offset accepted_start() const { return Offset(accepted_start_.load()); }
  // Returns whether the value has changed.
  bool AcceptStart(Offset start) {
    return accepted_start_.exchange(start.value()) != start.value();
  }
  // Whether a new leader must look for lost records in the backup first. It
  // does so once in each epoch, until its log has newer records.
  bool AwaitsBackup(const RemoteRange& remote,
                    const log::PartitionLog& log) const {
    return log.facts().last_epoch < remote.loss_epoch &&
           backup_epoch_ != remote.leader_epoch.value();
  }
  void NoteBackupUsed(LeaderEpoch epoch) { backup_epoch_ = epoch.value(); }
  // While a point is being written, compaction must not use later records (O6).
  Offset compaction_limit() const { return Offset(compaction_limit_.load()); }
  void LimitCompaction(Offset end = Offset(INT64_MAX)) {
    compaction_limit_ = end.value();
  }

 private:
  struct Slice;
  struct Failure {
    absl::Status error;
    absl::Duration until;
  };
  struct Lookup {
    // The end of the manifest that was searched.
    Offset end;
    TimeResult result;
    absl::Duration until = absl::InfiniteDuration();
  };

  ReadStatusOr<std::shared_ptr<Slice>> ReadBlock(Offset from, int64_t bytes_max,
                                                 int blocks_ahead);
  void OnDownloaded(Offset from, const absl::Status& result);
  TimeResult Search(const Loaded& loaded, OffsetRange evicted,
                    std::optional<int64_t> timestamp_ms);
  ReadStatus AwaitManifest() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  absl::Duration Now() const;

  Partition* const partition_;

  std::atomic<bool> evicts_ = false;
  std::atomic<int64_t> compaction_limit_ = INT64_MAX;
  std::atomic<int64_t> accepted_start_ = 0;
  std::atomic<int32_t> backup_epoch_ = kNoLeaderEpoch.value();
  RestartPermit restart_permit_;

  // It is taken before the lock of the partition's readers.
  mutable absl::Mutex mutex_;
  Loaded loaded_ ABSL_GUARDED_BY(mutex_);
  // The readers at these offsets wait for a manifest.
  std::set<Offset> unlisted_ ABSL_GUARDED_BY(mutex_);
  // The next call of Set ends it. It is null while no read needs a manifest.
  SharedDownload next_manifest_ ABSL_GUARDED_BY(mutex_);
  // The running reads by their offsets. BlockCache limits their number.
  std::map<Offset, SharedDownload> downloads_ ABSL_GUARDED_BY(mutex_);
  std::map<Offset, Failure> failures_ ABSL_GUARDED_BY(mutex_);
  // By log start and timestamp.
  std::map<std::pair<Offset, std::optional<int64_t>>, Lookup> lookups_
      ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PARTITION_REMOTE_TIER_H_
