#include "tests/sim/mirror_cluster.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <utility>

#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "tools/mirror/offset_sync.h"
#include "tools/mirror/promotion.h"
#include "tools/mirror/record_copier.h"
#include "tools/mirror/restore_check.h"
#include "tools/mirror/topic_sync.h"

namespace barnabas::sim {
namespace {

constexpr absl::Duration kMirrorStep = absl::Milliseconds(100);
constexpr int64_t kEventsPerMirrorStep = 16;
// Longer than the source keeps tombstones.
constexpr absl::Duration kMirrorPauseMax = absl::Seconds(40);
constexpr absl::Duration kCommandWaitMax = absl::Seconds(30);
constexpr const char* kCommandNames[] = {"promote", "cancel", "fail over",
                                         "resume", "accept the loss of"};

Decisions BegunDecisions(const SimOptions& options) {
  Decisions decisions(options);
  decisions.BeginStep({});
  return decisions;
}

}  // namespace

MirrorCluster::MirrorCluster(const SimOptions& options)
    : decisions_(BegunDecisions(options)),
      scheduler_(options),
      source_(&scheduler_,
              {.fetches_by_name = decisions_.Chance(0.5), .unsteady = true}) {
  target_.set_metadata_delay(
      absl::Milliseconds(decisions_.Chance(0.5) ? 50 : 3000));
  if (decisions_.Chance(0.3)) target_.set_retention(absl::Seconds(15));
  if (decisions_.Chance(0.6)) target_.Upgrade();
}

MirrorProcess* MirrorCluster::StartProcess(bool is_runner) {
  return &processes_.emplace_back(
      &scheduler_, &source_, &target_,
      absl::StrCat(is_runner ? "runner " : "command ", processes_.size()),
      is_runner);
}

MirrorProcess* MirrorCluster::StartRunner() {
  MirrorProcess* const process = StartProcess(/*is_runner=*/true);
  const auto tasks = std::make_shared<mirror::CopyTasks>();
  scheduler_.Spawn([this, process, tasks] {
    mirror::TopicSync topics(process->link());
    mirror::OffsetSync offsets(process->link(), absl::Seconds(3),
                               absl::Seconds(5));
    while (process->Wait(absl::Seconds(1))) {
      const auto described = process->Describe();
      const auto found = process->Topics({}, -1);
      if (!described.ok() || !found.ok()) continue;
      *tasks = mirror::TasksOf(
          mirror::TopicsIn(*described, v1::MIRROR_STATE_COPYING), *found);
      topics.Step(*described, *found);
      if (process->alive() && std::exchange(runners_changed_, false))
        offsets.ForgetCommits();
      offsets.Step(*described);
    }
  });
  for (int32_t broker = 0; broker < MirrorSource::kBrokers; ++broker) {
    scheduler_.Spawn([process, tasks, broker] {
      mirror::RecordCopier copier(process->link());
      while (process->alive()) {
        const std::vector<mirror::CopyTask> own = (*tasks)[broker];
        copier.Assign(own);
        copier.CopyOnce({4000, 1500, absl::Milliseconds(700)});
        if (own.empty()) process->Wait(absl::Seconds(1));
      }
    });
  }
  return process;
}

void MirrorCluster::Disturb(MirrorProcess* process, int64_t number,
                            double rate) {
  const absl::Duration time = kMirrorPauseMax * decisions_.Draw(1, 100) /
                              (decisions_.Chance(0.4) ? 100 : 1000);
  const int64_t kind = decisions_.Draw(0, MirrorProcess::kCallKinds);
  if (decisions_.Chance(rate) && decisions_.Take("kill", number)) {
    process->Say("is killed");
    process->Kill();
  }
  if (decisions_.Chance(rate) && decisions_.Take("pause", number))
    process->Pause(time);
  if (decisions_.Chance(4 * rate) && decisions_.Take("stall", number, kind))
    process->Stall(static_cast<MirrorProcess::CallKind>(kind), time);
  if (decisions_.Chance(3 * rate) && decisions_.Take("lose calls of", number))
    process->Disturb(time);
}

void MirrorCluster::StepRunners() {
  for (int64_t i = 0; i < std::ssize(runners_); ++i) {
    Disturb(runners_[i], i, 0.0015);
    if (decisions_.Chance(0.01) && !runners_[i]->alive())
      runners_[i] = StartRunner();
  }
  if (decisions_.Chance(0.0005) && decisions_.Take("pause all runners")) {
    for (MirrorProcess* runner : runners_) runner->Pause(kMirrorPauseMax);
  }
}

void MirrorCluster::RestoreSource() {
  scheduler_.Trace("the source is restored");
  for (MirrorSource::Topic& topic : source_.topics()) {
    const bool emptied = scheduler_.OneIn(2);
    const int64_t lost_batches = scheduler_.OneIn(4) ? 3 : 0;
    for (MirrorSourceLog& log : topic.logs) log.Restore(lost_batches, emptied);
  }
  source_.PublishRestore();
  target_.OnRestore();
}

void MirrorCluster::DisturbSwitch() {
  using Kind = MirrorProcess::CallKind;
  for (int64_t i = 0; i < std::ssize(runners_); ++i) {
    for (const Kind kind :
         {Kind::kCommit, Kind::kTakeId, Kind::kDescribe, Kind::kAppend}) {
      if (decisions_.Chance(0.2) &&
          decisions_.Take("stall", i, static_cast<int>(kind)))
        runners_[i]->Stall(kind, scheduler_.UpTo(absl::Seconds(20)));
    }
  }
  if (decisions_.Chance(0.3) && decisions_.Take("let a transaction hang"))
    workload_.Hang(decisions_.Draw(0, 3));
}

void MirrorCluster::StepOperator() {
  const Operation* const last =
      operations_.empty() ? nullptr : &operations_.back();
  const bool busy = last != nullptr && last->process->alive();
  const bool cancelled = last != nullptr && last->command == Command::kCancel;
  if (decisions_.Chance(busy ? 0.001 : 0.03) &&
      decisions_.Take("start the consumers"))
    workload_.SetMembers(true);
  if (busy) Disturb(last->process, -1, hasty_ ? 0.004 : 0.001);
  // A script may promote directly after a cancellation.
  if (!decisions_.Chance(busy                  ? 0.008
                         : cancelled && hasty_ ? 0.2
                                               : 0.02) ||
      (busy && !hasty_))
    return;
  const Command command =
      fails_over_ && decisions_.Chance(0.4)          ? Command::kFailOver
      : source_.restored() && decisions_.Chance(0.3) ? Command::kAcceptLoss
      : decisions_.Chance(0.1)                       ? Command::kResume
      : decisions_.Chance(hasty_ ? 0.3 : 0.1)        ? Command::kCancel
                                                     : Command::kPromote;
  const int64_t topic = decisions_.Chance(0.4) ? -1 : decisions_.Draw(0, 3);
  if (!decisions_.Take(kCommandNames[static_cast<int>(command)], topic)) return;
  if (command == Command::kPromote && decisions_.Chance(0.9))
    workload_.SetMembers(false);
  DisturbSwitch();
  // M4 assumes that a cancellation ends before a promotion checks its fence.
  MirrorProcess* const process =
      Start(command, topic < 0 ? "" : absl::StrCat("t", topic)).process;
  if (command == Command::kCancel)
    scheduler_.After(absl::Seconds(2), [process] { process->Kill(); });
  Disturb(process, -1, 0.04);
}

const MirrorCluster::Operation& MirrorCluster::Start(Command command,
                                                     const std::string& topic) {
  MirrorProcess* const process = StartProcess(/*is_runner=*/false);
  Operation& operation = operations_.emplace_back(Operation{process, command});
  process->Say(
      absl::StrCat(kCommandNames[static_cast<int>(command)], " ", topic));
  scheduler_.Spawn([this, &operation, process, topic] {
    operation.result = Execute(process->link(), operation.command, topic);
    process->Say(absl::StrCat("ends ", operation.result.message()));
    process->Kill();
  });
  return operation;
}

absl::Status MirrorCluster::Execute(const mirror::Link& link, Command command,
                                    const std::string& topic) {
  ASSIGN_OR_RETURN(const auto described, link.target->Describe());
  mirror::CopiedTopics topics;
  for (const mirror::CopiedTopic& each : described.topics()) {
    const v1::MirrorState state = each.copy().state();
    const bool stopped = state == v1::MIRROR_STATE_STOPPED;
    if ((topic.empty() || topic == each.name()) &&
        state != v1::MIRROR_STATE_PROMOTED &&
        (command != Command::kResume || stopped) &&
        (command != Command::kAcceptLoss || stopped) &&
        (command != Command::kPromote || !stopped || !topic.empty()))
      topics.push_back(each);
  }
  switch (command) {
    case Command::kResume:
      return mirror::ChangeAll(
          link.target, mirror::ChangesOf(topics, v1::MIRROR_ACTION_RESUME));
    case Command::kAcceptLoss:
      return mirror::AcceptRecordLoss(link, topics, /*dry_run=*/false);
    case Command::kCancel:
      scheduler_.Count("cancellations");
      return mirror::CancelPromotion(link, topics);
    case Command::kFailOver:
      RETURN_IF_ERROR(mirror::FailOver(
          link, topics, 1000 * scheduler_.Draw(0, 2), kCommandWaitMax));
      break;
    case Command::kPromote: {
      const mirror::PromotionOptions options{
          .wait_max = kCommandWaitMax,
          .verify = std::bind_front(&MirrorCluster::Verify, this)};
      ASSIGN_OR_RETURN(topics, mirror::PlanPromotion(link, described.mirror(),
                                                     topics, options));
      RETURN_IF_ERROR(mirror::Promote(link, topics, options));
      break;
    }
  }
  for (const mirror::CopiedTopic& each : topics) {
    TopicCopy& copy = target_.copies().at(each.id());
    copy.released = true;
    if (copy.stored.state() != v1::MIRROR_STATE_PROMOTED ||
        (command == Command::kPromote && copy.stored.failed_over()))
      scheduler_.Violate("M4: a command wrongly reports that it has promoted ",
                         each.name());
  }
  return absl::OkStatus();
}

absl::Status MirrorCluster::Verify(const mirror::CopiedTopics& topics,
                                   bool only_ends) {
  // The invariants must hold without the comparison of first and last records.
  if (only_ends) return absl::OkStatus();
  for (const mirror::CopiedTopic& topic : topics) {
    if (!MirrorChecker::HasExtraKey(target_.copies().at(topic.id()))) continue;
    scheduler_.Count("failed verifications");
    return MakeError(ErrorCode::kCorruptRecord, "the copy has a deleted key");
  }
  return absl::OkStatus();
}

absl::Status MirrorCluster::Await(Command command, const std::string& topic) {
  const Operation& operation = Start(command, topic);
  while (operation.process->alive()) scheduler_.RunFor(kMirrorStep);
  return operation.result;
}

void MirrorCluster::Require(Command command, const std::string& topic) {
  if (const absl::Status result = Await(command, topic); !result.ok())
    scheduler_.Violate("M6: without faults, the operator cannot ",
                       kCommandNames[static_cast<int>(command)], " ", topic,
                       ": ", result.message());
}

std::string MirrorCluster::Backlog() {
  for (const MirrorSource::Topic& topic : source_.topics()) {
    if (!topic.deleted &&
        std::ranges::none_of(target_.copies(), [&](const auto& entry) {
          return entry.second.original->name == topic.name;
        }))
      return "create " + topic.name;
  }
  for (const auto& [id, copy] : target_.copies()) {
    const MirrorSource::Topic& topic = *copy.original;
    if (copy.stored.state() != v1::MIRROR_STATE_COPYING) continue;
    if (topic.deleted) return "stop " + topic.name;
    if (copy.logs.size() != topic.logs.size()) return "extend " + topic.name;
    for (int32_t i = 0; i < std::ssize(copy.logs); ++i) {
      const mirror::PartitionName name{topic.name, i};
      const CopyLog& log = copy.logs[i];
      if (log.end != topic.logs[i].end()) return "copy " + name.ToString();
      if (log.start < topic.logs[i].start()) return "trim " + name.ToString();
      for (const auto& [group, state] : source_.groups()) {
        const auto there = state.offsets.find(name);
        const auto here = log.group_offsets.find(group);
        if (there != state.offsets.end() &&
            (here == log.group_offsets.end() ||
             here->second != std::min(there->second.offset, log.end)))
          return "commit an offset of " + name.ToString();
      }
    }
  }
  return "";
}

void MirrorCluster::DecideAboutRestore() {
  const v1::DescribedMirror described = target_.Describe().value();
  for (const mirror::CopiedTopic& topic : described.topics()) {
    if (mirror::IsStoppedByRestore(topic) &&
        !Await(Command::kAcceptLoss, topic.name()).ok())
      Require(Command::kFailOver, topic.name());
  }
}

void MirrorCluster::Heal() {
  scheduler_.Trace("the faults end");
  if (scheduler_.outcome().counts.contains("promotions"))
    scheduler_.Count("runs that promote during faults");
  for (MirrorProcess& process : processes_)
    &process == runners_[0] ? process.Heal() : process.Kill();
  if (!runners_[0]->alive()) runners_[0] = StartRunner();
  scheduler_.RunFor(MirrorProcess::kLatenessMax);
  runners_changed_ = true;
  for (const auto& [id, copy] : target_.copies())
    Require(copy.stored.failed_over() ? Command::kFailOver : Command::kCancel,
            copy.original->name);
  scheduler_.RunFor(MirrorSource::kDelayMax);
  workload_.Heal();
  scheduler_.RunFor(MirrorSource::kDelayMax);
  for (int second = 0; second < 120 && !Backlog().empty(); ++second) {
    scheduler_.RunFor(absl::Seconds(1));
    DecideAboutRestore();
  }
  if (!Backlog().empty())
    scheduler_.Violate("M6: without faults, the runner does not ", Backlog());
}

void MirrorCluster::PromoteAll() {
  // A promotion needs no runner.
  runners_[0]->Kill();
  scheduler_.RunFor(kMirrorStep);
  for (const auto& [id, copy] : target_.copies()) {
    if (copy.stored.state() == v1::MIRROR_STATE_STOPPED ||
        (copy.original->compacted && MirrorChecker::HasExtraKey(copy) &&
         !Await(Command::kPromote, copy.original->name).ok()))
      Require(Command::kFailOver, copy.original->name);
  }
  Require(Command::kPromote, "");
  // Transactions and producers have had time to write after each promotion.
  for (const auto& [id, copy] : target_.copies()) {
    if (!copy.stored.failed_over())
      MirrorChecker(&scheduler_, &source_).CheckComplete(copy);
  }
}

MirrorOutcome MirrorCluster::Run(int64_t events) {
  MirrorOutcome& outcome = scheduler_.outcome();
  for (int64_t count = decisions_.Draw(1, 4); count > 0; --count)
    runners_.push_back(StartRunner());
  const int64_t steps = events / kEventsPerMirrorStep;
  const int64_t operator_from = decisions_.Draw(steps / 8, steps * 7 / 8 + 1);
  for (int64_t step = 0; step < steps && outcome.broken.empty(); ++step) {
    decisions_.BeginStep(scheduler_.now());
    workload_.Step();
    decisions_.BeginStep(scheduler_.now());
    StepRunners();
    if (decisions_.Chance(0.0005) && decisions_.Take("raise the level"))
      target_.Upgrade();
    if (restores_ && decisions_.Chance(0.003) && !source_.restored() &&
        decisions_.Take("restore the source"))
      RestoreSource();
    if (step >= operator_from) StepOperator();
    scheduler_.RunFor(kMirrorStep);
  }
  if (outcome.broken.empty()) Heal();
  if (outcome.broken.empty()) PromoteAll();
  for (MirrorProcess& process : processes_) process.Kill();
  scheduler_.Drain();
  outcome.decisions = decisions_.taken();
  return outcome;
}

}  // namespace barnabas::sim
