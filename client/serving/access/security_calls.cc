#include "client/serving/access/security_calls.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "metadata/access/authorizer.h"
#include "proto/types/error.h"
#include "storage/env/credentials/scram.h"

namespace barnabas::rpc {
namespace {

constexpr int kPasswordsPerCallMax = 100;
constexpr size_t kPasswordBytesMax = 1024;

absl::Status CheckPassword(const v1::UserChange& change) {
  const std::string& password = change.password();
  if (password.empty() || password.size() > kPasswordBytesMax ||
      password.find('\0') != password.npos) {
    return MakeError(ErrorCode::kInvalidRequest,
                     "a password is empty, too long, or contains a zero byte",
                     "use 1 to 1,024 bytes of text");
  }
  if (change.iterations() == 0 ||
      (change.iterations() >= access::kIterationsMin &&
       change.iterations() <= access::kIterationsMax))
    return absl::OkStatus();
  return MakeError(ErrorCode::kInvalidRequest,
                   absl::StrCat("a password cannot have ", change.iterations(),
                                " iterations"),
                   absl::StrCat("use ", access::kIterationsMin, " to ",
                                access::kIterationsMax));
}

void AddVerifier(v1::ScramMechanism mechanism, credentials::Hash hash,
                 v1::UserChange& change) {
  v1::ScramVerifier& verifier = *change.add_verifiers();
  verifier.set_mechanism(mechanism);
  verifier.set_paired(true);
  verifier.set_iterations(
      std::max(change.iterations(), access::kIterationsMin));
  verifier.set_salt(credentials::RandomBytes(credentials::kSaltBytes));
  const credentials::ScramKeys keys = credentials::KeysOf(
      hash,
      credentials::SaltedPassword(hash, change.password(), verifier.salt(),
                                  verifier.iterations()));
  verifier.set_stored_key(keys.stored_key);
  verifier.set_server_key(keys.server_key);
}

}  // namespace

v1::WhoAmIResponse DescribeCaller(const access::Rules& rules,
                                  const access::Caller& caller) {
  v1::WhoAmIResponse response;
  response.set_principal(caller.principal);
  response.set_alias(caller.alias);
  response.set_host(caller.host);
  response.set_mode(rules.mode);
  for (const std::string& group : caller.groups) response.add_groups(group);
  for (const std::string& role : access::RolesOf(rules, caller))
    response.add_roles(role);
  if (caller.validity.expiry_ms.has_value())
    response.set_expiry_time_ms(*caller.validity.expiry_ms);
  return response;
}

void DeriveVerifiers(
    const access::Rules& rules, const access::Caller& caller,
    const v1::AlterUsersRequest& request, env::WorkerPool* workers,
    const std::function<void(absl::StatusOr<v1::AlterUsersRequest>)>& done) {
  int passwords = 0;
  absl::Status status;
  for (const v1::UserChange& change : request.changes()) {
    if (!change.has_password()) continue;
    if (++passwords == 1) status = access::CheckMayGrant(rules, caller);
    status.Update(CheckPassword(change));
    if (passwords > kPasswordsPerCallMax)
      status.Update(MakeError(ErrorCode::kLimitExceeded,
                              absl::StrCat("the request has more than ",
                                           kPasswordsPerCallMax, " passwords"),
                              "split the call"));
    if (!status.ok()) return done(status);
  }
  if (passwords == 0) return done(request);
  const bool taken = workers->Run([derived = request, done]() mutable {
    for (v1::UserChange& change : *derived.mutable_changes()) {
      if (!change.has_password()) continue;
      AddVerifier(v1::SCRAM_MECHANISM_SHA_256, credentials::Hash::kSha256,
                  change);
      AddVerifier(v1::SCRAM_MECHANISM_SHA_512, credentials::Hash::kSha512,
                  change);
      change.clear_password();
      change.clear_iterations();
    }
    done(std::move(derived));
  });
  if (!taken)
    done(MakeError(ErrorCode::kOverloaded, "the workers of this node are busy",
                   "try again later"));
}

absl::Status CheckForced(const v1::SetAuthorizationRequest& request,
                         int32_t node) {
  if (request.mode() != v1::AUTHORIZATION_MODE_ON || request.force())
    return absl::OkStatus();
  return MakeError(
      ErrorCode::kInvalidRequest,
      absl::StrCat("node ", node,
                   " cannot enforce the rules: ", kOpenPeerListener),
      absl::StrCat(
          kOpenPeerListenerHint,
          ", or add --force if only nodes can reach the peer listeners"));
}

}  // namespace barnabas::rpc
