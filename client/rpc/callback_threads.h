// CallbackThreads: keeps one of gRPC's two callback threads in reserve.
//
// gRPC 1.51 reads all sockets and runs all callbacks of a process on threads
// whose number has no setting. At each event, they wake each other to hand over
// the polling, so one thread is faster than two until it needs a whole core.
//
// This class keeps one thread waiting in a callback, and sends a probe to the
// other one every 100 ms. If that one is busy or blocked, it releases the
// reserve for kReleaseTime. The probes also keep the working thread awake: gRPC
// makes it sleep for 100 ms after a second without events.
#ifndef BARNABAS_CLIENT_RPC_CALLBACK_THREADS_H_
#define BARNABAS_CLIENT_RPC_CALLBACK_THREADS_H_

#include <functional>
#include <memory>
#include <optional>

#include "absl/synchronization/mutex.h"
#include "absl/synchronization/notification.h"
#include "absl/time/time.h"
#include "storage/env/event_loop.h"

namespace barnabas::rpc {

// Starts gRPC's callback threads, once. ChannelPool calls it.
void StartCallbackThreads();

// Makes StartCallbackThreads keep a reserve on machines with up to five cores,
// where gRPC has two threads. This affects all uses of gRPC in the process, so
// only `main` calls it, before it creates a client.
void ReserveCallbackThread();

// Runs `work` on a callback thread.
void RunOnCallbackThread(std::function<void()> work);

class CallbackThreads {
 public:
  static constexpr absl::Duration kReleaseTime = absl::Seconds(5);

  struct Deps {
    env::EventLoop* loop = nullptr;
    // Runs a function on a callback thread.
    std::function<void(std::function<void()>)> run;
    // Returns the processor time of the calling thread.
    std::function<absl::Duration()> thread_time;
  };

  // The object must outlive the tasks that it gives to `loop` and `run`.
  explicit CallbackThreads(Deps deps);

  // Whether a thread is in reserve. Call on the loop.
  bool reserving() const { return release_ != nullptr; }

 private:
  void Tick();

  const Deps deps_;

  // Accessed on the loop.
  std::shared_ptr<absl::Notification> release_;
  absl::Duration released_until_ = -absl::InfiniteDuration();
  std::optional<absl::Duration> answer_before_;

  absl::Mutex mutex_;
  // The processor time of the thread that ran the last probe. Absent while a
  // probe waits.
  std::optional<absl::Duration> answer_ ABSL_GUARDED_BY(mutex_) =
      absl::ZeroDuration();
};

}  // namespace barnabas::rpc

#endif  // BARNABAS_CLIENT_RPC_CALLBACK_THREADS_H_
