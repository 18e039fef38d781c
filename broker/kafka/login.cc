#include "broker/kafka/login.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "metadata/access/principal.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"

namespace barnabas::broker {

bool IsFailedLogin(const absl::Status& status) {
  return CodeOf(status) == ErrorCode::kUnauthenticated ||
         CodeOf(status) == ErrorCode::kCredentialsExpired;
}

KafkaLogin::KafkaLogin(const KafkaContext* context, const std::string& peer)
    : context_(context) {
  base_.host = access::HostOfPeer(peer);
  base_.listener = context->listener;
  base_.connection = ++*context->connections;
}

void KafkaLogin::SetCertificate(const env::PeerCertificate& peer) {
  base_.certificate = peer.fingerprint;
  const absl::StatusOr<std::string> principal =
      access::PrincipalOfCertificate(peer.user);
  if (!principal.ok()) {
    without_sasl_ = principal.status();
  } else if (peer.user.empty() && !context_->anonymous) {
    without_sasl_ = MakeError(
        ErrorCode::kUnauthenticated, "the client has not logged in",
        "set its security.protocol to SASL_SSL or SASL_PLAINTEXT, or give it a "
        "certificate");
  } else {
    base_.principal = *principal;
    base_.alias = access::AliasOfCertificate(peer.alias);
  }
}

bool KafkaLogin::IsAccepted() const {
  return state_ == State::kNew ? without_sasl_.ok()
                               : state_ != State::kExchange;
}

absl::Status KafkaLogin::Admit(const ServedApi& served,
                               const access::Rules& rules) {
  if (!served.right.needs_credential) return absl::OkStatus();
  switch (state_) {
    case State::kNew:
      without_sasl_.Update(access::CheckNotBlocked(rules, base_));
      if (!without_sasl_.ok()) {
        Record(served.api->name, without_sasl_);
        return without_sasl_;
      }
      state_ = State::kWithoutSasl;
      base_.session = NewSession();
      break;
    case State::kWithoutSasl:
      break;
    case State::kExchange:
      return MakeError(ErrorCode::kProtocolError,
                       "the SASL exchange is not complete",
                       "complete it before other requests");
    case State::kLoggedIn:
      RETURN_IF_ERROR(access::CheckValidity(rules, base_.validity,
                                            context_->clock->WallMs()));
      break;
  }
  return access::CheckNotBlocked(rules, base_);
}

absl::Status KafkaLogin::CheckNotRevoked() const {
  if (state_ == State::kNew || state_ == State::kExchange)
    return absl::OkStatus();
  const image::ClusterImage image = context_->table->image();
  RETURN_IF_ERROR(access::CheckNotBlocked(image.rules(), base_));
  return access::CheckValidity(image.rules(), base_.validity,
                               /*now_ms=*/INT64_MIN);
}

std::shared_ptr<const access::Caller> KafkaLogin::CallerOf(
    const ServedApi& served, std::string_view client_id) {
  // The name may become the key of a quota's bucket, so its size is limited.
  client_id = client_id.substr(0, access::kNameBytesMax);
  if (served.api == last_api_ && last_->client_name == client_id) return last_;
  auto caller = std::make_shared<access::Caller>(base_);
  caller->client_name = ToUtf8(client_id);
  caller->call = absl::StrCat("kafka/", AsAbsl(served.api->name));
  if (served.traits.audited) {
    caller->change = "";
    caller->session = NewSession();
    return caller;
  }
  last_api_ = served.api;
  last_ = std::move(caller);
  return last_;
}

absl::Status KafkaLogin::BeginExchange(const std::string& mechanism,
                                       bool bare) {
  renewing_ = state_ == State::kLoggedIn;
  if (state_ != State::kNew && !renewing_) {
    return MakeError(ErrorCode::kProtocolError,
                     "the connection has already sent other requests",
                     "log in on a new connection");
  }
  if (renewing_ && mechanism != mechanism_) {
    return MakeError(ErrorCode::kProtocolError,
                     "the connection has logged in with " + mechanism_,
                     "keep that mechanism, or use a new connection");
  }
  exchange_ =
      SaslExchange::Begin(context_->authenticator, mechanism, base_.host);
  if (exchange_ == nullptr) {
    return MakeError(
        ErrorCode::kUnsupportedFeature, "the SASL mechanism is not offered",
        "set sasl.mechanism of the client to one of: " +
            absl::StrJoin(SaslMechanisms(*context_->authenticator), ", "));
  }
  if (!renewing_) base_.LogIn({.principal = access::kAnonymous});
  state_ = State::kExchange;
  mechanism_ = mechanism;
  bare_ = bare;
  return absl::OkStatus();
}

absl::Status KafkaLogin::CheckLogin(const access::Login& login) const {
  if (renewing_ && login.principal != base_.principal) {
    return MakeError(ErrorCode::kUnauthenticated,
                     "the connection belongs to " + base_.principal,
                     "log in as another principal on a new connection");
  }
  RETURN_IF_ERROR(access::CheckBinding(login, base_));
  return access::CheckNotBlocked(context_->table->image().rules(),
                                 {login.principal});
}

absl::StatusOr<std::string> KafkaLogin::OnStep(
    absl::StatusOr<SaslExchange::Step> step) {
  constexpr std::string_view kCall = "SaslAuthenticate";
  if (step.ok() && step->login.has_value()) {
    if (absl::Status fits = CheckLogin(*step->login); !fits.ok())
      step = std::move(fits);
  }
  if (!step.ok()) {
    if (IsFailedLogin(step.status())) Record(kCall, step.status());
    return step.status();
  }
  if (step->login.has_value()) {
    state_ = State::kLoggedIn;
    exchange_ = nullptr;
    base_.LogIn(*std::move(step->login));
    base_.session = NewSession();
    last_api_ = nullptr;
    Record(kCall, absl::OkStatus());
  }
  return std::move(step->reply);
}

int64_t KafkaLogin::LifetimeMs() const {
  if (state_ != State::kLoggedIn || !base_.validity.expiry_ms.has_value())
    return 0;
  // Clients convert it to nanoseconds, which must not overflow.
  return std::clamp<int64_t>(
      *base_.validity.expiry_ms - context_->clock->WallMs(), 1, INT32_MAX);
}

std::shared_ptr<access::Session> KafkaLogin::NewSession() const {
  return context_->recorder == nullptr ? nullptr
                                       : context_->recorder->NewSession();
}

void KafkaLogin::Record(std::string_view api,
                        const absl::Status& result) const {
  if (context_->recorder == nullptr) return;
  access::Caller caller = base_;
  caller.call = absl::StrCat("kafka/", AsAbsl(api));
  context_->recorder->OnLogin(caller, result);
}

}  // namespace barnabas::broker
