#include "broker/authentication/authenticator.h"

#include <glog/logging.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "broker/authentication/password_verifier.h"
#include "broker/authentication/token_claims.h"
#include "metadata/access/principal.h"
#include "proto/types/error.h"
#include "proto/types/text.h"
#include "storage/env/credentials/jwt.h"

namespace barnabas::broker {
namespace {

constexpr int kDelayedFailuresMax = 10'000;

absl::Status StoppedAuthenticator() {
  return MakeError(ErrorCode::kShuttingDown, "the broker is stopping",
                   "use another broker");
}

absl::Status MethodIsOff(const char* method, const char* key) {
  return MakeError(
      ErrorCode::kUnauthenticated,
      absl::StrCat("this broker accepts no ", method),
      absl::StrCat("use another credential, or set \"authentication.", key,
                   "\" in its node file"));
}

absl::Status CredentialTooLong() {
  return MakeError(ErrorCode::kUnauthenticated,
                   absl::StrCat("the credential has more than ",
                                credentials::kTokenBytesMax, " bytes"),
                   "use a shorter one, for example a token with fewer claims");
}

}  // namespace

// A call that has no answer yet. One thread at a time uses it.
struct Authenticator::Attempt {
  // A stopped thread destroys its tasks.
  ~Attempt() {
    if (done != nullptr) done(StoppedAuthenticator());
  }

  Done done;
  absl::Duration begin;
  std::string host;
  // Absent for a token.
  std::optional<std::string> user;
  std::string secret;
  std::string cache_key;
  // Whether it has waited for the keys of its issuer.
  bool reloaded = false;
};

absl::StatusOr<std::unique_ptr<Authenticator>> Authenticator::Start(Deps deps) {
  CHECK(deps.clock != nullptr && deps.rules != nullptr)
      << "an authenticator needs a clock and rules";
  return std::unique_ptr<Authenticator>(new Authenticator(std::move(deps)));
}

Authenticator::Authenticator(Deps deps)
    : deps_(std::move(deps)),
      replies_({.clock = &timer_clock_, .name = "logins"}),
      passwords_("passwords", FairWorker::Priority::kLow),
      tokens_("tokens", FairWorker::Priority::kNormal) {
  for (const v1::TokenIssuer& issuer : config().issuers())
    issuers_.push_back(std::make_unique<IssuerKeys>(
        issuer, deps_.key_intervals,
        deps_.key_store == nullptr ? nullptr : deps_.key_store(issuer),
        deps_.registry));
}

Authenticator::~Authenticator() { Stop(); }

void Authenticator::Stop() {
  if (stopped_.exchange(true)) return;
  passwords_.Stop();
  tokens_.Stop();
  for (const auto& issuer : issuers_) issuer->Stop();
  replies_.Stop();
}

std::vector<std::string> Authenticator::Faults() const {
  std::vector<std::string> faults;
  for (const auto& issuer : issuers_) {
    std::string fault = issuer->Fault();
    if (!fault.empty()) faults.push_back(std::move(fault));
  }
  return faults;
}

std::string Authenticator::Summary() const {
  std::set<std::string> parts = {config().passwords() ? "passwords"
                                                      : "no passwords"};
  if (config().anonymous()) parts.insert("anonymous callers");
  for (const auto& issuer : issuers_)
    parts.insert(absl::StrCat("tokens of ", issuer->config().issuer(),
                              " (settings and keys ", issuer->Fingerprint(),
                              ")"));
  return absl::StrJoin(parts, ", ");
}

absl::StatusOr<std::shared_ptr<const access::Rules>>
Authenticator::CurrentRules() const {
  if (stopped_) return StoppedAuthenticator();
  std::shared_ptr<const access::Rules> rules = deps_.rules();
  if (rules != nullptr) return rules;
  return MakeError(
      ErrorCode::kBrokerNotAvailable,
      "the broker has no metadata yet, so it cannot check credentials",
      "try again, or use another broker");
}

void Authenticator::Authenticate(std::string_view authorization_header,
                                 const std::string& host, Done done) {
  const absl::string_view header = AsAbsl(authorization_header);
  const absl::string_view scheme = header.substr(0, header.find(' '));
  const absl::string_view value =
      absl::StripAsciiWhitespace(header.substr(scheme.size()));
  if (absl::EqualsIgnoreCase(scheme, "Bearer"))
    return AuthenticateToken(AsStd(value), host, std::move(done));
  std::string decoded;
  if (!absl::EqualsIgnoreCase(scheme, "Basic") ||
      !absl::Base64Unescape(value, &decoded) ||
      !absl::StrContains(decoded, ':')) {
    return Refuse(
        MakeError(
            ErrorCode::kUnauthenticated,
            "the header \"authorization\" is malformed",
            "send \"Bearer TOKEN\", or \"Basic \" and USER:PASSWORD in base64"),
        std::move(done));
  }
  const std::string_view pair = decoded;
  const size_t colon = pair.find(':');
  AuthenticatePassword(pair.substr(0, colon), pair.substr(colon + 1), host,
                       std::move(done));
}

void Authenticator::AuthenticatePassword(std::string_view user,
                                         std::string_view password,
                                         const std::string& host, Done done) {
  if (user == access::kTokenUser)
    return AuthenticateToken(password, host, std::move(done));
  if (!config().passwords())
    return Refuse(MethodIsOff("passwords", "passwords"), std::move(done));
  Begin(user, password, host, std::move(done));
}

void Authenticator::AuthenticateToken(std::string_view token,
                                      const std::string& host, Done done) {
  if (issuers_.empty())
    return Refuse(MethodIsOff("tokens", "issuers"), std::move(done));
  Begin(std::nullopt, token, host, std::move(done));
}

void Authenticator::Refuse(absl::Status error, Done done) {
  Finish(NewAttempt(std::move(done)), std::move(error));
}

void Authenticator::Begin(std::optional<std::string_view> user,
                          std::string_view secret, const std::string& host,
                          Done done) {
  if (user.value_or("").size() + secret.size() > credentials::kTokenBytesMax)
    return Refuse(CredentialTooLong(), std::move(done));
  const auto rules = CurrentRules();
  if (!rules.ok()) return Refuse(rules.status(), std::move(done));
  std::string key = user.has_value() ? cache_.KeyOfPassword(*user, secret, host)
                                     : cache_.KeyOfToken(secret);
  if (auto login = cache_.Find(key, **rules, deps_.clock->WallMs()))
    return done(*std::move(login));
  const SharedAttempt attempt = NewAttempt(std::move(done));
  attempt->host = host;
  attempt->user = user;
  attempt->secret = secret;
  attempt->cache_key = std::move(key);
  Enqueue(attempt);
}

Authenticator::SharedAttempt Authenticator::NewAttempt(Done done) const {
  auto attempt = std::make_shared<Attempt>();
  attempt->done = std::move(done);
  attempt->begin = timer_clock_.Monotonic();
  return attempt;
}

void Authenticator::Enqueue(const SharedAttempt& attempt) {
  FairWorker& worker = attempt->user.has_value() ? passwords_ : tokens_;
  const absl::Status queued =
      worker.Run(attempt->host, [this, attempt] { Verify(attempt); });
  if (!queued.ok()) Finish(attempt, queued);
}

void Authenticator::Verify(const SharedAttempt& attempt) {
  const auto rules = CurrentRules();
  if (!rules.ok()) return Finish(attempt, rules.status());
  // A client often begins with several calls at once.
  if (auto login =
          cache_.Find(attempt->cache_key, **rules, deps_.clock->WallMs()))
    return Finish(attempt, *std::move(login));
  if (!attempt->user.has_value()) return VerifyToken(attempt);
  const PasswordVerifier verifier(**rules, *attempt->user, std::nullopt);
  absl::StatusOr<access::Login> login = verifier.CheckPassword(attempt->secret);
  if (login.ok()) cache_.Put(attempt->cache_key, {*login, verifier.user()});
  Finish(attempt, std::move(login));
}

void Authenticator::VerifyToken(const SharedAttempt& attempt) {
  const auto token = credentials::Token::Parse(attempt->secret);
  if (!token.ok()) return Finish(attempt, token.status());
  const std::string name = token->Text("/iss");
  const auto found = std::find_if(
      issuers_.begin(), issuers_.end(),
      [&](const auto& each) { return each->config().issuer() == name; });
  if (found == issuers_.end()) {
    return Finish(attempt,
                  MakeError(ErrorCode::kUnauthenticated,
                            "the broker does not know the issuer of the token",
                            "compare its claim iss with "
                            "\"authentication.issuers\" in the node file"));
  }
  IssuerKeys& issuer = **found;
  const auto key = issuer.Verify(*token);
  if (!key.ok()) return Finish(attempt, key.status());
  if (!key->has_value()) return OnUnknownKey(issuer, attempt);
  absl::StatusOr<TokenClaims> claims =
      ReadClaims(*token, issuer.config(), config(), deps_.cluster_id);
  if (!claims.ok()) return Finish(attempt, claims.status());
  const auto expiry_ms = claims->times.ExpiryAt(deps_.clock->WallMs());
  if (!expiry_ms.ok()) return Finish(attempt, expiry_ms.status());
  claims->login.validity = {.expiry_ms = *expiry_ms, .key = *key};
  cache_.Put(attempt->cache_key,
             {.login = claims->login, .times = claims->times});
  Finish(attempt, std::move(claims->login));
}

// Clients do not repeat a failed login, so only keys that are newer than the
// call may refuse it.
void Authenticator::OnUnknownKey(IssuerKeys& issuer,
                                 const SharedAttempt& attempt) {
  if (std::exchange(attempt->reloaded, true)) {
    return Finish(
        attempt,
        MakeError(ErrorCode::kUnauthenticated,
                  "no usable key of the issuer has signed the token",
                  "get a new token, signed with a published EC key "
                  "or RSA key of at least 2048 bits; `barnabas cluster health` "
                  "shows whether the brokers have different keys"));
  }
  const absl::Status waits =
      issuer.AfterReload([this, attempt] { Enqueue(attempt); });
  if (!waits.ok()) Finish(attempt, waits);
}

void Authenticator::Finish(const SharedAttempt& attempt,
                           absl::StatusOr<access::Login> result) {
  bool delayed = absl::IsUnauthenticated(result.status());
  if (delayed && ++delayed_ > kDelayedFailuresMax) {
    --delayed_;
    delayed = false;
    result = MakeError(ErrorCode::kOverloaded,
                       absl::StrCat(kDelayedFailuresMax,
                                    " failed logins wait for their answer"),
                       "try again later");
  }
  // A delayed failure should hold little memory.
  std::string().swap(attempt->secret);
  attempt->user.reset();
  env::Task reply = [this, attempt, delayed,
                     result = std::move(result)]() mutable {
    if (delayed) --delayed_;
    std::exchange(attempt->done, nullptr)(std::move(result));
  };
  if (!delayed) return replies_.PostAlways(std::move(reply));
  replies_.After(
      attempt->begin + deps_.failure_delay - timer_clock_.Monotonic(),
      std::move(reply));
}

}  // namespace barnabas::broker
