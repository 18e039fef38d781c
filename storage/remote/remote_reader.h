// RemoteReader: reads the records that a manifest names, by offset or by time.
//
// A read needs at most a page, the index of a chunk, and a block. It holds only
// one of them at a time, so all reads end, however small the cache is.
//
// It is thread-safe and never blocks. Callbacks run as those of BlockCache, or
// on `workers`, which decode records for lookups by time. Errors are those of
// BlockCache. OFFSET_OUT_OF_RANGE only means an offset outside of the manifest.
#ifndef BARNABAS_STORAGE_REMOTE_REMOTE_READER_H_
#define BARNABAS_STORAGE_REMOTE_REMOTE_READER_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>

#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "storage/env/event_loop.h"
#include "storage/log/partition_log.h"
#include "storage/remote/block_cache.h"
#include "storage/remote/chunk.h"
#include "storage/remote/manifest.h"

namespace barnabas::remote {

// Whether the error names offsets whose object is missing or damaged. Unlike a
// malformed batch, it may be repaired.
bool IsStoreDamage(const absl::Status& status);

class RemoteReader {
 public:
  static constexpr int kBlocksAheadMax = 32;
  static constexpr int kBlocksPerRequest = 8;
  static constexpr int kKeptTicks = 5;

  using SharedManifest = std::shared_ptr<const Manifest>;
  struct Request {
    Offset from;
    int64_t bytes_max = 1;
    // Up to so many of the following blocks are downloaded too, if there is
    // room.
    int blocks_ahead = 0;
  };
  struct Batches : BlockSlice {
    // It keeps `bytes` valid.
    BlockCache::Held block;
    BlockEntry entry;
  };
  using TimeResult =
      absl::StatusOr<std::optional<log::PartitionLog::TimeMatch>>;
  using TimeFound = std::function<void(const TimeResult&)>;

  RemoteReader(BlockCache* cache, env::WorkerPool* workers)
      : cache_(cache), workers_(workers) {}

  void LoadManifest(
      const TopicPartition& key, const ObjectRef& ref,
      const std::function<void(const absl::StatusOr<Manifest>&)>& done);

  void LoadPage(
      const TopicPartition& key, const ObjectRef& ref,
      const std::function<void(const absl::StatusOr<ManifestEntries>&)>& done);

  // Returns batches of one block, as SliceBlock does.
  void Read(const SharedManifest& manifest, const Request& request,
            const std::function<void(const absl::StatusOr<Batches>&)>& done);

  // Keeps the block of a finished read until that read is repeated, or for
  // kKeptTicks calls of Tick. With a full cache, the next download would
  // otherwise replace it before its reader returns.
  void Keep(const TopicPartition& key, Offset from, const Batches& batches);
  void Tick();

  // These equal PartitionLog::FindTime for the offsets from `start` on.
  void FindTime(const SharedManifest& manifest, Offset start,
                int64_t timestamp_ms, const TimeFound& done);
  void FindTime(const SharedManifest& manifest, Offset start, log::LargestTime,
                const TimeFound& done);

 private:
  struct Located {
    std::string chunk;
    // The block that was found, and the rest of its chunk. It is empty if there
    // is no such block.
    std::vector<BlockEntry> blocks;
    // The largest timestamp after that block.
    int64_t later_newest_ms = kAnyTime;
  };
  // It looks for the first block that ends above `from` and has a timestamp of
  // at least `timestamp_ms`.
  struct Search {
    SharedManifest manifest;
    Offset from;
    int64_t timestamp_ms = kAnyTime;
    // With it, the search ends without `done` if the cache declines.
    bool ahead = false;
    std::function<void(const absl::StatusOr<Located>&)> done;
    int64_t later_newest_ms = kAnyTime;
  };

  void Locate(Search search);
  void Descend(const Search& search, const ManifestEntry& entry, bool is_page);
  absl::Status OnPage(Search search, const ManifestEntry& page,
                      std::string_view bytes);
  absl::Status OnIndex(Search search, const ManifestEntry& chunk,
                       std::string_view bytes);
  absl::Status SkipTo(Search search, Offset end);
  void ReadAhead(const SharedManifest& manifest, const Located& located,
                 size_t first, int count, bool wide);
  // Decodes the first block. Without a timestamp, it finds the largest one.
  void Scan(const Located& located, Offset start,
            std::optional<int64_t> timestamp_ms, const TimeFound& done);

  BlockCache* const cache_;
  env::WorkerPool* const workers_;

  struct Kept {
    BlockCache::Held block;
    BlockEntry entry;
    int ticks = 0;
  };
  // No block is released while it is held, because that may run callbacks.
  absl::Mutex mutex_;
  std::map<std::pair<TopicPartition, Offset>, Kept> kept_
      ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::remote

#endif  // BARNABAS_STORAGE_REMOTE_REMOTE_READER_H_
