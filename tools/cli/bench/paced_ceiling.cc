#include "tools/cli/bench/paced_ceiling.h"

#include <grpcpp/support/byte_buffer.h>
#include <grpcpp/support/slice.h>

#include <algorithm>
#include <deque>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "proto/types/status_macros.h"
#include "tools/cli/bench/pacer.h"

namespace barnabas::cli {
namespace {

// The unacknowledged messages, and the latency of the acknowledged records.
class PacedWindow {
 public:
  PacedWindow(const env::Clock* clock, size_t messages_max)
      : clock_(clock), messages_max_(messages_max) {}

  // Waits until another message may be sent, or the stream has failed.
  absl::Status AwaitRoom() { return AwaitAtMost(messages_max_ - 1); }
  absl::Status AwaitEmpty() { return AwaitAtMost(0); }

  // Adds a message, with the times at which its records were due.
  void Add(std::vector<int64_t> due_ns) {
    absl::MutexLock lock(&mutex_);
    messages_.push_back(std::move(due_ns));
  }

  void OnAcknowledged(int64_t count) {
    const int64_t now = absl::ToInt64Nanoseconds(clock_->Monotonic());
    absl::MutexLock lock(&mutex_);
    for (; acknowledged_ < count && !messages_.empty(); ++acknowledged_) {
      for (const int64_t due : messages_.front()) latency_ns_.Record(now - due);
      messages_.pop_front();
    }
    changed_.Signal();
  }

  void OnEnded(const absl::Status& status) {
    absl::MutexLock lock(&mutex_);
    status_ = status;
    changed_.Signal();
  }

  env::HistogramSnapshot latency_ns() const { return latency_ns_.Snapshot(); }

 private:
  absl::Status AwaitAtMost(size_t messages) {
    absl::MutexLock lock(&mutex_);
    while (status_.ok() && messages_.size() > messages) changed_.Wait(&mutex_);
    return status_;
  }

  const env::Clock* const clock_;
  const size_t messages_max_;
  env::Histogram latency_ns_;

  absl::Mutex mutex_;
  absl::CondVar changed_;
  std::deque<std::vector<int64_t>> messages_ ABSL_GUARDED_BY(mutex_);
  int64_t acknowledged_ ABSL_GUARDED_BY(mutex_) = 0;
  absl::Status status_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace

absl::StatusOr<Figures> MeasurePacedCeiling(const env::Clock* clock,
                                            const CeilingLoad& load,
                                            int64_t record_bytes, double rate) {
  const int64_t records = load.total_bytes / record_bytes;
  const int64_t message_records =
      std::max<int64_t>(1, load.message_bytes / record_bytes);
  const grpc::Slice payload(std::string(message_records * record_bytes, 'b'));
  PacedWindow window(
      clock, std::max<int64_t>(1, load.window_bytes / load.message_bytes));
  const auto sender = CeilingSender::Open(
      load.target, load.deadline + absl::Seconds(records) / rate,
      {.acknowledged = [&](int64_t count) { window.OnAcknowledged(count); },
       .ended = [&](const absl::Status& status) { window.OnEnded(status); }});
  const auto send = [&](std::vector<int64_t> due_ns) {
    const grpc::Slice part = payload.sub(0, due_ns.size() * record_bytes);
    window.Add(std::move(due_ns));
    sender->Send(grpc::ByteBuffer(&part, 1));
  };
  // An empty message opens all connections before the time begins.
  send({});
  RETURN_IF_ERROR(window.AwaitEmpty());

  const absl::Duration begin = clock->Monotonic();
  Pacer pacer(clock, rate);
  for (int64_t next = 0; next < records;) {
    RETURN_IF_ERROR(window.AwaitRoom());
    const int64_t end = std::min(records, next + message_records);
    std::vector<int64_t> due_ns = {pacer.WaitFor(next++)};
    while (next < end && pacer.IsDue(next))
      due_ns.push_back(pacer.WaitFor(next++));
    send(std::move(due_ns));
  }
  RETURN_IF_ERROR(window.AwaitEmpty());
  sender->Close();
  // The last record also has its share of the time.
  const absl::Duration planned =
      absl::Seconds(static_cast<double>(records) / rate);
  return Figures{.work = "ceiling produce",
                 .records = records,
                 .elapsed = std::max(clock->Monotonic() - begin, planned),
                 .latency_ns = window.latency_ns()};
}

}  // namespace barnabas::cli
