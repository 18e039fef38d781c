#include "tests/sim/replication_checker.h"

#include <algorithm>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "broker/partition/log_report.h"
#include "storage/record/batch_reader.h"

namespace barnabas::sim {
namespace {

constexpr int64_t kReadBytes = 1 << 20;
constexpr int64_t kTasksPerLook = 16;

int64_t CountSetAside(BrokerNode& broker, const TopicPartition& key) {
  const auto names = broker.files().List("/broker/set-aside");
  if (!names.ok()) return 0;
  return std::count_if(names->begin(), names->end(),
                       [&](const std::string& name) {
                         return name.starts_with(key.ToString());
                       });
}

}  // namespace

void ReplicationChecker::Add(const SimPartition& partition) {
  partitions_[partition.key].about = partition;
}

void ReplicationChecker::Break(const std::string& invariant,
                               const Tracked& tracked,
                               const std::string& what) {
  if (tracked.misled && invariant != "W1" && invariant != "P16") {
    return checker_->Break(kWaitedInVain);
  }
  checker_->Break(
      absl::StrCat(invariant, ": partition ", tracked.about.name, ": ", what));
}

void ReplicationChecker::OnCommitted(const image::ClusterImage& image) {
  // All controllers report each entry.
  if (image.version() <= image_.version()) return;
  const image::ClusterImage before = image_;
  image_ = image;
  for (auto& [key, tracked] : partitions_) {
    const image::PartitionState* old = before.FindPartition(key);
    const image::PartitionState* now = image.FindPartition(key);
    if (old == nullptr || now == nullptr || *old == *now) continue;
    if (old->isr != now->isr) ++isr_changes_;
    if (std::optional<Handover>& handover = tracked.handover;
        handover.has_value() &&
        handover->partition_epoch == old->partition_epoch) {
      // An election by the controller takes the old leader out of the in-sync
      // replicas.
      handover->committed = now->leader == handover->successor &&
                            now->isr == old->isr &&
                            tracked.proposed_members.empty();
    }
    if (!now->HasLeader()) tracked.interrupted = true;
    if (now->HasLeader() && !old->HasLeader()) {
      tracked.witnessed = std::any_of(
          tracked.holders.begin(), tracked.holders.end(),
          [&, &tracked = tracked](BrokerId id) {
            return before.FindBroker(id)->IsEligible() &&
                   LogOf(id, tracked) != nullptr && !Node(id)->stopping() &&
                   (std::count(old->isr.begin(), old->isr.end(), id) > 0 ||
                    std::count(old->elr.begin(), old->elr.end(), id) > 0);
          });
    }
    std::erase_if(tracked.lost, [now = now](BrokerId id) {
      return std::count(now->isr.begin(), now->isr.end(), id) == 0 &&
             std::count(now->elr.begin(), now->elr.end(), id) == 0;
    });
    for (const BrokerId id : now->isr) {
      if (id != tracked.wrong && !tracked.misled && now->HasLeader() &&
          now->leader_epoch == old->leader_epoch &&
          !tracked.lost.contains(id)) {
        tracked.holders.insert(id);
      }
    }
    std::erase_if(tracked.holders, [now = now](BrokerId id) {
      return std::count(now->replicas.begin(), now->replicas.end(), id) == 0;
    });
    // A follower that lacks committed records too has joined the leader.
    if (tracked.misled && now->leader_epoch == old->leader_epoch &&
        now->isr.size() > old->isr.size()) {
      Break("W2", tracked, "its committed records are replaced");
    }
    CheckMembers(tracked);
    CheckJoined(*old, *now, tracked);
  }
}

BrokerNode* ReplicationChecker::Node(BrokerId id) const {
  const auto found =
      std::find_if(brokers_->begin(), brokers_->end(),
                   [id](const auto& broker) { return broker->id() == id; });
  return found == brokers_->end() ? nullptr : found->get();
}

std::shared_ptr<const log::PartitionLog> ReplicationChecker::LogOf(
    BrokerId id, const Tracked& tracked) const {
  BrokerNode* const broker = Node(id);
  if (broker == nullptr || !broker->up()) return nullptr;
  const image::BrokerState* state = image_.FindBroker(id);
  if (state == nullptr || broker->epoch() != state->epoch) return nullptr;
  const std::shared_ptr<broker::Partition> partition =
      broker->Find(tracked.about.key);
  if (partition == nullptr) return nullptr;
  const auto log = partition->Log();
  return log.ok() ? *log : nullptr;
}

void ReplicationChecker::OnLost(BrokerId broker, const TopicPartition& key) {
  const image::PartitionState* state = image_.FindPartition(key);
  partitions_.at(key).holders.erase(broker);
  if (std::count(state->isr.begin(), state->isr.end(), broker) > 0 ||
      std::count(state->elr.begin(), state->elr.end(), broker) > 0) {
    partitions_.at(key).lost.insert(broker);
  }
}

bool ReplicationChecker::IsLossPending() const {
  return std::any_of(
      partitions_.begin(), partitions_.end(),
      [](const auto& each) { return !each.second.lost.empty(); });
}

void ReplicationChecker::OnWrongLog(BrokerId broker, const TopicPartition& key,
                                    bool flipped) {
  Tracked& tracked = partitions_.at(key);
  tracked.flipped = flipped;
  if (flipped) tracked.ever_flipped.insert(broker);
  tracked.wrong = broker;
  tracked.wrong_since = clock_->Monotonic();
  tracked.holders.erase(broker);
}

void ReplicationChecker::OnVerified(BrokerId broker,
                                    const TopicPartition& key) {
  Tracked& tracked = partitions_.at(key);
  const image::PartitionState& state = *image_.FindPartition(key);
  const auto log = LogOf(broker, tracked);
  const bool replica =
      std::count(state.replicas.begin(), state.replicas.end(), broker) > 0;
  if (replica && (log == nullptr || tracked.misled || !state.HasLeader() ||
                  std::count(state.isr.begin(), state.isr.end(), broker) == 0 ||
                  !HasCommitted(*log, tracked))) {
    return;
  }
  tracked.wrong = kNoBroker;
}

bool ReplicationChecker::HasWrongLog() const {
  return std::any_of(
      partitions_.begin(), partitions_.end(),
      [](const auto& each) { return each.second.wrong != kNoBroker; });
}

bool ReplicationChecker::HasCommitted(const log::PartitionLog& log,
                                      const Tracked& tracked) const {
  const replica::CommitMark mark = broker::MarkIn(log, tracked.committed_end);
  if (mark.end < tracked.committed_end) return false;
  const auto last = tracked.committed.find(mark.end.Plus(-1));
  return mark.epoch == kNoLeaderEpoch || last == tracked.committed.end() ||
         last->second.epoch == mark.epoch;
}

bool ReplicationChecker::Contradicts(const log::PartitionLog& log,
                                     const TopicPartition& key) const {
  const Records& committed = partitions_.at(key).committed;
  const replica::CommitMark last = broker::MarkIn(log, log.facts().durable_end);
  const auto found = committed.find(last.end.Plus(-1));
  return last.epoch != kNoLeaderEpoch && found != committed.end() &&
         found->second.epoch != last.epoch;
}

bool ReplicationChecker::IsComplete(const BrokerNode& broker,
                                    const TopicPartition& key) const {
  if (!broker.up() || broker.stopping() || broker.stalled() ||
      IsWrong(broker.id(), key))
    return false;
  const image::PartitionState* state = image_.FindPartition(key);
  if (state == nullptr ||
      std::count(state->isr.begin(), state->isr.end(), broker.id()) == 0) {
    return false;
  }
  const Tracked& tracked = partitions_.at(key);
  const std::shared_ptr<const log::PartitionLog> log =
      LogOf(broker.id(), tracked);
  const image::BrokerState* self = image_.FindBroker(broker.id());
  return log != nullptr && !self->fenced && !log->facts().failed &&
         log->facts().log_end >= tracked.committed_end;
}

void ReplicationChecker::CheckMembers(const Tracked& tracked) {
  const image::PartitionState* state = image_.FindPartition(tracked.about.key);
  if (state == nullptr) return;
  for (const std::vector<BrokerId>* members : {&state->isr, &state->elr}) {
    for (const BrokerId id : *members) {
      const auto log = LogOf(id, tracked);
      if (log == nullptr || id == tracked.wrong) continue;
      // An election may have chosen it because of a wrong log, or may have made
      // it eligible because it equals that log.
      const bool is_chosen =
          id == state->leader ||
          (members == &state->elr && tracked.wrong != kNoBroker &&
           state->leader == tracked.wrong);
      if (is_chosen && !tracked.leaders.contains(state->leader_epoch)) continue;
      if (tracked.misled) continue;
      const Offset end = log->facts().log_end;
      if (end >= tracked.committed_end) continue;
      return Break(
          "P5", tracked,
          absl::StrCat("broker ", id.value(), " is ",
                       members == &state->isr ? "in sync" : "eligible",
                       " and ends at ", end.value(), ", but ",
                       tracked.committed_end.value(), " is committed"));
    }
  }
}

void ReplicationChecker::CheckJoined(const image::PartitionState& before,
                                     const image::PartitionState& now,
                                     const Tracked& tracked) {
  const auto led = tracked.leaders.find(now.leader_epoch);
  if (before.leader_epoch != now.leader_epoch || led == tracked.leaders.end()) {
    return;
  }
  for (const BrokerId id : now.isr) {
    if (std::count(before.isr.begin(), before.isr.end(), id) > 0) continue;
    const auto proposed = tracked.proposed_members.find(id);
    if (tracked.proposed == before.partition_epoch &&
        proposed != tracked.proposed_members.end() &&
        !proposed->second.contains(image_.FindBroker(id)->epoch)) {
      return Break("P7", tracked,
                   absl::StrCat("broker ", id.value(),
                                " joins with the epoch of an earlier run"));
    }
    const auto log = LogOf(id, tracked);
    if (log == nullptr || log->facts().log_end >= led->second.start) continue;
    Break("P7", tracked,
          absl::StrCat("broker ", id.value(), " joins at offset ",
                       log->facts().log_end.value(), ", but epoch ",
                       now.leader_epoch.value(), " begins at ",
                       led->second.start.value()));
  }
}

void ReplicationChecker::OnProposed(
    const internal::v1::AlterPartitionsRequest& request) {
  for (const internal::v1::PartitionProposal& proposal : request.proposals()) {
    if (proposal.has_store() || proposal.has_remote()) continue;
    const auto found = partitions_.find({*TopicId::Parse(proposal.topic_id()),
                                         PartitionIndex(proposal.partition())});
    if (found == partitions_.end()) continue;
    Tracked& tracked = found->second;
    const image::PartitionState* now = image_.FindPartition(found->first);
    // Otherwise the controllers refuse it.
    if (now == nullptr || now->leader.value() != request.broker_id() ||
        now->leader_epoch.value() != proposal.leader_epoch() ||
        now->partition_epoch.value() != proposal.partition_epoch()) {
      continue;
    }
    if (proposal.has_successor()) {
      CheckSuccessor(BrokerId(proposal.successor()), *now, tracked);
      if (const auto log = LogOf(now->leader, tracked)) {
        tracked.handover = Handover{now->leader, BrokerId(proposal.successor()),
                                    now->leader_epoch, now->partition_epoch,
                                    log->facts().log_end};
      }
    }
    if (std::exchange(tracked.proposed, now->partition_epoch) !=
        now->partition_epoch) {
      tracked.proposed_members.clear();
    }
    for (const internal::v1::ReplicaIncarnation& member : proposal.isr()) {
      const BrokerId id(member.broker_id());
      tracked.proposed_members[id].insert(BrokerEpoch(member.broker_epoch()));
      if (std::count(now->isr.begin(), now->isr.end(), id) > 0) continue;
      // The controllers refuse an earlier run of the broker.
      if (image_.FindBroker(id)->epoch.value() != member.broker_epoch())
        continue;
      CheckJoining(id, *now, tracked);
    }
  }
}

void ReplicationChecker::CheckJoining(BrokerId broker,
                                      const image::PartitionState& now,
                                      const Tracked& tracked) {
  const auto log = LogOf(broker, tracked);
  const auto led = tracked.leaders.find(now.leader_epoch);
  if (log == nullptr || led == tracked.leaders.end()) return;
  const log::PartitionLog::Facts facts = log->facts();
  const Offset counted =
      tracked.about.flush == FlushMode::kOs ? facts.log_end : facts.durable_end;
  const Offset needed =
      std::max(led->second.start,
               Node(now.leader)->Find(tracked.about.key)->high_watermark());
  if (counted >= needed) return;
  Break("P7", tracked,
        absl::StrCat("broker ", broker.value(), " shall join at offset ",
                     counted.value(), ", but needs the records up to ",
                     needed.value()));
}

void ReplicationChecker::CheckSuccessor(BrokerId successor,
                                        const image::PartitionState& now,
                                        const Tracked& tracked) {
  const auto log = LogOf(successor, tracked);
  const auto leader = LogOf(now.leader, tracked);
  if (log == nullptr || leader == nullptr) return;
  const Offset end = log->facts().log_end;
  if (end >= leader->facts().log_end) return;
  Break("P15", tracked,
        absl::StrCat("broker ", now.leader.value(), " hands over to broker ",
                     successor.value(), ", which has the records up to ",
                     end.value(), " of ", leader->facts().log_end.value()));
}

bool ReplicationChecker::OnTask() {
  const bool looks_at_all = ++tasks_ % kTasksPerLook == 0;
  partition_tasks_.resize(brokers_->size());
  bool looked = false;
  for (size_t i = 0; i < brokers_->size(); ++i) {
    BrokerNode& broker = *(*brokers_)[i];
    if (!broker.up()) continue;
    const int64_t tasks = broker.partition_tasks();
    if (std::exchange(partition_tasks_[i], tasks) == tasks && !looks_at_all)
      continue;
    looked = true;
    for (auto& [key, tracked] : partitions_) LookAt(broker, tracked);
  }
  return looked;
}

void ReplicationChecker::LookAt(BrokerNode& broker, Tracked& tracked) {
  const std::shared_ptr<broker::Partition> partition =
      broker.Find(tracked.about.key);
  if (partition == nullptr) return;
  Seen& seen = tracked.seen[broker.id()];
  if (seen.life != broker.lives() || seen.object.lock() != partition) {
    seen = Seen();
    seen.life = broker.lives();
    seen.object = partition;
  }
  if (!seen.open) {
    const auto opened = partition->Log();
    if (!opened.ok()) return;
    seen.open = true;
    const bool empty = (*opened)->facts().log_end == Offset(0);
    seen.log_start = (*opened)->facts().log_start;
    seen.log_end = (*opened)->facts().log_end;
    seen.set_aside = CountSetAside(broker, tracked.about.key);
    if (empty && tracked.committed_end > Offset(0)) ++full_copies_;
    if (empty && tracked.lost.contains(broker.id())) {
      return Break("P5", tracked,
                   absl::StrCat("broker ", broker.id().value(),
                                " still counts as in sync or eligible, but "
                                "opens an empty log"));
    }
  }
  const broker::LeaderRole& leader = *partition->leader();
  const LeaderEpoch epoch =
      leader.leading() ? leader.state().epoch() : kNoLeaderEpoch;
  const Offset now = partition->high_watermark();
  const bool same = epoch == seen.leads && now == seen.high_watermark;
  // The log may end earlier although the high watermark has not changed.
  if (same && tasks_ % kTasksPerLook != 0) return;
  const auto log = partition->Log();
  if (!log.ok()) return;
  const log::PartitionLog::Facts facts = (*log)->facts();
  CheckRemovals(broker, facts, seen, tracked);
  CheckHandedOver(broker.id(), leader, facts.log_end, tracked);
  if (epoch != seen.leads && epoch != kNoLeaderEpoch) {
    OnLeads(broker, **log, epoch, tracked);
  } else if (epoch != kNoLeaderEpoch && now < seen.high_watermark) {
    Break("P2", tracked,
          absl::StrCat("the high watermark falls from ",
                       seen.high_watermark.value(), " to ", now.value(),
                       " in epoch ", epoch.value()));
  }
  if (now > facts.log_end) {
    Break("P2", tracked,
          absl::StrCat("the high watermark of broker ", broker.id().value(),
                       " is ", now.value(), ", and its log ends at ",
                       facts.log_end.value()));
  }
  if (same) return;
  const auto served = partition->Serve(std::nullopt);
  if (epoch != kNoLeaderEpoch && served.ok() &&
      served->log_start < tracked.trimmed) {
    Break("P13", tracked,
          absl::StrCat("records from ", served->log_start.value(),
                       " on are back after trimming to ",
                       tracked.trimmed.value()));
  }
  const Offset from = std::max(seen.high_watermark, facts.log_start);
  seen.leads = epoch;
  seen.high_watermark = now;
  seen.published = std::max(seen.published, now);
  if (now <= from) return;
  if (epoch != kNoLeaderEpoch) {
    CheckEarned(epoch, now, tracked);
    CheckReaders(*partition, from, tracked);
  }
  CheckVisible(broker, **log, from, now, tracked);
}

void ReplicationChecker::CheckRemovals(BrokerNode& broker,
                                       const log::PartitionLog::Facts& facts,
                                       Seen& seen, Tracked& tracked) {
  const Offset start = std::exchange(seen.log_start, facts.log_start);
  seen.refilled |= facts.log_start >= std::min(seen.log_end, facts.log_end) &&
                   facts.log_start < tracked.committed_end;
  // It may have committed records without knowing that.
  const Offset held = std::min(std::exchange(seen.log_end, facts.log_end),
                               tracked.committed_end);
  if (facts.log_end < held && facts.log_end >= start &&
      tracked.holders.erase(broker.id()) > 0 &&
      CountSetAside(broker, tracked.about.key) == seen.set_aside) {
    return Break("W1", tracked,
                 absl::StrCat("broker ", broker.id().value(),
                              " deletes the committed records from ",
                              facts.log_end.value(), " to ", held.value()));
  }
  if (facts.log_start <= start && facts.log_end >= seen.published) return;
  const Offset end = std::exchange(seen.published, Offset(0));
  if (!image::ComparesLogs(image_)) return;
  const image::PartitionState& state = *image_.FindPartition(tracked.about.key);
  const Offset begin = std::max(
      {start, state.log_start, Offset(image_.RemoteOf(tracked.about.key).end()),
       tracked.trimmed_by[broker.id()],
       // It takes over the log start with the first records.
       seen.refilled ? tracked.trim_requested : Offset(0)});
  // The simulation is too short for retention.
  if (std::min(facts.log_start, end) > begin) {
    return Break(
        "W1", tracked,
        absl::StrCat("broker ", broker.id().value(),
                     " deletes the records from ", begin.value(), " to ",
                     facts.log_start.value(), " without a cause"));
  }
  if (end <= std::max(begin, facts.log_end)) return;
  const int64_t set_aside =
      std::exchange(seen.set_aside, CountSetAside(broker, tracked.about.key));
  if (state.loss != image::RecordLoss() && seen.set_aside > set_aside) return;
  Break("W1", tracked,
        absl::StrCat("broker ", broker.id().value(),
                     " removes the committed records from ",
                     facts.log_end.value(), " to ", end.value()));
}

void ReplicationChecker::CheckHandedOver(BrokerId broker,
                                         const broker::LeaderRole& leader,
                                         Offset log_end,
                                         const Tracked& tracked) {
  if (!tracked.handover.has_value() || !leader.leading()) return;
  const Handover& handover = *tracked.handover;
  if (handover.committed && broker == handover.leader &&
      leader.state().epoch() == handover.epoch &&
      leader.state().HasOpenProposal() && log_end > handover.end) {
    Break("P15", tracked,
          absl::StrCat("broker ", broker.value(),
                       " appends after it has handed over at offset ",
                       handover.end.value()));
  }
}

void ReplicationChecker::CheckReaders(const broker::Partition& partition,
                                      Offset from, const Tracked& tracked) {
  std::string buffer;
  const auto read =
      partition.Read(from, kReadBytes, nullptr, [&buffer](size_t size) {
        buffer.resize(size);
        return buffer.data();
      });
  // The metadata may have replaced the leader already.
  if (!read.ok() || read->next_offset <= partition.high_watermark()) return;
  Break("P11", tracked,
        absl::StrCat("a client reads up to offset ", read->next_offset.value(),
                     ", but the high watermark is ",
                     partition.high_watermark().value()));
}

void ReplicationChecker::OnLeads(const BrokerNode& broker,
                                 const log::PartitionLog& log,
                                 LeaderEpoch epoch, Tracked& tracked) {
  const Offset log_end = log.facts().log_end;
  const auto [found, added] =
      tracked.leaders.emplace(epoch, Led{broker.id(), log_end});
  if (added) ++elections_;
  if (found->second.broker != broker.id()) {
    Break("P6", tracked,
          absl::StrCat("brokers ", found->second.broker.value(), " and ",
                       broker.id().value(), " lead epoch ", epoch.value()));
  }
  // A broker may apply an epoch after a newer one has begun elsewhere.
  const bool newest = std::next(found) == tracked.leaders.end();
  if (HasCommitted(log, tracked)) {
    if (newest && std::exchange(tracked.misled, false)) ++refused_leaders_;
    return;
  }
  if (tracked.wrong != kNoBroker && !newest) return;
  // A short wait may end before a live replica has reported.
  const bool absent = !tracked.witnessed || election_wait_ < absl::Seconds(1);
  if (tracked.wrong != kNoBroker && absent &&
      clock_->Monotonic() - tracked.wrong_since >= election_wait_) {
    tracked.misled = true;
    return;
  }
  Break(tracked.wrong == kNoBroker ? "P12" : "W2", tracked,
        absl::StrCat("broker ", broker.id().value(), " leads epoch ",
                     epoch.value(), " and ends at ", log_end.value(), ", but ",
                     tracked.committed_end.value(), " is committed"));
}

void ReplicationChecker::CheckEarned(LeaderEpoch epoch, Offset high_watermark,
                                     const Tracked& tracked) {
  const image::PartitionState* state = image_.FindPartition(tracked.about.key);
  if (state == nullptr || state->leader_epoch != epoch) return;
  for (const BrokerId id : state->isr) {
    const auto log = LogOf(id, tracked);
    if (log == nullptr) continue;
    const log::PartitionLog::Facts facts = log->facts();
    const Offset counted = tracked.about.flush == FlushMode::kOs
                               ? facts.log_end
                               : facts.durable_end;
    if (counted >= high_watermark) continue;
    return Break(
        "P3", tracked,
        absl::StrCat("the high watermark is ", high_watermark.value(),
                     ", but broker ", id.value(),
                     ", which is in sync, has only ", counted.value()));
  }
}

bool ReplicationChecker::IsFlipped(const log::PartitionLog& log,
                                   const Tracked& tracked) const {
  return tracked.flipped && &log == LogOf(tracked.wrong, tracked).get();
}

std::optional<ReplicationChecker::Records> ReplicationChecker::ReadLog(
    const log::PartitionLog& log, Offset from, Offset end,
    const Tracked& tracked, std::string* bytes) {
  Records records;
  std::string buffer;
  record::RecordReader reader;
  record::RecordView view;
  while (from < end) {
    const auto read =
        log.Read(from, end, kReadBytes, nullptr, [&buffer](size_t size) {
          buffer.resize(size);
          return buffer.data();
        });
    if (!read.ok() && IsFlipped(log, tracked)) return std::nullopt;
    if (!read.ok()) {
      Break("P4", tracked,
            absl::StrCat("offset ", from.value(), " cannot be read: ",
                         std::string(read.status().message())));
      return std::nullopt;
    }
    if (read->bytes.empty()) break;
    if (bytes != nullptr) bytes->append(read->bytes);
    record::BatchReader batches(read->bytes);
    while (true) {
      const auto batch = batches.Next();
      if (!batch.ok() || !batch->has_value()) break;
      if (!reader.Open(**batch, /*check_crc=*/true).ok()) {
        if (!IsFlipped(log, tracked))
          Break("P4", tracked, "a batch is damaged");
        return std::nullopt;
      }
      while (reader.Next(&view).value_or(false)) {
        Stored stored{-1, (*batch)->header.leader_epoch,
                      (*batch)->header.producer_epoch};
        if (view.headers.size() == 1 && view.headers[0].value.has_value()) {
          const std::string text(*view.headers[0].value);
          if (!absl::SimpleAtoi(text, &stored.number)) stored.number = -1;
        }
        if (tracked.about.internal) {
          const std::hash<std::optional<std::string_view>> hash;
          stored.number =
              static_cast<int64_t>(hash(view.key) ^ hash(view.value));
        }
        if (view.offset >= from && view.offset < end) {
          records.emplace(view.offset, stored);
        }
      }
    }
    from = read->next_offset;
  }
  return records;
}

void ReplicationChecker::CheckVisible(const BrokerNode& broker,
                                      const log::PartitionLog& log, Offset from,
                                      Offset end, Tracked& tracked) {
  // A log with flipped bits shows nothing, unless its records are new.
  if (broker.id() == tracked.wrong && tracked.flipped) {
    from = std::max(log.facts().log_start, tracked.committed_end);
  }
  const std::optional<Records> records = ReadLog(log, from, end, tracked);
  if (!records.has_value()) return;
  // The checksum covers neither the offset nor the length of a batch. A flipped
  // bit there hides records, which another replica must show first.
  if (IsFlipped(log, tracked) && !tracked.about.compacted &&
      std::ssize(*records) < end.value() - from.value()) {
    return;
  }
  const auto mix = [this](int64_t value) {
    fingerprint_ = (fingerprint_ ^ static_cast<uint64_t>(value)) *
                   uint64_t{0x9E3779B97F4A7C15};
    fingerprint_ ^= fingerprint_ >> 29;
  };
  mix(broker.id().value());
  mix(end.value());
  for (const auto& [offset, stored] : *records) mix(stored.number);
  const auto differs = [&](Offset offset, const std::string& what) {
    Break("P4", tracked,
          absl::StrCat("broker ", broker.id().value(), " has ", what,
                       " at offset ", offset.value()));
  };
  for (const auto& [offset, stored] : *records) {
    const auto known = tracked.committed.find(offset);
    if (known != tracked.committed.end()) {
      if (known->second != stored) {
        return differs(offset,
                       absl::StrCat("record ", stored.number, " of epoch ",
                                    stored.epoch.value(), " instead of ",
                                    known->second.number, " of epoch ",
                                    known->second.epoch.value()));
      }
    } else if (offset < tracked.committed_end && !tracked.about.compacted) {
      return differs(offset, "a record that was not committed");
    } else {
      tracked.committed.emplace(offset, stored);
    }
  }
  if (!tracked.about.compacted) {
    // A leader that has trimmed its log does not send these records.
    auto known =
        tracked.committed.lower_bound(std::max(from, tracked.trim_requested));
    for (; known != tracked.committed.end() && known->first < end; ++known) {
      if (!records->contains(known->first)) {
        return differs(known->first, "no record");
      }
    }
  }
  if (end <= tracked.committed_end) return;
  tracked.committed_end = end;
  tracked.holders.clear();
  for (const BrokerId id : image_.FindPartition(tracked.about.key)->isr) {
    if (id != tracked.wrong && !tracked.lost.contains(id))
      tracked.holders.insert(id);
  }
  CheckMembers(tracked);
}

void ReplicationChecker::OnReceipt(const TopicPartition& key, v1::Acks acks,
                                   int32_t records,
                                   const broker::ProduceReceipt& receipt) {
  const Tracked& tracked = partitions_.at(key);
  if (receipt.end_offset != receipt.base_offset.Plus(records)) {
    Break("P10", tracked,
          absl::StrCat("a batch of ", records, " records occupies offsets ",
                       receipt.base_offset.value(), " to ",
                       receipt.end_offset.value()));
  }
  // For a repeated batch, a replica that has it may be disconnected by now.
  if (acks != v1::ACKS_ALL || receipt.duplicate ||
      receipt.replicas >= tracked.about.min_in_sync) {
    return;
  }
  Break("P9", tracked,
        absl::StrCat("a batch was acknowledged with ", receipt.replicas,
                     " replicas"));
}

void ReplicationChecker::OnTrimRequested(const TopicPartition& key,
                                         BrokerId leader, Offset offset) {
  Offset& own = partitions_.at(key).trimmed_by[leader];
  own = std::max(own, offset);
  Offset& requested = partitions_.at(key).trim_requested;
  requested = std::max(requested, offset);
}

void ReplicationChecker::OnTrimmed(const TopicPartition& key, Offset offset) {
  Offset& trimmed = partitions_.at(key).trimmed;
  trimmed = std::max(trimmed, offset);
}

}  // namespace barnabas::sim
