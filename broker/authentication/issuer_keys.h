// IssuerKeys: the current public keys of one token issuer.
//
// Its own thread loads them from a file, from a URL or by OIDC discovery. A
// failed load keeps the last keys, also after a restart. Thread-safe.
#ifndef BARNABAS_BROKER_AUTHENTICATION_ISSUER_KEYS_H_
#define BARNABAS_BROKER_AUTHENTICATION_ISSUER_KEYS_H_

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "barnabas/v1/config.pb.h"
#include "storage/env/credentials/jwt.h"
#include "storage/env/metrics.h"
#include "storage/env/system_clock.h"
#include "storage/env/thread_event_loop.h"

namespace barnabas::broker {

class IssuerKeys {
 public:
  // The times between two loads.
  struct Intervals {
    absl::Duration url = absl::Minutes(5);
    absl::Duration file = absl::Seconds(1);
    // For unknown keys of a URL. Also the longest time after a failure.
    absl::Duration retry = absl::Seconds(10);
  };
  // Expires when the issuer withdraws the key.
  using Publication = std::weak_ptr<const void>;

  // Keeps the last JWK set for the next start. Its calls may block.
  class Store {
   public:
    virtual ~Store() = default;
    virtual absl::StatusOr<std::optional<std::string>> Read() = 0;
    // It is called repeatedly with the same keys.
    virtual absl::Status Save(const std::string& keys) = 0;
  };

  // `store` and `registry` may be null.
  IssuerKeys(v1::TokenIssuer config, Intervals intervals,
             std::unique_ptr<Store> store, env::Registry* registry);
  ~IssuerKeys() { Stop(); }

  const v1::TokenIssuer& config() const { return config_; }

  // Returns the key that has signed the token, or nullopt if it is unknown.
  // Errors: UNAUTHENTICATED for a wrong signature, CREDENTIALS_EXPIRED for a
  // withdrawn key, BROKER_NOT_AVAILABLE for an unknown key after a failed load.
  absl::StatusOr<std::optional<Publication>> Verify(
      const credentials::Token& token);
  // Runs `task` after a load that begins after this call. Error: OVERLOADED.
  absl::Status AfterReload(env::Task task);
  // Why the last load or save has failed, or "".
  std::string Fault() const;
  // A short hash of the settings that decide about tokens, and of the keys in a
  // file. Keys from a URL are left out, because brokers load them at different
  // times.
  std::string Fingerprint() const;

  // Destroys the waiting tasks. AfterReload must not be called afterwards.
  void Stop();

 private:
  struct Key {
    credentials::PublicKey key;
    Publication publication;
  };
  // The result of a load.
  struct Snapshot {
    // The published keys, followed by recently withdrawn ones.
    std::vector<Key> keys;
    std::string fault;
  };
  // Shared with the registry, which may outlive this object.
  struct LoadTime {
    env::SystemClock clock;
    std::atomic<int64_t> succeeded_ms = 0;
  };

  std::shared_ptr<const Snapshot> Current() const;
  void RequestLoad();
  // These run on the loop, or before its first task.
  absl::Status Restore();
  void Load();
  void Save();
  absl::StatusOr<std::string> Fetch() const;
  absl::StatusOr<std::vector<Key>> ParseKeys(std::string document,
                                             const std::vector<Key>& before);

  // Constants.
  const v1::TokenIssuer config_;
  const Intervals intervals_;
  const std::shared_ptr<LoadTime> time_ = std::make_shared<LoadTime>();

  // State of all threads. The mutex is taken before the lock of `loop_`.
  mutable absl::Mutex mutex_;
  std::shared_ptr<const Snapshot> snapshot_ ABSL_GUARDED_BY(mutex_) =
      std::make_shared<Snapshot>();
  std::vector<env::Task> waiting_ ABSL_GUARDED_BY(mutex_);
  std::string save_fault_ ABSL_GUARDED_BY(mutex_);
  bool requested_ ABSL_GUARDED_BY(mutex_) = false;
  absl::Duration next_request_ ABSL_GUARDED_BY(mutex_);
  std::atomic<bool> stopped_ = false;

  // State of the loop.
  std::vector<std::shared_ptr<const void>> publications_;
  std::optional<std::string> document_;
  const std::unique_ptr<Store> store_;
  env::TimerId save_timer_ = 0;
  absl::Duration backoff_;
  env::TimerId timer_ = 0;
  env::ThreadEventLoop loop_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_AUTHENTICATION_ISSUER_KEYS_H_
