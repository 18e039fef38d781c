#include "tests/sim/replication_faults.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "metadata/image/features.h"

namespace barnabas::sim {

ReplicationFaults::ReplicationFaults(
    const Deps& deps, absl::FunctionRef<int64_t(int64_t end)> draw)
    : deps_(deps) {
  const auto some = [&draw](double rate) {
    // Each kind of fault is disabled in half of all runs (swarm testing).
    const auto part = static_cast<double>(1 + draw(10));
    return draw(2) == 0 ? 0.0 : rate * part / 10;
  };
  rates_.kill = some(0.05 * deps.outages);
  rates_.power = some(0.05 * deps.outages);
  rates_.stop = some(0.04 * deps.outages);
  rates_.start = static_cast<double>(1 + draw(10)) / 40;
  rates_.lost_disk = some(deps.replaces_disks ? 0.3 : 0);
  rates_.lost_log = some(0.6);
  rates_.full_disk = some(0.01 * deps.outages);
  rates_.failed_journal = some(0.02 * deps.outages);
  rates_.controller = some(0.02 * deps.outages);
  rates_.cut = some(0.15 * deps.outages);
  rates_.trim = some(0.04);
  rates_.compact = some(deps.compacts ? 0.2 : 0);
  rates_.move = (some(0.06) + deps.moves) * deps.move_factor;
  rates_.minimum = some(0.05);
  rates_.all_down = some(0.02 * deps.outages) + deps.all_down;
  if (deps.before_start != nullptr) rates_.all_down += 0.008;
  planned_only_ = draw(8) == 0;
  if (!planned_only_) return;
  rates_.kill = rates_.power = rates_.controller = rates_.cut = 0;
  rates_.lost_disk = rates_.lost_log = rates_.full_disk = rates_.all_down = 0;
}

bool ReplicationFaults::IsCoveredWithout(const BrokerNode& broker,
                                         const SimPartition& partition) const {
  return !deps_.links->HasCuts() && !deps_.checker->HasWrongLog() &&
         std::any_of(deps_.brokers->begin(), deps_.brokers->end(),
                     [&](const std::unique_ptr<BrokerNode>& other) {
                       return other->id() != broker.id() &&
                              deps_.checker->IsComplete(*other, partition.key);
                     });
}

void ReplicationFaults::NoteUncleanEnd(const BrokerNode& broker) {
  for (const SimPartition& partition : *deps_.partitions) {
    if (partition.flush != FlushMode::kOs) continue;
    deps_.checker->OnLost(broker.id(), partition.key);
  }
}

bool ReplicationFaults::MayEndUncleanly(const BrokerNode& broker) const {
  return std::all_of(deps_.partitions->begin(), deps_.partitions->end(),
                     [&](const SimPartition& partition) {
                       return partition.flush == FlushMode::kDisk ||
                              IsCoveredWithout(broker, partition);
                     });
}

bool ReplicationFaults::MayLoseLog(const BrokerNode& broker,
                                   const SimPartition& partition) const {
  const image::PartitionState* state =
      deps_.checker->image().FindPartition(partition.key);
  if (std::count(state->replicas.begin(), state->replicas.end(), broker.id()) ==
      0)
    return true;
  // At earlier levels, its last report may leave no other replica eligible.
  const image::ClusterImage& image = deps_.checker->image();
  if (image::LevelOf(image, image::kMetadataFeature) < image::kLastCopyLevel &&
      !state->HasLeader() && !image.FindBroker(broker.id())->fenced)
    return false;
  return IsCoveredWithout(broker, partition);
}

void ReplicationFaults::Step() {
  if (deps_.decisions->Chance(rates_.all_down) &&
      deps_.decisions->Take("end all brokers")) {
    EndAllBrokers();
  }
  for (const auto& broker : *deps_.brokers) OnBroker(*broker);
  for (const auto& controller : *deps_.controllers) OnController(*controller);
  OnLinks();
  if (deps_.deposes_unnoticed && !planned_only_) DeposeUnnoticed();
  for (const SimPartition& partition : *deps_.partitions) {
    OnPartition(partition);
  }
}

void ReplicationFaults::EndAllBrokers() {
  if (deps_.checker->IsLossPending()) return;
  const bool syncs = std::all_of(
      deps_.partitions->begin(), deps_.partitions->end(),
      [](const SimPartition& each) { return each.flush == FlushMode::kDisk; });
  const bool power = deps_.decisions->Chance(0.5);
  for (const auto& broker : *deps_.brokers) {
    if (!broker->up()) continue;
    ++(syncs ? counts_.crashes : counts_.clean_stops);
    if (!syncs) {
      broker->BeginStop();
    } else if (power) {
      broker->CutPower();
    } else {
      broker->Kill();
    }
  }
}

void ReplicationFaults::OnBroker(BrokerNode& broker) {
  if (!broker.up()) return OnStoppedBroker(broker);
  Decisions& d = *deps_.decisions;
  const int64_t id = broker.id().value();
  const bool kill = d.Chance(rates_.kill);
  const bool power = d.Chance(rates_.power);
  const bool stop = d.Chance(rates_.stop);
  const bool full = d.Chance(rates_.full_disk);
  const int64_t room = d.Draw(0, 4096);
  if (d.Chance(0.1)) broker.SetFreeBytes(std::nullopt);
  // Clients must not notice this.
  if (d.Chance(rates_.failed_journal) && d.Take("fail the journal", id)) {
    broker.files().plan()->Fail(
        {.action = support::FileAction::kSync, .path_part = "/journal"});
  }
  if (deps_.checker->IsLossPending()) return;
  if ((kill || power) && MayEndUncleanly(broker) &&
      d.Take(power ? "cut power" : "kill", id)) {
    ++counts_.crashes;
    NoteUncleanEnd(broker);
    return power ? broker.CutPower() : broker.Kill();
  }
  if (stop && d.Take("stop", id)) {
    ++counts_.clean_stops;
    return broker.BeginStop();
  }
  if (full && d.Take("fill disk", id, room)) {
    ++counts_.full_disks;
    broker.SetFreeBytes(room);
  }
}

void ReplicationFaults::OnStoppedBroker(BrokerNode& broker) {
  Decisions& d = *deps_.decisions;
  const int64_t id = broker.id().value();
  const bool start = d.Chance(rates_.start);
  const bool power = d.Chance(rates_.power);
  const bool lost_disk = d.Chance(rates_.lost_disk);
  const bool lost_log = d.Chance(rates_.lost_log);
  const auto which = static_cast<size_t>(
      d.Draw(0, static_cast<int64_t>(deps_.partitions->size())));
  // A killed process counts as if the machine had lost power.
  if (power && d.Take("cut power while down", id)) broker.CutPower();
  if (!start) return;
  const bool may_lose_all =
      std::all_of(deps_.partitions->begin(), deps_.partitions->end(),
                  [&](const SimPartition& partition) {
                    return MayLoseLog(broker, partition);
                  });
  const SimPartition& partition = (*deps_.partitions)[which];
  if (deps_.before_start != nullptr && !deps_.before_start(broker)) return;
  const bool pending =
      deps_.checker->IsLossPending() || deps_.checker->HasWrongLog();
  if (lost_disk && !pending && may_lose_all && d.Take("replace disk", id)) {
    ++counts_.lost_disks;
    for (const SimPartition& each : *deps_.partitions) {
      deps_.checker->OnLost(broker.id(), each.key);
    }
    broker.ReplaceDisk();
  } else if (lost_log && !pending && broker.stopped_cleanly() &&
             MayLoseLog(broker, partition) &&
             broker.HasRecords(partition.key) &&
             d.Take("remove log", id, static_cast<int64_t>(which))) {
    ++counts_.lost_logs;
    deps_.checker->OnLost(broker.id(), partition.key);
    broker.RemoveLog(partition.key);
  }
  if (d.Take("start", id)) broker.Start();
}

void ReplicationFaults::OnController(ControllerNode& controller) {
  Decisions& d = *deps_.decisions;
  const int64_t id = controller.self().id.value();
  const bool start = d.Chance(0.2);
  const bool crash = d.Chance(rates_.controller);
  if (!controller.up()) {
    if (start && d.Take("start controller", id)) controller.Start();
  } else if (crash && d.Take("crash controller", id)) {
    ++counts_.crashes;
    controller.Crash();
  }
}

void ReplicationFaults::DeposeUnnoticed() {
  Decisions& d = *deps_.decisions;
  const int32_t id =
      (*deps_.brokers)[d.Draw(0, std::ssize(*deps_.brokers))]->id().value();
  if (d.Chance(0.005) && deposed_steps_ == 0 &&
      d.Take("cut from all controllers", id)) {
    deposed_ = id;
    deposed_steps_ = deps_.isolates_deposed ? 80 : 40;
  }
  if (deposed_steps_ == 0) return;
  if (--deposed_steps_ == 0) return deps_.links->Heal();
  if (deps_.checker->IsLossPending()) return;
  for (const auto& controller : *deps_.controllers) {
    deps_.links->Cut(deposed_, controller->self().id.value());
    deps_.links->Cut(controller->self().id.value(), deposed_);
  }
  if (!deps_.isolates_deposed) return;
  for (const auto& broker : *deps_.brokers) {
    deps_.links->Cut(deposed_, broker->id().value());
    deps_.links->Cut(broker->id().value(), deposed_);
  }
}

void ReplicationFaults::OnLinks() {
  Decisions& d = *deps_.decisions;
  const auto controllers = static_cast<int64_t>(deps_.controllers->size());
  const int64_t nodes =
      controllers + static_cast<int64_t>(deps_.brokers->size());
  const int64_t a = d.Draw(0, nodes);
  const int64_t b = d.Draw(0, nodes);
  const bool both = d.Chance(0.6);
  const bool cut = d.Chance(rates_.cut);
  if (d.Chance(0.04)) {
    deps_.links->Heal();
    deps_.quorum->Heal();
  }
  if (!cut || a == b || !d.Take(both ? "cut" : "cut one way", a, b)) return;
  ++counts_.cut_links;
  const auto controller = [&](int64_t index) {
    return index < controllers
               ? (*deps_.controllers)[static_cast<size_t>(index)].get()
               : nullptr;
  };
  const auto id = [&](int64_t index) {
    if (index < controllers) return controller(index)->self().id.value();
    return (*deps_.brokers)[static_cast<size_t>(index - controllers)]
        ->id()
        .value();
  };
  const auto cut_one = [&](int64_t from, int64_t to) {
    if (controller(from) != nullptr && controller(to) != nullptr) {
      deps_.quorum->Cut(controller(from)->key(), controller(to)->key());
    } else if (!deps_.checker->IsLossPending()) {
      deps_.links->Cut(id(from), id(to));
    }
  };
  cut_one(a, b);
  if (both) cut_one(b, a);
}

void ReplicationFaults::OnPartition(const SimPartition& partition) {
  Decisions& d = *deps_.decisions;
  const int64_t number = &partition - deps_.partitions->data();
  const bool trim = d.Chance(rates_.trim);
  const bool compact = d.Chance(rates_.compact);
  const bool move = d.Chance(rates_.move);
  const int64_t part = d.Draw(0, 100);
  const int64_t which = d.Draw(0, static_cast<int64_t>(deps_.brokers->size()));
  if (partition.compacted) {
    BrokerNode& broker = *(*deps_.brokers)[static_cast<size_t>(which)];
    if (compact && broker.up() &&
        d.Take("compact", number, broker.id().value())) {
      broker.Compact(partition.key);
    }
  } else if (trim && d.Take("trim", number, part)) {
    const Offset end = deps_.checker->CommittedEnd(partition.key);
    if (Trim(deps_, partition.key, Offset(end.value() * part / 100)))
      ++counts_.trims;
  }
  const bool minimum = d.Chance(rates_.minimum);
  // Either could let a wrong log commit records without the replica that would
  // refuse it.
  if (deps_.checker->HasWrongLog()) return;
  if (minimum && partition.min_varies &&
      d.Take("set minimum", number, 1 + part % 2)) {
    SetMinimum(partition, 1 + part % 2);
  }
  // A move could remove the last replica that has the records.
  if (move && !deps_.checker->IsLossPending() &&
      partition.replicas < deps_.brokers->size() &&
      d.Take("move", number, which)) {
    Move(partition, which);
  }
}

bool ReplicationFaults::Trim(const Deps& deps, const TopicPartition& key,
                             Offset target) {
  const image::PartitionState* state = deps.checker->image().FindPartition(key);
  for (const auto& broker : *deps.brokers) {
    if (broker->id() != state->leader || !broker->up()) continue;
    deps.checker->OnTrimRequested(key, broker->id(), target);
    broker->Trim(
        key, target,
        [checker = deps.checker, key, target](const absl::Status& result) {
          if (result.ok()) checker->OnTrimmed(key, target);
        });
    return true;
  }
  return false;
}

void ReplicationFaults::SetMinimum(const SimPartition& partition,
                                   int64_t minimum) {
  ControllerNode* const leader = LeaderAmong(*deps_.controllers);
  if (leader == nullptr) return;
  v1::AlterConfigRequest request;
  v1::AlterConfig* const change = request.add_changes();
  change->mutable_scope()->set_kind(v1::SCOPE_KIND_TOPIC);
  change->mutable_scope()->set_name(partition.name);
  v1::SettingValue* const setting = change->add_settings();
  setting->set_key("min.insync.replicas");
  setting->set_value(absl::StrCat(minimum));
  leader->driver().Submit(std::move(request), [](const auto&) {});
}

void ReplicationFaults::Move(const SimPartition& partition, int64_t first) {
  ControllerNode* const leader = LeaderAmong(*deps_.controllers);
  if (leader == nullptr) return;
  ++counts_.moves;
  v1::ReassignPartitionsRequest request;
  v1::PartitionReassignment* const move = request.add_partitions();
  move->mutable_topic()->set_name(
      deps_.checker->image().FindTopic(partition.key.topic)->name);
  move->set_partition(partition.key.partition.value());
  const size_t count = deps_.brokers->size();
  for (size_t i = 0; i < partition.replicas; ++i) {
    const size_t next = (static_cast<size_t>(first) + i) % count;
    move->add_replicas((*deps_.brokers)[next]->id().value());
  }
  leader->driver().Submit(std::move(request), [](const auto&) {});
}

void ReplicationFaults::Heal() {
  deps_.links->Heal();
  deps_.quorum->Heal();
  for (const auto& controller : *deps_.controllers) {
    if (!controller->up()) controller->Start();
  }
  for (const auto& broker : *deps_.brokers) {
    broker->files().plan()->Clear();
    if (!broker->up()) broker->Start();
  }
}

}  // namespace barnabas::sim
