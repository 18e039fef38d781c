// Authenticator: verifies the passwords and tokens of a broker's clients.
//
// Listeners call it from any thread, and no call but Stop blocks. `done` runs
// exactly once: at once for a cached success and after Stop, otherwise on
// another thread, which it must not block.
//
// UNAUTHENTICATED and CREDENTIALS_EXPIRED are failed logins, and are delayed.
// Other errors are temporary: BROKER_NOT_AVAILABLE without metadata or keys,
// OVERLOADED and SHUTTING_DOWN. No error contains a password or a token, or
// shows whether a user exists.
#ifndef BARNABAS_BROKER_AUTHENTICATION_AUTHENTICATOR_H_
#define BARNABAS_BROKER_AUTHENTICATION_AUTHENTICATOR_H_

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "barnabas/v1/config.pb.h"
#include "broker/authentication/fair_worker.h"
#include "broker/authentication/issuer_keys.h"
#include "broker/authentication/login_cache.h"
#include "metadata/access/caller.h"
#include "metadata/access/rules.h"
#include "storage/env/clock.h"
#include "storage/env/metrics.h"
#include "storage/env/system_clock.h"
#include "storage/env/thread_event_loop.h"

namespace barnabas::broker {

class Authenticator {
 public:
  struct Deps {
    // From a validated node file.
    v1::NodeAuthentication config = {};
    std::string cluster_id = {};
    // For the times in tokens.
    const env::Clock* clock = nullptr;
    // Called from any thread. Returns null while the broker has no metadata.
    std::function<std::shared_ptr<const access::Rules>()> rules = nullptr;
    // May be null.
    env::Registry* registry = nullptr;
    // Counted from the call, so that it hides the time of hashing.
    absl::Duration failure_delay = absl::Milliseconds(200);
    IssuerKeys::Intervals key_intervals = {};
    // Without it, keys do not survive a restart.
    std::function<std::unique_ptr<IssuerKeys::Store>(const v1::TokenIssuer&)>
        key_store = nullptr;
  };
  using Done = absl::AnyInvocable<void(absl::StatusOr<access::Login>)>;

  // Does not wait for the keys of issuers.
  static absl::StatusOr<std::unique_ptr<Authenticator>> Start(Deps deps);
  ~Authenticator();

  // Takes "Basic …" or "Bearer …". `host` is the IP address of the client.
  void Authenticate(std::string_view authorization_header,
                    const std::string& host, Done done);
  // With the user "token", the password is a token.
  void AuthenticatePassword(std::string_view user, std::string_view password,
                            const std::string& host, Done done);
  void AuthenticateToken(std::string_view token, const std::string& host,
                         Done done);
  // Passes `error` to `done`, with the delay if it is a failed login.
  void Refuse(absl::Status error, Done done);

  const v1::NodeAuthentication& config() const { return deps_.config; }
  absl::StatusOr<std::shared_ptr<const access::Rules>> CurrentRules() const;
  // One sentence for each issuer whose keys cannot be loaded.
  std::vector<std::string> Faults() const;
  // Describes what it accepts. Brokers that accept the same have equal texts.
  std::string Summary() const;

  // Ends pending and later calls with SHUTTING_DOWN. Can be called repeatedly,
  // but not from `done`.
  void Stop();

 private:
  struct Attempt;
  using SharedAttempt = std::shared_ptr<Attempt>;

  explicit Authenticator(Deps deps);

  // Without `user`, the secret is a token.
  void Begin(std::optional<std::string_view> user, std::string_view secret,
             const std::string& host, Done done);
  SharedAttempt NewAttempt(Done done) const;
  void Enqueue(const SharedAttempt& attempt);
  // These three run on a worker.
  void Verify(const SharedAttempt& attempt);
  void VerifyToken(const SharedAttempt& attempt);
  void OnUnknownKey(IssuerKeys& issuer, const SharedAttempt& attempt);
  void Finish(const SharedAttempt& attempt,
              absl::StatusOr<access::Login> result);

  // Constants.
  const Deps deps_;
  const env::SystemClock timer_clock_;

  // State.
  LoginCache cache_;
  std::atomic<bool> stopped_ = false;
  std::atomic<int> delayed_ = 0;

  // Threads. Callbacks run on `replies_`, because it has the normal priority.
  env::ThreadEventLoop replies_;
  // Tokens have their own worker, so that they never wait for hashing.
  FairWorker passwords_;
  FairWorker tokens_;
  std::vector<std::unique_ptr<IssuerKeys>> issuers_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_AUTHENTICATION_AUTHENTICATOR_H_
