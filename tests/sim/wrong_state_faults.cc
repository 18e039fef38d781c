#include "tests/sim/wrong_state_faults.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "barnabas/v1/cluster_admin.pb.h"
#include "broker/partition/batch_verification.h"
#include "metadata/view/health_view.h"
#include "proto/types/units.h"
#include "storage/record/batch_header.h"

namespace barnabas::sim {
namespace {

// The time for a heartbeat, an election and the metadata that follows.
constexpr absl::Duration kReportedWithin = absl::Seconds(2);
// The time for a sync and its acknowledgement.
constexpr absl::Duration kAnsweredWithin = absl::Milliseconds(700);
// Stands for a leader that keeps its partition although its disk hangs.
constexpr int kStalledLeader = -1;

bool IsAmong(const std::vector<BrokerId>& brokers, BrokerId id) {
  return std::count(brokers.begin(), brokers.end(), id) > 0;
}

// Acts as the operator where an election waits only for the permission to elect
// an out-of-sync replica. The checker still demands every committed record.
void PermitOutOfSyncLeaders(ControllerNode& controller) {
  const active::ActiveController& core = controller.driver().core();
  const auto health = core.DescribeHealth();
  for (const auto& [key, obstacle] : health.elections) {
    const image::TopicState* const topic = core.latest().FindTopic(key.topic);
    if (topic == nullptr ||
        !absl::EndsWith(obstacle.message(), "was not in sync"))
      continue;
    v1::ElectLeadersRequest request;
    request.set_unclean(true);
    request.add_topics()->mutable_topic()->set_name(topic->name);
    request.mutable_topics(0)->add_partitions(key.partition.value());
    controller.driver().Submit(std::move(request), [](const auto&) {});
  }
}

}  // namespace

WrongStateFaults::WrongStateFaults(const ReplicationFaults::Deps& deps,
                                   const env::Clock* clock,
                                   ControllerChecker* violations,
                                   absl::FunctionRef<int64_t(int64_t end)> draw)
    : deps_(deps),
      clock_(clock),
      violations_(violations),
      controllers_(deps, draw) {
  const auto some = [&draw](double rate) {
    const auto part = static_cast<double>(1 + draw(10));
    return draw(2) == 0 ? 0.0 : rate * part / 10;
  };
  rates_.old_disk = 0.3 + some(0.7);
  rates_.old_log = 0.3 + some(0.7);
  rates_.lost_files = some(0.6);
  rates_.flip = some(0.06);
  rates_.clock = some(0.2);
  rates_.stall = some(0.02);
  rates_.verify = some(0.05);
  rates_.slow_handover = some(1);
  rates_.isolate = some(0.004);
}

bool WrongStateFaults::IsQuiet() const {
  return controllers_.IsQuiet() && isolated_ == nullptr &&
         wrong_clock_ == nullptr && !deps_.checker->HasWrongLog() &&
         !deps_.checker->IsLossPending() &&
         std::none_of(deps_.brokers->begin(), deps_.brokers->end(),
                      [](const auto& broker) { return broker->stalled(); });
}

bool WrongStateFaults::MayBeWrong(const BrokerNode& broker,
                                  const SimPartition& partition,
                                  bool convicts_itself) const {
  const image::ClusterImage& image = deps_.checker->image();
  const image::PartitionState& state = *image.FindPartition(partition.key);
  if (!state.adding.empty() || !state.removing.empty()) return false;
  const auto is_member = [&](BrokerId id) {
    return IsAmong(state.isr, id) || IsAmong(state.elr, id);
  };
  if (!is_member(broker.id()) && image.FindBroker(broker.id())->fenced)
    return true;
  // Otherwise the other member may leave without becoming eligible.
  const bool members_stay = !partition.min_varies &&
                            partition.min_in_sync > 1 &&
                            (state.synced || partition.flush == FlushMode::kOs);
  return std::any_of(
      state.replicas.begin(), state.replicas.end(), [&](BrokerId id) {
        return id != broker.id() && deps_.checker->Holds(id, partition.key) &&
               (convicts_itself || (members_stay && is_member(id)));
      });
}

void WrongStateFaults::Step() {
  Decisions& d = *deps_.decisions;
  BrokerNode& broker = *(*deps_.brokers)[static_cast<size_t>(
      d.Draw(0, static_cast<int64_t>(deps_.brokers->size())))];
  const int64_t id = broker.id().value();
  const int64_t which =
      d.Draw(0, static_cast<int64_t>(deps_.partitions->size()));
  const SimPartition& partition =
      (*deps_.partitions)[static_cast<size_t>(which)];
  const int64_t choice = d.Draw(0, 1 << 30);
  const bool flip = d.Chance(rates_.flip);
  const bool stall = d.Chance(rates_.stall);
  const bool isolate = d.Chance(rates_.isolate);
  const bool copy = d.Chance(broker.has_copy() ? 0.02 : 0.3);
  if (!deps_.checker->HasWrongLog() && !leftovers_.contains(broker.id())) {
    if (HasLeftover(broker, partition.key)) leftovers_[broker.id()] = which;
    if (copy || leftovers_.contains(broker.id())) broker.TakeCopy();
  }
  Isolate();
  controllers_.Step(IsQuiet());
  counts_.wrong_controllers = controllers_.count();
  if (d.Chance(0.02)) broker.SetStalled(false);
  if (d.Chance(flipped_ ? rates_.verify : 0.2)) Verify();
  if (d.Chance(0.002) && wrong_clock_ != nullptr) {
    std::exchange(wrong_clock_, nullptr)->SetClockAhead(absl::ZeroDuration());
  }
  CheckHealth();
  if (!IsQuiet()) return;
  if (flip && MayBeWrong(broker, partition, /*convicts_itself=*/false) &&
      d.Take("flip a bit", id, which)) {
    FlipBit(broker, partition.key, choice);
  } else if (stall && broker.up() &&
             // It must know the value of disk.stall.timeout.ms.
             broker.table().image().FindPartition(partition.key) != nullptr &&
             d.Take("stall the disk", id)) {
    ++counts_.stalled_disks;
    broker.SetStalled(true);
  } else if (isolate && broker.up() && d.Take("isolate", id)) {
    ++counts_.isolated_brokers;
    isolated_ = &broker;
    isolated_since_ = clock_->Monotonic();
    Isolate();
  }
}

bool WrongStateFaults::HasLeftover(BrokerNode& broker,
                                   const TopicPartition& key) const {
  const auto partition = broker.up() ? broker.Find(key) : nullptr;
  if (partition == nullptr) return false;
  const auto log = partition->Log();
  return log.ok() && deps_.checker->Contradicts(**log, key);
}

void WrongStateFaults::Isolate() {
  if (isolated_ == nullptr) return;
  if (healed_ || clock_->Monotonic() > isolated_since_ + 2 * kSessionTimeout) {
    isolated_ = nullptr;
    return;
  }
  const auto cut = [this](int32_t other) {
    deps_.links->Cut(other, isolated_->id().value());
    deps_.links->Cut(isolated_->id().value(), other);
  };
  for (const auto& each : *deps_.controllers) cut(each->self().id.value());
  for (const auto& each : *deps_.brokers) cut(each->id().value());
}

void WrongStateFaults::OnReceipt(const TopicPartition& key, v1::Acks acks,
                                 const broker::ProduceReceipt& receipt) {
  if (isolated_ == nullptr || !isolated_->up() || acks != v1::ACKS_LEADER ||
      clock_->Monotonic() <
          isolated_since_ + kSessionTimeout + kAnsweredWithin) {
    return;
  }
  const image::ClusterImage image = isolated_->table().image();
  const image::PartitionState* const state = image.FindPartition(key);
  if (state != nullptr && state->leader == isolated_->id() &&
      state->leader_epoch == receipt.leader_epoch && state->isr.size() > 1) {
    violations_->Break(absl::StrCat(
        "P17: broker ", state->leader.value(),
        " acknowledges records although it reaches no other node"));
  }
}

bool WrongStateFaults::BeforeStart(BrokerNode& broker) {
  if (clock_->Monotonic() < others_wait_until_) return false;
  const bool was_wrong = deps_.checker->HasWrongLog();
  const bool alone = deps_.decisions->Chance(0.6);
  ChangeMachine(broker);
  // The other machines may take longer to start than an election waits.
  if (alone && !was_wrong && deps_.checker->HasWrongLog()) {
    others_wait_until_ = clock_->Monotonic() + absl::Seconds(1);
  }
  return true;
}

void WrongStateFaults::ChangeMachine(BrokerNode& broker) {
  Decisions& d = *deps_.decisions;
  const int64_t id = broker.id().value();
  int64_t which = d.Draw(0, static_cast<int64_t>(deps_.partitions->size()));
  if (leftovers_.contains(broker.id())) which = leftovers_[broker.id()];
  const bool loses_start = deps_.loses_start.has_value() && d.Chance(0.4);
  if (loses_start) which = *deps_.loses_start;
  const SimPartition& partition =
      (*deps_.partitions)[static_cast<size_t>(which)];
  const int64_t choice = d.Draw(0, 1 << 30);
  const bool old_disk = d.Chance(rates_.old_disk) && broker.has_copy();
  const bool old_log = d.Chance(rates_.old_log) && broker.has_copy();
  const bool lost_files = d.Chance(rates_.lost_files);
  const bool clock = d.Chance(rates_.clock);
  const bool any_replica = d.Chance(0.2);
  if (!IsQuiet()) return;
  flipped_ = false;
  // The logs of other replicas are rarely elected.
  const image::PartitionState& state =
      *deps_.checker->image().FindPartition(partition.key);
  if (!any_replica && !IsAmong(state.isr, broker.id()) &&
      !IsAmong(state.elr, broker.id()))
    return;
  const bool one = MayBeWrong(broker, partition, broker.stopped_cleanly());
  const bool all =
      std::all_of(deps_.partitions->begin(), deps_.partitions->end(),
                  [&](const SimPartition& each) {
                    return MayBeWrong(broker, each, false);
                  });
  if (loses_start && one && d.Take("remove the oldest segment", id, which)) {
    RemoveFiles(broker, partition.key, /*choice=*/2);
  } else if (lost_files && all && choice % 3 == 0 &&
             d.Take("remove the journal", id)) {
    RemoveJournal(broker);
  } else if (old_disk && all && d.Take("restore an old disk", id)) {
    ++counts_.old_copies;
    for (const SimPartition& each : *deps_.partitions) {
      deps_.checker->OnWrongLog(broker.id(), each.key);
    }
    broker.RestoreDisk();
    leftovers_.erase(broker.id());
  } else if (old_log && one && d.Take("restore an old log", id, which)) {
    ++counts_.old_copies;
    deps_.checker->OnWrongLog(broker.id(), partition.key);
    broker.RestoreLog(partition.key);
    leftovers_.erase(broker.id());
  } else if (lost_files && one && d.Take("remove files", id, which)) {
    RemoveFiles(broker, partition.key, choice);
  } else if (clock && d.Take("set the clock", id, choice % 2)) {
    ++counts_.wrong_clocks;
    wrong_clock_ = &broker;
    broker.SetClockAhead(absl::Hours(choice % 2 == 0 ? 8 * 24 : -8 * 24));
  }
}

void WrongStateFaults::RemoveJournal(BrokerNode& broker) {
  if (!broker.RemoveJournal()) return;
  ++counts_.lost_files;
  for (const SimPartition& each : *deps_.partitions) {
    deps_.checker->OnWrongLog(broker.id(), each.key);
  }
}

void WrongStateFaults::RemoveFiles(BrokerNode& broker,
                                   const TopicPartition& key, int64_t choice) {
  // All files, all segments, or one segment.
  std::vector<std::string> paths =
      broker.FilesOf(key, choice % 4 == 0 ? "" : ".log");
  if (paths.empty()) return;
  if (choice % 4 > 1)
    paths = {paths[static_cast<size_t>(choice / 4) % paths.size()]};
  ++counts_.lost_files;
  deps_.checker->OnWrongLog(broker.id(), key);
  for (const std::string& path : paths)
    CHECK(broker.files().RemoveFile(path).ok());
  CHECK(broker.files().SyncDirectory(BrokerNode::PathOf(key)).ok());
}

void WrongStateFaults::FlipBit(BrokerNode& broker, const TopicPartition& key,
                               int64_t choice) {
  const std::vector<std::string> paths = broker.FilesOf(key, ".log");
  if (paths.empty()) return;
  const std::string& path = paths[static_cast<size_t>(choice) % paths.size()];
  // The last batches may not be committed, and then no other replica has them.
  const auto size =
      static_cast<int64_t>(broker.files().disk().Find(path)->durable.size());
  const auto visible =
      static_cast<int64_t>(broker.files().disk().Find(path)->bytes.size());
  const std::string_view bytes = broker.files().disk().Find(path)->bytes;
  int64_t committed = 0;
  int64_t last = 0;
  while (const auto header = record::BatchHeader::Parse(
             bytes.substr(static_cast<size_t>(committed)))) {
    if (header->LastOffset() >= deps_.checker->CommittedEnd(key) ||
        header->SizeBytes() <= 0 ||
        committed + header->SizeBytes() > std::min(size, visible)) {
      break;
    }
    last = committed;
    committed += header->SizeBytes();
  }
  if (committed == 0) return;
  ++counts_.flipped_bits;
  flipped_ = true;
  // Followers that catch up read the newest batches.
  const int64_t first = choice % 3 == 0 ? 0 : last;
  int64_t position = first + choice / 8 % (committed - first);
  // In the last batch of a compacted log, a higher offset cannot be told from a
  // gap.
  constexpr int64_t kOffsetBytes = 8;
  if (deps_.checker->Find(key).compacted && position >= last &&
      position < last + kOffsetBytes)
    position += kOffsetBytes;
  deps_.checker->OnWrongLog(broker.id(), key, /*flipped=*/true);
  broker.files().FlipBits(path, position,
                          static_cast<uint8_t>(1 << choice % 8));
}

void WrongStateFaults::Verify() {
  for (const auto& broker : *deps_.brokers) {
    for (const SimPartition& each : *deps_.partitions) {
      if (!broker->up() || !deps_.checker->IsWrong(broker->id(), each.key))
        continue;
      const std::shared_ptr<broker::Partition> partition =
          broker->Find(each.key);
      if (partition != nullptr) {
        const auto log = partition->Log();
        if (!log.ok() || !broker::VerifyBatchesAt(
                              *partition, (*log)->facts().log_start, kGiB)
                              .ok()) {
          continue;
        }
      }
      deps_.checker->OnVerified(broker->id(), each.key);
    }
  }
}

void WrongStateFaults::OnProposed(
    const internal::v1::AlterPartitionsRequest& request) {
  const bool handover =
      std::any_of(request.proposals().begin(), request.proposals().end(),
                  [](const auto& each) { return each.has_successor(); });
  if (!handover || healed_ || deps_.checker->IsLossPending() ||
      !deps_.decisions->Chance(rates_.slow_handover) ||
      !deps_.decisions->Take("delay the handover", request.broker_id())) {
    return;
  }
  for (const auto& controller : *deps_.controllers) {
    deps_.links->Cut(controller->self().id.value(), request.broker_id());
  }
}

void WrongStateFaults::Heal() {
  healed_ = true;
  isolated_ = nullptr;
  controllers_.Heal();
  for (const auto& broker : *deps_.brokers) broker->SetStalled(false);
}

std::set<std::pair<int, std::string>> WrongStateFaults::Problems(
    const image::ClusterImage& image) {
  std::set<std::pair<int, std::string>> problems;
  for (const SimPartition& partition : *deps_.partitions) {
    if (!image.FindPartition(partition.key)->HasLeader()) {
      problems.emplace(v1::HEALTH_KIND_PARTITION_UNAVAILABLE,
                       "topic " + image.FindTopic(partition.key.topic)->name);
    }
  }
  // The other controllers send their time on streams that are not simulated.
  if (controllers_.wrong_clock() == controller_ &&
      std::count_if(deps_.brokers->begin(), deps_.brokers->end(),
                    [](const auto& each) { return each->up(); }) > 0) {
    problems.emplace(v1::HEALTH_KIND_CLOCK_DIFFERS,
                     "controller " + controller_->self().id.ToString());
  }
  for (const auto& broker : *deps_.brokers) {
    const image::BrokerState& state = *image.FindBroker(broker->id());
    if (!broker->up() || !state.IsEligible() || broker->epoch() != state.epoch)
      continue;
    const std::string name = "broker " + broker->id().ToString();
    if (broker.get() == wrong_clock_)
      problems.emplace(v1::HEALTH_KIND_CLOCK_DIFFERS, name);
    for (const broker::ReplicaRepair::Trouble& trouble :
         broker->table().Troubles()) {
      if (trouble.log.damaged && !trouble.log.lost) {
        problems.emplace(v1::HEALTH_KIND_LOG_DAMAGED, name);
      }
    }
    if (!broker->stalled()) continue;
    problems.emplace(v1::HEALTH_KIND_DISK_STALLED, name);
    for (const SimPartition& partition : *deps_.partitions) {
      const image::PartitionState& now = *image.FindPartition(partition.key);
      if (now.leader == broker->id() &&
          std::any_of(now.isr.begin(), now.isr.end(), [&](BrokerId id) {
            return id != now.leader && image.FindBroker(id)->IsEligible();
          })) {
        problems.emplace(kStalledLeader, name);
      }
    }
  }
  return problems;
}

void WrongStateFaults::CheckHealth() {
  ControllerNode* const leader = LeaderAmong(*deps_.controllers);
  const bool same = leader != nullptr && leader == controller_ &&
                    leader->lives() == controller_life_;
  controller_ = leader;
  controller_life_ = leader == nullptr ? 0 : leader->lives();
  if (!same || deps_.links->HasCuts() || controllers_.has_stalled_disk() ||
      !leader->driver().core().CheckReady().ok()) {
    return problems_.clear();
  }
  if (healed_) PermitOutOfSyncLeaders(*leader);
  const active::ActiveController& core = leader->driver().core();
  const std::set<std::pair<int, std::string>> problems =
      Problems(core.latest());
  std::erase_if(problems_, [&](const auto& each) {
    return !problems.contains(each.first);
  });
  const absl::Duration now = clock_->Monotonic();
  for (const std::pair<int, std::string>& problem : problems) {
    absl::Duration& since = problems_.try_emplace(problem, now).first->second;
    if (now - since < kReportedWithin + kStallTimeout) continue;
    since = now;
    if (problem.first == kStalledLeader) {
      return violations_->Break(absl::StrCat(
          "P16: ", problem.second, " still leads although its disk hangs"));
    }
    const v1::CheckHealthResponse health =
        view::CheckHealth(core.latest(), core.DescribeHealth());
    if (std::none_of(health.findings().begin(), health.findings().end(),
                     [&](const v1::HealthFinding& finding) {
                       return finding.kind() == problem.first &&
                              finding.subject() == problem.second &&
                              !finding.hint().empty();
                     })) {
      return violations_->Break(absl::StrCat(
          "W4: cluster health does not report ",
          v1::HealthKind_Name(static_cast<v1::HealthKind>(problem.first)),
          " for ", problem.second));
    }
  }
}

}  // namespace barnabas::sim
