#include "client/rpc/callback_threads.h"

#include <grpc/support/cpu.h>
#include <grpcpp/client_context.h>
#include <grpcpp/create_channel.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/support/byte_buffer.h>
#include <grpcpp/support/sync_stream.h>

#include <atomic>
#include <utility>

#include "storage/env/system_clock.h"
#include "storage/env/thread_event_loop.h"

namespace barnabas::rpc {
namespace {

constexpr absl::Duration kProbeGap = absl::Milliseconds(100);
// A thread that uses this share of a core is busy.
constexpr double kBusyShare = 0.9;
// gRPC starts one thread for two cores, and at least two.
constexpr unsigned kCoresOfTwoThreads = 5;

std::atomic<bool>& ReserveWanted() {
  static std::atomic<bool> wanted = false;
  return wanted;
}

}  // namespace

CallbackThreads::CallbackThreads(Deps deps) : deps_(std::move(deps)) {
  deps_.loop->PostAlways([this] { Tick(); });
}

void CallbackThreads::Tick() {
  std::optional<absl::Duration> answer;
  {
    absl::MutexLock lock(&mutex_);
    answer.swap(answer_);
  }
  const absl::Duration now = deps_.loop->clock().Monotonic();
  const std::optional<absl::Duration> before =
      std::exchange(answer_before_, reserving() ? answer : std::nullopt);
  if (!answer.has_value() || (reserving() && before.has_value() &&
                              *answer - *before > kBusyShare * kProbeGap)) {
    released_until_ = now + kReleaseTime;
    if (reserving()) std::exchange(release_, nullptr)->Notify();
  } else if (!reserving() && now >= released_until_) {
    release_ = std::make_shared<absl::Notification>();
    deps_.run([release = release_] { release->WaitForNotification(); });
  }
  if (answer.has_value()) {
    deps_.run([this] {
      absl::MutexLock lock(&mutex_);
      answer_ = deps_.thread_time();
    });
  }
  deps_.loop->After(kProbeGap, [this] { Tick(); });
}

void RunOnCallbackThread(std::function<void()> work) {
  using Stub = grpc::TemplatedGenericStub<grpc::ByteBuffer, grpc::ByteBuffer>;
  struct Call {
    grpc::ClientContext context;
    grpc::ByteBuffer request;
    grpc::ByteBuffer response;
  };
  // A channel without credentials fails each call at once and never connects.
  static auto* const stub = new Stub(grpc::CreateChannel("nowhere", nullptr));
  auto* call = new Call;
  const grpc::Slice nothing;
  call->request = grpc::ByteBuffer(&nothing, 1);
  stub->UnaryCall(&call->context, "/nothing/Nothing", grpc::StubOptions(),
                  &call->request, &call->response,
                  [call, work = std::move(work)](const grpc::Status&) {
                    delete call;
                    work();
                  });
}

void ReserveCallbackThread() {
  ReserveWanted() = gpr_cpu_num_cores() <= kCoresOfTwoThreads;
}

void StartCallbackThreads() {
  [[maybe_unused]] static const CallbackThreads* const threads =
      []() -> CallbackThreads* {
    // gRPC stops the threads with the last channel that has used them. If a
    // callback destroys this channel, its thread waits for itself and then
    // continues with freed memory. The channel of this call exists until the
    // process ends.
    RunOnCallbackThread([] {});
    if (!ReserveWanted()) return nullptr;
    return new CallbackThreads(
        {new env::ThreadEventLoop({new env::SystemClock, "grpc probes"}),
         RunOnCallbackThread, env::ThreadTime});
  }();
}

}  // namespace barnabas::rpc
