#include "client/queue/queue_worker.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "absl/synchronization/notification.h"
#include "barnabas/v1/queues.grpc.pb.h"
#include "client/channels.h"
#include "client/cluster_view.h"
#include "client/first_contact_waiter.h"
#include "client/rpc/transfer_timeout.h"
#include "client/rpc/unary_call.h"
#include "glog/logging.h"
#include "proto/types/backoff.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "storage/env/random.h"
#include "storage/env/system_clock.h"
#include "storage/env/thread_event_loop.h"

namespace barnabas::client {
namespace {

// A silent broker is left after a quarter of the lease, within these limits.
// The time doubles while calls time out, because all brokers may be slow.
constexpr absl::Duration kWorkerSilenceMin = absl::Milliseconds(400);
constexpr absl::Duration kWorkerSilenceMax = absl::Seconds(3);
// The lease that the worker assumes if only the queue sets one.
constexpr absl::Duration kWorkerLeaseAssumed = absl::Minutes(5);
// The limit of concurrent calls, for extensions and for settlements each.
constexpr int kSettleCallsMax = 2;

absl::Status CheckWorkerOptions(const QueueWorkerOptions& options) {
  const auto wrong = [](const char* message) {
    return MakeError(ErrorCode::kInvalidRequest, message,
                     "correct the QueueWorkerOptions");
  };
  if (options.queue.empty() || !IsUtf8(options.queue))
    return wrong("queue must be a name in UTF-8");
  if (options.worker_name.size() > kQueueTextBytesMax ||
      !IsUtf8(options.worker_name))
    return wrong("worker_name must be at most 256 bytes of UTF-8");
  if (options.handlers < 1 ||
      options.handlers > QueueWorkerOptions::kHandlersMax)
    return wrong("handlers must lie between 1 and 1,024");
  if (options.prefetch < 0 || options.prefetch > kQueueRecordsPerCallMax)
    return wrong("prefetch must lie between 0 and 10,000");
  const absl::Duration lease = options.lease.value_or(kQueueLeaseMin);
  if (lease < kQueueLeaseMin || lease > kQueueTimeMax)
    return wrong("lease must lie between 1 s and 12 hours");
  if (options.receive_wait < absl::Milliseconds(1) ||
      options.receive_wait > absl::Minutes(1))
    return wrong("receive_wait must lie between 1 ms and 60 s");
  if (options.client.request_timeout <= absl::ZeroDuration())
    return wrong("request_timeout must be above zero");
  return absl::OkStatus();
}

QueueWorkerOptions WithWorkerDefaults(QueueWorkerOptions options) {
  if (options.worker_name.empty())
    options.worker_name = options.client.client_name;
  if (options.on_error == nullptr) {
    options.on_error = [queue = options.queue](const absl::Status& status) {
      LOG_EVERY_T(WARNING, 10)
          << "A worker of queue " << queue
          << " retries after an error: " << status.message();
    };
  }
  if (options.on_lease_lost == nullptr) {
    options.on_lease_lost = [queue = options.queue](
                                const QueueJob& job,
                                const absl::Status& status) {
      LOG_EVERY_T(WARNING, 10)
          << "A worker of queue " << queue << " lost the lease of offset "
          << job.record().offset() << " in " << job.topic() << "["
          << job.partition() << "]: " << status.message();
    };
  }
  return options;
}

class ThreadedQueueWorker final : public QueueWorker {
 public:
  ThreadedQueueWorker(QueueWorkerOptions options, Function handler,
                      std::shared_ptr<rpc::ChannelPool> channels)
      : options_(std::move(options)),
        handler_(std::move(handler)),
        backoff_{options_.client.backoff_first, options_.client.backoff_max},
        channels_(std::move(channels)),
        loop_(std::make_shared<env::ThreadEventLoop>(
            env::ThreadEventLoop::Options{.clock = &clock_,
                                          .name = "queue-worker"})),
        table_({.handlers = static_cast<size_t>(options_.handlers),
                .prefetch = static_cast<size_t>(options_.prefetch),
                .isolate_last_delivery = options_.isolate_last_delivery,
                .retry_time = options_.client.request_timeout,
                .backoff = backoff_,
                .seed = seed_}) {}
  // The owner gets the error only by calling Stop.
  ~ThreadedQueueWorker() override { Stop().IgnoreError(); }

  absl::Status Start();

  void RequestStop() override;
  bool WaitFor(absl::Duration timeout) override {
    return stop_requested_.WaitForNotificationWithTimeout(timeout);
  }
  absl::Status Stop() override;
  Facts facts() const override {
    const absl::MutexLock lock(&mutex_);
    return {table_.counts(), receives_, table_.empty(), table_.Isolates()};
  }

 private:
  void RunHandlers();
  // Returns null if the worker stops.
  LeaseTable::LeasePointer AwaitJob() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  bool stopping() const { return stop_requested_.HasBeenNotified(); }
  // The time of the next call that may begin.
  absl::Duration NextCallTime() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Call it after each change of the guarded state.
  void Schedule() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  // These run on the loop.
  void StartCalls();
  void Receive(int32_t records);
  void OnReceived(absl::StatusOr<v1::ReceiveResponse> answer,
                  absl::Duration began);
  void Settle(LeaseTable::Call call, bool extensions);
  void OnSettled(const LeaseTable::Call& call, bool extensions,
                 const absl::StatusOr<v1::SettleResponse>& answer);
  // Calls the present broker, and changes to another one if that fails.
  // `timeout` extends `silence` for this kind of call.
  template <typename Response, typename Request, typename Method, typename Done>
  void Call(Request request, Method method, absl::Duration wait,
            absl::Duration silence, rpc::TransferTimeout* timeout, Done done);
  void LeaveBroker(const std::string& endpoint);

  // Constants.
  const QueueWorkerOptions options_;
  const Function handler_;
  const BackoffRange backoff_;
  const uint64_t seed_ = env::RandomSeed();
  const env::SystemClock clock_;
  const std::shared_ptr<rpc::ChannelPool> channels_;
  const std::shared_ptr<env::ThreadEventLoop> loop_;

  // Used by Start and Stop.
  FirstContactWaiter contact_;
  std::vector<std::thread> threads_;
  // Held during Stop, and taken before mutex_.
  absl::Mutex stop_mutex_;
  bool stopped_ ABSL_GUARDED_BY(stop_mutex_) = false;

  // Used only on the loop.
  std::unique_ptr<ClusterView> view_;
  std::string endpoint_;
  int brokers_left_ = 0;
  int receive_failures_ = 0;
  // The records of a Receive that has timed out return after their lease, so
  // quick calls until then do not show that the link is fast.
  rpc::TransferTimeout receive_timeout_{
      rpc::TransferTimeout::kRecovery +
      options_.lease.value_or(kWorkerLeaseAssumed)};
  rpc::TransferTimeout settle_timeout_{absl::ZeroDuration()};

  // Shared by the loop and the handlers. The loop's own lock is taken later.
  mutable absl::Mutex mutex_;
  absl::CondVar job_ready_;
  // Notified with mutex_ held.
  absl::Notification stop_requested_;
  absl::Notification drained_;
  LeaseTable table_ ABSL_GUARDED_BY(mutex_);
  // The earliest time of the next Receive. Infinite while one is under way.
  absl::Duration receive_at_ ABSL_GUARDED_BY(mutex_) =
      -absl::InfiniteDuration();
  int extension_calls_ ABSL_GUARDED_BY(mutex_) = 0;
  int settlement_calls_ ABSL_GUARDED_BY(mutex_) = 0;
  // When StartCalls runs next, and the timer for that.
  absl::Duration scheduled_at_ ABSL_GUARDED_BY(mutex_) =
      absl::InfiniteDuration();
  env::TimerId timer_ ABSL_GUARDED_BY(mutex_) = 0;
  int64_t receives_ ABSL_GUARDED_BY(mutex_) = 0;
  absl::Status failure_ ABSL_GUARDED_BY(mutex_);
};

absl::Status ThreadedQueueWorker::Start() {
  RunOnLoop(loop_.get(), [this] {
    view_ = std::make_unique<ClusterView>(ClusterView::Deps{
        .options = options_.client,
        .channels = channels_,
        .loop = loop_,
        .seed = seed_,
        .on_round = [this] { contact_.Notify(view_->last_status()); },
        .is_silent = nullptr});
    view_->Refresh();
  });
  RETURN_IF_ERROR(contact_.Wait(options_.client.request_timeout, clock_));
  for (int32_t i = 0; i < options_.handlers; ++i)
    threads_.emplace_back([this] { RunHandlers(); });
  return absl::OkStatus();
}

void ThreadedQueueWorker::RequestStop() {
  const absl::MutexLock lock(&mutex_);
  if (stopping()) return;
  stop_requested_.Notify();
  table_.ReturnWaiting(clock_.Monotonic());
  job_ready_.SignalAll();
  Schedule();
}

absl::Status ThreadedQueueWorker::Stop() {
  const absl::MutexLock stop_lock(&stop_mutex_);
  if (!std::exchange(stopped_, true)) {
    RequestStop();
    for (std::thread& thread : threads_) thread.join();
    {
      const absl::MutexLock lock(&mutex_);
      table_.GiveUpAt(clock_.Monotonic() + options_.client.request_timeout);
    }
    drained_.WaitForNotification();
    RunOnLoop(loop_.get(), [this] { view_.reset(); });
    loop_->Stop();
  }
  const absl::MutexLock lock(&mutex_);
  return failure_;
}

LeaseTable::LeasePointer ThreadedQueueWorker::AwaitJob() {
  while (!stopping()) {
    LeaseTable::LeasePointer lease = table_.TryBegin();
    Schedule();
    if (lease != nullptr) return lease;
    job_ready_.Wait(&mutex_);
  }
  Schedule();
  return nullptr;
}

void ThreadedQueueWorker::RunHandlers() {
  mutex_.Lock();
  while (const LeaseTable::LeasePointer lease = AwaitJob()) {
    mutex_.Unlock();
    Settlement settlement = handler_(lease->job);
    mutex_.Lock();
    table_.Finish(lease, std::move(settlement), clock_.Monotonic());
  }
  mutex_.Unlock();
}

absl::Duration ThreadedQueueWorker::NextCallTime() const {
  absl::Duration time = absl::InfiniteDuration();
  if (!stopping() && table_.RecordsWanted() > 0) time = receive_at_;
  if (extension_calls_ < kSettleCallsMax)
    time = std::min(time, table_.extensions_due());
  if (settlement_calls_ < kSettleCallsMax)
    time = std::min(time, table_.settlements_due());
  return time;
}

void ThreadedQueueWorker::Schedule() {
  // The handler that begins the record wakes the next one.
  if (table_.CanBegin()) job_ready_.Signal();
  if (stopping() && table_.empty() && receive_at_ != absl::InfiniteDuration()) {
    if (!drained_.HasBeenNotified()) drained_.Notify();
    return;
  }
  const absl::Duration time = NextCallTime();
  if (time >= scheduled_at_) return;
  if (timer_ != 0) loop_->Cancel(std::exchange(timer_, 0));
  const absl::Duration now = clock_.Monotonic();
  if (time <= now) {
    scheduled_at_ = -absl::InfiniteDuration();
    loop_->PostAlways([this] { StartCalls(); });
  } else {
    scheduled_at_ = time;
    timer_ = loop_->After(time - now, [this] { StartCalls(); });
  }
}

void ThreadedQueueWorker::StartCalls() {
  LeaseTable::Call extensions;
  LeaseTable::Call settlements;
  int32_t wanted = 0;
  {
    const absl::MutexLock lock(&mutex_);
    const absl::Duration now = clock_.Monotonic();
    if (extension_calls_ < kSettleCallsMax)
      extensions = table_.TakeExtensions(now);
    if (settlement_calls_ < kSettleCallsMax)
      settlements = table_.TakeSettlements(now);
    if (!stopping() && receive_at_ <= now) wanted = table_.RecordsWanted();
    if (!extensions.leases.empty()) ++extension_calls_;
    if (!settlements.leases.empty()) ++settlement_calls_;
    if (wanted > 0) receive_at_ = absl::InfiniteDuration();
    scheduled_at_ = absl::InfiniteDuration();
    Schedule();
  }
  if (!extensions.leases.empty()) Settle(std::move(extensions), true);
  if (!settlements.leases.empty()) Settle(std::move(settlements), false);
  if (wanted > 0) Receive(wanted);
}

template <typename Response, typename Request, typename Method, typename Done>
void ThreadedQueueWorker::Call(Request request, Method method,
                               absl::Duration wait, absl::Duration silence,
                               rpc::TransferTimeout* timeout, Done done) {
  if (endpoint_.empty()) endpoint_ = view_->AnyEndpoint();
  request.set_queue(options_.queue);
  const absl::Duration limit = options_.client.request_timeout;
  auto stub = std::make_shared<v1::Queues::Stub>(channels_->Get(endpoint_));
  auto finish = [this, endpoint = endpoint_, timeout,
                 quick_until = clock_.Monotonic() + wait + silence,
                 done = std::move(done)](absl::StatusOr<Response> answer) {
    const absl::Duration now = clock_.Monotonic();
    if (answer.ok()) timeout->OnTransferred(now <= quick_until, now);
    if (absl::IsDeadlineExceeded(answer.status())) timeout->OnExpired();
    if (IsTemporaryQueueError(answer.status())) {
      options_.on_error(WithContext(
          answer.status(), absl::StrCat("a call to ", endpoint, " failed")));
      LeaveBroker(endpoint);
    }
    done(std::move(answer));
  };
  rpc::CallUnary<Response>(
      {wait + std::min(timeout->Extend(silence), limit),
       /*wait_for_ready=*/false, channels_->HeaderFor(endpoint_)},
      std::move(request),
      [&](auto... arguments) { method(stub->async(), arguments...); },
      // The stub moves to the loop, so that no callback destroys a channel.
      [loop = loop_, stub,
       finish = std::move(finish)](absl::StatusOr<Response> answer) mutable {
        loop->PostAlways([stub = std::move(stub), finish = std::move(finish),
                          answer = std::move(answer)]() mutable {
          finish(std::move(answer));
        });
      });
}

void ThreadedQueueWorker::LeaveBroker(const std::string& endpoint) {
  if (endpoint != endpoint_) return;
  endpoint_ = view_->AnyEndpoint(++brokers_left_);
  // The view may have changed its order meanwhile.
  if (endpoint_ == endpoint) endpoint_ = view_->AnyEndpoint(++brokers_left_);
  view_->Refresh();
}

void ThreadedQueueWorker::Receive(int32_t records) {
  v1::ReceiveRequest request;
  request.set_records_max(records);
  request.set_packed(true);
  request.set_wait_ms(
      static_cast<int32_t>(absl::ToInt64Milliseconds(options_.receive_wait)));
  request.set_lease_ms(static_cast<int32_t>(absl::ToInt64Milliseconds(
      options_.lease.value_or(absl::ZeroDuration()))));
  request.set_worker_name(options_.worker_name);
  Call<v1::ReceiveResponse>(
      std::move(request),
      [](auto* stub, auto... arguments) { stub->Receive(arguments...); },
      options_.receive_wait, kWorkerSilenceMax, &receive_timeout_,
      [this,
       began = clock_.Monotonic()](absl::StatusOr<v1::ReceiveResponse> answer) {
        OnReceived(std::move(answer), began);
      });
}

void ThreadedQueueWorker::OnReceived(absl::StatusOr<v1::ReceiveResponse> answer,
                                     absl::Duration began) {
  absl::Status failure = answer.status();
  v1::ReceiveResponse response;
  if (answer.ok()) response = *std::move(answer);
  for (const v1::QueuePartitionError& one : response.errors()) {
    options_.on_error(
        WithContext(FromProto(one.error()),
                    absl::StrCat(one.topic(), "[", one.partition(), "]")));
  }
  v1::RecordBatch records;
  if (!records.ParseFromString(response.packed().records()) ||
      records.records_size() != response.packed().delivery_counts_size()) {
    records.Clear();
    failure =
        MakeError(ErrorCode::kProtocolError,
                  "the broker has sent malformed deliveries", "report this");
  }
  const bool fatal = !failure.ok() && !IsTemporaryQueueError(failure);
  if (fatal) RequestStop();
  const absl::MutexLock lock(&mutex_);
  if (fatal) failure_.Update(failure);
  const absl::Duration now = clock_.Monotonic();
  receive_at_ = now;
  if (!records.records().empty()) {
    table_.OnReceived(std::move(*response.mutable_packed()), std::move(records),
                      now);
    ++receives_;
    receive_failures_ = 0;
  } else if (failure.ok() && now - began >= options_.receive_wait / 2) {
    receive_failures_ = 0;
  } else {
    // A broker that cannot wait must not be called in a tight loop.
    receive_at_ +=
        std::max(BackoffDelay(backoff_, receive_failures_++, seed_),
                 absl::Milliseconds(RetryAfterOf(failure).value_or(0)));
  }
  if (stopping()) table_.ReturnWaiting(now);
  Schedule();
}

void ThreadedQueueWorker::Settle(LeaseTable::Call call, bool extensions) {
  const absl::Duration silence =
      std::clamp(call.shortest_lease / 4, kWorkerSilenceMin, kWorkerSilenceMax);
  v1::SettleRequest request = call.request;
  Call<v1::SettleResponse>(
      std::move(request),
      [](auto* stub, auto... arguments) { stub->Settle(arguments...); },
      absl::ZeroDuration(), silence, &settle_timeout_,
      [this, call = std::move(call),
       extensions](const absl::StatusOr<v1::SettleResponse>& answer) {
        OnSettled(call, extensions, answer);
      });
}

void ThreadedQueueWorker::OnSettled(
    const LeaseTable::Call& call, bool extensions,
    const absl::StatusOr<v1::SettleResponse>& answer) {
  std::vector<LeaseTable::Loss> losses;
  {
    const absl::MutexLock lock(&mutex_);
    --(extensions ? extension_calls_ : settlement_calls_);
    losses = table_.OnAnswer(call, answer, clock_.Monotonic());
    for (const LeaseTable::Loss& loss : losses) {
      if (stopping() && CodeOf(loss.status) != ErrorCode::kLeaseLost)
        failure_.Update(loss.status);
    }
    Schedule();
  }
  // Stop waits for this task, because it runs one more on the loop.
  for (const LeaseTable::Loss& loss : losses)
    options_.on_lease_lost(loss.lease->job, loss.status);
}

}  // namespace

absl::StatusOr<std::unique_ptr<QueueWorker>> QueueWorker::Create(
    const QueueWorkerOptions& options, Function handler) {
  QueueWorkerOptions complete = WithWorkerDefaults(options);
  RETURN_IF_ERROR(CheckWorkerOptions(complete));
  if (handler == nullptr) {
    return MakeError(ErrorCode::kInvalidRequest, "the handler is empty",
                     "pass a function to QueueWorker::Create");
  }
  ASSIGN_OR_RETURN(auto channels, OpenChannels(options.client));
  auto worker = std::make_unique<ThreadedQueueWorker>(
      std::move(complete), std::move(handler), std::move(channels));
  RETURN_IF_ERROR(worker->Start());
  return worker;
}

}  // namespace barnabas::client
