#include "broker/service/watch_metadata.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "broker/requests/listener_addresses.h"
#include "client/rpc/status_bridge.h"
#include "metadata/view/watch_view.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"

namespace barnabas::broker {
namespace {

// Maximum number of frames queued for a slow watcher.
constexpr size_t kFramesMax = 256;
constexpr int64_t kHeartbeatMinMs = 100;
// After this time without a controller, the metadata may be outdated.
constexpr absl::Duration kControllerSilenceMax = absl::Seconds(3);

class WatchCall : public grpc::ServerWriteReactor<v1::WatchMetadataResponse>,
                  public MetadataWatcher,
                  public DrainableStream,
                  public std::enable_shared_from_this<WatchCall> {
 public:
  WatchCall(MetadataNotifier* board, OpenStreams* streams,
            const NodeContacts* contacts, env::EventLoop* timers,
            const access::Caller& caller)
      : board_(board), streams_(streams), contacts_(contacts), timers_(timers) {
    options_.listener = caller.listener;
    options_.caller = caller;
    SetCaller(caller);
  }

  void Begin(const v1::WatchMetadataRequest& request) {
    self_ = shared_from_this();
    streams_->Add(self_);
    StartSendInitialMetadata();
    if (request.topics_size() > kItemsPerCallMax) {
      End(MakeError(ErrorCode::kLimitExceeded,
                    "the request names too many topics",
                    "name fewer topics, or none to watch all"));
      return;
    }
    options_.topics = {request.topics().begin(), request.topics().end()};
    absl::StatusOr<image::ClusterImage> begin = board_->Watch(this);
    {
      absl::MutexLock lock(&mutex_);
      begun_ = true;
      if (!begin.ok()) {
        end_ = begin.status();
      } else {
        image_ = *begin;
        lagging_ = !request.has_after_version() ||
                   request.after_version() != image_.version().value();
      }
    }
    WriteOn();
    if (!request.has_heartbeat_ms()) return;
    heartbeat_ =
        absl::Milliseconds(std::max(request.heartbeat_ms(), kHeartbeatMinMs));
    ScheduleHeartbeat(heartbeat_);
  }

  // Called with the lock of MetadataNotifier held.
  void OnChange(const image::ClusterImage& image,
                const image::ImageChanges& changes) override {
    {
      absl::MutexLock lock(&change_mutex_);
      changes_.emplace_back(image, changes);
      if (changes_.size() > kFramesMax) {
        changes_.erase(changes_.begin(), changes_.end() - 1);
        missed_ = true;
      }
    }
    WriteOn();
  }

  void OnWriteDone(bool ok) override {
    {
      absl::MutexLock lock(&mutex_);
      writing_ = false;
      if (!ok && !end_.has_value()) {
        end_ = absl::CancelledError("the client has disconnected");
      }
    }
    WriteOn();
  }
  void GoAway() override {
    End(MakeError(ErrorCode::kShuttingDown, "the broker is stopping",
                  "watch the metadata on another broker"));
  }
  void OnExpired(const absl::Status& why) override { End(why); }

  void OnCancel() override {
    End(absl::CancelledError("the client has disconnected"));
  }
  void OnDone() override {
    board_->Unwatch(this);
    streams_->Remove(this);
    const std::shared_ptr<WatchCall> self = std::move(self_);
  }

 private:
  using Change = std::pair<image::ClusterImage, image::ImageChanges>;

  void End(const absl::Status& status) {
    {
      absl::MutexLock lock(&mutex_);
      if (!end_.has_value()) end_ = status;
    }
    WriteOn();
  }

  std::optional<v1::WatchMetadataResponse> NextFrame()
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    if (std::exchange(lagging_, false)) {
      return view::WatchSnapshot(image_, options_);
    }
    while (true) {
      Change change;
      {
        absl::MutexLock lock(&change_mutex_);
        if (changes_.empty()) return std::nullopt;
        change = std::move(changes_.front());
        changes_.pop_front();
        if (std::exchange(missed_, false)) lagging_ = true;
      }
      lagging_ |= view::ShowsOtherTopics(image_, change.first, options_);
      image_ = change.first;
      std::optional<v1::WatchMetadataResponse> frame =
          std::exchange(lagging_, false)
              ? view::WatchSnapshot(image_, options_)
              : view::WatchStep(image_, change.second, options_);
      if (frame.has_value()) return frame;
    }
  }

  void ScheduleHeartbeat(absl::Duration delay) {
    timers_->After(delay, [weak = weak_from_this()] {
      const std::shared_ptr<WatchCall> self = weak.lock();
      if (self != nullptr) self->SendHeartbeat();
    });
  }

  void SendHeartbeat() {
    absl::Duration next = heartbeat_;
    {
      absl::MutexLock lock(&mutex_);
      if (finished_ || end_.has_value()) return;
      const absl::Duration now = timers_->clock().Monotonic();
      const absl::Duration idle = now - last_write_;
      const bool is_current =
          contacts_->HeardControllerSince(now - kControllerSilenceMax);
      if (idle < heartbeat_) {
        next = heartbeat_ - idle;
      } else if (!writing_ && (is_current || !sent_heartbeat_)) {
        sent_heartbeat_ = true;
        outgoing_.Clear();
        outgoing_.set_metadata_version(image_.version().value());
        Write();
      }
    }
    ScheduleHeartbeat(next);
  }

  // Writes `outgoing_`.
  void Write() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    last_write_ = timers_->clock().Monotonic();
    writing_ = true;
    StartWrite(&outgoing_);
  }

  void WriteOn() {
    absl::MutexLock lock(&mutex_);
    // Changes wait until the initial message is known.
    if ((!begun_ && !end_.has_value()) || writing_ || finished_) return;
    if (end_.has_value()) {
      finished_ = true;
      Finish(rpc::ToGrpc(*end_));
      return;
    }
    std::optional<v1::WatchMetadataResponse> frame = NextFrame();
    if (!frame.has_value()) return;
    outgoing_ = *std::move(frame);
    NameAsClientEndpoints(options_.listener, outgoing_.mutable_brokers());
    Write();
  }

  MetadataNotifier* const board_;
  OpenStreams* const streams_;
  const NodeContacts* const contacts_;
  env::EventLoop* const timers_;
  view::WatchOptions options_;
  // Zero if the client wants no heartbeats.
  absl::Duration heartbeat_;
  std::shared_ptr<WatchCall> self_;

  // Lock order: the lock of MetadataNotifier, mutex_, change_mutex_.
  absl::Mutex mutex_;
  image::ClusterImage image_ ABSL_GUARDED_BY(mutex_);
  bool begun_ ABSL_GUARDED_BY(mutex_) = false;
  bool lagging_ ABSL_GUARDED_BY(mutex_) = false;
  bool writing_ ABSL_GUARDED_BY(mutex_) = false;
  bool sent_heartbeat_ ABSL_GUARDED_BY(mutex_) = false;
  // When the last write began.
  absl::Duration last_write_ ABSL_GUARDED_BY(mutex_);
  bool finished_ ABSL_GUARDED_BY(mutex_) = false;
  std::optional<absl::Status> end_ ABSL_GUARDED_BY(mutex_);
  v1::WatchMetadataResponse outgoing_;

  absl::Mutex change_mutex_;
  std::deque<Change> changes_ ABSL_GUARDED_BY(change_mutex_);
  bool missed_ ABSL_GUARDED_BY(change_mutex_) = false;
};

}  // namespace

grpc::ServerWriteReactor<v1::WatchMetadataResponse>* StartWatch(
    MetadataNotifier* board, OpenStreams* streams, const NodeContacts* contacts,
    env::EventLoop* timers, const access::Caller& caller,
    const v1::WatchMetadataRequest& request) {
  auto call =
      std::make_shared<WatchCall>(board, streams, contacts, timers, caller);
  call->Begin(request);
  return call.get();
}

}  // namespace barnabas::broker
