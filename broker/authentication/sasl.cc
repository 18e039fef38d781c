#include "broker/authentication/sasl.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "broker/authentication/password_verifier.h"
#include "metadata/access/principal.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/env/credentials/jwt.h"
#include "storage/env/credentials/scram.h"

namespace barnabas::broker {
namespace {

constexpr char kSaslPlain[] = "PLAIN";
constexpr char kSaslScram256[] = "SCRAM-SHA-256";
constexpr char kSaslScram512[] = "SCRAM-SHA-512";
constexpr char kSaslBearer[] = "OAUTHBEARER";
constexpr size_t kSaslMessageBytesMax = credentials::kTokenBytesMax + 4096;
constexpr size_t kScramNonceBytes = 18;

absl::Status BadSaslMessage(const std::string& what) {
  return MakeError(ErrorCode::kUnauthenticated, "the SASL message " + what,
                   "check the SASL settings of the client");
}

absl::Status OtherAuthorizationId() {
  return BadSaslMessage("has an authorization id that is not the user");
}

// `saslname` of RFC 5802, section 7.
absl::StatusOr<std::string> DecodeSaslName(const std::string& text) {
  if (absl::StrContains(absl::StrReplaceAll(text, {{"=2C", ""}, {"=3D", ""}}),
                        '='))
    return BadSaslMessage("has an unescaped '=' in a name");
  return absl::StrReplaceAll(text, {{"=2C", ","}, {"=3D", "="}});
}

// The first message of SCRAM and OAUTHBEARER (RFC 5801, section 4).
struct Gs2Message {
  std::string header;
  std::string authorization_id;
  std::string rest;
};

absl::StatusOr<Gs2Message> ParseGs2(const std::string& message) {
  if (message.starts_with("p="))
    return BadSaslMessage("requires channel binding, which is not offered");
  const std::vector<std::string> parts =
      absl::StrSplit(message, absl::MaxSplits(',', 2));
  if (parts.size() != 3 || (parts[0] != "n" && parts[0] != "y") ||
      (!parts[1].empty() && !parts[1].starts_with("a=")))
    return BadSaslMessage("does not begin with a GS2 header");
  ASSIGN_OR_RETURN(std::string id,
                   DecodeSaslName(parts[1].empty() ? "" : parts[1].substr(2)));
  return Gs2Message{absl::StrCat(parts[0], ",", parts[1], ","), std::move(id),
                    parts[2]};
}

// RFC 7628, section 3.1. Other keys than "auth" are ignored.
absl::StatusOr<std::string> BearerTokenOf(const std::string& pairs) {
  constexpr std::string_view kKey = "\1auth=";
  const size_t key = pairs.find(kKey);
  if (!pairs.starts_with('\1') || !pairs.ends_with("\1\1") ||
      key == pairs.npos || key != pairs.rfind(kKey))
    return BadSaslMessage("is not a list of pairs with one key \"auth\"");
  const size_t begin = key + kKey.size();
  const std::string value =
      pairs.substr(begin, pairs.find('\1', begin) - begin);
  if (!absl::StartsWithIgnoreCase(value, "Bearer "))
    return BadSaslMessage("has no bearer token");
  return std::string(absl::StripAsciiWhitespace(value.substr(value.find(' '))));
}

Authenticator::Done AsLastStep(SaslExchange::Done done) {
  return [done = std::move(done)](absl::StatusOr<access::Login> login) mutable {
    if (!login.ok()) return done(login.status());
    done(SaslExchange::Step{.login = *std::move(login)});
  };
}

}  // namespace

std::vector<std::string> SaslMechanisms(const Authenticator& authenticator) {
  const bool passwords = authenticator.config().passwords();
  const bool tokens = !authenticator.config().issuers().empty();
  std::vector<std::string> names;
  if (passwords || tokens) names.emplace_back(kSaslPlain);
  if (passwords) names.insert(names.end(), {kSaslScram256, kSaslScram512});
  if (tokens) names.emplace_back(kSaslBearer);
  return names;
}

std::shared_ptr<SaslExchange> SaslExchange::Begin(Authenticator* authenticator,
                                                  std::string_view mechanism,
                                                  std::string host) {
  const std::vector<std::string> offered = SaslMechanisms(*authenticator);
  if (std::count(offered.begin(), offered.end(), mechanism) == 0)
    return nullptr;
  return std::shared_ptr<SaslExchange>(
      new SaslExchange(authenticator, mechanism, std::move(host)));
}

SaslExchange::SaslExchange(Authenticator* authenticator,
                           std::string_view mechanism, std::string host)
    : mechanism_(mechanism),
      host_(std::move(host)),
      authenticator_(authenticator) {}

void SaslExchange::Continue(const std::string& message, Done done) {
  const State state = std::exchange(state_, State::kEnded);
  if (state == State::kEnded)
    return Fail(BadSaslMessage("follows the end of the exchange"),
                std::move(done));
  if (message.size() > kSaslMessageBytesMax)
    return Fail(BadSaslMessage(absl::StrCat("has more than ",
                                            kSaslMessageBytesMax, " bytes")),
                std::move(done));
  if (mechanism_ == kSaslPlain) return OnPlain(message, std::move(done));
  if (mechanism_ == kSaslBearer) return OnBearer(message, std::move(done));
  // With SCRAM, only the client does the slow hashing.
  absl::StatusOr<Step> step =
      state == State::kFirst ? OnScramFirst(message) : OnScramProof(message);
  if (!step.ok()) return Fail(step.status(), std::move(done));
  done(std::move(step));
}

void SaslExchange::Fail(absl::Status error, Done done) {
  authenticator_->Refuse(std::move(error), AsLastStep(std::move(done)));
}

void SaslExchange::OnPlain(const std::string& message, Done done) {
  const std::vector<std::string> parts =
      absl::StrSplit(message, absl::MaxSplits('\0', 3));
  if (parts.size() != 3)
    return Fail(BadSaslMessage("does not have the three parts of PLAIN"),
                std::move(done));
  if (!parts[0].empty() && parts[0] != parts[1])
    return Fail(OtherAuthorizationId(), std::move(done));
  authenticator_->AuthenticatePassword(parts[1], parts[2], host_,
                                       AsLastStep(std::move(done)));
}

void SaslExchange::OnBearer(const std::string& message, Done done) {
  const absl::StatusOr<Gs2Message> first = ParseGs2(message);
  if (!first.ok()) return Fail(first.status(), std::move(done));
  const absl::StatusOr<std::string> token = BearerTokenOf(first->rest);
  if (!token.ok()) return Fail(token.status(), std::move(done));
  authenticator_->AuthenticateToken(
      *token, host_,
      [authenticator = authenticator_, id = first->authorization_id,
       last = AsLastStep(std::move(done))](
          absl::StatusOr<access::Login> login) mutable {
        if (login.ok() && !id.empty() && id != login->subject &&
            login->principal != access::kUserKind + id)
          return authenticator->Refuse(OtherAuthorizationId(), std::move(last));
        last(std::move(login));
      });
}

absl::StatusOr<PasswordVerifier> SaslExchange::CurrentVerifier() const {
  ASSIGN_OR_RETURN(const auto rules, authenticator_->CurrentRules());
  return PasswordVerifier(*rules, user_,
                          mechanism_ == kSaslScram256
                              ? credentials::Hash::kSha256
                              : credentials::Hash::kSha512);
}

absl::StatusOr<SaslExchange::Step> SaslExchange::OnScramFirst(
    const std::string& message) {
  ASSIGN_OR_RETURN(const Gs2Message first, ParseGs2(message));
  // Optional extensions follow the nonce. A mandatory one would be first.
  const std::vector<std::string> parts =
      absl::StrSplit(first.rest, absl::MaxSplits(',', 2));
  if (parts.size() < 2 || !parts[0].starts_with("n=") ||
      !parts[1].starts_with("r=") || parts[1] == "r=" ||
      !std::all_of(parts[1].begin(), parts[1].end(), absl::ascii_isgraph))
    return BadSaslMessage("does not have the user and the nonce of SCRAM");
  ASSIGN_OR_RETURN(user_, DecodeSaslName(parts[0].substr(2)));
  if (!first.authorization_id.empty() && first.authorization_id != user_)
    return OtherAuthorizationId();
  ASSIGN_OR_RETURN(const PasswordVerifier verifier, CurrentVerifier());
  gs2_header_ = first.header;
  client_nonce_ = parts[1].substr(2);
  nonce_ = client_nonce_ +
           absl::BytesToHexString(credentials::RandomBytes(kScramNonceBytes));
  std::string reply =
      absl::StrCat("r=", nonce_, ",s=", absl::Base64Escape(verifier.salt()),
                   ",i=", verifier.iterations());
  transcript_ = absl::StrCat(first.rest, ",", reply, ",");
  state_ = State::kProof;
  return Step{.reply = std::move(reply)};
}

absl::StatusOr<SaslExchange::Step> SaslExchange::OnScramProof(
    const std::string& message) const {
  const std::vector<std::string> parts =
      absl::StrSplit(message, absl::MaxSplits(',', 2));
  const size_t last = message.rfind(",p=");
  std::string proof;
  if (parts.size() < 3 || last == message.npos ||
      !absl::Base64Unescape(message.substr(last + 3), &proof))
    return BadSaslMessage("does not end with the proof of SCRAM");
  if (parts[0] != "c=" + absl::Base64Escape(gs2_header_))
    return BadSaslMessage("does not repeat the GS2 header");
  // librdkafka before 2.6.1 repeats its own nonce.
  if (parts[1] != "r=" + nonce_ && parts[1] != "r=" + client_nonce_ + nonce_)
    return BadSaslMessage("does not repeat the nonce of the broker");
  // The user may have changed since the first message.
  ASSIGN_OR_RETURN(const PasswordVerifier verifier, CurrentVerifier());
  const std::string auth_message = transcript_ + message.substr(0, last);
  ASSIGN_OR_RETURN(access::Login login,
                   verifier.CheckProof(auth_message, proof));
  return Step{"v=" + absl::Base64Escape(verifier.ServerSignature(auth_message)),
              std::move(login)};
}

}  // namespace barnabas::broker
