#include "client/serving/node_security.h"

#include <glog/logging.h>

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/env/tls/certificate.h"
#include "storage/env/tls/http_tls.h"

namespace barnabas::rpc {
namespace {

constexpr absl::Duration kExpiryWarning = absl::Hours(48);

std::string HostOfAddress(const std::string& address) {
  const std::string host = address.substr(0, address.rfind(':'));
  return host.starts_with("[") ? host.substr(1, host.size() - 2) : host;
}

void WarnAboutKey(const tls::Credentials& used) {
  const std::string mode = tls::KeyModeWarning(used.key.path);
  LOG_IF(WARNING, !mode.empty()) << "TLS: " << mode;
  const absl::Status type = tls::CheckKeySuitsAllClients(used.chain);
  LOG_IF(WARNING, !type.ok())
      << "TLS: " << type.message() << "; " << HintOf(type) << ".";
}

}  // namespace

absl::StatusOr<std::unique_ptr<NodeSecurity>> NodeSecurity::Open(
    const v1::NodeTls& tls, const v1::NodeListeners& listeners,
    const std::string& cluster_id, int32_t node_id) {
  std::unique_ptr<NodeSecurity> security(new NodeSecurity(tls, cluster_id));
  if (tls.folder().empty()) return security;
  const absl::Status opened = security->OpenFolders(listeners, node_id);
  // The clock may not be set yet. A service manager does not restart a node
  // whose node file is invalid.
  if (tls::IsNotYetValid(opened)) return opened;
  if (!opened.ok())
    return MakeError(ErrorCode::kInvalidNodeFile, std::string(opened.message()),
                     HintOf(opened));
  security->loop_ = std::make_unique<env::ThreadEventLoop>(
      env::ThreadEventLoop::Options{&security->clock_, "certificates"});
  security->loop_->PostAlways([self = security.get()] { self->Reload(); });
  LOG(INFO) << "TLS is in mode " << tls.mode() << ", with the certificates in "
            << tls.folder() << ".";
  return security;
}

NodeSecurity::~NodeSecurity() {
  if (loop_ != nullptr) loop_->Stop();
}

const std::string& NodeSecurity::FolderOf(
    const v1::ListenerConfig& listener) const {
  return listener.tls().folder().empty() ? tls_.folder()
                                         : listener.tls().folder();
}

absl::Status NodeSecurity::OpenFolders(const v1::NodeListeners& listeners,
                                       int32_t node_id) {
  std::map<std::string, tls::CertificateSource::Options> wanted;
  tls::CertificateSource::Options& node = wanted[tls_.folder()];
  node.check_issuer = true;
  node.purpose.client = true;
  node.purpose.uris = {tls::NodeUri(cluster_id_, node_id),
                       tls::NodeUri(cluster_id_, std::nullopt)};
  for (const v1::ListenerConfig* listener :
       {&listeners.client(), &listeners.peer(), &listeners.external(),
        &listeners.kafka(), &listeners.kafka_external(),
        &listeners.schemas()}) {
    if (listener->advertised().empty()) continue;
    wanted[FolderOf(*listener)].purpose.hosts.push_back(
        HostOfAddress(listener->advertised()));
  }
  for (auto& [folder, files] : wanted) {
    files.certificate_file = folder + "/tls.crt";
    files.key_file = folder + "/tls.key";
    files.ca_paths = {tls_.folder()};
    if (folder != tls_.folder()) files.ca_paths.push_back(folder);
    files.purpose.server = true;
    files.wait_until_stable = true;
    ASSIGN_OR_RETURN(folders_[folder],
                     tls::CertificateSource::Open(files, clock_.Wall()));
    WarnAboutKey(*folders_[folder]->current());
  }
  if (tls_.mode() == "allow") return absl::OkStatus();
  to_peers_ = to_clients_ = std::make_shared<ChannelTls>(
      ChannelTls::Owner::kNode, folders_[tls_.folder()]);
  if (FolderOf(listeners.client()) == tls_.folder()) return absl::OkStatus();
  node.ca_paths.push_back(FolderOf(listeners.client()));
  node.system_cas = true;
  ASSIGN_OR_RETURN(client_trust_,
                   tls::CertificateSource::Open(node, clock_.Wall()));
  to_clients_ =
      std::make_shared<ChannelTls>(ChannelTls::Owner::kNode, client_trust_);
  return absl::OkStatus();
}

ListenerSecurity NodeSecurity::ForListener(
    const v1::ListenerConfig& listener) const {
  if (folders_.empty()) return {};
  const std::string& own = listener.tls().client_certificates();
  return {.certificates = folders_.at(FolderOf(listener)),
          .plaintext = tls_.mode() == "allow" || tls_.mode() == "prefer",
          .client_certificates =
              (own.empty() ? tls_.client_certificates() : own) != "optional",
          .cluster_id = cluster_id_};
}

void NodeSecurity::SecureHttp(env::HttpServer::Options* options) const {
  if (folders_.empty()) return;
  const ListenerSecurity security = ForListener(v1::ListenerConfig());
  options->plaintext = security.plaintext;
  options->tls =
      tls::MakeHttpTls(security.certificates, security.client_certificates);
}

std::string NodeSecurity::Fault() const {
  std::vector<std::string> faults;
  for (const auto& [folder, source] : folders_) {
    if (const absl::Status refused = source->fault(); !refused.ok()) {
      faults.push_back(absl::StrCat(
          "the changed TLS files are not used, because ", refused.message()));
    }
    const auto used = source->current();
    const absl::Duration left = used->not_after - clock_.Wall();
    if (left < kExpiryWarning) {
      faults.push_back(
          absl::StrCat("the certificate from ", folder, " or its CA ",
                       left < absl::ZeroDuration() ? "expired" : "expires",
                       " at ", tls::ValidityText(used->not_after)));
    }
  }
  return absl::StrJoin(faults, "; ");
}

void NodeSecurity::RegisterMetrics(env::Registry* registry) const {
  for (const auto& [folder, source] : folders_) {
    registry->AddGaugeFunction(
        "barnabas_tls_certificate_expiry_timestamp_seconds",
        "Time at which the certificate in use or its CA expires.",
        {{"folder", folder}}, [files = source] {
          return static_cast<double>(
              absl::ToUnixSeconds(files->current()->not_after));
        });
    registry->AddGaugeFunction("barnabas_tls_files_invalid",
                               "1 while the files in the folder are refused "
                               "and earlier ones are used.",
                               {{"folder", folder}}, [files = source] {
                                 return files->fault().ok() ? 0.0 : 1.0;
                               });
  }
}

void NodeSecurity::Reload() {
  for (const auto& [folder, source] : folders_) {
    const auto before = source->current();
    source->Reload(clock_.Wall());
    const auto used = source->current();
    LOG_IF(INFO, used != before)
        << "New connections use the changed files in " << folder
        << "; trusted CAs: " << used->ca_fingerprints.size() << ", valid until "
        << tls::ValidityText(used->not_after) << ".";
    if (used != before) WarnAboutKey(*used);
  }
  if (client_trust_ != nullptr) {
    client_trust_->Reload(clock_.Wall());
    to_clients_->EndUntrustedCalls();
  }
  if (to_peers_ != nullptr) to_peers_->EndUntrustedCalls();
  if (const std::string fault = Fault(); fault != logged_fault_) {
    LOG_IF(WARNING, !fault.empty())
        << "Replace the certificates of this node: " << fault << ".";
    LOG_IF(INFO, fault.empty()) << "The certificates are valid again.";
    logged_fault_ = fault;
  }
  loop_->After(absl::Seconds(1), [this] { Reload(); });
}

}  // namespace barnabas::rpc
