// Archive: reads and writes the objects of a store that concern the whole
// cluster.
//
// Call it on `loop`. Its callbacks run there, in tasks of their own. The loop
// and the store must stop before it is destroyed. Errors are those of the store
// and of BlockCache.
#ifndef BARNABAS_BROKER_ARCHIVE_ARCHIVE_H_
#define BARNABAS_BROKER_ARCHIVE_ARCHIVE_H_

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/archive/catalog.h"
#include "broker/archive/cuts.h"
#include "broker/archive/verification.h"
#include "storage/env/callbacks.h"
#include "storage/env/event_loop.h"
#include "storage/object/object_store.h"
#include "storage/remote/remote_reader.h"

namespace barnabas::archive {

using Done = env::StepDone;
template <typename T>
using Result = std::function<void(absl::StatusOr<T>)>;

class Archive {
 public:
  // A page of S3 has up to 1,000 objects.
  static constexpr int kPagesMax = 1'000'000;

  using Visit = std::function<void(const object::ListedObject&)>;

  using OnDamage = std::function<void(const std::string&)>;

  // `on_damage` runs on any thread. It gets the name of each object that the
  // cache or CheckChunkAt finds missing or damaged.
  Archive(
      object::ObjectStore* store, std::shared_ptr<env::EventLoop> loop,
      const OnDamage& on_damage = [](const std::string&) {})
      : store_(store),
        loop_(std::move(loop)),
        on_damage_(on_damage),
        cache_({.store = store, .on_damage = on_damage}) {}

  const std::shared_ptr<env::EventLoop>& loop() const { return loop_; }
  remote::BlockCache& cache() { return cache_; }
  remote::RemoteReader& reader() { return reader_; }

  // Writes an object, and compares it with a download.
  void Put(const std::string& name, std::string bytes, const Done& done);
  // Writes an object of which only the name matters.
  void Mark(const std::string& name, const Done& done);
  void Delete(const std::string& name, const Done& done);
  void List(const std::string& folder, const Visit& visit, const Done& done) {
    ListFrom(folder, "", kPagesMax, visit, done);
  }

  // Without `whole`, it reads only the claim.
  void ReadCatalog(bool whole, const Result<Catalog>& done);
  void LoadPoint(const std::string& name,
                 const Result<std::shared_ptr<const Point>>& done);
  // Also begins to download the next pieces.
  void LoadPiece(const Point& point, const Cut& cut, int index,
                 const Result<std::string>& done);

  // The methods below bypass the cache. Their error is CORRUPT_RECORD if three
  // downloads in a row were wrong or found no object.

  // `is_intact` also gets a result that is shorter than the range.
  void Download(const remote::BlockCache::Piece& piece,
                const Result<std::string>& done, int attempt = 1);
  void DownloadPoint(const std::string& name,
                     const Result<std::shared_ptr<const Point>>& done);
  // Compares all bytes of a chunk, page or manifest with their checksums.
  void CheckObject(const TopicPartition& key, const remote::ObjectRef& ref,
                   const Done& done);
  // Checks the chunk that has `offset`, and returns its end.
  void CheckChunkAt(const remote::Manifest& manifest, Offset offset,
                    const Result<Offset>& done);
  // Finds the bundles, manifests, pages and chunks of a point.
  void Collect(const std::shared_ptr<const Point>& point,
               const Result<Inventory>& done);
  // It is defined in verification.cc.
  void Verify(const VerifyScope& scope, const Result<Verified>& done);

 private:
  // A lookup by time then ends at once if its block is cached.
  struct CallingThread final : env::WorkerPool {
    bool Run(env::Task work) override {
      work();
      return true;
    }
  };

  void ListFrom(const std::string& folder, const std::string& token,
                int pages_left, const Visit& visit, const Done& done);
  void DownloadPage(const TopicPartition& key, const remote::ObjectRef& ref,
                    const Result<remote::ManifestEntries>& done);
  void CollectManifest(const remote::Manifest& manifest,
                       const std::shared_ptr<Inventory>& objects,
                       const Done& done);

  object::ObjectStore* const store_;
  const std::shared_ptr<env::EventLoop> loop_;
  const OnDamage on_damage_;

  remote::BlockCache cache_;
  CallingThread decoder_;
  remote::RemoteReader reader_{&cache_, &decoder_};
};

}  // namespace barnabas::archive

#endif  // BARNABAS_BROKER_ARCHIVE_ARCHIVE_H_
