// SaslHandshake and SaslAuthenticate. They are listed also without an
// authenticator, so that a client that is configured for SASL reports the
// missing mechanism, and not a closed connection.
#include "broker/authentication/sasl.h"

#include <utility>

#include "absl/status/status.h"
#include "broker/kafka/api/admin_apis.h"
#include "broker/kafka/connection.h"
#include "broker/kafka/errors.h"
#include "proto/types/error.h"

namespace barnabas::broker {

void ServeSaslHandshake(const KafkaCallPtr& call,
                        const kafka::SaslHandshakeRequest& request) {
  kafka::SaslHandshakeResponse response;
  absl::Status status;
  if (const Authenticator* const authenticator =
          call->context().authenticator) {
    response.mechanisms = SaslMechanisms(*authenticator);
    status = call->connection().login().BeginExchange(
        request.mechanism, /*bare=*/call->version() == 0);
    if (!status.ok()) call->connection().EndAfterResponses();
  } else {
    status = MakeError(
        ErrorCode::kUnsupportedFeature, "SASL is not turned on",
        "set security.protocol of the client to PLAINTEXT or SSL, or add the "
        "section `authentication` to the node file");
  }
  if (!status.ok()) {
    call->Log(status);
    response.error_code =
        call->Count(CodeOf(status) == ErrorCode::kUnsupportedFeature
                        ? kafka::Error::kUnsupportedSaslMechanism
                        : kafka::Error::kIllegalSaslState);
  }
  call->Reply(response);
}

void ServeSaslAuthenticate(const KafkaCallPtr& call,
                           const kafka::SaslAuthenticateRequest& request) {
  KafkaConnection& connection = call->connection();
  if (connection.login().exchange() == nullptr) {
    if (call->context().authenticator != nullptr)
      connection.EndAfterResponses();
    return call->Reply(kafka::SaslAuthenticateResponse{
        .error_code = call->Count(kafka::Error::kIllegalSaslState),
        .error_message = KafkaMessageOf(
            MakeError(ErrorCode::kProtocolError, "no SASL exchange has begun",
                      "send SaslHandshake first"))});
  }
  connection.ContinueLogin(
      request.auth_bytes, [call](const absl::StatusOr<std::string>& reply) {
        kafka::SaslAuthenticateResponse response{
            .error_message = KafkaMessageOf(reply.status())};
        if (reply.ok()) {
          response.auth_bytes = *reply;
          response.session_lifetime_ms =
              call->connection().login().LifetimeMs();
        } else if (IsFailedLogin(reply.status())) {
          response.error_code =
              call->Count(kafka::Error::kSaslAuthenticationFailed);
        } else {
          // Clients give up after every error code, but they connect again.
          return call->Close(*response.error_message);
        }
        call->Reply(response);
      });
}

}  // namespace barnabas::broker
