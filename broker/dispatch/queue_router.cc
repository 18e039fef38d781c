#include "broker/dispatch/queue_router.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "broker/dispatch/routed_calls.h"
#include "broker/dispatch/routed_receive.h"
#include "broker/group/join_rules.h"
#include "broker/requests/topic_lookup.h"
#include "metadata/image/features.h"
#include "proto/types/offsets_topic.h"
#include "proto/types/status_macros.h"
#include "storage/env/callbacks.h"

namespace barnabas::broker {
namespace {

constexpr absl::Duration kIdleCheck = absl::Seconds(10);
constexpr absl::Duration kListPatience = absl::Seconds(3);
constexpr int32_t kQueuesPerPage = 1000;
constexpr int32_t kQueuesPerPageMax = 10'000;

absl::Status CheckQueuesSupported(const image::ClusterImage& image) {
  RETURN_IF_ERROR(CheckStarted(image));
  return image::RequireLevel(image, image::kQueuesLevel, "a queue");
}

}  // namespace

struct QueueRouter::Listing
    : QueueCallState<v1::ListQueuesRequest, v1::ListQueuesResponse> {
  // The pages of the present pass. Names above `complete_to` may be missing.
  std::map<std::string, v1::QueueSummary> found = {};
  std::optional<std::string> complete_to = std::nullopt;
};

QueueRouter::QueueRouter(QueueDispatcher* dispatcher)
    : dispatcher_(dispatcher),
      context_(dispatcher->context()),
      queues_(context_.broker().reading->size()) {}

QueueRouter::~QueueRouter() {
  for (const Queues& queues : queues_) {
    for (const auto& [name, queue] : queues) queue->DropCallers();
  }
}

std::shared_ptr<RoutedQueue> QueueRouter::Use(const std::string& queue) {
  std::shared_ptr<RoutedQueue>& routed =
      queues_[context_.LoopIndexOf(queue)][queue];
  if (routed == nullptr) {
    routed = std::make_shared<RoutedQueue>(dispatcher_, queue);
    DropWhenIdle(queue);
  }
  return routed;
}

void QueueRouter::DropWhenIdle(const std::string& queue) {
  context_.LoopOf(queue)->After(kIdleCheck, [this, queue] {
    Queues& queues = queues_[context_.LoopIndexOf(queue)];
    if (!queues.at(queue)->IsIdle()) return DropWhenIdle(queue);
    queues.erase(queue);
  });
}

void QueueRouter::Begin(const access::Caller* caller, v1::Operation operation,
                        const std::string& queue, Work work,
                        const std::function<void(absl::Status)>& fail) {
  const image::ClusterImage image = context_.broker().table->image();
  absl::Status valid = CheckQueuesSupported(image);
  valid.Update(group::CheckQueueName(queue));
  if (valid.ok() && caller != nullptr)
    valid = Authorize(*caller, operation, image, access::Group(queue));
  if (!valid.ok()) return fail(valid);
  context_.LoopOf(queue)->PostAlways(
      [this, queue, work = std::move(work)] { work(Use(queue)); });
}

template <typename Call>
void QueueRouter::Route(v1::Operation operation, Call call) {
  const auto shared = std::make_shared<Call>(std::move(call));
  Begin(
      &shared->caller, operation, shared->request.queue(),
      [shared](const std::shared_ptr<RoutedQueue>& queue) {
        shared->queue = queue;
        RouteQueueCall(shared);
      },
      shared->done);
}

std::function<void()> QueueRouter::Receive(const access::Caller& caller,
                                           v1::ReceiveRequest request,
                                           absl::Duration deadline,
                                           Done<v1::ReceiveResponse> done) {
  const std::string queue = request.queue();
  const auto call = std::make_shared<RoutedReceive>(caller, std::move(request),
                                                    deadline, std::move(done));
  bool has_begun = true;
  Begin(
      &caller, v1::OPERATION_READ, queue,
      [call](const std::shared_ptr<RoutedQueue>& routed) {
        call->Start(routed);
      },
      [&](const absl::Status& why) {
        has_begun = false;
        call->Fail(why);
      });
  if (!has_begun) return [] {};
  return [loop = context_.LoopOf(queue), weak = std::weak_ptr(call)] {
    loop->PostAlways([weak] {
      if (const auto waiting = weak.lock())
        waiting->Fail(absl::CancelledError("the call was cancelled"));
    });
  };
}

void QueueRouter::Settle(access::Caller caller, v1::SettleRequest request,
                         absl::Duration deadline,
                         Done<v1::SettleResponse> done) {
  Route(v1::OPERATION_READ, SettleCall{std::move(caller), std::move(request),
                                       deadline, std::move(done)});
}

void QueueRouter::Describe(access::Caller caller,
                           v1::DescribeQueueRequest request,
                           absl::Duration deadline,
                           Done<v1::DescribeQueueResponse> done) {
  Route(v1::OPERATION_DESCRIBE,
        DescribeCall{std::move(caller), std::move(request), deadline,
                     std::move(done)});
}

void QueueRouter::Reset(access::Caller caller, v1::ResetQueueRequest request,
                        absl::Duration deadline,
                        Done<v1::ResetQueueResponse> done) {
  Route(v1::OPERATION_READ, ResetCall{std::move(caller), std::move(request),
                                      deadline, std::move(done)});
}

void QueueRouter::Requeue(access::Caller caller, v1::RequeueRequest request,
                          absl::Duration deadline,
                          Done<v1::RequeueResponse> done) {
  Route(v1::OPERATION_READ, RequeueCall{std::move(caller), std::move(request),
                                        deadline, std::move(done)});
}

void QueueRouter::RemoveTopics(access::Caller caller,
                               v1::RemoveQueueTopicsRequest request,
                               absl::Duration deadline,
                               Done<v1::RemoveQueueTopicsResponse> done) {
  Route(v1::OPERATION_DELETE,
        RemoveTopicsCall{std::move(caller), std::move(request), deadline,
                         std::move(done)});
}

void QueueRouter::Delete(access::Caller caller, v1::DeleteQueueRequest request,
                         absl::Duration deadline,
                         Done<v1::DeleteQueueResponse> done) {
  Route(v1::OPERATION_DELETE, DeleteCall{std::move(caller), std::move(request),
                                         deadline, std::move(done)});
}

void QueueRouter::CallCoordinator(CoordinatorCall call, absl::Duration deadline,
                                  Done<CoordinatorAnswer> done) {
  const std::string name = call.queue();
  const std::function<void(absl::Status)> fail = done;
  Begin(
      nullptr, v1::OPERATION_UNSPECIFIED, name,
      [call = std::move(call), deadline,
       done = std::move(done)](const std::shared_ptr<RoutedQueue>& queue) {
        const auto& names = call.remove().names();
        queue->CallCoordinator(
            call, deadline,
            [queue, done,
             removed = RoutedQueue::Topics(names.begin(), names.end())](
                const absl::StatusOr<CoordinatorAnswer>& answer) {
              if (!answer.ok() || removed.empty()) return done(answer);
              ForgetProgress(queue, removed, [done, answer] { done(answer); });
            });
      },
      fail);
}

void QueueRouter::ListAt(const TopicPartition& coordinator,
                         const v1::ListQueuesRequest& request,
                         absl::Duration deadline, env::EventLoop* loop,
                         Done<v1::ListQueuesResponse> done) const {
  CoordinatorCall call;
  *call.mutable_list() = request;
  context_.Call<CoordinatorAnswer>(
      CallTo(SubjectCall::SUBJECT_QUEUE_COORDINATOR, coordinator, call),
      std::min(deadline - context_.Monotonic(), kListPatience), loop,
      [done = std::move(done)](const auto& answer) {
        if (!answer.ok()) return done(answer.status());
        done(answer->list());
      });
}

void QueueRouter::List(access::Caller caller, v1::ListQueuesRequest request,
                       absl::Duration deadline,
                       Done<v1::ListQueuesResponse> done) {
  absl::Status valid = CheckQueuesSupported(context_.broker().table->image());
  if (!request.after().empty())
    valid.Update(group::CheckQueueName(request.after()));
  if (!valid.ok()) return done(valid);
  request.set_queues_max(
      request.queues_max() <= 0
          ? kQueuesPerPage
          : std::min(request.queues_max(), kQueuesPerPageMax));
  context_.broker().reading->At(0)->PostAlways(
      [this, listing = std::make_shared<Listing>(
                 Listing{{std::move(caller), std::move(request), deadline,
                          std::move(done)}})] { ListPage(listing); });
}

void QueueRouter::ListPage(const std::shared_ptr<Listing>& listing) const {
  const image::ClusterImage image = context_.broker().table->image();
  const image::TopicState* const topic = image.FindTopic(kOffsetsTopic);
  if (topic == nullptr) return listing->Succeed();
  const auto all = std::make_shared<env::Countdown>([this, listing, image] {
    v1::ListQueuesResponse& response = listing->response;
    const std::optional<std::string> last =
        std::exchange(listing->complete_to, std::nullopt);
    for (auto& [name, summary] : std::exchange(listing->found, {})) {
      if (last.has_value() && name > *last) break;
      if (!access::MaySee(image.rules(), listing->caller, access::Group(name)))
        continue;
      response.set_more(response.queues_size() ==
                        listing->request.queues_max());
      if (response.more()) return listing->Succeed();
      CompleteSummary(image, listing->caller, &summary);
      *response.add_queues() = std::move(summary);
    }
    if (!last.has_value()) return listing->Succeed();
    listing->request.set_after(*last);
    ListPage(listing);
  });
  v1::ListQueuesRequest page = listing->request;
  page.set_queues_max(kQueuesPerPage);
  for (int32_t i = 0; i < std::ssize(topic->partitions); ++i) {
    all->Expect();
    ListAt({topic->id, PartitionIndex(i)}, page, listing->deadline,
           context_.broker().reading->At(0), [listing, all](const auto& part) {
             if (!part.ok()) {
               *listing->response.add_errors() = ItemError(part.status());
               return all->Arrive();
             }
             for (const v1::QueueSummary& summary : part->queues())
               listing->found[summary.name()] = summary;
             if (part->more() && !part->queues().empty()) {
               const std::string& last = part->queues().rbegin()->name();
               listing->complete_to =
                   std::min(listing->complete_to.value_or(last), last);
             }
             all->Arrive();
           });
  }
  all->Arrive();
}

}  // namespace barnabas::broker
