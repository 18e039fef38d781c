// CertificateSource: a certificate, its key and the trusted CAs, from files
// that may change.
//
// Changed files are checked together. If they fail, the previous content stays
// in use, and fault() says why. A server's key that all clients accept is not
// replaced by one that only some accept. Thread-safe; only Open and Reload read
// files.
#ifndef BARNABAS_STORAGE_ENV_TLS_CERTIFICATE_SOURCE_H_
#define BARNABAS_STORAGE_ENV_TLS_CERTIFICATE_SOURCE_H_

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "storage/env/tls/certificate.h"

namespace barnabas::tls {

// The checked content of the files.
struct Credentials {
  // Both are empty for a client without a certificate.
  PemFile chain;
  PemFile key;
  PemFile cas;
  // The first expiry in the chain, or that of its CA.
  absl::Time not_after = absl::InfiniteFuture();
  // Increases whenever a CA is removed.
  int64_t trust_epoch = 0;
  std::set<std::string> ca_fingerprints;
};

class CertificateSource {
 public:
  struct Options {
    std::string certificate_file;
    std::string key_file;
    // Files, or folders with files named ca*.crt.
    std::vector<std::string> ca_paths;
    // Whether the CAs of the system are trusted as well.
    bool system_cas = false;
    Purpose purpose;
    // Whether a CA of `ca_paths` must vouch for the certificate.
    bool check_issuer = false;
    // Whether a change counts only when two calls of Reload have seen it. A CA
    // file that is just being replaced then does not count as removed.
    bool wait_until_stable = false;
  };

  static absl::StatusOr<std::shared_ptr<CertificateSource>> Open(
      const Options& options, absl::Time now);

  // Returns the same pointer until the content changes.
  std::shared_ptr<const Credentials> current() const;
  // Why the files are not in use; OK if they are.
  absl::Status fault() const;

  void Reload(absl::Time now);

 private:
  struct Files {
    PemFile chain;
    PemFile key;
    std::vector<PemFile> cas;
    PemFile system_cas;

    bool operator==(const Files&) const = default;
  };

  explicit CertificateSource(Options options) : options_(std::move(options)) {}

  absl::StatusOr<Files> Read() const;
  absl::StatusOr<Credentials> Check(const Files& files, absl::Time now) const;
  absl::Status Use(const absl::StatusOr<Files>& files, absl::Time now)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(reload_mutex_);

  const Options options_;

  // Lock order: reload_mutex_, mutex_.
  absl::Mutex reload_mutex_;
  absl::StatusOr<Files> seen_ ABSL_GUARDED_BY(reload_mutex_);
  absl::StatusOr<Files> used_ ABSL_GUARDED_BY(reload_mutex_);
  mutable absl::Mutex mutex_;
  std::shared_ptr<const Credentials> current_ ABSL_GUARDED_BY(mutex_);
  absl::Status fault_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::tls

#endif  // BARNABAS_STORAGE_ENV_TLS_CERTIFICATE_SOURCE_H_
