#include "tools/kafka_client/broker_connection.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "proto/types/error.h"
#include "proto/types/text.h"
#include "tools/kafka_client/sasl_login.h"

namespace barnabas::kafka_client {
namespace {

constexpr size_t kPieceBytes = kMiB;
constexpr int64_t kLoginBytesMax = 64 * kKiB;
constexpr absl::Duration kThrottleMax = absl::Minutes(5);
constexpr char kPortHint[] = "use the port to which Kafka's clients connect";

absl::Status ForeignPortError(const std::string& what) {
  return MakeError(ErrorCode::kProtocolError, "the port " + what, kPortHint);
}

}  // namespace

absl::Status TlsPortError() {
  return MakeError(ErrorCode::kUnauthenticated, "the port expects TLS",
                   "set security.protocol to SSL or SASL_SSL in the file of "
                   "--source-config");
}

absl::Status GrpcPortError() {
  return ForeignPortError("serves gRPC, not Kafka's protocol");
}

absl::Status BrokerConnection::Greet(absl::Duration timeout) {
  ASSIGN_OR_RETURN(
      const auto reply,
      Call(kafka::ApiVersionsRequest(),
           {.wait = timeout - timeout_, .response_bytes_max = kLoginBytesMax}));
  RETURN_IF_ERROR(StatusOf(reply.error_code, "its versions"));
  greeted_ = true;
  for (const auto& api : reply.api_keys) versions_[api.api_key] = api;
  if (!versions_.contains(kafka::MetadataRequest::kApi.key))
    return ForeignPortError("belongs to a controller, not to a broker");
  return absl::OkStatus();
}

absl::Status BrokerConnection::LogIn(const SaslSettings& settings,
                                     const std::string& secret) {
  const CallLimits limits{.response_bytes_max = kLoginBytesMax};
  ASSIGN_OR_RETURN(
      const auto offer,
      Call(kafka::SaslHandshakeRequest{settings.mechanism}, limits));
  if (offer.error_code != kafka::Error::kNone) {
    if (offer.mechanisms.empty())
      return MakeError(
          ErrorCode::kUnauthenticated, "the port does not use SASL",
          "set security.protocol to PLAINTEXT or SSL, or use another port");
    return MakeError(
        ErrorCode::kUnauthenticated,
        absl::StrCat("the port does not offer ", settings.mechanism, ", only ",
                     Printable(absl::StrJoin(offer.mechanisms, ", "))),
        "change sasl.mechanism, or use another port");
  }
  return RunSasl(
      settings, secret,
      [&](const std::string& message) -> absl::StatusOr<std::string> {
        const absl::Duration sent = clock_.Monotonic();
        ASSIGN_OR_RETURN(const auto reply,
                         Call(kafka::SaslAuthenticateRequest{message}, limits));
        RETURN_IF_ERROR(
            StatusOf(reply.error_code, "the login",
                     WithoutSecret(reply.error_message.value_or(""), secret)));
        if (reply.session_lifetime_ms > 0)
          renewal_ = sent + absl::Milliseconds(reply.session_lifetime_ms) * 0.8;
        return reply.auth_bytes;
      });
}

absl::StatusOr<kafka::Version> BrokerConnection::Negotiate(
    const kafka::Api& api, kafka::Version oldest, kafka::Version newest) const {
  if (const auto found = versions_.find(api.key); found != versions_.end()) {
    const kafka::Version version = std::min(newest, found->second.max_version);
    if (version >= std::max(oldest, found->second.min_version)) return version;
  }
  return MakeError(ErrorCode::kUnsupportedFeature,
                   absl::StrCat("the source does not serve ", AsAbsl(api.name),
                                " in a version from ", oldest, " to ", newest),
                   "mirrors support Kafka 2.8 to 4.3, and Barnabas");
}

void BrokerConnection::OnThrottle(int32_t time_ms) {
  if (time_ms <= 0) return;
  throttle_end_ =
      clock_.Monotonic() + std::min(absl::Milliseconds(time_ms), kThrottleMax);
}

absl::Duration BrokerConnection::ThrottleLeft() const {
  return std::max(throttle_end_ - clock_.Monotonic(), absl::ZeroDuration());
}

bool BrokerConnection::AwaitQuota(absl::Duration limit) {
  const absl::Duration left = ThrottleLeft();
  // If the connection is closed, the next request reports that.
  return left == absl::ZeroDuration() ||
         !stream_->StaysOpenFor(std::min(left, limit)) || left <= limit;
}

absl::Status BrokerConnection::Send(std::string_view frames) {
  if (!AwaitQuota(timeout_))
    return MakeError(ErrorCode::kQuotaExceeded,
                     "a quota of the source delays the requests",
                     "raise the quota of this login at the source");
  broken_ = true;
  for (size_t at = 0; at < frames.size(); at += kPieceBytes)
    RETURN_IF_ERROR(stream_->Send(frames.substr(at, kPieceBytes), timeout_));
  return absl::OkStatus();
}

absl::StatusOr<BrokerConnection::Frame> BrokerConnection::ReceiveFrame(
    const CallLimits& limits) {
  char bytes[8] = {};
  const absl::Status received = stream_->Receive(
      bytes, sizeof(bytes), timeout_ + limits.wait + ThrottleLeft());
  const std::string_view start(bytes, sizeof(bytes));
  // An alert of TLS has only seven bytes.
  if (!greeted_ && start.starts_with("\x15\x03")) return TlsPortError();
  RETURN_IF_ERROR(received);
  kafka::Reader header(start);
  const int64_t announced = header.Int<uint32_t>();
  if (header.Int<uint32_t>() != correlation_++) {
    if (greeted_) return WrongResponse("belongs to another request");
    // HTTP/2 begins with a length of three bytes and the type SETTINGS.
    if (bytes[0] == 0 && bytes[3] == 4) return GrpcPortError();
    return ForeignPortError(start.starts_with("HTTP/")
                                ? "serves HTTP, not Kafka's protocol"
                                : "does not serve Kafka's protocol");
  }
  if (announced < 4 || announced > limits.response_bytes_max)
    return WrongResponse(absl::StrCat("has ", announced,
                                      " bytes, instead of 4 to ",
                                      limits.response_bytes_max));
  const size_t size = announced - 4;
  // make_shared would fill the buffer with zeros.
  const std::shared_ptr<char[]> buffer(new char[size]);
  for (size_t at = 0; at < size; at += kPieceBytes)
    RETURN_IF_ERROR(stream_->Receive(
        buffer.get() + at, std::min(size - at, kPieceBytes), timeout_));
  return Frame{{buffer.get(), size}, buffer};
}

}  // namespace barnabas::kafka_client
