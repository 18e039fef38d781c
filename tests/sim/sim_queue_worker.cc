#include "tests/sim/sim_queue_worker.h"

#include <glog/logging.h>

#include <algorithm>
#include <memory>

#include "broker/dispatch/queue_router.h"
#include "broker/queue/lease_token.h"
#include "proto/types/error.h"

namespace barnabas::sim {
namespace {

constexpr absl::Duration kWorkerTimeout = absl::Milliseconds(1500);
constexpr absl::Duration kWorkerRetryPause = absl::Milliseconds(150);
constexpr int32_t kSlowDelayMs = 200;

v1::SettleAction SettleActionOf(queue::Action action) {
  switch (action) {
    case queue::Action::kRelease:
      return v1::SETTLE_ACTION_RELEASE;
    case queue::Action::kReject:
      return v1::SETTLE_ACTION_REJECT;
    case queue::Action::kExtend:
      return v1::SETTLE_ACTION_EXTEND;
    case queue::Action::kReturn:
      return v1::SETTLE_ACTION_RETURN;
    case queue::Action::kAccept:
    case queue::Action::kSkip:
      break;
  }
  return v1::SETTLE_ACTION_ACCEPT;
}

// Gives the checker a token for each record.
v1::ReceiveResponse Unpacked(v1::ReceiveResponse response) {
  if (!response.has_packed()) return response;
  const v1::PackedDeliveries& packed = response.packed();
  queue::LeaseToken token = queue::LeaseToken::Parse(packed.token()).value();
  v1::RecordBatch batch;
  CHECK(batch.ParseFromString(packed.records()));
  CHECK_EQ(batch.records_size(), packed.delivery_counts_size());
  for (int i = 0; i < batch.records_size(); ++i) {
    token.offset = Offset(batch.records(i).offset());
    v1::Delivery& delivery = *response.add_deliveries();
    delivery.set_token(token.ToString());
    *delivery.mutable_record() = batch.records(i);
    delivery.set_delivery_count(packed.delivery_counts(i));
    delivery.set_lease_ms(packed.lease_ms());
    delivery.set_last_delivery(packed.last_delivery());
  }
  return response;
}

bool SharesSettlement(const QueueChecker::Sent& a,
                      const QueueChecker::Sent& b) {
  return a.delivery->history == b.delivery->history &&
         a.delivery->lease == b.delivery->lease &&
         a.delivery->offset < b.delivery->offset && a.action == b.action &&
         a.delay_ms == b.delay_ms;
}

// Returns one result for each record.
std::vector<v1::SettlementResult> ResultsByRecord(
    const v1::SettleRequest& request, const v1::SettleResponse& response) {
  std::vector<v1::SettlementResult> results;
  for (int i = 0; i < request.settlements_size(); ++i) {
    const v1::SettlementResult& common = response.results(i);
    if (request.settlements(i).offsets().empty()) results.push_back(common);
    for (const int64_t offset : request.settlements(i).offsets()) {
      v1::SettlementResult& result = results.emplace_back(common);
      for (const v1::UnsettledRecord& own : common.unsettled()) {
        if (own.offset() != offset) continue;
        if (own.has_error()) *result.mutable_error() = own.error();
        result.set_already_finished(own.already_finished());
      }
    }
  }
  return results;
}

}  // namespace

SimQueueWorker::SimQueueWorker(const Deps& deps, const SimQueue* queue)
    : deps_(deps),
      queue_(*queue),
      pause_ms_max_(100 + Draw(600)),
      trouble_(20 + Draw(70)) {}

void SimQueueWorker::Later(int64_t run, absl::Duration delay,
                           std::function<void()> task) {
  deps_.loop->After(delay, [this, run, task = std::move(task)] {
    if (run == run_) task();
  });
}

absl::Duration SimQueueWorker::DrawPause() const {
  return absl::Milliseconds(1 + Draw(HasFaults() ? pause_ms_max_ : 10));
}

std::optional<queue::Action> SimQueueWorker::DrawAction(
    const SimDelivery& job) const {
  using queue::Action;
  if (job.value == kSlowRecord) {
    if (*deps_.phase == QueuePhase::kHolding) return Action::kExtend;
    return job.count == 1 ? Action::kRelease : Action::kAccept;
  }
  if (!HasFaults() || Draw(100) >= trouble_) return Action::kAccept;
  const int64_t choice = Draw(10);
  if (choice < 4) return Action::kRelease;
  if (choice < 7) return Action::kExtend;
  if (choice < 8) return Action::kReject;
  // Kafka's clients cannot return a record.
  if (choice < 9 && job.session == 0) return Action::kReturn;
  return std::nullopt;
}

void SimNativeWorker::Restart() {
  ++run_;
  if (cancel_ != nullptr) std::exchange(cancel_, nullptr)();
  Later(run_, DrawPause(), [this] { Receive(); });
}

void SimNativeWorker::Receive() {
  const int64_t call = ++call_;
  const auto next = [this, call] {
    if (call != call_) return;
    if (cancel_ != nullptr) std::exchange(cancel_, nullptr)();
    Receive();
  };
  BrokerNode& broker = *(*deps_.brokers)[Draw(std::ssize(*deps_.brokers))];
  if (!broker.up()) return Later(run_, kWorkerRetryPause, next);
  v1::ReceiveRequest request;
  request.set_queue(queue_.name);
  request.set_records_max(HasFaults() ? 1 + static_cast<int32_t>(Draw(8)) : 50);
  if (HasFaults() && Draw(8) == 0) request.set_bytes_max(1 + Draw(400));
  if (HasFaults() && Draw(4) == 0)
    request.set_lease_ms(1000 + static_cast<int32_t>(Draw(500)));
  request.set_packed(call % 2 == 0);
  request.set_wait_ms(HasFaults() && Draw(3) == 0 ? 0 : 1000);
  const auto cancel = broker.queues().Receive(
      {}, request, Now() + kWorkerTimeout,
      [this, run = run_, asked = Now(),
       next](const absl::StatusOr<v1::ReceiveResponse>& response) {
        if (absl::IsCancelled(response.status()))
          ++deps_.checker->counts()[QueueCounts::kCancelledCall];
        const Jobs jobs =
            response.ok()
                ? deps_.checker->OnReceived(queue_, asked, Unpacked(*response))
                : Jobs();
        past_.insert(past_.end(), jobs.begin(), jobs.end());
        if (!jobs.empty()) Later(run, DrawPause(), [=, this] { Work(jobs); });
        Later(run, jobs.empty() ? kWorkerRetryPause : DrawPause(), next);
      });
  cancel_ = [&broker, life = broker.lives(), cancel] {
    if (broker.up() && broker.lives() == life) cancel();
  };
  const bool is_impatient = HasFaults() && Draw(10) == 0;
  Later(run_, is_impatient ? 3 * deps_.links->DrawDelay() : kWorkerTimeout,
        next);
}

void SimNativeWorker::Work(const Jobs& jobs) {
  std::vector<QueueChecker::Sent> wanted;
  const auto add = [&](SimDelivery* job, queue::Action action) {
    std::optional<int32_t> delay_ms;
    if (action == queue::Action::kRelease && !HasFaults()) {
      delay_ms = kSlowDelayMs;
    } else if (action == queue::Action::kRelease && Draw(2) == 0) {
      delay_ms = static_cast<int32_t>(Draw(3) * Draw(700));
    }
    wanted.push_back({job, action, delay_ms});
  };
  Jobs continued;
  for (SimDelivery* const job : jobs) {
    const std::optional<queue::Action> action = DrawAction(*job);
    if (action.has_value()) add(job, *action);
    // Some of the others are settled after their deadlines.
    if (action == queue::Action::kExtend) {
      continued.push_back(job);
    } else if (!action.has_value() && Draw(2) == 0) {
      Later(run_, job->lease_time + DrawPause(), [=, this] { Work({job}); });
    }
  }
  if (HasFaults() && Draw(2) == 0) {
    const int64_t recent = std::min<int64_t>(std::ssize(past_), 12);
    SimDelivery* const old = past_.rbegin()[Draw(recent)];
    add(old, DrawAction(*old).value_or(queue::Action::kAccept));
  }
  Settle(wanted, /*attempts=*/4);
  if (continued.empty()) return;
  Later(run_, absl::Milliseconds(HasFaults() ? 100 + Draw(1000) : 300),
        [this, continued] { Work(continued); });
}

void SimNativeWorker::Settle(const std::vector<QueueChecker::Sent>& wanted,
                             int attempts) {
  if (wanted.empty() || attempts == 0) return;
  const auto open = std::make_shared<std::vector<QueueChecker::Sent>>(wanted);
  const auto repeat = [=, this] {
    Settle(std::exchange(*open, {}), attempts - 1);
  };
  BrokerNode& broker = *(*deps_.brokers)[Draw(std::ssize(*deps_.brokers))];
  Later(run_, broker.up() ? kWorkerTimeout : kWorkerRetryPause, repeat);
  if (!broker.up()) return;
  v1::SettleRequest request;
  request.set_queue(queue_.name);
  const bool by_offsets = call_ % 2 == 0;
  std::vector<QueueChecker::Sent> sent;
  for (const QueueChecker::Sent& each : wanted) {
    const bool shares =
        by_offsets && !sent.empty() && SharesSettlement(sent.back(), each);
    sent.push_back(
        deps_.checker->OnSettling(each.delivery, each.action, each.delay_ms));
    v1::Settlement& settlement = shares
                                     ? *request.mutable_settlements()->rbegin()
                                     : *request.add_settlements();
    if (by_offsets) settlement.add_offsets(each.delivery->offset.value());
    settlement.set_token(each.delivery->token);
    settlement.set_action(SettleActionOf(each.action));
    if (each.delay_ms.has_value()) settlement.set_delay_ms(*each.delay_ms);
    if (each.action == queue::Action::kReject) settlement.set_reason("invalid");
    // With another time, a late copy of the call could shorten the lease.
    if (each.action == queue::Action::kExtend) {
      settlement.set_lease_ms(static_cast<int32_t>(
          absl::ToInt64Milliseconds(each.delivery->lease_time)));
    }
  }
  broker.queues().Settle(
      {}, request, Now() + kWorkerTimeout,
      [this, run = run_, request, sent, open,
       repeat](const absl::StatusOr<v1::SettleResponse>& response) {
        std::vector<v1::SettlementResult> results;
        if (response.ok()) {
          open->clear();
          results = ResultsByRecord(request, *response);
        }
        for (size_t i = 0; i < results.size(); ++i) {
          const v1::SettlementResult& result = results[i];
          if (!result.has_error()) {
            deps_.checker->OnSettled(sent[i], result.already_finished());
          } else if (result.error().code() == v1::ERROR_CODE_LEASE_LOST) {
            ++deps_.checker->counts()[QueueCounts::kLostLease];
          } else {
            open->push_back(sent[i]);
          }
        }
        if (!open->empty()) Later(run, kWorkerRetryPause, repeat);
      });
}

void SimShareConsumer::Restart() {
  ++run_;
  if (IsConnected()) {
    deps_.checker->OnSessionClosed(number_);
    broker_->dispatcher().CloseSession(queue_.name, session_);
  }
  broker_ = nullptr;
  held_.clear();
  Later(run_, kWorkerRetryPause, [this] { Connect(); });
}

void SimShareConsumer::Connect() {
  // A deposed leader still names itself.
  const TopicPartition& wanted =
      queue_.partitions[HasFaults() ? Draw(std::ssize(queue_.partitions)) : 0]
          .key;
  const int64_t first = Draw(std::ssize(*deps_.brokers));
  for (size_t i = 0; i < deps_.brokers->size() && broker_ == nullptr; ++i) {
    BrokerNode& broker = *(*deps_.brokers)[(first + i) % deps_.brokers->size()];
    if (!broker.up()) continue;
    partitions_.clear();
    for (const SimPartition& partition : queue_.partitions) {
      const auto replica = broker.Find(partition.key);
      if (replica == nullptr || !replica->Serve(std::nullopt).ok()) continue;
      partitions_.push_back(partition.key);
      if (partition.key == wanted) broker_ = &broker;
    }
  }
  if (broker_ == nullptr) return Restart();
  life_ = broker_->lives();
  session_ = broker_->dispatcher().OpenSession().value();
  number_ = ++*sessions_;
  Acquire(/*opens_session=*/true);
}

void SimShareConsumer::Watch(absl::Duration timeout) {
  Later(run_, timeout, [this, timeout, call = ++call_] {
    if (call == call_) IsConnected() ? Watch(timeout) : Restart();
  });
}

void SimShareConsumer::Acquire(bool opens_session) {
  if (!IsConnected()) return Restart();
  const bool holds = std::any_of(held_.begin(), held_.end(), [](auto& each) {
    return !each.second.empty();
  });
  const absl::Duration wait = absl::Milliseconds(holds         ? 300
                                                 : HasFaults() ? Draw(2) * 500
                                                               : 3000);
  Watch(wait + kWorkerTimeout);
  broker_->dispatcher().Acquire(
      {.queue = queue_.name,
       .session = session_,
       .opens_session = opens_session,
       .partitions = partitions_,
       .records_max = HasFaults() ? 1 + static_cast<int32_t>(Draw(8)) : 50,
       .strict = Draw(2) == 0,
       .bytes_max = HasFaults() && Draw(8) == 0 ? 1 + Draw(400) : kMiB,
       .wait = wait},
      [this, run = run_, asked = Now()](const broker::AcquiredBatches& answer) {
        // The leader has ended the leases of a closed session.
        if (run != run_) return;
        ++call_;
        for (SimDelivery* const job : deps_.checker->OnAcquired(
                 queue_, number_, *broker_, asked, answer))
          held_[answer.partition][job->offset] = job;
        const bool moves =
            std::any_of(answer.errors.begin(), answer.errors.end(),
                        [](const auto& each) {
                          return CodeOf(each.second) == ErrorCode::kNotLeader;
                        }) ||
            (HasFaults() && Draw(30) == 0);
        Later(run, answer.errors.empty() ? DrawPause() : kWorkerRetryPause,
              [this, moves] { moves ? Restart() : Acknowledge(0); });
      });
}

void SimShareConsumer::Acknowledge(size_t index) {
  if (!IsConnected()) return Restart();
  if (index == partitions_.size()) return Acquire(/*opens_session=*/false);
  std::map<Offset, SimDelivery*>& held = held_[partitions_[index]];
  std::vector<QueueChecker::Sent> sent;
  std::vector<broker::Acknowledgement> ranges;
  for (const auto& [offset, job] : std::exchange(held, {})) {
    const std::optional<queue::Action> action = DrawAction(*job);
    if (!action.has_value()) continue;
    if (action == queue::Action::kExtend) held[offset] = job;
    sent.push_back(deps_.checker->OnSettling(job, *action, std::nullopt));
    if (ranges.empty() || ranges.back().offsets.end != offset ||
        ranges.back().action != *action)
      ranges.push_back({{offset, offset}, *action});
    ranges.back().offsets.end = offset.Next();
  }
  if (ranges.empty()) return Acknowledge(index + 1);
  Watch(kWorkerTimeout);
  broker_->dispatcher().Acknowledge(
      queue_.name, session_, partitions_[index], std::move(ranges),
      [this, run = run_, sent, index](const absl::Status& status) {
        if (run != run_) return;
        ++call_;
        if (status.ok()) {
          for (const QueueChecker::Sent& each : sent)
            deps_.checker->OnSettled(each, /*already_finished=*/false);
        } else {
          held_.erase(partitions_[index]);
        }
        Later(run, deps_.links->DrawDelay(),
              [this, index] { Acknowledge(index + 1); });
      });
}

}  // namespace barnabas::sim
