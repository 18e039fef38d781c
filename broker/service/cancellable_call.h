// CancellableCall: a handle to cancel a call while it exists.
//
// gRPC destroys the context of a call after OnDone, so a timer must not use it
// after that. Cancelling a finished call does nothing. Thread-safe.
#ifndef BARNABAS_BROKER_SERVICE_CANCELLABLE_CALL_H_
#define BARNABAS_BROKER_SERVICE_CANCELLABLE_CALL_H_

#include <grpcpp/server_context.h>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "client/rpc/status_bridge.h"

namespace barnabas::broker {

class CancellableCall {
 public:
  explicit CancellableCall(grpc::CallbackServerContext* call) : call_(call) {}

  // Ends the call immediately. Queued messages are lost.
  void Cancel() {
    absl::MutexLock lock(&mutex_);
    if (call_ != nullptr) call_->TryCancel();
  }
  // Call it once, before the call is finished with `status`.
  void AddTrailers(const grpc::Status& status) {
    absl::MutexLock lock(&mutex_);
    if (call_ == nullptr) return;
    for (const auto& [name, value] : rpc::PlainTrailersOf(status))
      call_->AddTrailingMetadata(name, value);
  }
  // Call it from OnDone.
  void OnCallDone() {
    absl::MutexLock lock(&mutex_);
    call_ = nullptr;
  }

 private:
  // No other lock is taken while this one is held.
  absl::Mutex mutex_;
  grpc::CallbackServerContext* call_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_SERVICE_CANCELLABLE_CALL_H_
