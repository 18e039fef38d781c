// KafkaLogin: who the client of a Kafka connection is.
//
// A connection begins as the user of its certificate, or as anonymous. SASL
// replaces that identity, and may be repeated with the same principal and
// mechanism (KIP-368). ApiVersions is permitted in every state.
//
//   state         SaslHandshake   SASL message          other request
//   kNew          kExchange       error                 kWithoutSasl, or error
//   kWithoutSasl  error           error                 kWithoutSasl
//   kExchange     error           kExchange, kLoggedIn  error
//   kLoggedIn     kExchange       error                 kLoggedIn, while valid
//
// The connection ends after every error, so a failed login never continues as
// the user of the certificate. Use the object on the loop of its connection.
#ifndef BARNABAS_BROKER_KAFKA_LOGIN_H_
#define BARNABAS_BROKER_KAFKA_LOGIN_H_

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "broker/authentication/sasl.h"
#include "broker/kafka/context.h"
#include "broker/kafka/served_api.h"
#include "metadata/access/caller.h"
#include "metadata/access/rules.h"
#include "storage/env/net/peer_certificate.h"

namespace barnabas::broker {

class KafkaLogin {
 public:
  // `peer` is "host:port".
  KafkaLogin(const KafkaContext* context, const std::string& peer);

  // Call it once, before the first request.
  void SetCertificate(const env::PeerCertificate& peer);

  // Whether the client has a credential or needs none, and is not logging in.
  bool IsAccepted() const;
  // Returns an error if a request of this API must end the connection.
  absl::Status Admit(const ServedApi& served, const access::Rules& rules);
  // Returns an error if the user was deleted or blocked, or the token's key was
  // withdrawn. An expired token is none: an idle client logs in again when it
  // next calls.
  absl::Status CheckNotRevoked() const;
  // Consecutive requests of one API and client id usually share the result.
  std::shared_ptr<const access::Caller> CallerOf(const ServedApi& served,
                                                 std::string_view client_id);
  const access::Identity& identity() const { return base_; }

  // Requires an authenticator. With `bare`, the SASL messages have no header.
  // Errors: UNSUPPORTED_FEATURE for the mechanism, PROTOCOL_ERROR for the
  // state.
  absl::Status BeginExchange(const std::string& mechanism, bool bare);
  // Null outside of kExchange.
  SaslExchange* exchange() const { return exchange_.get(); }
  bool ExpectsBareMessage() const { return exchange_ != nullptr && bare_; }
  // Takes the result of SaslExchange::Continue, and returns the reply.
  absl::StatusOr<std::string> OnStep(absl::StatusOr<SaslExchange::Step> step);
  // The remaining life of the token, or 0 for no limit.
  int64_t LifetimeMs() const;

 private:
  enum class State { kNew, kWithoutSasl, kExchange, kLoggedIn };

  // Whether this connection may use a correct credential.
  absl::Status CheckLogin(const access::Login& login) const;
  std::shared_ptr<access::Session> NewSession() const;
  void Record(std::string_view api, const absl::Status& result) const;

  const KafkaContext* const context_;

  State state_ = State::kNew;
  // Why the client needs SASL, if it does.
  absl::Status without_sasl_;
  std::shared_ptr<SaslExchange> exchange_;
  std::string mechanism_;
  bool bare_ = false;
  // The exchange is not the first one.
  bool renewing_ = false;

  // What all calls have in common, and the caller of the last one.
  access::Caller base_;
  std::shared_ptr<const access::Caller> last_;
  const kafka::Api* last_api_ = nullptr;
};

// Whether an error of OnStep is final. After others, the client may try again.
bool IsFailedLogin(const absl::Status& status);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_KAFKA_LOGIN_H_
