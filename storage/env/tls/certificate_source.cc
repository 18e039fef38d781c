#include "storage/env/tls/certificate_source.h"

#include <algorithm>
#include <filesystem>
#include <optional>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"

namespace barnabas::tls {
namespace {

absl::StatusOr<std::set<std::string>> CaFilesAt(const std::string& path) {
  std::error_code error;
  if (!std::filesystem::is_directory(path, error))
    return std::set<std::string>{path};
  std::set<std::string> files;
  for (std::filesystem::directory_iterator entry(path, error), end;
       !error && entry != end; entry.increment(error)) {
    const std::string name = entry->path().filename();
    if (name.starts_with("ca") && name.ends_with(".crt"))
      files.insert(entry->path());
  }
  if (!error) return files;
  return MakeError(ErrorCode::kUnauthenticated,
                   absl::StrCat(path, " cannot be listed: ", error.message()),
                   "check the permissions of the folder");
}

absl::Time ExpiryOf(const std::vector<Certificate>& chain,
                    const std::vector<Certificate>& cas) {
  // A CA may have been renewed under the same name.
  std::optional<absl::Time> of_ca;
  for (const Certificate& ca : cas) {
    if (ca.subject == chain.back().issuer && of_ca < ca.not_after)
      of_ca = ca.not_after;
  }
  absl::Time first = of_ca.value_or(absl::InfiniteFuture());
  for (const Certificate& each : chain) first = std::min(first, each.not_after);
  return first;
}

}  // namespace

absl::StatusOr<std::shared_ptr<CertificateSource>> CertificateSource::Open(
    const Options& options, absl::Time now) {
  std::shared_ptr<CertificateSource> source(new CertificateSource(options));
  absl::MutexLock lock(&source->reload_mutex_);
  RETURN_IF_ERROR(source->Use(source->Read(), now));
  return source;
}

std::shared_ptr<const Credentials> CertificateSource::current() const {
  absl::MutexLock lock(&mutex_);
  return current_;
}

absl::Status CertificateSource::fault() const {
  absl::MutexLock lock(&mutex_);
  return fault_;
}

void CertificateSource::Reload(absl::Time now) {
  absl::MutexLock reloading(&reload_mutex_);
  const absl::StatusOr<Files> before = std::exchange(seen_, Read());
  if (options_.wait_until_stable && before != seen_) return;
  // Refused files are checked again, because they may become valid with time.
  const absl::Status fault =
      seen_ == used_ ? absl::OkStatus() : Use(seen_, now);
  absl::MutexLock lock(&mutex_);
  fault_ = fault;
}

absl::StatusOr<CertificateSource::Files> CertificateSource::Read() const {
  Files files;
  if (!options_.certificate_file.empty()) {
    ASSIGN_OR_RETURN(files.chain, ReadPemFile(options_.certificate_file));
    ASSIGN_OR_RETURN(files.key, ReadPemFile(options_.key_file));
  }
  for (const std::string& path : options_.ca_paths) {
    ASSIGN_OR_RETURN(const std::set<std::string> names, CaFilesAt(path));
    for (const std::string& name : names) {
      ASSIGN_OR_RETURN(files.cas.emplace_back(), ReadPemFile(name));
    }
  }
  // A system need not have CAs, unless they are the only ones.
  std::error_code absent;
  if (options_.system_cas &&
      (files.cas.empty() || std::filesystem::exists(SystemCaFile(), absent))) {
    ASSIGN_OR_RETURN(files.system_cas, ReadPemFile(SystemCaFile()));
  }
  return files;
}

absl::StatusOr<Credentials> CertificateSource::Check(const Files& files,
                                                     absl::Time now) const {
  Credentials next;
  next.chain = files.chain;
  next.key = files.key;
  next.cas.path = absl::StrJoin(options_.ca_paths, " or ");
  // Without any CA, gRPC would use its default ones.
  if (files.cas.empty() && files.system_cas.text.empty()) {
    return MakeError(ErrorCode::kUnauthenticated,
                     options_.ca_paths.empty()
                         ? SystemCaFile() + " is empty"
                         : "there is no file ca*.crt in " + next.cas.path,
                     "store the certificate of the cluster's CA there");
  }
  std::vector<Certificate> cas;
  for (const PemFile& file : files.cas) {
    ASSIGN_OR_RETURN(const std::vector<Certificate> some, DescribeAll(file));
    cas.insert(cas.end(), some.begin(), some.end());
    absl::StrAppend(&next.cas.text, file.text, "\n");
  }
  for (const Certificate& ca : cas) next.ca_fingerprints.insert(ca.fingerprint);
  if (!options_.certificate_file.empty()) {
    RETURN_IF_ERROR(CheckIdentity(next.chain, next.key, options_.purpose, now));
    if (options_.check_issuer) {
      RETURN_IF_ERROR(CheckIssuer(next.chain, next.cas, now));
    }
    ASSIGN_OR_RETURN(const auto chain, DescribeAll(next.chain));
    next.not_after = ExpiryOf(chain, cas);
  }
  next.cas.text += files.system_cas.text;
  return next;
}

absl::Status CertificateSource::Use(const absl::StatusOr<Files>& files,
                                    absl::Time now) {
  RETURN_IF_ERROR(files.status());
  ASSIGN_OR_RETURN(Credentials next, Check(*files, now));
  const std::shared_ptr<const Credentials> working = current();
  if (options_.purpose.server && working != nullptr &&
      CheckKeySuitsAllClients(working->chain).ok()) {
    RETURN_IF_ERROR(CheckKeySuitsAllClients(next.chain));
  }
  used_ = files;
  absl::MutexLock lock(&mutex_);
  if (current_ != nullptr) {
    const std::set<std::string>& before = current_->ca_fingerprints;
    const bool kept =
        std::includes(next.ca_fingerprints.begin(), next.ca_fingerprints.end(),
                      before.begin(), before.end());
    next.trust_epoch = current_->trust_epoch + (kept ? 0 : 1);
  }
  current_ = std::make_shared<const Credentials>(std::move(next));
  return absl::OkStatus();
}

}  // namespace barnabas::tls
