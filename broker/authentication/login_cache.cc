#include "broker/authentication/login_cache.h"

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/types/text.h"
#include "storage/env/credentials/scram.h"

namespace barnabas::broker {

LoginCache::LoginCache()
    : secret_(credentials::RandomBytes(credentials::kSaltBytes)) {}

// No key leaves the process, so a secret prefix suffices instead of an HMAC.
std::string LoginCache::KeyOfPassword(std::string_view user,
                                      std::string_view password,
                                      const std::string& host) const {
  return credentials::Digest(
      credentials::Hash::kSha256,
      absl::StrCat(secret_, "password ", host, " ", user.size(), " ",
                   AsAbsl(user), AsAbsl(password)));
}

std::string LoginCache::KeyOfToken(std::string_view token) const {
  return credentials::Digest(credentials::Hash::kSha256,
                             absl::StrCat(secret_, "token ", AsAbsl(token)));
}

std::shared_ptr<const LoginCache::Entry> LoginCache::Use(
    const std::string& key) {
  const absl::MutexLock lock(&mutex_);
  const auto found = index_.find(key);
  if (found == index_.end()) return nullptr;
  entries_.splice(entries_.begin(), entries_, found->second);
  return found->second->second;
}

std::optional<access::Login> LoginCache::Find(const std::string& key,
                                              const access::Rules& rules,
                                              int64_t now_ms) {
  const std::shared_ptr<const Entry> entry = Use(key);
  if (entry == nullptr) return std::nullopt;
  access::Login login = entry->login;
  if (entry->user != nullptr) {
    const auto* const user = rules.users.Find(login.validity.user);
    if (user == nullptr || *user != entry->user) return std::nullopt;
    return login;
  }
  const absl::StatusOr<int64_t> expiry_ms = entry->times.ExpiryAt(now_ms);
  if (!expiry_ms.ok()) return std::nullopt;
  login.validity.expiry_ms = *expiry_ms;
  if (!access::CheckValidity(rules, login.validity, now_ms).ok())
    return std::nullopt;
  return login;
}

void LoginCache::Put(const std::string& key, Entry entry) {
  auto shared = std::make_shared<const Entry>(std::move(entry));
  const absl::MutexLock lock(&mutex_);
  const auto [place, added] = index_.try_emplace(key);
  if (!added) entries_.erase(place->second);
  place->second = entries_.emplace(entries_.begin(), key, std::move(shared));
  if (entries_.size() <= kLoginsMax) return;
  index_.erase(entries_.back().first);
  entries_.pop_back();
}

}  // namespace barnabas::broker
