#include "broker/archive/configured_store.h"

#include <unistd.h>

#include "proto/types/status_macros.h"
#include "storage/env/random.h"
#include "storage/object/folder_store.h"
#include "storage/object/s3_store.h"

namespace barnabas::archive {

std::string UrlOf(const v1::BrokerNodeConfig& config) {
  const bool named = !config.remote().url().empty();
  std::string path = named ? config.remote().url() : config.node().data_dirs(0);
  while (path.size() > 1 && path.ends_with('/')) path.pop_back();
  return named ? path : path.substr(0, path.rfind('/') + 1) + "remote";
}

absl::StatusOr<std::unique_ptr<ConfiguredStore>> ConfiguredStore::Open(
    const v1::BrokerNodeConfig& config, const env::Clock* clock,
    const env::PosixFileSystem* logs) {
  auto opened = std::make_unique<ConfiguredStore>();
  opened->files_ =
      std::make_unique<env::PosixFileSystem>(sysconf(_SC_OPEN_MAX), logs);
  if (!HasBucket(config)) {
    opened->workers_ = std::make_unique<env::ThreadPool>(
        env::ThreadPool::Options{.name = "store", .threads = 8});
    opened->store_ =
        std::make_unique<object::FolderStore>(object::FolderStore::Options{
            UrlOf(config), opened->files_.get(), opened->workers_.get(), clock,
            env::RandomSeed()});
    return opened;
  }
  const v1::NodeRemote& remote = config.remote();
  ASSIGN_OR_RETURN(
      const auto address,
      object::BucketAddress::Parse(remote.url(), remote.endpoint(),
                                   remote.region(), remote.addressing()));
  ASSIGN_OR_RETURN(const auto proxy, object::ParseProxy(remote.proxy()));
  ASSIGN_OR_RETURN(
      const auto encryption,
      object::EncryptionHeaders(remote.sse(), remote.sse_kms_key_id()));
  ASSIGN_OR_RETURN(
      opened->http_,
      object::StartHttpClient({.ca_file = remote.ca_file(), .proxy = proxy}));
  opened->loop_ = std::make_unique<env::ThreadEventLoop>(
      env::ThreadEventLoop::Options{.clock = clock, .name = "store"});
  object::KeySourceOptions source{
      remote.credentials(), address.region,      {},
      opened->files_.get(), opened->http_.get(), opened->loop_.get()};
  for (char** each = environ; *each != nullptr; ++each) {
    const std::string text = *each;
    source.environment[text.substr(0, text.find('='))] =
        text.substr(text.find('=') + 1);
  }
  ASSIGN_OR_RETURN(const object::KeySource keys, object::MakeKeySource(source));
  opened->store_ = std::make_unique<object::S3Store>(object::S3Store::Options{
      address, keys, opened->http_.get(), opened->loop_.get(),
      env::RandomSeed(), encryption});
  return opened;
}

void ConfiguredStore::Stop() {
  if (workers_ != nullptr) workers_->Stop();
  if (loop_ != nullptr) loop_->Stop();
  http_.reset();
}

}  // namespace barnabas::archive
