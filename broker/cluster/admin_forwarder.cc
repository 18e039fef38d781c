#include "broker/cluster/admin_forwarder.h"

#include <google/protobuf/descriptor.h>
#include <grpcpp/client_context.h>
#include <grpcpp/generic/generic_stub.h>

#include <algorithm>

#include "barnabas/v1/cluster_admin.pb.h"
#include "broker/cluster/forward_verdict.h"
#include "client/rpc/frame_codec.h"
#include "client/rpc/status_bridge.h"
#include "client/rpc/unary_call.h"
#include "metadata/image/cluster_image.h"
#include "metadata/image/history.h"
#include "proto/types/error.h"
#include "proto/types/offsets.h"

namespace barnabas::broker {
namespace {

constexpr absl::Duration kTimeoutMax = absl::Seconds(30);
// Most attempts, which is enough time for another controller to take over.
constexpr int kAttemptsMax = 40;
// How long, and how often, the broker checks whether a lost write had an
// effect.
constexpr absl::Duration kResolveTimeout = absl::Seconds(5);
constexpr absl::Duration kDoubtPause = absl::Milliseconds(20);
// Interval for checking whether the called controller still leads.
constexpr absl::Duration kLook = absl::Milliseconds(100);

// Returns -1 if the response contains no metadata version, so that there is
// nothing to wait for.
LogIndex VersionOf(const google::protobuf::Message& response) {
  const google::protobuf::FieldDescriptor* const version =
      response.GetDescriptor()->FindFieldByName("metadata_version");
  return LogIndex(version == nullptr
                      ? -1
                      : response.GetReflection()->GetInt64(response, version));
}

absl::Status AnswerAsOutdated(const absl::Status& why,
                              google::protobuf::Message* response) {
  auto* const health = dynamic_cast<v1::CheckHealthResponse*>(response);
  if (health == nullptr) {
    return MakeError(ErrorCode::kVersionMismatch, std::string(why.message()),
                     HintOf(why));
  }
  v1::HealthFinding* const finding = health->add_findings();
  finding->set_level(v1::HEALTH_LEVEL_CRITICAL);
  finding->set_kind(v1::HEALTH_KIND_METADATA_OUTDATED);
  finding->set_subject("controllers");
  finding->set_message(std::string(why.message()));
  finding->set_hint(HintOf(why));
  return absl::OkStatus();
}

}  // namespace

struct AdminForwarder::Call {
  Done done;
  std::string method;
  // The value of access::kCallerHeader.
  std::string caller;
  grpc::ByteBuffer request;
  // Owned by the caller.
  Message* response = nullptr;
  bool write = true;
  // Time of the loop's monotonic clock.
  absl::Duration deadline;
  int attempts = 0;
  // The metadata version of this broker when it last sent the call.
  LogIndex version;
  Term term;
};

struct AdminForwarder::Attempt {
  grpc::ClientContext context;
  grpc::ByteBuffer response;
  // Accessed on the loop only.
  env::TimerId timer = 0;
  bool answered = false;
};

void AdminForwarder::Forward(const access::Caller& caller,
                             const Message& request, Message* response,
                             absl::Duration timeout, Done done, bool write) {
  const absl::Status outdated =
      deps_.outdated == nullptr ? absl::OkStatus() : deps_.outdated->status();
  if (!outdated.ok()) return done(AnswerAsOutdated(outdated, response));
  const auto call = std::make_shared<Call>();
  call->done = std::move(done);
  call->caller = access::ToHeader(caller);
  call->method = rpc::MethodOf(request);
  call->request = rpc::WriteMessage(request);
  call->response = response;
  call->write = write;
  call->deadline =
      deps_.loop->clock().Monotonic() + std::min(kTimeoutMax, timeout);
  Send(call);
}

void AdminForwarder::ReadAndApply(const access::Caller& caller,
                                  const Message& request, Message* response,
                                  absl::Duration timeout, Done done) {
  Read(caller, request, response, timeout,
       [this, response, timeout,
        done = std::move(done)](const absl::Status& status) {
         if (!status.ok()) return done(status);
         deps_.follower->WhenApplied(VersionOf(*response), timeout, done);
       });
}

void AdminForwarder::Send(const CallPtr& call) {
  const std::string endpoint = deps_.controllers->Current();
  const image::ClusterImage image = deps_.follower->image();
  call->version = image.version();
  call->term = image.term();
  ++call->attempts;
  const auto attempt = std::make_shared<Attempt>();
  rpc::UnaryOptions options;
  options.timeout = Left(*call);
  rpc::SetUp(options, &attempt->context);
  attempt->context.AddMetadata(kForwardedKey, "1");
  attempt->context.AddMetadata(access::kCallerHeader, call->caller);
  if (call->write) {
    attempt->context.AddMetadata(image::kPositionKey,
                                 image::PositionOf(image).SerializeAsString());
  }
  deps_.loop->PostAlways(
      [this, attempt, endpoint, seen = deps_.controllers->leaders_seen()] {
        WatchForNewLeader(attempt, endpoint, seen);
      });
  const auto done = [this, call, endpoint,
                     attempt](const grpc::Status& status) {
    deps_.loop->PostAlways([this, call, endpoint, attempt, status] {
      attempt->answered = true;
      deps_.loop->Cancel(attempt->timer);
      if (!status.ok()) return Failed(call, endpoint, rpc::FromGrpc(status));
      const absl::Status read =
          rpc::ReadMessage(attempt->response, call->response);
      if (!read.ok()) return Failed(call, endpoint, read);
      Answered(call, endpoint);
    });
  };
  grpc::GenericStub(deps_.channels->Get(endpoint))
      .UnaryCall(&attempt->context, call->method, grpc::StubOptions(),
                 &call->request, &attempt->response, done);
}

void AdminForwarder::WatchForNewLeader(const AttemptPtr& attempt,
                                       const std::string& endpoint,
                                       int64_t leaders_seen) {
  if (attempt->answered) return;
  if (deps_.controllers->Replaced(endpoint, leaders_seen)) {
    return attempt->context.TryCancel();
  }
  attempt->timer =
      deps_.loop->After(kLook, [this, attempt, endpoint, leaders_seen] {
        WatchForNewLeader(attempt, endpoint, leaders_seen);
      });
}

void AdminForwarder::Answered(const CallPtr& call,
                              const std::string& endpoint) {
  deps_.controllers->Led(endpoint);
  const LogIndex version =
      call->write ? VersionOf(*call->response) : LogIndex(-1);
  deps_.follower->WhenApplied(
      version, Left(*call),
      [call](const absl::Status& applied) { call->done(applied); });
}

void AdminForwarder::Failed(const CallPtr& call, const std::string& endpoint,
                            const absl::Status& status) {
  const ForwardVerdict verdict = ClassifyFailure(status);
  if (verdict == ForwardVerdict::kFinal) return Finish(call, endpoint, status);
  deps_.controllers->Failed(endpoint, status);
  if (verdict == ForwardVerdict::kAskAnother || !call->write) {
    return TryAgain(call, endpoint, status);
  }
  // The write may have been committed.
  ResolveLostWrite(call, endpoint, status,
                   deps_.loop->clock().Monotonic() +
                       std::min(kResolveTimeout, Left(*call) / 2));
}

void AdminForwarder::ResolveLostWrite(const CallPtr& call,
                                      const std::string& endpoint,
                                      const absl::Status& status,
                                      absl::Duration until) {
  const LostWrite outcome =
      OutcomeOf(call->version, call->term, deps_.follower->image());
  if (outcome == LostWrite::kHadNoEffect) {
    return TryAgain(call, endpoint, status);
  }
  if (outcome == LostWrite::kMayHaveHad ||
      deps_.loop->clock().Monotonic() > until) {
    return Finish(call, endpoint, status);
  }
  deps_.loop->After(kDoubtPause, [this, call, endpoint, status, until] {
    ResolveLostWrite(call, endpoint, status, until);
  });
}

void AdminForwarder::TryAgain(const CallPtr& call, const std::string& endpoint,
                              const absl::Status& status) {
  const absl::Duration pause = RetryDelay(call->attempts);
  if (call->attempts >= kAttemptsMax || Left(*call) <= 2 * pause) {
    return Finish(call, endpoint, status);
  }
  deps_.loop->After(pause, [this, call] { Send(call); });
}

void AdminForwarder::Finish(const CallPtr& call, const std::string& endpoint,
                            const absl::Status& status) {
  call->done(ExplainFailure(status, endpoint, call->write));
}

absl::Duration AdminForwarder::Left(const Call& call) const {
  return call.deadline - deps_.loop->clock().Monotonic();
}

}  // namespace barnabas::broker
