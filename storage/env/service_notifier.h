// ServiceNotifier: tells systemd that a server is ready, alive or stopping.
//
// It implements the protocol of sd_notify(3), and does nothing unless
// NOTIFY_SOCKET is set. Create it when the server listens, and destroy it when
// the server begins to stop.
#ifndef BARNABAS_STORAGE_ENV_SERVICE_NOTIFIER_H_
#define BARNABAS_STORAGE_ENV_SERVICE_NOTIFIER_H_

#include <functional>
#include <memory>
#include <string>

#include "absl/time/time.h"
#include "storage/env/system_clock.h"
#include "storage/env/thread_event_loop.h"

namespace barnabas::env {

class ServiceNotifier {
 public:
  // The watchdog is fed while `liveness_error` returns an empty string. It runs
  // on a thread of this object.
  explicit ServiceNotifier(std::function<std::string()> liveness_error);
  ~ServiceNotifier();

 private:
  void Send(const std::string& message) const;
  void FeedWatchdog(absl::Duration interval);

  const std::function<std::string()> liveness_error_;
  const SystemClock clock_;

  std::string address_;
  // It stays open, so that a shortage of descriptors does not end the server.
  int socket_ = -1;
  std::unique_ptr<ThreadEventLoop> loop_;
};

}  // namespace barnabas::env

#endif  // BARNABAS_STORAGE_ENV_SERVICE_NOTIFIER_H_
