#include "broker/archive/archive.h"

#include <glog/logging.h>

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/record/crc32c.h"

namespace barnabas::archive {
namespace {

constexpr int kPiecesAhead = 8;
// Small pieces are downloaded with their neighbours, so that thousands of
// partitions do not need a request each.
constexpr int64_t kSmallPieceBytesMax = 16 * kKiB;
constexpr int64_t kPieceWindowBytes = 256 * kKiB;
constexpr size_t kManifestsAtOnce = 16;
constexpr int64_t kCheckedRangeBytes = 8 * kMiB;

absl::Status MarkIfDamaged(const absl::Status& status, NeededObject* list) {
  list->unreadable = CodeOf(status) == ErrorCode::kCorruptRecord;
  return list->unreadable ? absl::OkStatus() : status;
}

remote::BlockCache::Piece IndexOf(const TopicPartition& key,
                                  const remote::ObjectRef& ref) {
  return {ref.NameIn(key), ref.IndexRange(),
          [ref](std::string_view bytes) { return ref.HasIndex(bytes); }};
}

// Joins consecutive blocks, so that a chunk needs few requests.
std::vector<remote::BlockCache::Piece> RangesOf(
    const std::string& chunk, const std::vector<remote::BlockEntry>& blocks) {
  std::vector<remote::BlockCache::Piece> ranges;
  for (auto next = blocks.begin(); next != blocks.end();) {
    const auto first = next;
    object::ByteRange range{first->range.position, 0};
    while (next != blocks.end() && range.size < kCheckedRangeBytes)
      range.size += (next++)->range.size;
    const auto is_intact =
        [range, run = std::vector(first, next)](std::string_view bytes) {
          return std::ssize(bytes) == range.size &&
                 std::all_of(run.begin(), run.end(), [&](const auto& each) {
                   return each.crc == record::Crc32c(bytes.substr(
                                          each.range.position - range.position,
                                          each.range.size));
                 });
        };
    ranges.push_back({chunk, range, is_intact});
  }
  return ranges;
}

remote::BlockCache::Piece WholePoint(const PointName& name) {
  return {name.ToString(),
          {0, name.size},
          [hash = name.hash](std::string_view bytes) {
            return HashOf(bytes) == hash;
          }};
}

Result<std::string> ParsingPoint(
    const std::string& name, const Result<std::shared_ptr<const Point>>& done) {
  return [=](const absl::StatusOr<std::string>& bytes) {
    if (!bytes.ok()) return done(bytes.status());
    const auto point = std::make_shared<Point>();
    if (point->ParseFromString(*bytes) && IsValid(*point)) return done(point);
    done(MakeError(ErrorCode::kUnsupportedFormat,
                   name + " has an unknown format",
                   "use the version that wrote it, or a newer one"));
  };
}

remote::BlockCache::Piece PieceOf(const Point& point,
                                  const internal::v1::Piece& piece) {
  return {point.bundles(piece.bundle()).name(),
          {piece.position(), piece.size()},
          [crc = piece.crc()](std::string_view bytes) {
            return record::Crc32c(bytes) == crc;
          }};
}

// A task that waits in a loop must not hold a piece of the cache.
remote::BlockCache::Done Copying(const Result<std::string>& done) {
  return [done](const absl::StatusOr<remote::BlockCache::Held>& held) {
    held.ok() ? done(**held) : done(held.status());
  };
}

// Returns the part of its bundle that is downloaded for `piece`.
remote::BlockCache::Piece WindowOf(const Point& point,
                                   const internal::v1::Piece& piece) {
  const internal::v1::Bundle& bundle = point.bundles(piece.bundle());
  const int64_t begin =
      piece.position() / kPieceWindowBytes * kPieceWindowBytes;
  const int64_t size = std::min(kPieceWindowBytes, bundle.size() - begin);
  if (piece.size() > kSmallPieceBytesMax || piece.size() == size ||
      piece.position() + piece.size() > begin + size)
    return PieceOf(point, piece);
  return {bundle.name(), {begin, size}, [size](std::string_view bytes) {
            return std::ssize(bytes) == size;
          }};
}

}  // namespace

void Archive::Put(const std::string& name, std::string bytes,
                  const Done& done) {
  const object::ByteRange all{0, std::ssize(bytes)};
  const uint32_t crc = record::Crc32c(bytes);
  const Done end = env::On(loop_, done);
  store_->Put(name, std::move(bytes), [=, this](const absl::Status& put) {
    if (!put.ok()) return end(put);
    store_->Get(name, all, [=](const object::Download& found) {
      if (!found.ok() || (found->has_value() && record::Crc32c(**found) == crc))
        return end(found.status());
      end(MakeError(
          ErrorCode::kRemoteUnavailable,
          absl::StrCat("the new object ", name,
                       found->has_value() ? " has wrong bytes" : " is missing"),
          "check the store and the network"));
    });
  });
}

void Archive::Mark(const std::string& name, const Done& done) {
  store_->Put(name, "Barnabas\n", env::On(loop_, done));
}

void Archive::Delete(const std::string& name, const Done& done) {
  CHECK(StampOf(name).has_value() && !name.starts_with("claims/"))
      << "O5: the identity and the claims of a store are never deleted";
  store_->Delete(name, env::On(loop_, done));
}

void Archive::ListFrom(const std::string& folder, const std::string& token,
                       int pages_left, const Visit& visit, const Done& done) {
  if (pages_left == 0)
    return done(
        MakeError(ErrorCode::kLimitExceeded,
                  absl::StrCat("the listing of the store has more than ",
                               kPagesMax, " pages"),
                  "give the cluster a prefix of its own"));
  store_->List(
      folder, token,
      env::On(loop_, [=, this](const absl::StatusOr<object::Listing>& page) {
        if (!page.ok()) return done(page.status());
        for (const object::ListedObject& each : page->objects) visit(each);
        if (page->next.empty()) return done(absl::OkStatus());
        ListFrom(folder, page->next, pages_left - 1, visit, done);
      }));
}

void Archive::ReadCatalog(bool whole, const Result<Catalog>& done) {
  static constexpr const char* kFolders[] = {object::kClaimsFolder, "floors",
                                             "points"};
  const auto catalog = std::make_shared<Catalog>();
  env::RunSteps(
      whole ? std::size(kFolders) : 1, 1,
      [=, this](size_t i, const Done& end) {
        List(
            kFolders[i],
            [=](const object::ListedObject& each) { catalog->Add(each.name); },
            end);
      },
      [=](const absl::Status& status) {
        status.ok() ? done(std::move(*catalog)) : done(status);
      });
}

void Archive::LoadPoint(const std::string& name,
                        const Result<std::shared_ptr<const Point>>& done) {
  const Result<std::string> parse = env::On(loop_, ParsingPoint(name, done));
  const std::optional<PointName> parsed = PointName::Parse(name);
  parsed.has_value() ? cache_.Get(WholePoint(*parsed), Copying(parse))
                     : parse(std::string());
}

void Archive::LoadPiece(const Point& point, const Cut& cut, int index,
                        const Result<std::string>& done) {
  CHECK(index >= 0 && index < cut.pieces_size()) << "the cut has the piece";
  const remote::BlockCache::Piece piece = PieceOf(point, cut.pieces(index));
  const remote::BlockCache::Piece window = WindowOf(point, cut.pieces(index));
  const auto copy = Copying(env::On(loop_, done));
  const auto cut_out =
      [=, this](const absl::StatusOr<remote::BlockCache::Held>& held) {
        if (window.range.size == piece.range.size ||
            (!held.ok() && CodeOf(held.status()) != ErrorCode::kCorruptRecord))
          return copy(held);
        if (held.ok()) {
          const auto own = std::make_shared<const std::string>((*held)->substr(
              piece.range.position - window.range.position, piece.range.size));
          if (piece.is_intact(*own)) return copy(own);
        }
        // Only its own download can show that the piece is damaged.
        cache_.Get(piece, copy);
      };
  cache_.Get(window, cut_out);
  for (int i = index + 1; i < std::min(cut.pieces_size(), index + kPiecesAhead);
       ++i)
    cache_.TryGetAhead(WindowOf(point, cut.pieces(i)), nullptr);
}

void Archive::Download(const remote::BlockCache::Piece& piece,
                       const Result<std::string>& done, int attempt) {
  store_->Get(piece.name, piece.range, [=, this](object::Download found) {
    const Result<std::string> end = env::On(loop_, done);
    if (!found.ok()) return end(found.status());
    if (found->has_value() && piece.is_intact(**found))
      return end(**std::move(found));
    if (attempt < remote::BlockCache::kAttemptsMax)
      return Download(piece, done, attempt + 1);
    end(remote::WrongDownload(piece.name, found->has_value()));
  });
}

void Archive::DownloadPoint(const std::string& name,
                            const Result<std::shared_ptr<const Point>>& done) {
  const std::optional<PointName> parsed = PointName::Parse(name);
  parsed.has_value() ? Download(WholePoint(*parsed), ParsingPoint(name, done))
                     : LoadPoint(name, done);
}

void Archive::DownloadPage(const TopicPartition& key,
                           const remote::ObjectRef& ref,
                           const Result<remote::ManifestEntries>& done) {
  Download(IndexOf(key, ref), [done](const absl::StatusOr<std::string>& bytes) {
    done(bytes.ok() ? remote::DecodePage(*bytes) : bytes.status());
  });
}

void Archive::CheckObject(const TopicPartition& key,
                          const remote::ObjectRef& ref, const Done& done) {
  Download(IndexOf(key, ref), [=, this](const auto& index) {
    if (!index.ok() || ref.index_size == ref.size) return done(index.status());
    const auto blocks = remote::DecodeChunkIndex(*index);
    if (!blocks.ok()) return done(blocks.status());
    const auto ranges = RangesOf(ref.NameIn(key), *blocks);
    const auto read = [ranges, this](size_t i, const Done& end) {
      Download(ranges[i], [end](const auto& bytes) { end(bytes.status()); });
    };
    env::RunSteps(ranges.size(), 1, read, done);
  });
}

void Archive::CheckChunkAt(const remote::Manifest& manifest, Offset offset,
                           const Result<Offset>& done) {
  const TopicPartition key = manifest.key;
  const auto fail = [=, this](const remote::ObjectRef& ref,
                              const absl::Status& error) {
    if (CodeOf(error) == ErrorCode::kCorruptRecord) on_damage_(ref.NameIn(key));
    done(error);
  };
  const auto has_offset = [offset](const remote::ManifestEntry& each) {
    return each.end > offset;
  };
  const auto check = [=, this](const remote::ManifestEntries& chunks) {
    const auto found = std::find_if(chunks.begin(), chunks.end(), has_offset);
    if (found == chunks.end())
      return env::On(loop_, done)(
          remote::DamagedObject("a manifest lacks the chunk of an offset"));
    CheckObject(key, found->object,
                [=, chunk = *found](const absl::Status& status) {
                  status.ok() ? done(chunk.end) : fail(chunk.object, status);
                });
  };
  const auto page =
      std::find_if(manifest.pages.begin(), manifest.pages.end(), has_offset);
  if (page == manifest.pages.end()) return check(manifest.chunks);
  DownloadPage(key, page->object,
               [=, ref = page->object](
                   const absl::StatusOr<remote::ManifestEntries>& chunks) {
                 chunks.ok() ? check(*chunks) : fail(ref, chunks.status());
               });
}

void Archive::CollectManifest(const remote::Manifest& manifest,
                              const std::shared_ptr<Inventory>& objects,
                              const Done& done) {
  const auto add = [objects, key = manifest.key, start = manifest.start](
                       NeededObject::Kind kind,
                       const remote::ManifestEntries& entries, Offset begin) {
    for (const remote::ManifestEntry& each : entries) {
      if (each.end <= start) continue;
      const OffsetRange offsets{std::exchange(begin, each.end), each.end};
      (*objects)[each.object.NameIn(key)] = {kind, each.object.size, key,
                                             offsets, each.object};
    }
  };
  add(NeededObject::Kind::kList, manifest.pages, manifest.start);
  add(NeededObject::Kind::kChunk, manifest.chunks,
      manifest.pages.empty() ? manifest.start : manifest.pages.back().end);
  const auto load = [this, add, objects, key = manifest.key,
                     pages = manifest.pages](size_t i, const Done& end) {
    const auto page = objects->find(pages[i].object.NameIn(key));
    if (page == objects->end()) return env::On(loop_, end)(absl::OkStatus());
    DownloadPage(key, pages[i].object,
                 [=](const absl::StatusOr<remote::ManifestEntries>& chunks) {
                   if (chunks.ok())
                     add(NeededObject::Kind::kChunk, *chunks,
                         page->second.offsets.begin);
                   end(MarkIfDamaged(chunks.status(), &page->second));
                 });
  };
  env::RunSteps(manifest.pages.size(), 2, load, done);
}

void Archive::Collect(const std::shared_ptr<const Point>& point,
                      const Result<Inventory>& done) {
  const auto objects = std::make_shared<Inventory>();
  for (const internal::v1::Bundle& each : point->bundles())
    (*objects)[each.name()] = {NeededObject::Kind::kBundle, each.size()};
  const auto load = [=, this](size_t i, const Done& end) {
    const Cut& cut = point->partitions(static_cast<int>(i));
    const auto ref = remote::ObjectRef::Decode(cut.remote().manifest());
    if (!ref.has_value()) return env::On(loop_, end)(absl::OkStatus());
    const std::string name = ref->NameIn(KeyOf(cut));
    (*objects)[name] = {
        NeededObject::Kind::kList,
        ref->size,
        KeyOf(cut),
        {Offset(cut.remote().start()), Offset(cut.remote().end())},
        *ref};
    Download(IndexOf(KeyOf(cut), *ref), [=, this](const auto& bytes) {
      const absl::StatusOr<remote::Manifest> manifest =
          bytes.ok() ? remote::DecodeManifest(*bytes) : bytes.status();
      manifest.ok() ? CollectManifest(*manifest, objects, end)
                    : end(MarkIfDamaged(manifest.status(), &objects->at(name)));
    });
  };
  env::RunSteps(point->partitions_size(), kManifestsAtOnce, load,
                [=](const absl::Status& status) {
                  status.ok() ? done(std::move(*objects)) : done(status);
                });
}

}  // namespace barnabas::archive
