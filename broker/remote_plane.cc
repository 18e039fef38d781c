#include "broker/remote_plane.h"

#include <utility>

#include "metadata/config/tiering.h"

namespace barnabas::broker {

RemotePlane::RemotePlane(std::unique_ptr<RemoteFactory> factory,
                         RemoteDeps deps)
    : factory_(std::move(factory)), deps_(std::move(deps)) {
  deps_.peers->SetServer(
      SubjectCall::SUBJECT_REMOTE,
      [this](const std::string& body, const SubjectDone& done) {
        RemoteAgent* const running = agent();
        running != nullptr ? running->Serve(body, done)
                           : done(NotYet("it is stopping"));
      });
}

RemoteAgent* RemotePlane::agent() {
  const absl::MutexLock lock(&mutex_);
  if (stopped_) return nullptr;
  if (agent_.has_value()) return &*agent_;
  RemoteDeps deps = factory_->Start(deps_);
  deps.store = &counted_.emplace(deps.store, deps.registry);
  return &agent_.emplace(std::move(deps));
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
  {
    const absl::MutexLock lock(&mutex_);
    stopped_ = true;
  }
  factory_->Stop();
}

}  // namespace barnabas::broker
