// QueueJob and Settlement: the argument and the result of the handler of a
// QueueWorker.
#ifndef BARNABAS_CLIENT_QUEUE_QUEUE_JOB_H_
#define BARNABAS_CLIENT_QUEUE_QUEUE_JOB_H_

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/time/time.h"
#include "barnabas/v1/queues.pb.h"

namespace barnabas::client {

// One delivery of a record. It is valid until the handler returns.
class QueueJob {
 public:
  // `common` has the fields that the records of a response share.
  QueueJob(std::shared_ptr<const v1::PackedDeliveries> common,
           v1::Record&& record, int32_t delivery_count)
      : common_(std::move(common)),
        record_(std::move(record)),
        delivery_count_(delivery_count) {}

  const std::string& topic() const { return common_->topic(); }
  int32_t partition() const { return common_->partition(); }
  // 1 for the first delivery.
  int32_t delivery_count() const { return delivery_count_; }
  // Whether the record becomes a dead letter if this delivery fails.
  bool last_delivery() const { return common_->last_delivery(); }
  const v1::Record& record() const { return record_; }
  const std::string& value() const { return record().value(); }

  // Becomes true if the broker refuses to extend the lease. Another worker may
  // have the record then, and the result of the handler is ignored.
  // Thread-safe.
  bool lease_lost() const { return lease_lost_; }

  // These two are for the worker.
  void MarkLeaseLost() { lease_lost_ = true; }
  const v1::PackedDeliveries& common() const { return *common_; }

 private:
  const std::shared_ptr<const v1::PackedDeliveries> common_;
  const v1::Record record_;
  const int32_t delivery_count_;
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

  bool operator==(const Settlement&) const = default;

  v1::SettleAction action = v1::SETTLE_ACTION_RELEASE;
  // The worker limits it to the range from 0 to 12 hours.
  std::optional<absl::Duration> delay = std::nullopt;
  // The message of the dead letter. The worker sends its first 256 bytes, with
  // U+FFFD for bytes that are not UTF-8.
  std::string reason = {};
};

}  // namespace barnabas::client

#endif  // BARNABAS_CLIENT_QUEUE_QUEUE_JOB_H_
