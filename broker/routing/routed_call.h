// RoutedCall: carries out the items of a request at the leaders of their
// partitions.
//
// It makes one attempt for each leader, in parallel; the items of an attempt
// keep their order. A broker does not connect to itself. An item is sent again
// if its leader has changed, for at most kPatience, but never if that could
// store it twice.
//
//   state    event                                                 next state
//   waiting  the partition has a leader                            sent
//   waiting  it is deleted, or its in-sync replicas are down       settled
//   sent     the broker does not lead it, or cannot be reached     waiting
//   sent     the outcome is unknown, and the item can be repeated  waiting
//   sent     any other answer                                      settled
//
// A derived class builds the requests and takes the responses. Start and End
// are thread-safe.
#ifndef BARNABAS_BROKER_ROUTING_ROUTED_CALL_H_
#define BARNABAS_BROKER_ROUTING_ROUTED_CALL_H_

#include <google/protobuf/message.h>

#include <cstddef>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "barnabas/v1/common.pb.h"
#include "broker/routing/leader_connections.h"
#include "broker/routing/result_callback.h"
#include "broker/routing/routing_context.h"
#include "metadata/access/caller.h"
#include "proto/types/topic_partition.h"

namespace barnabas::broker {

// Whether a request is relayed. `self_routed` is true for the requests whose
// clients have always found the leaders themselves.
inline bool IsRelayed(v1::Routing routing, bool self_routed = false) {
  return routing == v1::ROUTING_ANY_BROKER ||
         (routing != v1::ROUTING_LEADER_ONLY && !self_routed);
}

// Whether the next leader of the partition may succeed after this error.
bool IsLeaderChange(const absl::Status& error);

// Carries out a request on this broker. It may call `done` before it returns.
template <typename Request, typename Response>
using LocalCall =
    std::function<CancelCall(Request request, ResultCallback<Response> done)>;

class RoutedCall : public std::enable_shared_from_this<RoutedCall> {
 public:
  static constexpr absl::Duration kPatience = absl::Seconds(10);

  enum class Kind { kRead, kIdempotentWrite, kWrite };
  struct Item {
    // Without it, the item gets one attempt on this broker.
    std::optional<TopicPartition> partition;
    Kind kind = Kind::kRead;
  };
  // Positions in the items of the constructor, in ascending order.
  using Indexes = std::vector<size_t>;

  // `deadline` is a monotonic time. Attempts on this broker need no timeout.
  RoutedCall(const RoutingContext* context, access::Caller caller,
             const std::vector<Item>& items, absl::Duration deadline);
  virtual ~RoutedCall() = default;

  void Start() { Dispatch(); }
  // Ends the call. Items without a result get `why`, unless they may be stored.
  void End(const absl::Status& why);

 protected:
  using Message = google::protobuf::Message;

  // What a response means for the items of its attempt.
  struct Outcome {
    // One for each item, in order.
    std::vector<absl::Status> results;
    // Items that must not be sent again.
    Indexes last_attempt;
    // The call ends after this time at the latest.
    absl::Duration end_within = absl::InfiniteDuration();
  };

  // These two are called one at a time, and only before Finish. The request
  // must have ROUTING_LEADER_ONLY. `response` has the type of NewResponse.
  virtual std::unique_ptr<Message> MakeRequest(const Indexes& items,
                                               absl::Duration time_left) = 0;
  virtual Outcome Take(const Indexes& items, Message* response,
                       bool relayed) = 0;

  virtual std::unique_ptr<Message> NewResponse() const = 0;
  // Fills `response` on this broker, and then calls `done`.
  virtual CancelCall CallHere(std::unique_ptr<Message> request,
                              Message* response,
                              std::function<void(absl::Status)> done) = 0;
  // Called once, on any thread, with the result of each item.
  virtual void Finish(std::vector<absl::Status> results) = 0;

  const RoutingContext& context() const { return *context_; }

 private:
  enum class State { kWaiting, kSent, kSettled };
  struct Progress {
    Item item;
    State state = State::kWaiting;
    // The result, or the error of the last attempt.
    absl::Status status;
    // An attempt may have stored the item.
    bool in_doubt = false;
    absl::Duration retry_until = absl::InfiniteDuration();
  };
  struct Attempt {
    BrokerRoute leader;
    Indexes items;
    std::unique_ptr<Message> request;
    std::unique_ptr<Message> response;
    CancelCall cancel;
    // When it is given up, because the broker no longer leads.
    absl::Duration abandon_at = absl::InfiniteDuration();
  };
  using AttemptPtr = std::shared_ptr<Attempt>;

  // Checks the deadline and the attempts, and sends the waiting items.
  void Dispatch();
  std::vector<AttemptPtr> PlanAttempts(const image::ClusterImage& image)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Returns the attempts that were given up.
  std::vector<AttemptPtr> AbandonAttempts(const image::ClusterImage& image)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Send(const AttemptPtr& attempt);
  // `sent` is false if the request has not left this broker.
  void OnAnswer(const AttemptPtr& attempt, const absl::Status& status,
                bool sent);
  void OnFailure(const Attempt& attempt, const absl::Status& status, bool sent)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void OnResult(Progress& progress, const absl::Status& status, bool may_repeat)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Finishes the call if it is complete, and otherwise sets the timer.
  void Continue();
  bool IsRemote(const Attempt& attempt) const {
    return attempt.leader.broker != context_->self;
  }
  absl::Duration Now() const { return context_->clock->Monotonic(); }

  const RoutingContext* const context_;
  const access::Caller caller_;
  // Only for the timer.
  env::EventLoop* const loop_;

  // Only the locks of the metadata and of the timers are taken while it is
  // held.
  absl::Mutex mutex_;
  std::vector<Progress> items_ ABSL_GUARDED_BY(mutex_);
  std::list<AttemptPtr> attempts_ ABSL_GUARDED_BY(mutex_);
  absl::Duration deadline_ ABSL_GUARDED_BY(mutex_);
  // The next wait before waiting items are sent.
  absl::Duration retry_gap_ ABSL_GUARDED_BY(mutex_);
  env::TimerId timer_ ABSL_GUARDED_BY(mutex_) = 0;
  absl::Duration timer_at_ ABSL_GUARDED_BY(mutex_) = absl::InfiniteDuration();
  bool finished_ ABSL_GUARDED_BY(mutex_) = false;
};

// A RoutedCall with the types of one method.
template <typename Request, typename Response>
class TypedRoutedCall : public RoutedCall {
 public:
  TypedRoutedCall(const RoutingContext* context, const access::Caller& caller,
                  const std::vector<Item>& items, absl::Duration deadline,
                  LocalCall<Request, Response> local)
      : RoutedCall(context, caller, items, deadline),
        local_(std::move(local)) {}

 private:
  virtual Request RequestFor(const Indexes& items,
                             absl::Duration time_left) = 0;
  virtual Outcome TakeResponse(const Indexes& items, Response& response,
                               bool relayed) = 0;

  std::unique_ptr<Message> MakeRequest(const Indexes& items,
                                       absl::Duration time_left) final {
    auto request = std::make_unique<Request>(RequestFor(items, time_left));
    request->set_routing(v1::ROUTING_LEADER_ONLY);
    return request;
  }
  Outcome Take(const Indexes& items, Message* response, bool relayed) final {
    return TakeResponse(items, static_cast<Response&>(*response), relayed);
  }
  std::unique_ptr<Message> NewResponse() const final {
    return std::make_unique<Response>();
  }
  CancelCall CallHere(std::unique_ptr<Message> request, Message* response,
                      std::function<void(absl::Status)> done) final {
    return local_(
        std::move(static_cast<Request&>(*request)),
        [response, done = std::move(done)](absl::StatusOr<Response> result) {
          if (result.ok())
            static_cast<Response&>(*response) = std::move(*result);
          done(result.status());
        });
  }

  const LocalCall<Request, Response> local_;
};

// Returns the item for a partition of a read. A partition that does not exist
// gets its error from this broker.
RoutedCall::Item ReadItem(const image::TopicState& topic, int32_t partition);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_ROUTING_ROUTED_CALL_H_
