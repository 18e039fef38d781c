#include "storage/remote/remote_reader.h"

#include <glog/logging.h>

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/record/crc32c.h"

namespace barnabas::remote {
namespace {

using HeldOrError = absl::StatusOr<BlockCache::Held>;

constexpr char kStoreDamagePayload[] = "barnabas/store-damage";

// The range lets a reader skip the damage on request.
absl::Status ForOffsets(absl::Status error, OffsetRange range) {
  if (CodeOf(error) != ErrorCode::kCorruptRecord) return error;
  error = WithOffsetRange(
      WithContext(error, absl::StrCat("the offsets [", range.begin.value(),
                                      ", ", range.end.value(), ")")),
      range);
  error.SetPayload(kStoreDamagePayload, absl::Cord());
  return error;
}

BlockCache::Piece IndexPiece(const TopicPartition& key, const ObjectRef& ref) {
  return {ref.NameIn(key), ref.IndexRange(),
          [ref](std::string_view bytes) { return ref.HasIndex(bytes); }};
}

BlockCache::Piece BlockPiece(const std::string& chunk,
                             const BlockEntry& block) {
  return {chunk, block.range, [crc = block.crc](std::string_view bytes) {
            return record::Crc32c(bytes) == crc;
          }};
}

// Returns the first entry that suits the search, or null. It notes the
// timestamps of the entries after that one.
template <typename Entry, typename Search>
const Entry* Choose(const std::vector<Entry>& entries, Search* search) {
  const Entry* chosen = nullptr;
  for (const Entry& each : entries) {
    if (chosen != nullptr) {
      search->later_newest_ms =
          std::max(search->later_newest_ms, each.newest_ms);
    } else if (each.end > search->from &&
               each.newest_ms >= search->timestamp_ms) {
      chosen = &each;
    }
  }
  return chosen;
}

RemoteReader::TimeResult ScanBlock(const BlockEntry& entry,
                                   std::string_view block, Offset start,
                                   std::optional<int64_t> timestamp_ms) {
  ASSIGN_OR_RETURN(const BlockSlice slice,
                   SliceBlock(entry, block, start, entry.batch_bytes));
  std::optional<log::PartitionLog::TimeMatch> best;
  const auto is_better = [&](int64_t time_ms) {
    return best.has_value() ? time_ms > best->timestamp_ms
                            : time_ms >= timestamp_ms.value_or(0);
  };
  record::BatchReader batches(slice.bytes);
  record::RecordReader records;
  while (true) {
    ASSIGN_OR_RETURN(const auto batch, batches.Next());
    if (!batch.has_value()) return best;
    if (!is_better(batch->header.max_timestamp_ms)) continue;
    RETURN_IF_ERROR(records.OpenGradually(batch->header, {&batch->bytes, 1},
                                          /*check_crc=*/false));
    for (record::RecordView each;;) {
      ASSIGN_OR_RETURN(const bool more, records.Next(&each));
      if (!more) break;
      if (each.offset < start || !is_better(each.timestamp_ms)) continue;
      best = {each.offset, each.timestamp_ms, batch->header.leader_epoch};
      if (timestamp_ms.has_value()) return best;
    }
  }
}

}  // namespace

bool IsStoreDamage(const absl::Status& status) {
  return status.GetPayload(kStoreDamagePayload).has_value();
}

void RemoteReader::LoadManifest(
    const TopicPartition& key, const ObjectRef& ref,
    const std::function<void(const absl::StatusOr<Manifest>&)>& done) {
  cache_->Get(IndexPiece(key, ref), [done](const HeldOrError& bytes) {
    done(bytes.ok() ? DecodeManifest(**bytes) : bytes.status());
  });
}

void RemoteReader::LoadPage(
    const TopicPartition& key, const ObjectRef& ref,
    const std::function<void(const absl::StatusOr<ManifestEntries>&)>& done) {
  cache_->Get(IndexPiece(key, ref), [done](const HeldOrError& bytes) {
    done(bytes.ok() ? DecodePage(**bytes) : bytes.status());
  });
}

void RemoteReader::Locate(Search search) {
  const Manifest& manifest = *search.manifest;
  if (const ManifestEntry* page = Choose(manifest.pages, &search)) {
    for (const ManifestEntry& each : manifest.chunks)
      search.later_newest_ms = std::max(search.later_newest_ms, each.newest_ms);
    return Descend(search, *page, /*is_page=*/true);
  }
  if (const ManifestEntry* chunk = Choose(manifest.chunks, &search))
    return Descend(search, *chunk, /*is_page=*/false);
  search.done(Located());
}

void RemoteReader::Descend(const Search& search, const ManifestEntry& entry,
                           bool is_page) {
  const auto next = [=, this](const HeldOrError& bytes) {
    if (!bytes.ok())
      return search.done(ForOffsets(bytes.status(), {search.from, entry.end}));
    const absl::Status status = is_page ? OnPage(search, entry, **bytes)
                                        : OnIndex(search, entry, **bytes);
    if (!status.ok())
      search.done(
          WithContext(status, entry.object.NameIn(search.manifest->key)));
  };
  BlockCache::Piece piece = IndexPiece(search.manifest->key, entry.object);
  if (search.ahead) {
    cache_->TryGetAhead(std::move(piece), next);
  } else {
    cache_->Get(std::move(piece), next);
  }
}

absl::Status RemoteReader::OnPage(Search search, const ManifestEntry& page,
                                  std::string_view bytes) {
  ASSIGN_OR_RETURN(const ManifestEntries chunks, DecodePage(bytes));
  if (chunks.back().end != page.end)
    return DamagedObject("the page ends at another offset than its entry");
  const ManifestEntry* const chunk = Choose(chunks, &search);
  if (chunk == nullptr) return SkipTo(std::move(search), page.end);
  Descend(search, *chunk, /*is_page=*/false);
  return absl::OkStatus();
}

absl::Status RemoteReader::OnIndex(Search search, const ManifestEntry& chunk,
                                   std::string_view bytes) {
  ASSIGN_OR_RETURN(const std::vector<BlockEntry> blocks,
                   DecodeChunkIndex(bytes));
  if (blocks.back().end != chunk.end)
    return DamagedObject("the chunk ends at another offset than its entry");
  const BlockEntry* const block = Choose(blocks, &search);
  if (block == nullptr) return SkipTo(std::move(search), chunk.end);
  search.done(Located{chunk.object.NameIn(search.manifest->key),
                      {block, blocks.data() + blocks.size()},
                      search.later_newest_ms});
  return absl::OkStatus();
}

// The timestamp of the entry belongs to a record below `from`.
absl::Status RemoteReader::SkipTo(Search search, Offset end) {
  search.from = end;
  Locate(std::move(search));
  return absl::OkStatus();
}

void RemoteReader::Read(
    const SharedManifest& manifest, const Request& request,
    const std::function<void(const absl::StatusOr<Batches>&)>& done) {
  const OffsetRange range{manifest->start, manifest->end};
  if (!range.Contains(request.from)) {
    return done(WithOffsetRange(
        MakeError(ErrorCode::kOffsetOutOfRange,
                  absl::StrCat("the store does not have offset ",
                               request.from.value(), " of ",
                               manifest->key.ToString()),
                  "seek to an offset in the range"),
        range));
  }
  const auto answer = [=](const BlockEntry& entry, const HeldOrError& block) {
    if (!block.ok())
      return done(ForOffsets(block.status(), {request.from, entry.end}));
    auto slice = SliceBlock(entry, **block, request.from, request.bytes_max);
    if (!slice.ok()) return done(slice.status());
    done(Batches{*std::move(slice), *block, entry});
  };
  absl::ReleasableMutexLock lock(&mutex_);
  const auto kept = kept_.extract({manifest->key, request.from});
  lock.Release();
  if (!kept.empty()) return answer(kept.mapped().entry, kept.mapped().block);
  const auto read = [=, this](const absl::StatusOr<Located>& located) {
    if (!located.ok()) return done(located.status());
    CHECK(!located->blocks.empty())
        << "a valid manifest has a block for each of its offsets";
    const BlockEntry entry = located->blocks.front();
    cache_->Get(BlockPiece(located->chunk, entry),
                std::bind_front(answer, entry));
    ReadAhead(manifest, *located, 1,
              std::min(request.blocks_ahead, kBlocksAheadMax),
              request.blocks_ahead >= 2 * kBlocksPerRequest);
  };
  Locate({.manifest = manifest, .from = request.from, .done = read});
}

void RemoteReader::Keep(const TopicPartition& key, Offset from,
                        const Batches& batches) {
  const absl::MutexLock lock(&mutex_);
  kept_.insert({{key, from}, {batches.block, batches.entry}});
}

void RemoteReader::Tick() {
  std::vector<BlockCache::Held> released;
  const absl::MutexLock lock(&mutex_);
  for (auto& [place, kept] : kept_) {
    if (++kept.ticks == kKeptTicks) released.push_back(std::move(kept.block));
  }
  std::erase_if(kept_,
                [](const auto& each) { return each.second.block == nullptr; });
}

void RemoteReader::ReadAhead(const SharedManifest& manifest,
                             const Located& located, size_t first, int count,
                             bool wide) {
  std::vector<BlockCache::Piece> run;
  for (size_t i = first; i < located.blocks.size() && count > 0; ++i, --count) {
    run.push_back(BlockPiece(located.chunk, located.blocks[i]));
    // Each read groups the blocks alike, and a wide window leaves an incomplete
    // group to a later read.
    const bool ends_group =
        (located.blocks.size() - i - 1) % kBlocksPerRequest == 0;
    if ((ends_group || (count == 1 && !wide)) &&
        !cache_->TryGetAhead(std::exchange(run, {})))
      return;
  }
  if (count <= 0 || located.blocks.empty()) return;
  // The read that needs the next chunk reports its errors.
  const auto read = [=, this](const absl::StatusOr<Located>& next) {
    if (next.ok()) ReadAhead(manifest, *next, 0, count, wide);
  };
  Locate({.manifest = manifest,
          .from = located.blocks.back().end,
          .ahead = true,
          .done = read});
}

void RemoteReader::Scan(const Located& located, Offset start,
                        std::optional<int64_t> timestamp_ms,
                        const TimeFound& done) {
  const BlockEntry entry = located.blocks.front();
  cache_->Get(
      BlockPiece(located.chunk, entry), [=, this](const HeldOrError& block) {
        if (!block.ok()) return done(block.status());
        if (workers_->Run(
                [=] { done(ScanBlock(entry, **block, start, timestamp_ms)); }))
          return;
        done(MakeError(ErrorCode::kOverloaded,
                       "no worker is free for a lookup by time", "try again"));
      });
}

void RemoteReader::FindTime(const SharedManifest& manifest, Offset start,
                            int64_t timestamp_ms, const TimeFound& done) {
  start = std::max(start, manifest->start);
  const auto scan = [=, this](const absl::StatusOr<Located>& located) {
    if (!located.ok()) return done(located.status());
    if (located->blocks.empty()) return done(std::nullopt);
    const Offset end = located->blocks.front().end;
    Scan(*located, start, timestamp_ms, [=, this](const TimeResult& match) {
      if (!match.ok() || match->has_value()) return done(match);
      FindTime(manifest, end, timestamp_ms, done);
    });
  };
  Locate({.manifest = manifest,
          .from = start,
          .timestamp_ms = timestamp_ms,
          .done = scan});
}

// Only the first block can have records below the start, so the indexes are
// exact for all others.
void RemoteReader::FindTime(const SharedManifest& manifest, Offset start,
                            log::LargestTime, const TimeFound& done) {
  start = std::max(start, manifest->start);
  const auto scan = [=, this](const absl::StatusOr<Located>& located) {
    if (!located.ok()) return done(located.status());
    if (located->blocks.empty()) return done(std::nullopt);
    const Offset end = located->blocks.front().end;
    const int64_t later_ms = located->later_newest_ms;
    Scan(*located, start, std::nullopt, [=, this](const TimeResult& first) {
      if (!first.ok() ||
          later_ms <= (first->has_value() ? (*first)->timestamp_ms : -1))
        return done(first);
      FindTime(manifest, end, later_ms, done);
    });
  };
  Locate({.manifest = manifest, .from = start, .done = scan});
}

}  // namespace barnabas::remote
