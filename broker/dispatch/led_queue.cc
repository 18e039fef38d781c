#include "broker/dispatch/led_queue.h"

#include <glog/logging.h>

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "broker/dispatch/partition_calls.h"
#include "broker/requests/topic_lookup.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/split_mix.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {
namespace {

using Readiness = LedPartition::Readiness;

constexpr absl::Duration kLedQueueTick = absl::Seconds(1);
// How long a call waits for a partition that waits for the coordinator or
// for a download.
constexpr absl::Duration kPendingPatience = absl::Seconds(1);
// A waiting call returns errors after this time, so that its caller does not
// repeat it without a pause. A failed load is not repeated sooner either.
constexpr absl::Duration kErrorPause = absl::Milliseconds(50);

absl::Status StillPending(Readiness readiness) {
  if (readiness != Readiness::kPending) return Downloading();
  return MakeError(ErrorCode::kCoordinatorNotAvailable,
                   "the leader waits for the coordinator of the queue",
                   "try again in a moment; `barnabas cluster health`");
}

}  // namespace

LedQueue::LedQueue(DispatchContext* context, std::string name,
                   std::function<void()> on_empty)
    : context_(context),
      name_(std::move(name)),
      loop_(context->LoopOf(name_)),
      on_empty_(std::move(on_empty)) {}

void LedQueue::Start() {
  loop_->After(kLedQueueTick, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->Tick();
  });
}

void LedQueue::Tick() {
  const absl::Duration now = context_->Monotonic();
  // Callbacks of a partition that ends may change `partitions_`.
  for (const auto& [key, entry] : std::map(partitions_)) {
    entry.led->Tick();
    if (now - entry.used_at >= context_->limits().idle_max &&
        entry.led->IsSettled()) {
      entry.led->End(MakeError(ErrorCode::kLeaderNotAvailable,
                               "the partition was idle", "try again"));
    }
  }
  std::erase_if(partitions_, [](const auto& entry) {
    return !entry.second.led->ended().ok();
  });
  if (partitions_.empty() && waiting_.empty()) return on_empty_();
  // Settings, and the limit of the broker, change without a notice.
  Wake();
  Start();
}

absl::StatusOr<std::shared_ptr<LedPartition>> LedQueue::Use(
    const TopicPartition& key, bool at_once) {
  const absl::Duration now = context_->Monotonic();
  if (const auto found = partitions_.find(key); found != partitions_.end()) {
    const std::shared_ptr<LedPartition>& led = found->second.led;
    found->second.used_at = now;
    if (led->ended().ok()) return led;
    if (!at_once && !led->loaded() && now < led->ended_at() + kErrorPause)
      return led->ended();
    partitions_.erase(found);
  }
  const PartitionTable& table = *context_->broker().table;
  const image::ClusterImage image = table.image();
  const image::TopicState* const topic = image.FindTopic(key.topic);
  // The caller may have newer metadata.
  if (topic == nullptr ||
      key.partition.value() >= std::ssize(topic->partitions)) {
    return MakeError(ErrorCode::kLeaderNotAvailable,
                     absl::StrCat("broker ", context_->broker().self.value(),
                                  " does not know partition ", key.ToString()),
                     "try again in a moment");
  }
  ASSIGN_OR_RETURN(const std::shared_ptr<Partition> partition,
                   FindPartition(table, image, *topic, key.partition.value()));
  ASSIGN_OR_RETURN(const Partition::Positions positions,
                   partition->Serve(std::nullopt));
  const auto led = std::make_shared<LedPartition>(
      context_, name_, partition, positions.epoch, [weak = weak_from_this()] {
        if (const auto self = weak.lock()) self->Wake();
      });
  partitions_[key] = {led, now};
  led->Load();
  return led;
}

void LedQueue::WithPartition(const TopicPartition& key,
                             std::function<void(LedPartition&)> work,
                             LedPartition::Done fail) {
  const auto led = Use(key, /*at_once=*/true);
  if (!led.ok()) return fail(led.status());
  (*led)->WhenLoaded([this, loaded = led->get(), work = std::move(work),
                      fail = std::move(fail)](const absl::Status& status) {
    if (!status.ok()) return fail(status);
    work(*loaded);
    Wake();
  });
}

void LedQueue::Serve(const QueueLeaderCall& call, LeaderDone done) {
  if (call.places().empty()) return done(MalformedPeerMessage());
  if (call.has_take() || call.has_await_ms()) {
    Demand demand{.queue_id = call.queue_id()};
    for (const internal::v1::QueuePlace& place : call.places())
      demand.partitions.push_back(PartitionOf(place));
    if (call.has_take()) return Take(call, std::move(demand), std::move(done));
    demand.wait = absl::Milliseconds(call.await_ms());
    demand.finish = [done = std::move(done)](bool found, const Errors& errors) {
      LeaderAnswer answer;
      answer.set_ready(found || !errors.empty());
      done(std::move(answer));
    };
    return Add(std::move(demand));
  }
  if (call.forget()) {
    for (const internal::v1::QueuePlace& place : call.places()) {
      if (const auto entry = partitions_.extract(PartitionOf(place))) {
        entry.mapped().led->End(MakeError(ErrorCode::kLeaderNotAvailable,
                                          "the queue was changed",
                                          "try again"));
      }
    }
    return done(LeaderAnswer());
  }
  WithPartition(
      PartitionOf(call.places(0)),
      [call, done](LedPartition& led) { ServePartitionCall(led, call, done); },
      done);
}

void LedQueue::Take(const QueueLeaderCall& call, Demand demand,
                    LeaderDone done) {
  const v1::ReceiveRequest& request = call.take().request();
  const BrokerContext& broker = context_->broker();
  QueueReader::Room room{request.records_max(), request.bytes_max()};
  std::optional<access::Caller> payer;
  if (!call.take().caller().empty()) {
    const auto caller = access::WithHeader({}, call.take().caller());
    if (!caller.ok()) return done(caller.status());
    const auto wait =
        TryCharge(broker, *caller, access::QuotaKind::kConsumerBytes, 0,
                  absl::ZeroDuration());
    if (!wait.ok()) return done(wait.status());
    room.bytes =
        std::min(room.bytes,
                 AllowanceOf(broker, *caller, access::QuotaKind::kConsumerBytes)
                     .available);
    payer = *caller;
  }
  const auto answer = std::make_shared<LeaderAnswer>();
  demand.take = [&broker, request, room, payer, answer](
                    LedPartition& led, size_t index) -> queue::LeaseId {
    const int32_t lease_ms = request.lease_ms() > 0
                                 ? request.lease_ms()
                                 : led.progress().settings().lease_ms;
    const queue::Grant grant = led.progress().NewGrant(
        /*session=*/0, request.worker_name(), lease_ms, led.context().Now());
    const int64_t count = led.reader().TakeRecords(room, grant, answer.get());
    if (count == 0) return 0;
    answer->set_place(static_cast<int32_t>(index));
    answer->set_lease(grant.lease);
    answer->set_lease_ms(lease_ms);
    answer->set_queue_id(led.queue_id());
    answer->set_last_delivery(answer->delivery_counts(0) >=
                              led.progress().settings().deliveries_max);
    if (payer.has_value()) {
      Charge(broker, *payer, access::QuotaKind::kConsumerBytes,
             std::ssize(answer->records()));
    }
    return grant.lease;
  };
  demand.finish = [answer, done = std::move(done)](bool found,
                                                   const Errors& errors) {
    if (!found) answer->Clear();
    for (const auto& [index, error] : errors)
      (*answer->mutable_errors())[static_cast<int32_t>(index)] = ToProto(error);
    done(std::move(*answer));
  };
  Add(std::move(demand));
}

void LedQueue::Acquire(BatchRequest request,
                       std::function<void(AcquiredBatches)> done) {
  Demand demand{.partitions = request.partitions,
                .session = request.session,
                .needs_confirmation = request.opens_session,
                .wait = request.wait};
  const auto asked = std::make_shared<const BatchRequest>(std::move(request));
  const auto answer = std::make_shared<AcquiredBatches>();
  demand.take = [asked, answer](LedPartition& led,
                                size_t index) -> queue::LeaseId {
    const int32_t lease_ms = led.progress().settings().lease_ms;
    const queue::Grant grant = led.progress().NewGrant(
        asked->session, asked->worker_name, lease_ms, led.context().Now());
    const int64_t count = led.reader().TakeBatches(
        {std::max(asked->records_max, 1), asked->bytes_max, !asked->strict},
        grant, answer.get());
    if (count == 0) return 0;
    answer->partition = asked->partitions[index];
    answer->lease_ms = lease_ms;
    return grant.lease;
  };
  demand.finish = [context = context_, asked, answer, done = std::move(done)](
                      bool found, const Errors& errors) {
    if (!found) {
      *answer = {.lease_ms = queue::SettingsOf(context->broker().table->image(),
                                               asked->queue)
                                 .lease_ms};
    }
    for (const auto& [index, error] : errors)
      answer->errors.emplace_back(asked->partitions[index], error);
    done(std::move(*answer));
  };
  Add(std::move(demand));
}

void LedQueue::Acknowledge(queue::SessionId session,
                           const TopicPartition& partition,
                           std::vector<Acknowledgement> ranges,
                           const LedPartition::Done& done) {
  WithPartition(
      partition,
      [session, ranges = std::move(ranges), done](LedPartition& led) {
        AcknowledgeRecords(led, session, ranges, done);
      },
      done);
}

void LedQueue::EndWait(queue::SessionId session) {
  for (auto next = waiting_.begin(); next != waiting_.end();) {
    auto& [id, demand] = *next++;
    if (demand.session != session) continue;
    demand.finish(false, {});
    Remove(id);
  }
}

void LedQueue::CloseSession(queue::SessionId session) {
  EndWait(session);
  for (const auto& [key, entry] : partitions_) {
    if (!entry.led->loaded() || !entry.led->ended().ok()) continue;
    entry.led->progress().EndSession(session, context_->Now());
    entry.led->Continue();
  }
  Wake();
}

void LedQueue::Add(Demand demand) {
  demand.arrived = context_->Monotonic();
  const uint64_t id = ++last_demand_;
  // Earlier calls may have been woken for the records that this one would take.
  const bool tries_now = !waking_ || demand.wait <= absl::ZeroDuration();
  if (tries_now && TryServe(id, demand)) return;
  const absl::Status room = context_->BeginWait();
  if (!room.ok()) {
    loop_->Cancel(demand.timer);
    Errors errors;
    for (size_t i = 0; i < demand.partitions.size(); ++i) errors[i] = room;
    return demand.finish(false, errors);
  }
  // Such a call has no timer yet, so ServeWaiting must not pass it.
  demand.troubled |= !tries_now;
  waiting_.emplace(id, std::move(demand));
}

absl::StatusOr<Readiness> LedQueue::TryPartition(Demand& demand, size_t index,
                                                 const Errors& errors) {
  std::shared_ptr<LedPartition> led;
  absl::StatusOr<Readiness> readiness;
  // Prepare may find that the loaded partition has ended.
  do {
    ASSIGN_OR_RETURN(led, Use(demand.partitions[index], /*at_once=*/false));
    const bool doubtful =
        demand.needs_confirmation ||
        (demand.queue_id != 0 && demand.queue_id != led->queue_id());
    readiness =
        led->Prepare(doubtful ? demand.arrived : -absl::InfiniteDuration());
  } while (!led->ended().ok());
  if (!readiness.ok() || *readiness != Readiness::kReady) return readiness;
  if (demand.take == nullptr) {
    demand.finish(true, errors);
    return Readiness::kReady;
  }
  const queue::LeaseId lease = demand.take(*led, index);
  led->Continue();
  if (lease == 0) {
    if (!led->reader().HasWork()) return led->AwaitWork();
    // It has only passed offsets without a record to deliver, and goes on.
    Wake();
    return Readiness::kPending;
  }
  if (!led->progress().settings().ordered) {
    demand.finish(true, errors);
    return Readiness::kReady;
  }
  // The next leader must know of the lease, and of the settlement before it.
  led->Commit([loaded = led.get(), lease, index, all = errors,
               finish = demand.finish](const absl::Status& stored) mutable {
    if (!stored.ok()) {
      loaded->progress().ReturnLease(lease, loaded->context().Now());
      all[index] = stored;
    }
    finish(stored.ok(), all);
  });
  return Readiness::kReady;
}

bool LedQueue::TryServe(uint64_t id, Demand& demand) {
  const size_t count = demand.partitions.size();
  // Callers with different partitions must not always begin at the same ones.
  const uint64_t first = SplitMix64(++turn_) >> 1;
  Errors errors;
  std::vector<std::pair<size_t, Readiness>> pending;
  absl::Duration wait = demand.wait;
  for (size_t i = 0; i < count; ++i) {
    const size_t index = (first + i) % count;
    const absl::StatusOr<Readiness> result =
        TryPartition(demand, index, errors);
    if (!result.ok()) {
      errors[index] = result.status();
    } else if (*result == Readiness::kReady) {
      return true;
    } else if (*result != Readiness::kIdle) {
      pending.emplace_back(index, *result);
      if (*result != Readiness::kSlowDownload)
        wait = std::max(wait, kPendingPatience);
    }
  }
  demand.troubled = !errors.empty() || !pending.empty();
  if (!errors.empty()) wait = std::min(wait, kErrorPause);
  const absl::Duration now = context_->Monotonic();
  const absl::Duration deadline = demand.arrived + wait;
  if (now >= deadline) {
    if (errors.empty() && demand.wait < kPendingPatience) {
      for (const auto& [index, readiness] : pending)
        errors[index] = StillPending(readiness);
    }
    demand.finish(false, errors);
    return true;
  }
  if (deadline != demand.timer_at) {
    loop_->Cancel(demand.timer);
    demand.timer_at = deadline;
    demand.timer = loop_->After(deadline - now, [weak = weak_from_this(), id] {
      if (const auto self = weak.lock()) self->Retry(id);
    });
  }
  return false;
}

bool LedQueue::Retry(uint64_t id) {
  const auto found = waiting_.find(id);
  if (found == waiting_.end()) return true;
  if (!TryServe(id, found->second)) return false;
  Remove(id);
  return true;
}

void LedQueue::Remove(uint64_t id) {
  CHECK(waiting_.contains(id)) << "a waiting call ends once";
  loop_->Cancel(waiting_.extract(id).mapped().timer);
  context_->EndWait();
}

void LedQueue::Wake() {
  if (waiting_.empty() || std::exchange(waking_, true)) return;
  loop_->PostAlways([weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->ServeWaiting();
  });
}

void LedQueue::ServeWaiting() {
  waking_ = false;
  // A call whose partitions have nothing. Most calls ask for the same ones.
  const Demand* idle = nullptr;
  const uint64_t last = last_demand_;
  for (auto next = waiting_.begin();
       next != waiting_.end() && next->first <= last;) {
    const uint64_t id = next->first;
    const Demand& demand = next->second;
    const bool is_passed = idle != nullptr && !demand.troubled &&
                           demand.partitions == idle->partitions;
    if (!is_passed && !Retry(id) && !demand.troubled) idle = &demand;
    next = waiting_.upper_bound(id);
  }
}

}  // namespace barnabas::broker
