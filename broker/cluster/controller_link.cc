#include "broker/cluster/controller_link.h"

#include <glog/logging.h>

#include <algorithm>
#include <atomic>
#include <utility>

#include "barnabas/internal/v1/controller.pb.h"
#include "client/rpc/byte_stream.h"
#include "client/rpc/frame_codec.h"
#include "metadata/image/features.h"
#include "proto/types/backoff.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"

namespace barnabas::broker {
namespace {

constexpr char kSessionMethod[] =
    "/barnabas.internal.v1.Controller/BrokerSession";
// Until the controller has returned its intervals.
constexpr absl::Duration kHeartbeatDefault = absl::Milliseconds(500);
constexpr absl::Duration kSessionDefault = absl::Seconds(3);
// A registration waits for a commit, so it may take longer than a heartbeat.
// But if the controller hangs, the broker must call another one before its
// session expires. Repeating a registration is harmless.
constexpr absl::Duration kRegisterTimeout = absl::Seconds(2);
// Unanswered heartbeats after which another controller is called, whatever the
// session timeout is. A silent leader is replaced in less time.
constexpr double kBeatsLost = 2.5;
// Two reports that another process has this id belong together if they are at
// most this far apart. Attempts are more frequent, whichever controllers are
// called in between.
constexpr absl::Duration kDuplicateGapMax = absl::Seconds(10);
constexpr int64_t kNoEpoch = -1;

// Whether a new attempt cannot succeed.
bool IsFinal(ErrorCode code) {
  return code == ErrorCode::kInconsistentClusterId ||
         code == ErrorCode::kInvalidRegistration ||
         code == ErrorCode::kWrongIdentity ||
         code == ErrorCode::kUnsupportedFormat;
}

class SessionStream final : public ControllerLink,
                            public rpc::ByteStreamEvents {
 public:
  SessionStream(const Options& options, const Deps& deps)
      : options_(options), deps_(deps) {}

  ~SessionStream() override { Stop(); }

  void Start() override { Dial(); }
  void HeartbeatNow() override {
    if (registered_) WriteHeartbeat();
  }
  void Stop() override;

  std::optional<BrokerEpoch> epoch() const override {
    const int64_t epoch = epoch_.load(std::memory_order_acquire);
    if (epoch == kNoEpoch) return std::nullopt;
    return BrokerEpoch(epoch);
  }

  void OnMessage(grpc::ByteBuffer message) override;
  void OnWritten() override {
    if (std::exchange(heartbeat_wanted_, false)) HeartbeatNow();
  }
  void OnClosed(const absl::Status& status) override;

 private:
  // Times of the first and the last report that another process has this id.
  struct Duplicate {
    absl::Duration first;
    absl::Duration last;
  };
  struct Outage {
    // Failed attempts.
    int attempts = 0;
    std::optional<Duplicate> duplicate;
    // The reason of the last failure, as logged.
    std::string last_reason;
  };

  void Dial();
  void Register();
  void WriteHeartbeat();
  void Watch(absl::Duration patience);
  absl::Duration Patience() const {
    return std::min(session_, kBeatsLost * heartbeat_);
  }
  void OnRegistered(const internal::v1::BrokerRegistered& registered);
  void CancelTimers();
  void Retry();
  // Returns true if the owner was notified that the broker cannot continue.
  bool Refuse(const absl::Status& status);

  const Options options_;
  const Deps deps_;

  std::unique_ptr<rpc::ByteStream> stream_;
  std::string endpoint_;
  bool registered_ = false;
  // Another heartbeat must be sent as soon as the present one is written.
  bool heartbeat_wanted_ = false;
  std::atomic<int64_t> epoch_ = kNoEpoch;
  absl::Duration heartbeat_ = kHeartbeatDefault;
  absl::Duration session_ = kSessionDefault;
  // Errors since the last registration.
  Outage outage_;
  // The error that the controller sent before it closed the stream.
  absl::Status failed_;
  env::TimerId heartbeat_timer_ = 0;
  env::TimerId watch_timer_ = 0;
  env::TimerId retry_timer_ = 0;
};

void SessionStream::Stop() {
  CancelTimers();
  stream_ = nullptr;
  registered_ = false;
}

void SessionStream::CancelTimers() {
  for (env::TimerId* timer :
       {&heartbeat_timer_, &watch_timer_, &retry_timer_}) {
    if (*timer != 0) deps_.loop->Cancel(*timer);
    *timer = 0;
  }
}

void SessionStream::Dial() {
  endpoint_ = deps_.controllers->Current();
  failed_ = absl::OkStatus();
  heartbeat_wanted_ = false;
  stream_ = rpc::ByteStream::Open(deps_.channels->Get(endpoint_),
                                  kSessionMethod, deps_.loop, this);
  Register();
  Watch(kRegisterTimeout);
}

void SessionStream::Register() {
  internal::v1::BrokerSessionRequest request;
  internal::v1::RegisterBroker* frame = request.mutable_register_();
  frame->set_cluster_id(options_.cluster_id.ToString());
  frame->set_broker_id(options_.broker.value());
  frame->set_incarnation_id(options_.incarnation.ToString());
  frame->set_directory_id(options_.directory.ToString());
  if (deps_.origin != nullptr) *frame->mutable_origin() = *deps_.origin;
  frame->set_rack(options_.rack);
  frame->set_version(options_.version);
  for (const image::BrokerEndpoint& endpoint : options_.endpoints) {
    internal::v1::BrokerEndpoint* each = frame->add_endpoints();
    each->set_listener(endpoint.listener);
    each->set_host(endpoint.host);
    each->set_port(endpoint.port);
  }
  image::WriteRanges(image::UnderstoodFeatures(), *frame->mutable_features());
  if (options_.previous_epoch.has_value()) {
    frame->set_previous_epoch(options_.previous_epoch->value());
  }
  stream_->Write(rpc::WriteMessage(request));
}

void SessionStream::WriteHeartbeat() {
  if (heartbeat_timer_ != 0) deps_.loop->Cancel(heartbeat_timer_);
  heartbeat_timer_ = deps_.loop->After(heartbeat_, [this] {
    heartbeat_timer_ = 0;
    WriteHeartbeat();
  });
  // One pending heartbeat is enough, and a timer detects dead connections. But
  // the change that this heartbeat would report must not wait for a whole
  // interval.
  if (stream_->pending_writes() > 0) {
    heartbeat_wanted_ = true;
    return;
  }
  HeartbeatContent content = deps_.events->NextHeartbeat();
  internal::v1::BrokerSessionRequest request;
  internal::v1::BrokerHeartbeat* frame = request.mutable_heartbeat();
  *frame = std::move(content.frame);
  frame->set_broker_epoch(epoch_);
  frame->set_applied_offset(content.applied.value());
  frame->set_want_fence(content.want_fence);
  frame->set_want_stop(content.want_stop);
  frame->set_disk_used_bytes(content.disk_used_bytes);
  frame->set_disk_free_bytes(content.disk_free_bytes);
  frame->set_can_yield(true);
  for (const BrokerId broker : content.unreachable) {
    frame->add_unreachable_brokers(broker.value());
  }
  if (frame->faults().ByteSizeLong() == 0) frame->clear_faults();
  stream_->Write(rpc::WriteMessage(request));
}

void SessionStream::Watch(absl::Duration patience) {
  if (watch_timer_ != 0) deps_.loop->Cancel(watch_timer_);
  watch_timer_ = deps_.loop->After(patience, [this, patience] {
    watch_timer_ = 0;
    LOG(WARNING) << "Controller " << endpoint_ << " has not responded for "
                 << patience << "; reconnecting.";
    stream_->Cancel();
  });
}

void SessionStream::OnMessage(grpc::ByteBuffer message) {
  internal::v1::BrokerSessionResponse response;
  if (!rpc::ReadMessage(message, &response).ok()) return stream_->Cancel();
  switch (response.frame_case()) {
    case internal::v1::BrokerSessionResponse::kRegistered:
      return OnRegistered(response.registered());
    case internal::v1::BrokerSessionResponse::kReply: {
      Watch(Patience());
      HeartbeatReply reply;
      reply.fenced = response.reply().fenced();
      reply.caught_up = response.reply().caught_up();
      reply.may_stop = response.reply().may_stop();
      reply.frame = response.reply();
      reply.remaining = response.reply().remaining();
      return deps_.events->OnReply(reply);
    }
    case internal::v1::BrokerSessionResponse::kFailed:
      failed_ = FromProto(response.failed());
      return;
    case internal::v1::BrokerSessionResponse::FRAME_NOT_SET:
      // A frame of a newer controller. It only shows that the controller is
      // alive.
      return Watch(Patience());
  }
}

void SessionStream::OnRegistered(
    const internal::v1::BrokerRegistered& registered) {
  if (registered.broker_epoch() < epoch_) {
    // C1: epochs increase, so a response of an old controller is ignored.
    return stream_->Cancel();
  }
  if (registered.heartbeat_ms() > 0) {
    heartbeat_ = absl::Milliseconds(registered.heartbeat_ms());
  }
  if (registered.session_ms() > 0) {
    session_ = absl::Milliseconds(registered.session_ms());
  }
  registered_ = true;
  outage_ = Outage();
  epoch_.store(registered.broker_epoch(), std::memory_order_release);
  deps_.controllers->Led(endpoint_);
  LOG(INFO) << "Registered with controller " << endpoint_ << ", epoch "
            << registered.broker_epoch() << ".";
  deps_.events->OnRegistered(BrokerEpoch(registered.broker_epoch()));
  Watch(Patience());
  WriteHeartbeat();
}

void SessionStream::OnClosed(const absl::Status& closed) {
  absl::Status status = failed_.ok() ? closed : failed_;
  if (status.ok()) {
    status = MakeError(ErrorCode::kControllerNotAvailable,
                       "controller " + endpoint_ + " ended the session");
  }
  CancelTimers();
  const bool was_registered = registered_;
  registered_ = false;
  deps_.controllers->Failed(endpoint_, status);
  if (Refuse(status)) return;
  deps_.events->OnSessionFailed(status);
  // Log each reason once per outage, not once per attempt. Controllers that do
  // not lead are not a new reason.
  const std::string reason(status.message());
  if (CodeOf(status) != ErrorCode::kNotController &&
      CodeOf(status) != ErrorCode::kNotFormatted &&
      reason != outage_.last_reason) {
    outage_.last_reason = reason;
    LOG(WARNING) << "Session with controller " << endpoint_
                 << " ended: " << reason;
  }
  if (was_registered || outage_.attempts == 0) {
    deps_.events->OnDisconnected(status);
  }
  Retry();
}

bool SessionStream::Refuse(const absl::Status& status) {
  const ErrorCode code = CodeOf(status);
  // Another cluster may use the address that a voter had earlier.
  bool refused = IsFinal(code) && !(code == ErrorCode::kInconsistentClusterId &&
                                    deps_.controllers->IsOnlyVoter(endpoint_));
  if (code == ErrorCode::kDuplicateBrokerRegistration) {
    // The other process may be an earlier incarnation of this broker whose end
    // the controller has not noticed yet. Responses of controllers that only
    // return the leader may come between two such reports.
    const absl::Duration now = deps_.loop->clock().Monotonic();
    if (!outage_.duplicate.has_value() ||
        now - outage_.duplicate->last > kDuplicateGapMax) {
      outage_.duplicate = Duplicate{now, now};
    }
    outage_.duplicate->last = now;
    refused = now - outage_.duplicate->first > 2 * session_;
  }
  if (refused) deps_.events->OnRefused(status);
  return refused;
}

void SessionStream::Retry() {
  const absl::Duration delay =
      BackoffDelay(BackoffRange(), outage_.attempts, options_.seed);
  ++outage_.attempts;
  retry_timer_ = deps_.loop->After(delay, [this] {
    retry_timer_ = 0;
    Dial();
  });
}

}  // namespace

std::unique_ptr<ControllerLink> ControllerLink::Make(const Options& options,
                                                     const Deps& deps) {
  return std::make_unique<SessionStream>(options, deps);
}

}  // namespace barnabas::broker
