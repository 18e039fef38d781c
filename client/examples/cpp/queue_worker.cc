// Prints the records of a queue with four handlers, and ends after SECONDS. A
// record with an empty value becomes a dead letter.
//
//   queue_worker BROKER QUEUE SECONDS
#include "client/queue/queue_worker.h"

#include <iostream>
#include <string>

#include "absl/strings/numbers.h"
#include "proto/types/status_macros.h"

namespace {

namespace client = barnabas::client;

// Several threads call it at the same time.
client::Settlement Handle(const client::QueueJob& job) {
  if (job.value().empty()) return client::Settlement::Reject("empty value");
  if (!(std::cout << job.value() + "\n" << std::flush))
    return client::Settlement::Release(absl::Seconds(5), "cannot print");
  return client::Settlement::Accept();
}

absl::Status Run(const char* broker, const char* queue, int seconds) {
  client::QueueWorkerOptions options;
  options.client.bootstrap = {broker};
  options.queue = queue;
  options.handlers = 4;
  ASSIGN_OR_RETURN(const auto worker,
                   client::QueueWorker::Create(options, Handle));
  // It returns early if the worker fails, and Stop then returns the error.
  worker->WaitFor(absl::Seconds(seconds));
  return worker->Stop();
}

}  // namespace

int main(int argc, char** argv) {
  int seconds = 0;
  if (argc != 4 || !absl::SimpleAtoi(argv[3], &seconds)) {
    std::cerr << "usage: queue_worker BROKER QUEUE SECONDS\n";
    return 2;
  }
  const absl::Status status = Run(argv[1], argv[2], seconds);
  if (!status.ok()) std::cerr << status.message() << '\n';
  return status.ok() ? 0 : 1;
}
