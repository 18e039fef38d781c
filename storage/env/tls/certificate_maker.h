// Creates CAs and certificates with P-256 keys, and stores them in folders.
//
// The command line and tests use it. Nothing checks that a request is sensible,
// so a test can make a certificate that has expired or has the wrong usage.
// Thread-safe. Errors: INVALID_REQUEST for a name or a CA that cannot be used;
// those of certificate.h and file.h.
#ifndef BARNABAS_STORAGE_ENV_TLS_CERTIFICATE_MAKER_H_
#define BARNABAS_STORAGE_ENV_TLS_CERTIFICATE_MAKER_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "storage/env/tls/certificate.h"

namespace barnabas::tls {

// A certificate and its private key.
struct CertifiedKey {
  PemFile certificate;
  PemFile key;
};

struct CertificateRequest {
  // The common name: 1 to 64 characters.
  std::string name = {};
  absl::Time not_before = {};
  absl::Time not_after = {};
  // With neither usage, the certificate does not restrict its usage.
  bool for_servers = false;
  bool for_clients = false;
  // DNS names, which may begin with "*.", and IP addresses.
  std::vector<std::string> hosts = {};
  std::vector<std::string> uris = {};
};

// Each CA has its own name and key identifier, so that several can be trusted
// at the same time.
absl::StatusOr<CertifiedKey> MakeCa(absl::Time not_before,
                                    absl::Time not_after);

// Returns a new key, with a certificate that `ca` has signed.
absl::StatusOr<CertifiedKey> MakeCertificate(const CertifiedKey& ca,
                                             const CertificateRequest& request);

// Writes ca.crt and ca.key (mode 0600), and creates the folder if necessary.
// Fails if one of the files exists.
absl::Status SaveCa(const std::string& folder, const CertifiedKey& ca);
absl::StatusOr<CertifiedKey> LoadCa(const std::string& folder);

// Writes tls.crt, tls.key (mode 0600) and ca.crt, and creates the folder if
// necessary. A running program may be using the folder: all files are complete
// before the first is replaced, and they keep their owner and group. A key that
// its group could read stays readable for the group. The CA is added to those
// in ca.crt, unless a ca*.crt contains it already.
absl::Status SaveCertificate(const std::string& folder,
                             const CertifiedKey& issued, const PemFile& ca);

}  // namespace barnabas::tls

#endif  // BARNABAS_STORAGE_ENV_TLS_CERTIFICATE_MAKER_H_
