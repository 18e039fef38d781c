// ConfiguredStore: the object store that a node file names, with its threads.
//
// Errors: INVALID_NODE_FILE, and those of StartHttpClient. Opening makes no
// request.
#ifndef BARNABAS_BROKER_ARCHIVE_CONFIGURED_STORE_H_
#define BARNABAS_BROKER_ARCHIVE_CONFIGURED_STORE_H_

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "barnabas/v1/config.pb.h"
#include "storage/env/posix_file.h"
#include "storage/env/thread_event_loop.h"
#include "storage/env/thread_pool.h"
#include "storage/object/http_client.h"
#include "storage/object/object_store.h"

namespace barnabas::archive {

// remote.url, or its default.
std::string UrlOf(const v1::BrokerNodeConfig& config);
inline bool HasBucket(const v1::BrokerNodeConfig& config) {
  return config.remote().url().starts_with("s3://");
}

class ConfiguredStore {
 public:
  // A folder takes turns with `logs` if both are on one device.
  static absl::StatusOr<std::unique_ptr<ConfiguredStore>> Open(
      const v1::BrokerNodeConfig& config, const env::Clock* clock,
      const env::PosixFileSystem* logs = nullptr);
  ~ConfiguredStore() { Stop(); }

  object::ObjectStore* store() { return store_.get(); }
  // No callback of an earlier call runs afterwards.
  void Stop();

 private:
  // The broker's own file system would report a slow store as a stalled disk.
  std::unique_ptr<env::PosixFileSystem> files_;
  std::unique_ptr<env::ThreadPool> workers_;
  std::unique_ptr<env::ThreadEventLoop> loop_;
  std::unique_ptr<object::HttpClient> http_;
  std::unique_ptr<object::ObjectStore> store_;
};

}  // namespace barnabas::archive

#endif  // BARNABAS_BROKER_ARCHIVE_CONFIGURED_STORE_H_
