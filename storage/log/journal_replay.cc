#include "storage/log/journal_replay.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>

#include "absl/strings/str_cat.h"
#include "glog/logging.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/log/checkpoint_file.h"
#include "storage/log/durable_point.h"
#include "storage/log/file_names.h"
#include "storage/log/format.h"
#include "storage/log/journal_reader.h"
#include "storage/log/log_files.h"
#include "storage/log/offset_file.h"
#include "storage/log/shared_syncs.h"

namespace barnabas::log {
namespace {

// Batches of all logs that are collected before they are written.
constexpr int64_t kCollectedBytesMax = 32 * kMiB;
// Each attempt reads the whole journal.
constexpr absl::Duration kReplayRetry = absl::Milliseconds(400);

// The replay of one log. It keeps no file open, because there may be thousands.
class LogRedo {
 public:
  LogRedo(env::FileSystem* files, std::string directory)
      : files_(files), directory_(std::move(directory)) {
    Stop(Begin());
  }

  bool Applies(const JournalEntry& entry,
               const record::BatchHeader& header) const {
    return !ended_ && header.NextOffset() > kept_from_ &&
           EraOf(entry.point_round) == EraOf(round_) &&
           entry.point_round <= round_ + (round_may_be_newer_ ? 1 : 0) &&
           std::pair(entry.segment_base, entry.position) >= durable_;
  }

  void Add(const JournalEntry& entry, const record::BatchHeader& header,
           std::string_view batch) {
    if (!Applies(entry, header)) return;
    const std::pair place(entry.segment_base, entry.position);
    if (place != std::pair(base_, position_ + std::ssize(bytes_))) {
      Write(/*sync=*/entry.segment_base != base_);
      base_ = entry.segment_base;
      position_ = entry.position;
    }
    if (!ended_) bytes_.append(batch);
  }

  // Writes the collected batches.
  void Write(bool sync) { Stop(WriteOrFail(sync)); }

  // `all_synced` says that the file system was synced after the last Write.
  absl::Status Finish(bool all_synced) {
    // The folder may be a link to another file system.
    if (all_synced && files_->CanSyncFileSystem(directory_)) return status_;
    Write(/*sync=*/true);
    if (!status_.ok() || written_bytes_ == 0) return status_;
    return files_->SyncDirectory(directory_);
  }

  // Ends the replay if `status` is an error.
  void Stop(const absl::Status& status) {
    status_.Update(status);
    ended_ |= !status.ok();
  }

  int64_t written_bytes() const { return written_bytes_; }
  bool lost_point() const { return lost_point_; }

 private:
  absl::Status Begin() {
    ended_ = !files_->IsDirectory(directory_);
    if (ended_) return absl::OkStatus();
    ASSIGN_OR_RETURN(
        const std::optional<DurablePoint> point,
        DurablePointFile::Read(files_, directory_, &round_may_be_newer_));
    ended_ = !point.has_value();
    // A new log gets its point before its epochs.
    lost_point_ =
        ended_ && files_->Exists(JoinPath(directory_, kEpochFileName));
    if (ended_) return absl::OkStatus();
    ASSIGN_OR_RETURN(const std::optional<Offset> start,
                     ReadOffsetFile(files_, directory_, kLogStartFileName));
    round_ = point->round;
    durable_ = {point->segment_base, point->position};
    kept_from_ = std::max(point->end, start.value_or(Offset(0)));
    return absl::OkStatus();
  }

  // No power cut leaves a hole below the durable point. The segment is damaged
  // then, and the entries of later segments may have been acknowledged.
  void OnHoleAt(int64_t position) {
    ended_ |= std::pair(base_, position) >= durable_;
  }

  absl::Status WriteOrFail(bool sync) {
    const std::string bytes = std::exchange(bytes_, {});
    if (bytes.empty() && !(sync && unsynced_)) return absl::OkStatus();
    const std::string path = JoinPath(directory_, FileName(base_, kLogSuffix));
    if (position_ > 0 && !files_->Exists(path)) {
      OnHoleAt(0);
      return absl::OkStatus();
    }
    ASSIGN_OR_RETURN(const std::unique_ptr<env::File> file,
                     files_->Open(path, env::OpenMode::kCreate));
    ASSIGN_OR_RETURN(const int64_t size, file->Size());
    if (size < position_) {
      OnHoleAt(size);
    } else if (!ended_ && !bytes.empty()) {
      const std::string_view parts[] = {bytes};
      RETURN_IF_ERROR(file->WriteAt(position_, parts));
      position_ += std::ssize(bytes);
      written_bytes_ += std::ssize(bytes);
      unsynced_ = true;
    }
    if (!(sync || ended_)) {
      return absl::OkStatus();
    }
    unsynced_ = false;
    return file->Sync();
  }

  env::FileSystem* const files_;
  const std::string directory_;

  // The state of the folder.
  bool lost_point_ = false;
  int64_t round_ = 0;
  bool round_may_be_newer_ = false;
  std::pair<Offset, int64_t> durable_;
  Offset kept_from_;

  // Collected batches, and their place.
  Offset base_ = kNoOffset;
  int64_t position_ = 0;
  std::string bytes_;
  bool unsynced_ = false;
  int64_t written_bytes_ = 0;
  bool ended_ = false;
  absl::Status status_;
};

LogRedo& RedoOf(std::map<TopicPartition, LogRedo>& logs, env::FileSystem* files,
                const std::string& directory, const TopicPartition& key) {
  const auto found = logs.find(key);
  if (found != logs.end()) return found->second;
  return logs.try_emplace(key, files, JoinPath(directory, key.ToString()))
      .first->second;
}

// Writes the collected batches of many logs, and makes them durable with one
// sync. Returns false if each log must still sync its own files.
bool TrySyncTogether(std::map<TopicPartition, LogRedo>& logs,
                     env::FileSystem* files, const std::string& directory) {
  if (!ShouldShareSyncs(files, directory, logs.size())) return false;
  for (auto& [key, redo] : logs) redo.Write(/*sync=*/false);
  const absl::Status synced = files->SyncFileSystem(directory);
  // The files are closed, so their own syncs might not report this error. The
  // next attempt writes the batches again.
  for (auto& [key, redo] : logs) redo.Stop(synced);
  return synced.ok();
}

}  // namespace

absl::StatusOr<JournalSummary> SummarizeJournal(env::FileSystem* files,
                                                const std::string& directory) {
  JournalSummary summary;
  std::map<TopicPartition, LogRedo> logs;
  const auto visit = [&](const JournalEntry& entry,
                         const record::BatchHeader& header, std::string_view) {
    if (RedoOf(logs, files, directory, entry.key).Applies(entry, header)) {
      summary.ends[entry.key] = header.NextOffset();
    }
  };
  ASSIGN_OR_RETURN(summary.damage, ReadJournal(files, directory, visit));
  if (summary.damage.empty()) return summary;
  // A running broker may just have written that round.
  ASSIGN_OR_RETURN(const std::string again,
                   ReadJournal(files, directory, [](const auto&...) {}));
  if (again != summary.damage) summary.damage.clear();
  return summary;
}

absl::Status JournalReplay::Run(bool clean) {
  absl::MutexLock lock(&mutex_);
  const absl::StatusOr<std::string> damage = Replay(/*only_pending=*/false);
  if (!damage.ok()) {
    return WithHint(damage.status(),
                    "correct the owner and mode of the file, or check the "
                    "disk; deleting it loses the last records of partitions "
                    "that have no other replica");
  }
  if (damage->empty() || clean) return absl::OkStatus();
  LOG(ERROR) << *damage << ". Logs may lack "
             << "acknowledged records. Other replicas restore them; for a "
             << "partition without one, barnabas cluster health reports a loss";
  unrecorded_ = *damage;
  must_keep_file_ = true;
  return absl::OkStatus();
}

absl::StatusOr<std::string> JournalReplay::Replay(bool only_pending) {
  const std::string path = JoinPath(directory_, kJournalFileName);
  std::map<TopicPartition, LogRedo> logs;
  int64_t collected = 0;
  const auto visit = [&](const JournalEntry& entry,
                         const record::BatchHeader& header,
                         std::string_view batch) {
    mutex_.AssertHeld();
    if (only_pending && !pending_.contains(entry.key)) return;
    RedoOf(logs, files_, directory_, entry.key).Add(entry, header, batch);
    collected += std::ssize(batch);
    if (collected < kCollectedBytesMax) return;
    for (auto& [key, each] : logs) each.Write(/*sync=*/false);
    collected = 0;
  };
  ASSIGN_OR_RETURN(std::string damage, ReadJournal(files_, directory_, visit));
  const bool all_synced = TrySyncTogether(logs, files_, directory_);
  pending_.clear();
  int64_t written = 0;
  for (auto& [key, redo] : logs) {
    const absl::Status finished = redo.Finish(all_synced);
    if (!finished.ok()) pending_[key] = finished;
    written += redo.written_bytes();
    if (redo.lost_point() && damage.empty()) {
      damage = absl::StrCat(path, " cannot be replayed for ", key.ToString(),
                            ", whose durable point is missing");
    }
  }
  LOG_IF(INFO, written > 0) << "Replayed " << written << " bytes of " << path;
  return damage;
}

absl::Status JournalReplay::Complete(const TopicPartition& key) {
  absl::MutexLock lock(&mutex_);
  if (!pending_.contains(key)) return absl::OkStatus();
  if (clock_->Monotonic() >= retry_at_) {
    ASSIGN_OR_RETURN(const std::string damage, Replay(/*only_pending=*/true));
    if (!damage.empty()) unrecorded_ = damage;
    must_keep_file_ |= !damage.empty();
    retry_at_ = clock_->Monotonic() + kReplayRetry;
  }
  const auto found = pending_.find(key);
  return found == pending_.end() ? absl::OkStatus() : found->second;
}

void JournalReplay::Forget(const TopicPartition& key) {
  absl::MutexLock lock(&mutex_);
  pending_.erase(key);
}

absl::Status JournalReplay::CheckFinished() {
  absl::MutexLock lock(&mutex_);
  if (!unrecorded_.empty()) {
    RETURN_IF_ERROR(ReplaceFile(files_, directory_, kJournalDamageFileName,
                                unrecorded_ + "\n"));
    unrecorded_.clear();
  }
  if (pending_.empty()) return KeepDamagedFile();
  return WithContext(pending_.begin()->second,
                     absl::StrCat("the journal is not replayed for ",
                                  pending_.begin()->first.ToString()));
}

absl::Status JournalReplay::KeepDamagedFile() {
  const std::string path = JoinPath(directory_, kJournalFileName);
  if (must_keep_file_ && files_->Exists(path)) {
    const std::string kept = JoinPath(directory_, kDamagedJournalFileName);
    RETURN_IF_ERROR(files_->Rename(path, kept));
    LOG(WARNING) << "The damaged journal is kept as " << kept
                 << "; delete it when no records are missing";
  }
  must_keep_file_ = false;
  return absl::OkStatus();
}

bool JournalReplay::HasDamage() const {
  absl::MutexLock lock(&mutex_);
  return !unrecorded_.empty() ||
         files_->Exists(JoinPath(directory_, kJournalDamageFileName));
}

absl::Status JournalReplay::ClearDamage() {
  absl::MutexLock lock(&mutex_);
  unrecorded_.clear();
  RETURN_IF_ERROR(
      RemoveIfPresent(files_, JoinPath(directory_, kJournalDamageFileName)));
  return files_->SyncDirectory(directory_);
}

}  // namespace barnabas::log
