#include "storage/env/tls/certificate.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <system_error>

#include "absl/strings/cord.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/units.h"
#include "storage/env/tls/openssl.h"

namespace barnabas::tls {
namespace {

constexpr size_t kPemBytesMax = kMiB;
constexpr char kNotYetValidPayload[] = "barnabas/not-yet-valid";
constexpr char kKeyTypeHint[] =
    "use ECDSA P-256 or P-384, or RSA with at least 2048 bits";
constexpr char kIssueHint[] =
    "replace it; `barnabas security certs issue` makes certificates";

absl::Status Unfit(const PemFile& chain, const std::string& cause,
                   const std::string& hint = kIssueHint) {
  return MakeError(ErrorCode::kUnauthenticated,
                   absl::StrCat("the certificate ", chain.path, " ", cause),
                   hint);
}

absl::Status NotYetValid(const PemFile& chain, const char* subject,
                         absl::Time begin) {
  absl::Status status =
      Unfit(chain,
            absl::StrCat(subject, " not yet valid: it begins at ",
                         ValidityText(begin)),
            "wait, or correct the clock of this machine");
  status.SetPayload(kNotYetValidPayload, absl::Cord());
  return status;
}

// Returns the name of the key's type, with the curve for ECDSA. A curve that is
// given by its parameters has no name in TLS.
std::string KeyTypeOf(const EVP_PKEY* key) {
  if (EVP_PKEY_is_a(key, "EC") != 1) {
    const char* name = EVP_PKEY_get0_type_name(key);
    return name == nullptr ? "unknown" : name;
  }
  char curve[64] = "";
  int explicit_curve = 0;
  EVP_PKEY_get_int_param(key, OSSL_PKEY_PARAM_EC_DECODED_FROM_EXPLICIT_PARAMS,
                         &explicit_curve);
  if (explicit_curve != 0 ||
      EVP_PKEY_get_group_name(key, curve, sizeof(curve), nullptr) != 1) {
    return "ECDSA with explicit parameters";
  }
  const char* nist = EC_curve_nid2nist(OBJ_sn2nid(curve));
  return absl::StrCat("ECDSA ", nist != nullptr ? nist : curve);
}

bool IsCommonKeyType(const std::string& type) {
  return type == "RSA" || type == "ECDSA P-256" || type == "ECDSA P-384";
}

absl::Status CheckKeyType(const PemFile& chain, X509* certificate) {
  const std::string type = KeyTypeOf(X509_get0_pubkey(certificate));
  if (IsCommonKeyType(type) || type == "ECDSA P-521" || type == "ED25519" ||
      type == "RSA-PSS") {
    return absl::OkStatus();
  }
  return Unfit(
      chain,
      absl::StrCat("has a key of type ", type, ", which gRPC cannot use"),
      kKeyTypeHint);
}

// gRPC compares addresses with those of a certificate as text.
absl::Status CheckSpelling(const PemFile& chain, const std::string& host) {
  const std::string shortest = ShortestHost(host);
  if (shortest == host) return absl::OkStatus();
  return Unfit(chain,
               absl::StrCat("cannot match the advertised address ", host,
                            ", which is not in its shortest form"),
               absl::StrCat("advertise [", shortest, "]"));
}

std::string Listed(const std::vector<std::string>& names) {
  return names.empty() ? "none" : absl::StrJoin(names, ", ");
}

bool Covers(X509* certificate, const std::string& host) {
  const int address = X509_check_ip_asc(certificate, host.c_str(), 0);
  if (address >= 0) return address == 1;
  const absl::string_view name = absl::StripSuffix(host, ".");
  return X509_check_host(certificate, name.data(), name.size(),
                         X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS |
                             X509_CHECK_FLAG_NEVER_CHECK_SUBJECT,
                         nullptr) == 1;
}

// OpenSSL refuses short keys and weak signatures only when they are used.
absl::Status CheckStrength(const PemFile& chain,
                           const std::vector<OwnedCertificate>& certificates) {
  const Owned<SSL_CTX, SSL_CTX_free> context(SSL_CTX_new(TLS_method()));
  for (const OwnedCertificate& each : certificates) {
    if (SSL_CTX_use_certificate(context.get(), each.get()) != 1) {
      return Unfit(chain, "is refused by OpenSSL: " + TakeOpenSslError());
    }
  }
  return absl::OkStatus();
}

void FreeStack(STACK_OF(X509) * stack) { sk_X509_free(stack); }

}  // namespace

absl::StatusOr<PemFile> ReadPemFile(const std::string& path) {
  PemFile file{path, ""};
  const int descriptor =
      ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  int fault = descriptor < 0 ? errno : 0;
  while (fault == 0 && file.text.size() <= kPemBytesMax) {
    char piece[4096];
    const ssize_t size = ::read(descriptor, piece, sizeof(piece));
    if (size < 0) fault = errno;
    if (size <= 0) break;
    file.text.append(piece, static_cast<size_t>(size));
  }
  if (descriptor >= 0) close(descriptor);
  if (fault != 0) {
    return MakeError(ErrorCode::kUnauthenticated,
                     absl::StrCat(path, " cannot be read: ",
                                  std::generic_category().message(fault)),
                     absl::StrCat("check that it is a file that user ",
                                  geteuid(), " may read"));
  }
  if (file.text.size() > kPemBytesMax) {
    return MakeError(ErrorCode::kUnauthenticated,
                     path + " is larger than 1 MiB",
                     "name a certificate or a key in PEM format");
  }
  // Editors on Windows add a byte-order mark.
  if (file.text.starts_with("\xEF\xBB\xBF")) file.text.erase(0, 3);
  return file;
}

std::string ValidityText(absl::Time time) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", time, absl::UTCTimeZone());
}

std::string SystemCaFile() {
  const char* chosen = secure_getenv(X509_get_default_cert_file_env());
  if (chosen != nullptr) return chosen;
  // The paths of Debian, Red Hat (two) and SUSE.
  constexpr const char* kPaths[] = {
      "/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt",
      "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
      "/etc/ssl/ca-bundle.pem"};
  for (const char* path : kPaths) {
    if (access(path, F_OK) == 0) return path;
  }
  return kPaths[0];
}

absl::StatusOr<std::vector<Certificate>> DescribeAll(const PemFile& file) {
  ASSIGN_OR_RETURN(const auto parsed, ParseCertificates(file));
  std::vector<Certificate> all;
  all.reserve(parsed.size());
  for (const OwnedCertificate& each : parsed)
    all.push_back(Describe(each.get()));
  return all;
}

std::string NodeUri(const std::string& cluster_id,
                    std::optional<int32_t> node) {
  return absl::StrCat("barnabas://", cluster_id, "/node",
                      node.has_value() ? absl::StrCat("/", *node) : "");
}

absl::Status CheckIdentity(const PemFile& chain, const PemFile& key,
                           const Purpose& purpose, absl::Time now) {
  ASSIGN_OR_RETURN(const auto certificates, ParseCertificates(chain));
  ASSIGN_OR_RETURN(const OwnedKey secret, ParseKey(key));
  X509* const own = certificates.front().get();
  if (X509_check_private_key(own, secret.get()) != 1) {
    ERR_clear_error();
    return Unfit(chain, "does not belong to the key " + key.path,
                 "use the certificate and the key that were made together");
  }
  const Certificate facts = Describe(own);
  if (now > facts.not_after)
    return Unfit(chain, "expired at " + ValidityText(facts.not_after));
  if (now < facts.not_before) return NotYetValid(chain, "is", facts.not_before);
  if (purpose.server && !facts.for_servers)
    return Unfit(chain, "has the wrong usage: it is not for servers");
  if (purpose.client && !facts.for_clients)
    return Unfit(chain, "has the wrong usage: it is not for clients");
  for (const std::string& host : purpose.hosts) {
    RETURN_IF_ERROR(CheckSpelling(chain, host));
    if (Covers(own, host)) continue;
    return Unfit(chain, absl::StrCat("lacks the advertised name ", host,
                                     "; it has ", Listed(facts.hosts)));
  }
  if (!purpose.uris.empty() &&
      std::find_first_of(facts.uris.begin(), facts.uris.end(),
                         purpose.uris.begin(),
                         purpose.uris.end()) == facts.uris.end()) {
    return Unfit(chain, absl::StrCat("lacks the URI ",
                                     absl::StrJoin(purpose.uris, " or "),
                                     "; it has ", Listed(facts.uris)));
  }
  RETURN_IF_ERROR(CheckKeyType(chain, own));
  return CheckStrength(chain, certificates);
}

absl::Status CheckKeySuitsAllClients(const PemFile& chain) {
  ASSIGN_OR_RETURN(const auto certificates, ParseCertificates(chain));
  const std::string type =
      KeyTypeOf(X509_get0_pubkey(certificates.front().get()));
  if (IsCommonKeyType(type)) return absl::OkStatus();
  return Unfit(chain,
               absl::StrCat("has a key of type ", type,
                            ", which gRPC for Python and other clients refuse"),
               kKeyTypeHint);
}

bool IsNotYetValid(const absl::Status& status) {
  return status.GetPayload(kNotYetValidPayload).has_value();
}

std::string KeyModeWarning(const std::string& path) {
  struct stat facts {};
  if (::stat(path.c_str(), &facts) != 0 || !S_ISREG(facts.st_mode) ||
      (facts.st_mode & S_IROTH) == 0) {
    return "";
  }
  return absl::StrCat("every user may read the private key ", path,
                      "; run: chmod o-r ", path);
}

std::string ShortestHost(const std::string& host) {
  in6_addr address{};
  char text[INET6_ADDRSTRLEN];
  if (inet_pton(AF_INET6, host.c_str(), &address) != 1) return host;
  return inet_ntop(AF_INET6, &address, text, sizeof(text));
}

absl::Status CheckIssuer(const PemFile& chain, const PemFile& cas,
                         absl::Time now) {
  ASSIGN_OR_RETURN(const auto certificates, ParseCertificates(chain));
  ASSIGN_OR_RETURN(const auto roots, ParseCertificates(cas));
  const Owned<X509_STORE, X509_STORE_free> store(X509_STORE_new());
  for (const OwnedCertificate& each : roots)
    X509_STORE_add_cert(store.get(), each.get());
  const Owned<STACK_OF(X509), FreeStack> intermediates(sk_X509_new_null());
  for (const OwnedCertificate& each : certificates)
    sk_X509_push(intermediates.get(), each.get());
  const Owned<X509_STORE_CTX, X509_STORE_CTX_free> check(X509_STORE_CTX_new());
  X509_STORE_CTX_init(check.get(), store.get(), certificates.front().get(),
                      intermediates.get());
  // A CA of the file need not be a root.
  X509_STORE_CTX_set_flags(check.get(), X509_V_FLAG_PARTIAL_CHAIN);
  X509_STORE_CTX_set_time(check.get(), 0, absl::ToTimeT(now));
  if (X509_verify_cert(check.get()) == 1) return absl::OkStatus();
  ERR_clear_error();
  if (X509_STORE_CTX_get_error(check.get()) == X509_V_ERR_CERT_NOT_YET_VALID) {
    return NotYetValid(
        chain, "has a CA that is",
        Describe(X509_STORE_CTX_get_current_cert(check.get())).not_before);
  }
  return Unfit(chain,
               absl::StrCat("is not vouched for by a CA in ", cas.path, " (",
                            X509_verify_cert_error_string(
                                X509_STORE_CTX_get_error(check.get())),
                            ")"),
               absl::StrCat("add a valid certificate of its CA, \"",
                            Describe(certificates.back().get()).issuer, "\""));
}

absl::StatusOr<env::PeerCertificate> PeerOf(const PemFile& file,
                                            bool common_name) {
  ASSIGN_OR_RETURN(const auto chain, ParseCertificates(file));
  return PeerOf(chain.front().get(), common_name);
}

}  // namespace barnabas::tls
