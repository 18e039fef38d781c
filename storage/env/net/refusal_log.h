// RefusalLog: counts and logs the clients that a listener refuses.
//
// The same cause is logged once a minute for each host, and at most kLinesMax
// lines a minute altogether, so that strangers cannot fill the disk.
// Thread-safe.
#ifndef BARNABAS_STORAGE_ENV_NET_REFUSAL_LOG_H_
#define BARNABAS_STORAGE_ENV_NET_REFUSAL_LOG_H_

#include <atomic>
#include <cstdint>
#include <set>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "storage/env/system_clock.h"

namespace barnabas::env {

inline constexpr char kPlaintextRefused[] =
    "it uses plaintext, and this listener requires TLS";
inline constexpr char kTlsRefused[] =
    "it uses TLS, and this listener is plaintext";

class RefusalLog {
 public:
  static constexpr size_t kLinesMax = 100;

  // `action` stands between the listener and the address of the client.
  explicit RefusalLog(std::string listener,
                      std::string action = "refused a connection from")
      : listener_(std::move(listener)), action_(std::move(action)) {}

  // `peer` is "host:port".
  void Add(const std::string& peer, const std::string& cause);
  int64_t count() const { return count_; }

 private:
  const std::string listener_;
  const std::string action_;
  const SystemClock clock_;

  std::atomic<int64_t> count_ = 0;
  absl::Mutex mutex_;
  absl::Duration minute_end_ ABSL_GUARDED_BY(mutex_);
  std::set<std::string> logged_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::env

#endif  // BARNABAS_STORAGE_ENV_NET_REFUSAL_LOG_H_
