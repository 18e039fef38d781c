#include "tests/sim/replicated_cluster.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "controller/quorum/quorum_members.h"
#include "metadata/image/features.h"
#include "proto/types/offsets_topic.h"
#include "tests/sim/group_workload.h"
#include "tests/sim/lasting_phase.h"
#include "tests/sim/probe_client.h"
#include "tests/sim/queue_workload.h"
#include "tests/sim/restore_check.h"
#include "tests/sim/tiered_workload.h"
#include "tests/sim/transaction_workload.h"

namespace barnabas::sim {
namespace {

constexpr int kControllers = 3;
constexpr int32_t kFirstBrokerId = 101;
constexpr absl::Duration kRecoveryMax = absl::Seconds(120);
// From the recovery of the cluster until all groups are stable: a session and a
// rebalance timeout of at most 6 s each, the timeout of a lost JoinGroup, and
// some rounds of polls.
constexpr absl::Duration kSettlingMax = absl::Seconds(25);
// From the recovery of the cluster until all records of the queues are
// finished, with few records at a time and slow disks.
constexpr absl::Duration kDrainingMax = absl::Seconds(90);
// The most tasks during one wait. More mean a livelock.
constexpr int64_t kStepsMax = 3'000'000;

std::string EndpointOf(const quorum::Voter& voter) {
  return absl::StrCat(voter.host, ":", voter.port);
}

std::string TextOf(const image::PartitionState& state) {
  std::string text = absl::StrCat("leader ", state.leader.value(), " epoch ",
                                  state.leader_epoch.value(), " in sync");
  for (const BrokerId id : state.isr) absl::StrAppend(&text, " ", id.value());
  for (const BrokerId id : state.elr) {
    absl::StrAppend(&text, " eligible ", id.value());
  }
  absl::StrAppend(&text, state.synced ? " synced" : "", " trimmed ",
                  state.log_start.value(), " loss ", state.loss.epoch.value());
  return text;
}

// The topics that groups read have one replica. The controllers refuse a broker
// that has lost such a replica with its disk, until the topic is deleted.
void DeleteTopicsLostBy(BrokerNode& broker, ControllerNode* leader) {
  if (leader == nullptr || !broker.up() || broker.epoch().has_value()) return;
  v1::DeleteTopicsRequest request;
  leader->driver().image().ForEachTopic([&](const image::TopicState& topic) {
    // A queue reads this topic.
    if (topic.name == "volatile") return;
    for (int32_t i = 0; i < std::ssize(topic.partitions); ++i) {
      if (topic.partitions[i].replicas == std::vector{broker.id()} &&
          !broker.files().Exists(
              BrokerNode::PathOf({topic.id, PartitionIndex(i)}))) {
        return request.add_topics()->mutable_topic()->set_name(topic.name);
      }
    }
  });
  if (request.topics().empty()) return;
  leader->driver().Submit(request, [](const auto&) {});
}

}  // namespace

void ReplicationOutcome::Add(const ReplicationOutcome& other) {
  events += other.events;
  commits += other.commits;
  terms += other.terms;
  stored += other.stored;
  elections += other.elections;
  isr_changes += other.isr_changes;
  truncated_records += other.truncated_records;
  full_copies += other.full_copies;
  faults.crashes += other.faults.crashes;
  faults.cut_links += other.faults.cut_links;
  faults.clean_stops += other.faults.clean_stops;
  faults.lost_disks += other.faults.lost_disks;
  faults.lost_logs += other.faults.lost_logs;
  faults.full_disks += other.faults.full_disks;
  faults.trims += other.faults.trims;
  faults.moves += other.faults.moves;
  wrong_state.old_copies += other.wrong_state.old_copies;
  wrong_state.lost_files += other.wrong_state.lost_files;
  wrong_state.flipped_bits += other.wrong_state.flipped_bits;
  wrong_state.wrong_clocks += other.wrong_state.wrong_clocks;
  wrong_state.stalled_disks += other.wrong_state.stalled_disks;
  wrong_state.wrong_controllers += other.wrong_state.wrong_controllers;
  wrong_state.isolated_brokers += other.wrong_state.isolated_brokers;
  refused_leaders += other.refused_leaders;
  waited_in_vain += other.waited_in_vain;
  for (const auto& [name, count] : other.tiered) tiered[name] += count;
  for (const auto& [name, count] : other.mixed) mixed[name] += count;
  if (other.transactions.has_value()) {
    if (!transactions.has_value()) transactions.emplace();
    transactions->Add(*other.transactions);
  }
  if (other.queues.has_value()) {
    if (!queues.has_value()) queues.emplace();
    queues->Add(*other.queues);
  }
  if (!other.groups.has_value()) return;
  if (!groups.has_value()) groups.emplace();
  groups->Add(*other.groups);
}

std::string ReplicationOutcome::Text() const {
  if (!tiered.empty() || !mixed.empty()) {
    std::string text;
    for (const NamedCounts* counts : {&mixed, &tiered}) {
      for (const auto& [name, count] : *counts)
        absl::StrAppend(&text, count, " ", name, ", ");
    }
    return absl::StrCat(text, elections, " elections, ", faults.crashes,
                        " crashes, ", full_copies, " new replicas, ",
                        WrongStateText());
  }
  if (groups.has_value() || transactions.has_value() || queues.has_value()) {
    return absl::StrCat(events, " events, ",
                        groups.has_value()   ? groups->Text()
                        : queues.has_value() ? queues->Text()
                                             : transactions->Text(),
                        ", ", elections, " elections, ", faults.crashes,
                        " crashes, ", faults.cut_links, " cut links, ",
                        faults.lost_disks, " lost disks",
                        groups.has_value() ? "" : ", " + WrongStateText());
  }
  return absl::StrCat(
      events, " events, ", commits, " commits, ", terms, " terms, ", stored,
      " records stored, ", elections, " elections, ", isr_changes,
      " changes of in-sync replicas, ", truncated_records,
      " records truncated, ", full_copies, " full copies, ", faults.crashes,
      " crashes, ", faults.cut_links, " cut links, ", faults.clean_stops,
      " clean stops, ", faults.lost_disks, " lost disks, ", faults.lost_logs,
      " lost logs, ", faults.full_disks, " full disks, ", faults.trims,
      " trims, ", faults.moves, " moves, ", WrongStateText());
}

std::string ReplicationOutcome::WrongStateText() const {
  return absl::StrCat(
      wrong_state.old_copies, " old copies, ", wrong_state.lost_files,
      " losses of files, ", wrong_state.flipped_bits, " flipped bits, ",
      wrong_state.wrong_clocks, " wrong clocks, ", wrong_state.stalled_disks,
      " stalled disks, ", wrong_state.wrong_controllers, " wrong controllers, ",
      wrong_state.isolated_brokers, " isolated brokers, ", refused_leaders,
      " refused leaders, ", waited_in_vain, " elections that waited in vain");
}

bool ReplicationOutcome::IsBusy() const {
  if (!mixed.empty()) {
    for (const char* name :
         {"blocked stores", "early evictions", "evicted deliveries",
          "evicted letters", "evicted requeues", "full disks", "lasting faults",
          "nested tasks", "reported stalls", "slow batches", "slow links"}) {
      if (!mixed.contains(name) || mixed.at(name) == 0) return false;
    }
    if (!tiered.contains("restores of topics")) return false;
  }
  if (!tiered.empty()) return TieredWorkload::HasAll(tiered) && full_copies > 0;
  const bool wrong =
      wrong_state.old_copies > 0 && wrong_state.lost_files > 0 &&
      wrong_state.flipped_bits > 0 && wrong_state.wrong_clocks > 0 &&
      wrong_state.stalled_disks > 0 && wrong_state.wrong_controllers > 0 &&
      wrong_state.isolated_brokers > 0;
  return (groups.has_value()   ? groups->HasAll()
          : queues.has_value() ? queues->HasAll() && wrong
          : transactions.has_value()
              ? transactions->HasAll() && wrong
              : stored > 0 && wrong && refused_leaders > 0) &&
         elections > 0 && isr_changes > 0 && truncated_records > 0 &&
         full_copies > 0 && faults.crashes > 0 && faults.cut_links > 0;
}

ReplicatedCluster::ReplicatedCluster(const SimOptions& options,
                                     const ClusterMix& mix)
    : mix_(mix),
      decisions_(options),
      scheduler_(options.seed),
      loop_(&scheduler_),
      quorum_(&scheduler_),
      links_(&scheduler_),
      streams_(&links_, &controller_checker_),
      checker_(&controller_checker_, &brokers_, &history_, scheduler_.clock()) {
  quorum_.SetDelayMax(absl::Milliseconds(1 + Draw(5)));
  links_.SetDelayMax(absl::Milliseconds(1 + Draw(Draw(4) == 0 ? 50 : 3)));
  // Clusters keep an older level until it is raised.
  const int64_t age = Draw(8);
  metadata_level_ = age == 0   ? image::kGroupsLevel
                    : age == 1 ? image::kKafkaLevel
                               : image::kReleasedLevel;
  if (mix_.transactions || mix_.queues || mix_.tiering || mix_.mixed)
    metadata_level_ = image::kReleasedLevel;
  // A wrong clock stays until the end, and a lasting fault must be the only
  // one.
  has_wrong_state_ = !mix_.groups && !mix_.lasts_at_end &&
                     metadata_level_ >= image::kLogComparisonLevel &&
                     Draw(3) > (mix_.producers && !mix_.mixed ? 0 : 1);
  if (mix_.queues) {
    queue_limits_ = {.partition = {.unfinished_max = 6 + Draw(25),
                                   .dead_max = 2 + Draw(10),
                                   .reasons_max = 2 + Draw(10)},
                     .unfinished_max = 20 + Draw(100),
                     .idle_max = absl::Milliseconds(200 << Draw(8)),
                     .unfinished_min = 4};
    if (mix_.tight_queue_limit)
      queue_limits_->unfinished_max = queue_limits_->partition.unfinished_max;
  }
  if (mix_.tiering)
    tiered_ = std::make_unique<TieredWorkload>(
        TieredChecker::Deps{&loop_, &checker_, &brokers_, &partitions_,
                            &controller_checker_},
        &decisions_, scheduler_.Draw(),
        TieredWorkload::Faults{
            .wrong_clock = !has_wrong_state_ && !mix_.lasts_at_end,
            .claim = mix_.lasting_fault == LastingFault::kNone});
  MakeControllers();
  MakeBrokers();
}

ReplicatedCluster::~ReplicatedCluster() {
  // Open proposals end with these nodes, and note that in `outcome_`.
  for (const auto& controller : controllers_) {
    if (controller->up()) controller->Crash();
  }
  brokers_.clear();
}

void ReplicatedCluster::MakeControllers() {
  ControllerWorld world;
  world.scheduler = &scheduler_;
  world.network = &quorum_;
  world.checker = &controller_checker_;
  world.cluster = Uuid::FromRandom(1, 1);
  world.disk_time_max = absl::Milliseconds(Draw(5));
  world.metadata_level = metadata_level_;
  world.note = [this](const std::string& event) { Note(event); };
  world.on_committed = [this](const image::ClusterImage& image) {
    NoteChanges(image);
    checker_.OnCommitted(image);
    if (tiered_ != nullptr) tiered_->checker().OnCommitted(image);
  };
  std::vector<quorum::Voter> voters;
  for (int i = 1; i <= kControllers; ++i) {
    voters.push_back({NodeId(i), Uuid::FromRandom(static_cast<uint64_t>(i), 7),
                      absl::StrCat("controller-", i), 9293});
  }
  for (const quorum::Voter& voter : voters) {
    controllers_.push_back(
        std::make_unique<ControllerNode>(world, voter, voters));
    controllers_.back()->Start();
  }
}

void ReplicatedCluster::MakeBrokers() {
  BrokerWorld world;
  world.scheduler = &scheduler_;
  world.links = &links_;
  world.streams = &streams_;
  world.membership.leader = [this] { return LeaderAmong(controllers_); };
  world.membership.any = [this] {
    return controllers_[static_cast<size_t>(Draw(kControllers))].get();
  };
  world.membership.is_cut = [this](int32_t from, int32_t to) {
    return links_.IsCut(from, to);
  };
  world.membership.checker = &controller_checker_;
  world.membership.cluster = Uuid::FromRandom(1, 1);
  world.controller_at = [this](const std::string& endpoint) {
    const auto found =
        std::find_if(controllers_.begin(), controllers_.end(),
                     [&](const std::unique_ptr<ControllerNode>& node) {
                       return EndpointOf(node->self()) == endpoint;
                     });
    return found == controllers_.end() ? nullptr : found->get();
  };
  for (const auto& controller : controllers_) {
    world.controller_endpoints.push_back(EndpointOf(controller->self()));
  }
  world.on_proposed =
      [this](const internal::v1::AlterPartitionsRequest& request) {
        checker_.OnProposed(request);
        if (wrong_state_ != nullptr) wrong_state_->OnProposed(request);
      };
  world.note = [this](const std::string& event) { Note(event); };
  world.broker_at = [this](BrokerId id) {
    return std::find_if(brokers_.begin(), brokers_.end(),
                        [id](const auto& each) { return each->id() == id; })
        ->get();
  };
  world.on_marked = [this](BrokerNode& broker, const transaction::Call& call) {
    if (transactions_ != nullptr)
      transactions_->checker().OnMarked(broker, call);
  };
  world.queue_limits = queue_limits_;
  world.partition_loops = mix_.two_loops ? 2 : 1;
  world.runs_now = mix_.runs_now;
  // On a larger disk, each segment would reserve 1 MiB.
  if (mix_.small_disks) world.disk_bytes = 900 * kKiB;
  world.has_sound_files = !has_wrong_state_;
  for (int32_t id = kFirstBrokerId; id < kFirstBrokerId + mix_.brokers; ++id) {
    if (tiered_ != nullptr) world.store = &tiered_->RouteOf(BrokerId(id));
    world.journal_shape.ring_bytes = 2 * kKiB << Draw(4);
    world.disk_time_max = absl::Milliseconds(1 + Draw(Draw(4) == 0 ? 60 : 5));
    brokers_.push_back(std::make_unique<BrokerNode>(world, BrokerId(id)));
    brokers_.back()->Start();
  }
}

bool ReplicatedCluster::RunUntil(const std::function<bool()>& done,
                                 absl::Duration limit) {
  absl::Duration looked_at = scheduler_.clock()->Monotonic();
  const support::Waited waited = scheduler_.Wait(
      [&] {
        ++outcome_.events;
        // No task has run if the time has advanced.
        const absl::Duration now = scheduler_.clock()->Monotonic();
        if (std::exchange(looked_at, now) != now &&
            (queues_ != nullptr || tiered_ != nullptr || mix_.mixed))
          return done();
        for (const auto& controller : controllers_) controller->Look();
        for (const auto& broker : brokers_) broker->Look();
        if (checker_.OnTask()) {
          if (tiered_ != nullptr) tiered_->OnTask();
          if (queues_ != nullptr) queues_->checker().OnTask();
        }
        if (groups_ != nullptr) groups_->checker().OnTask();
        return IsBroken() || done();
      },
      limit, kStepsMax);
  if (waited == support::Waited::kLivelock) {
    controller_checker_.Break(
        absl::StrCat("P16: ", kStepsMax, " tasks in one wait", Describe()));
  }
  return waited == support::Waited::kDone && !IsBroken();
}

void ReplicatedCluster::CheckTransactionsSettle() {
  // Late requests arrive meanwhile.
  const auto pass = [this](absl::Duration time) {
    RunUntil([] { return false; }, time);
  };
  pass(absl::Seconds(1));
  std::string missing;
  for (int i = 0; i < 150 && !IsBroken(); ++i) {
    missing = transactions_->Settle();
    if (missing.empty()) return;
    pass(absl::Milliseconds(200));
    // A broker may have ended its stop.
    CheckLiveness();
  }
  if (!IsBroken())
    controller_checker_.Break(absl::StrCat("T6: ", missing, Describe()));
}

void ReplicatedCluster::CheckQueuesSettle() {
  const absl::Duration until = scheduler_.clock()->Monotonic() + kDrainingMax;
  while (!IsBroken()) {
    const std::string missing = queues_->Settle();
    if (missing.empty()) return;
    if (scheduler_.clock()->Monotonic() > until) {
      return controller_checker_.Break(
          absl::StrCat("Q9: ", missing, Describe()));
    }
    RunUntil([] { return false; }, absl::Milliseconds(200));
    // A broker may have ended its stop.
    for (const auto& broker : brokers_) {
      if (!broker->up()) broker->Start();
    }
  }
}

SimProducer::Leader ReplicatedCluster::FindLeader(const TopicPartition& key) {
  BrokerNode& asked = *brokers_[static_cast<size_t>(
      Draw(static_cast<int64_t>(brokers_.size())))];
  if (!asked.up()) return {};
  const image::PartitionState* state = asked.image().FindPartition(key);
  if (state == nullptr) return {};
  for (const auto& broker : brokers_) {
    if (broker->id() == state->leader) {
      return {broker.get(), state->leader_epoch};
    }
  }
  return {nullptr, state->leader_epoch};
}

void ReplicatedCluster::Note(const std::string& event) {
  if (!decisions_.trace()) return;
  outcome_.AddEvent(scheduler_.clock()->Monotonic(), event);
}

void ReplicatedCluster::NoteChanges(const image::ClusterImage& image) {
  if (!decisions_.trace() || image.version() <= checker_.image().version()) {
    return;
  }
  for (const SimPartition& partition : partitions_) {
    const image::PartitionState* before =
        checker_.image().FindPartition(partition.key);
    const image::PartitionState* now = image.FindPartition(partition.key);
    if (before == nullptr || now == nullptr || *before == *now) continue;
    Note(absl::StrCat("partition ", partition.name, ": ", TextOf(*now)));
  }
}

bool ReplicatedCluster::IsInSync(const SimPartition& partition) {
  const image::PartitionState* state =
      checker_.image().FindPartition(partition.key);
  if (!state->HasLeader() || state->isr.size() != partition.replicas ||
      state->replicas.size() != partition.replicas) {
    return false;
  }
  const auto facts_of =
      [&](BrokerId id) -> std::optional<log::PartitionLog::Facts> {
    const auto broker =
        std::find_if(brokers_.begin(), brokers_.end(),
                     [id](const auto& each) { return each->id() == id; });
    if (!(*broker)->up()) return std::nullopt;
    const auto copy = (*broker)->Find(partition.key);
    if (copy == nullptr) return std::nullopt;
    const auto log = copy->Log();
    if (!log.ok()) return std::nullopt;
    const log::PartitionLog::Facts facts = (*log)->facts();
    if (copy->high_watermark() != facts.log_end) return std::nullopt;
    return facts;
  };
  const auto leader = facts_of(state->leader);
  if (!leader.has_value()) return false;
  return std::all_of(state->isr.begin(), state->isr.end(), [&](BrokerId id) {
    const auto facts = facts_of(id);
    // A log may begin later than that of the leader if a trim was interrupted.
    // From level 6 on, it may also begin earlier.
    const Offset start = image::ComparesLogs(checker_.image())
                             ? state->log_start
                             : leader->log_start;
    return facts.has_value() && facts->log_end == leader->log_end &&
           facts->log_start >= start;
  });
}

bool ReplicatedCluster::HasRecovered() {
  return std::all_of(producers_.begin(), producers_.end(),
                     [](const auto& producer) { return producer->IsIdle(); }) &&
         std::all_of(
             partitions_.begin(), partitions_.end(),
             [this](const SimPartition& each) { return IsInSync(each); });
}

std::string ReplicatedCluster::Describe() {
  std::string text;
  for (const SimPartition& partition : partitions_) {
    const image::PartitionState* state =
        checker_.image().FindPartition(partition.key);
    absl::StrAppend(&text, "\n  ", partition.name, " leader ",
                    state->leader.value(), " epoch ",
                    state->leader_epoch.value(), " isr");
    for (const BrokerId id : state->isr)
      absl::StrAppend(&text, " ", id.value());
    for (const BrokerId id : state->elr) {
      absl::StrAppend(&text, " eligible ", id.value());
    }
    for (const auto& broker : brokers_) {
      absl::StrAppend(&text, "; broker ", broker->id().value());
      const auto copy = broker->up() ? broker->Find(partition.key) : nullptr;
      if (copy == nullptr) {
        absl::StrAppend(&text, broker->up() ? " has none" : " is down");
        continue;
      }
      const auto log = copy->Log();
      if (!log.ok()) {
        absl::StrAppend(&text, " ", std::string(log.status().message()));
        continue;
      }
      const log::PartitionLog::Facts facts = (*log)->facts();
      absl::StrAppend(&text, " ", facts.log_start.value(), " to ",
                      facts.log_end.value(), " visible ",
                      copy->high_watermark().value(),
                      facts.failed ? " failed" : "",
                      copy->leader()->leading() ? " leads" : "");
    }
  }
  for (const auto& producer : producers_) {
    if (!producer->IsIdle()) absl::StrAppend(&text, "\n  a producer waits");
  }
  return text;
}

void ReplicatedCluster::CheckLiveness() {
  // Recovery is checked every few milliseconds, because it is expensive.
  absl::Duration next = scheduler_.clock()->Monotonic();
  const auto recovered = [&] {
    const absl::Duration now = scheduler_.clock()->Monotonic();
    if (now < next) return false;
    next = now + absl::Milliseconds(20);
    // Some were about to stop when the faults ended.
    for (const auto& broker : brokers_) {
      if (!broker->up()) broker->Start();
      DeleteTopicsLostBy(*broker, LeaderAmong(controllers_));
    }
    if (wrong_state_ != nullptr) wrong_state_->CheckHealth();
    return HasRecovered();
  };
  if (!RunUntil(recovered, kRecoveryMax) && !IsBroken()) {
    controller_checker_.Break(
        absl::StrCat("P16: the cluster does not recover", Describe()));
  }
}

void ReplicatedCluster::CheckRepaired() {
  for (int round = 0; checker_.HasWrongLog() && !IsBroken(); ++round) {
    // A report that was sent during a fault may take 5 s to time out.
    if (round == 50) {
      return controller_checker_.Break(
          absl::StrCat("W2: a log is not repaired", Describe()));
    }
    wrong_state_->Verify();
    RunUntil([] { return false; }, absl::Milliseconds(200));
    CheckLiveness();
  }
}

void ReplicatedCluster::CheckSettles(
    const char* invariant, absl::Duration limit,
    const std::function<std::string()>& settle) {
  const absl::Duration until = scheduler_.clock()->Monotonic() + limit;
  while (!IsBroken()) {
    const std::string missing = settle();
    if (missing.empty()) return;
    if (scheduler_.clock()->Monotonic() > until) {
      return controller_checker_.Break(
          absl::StrCat(invariant, ": ", missing, Describe()));
    }
    RunUntil([] { return false; }, absl::Milliseconds(200));
    // Clients may have written since, or a broker may have ended its stop.
    CheckLiveness();
  }
}

ReplicationFaults::Deps ReplicatedCluster::Parts() {
  return {.decisions = &decisions_,
          .controllers = &controllers_,
          .brokers = &brokers_,
          .partitions = &partitions_,
          .quorum = &quorum_,
          .links = &links_,
          .checker = &checker_};
}

ReplicationFaults::Deps ReplicatedCluster::ChooseFaults() {
  ReplicationFaults::Deps cluster = Parts();
  // Groups get fewer outages, because the timeouts of members take seconds.
  cluster.outages = mix_.groups ? 0.25 : mix_.transactions ? 0.5 : 1;
  cluster.deposes_unnoticed = mix_.transactions || mix_.queues;
  cluster.compacts = mix_.compaction;
  // With four brokers, all partitions can move.
  cluster.move_factor = !mix_.moves ? 0 : mix_.brokers > 3 ? 0.25 : 1;
  if (mix_.queues) {
    if (Draw(2) == 0) cluster.all_down = 0.015;
    cluster.isolates_deposed = Draw(2) == 0;
    const image::TopicState* const lossy =
        checker_.image().FindTopic("volatile");
    cluster.replaces_disks =
        lossy == nullptr || lossy->partitions[0].replicas.size() > 1;
    cluster.loses_start = IndexOf("jobs");
  }
  // Uploads and points need some seconds without an outage.
  if (mix_.tiering) cluster.outages /= 2;
  if (mix_.tiering || mix_.mixed) cluster.moves = 0.02;
  if (has_wrong_state_) {
    // The replicas need time to catch up between the faults.
    cluster.outages = 0.2;
    cluster.before_start = [this](BrokerNode& broker) {
      return wrong_state_ == nullptr || wrong_state_->BeforeStart(broker);
    };
  }
  return cluster;
}

void ReplicatedCluster::RunFaults(ReplicationFaults& faults, int64_t events) {
  const int64_t step_ms_max = mix_.groups                        ? 200
                              : mix_.transactions || mix_.queues ? 150
                                                                 : 60;
  outcome_.events = 0;
  while (outcome_.events < events && !IsBroken()) {
    decisions_.BeginStep(scheduler_.clock()->Monotonic());
    RunUntil([] { return false; },
             absl::Milliseconds(decisions_.Draw(1, step_ms_max)));
    faults.Step();
    if (wrong_state_ != nullptr) wrong_state_->Step();
    if (groups_ != nullptr) groups_->Step();
    if (transactions_ != nullptr) transactions_->Step();
    if (queues_ != nullptr) queues_->Step();
    if (tiered_ != nullptr) {
      tiered_->Step();
      StepLocalRetention();
    }
    if (mix_.mixed) StepConditions();
    if (!mix_.groups) continue;
    for (const auto& broker : brokers_) {
      DeleteTopicsLostBy(*broker, LeaderAmong(controllers_));
    }
  }
}

void ReplicatedCluster::StepLocalRetention() {
  const bool evicting = decisions_.Draw(0, 2) == 0;
  ControllerNode* const leader = LeaderAmong(controllers_);
  // Small disks rely on eviction.
  if (decisions_.Chance(0.02) && tiered_->evicts() && !mix_.small_disks &&
      leader != nullptr &&
      decisions_.Take(evicting ? "set the local retention"
                               : "remove the local retention"))
    leader->driver().Submit(tiered_->Settings(evicting), [](const auto&) {});
}

void ReplicatedCluster::Recover(ReplicationFaults& faults) {
  Note("all faults end");
  if (mix_.mixed) EndConditions();
  faults.Heal();
  if (wrong_state_ != nullptr) wrong_state_->Heal();
  for (const auto& producer : producers_) producer->Finish();
  if (groups_ != nullptr) groups_->Heal();
  if (transactions_ != nullptr) transactions_->Heal();
  if (queues_ != nullptr) queues_->Heal();
  if (tiered_ != nullptr) tiered_->HealForMoves();
  CheckLiveness();
  CheckRepaired();
  // Until here, the store may be away.
  if (tiered_ != nullptr) tiered_->Heal();
  if (wrong_state_ != nullptr && wrong_state_->has_wrong_clock()) {
    // Retention runs every five seconds.
    RunUntil([] { return false; }, absl::Seconds(6));
    CheckLiveness();
  }
  if (groups_ != nullptr)
    CheckSettles("G12", kSettlingMax, [this] { return groups_->Settle(); });
  if (transactions_ != nullptr) {
    CheckTransactionsSettle();
    CheckLiveness();
  }
  if (queues_ != nullptr) {
    CheckQueuesSettle();
    // Each load of an idle queue is a write, which the next point would need.
    queues_->StopWorkers();
    CheckLiveness();
  }
  if (tiered_ != nullptr && !IsBroken() && !Submit(tiered_->Settings()))
    controller_checker_.Break("P16: the settings cannot be changed");
  if (mix_.lasts_at_end) RunLastingPhase();
  if (tiered_ != nullptr && !mix_.small_disks && !IsBroken() && Draw(2) == 0 &&
      Submit(tiered_->Settings(/*evicting=*/false)))
    CheckSettles("O8", kRecoveryMax,
                 [this] { return tiered_->SettleBackfill(); });
  if (tiered_ != nullptr)
    CheckSettles("O7", kRecoveryMax, [this] { return tiered_->Settle(); });
  // The finding of a claim remains.
  if (mix_.mixed && (tiered_ == nullptr || !tiered_->checker().claimed()))
    CheckHealthSettles();
}

ReplicationOutcome ReplicatedCluster::Run(int64_t events) {
  const bool started = SetUp();
  if (started && !mix_.lasts_at_end) RunLastingPhase();
  if (!started || IsBroken() || !MakeWorkloads()) {
    controller_checker_.Break("P16: the cluster does not start");
    outcome_.broken = controller_checker_.broken();
    return Finish();
  }
  // Many short runs find more than a few long ones, but evictions take time.
  if (lasting_ != nullptr || (mix_.queues && !mix_.tiering && Draw(3) > 0))
    events /= 3;
  const ReplicationFaults::Deps cluster = ChooseFaults();
  const auto draw = [this](int64_t end) { return Draw(end); };
  ReplicationFaults faults(cluster, draw);
  if (has_wrong_state_ && !faults.planned_only()) {
    wrong_state_ = std::make_unique<WrongStateFaults>(
        cluster, scheduler_.clock(), &controller_checker_, draw);
  }
  RunFaults(faults, events);
  if (!IsBroken()) Recover(faults);
  outcome_.faults = faults.counts();
  if (!IsBroken()) {
    // Groups isolate brokers, and the conditions can depose a leader too.
    const bool disturbed =
        mix_.groups || mix_.slow_links || mix_.small_disks || mix_.lasts_at_end;
    checker_.CheckHealed(
        {.planned_only = faults.planned_only() && !disturbed,
         .full_disks = faults.counts().full_disks > 0 || mix_.small_disks ||
                       mix_.lasting_fault == LastingFault::kDiskFull});
  }
  outcome_.broken = controller_checker_.broken();
  if (outcome_.broken.empty() && tiered_ != nullptr && Draw(2) == 0)
    outcome_.broken = CheckRestores(tiered_->checker(), scheduler_.Draw());
  if (outcome_.broken.empty() && tiered_ != nullptr && !has_wrong_state_ &&
      !mix_.groups && !mix_.queues && Draw(4) == 0) {
    outcome_.broken = LoseAllReplicas();
  }
  return Finish();
}

std::string ReplicatedCluster::LoseAllReplicas() {
  const TopicPartition& key = partitions_.front().key;
  // The store has all earlier records. If the write fails, nothing is lost.
  ProbeClient(Parts(), scheduler_.clock(),
              std::bind_front(&ReplicatedCluster::RunUntil, this))
      .Write(key, /*count=*/1, /*value_bytes=*/1)
      .IgnoreError();
  if (IsBroken()) return controller_checker_.broken();
  std::string broken = tiered_->LoseAllReplicas([this](const auto& request) {
    if (ControllerNode* const leader = LeaderAmong(controllers_))
      leader->driver().Submit(request, [](const auto&) {});
    scheduler_.RunFor(absl::Milliseconds(200));
  });
  if (!broken.empty() ||
      !tiered_->checker().counts().contains("lost partitions") ||
      checker_.CommittedEnd(key) <=
          Offset(checker_.image().RemoteOf(key).end()))
    return broken;
  // The other checkers do not expect this loss.
  ControllerChecker violations;
  HealthChecker health({scheduler_.clock(), &controllers_, &violations});
  health.OnLost(key);
  const absl::Duration until = links_.Now() + kRecoveryMax;
  while (violations.broken().empty() && links_.Now() < until) {
    health.Check();
    if (health.counts().reported_losses > 0) {
      ++tiered_->checker().counts()["reported losses"];
      return "";
    }
    scheduler_.RunFor(absl::Milliseconds(500));
  }
  return "H2: after the loss of all logs:" + health.Settle();
}

ReplicationOutcome ReplicatedCluster::Finish() {
  if (outcome_.broken == ReplicationChecker::kWaitedInVain) {
    outcome_.broken.clear();
    outcome_.waited_in_vain = 1;
  }
  if (mix_.mixed) {
    CountMixedEvents();
    if (!outcome_.broken.empty())
      absl::StrAppend(&outcome_.broken, "\n  mix: ", mix_.Text(),
                      has_wrong_state_ ? "; wrong state" : "");
  }
  if (wrong_state_ != nullptr) outcome_.wrong_state = wrong_state_->counts();
  outcome_.refused_leaders = checker_.refused_leaders();
  outcome_.decisions = decisions_.taken();
  outcome_.fingerprint =
      controller_checker_.fingerprint() ^ checker_.fingerprint();
  if (groups_ != nullptr) {
    outcome_.fingerprint ^= groups_->checker().fingerprint();
    outcome_.groups = groups_->checker().Counts();
  }
  if (transactions_ != nullptr) outcome_.transactions = transactions_->counts();
  if (queues_ != nullptr) {
    outcome_.fingerprint ^= queues_->checker().fingerprint();
    outcome_.queues = queues_->checker().counts();
  }
  if (tiered_ != nullptr) outcome_.tiered = tiered_->checker().counts();
  outcome_.commits = controller_checker_.commits();
  outcome_.terms = controller_checker_.terms();
  outcome_.stored = history_.stored();
  outcome_.elections = checker_.elections();
  outcome_.isr_changes = checker_.isr_changes();
  outcome_.full_copies = checker_.full_copies();
  for (const auto& broker : brokers_) {
    outcome_.truncated_records += broker->truncated_records();
  }
  return outcome_;
}

}  // namespace barnabas::sim
