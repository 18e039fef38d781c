#include "storage/log/log_directory.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <set>
#include <string_view>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "absl/synchronization/mutex.h"
#include "glog/logging.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "storage/log/checkpoint_file.h"
#include "storage/log/durable_point.h"
#include "storage/log/file_names.h"
#include "storage/log/folder_removal.h"
#include "storage/log/format.h"
#include "storage/log/journal_replay.h"
#include "storage/log/log_files.h"
#include "storage/log/lost_bytes.h"
#include "storage/log/producer_budget.h"
#include "storage/log/set_aside.h"
#include "storage/log/shared_syncs.h"
#include "storage/log/spare_space.h"

namespace barnabas::log {
namespace {

constexpr std::string_view kIdentityName = "identity";
constexpr std::string_view kLockName = "lock";
constexpr std::string_view kCleanStopName = "clean-stop";
constexpr std::string_view kSetAsideName = "set-aside";
constexpr std::string_view kDeletedName = "deleted";
// Ends the name of a folder until its new log is complete.
constexpr char kCreatingSuffix[] = ".creating.tmp";
constexpr char kPartitionKey[] = "partition: ";
constexpr char kBrokerEpochKey[] = "broker_epoch";
constexpr size_t kNamesTriedMax = 2 * kSetAsideEntriesMax;

bool IsOurs(std::string_view name) {
  return name == kIdentityName || name == kLockName || name == kCleanStopName ||
         name == kSetAsideName || name == kDeletedName ||
         name == kFirstStartFileName || name == SpareSpace::kFileName ||
         name == kJournalFileName || name == kJournalDamageFileName ||
         name == kJournalSaltFileName || name == kDamagedJournalFileName ||
         name.starts_with(kIssuerKeysPrefix) ||
         name.ends_with(kTemporarySuffix);
}

// Returns the epoch in the clean-stop marker, or nullopt if it is missing or
// damaged, in which case logs are checked.
absl::StatusOr<std::optional<BrokerEpoch>> ReadCleanStop(
    env::FileSystem* files, const std::string& directory) {
  const std::string path = JoinPath(directory, kCleanStopName);
  ASSIGN_OR_RETURN(const std::optional<std::string> text,
                   ReadSmallFile(files, path));
  if (!text.has_value()) return std::nullopt;
  const absl::StatusOr<KeyValues> lines = OpenText(*text, path);
  if (!lines.ok()) return std::nullopt;
  const std::string value = ValueOf(*lines, kBrokerEpochKey).value_or("");
  int64_t epoch = 0;
  const auto [end, error] =
      std::from_chars(value.data(), value.data() + value.size(), epoch);
  if (error != std::errc() || end != value.data() + value.size()) {
    return std::nullopt;
  }
  return BrokerEpoch(epoch);
}

// Removes the logs in the folder `deleted`, and then the folder if it is empty.
absl::Status FinishDeletions(env::FileSystem* files,
                             const std::string& deleted) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, files->List(deleted));
  bool has_others = false;
  for (const std::string& name : names) {
    const std::string path = JoinPath(deleted, name);
    if (PartitionOfEntry(name).has_value() && files->IsDirectory(path)) {
      RETURN_IF_ERROR(RemoveTree(files, path));
    } else {
      has_others = true;
    }
  }
  return has_others ? absl::OkStatus() : files->RemoveDirectory(deleted);
}

// The two lines of Kafka, then our own.
std::string PartitionMetadataOf(const TopicPartition& partition,
                                const std::string& topic_name) {
  return absl::StrCat("version: 0\ntopic_id: ", partition.topic.ToString(),
                      "\ntopic_name: ", topic_name, "\n", kPartitionKey,
                      partition.partition.value(), "\n");
}

class DiskLogDirectory final : public LogDirectory {
 public:
  DiskLogDirectory(const Options& options, Identity identity,
                   std::unique_ptr<env::FileLock> lock)
      : options_(options),
        identity_(std::move(identity)),
        lock_(std::move(lock)),
        log_files_({options_.files, options_.clock, options_.path}),
        spare_(options_.files, options_.path, options_.spare_bytes),
        replay_(options_.files, options_.clock, options_.path),
        journal_({options_.files, options_.clock, options_.path, options_.seed,
                  options_.journal_shape}) {}

  // Completes interrupted operations and removes the clean-stop marker.
  absl::Status Start();

  const Identity& identity() const override { return identity_; }
  const std::string& path() const override { return options_.path; }
  std::optional<BrokerEpoch> clean_stop_epoch() const override {
    return clean_stop_epoch_;
  }
  const Uuid& first_start_id() const override { return first_start_id_; }
  absl::Status StoreFirstStartId(const Uuid& id) override {
    return WriteFirstStartId(options_.files, options_.path, id);
  }
  SharedSyncs& shared_syncs() override { return log_files_; }
  Journal& journal() override { return journal_; }
  absl::Status StartJournal() override;
  bool HasJournalDamage() const override { return replay_.HasDamage(); }
  absl::Status ClearJournalDamage() override { return replay_.ClearDamage(); }
  std::vector<TopicPartition> Present() const override;
  std::vector<std::string> Unknown() const override;
  absl::StatusOr<std::unique_ptr<PartitionLog>> OpenLog(
      const TopicPartition& partition, const std::string& topic_name,
      const LogConfig& config) override;
  absl::StatusOr<std::string> SetAside(
      const TopicPartition& partition) override;
  absl::StatusOr<std::string> Retire(const TopicPartition& partition,
                                     std::string_view cause) override;
  absl::StatusOr<std::string> KeepBatches(const TopicPartition& partition,
                                          const PartitionLog& log, Offset from,
                                          std::string_view cause) override;
  absl::StatusOr<int64_t> ContinueFromSetAside(const TopicPartition& partition,
                                               PartitionLog* log) override;
  absl::StatusOr<BatchCopy> ReadSetAside(const TopicPartition& partition,
                                         OffsetRange range,
                                         size_t attempt) override;
  absl::StatusOr<int64_t> LimitSetAside(
      int64_t bytes_max, const std::set<TopicPartition>& needed) override {
    absl::MutexLock lock(&set_aside_mutex_);
    return log::LimitSetAside(options_.files, PathOf(kSetAsideName), bytes_max,
                              needed);
  }
  absl::Status ShortenSetAside(const FindLog& find) override;
  absl::StatusOr<std::pair<LeaderEpoch, Offset>> RepairableEndOf(
      const TopicPartition& partition) override {
    return RepairableEnd(options_.files, PathOf(partition.ToString()));
  }
  absl::Status Delete(const TopicPartition& partition) override {
    ASSIGN_OR_RETURN(const std::string moved, MoveToDeleted(partition));
    return RemoveTree(options_.files, moved);
  }
  absl::Status DeleteGradually(const TopicPartition& partition) override {
    ASSIGN_OR_RETURN(const std::string moved, MoveToDeleted(partition));
    return removal_.Add(moved);
  }
  GradualRemoval& removal() override { return removal_; }
  absl::StatusOr<env::FileSystem::Space> Space() const override {
    return options_.files->SpaceOf(options_.path);
  }
  void KeepSpareSpace(int64_t free_bytes) override { spare_.Keep(free_bytes); }
  absl::Status MarkCleanStop(BrokerEpoch epoch) override;

 private:
  // Returns the paths of the entries that are whole logs of the partition.
  absl::StatusOr<std::vector<std::string>> LogsInSetAside(
      const TopicPartition& partition) const;
  // An entry may have been set aside because it has another partition.
  absl::StatusOr<bool> IsLogOf(const TopicPartition& partition,
                               const std::string& entry) const;
  std::string PathOf(std::string_view name) const {
    return JoinPath(options_.path, name);
  }
  // Creates `folder` if necessary, and returns an unused path in it.
  absl::StatusOr<std::string> UnusedPath(std::string_view folder,
                                         const TopicPartition& partition)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Moves the partition's directory to `folder`, durably. Returns the new path.
  absl::StatusOr<std::string> MoveInto(std::string_view folder,
                                       const TopicPartition& partition);
  absl::StatusOr<std::string> MoveToDeleted(const TopicPartition& partition);
  // Creates the folder with a durable, empty log under another name, and then
  // renames it. This waits for two shared syncs, and recovery of an empty
  // folder for eight.
  absl::Status CreateWholeLog(const TopicPartition& partition,
                              const std::string& topic_name);
  absl::Status PrepareDirectory(const TopicPartition& partition,
                                const std::string& topic_name);
  absl::Status CheckMetadata(const TopicPartition& partition,
                             std::string_view metadata) const;
  // Syncs what an earlier process has left in the page cache.
  absl::Status SyncUnrecoveredLogs();

  // Constant after Start.
  const Options options_;
  const Identity identity_;
  const std::unique_ptr<env::FileLock> lock_;
  std::optional<BrokerEpoch> clean_stop_epoch_;
  Uuid first_start_id_;

  SharedSyncs log_files_;
  SpareSpace spare_;
  GradualRemoval removal_{options_.files};
  const std::shared_ptr<ProducerUse> producer_use_ =
      std::make_shared<ProducerUse>();
  JournalReplay replay_;
  Journal journal_;

  // Held while directories are renamed, but not while logs are created or
  // recovered.
  absl::Mutex mutex_;
  // Shared while entries are added to set-aside, and exclusive while some are
  // deleted. It is taken before `mutex_`.
  absl::Mutex set_aside_mutex_;

  absl::Mutex unrecovered_mutex_;
  // The logs that were not opened since an unclean stop.
  std::set<TopicPartition> unrecovered_ ABSL_GUARDED_BY(unrecovered_mutex_);
};

absl::Status DiskLogDirectory::Start() {
  env::FileSystem* const files = options_.files;
  ASSIGN_OR_RETURN(first_start_id_, ReadFirstStartId(files, options_.path));
  ASSIGN_OR_RETURN(clean_stop_epoch_, ReadCleanStop(files, options_.path));
  if (files->Exists(PathOf(kCleanStopName))) {
    RETURN_IF_ERROR(files->RemoveFile(PathOf(kCleanStopName)));
  }
  // Durably, before anything is written, because a crash from now on is unclean
  // (S10). Also without a marker, because an earlier start may have been killed
  // before this.
  RETURN_IF_ERROR(files->SyncDirectory(options_.path));
  const std::string deleted = PathOf(kDeletedName);
  if (files->IsDirectory(deleted)) {
    RETURN_IF_ERROR(FinishDeletions(files, deleted));
  }
  ASSIGN_OR_RETURN(const std::vector<std::string> names,
                   files->List(options_.path));
  for (const std::string& name : names) {
    if (name.ends_with(kCreatingSuffix) && files->IsDirectory(PathOf(name))) {
      RETURN_IF_ERROR(RemoveTree(files, PathOf(name)));
    }
    const std::optional<TopicPartition> partition = TopicPartition::Parse(name);
    if (partition.has_value() && !clean_stop_epoch_.has_value()) {
      const absl::MutexLock lock(&unrecovered_mutex_);
      unrecovered_.insert(*partition);
    }
  }
  for (const std::string& name : Unknown()) {
    LOG(INFO) << "The data directory " << options_.path << " contains " << name
              << ", which does not belong to a partition and is not changed";
  }
  if (identity_.format_version < kJournalFormatVersion) return absl::OkStatus();
  RETURN_IF_ERROR(replay_.Run(clean_stop_epoch_.has_value()));
  journal_.NoteOldEntries();
  const absl::Status started = StartJournal();
  LOG_IF(WARNING, !started.ok())
      << "Each log syncs its own files until the journal can start: "
      << started.message();
  return absl::OkStatus();
}

absl::Status DiskLogDirectory::StartJournal() {
  RETURN_IF_ERROR(replay_.CheckFinished());
  return journal_.Start([this] {
    if (identity_.format_version == kJournalFormatVersion) {
      return absl::OkStatus();
    }
    return WriteJournalFormat(options_.files, options_.path, identity_);
  });
}

std::vector<TopicPartition> DiskLogDirectory::Present() const {
  std::vector<TopicPartition> present;
  const absl::StatusOr<std::vector<std::string>> names =
      options_.files->List(options_.path);
  if (!names.ok()) return present;
  for (const std::string& name : *names) {
    const std::optional<TopicPartition> partition = TopicPartition::Parse(name);
    if (partition && options_.files->IsDirectory(PathOf(name))) {
      present.push_back(*partition);
    }
  }
  return present;
}

std::vector<std::string> DiskLogDirectory::Unknown() const {
  std::vector<std::string> unknown;
  const absl::StatusOr<std::vector<std::string>> names =
      options_.files->List(options_.path);
  if (!names.ok()) return unknown;
  for (const std::string& name : *names) {
    const auto& theirs = options_.owner_files;
    if (IsOurs(name) || TopicPartition::Parse(name)) continue;
    if (std::find(theirs.begin(), theirs.end(), name) != theirs.end()) continue;
    unknown.push_back(name);
  }
  return unknown;
}

absl::StatusOr<std::unique_ptr<PartitionLog>> DiskLogDirectory::OpenLog(
    const TopicPartition& partition, const std::string& topic_name,
    const LogConfig& config) {
  if (topic_name.find('\n') != std::string::npos) {
    return MakeError(ErrorCode::kInvalidTopicName,
                     "a topic name must not contain a line break");
  }
  const bool creates_whole =
      log_files_.IsInTask() && !log_files_.Exists(PathOf(partition.ToString()));
  RETURN_IF_ERROR(creates_whole ? CreateWholeLog(partition, topic_name)
                                : PrepareDirectory(partition, topic_name));
  const absl::Status replayed = replay_.Complete(partition);
  if (config.opens_damaged && CodeOf(replayed) == ErrorCode::kCorruptLog) {
    // Without the log's checkpoints, the journal's batches cannot be placed.
    replay_.Forget(partition);
  } else {
    RETURN_IF_ERROR(replayed);
  }
  PartitionLog::Options log;
  log.files = &log_files_;
  log.clock = options_.clock;
  log.directory = PathOf(partition.ToString());
  log.config = config;
  log.clean = creates_whole || clean_stop_epoch_.has_value();
  log.seed = options_.seed ^ static_cast<uint64_t>(partition.partition.value());
  log.spare = &spare_;
  log.journal = &journal_;
  log.key = partition;
  log.producer_use = producer_use_;
  ASSIGN_OR_RETURN(auto opened, PartitionLog::Open(log));
  const absl::MutexLock lock(&unrecovered_mutex_);
  unrecovered_.erase(partition);
  return opened;
}

absl::Status DiskLogDirectory::CreateWholeLog(const TopicPartition& partition,
                                              const std::string& topic_name) {
  DurablePoint point;
  point.round = journal_.NewEra() << kRoundBits;
  point.end = point.segment_base = Offset(0);
  const std::string segment = FileName(Offset(0), kLogSuffix);
  // Opening the log adds the indexes.
  const std::pair<std::string_view, std::string> contents[] = {
      {kPartitionMetadataFileName, PartitionMetadataOf(partition, topic_name)},
      {kDurablePointFileName, DurablePointFile::Contents(point)},
      // The first record replaces this file, and freeing a block can be slow.
      {kEpochFileName, ""},
      {segment, ""}};
  const std::string directory = PathOf(partition.ToString());
  const std::string temporary = directory + kCreatingSuffix;
  RETURN_IF_ERROR(log_files_.CreateDirectory(temporary));
  std::vector<std::unique_ptr<env::File>> written;
  for (const auto& [name, bytes] : contents) {
    ASSIGN_OR_RETURN(
        std::unique_ptr<env::File> file,
        log_files_.Open(JoinPath(temporary, name), env::OpenMode::kTruncate));
    RETURN_IF_ERROR(file->WriteAt(0, {std::string_view(bytes)}));
    written.push_back(std::move(file));
  }
  for (const auto& file : written) RETURN_IF_ERROR(file->Sync());
  written.clear();
  RETURN_IF_ERROR(log_files_.SyncDirectory(temporary));
  RETURN_IF_ERROR(log_files_.Rename(temporary, directory));
  absl::Status status = log_files_.SyncDirectory(options_.path);
  // The next attempt would take the name of an existing folder for durable.
  if (!status.ok()) status.Update(log_files_.Rename(directory, temporary));
  return status;
}

absl::Status DiskLogDirectory::PrepareDirectory(const TopicPartition& partition,
                                                const std::string& topic_name) {
  const std::string name = partition.ToString();
  const std::string directory = PathOf(name);
  // Without the lock, because only this partition uses the directory. Thousands
  // of them are created at once, and they share their syncs only if they
  // are concurrent.
  if (!options_.files->IsDirectory(directory)) {
    RETURN_IF_ERROR(log_files_.CreateDirectory(directory));
    absl::Status status = log_files_.SyncDirectory(options_.path);
    // The next attempt must sync the name again.
    if (!status.ok()) status.Update(log_files_.RemoveDirectory(directory));
    RETURN_IF_ERROR(status);
  }
  ASSIGN_OR_RETURN(
      const std::optional<std::string> metadata,
      ReadSmallFile(options_.files,
                    JoinPath(directory, kPartitionMetadataFileName)));
  if (metadata.has_value()) return CheckMetadata(partition, *metadata);
  return ReplaceFile(&log_files_, directory, kPartitionMetadataFileName,
                     PartitionMetadataOf(partition, topic_name));
}

absl::Status DiskLogDirectory::CheckMetadata(const TopicPartition& partition,
                                             std::string_view metadata) const {
  const std::string wanted =
      absl::StrCat("topic_id: ", partition.topic.ToString());
  bool same_topic = false;
  // Earlier programs did not write the number.
  bool same_number = true;
  for (absl::string_view line : absl::StrSplit(AsAbsl(metadata), '\n')) {
    same_topic |= line == wanted;
    if (absl::ConsumePrefix(&line, kPartitionKey))
      same_number = line == partition.partition.ToString();
  }
  if (same_topic && same_number) return absl::OkStatus();
  return MakeError(
      ErrorCode::kCorruptLog,
      absl::StrCat(
          PathOf(partition.ToString()), "/", AsAbsl(kPartitionMetadataFileName),
          " does not name partition ", partition.partition.value(),
          " of topic ", partition.topic.ToString(), "; nothing was changed"),
      "if the folder has the records of this partition, delete this file, "
      "otherwise restore the whole data directory; then restart the node");
}

absl::StatusOr<std::string> DiskLogDirectory::UnusedPath(
    std::string_view folder, const TopicPartition& partition) {
  env::FileSystem* const files = options_.files;
  const std::string name = partition.ToString();
  const std::string parent = PathOf(folder);
  if (!files->IsDirectory(parent)) {
    // Durably, so that the directory of the moved files cannot be lost.
    RETURN_IF_ERROR(files->CreateDirectory(parent));
    RETURN_IF_ERROR(files->SyncDirectory(options_.path));
  }
  for (size_t i = 0; i < kNamesTriedMax; ++i) {
    std::string path =
        JoinPath(parent, i == 0 ? name : absl::StrCat(name, ".", i));
    if (!files->Exists(path)) return path;
  }
  return MakeError(
      ErrorCode::kStorageError,
      absl::StrCat(parent, " contains too many directories of ", name),
      "remove the directories that are not needed");
}

absl::StatusOr<std::string> DiskLogDirectory::MoveInto(
    std::string_view folder, const TopicPartition& partition) {
  env::FileSystem* const files = options_.files;
  const std::string name = partition.ToString();
  absl::MutexLock lock(&mutex_);
  if (!files->IsDirectory(PathOf(name))) {
    return MakeError(
        ErrorCode::kUnknownPartition,
        absl::StrCat(options_.path, " has no directory for ", name));
  }
  ASSIGN_OR_RETURN(std::string target, UnusedPath(folder, partition));
  RETURN_IF_ERROR(files->Rename(PathOf(name), target));
  RETURN_IF_ERROR(files->SyncDirectory(PathOf(folder)));
  RETURN_IF_ERROR(files->SyncDirectory(options_.path));
  replay_.Forget(partition);
  journal_.Forget(partition);
  return target;
}

absl::StatusOr<std::string> DiskLogDirectory::Retire(
    const TopicPartition& partition, std::string_view cause) {
  absl::ReaderMutexLock lock(&set_aside_mutex_);
  std::string path;
  RETURN_IF_ERROR(spare_.Run([&] {
    ASSIGN_OR_RETURN(path, MoveInto(kSetAsideName, partition));
    return absl::OkStatus();
  }));
  const absl::Status noted = spare_.Run([&] {
    return ReplaceFile(options_.files, path, kCauseFileName,
                       absl::StrCat(AsAbsl(cause), "\n"));
  });
  LOG_IF(WARNING, !noted.ok())
      << path << " stays until it is deleted by hand: " << noted.message();
  return path;
}

absl::StatusOr<std::string> DiskLogDirectory::KeepBatches(
    const TopicPartition& partition, const PartitionLog& log, Offset from,
    std::string_view cause) {
  env::FileSystem* const files = options_.files;
  absl::ReaderMutexLock adding(&set_aside_mutex_);
  std::string path;
  {
    absl::MutexLock lock(&mutex_);
    ASSIGN_OR_RETURN(path, UnusedPath(kSetAsideName, partition));
    RETURN_IF_ERROR(files->CreateDirectory(path));
  }
  absl::Status status = ReplaceFile(files, path, kCauseFileName,
                                    absl::StrCat(AsAbsl(cause), "\n"));
  if (status.ok()) status = CopyBatches(log, from, files, path);
  if (status.ok()) status = files->SyncDirectory(PathOf(kSetAsideName));
  if (status.ok()) return path;
  // The caller keeps the batches and gets the first error.
  RemoveTree(files, path).IgnoreError();
  return status;
}

absl::StatusOr<int64_t> DiskLogDirectory::ContinueFromSetAside(
    const TopicPartition& partition, PartitionLog* log) {
  absl::ReaderMutexLock lock(&set_aside_mutex_);
  ASSIGN_OR_RETURN(const std::vector<std::string> entries,
                   LogsInSetAside(partition));
  for (const std::string& entry : entries) {
    ASSIGN_OR_RETURN(const int64_t bytes,
                     ContinueFrom(options_.files, entry, log));
    if (bytes > 0) return bytes;
  }
  return 0;
}

absl::StatusOr<BatchCopy> DiskLogDirectory::ReadSetAside(
    const TopicPartition& partition, OffsetRange range, size_t attempt) {
  absl::ReaderMutexLock lock(&set_aside_mutex_);
  ASSIGN_OR_RETURN(const std::vector<std::string> entries,
                   LogsInSetAside(partition));
  BatchCopy nothing{{range.begin, range.begin}};
  for (size_t i = 0; i < entries.size(); ++i) {
    const std::string& entry = entries[(attempt + i) % entries.size()];
    ASSIGN_OR_RETURN(BatchCopy copy, ReadEntry(options_.files, entry, range));
    if (!copy.batches.empty()) return copy;
    if (!copy.offsets.Empty() &&
        (nothing.offsets.Empty() || copy.offsets.end < nothing.offsets.end)) {
      nothing = std::move(copy);
    }
  }
  return nothing;
}

absl::StatusOr<std::vector<std::string>> DiskLogDirectory::LogsInSetAside(
    const TopicPartition& partition) const {
  std::vector<std::string> entries;
  const std::string folder = PathOf(kSetAsideName);
  if (!options_.files->IsDirectory(folder)) return entries;
  ASSIGN_OR_RETURN(const std::vector<std::string> names,
                   options_.files->List(folder));
  for (const std::string& name : names) {
    // The manual tells operators to protect an entry with this suffix.
    if (PartitionOfEntry(AsStd(absl::StripSuffix(name, ".keep"))) != partition)
      continue;
    const std::string entry = JoinPath(folder, name);
    ASSIGN_OR_RETURN(const bool is_log, IsLogOf(partition, entry));
    if (is_log) entries.push_back(entry);
  }
  return entries;
}

absl::StatusOr<bool> DiskLogDirectory::IsLogOf(const TopicPartition& partition,
                                               const std::string& entry) const {
  ASSIGN_OR_RETURN(const std::optional<std::string> metadata,
                   ReadSmallFile(options_.files,
                                 JoinPath(entry, kPartitionMetadataFileName)));
  return metadata.has_value() && CheckMetadata(partition, *metadata).ok();
}

absl::Status DiskLogDirectory::ShortenSetAside(const FindLog& find) {
  env::FileSystem* const files = options_.files;
  // No log is retired meanwhile, so an entry is never compared with itself.
  absl::MutexLock lock(&set_aside_mutex_);
  const std::string folder = PathOf(kSetAsideName);
  if (!files->IsDirectory(folder)) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::vector<std::string> names, files->List(folder));
  absl::Status status;
  for (const std::string& name : names) {
    const std::string entry = JoinPath(folder, name);
    const std::optional<TopicPartition> partition = PartitionOfEntry(name);
    const auto log = partition.has_value() ? find(*partition) : nullptr;
    if (log == nullptr || !files->Exists(JoinPath(entry, kCauseFileName)))
      continue;
    const absl::StatusOr<bool> is_log = IsLogOf(*partition, entry);
    status.Update(is_log.value_or(false)
                      ? RemoveCopiedSegments(files, entry, *log)
                      : is_log.status());
  }
  return status;
}

absl::StatusOr<std::string> DiskLogDirectory::SetAside(
    const TopicPartition& partition) {
  return MoveInto(kSetAsideName, partition);
}

absl::StatusOr<std::string> DiskLogDirectory::MoveToDeleted(
    const TopicPartition& partition) {
  std::string moved;
  RETURN_IF_ERROR(spare_.Run([&] {
    ASSIGN_OR_RETURN(moved, MoveInto(kDeletedName, partition));
    return absl::OkStatus();
  }));
  return moved;
}

absl::Status DiskLogDirectory::SyncUnrecoveredLogs() {
  env::FileSystem* const files = options_.files;
  const absl::MutexLock lock(&unrecovered_mutex_);
  if (!unrecovered_.empty() && files->CanSyncFileSystem(options_.path))
    return files->SyncFileSystem(options_.path);
  for (const TopicPartition& partition : unrecovered_) {
    const std::string folder = PathOf(partition.ToString());
    if (!files->IsDirectory(folder)) continue;
    ASSIGN_OR_RETURN(const auto names, files->List(folder));
    for (const std::string& name : names) {
      const std::string path = JoinPath(folder, name);
      if (files->IsDirectory(path)) continue;
      ASSIGN_OR_RETURN(const auto file,
                       files->Open(path, env::OpenMode::kReadWrite));
      RETURN_IF_ERROR(file->Sync());
    }
    RETURN_IF_ERROR(files->SyncDirectory(folder));
  }
  return absl::OkStatus();
}

absl::Status DiskLogDirectory::MarkCleanStop(BrokerEpoch epoch) {
  // After a clean stop, no log may depend on the journal.
  RETURN_IF_ERROR(replay_.CheckFinished());
  RETURN_IF_ERROR(SyncUnrecoveredLogs());
  // The next start then reads nothing. The logs are synced in any case.
  const absl::Status trimmed = journal_.Trim();
  LOG_IF(WARNING, !trimmed.ok())
      << "The journal was not trimmed: " << trimmed.message();
  return ReplaceFile(options_.files, options_.path, kCleanStopName,
                     SealText({{kBrokerEpochKey, epoch.ToString()}}));
}

}  // namespace

absl::StatusOr<bool> NeedsJournal(env::FileSystem* files,
                                  const std::string& directory) {
  ASSIGN_OR_RETURN(const Identity identity, ReadIdentity(files, directory));
  ASSIGN_OR_RETURN(const std::optional<BrokerEpoch> clean_stop,
                   ReadCleanStop(files, directory));
  return identity.format_version >= kJournalFormatVersion &&
         !clean_stop.has_value();
}

absl::StatusOr<std::unique_ptr<LogDirectory>> LogDirectory::Open(
    const Options& options) {
  // Check the identity first, because a directory of another owner must not be
  // changed.
  ASSIGN_OR_RETURN(Identity identity,
                   ReadIdentity(options.files, options.path));
  RETURN_IF_ERROR(RequireIdentity(identity, options.node_id, options.role,
                                  options.cluster_id));
  ASSIGN_OR_RETURN(std::unique_ptr<env::FileLock> lock,
                   options.files->Lock(JoinPath(options.path, kLockName)));
  auto directory = std::make_unique<DiskLogDirectory>(
      options, std::move(identity), std::move(lock));
  RETURN_IF_ERROR(directory->Start());
  return directory;
}

}  // namespace barnabas::log
