// JournalLink: decides for one log how its batches become durable.
//
// A small batch is added to the journal, and is durable after a round of the
// journal. Any other batch is direct: it and all later ones are durable only
// after the log has synced its own files. A log without a journal has only
// direct batches. Used by the log's writer.
#ifndef BARNABAS_STORAGE_LOG_JOURNAL_LINK_H_
#define BARNABAS_STORAGE_LOG_JOURNAL_LINK_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "absl/status/status.h"
#include "absl/types/span.h"
#include "proto/types/flush_mode.h"
#include "proto/types/offsets.h"
#include "proto/types/topic_partition.h"
#include "proto/types/units.h"
#include "storage/log/journal.h"
#include "storage/log/partition_log.h"

namespace barnabas::log {

class JournalLink {
 public:
  // A log with so many bytes for one sync syncs them itself. That is cheaper
  // than writing them twice.
  static constexpr int64_t kDirectBytesMin = 128 * kKiB;
  // While so many other logs do that for waiting acknowledgements, a log needs
  // more bytes. After a stall, all logs have a backlog. A sync for each would
  // take so long that they would have the same backlog again.
  static constexpr int64_t kManyDirectLogs = 8;
  static constexpr int64_t kDirectBytesAmongManyMin = 512 * kKiB;

  // A point in the history of the log.
  struct Progress {
    Offset end;
    // All bytes, and the number of direct changes, since the log was opened.
    int64_t bytes = 0;
    int64_t direct = 0;
  };

  // A flush that waits for a round of the journal.
  class Flush : public FlushJob {
   public:
    Flush(Journal* journal, int64_t round, const Progress& progress)
        : journal_(journal), round_(round), progress_(progress) {}

    absl::Status Run() override { return journal_->Sync(round_); }
    Offset end() const override { return progress_.end; }
    std::optional<int64_t> journal_round() const override { return round_; }
    const Progress& progress() const { return progress_; }

   private:
    Journal* const journal_;
    const int64_t round_;
    const Progress progress_;
  };

  // `journal` may be null. The log is durable up to `end`.
  JournalLink(Journal* journal, const TopicPartition& key, Offset end)
      : journal_(journal), key_(key), now_{end}, durable_{end} {}

  // Whether the next batch should go to the journal.
  bool Wants(int64_t batch_bytes, FlushMode flush) const;
  // A batch was written to its segment. `entry` is null if it was not wanted.
  void NoteWritten(const record::BatchHeader& header, const JournalEntry* entry,
                   absl::Span<const std::string_view> batch, FlushMode flush);
  // The files were changed in a way that the journal does not record.
  void NoteDirect() { ++now_.direct; }
  // While it is set, all batches are direct.
  void SetSuspended(bool suspended) { suspended_ = suspended; }

  // Whether the journal has all that is not durable.
  bool IsJournaled() const { return now_.direct == synced_direct_; }
  // Requires IsJournaled.
  std::unique_ptr<FlushJob> StartFlush() const {
    return std::make_unique<Flush>(journal_, round_, now_);
  }
  void FinishFlush(const Flush& flush, const absl::Status& result);

  // The log begins to sync its own files, and has done so.
  void NoteSyncStarted();
  void NoteSyncFinished();
  // The log has synced everything, and now ends at `end`.
  void NoteAllSynced(Offset end);

  Offset durable_end() const { return durable_.end; }
  int64_t undurable_bytes() const { return now_.bytes - durable_.bytes; }

 private:
  void NoteDurable(const Progress& progress) {
    if (progress.bytes > durable_.bytes) durable_ = progress;
  }

  Journal* const journal_;
  const TopicPartition key_;

  Progress now_;
  Progress durable_;
  // What the last sync of the log's own files that has begun includes.
  Progress syncing_;
  int64_t synced_direct_ = 0;
  // The bytes that waited for that sync. The next one probably has as many.
  int64_t last_sync_bytes_ = 0;
  // Whether Journal::direct_logs includes this log.
  bool counted_ = false;
  bool suspended_ = false;
  // The round with the newest batch.
  int64_t round_ = 0;
  // The first batch after `syncing_`.
  std::optional<Journal::Pin> next_pin_;
};

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_JOURNAL_LINK_H_
