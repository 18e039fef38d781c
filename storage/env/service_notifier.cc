#include "storage/env/service_notifier.h"

#include <glog/logging.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cstddef>
#include <cstdlib>
#include <utility>

#include "absl/strings/numbers.h"

namespace barnabas::env {

ServiceNotifier::ServiceNotifier(std::function<std::string()> liveness_error)
    : liveness_error_(std::move(liveness_error)) {
  const char* address = secure_getenv("NOTIFY_SOCKET");
  if (address == nullptr || *address == '\0') return;
  address_ = address;
  socket_ = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  Send("READY=1");
  const char* timeout = secure_getenv("WATCHDOG_USEC");
  int64_t timeout_us = 0;
  if (timeout == nullptr || !absl::SimpleAtoi(timeout, &timeout_us) ||
      timeout_us <= 0)
    return;
  loop_ = std::make_unique<ThreadEventLoop>(
      ThreadEventLoop::Options{.clock = &clock_, .name = "systemd"});
  FeedWatchdog(absl::Microseconds(timeout_us) / 4);
}

ServiceNotifier::~ServiceNotifier() {
  if (address_.empty()) return;
  if (loop_ != nullptr) loop_->Stop();
  Send("STOPPING=1");
  close(socket_);
}

void ServiceNotifier::Send(const std::string& message) const {
  sockaddr_un to{};
  to.sun_family = AF_UNIX;
  const size_t size = address_.copy(to.sun_path, sizeof(to.sun_path));
  // "@" stands for the abstract namespace.
  if (to.sun_path[0] == '@') to.sun_path[0] = '\0';
  const ssize_t sent =
      sendto(socket_, message.data(), message.size(), MSG_NOSIGNAL,
             reinterpret_cast<const sockaddr*>(&to),
             offsetof(sockaddr_un, sun_path) + size);
  PLOG_IF(WARNING, sent < 0)
      << message << " could not be sent to systemd at " << address_;
}

void ServiceNotifier::FeedWatchdog(absl::Duration interval) {
  loop_->After(interval, [this, interval] {
    if (liveness_error_().empty()) Send("WATCHDOG=1");
    FeedWatchdog(interval);
  });
}

}  // namespace barnabas::env
