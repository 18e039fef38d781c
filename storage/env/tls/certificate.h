// Reads certificates and keys in PEM format, and checks them before their use.
//
// Thread-safe. Errors are UNAUTHENTICATED and name the file, the cause and the
// next step.
#ifndef BARNABAS_STORAGE_ENV_TLS_CERTIFICATE_H_
#define BARNABAS_STORAGE_ENV_TLS_CERTIFICATE_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "storage/env/net/peer_certificate.h"

namespace barnabas::tls {

struct PemFile {
  std::string path;
  std::string text;

  bool operator==(const PemFile&) const = default;
};

// Reads a file of at most 1 MiB.
absl::StatusOr<PemFile> ReadPemFile(const std::string& path);

// The file with the CAs that this system trusts.
std::string SystemCaFile();

struct Certificate {
  // Distinguished names, for example "CN=alice".
  std::string subject;
  std::string issuer;
  // SHA-256, in hexadecimal digits.
  std::string fingerprint;
  absl::Time not_before;
  absl::Time not_after;
  // DNS names and IP addresses.
  std::vector<std::string> hosts;
  std::vector<std::string> uris;
  bool ca = false;
  bool for_servers = false;
  bool for_clients = false;
};

// Formats not_before or not_after, for example "2030-05-01T12:00:00Z".
std::string ValidityText(absl::Time time);

// Returns all certificates of a file; at least one.
absl::StatusOr<std::vector<Certificate>> DescribeAll(const PemFile& file);

// Identifies the owner of the first certificate.
absl::StatusOr<env::PeerCertificate> PeerOf(const PemFile& file,
                                            bool common_name);

// "barnabas://CLUSTER_ID/node/101", or without the number for any node.
std::string NodeUri(const std::string& cluster_id, std::optional<int32_t> node);

// What a certificate must be valid for.
struct Purpose {
  bool server = false;
  bool client = false;
  // All of these.
  std::vector<std::string> hosts = {};
  // One of these, unless the list is empty.
  std::vector<std::string> uris = {};
};

// Checks that the first certificate of `chain` belongs to `key`, is valid at
// `now`, has a type of key that TLS can use, and fits the purpose.
absl::Status CheckIdentity(const PemFile& chain, const PemFile& key,
                           const Purpose& purpose, absl::Time now);

// Checks that the key is RSA, or ECDSA with P-256 or P-384. Clients that use
// BoringSSL accept no other key from a server.
absl::Status CheckKeySuitsAllClients(const PemFile& chain);

// Whether the error of a check ends when the clock advances.
bool IsNotYetValid(const absl::Status& status);

// Returns a warning if every user may read the file, and otherwise "".
std::string KeyModeWarning(const std::string& path);

// Returns an IPv6 address as certificates print it, and any other host as it
// is.
std::string ShortestHost(const std::string& host);

// Checks that one of the CAs vouches for the first certificate of `chain`. It
// may be an intermediate CA.
absl::Status CheckIssuer(const PemFile& chain, const PemFile& cas,
                         absl::Time now);

}  // namespace barnabas::tls

#endif  // BARNABAS_STORAGE_ENV_TLS_CERTIFICATE_H_
