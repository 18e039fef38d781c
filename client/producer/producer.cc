#include "client/producer/producer.h"

#include <algorithm>
#include <atomic>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "client/channels.h"
#include "client/first_contact_waiter.h"
#include "client/producer/flush_tracker.h"
#include "client/producer/memory_budget.h"
#include "client/producer/sender.h"
#include "client/producer/topic_table.h"
#include "client/producer/transaction_session.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"
#include "storage/env/random.h"
#include "storage/env/system_clock.h"
#include "storage/env/thread_event_loop.h"
#include "storage/record/batch_check.h"

namespace barnabas::client {
namespace {

// The limit without idempotence, where only the broker's credit matters.
constexpr size_t kInFlightUnnumbered = 64;

// Partition queues get memory in portions of this size, so that most records
// need no access to the shared budget. With a small buffer the portions are
// smaller, so that they do not use all of it.
constexpr int64_t kGrantBytes = 4 * kKiB;
constexpr int64_t kGrantsOfBuffer = 16 * 1024;

// SendMany encodes at most so much while it holds the lock of a partition.
constexpr int64_t kRunBytesMax = 32 * kKiB;
// The longest wait of Send for a sender that is behind.
constexpr absl::Duration kCatchUpMax = absl::Milliseconds(20);

absl::Status CheckCallbacks(size_t records, size_t callbacks) {
  if (callbacks == 0 || callbacks == records) return absl::OkStatus();
  return MakeError(ErrorCode::kInvalidRequest,
                   absl::StrCat("SendMany got ", records, " records and ",
                                callbacks, " callbacks"),
                   "pass one callback for each record, or none");
}

absl::Status Closed() {
  return MakeError(ErrorCode::kInvalidRequest, "the producer is closed",
                   "make another one");
}

absl::Status NotTransactional() {
  return MakeError(ErrorCode::kInvalidRequest,
                   "the producer has no transactional id",
                   "set ProducerOptions::transactional_id");
}

absl::Status Overloaded(int64_t limit) {
  return MakeError(ErrorCode::kOverloaded,
                   absl::StrCat("buffer_memory of ", limit, " bytes is full"),
                   "send slower, or give the producer more buffer_memory");
}

absl::Status TooLarge(int64_t bytes, int64_t limit) {
  return WithSize(
      MakeError(ErrorCode::kBatchTooLarge,
                absl::StrCat("the record takes ", bytes,
                             " bytes, max_request_bytes is ", limit),
                "raise max_request_bytes, or send less in one record"),
      {bytes, limit});
}

class StreamProducer final : public Producer {
 public:
  explicit StreamProducer(const ProducerOptions& options)
      : options_(options),
        memory_(options.buffer_memory),
        loop_(std::make_shared<env::ThreadEventLoop>(
            env::ThreadEventLoop::Options{.clock = &clock_,
                                          .name = "producer"})),
        topics_(TopicOptions()) {}

  ~StreamProducer() override { Close(options_.delivery_timeout).IgnoreError(); }

  absl::Status Start(std::shared_ptr<rpc::ChannelPool> channels);

  absl::Status Send(const ProducerRecord& record,
                    DeliveryCallback callback) override {
    if (options_.interceptors.empty())
      return Accept(record, std::move(callback));
    return Intercept(record, std::move(callback));
  }
  absl::Status Send(const ProducerRecord& record) override {
    return Send(record, nullptr);
  }
  SendOutcome SendMany(absl::Span<const ProducerRecord> records,
                       absl::Span<DeliveryCallback> callbacks) override;
  absl::Status SendBatch(std::string_view topic, int32_t partition,
                         std::string batch, DeliveryCallback callback) override;
  absl::Status Flush(absl::Duration timeout) override;
  absl::Status AddOffsets(const v1::AddOffsetsRequest& offsets) override;
  absl::Status Commit(bool await_visible) override;
  absl::Status Abort() override;
  absl::Status Close(absl::Duration timeout) override;
  Facts facts() const override;

 private:
  // Waits for all results, and runs `end`, which ends the transaction.
  absl::Status EndTransaction(absl::FunctionRef<absl::Status()> end);
  // Gives the sender the identity for the next transaction.
  void BeginTransaction();
  TopicTable::Options TopicOptions();
  absl::Status Accept(const ProducerRecord& record,
                      DeliveryCallback&& callback) {
    return Accept(
        {{&record, 1}, &callback, clock_.WallMs(), MemoryFor(record)});
  }
  // Accepts all records, for the partition of the first one, or none.
  absl::Status Accept(const RecordRun& run);
  // Returns the first record with those after it that go to its partition.
  RecordRun FirstRun(absl::Span<const ProducerRecord> records) const;
  // Accepts the record that the interceptors make of `record`.
  absl::Status Intercept(ProducerRecord record, DeliveryCallback callback);
  void NotifyInterceptors(std::string_view topic,
                          const absl::StatusOr<Delivery>& result) const;
  bool Idempotent() const {
    return options_.idempotence && options_.acks != Acks::kNone;
  }
  // A callback must not block, because it runs on the loop that would end the
  // wait.
  absl::Duration BlockAtMost() const {
    return loop_->IsOnLoop() ? absl::ZeroDuration() : options_.max_block;
  }
  absl::StatusOr<TopicTable::Topic*> Find(std::string_view topic);
  absl::Status TakeMemory(int64_t bytes);
  // Takes at least `bytes`, and more if available. Returns the amount.
  absl::StatusOr<int64_t> TakeGrant(int64_t bytes);
  // Handles the result of appending to the queue. `bytes` were taken for it
  // just before.
  absl::Status Settle(ProducerPartition* partition, int64_t bytes,
                      PartitionQueue::Appended appended);

  const ProducerOptions options_;
  const env::SystemClock clock_;
  FlushTracker ledger_;
  MemoryBudget memory_;
  SenderCounts counts_;
  FirstContactWaiter contact_;
  const std::shared_ptr<env::ThreadEventLoop> loop_;
  TopicTable topics_;
  // Accessed on the loop only.
  std::unique_ptr<Sender> sender_;

  // Null without a transactional id.
  std::unique_ptr<TransactionSession> transaction_;
  // The counts when the transaction began.
  Facts before_transaction_;
  std::atomic<bool> closed_ = false;
  absl::Mutex close_mutex_;
  bool ended_ ABSL_GUARDED_BY(close_mutex_) = false;
};

TopicTable::Options StreamProducer::TopicOptions() {
  TopicTable::Options options;
  options.queue.accumulator = {options_.batch_size, options_.compression,
                               options_.compression_level};
  options.queue.clock = &clock_;
  options.queue.ledger = &ledger_;
  options.in_flight_max = Idempotent()
                              ? static_cast<size_t>(kBatchesPerProducer)
                              : kInFlightUnnumbered;
  options.seed = env::RandomSeed();
  options.key_hash = options_.key_hash;
  options.ask = [this](const std::string& topic) {
    loop_->PostAlways([this, topic] { sender_->WatchTopic(topic); });
  };
  return options;
}

absl::Status StreamProducer::Start(std::shared_ptr<rpc::ChannelPool> channels) {
  Sender::Deps deps;
  deps.options = options_;
  deps.channels = std::move(channels);
  deps.loop = loop_;
  deps.seed = env::RandomSeed();
  deps.topics = &topics_;
  deps.memory = &memory_;
  deps.ledger = &ledger_;
  deps.counts = &counts_;
  deps.on_contact = [this](const absl::Status& status) {
    contact_.Notify(status);
  };
  RunOnLoop(loop_.get(), [&] {
    sender_ = std::make_unique<Sender>(std::move(deps));
    sender_->Start();
  });
  if (!options_.transactional_id.empty()) {
    transaction_ = std::make_unique<TransactionSession>(options_);
    RETURN_IF_ERROR(transaction_->Init());
    BeginTransaction();
  }
  return contact_.Wait(
      std::min(options_.max_block, options_.client.request_timeout), clock_);
}

absl::StatusOr<TopicTable::Topic*> StreamProducer::Find(
    std::string_view topic) {
  TopicTable::Topic* const known = topics_.Find(topic);
  if (known != nullptr) return known;
  return topics_.Get(topic, BlockAtMost());
}

absl::StatusOr<int64_t> StreamProducer::TakeGrant(int64_t bytes) {
  const int64_t grant = std::max(
      bytes, std::min(kGrantBytes, options_.buffer_memory / kGrantsOfBuffer));
  if (memory_.Take(grant, absl::ZeroDuration())) return grant;
  RETURN_IF_ERROR(TakeMemory(bytes));
  return bytes;
}

absl::Status StreamProducer::TakeMemory(int64_t bytes) {
  if (memory_.Take(bytes, BlockAtMost())) return absl::OkStatus();
  return closed_.load() ? Closed() : Overloaded(options_.buffer_memory);
}

absl::Status StreamProducer::Settle(ProducerPartition* partition, int64_t bytes,
                                    PartitionQueue::Appended appended) {
  switch (appended) {
    case PartitionQueue::Appended::kTaken:
      return absl::OkStatus();
    case PartitionQueue::Appended::kTakenNotify:
      // Runs directly on this thread if the loop is idle, so that the record is
      // sent without waking another thread.
      loop_->RunOrPost([this, partition] { sender_->OnQueued(partition); });
      return absl::OkStatus();
    case PartitionQueue::Appended::kTakenBehind:
      partition->queue.AwaitSender(std::min(kCatchUpMax, BlockAtMost()));
      return absl::OkStatus();
    case PartitionQueue::Appended::kShut:
    case PartitionQueue::Appended::kNoMemory:
      break;
  }
  memory_.GiveBack(bytes);
  return Closed();
}

absl::Status StreamProducer::Intercept(ProducerRecord record,
                                       DeliveryCallback callback) {
  std::list<std::string> storage;
  absl::Status status;
  for (const ProducerInterceptor& interceptor : options_.interceptors) {
    if (status.ok() && interceptor.on_send != nullptr) {
      status = interceptor.on_send(&record, &storage);
    }
  }
  if (status.ok()) {
    status =
        Accept(record, [this, topic = std::string(record.topic),
                        callback = std::move(callback)](
                           const absl::StatusOr<Delivery>& result) mutable {
          NotifyInterceptors(topic, result);
          if (callback != nullptr) callback(result);
        });
  }
  if (!status.ok()) NotifyInterceptors(record.topic, status);
  return status;
}

void StreamProducer::NotifyInterceptors(
    std::string_view topic, const absl::StatusOr<Delivery>& result) const {
  for (const ProducerInterceptor& interceptor : options_.interceptors) {
    if (interceptor.on_acknowledgement != nullptr) {
      interceptor.on_acknowledgement(topic, result);
    }
  }
}

RecordRun StreamProducer::FirstRun(
    absl::Span<const ProducerRecord> records) const {
  const ProducerRecord& first = records.front();
  const auto joins = [&](const ProducerRecord& record) {
    return record.partition == first.partition &&
           (first.partition.has_value() ||
            (!record.key.has_value() && !first.key.has_value() &&
             options_.partitioner == nullptr)) &&
           record.topic == first.topic;
  };
  const int64_t bytes_max =
      std::min({kRunBytesMax, options_.batch_size, options_.max_request_bytes});
  int64_t bytes = MemoryFor(first);
  size_t count = 1;
  for (; count < records.size() && joins(records[count]); ++count) {
    const int64_t more = MemoryFor(records[count]);
    if (bytes + more > bytes_max) break;
    bytes += more;
  }
  return {records.first(count), nullptr, clock_.WallMs(), bytes};
}

SendOutcome StreamProducer::SendMany(absl::Span<const ProducerRecord> records,
                                     absl::Span<DeliveryCallback> callbacks) {
  if (!options_.interceptors.empty())
    return Producer::SendMany(records, callbacks);
  SendOutcome outcome{0, CheckCallbacks(records.size(), callbacks.size())};
  while (outcome.status.ok() && outcome.accepted < records.size()) {
    RecordRun run = FirstRun(records.subspan(outcome.accepted));
    if (!callbacks.empty()) run.callbacks = &callbacks[outcome.accepted];
    outcome.status = Accept(run);
    if (outcome.status.ok()) outcome.accepted += run.records.size();
  }
  return outcome;
}

absl::Status StreamProducer::Accept(const RecordRun& run) {
  if (closed_.load(std::memory_order_relaxed)) return Closed();
  if (transaction_ != nullptr) RETURN_IF_ERROR(transaction_->CheckSending());
  const ProducerRecord& record = run.records.front();
  const int64_t bytes = run.bytes;
  if (bytes > options_.max_request_bytes) {
    return TooLarge(bytes, options_.max_request_bytes);
  }
  ASSIGN_OR_RETURN(TopicTable::Topic * topic, Find(record.topic));
  std::optional<int32_t> partition = record.partition;
  if (options_.partitioner != nullptr && !partition.has_value()) {
    const int32_t count = TopicTable::PartitionCount(*topic);
    if (count > 0) partition = options_.partitioner(record, count);
  }
  ASSIGN_OR_RETURN(ProducerPartition * chosen,
                   topics_.Choose(topic, partition, record.key, bytes));
  int64_t grant = 0;
  PartitionQueue::Appended appended = chosen->queue.Append(run, grant);
  if (appended == PartitionQueue::Appended::kNoMemory) {
    ASSIGN_OR_RETURN(grant, TakeGrant(bytes));
    appended = chosen->queue.Append(run, grant);
  }
  return Settle(chosen, grant, appended);
}

absl::Status StreamProducer::SendBatch(std::string_view topic,
                                       int32_t partition, std::string batch,
                                       DeliveryCallback callback) {
  if (closed_.load(std::memory_order_relaxed)) return Closed();
  if (transaction_ != nullptr) RETURN_IF_ERROR(transaction_->CheckSending());
  const std::string_view slices[] = {std::string_view(batch)};
  ASSIGN_OR_RETURN(const record::BatchHeader header,
                   record::CheckBatch(slices));
  RETURN_IF_ERROR(record::CheckProduced(header, kBatchBytesMax));
  const auto bytes = static_cast<int64_t>(batch.size());
  if (bytes > options_.buffer_memory) {
    return TooLarge(bytes, options_.buffer_memory);
  }
  ASSIGN_OR_RETURN(TopicTable::Topic * known, Find(topic));
  ASSIGN_OR_RETURN(ProducerPartition * chosen,
                   topics_.Choose(known, partition, {}, bytes));
  RETURN_IF_ERROR(TakeMemory(bytes));
  auto pending = std::make_unique<PendingBatch>();
  pending->bytes = std::make_shared<std::string>(std::move(batch));
  pending->records = header.record_count;
  pending->reserved_bytes = bytes;
  if (callback != nullptr) {
    pending->callbacks.push_back({0, std::move(callback)});
  }
  return Settle(chosen, bytes,
                chosen->queue.AppendEncodedBatch(std::move(pending)));
}

absl::Status StreamProducer::Flush(absl::Duration timeout) {
  if (loop_->IsOnLoop()) {
    return MakeError(ErrorCode::kInvalidRequest,
                     "a callback must not wait for Flush");
  }
  // Send lingering batches immediately. If another Flush ends first and enables
  // the linger time again, this one waits for it, which is short.
  loop_->PostAlways([this] { sender_->SetUrgent(true); });
  const absl::Status status = ledger_.Wait(timeout);
  loop_->PostAlways([this] { sender_->SetUrgent(false); });
  return status;
}

void StreamProducer::BeginTransaction() {
  before_transaction_ = facts();
  RunOnLoop(loop_.get(),
            [this] { sender_->SetIdentity(transaction_->identity()); });
}

absl::Status StreamProducer::AddOffsets(const v1::AddOffsetsRequest& offsets) {
  if (closed_) return Closed();
  return transaction_ == nullptr ? NotTransactional()
                                 : transaction_->AddOffsets(offsets);
}

absl::Status StreamProducer::EndTransaction(
    absl::FunctionRef<absl::Status()> end) {
  if (transaction_ == nullptr) return NotTransactional();
  if (closed_) return Closed();
  if (loop_->IsOnLoop())
    return MakeError(ErrorCode::kInvalidRequest,
                     "a callback must not end a transaction");
  // Each record has its result after delivery_timeout.
  transaction_->OnFailure(Flush(absl::InfiniteDuration()));
  if (ledger_.failed() > before_transaction_.records_failed) {
    transaction_->OnFailure(
        MakeError(ErrorCode::kInvalidRecord,
                  "a record has failed, as an earlier Flush has reported"));
  }
  const ProducerIdentity ended = transaction_->identity();
  const absl::Status status = end();
  if (transaction_->identity() != ended) BeginTransaction();
  return status;
}

absl::Status StreamProducer::Commit(bool await_visible) {
  return EndTransaction([&] { return transaction_->Commit(await_visible); });
}

absl::Status StreamProducer::Abort() {
  return EndTransaction([&] { return transaction_->Abort(); });
}

absl::Status StreamProducer::Close(absl::Duration timeout) {
  if (loop_->IsOnLoop()) {
    return MakeError(ErrorCode::kInvalidRequest,
                     "a callback must not wait for Close");
  }
  absl::MutexLock lock(&close_mutex_);
  if (std::exchange(ended_, true)) return absl::OkStatus();
  closed_ = true;
  // From now on no more records are accepted. The accepted ones are in the
  // queues.
  topics_.Shut();
  memory_.Shut();
  if (sender_ == nullptr) return absl::OkStatus();
  const absl::Duration deadline = loop_->clock().Monotonic() + timeout;
  absl::Status status = Flush(timeout);
  RunOnLoop(loop_.get(), [&] { sender_->Stop(Closed()); });
  // A cancelled stream loses the frames that its broker has not yet read.
  if (options_.acks == Acks::kNone)
    sender_->AwaitStreams(deadline - loop_->clock().Monotonic());
  // Records that Stop failed also count as errors.
  const absl::Status rest = ledger_.Wait(absl::ZeroDuration());
  if (status.ok()) status = rest;
  // Readers would otherwise wait for its timeout.
  if (transaction_ != nullptr && timeout > absl::ZeroDuration() &&
      transaction_->CheckSending().ok() &&
      (transaction_->has_offsets() ||
       topics_.accepted() > before_transaction_.records_accepted))
    status.Update(transaction_->Abort());
  // After this, no task uses the sender any more.
  loop_->Stop();
  sender_.reset();
  return status;
}

Producer::Facts StreamProducer::facts() const {
  Facts facts;
  facts.records_accepted = topics_.accepted();
  facts.records_acknowledged = ledger_.acknowledged();
  facts.records_failed = ledger_.failed();
  facts.batches_sent = counts_.batches_sent.load();
  facts.retries = counts_.retries.load();
  facts.buffered_bytes = memory_.taken_bytes();
  return facts;
}

absl::Status Check(const ProducerOptions& options) {
  const auto wrong = [](std::string_view what) {
    return MakeError(ErrorCode::kInvalidRequest, what);
  };
  if (options.batch_size <= 0 || options.batch_size > kBatchBytesMax) {
    return wrong("batch_size must lie between 1 and 32 MiB");
  }
  if (options.max_request_bytes <= 0 ||
      options.max_request_bytes > kBatchBytesMax) {
    return wrong("max_request_bytes must lie between 1 and 32 MiB");
  }
  if (!options.transactional_id.empty() &&
      (!options.idempotence || options.acks != Acks::kAll ||
       options.transaction_timeout <= absl::ZeroDuration())) {
    return wrong(
        "a transactional producer needs idempotence, Acks::kAll and a "
        "transaction_timeout above zero");
  }
  if (options.buffer_memory < options.max_request_bytes) {
    return wrong("buffer_memory must be at least max_request_bytes");
  }
  if (options.linger < absl::ZeroDuration() ||
      options.max_block < absl::ZeroDuration() ||
      options.delivery_timeout <= options.linger ||
      options.client.request_timeout <= absl::ZeroDuration()) {
    return wrong(
        "delivery_timeout must exceed linger; no time may be below "
        "zero");
  }
  return absl::OkStatus();
}

// A record that waits for a quota must not abort its transaction early.
ProducerOptions WithTransactionTimeout(ProducerOptions options) {
  if (options.transactional_id.empty()) return options;
  const ProducerOptions defaults;
  for (const auto limit :
       {&ProducerOptions::delivery_timeout, &ProducerOptions::max_block}) {
    if (options.*limit == defaults.*limit)
      options.*limit = std::max(options.*limit, options.transaction_timeout);
  }
  return options;
}

}  // namespace

absl::StatusOr<std::unique_ptr<Producer>> Producer::Create(
    const ProducerOptions& options) {
  RETURN_IF_ERROR(Check(options));
  ASSIGN_OR_RETURN(auto channels, OpenChannels(options.client));
  auto producer =
      std::make_unique<StreamProducer>(WithTransactionTimeout(options));
  const absl::Status status = producer->Start(std::move(channels));
  if (!status.ok()) {
    producer->Close(absl::ZeroDuration()).IgnoreError();
    return status;
  }
  return producer;
}

absl::Status Producer::AddOffsets(const v1::AddOffsetsRequest&) {
  return NotTransactional();
}
absl::Status Producer::Commit(bool) { return NotTransactional(); }
absl::Status Producer::Abort() { return NotTransactional(); }

SendOutcome Producer::SendMany(absl::Span<const ProducerRecord> records,
                               absl::Span<DeliveryCallback> callbacks) {
  SendOutcome outcome{0, CheckCallbacks(records.size(), callbacks.size())};
  for (size_t i = 0; i < records.size() && outcome.status.ok(); ++i) {
    if (callbacks.empty() || callbacks[i] == nullptr) {
      outcome.status = Send(records[i]);
    } else {
      // Send destroys the callback of a record that it refuses.
      const auto kept =
          std::make_shared<DeliveryCallback>(std::move(callbacks[i]));
      outcome.status = Send(
          records[i],
          [kept](const absl::StatusOr<Delivery>& result) { (*kept)(result); });
      if (!outcome.status.ok()) callbacks[i] = std::move(*kept);
    }
    if (outcome.status.ok()) ++outcome.accepted;
  }
  return outcome;
}

std::future<absl::StatusOr<Delivery>> Producer::SendFuture(
    const ProducerRecord& record) {
  auto promise = std::make_shared<std::promise<absl::StatusOr<Delivery>>>();
  std::future<absl::StatusOr<Delivery>> future = promise->get_future();
  const absl::Status status =
      Send(record, [promise](const absl::StatusOr<Delivery>& outcome) {
        promise->set_value(outcome);
      });
  if (!status.ok()) promise->set_value(status);
  return future;
}

}  // namespace barnabas::client
