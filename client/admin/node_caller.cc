#include "client/admin/node_caller.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "absl/synchronization/notification.h"
#include "barnabas/v1/error.pb.h"
#include "client/admin/call_token.h"
#include "client/channels.h"
#include "client/credentials.h"
#include "client/rpc/status_bridge.h"
#include "client/rpc/unary_call.h"
#include "proto/types/backoff.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/env/random.h"

namespace barnabas::client {
namespace {

using google::protobuf::Message;

// How long to try if no node can be reached.
constexpr absl::Duration kUnreachableFor = absl::Seconds(2);
// How long to wait for the renewal of an expired token.
constexpr absl::Duration kRenewalFor = absl::Seconds(2);
// Timeout of an attempt to connect.
constexpr absl::Duration kConnectFor = absl::Seconds(1);
// Longer than a broker waits for a download or for another broker.
constexpr absl::Duration kLookupSilenceMax = absl::Seconds(12);
// Most nodes from hints that are kept.
constexpr size_t kEndpointsMax = 64;

// Whether the error is not caused by the request itself.
bool MayPass(ErrorCode code) {
  return code == ErrorCode::kNotController ||
         code == ErrorCode::kNotCoordinator ||
         code == ErrorCode::kCoordinatorNotAvailable ||
         code == ErrorCode::kControllerNotAvailable ||
         code == ErrorCode::kBrokerNotAvailable ||
         code == ErrorCode::kShuttingDown || code == ErrorCode::kOverloaded ||
         code == ErrorCode::kQuotaExceeded ||
         code == ErrorCode::kCredentialsExpired;
}

// Whether `holds` is true for the message or for one of its parts.
bool AnyPart(const Message& message, bool (*holds)(const Message&)) {
  if (holds(message)) return true;
  const google::protobuf::Reflection& reflection = *message.GetReflection();
  std::vector<const google::protobuf::FieldDescriptor*> fields;
  reflection.ListFields(message, &fields);
  for (const auto* field : fields) {
    if (field->message_type() == nullptr) continue;
    if (!field->is_repeated()) {
      if (AnyPart(reflection.GetMessage(message, field), holds)) return true;
      continue;
    }
    for (int i = 0; i < reflection.FieldSize(message, field); ++i) {
      if (AnyPart(reflection.GetRepeatedMessage(message, field, i), holds))
        return true;
    }
  }
  return false;
}

// Whether the message names a position by its time.
bool HasTime(const Message& message) {
  const auto* time = message.GetDescriptor()->FindFieldByName("timestamp_ms");
  return time != nullptr && (time->containing_oneof() == nullptr ||
                             message.GetReflection()->HasField(message, time));
}

bool IsError(const Message& message) {
  return message.GetDescriptor() == v1::Error::descriptor();
}

// Shortly before the deadline, a broker answers with the parts that it has, and
// with errors for the others.
bool IsCutShort(const Message* response, absl::Duration took,
                absl::Duration timeout) {
  return response != nullptr && took >= timeout * 0.75 &&
         AnyPart(*response, IsError);
}

// Whether the token has expired, and no newer one can be expected.
bool StaysExpired(const absl::Status& status, absl::Duration waited) {
  return CodeOf(status) == ErrorCode::kCredentialsExpired &&
         (waited >= kRenewalFor || CallToken::Current() != nullptr);
}

// Whether gRPC created the status, not a node.
bool IsForeign(const grpc::Status& status) {
  return status.error_details().empty();
}

// A point in time: WaitForConnected waits for several changes of state, and a
// time span would begin again with each of them.
gpr_timespec DeadlineAfter(absl::Duration duration) {
  const int64_t ms = std::max<int64_t>(1, absl::ToInt64Milliseconds(duration));
  return gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC),
                      gpr_time_from_millis(ms, GPR_TIMESPAN));
}

// Waits until the channel is connected, or until the first attempt failed.
bool ConnectOnce(grpc::Channel* channel, absl::Duration timeout) {
  const gpr_timespec deadline = DeadlineAfter(timeout);
  grpc_connectivity_state state = channel->GetState(/*try_to_connect=*/true);
  while (state != GRPC_CHANNEL_READY) {
    if (!channel->WaitForStateChange(state, deadline)) return false;
    state = channel->GetState(/*try_to_connect=*/true);
    if (state == GRPC_CHANNEL_TRANSIENT_FAILURE) return false;
  }
  return true;
}

absl::Status Unreachable(const std::string& endpoint) {
  return absl::Status(absl::StatusCode::kUnavailable,
                      absl::StrCat("cannot reach ", endpoint));
}

}  // namespace

bool MayHaveTakenEffect(const grpc::Status& status) {
  if (IsForeign(status)) {
    return status.error_code() == grpc::StatusCode::UNAVAILABLE ||
           status.error_code() == grpc::StatusCode::CANCELLED ||
           status.error_code() == grpc::StatusCode::DEADLINE_EXCEEDED;
  }
  return CodeOf(rpc::FromGrpc(status)) == ErrorCode::kCoordinatorNotAvailable;
}

NodeCaller::NodeCaller(const ClientOptions& options,
                       std::vector<std::string> endpoints)
    : options_(options),
      channels_(OpenChannels(options)),
      seed_(env::RandomSeed()),
      endpoints_(std::move(endpoints)) {}

void NodeCaller::Pause(absl::Duration duration) {
  absl::Notification never;
  never.WaitForNotificationWithTimeout(duration);
}

absl::Status NodeCaller::TryOnce(const std::string& endpoint, CallKind kind,
                                 absl::Duration timeout,
                                 const Attempt& attempt) {
  if (!channels_.ok()) return channels_.status();
  const std::string* const token = CallToken::Current();
  ASSIGN_OR_RETURN(const rpc::CallHeader header,
                   token != nullptr ? TokenHeader(options_, endpoint, *token)
                                    : (*channels_)->HeaderFor(endpoint));
  const std::shared_ptr<grpc::Channel> channel = (*channels_)->Get(endpoint);
  // Connect separately, so that a failed call was certainly sent.
  if (!channel->WaitForConnected(
          DeadlineAfter(std::min(kConnectFor, timeout)))) {
    return Unreachable(endpoint);
  }
  grpc::ClientContext context;
  rpc::SetUp({timeout, /*wait_for_ready=*/false, header}, &context);
  const grpc::Status status = attempt(channel, &context);
  if (status.ok()) return absl::OkStatus();
  const bool lost = status.error_code() == grpc::StatusCode::UNAVAILABLE ||
                    status.error_code() == grpc::StatusCode::CANCELLED ||
                    status.error_code() == grpc::StatusCode::DEADLINE_EXCEEDED;
  if (kind == CallKind::kWrite && IsForeign(status) && lost) {
    return MakeError(
        ErrorCode::kRequestTimedOut,
        absl::StrCat(endpoint, " did not respond (", status.error_message(),
                     "); the change may have been made"),
        "check whether it was made before you try again");
  }
  if (status.error_code() == grpc::StatusCode::UNIMPLEMENTED &&
      IsForeign(status)) {
    return MakeError(
        ErrorCode::kUnsupportedFeature,
        absl::StrCat(endpoint,
                     " does not support this call: it may be a controller, "
                     "which has no records, or an older version"),
        "call a broker; `barnabas broker list` shows the addresses");
  }
  if (status.error_code() == grpc::StatusCode::DEADLINE_EXCEEDED &&
      IsForeign(status)) {
    // gRPC's own text, "Deadline Exceeded", names neither node nor time.
    return absl::DeadlineExceededError(absl::StrCat(
        endpoint, " did not respond within ", absl::FormatDuration(timeout)));
  }
  absl::Status error = rpc::FromGrpc(status);
  if (kind == CallKind::kWrite &&
      CodeOf(error) == ErrorCode::kCoordinatorNotAvailable) {
    // The coordinator may have failed after it appended the change.
    return MakeError(
        ErrorCode::kRequestTimedOut,
        absl::StrCat(error.message(), "; the change may have been made"),
        "check whether it was made before you try again");
  }
  return error;
}

std::string NodeCaller::Current() {
  absl::MutexLock lock(&mutex_);
  return endpoints_[turn_ % endpoints_.size()];
}

void NodeCaller::SelectNextNode(const std::string& endpoint,
                                const absl::Status& status) {
  const std::optional<LeaderHint> hint = LeaderOf(status);
  absl::MutexLock lock(&mutex_);
  if (endpoints_[turn_ % endpoints_.size()] != endpoint) return;
  if (hint.has_value() && !hint->endpoint.empty()) {
    auto found =
        std::find(endpoints_.begin(), endpoints_.end(), hint->endpoint);
    if (found == endpoints_.end() && endpoints_.size() < kEndpointsMax) {
      found = endpoints_.insert(endpoints_.end(), hint->endpoint);
    }
    if (found != endpoints_.end()) {
      turn_ = static_cast<size_t>(found - endpoints_.begin());
      return;
    }
  }
  ++turn_;
}

absl::Status NodeCaller::Call(CallKind kind, const Attempt& attempt) {
  return Call(kind, attempt, absl::InfiniteDuration());
}

absl::Status NodeCaller::Call(CallKind kind, const Attempt& attempt,
                              absl::Duration silence_max, Message* response) {
  if (!channels_.ok()) return channels_.status();
  const absl::Duration begin = clock_.Monotonic();
  const BackoffRange range{options_.backoff_first, options_.backoff_max};
  const int endpoints = [this] {
    absl::MutexLock lock(&mutex_);
    return static_cast<int>(endpoints_.size());
  }();
  bool any_silent = false;
  // Why a group has no coordinator. The broker that failed is often among the
  // endpoints, and must neither end the wait nor hide this cause.
  absl::Status no_coordinator;
  // The deadline usually ends the last attempt while it waits for a controller.
  absl::Status no_controller;
  for (int attempts = 0;; ++attempts) {
    const absl::Duration left =
        begin + options_.request_timeout - clock_.Monotonic();
    const std::string endpoint = Current();
    // Nodes that refuse connections do not keep the others from being tried.
    const bool others_remain = attempts + 1 < endpoints;
    if (attempts > 0 && attempts % endpoints == 0) silence_max *= 2;
    const bool may_wait = endpoints == 1 || silence_max >= left;
    const absl::Status status =
        others_remain && !ConnectOnce((*channels_)->Get(endpoint).get(),
                                      std::min(kConnectFor, left))
            ? Unreachable(endpoint)
            : TryOnce(endpoint, kind, may_wait ? left : silence_max, attempt);
    const absl::Duration spent = clock_.Monotonic() - begin;
    if (status.ok()) {
      const absl::Duration now_left = options_.request_timeout - spent;
      const absl::Duration longer = std::min(kLookupSilenceMax, now_left);
      if (!may_wait && longer > silence_max &&
          IsCutShort(response, left - now_left, silence_max))
        AskAgain(endpoint, longer, attempt, response);
      return status;
    }
    // Errors from MakeError have a code. "cannot reach" and statuses from gRPC
    // are interpreted as BROKER_NOT_AVAILABLE.
    const bool unreachable = status.code() == absl::StatusCode::kUnavailable &&
                             CodeOf(status) == ErrorCode::kBrokerNotAvailable &&
                             HintOf(status).empty();
    // TryOnce reports a missing response without a hint.
    const bool silent =
        !may_wait && absl::IsDeadlineExceeded(status) && HintOf(status).empty();
    if (silent) {
      any_silent = true;
      SelectNextNode(endpoint, status);
      continue;
    }
    if (CodeOf(status) == ErrorCode::kCoordinatorNotAvailable) {
      no_coordinator = status;
    }
    if (CodeOf(status) == ErrorCode::kControllerNotAvailable)
      no_controller = status;
    if (kind == CallKind::kRead && absl::IsDeadlineExceeded(status) &&
        !no_controller.ok())
      return no_controller;
    const bool unanswered = unreachable || (absl::IsDeadlineExceeded(status) &&
                                            HintOf(status).empty());
    const absl::Status& cause =
        unanswered && !no_coordinator.ok() ? no_coordinator : status;
    if (!unreachable && !MayPass(CodeOf(status))) return cause;
    const absl::Duration wait =
        std::max(BackoffDelay(range, attempts, seed_),
                 absl::Milliseconds(RetryAfterOf(status).value_or(0)));
    const absl::Duration patience =
        unreachable && !others_remain && !any_silent && no_coordinator.ok()
            ? std::min(kUnreachableFor, options_.request_timeout)
            : options_.request_timeout;
    if (spent + wait >= patience || StaysExpired(status, spent)) return cause;
    SelectNextNode(endpoint, status);
    // The next node has not refused anything yet.
    if (!unreachable || !others_remain) Pause(wait);
  }
}

void NodeCaller::AskAgain(const std::string& endpoint, absl::Duration timeout,
                          const Attempt& attempt, Message* response) {
  const std::unique_ptr<Message> partial(response->New());
  partial->CopyFrom(*response);
  const absl::Status status =
      TryOnce(endpoint, CallKind::kRead, timeout, attempt);
  if (status.ok()) return;
  SelectNextNode(endpoint, status);
  // Its errors tell the caller that parts are missing.
  response->CopyFrom(*partial);
}

absl::Duration NodeCaller::SilenceMaxOf(
    const google::protobuf::Message& request) {
  return AnyPart(request, HasTime) ? kLookupSilenceMax : kSilenceMax;
}

absl::Status NodeCaller::CallAndReport(CallKind kind,
                                       const google::protobuf::Message& request,
                                       const Attempt& attempt,
                                       Message* response) {
  const absl::Duration begin = clock_.Monotonic();
  // A write may have taken effect, so it is not sent to another node.
  const absl::Status status =
      Call(kind, attempt,
           kind == CallKind::kRead ? SilenceMaxOf(request)
                                   : absl::InfiniteDuration(),
           response);
  if (options_.on_admin_call) {
    options_.on_admin_call(
        {std::string(absl::StripPrefix(rpc::MethodOf(request), "/")), status,
         clock_.Monotonic() - begin});
  }
  return status;
}

absl::Status NodeCaller::CallAt(const std::string& endpoint, CallKind kind,
                                const Attempt& attempt) {
  return CallAt(endpoint, kind, attempt, absl::InfiniteDuration());
}

absl::Status NodeCaller::CallAt(const std::string& endpoint, CallKind kind,
                                const Attempt& attempt,
                                absl::Duration timeout) {
  const absl::Duration begin = clock_.Monotonic();
  absl::Duration left = options_.request_timeout;
  for (int attempts = 0;; ++attempts) {
    absl::Status status =
        TryOnce(endpoint, kind, std::min(timeout, left), attempt);
    const ErrorCode code = CodeOf(status);
    if (code != ErrorCode::kQuotaExceeded &&
        code != ErrorCode::kCredentialsExpired)
      return status;
    const absl::Duration wait =
        std::max(BackoffDelay({options_.backoff_first, options_.backoff_max},
                              attempts, seed_),
                 absl::Milliseconds(RetryAfterOf(status).value_or(0)));
    const absl::Duration spent = clock_.Monotonic() - begin;
    left = options_.request_timeout - spent - wait;
    if (left <= absl::ZeroDuration() || StaysExpired(status, spent))
      return status;
    Pause(wait);
  }
}

}  // namespace barnabas::client
