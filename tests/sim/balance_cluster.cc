#include "tests/sim/balance_cluster.h"

#include <algorithm>
#include <limits>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "controller/balance/observations.h"
#include "metadata/config/effective.h"
#include "proto/types/split_mix.h"
#include "tests/sim/balance_operator.h"

namespace barnabas::sim {
namespace {

constexpr int64_t kModelDiskBytes = int64_t{200} << 30;
// The default of balance.disk.percent.
constexpr int64_t kDiskPercentMax = 80;

std::string Listed(const std::vector<BrokerId>& ids) {
  return absl::StrJoin(ids, ",", absl::StreamFormatter());
}

}  // namespace

void BalanceOutcome::Add(const BalanceOutcome& other) {
  for (const auto& [goal, count] : other.copies) copies[goal] += count;
  cancelled += other.cancelled;
  hints += other.hints;
}

std::string BalanceOutcome::Text() const {
  std::string text;
  for (const auto& [goal, count] : copies)
    absl::StrAppend(&text, count, " copies for ", v1::BalanceGoal_Name(goal),
                    ", ");
  return absl::StrCat(text, cancelled, " cancelled, ", hints,
                      " hints followed");
}

BalanceOutcome BalanceCluster::Run(int64_t events) {
  world_.hooks().on_change =
      std::bind_front(&BalanceCluster::CheckChange, this);
  world_.Set("balance.stable.ms", "100s");
  world_.Set("balance.gone.ms", "300s");
  decisions_.BeginStep(world_.now());
  racks_ = Draw(1, 4);
  for (int i = Draw(3, 8); i > 0; --i) AddBroker();
  for (int i = Draw(1, 4); i > 0; --i) AddTopic();
  world_.Run();
  for (int64_t round = 0; round < events / 100 && outcome_.broken.empty();
       ++round) {
    decisions_.BeginStep(world_.now());
    if (decisions_.Chance(0.15)) Disturb();
    world_.Run();
  }
  EndFaults();
  for (int i = 0; i < 180 && !FindUnrepaired().empty(); ++i)
    world_.Run(absl::Minutes(1));
  if (const std::string name = FindUnrepaired(); !name.empty())
    Fail("B5: " + name + " does not regain its replicas");
  if (outcome_.broken.empty()) ComeToRest();
  if (outcome_.broken.empty()) CheckPinnedRacks();
  // A repair that lacks brokers may get another target during a restart. A
  // blocked repair or a full disk may then stop producers.
  if (outcome_.broken.empty() && world_.plan().status.moves().empty() &&
      world_.plan().findings.empty() &&
      std::all_of(world_.brokers().begin(), world_.brokers().end(),
                  [](const auto& each) { return each.second.FreeBytes() > 0; }))
    RestartAll();
  if (outcome_.broken.empty()) FollowAdvice();
  if (outcome_.broken.empty()) PauseCopies();
  outcome_.events = world_.totals().events;
  outcome_.terms = world_.totals().terms;
  outcome_.commits = world_.image().version().value();
  outcome_.decisions = decisions_.taken();
  return outcome_;
}

void BalanceCluster::AddBroker() {
  const std::string rack = absl::StrCat("rack", Draw(0, racks_));
  world_.AddBroker(rack, kModelDiskBytes * Draw(1, 3));
}

void BalanceCluster::AddTopic() {
  const int partitions = Draw(1, 17);
  const int factor = Draw(0, 4);
  const int busiest = Draw(16, 26);
  // Some topics grow for 100 minutes.
  const int64_t growth_max = Draw(0, 2) == 0 ? 1 : int64_t{1} << Draw(22, 26);
  world_.CreateTopic(
      absl::StrCat("t", world_.image().totals().topics), partitions, factor,
      [&] {
        const int64_t produced = decisions_.Draw(0, int64_t{1} << busiest);
        BalanceWorld::Content content{
            decisions_.Draw(0, int64_t{1} << Draw(24, 34)), produced,
            produced * Draw(0, 4), decisions_.Draw(0, growth_max)};
        content.bytes_max = content.bytes + 600 * content.growth;
        return content;
      });
  space_taken_ = world_.now();
}

void BalanceCluster::Disturb() {
  const int id = 100 + Draw(0, static_cast<int>(world_.brokers().size()));
  BalanceWorld::Broker& broker = world_.brokers()[id];
  const int choice = Draw(0, 24);
  if (destroyed_.contains(id)) return;
  if (!broker.running) {
    if (decisions_.Take("start", id)) world_.Start(id);
  } else if (choice < 3) {
    if (decisions_.Take("kill", id)) world_.Kill(id);
  } else if (choice < 5) {
    if (destroyed_.size() == 2 || !decisions_.Take("destroy", id)) return;
    world_.Kill(id);
    destroyed_.insert(id);
  } else if (choice < 8) {
    const int percent = Draw(70, 101);
    if (!decisions_.Take("fill the disk", id, percent)) return;
    broker.foreign_bytes += std::max<int64_t>(
        0, broker.disk_bytes / 100 * percent - broker.UsedBytes());
    broker.reports = choice > 5;
    space_taken_ = world_.now();
  } else if (choice < 10) {
    if (decisions_.Take("empty the disk", id)) broker.foreign_bytes = 0;
  } else if (choice == 10) {
    if (decisions_.Take("copy nothing", id)) broker.copies_new_replicas = false;
  } else if (choice == 11) {
    if (liar_ == 0 && decisions_.Take("lie", id)) BeginLying(id);
  } else if (choice == 12) {
    if (decisions_.Take("fail over")) world_.FailOver();
  } else if (choice == 13) {
    if (decisions_.Take("slow plans", id % 2))
      world_.set_slow_plans(id % 2 == 1);
  } else if (choice == 14) {
    if (decisions_.Take("set the clock"))
      world_.StepWallClock(absl::Hours(Draw(-30, 30)));
  } else {
    Command(id);
  }
}

void BalanceCluster::Command(int id) {
  const int choice = Draw(0, 10);
  if (choice < 3) {
    if (world_.brokers().size() < 10 && decisions_.Take("add a broker"))
      AddBroker();
  } else if (choice == 3) {
    if (decisions_.Take("create a topic")) AddTopic();
  } else if (choice == 4) {
    if (decisions_.Take("decommission", id)) world_.Decommission(id);
  } else if (choice < 8) {
    if (!decisions_.Take(choice == 5 ? "drain" : "undrain", id)) return;
    world_.Drain(id, choice == 5);
    space_taken_ = world_.now();
  } else if (choice == 8) {
    const int index = Draw(0, static_cast<int>(world_.contents().size()));
    if (!decisions_.Take("move by hand", index, id)) return;
    const TopicPartition key =
        std::next(world_.contents().begin(), index)->first;
    Move(key, {id, id == 100 ? 101 : 100});
    space_taken_ = world_.now();
  } else if (const int mode = Draw(0, 4);
             decisions_.Take("set the mode", mode)) {
    world_.Set("balance.mode", mode == 0   ? "off"
                               : mode == 1 ? "repair"
                                           : "full");
  }
}

void BalanceCluster::Move(const TopicPartition& key,
                          const std::vector<int>& replicas) {
  const LogIndex version = world_.image().version();
  world_.Move(key, replicas);
  const image::PartitionState& state = *world_.image().FindPartition(key);
  // After a cancellation, it is not known which replicas the user wants.
  if (replicas.empty()) {
    named_.erase(key);
  } else if (world_.image().version() != version) {
    named_[key] = planner::Without(state.replicas, state.removing);
  }
}

void BalanceCluster::BeginLying(int id) {
  liar_ = id;
  world_.brokers()[id].lie =
      [this, period = Draw(1, 300)](internal::v1::LoadReport& report) {
        uint64_t random = period + absl::ToInt64Seconds(world_.now()) / period;
        const auto wrong = [&](int64_t value) {
          random = SplitMix64(random);
          const int64_t values[] = {value,
                                    value,
                                    0,
                                    -1,
                                    value / 9,
                                    value * 9,
                                    std::numeric_limits<int64_t>::max()};
          return values[random % std::size(values)];
        };
        report.set_disk_total_bytes(wrong(report.disk_total_bytes()));
        report.set_disk_free_bytes(wrong(report.disk_free_bytes()));
        report.set_disk_full(wrong(0) < 0);
        for (auto& topic : *report.mutable_topics()) {
          for (int32_t& index : *topic.mutable_partitions())
            index = static_cast<int32_t>(wrong(index));
          for (int64_t& value : *topic.mutable_size_bytes())
            value = wrong(value);
          for (int64_t& value : *topic.mutable_produced_bytes())
            value = wrong(value);
        }
        if (random % 11 == 0) report.add_topics()->add_partitions(0);
      };
}

// Destroyed brokers, full disks and brokers that copy nothing remain.
void BalanceCluster::EndFaults() {
  if (decisions_.trace()) outcome_.AddEvent(world_.now(), "the faults end");
  world_.Set("balance.mode", "full");
  world_.set_slow_plans(false);
  for (auto& [id, broker] : world_.brokers()) {
    broker.lie = nullptr;
    broker.reports = true;
    const image::BrokerState* const state =
        world_.image().FindBroker(BrokerId(id));
    if (state != nullptr && !state->leaving) world_.Drain(id, false);
    if (!destroyed_.contains(id)) world_.Start(id);
  }
  world_.Run(absl::Minutes(2));
  for (const auto& [key, content] : world_.contents()) {
    const image::PartitionState& state = *world_.image().FindPartition(key);
    if (state.IsMoving() && state.placement.move_goal == 0) Move(key, {});
  }
}

bool BalanceCluster::HasOutage() const {
  int staying = 0;
  int down = 0;
  world_.image().ForEachBroker([&](const image::BrokerState& broker) {
    if (!broker.leaving) ++staying;
    if (!broker.leaving && broker.fenced) ++down;
  });
  return 3 * down > staying;
}

int64_t BalanceCluster::NeededBytes(BrokerId id) {
  int64_t needed = world_.brokers()[id.value()].foreign_bytes;
  for (const TopicPartition& each : world_.image().PartitionsOn(id))
    needed += world_.contents()[each].bytes;
  return needed;
}

std::string BalanceCluster::FindUnrepaired() {
  const image::ClusterImage& image = world_.image();
  if (HasOutage()) return "";
  for (const auto& [key, content] : world_.contents()) {
    const image::PartitionState& state = *image.FindPartition(key);
    if (!state.HasLeader() ||
        (state.IsMoving() && state.placement.move_goal == 0))
      continue;
    int good = 0;
    bool has_room = false;
    for (const auto& [id, broker] : world_.brokers()) {
      const image::BrokerState* const known = image.FindBroker(BrokerId(id));
      if (known == nullptr || !known->AcceptsNewReplicas()) continue;
      if (planner::Contains(state.isr, known->id) ||
          planner::Contains(planner::Without(state.replicas, state.adding),
                            known->id)) {
        ++good;
      } else {
        has_room |= broker.copies_new_replicas &&
                    NeededBytes(known->id) + content.bytes <
                        broker.disk_bytes / 100 * kDiskPercentMax;
      }
    }
    if (has_room && good < std::max(state.ReplicationFactor(),
                                    state.placement.wanted_replicas))
      return NameOf(key);
  }
  return "";
}

void BalanceCluster::ComeToRest() {
  for (auto& [id, broker] : world_.brokers()) broker.copies_new_replicas = true;
  for (auto& [key, content] : world_.contents()) content.growth = 0;
  // This ends the pauses and the averages that the faults have caused.
  world_.FailOver();
  const config::BalanceSettings settings(
      config::ClusterConfigOf(world_.image()));
  const BalanceWorld::Totals before = world_.totals();
  const absl::Duration end = world_.now() + absl::Hours(12);
  for (bool quiet = false; !quiet;) {
    const BalanceWorld::Totals last = world_.totals();
    quiet = true;
    for (const auto& [key, rest] : world_.plan().observations->rests)
      quiet &= !rest.space.Lasts(world_.now(), settings.Rest()) &&
               !rest.load.Lasts(world_.now(), settings.Rest());
    world_.Run(2 * settings.LoadWindow());
    quiet &= world_.totals().changes == last.changes &&
             world_.totals().copied_bytes == last.copied_bytes;
    const int64_t copies = world_.totals().copies - before.copies;
    if (world_.now() > end || copies > 4 * std::ssize(world_.contents()))
      return Fail(absl::StrCat("B2: the moves have not ended after ", copies,
                               " copies"));
  }
}

// The user's moves name two replicas.
void BalanceCluster::CheckPinnedRacks() {
  const auto rack_of = [this](BrokerId id) {
    return world_.brokers()[id.value()].rack;
  };
  const image::ClusterImage& image = world_.image();
  const auto accepts = [&](BrokerId id) {
    const image::BrokerState* const known = image.FindBroker(id);
    return known != nullptr && known->AcceptsNewReplicas();
  };
  for (const auto& [key, named] : named_) {
    const image::PartitionState& state = *image.FindPartition(key);
    const std::vector<BrokerId>& ids = state.replicas;
    if (HasOutage() || !state.HasLeader() || ids.size() != 2 ||
        !accepts(ids[0]) || !accepts(ids[1]) ||
        planner::Without(ids, named).empty() ||
        rack_of(ids[0]) != rack_of(ids[1]))
      continue;
    for (const auto& [id, broker] : world_.brokers()) {
      if (accepts(BrokerId(id)) && broker.rack != rack_of(ids[0]) &&
          NeededBytes(BrokerId(id)) + world_.contents()[key].bytes <
              broker.disk_bytes / 10 * 7)
        return Fail("B8: a repair has left " + NameOf(key) + " in one rack");
    }
  }
}

void BalanceCluster::FollowAdvice() {
  BalanceOperator person(&world_, kModelDiskBytes * 3);
  const std::string lasting = person.FollowAllAdvice([this](const auto& text) {
    ++outcome_.hints;
    space_taken_ = world_.now();
    if (decisions_.trace()) outcome_.AddEvent(world_.now(), text);
  });
  if (!lasting.empty()) Fail("B7: the advice does not help: " + lasting);
}

void BalanceCluster::PauseCopies() {
  if (decisions_.trace())
    outcome_.AddEvent(world_.now(), "the operator pauses the copies");
  world_.PauseCopies(true);
  const BrokerId added(world_.AddBroker("rack0", kModelDiskBytes * 3));
  int64_t replicas = 0;
  for (int minutes = 0; minutes < 15; ++minutes) {
    world_.Run(absl::Minutes(1));
    const int64_t now = world_.image().CountPartitionsOn(added);
    if (now == 0 && replicas > 0)
      return Fail("B9: a pause has cancelled the moves to a new broker");
    replicas = now;
  }
}

void BalanceCluster::RestartAll() {
  if (decisions_.trace())
    outcome_.AddEvent(world_.now(), "a rolling restart begins");
  const int64_t before = world_.totals().copies;
  decisions_.BeginStep(world_.now());
  const bool drains = decisions_.Chance(0.5);
  for (const auto& [id, broker] : world_.brokers()) {
    if (!broker.running || world_.image().FindBroker(BrokerId(id))->leaving)
      continue;
    if (drains) world_.Drain(id, true);
    world_.Kill(id);
    world_.StepWallClock(absl::Hours(Draw(0, 30)));
    world_.Run(absl::Seconds(Draw(10, drains ? 400 : 250)));
    world_.Start(id);
    world_.Drain(id, false);
    world_.Run(absl::Seconds(Draw(20, 150)));
  }
  world_.Run(absl::Minutes(5));
  if (world_.totals().copies > before)
    Fail("B4: a rolling restart has moved replicas");
}

void BalanceCluster::CheckChange(const TopicPartition& key,
                                 const image::PartitionState& before,
                                 const image::PartitionState& after) {
  const int goal = after.placement.move_goal;
  if (before.replicas == after.replicas) return;
  const std::string text = absl::StrCat(
      NameOf(key), ": replicas ", Listed(after.replicas), " adding ",
      Listed(after.adding), " removing ", Listed(after.removing), " in sync ",
      Listed(after.isr), " goal ", goal);
  for (const char each : text)
    outcome_.fingerprint = SplitMix64(outcome_.fingerprint + each);
  if (decisions_.trace() && outcome_.broken.empty())
    outcome_.AddEvent(world_.now(), text);
  const bool manual =
      goal == 0 && (before.placement.move_goal == 0 || after.placement.pinned);
  if (manual) return;
  if (after.isr.size() <
      std::min(planner::Without(before.isr, before.adding).size(),
               before.replicas.size() - before.adding.size()))
    Fail("B1: a move has lowered the in-sync replicas of " + text);
  if (before.IsMoving() && before.placement.move_goal == 0)
    Fail("B1: a user's move was changed: " + text);
  const std::vector<BrokerId> taken =
      planner::Without(after.removing, before.removing);
  if (after.placement.pinned && goal > v1::BALANCE_GOAL_REPLICAS &&
      (goal > v1::BALANCE_GOAL_SPACE ||
       (named_.contains(key) && planner::Without(taken, named_[key]) != taken)))
    Fail("B1: a pinned partition moves: " + text);
  outcome_.cancelled +=
      std::ssize(planner::Without(before.adding, after.replicas));
  for (const BrokerId target :
       planner::Without(after.replicas, before.replicas)) {
    ++outcome_.copies[goal];
    CheckRoom(key, before, target);
  }
}

void BalanceCluster::CheckRoom(const TopicPartition& key,
                               const image::PartitionState& before,
                               BrokerId target) {
  // The controller can know only what brokers have had the time to report.
  if (liar_ != 0 || world_.now() - space_taken_ <= absl::Minutes(1)) return;
  const image::ClusterImage& image = world_.image();
  const BalanceWorld::Broker& broker = world_.brokers()[target.value()];
  int64_t needed = broker.foreign_bytes;
  for (const TopicPartition& each : image.PartitionsOn(target)) {
    const BalanceWorld::Content& content = world_.contents()[each];
    if (image.FindPartition(each)->HasLeader())
      needed += std::max<int64_t>(content.bytes - 6 * content.growth, 0);
  }
  const std::string disk = " the disk of broker " + target.ToString();
  if (needed > broker.disk_bytes) Fail("B3: " + NameOf(key) + " fills" + disk);
  const bool requested =
      std::any_of(before.replicas.begin(), before.replicas.end(),
                  [&](BrokerId id) { return image.FindBroker(id)->leaving; });
  if (needed > broker.disk_bytes / 100 * kDiskPercentMax + 100 && !requested &&
      !world_.RefusesProducers(key, before))
    Fail("B6: " + NameOf(key) + " takes" + disk + " above the limit");
}

std::string BalanceCluster::NameOf(const TopicPartition& key) const {
  return absl::StrCat(world_.image().FindTopic(key.topic)->name, ":",
                      key.partition.value());
}

void BalanceCluster::Fail(const std::string& violation) {
  if (!outcome_.broken.empty()) return;
  outcome_.broken = violation;
  if (decisions_.trace())
    outcome_.AddEvent(world_.now(), world_.plan().status.ShortDebugString());
}

}  // namespace barnabas::sim
