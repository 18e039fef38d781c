// AccessRecorder: turns the decisions and logins of a node into audit lines,
// metrics and counted denials.
//
// An allowed combination of principal, operation and resource gives one line an
// hour. A failure gives a line at once, and its repetitions one line a minute.
// Thread-safe. Its sessions may outlive it, but must not be used then.
#ifndef BARNABAS_CLIENT_SERVING_ACCESS_ACCESS_RECORDER_H_
#define BARNABAS_CLIENT_SERVING_ACCESS_ACCESS_RECORDER_H_

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "barnabas/v1/security.pb.h"
#include "metadata/access/authorizer.h"
#include "storage/env/audit_log.h"
#include "storage/env/event_loop.h"
#include "storage/env/metrics.h"

namespace barnabas::rpc {

class AccessRecorder final : public access::Recorder {
 public:
  // The size of each of its tables.
  static constexpr size_t kEntriesMax = 10'000;
  // The share of one principal, so that it cannot hide the failures of others.
  static constexpr int kEntriesPerPrincipalMax = 2000;

  struct Deps {
    int32_t node = 0;
    const env::Clock* clock = nullptr;
    // It must stop before the recorder is destroyed.
    env::EventLoop* timers = nullptr;
    env::Registry* registry = nullptr;
  };

  AccessRecorder(const Deps& deps, std::unique_ptr<env::AuditLog> log);
  // Writes the remaining counts.
  ~AccessRecorder() override;

  std::shared_ptr<access::Session> NewSession() override;
  void OnLogin(const access::Caller& caller,
               const absl::Status& result) override;
  // For a refusal that no rule has decided.
  void OnRefused(const access::Caller& caller, const absl::Status& why);

  // Forgets the denials that `rules` allow.
  v1::ListDenialsResponse ListDenials(const access::Rules& rules);

  env::AuditLog& log() { return *log_; }

 private:
  class CachingSession;
  struct CountedDenial {
    access::Identity who;
    v1::Denial denial;
  };

  env::AuditLine LineOf(const char* event, const access::Caller& caller) const;
  void Record(const access::Session::Event& event,
              const access::Decision& decision, bool refused);
  // Returns true once an hour for each key.
  bool IsDue(const std::string& key);
  void CountDenial(const std::string& key, const access::Session::Event& event);
  void WriteFailure(env::AuditLine line);
  void WriteRepetitions();

  const Deps deps_;
  const int64_t since_ms_;
  const std::unique_ptr<env::AuditLog> log_;
  env::Counter* const logins_;
  env::Counter* const failed_logins_;
  env::Counter* const refused_;
  env::Counter* const observed_;

  // Taken before the locks of the log and the timers.
  absl::Mutex mutex_;
  // When each allowed combination was written.
  absl::flat_hash_map<std::string, absl::Duration> allowed_
      ABSL_GUARDED_BY(mutex_);
  // Recent failures. Their counts are not written yet.
  std::map<std::string, env::AuditLine> failures_ ABSL_GUARDED_BY(mutex_);
  std::map<std::string, CountedDenial> denials_ ABSL_GUARDED_BY(mutex_);
  int64_t uncounted_ ABSL_GUARDED_BY(mutex_) = 0;
  // By principal: its entries in these two tables.
  std::map<std::string, int> failure_shares_ ABSL_GUARDED_BY(mutex_);
  std::map<std::string, int> denial_shares_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::rpc

#endif  // BARNABAS_CLIENT_SERVING_ACCESS_ACCESS_RECORDER_H_
