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
// A round of so many blocks gets no zeros. They would serve few later rounds,
// and take longer than the metadata of these. It also uses the page cache,
// whose contiguous memory reaches the disk faster than many single pages.
constexpr int64_t kLargeRoundBlocks = 8;
constexpr int64_t kTrimsPerLap = 32;
// Any number of multiples of the golden ratio divide a range almost evenly.
constexpr int64_t kStaggerBytes = Journal::kCheckpointBytes * 618034 / 1000000;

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
  next_trim_position_ = 0;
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
  large_logs_.clear();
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

void Journal::BeginHeaders(const JournalPlace& first) {
  ++header_.generation;
  header_.first = first;
  outdated_headers_ = 2;
}

absl::Status Journal::WriteNextHeader() {
  const std::string bytes = header_.Encode();
  const std::string_view parts[] = {bytes};
  --outdated_headers_;
  return file_->WriteAt(outdated_headers_ > 0 ? 0 : kJournalSlotDistance,
                        parts);
}

absl::Status Journal::WriteHeaders(const JournalPlace& first) {
  BeginHeaders(first);
  while (outdated_headers_ > 0) {
    RETURN_IF_ERROR(WriteNextHeader());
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
  const auto [found, is_new] = logs_.try_emplace(entry.key);
  LogState& log = found->second;
  if (is_new) {
    log.bytes_until_large = kCheckpointBytes - (std::ssize(logs_) - 1) *
                                                   kStaggerBytes %
                                                   kCheckpointBytes;
  }
  if (!log.pin.has_value()) log.pin = pin;
  if (log.bytes_until_large > 0) {
    log.bytes_until_large -= batch_bytes;
    if (log.bytes_until_large <= 0) large_logs_.push_back(entry.key);
  }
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
    if (outdated_headers_ == 0 && place.position >= next_trim_position_) {
      next_trim_position_ = place.position + shape_.ring_bytes / kTrimsPerLap;
      const JournalPlace first = OldestPin().value_or(place);
      if (first.round > header_.first.round) BeginHeaders(first);
    }
  }
  RETURN_IF_ERROR(StopOn(WriteRound(place)));
  absl::MutexLock lock(&mutex_);
  durable_round_ = place.round;
  if (outdated_headers_ == 0) first_position_ = header_.first.position;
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
  const bool large = padded >= kLargeRoundBlocks * shape.block_bytes;
  if (at + padded > file_bytes_) {
    if (!large) {
      padded = std::min(kGrowthBlocks * shape.block_bytes,
                        shape.FileBytesMax() - at);
    }
    file_bytes_ = at + padded;
  }
  sealed_.resize(static_cast<size_t>(padded));
  const std::string_view parts[] = {sealed_};
  RETURN_IF_ERROR(large ? file_->WriteAt(at, parts)
                        : file_->WriteUncachedAt(at, sealed_));
  if (outdated_headers_ > 0) RETURN_IF_ERROR(WriteNextHeader());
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
  if (found == logs_.end()) return;
  if (found->second.bytes_until_large <= 0) std::erase(large_logs_, key);
  found->second = {pin, kCheckpointBytes};
}

bool Journal::Pins(const TopicPartition& key, int64_t round) const {
  absl::MutexLock lock(&mutex_);
  const auto found = logs_.find(key);
  if (found == logs_.end()) return false;
  const std::optional<Pin>& pin = found->second.pin;
  return pin.has_value() && pin->place.round <= round;
}

std::optional<TopicPartition> Journal::TakeLargeLog() {
  absl::MutexLock lock(&mutex_);
  if (large_logs_.empty()) return std::nullopt;
  const TopicPartition key = large_logs_.front();
  large_logs_.erase(large_logs_.begin());
  logs_[key].bytes_until_large = kCheckpointBytes;
  return key;
}

void Journal::SetDirect(const TopicPartition& key, bool direct) {
  absl::MutexLock lock(&mutex_);
  if (direct) {
    direct_logs_.insert(key);
  } else {
    direct_logs_.erase(key);
  }
}

int64_t Journal::direct_logs() const {
  absl::MutexLock lock(&mutex_);
  return std::ssize(direct_logs_);
}

bool Journal::MayHaveEntriesOf(const TopicPartition& key) const {
  absl::MutexLock lock(&mutex_);
  return logs_.contains(key);
}

void Journal::Forget(const TopicPartition& key) {
  absl::MutexLock lock(&mutex_);
  logs_.erase(key);
  std::erase(large_logs_, key);
  direct_logs_.erase(key);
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
  usage.laps = static_cast<double>(open_place_.position) /
               static_cast<double>(shape_.ring_bytes);
  usage.has_large_logs = !large_logs_.empty();
  return usage;
}

std::vector<TopicPartition> Journal::PinnedFor(absl::Duration age) const {
  const absl::Duration newest = options_.clock->Monotonic() - age;
  std::vector<std::pair<int64_t, TopicPartition>> pinned;
  {
    absl::MutexLock lock(&mutex_);
    for (const auto& [key, log] : logs_) {
      const std::optional<Pin>& pin = log.pin;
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
  for (const auto& [key, log] : logs_) {
    const std::optional<Pin>& pin = log.pin;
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
      RoundBytes().swap(sealed_);
    }
  }
  if (first.round == header_.first.round && outdated_headers_ == 0) {
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(StopOn(WriteHeaders(first)));
  absl::MutexLock lock(&mutex_);
  first_position_ = first.position;
  return absl::OkStatus();
}

}  // namespace barnabas::log
