// LoginFixture: an Authenticator with calls that wait for their result.
//
// It has the user "alice" with the password "pencil". The issuers "sso", with
// the prefix "sso:", and "bare", without one, share a file of keys. Tests may
// change `deps` and call Restart.
#ifndef BARNABAS_TESTS_BROKER_AUTHENTICATION_LOGIN_FIXTURE_H_
#define BARNABAS_TESTS_BROKER_AUTHENTICATION_LOGIN_FIXTURE_H_

#include <glog/logging.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <future>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "broker/authentication/authenticator.h"
#include "broker/authentication/sasl.h"
#include "storage/env/credentials/jwt.h"
#include "storage/env/credentials/scram.h"
#include "storage/env/random.h"
#include "tests/support/fake_clock.h"

namespace barnabas::broker {

class LoginFixture {
 public:
  using Hash = credentials::Hash;
  using Result = absl::StatusOr<access::Login>;
  // Names, and values in JSON. An empty value removes a default.
  using Claims = std::map<std::string, std::string>;

  static constexpr int64_t kExpiryMs = support::FakeClock::kBeginMs + 100'000;

  LoginFixture() {
    SetPassword("alice", "pencil");
    std::ofstream(keys_file) << key.public_jwks;
    deps.config.set_passwords(true);
    for (const std::string name : {"sso", "bare"}) {
      v1::TokenIssuer* const issuer = deps.config.add_issuers();
      issuer->set_issuer(name);
      issuer->set_prefix(name == "sso" ? "sso:" : "");
      issuer->set_groups_claim("/groups");
      issuer->set_keys_file(keys_file);
    }
    deps.rules = [this] {
      const absl::MutexLock lock(&mutex_);
      return rules_;
    };
    Restart();
  }
  ~LoginFixture() {
    authenticator->Stop();
    std::filesystem::remove(keys_file);
  }

  void Restart() { authenticator = Authenticator::Start(deps).value(); }

  // Without `hashes`, it deletes the user.
  void SetPassword(const std::string& user, const std::string& password,
                   const std::vector<Hash>& hashes = {Hash::kSha256,
                                                      Hash::kSha512}) {
    internal::v1::ClusterRecord record;
    record.mutable_scram_credential()->set_user(user);
    for (const Hash hash : hashes) {
      v1::ScramVerifier& added =
          *record.mutable_scram_credential()->add_verifiers();
      added.set_mechanism(hash == Hash::kSha256 ? v1::SCRAM_MECHANISM_SHA_256
                                                : v1::SCRAM_MECHANISM_SHA_512);
      added.set_iterations(access::kIterationsMin);
      added.set_salt(credentials::RandomBytes(credentials::kSaltBytes));
      const auto keys = KeysOf(
          hash,
          SaltedPassword(hash, password, added.salt(), added.iterations()));
      added.set_stored_key(keys.stored_key);
      added.set_server_key(keys.server_key);
    }
    const absl::MutexLock lock(&mutex_);
    auto next = std::make_shared<access::Rules>(*rules_);
    CHECK(next->Apply(record, ++offset_).ok());
    rules_ = next;
  }

  // Signed with `key`.
  std::string Token(Claims claims = {}) const {
    claims.insert({{"iss", '"' + deps.config.issuers(0).issuer() + '"'},
                   {"sub", R"("bob")"},
                   {"aud", R"("cluster")"},
                   {"exp", absl::StrCat(kExpiryMs / 1000)}});
    std::string json;
    for (const auto& [name, value] : claims) {
      if (!value.empty()) absl::StrAppend(&json, ",\"", name, "\":", value);
    }
    return credentials::SignToken(key.private_jwk, "{" + json.substr(1) + "}")
        .value();
  }

  std::future<Result> Send(const std::string& header) const {
    std::promise<Result> promise;
    std::future<Result> future = promise.get_future();
    authenticator->Authenticate(header, "host", Fulfil(std::move(promise)));
    return future;
  }
  Result Basic(const std::string& pair) const {
    return Send("Basic " + absl::Base64Escape(pair)).get();
  }
  Result Bearer(const std::string& token) const {
    return Send("Bearer " + token).get();
  }

  void Begin(const std::string& mechanism) {
    exchange = SaslExchange::Begin(authenticator.get(), mechanism, "host");
  }
  absl::StatusOr<SaslExchange::Step> Continue(
      const std::string& message) const {
    std::promise<absl::StatusOr<SaslExchange::Step>> promise;
    auto future = promise.get_future();
    exchange->Continue(message, Fulfil(std::move(promise)));
    return future.get();
  }

  const std::string keys_file =
      absl::StrCat(testing::TempDir(), "/keys-", env::RandomSeed());
  credentials::SigningKey key = credentials::MakeSigningKey().value();
  support::FakeClock clock;
  Authenticator::Deps deps{.cluster_id = "cluster",
                           .clock = &clock,
                           .failure_delay = absl::ZeroDuration()};
  std::unique_ptr<Authenticator> authenticator;
  std::shared_ptr<SaslExchange> exchange;

 private:
  template <typename T>
  static absl::AnyInvocable<void(T)> Fulfil(std::promise<T> promise) {
    return [promise = std::move(promise)](T result) mutable {
      promise.set_value(std::move(result));
    };
  }

  absl::Mutex mutex_;
  std::shared_ptr<const access::Rules> rules_ = access::NoRules();
  int64_t offset_ = 0;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_TESTS_BROKER_AUTHENTICATION_LOGIN_FIXTURE_H_
