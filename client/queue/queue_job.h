// QueueJob and Settlement: the argument and the result of the handler of a
// QueueWorker.
#ifndef BARNABAS_CLIENT_QUEUE_QUEUE_JOB_H_
#define BARNABAS_CLIENT_QUEUE_QUEUE_JOB_H_

#include <atomic>
#include <optional>
#include <string>
#include <utility>

#include "absl/time/time.h"
#include "barnabas/v1/queues.pb.h"

namespace barnabas::client {

// One delivery of a record. It is valid until the handler returns.
class QueueJob {
 public:
  explicit QueueJob(v1::Delivery delivery) : delivery_(std::move(delivery)) {}

  // Has the topic, the partition and the delivery count.
  const v1::Delivery& delivery() const { return delivery_; }
  const v1::Record& record() const { return delivery_.record(); }
  const std::string& value() const { return record().value(); }

  // Becomes true if the broker refuses to extend the lease. Another worker may
  // have the record then, and the result of the handler is ignored.
  // Thread-safe.
  bool lease_lost() const { return lease_lost_; }
  void MarkLeaseLost() { lease_lost_ = true; }

 private:
  const v1::Delivery delivery_;
  std::atomic<bool> lease_lost_ = false;
};

struct Settlement {
  // The work is done.
  static Settlement Accept() { return {v1::SETTLE_ACTION_ACCEPT}; }
  // The work has failed. The record is delivered again after `delay`, or after
  // the back-off of the queue. Without deliveries left, it becomes a dead
  // letter.
  static Settlement Release(std::optional<absl::Duration> delay = std::nullopt,
                            std::string reason = "") {
    return {v1::SETTLE_ACTION_RELEASE, delay, std::move(reason)};
  }
  // The work can never succeed. The record becomes a dead letter.
  static Settlement Reject(std::string reason) {
    return {v1::SETTLE_ACTION_REJECT, std::nullopt, std::move(reason)};
  }
  // The work has not begun, so the delivery does not count. The record comes
  // back at once, unless the handler calls QueueWorker::RequestStop first.
  static Settlement Return() { return {v1::SETTLE_ACTION_RETURN}; }

  v1::SettleAction action = v1::SETTLE_ACTION_RELEASE;
  // The worker limits it to the range from 0 to 12 hours.
  std::optional<absl::Duration> delay = std::nullopt;
  // The message of the dead letter. The worker sends its first 256 bytes, with
  // U+FFFD for bytes that are not UTF-8.
  std::string reason = {};
};

}  // namespace barnabas::client

#endif  // BARNABAS_CLIENT_QUEUE_QUEUE_JOB_H_
