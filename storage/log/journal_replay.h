// JournalReplay: writes the batches of the journal into their segments again.
//
// It runs before any log is opened, and restores the bytes that a power cut
// has taken from the page cache. Recovery then checks them like all data above
// the durable point. Running it twice has the same result as running it once.
//
// An entry is left out if its folder is gone, if the log is durable or trimmed
// past it, or if the folder has another era or is an older copy
// (durable_point.h). An entry behind a hole was never acknowledged, and ends
// the replay of its log. If the hole is below the durable point, the replay
// continues with the next segment.
//
// A log that cannot be written stays pending, and the journal must be kept
// until it is replayed or removed. A damaged or missing journal leaves the file
// "journal-damage", which stays until the broker has compared its logs with
// those of other replicas. The damaged file is kept as "journal.damaged". All
// methods are thread-safe.
#ifndef BARNABAS_STORAGE_LOG_JOURNAL_REPLAY_H_
#define BARNABAS_STORAGE_LOG_JOURNAL_REPLAY_H_

#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "proto/types/offsets.h"
#include "proto/types/topic_partition.h"
#include "storage/env/clock.h"
#include "storage/env/file.h"

namespace barnabas::log {

inline constexpr std::string_view kJournalDamageFileName = "journal-damage";
inline constexpr std::string_view kDamagedJournalFileName = "journal.damaged";

struct JournalSummary {
  // See ReadJournal.
  std::string damage;
  // For each log, the end of the last batch that a replay would write.
  std::map<TopicPartition, Offset> ends;
};

// Changes nothing, and may run beside a broker.
absl::StatusOr<JournalSummary> SummarizeJournal(env::FileSystem* files,
                                                const std::string& directory);

class JournalReplay {
 public:
  JournalReplay(env::FileSystem* files, const env::Clock* clock,
                std::string directory)
      : files_(files), clock_(clock), directory_(std::move(directory)) {}

  // Replays all logs. Fails only if the journal cannot be read. After a `clean`
  // stop, no log depends on the journal, so damage does not count.
  absl::Status Run(bool clean) ABSL_LOCKS_EXCLUDED(mutex_);
  // Tries again if the log is pending. Returns why it still is.
  absl::Status Complete(const TopicPartition& key) ABSL_LOCKS_EXCLUDED(mutex_);
  // The folder of the log was removed.
  void Forget(const TopicPartition& key) ABSL_LOCKS_EXCLUDED(mutex_);
  // Returns why the contents of the journal must still be kept.
  absl::Status CheckFinished() ABSL_LOCKS_EXCLUDED(mutex_);

  bool HasDamage() const ABSL_LOCKS_EXCLUDED(mutex_);
  absl::Status ClearDamage() ABSL_LOCKS_EXCLUDED(mutex_);

 private:
  // Replays all logs, or only the pending ones. Returns the damage.
  absl::StatusOr<std::string> Replay(bool only_pending)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  absl::Status KeepDamagedFile() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  env::FileSystem* const files_;
  const env::Clock* const clock_;
  const std::string directory_;

  mutable absl::Mutex mutex_;
  std::map<TopicPartition, absl::Status> pending_ ABSL_GUARDED_BY(mutex_);
  absl::Duration retry_at_ ABSL_GUARDED_BY(mutex_) = -absl::InfiniteDuration();
  // Damage that is not in the file yet.
  std::string unrecorded_ ABSL_GUARDED_BY(mutex_);
  bool must_keep_file_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_JOURNAL_REPLAY_H_
