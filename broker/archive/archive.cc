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
constexpr size_t kManifestsAtOnce = 16;

// As the size of an object, it matches no listing.
constexpr int64_t kUnreadable = -1;

absl::Status MarkIfDamaged(const absl::Status& status, int64_t* size) {
  if (CodeOf(status) != ErrorCode::kCorruptRecord) return status;
  *size = kUnreadable;
  return absl::OkStatus();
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
  static constexpr const char* kFolders[] = {"claims", "floors", "points"};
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
  const Result<std::string> parse =
      env::On(loop_, [=](const absl::StatusOr<std::string>& bytes) {
        if (!bytes.ok()) return done(bytes.status());
        const auto point = std::make_shared<Point>();
        if (point->ParseFromString(*bytes) && IsValid(*point))
          return done(point);
        done(MakeError(ErrorCode::kUnsupportedFormat,
                       name + " has an unknown format",
                       "use the version that wrote it, or a newer one"));
      });
  const std::optional<PointName> parsed = PointName::Parse(name);
  if (!parsed.has_value()) return parse(std::string());
  cache_.Get({name,
              {0, parsed->size},
              [hash = parsed->hash](std::string_view bytes) {
                return HashOf(bytes) == hash;
              }},
             Copying(parse));
}

void Archive::LoadPiece(const Point& point, const Cut& cut, int index,
                        const Result<std::string>& done) {
  CHECK(index >= 0 && index < cut.pieces_size()) << "the cut has the piece";
  cache_.Get(PieceOf(point, cut.pieces(index)), Copying(env::On(loop_, done)));
  for (int i = index + 1; i < std::min(cut.pieces_size(), index + kPiecesAhead);
       ++i)
    cache_.TryGetAhead(PieceOf(point, cut.pieces(i)), nullptr);
}

void Archive::CollectManifest(const remote::Manifest& manifest,
                              const std::shared_ptr<Objects>& objects,
                              const Done& done) {
  const auto add = [objects, key = manifest.key, start = manifest.start](
                       const remote::ManifestEntries& entries) {
    for (const remote::ManifestEntry& each : entries) {
      if (each.end > start)
        (*objects)[each.object.NameIn(key)] = each.object.size;
    }
  };
  add(manifest.chunks);
  add(manifest.pages);
  const auto load = [this, add, objects, key = manifest.key,
                     pages = manifest.pages](size_t i, const Done& end) {
    reader_.LoadPage(
        key, pages[i].object,
        env::On(loop_,
                [=, name = pages[i].object.NameIn(key)](
                    const absl::StatusOr<remote::ManifestEntries>& chunks) {
                  if (chunks.ok()) add(*chunks);
                  end(MarkIfDamaged(chunks.status(), &objects->at(name)));
                }));
  };
  env::RunSteps(manifest.pages.size(), 2, load, done);
}

void Archive::CollectReadable(const std::shared_ptr<const Point>& point,
                              const Result<Objects>& done) {
  const auto objects = std::make_shared<Objects>();
  for (const internal::v1::Bundle& each : point->bundles())
    (*objects)[each.name()] = each.size();
  const auto load = [=, this](size_t i, const Done& end) {
    const Cut& cut = point->partitions(static_cast<int>(i));
    const auto ref = remote::ObjectRef::Decode(cut.remote().manifest());
    if (!ref.has_value()) return env::On(loop_, end)(absl::OkStatus());
    const std::string name = ref->NameIn(KeyOf(cut));
    (*objects)[name] = ref->size;
    reader_.LoadManifest(
        KeyOf(cut), *ref,
        env::On(
            loop_, [=, this](const absl::StatusOr<remote::Manifest>& manifest) {
              manifest.ok()
                  ? CollectManifest(*manifest, objects, end)
                  : end(MarkIfDamaged(manifest.status(), &objects->at(name)));
            }));
  };
  env::RunSteps(point->partitions_size(), kManifestsAtOnce, load,
                [=](const absl::Status& status) {
                  status.ok() ? done(std::move(*objects)) : done(status);
                });
}

void Archive::Collect(const std::shared_ptr<const Point>& point,
                      const Result<Objects>& done) {
  CollectReadable(point, [done](absl::StatusOr<Objects> named) {
    if (!named.ok()) return done(named.status());
    for (const auto& [name, size] : *named) {
      if (size == kUnreadable)
        return done(remote::DamagedObject(name + " is missing or damaged"));
    }
    done(std::move(named));
  });
}

void Archive::Verify(const std::string& point, const Result<Verified>& done) {
  const auto compare = [=, this](absl::StatusOr<Objects> named) {
    if (!named.ok()) return done(named.status());
    named->emplace(point, PointName::Parse(point)->size);
    const auto result = std::make_shared<Verified>(
        Verified{std::ssize(*named), 0, *std::move(named)});
    const auto visit = [result](const object::ListedObject& each) {
      const auto found = result->missing.find(each.name);
      if (found == result->missing.end() || found->second != each.size) return;
      result->bytes += each.size;
      result->missing.erase(found);
    };
    List("", visit, [=](const absl::Status& status) {
      status.ok() ? done(std::move(*result)) : done(status);
    });
  };
  LoadPoint(point, [=, this](const auto& loaded) {
    if (CodeOf(loaded.status()) == ErrorCode::kCorruptRecord)
      return done(Verified{1, 0, {{point, kUnreadable}}});
    loaded.ok() ? CollectReadable(*loaded, compare) : done(loaded.status());
  });
}

}  // namespace barnabas::archive
