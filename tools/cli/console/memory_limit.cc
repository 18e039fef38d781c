#include "tools/cli/console/memory_limit.h"

#include <malloc.h>
#include <pthread.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdint>
#include <new>
#include <string>

#include "absl/status/status.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/units.h"
#include "re2/re2.h"
#include "storage/env/posix_file.h"
#include "tools/cli/frame/text_decoder.h"

namespace barnabas::cli {
namespace {

constexpr bool kHasSanitizer =
    __has_feature(address_sanitizer) + __has_feature(thread_sanitizer) > 0;

// The limit counts a whole stack, of 8 MiB by default, and gRPC starts more
// threads on a machine with more cores.
absl::Status ShrinkNewStacks() {
  pthread_attr_t attributes;
  pthread_attr_init(&attributes);
  pthread_attr_setstacksize(&attributes, 512 * kKiB);
  const int fault = pthread_setattr_default_np(&attributes);
  pthread_attr_destroy(&attributes);
  return fault == 0 ? absl::OkStatus()
                    : env::PosixError(fault, "set", "the size of stacks");
}

// When malloc fails, gRPC aborts or writes through the null pointer. Any other
// crash goes to the previous handler, which prints the stack.
template <int kSignal>
void ExitIfOutOfMemoryOn() {
  static struct sigaction previous;
  struct sigaction action = {};
  action.sa_flags = SA_ONSTACK;
  action.sa_handler = [](int) {
    if (errno == ENOMEM) _exit(kOutOfMemoryExitCode);
    sigaction(kSignal, &previous, nullptr);
    raise(kSignal);
  };
  sigaction(kSignal, &action, &previous);
}

}  // namespace

absl::Status LimitProcessMemory(int64_t bytes) {
  if (kHasSanitizer) return absl::OkStatus();
  RETURN_IF_ERROR(ShrinkNewStacks());
  // Freed blocks would count as long as malloc keeps them.
  mallopt(M_MMAP_THRESHOLD, static_cast<int>(4 * kMiB));
  mallopt(M_TRIM_THRESHOLD, static_cast<int>(16 * kMiB));
  std::set_new_handler([] { _exit(kOutOfMemoryExitCode); });
  ExitIfOutOfMemoryOn<SIGABRT>();
  ExitIfOutOfMemoryOn<SIGSEGV>();
  ASSIGN_OR_RETURN(const std::string status, ReadTextFile("/proc/self/status"));
  int64_t mapped_kib = 0;
  if (!RE2::PartialMatch(status, R"(VmData:\s*(\d+) kB)", &mapped_kib))
    return MakeError(
        ErrorCode::kInternal,
        "the query cannot be limited: /proc/self/status lacks VmData",
        "use barnabas sql");
  rlimit limit{};
  if (getrlimit(RLIMIT_DATA, &limit) != 0)
    return env::PosixError(errno, "read", "the memory limit");
  limit.rlim_cur = std::min<rlim_t>(limit.rlim_cur, mapped_kib * kKiB + bytes);
  if (setrlimit(RLIMIT_DATA, &limit) != 0)
    return env::PosixError(errno, "set", "the memory limit");
  return absl::OkStatus();
}

}  // namespace barnabas::cli
