#include "broker/authentication/password_verifier.h"

#include <string>
#include <utility>

#include "metadata/access/authorizer.h"
#include "metadata/access/principal.h"
#include "proto/types/error.h"

namespace barnabas::broker {

PasswordVerifier::PasswordVerifier(const access::Rules& rules, std::string name,
                                   std::optional<credentials::Hash> hash)
    : name_(std::move(name)), hash_(hash.value_or(credentials::Hash::kSha256)) {
  // Computed for known users too, so that both take the same time.
  stored_.set_salt(credentials::Hmac(hash_, rules.salt_key, name_)
                       .substr(0, credentials::kSaltBytes));
  stored_.set_iterations(access::kIterationsMin);
  const auto* const user = rules.users.Find(name_);
  if (user == nullptr) return;
  if (!hash.has_value() &&
      (*user)->Find(v1::SCRAM_MECHANISM_SHA_256) == nullptr)
    hash_ = credentials::Hash::kSha512;
  const v1::ScramVerifier* const stored = (*user)->Find(
      hash_ == credentials::Hash::kSha256 ? v1::SCRAM_MECHANISM_SHA_256
                                          : v1::SCRAM_MECHANISM_SHA_512);
  if (stored == nullptr) return;
  user_ = *user;
  stored_ = *stored;
}

absl::StatusOr<access::Login> PasswordVerifier::CheckPassword(
    std::string_view password) const {
  const credentials::ScramKeys keys = credentials::KeysOf(
      hash_,
      credentials::SaltedPassword(hash_, password, salt(), iterations()));
  return LoginIf(
      credentials::SecretsEqual(keys.stored_key, stored_.stored_key()));
}

absl::StatusOr<access::Login> PasswordVerifier::CheckProof(
    std::string_view auth_message, std::string_view proof) const {
  return LoginIf(credentials::IsClientProof(hash_, stored_.stored_key(),
                                            auth_message, proof));
}

std::string PasswordVerifier::ServerSignature(
    std::string_view auth_message) const {
  return credentials::Hmac(hash_, stored_.server_key(), auth_message);
}

absl::StatusOr<access::Login> PasswordVerifier::LoginIf(bool correct) const {
  // The error omits the name, because people also type passwords there.
  if (!correct || user_ == nullptr) {
    const absl::Status error = MakeError(
        ErrorCode::kUnauthenticated, "the user name or the password is wrong",
        "check both; `barnabas security user list` shows the "
        "users to an administrator");
    return user_ == nullptr ? error : access::WithTriedUser(error, name_);
  }
  return access::Login{
      .principal = access::kUserKind + name_,
      .validity = {.user = name_, .user_created = user_->created}};
}

}  // namespace barnabas::broker
