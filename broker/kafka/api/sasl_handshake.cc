// SaslHandshake. There are no mechanisms. The API is listed so that a client
// that is configured for SASL reports this, and not a closed connection.
#include "broker/kafka/api/admin_apis.h"
#include "proto/types/error.h"

namespace barnabas::broker {

void ServeSaslHandshake(const KafkaCallPtr& call, kafka::SaslHandshakeRequest) {
  call->Log(
      MakeError(ErrorCode::kUnsupportedFeature, "SASL is not supported",
                "set security.protocol of the client to PLAINTEXT or SSL"));
  call->Reply(kafka::SaslHandshakeResponse{
      .error_code = call->Count(kafka::Error::kUnsupportedSaslMechanism)});
}

}  // namespace barnabas::broker
