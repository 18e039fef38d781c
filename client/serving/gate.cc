#include "client/serving/gate.h"

#include <grpc/grpc_security_constants.h>
#include <grpcpp/server_context.h>

#include <algorithm>
#include <functional>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/serving/peer_memory_usage.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"
#include "storage/env/tls/certificate.h"

namespace barnabas::rpc {
namespace {

constexpr char kOwnScheme[] = "barnabas://";

bool NamesNodeOf(const std::string& cluster_id,
                 const std::vector<std::string>& uris) {
  const std::string any_node = tls::NodeUri(cluster_id, std::nullopt);
  // All our URIs must name this cluster, so that handlers need only check ids.
  bool member = false;
  for (const std::string& uri : uris) {
    if (!uri.starts_with(kOwnScheme)) continue;
    member = uri == any_node || uri.starts_with(any_node + "/");
    if (!member) break;
  }
  return member;
}

absl::Status RefuseCaller(env::RefusalLog& log, const std::string& peer,
                          const std::string& expected,
                          const std::vector<std::string>& uris) {
  const std::string cause =
      absl::StrCat("the caller has no certificate of ", expected,
                   uris.empty() ? "" : ", but of ",
                   absl::CEscape(absl::StrJoin(uris, " and ")));
  log.Add(peer, cause);
  return MakeError(ErrorCode::kPermissionDenied, cause,
                   "`barnabas security certs issue node` makes one");
}

}  // namespace

void Gate::OnHandshake(std::string_view certificate, const std::string& peer) {
  absl::MutexLock lock(&mutex_);
  if (peers_.size() >= kConnectionsMax) peers_.clear();
  peers_[std::hash<std::string_view>()(certificate)] = peer;
}

absl::Status Gate::Check(std::string_view path, std::string_view certificate,
                         const std::vector<std::string>& uris) {
  const auto called = [path](const std::string& service) {
    return path.find(service + "/") != std::string_view::npos;
  };
  if (std::none_of(services_.begin(), services_.end(), called))
    return absl::OkStatus();
  if (NamesNodeOf(cluster_id_, uris)) return absl::OkStatus();
  absl::MutexLock lock(&mutex_);
  const auto peer = peers_.find(std::hash<std::string_view>()(certificate));
  return RefuseCaller(
      *refusals_, peer == peers_.end() ? "an unknown address" : peer->second,
      "a node of cluster " + cluster_id_, uris);
}

CallerIdentity::CallerIdentity(const grpc::ServerContextBase* context) {
  const auto properties = context->auth_context();
  if (properties == nullptr) return;
  for (const grpc::string_ref& type : properties->FindPropertyValues(
           GRPC_TRANSPORT_SECURITY_TYPE_PROPERTY_NAME)) {
    tls_ = type == GRPC_SSL_TRANSPORT_SECURITY_TYPE;
  }
  peer_ = PlainPeer(context->peer());
  for (const grpc::string_ref& uri :
       properties->FindPropertyValues(GRPC_PEER_URI_PROPERTY_NAME)) {
    uris_.emplace_back(uri.data(), uri.size());
  }
}

absl::Status CallerIdentity::CheckIsNode(int32_t id) const {
  const auto names_it = [id](const std::string& uri) {
    return uri.starts_with(kOwnScheme) &&
           (uri.ends_with("/node") ||
            uri.ends_with(absl::StrCat("/node/", id)));
  };
  if (!tls_ || std::any_of(uris_.begin(), uris_.end(), names_it))
    return absl::OkStatus();
  // Like the log itself, its limit belongs to the process.
  static auto* const refusals = new env::RefusalLog("peer");
  return RefuseCaller(*refusals, peer_, absl::StrCat("node ", id), uris_);
}

bool CallerIdentity::IsNodeOf(const std::string& cluster_id) const {
  return !tls_ || NamesNodeOf(cluster_id, uris_);
}

}  // namespace barnabas::rpc
