#include "broker/remote_plane.h"

#include <glog/logging.h>

#include "metadata/config/tiering.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {

absl::Status RemotePlane::Start() {
  if (archive::HasBucket(*config_)) {
    ASSIGN_OR_RETURN(store_, archive::ConfiguredStore::Open(*config_, clock_));
  }
  deps_.peers->SetServer(
      SubjectCall::SUBJECT_REMOTE,
      [this](const std::string& body, const SubjectDone& done) {
        RemoteAgent* const running = agent();
        running != nullptr ? running->Serve(body, done)
                           : done(NotYet("it is stopping"));
      });
  return metadata_->Watch(this).status();
}

RemoteAgent* RemotePlane::agent() {
  const absl::MutexLock lock(&mutex_);
  if (stopped_) return nullptr;
  if (agent_.has_value()) return &*agent_;
  if (store_ == nullptr) {
    auto folder = archive::ConfiguredStore::Open(*config_, clock_, logs_);
    CHECK(folder.ok()) << "a folder is opened without any check";
    store_ = *std::move(folder);
  }
  deps_.loop = loop_ = std::make_shared<env::ThreadEventLoop>(
      env::ThreadEventLoop::Options{.clock = clock_, .name = "remote"});
  deps_.workers = &workers_.emplace(
      env::ThreadPool::Options{.name = "remote files", .threads = 4});
  deps_.chunk_workers = &chunk_workers_.emplace(env::ThreadPool::Options{
      .name = "uploader", .threads = TieredReplica::kChunksAtOnce});
  deps_.store = &counted_.emplace(store_->store(), deps_.registry);
  deps_.url = archive::UrlOf(*config_);
  deps_.durable = archive::HasBucket(*config_) || config_->remote().durable();
  return &agent_.emplace(deps_);
}

void RemotePlane::OnChange(const image::ClusterImage& image,
                           const image::ImageChanges& changes) {
  bool needed = image.remote_store().version() > 0;
  // Only a setting can enable tiering, also as the default of new topics.
  for (const auto& [scope, name] : changes.settings) {
    const image::SettingMap& settings = image.Settings(scope, name);
    const auto found = settings.find(config::kTieringKey);
    needed |= found != settings.end() && found->second == "true";
  }
  if (needed) agent();
}

void RemotePlane::AddFindings(internal::v1::BrokerFaults* faults) {
  const absl::MutexLock lock(&mutex_);
  if (agent_.has_value()) agent_->AddFindings(faults);
}

void RemotePlane::Stop() {
  metadata_->Unwatch(this);
  {
    const absl::MutexLock lock(&mutex_);
    stopped_ = true;
  }
  if (agent_.has_value()) {
    loop_->Stop();
    workers_->Stop();
    chunk_workers_->Stop();
  }
  if (store_ != nullptr) store_->Stop();
}

}  // namespace barnabas::broker
