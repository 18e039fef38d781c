#include "tools/cli/dev/dev_certificates.h"

#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <map>
#include <system_error>
#include <vector>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/env/posix_file.h"
#include "storage/env/tls/certificate_maker.h"
#include "tools/cli/dev/dev_listeners.h"

namespace barnabas::cli {
namespace {

constexpr absl::Duration kDevCaLife = absl::Hours(24 * 3650);
constexpr absl::Duration kDevCertificateLife = absl::Hours(24 * 365);
constexpr absl::Duration kRenewalMargin = absl::Hours(24 * 30);
// The clock may be set back a little.
constexpr absl::Duration kBackdating = absl::Minutes(5);
constexpr const char* kDevTlsFiles[] = {"/ca.crt", "/ca.key", "/tls.crt",
                                        "/tls.key"};

// Returns the requests, without their periods, by folder.
std::map<std::string, tls::CertificateRequest> WantedCertificates(
    const DevCluster& cluster) {
  std::map<std::string, tls::CertificateRequest> wanted;
  wanted[CertificateRoot(cluster) + "/user"] = {.name = "dev",
                                                .for_clients = true};
  for (const DevNode& node : cluster.nodes) {
    wanted[CertificateFolder(cluster, node)] = {
        .name = absl::StrCat("node-", node.id),
        .for_servers = true,
        .for_clients = true,
        .hosts = HostsOf(cluster, node),
        .uris = {tls::NodeUri(cluster.cluster_id, node.id)}};
  }
  return wanted;
}

std::vector<std::string> CertificateFolders(const DevCluster& cluster) {
  std::vector<std::string> folders = {CertificateRoot(cluster) + "/ca",
                                      CertificateRoot(cluster) + "/user"};
  // These are deleted last, because HasUsedTls reads them.
  for (const DevNode& node : cluster.nodes)
    folders.push_back(CertificateFolder(cluster, node));
  return folders;
}

// After --no-tls, only the certificates of the nodes show an earlier use.
bool HasUsedTls(const DevCluster& cluster) {
  const auto has_certificate = [&](const DevNode& node) {
    const auto file =
        tls::ReadPemFile(CertificateFolder(cluster, node) + "/tls.crt");
    if (!file.ok()) return false;
    const auto chain = tls::DescribeAll(*file);
    return chain.ok() &&
           std::ranges::count(chain->front().uris,
                              tls::NodeUri(cluster.cluster_id, node.id)) > 0;
  };
  return cluster.tls || std::ranges::any_of(cluster.nodes, has_certificate);
}

absl::Status CheckLasting(const tls::CertifiedKey& own,
                          const tls::Purpose& purpose, absl::Time now) {
  RETURN_IF_ERROR(tls::CheckIdentity(own.certificate, own.key, purpose, now));
  return tls::CheckIdentity(own.certificate, own.key, purpose,
                            now + kRenewalMargin);
}

absl::Status CheckIssued(const std::string& folder,
                         const tls::CertificateRequest& request,
                         const tls::PemFile& ca, absl::Time now) {
  tls::CertifiedKey own;
  ASSIGN_OR_RETURN(own.certificate, tls::ReadPemFile(folder + "/tls.crt"));
  ASSIGN_OR_RETURN(own.key, tls::ReadPemFile(folder + "/tls.key"));
  ASSIGN_OR_RETURN(const auto trusted, tls::ReadPemFile(folder + "/ca.crt"));
  RETURN_IF_ERROR(tls::CheckIssuer(own.certificate, ca, now));
  RETURN_IF_ERROR(tls::CheckIssuer(own.certificate, trusted, now));
  return CheckLasting(
      own,
      {request.for_servers, request.for_clients, request.hosts, request.uris},
      now);
}

absl::Status DeleteCertificateFolder(const std::string& folder) {
  std::error_code error;
  for (const char* name : kDevTlsFiles) {
    std::filesystem::remove(folder + name, error);
    if (error) return env::PosixError(error.value(), "remove", folder + name);
  }
  // Fails if the directory is not empty, because other files are not ours.
  ::rmdir(folder.c_str());
  return absl::OkStatus();
}

absl::StatusOr<tls::CertifiedKey> PrepareCa(const DevCluster& cluster,
                                            absl::Time now) {
  const std::string folder = CertificateRoot(cluster) + "/ca";
  absl::StatusOr<tls::CertifiedKey> present = tls::LoadCa(folder);
  if (present.ok() && CheckLasting(*present, {}, now).ok()) return present;
  ASSIGN_OR_RETURN(tls::CertifiedKey ca,
                   tls::MakeCa(now - kBackdating, now + kDevCaLife));
  RETURN_IF_ERROR(DeleteCertificateFolder(folder));
  RETURN_IF_ERROR(tls::SaveCa(folder, ca));
  return ca;
}

client::TlsOptions TlsOfFolder(const std::string& folder) {
  client::TlsOptions options;
  options.enabled = true;
  options.ca_file = folder + "/ca.crt";
  options.certificate_file = folder + "/tls.crt";
  options.key_file = folder + "/tls.key";
  return options;
}

}  // namespace

std::string CertificateRoot(const DevCluster& cluster) {
  return cluster.data + "/dev-tls";
}

std::string CertificateFolder(const DevCluster& cluster, const DevNode& node) {
  return absl::StrCat(CertificateRoot(cluster), "/node-", node.id);
}

client::TlsOptions ClientTlsOf(const DevCluster& cluster) {
  if (!cluster.tls) return {};
  return TlsOfFolder(CertificateRoot(cluster) + "/user");
}

client::ClientOptions UserOptionsOf(const DevCluster& cluster) {
  client::ClientOptions options;
  options.client_name = "barnabas-dev";
  options.bootstrap = cluster.Bootstrap();
  options.tls = ClientTlsOf(cluster);
  return options;
}

client::ClientOptions PeerOptionsOf(const DevCluster& cluster,
                                    const DevNode& node) {
  client::ClientOptions options;
  options.client_name = "barnabas-dev";
  options.bootstrap = {cluster.Address(cluster.PeerPort(node))};
  options.credentials.node_id = node.id;
  if (cluster.tls) options.tls = TlsOfFolder(CertificateFolder(cluster, node));
  return options;
}

absl::Status CheckNoOtherCertificates(const DevCluster& cluster) {
  if (HasUsedTls(cluster)) return absl::OkStatus();
  env::PosixFileSystem files;
  for (const std::string& folder : CertificateFolders(cluster)) {
    for (const char* name : kDevTlsFiles) {
      if (!files.Exists(folder + name)) continue;
      return MakeError(
          ErrorCode::kDirectoryUnusable,
          absl::StrCat(folder, name,
                       " exists, and this cluster did not create it"),
          "move that folder, or choose another directory with --data");
    }
  }
  return absl::OkStatus();
}

absl::Status PrepareCertificates(Session& session, const DevCluster& cluster) {
  if (!cluster.tls) return absl::OkStatus();
  const absl::Time now = session.clock().Wall();
  ASSIGN_OR_RETURN(const tls::CertifiedKey ca, PrepareCa(cluster, now));
  for (auto& [folder, request] : WantedCertificates(cluster)) {
    if (CheckIssued(folder, request, ca.certificate, now).ok()) continue;
    const bool renewal = env::PosixFileSystem().Exists(folder);
    request.not_before = now - kBackdating;
    request.not_after = now + kDevCertificateLife;
    ASSIGN_OR_RETURN(const auto issued, tls::MakeCertificate(ca, request));
    RETURN_IF_ERROR(tls::SaveCertificate(folder, issued, ca.certificate));
    if (renewal) session.PrintLine("renewed the certificate in " + folder);
  }
  return absl::OkStatus();
}

absl::Status DeleteCertificates(const DevCluster& cluster) {
  if (!HasUsedTls(cluster)) return absl::OkStatus();
  for (const std::string& folder : CertificateFolders(cluster)) {
    RETURN_IF_ERROR(DeleteCertificateFolder(folder));
  }
  // Fails if the directory is not empty.
  ::rmdir(CertificateRoot(cluster).c_str());
  return absl::OkStatus();
}

}  // namespace barnabas::cli
