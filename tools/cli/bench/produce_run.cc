#include "tools/cli/bench/produce_run.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <limits>
#include <memory>
#include <string_view>
#include <thread>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "tools/cli/bench/pacer.h"
#include "tools/cli/bench/payload.h"

namespace barnabas::cli {
namespace {

// Size of consecutive records for the same partition with Spread::kEven: enough
// for a full batch, but small enough that all partitions are used.
constexpr int64_t kStretchBytes = 64 * 1024;

int64_t StretchOf(const ProduceLoad& load) {
  // A pause is noticed only while the partition has a record to acknowledge.
  if (load.pauses != nullptr && load.rate > 0) return 1;
  int64_t records = kStretchBytes / load.record_bytes;
  // A slow run moves on after a millisecond, or it would use few partitions.
  if (load.rate > 0 && load.rate / 1000 < static_cast<double>(records))
    records = static_cast<int64_t>(load.rate / 1000);
  return std::max<int64_t>(1, records);
}

// Large records gain nothing from sharing a call, and each needs its own
// memory.
size_t CallRecordsOf(const ProduceLoad& load) {
  return std::clamp<int64_t>(kStretchBytes / load.record_bytes, 1,
                             load.per_call);
}

// The results, written by the callbacks of all clients.
struct Tally {
  env::Histogram latency_ns;
  absl::Mutex mutex;
  absl::Status first_failure ABSL_GUARDED_BY(mutex);

  void Keep(const absl::Status& status) {
    absl::MutexLock lock(&mutex);
    if (first_failure.ok()) first_failure = status;
  }
};

// One producer and the records it sends: client, client + clients, ...
class Client {
 public:
  Client(const env::Clock* clock, const ProduceLoad& load, int32_t number,
         Tally* tally)
      : clock_(clock),
        load_(load),
        number_(number),
        tally_(tally),
        contents_(CallRecordsOf(load),
                  {PayloadMaker(load.run, load.record_bytes)}),
        records_(contents_.size(), {.topic = load.topic}),
        callbacks_(contents_.size()),
        stretch_(StretchOf(load)),
        place_(number % std::max(1, load.partitions)) {}

  absl::Status Connect() {
    auto producer = client::Producer::Create(load_.producer);
    if (!producer.ok()) return producer.status();
    producer_ = std::move(producer).value();
    return absl::OkStatus();
  }

  absl::Status Run() {
    Pacer pacer(clock_, load_.rate / load_.clients);
    const absl::Duration end = load_.duration > absl::ZeroDuration()
                                   ? clock_->Monotonic() + load_.duration
                                   : absl::InfiniteDuration();
    const int64_t records = load_.records > 0
                                ? ShareOf(load_.records)
                                : std::numeric_limits<int64_t>::max();
    for (int64_t i = 0; i < records && !Stops(i, end); ++i) {
      Prepare(i, &pacer);
      if (prepared_ == records_.size()) RETURN_IF_ERROR(SendPrepared());
    }
    RETURN_IF_ERROR(SendPrepared());
    const absl::Status flushed =
        producer_->Flush(load_.producer.delivery_timeout);
    if (CodeOf(flushed) == ErrorCode::kRequestTimedOut) return flushed;
    // The producer counts failed deliveries. This is the reason.
    if (!flushed.ok()) tally_->Keep(flushed);
    return absl::OkStatus();
  }

  absl::Status Close() {
    return producer_->Close(load_.producer.delivery_timeout);
  }

  int64_t sent() const { return sent_; }
  int64_t sent_bytes() const { return sent_bytes_; }
  int64_t acknowledged() const {
    return producer_->facts().records_acknowledged;
  }

 private:
  int64_t ShareOf(int64_t total) const {
    return total / load_.clients + (number_ < total % load_.clients ? 1 : 0);
  }

  bool Stops(int64_t index, absl::Duration end) const {
    if (load_.oversight.Cancelled()) return true;
    // A fast run does not read the clock for every record.
    if (load_.rate <= 0 && index % 1024 != 0) return false;
    return clock_->Monotonic() >= end;
  }

  void Prepare(int64_t index, Pacer* pacer) {
    const uint64_t sequence = index * load_.clients + number_;
    const bool timed = IsTimed(index);
    const bool paced = load_.rate > 0;
    const int64_t due = timed || paced ? pacer->WaitFor(index) : 0;
    client::ProducerRecord& record = records_[prepared_];
    record.value = ValueOf(sequence, due);
    switch (load_.spread) {
      case Spread::kEven:
        record.partition = NextPlace();
        break;
      case Spread::kKeys:
        record.key = KeyOf(sequence);
        break;
      case Spread::kSticky:
        break;
    }
    if (load_.ledger != nullptr) load_.ledger->Accepted(sequence);
    ++sent_;
    sent_bytes_ += static_cast<int64_t>(record.value->size());
    if (timed) callbacks_[prepared_] = Callback(sequence, due);
    ++prepared_;
  }

  // Callbacks that the producer has moved out are null.
  absl::Status SendPrepared() {
    const size_t count = std::exchange(prepared_, 0);
    if (count == 1)
      return producer_->Send(records_[0], std::move(callbacks_[0]));
    return producer_
        ->SendMany({records_.data(), count}, {callbacks_.data(), count})
        .status;
  }

  std::string_view KeyOf(uint64_t sequence) {
    auto& key = contents_[prepared_].key;
    return {key.data(),
            std::to_chars(&key[4], key.end(), sequence % load_.keys).ptr};
  }

  // Without divisions, because they would be noticeable in a fast run.
  bool IsTimed(int64_t index) {
    if (load_.ledger != nullptr) return true;
    if (index < next_timed_) return false;
    next_timed_ = index + load_.latency_every;
    return true;
  }

  int32_t NextPlace() {
    if (sent_here_ == stretch_) {
      sent_here_ = 0;
      place_ = place_ + 1 == load_.partitions ? 0 : place_ + 1;
    }
    ++sent_here_;
    return place_;
  }

  std::string_view ValueOf(uint64_t sequence, int64_t due) {
    if (load_.values == nullptr)
      return contents_[prepared_].payload.Next(sequence, due);
    return (*load_.values)[sequence % load_.values->size()];
  }

  client::DeliveryCallback Callback(uint64_t sequence, int64_t due) {
    // A callback of up to 16 bytes needs no allocation.
    if (load_.ledger == nullptr) {
      return [this, due](const absl::StatusOr<client::Delivery>& at) {
        OnResult(at, due);
      };
    }
    return [this, sequence, due](const absl::StatusOr<client::Delivery>& at) {
      if (at.ok()) load_.ledger->Acknowledged(sequence);
      OnResult(at, due);
    };
  }

  void OnResult(const absl::StatusOr<client::Delivery>& at, int64_t due) {
    if (!at.ok()) return tally_->Keep(at.status());
    const absl::Duration now = clock_->Monotonic();
    tally_->latency_ns.Record(absl::ToInt64Nanoseconds(now) - due);
    if (load_.pauses != nullptr) {
      load_.pauses->OnAcknowledged(at->partition, absl::Nanoseconds(due), now);
    }
    if (load_.oversight.progress != nullptr) {
      load_.oversight.progress->fetch_add(
          load_.ledger != nullptr ? 1 : load_.latency_every,
          std::memory_order_relaxed);
    }
  }

  // The memory that a prepared record refers to.
  struct Contents {
    PayloadMaker payload;
    std::array<char, 24> key = {"key-"};
  };

  const env::Clock* const clock_;
  const ProduceLoad& load_;
  const int32_t number_;
  Tally* const tally_;
  // The records of the next call. Aligned, because callbacks read the members
  // above on another core.
  alignas(64) std::vector<Contents> contents_;
  std::vector<client::ProducerRecord> records_;
  std::vector<client::DeliveryCallback> callbacks_;
  size_t prepared_ = 0;
  const int64_t stretch_;
  // The present partition with Spread::kEven, and the number of records sent to
  // it.
  int32_t place_;
  int64_t sent_here_ = 0;
  int64_t next_timed_ = 0;
  std::unique_ptr<client::Producer> producer_;
  int64_t sent_ = 0;
  int64_t sent_bytes_ = 0;
};

absl::Status RunProducers(std::vector<std::unique_ptr<Client>>* clients) {
  std::vector<absl::Status> results(clients->size());
  std::vector<std::thread> threads;
  for (size_t i = 0; i < clients->size(); ++i) {
    threads.emplace_back([&, i] { results[i] = (*clients)[i]->Run(); });
  }
  for (std::thread& thread : threads) thread.join();
  for (const absl::Status& result : results) {
    if (!result.ok()) return result;
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<ProduceReport> RunProduce(const env::Clock* clock,
                                         const ProduceLoad& load) {
  Tally tally;
  std::vector<std::unique_ptr<Client>> clients;
  for (int32_t i = 0; i < load.clients; ++i) {
    clients.push_back(std::make_unique<Client>(clock, load, i, &tally));
    RETURN_IF_ERROR(clients.back()->Connect());
  }
  const absl::Duration begin = clock->Monotonic();
  const absl::Status ran = RunProducers(&clients);
  ProduceReport report;
  report.elapsed = clock->Monotonic() - begin;
  for (const std::unique_ptr<Client>& client : clients) {
    const int64_t acknowledged = client->acknowledged();
    report.records += acknowledged;
    report.failed += client->sent() - acknowledged;
    if (client->sent() == acknowledged) {
      report.bytes += client->sent_bytes();
    } else {
      report.bytes +=
          static_cast<int64_t>(static_cast<double>(client->sent_bytes()) *
                               acknowledged / client->sent());
    }
  }
  for (const std::unique_ptr<Client>& client : clients) {
    // The flush has already reported any error.
    const absl::Status ignored = client->Close();
  }
  // What was acknowledged before an error must still be verified.
  if (load.ledger == nullptr) RETURN_IF_ERROR(ran);
  tally.Keep(ran);
  report.aborted = ran;
  report.latency_ns = tally.latency_ns.Snapshot();
  absl::MutexLock lock(&tally.mutex);
  report.first_failure = tally.first_failure;
  return report;
}

}  // namespace barnabas::cli
