#include "broker/remote_threads.h"

#include <glog/logging.h>

#include <optional>
#include <utility>

#include "broker/archive/configured_store.h"
#include "proto/types/status_macros.h"
#include "storage/env/thread_event_loop.h"
#include "storage/env/thread_pool.h"

namespace barnabas::broker {
namespace {

class RemoteThreads final : public RemoteFactory {
 public:
  // `bucket` is null if the store is a folder.
  RemoteThreads(const v1::BrokerNodeConfig* config, const env::Clock* clock,
                const env::PosixFileSystem* logs,
                std::unique_ptr<archive::ConfiguredStore> bucket)
      : config_(config),
        clock_(clock),
        logs_(logs),
        store_(std::move(bucket)) {}

  RemoteDeps Start(RemoteDeps deps) override {
    if (store_ == nullptr) {
      auto folder = archive::ConfiguredStore::Open(*config_, clock_, logs_);
      CHECK(folder.ok()) << "a folder is opened without any check";
      store_ = *std::move(folder);
    }
    deps.loop = loop_ = std::make_shared<env::ThreadEventLoop>(
        env::ThreadEventLoop::Options{.clock = clock_, .name = "remote"});
    deps.workers = &workers_.emplace(
        env::ThreadPool::Options{.name = "remote files", .threads = 4});
    deps.chunk_workers = &chunk_workers_.emplace(env::ThreadPool::Options{
        .name = "uploader", .threads = TieredReplica::kChunksAtOnce});
    deps.store = store_->store();
    deps.url = archive::UrlOf(*config_);
    deps.durable = archive::HasBucket(*config_) || config_->remote().durable();
    return deps;
  }

  void Stop() override {
    if (loop_ != nullptr) {
      loop_->Stop();
      workers_->Stop();
      chunk_workers_->Stop();
    }
    if (store_ != nullptr) store_->Stop();
  }

 private:
  const v1::BrokerNodeConfig* const config_;
  const env::Clock* const clock_;
  const env::PosixFileSystem* const logs_;

  std::unique_ptr<archive::ConfiguredStore> store_;
  std::shared_ptr<env::ThreadEventLoop> loop_;
  std::optional<env::ThreadPool> workers_;
  std::optional<env::ThreadPool> chunk_workers_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<RemoteFactory>> OpenRemoteThreads(
    const v1::BrokerNodeConfig* config, const env::Clock* clock,
    const env::PosixFileSystem* logs) {
  std::unique_ptr<archive::ConfiguredStore> bucket;
  if (archive::HasBucket(*config)) {
    ASSIGN_OR_RETURN(bucket, archive::ConfiguredStore::Open(*config, clock));
  }
  return std::make_unique<RemoteThreads>(config, clock, logs,
                                         std::move(bucket));
}

}  // namespace barnabas::broker
