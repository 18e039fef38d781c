#include "broker/authentication/issuer_keys.h"

#include <glog/logging.h>

#include <algorithm>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/env/credentials/https_get.h"
#include "storage/env/credentials/scram.h"
#include "storage/env/tls/certificate.h"

namespace barnabas::broker {
namespace {

constexpr size_t kWaitingForKeysMax = 1024;
constexpr size_t kWithdrawnKeysMax = 8;
// For unknown keys of a file.
constexpr absl::Duration kKeysFileRetry = absl::Milliseconds(100);

}  // namespace

IssuerKeys::IssuerKeys(v1::TokenIssuer config, Intervals intervals,
                       std::unique_ptr<Store> store, env::Registry* registry)
    : config_(std::move(config)),
      intervals_(intervals),
      store_(std::move(store)),
      loop_({.clock = &time_->clock, .name = "issuer-keys"}) {
  if (registry != nullptr) {
    registry->AddGaugeFunction(
        "barnabas_issuer_keys_age_seconds",
        "Time since the keys of a token issuer were loaded, or else since the "
        "start.",
        {{"issuer", config_.issuer()}}, [time = time_] {
          const absl::Duration loaded =
              absl::Milliseconds(time->succeeded_ms.load());
          return absl::ToDoubleSeconds(time->clock.Monotonic() - loaded);
        });
  }
  credentials::PrepareHttpsGet();
  const absl::Status restored = Restore();
  LOG_IF(WARNING, !restored.ok())
      << "The saved keys of the issuer " << config_.issuer()
      << " are not used: " << restored.message() << ".";
  loop_.PostAlways([this] { Load(); });
}

absl::Status IssuerKeys::Restore() {
  if (store_ == nullptr) return absl::OkStatus();
  ASSIGN_OR_RETURN(const auto document, store_->Read());
  if (!document.has_value()) return absl::OkStatus();
  ASSIGN_OR_RETURN(std::vector<Key> keys, ParseKeys(*document, {}));
  const absl::MutexLock lock(&mutex_);
  snapshot_ = std::make_shared<Snapshot>(Snapshot{std::move(keys), ""});
  return absl::OkStatus();
}

// It repeats, because a disk may recover and the feature level may rise.
void IssuerKeys::Save() {
  if (store_ == nullptr || !document_.has_value()) return;
  const absl::Status saved = store_->Save(*document_);
  loop_.Cancel(save_timer_);
  save_timer_ = loop_.After(saved.ok() ? intervals_.file : intervals_.retry,
                            [this] { Save(); });
  const std::string fault =
      saved.ok()
          ? ""
          : absl::StrCat("the keys of the issuer ", config_.issuer(),
                         " cannot be saved for a restart: ", saved.message());
  const absl::MutexLock lock(&mutex_);
  LOG_IF(WARNING, !saved.ok() && save_fault_.empty())
      << "Tokens: " << fault << ".";
  save_fault_ = fault;
}

std::shared_ptr<const IssuerKeys::Snapshot> IssuerKeys::Current() const {
  const absl::MutexLock lock(&mutex_);
  return snapshot_;
}

std::string IssuerKeys::Fault() const {
  const absl::MutexLock lock(&mutex_);
  return snapshot_->fault.empty() ? save_fault_ : snapshot_->fault;
}

std::string IssuerKeys::Fingerprint() const {
  const std::shared_ptr<const Snapshot> snapshot = Current();
  std::set<std::string> keys;
  for (const auto& [key, publication] : snapshot->keys) {
    if (!config_.keys_file().empty() && !publication.expired())
      keys.insert(key.id + key.jwk);
  }
  std::string settings =
      absl::StrJoin({config_.audience(), config_.prefix(),
                     config_.subject_claim(), config_.groups_claim()},
                    "\n");
  // With the defaults, the result equals that of earlier versions.
  if (!config_.audience_claim().empty())
    absl::StrAppend(&settings, "\n", config_.audience_claim());
  if (config_.groups_required()) settings += "\ngroups_required";
  return absl::BytesToHexString(credentials::Hmac(credentials::Hash::kSha256,
                                                  settings,
                                                  absl::StrJoin(keys, "\n"))
                                    .substr(0, 4));
}

absl::StatusOr<std::optional<IssuerKeys::Publication>> IssuerKeys::Verify(
    const credentials::Token& token) {
  const std::shared_ptr<const Snapshot> snapshot = Current();
  bool known = false;
  for (const auto& [key, publication] : snapshot->keys) {
    const bool named = !token.key_id().empty() && !key.id.empty();
    if (named && key.id != token.key_id()) continue;
    known = known || (named && !publication.expired());
    if (!token.IsSignedBy(key)) continue;
    if (!publication.expired()) return std::optional(publication);
    // The last load may have reached an outdated server of the issuer.
    RequestLoad();
    return MakeError(ErrorCode::kCredentialsExpired,
                     "the issuer has withdrawn the key of the token",
                     "get a new token");
  }
  if (known)
    return MakeError(ErrorCode::kUnauthenticated,
                     "the signature of the token is wrong", "get a new token");
  if (snapshot->fault.empty()) return std::optional<Publication>();
  return MakeError(
      ErrorCode::kBrokerNotAvailable,
      "the broker cannot load the keys of the token's issuer",
      "try again later; `barnabas cluster health` names the cause");
}

absl::Status IssuerKeys::AfterReload(env::Task task) {
  {
    const absl::MutexLock lock(&mutex_);
    if (waiting_.size() >= kWaitingForKeysMax) {
      return MakeError(
          ErrorCode::kOverloaded,
          absl::StrCat(kWaitingForKeysMax,
                       " logins already wait for the keys of the issuer"),
          "try again later");
    }
    waiting_.push_back(std::move(task));
  }
  RequestLoad();
  return absl::OkStatus();
}

void IssuerKeys::RequestLoad() {
  const absl::MutexLock lock(&mutex_);
  if (std::exchange(requested_, true)) return;
  loop_.After(next_request_ - time_->clock.Monotonic(), [this] {
    {
      const absl::MutexLock on_loop(&mutex_);
      requested_ = false;
      next_request_ =
          time_->clock.Monotonic() +
          (config_.keys_file().empty() ? intervals_.retry : kKeysFileRetry);
    }
    Load();
  });
}

absl::StatusOr<std::string> IssuerKeys::Fetch() const {
  if (!config_.keys_file().empty()) {
    absl::StatusOr<tls::PemFile> file = tls::ReadPemFile(config_.keys_file());
    if (file.ok()) return std::move(file->text);
    return WithHint(file.status(),
                    "name a JWK set that the broker may read in \"keys_file\"");
  }
  credentials::HttpsRequest request{.ca_file = config_.ca_file(),
                                    .cancelled = &stopped_};
  if (config_.keys_url().empty()) {
    request.url = absl::StrCat(absl::StripSuffix(config_.issuer(), "/"),
                               "/.well-known/openid-configuration");
    ASSIGN_OR_RETURN(const std::string discovery,
                     credentials::HttpsGet(request));
    ASSIGN_OR_RETURN(request.url,
                     credentials::KeysUrlOf(discovery, config_.issuer()));
  } else {
    request.url = config_.keys_url();
    request.bearer_file = config_.bearer_file();
  }
  return credentials::HttpsGet(request);
}

absl::StatusOr<std::vector<IssuerKeys::Key>> IssuerKeys::ParseKeys(
    std::string document, const std::vector<Key>& before) {
  if (document == document_) return before;
  ASSIGN_OR_RETURN(const auto published, credentials::ParseKeySet(document));
  document_ = std::move(document);
  std::vector<Key> keys;
  std::vector<Key> withdrawn = before;
  std::vector<std::shared_ptr<const void>> publications;
  bool changed = published.size() != publications_.size();
  for (const credentials::PublicKey& key : published) {
    std::shared_ptr<const void> publication;
    const auto same =
        std::find_if(withdrawn.begin(), withdrawn.end(), [&](const Key& old) {
          return old.key.id == key.id && old.key.jwk == key.jwk;
        });
    if (same != withdrawn.end()) {
      publication = same->publication.lock();
      withdrawn.erase(same);
    }
    if (publication == nullptr) {
      publication = std::make_shared<char>();
      changed = true;
    }
    keys.push_back({key, publication});
    publications.push_back(std::move(publication));
  }
  publications_ = std::move(publications);
  LOG_IF(INFO, changed) << "The issuer " << config_.issuer()
                        << " has changed its keys; " << keys.size()
                        << " can be used.";
  withdrawn.resize(std::min(withdrawn.size(), kWithdrawnKeysMax));
  keys.insert(keys.end(), withdrawn.begin(), withdrawn.end());
  return keys;
}

void IssuerKeys::Load() {
  std::vector<env::Task> waiting;
  {
    const absl::MutexLock lock(&mutex_);
    waiting.swap(waiting_);
  }
  const std::shared_ptr<const Snapshot> before = Current();
  const absl::StatusOr<std::string> document = Fetch();
  const absl::StatusOr<std::vector<Key>> keys =
      document.ok() ? ParseKeys(*document, before->keys) : document.status();
  Save();
  if (stopped_) return;
  absl::Status status = keys.status();
  if (status.ok() && publications_.empty()) {
    status =
        MakeError(ErrorCode::kInvalidRequest, "the JWK set has no usable key",
                  "publish an EC key, or an RSA key of at least 2048 bits");
  }
  Snapshot after{keys.value_or(before->keys), ""};
  absl::Duration pause =
      config_.keys_file().empty() ? intervals_.url : intervals_.file;
  if (status.ok()) {
    time_->succeeded_ms = absl::ToInt64Milliseconds(time_->clock.Monotonic());
    backoff_ = absl::ZeroDuration();
    LOG_IF(INFO, !before->fault.empty())
        << "The keys of the issuer " << config_.issuer()
        << " can be loaded again.";
  } else {
    after.fault = absl::StrCat("the keys of the issuer ", config_.issuer(),
                               " cannot be loaded: ", status.message(), "; ",
                               HintOf(status));
    backoff_ =
        std::clamp(2 * backoff_, intervals_.retry / 10, intervals_.retry);
    pause = std::min(pause, backoff_);
    LOG_IF(WARNING, after.fault != before->fault)
        << "Tokens: " << after.fault << ".";
  }
  {
    const absl::MutexLock lock(&mutex_);
    snapshot_ = std::make_shared<Snapshot>(std::move(after));
  }
  loop_.Cancel(timer_);
  timer_ = loop_.After(pause, [this] { Load(); });
  for (env::Task& task : waiting) task();
}

void IssuerKeys::Stop() {
  stopped_ = true;
  loop_.Stop();
  // Destroyed after the lock is released.
  std::vector<env::Task> dropped;
  const absl::MutexLock lock(&mutex_);
  dropped.swap(waiting_);
}

}  // namespace barnabas::broker
