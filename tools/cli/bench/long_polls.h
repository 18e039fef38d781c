// LongPolls: many concurrent Consumer.Poll calls that wait at the end of a
// topic.
//
// They share few connections, and each call is repeated after its response. One
// thread calls Start, Gathered and Stop. status() is the first error; a failed
// call is not repeated. No call is in progress after Stop.
#ifndef BARNABAS_TOOLS_CLI_BENCH_LONG_POLLS_H_
#define BARNABAS_TOOLS_CLI_BENCH_LONG_POLLS_H_

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "client/client_options.h"

namespace barnabas::cli {

class LongPolls {
 public:
  struct Options {
    // "host:port" of the leader of the topic's partitions.
    std::string endpoint;
    std::string topic;
    int64_t count = 0;
    client::ClientOptions client = {};
  };

  explicit LongPolls(Options options);
  LongPolls(const LongPolls&) = delete;
  LongPolls& operator=(const LongPolls&) = delete;
  // Stops the calls.
  ~LongPolls();

  absl::Status Start();
  // Whether every poll has reached the broker. The first call of each does not
  // wait for records.
  bool Gathered() const;
  void Stop();

  absl::Status status() const;
  // Number of responses, without the first of each poll.
  int64_t answers() const;

 private:
  class Call;

  // Returns whether to repeat the call.
  bool OnAnswer(bool first, const absl::Status& status);

  const Options options_;

  mutable absl::Mutex mutex_;
  std::vector<std::unique_ptr<Call>> calls_;
  absl::Status status_ ABSL_GUARDED_BY(mutex_);
  int64_t gathered_ ABSL_GUARDED_BY(mutex_) = 0;
  int64_t answers_ ABSL_GUARDED_BY(mutex_) = 0;
  int64_t under_way_ ABSL_GUARDED_BY(mutex_) = 0;
  bool stopping_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_BENCH_LONG_POLLS_H_
