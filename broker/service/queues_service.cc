#include "broker/service/queues_service.h"

#include <functional>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "barnabas/v1/queues.grpc.pb.h"
#include "broker/dispatch/queue_router.h"
#include "broker/service/grpc_call.h"
#include "broker/service/queue_setup.h"
#include "proto/types/error.h"

namespace barnabas::broker {
namespace {

// How long a call waits for a leader or a coordinator.
constexpr absl::Duration kQueueCallPatience = absl::Seconds(10);
constexpr absl::Duration kQueueSetupPatience = absl::Seconds(30);
// The memory of the objects of one delivery.
constexpr int64_t kDeliveryObjectBytes = 400;

class ReceiveCall : public grpc::ServerUnaryReactor,
                    public DrainableStream,
                    public std::enable_shared_from_this<ReceiveCall> {
 public:
  ReceiveCall(const ServiceContext* context, grpc::CallbackServerContext* call,
              v1::ReceiveResponse* response)
      : context_(context),
        held_(context->held->Open(call->peer())),
        response_(response) {}

  void Begin(const grpc::CallbackServerContext& call,
             const v1::ReceiveRequest& request) {
    const std::shared_ptr<ReceiveCall> self = self_ = shared_from_this();
    const access::Caller caller = rpc::CallerOf(call);
    SetCaller(caller);
    context_->streams->Add(self);
    std::function<void()> cancel = context_->queues->Receive(
        caller, request, DeadlineOf(*context_, call, absl::InfiniteDuration()),
        [self](absl::StatusOr<v1::ReceiveResponse> result) {
          self->Answer(std::move(result));
        });
    absl::MutexLock lock(&mutex_);
    cancel_ = std::move(cancel);
    if (!ended_.ok()) cancel_();
  }

  void GoAway() override {
    End(MakeError(ErrorCode::kShuttingDown, "the broker is stopping",
                  "call another broker"));
  }
  void OnExpired(const absl::Status& why) override { End(why); }
  void OnCancel() override {
    End(absl::CancelledError("the client has disconnected"));
  }
  void OnDone() override {
    context_->streams->Remove(this);
    const std::shared_ptr<ReceiveCall> self = std::move(self_);
  }

 private:
  // Only the router answers, so that no leased record is dropped here.
  void End(const absl::Status& why) {
    absl::MutexLock lock(&mutex_);
    ended_.Update(why);
    if (cancel_ != nullptr) cancel_();
  }

  void Answer(absl::StatusOr<v1::ReceiveResponse> result) {
    if (result.ok()) {
      *response_ = *std::move(result);
      // The response and its encoded form.
      held_->Add(2 * static_cast<int64_t>(response_->ByteSizeLong()) +
                 response_->deliveries_size() * kDeliveryObjectBytes);
      return Finish(grpc::Status::OK);
    }
    absl::ReleasableMutexLock lock(&mutex_);
    const absl::Status why = ended_.ok() ? result.status() : ended_;
    lock.Release();
    Finish(rpc::ToGrpc(ForCaller(*context_, why)));
  }

  const ServiceContext* const context_;
  const std::unique_ptr<rpc::PeerMemoryUsage::Share> held_;
  v1::ReceiveResponse* const response_;

  std::shared_ptr<ReceiveCall> self_;
  // Only the lock of a loop's queue is taken while this one is held.
  absl::Mutex mutex_;
  std::function<void()> cancel_ ABSL_GUARDED_BY(mutex_);
  absl::Status ended_ ABSL_GUARDED_BY(mutex_);
};

class QueuesService final : public v1::Queues::CallbackService {
 public:
  using Reactor = grpc::ServerUnaryReactor;
  using GrpcCall = grpc::CallbackServerContext;

  QueuesService(const ServiceContext* context, AdminForwarder* forwarder)
      : context_(context), forwarder_(forwarder) {}

  Reactor* Receive(GrpcCall* call, const v1::ReceiveRequest* request,
                   v1::ReceiveResponse* response) override {
    const auto receive =
        std::make_shared<ReceiveCall>(context_, call, response);
    receive->Begin(*call, *request);
    return receive.get();
  }
  Reactor* Settle(GrpcCall* call, const v1::SettleRequest* request,
                  v1::SettleResponse* response) override {
    return Route(&QueueRouter::Settle, call, request, response);
  }
  Reactor* ListQueues(GrpcCall* call, const v1::ListQueuesRequest* request,
                      v1::ListQueuesResponse* response) override {
    return Route(&QueueRouter::List, call, request, response);
  }
  Reactor* DescribeQueue(GrpcCall* call,
                         const v1::DescribeQueueRequest* request,
                         v1::DescribeQueueResponse* response) override {
    return Route(&QueueRouter::Describe, call, request, response);
  }
  Reactor* ResetQueue(GrpcCall* call, const v1::ResetQueueRequest* request,
                      v1::ResetQueueResponse* response) override {
    return Route(&QueueRouter::Reset, call, request, response);
  }
  Reactor* Requeue(GrpcCall* call, const v1::RequeueRequest* request,
                   v1::RequeueResponse* response) override {
    return Route(&QueueRouter::Requeue, call, request, response);
  }
  Reactor* RemoveQueueTopics(GrpcCall* call,
                             const v1::RemoveQueueTopicsRequest* request,
                             v1::RemoveQueueTopicsResponse* response) override {
    return Route(&QueueRouter::RemoveTopics, call, request, response);
  }

  Reactor* CreateQueue(GrpcCall* call, const v1::CreateQueueRequest* request,
                       v1::CreateQueueResponse* response) override {
    Reactor* const reactor = call->DefaultReactor();
    broker::CreateQueue(SetupOf(*call), *request,
                        FinishWith(*context_, reactor, response));
    return reactor;
  }
  Reactor* DeleteQueue(GrpcCall* call, const v1::DeleteQueueRequest* request,
                       v1::DeleteQueueResponse* response) override {
    Reactor* const reactor = call->DefaultReactor();
    broker::DeleteQueue(SetupOf(*call), *request,
                        FinishWith(*context_, reactor, response));
    return reactor;
  }

 private:
  template <typename Method, typename Request, typename Response>
  Reactor* Route(Method method, GrpcCall* call, const Request* request,
                 Response* response) const {
    Reactor* const reactor = call->DefaultReactor();
    std::invoke(method, context_->queues, rpc::CallerOf(*call), *request,
                DeadlineOf(*context_, *call, kQueueCallPatience),
                FinishWith(*context_, reactor, response));
    return reactor;
  }

  QueueSetup SetupOf(const GrpcCall& call) const {
    return {context_, forwarder_, rpc::CallerOf(call),
            DeadlineOf(*context_, call, kQueueSetupPatience)};
  }

  const ServiceContext* const context_;
  AdminForwarder* const forwarder_;
};

}  // namespace

std::unique_ptr<grpc::Service> MakeQueuesService(const ServiceContext* context,
                                                 AdminForwarder* forwarder) {
  return std::make_unique<QueuesService>(context, forwarder);
}

}  // namespace barnabas::broker
