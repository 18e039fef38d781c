// ForwardedItems: sends the items of a Kafka request to the active controller.
//
// A Kafka request may have more items than one call of the gRPC API, so they
// are sent in parts, one after the other. A subclass converts each item when
// its part is built, and gets one result for it. If a part fails as a whole, or
// the time has run out, all remaining items get that error. An item that fails
// with VERSION_MISMATCH is converted and sent again: the image of this broker
// has then caught up with the controller.
//
// Everything runs on the loop of the connection. Create the object with
// std::make_shared and call Start; it keeps itself alive until Finish returns.
#ifndef BARNABAS_BROKER_KAFKA_API_FORWARDED_ITEMS_H_
#define BARNABAS_BROKER_KAFKA_API_FORWARDED_ITEMS_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <type_traits>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "broker/kafka/api/admin_items.h"
#include "broker/kafka/call.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/limits.h"

namespace barnabas::broker {

// `Response` has one element of results() for each item of `Request`.
template <typename Request, typename Response>
class ForwardedItems
    : public std::enable_shared_from_this<ForwardedItems<Request, Response>> {
 public:
  using Result = std::decay_t<decltype(Response().results(0))>;

  ForwardedItems(KafkaCallPtr call, int32_t timeout_ms)
      : call_(std::move(call)),
        errors_(call_.get()),
        deadline_(call_->loop().clock().Monotonic() +
                  AdminTimeoutOf(timeout_ms)) {}
  virtual ~ForwardedItems() = default;

  void Start() {
    const size_t count = CountItems();
    for (size_t index = 0; index < count; ++index) waiting_.push_back(index);
    SendPart();
  }

 protected:
  virtual size_t CountItems() const = 0;
  // Returns a request with only this item. An error is the item's result.
  virtual absl::StatusOr<Request> Convert(size_t index) = 0;
  // The most metadata records that the controller writes for such a request.
  virtual int64_t RecordsMax(const Request& /*item*/) const { return 1; }
  // `result` is valid only if `status` is OK.
  virtual void OnResult(size_t index, const absl::Status& status,
                        const Result& result) = 0;
  virtual void Finish() = 0;

  image::ClusterImage LocalImage() const {
    return call_->context().table->image();
  }
  absl::Duration TimeLeft() const {
    return deadline_ - call_->loop().clock().Monotonic();
  }

  const KafkaCallPtr call_;
  ItemErrors errors_;

 private:
  // A part ends with the item that reaches one of these limits. They leave room
  // for the largest item: a topic with all of its partitions and settings.
  static constexpr int64_t kPartRecords =
      kRecordsPerPlanMax - kPartitionsPerTopicMax - 1000;
  static constexpr int64_t kPartBytes = 4 * kMiB;

  void SendPart() {
    if (!waiting_.empty() && TimeLeft() <= absl::ZeroDuration()) {
      return FailRemaining(MakeError(
          ErrorCode::kRequestTimedOut,
          "the timeout of the request has passed before this item was sent to "
          "the controller",
          "try again with a longer timeout"));
    }
    Request part;
    int64_t records = 0;
    int64_t bytes = 0;
    while (!waiting_.empty() && std::ssize(sent_) < kItemsPerCallMax &&
           records < kPartRecords && bytes < kPartBytes) {
      const size_t index = waiting_.front();
      waiting_.pop_front();
      const absl::StatusOr<Request> item = Convert(index);
      if (!item.ok()) {
        OnResult(index, item.status(), Result::default_instance());
        continue;
      }
      records += RecordsMax(*item);
      bytes += static_cast<int64_t>(item->ByteSizeLong());
      part.MergeFrom(*item);
      sent_.push_back(index);
    }
    if (sent_.empty()) return Finish();
    call_->context().write_at_controller(
        call_->caller(), part, &answer_, TimeLeft(),
        [self = this->shared_from_this()](const absl::Status& status) {
          self->call_->loop().PostAlways(
              [self, status] { self->OnPartAnswered(status); });
        });
  }

  void OnPartAnswered(const absl::Status& status) {
    if (!status.ok()) return FailRemaining(status);
    if (answer_.results_size() != std::ssize(sent_)) {
      return FailRemaining(MakeError(
          ErrorCode::kInternal, "the controller has not answered every item",
          "check what took effect, and report this error"));
    }
    for (int i = 0; i < answer_.results_size(); ++i) {
      const Result& result = answer_.results(i);
      const absl::Status error = FromProto(result.error());
      if (CodeOf(error) == ErrorCode::kVersionMismatch) {
        waiting_.push_back(sent_[i]);
      } else {
        OnResult(sent_[i], error, result);
      }
    }
    sent_.clear();
    answer_.Clear();
    SendPart();
  }

  void FailRemaining(const absl::Status& status) {
    sent_.insert(sent_.end(), waiting_.begin(), waiting_.end());
    for (const size_t index : sent_) {
      OnResult(index, status, Result::default_instance());
    }
    Finish();
  }

  // Monotonic time.
  const absl::Duration deadline_;

  std::deque<size_t> waiting_;
  // The items of the part that the controller has, and its answer.
  std::vector<size_t> sent_;
  Response answer_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_KAFKA_API_FORWARDED_ITEMS_H_
