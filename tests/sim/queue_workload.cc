#include "tests/sim/queue_workload.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/dispatch/queue_router.h"
#include "proto/types/internal_topics.h"
#include "storage/record/batch_builder.h"
#include "tests/support/batches.h"

namespace barnabas::sim {
namespace {

constexpr absl::Duration kOperatorTimeout = absl::Seconds(1);
// Longer than SimPeerCalls delays a call.
constexpr absl::Duration kCallDelayMax = absl::Milliseconds(1100);
constexpr absl::Duration kAppendTimeout = absl::Seconds(3);

v1::AlterConfig* AddChange(v1::ScopeKind kind, const std::string& name,
                           v1::AlterConfigRequest* request) {
  v1::AlterConfig* const change = request->add_changes();
  change->mutable_scope()->set_kind(kind);
  change->mutable_scope()->set_name(name);
  return change;
}

void AddValue(const char* key, const absl::AlphaNum& value,
              v1::AlterConfig* change) {
  v1::SettingValue* const setting = change->add_settings();
  setting->set_key(key);
  setting->set_value(std::string(value.Piece()));
}

}  // namespace

QueueWorkload::QueueWorkload(Deps deps)
    : deps_(std::move(deps)),
      decisions_(*deps_.cluster.decisions),
      filler_(Draw(6) == 0 ? 1020 - Draw(20) : 0),
      queues_(DrawQueues()),
      transactional_(deps_.sources.begin(), deps_.sources.begin() + 2),
      checker_({deps_.cluster.checker, deps_.cluster.brokers, deps_.violations,
                deps_.scheduler->clock(), deps_.note},
               queues_, deps_.letters.key, deps_.limits),
      transaction_checker_(deps_.cluster.checker, deps_.violations) {
  const auto some = [this](int64_t one_in, double rate) {
    const auto part = static_cast<double>(1 + Draw(10));
    return Draw(one_in) == 0 ? rate * part / 10 : 0.0;
  };
  rates_.produce = 0.1 + some(1, 0.4);
  rates_.start = Draw(4) == 0 ? 0.02 : 1;
  rates_.die = some(2, 0.05);
  rates_.reset = some(4, 0.04);
  rates_.requeue = some(2, 0.15);
  rates_.refuse = some(3, 0.05);
  rates_.malformed = some(4, 0.1);
  rates_.pause = some(3, 0.05);
}

std::vector<SimQueue> QueueWorkload::DrawQueues() const {
  const auto draw = [this](int32_t low, int32_t high) {
    return low + static_cast<int32_t>(Draw(high - low + 1));
  };
  std::vector<SimQueue> queues;
  // The names belong to different coordinators.
  for (const bool ordered : {false, true}) {
    SimQueue& queue = queues.emplace_back();
    queue.name = ordered ? "ordered" : "plain";
    queue.settings = {
        .read_committed = Draw(3) > 0,
        .lease_ms = queue::kLeaseMsMin,
        .deliveries_max = Draw(12) == 0 ? 1 : draw(2, 5),
        .leased_max = draw(4, 30),
        .backoff_ms_min = Draw(3) == 0 ? 0 : draw(20, 200),
        .backoff_ms_max = draw(200, 800),
        .ordered = ordered,
        .dead_letter_topic = Draw(4) == 0 ? "" : deps_.letters.name,
        .copies_records = Draw(4) > 0};
    queue.settings.start.kind = filler_ > 0 || Draw(8) == 0
                                    ? config::StartRule::Kind::kLatest
                                    : config::StartRule::Kind::kEarliest;
    const bool reads_keys = Draw(2) == 0;
    for (const SimPartition& partition : deps_.sources) {
      if (partition.compacted ? reads_keys
                              : !ordered || partition.flush != FlushMode::kOs)
        queue.partitions.push_back(partition);
    }
  }
  return queues;
}

v1::AlterConfigRequest QueueWorkload::Settings() const {
  v1::AlterConfigRequest request;
  for (const SimQueue& queue : queues_) {
    const queue::QueueSettings& settings = queue.settings;
    v1::AlterConfig* const change =
        AddChange(v1::SCOPE_KIND_GROUP, queue.name, &request);
    const auto set = [change](const char* key, const absl::AlphaNum& value) {
      AddValue(key, value, change);
    };
    set("share.auto.offset.reset",
        settings.start.kind == config::StartRule::Kind::kLatest ? "latest"
                                                                : "earliest");
    set("share.isolation.level",
        settings.read_committed ? "read_committed" : "read_uncommitted");
    set("share.record.lock.duration.ms", settings.lease_ms);
    set("share.delivery.count.limit", settings.deliveries_max);
    set("share.partition.max.record.locks", settings.leased_max);
    set("queue.backoff.min.ms", settings.backoff_ms_min);
    set("queue.backoff.max.ms", settings.backoff_ms_max);
    set("queue.order", settings.ordered ? "key" : "none");
    if (settings.dead_letter_topic.empty()) continue;
    set(queue::kDeadLetterTopicKey, settings.dead_letter_topic);
    set("errors.deadletterqueue.copy.record.enable",
        settings.copies_records ? "true" : "false");
  }
  return request;
}

broker::QueueRouter* QueueWorkload::AnyRouter() const {
  const auto& brokers = *deps_.cluster.brokers;
  BrokerNode& broker = *brokers[Draw(std::ssize(brokers))];
  return broker.up() ? &broker.queues() : nullptr;
}

bool QueueWorkload::Prepare() {
  const SimPartition& jobs = deps_.sources.front();
  if (checker_.LogOf(jobs.key).end().value() < filler_) {
    if (Now() < append_at_) return false;
    append_at_ = Now() + kOperatorTimeout;
    record::BatchBuilder builder;
    for (int64_t i = 0; i < filler_; ++i)
      builder.Append(deps_.loop->clock().WallMs(), std::nullopt, "");
    Append(jobs, builder.Finish());
    return false;
  }
  for (const SimQueue& queue : queues_) {
    broker::QueueRouter* const router = AnyRouter();
    if (created_.contains(queue.name) || router == nullptr) continue;
    broker::CoordinatorCall call;
    call.set_queue(queue.name);
    call.set_metadata_version(deps_.cluster.checker->image().version().value());
    for (const SimPartition& partition : queue.partitions) {
      call.mutable_create()->add_names(
          deps_.cluster.checker->image().FindTopic(partition.key.topic)->name);
    }
    router->CallCoordinator(std::move(call), Now() + kOperatorTimeout,
                            [this, &queue](const auto& answer) {
                              if (answer.ok()) created_.insert(queue.name);
                            });
  }
  return created_.size() == queues_.size();
}

void QueueWorkload::AddJobs(const SimPartition& partition, int64_t count,
                            record::BatchBuilder* builder) {
  for (; count > 0; --count) {
    std::optional<std::string> key;
    if (partition.compacted || Draw(6) > 0) key = absl::StrCat(Draw(6));
    std::string value = absl::StrCat("job-", ++jobs_);
    // The journal would make smaller records durable with the next progress.
    if (Draw(partition.flush == FlushMode::kOs ? 2 : 40) == 0)
      value.resize(QueueChecker::kLetterBytesMax, '.');
    builder->Append(deps_.loop->clock().WallMs(), key, value);
  }
}

void QueueWorkload::Append(const SimPartition& partition, std::string bytes) {
  const auto kept = std::make_shared<const std::string>(std::move(bytes));
  for (const auto& broker : *deps_.cluster.brokers) {
    const auto replica = broker->up() ? broker->Find(partition.key) : nullptr;
    if (replica == nullptr || !replica->Serve(std::nullopt).ok()) continue;
    broker::ProducedBatch batch;
    // The checker reads what is committed.
    batch.sink = std::make_shared<broker::CallbackSink>([](const auto&) {});
    batch.header = support::HeaderOf(*kept);
    batch.slices = {*kept};
    batch.keeper = kept;
    broker->Produce(partition.key, std::move(batch));
  }
}

void QueueWorkload::Produce(const SimPartition& partition) {
  const int64_t number = &partition - deps_.sources.data();
  const bool malformed = decisions_.Chance(rates_.malformed) && number == 0;
  const int64_t count = decisions_.Draw(1, 6);
  if (!decisions_.Chance(rates_.produce / (number == 0 ? 1 : 2)) ||
      !decisions_.Take(malformed ? "produce malformed records" : "produce",
                       number, count))
    return;
  record::BatchBuilder builder;
  AddJobs(partition, count, &builder);
  std::string batch = builder.Finish();
  if (malformed) {
    // The first record gets a negative length.
    batch[record::kBatchHeaderBytes] = 1;
    support::Reseal(support::HeaderOf(batch), &batch);
  }
  Append(partition, std::move(batch));
}

void QueueWorkload::StepTransactions() {
  if (deps_.cluster.checker->image().FindTopic(kTransactionsTopic) == nullptr)
    return;
  const bool runs = !producers_.empty() && !producers_.back()->ended();
  // The next producer aborts the transaction that this one leaves open.
  if (decisions_.Chance(0.25) && runs && decisions_.Take("kill producer"))
    producers_.back()->End();
  if (!decisions_.Chance(0.1) || runs || !decisions_.Take("start producer"))
    return;
  producers_.push_back(std::make_shared<SimTransactionalProducer>(
      SimTransactionalProducer::Deps{deps_.scheduler, deps_.loop,
                                     deps_.cluster.links, deps_.cluster.brokers,
                                     &transactional_, &transaction_checker_,
                                     &shared_},
      &id_));
  producers_.back()->Start();
}

void QueueWorkload::StartWorkers(const SimQueue& queue) {
  if (!started_.insert(queue.name).second) return;
  const SimQueueWorker::Deps deps{deps_.scheduler,     deps_.loop,
                                  deps_.cluster.links, deps_.cluster.brokers,
                                  &checker_,           &phase_};
  for (int64_t left = 1 + Draw(2); left >= 0; --left) {
    if (left > 0) {
      workers_.push_back(std::make_unique<SimNativeWorker>(deps, &queue));
    } else {
      workers_.push_back(
          std::make_unique<SimShareConsumer>(deps, &queue, &sessions_));
    }
    workers_.back()->Restart();
  }
}

std::shared_ptr<void> QueueWorkload::Intervene(QueueHistory& history,
                                               Offset finished_below,
                                               OffsetRange revived) {
  Intervention* const added = &history.interventions.emplace_back(
      Intervention{finished_below, revived, absl::InfiniteDuration()});
  return {nullptr, [this, added](void*) {
            added->arrives_until = Now() + kCallDelayMax;
          }};
}

void QueueWorkload::Reset(QueueHistory& history, int64_t choice) {
  broker::QueueRouter* const router = AnyRouter();
  if (router == nullptr || history.log == nullptr) return;
  std::shared_ptr<void> call;
  v1::ResetQueueRequest request;
  request.set_queue(history.queue->name);
  request.set_topic(history.partition.name);
  if (choice % 8 == 0) {
    request.mutable_position()->set_end(true);
    call =
        Intervene(history, kBeyondAllOffsets, {Offset(0), kBeyondAllOffsets});
  } else {
    const int64_t floor = history.partition.compacted ? 0 : filler_;
    const Offset target(std::max(floor, history.log->end().value() - choice));
    request.mutable_position()->set_offset(target.value());
    call = Intervene(history, target, {target, kBeyondAllOffsets});
  }
  router->Reset(
      {}, std::move(request), Now() + kOperatorTimeout,
      [this, call](const absl::StatusOr<v1::ResetQueueResponse>& response) {
        if (response.ok() && !response->partitions(0).has_error())
          ++checker_.counts()[QueueCounts::kReset];
      });
}

void QueueWorkload::Requeue(QueueHistory& history, int64_t choice) {
  broker::QueueRouter* const router = AnyRouter();
  if (router == nullptr) return;
  Offset offset(std::max<int64_t>(history.stored.end().value() - choice, 0));
  for (const auto& [each, record] : history.stored.unfinished) {
    if (choice % 2 == 0 && record.state == queue::State::kDead) offset = each;
  }
  v1::RequeueRequest request;
  request.set_queue(history.queue->name);
  request.mutable_topic()->set_id(history.partition.key.topic.ToString());
  request.set_partition(history.partition.key.partition.value());
  request.add_offsets(offset.value());
  const auto call = Intervene(history, Offset(0), {offset, offset.Next()});
  router->Requeue(
      {}, std::move(request), Now() + kOperatorTimeout,
      [this, call, &history, offset,
       choice](const absl::StatusOr<v1::RequeueResponse>& response) {
        if (!response.ok() || response->results(0).has_error() ||
            response->results(0).already_unfinished())
          return;
        ++checker_.counts()[QueueCounts::kRequeue];
        checker_.CountIfEvicted("evicted requeues", history, offset);
        if (choice % 3 == 0 && history.log != nullptr &&
            !history.partition.compacted)
          RemoveSoon(history.partition.key, offset);
      });
}

void QueueWorkload::RemoveSoon(const TopicPartition& key, Offset offset) {
  deps_.loop->After(absl::Milliseconds(1), [this, key, offset] {
    if (phase_ == QueuePhase::kFaults &&
        offset < deps_.cluster.checker->CommittedEnd(key))
      ReplicationFaults::Trim(deps_.cluster, key, offset.Next());
  });
}

void QueueWorkload::DescribeQueues() {
  std::set<const SimQueue*> due;
  for (const QueueHistory& history : checker_.histories()) {
    for (const Intervention& each : history.interventions) {
      if (each.arrives_until < Now() && each.ended > Now())
        due.insert(history.queue);
    }
  }
  for (const SimQueue* const queue : due) {
    broker::QueueRouter* const router = AnyRouter();
    if (router == nullptr) continue;
    v1::DescribeQueueRequest request;
    request.set_queue(queue->name);
    request.set_records_max(3);
    router->Describe({}, std::move(request), Now() + kOperatorTimeout,
                     [this, queue, asked = Now()](const auto& response) {
                       if (response.ok())
                         checker_.OnDescribed(*queue, asked, *response);
                     });
  }
}

void QueueWorkload::PermitLetters(bool permitted) {
  ControllerNode* const leader = LeaderAmong(*deps_.cluster.controllers);
  if (leader == nullptr) return;
  refuses_letters_ = !permitted;
  if (!permitted) ++checker_.counts()[QueueCounts::kRefusingTopic];
  v1::AlterConfigRequest request;
  AddValue(queue::kTakesDeadLettersKey, permitted ? "true" : "false",
           AddChange(v1::SCOPE_KIND_TOPIC, deps_.letters.name, &request));
  leader->driver().Submit(std::move(request), [](const auto&) {});
}

bool QueueWorkload::IsPaused(const SimQueue& queue) const {
  return QueueChecker::IsPaused(deps_.cluster.checker->image(), queue);
}

void QueueWorkload::Pause(const SimQueue& queue, bool paused) {
  ControllerNode* const leader = LeaderAmong(*deps_.cluster.controllers);
  if (leader == nullptr) return;
  v1::AlterConfigRequest request;
  AddValue("queue.paused", paused ? "true" : "false",
           AddChange(v1::SCOPE_KIND_GROUP, queue.name, &request));
  leader->driver().Submit(std::move(request), [](const auto&) {});
}

void QueueWorkload::AddMemberTopic(const SimQueue& queue) {
  broker::QueueRouter* const router = AnyRouter();
  if (router == nullptr) return;
  broker::CoordinatorCall call;
  call.set_queue(queue.name);
  call.set_from_kafka(true);
  call.mutable_create()->add_names(deps_.letters.name);
  // The checker only demands that no worker gets these records.
  router->CallCoordinator(std::move(call), Now() + kOperatorTimeout,
                          [](const auto&) {});
}

void QueueWorkload::Step() {
  Decisions& d = decisions_;
  for (const SimPartition& partition : deps_.sources) Produce(partition);
  StepTransactions();
  for (const SimQueue& queue : queues_) {
    if (d.Chance(rates_.start) && !started_.contains(queue.name) &&
        d.Take("start workers", &queue - queues_.data()))
      StartWorkers(queue);
  }
  const int64_t choice = d.Draw(1, 25);
  if (d.Chance(rates_.die) && !workers_.empty() &&
      d.Take("kill worker", choice % std::ssize(workers_)))
    workers_[choice % workers_.size()]->Restart();
  const int64_t which = d.Draw(0, std::ssize(checker_.histories()));
  if (d.Chance(rates_.reset) && d.Take("reset", which, choice))
    Reset(checker_.histories()[which], choice);
  if (d.Chance(rates_.requeue) && d.Take("requeue", which, choice))
    Requeue(checker_.histories()[which], choice);
  if (d.Chance(refuses_letters_ ? 0.05 : rates_.refuse) &&
      d.Take(refuses_letters_ ? "permit letters" : "refuse letters"))
    PermitLetters(refuses_letters_);
  const SimQueue& chosen = queues_[choice % 2];
  const bool paused = IsPaused(chosen);
  if (d.Chance(paused ? 0.08 : rates_.pause) &&
      d.Take(paused ? "resume" : "pause", choice % 2))
    Pause(chosen, !paused);
  if (d.Chance(0.003) && d.Take("add a member's topic", choice % 2))
    AddMemberTopic(chosen);
  if (d.Chance(0.3)) DescribeQueues();
}

void QueueWorkload::Heal() {
  checker_.CheckAccount("at the end of the faults");
  phase_ = QueuePhase::kDraining;
  for (const auto& producer : producers_) producer->End();
  for (const SimQueue& queue : queues_) StartWorkers(queue);
}

std::string QueueWorkload::Settle() {
  if (!queue::CheckDeadLetterTopic(deps_.cluster.checker->image(),
                                   deps_.letters.name)
           .ok())
    PermitLetters(true);
  for (const SimQueue& queue : queues_) {
    if (IsPaused(queue)) Pause(queue, false);
  }
  DescribeQueues();
  const SimPartition& jobs = deps_.sources.front();
  const Offset end = checker_.LogOf(jobs.key).end();
  std::string missing = checker_.FindUnfinished(
      phase_ == QueuePhase::kHolding ? kSlowRecord : "");
  switch (phase_) {
    case QueuePhase::kFaults:
    case QueuePhase::kDraining:
      if (missing.empty()) missing = checker_.FindUnreportedRemoval();
      if (!missing.empty()) return missing;
      checker_.CheckReplacedRecords();
      checker_.CheckAccount("at the end");
      // The other phases take a fifth of a run.
      if (Draw(4) > 0) return "";
      phase_ = QueuePhase::kHolding;
      // The share consumers move to the leader of jobs.
      for (const auto& worker : workers_) worker->Restart();
      end_before_batch_ = end;
      append_at_ = Now();
      [[fallthrough]];
    case QueuePhase::kHolding:
      if (end == end_before_batch_ && Now() >= append_at_) {
        append_at_ = Now() + kAppendTimeout;
        record::BatchBuilder builder;
        builder.Append(deps_.loop->clock().WallMs(), kSlowRecord, kSlowRecord);
        for (int64_t i = 0; i < deps_.limits.unfinished_max; ++i)
          builder.Append(deps_.loop->clock().WallMs(), absl::StrCat(i), "fast");
        Append(jobs, builder.Finish());
      }
      if (end == end_before_batch_) return "the slow record is not committed";
      if (!missing.empty()) return missing + " behind a slow record";
      phase_ = QueuePhase::kReleasing;
      checker_.ExpectPunctuality();
      return "the slow record is not finished";
    case QueuePhase::kReleasing:
      break;
  }
  return missing;
}

}  // namespace barnabas::sim
