// PasswordVerifier: what a password or a SCRAM proof is checked against.
//
// An unknown user gets a false verifier, whose salt is the same on all brokers.
// It causes the same work as a real one, and accepts nothing.
#ifndef BARNABAS_BROKER_AUTHENTICATION_PASSWORD_VERIFIER_H_
#define BARNABAS_BROKER_AUTHENTICATION_PASSWORD_VERIFIER_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "metadata/access/caller.h"
#include "metadata/access/rules.h"
#include "storage/env/credentials/scram.h"

namespace barnabas::broker {

class PasswordVerifier {
 public:
  // Without `hash`, it prefers SHA-256, which is faster.
  PasswordVerifier(const access::Rules& rules, std::string name,
                   std::optional<credentials::Hash> hash);

  const std::string& salt() const { return stored_.salt(); }
  int32_t iterations() const { return stored_.iterations(); }
  // Null for a false verifier.
  const std::shared_ptr<const access::User>& user() const { return user_; }

  // Both have one error, UNAUTHENTICATED. The first takes milliseconds.
  absl::StatusOr<access::Login> CheckPassword(std::string_view password) const;
  absl::StatusOr<access::Login> CheckProof(std::string_view auth_message,
                                           std::string_view proof) const;
  std::string ServerSignature(std::string_view auth_message) const;

 private:
  absl::StatusOr<access::Login> LoginIf(bool correct) const;

  std::string name_;
  credentials::Hash hash_;
  std::shared_ptr<const access::User> user_;
  v1::ScramVerifier stored_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_AUTHENTICATION_PASSWORD_VERIFIER_H_
