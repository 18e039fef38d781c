#include "storage/env/crash_trace.h"

#include <fcntl.h>
#include <glog/logging.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <string>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "proto/types/version.h"

namespace barnabas::env {
namespace {

// Other threads run during the trace, which may wait for a full pipe or a lock.
constexpr unsigned kTraceSecondsMax = 5;

// A signal handler must not allocate, so the texts are made beforehand. glog
// lets only one thread write a trace.
class TraceWriter {
 public:
  void Write(std::string_view text) {
    if (!begun_) Begin();
    WriteToAll(text);
  }

 private:
  void Begin() {
    begun_ = true;
    // The first process of a container ignores signals without a handler.
    struct sigaction end {};
    end.sa_handler = [](int number) { _exit(128 + number); };
    sigaction(SIGALRM, &end, nullptr);
    alarm(kTraceSecondsMax);
    const int folder = open(FLAGS_log_dir.c_str(), O_PATH | O_CLOEXEC);
    if (folder >= 0)
      file_ = openat(folder, file_name_.c_str(), O_WRONLY | O_APPEND);
    WriteToAll(heading_);
  }

  void WriteToAll(std::string_view text) const {
    for (const int descriptor : {file_, STDERR_FILENO}) {
      // There is no other place to report an error.
      [[maybe_unused]] const ssize_t ignored =
          write(descriptor, text.data(), text.size());
    }
  }

  const std::string heading_ =
      absl::StrCat("*** ", program_invocation_short_name, " ", kVersion, " (",
                   Revision(), ") has crashed ***\n");
  // glog's link to the newest log file.
  const std::string file_name_ =
      absl::StrCat(program_invocation_short_name, ".INFO");

  bool begun_ = false;
  int file_ = -1;
};

}  // namespace

void TraceCrashes() {
  struct sigaction before {};
  PCHECK(sigaction(SIGSEGV, nullptr, &before) == 0);
  if (before.sa_handler != SIG_DFL) return;
  static auto* const writer = new TraceWriter;
  google::InstallFailureWriter([](const char* text, size_t size) {
    writer->Write({text, size});
  });
  // glog would also treat SIGTERM as a crash.
  PCHECK(sigaction(SIGTERM, nullptr, &before) == 0);
  google::InstallFailureSignalHandler();
  PCHECK(sigaction(SIGTERM, &before, nullptr) == 0);
}

}  // namespace barnabas::env
