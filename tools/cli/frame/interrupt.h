// Interrupt: handles Ctrl-C for commands that end cleanly.
//
// Before Arm, SIGINT and SIGTERM end the process as usual (130, 143). After
// Arm, the first signal sets a flag and wakes waiting threads, and one
// after env::kRepeatedSignalTime ends the process at once. Raised and WaitFor
// are thread-safe.
#ifndef BARNABAS_TOOLS_CLI_FRAME_INTERRUPT_H_
#define BARNABAS_TOOLS_CLI_FRAME_INTERRUPT_H_

#include "absl/time/time.h"

namespace barnabas::cli {

class Interrupt {
 public:
  Interrupt() = default;
  Interrupt(const Interrupt&) = delete;
  Interrupt& operator=(const Interrupt&) = delete;

  // There is one per process.
  void Arm();
  // After Arm: handles SIGHUP in the same way, unless nohup has disabled it.
  void ArmForHangup();
  bool Raised() const;
  // Number of the signal, or 0.
  int signal() const;
  // Waits for `time` or a signal. Returns whether there was a signal. Works
  // without Arm.
  bool WaitFor(absl::Duration time) const;
  // Simulates a signal, for tests.
  void Raise();
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_FRAME_INTERRUPT_H_
