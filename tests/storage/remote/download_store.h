// DownloadStore: a read-only ObjectStore in memory, for which the test decides
// when and on which thread each download ends. Get is thread-safe.
#ifndef BARNABAS_TESTS_STORAGE_REMOTE_DOWNLOAD_STORE_H_
#define BARNABAS_TESTS_STORAGE_REMOTE_DOWNLOAD_STORE_H_

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "proto/types/error.h"
#include "storage/env/event_loop.h"
#include "storage/object/object_store.h"
#include "storage/remote/extension.h"

namespace barnabas::remote {

class DownloadStore final : public object::ObjectStore {
 public:
  // `run` gets the task that ends a download.
  explicit DownloadStore(std::function<void(env::Task)> run)
      : run_(std::move(run)) {}

  // Stores the batches of `log` below `end`, and returns their manifest.
  std::shared_ptr<const Manifest> Fill(const TopicPartition& key,
                                       const log::PartitionLog& log, Offset end,
                                       const ChunkSizes& sizes) {
    Manifest manifest{key, Offset(0), Offset(0)};
    while (manifest.end < end) {
      Extension next =
          Extend(manifest, log, {{LogIndex(1)}, Offset(0), end}, sizes).value();
      for (const NewObject& each : next.objects)
        objects[each.ref.NameIn(key)] = each.bytes;
      manifest = std::move(next.manifest);
    }
    return std::make_shared<const Manifest>(std::move(manifest));
  }

  void Get(const std::string& name, object::ByteRange range,
           Downloaded done) override {
    run_([this, name, range, done = std::move(done)] {
      if (away) return done(Refusal());
      const auto found = objects.find(name);
      if (found == objects.end()) return done(std::nullopt);
      done(found->second.substr(range.position, range.size));
    });
  }
  void Put(const std::string&, std::string, Done done) override {
    done(Refusal());
  }
  void List(const std::string&, const std::string&, Listed done) override {
    done(Refusal());
  }
  void Delete(const std::string&, Done done) override { done(Refusal()); }

  // Change the objects only while no other thread downloads.
  std::map<std::string, std::string> objects;
  std::atomic<bool> away = false;

 private:
  static absl::Status Refusal() {
    return MakeError(ErrorCode::kRemoteUnavailable, "the store refuses");
  }

  const std::function<void(env::Task)> run_;
};

}  // namespace barnabas::remote

#endif  // BARNABAS_TESTS_STORAGE_REMOTE_DOWNLOAD_STORE_H_
