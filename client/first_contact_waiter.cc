#include "client/first_contact_waiter.h"

#include <utility>

#include "client/client_options.h"
#include "proto/types/error.h"

namespace barnabas::client {

void FirstContactWaiter::Notify(const absl::Status& status) {
  absl::MutexLock lock(&mutex_);
  status_ = status;
  signal_.SignalAll();
}

absl::Status FirstContactWaiter::Wait(absl::Duration timeout,
                                      const env::Clock& clock) {
  const absl::Duration until = clock.Monotonic() + timeout;
  absl::MutexLock lock(&mutex_);
  while (!status_.has_value() ||
         !(status_->ok() || IsAccessRefusal(*status_))) {
    const absl::Duration left = until - clock.Monotonic();
    if (left <= absl::ZeroDuration()) break;
    signal_.WaitWithTimeout(&mutex_, left);
  }
  if (status_.has_value()) return *status_;
  return MakeError(ErrorCode::kBrokerNotAvailable, "no broker responded",
                   "check whether the cluster is running: barnabas dev status");
}

void RunOnLoop(env::EventLoop* loop, env::Task task) {
  if (loop->IsOnLoop()) return task();
  absl::Mutex mutex;
  bool done = false;
  loop->PostAlways([&] {
    task();
    absl::MutexLock lock(&mutex);
    done = true;
  });
  absl::MutexLock lock(&mutex);
  mutex.Await(absl::Condition(&done));
}

}  // namespace barnabas::client
