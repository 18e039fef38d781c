#include "tools/cli/frame/interrupt.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cstdint>

#include "glog/logging.h"
#include "storage/env/signals.h"
#include "storage/env/system_clock.h"

namespace barnabas::cli {
namespace {

// Global, because a signal handler has no object.
std::atomic<int> raised_signal = 0;
int pipe_ends[2] = {-1, -1};

const env::SystemClock* signal_clock = nullptr;
std::atomic<int64_t> first_signal_ms = -1;

void Announce(int signal) {
  raised_signal = signal;
  const char byte = 1;
  if (pipe_ends[1] >= 0 && ::write(pipe_ends[1], &byte, 1) < 0) {
    // The pipe is full, so the waiting thread is already awake.
  }
}

void OnSignal(int signal) {
  const int64_t now_ms = absl::ToInt64Milliseconds(signal_clock->Monotonic());
  int64_t first_ms = -1;
  if (first_signal_ms.compare_exchange_strong(first_ms, now_ms))
    return Announce(signal);
  if (absl::Milliseconds(now_ms - first_ms) < env::kRepeatedSignalTime) return;
  // The default effect ends the process when this handler returns.
  ::signal(signal, SIG_DFL);
  ::raise(signal);
}

}  // namespace

void Interrupt::Arm() {
  if (pipe_ends[0] < 0) {
    signal_clock = new env::SystemClock();
    CHECK_EQ(pipe2(pipe_ends, O_CLOEXEC | O_NONBLOCK), 0) << "no pipe";
  }
  struct sigaction action {};
  action.sa_handler = OnSignal;
  CHECK_EQ(sigaction(SIGINT, &action, nullptr), 0);
  CHECK_EQ(sigaction(SIGTERM, &action, nullptr), 0);
}

void Interrupt::ArmForHangup() {
  struct sigaction action {};
  CHECK_EQ(sigaction(SIGHUP, nullptr, &action), 0);
  if (action.sa_handler == SIG_IGN) return;
  action.sa_handler = OnSignal;
  CHECK_EQ(sigaction(SIGHUP, &action, nullptr), 0);
}

bool Interrupt::Raised() const { return raised_signal != 0; }

int Interrupt::signal() const { return raised_signal; }

void Interrupt::Raise() { Announce(SIGINT); }

bool Interrupt::WaitFor(absl::Duration time) const {
  pollfd wait{pipe_ends[0], POLLIN, 0};
  const int64_t ms = absl::ToInt64Milliseconds(time);
  if (!Raised()) {
    poll(&wait, pipe_ends[0] >= 0 ? 1 : 0,
         static_cast<int>(std::clamp<int64_t>(ms, 0, 3'600'000)));
  }
  return Raised();
}

}  // namespace barnabas::cli
