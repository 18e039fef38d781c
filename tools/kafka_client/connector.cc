#include "tools/kafka_client/connector.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/env/tls/tls_probe.h"
#include "tools/kafka_client/sasl_login.h"

namespace barnabas::kafka_client {
namespace {

constexpr absl::Duration kCertificatesAgeMax = absl::Minutes(1);

}  // namespace

absl::StatusOr<tls::ClientContext> Connector::TlsContext() {
  const absl::MutexLock lock(&credentials_mutex_);
  if (settings_.tls && clock_.Monotonic() >= context_end_) {
    ASSIGN_OR_RETURN(context_, tls::ClientContext::Load(*settings_.tls));
    context_end_ = clock_.Monotonic() + kCertificatesAgeMax;
  }
  return context_;
}

absl::StatusOr<std::string> Connector::Secret() {
  if (settings_.sasl->mechanism != kOauthBearer)
    return settings_.sasl->password;
  const absl::MutexLock lock(&credentials_mutex_);
  if (const absl::Duration now = clock_.Monotonic(); now >= token_end_) {
    ASSIGN_OR_RETURN(const BearerToken token,
                     ObtainToken(*settings_.sasl, timeout_));
    token_ = token.text;
    token_end_ = now + token.reusable;
  }
  return token_;
}

absl::StatusOr<std::unique_ptr<BrokerConnection>> Connector::Greet(
    const std::string& endpoint, absl::Duration timeout) {
  ASSIGN_OR_RETURN(const tls::ClientContext context, TlsContext());
  ASSIGN_OR_RETURN(auto stream,
                   tls::ClientStream::Open(
                       endpoint, settings_.tls ? &context : nullptr, timeout));
  auto connection = std::make_unique<BrokerConnection>(
      std::move(stream), settings_.client_id, &clock_, timeout_);
  const absl::Status status = connection->Greet(timeout);
  if (status.ok()) {
    const absl::MutexLock lock(&mutex_);
    if (connection->certificate_requested()) subject_ = context.subject;
    return connection;
  }
  if (!absl::IsUnavailable(status) || HasConnected()) return status;
  if (!settings_.tls) {
    ASSIGN_OR_RETURN(const tls::ProbeResult probe,
                     tls::Probe({.endpoint = endpoint, .tls = false}));
    if (probe.finding == tls::ProbeFinding::kTlsPort) return TlsPortError();
    if (probe.finding == tls::ProbeFinding::kAccepted) return GrpcPortError();
  }
  return WithHint(
      status, absl::StrCat(
                  "check that the port serves Kafka's protocol and not gRPC",
                  connection->certificate_requested()
                      ? ", and that it gets a client certificate that it trusts"
                      : ""));
}

absl::Status Connector::CheckNeedsNoLogin(const std::string& endpoint) {
  ASSIGN_OR_RETURN(const auto connection, Greet(endpoint, timeout_));
  // A broker lists all its mechanisms when it refuses one.
  ASSIGN_OR_RETURN(const auto offer,
                   connection->Call(kafka::SaslHandshakeRequest{"NONE"}));
  if (offer.mechanisms.empty()) return absl::OkStatus();
  return MakeError(ErrorCode::kUnauthenticated,
                   "the port requires a SASL login with " +
                       Printable(absl::StrJoin(offer.mechanisms, " or ")),
                   absl::StrCat(connection->certificate_requested()
                                    ? "configure a client certificate, or "
                                    : "",
                                "set security.protocol=SASL_",
                                settings_.tls ? "SSL" : "PLAINTEXT",
                                ", sasl.mechanism and the credentials in the "
                                "file of --source-config"));
}

absl::StatusOr<std::unique_ptr<BrokerConnection>> Connector::Open(
    const std::string& endpoint, absl::Duration greeting_timeout) {
  ASSIGN_OR_RETURN(auto connection, Greet(endpoint, greeting_timeout));
  if (settings_.sasl) {
    ASSIGN_OR_RETURN(const std::string secret, Secret());
    RETURN_IF_ERROR(connection->LogIn(*settings_.sasl, secret));
  }
  const auto metadata = connection->Call(
      kafka::MetadataRequest{.allow_auto_topic_creation = false});
  if (absl::IsUnavailable(metadata.status()) && !settings_.sasl &&
      !HasConnected())
    RETURN_IF_ERROR(CheckNeedsNoLogin(endpoint));
  RETURN_IF_ERROR(metadata.status());
  RETURN_IF_ERROR(Confirm(*metadata));
  return connection;
}

absl::Status Connector::Confirm(const kafka::MetadataResponse& metadata) {
  const std::string id = Printable(metadata.cluster_id.value_or(""));
  // A broker that is starting would report all topics as unknown.
  if (id.empty() || metadata.brokers.empty())
    return MakeError(ErrorCode::kBrokerNotAvailable,
                     "the broker reports no cluster id or no brokers",
                     "wait until it has joined its cluster");
  const absl::MutexLock lock(&mutex_);
  if (cluster_id_.empty()) cluster_id_ = id;
  if (id != cluster_id_)
    return MakeError(
        ErrorCode::kInconsistentClusterId,
        absl::StrCat("the broker belongs to the cluster ", id,
                     ", but the source is the cluster ", cluster_id_),
        "check --source, and the advertised listeners of the source");
  connected_ = true;
  return absl::OkStatus();
}

bool Connector::HasConnected() const {
  const absl::MutexLock lock(&mutex_);
  return connected_;
}

std::string Connector::cluster_id() const {
  const absl::MutexLock lock(&mutex_);
  return cluster_id_;
}

std::string Connector::principal() const {
  if (const auto& sasl = settings_.sasl) {
    const bool token = sasl->mechanism == kOauthBearer ||
                       sasl->extensions.contains("tokenauth");
    return token ? "" : "User:" + sasl->user;
  }
  const absl::MutexLock lock(&mutex_);
  return "User:" + (subject_.empty() ? "ANONYMOUS" : subject_);
}

}  // namespace barnabas::kafka_client
