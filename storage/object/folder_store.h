// FolderStore: an ObjectStore with one file for each object.
//
// Several processes may share the folder. Put writes a file in `.incoming`,
// syncs it and renames it. Only its owner may read the file. The first Put of
// each hour removes what crashes have left in `.incoming`.
//
// While kIdentityName is absent, calls for other names fail. An empty mount
// point thus neither gets objects nor reports them as missing.
//
// The calls run on `workers`, which must stop before the store is destroyed.
#ifndef BARNABAS_STORAGE_OBJECT_FOLDER_STORE_H_
#define BARNABAS_STORAGE_OBJECT_FOLDER_STORE_H_

#include <atomic>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "storage/env/clock.h"
#include "storage/env/event_loop.h"
#include "storage/env/file.h"
#include "storage/object/object_store.h"

namespace barnabas::object {

class FolderStore final : public ObjectStore {
 public:
  // A page ends with the first directory that reaches this number of objects.
  static constexpr size_t kPageObjects = 1000;
  static constexpr absl::Duration kIncomingAgeMax = absl::Hours(24);

  struct Options {
    // Its parent must exist.
    std::string path;
    env::FileSystem* files = nullptr;
    env::WorkerPool* workers = nullptr;
    const env::Clock* clock = nullptr;
    // It must differ between processes.
    uint64_t seed = 0;
  };

  explicit FolderStore(Options options) : options_(std::move(options)) {}

  void Put(const std::string& name, std::string bytes, Done done) override;
  void Get(const std::string& name, ByteRange range, Downloaded done) override;
  void List(const std::string& folder, const std::string& token,
            Listed done) override;
  void Delete(const std::string& name, Done done) override;

 private:
  template <typename Result, typename Work>
  void Run(const std::string& name, std::function<void(Result)> done,
           Work work);
  std::string PathOf(const std::string& name) const {
    return options_.path + "/" + name;
  }
  absl::Status CheckMounted(const std::string& name) const;

  absl::Status Write(const std::string& name, std::string_view bytes);
  absl::Status Publish(const std::string& incoming, const std::string& name);
  Download Read(const std::string& name, ByteRange range);
  // `folder` and `from` are empty or end with '/'.
  absl::Status Collect(const std::string& folder, const std::string& from,
                       Listing* listing);
  absl::Status RemoveLeftovers();
  absl::Status Remove(std::string name);

  const Options options_;

  std::atomic<uint64_t> writes_ = 0;
  std::atomic<int64_t> cleaned_hour_ = -1;
};

}  // namespace barnabas::object

#endif  // BARNABAS_STORAGE_OBJECT_FOLDER_STORE_H_
