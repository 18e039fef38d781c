#include "broker/partition/remote_tier.h"

#include <glog/logging.h>

#include <algorithm>

#include "broker/partition/partition.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/remote/remote_reader.h"

namespace barnabas::broker {
namespace {

constexpr absl::Duration kSlowDownload = absl::Seconds(5);

// The largest timestamp of the entries that overlap `range`.
int64_t NewestIn(const remote::Manifest& manifest, OffsetRange range) {
  int64_t newest_ms = remote::kAnyTime;
  for (const auto* list : {&manifest.pages, &manifest.chunks}) {
    for (const remote::ManifestEntry& each : *list) {
      if (each.end > range.begin)
        newest_ms = std::max(newest_ms, each.newest_ms);
      if (each.end >= range.end) return newest_ms;
    }
  }
  return newest_ms;
}

}  // namespace

bool RemoteRange::IsReachedBy(const log::PartitionLog& log) const {
  if (!HasRecords()) return true;
  const log::PartitionLog::Facts facts = log.facts();
  return facts.log_start >= end ||
         (facts.log_end >= end && log.EpochAt(end.Plus(-1)) == last_epoch);
}

Offset EndOfUploaded(const log::PartitionLog& log,
                     const remote::Manifest& manifest) {
  const log::PartitionLog::Facts facts = log.facts();
  Offset end = manifest.start;
  for (const log::EpochHistory::Entry& each : manifest.epochs.entries()) {
    const auto own = log.EndOfEpoch(each.epoch);
    if (own.has_value() && own->first == each.epoch)
      end = std::min(own->second,
                     manifest.epochs.EndOf(each.epoch, manifest.end)->second);
  }
  return std::clamp(end, facts.log_start, facts.log_end);
}

struct RemoteTier::Slice {
  absl::StatusOr<remote::RemoteReader::Batches> batches;
  std::atomic<bool> ready = false;
};

absl::Duration RemoteTier::Now() const {
  return partition_->loop()->clock().Monotonic();
}

void RemoteTier::Set(Loaded loaded) {
  absl::ReleasableMutexLock lock(&mutex_);
  loaded_ = std::move(loaded);
  const std::set<Offset> unlisted = std::exchange(unlisted_, {});
  const SharedDownload awaited = std::exchange(next_manifest_, nullptr);
  lock.Release();
  for (const Offset each : unlisted) partition_->readers()->Release(each);
  if (awaited != nullptr) awaited->End();
}

ReadStatus RemoteTier::AwaitManifest() {
  RETURN_IF_ERROR(loaded_.error);
  if (next_manifest_ == nullptr)
    next_manifest_ = std::make_shared<PendingDownload>();
  return ReadStatus::Pending(next_manifest_);
}

void RemoteTier::WakeAll() {
  absl::ReleasableMutexLock lock(&mutex_);
  std::vector<SharedDownload> awaited = {next_manifest_};
  for (const auto& [from, download] : downloads_) awaited.push_back(download);
  for (const auto& [key, lookup] : lookups_)
    awaited.push_back(lookup.result.download());
  lock.Release();
  for (const SharedDownload& each : awaited) {
    if (each != nullptr) each->WakeAll();
  }
}

std::optional<Offset> RemoteTier::EndOfObject(Offset offset) const {
  const auto listed = manifest();
  if (listed == nullptr) return std::nullopt;
  for (const auto* list : {&listed->pages, &listed->chunks}) {
    for (const remote::ManifestEntry& each : *list) {
      if (each.end > offset) return each.end;
    }
  }
  return std::nullopt;
}

std::shared_ptr<const remote::Manifest> RemoteTier::manifest() const {
  const absl::MutexLock lock(&mutex_);
  return loaded_.manifest;
}

ReadStatusOr<std::shared_ptr<RemoteTier::Slice>> RemoteTier::ReadBlock(
    Offset from, int64_t bytes_max, int blocks_ahead) {
  absl::ReleasableMutexLock lock(&mutex_);
  if (const auto failed = failures_.find(from); failed != failures_.end()) {
    if (Now() < failed->second.until) return failed->second.error;
    failures_.erase(failed);
  }
  const Loaded loaded = loaded_;
  if (loaded.manifest == nullptr || from >= loaded.manifest->end) {
    RETURN_IF_ERROR(loaded.error);
    if (unlisted_.size() == kRememberedMax && !unlisted_.contains(from))
      return Downloading();
    unlisted_.insert(from);
    partition_->readers()->Hold(from);
    return AwaitManifest();
  }
  // The caller's next attempt sees the new log start.
  if (from < loaded.manifest->start) return Downloading();
  // Each read holds the offset again, because the end of an earlier download
  // may release it late.
  partition_->readers()->Hold(from);
  if (const auto running = downloads_.find(from); running != downloads_.end())
    return ReadStatus::Pending(running->second);
  const auto download = std::make_shared<PendingDownload>();
  downloads_.emplace(from, download);
  lock.Release();
  const auto slice = std::make_shared<Slice>();
  loaded.reader->Read(
      loaded.manifest, {from, bytes_max, blocks_ahead},
      [this, from, reader = loaded.reader, key = partition_->key(),
       owner = partition_->weak_from_this(), weak = std::weak_ptr(slice)](
          const absl::StatusOr<remote::RemoteReader::Batches>& batches) {
        if (const auto awaited = weak.lock()) {
          awaited->batches = batches;
          awaited->ready = true;
        } else if (batches.ok()) {
          reader->Keep(key, from, *batches);
        }
        if (const auto alive = owner.lock())
          OnDownloaded(from, batches.status());
      });
  if (!slice->ready) {
    // Streams have no timeout, so their readers must learn why they wait.
    const auto report = [this, from, download,
                         owner = partition_->weak_from_this()] {
      const auto alive = owner.lock();
      if (alive == nullptr) return;
      absl::ReleasableMutexLock late(&mutex_);
      const auto running = downloads_.find(from);
      if (running == downloads_.end() || running->second != download) return;
      if (failures_.size() == kRememberedMax) failures_.clear();
      failures_[from] = {WithRetryAfter(Downloading(), 100),
                         absl::InfiniteDuration()};
      late.Release();
      partition_->readers()->Release(from);
      download->WakeAll();
    };
    partition_->loop()->PostAlways([loop = partition_->loop(), report] {
      loop->After(kSlowDownload, report);
    });
    return ReadStatus::Pending(download);
  }
  RETURN_IF_ERROR(slice->batches.status());
  return slice;
}

void RemoteTier::OnDownloaded(Offset from, const absl::Status& result) {
  absl::ReleasableMutexLock lock(&mutex_);
  const auto ended = downloads_.extract(from);
  CHECK(!ended.empty()) << "each read of the store has one result";
  failures_.erase(from);
  if (!result.ok()) {
    if (failures_.size() == kRememberedMax) failures_.clear();
    failures_[from] = {result, Now() + kErrorLife};
  }
  lock.Release();
  partition_->readers()->Release(from);
  ended.mapped()->End();
}

absl::StatusOr<PartitionRead> RemoteTier::Read(
    Offset from, int64_t bytes_max, log::ReadCursor* cursor,
    absl::FunctionRef<char*(size_t)> allocate) {
  // A cursor without a segment counts the blocks to read ahead.
  const bool continues = cursor != nullptr && cursor->next == from &&
                         cursor->segment_base == kNoOffset;
  const auto ahead = static_cast<int>(
      std::clamp<int64_t>(continues ? 4 * cursor->position : 0, 1,
                          remote::RemoteReader::kBlocksAheadMax));
  const auto listed = manifest();
  PartitionRead outcome{{.bytes = {}, .next_offset = from}};
  std::vector<std::shared_ptr<Slice>> slices;
  int64_t size = 0;
  do {
    const auto slice = ReadBlock(outcome.next_offset, bytes_max - size,
                                 slices.empty() ? ahead : 0);
    if (!slice.ok()) {
      if (!slices.empty()) break;
      if (slice.download() == nullptr) return slice.WithoutWaiting().status();
      outcome.download = slice.download();
      return outcome;
    }
    const remote::BlockSlice& read = *slice.value()->batches;
    if (size > 0 && size + std::ssize(read.bytes) > bytes_max) break;
    size += std::ssize(read.bytes);
    outcome.next_offset = read.next_offset;
    outcome.aborted.insert(outcome.aborted.end(), read.aborted.begin(),
                           read.aborted.end());
    slices.push_back(slice.value());
  } while (size < bytes_max && slices.size() < kBlocksPerReadMax &&
           listed != nullptr && outcome.next_offset < listed->end);
  // Of the entries for one transaction, the first one remains. An entry may
  // name a marker that a restore has cut off, and another producer's marker may
  // have that offset now.
  log::AbortedList& aborted = outcome.aborted;
  const auto key = [](const log::AbortedTransaction& each) {
    return std::pair(each.marker, each.producer);
  };
  std::stable_sort(
      aborted.begin(), aborted.end(),
      [&](const auto& a, const auto& b) { return key(a) < key(b); });
  aborted.erase(std::unique(aborted.begin(), aborted.end(),
                            [&](const auto& a, const auto& b) {
                              return key(a) == key(b);
                            }),
                aborted.end());
  char* next = allocate(size);
  outcome.bytes = std::string_view(next, size);
  for (const auto& each : slices)
    next += each->batches->bytes.copy(next, each->batches->bytes.size());
  if (cursor != nullptr)
    *cursor = {.next = outcome.next_offset, .position = ahead};
  return outcome;
}

RemoteTier::TimeResult RemoteTier::Search(const Loaded& loaded,
                                          OffsetRange evicted,
                                          std::optional<int64_t> timestamp_ms) {
  const std::pair key(evicted.begin, timestamp_ms);
  const Offset end = loaded.manifest->end;
  const auto download = std::make_shared<PendingDownload>();
  {
    const absl::MutexLock lock(&mutex_);
    const auto known = lookups_.find(key);
    if (known != lookups_.end() && known->second.end >= evicted.end &&
        Now() < known->second.until)
      return known->second.result;
    // BlockCache and the workers limit the number of running lookups.
    if (lookups_.size() >= kRememberedMax) {
      std::erase_if(lookups_, [](const auto& each) {
        return each.second.result.download() == nullptr;
      });
    }
    lookups_.insert_or_assign(key, Lookup{end, ReadStatus::Pending(download)});
  }
  const auto found = [this, key, end, download,
                      owner = partition_->weak_from_this()](
                         const remote::RemoteReader::TimeResult& result) {
    if (const auto alive = owner.lock()) {
      const absl::MutexLock lock(&mutex_);
      // A lookup in a newer manifest may have replaced this one.
      const auto own = lookups_.find(key);
      if (own != lookups_.end() && own->second.result.download() == download) {
        own->second = {
            end, result,
            result.ok() ? absl::InfiniteDuration() : Now() + kErrorLife};
      }
    }
    download->End();
  };
  if (timestamp_ms.has_value()) {
    loaded.reader->FindTime(loaded.manifest, evicted.begin, *timestamp_ms,
                            found);
  } else {
    loaded.reader->FindTime(loaded.manifest, evicted.begin, log::LargestTime(),
                            found);
  }
  const absl::MutexLock lock(&mutex_);
  const auto known = lookups_.find(key);
  if (known == lookups_.end() || known->second.end < evicted.end)
    return ReadStatus::Pending(download);
  return known->second.result;
}

RemoteTier::TimeResult RemoteTier::FindTime(
    OffsetRange evicted, std::optional<int64_t> timestamp_ms,
    const std::optional<log::PartitionLog::TimeMatch>& local) {
  absl::ReleasableMutexLock lock(&mutex_);
  const Loaded loaded = loaded_;
  if (loaded.manifest == nullptr || loaded.manifest->end < evicted.end)
    return AwaitManifest();
  lock.Release();
  const int64_t least_ms =
      timestamp_ms.value_or(local.has_value() ? local->timestamp_ms : 0);
  if (NewestIn(*loaded.manifest, evicted) < least_ms) return local;
  ASSIGN_OR_RETURN(const auto match, Search(loaded, evicted, timestamp_ms));
  return match.has_value() && match->timestamp_ms >= least_ms ? match : local;
}

}  // namespace barnabas::broker
