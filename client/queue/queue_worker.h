// QueueWorker: calls a handler for each record of a queue.
//
//   ASSIGN_OR_RETURN(auto worker,
//                    QueueWorker::Create(options, [](const QueueJob& job) {
//                      return Send(job.value()) ? Settlement::Accept()
//                                               : Settlement::Release();
//                    }));
//   worker->WaitFor(absl::InfiniteDuration());
//   return worker->Stop();
//
// The worker receives only as many records as it has free handlers, plus
// `prefetch`. It extends their leases until the handlers return, and gathers
// the settlements into few calls. While a broker is down or silent, it repeats
// its calls through the others. Delivery is at least once.
//
// Threads: the handler runs on `handlers` threads at the same time. All methods
// are thread-safe, but handlers and callbacks must not call Stop or destroy the
// worker.
//
// Errors: if Receive fails with an error that permits no retry, such as
// UNKNOWN_QUEUE or a refusal of access, the worker requests its own stop, and
// Stop returns that error. All other errors go to the callbacks.
#ifndef BARNABAS_CLIENT_QUEUE_QUEUE_WORKER_H_
#define BARNABAS_CLIENT_QUEUE_QUEUE_WORKER_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "barnabas/v1/queues.pb.h"
#include "client/client_options.h"
#include "client/queue/lease_table.h"
#include "client/queue/queue_job.h"

namespace barnabas::client {

struct QueueWorkerOptions {
  static constexpr int32_t kHandlersMax = 1024;

  ClientOptions client;
  std::string queue;
  // DescribeQueue shows it for leased records. The client's name if empty.
  std::string worker_name;
  // The number of records that are handled at the same time.
  int32_t handlers = 1;
  // The number of further records to hold, at most 10,000. It raises the
  // throughput of short jobs. No other worker gets these records while they
  // wait, and a crash costs each of them a delivery.
  int32_t prefetch = 0;
  // Runs the last permitted delivery of a record while the worker has no other
  // job, so that a crash in it makes no other record a dead letter. The other
  // handlers are idle meanwhile. It has no effect if the queue permits only one
  // delivery.
  bool isolate_last_delivery = true;
  // After a crash of the worker, its records return within this time; 1 s to 12
  // hours. It does not limit a handler. By default, the setting of the queue.
  std::optional<absl::Duration> lease;
  // How long a call waits for records; 1 ms to 60 s. Stop waits for that call,
  // so that it can return the records of the answer.
  absl::Duration receive_wait = absl::Seconds(1);

  // Both callbacks run on the worker's event loop and must not block. An empty
  // one is replaced with a line in the log.
  //
  // The worker has given up a delivery, so the record may be handled again. The
  // status is LEASE_LOST, or the last error of the settlement.
  std::function<void(const QueueJob&, const absl::Status&)> on_lease_lost;
  // A call or a partition has failed, and the worker keeps trying.
  std::function<void(const absl::Status&)> on_error;
};

class QueueWorker {
 public:
  using Function = std::function<Settlement(const QueueJob&)>;

  // Validates the options, connects to a broker and starts the handlers, which
  // may run before it returns.
  static absl::StatusOr<std::unique_ptr<QueueWorker>> Create(
      const QueueWorkerOptions& options, Function handler);

  // Calls Stop.
  virtual ~QueueWorker() = default;

  // Begins no further handler, and returns the unused records to the queue. It
  // does not block.
  virtual void RequestStop() = 0;
  // Waits until a stop is requested. Returns false if `timeout` passes first.
  virtual bool WaitFor(absl::Duration timeout) = 0;
  // Requests a stop and waits for the running handlers. It then repeats
  // unanswered settlements for up to ClientOptions::request_timeout, and fails
  // if any remains unanswered. Can be called repeatedly.
  virtual absl::Status Stop() = 0;

  struct Facts {
    LeaseTable::Counts records;
    // Answers of Receive that had records.
    int64_t receives = 0;
    // Whether the worker holds no record and awaits no settlement.
    bool idle = true;
    // Whether it receives nothing because of a last delivery.
    bool isolates = false;
  };
  virtual Facts facts() const = 0;
};

}  // namespace barnabas::client

#endif  // BARNABAS_CLIENT_QUEUE_QUEUE_WORKER_H_
