#include "broker/dispatch/queue_dispatcher.h"

#include <glog/logging.h>

#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/dispatch/led_queue.h"
#include "broker/requests/local_produce.h"
#include "proto/types/error.h"

namespace barnabas::broker {

QueueDispatcher::QueueDispatcher(const BrokerContext* context,
                                 PeerRouter* peers, env::Registry* registry,
                                 const QueueLimits& limits)
    : context_(context, peers, registry, limits),
      queues_(context->reading->size()) {
  peers->SetServer(SubjectCall::SUBJECT_QUEUE_LEADER,
                   std::bind_front(&QueueDispatcher::ServeLeaderCall, this));
  peers->SetServer(SubjectCall::SUBJECT_DEAD_LETTERS,
                   std::bind_front(&QueueDispatcher::AppendDeadLetters, this));
}

QueueDispatcher::~QueueDispatcher() = default;

std::shared_ptr<LedQueue> QueueDispatcher::Use(const std::string& queue) {
  Queues& queues = queues_[context_.LoopIndexOf(queue)];
  std::shared_ptr<LedQueue>& led = queues[queue];
  if (led == nullptr) {
    led = std::make_shared<LedQueue>(&context_, queue,
                                     [&queues, queue] { queues.erase(queue); });
    led->Start();
  }
  return led;
}

void QueueDispatcher::Serve(const QueueLeaderCall& call, LeaderDone done) {
  Use(call.queue())->Serve(call, std::move(done));
}

void QueueDispatcher::ServeLeaderCall(const std::string& body,
                                      SubjectDone done) {
  QueueLeaderCall call;
  if (!call.ParseFromString(body)) return done(MalformedPeerMessage());
  env::EventLoop* const loop = context_.LoopOf(call.queue());
  loop->PostAlways([this, call = std::move(call), done = std::move(done)] {
    Serve(call, [done](const absl::StatusOr<LeaderAnswer>& answer) {
      if (!answer.ok()) return done(answer.status());
      done(answer->SerializeAsString());
    });
  });
}

void QueueDispatcher::AppendDeadLetters(const std::string& body,
                                        SubjectDone done) const {
  const BrokerContext& broker = context_.broker();
  broker.reading->At(0)->PostAlways([&broker, body, done = std::move(done)] {
    v1::ProduceRequest request;
    if (!request.ParseFromString(body)) return done(MalformedPeerMessage());
    ProduceLocally(broker, access::NodeCaller(broker.self.value()),
                   std::move(request),
                   [done](const v1::ProduceResponse& response) {
                     done(response.SerializeAsString());
                   });
  });
}

absl::StatusOr<queue::SessionId> QueueDispatcher::OpenSession() {
  if (++open_sessions_ <= queue::kShareSessionsMax) return ++last_session_;
  --open_sessions_;
  return MakeError(ErrorCode::kOverloaded,
                   absl::StrCat("this broker has ", queue::kShareSessionsMax,
                                " share sessions, which is the limit"),
                   "stop some share consumers");
}

void QueueDispatcher::CloseSession(const std::string& queue,
                                   queue::SessionId session) {
  const int32_t sessions = --open_sessions_;
  CHECK_GE(sessions, 0) << "each share session is closed once";
  context_.LoopOf(queue)->PostAlways(
      [this, queue, session] { Use(queue)->CloseSession(session); });
}

void QueueDispatcher::EndWait(const std::string& queue,
                              queue::SessionId session) {
  context_.LoopOf(queue)->PostAlways(
      [this, queue, session] { Use(queue)->EndWait(session); });
}

void QueueDispatcher::Acquire(BatchRequest request,
                              std::function<void(AcquiredBatches)> done) {
  env::EventLoop* const loop = context_.LoopOf(request.queue);
  loop->PostAlways(
      [this, request = std::move(request), done = std::move(done)]() mutable {
        const std::shared_ptr<LedQueue> led = Use(request.queue);
        led->Acquire(std::move(request), std::move(done));
      });
}

void QueueDispatcher::Acknowledge(std::string queue, queue::SessionId session,
                                  TopicPartition partition,
                                  std::vector<Acknowledgement> ranges,
                                  std::function<void(absl::Status)> done) {
  env::EventLoop* const loop = context_.LoopOf(queue);
  loop->PostAlways([this, queue = std::move(queue), session, partition,
                    ranges = std::move(ranges),
                    done = std::move(done)]() mutable {
    Use(queue)->Acknowledge(session, partition, std::move(ranges), done);
  });
}

}  // namespace barnabas::broker
