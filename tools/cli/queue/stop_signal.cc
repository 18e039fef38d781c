#include "tools/cli/queue/stop_signal.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <cstdint>
#include <fstream>
#include <string>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "glog/logging.h"
#include "proto/types/error.h"

namespace barnabas::cli {
namespace {

// Runs in the child, so it calls only functions that are safe after a fork.
[[noreturn]] void AwaitEndOfPipe(const std::array<int, 2>& ends) {
  // As for a job, signals to the group of the worker do not reach it.
  setsid();
  std::signal(SIGTERM, SIG_DFL);
  close(ends[1]);
  dup2(ends[0], STDIN_FILENO);
  syscall(SYS_close_range, STDIN_FILENO + 1, ~0U, 0);
  char byte = 0;
  while (read(STDIN_FILENO, &byte, 1) < 0 && errno == EINTR) {
  }
  _exit(0);
}

// The thread that the kernel has chosen for a signal may not have run yet.
bool IsTerminationPending() {
  sigset_t termination;
  sigset_t before;
  sigset_t pending;
  CHECK(sigemptyset(&termination) == 0 &&
        sigaddset(&termination, SIGTERM) == 0 &&
        pthread_sigmask(SIG_BLOCK, &termination, &before) == 0 &&
        sigpending(&pending) == 0 &&
        pthread_sigmask(SIG_SETMASK, &before, nullptr) == 0)
      << "SIGTERM is a valid signal";
  return sigismember(&pending, SIGTERM) == 1;
}

}  // namespace

absl::StatusOr<std::unique_ptr<StopSignal>> StopSignal::Create(
    const Interrupt* interrupt) {
  std::array<int, 2> ends{-1, -1};
  const pid_t child = pipe2(ends.data(), O_CLOEXEC) == 0 ? fork() : -1;
  if (child == 0) AwaitEndOfPipe(ends);
  const int error = errno;
  close(ends[0]);
  if (child > 0)
    return std::unique_ptr<StopSignal>(
        new StopSignal(interrupt, child, ends[1]));
  close(ends[1]);
  return MakeError(ErrorCode::kInvalidRequest,
                   "the worker cannot start a process: " +
                       std::generic_category().message(error),
                   "check the limits of this process");
}

StopSignal::~StopSignal() {
  kill(child_, SIGKILL);
  waitpid(child_, nullptr, 0);
  close(pipe_);
}

void StopSignal::NoteArrival() {
  const absl::MutexLock lock(&mutex_);
  if (!arrived_.has_value()) arrived_ = clock_.Monotonic();
}

SignalReach StopSignal::FindReach() {
  if (!IsTerminationPending() && interrupt_.signal() != SIGTERM)
    return SignalReach::kNobody;
  NoteArrival();
  // A pipe without a reader reports an error.
  pollfd closed{pipe_, 0, 0};
  if (poll(&closed, 1, 0) > 0) return SignalReach::kAllProcesses;
  const absl::Duration now = clock_.Monotonic();
  const absl::MutexLock lock(&mutex_);
  return now - arrived_.value_or(now) < kDoubtTime ? SignalReach::kSomeJobs
                                                   : SignalReach::kNobody;
}

std::optional<bool> HandlesTermination(pid_t process) {
  std::ifstream status(absl::StrCat("/proc/", process, "/status"));
  for (std::string word; status >> word;) {
    uint64_t caught = 0;
    if (word == "SigCgt:" && status >> std::hex >> caught)
      return (caught >> (SIGTERM - 1) & 1) != 0;
  }
  return std::nullopt;
}

}  // namespace barnabas::cli
