// FirstContactWaiter: lets the creation of a client wait for the first
// connection.
//
// The loop reports each attempt to reach the cluster, and the creating thread
// waits for the first success or refusal of access. After the timeout, Wait
// returns the last error, or BROKER_NOT_AVAILABLE if there was no attempt.
// Thread-safe.
#ifndef BARNABAS_CLIENT_FIRST_CONTACT_WAITER_H_
#define BARNABAS_CLIENT_FIRST_CONTACT_WAITER_H_

#include <optional>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "storage/env/clock.h"
#include "storage/env/event_loop.h"

namespace barnabas::client {

class FirstContactWaiter {
 public:
  void Notify(const absl::Status& status);
  absl::Status Wait(absl::Duration timeout, const env::Clock& clock);

 private:
  absl::Mutex mutex_;
  absl::CondVar signal_;
  std::optional<absl::Status> status_ ABSL_GUARDED_BY(mutex_);
};

// Runs `task` on the loop and waits until it has finished. On the loop itself,
// it runs the task at once.
void RunOnLoop(env::EventLoop* loop, env::Task task);

}  // namespace barnabas::client

#endif  // BARNABAS_CLIENT_FIRST_CONTACT_WAITER_H_
