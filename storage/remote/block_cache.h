// BlockCache: downloads pieces of objects, checks them, and keeps them in
// memory.
//
// Readers of one piece share a download. Cached pieces, running downloads and
// pieces that readers hold stay within `bytes_max` together; further reads wait
// in order. A piece above that limit is loaded when nothing else is in memory.
//
// It is thread-safe and never blocks. A callback runs at once for a cached
// piece, and otherwise on a thread of the store. Stop the store and release all
// pieces before the cache is destroyed.
//
// Errors: those of the store, OVERLOADED, and CORRUPT_RECORD if kAttemptsMax
// downloads in a row were wrong or found no object. Errors are not cached.
#ifndef BARNABAS_STORAGE_REMOTE_BLOCK_CACHE_H_
#define BARNABAS_STORAGE_REMOTE_BLOCK_CACHE_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "proto/types/units.h"
#include "storage/object/object_store.h"

namespace barnabas::remote {

class BlockCache {
 public:
  static constexpr int kAttemptsMax = 3;
  // Each piece counts this much more, for its name and its bookkeeping.
  static constexpr int64_t kOverheadBytes = 512;

  struct Options {
    object::ObjectStore* store = nullptr;
    int64_t bytes_max = 256 * kMiB;
    int downloads_max = 64;
    int waiters_max = 20'000;
    // It gets the name of an object whose download ends with CORRUPT_RECORD, on
    // a thread of the store. It may be null.
    std::function<void(const std::string&)> on_damage = nullptr;
  };
  struct Piece {
    std::string name;
    object::ByteRange range;
    std::function<bool(std::string_view)> is_intact;
  };
  // The piece stays in memory while a copy exists. Do not keep it while waiting
  // for another piece or for a client.
  using Held = std::shared_ptr<const std::string>;
  using Done = std::function<void(const absl::StatusOr<Held>&)>;

  explicit BlockCache(const Options& options) : options_(options) {}

  void Get(Piece piece, const Done& done);
  // Like Get, for a piece that nobody needs yet. It declines if the download
  // would have to wait, or if such pieces fill half of the cache. `done` is
  // then not called. It may be null.
  bool TryGetAhead(Piece piece, const Done& done) {
    return Request(std::move(piece), done, /*ahead=*/true);
  }

  // The same for consecutive pieces of one object, which share a request. They
  // are briefly in memory twice when it ends.
  bool TryGetAhead(std::vector<Piece> pieces);

  int64_t bytes() const;
  // A lower limit applies from the next download on.
  void SetBytesMax(int64_t bytes_max);

 private:
  using Key = std::tuple<std::string, int64_t, int64_t>;
  static Key KeyOf(const Piece& piece) {
    return {piece.name, piece.range.position, piece.range.size};
  }
  struct Entry {
    int64_t Cost() const { return piece.range.size + kOverheadBytes; }

    Piece piece;
    std::string bytes;
    bool loaded = false;
    // Whether only TryGetAhead has asked for it.
    bool ahead = false;
    int attempts = 0;
    int holders = 0;
    std::vector<Done> waiters;
    // It is valid if the entry is loaded and has no holders.
    std::list<Entry*>::iterator place;
  };

  // Returns false if it declines.
  bool Request(Piece piece, const Done& done, bool ahead);
  Entry* Enqueue(Piece piece, bool ahead) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool HasRoomAhead(int64_t cost) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  Held Hold(Entry* entry) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Release(Entry* entry);
  void Erase(Entry* entry) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Takes the first queued entry if it gets memory and a download.
  Entry* Admit() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void BeginDownloads();
  // The entries are consecutive in one object.
  void Download(const std::vector<Entry*>& run);
  void OnDownloaded(Entry* entry, object::Download found);
  void Finish(Entry* entry, absl::StatusOr<std::string> bytes);

  const Options options_;

  // Neither the store nor a callback is called while it is held.
  mutable absl::Mutex mutex_;
  std::map<Key, Entry> entries_ ABSL_GUARDED_BY(mutex_);
  std::deque<Entry*> queued_ ABSL_GUARDED_BY(mutex_);
  // The entries that may be evicted, least recently used first.
  std::list<Entry*> idle_ ABSL_GUARDED_BY(mutex_);
  int64_t bytes_max_ ABSL_GUARDED_BY(mutex_) = options_.bytes_max;
  int64_t bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  int64_t idle_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  int64_t ahead_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  int downloads_ ABSL_GUARDED_BY(mutex_) = 0;
  int waiters_ ABSL_GUARDED_BY(mutex_) = 0;
  bool beginning_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace barnabas::remote

#endif  // BARNABAS_STORAGE_REMOTE_BLOCK_CACHE_H_
