// BrokerConnection: blocking requests to one broker.
//
// Call Greet first, and then LogIn if the listener uses SASL. Use a connection
// on one thread at a time. The error codes inside a response are left to the
// caller. After a failed transfer or a malformed response, it is broken.
#ifndef BARNABAS_TOOLS_KAFKA_CLIENT_BROKER_CONNECTION_H_
#define BARNABAS_TOOLS_KAFKA_CLIENT_BROKER_CONNECTION_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "proto/types/status_macros.h"
#include "proto/types/units.h"
#include "storage/env/clock.h"
#include "storage/env/tls/client_stream.h"
#include "tools/kafka_client/client_settings.h"
#include "tools/kafka_client/messages.h"

namespace barnabas::kafka_client {

struct CallLimits {
  kafka::Version version_max = kafka::kNoVersion;
  // The time for which the request lets the broker wait.
  absl::Duration wait = {};
  int64_t response_bytes_max = 100 * kMiB;
};

class BrokerConnection {
 public:
  // `timeout` applies to the start of a response, and to each MiB of a message.
  BrokerConnection(std::unique_ptr<tls::ClientStream> stream,
                   std::string client_id, const env::Clock* clock,
                   absl::Duration timeout)
      : client_id_(std::move(client_id)),
        timeout_(timeout),
        clock_(*clock),
        stream_(std::move(stream)) {}

  // Asks for the versions of the broker.
  absl::Status Greet(absl::Duration timeout);
  absl::Status LogIn(const SaslSettings& settings, const std::string& secret);

  // Returns the newest version of both sides, or UNSUPPORTED_FEATURE.
  template <typename Request>
  absl::StatusOr<kafka::Version> VersionOf(
      kafka::Version max = kafka::kNoVersion) const {
    return Negotiate(Request::kApi, Usage<Request>::kOldest,
                     std::min(max, Usage<Request>::kNewest));
  }

  template <typename Request>
  absl::StatusOr<Reply<Request>> Call(const Request& request,
                                      const CallLimits& limits = {}) {
    ASSIGN_OR_RETURN(const auto version,
                     VersionOf<Request>(limits.version_max));
    ASSIGN_OR_RETURN(const std::string frame,
                     EncodeRequest(request, version, correlation_, client_id_));
    RETURN_IF_ERROR(Send(frame));
    return Receive<Request>(version, limits);
  }

  // Sends many requests in each round trip. Returns their replies in order.
  template <typename Request>
  absl::StatusOr<std::vector<Reply<Request>>> CallEach(
      const std::vector<Request>& requests) {
    ASSIGN_OR_RETURN(const auto version, VersionOf<Request>());
    std::vector<Reply<Request>> replies;
    while (replies.size() < requests.size()) {
      std::string frames;
      uint32_t count = 0;
      for (; replies.size() + count < requests.size(); ++count) {
        ASSIGN_OR_RETURN(
            const std::string frame,
            EncodeRequest(requests[replies.size() + count], version,
                          correlation_ + count, client_id_));
        if (count > 0 && frames.size() + frame.size() > kPipelineBytesMax)
          break;
        frames += frame;
      }
      RETURN_IF_ERROR(Send(frames));
      for (; count > 0; --count) {
        ASSIGN_OR_RETURN(replies.emplace_back(), Receive<Request>(version, {}));
      }
    }
    return replies;
  }

  // Waits at most `limit` for the end of the broker's throttle time (KIP-219).
  // Returns whether a request may be sent.
  bool AwaitQuota(absl::Duration limit);

  bool broken() const { return broken_; }
  // Whether the session of the login ends soon (KIP-368).
  bool expiring() const { return clock_.Monotonic() >= renewal_; }
  bool certificate_requested() const {
    return stream_->certificate_requested();
  }

 private:
  // The buffers of the sockets hold this much. With more, both sides could wait
  // to send.
  static constexpr size_t kPipelineBytesMax = 16 * kKiB;

  struct Frame {
    std::string_view bytes;
    std::shared_ptr<const void> keeper;
  };

  absl::StatusOr<kafka::Version> Negotiate(const kafka::Api& api,
                                           kafka::Version oldest,
                                           kafka::Version newest) const;
  absl::Status Send(std::string_view frames);
  absl::StatusOr<Frame> ReceiveFrame(const CallLimits& limits);
  void OnThrottle(int32_t time_ms);
  absl::Duration ThrottleLeft() const;

  template <typename Request>
  absl::StatusOr<Reply<Request>> Receive(kafka::Version version,
                                         const CallLimits& limits) {
    broken_ = true;
    ASSIGN_OR_RETURN(Frame frame, ReceiveFrame(limits));
    ASSIGN_OR_RETURN(Reply<Request> reply,
                     DecodeResponse<Request>(frame.bytes, version));
    broken_ = false;
    reply.keeper = std::move(frame.keeper);
    if constexpr (requires { reply.throttle_time_ms; })
      OnThrottle(reply.throttle_time_ms);
    return reply;
  }

  const std::string client_id_;
  const absl::Duration timeout_;
  const env::Clock& clock_;

  const std::unique_ptr<tls::ClientStream> stream_;
  std::map<int16_t, kafka::ApiVersionsResponse::ApiKey> versions_ = {
      {kafka::ApiVersionsRequest::kApi.key, {}}};
  // The id of the next response.
  uint32_t correlation_ = 1;
  bool greeted_ = false;
  bool broken_ = false;
  absl::Duration throttle_end_ = -absl::InfiniteDuration();
  absl::Duration renewal_ = absl::InfiniteDuration();
};

// The errors for a port that expects TLS, and for one that serves gRPC.
absl::Status TlsPortError();
absl::Status GrpcPortError();

}  // namespace barnabas::kafka_client

#endif  // BARNABAS_TOOLS_KAFKA_CLIENT_BROKER_CONNECTION_H_
