// CreateQueue and DeleteQueue, which change both the metadata and the
// coordinator of the queue.
//
// CreateQueue checks the request, creates the dead-letter topic, stores the
// settings, creates the queue, and has its leaders store their starts. A queue
// thus never exists without its settings, and each step can be repeated.
//
// Both are thread-safe. `done` runs once, on any thread.
#ifndef BARNABAS_BROKER_SERVICE_QUEUE_SETUP_H_
#define BARNABAS_BROKER_SERVICE_QUEUE_SETUP_H_

#include "absl/time/time.h"
#include "barnabas/v1/queues.pb.h"
#include "broker/cluster/admin_forwarder.h"
#include "broker/routing/result_callback.h"
#include "broker/service/service_context.h"
#include "metadata/access/caller.h"

namespace barnabas::broker {

struct QueueSetup {
  const ServiceContext* context = nullptr;
  AdminForwarder* forwarder = nullptr;
  access::Caller caller;
  // A monotonic time.
  absl::Duration deadline;
};

void CreateQueue(QueueSetup setup, v1::CreateQueueRequest request,
                 ResultCallback<v1::CreateQueueResponse> done);
void DeleteQueue(const QueueSetup& setup, const v1::DeleteQueueRequest& request,
                 ResultCallback<v1::DeleteQueueResponse> done);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_SERVICE_QUEUE_SETUP_H_
