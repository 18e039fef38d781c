// QueueDispatcher: hands out the records of the partitions that this broker
// leads, for all queues.
//
// It keeps a LedQueue for each queue in use, on the reading loop that the name
// selects. QueueRouter sends it the calls of native workers, from any broker.
// Kafka's clients call the leaders themselves, so their handlers use it
// directly. It checks no rights.
//
// All methods are thread-safe. The calls of one thread for one queue take
// effect in their order. Each callback runs once on the loop of the queue,
// unless that loop has stopped.
//
// Errors of a partition: NOT_LEADER and the others of Partition::Serve;
// UNKNOWN_QUEUE; UNKNOWN_TOPIC if the queue lacks the topic;
// COORDINATOR_NOT_AVAILABLE; SHUTTING_DOWN; those of reading the log.
#ifndef BARNABAS_BROKER_DISPATCH_QUEUE_DISPATCHER_H_
#define BARNABAS_BROKER_DISPATCH_QUEUE_DISPATCHER_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "broker/dispatch/dispatch_context.h"
#include "broker/dispatch/share_requests.h"

namespace barnabas::broker {

class LedQueue;

class QueueDispatcher {
 public:
  // All must outlive this object, and the loops must stop before it ends. It
  // becomes the server of the calls to leaders, and of dead letters, in
  // `peers`.
  QueueDispatcher(const BrokerContext* context, PeerRouter* peers,
                  env::Registry* registry, const QueueLimits& limits = {});
  ~QueueDispatcher();

  DispatchContext& context() { return context_; }

  // Call it on context().LoopOf(call.queue()). `done` may run at once.
  void Serve(const QueueLeaderCall& call, LeaderDone done);

  // OVERLOADED at kShareSessionsMax. Close each session that was opened.
  absl::StatusOr<queue::SessionId> OpenSession();
  // Releases the records of the session, and ends its waiting request.
  void CloseSession(const std::string& queue, queue::SessionId session);
  // The waiting request of the session, if any, is answered without records.
  void EndWait(const std::string& queue, queue::SessionId session);
  // Leases records of one of the partitions.
  void Acquire(BatchRequest request, std::function<void(AcquiredBatches)> done);
  // Answers when the result is stored. It changes nothing and fails with
  // LEASE_LOST if the session does not hold one of the records. An extension
  // fails with INVALID_REQUEST if share.renew.acknowledge.enable is false.
  void Acknowledge(std::string queue, queue::SessionId session,
                   TopicPartition partition,
                   std::vector<Acknowledgement> ranges,
                   std::function<void(absl::Status)> done);

 private:
  // The queues of one loop.
  using Queues = std::map<std::string, std::shared_ptr<LedQueue>>;

  // Call it on the loop of the queue.
  std::shared_ptr<LedQueue> Use(const std::string& queue);
  // These two are the servers in PeerRouter.
  void ServeLeaderCall(const std::string& body, SubjectDone done);
  void AppendDeadLetters(const std::string& body, SubjectDone done) const;

  DispatchContext context_;

  // By the index of the loop.
  std::vector<Queues> queues_;
  std::atomic<int32_t> open_sessions_ = 0;
  std::atomic<queue::SessionId> last_session_ = 0;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_DISPATCH_QUEUE_DISPATCHER_H_
