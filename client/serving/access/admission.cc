#include "client/serving/access/admission.h"

#include <google/protobuf/text_format.h>
#include <grpc/grpc_security_constants.h>

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/time/time.h"
#include "client/serving/gate.h"
#include "client/serving/web_server.h"
#include "metadata/access/principal.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "storage/env/tls/certificate.h"

namespace barnabas::rpc {
namespace {

std::optional<std::string_view> HeaderOf(const grpc::ServerContextBase& call,
                                         const char* name) {
  const auto found = call.client_metadata().find(name);
  if (found == call.client_metadata().end()) return std::nullopt;
  return std::string_view(found->second.data(), found->second.size());
}

// gRPC names a peer "ipv4:10.0.0.1:5000" or "ipv6:%5B::1%5D:5000".
std::string HostOfCall(const grpc::ServerContextBase& call) {
  std::string peer = call.peer();
  peer.erase(0, peer.find(':') + 1);
  if (peer.starts_with('%'))
    absl::StrReplaceAll({{"%5B", "["}, {"%5D", "]"}}, &peer);
  return access::HostOfPeer(peer);
}

absl::Status UseCertificate(env::PeerCertificate peer, access::Caller* caller) {
  ASSIGN_OR_RETURN(caller->principal,
                   access::PrincipalOfCertificate(peer.user));
  caller->alias = access::AliasOfCertificate(peer.alias);
  caller->certificate = std::move(peer.fingerprint);
  return absl::OkStatus();
}

bool HasFlag(const google::protobuf::Message& request, const char* name) {
  const auto* const field = request.GetDescriptor()->FindFieldByName(name);
  return field != nullptr && request.GetReflection()->GetBool(request, field);
}

std::string ChangeTextOf(const google::protobuf::Message& request) {
  const size_t bytes = request.ByteSizeLong();
  if (bytes > 10 * env::AuditLog::kFieldBytesMax)
    return absl::StrCat("a request of ", bytes, " bytes");
  google::protobuf::TextFormat::Printer printer;
  printer.SetSingleLineMode(true);
  printer.SetUseUtf8StringEscaping(true);
  printer.SetUseShortRepeatedPrimitives(true);
  printer.SetHideUnknownFields(true);
  std::string text;
  printer.PrintToString(request, &text);
  absl::StripTrailingAsciiWhitespace(&text);
  return text;
}

}  // namespace

absl::Status CheckIsNode(const access::Caller& caller) {
  if (caller.IsNode()) return absl::OkStatus();
  return MakeError(ErrorCode::kPermissionDenied,
                   absl::StrCat(caller.principal, " may not call ", caller.call,
                                ": only nodes may, on a peer listener"),
                   "run the command on a node, with --node-file FILE");
}

absl::StatusOr<env::PeerCertificate> Admission::PeerOf(
    absl::string_view certificate) {
  {
    absl::ReaderMutexLock lock(&mutex_);
    const auto found = peers_.find(certificate);
    if (found != peers_.end()) return found->second;
  }
  ASSIGN_OR_RETURN(
      const env::PeerCertificate peer,
      tls::PeerOf({"the certificate of the caller", std::string(certificate)},
                  options_.common_name));
  absl::MutexLock lock(&mutex_);
  if (peers_.size() >= kCertificatesMax) peers_.clear();
  return peers_[certificate] = peer;
}

absl::Status Admission::IdentifyConnection(const grpc::ServerContextBase& call,
                                           const v1::Right& right,
                                           access::Caller* caller) {
  const auto named = HeaderOf(call, access::kCallerHeader);
  if (IsPeerListener() && (named.has_value() || right.nodes_only()) &&
      CallerIdentity(&call).IsNodeOf(options_.cluster_id)) {
    // Earlier versions of the command line send no header.
    ASSIGN_OR_RETURN(*caller,
                     access::WithHeader(*caller, named.value_or("Node:0")));
    return absl::OkStatus();
  }
  if (const auto secured = call.auth_context()) {
    for (const grpc::string_ref& text :
         secured->FindPropertyValues(GRPC_X509_PEM_CERT_PROPERTY_NAME)) {
      ASSIGN_OR_RETURN(env::PeerCertificate peer,
                       PeerOf({text.data(), text.size()}));
      RETURN_IF_ERROR(UseCertificate(std::move(peer), caller));
    }
  }
  // Authorize names the peer listener to a node that has called another one.
  if (!named.has_value() || right.nodes_only()) return absl::OkStatus();
  return MakeError(
      ErrorCode::kPermissionDenied,
      absl::StrCat("only a node may send the header ", access::kCallerHeader,
                   ", and only to a peer listener"),
      "leave it out; with --node-file or in cluster.controllers, name peer "
      "listeners");
}

void Admission::Identify(const grpc::ServerContextBase& call,
                         const v1::Right& right, access::Caller* caller,
                         Done done) {
  const std::string_view agent = HeaderOf(call, "user-agent").value_or("");
  caller->listener = options_.listener;
  caller->host = HostOfCall(call);
  caller->client_name = ToUtf8(
      agent.substr(0, std::min(agent.find(" grpc-"), access::kNameBytesMax)));
  caller->session = options_.recorder->NewSession();
  LogIn(IdentifyConnection(call, right, caller),
        HeaderOf(call, "authorization"), right, caller, std::move(done));
}

void Admission::IdentifyWeb(const WebRequest& request, access::Caller* caller,
                            Done done) {
  caller->listener = options_.listener;
  caller->host = access::HostOfPeer(request.peer);
  caller->client_name =
      ToUtf8(request.Header("user-agent").substr(0, access::kNameBytesMax));
  caller->session = options_.recorder->NewSession();
  absl::Status status;
  if (request.certificate.has_value())
    status = UseCertificate(*request.certificate, caller);
  if (request.lacks_certificate)
    status = MakeError(
        ErrorCode::kUnauthenticated,
        "this listener requires a client certificate",
        "send one, or set tls.client_certificates of the listener to optional");
  std::optional<std::string_view> credential;
  if (request.headers.contains("authorization"))
    credential = request.headers.at("authorization");
  LogIn(status, credential, v1::Right::default_instance(), caller,
        std::move(done));
}

void Admission::LogIn(absl::Status status,
                      std::optional<std::string_view> credential,
                      const v1::Right& right, access::Caller* caller,
                      Done done) {
  if (status.ok() && credential.has_value() &&
      options_.authenticate != nullptr) {
    return options_.authenticate(
        *credential, caller->host,
        [this, &right, caller, thread = std::this_thread::get_id(),
         done = std::move(done)](absl::StatusOr<access::Login> login) mutable {
          absl::Status accepted = login.ok()
                                      ? access::CheckBinding(*login, *caller)
                                      : login.status();
          if (accepted.ok()) {
            caller->LogIn(*std::move(login));
            accepted = CheckNotBlocked(*caller);
          }
          if (accepted.ok() || absl::IsUnauthenticated(accepted))
            options_.recorder->OnLogin(*caller, accepted);
          if (!accepted.ok()) return done(accepted);
          if (thread == std::this_thread::get_id())
            return Throttle(right, *caller, std::move(done));
          // The thread that hashes passwords must not run handlers.
          options_.loop->PostAlways(
              [this, &right, caller, done = std::move(done)]() mutable {
                Throttle(right, *caller, std::move(done));
              });
        });
  }
  // In an unrestricted cluster, the header may be meant for a proxy.
  if (credential.has_value() && !IsUnrestricted(*options_.rules().rules)) {
    status.Update(MakeError(ErrorCode::kUnauthenticated,
                            "this listener accepts no passwords or tokens",
                            IsPeerListener()
                                ? "call a broker, or use a certificate"
                                : "add the section `authentication` to the "
                                  "node files of all brokers"));
  }
  if (!options_.anonymous && !right.nodes_only() &&
      caller->principal == access::kAnonymous) {
    status.Update(
        MakeError(ErrorCode::kUnauthenticated,
                  "the call has no credential, and this broker requires one",
                  "use --user with --password-file, or --token-file, or a "
                  "client certificate"));
  }
  if (status.ok()) status = CheckNotBlocked(*caller);
  if (status.ok()) return Throttle(right, *caller, std::move(done));
  options_.recorder->OnLogin(*caller, status);
  done(status);
}

absl::Status Admission::CheckNotBlocked(const access::Caller& caller) const {
  if (caller.IsNode() || caller.principal == access::kAnonymous)
    return absl::OkStatus();
  const KnownRules known = options_.rules();
  // The block may have ended while this node was down.
  if (known.rules->Blocks(caller)) RETURN_IF_ERROR(known.current);
  return access::CheckNotBlocked(*known.rules, caller);
}

void Admission::Throttle(const v1::Right& right, const access::Caller& caller,
                         Done done) const {
  if (options_.charge == nullptr || right.uncounted())
    return done(absl::OkStatus());
  const absl::StatusOr<absl::Duration> wait = options_.charge(caller);
  if (!wait.ok() || *wait == absl::ZeroDuration()) return done(wait.status());
  options_.loop->After(
      *wait, [done = std::move(done)]() mutable { done(absl::OkStatus()); });
}

absl::Status Admission::Authorize(const v1::Right& right,
                                  const google::protobuf::Message* request,
                                  access::Caller* caller) const {
  if (options_.broker && right.at_controller()) return absl::OkStatus();
  if (request != nullptr && (right.audited() || right.at_controller())) {
    if (const auto* id =
            request->GetDescriptor()->FindFieldByName("request_id"))
      caller->request_id = ToUtf8(request->GetReflection()
                                      ->GetString(*request, id)
                                      .substr(0, access::kNameBytesMax));
    // The broker that has relayed a call has written its line.
    const bool relayed =
        options_.broker && IsPeerListener() && !caller->IsNode();
    if (right.audited() && !relayed && !HasFlag(*request, "validate_only") &&
        !HasFlag(*request, "dry_run"))
      caller->change = ChangeTextOf(*request);
  }
  const bool of_cluster = right.resource() == v1::RESOURCE_TYPE_CLUSTER;
  if (options_.broker && !of_cluster && !right.nodes_only())
    return absl::OkStatus();
  const KnownRules known = options_.rules();
  if (right.nodes_only()) {
    if (caller->IsNode() ||
        (options_.anonymous && IsUnrestricted(*known.rules)))
      return absl::OkStatus();
    absl::Status refusal = CheckIsNode(*caller);
    options_.recorder->OnRefused(*caller, refusal);
    if (options_.peer_endpoint == nullptr) return refusal;
    return WithLeader(refusal, {.endpoint = options_.peer_endpoint(),
                                .metadata_version = {}});
  }
  if (!right.before_metadata() && !caller->IsNode())
    RETURN_IF_ERROR(known.current);
  if (!of_cluster) return absl::OkStatus();
  // A standby may lack the rule that allows it.
  if (right.at_controller() && !right.before_metadata() &&
      !access::Permits(*known.rules, *caller, right.operation(),
                       access::Cluster()))
    RETURN_IF_ERROR(known.active);
  return access::Check(*known.rules, *caller, right.operation(),
                       access::Cluster());
}

}  // namespace barnabas::rpc
