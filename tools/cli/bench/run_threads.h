// Runs the concurrent clients of a benchmark.
#ifndef BARNABAS_TOOLS_CLI_BENCH_RUN_THREADS_H_
#define BARNABAS_TOOLS_CLI_BENCH_RUN_THREADS_H_

#include <functional>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "proto/types/status_macros.h"

namespace barnabas::cli {

// Runs `work` on `count` threads and returns the first error.
inline absl::Status RunThreads(
    size_t count, const std::function<absl::Status(size_t)>& work) {
  std::vector<absl::Status> results(count);
  std::vector<std::thread> threads;
  threads.reserve(count);
  for (size_t i = 0; i < count; ++i) {
    threads.emplace_back([&, i] { results[i] = work(i); });
  }
  for (std::thread& thread : threads) thread.join();
  for (const absl::Status& result : results) RETURN_IF_ERROR(result);
  return absl::OkStatus();
}

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_BENCH_RUN_THREADS_H_
