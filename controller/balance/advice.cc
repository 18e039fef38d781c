#include "controller/balance/advice.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace barnabas::balance {

Advice AdviceFor(const ClusterModel& model, v1::BalanceGoal goal,
                 Obstacle obstacle, int partition) {
  const std::string name = absl::StrCat(model.layout().TopicOf(partition).name,
                                        ":", model.layout().IndexOf(partition));
  const bool repairs = goal == v1::BALANCE_GOAL_REPLICAS;
  switch (obstacle) {
    case Obstacle::kNoLeader:
      return {name + " has no leader to copy from",
              "start a broker that has its records, or give them up with "
              "barnabas partition move and partition elect --unclean",
              /*passes=*/true};
    case Obstacle::kManualMove:
      return {"a user is moving " + name,
              "if that move cannot end: barnabas partition cancel " + name,
              /*passes=*/true};
    case Obstacle::kNoSize:
      return {"no replica has reported the size of " + name,
              "wait, or check the log of its leader", /*passes=*/true};
    case Obstacle::kNoBroker:
      return {"no further broker can take a replica of " + name,
              "add a broker, or start or undrain one"};
    case Obstacle::kStalled:
      return {"the copy of " + name +
                  " does not advance, and no other broker can take it",
              "check the new replica's log, and "
              "replica.catchup.max.bytes.per.second"};
    case Obstacle::kPaused:
      return {"the copy of " + name + " is paused",
              absl::StrCat("raise replica.catchup.max.bytes.per.second, which "
                           "barnabas config describe broker/",
                           model.layout().StateOf(partition).leader.value(),
                           " shows")};
    case Obstacle::kPinned:
      return {"a user has pinned " + name, "barnabas partition unpin " + name};
    case Obstacle::kResting:
      return {name + " has recently moved for space or load",
              "wait, or barnabas partition move " + name, /*passes=*/true};
    case Obstacle::kNoReport:
      return {"it has sent no fresh, valid report of its disk",
              "wait, or check its log and its disk", /*passes=*/true};
    case Obstacle::kNoSpace:
      // A further broker does not give this one its share of the replicas.
      return {"it has too little space for " + name,
              repairs ? "add a broker, free or enlarge its disk, or raise "
                        "balance.disk.percent"
                      : "free or enlarge its disk"};
    case Obstacle::kFailedMove:
      return {"a move to it has failed, so it gets none for a while",
              "check its log and its disk; a restart ends the pause"};
  }
  return {};
}

Advice AdviceForOutage(const MoveSchedule& schedule) {
  return {schedule.outage(),
          "start them, or barnabas broker decommission ID --move",
          /*passes=*/true};
}

Advice AdviceForFullDisk(const ClusterModel& model, int broker,
                         const PlanDraft::FullDisk& why) {
  if (why.has_other_files)
    return {"other files alone exceed it",
            "delete them, enlarge the disk, or raise balance.disk.percent"};
  if (why.obstacle.has_value())
    return AdviceFor(model, v1::BALANCE_GOAL_SPACE, *why.obstacle,
                     why.partition);
  // A move to another rack could put two replicas of a partition there.
  const std::string& rack = model.brokers()[broker].state->rack;
  const bool needs_rack =
      !rack.empty() &&
      std::any_of(model.brokers().begin(), model.brokers().end(),
                  [&](const auto& each) { return each.state->rack != rack; });
  // A move leaves its target five points below the limit.
  const bool needs_size =
      why.smallest_bytes >
      (model.settings().disk_share - 0.05) * model.brokers()[broker].capacity;
  return {"no replica can leave it",
          absl::StrCat("add a broker", needs_rack ? " in rack " + rack : "",
                       needs_size ? " with a larger disk" : "",
                       ", enlarge the disks, or lower the retention")};
}

Advice AdviceForDisk(const PlanDraft& draft, const MoveSchedule& schedule,
                     int broker) {
  const ClusterModel& model = draft.model();
  const ClusterModel::Broker& facts = model.brokers()[broker];
  const auto full = draft.full_disks().find(broker);
  const bool stays = full != draft.full_disks().end();
  if (stays && full->second.has_other_files)
    return AdviceForFullDisk(model, broker, full->second);
  if (facts.leaving)
    return {"the broker is leaving", "barnabas cluster balance"};
  if (facts.state->draining) {
    return {"no replica leaves a draining broker",
            "barnabas broker undrain " + facts.state->id.ToString()};
  }
  if (!schedule.IsOn(v1::BALANCE_GOAL_SPACE)) {
    return {"balance.mode is off",
            "barnabas config set cluster balance.mode=repair"};
  }
  if (!schedule.outage().empty()) return AdviceForOutage(schedule);
  if (stays) return AdviceForFullDisk(model, broker, full->second);
  return {"replicas will move off it if they can",
          "wait; barnabas cluster balance shows the moves", /*passes=*/true};
}

}  // namespace barnabas::balance
