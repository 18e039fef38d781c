#include "storage/env/tls/certificate_maker.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <string_view>
#include <system_error>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/env/posix_file.h"
#include "storage/env/random.h"
#include "storage/env/tls/openssl.h"

namespace barnabas::tls {
namespace {

constexpr mode_t kKeyMode = 0600;
constexpr mode_t kCertificateMode = 0644;
constexpr int kSerialBits = 127;
constexpr size_t kHostBytesMax = 253;
constexpr size_t kLabelBytesMax = 63;

absl::Status Made(bool succeeded, const char* part) {
  if (succeeded) return absl::OkStatus();
  return MakeError(ErrorCode::kInvalidRequest,
                   absl::StrCat("cannot create the ", part,
                                " of the certificate: ", TakeOpenSslError()),
                   "check the names, the validity period and the CA");
}

bool IsDnsName(const std::string& host) {
  for (const absl::string_view label :
       absl::StrSplit(absl::StripPrefix(host, "*."), '.')) {
    if (label.empty() || label.size() > kLabelBytesMax) return false;
    for (const char c : label) {
      if (!absl::ascii_isalnum(c) && c != '-' && c != '_') return false;
    }
  }
  return host.size() <= kHostBytesMax;
}

bool AppendName(int type, const std::string& text, GENERAL_NAMES* names) {
  GENERAL_NAME* name =
      a2i_GENERAL_NAME(nullptr, nullptr, nullptr, type, text.c_str(), 0);
  return name != nullptr && sk_GENERAL_NAME_push(names, name) > 0;
}

absl::Status AddAlternativeNames(const CertificateRequest& request,
                                 X509* certificate) {
  if (request.hosts.empty() && request.uris.empty()) return absl::OkStatus();
  const Owned<GENERAL_NAMES, GENERAL_NAMES_free> names(GENERAL_NAMES_new());
  for (const std::string& host : request.hosts) {
    const std::string address(
        absl::StripSuffix(absl::StripPrefix(host, "["), "]"));
    if (AppendName(GEN_IPADD, address, names.get())) continue;
    ERR_clear_error();
    if (!IsDnsName(host)) {
      return MakeError(
          ErrorCode::kInvalidRequest,
          absl::StrCat("\"", host, "\" is no host name or IP address"),
          "write it without a port: b1.example.org, *.example.org, 10.0.0.1");
    }
    RETURN_IF_ERROR(Made(AppendName(GEN_DNS, host, names.get()), "hosts"));
  }
  for (const std::string& uri : request.uris) {
    RETURN_IF_ERROR(Made(AppendName(GEN_URI, uri, names.get()), "URIs"));
  }
  return Made(X509_add1_ext_i2d(certificate, NID_subject_alt_name, names.get(),
                                /*crit=*/0, X509V3_ADD_DEFAULT) == 1,
              "alternative names");
}

absl::Status AddExtensions(const CertificateRequest& request, X509* issuer,
                           X509* certificate) {
  const bool ca = issuer == certificate;
  std::vector<std::pair<int, std::string>> extensions = {
      {NID_basic_constraints, ca ? "critical,CA:TRUE" : "critical,CA:FALSE"},
      {NID_key_usage,
       ca ? "critical,keyCertSign,cRLSign" : "critical,digitalSignature"},
      {NID_subject_key_identifier, "hash"}};
  if (!ca)
    extensions.emplace_back(NID_authority_key_identifier, "keyid,issuer");
  std::vector<std::string> usages;
  if (request.for_servers) usages.emplace_back("serverAuth");
  if (request.for_clients) usages.emplace_back("clientAuth");
  if (!usages.empty()) {
    extensions.emplace_back(NID_ext_key_usage, absl::StrJoin(usages, ","));
  }
  X509V3_CTX context = {};
  X509V3_set_ctx(&context, issuer, certificate, nullptr, nullptr, 0);
  for (const auto& [id, value] : extensions) {
    const Owned<X509_EXTENSION, X509_EXTENSION_free> extension(
        X509V3_EXT_nconf_nid(nullptr, &context, id, value.c_str()));
    RETURN_IF_ERROR(
        Made(extension && X509_add_ext(certificate, extension.get(), -1) == 1,
             "extensions"));
  }
  return AddAlternativeNames(request, certificate);
}

absl::Status SetBasicFields(const CertificateRequest& request,
                            X509* certificate) {
  if (X509_NAME_add_entry_by_NID(
          X509_get_subject_name(certificate), NID_commonName, MBSTRING_UTF8,
          reinterpret_cast<const unsigned char*>(request.name.data()),
          static_cast<int>(request.name.size()), -1, 0) != 1) {
    return MakeError(ErrorCode::kInvalidRequest,
                     absl::StrCat("a certificate cannot have the name \"",
                                  request.name, "\": ", TakeOpenSslError()),
                     "use 1 to 64 characters of UTF-8");
  }
  const Owned<BIGNUM, BN_free> serial(BN_new());
  RETURN_IF_ERROR(Made(
      X509_set_version(certificate, X509_VERSION_3) &&
          BN_rand(serial.get(), kSerialBits, BN_RAND_TOP_ONE,
                  BN_RAND_BOTTOM_ANY) &&
          BN_to_ASN1_INTEGER(serial.get(), X509_get_serialNumber(certificate)),
      "serial number"));
  ASN1_TIME* begin = X509_getm_notBefore(certificate);
  ASN1_TIME* end = X509_getm_notAfter(certificate);
  return Made(ASN1_TIME_set(begin, absl::ToTimeT(request.not_before)) &&
                  ASN1_TIME_set(end, absl::ToTimeT(request.not_after)) &&
                  ASN1_TIME_check(begin) && ASN1_TIME_check(end),
              "validity period");
}

std::string WrittenText(BIO* memory) {
  char* text = nullptr;
  const auto size = static_cast<size_t>(BIO_get_mem_data(memory, &text));
  return std::string(text, size);
}

// Without an issuer, the result is a CA that signs itself.
absl::StatusOr<CertifiedKey> SignNewKey(const CertificateRequest& request,
                                        X509* issuer, EVP_PKEY* issuer_key) {
  const OwnedKey key(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"));
  const OwnedCertificate made(X509_new());
  RETURN_IF_ERROR(
      Made(key && made && X509_set_pubkey(made.get(), key.get()), "key"));
  const std::string stem = issuer == nullptr ? "ca" : "tls";
  if (issuer == nullptr) {
    issuer = made.get();
    issuer_key = key.get();
  }
  RETURN_IF_ERROR(SetBasicFields(request, made.get()));
  RETURN_IF_ERROR(AddExtensions(request, issuer, made.get()));
  // Without a digest, OpenSSL uses the default of the key: SHA-256 for P-256.
  RETURN_IF_ERROR(
      Made(X509_set_issuer_name(made.get(), X509_get_subject_name(issuer)) &&
               X509_sign(made.get(), issuer_key, nullptr) > 0,
           "signature"));
  const Owned<BIO, BIO_free> text(BIO_new(BIO_s_mem()));
  const Owned<BIO, BIO_free> key_text(BIO_new(BIO_s_mem()));
  RETURN_IF_ERROR(
      Made(PEM_write_bio_X509(text.get(), made.get()) &&
               PEM_write_bio_PrivateKey(key_text.get(), key.get(), nullptr,
                                        nullptr, 0, nullptr, nullptr),
           "text"));
  return CertifiedKey{{stem + ".crt", WrittenText(text.get())},
                      {stem + ".key", WrittenText(key_text.get())}};
}

// Writes files under temporary names, and then gives all of them their names.
class StagedFiles {
 public:
  explicit StagedFiles(std::string folder) : folder_(std::move(folder)) {}
  StagedFiles(const StagedFiles&) = delete;
  StagedFiles& operator=(const StagedFiles&) = delete;
  ~StagedFiles() {
    for (const auto& [temporary, path] : staged_) ::unlink(temporary.c_str());
  }

  absl::Status Add(const std::string& name, std::string_view text,
                   mode_t mode) {
    std::error_code error;
    std::filesystem::create_directories(folder_, error);
    if (error) return env::PosixError(error.value(), "create", folder_);
    const std::string path = absl::StrCat(folder_, "/", name);
    std::string temporary = absl::StrCat(folder_, "/.", name, ".XXXXXX");
    // The file has mode 0600 from the start.
    const int file = ::mkostemp(temporary.data(), O_CLOEXEC);
    if (file < 0) return env::PosixError(errno, "create", path);
    staged_.emplace_back(temporary, path);
    const absl::Status status = Fill(file, path, text, mode);
    ::close(file);
    return status;
  }

  absl::Status Publish(bool replace) {
    for (const auto& [temporary, path] : staged_) {
      // Unlike rename, link fails if the name exists.
      const int result = replace ? ::rename(temporary.c_str(), path.c_str())
                                 : ::link(temporary.c_str(), path.c_str());
      if (result != 0) return env::PosixError(errno, "create", path);
    }
    return env::PosixFileSystem().SyncDirectory(folder_);
  }

 private:
  static absl::Status Fill(int file, const std::string& path,
                           std::string_view text, mode_t mode) {
    // A server must still be able to read the files after root renewed them.
    struct stat old = {};
    if (::stat(path.c_str(), &old) == 0) {
      if (S_ISDIR(old.st_mode)) return env::PosixError(EISDIR, "write", path);
      if (::fchown(file, old.st_uid, old.st_gid) != 0) {
        return env::PosixError(errno, "chown", path);
      }
      mode |= old.st_mode & S_IRGRP;
    }
    while (!text.empty()) {
      const ssize_t written = ::write(file, text.data(), text.size());
      if (written < 0) return env::PosixError(errno, "write", path);
      text.remove_prefix(written);
    }
    if (::fchmod(file, mode) != 0 || ::fsync(file) != 0) {
      return env::PosixError(errno, "write", path);
    }
    return absl::OkStatus();
  }

  const std::string folder_;
  // Temporary and final paths.
  std::vector<std::pair<std::string, std::string>> staged_;
};

// Returns the content of ca.crt with which `folder` trusts `ca` too.
absl::StatusOr<std::string> CaFileWith(const std::string& folder,
                                       const PemFile& ca) {
  env::PosixFileSystem files;
  if (!files.Exists(folder + "/ca.crt")) return ca.text;
  ASSIGN_OR_RETURN(const PemFile present, ReadPemFile(folder + "/ca.crt"));
  // No program can use a damaged file, so nothing depends on it.
  if (!DescribeAll(present).ok()) return ca.text;
  ASSIGN_OR_RETURN(const std::vector<std::string> names, files.List(folder));
  for (const std::string& name : names) {
    if (!name.starts_with("ca") || !name.ends_with(".crt")) continue;
    ASSIGN_OR_RETURN(const PemFile other,
                     ReadPemFile(absl::StrCat(folder, "/", name)));
    if (other.text.find(ca.text) != std::string::npos) return present.text;
  }
  return absl::StrCat(present.text, present.text.ends_with('\n') ? "" : "\n",
                      ca.text);
}

}  // namespace

absl::StatusOr<CertifiedKey> MakeCa(absl::Time not_before,
                                    absl::Time not_after) {
  return SignNewKey(
      {.name = absl::StrCat("Barnabas CA ",
                            absl::Hex(env::RandomSeed(), absl::kZeroPad16)),
       .not_before = not_before,
       .not_after = not_after},
      nullptr, nullptr);
}

absl::StatusOr<CertifiedKey> MakeCertificate(
    const CertifiedKey& ca, const CertificateRequest& request) {
  ASSIGN_OR_RETURN(const std::vector<OwnedCertificate> chain,
                   ParseCertificates(ca.certificate));
  ASSIGN_OR_RETURN(const OwnedKey key, ParseKey(ca.key));
  X509* issuer = chain.front().get();
  if (X509_check_ca(issuer) == 0 ||
      X509_check_private_key(issuer, key.get()) != 1) {
    ERR_clear_error();
    return MakeError(ErrorCode::kInvalidRequest,
                     absl::StrCat(ca.certificate.path, " and ", ca.key.path,
                                  " are not the certificate and key of one CA"),
                     "use a folder made by barnabas security certs init");
  }
  return SignNewKey(request, issuer, key.get());
}

absl::Status SaveCa(const std::string& folder, const CertifiedKey& ca) {
  for (const std::string& path : {folder + "/ca.key", folder + "/ca.crt"}) {
    if (!env::PosixFileSystem().Exists(path)) continue;
    return MakeError(ErrorCode::kInvalidRequest,
                     absl::StrCat(path, " exists, and a CA is never replaced"),
                     "create the new CA in another folder");
  }
  StagedFiles files(folder);
  RETURN_IF_ERROR(files.Add("ca.key", ca.key.text, kKeyMode));
  RETURN_IF_ERROR(files.Add("ca.crt", ca.certificate.text, kCertificateMode));
  return files.Publish(/*replace=*/false);
}

absl::StatusOr<CertifiedKey> LoadCa(const std::string& folder) {
  CertifiedKey ca;
  ASSIGN_OR_RETURN(ca.certificate, ReadPemFile(folder + "/ca.crt"));
  ASSIGN_OR_RETURN(ca.key, ReadPemFile(folder + "/ca.key"));
  return ca;
}

absl::Status SaveCertificate(const std::string& folder,
                             const CertifiedKey& issued, const PemFile& ca) {
  ASSIGN_OR_RETURN(const std::string cas, CaFileWith(folder, ca));
  StagedFiles files(folder);
  RETURN_IF_ERROR(files.Add("ca.crt", cas, kCertificateMode));
  RETURN_IF_ERROR(files.Add("tls.key", issued.key.text, kKeyMode));
  RETURN_IF_ERROR(
      files.Add("tls.crt", issued.certificate.text, kCertificateMode));
  return files.Publish(/*replace=*/true);
}

}  // namespace barnabas::tls
