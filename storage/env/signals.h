// Handles SIGTERM and SIGINT as events, and ignores SIGPIPE.
//
// Call BlockSignals first in main, before any thread starts, so that signals
// interrupt no thread. A StopSignal then waits for a signal on its own thread
// and calls back once. A later signal ends the process immediately.
#ifndef BARNABAS_STORAGE_ENV_SIGNALS_H_
#define BARNABAS_STORAGE_ENV_SIGNALS_H_

#include <functional>
#include <memory>

#include "absl/time/time.h"

namespace barnabas::env {

// Signals within this time after the first one count as that signal. Programs
// such as `timeout` send one to the process and one to its group.
inline constexpr absl::Duration kRepeatedSignalTime = absl::Milliseconds(500);

void BlockSignals();

// Waits for a signal until it is destroyed.
class StopSignal {
 public:
  // `on_stop` is called with the number of the signal, on the waiting thread.
  static std::unique_ptr<StopSignal> Watch(std::function<void(int)> on_stop);
  virtual ~StopSignal() = default;
};

}  // namespace barnabas::env

#endif  // BARNABAS_STORAGE_ENV_SIGNALS_H_
