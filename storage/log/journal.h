// Journal: makes small batches of all logs of a directory durable with one
// sync.
//
// A log writes each batch to its segment, without a sync, and adds a copy here.
// The copies collect in the open round. Sync writes this round to a ring in the
// file "journal" (journal_format.h) and syncs it. After a crash, JournalReplay
// writes the copies to their segments again.
//
// A log pins the ring from its oldest batch that only the journal has on disk.
// When the log is synced, in a checkpoint, it releases the pin. The space
// before the oldest pin is reusable when both headers name that pin. Rounds
// write the headers from time to time, and Trim writes them at once.
//
// The journal is never needed to make progress. While it is not started, is
// full or has failed, Add refuses batches, and logs sync their own files.
//
// All methods are thread-safe. Start, Sync, Trim and CheckFile block, and run
// one at a time. Errors: those of env::FileSystem.
#ifndef BARNABAS_STORAGE_LOG_JOURNAL_H_
#define BARNABAS_STORAGE_LOG_JOURNAL_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <new>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "proto/types/topic_partition.h"
#include "storage/env/clock.h"
#include "storage/env/file.h"
#include "storage/log/buffered_file.h"
#include "storage/log/journal_format.h"

namespace barnabas::log {

class Journal {
 public:
  // A log should get a checkpoint after so many bytes. A larger checkpoint
  // delays the rounds for longer, and smaller ones need more syncs.
  static constexpr int64_t kCheckpointBytes = 768 * kKiB;

  struct Options {
    env::FileSystem* files = nullptr;
    const env::Clock* clock = nullptr;
    std::string directory;
    uint64_t seed = 0;
    // By default it depends on the size of the disk.
    std::optional<JournalShape> shape = std::nullopt;
  };
  // The first batch of a log that is durable only in the journal.
  struct Pin {
    JournalPlace place;
    absl::Duration since;
  };
  struct Usage {
    bool running = false;
    // The part of the ring that cannot be reused, from 0 to 1.
    double fill = 0;
    int64_t used_bytes = 0;
    int64_t durable_round = 0;
    // The bytes of all rounds since the start, divided by those of the ring.
    double laps = 0;
    // Whether TakeLargeLog would return a log.
    bool has_large_logs = false;
  };

  explicit Journal(Options options);

  // The memory in which batches of the journal wait for their segments.
  WriteBuffers& buffers() { return *buffers_; }

  // The file has entries of an earlier run, which the next start replays again.
  void NoteOldEntries() { old_entries_ = true; }
  // Empties the file, or creates it, and calls `announce`. If that succeeds,
  // the journal runs. After a failure, it can start again when no pin is left.
  absl::Status Start(absl::FunctionRef<absl::Status()> announce)
      ABSL_LOCKS_EXCLUDED(io_mutex_, mutex_);
  bool running() const { return running_.load(std::memory_order_relaxed); }

  // Adds a batch to the open round, and returns a pin at this round. The log
  // gets that pin if it has none. Returns nullopt if the journal refuses.
  std::optional<Pin> Add(const JournalEntry& entry,
                         absl::Span<const std::string_view> batch,
                         int64_t batch_bytes) ABSL_LOCKS_EXCLUDED(mutex_);
  // Makes `round` durable, and with it all that was added before this call.
  absl::Status Sync(int64_t round) ABSL_LOCKS_EXCLUDED(io_mutex_, mutex_);

  // The log has synced its batches up to `pin`, or all of them.
  void MovePin(const TopicPartition& key, const std::optional<Pin>& pin)
      ABSL_LOCKS_EXCLUDED(mutex_);
  // Whether the file may have entries that a replay would apply to the log.
  bool MayHaveEntriesOf(const TopicPartition& key) const
      ABSL_LOCKS_EXCLUDED(mutex_);
  bool has_old_entries() const { return old_entries_; }
  // The entries of the log are void: it has a new era, or its folder is gone.
  void Forget(const TopicPartition& key) ABSL_LOCKS_EXCLUDED(mutex_);
  // Returns an era (durable_point.h) that no log has got in this run.
  int64_t NewEra() ABSL_LOCKS_EXCLUDED(mutex_);

  // Notes whether acknowledgements of a log wait for a sync of its own files.
  void SetDirect(const TopicPartition& key, bool direct)
      ABSL_LOCKS_EXCLUDED(mutex_);
  // The number of such logs.
  int64_t direct_logs() const ABSL_LOCKS_EXCLUDED(mutex_);

  Usage usage() const ABSL_LOCKS_EXCLUDED(mutex_);
  // The logs whose pins are at least `age` old, oldest first.
  std::vector<TopicPartition> PinnedFor(absl::Duration age) const
      ABSL_LOCKS_EXCLUDED(mutex_);
  // Whether the log pins `round` or an earlier one.
  bool Pins(const TopicPartition& key, int64_t round) const
      ABSL_LOCKS_EXCLUDED(mutex_);
  // Returns a log that has added kCheckpointBytes since it was last synced or
  // returned. The first amount of each log is a different part of this, so that
  // logs with equal traffic take turns.
  std::optional<TopicPartition> TakeLargeLog() ABSL_LOCKS_EXCLUDED(mutex_);
  // Lets the journal begin at the oldest pin. Does nothing if it begins there.
  absl::Status Trim() ABSL_LOCKS_EXCLUDED(io_mutex_, mutex_);
  // Stops the journal if the next start would not find its file.
  absl::Status CheckFile() ABSL_LOCKS_EXCLUDED(io_mutex_, mutex_);

 private:
  // Provides memory that File::WriteUncachedAt can pass to the disk.
  template <typename T>
  struct BlockAllocator {
    using value_type = T;
    static constexpr std::align_val_t kAlignment{env::kDirectAlignment};

    T* allocate(size_t count) {
      return static_cast<T*>(::operator new(count * sizeof(T), kAlignment));
    }
    void deallocate(T* memory, size_t /*count*/) {
      ::operator delete(memory, kAlignment);
    }
    bool operator==(const BlockAllocator&) const = default;
  };
  using RoundBytes =
      std::basic_string<char, std::char_traits<char>, BlockAllocator<char>>;
  struct LogState {
    std::optional<Pin> pin;
    // The log is in `large_logs_` while this is not positive.
    int64_t bytes_until_large = 0;
  };

  void BeginHeaders(const JournalPlace& first)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(io_mutex_);
  // A sync must follow each call, so that a torn write leaves one header.
  absl::Status WriteNextHeader() ABSL_EXCLUSIVE_LOCKS_REQUIRED(io_mutex_);
  absl::Status OpenFile() ABSL_EXCLUSIVE_LOCKS_REQUIRED(io_mutex_);
  absl::Status WriteHeaders(const JournalPlace& first)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(io_mutex_);
  absl::Status WriteRound(const JournalPlace& place)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(io_mutex_);
  // Stops the journal if `status` is an error. Returns `status`.
  absl::Status StopOn(const absl::Status& status) ABSL_LOCKS_EXCLUDED(mutex_);
  std::optional<JournalPlace> OldestPin() const
      ABSL_SHARED_LOCKS_REQUIRED(mutex_);

  const Options options_;
  const std::shared_ptr<WriteBuffers> buffers_ =
      std::make_shared<WriteBuffers>(options_.clock, options_.shape);
  std::atomic<bool> running_ = false;
  std::atomic<bool> old_entries_ = false;

  // Held while the file is used. Taken before `mutex_`.
  absl::Mutex io_mutex_;
  std::unique_ptr<env::File> file_ ABSL_GUARDED_BY(io_mutex_);
  int64_t file_bytes_ ABSL_GUARDED_BY(io_mutex_) = 0;
  JournalHeader header_ ABSL_GUARDED_BY(io_mutex_);
  // The number of headers in the file that are older than `header_`.
  int outdated_headers_ ABSL_GUARDED_BY(io_mutex_) = 0;
  // The first round from this position on looks for space to trim.
  int64_t next_trim_position_ ABSL_GUARDED_BY(io_mutex_) = 0;
  // The round that is being written.
  RoundBytes sealed_ ABSL_GUARDED_BY(io_mutex_);

  mutable absl::Mutex mutex_;
  JournalShape shape_ ABSL_GUARDED_BY(mutex_);
  // The position at which both headers let the journal begin.
  int64_t first_position_ ABSL_GUARDED_BY(mutex_) = 0;
  JournalPlace open_place_ ABSL_GUARDED_BY(mutex_);
  RoundBytes open_ ABSL_GUARDED_BY(mutex_);
  absl::Duration open_since_ ABSL_GUARDED_BY(mutex_);
  int64_t durable_round_ ABSL_GUARDED_BY(mutex_) = 0;
  absl::Status stopped_ ABSL_GUARDED_BY(mutex_);
  // The logs that have entries in the file.
  absl::flat_hash_map<TopicPartition, LogState> logs_ ABSL_GUARDED_BY(mutex_);
  std::vector<TopicPartition> large_logs_ ABSL_GUARDED_BY(mutex_);
  absl::flat_hash_set<TopicPartition> direct_logs_ ABSL_GUARDED_BY(mutex_);
  uint64_t last_era_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_JOURNAL_H_
