// SaslExchange: the server's side of one SASL login.
//
// PLAIN (RFC 4616) and OAUTHBEARER (RFC 7628) take one message, SCRAM (RFC
// 5802) takes two. As in Kafka, there is no SASLprep or channel binding. An
// authorization id must be empty or the user, with or without the prefix of its
// issuer. Errors are as in Authenticator.
//
//   state    valid message                  other message
//   first    SCRAM: proof; others: ended    ended
//   proof    ended                          ended
//   ended    none is valid                  ended
#ifndef BARNABAS_BROKER_AUTHENTICATION_SASL_H_
#define BARNABAS_BROKER_AUTHENTICATION_SASL_H_

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "broker/authentication/authenticator.h"
#include "broker/authentication/password_verifier.h"
#include "metadata/access/caller.h"

namespace barnabas::broker {

std::vector<std::string> SaslMechanisms(const Authenticator& authenticator);

class SaslExchange {
 public:
  struct Step {
    std::string reply = {};
    // Set in the last step.
    std::optional<access::Login> login = std::nullopt;
  };
  using Done = absl::AnyInvocable<void(absl::StatusOr<Step>)>;

  // Returns null if the mechanism is not offered.
  static std::shared_ptr<SaslExchange> Begin(Authenticator* authenticator,
                                             std::string_view mechanism,
                                             std::string host);

  // Call it from any thread, but for one message at a time. `done` runs exactly
  // once, possibly at once, and also if the exchange is destroyed meanwhile.
  void Continue(const std::string& message, Done done);

 private:
  enum class State { kFirst, kProof, kEnded };

  SaslExchange(Authenticator* authenticator, std::string_view mechanism,
               std::string host);

  void OnPlain(const std::string& message, Done done);
  void OnBearer(const std::string& message, Done done);
  absl::StatusOr<Step> OnScramFirst(const std::string& message);
  absl::StatusOr<Step> OnScramProof(const std::string& message) const;
  absl::StatusOr<PasswordVerifier> CurrentVerifier() const;
  void Fail(absl::Status error, Done done);

  // Constants.
  const std::string mechanism_;
  const std::string host_;

  // Collaborators, not owned.
  Authenticator* const authenticator_;

  // State. The strings are from the first step of SCRAM.
  State state_ = State::kFirst;
  std::string user_;
  std::string gs2_header_;
  std::string client_nonce_;
  std::string nonce_;
  std::string transcript_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_AUTHENTICATION_SASL_H_
