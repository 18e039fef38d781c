#include "storage/env/net/poller.h"

#include <glog/logging.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"

namespace barnabas::env {
namespace {

// No socket has this value as the data of its events.
constexpr uint64_t kWakeEvent = ~uint64_t{0};

absl::Status PollerError() {
  return MakeError(
      ErrorCode::kOverloaded,
      absl::StrCat("sockets cannot be polled: ", std::strerror(errno)),
      "raise the limit of open files, and fs.epoll.max_user_watches");
}

}  // namespace

absl::StatusOr<std::unique_ptr<Poller>> Poller::Open() {
  std::unique_ptr<Poller> poller(new Poller(
      epoll_create1(EPOLL_CLOEXEC), eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)));
  // Every write is an edge, so the counter need not be read.
  epoll_event event{.events = EPOLLIN | EPOLLET, .data = {.u64 = kWakeEvent}};
  if (poller->epoll_ < 0 || poller->wake_ < 0 ||
      epoll_ctl(poller->epoll_, EPOLL_CTL_ADD, poller->wake_, &event) != 0) {
    return PollerError();
  }
  return poller;
}

Poller::~Poller() {
  if (wake_ >= 0) close(wake_);
  if (epoll_ >= 0) close(epoll_);
}

int Poller::Control(int operation, int descriptor, Interest interest) {
  epoll_event event{};
  if (interest.read) event.events |= EPOLLIN;
  if (interest.write) event.events |= EPOLLOUT;
  event.data.u64 = uint64_t{watched_.at(descriptor).number} << 32 |
                   static_cast<uint32_t>(descriptor);
  return epoll_ctl(epoll_, operation, descriptor, &event);
}

absl::Status Poller::Add(int descriptor, SocketEvents* events) {
  watched_[descriptor] = {events, ++added_};
  if (Control(EPOLL_CTL_ADD, descriptor, Interest()) == 0)
    return absl::OkStatus();
  watched_.erase(descriptor);
  return PollerError();
}

void Poller::Change(int descriptor, Interest interest) {
  PCHECK(Control(EPOLL_CTL_MOD, descriptor, interest) == 0)
      << "a socket stays registered until it is removed";
}

void Poller::Remove(int descriptor) {
  if (watched_.erase(descriptor) == 0) return;
  PCHECK(epoll_ctl(epoll_, EPOLL_CTL_DEL, descriptor, nullptr) == 0)
      << "a socket is removed before it is closed";
}

bool Poller::Wait(absl::Duration timeout) {
  const int64_t timeout_ms =
      timeout == absl::InfiniteDuration()
          ? -1
          : absl::ToInt64Milliseconds(timeout + absl::Microseconds(999));
  // A signal may interrupt the wait. The loop then waits again.
  ready_count_ = std::max(
      0, epoll_wait(epoll_, ready_.data(), static_cast<int>(ready_.size()),
                    static_cast<int>(timeout_ms)));
  return ready_count_ > 1 ||
         (ready_count_ == 1 && ready_[0].data.u64 != kWakeEvent);
}

void Poller::Dispatch() {
  const int count = std::exchange(ready_count_, 0);
  for (int i = 0; i < count; ++i) {
    const epoll_event& event = ready_[i];
    const auto found = watched_.find(static_cast<int>(event.data.u64));
    if (found == watched_.end() || found->second.number != event.data.u64 >> 32)
      continue;
    found->second.events->OnReady(
        {.read = (event.events & EPOLLIN) != 0,
         .write = (event.events & EPOLLOUT) != 0,
         .broken = (event.events & (EPOLLHUP | EPOLLERR)) != 0});
  }
}

void Poller::Wake() {
  PCHECK(eventfd_write(wake_, 1) == 0) << "the counter of wake-ups has 64 bits";
}

}  // namespace barnabas::env
