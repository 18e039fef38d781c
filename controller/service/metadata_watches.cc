#include "controller/service/metadata_watches.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "client/rpc/status_bridge.h"
#include "controller/service/stream_writer.h"
#include "metadata/view/watch_view.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"

namespace barnabas::controller {
namespace {

constexpr int64_t kHeartbeatMinMs = 100;

absl::Status WatchesStopping() {
  return MakeError(ErrorCode::kShuttingDown, "this controller is stopping",
                   "watch the metadata on another node");
}

}  // namespace

class MetadataWatches::Watch final
    : public Reactor,
      public std::enable_shared_from_this<Watch> {
 public:
  Watch(MetadataWatches* owner, v1::WatchMetadataRequest request,
        const access::Identity& caller)
      : owner_(owner), request_(std::move(request)), writer_(this) {
    options_.caller = caller;
    options_.topics.insert(request_.topics().begin(), request_.topics().end());
  }

  void Begin() {
    self_ = shared_from_this();
    Post([this] { Admit(); });
  }

  void OnWriteDone(bool ok) override {
    if (writer_.OnWriteDone(ok) > 0) return;
    Post([this] { CatchUp(); });
  }
  void OnCancel() override { writer_.Finish(grpc::Status::CANCELLED); }
  void OnDone() override {
    Post([this] { owner_->watches_.erase(shared_from_this()); });
    // May destroy this object.
    const std::shared_ptr<Watch> self = std::move(self_);
  }

  // Runs on the loop.
  void Notify(const CommittedStep& step) {
    const absl::Status accepted =
        access::CheckNotBlocked(step.after.rules(), options_.caller);
    if (!accepted.ok()) return End(accepted);
    if (behind_) return;
    if (writer_.queued() >= kFramesMax) {
      behind_ = true;
      return;
    }
    if (view::ShowsOtherTopics(step.before, step.after, options_))
      return Write(view::WatchSnapshot(step.after, options_));
    auto frame = view::WatchStep(step.after, step.changes, options_);
    if (frame.has_value()) Write(*std::move(frame));
  }

  void End(const absl::Status& status) { writer_.Finish(rpc::ToGrpc(status)); }

 private:
  template <typename Work>
  void Post(Work work) {
    owner_->loop_->PostAlways([self = shared_from_this(), work] { work(); });
  }

  void Admit() {
    const absl::Status status = owner_->Check(request_);
    if (!status.ok()) return End(status);
    owner_->watches_.insert(shared_from_this());
    const image::ClusterImage& image = owner_->driver_->core().committed();
    if (!request_.has_after_version() ||
        request_.after_version() != image.version().value()) {
      Write(view::WatchSnapshot(image, options_));
    }
    if (!request_.has_heartbeat_ms()) return;
    heartbeat_ =
        absl::Milliseconds(std::max(request_.heartbeat_ms(), kHeartbeatMinMs));
    ScheduleHeartbeat(heartbeat_);
  }

  void Write(v1::WatchMetadataResponse frame) {
    last_write_ = owner_->loop_->clock().Monotonic();
    writer_.Write(std::move(frame));
  }

  void ScheduleHeartbeat(absl::Duration delay) {
    owner_->loop_->After(delay, [weak = weak_from_this()] {
      const std::shared_ptr<Watch> self = weak.lock();
      if (self != nullptr) self->SendHeartbeat();
    });
  }

  void SendHeartbeat() {
    if (owner_->watches_.count(shared_from_this()) == 0) return;
    const absl::Duration idle =
        owner_->loop_->clock().Monotonic() - last_write_;
    if (idle < heartbeat_) return ScheduleHeartbeat(heartbeat_ - idle);
    // None is needed while frames wait for a slow client.
    if (writer_.queued() == 0) {
      v1::WatchMetadataResponse frame;
      frame.set_metadata_version(
          owner_->driver_->core().committed().version().value());
      Write(std::move(frame));
    }
    ScheduleHeartbeat(heartbeat_);
  }

  void CatchUp() {
    if (!behind_) return;
    behind_ = false;
    Write(view::WatchSnapshot(owner_->driver_->core().committed(), options_));
  }

  MetadataWatches* const owner_;
  const v1::WatchMetadataRequest request_;
  view::WatchOptions options_;
  StreamWriter<Reactor, v1::WatchMetadataResponse> writer_;
  // Keeps this object alive until gRPC has finished.
  std::shared_ptr<Watch> self_;

  // Zero if the client wants no heartbeats. Accessed on the loop only, like the
  // following.
  absl::Duration heartbeat_;
  absl::Duration last_write_;
  // Frames were dropped, so the next message must be a snapshot.
  bool behind_ = false;
};

MetadataWatches::MetadataWatches(env::EventLoop* loop, ActiveDriver* driver)
    : loop_(loop), driver_(driver) {}

void MetadataWatches::Start() {
  driver_->Subscribe([this](const CommittedStep& step) { OnCommitted(step); });
}

void MetadataWatches::Stop() {
  stopped_ = true;
  for (const std::shared_ptr<Watch>& watch : watches_)
    watch->End(WatchesStopping());
}

MetadataWatches::Reactor* MetadataWatches::Open(
    const v1::WatchMetadataRequest& request, const access::Identity& caller) {
  auto watch = std::make_shared<Watch>(this, request, caller);
  watch->Begin();
  return watch.get();
}

absl::Status MetadataWatches::Check(
    const v1::WatchMetadataRequest& request) const {
  if (stopped_) return WatchesStopping();
  if (watches_.size() >= kWatchesMax) {
    return MakeError(
        ErrorCode::kOverloaded,
        absl::StrCat(kWatchesMax, " watchers are already connected"),
        "watch the metadata on another node");
  }
  if (request.topics_size() > kItemsPerCallMax) {
    return MakeError(
        ErrorCode::kLimitExceeded,
        absl::StrCat(request.topics_size(), " topics are above the limit of ",
                     kItemsPerCallMax),
        "name fewer topics, or none to watch all");
  }
  if (driver_->core().committed().version() < LogIndex(0)) {
    return MakeError(ErrorCode::kControllerNotAvailable,
                     "this controller is still replaying its log", "try again");
  }
  return absl::OkStatus();
}

void MetadataWatches::OnCommitted(const CommittedStep& step) {
  if (watches_.empty()) return;
  for (const std::shared_ptr<Watch>& watch : watches_) {
    watch->Notify(step);
  }
}

}  // namespace barnabas::controller
