// The certificates of a local cluster that uses TLS.
//
// DATA/dev-tls has the folders "ca", "user" and one for each node. Errors are
// those of certificate_maker.h.
#ifndef BARNABAS_TOOLS_CLI_DEV_DEV_CERTIFICATES_H_
#define BARNABAS_TOOLS_CLI_DEV_DEV_CERTIFICATES_H_

#include <string>

#include "absl/status/status.h"
#include "client/client_options.h"
#include "tools/cli/dev/dev_state.h"
#include "tools/cli/frame/session.h"

namespace barnabas::cli {

std::string CertificateRoot(const DevCluster& cluster);
std::string CertificateFolder(const DevCluster& cluster, const DevNode& node);

// The options of the cluster's clients. Empty if it uses plaintext.
client::TlsOptions ClientTlsOf(const DevCluster& cluster);

// The options for calls to the client listeners of all brokers.
client::ClientOptions UserOptionsOf(const DevCluster& cluster);

// The options for calls to the peer listener of `node`, as that node. No access
// rule applies to them.
client::ClientOptions PeerOptionsOf(const DevCluster& cluster,
                                    const DevNode& node);

// Fails if PrepareCertificates would use or replace files that this cluster has
// not written. Call it before TLS is turned on.
absl::Status CheckNoOtherCertificates(const DevCluster& cluster);

// Creates the certificates that are missing or unusable, or end within 30 days.
// Running nodes notice that. Does nothing if the cluster uses plaintext.
absl::Status PrepareCertificates(Session& session, const DevCluster& cluster);

// Deletes what PrepareCertificates created, and nothing else.
absl::Status DeleteCertificates(const DevCluster& cluster);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_DEV_DEV_CERTIFICATES_H_
