// Watch: shows the progress of a run and handles Ctrl-C.
//
// A thread draws a progress bar on a terminal, and ends the run early after a
// signal.
#ifndef BARNABAS_TOOLS_CLI_BENCH_WATCH_H_
#define BARNABAS_TOOLS_CLI_BENCH_WATCH_H_

#include <atomic>
#include <cstdint>
#include <string>
#include <thread>

#include "tools/cli/bench/run_control.h"
#include "tools/cli/frame/session.h"

namespace barnabas::cli {

class Watch {
 public:
  // Handles Ctrl-C from now on. A total of 0 means unknown. After a first
  // signal, the next one ends the process.
  Watch(Session* session, std::string what, int64_t total);
  Watch(const Watch&) = delete;
  Watch& operator=(const Watch&) = delete;
  ~Watch();

  // For the load of a run. Valid as long as this object.
  RunControl oversight() { return {&progress_, &cancelled_}; }

 private:
  void Follow(const std::string& what, int64_t total);

  Session& session_;
  std::atomic<int64_t> progress_ = 0;
  std::atomic<bool> cancelled_ = false;
  std::atomic<bool> done_ = false;
  std::thread thread_;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_BENCH_WATCH_H_
