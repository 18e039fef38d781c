#include "broker/authentication/token_claims.h"

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "metadata/access/principal.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {
namespace {

constexpr int64_t kClockToleranceMs = 60'000;
constexpr size_t kTokenGroupsMax = 200;

absl::Status RefusedClaim(const std::string& pointer, const std::string& what) {
  return MakeError(ErrorCode::kUnauthenticated,
                   absl::StrCat("the claim ", pointer, " of the token ", what),
                   "get a token that fits \"authentication.issuers\" in the "
                   "node file of the broker");
}

absl::StatusOr<std::string> PrefixedName(const std::string& name,
                                         const std::string& pointer,
                                         const std::string& prefix,
                                         const v1::NodeAuthentication& config) {
  if (name.empty())
    return RefusedClaim(pointer, "is missing, empty or not a string");
  const absl::Status valid = access::CheckCredentialName(prefix + name);
  if (!valid.ok())
    return RefusedClaim(pointer, absl::StrCat("is refused: ", valid.message()));
  if (!prefix.empty()) return prefix + name;
  for (const v1::TokenIssuer& other : config.issuers()) {
    if (!other.prefix().empty() && name.starts_with(other.prefix()))
      return RefusedClaim(pointer, "begins with the prefix of another issuer");
  }
  return name;
}

// A token whose groups are unknown is refused, because a deny may name one.
absl::StatusOr<std::vector<std::string>> GroupsOfToken(
    const credentials::Token& token, const v1::TokenIssuer& issuer) {
  const std::string& pointer = issuer.groups_claim();
  const std::string claim = pointer.substr(0, pointer.find('/', 1));
  ASSIGN_OR_RETURN(auto groups, token.Texts(pointer));
  // OpenID Connect Core, section 5.6.2, and the two short forms of Entra ID.
  if (token.Has("/_claim_names" + claim) ||
      (claim == "/groups" && groups.empty() &&
       (token.Has("/hasgroups") || token.Has("/groups:src1")))) {
    return MakeError(
        ErrorCode::kUnauthenticated,
        absl::StrCat("the issuer has left the claim ", pointer,
                     " out of the token, so its groups are unknown"),
        "let the issuer send fewer groups, for example only those that are "
        "assigned to the application");
  }
  if (issuer.groups_required() && !token.Has(pointer))
    return RefusedClaim(pointer, "is missing");
  // No rule can name these groups.
  std::erase_if(groups, [&](const std::string& group) {
    return group.empty() ||
           issuer.prefix().size() + group.size() > access::kNameBytesMax;
  });
  return groups;
}

// Returns a fingerprint, or "" for a token that is not bound.
absl::StatusOr<std::string> BoundCertificateOf(
    const credentials::Token& token) {
  if (!token.Has("/cnf")) return "";
  std::string digest;
  if (absl::WebSafeBase64Unescape(token.Text("/cnf/x5t#S256"), &digest) &&
      !digest.empty())
    return absl::BytesToHexString(digest);
  return MakeError(
      ErrorCode::kUnauthenticated,
      "the claim /cnf binds the token in a way that the broker cannot check",
      "get a token that is bound to a certificate with x5t#S256, or is not "
      "bound");
}

absl::Status CheckAudience(const credentials::Token& token,
                           const v1::TokenIssuer& issuer,
                           const std::string& cluster_id) {
  const std::string& audience =
      issuer.audience().empty() ? cluster_id : issuer.audience();
  const std::string pointer =
      issuer.audience_claim().empty() ? "/aud" : issuer.audience_claim();
  ASSIGN_OR_RETURN(const auto audiences, token.Texts(pointer));
  if (std::count(audiences.begin(), audiences.end(), audience) > 0)
    return absl::OkStatus();
  absl::Status refusal =
      RefusedClaim(pointer, "lacks the audience \"" + audience + "\"");
  if (!audiences.empty() || !token.Has("/client_id")) return refusal;
  return WithHint(refusal,
                  "if the issuer sends no audience, set its \"audience_claim\" "
                  "to /client_id in the node file of the broker");
}

absl::StatusOr<access::Login> NamesOfToken(
    const credentials::Token& token, const v1::TokenIssuer& issuer,
    const v1::NodeAuthentication& config) {
  const std::string subject =
      issuer.subject_claim().empty() ? "/sub" : issuer.subject_claim();
  ASSIGN_OR_RETURN(
      const std::string user,
      PrefixedName(token.Text(subject), subject, issuer.prefix(), config));
  if (issuer.prefix().empty() && user.find('=') != user.npos)
    return RefusedClaim(subject,
                        "contains '=', like the name of a certificate");
  access::Login login{.principal = access::kUserKind + user,
                      .subject = token.Text(subject)};
  if (issuer.groups_claim().empty()) return login;
  ASSIGN_OR_RETURN(const auto groups, GroupsOfToken(token, issuer));
  if (groups.size() > kTokenGroupsMax)
    return RefusedClaim(
        issuer.groups_claim(),
        absl::StrCat("has more than ", kTokenGroupsMax, " groups"));
  for (const std::string& group : groups) {
    ASSIGN_OR_RETURN(
        const std::string name,
        PrefixedName(group, issuer.groups_claim(), issuer.prefix(), config));
    login.groups.push_back(access::kGroupKind + name);
  }
  return login;
}

}  // namespace

absl::StatusOr<int64_t> TokenTimes::ExpiryAt(int64_t now_ms) const {
  if (now_ms < begin_ms - kClockToleranceMs) {
    return MakeError(ErrorCode::kUnauthenticated,
                     absl::StrCat("the token becomes valid only in ",
                                  (begin_ms - now_ms) / 1000, " s"),
                     "check the clocks of the issuer and the broker");
  }
  if (now_ms < end_ms) return end_ms;
  if (now_ms < end_ms + kClockToleranceMs) return end_ms + kClockToleranceMs;
  return MakeError(
      ErrorCode::kCredentialsExpired,
      absl::StrCat("the token expired ", (now_ms - end_ms) / 1000, " s ago"),
      "get a new token");
}

absl::StatusOr<TokenClaims> ReadClaims(const credentials::Token& token,
                                       const v1::TokenIssuer& issuer,
                                       const v1::NodeAuthentication& config,
                                       const std::string& cluster_id) {
  RETURN_IF_ERROR(CheckAudience(token, issuer, cluster_id));
  ASSIGN_OR_RETURN(const auto begin_ms, token.TimeMs("/nbf"));
  ASSIGN_OR_RETURN(const auto end_ms, token.TimeMs("/exp"));
  if (!end_ms.has_value()) return RefusedClaim("/exp", "is missing");
  TokenClaims claims;
  claims.times = {begin_ms.value_or(0), *end_ms};
  ASSIGN_OR_RETURN(claims.login, NamesOfToken(token, issuer, config));
  ASSIGN_OR_RETURN(claims.login.certificate, BoundCertificateOf(token));
  return claims;
}

}  // namespace barnabas::broker
