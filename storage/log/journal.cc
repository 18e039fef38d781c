#include "storage/log/journal.h"

#include <algorithm>
#include <utility>

#include "glog/logging.h"
#include "proto/types/error.h"
#include "proto/types/split_mix.h"
#include "proto/types/status_macros.h"
#include "storage/log/checkpoint_file.h"
#include "storage/log/durable_point.h"
#include "storage/log/file_names.h"
#include "storage/log/journal_reader.h"

namespace barnabas::log {
namespace {

// A file that grows is extended with so many blocks of zeros. A sync of blocks
// that exist takes half the time, because it writes no metadata.
constexpr int64_t kGrowthBlocks = 64;

uint64_t RunSeed(const Journal::Options& options) {
  return SplitMix64(options.seed) ^
         SplitMix64(static_cast<uint64_t>(options.clock->WallMs()));
}

}  // namespace

Journal::Journal(Options options)
    : options_(std::move(options)),
      stopped_(
          MakeError(ErrorCode::kStorageError, "the journal is not started")),
      last_era_(RunSeed(options_)) {}

absl::Status Journal::Start(absl::FunctionRef<absl::Status()> announce) {
  absl::MutexLock io_lock(&io_mutex_);
  if (running()) return absl::OkStatus();
  JournalPlace first;
  {
    absl::MutexLock lock(&mutex_);
    if (OldestPin().has_value()) return stopped_;
    first.round = open_place_.round + 1;
  }
  RETURN_IF_ERROR(OpenFile());
  header_.salt = SplitMix64(RunSeed(options_) ^ SplitMix64(header_.salt) ^
                            header_.previous_salt);
  RETURN_IF_ERROR(WriteHeaders(first));
  old_entries_ = false;
  if (file_bytes_ > header_.shape.FileBytesMax()) {
    RETURN_IF_ERROR(file_->Truncate(header_.shape.FileBytesMax()));
    file_bytes_ = header_.shape.FileBytesMax();
  }
  // Rounds record this size as synced, and an earlier sync may have failed.
  const std::string_view last_byte[] = {std::string_view("\0", 1)};
  RETURN_IF_ERROR(file_->WriteAt(file_bytes_ - 1, last_byte));
  RETURN_IF_ERROR(file_->Sync());
  RETURN_IF_ERROR(
      WriteJournalSalt(options_.files, options_.directory, header_.salt));
  RETURN_IF_ERROR(announce());
  absl::MutexLock lock(&mutex_);
  shape_ = header_.shape;
  first_position_ = first.position;
  open_place_ = first;
  // Without a pin, the logs have synced all batches of earlier rounds.
  durable_round_ = first.round - 1;
  open_.clear();
  logs_.clear();
  stopped_ = absl::OkStatus();
  running_ = true;
  return absl::OkStatus();
}

absl::Status Journal::OpenFile() {
  env::FileSystem* const files = options_.files;
  ASSIGN_OR_RETURN(const env::FileSystem::Space space,
                   files->SpaceOf(options_.directory));
  const JournalShape shape =
      options_.shape.value_or(JournalShape::ForDisk(space.total_bytes));
  const std::string path = JoinPath(options_.directory, kJournalFileName);
  // A run that was killed may have left the names unsynced.
  RETURN_IF_ERROR(files->SyncDirectory(options_.directory));
  ASSIGN_OR_RETURN(const std::optional<uint64_t> recorded,
                   ReadJournalSalt(files, options_.directory));
  const uint64_t previous_salt = recorded.value_or(0);
  if (!files->Exists(path)) {
    std::string slot =
        JournalHeader{
            .shape = shape, .first = {}, .previous_salt = previous_salt}
            .Encode();
    slot.resize(kJournalSlotDistance);
    RETURN_IF_ERROR(
        ReplaceFile(files, options_.directory, kJournalFileName, slot + slot));
  }
  ASSIGN_OR_RETURN(file_, files->Open(path, env::OpenMode::kReadWrite));
  ASSIGN_OR_RETURN(const int64_t size, file_->Size());
  file_bytes_ = std::max(size, 2 * kJournalSlotDistance);
  ASSIGN_OR_RETURN(const std::optional<JournalHeader> found,
                   ReadJournalHeader(*file_));
  if (found.has_value()) header_ = *found;
  header_.shape = shape;
  header_.previous_salt = previous_salt;
  return absl::OkStatus();
}

// One after the other, so that a torn write leaves one of them.
absl::Status Journal::WriteHeaders(const JournalPlace& first) {
  ++header_.generation;
  header_.first = first;
  const std::string bytes = header_.Encode();
  const std::string_view parts[] = {bytes};
  for (const int64_t at : {int64_t{0}, kJournalSlotDistance}) {
    RETURN_IF_ERROR(file_->WriteAt(at, parts));
    RETURN_IF_ERROR(file_->Sync());
  }
  return absl::OkStatus();
}

std::optional<Journal::Pin> Journal::Add(
    const JournalEntry& entry, absl::Span<const std::string_view> batch,
    int64_t batch_bytes) {
  absl::MutexLock lock(&mutex_);
  if (!stopped_.ok()) return std::nullopt;
  const size_t at = std::max(open_.size(), kRoundHeaderBytes);
  const int64_t padded = shape_.Padded(
      static_cast<int64_t>(at + kJournalEntryBytes) + batch_bytes);
  if (padded > shape_.round_bytes_max ||
      open_place_.position + padded > first_position_ + shape_.ring_bytes) {
    return std::nullopt;
  }
  if (open_.empty()) open_since_ = options_.clock->Monotonic();
  open_.resize(at + kJournalEntryBytes);
  entry.Encode(open_.data() + at);
  for (const std::string_view part : batch) open_.append(part);
  const Pin pin{open_place_, open_since_};
  std::optional<Pin>& first = logs_[entry.key];
  if (!first.has_value()) first = pin;
  return pin;
}

absl::Status Journal::Sync(int64_t round) {
  absl::MutexLock io_lock(&io_mutex_);
  JournalPlace place;
  {
    absl::MutexLock lock(&mutex_);
    if (round <= durable_round_) return absl::OkStatus();
    RETURN_IF_ERROR(stopped_);
    CHECK(!open_.empty()) << "a round that is not durable has batches";
    sealed_.swap(open_);
    open_.clear();
    place = open_place_;
    open_place_ = {shape_.After(place.position, std::ssize(sealed_)),
                   place.round + 1};
  }
  RETURN_IF_ERROR(StopOn(WriteRound(place)));
  absl::MutexLock lock(&mutex_);
  durable_round_ = place.round;
  return absl::OkStatus();
}

absl::Status Journal::WriteRound(const JournalPlace& place) {
  const JournalShape& shape = header_.shape;
  const int64_t size = std::ssize(sealed_);
  RoundHeader{header_.salt, place.round,
              size - static_cast<int64_t>(kRoundHeaderBytes), file_bytes_}
      .Seal(sealed_.data());
  const int64_t at = shape.InFile(place.position);
  int64_t padded = shape.Padded(size);
  if (at + padded > file_bytes_) {
    padded = std::min(std::max(padded, kGrowthBlocks * shape.block_bytes),
                      shape.FileBytesMax() - at);
    file_bytes_ = at + padded;
  }
  sealed_.resize(static_cast<size_t>(padded));
  const std::string_view parts[] = {sealed_};
  RETURN_IF_ERROR(file_->WriteAt(at, parts));
  return file_->Sync();
}

absl::Status Journal::CheckFile() {
  absl::MutexLock io_lock(&io_mutex_);
  if (!running()) return absl::OkStatus();
  const std::string path = JoinPath(options_.directory, kJournalFileName);
  std::optional<JournalHeader> found;
  if (options_.files->Exists(path)) {
    ASSIGN_OR_RETURN(const std::unique_ptr<env::File> file,
                     options_.files->Open(path, env::OpenMode::kRead));
    ASSIGN_OR_RETURN(found, ReadJournalHeader(*file));
    ASSIGN_OR_RETURN(const int64_t size, file->Size());
    if (size != file_bytes_) found.reset();
  }
  if (found.has_value() && found->Encode() == header_.Encode()) {
    return absl::OkStatus();
  }
  return StopOn(MakeError(
      ErrorCode::kStorageError,
      absl::StrCat(path, " was removed or changed while the broker ran"),
      "find out which program changes files in the data directory"));
}

absl::Status Journal::StopOn(const absl::Status& status) {
  if (status.ok()) return status;
  LOG(WARNING) << "The journal stops, and each log syncs its own files until "
               << "it runs again: " << status.message();
  absl::MutexLock lock(&mutex_);
  running_ = false;
  stopped_ = status;
  return status;
}

void Journal::MovePin(const TopicPartition& key,
                      const std::optional<Pin>& pin) {
  absl::MutexLock lock(&mutex_);
  const auto found = logs_.find(key);
  if (found != logs_.end()) found->second = pin;
}

bool Journal::MayHaveEntriesOf(const TopicPartition& key) const {
  absl::MutexLock lock(&mutex_);
  return logs_.contains(key);
}

void Journal::Forget(const TopicPartition& key) {
  absl::MutexLock lock(&mutex_);
  logs_.erase(key);
}

int64_t Journal::NewEra() {
  absl::MutexLock lock(&mutex_);
  return static_cast<int64_t>(++last_era_ % kEras);
}

Journal::Usage Journal::usage() const {
  absl::MutexLock lock(&mutex_);
  Usage usage{.running = stopped_.ok(), .durable_round = durable_round_};
  if (!usage.running) return usage;
  usage.used_bytes = open_place_.position - first_position_;
  usage.fill = static_cast<double>(usage.used_bytes) /
               static_cast<double>(shape_.ring_bytes);
  return usage;
}

std::vector<TopicPartition> Journal::PinnedFor(absl::Duration age) const {
  const absl::Duration newest = options_.clock->Monotonic() - age;
  std::vector<std::pair<int64_t, TopicPartition>> pinned;
  {
    absl::MutexLock lock(&mutex_);
    for (const auto& [key, pin] : logs_) {
      if (pin.has_value() && pin->since <= newest) {
        pinned.emplace_back(pin->place.round, key);
      }
    }
  }
  std::sort(pinned.begin(), pinned.end());
  std::vector<TopicPartition> keys;
  keys.reserve(pinned.size());
  for (const auto& [round, key] : pinned) keys.push_back(key);
  return keys;
}

std::optional<JournalPlace> Journal::OldestPin() const {
  std::optional<JournalPlace> oldest;
  for (const auto& [key, pin] : logs_) {
    if (pin.has_value() && (!oldest || pin->place.round < oldest->round)) {
      oldest = pin->place;
    }
  }
  return oldest;
}

absl::Status Journal::Trim() {
  absl::MutexLock io_lock(&io_mutex_);
  JournalPlace first;
  {
    absl::MutexLock lock(&mutex_);
    if (!stopped_.ok()) return absl::OkStatus();
    const std::optional<JournalPlace> oldest = OldestPin();
    first = oldest.value_or(open_place_);
    // An idle broker needs no buffers.
    if (!oldest.has_value()) {
      open_.shrink_to_fit();
      std::string().swap(sealed_);
    }
  }
  if (first.round == header_.first.round) return absl::OkStatus();
  RETURN_IF_ERROR(StopOn(WriteHeaders(first)));
  absl::MutexLock lock(&mutex_);
  first_position_ = first.position;
  return absl::OkStatus();
}

}  // namespace barnabas::log
