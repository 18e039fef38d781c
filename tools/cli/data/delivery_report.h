// DeliveryReport: summarizes the results of `produce`.
//
// It collects acknowledgements and errors, and creates the last line:
// "orders[4]@0 orders[1]@7-9   4 records, all replicas on disk, 3.1 ms".
// Records are identified by their position in the input: "line 4 of FILE". The
// first errors are printed immediately, because a run may take days.
//
// Take is thread-safe and calls `say` on the same thread. Call Line and Verdict
// after all results have arrived. Verdict returns the error of the first record
// that was not stored, with the number of errors. An unknown result takes
// precedence over a refusal.
#ifndef BARNABAS_TOOLS_CLI_DATA_DELIVERY_REPORT_H_
#define BARNABAS_TOOLS_CLI_DATA_DELIVERY_REPORT_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "client/producer/producer.h"

namespace barnabas::cli {

class DeliveryReport {
 public:
  explicit DeliveryReport(std::string topic,
                          std::function<void(std::string_view)> say = nullptr)
      : topic_(std::move(topic)), print_(std::move(say)) {}

  // Adds an input. Positions from `first` on, up to that of the next source,
  // belong to `name`. `unit` is the name of a record there, for example "line".
  void AddSource(int64_t first, std::string unit, std::string name);
  // Adds the result of the record at `place`.
  void Take(const absl::StatusOr<client::Delivery>& delivery, int64_t place);

  // `acknowledged` is false if no acknowledgements were requested.
  std::string Line(absl::Duration took, bool acknowledged) const;
  absl::Status Verdict() const;
  int64_t delivered() const;
  // Whether a record has failed because access was refused.
  bool unauthorized() const { return unauthorized_; }

 private:
  struct Range {
    int64_t first = -1;
    int64_t last = -1;
    int64_t records = 0;
  };
  struct Source {
    std::string unit;
    std::string name;
  };

  void Refuse(const absl::Status& status, int64_t place)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  std::string PlaceText(int64_t place) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const std::string topic_;
  const std::function<void(std::string_view)> print_;
  std::atomic<bool> unauthorized_ = false;
  mutable absl::Mutex mutex_;
  std::map<int32_t, Range> ranges_ ABSL_GUARDED_BY(mutex_);
  // By the first position.
  std::map<int64_t, Source> sources_ ABSL_GUARDED_BY(mutex_);
  int64_t delivered_ ABSL_GUARDED_BY(mutex_) = 0;
  int64_t duplicates_ ABSL_GUARDED_BY(mutex_) = 0;
  int64_t failed_ ABSL_GUARDED_BY(mutex_) = 0;
  // The lowest durability of all acknowledgements.
  int32_t durability_ ABSL_GUARDED_BY(mutex_) = 0;
  // The lowest number of replicas; 0 if a broker did not report it.
  int32_t replicas_ ABSL_GUARDED_BY(mutex_) = 0;
  // The error that Verdict returns, and the position of its record.
  absl::Status failure_ ABSL_GUARDED_BY(mutex_);
  int64_t failure_place_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_DATA_DELIVERY_REPORT_H_
