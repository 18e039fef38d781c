#include "tests/sim/tiered_workload.h"

#include "absl/strings/str_cat.h"
#include "broker/archive/restore_plan.h"
#include "broker/remote/replica_restart.h"

namespace barnabas::sim {

TieredWorkload::TieredWorkload(const TieredChecker::Deps& deps,
                               Decisions* decisions, uint64_t seed,
                               Faults faults)
    : deps_(deps),
      decisions_(*decisions),
      seed_(seed),
      moves_clock_(faults.wrong_clock && seed % 3 == 0),
      has_wrong_leader_(faults.wrong_clock && !moves_clock_),
      store_(deps.loop, seed) {
  store_.late_ms_max = 3000;
  if (!faults.claim || seed % 7 != 0) return;
  store_.on_put = [this](const std::string& name) {
    if (!name.starts_with("floors/") || checker_.claimed()) return;
    checker_.CheckStore();
    store_.objects[archive::ClaimName(
        archive::NextClaim(checker_.ReadCatalog()),
        deps_.replicas->image().cluster_id(), Uuid::FromRandom(2, 2))] =
        "claim";
    checker_.OnClaimed();
    ++checker_.counts()["claims"];
  };
}

bool TieredWorkload::HasAll(const std::map<std::string, int64_t>& counts) {
  for (const char* name :
       {"manifests with pages", "complete points", "partial points", "sweeps",
        "claims", "evicted reads", "failed reads", "restores",
        "restores of topics", "backfilled reads", "wrong uploads"}) {
    if (!counts.contains(name)) return false;
  }
  return true;
}

v1::AlterConfigRequest TieredWorkload::Settings(bool evicting) const {
  v1::AlterConfigRequest request;
  v1::AlterConfig* const change = request.add_changes();
  change->mutable_scope()->set_kind(v1::SCOPE_KIND_CLUSTER);
  const std::pair<const char*, std::string> settings[] = {
      {"remote.storage.enable", "true"},
      {"local.retention.ms",
       evicting ? absl::StrCat(100 + seed_ % 1000) : "-2"},
      {"remote.point.interval.ms", "500"},
      {"remote.restore.window.ms", absl::StrCat(TieredChecker::kWindowMs)}};
  for (const auto& [key, value] : settings) {
    v1::SettingValue* const setting = change->add_settings();
    setting->set_key(key);
    setting->set_value(value);
  }
  return request;
}

void TieredWorkload::OnTask() {
  checker_.OnTask();
  faults_.OnTask();
}

void TieredWorkload::Step() {
  faults_.Step(has_wrong_leader_);
  // In some runs, it is away from the first eviction until all replicas are
  // repaired.
  if (seed_ % 11 < 2) {
    store_.away = checker_.counts().contains("evicted reads");
  } else if (decisions_.Chance(store_.away ? 0.04 : 0.005) &&
             decisions_.Take(store_.away ? "start the store"
                                         : "stop the store"))
    store_.away = !store_.away;
  const auto percent =
      static_cast<int>(std::max<int64_t>(0, decisions_.Draw(-15, 15)));
  if (decisions_.Chance(0.03) &&
      decisions_.Take("set the share of faulty calls", percent))
    store_.fault_percent = percent;
  BrokerNode& first = *deps_.brokers->front();
  const int64_t seconds = 3 * decisions_.Draw(0, 2);
  if (decisions_.Chance(0.1) && moves_clock_ && first.up() &&
      decisions_.Take("move the clock of the keeper", seconds))
    first.SetRemoteClockAhead(absl::Seconds(seconds));
  checker_.CheckStore();
  const BrokerNode* const reader =
      (*deps_.brokers)[decisions_.Draw(0, std::ssize(*deps_.brokers))].get();
  for (const SimPartition& partition : *deps_.partitions) {
    for (const auto& broker : *deps_.brokers)
      checker_.CheckReplica(
          *broker, partition,
          broker.get() == reader ? decisions_.Draw(0, 100) : 100);
  }
}

void TieredWorkload::HealForMoves() {
  deps_.replicas->image().ForEachTopic([this](const image::TopicState& topic) {
    for (const image::PartitionState& state : topic.partitions) {
      for (const BrokerId id : state.adding) {
        if (broker::MustReadStore(state, id)) store_.away = false;
      }
    }
  });
  if (store_.away)
    deps_.loop->After(absl::Seconds(1), [this] { HealForMoves(); });
}

void TieredWorkload::Heal() {
  faults_.Heal();
  store_.away = false;
  store_.fault_percent = 0;
  for (auto& [broker, route] : routes_) route.set_blocked(false);
  if (deps_.brokers->front()->up())
    deps_.brokers->front()->SetRemoteClockAhead(absl::ZeroDuration());
}

std::string TieredWorkload::LoseAllReplicas(
    absl::FunctionRef<void(const v1::ElectLeadersRequest&)> submit_and_wait) {
  const SimPartition& lost = deps_.partitions->front();
  if (lost.compacted || deps_.replicas->image().RemoteOf(lost.key).end() <=
                            deps_.replicas->TrimRequested(lost.key).value())
    return "";
  ++checker_.counts()["lost partitions"];
  const Offset saved = checker_.EndOfNewestPoint(lost.key);
  for (const auto& broker : *deps_.brokers) {
    if (broker->up()) broker->Kill();
    broker->RemoveLog(lost.key);
  }
  for (const auto& broker : *deps_.brokers) broker->Start();
  v1::ElectLeadersRequest request;
  request.set_unclean(true);
  request.add_topics()->mutable_topic()->set_name(lost.name);
  request.mutable_topics(0)->add_partitions(0);
  for (int round = 0; round < 300; ++round) {
    submit_and_wait(request);
    size_t complete = 0;
    for (const auto& broker : *deps_.brokers) {
      const auto replica = broker->up() ? broker->Find(lost.key) : nullptr;
      if (replica == nullptr) continue;
      const auto now =
          replica->Serve(std::nullopt, broker::ReadFrom::kAnyReplica);
      if (!now.ok()) continue;
      if (replica->leader()->leading() && now->log_end < now->remote.end)
        return "O2: after the loss of all logs, one leads below the remote end";
      if (replica->leader()->leading() && now->log_end < saved)
        return "O8: after the loss of all logs, one leads below the point";
      if (now->log_start == now->remote.start &&
          now->high_watermark >= now->remote.end)
        ++complete;
    }
    if (complete >= lost.replicas) return "";
  }
  return "O7: after the loss of all logs, the uploaded records are not served";
}

std::string TieredWorkload::SettleBackfill() {
  std::string missing;
  for (const auto& broker : *deps_.brokers) {
    for (const SimPartition& partition : *deps_.partitions) {
      const auto replica = broker->up() ? broker->Find(partition.key) : nullptr;
      if (replica == nullptr || partition.compacted) continue;
      const auto now =
          replica->Serve(std::nullopt, broker::ReadFrom::kAnyReplica);
      if (!checker_.CheckReplica(*broker, partition, 100) || !now.ok() ||
          now->local_start > now->log_start)
        absl::StrAppend(&missing, "\n  broker ", broker->id().value(),
                        " lacks old records of ", partition.name,
                        broker->RemoteProblems());
    }
  }
  return missing;
}

std::string TieredWorkload::Settle() {
  checker_.CheckStore();
  std::string missing;
  bool sweeps = true;
  for (const auto& broker : *deps_.brokers) {
    for (const SimPartition& partition : *deps_.partitions) {
      if (!checker_.CheckReplica(*broker, partition, 0))
        absl::StrAppend(&missing, "\n  broker ", broker->id().value(),
                        " does not serve all of ", partition.name);
    }
    if (!broker->up()) continue;
    const std::string problems = broker->RemoteProblems();
    if (problems.find("is in doubt") != std::string::npos) {
      // After a step of its clock, a broker deletes nothing for a long time.
      sweeps = false;
    } else if (!checker_.claimed()) {
      missing += problems;
    } else if (problems.find("belongs to a restore") == std::string::npos) {
      missing += "\n  a broker does not report the claim";
    }
  }
  return checker_.claimed() ? missing : checker_.FindBacklog(sweeps) + missing;
}

}  // namespace barnabas::sim
