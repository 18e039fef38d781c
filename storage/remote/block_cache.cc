#include "storage/remote/block_cache.h"

#include <glog/logging.h>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "storage/remote/object_ref.h"

namespace barnabas::remote {

namespace {

bool IsNext(const BlockCache::Piece& first, const BlockCache::Piece& second) {
  return first.range.position + first.range.size == second.range.position &&
         first.name == second.name;
}

}  // namespace

void BlockCache::Get(Piece piece, const Done& done) {
  if (Request(std::move(piece), done, /*ahead=*/false)) return;
  done(MakeError(
      ErrorCode::kOverloaded,
      absl::StrCat(options_.waiters_max, " reads already wait for the store"),
      "try again"));
}

int64_t BlockCache::bytes() const {
  absl::MutexLock lock(&mutex_);
  return bytes_;
}

bool BlockCache::HasRoomAhead(int64_t cost) const {
  return queued_.empty() && downloads_ < options_.downloads_max &&
         ahead_bytes_ + cost <= bytes_max_ / 2 &&
         bytes_ - idle_bytes_ + cost <= bytes_max_;
}

BlockCache::Entry* BlockCache::Enqueue(Piece piece, bool ahead) {
  Entry* const entry = &entries_[KeyOf(piece)];
  entry->piece = std::move(piece);
  entry->ahead = ahead;
  if (ahead) ahead_bytes_ += entry->Cost();
  return queued_.emplace_back(entry);
}

bool BlockCache::TryGetAhead(std::vector<Piece> pieces) {
  absl::ReleasableMutexLock lock(&mutex_);
  std::vector<Piece*> wanted;
  int64_t cost = 0;
  bool fits = true;
  for (Piece& piece : pieces) {
    if (const auto known = entries_.find(KeyOf(piece));
        known != entries_.end()) {
      const Entry& entry = known->second;
      if (entry.loaded && entry.holders == 0)
        idle_.splice(idle_.end(), idle_, entry.place);
      continue;
    }
    cost += piece.range.size + kOverheadBytes;
    fits = HasRoomAhead(cost) &&
           downloads_ + std::ssize(wanted) < options_.downloads_max;
    if (!fits) break;
    wanted.push_back(&piece);
  }
  for (Piece* piece : wanted) Enqueue(std::move(*piece), /*ahead=*/true);
  lock.Release();
  BeginDownloads();
  return fits;
}

bool BlockCache::Request(Piece piece, const Done& done, bool ahead) {
  Held held;
  {
    absl::MutexLock lock(&mutex_);
    const auto found = entries_.find(KeyOf(piece));
    Entry* entry = found == entries_.end() ? nullptr : &found->second;
    if ((entry == nullptr || !entry->loaded) &&
        waiters_ >= options_.waiters_max / (ahead ? 2 : 1))
      return false;
    if (entry == nullptr) {
      if (ahead && !HasRoomAhead(piece.range.size + kOverheadBytes))
        return false;
      entry = Enqueue(std::move(piece), ahead);
    }
    if (!ahead && std::exchange(entry->ahead, false))
      ahead_bytes_ -= entry->Cost();
    if (entry->loaded) {
      held = Hold(entry);
    } else if (done != nullptr) {
      entry->waiters.push_back(done);
      ++waiters_;
    }
  }
  if (held == nullptr) {
    BeginDownloads();
  } else if (done != nullptr) {
    done(held);
  }
  return true;
}

BlockCache::Held BlockCache::Hold(Entry* entry) {
  if (entry->holders++ == 0 && entry->loaded) {
    idle_.erase(entry->place);
    idle_bytes_ -= entry->Cost();
  }
  return {&entry->bytes, [this, entry](const std::string*) { Release(entry); }};
}

void BlockCache::Release(Entry* entry) {
  {
    absl::MutexLock lock(&mutex_);
    CHECK(entry->holders > 0) << "each holder releases a piece once";
    if (--entry->holders > 0) return;
    entry->place = idle_.insert(idle_.end(), entry);
    idle_bytes_ += entry->Cost();
  }
  BeginDownloads();
}

void BlockCache::Erase(Entry* entry) {
  CHECK(entry->holders == 0 && entry->waiters.empty())
      << "no reader uses a piece that leaves the cache";
  bytes_ -= entry->Cost();
  if (entry->ahead) ahead_bytes_ -= entry->Cost();
  CHECK(idle_bytes_ >= 0 && idle_bytes_ <= bytes_ && ahead_bytes_ >= 0)
      << "each piece is counted once";
  entries_.erase(KeyOf(entry->piece));
}

BlockCache::Entry* BlockCache::Admit() {
  if (queued_.empty() || downloads_ >= options_.downloads_max) return nullptr;
  Entry* const next = queued_.front();
  while (bytes_ > 0 && bytes_ + next->Cost() > bytes_max_) {
    if (idle_.empty()) return nullptr;
    idle_bytes_ -= idle_.front()->Cost();
    Erase(idle_.front());
    idle_.pop_front();
  }
  queued_.pop_front();
  bytes_ += next->Cost();
  ++downloads_;
  return next;
}

// A store may fail at once. Only one call works at a time, so that the stack
// does not grow with the queue.
void BlockCache::BeginDownloads() {
  absl::MutexLock lock(&mutex_);
  if (std::exchange(beginning_, true)) return;
  while (Entry* const entry = Admit()) {
    std::vector<Entry*> run = {entry};
    while (!queued_.empty() && queued_.front()->ahead &&
           IsNext(run.back()->piece, queued_.front()->piece)) {
      Entry* const next = Admit();
      if (next == nullptr) break;
      run.push_back(next);
    }
    mutex_.Unlock();
    Download(run);
    mutex_.Lock();
  }
  beginning_ = false;
}

void BlockCache::Download(const std::vector<Entry*>& run) {
  // It is a copy, because the entry may be gone before Get returns.
  const std::string name = run.front()->piece.name;
  object::ByteRange range{run.front()->piece.range.position, 0};
  for (const Entry* each : run) range.size += each->piece.range.size;
  options_.store->Get(name, range, [this, run](object::Download found) {
    if (run.size() == 1) return OnDownloaded(run.front(), std::move(found));
    size_t position = 0;
    for (Entry* each : run) {
      if (!found.ok() || !found->has_value()) {
        OnDownloaded(each, found);
        continue;
      }
      std::string bytes = (*found)->substr(position, each->piece.range.size);
      position += bytes.size();
      OnDownloaded(each, std::move(bytes));
    }
  });
}

void BlockCache::OnDownloaded(Entry* entry, object::Download found) {
  if (!found.ok()) return Finish(entry, found.status());
  const Piece& piece = entry->piece;
  if (found->has_value() && std::ssize(**found) == piece.range.size &&
      piece.is_intact(**found))
    return Finish(entry, **std::move(found));
  if (++entry->attempts < kAttemptsMax) return Download({entry});
  Finish(entry, WrongDownload(piece.name, found->has_value()));
}

void BlockCache::Finish(Entry* entry, absl::StatusOr<std::string> bytes) {
  if (options_.on_damage != nullptr &&
      CodeOf(bytes.status()) == ErrorCode::kCorruptRecord)
    options_.on_damage(entry->piece.name);
  absl::StatusOr<Held> result;
  std::vector<Done> waiters;
  {
    absl::MutexLock lock(&mutex_);
    waiters.swap(entry->waiters);
    waiters_ -= static_cast<int>(waiters.size());
    --downloads_;
    CHECK(!entry->loaded && downloads_ >= 0 && waiters_ >= 0)
        << "each download ends once";
    if (bytes.ok()) {
      entry->bytes = *std::move(bytes);
      result = Hold(entry);
      entry->loaded = true;
    } else {
      result = bytes.status();
      Erase(entry);
    }
  }
  BeginDownloads();
  for (const Done& done : waiters) done(result);
}

void BlockCache::SetBytesMax(int64_t bytes_max) {
  const absl::MutexLock lock(&mutex_);
  bytes_max_ = bytes_max;
}

}  // namespace barnabas::remote
