// The part of ReplicatedCluster that only mixed runs use: their conditions, the
// lasting fault, and the last check of health.

#include <functional>
#include <memory>

#include "absl/strings/str_cat.h"
#include "proto/types/internal_topics.h"
#include "tests/sim/lasting_phase.h"
#include "tests/sim/queue_workload.h"
#include "tests/sim/replicated_cluster.h"
#include "tests/sim/tiered_workload.h"

namespace barnabas::sim {

void ReplicatedCluster::StepConditions() {
  Decisions& d = decisions_;
  BrokerNode& broker = *brokers_[d.Draw(0, std::ssize(brokers_))];
  const int32_t id = broker.id().value();
  const int64_t bytes = 4 * kKiB << d.Draw(0, 5);
  if (d.Chance(0.03) && mix_.slow_links &&
      d.Take("limit the rate of the links to", id, bytes)) {
    ++outcome_.mixed["slow links"];
    for (const auto& other : brokers_)
      links_.SetRate(other->id().value(), id, bytes);
  }
  if (d.Chance(0.05) && mix_.small_disks && broker.up() &&
      d.Take("resize the disk", id, bytes)) {
    // Early eviction begins when less than a fifth of the disk is free.
    broker.SetDiskBytes(broker.used_bytes() * 9 / 8 + bytes);
  }
  if (d.Chance(0.015) && mix_.partial_store &&
      d.Take("block the store for", id)) {
    ++outcome_.mixed["blocked stores"];
    tiered_->RouteOf(broker.id()).set_blocked(true);
  }
}

void ReplicatedCluster::EndConditions() {
  links_.ClearRates();
  for (const auto& broker : brokers_) {
    broker->SetDiskBytes(std::nullopt);
    if (mix_.tiering) tiered_->RouteOf(broker->id()).set_blocked(false);
  }
}

void ReplicatedCluster::RunLastingPhase() {
  if (mix_.lasting_fault == LastingFault::kNone || IsBroken()) return;
  const auto steady = CreateTopic("steady", PlainSettings());
  const auto strict = CreateTopic("strict", PlainSettings(), /*replicas=*/2);
  const auto tasks =
      mix_.queues ? CreateTopic("tasks", PlainSettings()) : SimPartition();
  if (!steady.has_value() || !strict.has_value() || !tasks.has_value() ||
      ((mix_.queues || mix_.transactions) &&
       !CreateInternalTopic(kOffsetsTopic)) ||
      (mix_.transactions && !CreateInternalTopic(kTransactionsTopic)) ||
      (mix_.queues && !Submit(LastingPhase::Settings())) ||
      (mix_.tiering && !Submit(tiered_->Settings())))
    return controller_checker_.Break("P16: the cluster creates no topics");
  CheckLiveness();
  CheckHealthSettles();
  if (IsBroken()) return;
  Note("the phase with a lasting fault begins");
  lasting_ = std::make_unique<LastingPhase>(LastingPhase::Deps{
      .mix = mix_,
      .cluster = Parts(),
      .scheduler = &scheduler_,
      .loop = &loop_,
      .violations = &controller_checker_,
      .health = &health_,
      .tiered = tiered_.get(),
      .counts = &outcome_.mixed,
      .wait = std::bind_front(&ReplicatedCluster::RunUntil, this),
      .steady = *steady,
      .strict = *strict,
      .tasks = *tasks,
      .unfinished_max =
          mix_.queues ? queue_limits_->partition.unfinished_max : 0});
  lasting_->Run();
  CheckLiveness();
  CheckHealthSettles();
}

void ReplicatedCluster::CheckHealthSettles() {
  CheckSettles("H3", HealthChecker::kStallMax,
               [this] { return health_.Settle(); });
}

void ReplicatedCluster::CountMixedEvents() {
  NamedCounts& counts = outcome_.mixed;
  for (const auto& broker : brokers_) {
    counts["early evictions"] += broker->counts().early_evictions;
    counts["full disks"] += broker->counts().full_disks;
    counts["nested tasks"] += broker->counts().nested_tasks;
  }
  counts["reported stalls"] = health_.counts().reported_stalls;
  if (queues_ == nullptr) return;
  for (const auto& [name, count] : queues_->checker().named_counts())
    counts[name] += count;
}

}  // namespace barnabas::sim
