// LoginCache: the most recently used passwords and tokens that were correct.
//
// It holds keyed hashes instead of the credentials. An entry ends when its user
// changes, its token expires or its key is withdrawn. Thread-safe.
#ifndef BARNABAS_BROKER_AUTHENTICATION_LOGIN_CACHE_H_
#define BARNABAS_BROKER_AUTHENTICATION_LOGIN_CACHE_H_

#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "broker/authentication/token_claims.h"
#include "metadata/access/caller.h"
#include "metadata/access/rules.h"

namespace barnabas::broker {

class LoginCache {
 public:
  static constexpr size_t kLoginsMax = 10'000;

  struct Entry {
    access::Login login = {};
    // Only for a password.
    std::shared_ptr<const access::User> user = nullptr;
    // Only for a token.
    TokenTimes times = {};
  };

  LoginCache();

  // The key includes the address. Otherwise, others could test guesses against
  // the entry without the cost of hashing.
  std::string KeyOfPassword(std::string_view user, std::string_view password,
                            const std::string& host) const;
  std::string KeyOfToken(std::string_view token) const;

  std::optional<access::Login> Find(const std::string& key,
                                    const access::Rules& rules, int64_t now_ms);
  void Put(const std::string& key, Entry entry);

 private:
  using Entries =
      std::list<std::pair<std::string, std::shared_ptr<const Entry>>>;

  std::shared_ptr<const Entry> Use(const std::string& key);

  const std::string secret_;

  absl::Mutex mutex_;
  // The most recently used one is first.
  Entries entries_ ABSL_GUARDED_BY(mutex_);
  std::unordered_map<std::string, Entries::iterator> index_
      ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_AUTHENTICATION_LOGIN_CACHE_H_
