// StopSignal: tells whether the SIGTERM that stops `queue work` may also have
// reached the commands of its jobs.
//
// By default, systemd signals all processes of a service. A command that then
// cleans up and exits with 0 looks like one that has finished its work. Linux
// does not say who got a signal, so this class uses two signs: the signal has
// just arrived, or an idle child process has died of it too. Thread-safe.
#ifndef BARNABAS_TOOLS_CLI_QUEUE_STOP_SIGNAL_H_
#define BARNABAS_TOOLS_CLI_QUEUE_STOP_SIGNAL_H_

#include <sys/types.h>

#include <memory>
#include <optional>

#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "storage/env/system_clock.h"
#include "tools/cli/frame/interrupt.h"

namespace barnabas::cli {

// Whom the signal may have reached besides the worker.
enum class SignalReach { kNobody, kSomeJobs, kAllProcesses };

class StopSignal {
 public:
  static constexpr absl::Duration kDoubtTime = absl::Milliseconds(500);

  // Starts the child process, which ends with this object or this process.
  static absl::StatusOr<std::unique_ptr<StopSignal>> Create(
      const Interrupt* interrupt);
  StopSignal(const StopSignal&) = delete;
  StopSignal& operator=(const StopSignal&) = delete;
  ~StopSignal();

  // Call it when the interrupt is raised.
  void NoteArrival();
  SignalReach FindReach();

 private:
  StopSignal(const Interrupt* interrupt, pid_t child, int pipe)
      : interrupt_(*interrupt), child_(child), pipe_(pipe) {}

  const Interrupt& interrupt_;
  const pid_t child_;
  // The child reads the other end.
  const int pipe_;
  const env::SystemClock clock_;

  // No other lock is taken while this one is held.
  absl::Mutex mutex_;
  std::optional<absl::Duration> arrived_ ABSL_GUARDED_BY(mutex_);
};

// Whether a process has a handler for SIGTERM, also after it has exited. It is
// nullopt if /proc does not say so.
std::optional<bool> HandlesTermination(pid_t process);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_QUEUE_STOP_SIGNAL_H_
