// The part of ReplicationChecker that compares the replicas after all faults
// have ended.
#include <algorithm>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"
#include "storage/log/verify.h"
#include "storage/record/batch_reader.h"
#include "tests/sim/replication_checker.h"

namespace barnabas::sim {

void ReplicationChecker::CheckHealed(const Past& past) {
  for (const auto& [key, tracked] : partitions_) {
    CheckReplicas(tracked, past);
  }
}

void ReplicationChecker::CheckReplicas(const Tracked& tracked,
                                       const Past& past) {
  const image::PartitionState& state = *image_.FindPartition(tracked.about.key);
  const auto leader = LogOf(state.leader, tracked);
  if (leader == nullptr) return Break("P16", tracked, "it has no leader");
  const log::PartitionLog::Facts facts = leader->facts();
  const Offset remote_end(image_.RemoteOf(tracked.about.key).end());
  // A compacted log may begin where its first remaining batch does.
  if (facts.log_start > std::max(tracked.trim_requested, remote_end) &&
      !tracked.about.compacted) {
    Break("P13", tracked,
          absl::StrCat("the log starts at ", facts.log_start.value(),
                       ", but it was only trimmed to ",
                       tracked.trim_requested.value()));
  }
  std::optional<Records> records =
      ReadLog(*leader, facts.log_start, facts.log_end, tracked);
  if (!records.has_value()) return;
  Offset start = facts.log_start;
  // The TieredChecker compares the store with the committed records.
  if (remote_end > Offset(0) && tracked.trim_requested < start) {
    records->insert(tracked.committed.lower_bound(tracked.trim_requested),
                    tracked.committed.lower_bound(start));
    start = tracked.trim_requested;
  }
  if (!tracked.about.internal) {
    CheckOutcomes(tracked, *records, start, past.planned_only);
    CheckOrder(tracked, *records);
  }
  for (const BrokerId id : state.replicas) {
    const auto log = LogOf(id, tracked);
    if (log == nullptr) return Break("P16", tracked, "a replica is missing");
    // A trim without an answer may have reached only some replicas.
    const Offset from = std::max(facts.log_start, log->facts().log_start);
    std::string expected;
    std::string bytes;
    const std::optional<Records> copied =
        ReadLog(*log, from, facts.log_end, tracked, &bytes);
    if (!copied.has_value()) return;
    CheckDerived(id, *log, *copied, past, tracked);
    if (tracked.about.internal) continue;
    CheckProducers(id, bytes, tracked);
    if (tracked.about.compacted) {
      CheckKeys(tracked, *copied, id);
      continue;
    }
    if (!ReadLog(*leader, from, facts.log_end, tracked, &expected)) return;
    if (bytes == expected) continue;
    Break("P4", tracked,
          absl::StrCat("the logs of brokers ", state.leader.value(), " and ",
                       id.value(), " differ"));
  }
}

void ReplicationChecker::CheckDerived(BrokerId id, const log::PartitionLog& log,
                                      const Records& records, const Past& past,
                                      const Tracked& tracked) {
  const auto differs = [&](const std::string& what) {
    Break("P8", tracked,
          absl::StrCat("the log of broker ", id.value(), ": ", what));
  };
  // The last offset of each epoch. The next epoch begins after it.
  std::map<LeaderEpoch, Offset> last;
  for (const auto& [offset, stored] : records) last[stored.epoch] = offset;
  for (const auto& [epoch, offset] : last) {
    const auto end = log.EndOfEpoch(epoch);
    const auto next = records.upper_bound(offset);
    if (end.has_value() && end->first == epoch && end->second > offset &&
        (next == records.end() || end->second <= next->first)) {
      continue;
    }
    return differs(absl::StrCat("epoch ", epoch.value(), " does not end after ",
                                "offset ", offset.value()));
  }
  if (tracked.ever_flipped.contains(id)) return;
  const auto verified =
      log::VerifyLog(&Node(id)->files(), Node(id)->PathOf(tracked.about.key));
  if (!verified.ok()) return differs(std::string(verified.status().message()));
  for (const log::Finding& finding : verified->findings) {
    if (past.full_disks && finding.kind == log::FindingKind::kRebuildable) {
      continue;
    }
    // The only gap of a copied log may be before its last batch.
    if (tracked.about.compacted &&
        absl::StrContains(finding.what, " instead of ")) {
      continue;
    }
    return differs(absl::StrCat(finding.file, " at ", finding.position, ": ",
                                finding.what));
  }
}

void ReplicationChecker::CheckProducers(BrokerId id, std::string_view bytes,
                                        const Tracked& tracked) {
  std::map<ProducerId, std::vector<record::BatchView>> sent;
  record::BatchReader reader(bytes);
  while (true) {
    const auto batch = reader.Next();
    if (!batch.ok() || !batch->has_value()) break;
    const record::BatchHeader& header = (*batch)->header;
    std::vector<record::BatchView>& batches = sent[header.producer_id];
    if (!batches.empty() &&
        batches.back().header.producer_epoch != header.producer_epoch) {
      batches.clear();
    }
    batches.push_back(**batch);
  }
  for (const auto& [producer, batches] : sent) {
    const size_t count = std::min<size_t>(batches.size(), kBatchesPerProducer);
    for (size_t i = batches.size() - count; i < batches.size(); ++i) {
      const record::BatchView& batch = batches[i];
      const absl::Status known =
          Node(id)
              ->Find(tracked.about.key)
              ->RunOnReplica([&](const broker::PartitionSettings&, Offset,
                                 log::PartitionLog* log) -> absl::Status {
                ASSIGN_OR_RETURN(
                    const log::AppendOutcome outcome,
                    log->AppendAsLeader(
                        {.header = batch.header, .slices = {&batch.bytes, 1}},
                        log->facts().last_epoch));
                if (outcome.duplicate &&
                    outcome.base_offset == batch.header.base_offset) {
                  return absl::OkStatus();
                }
                return absl::InternalError(absl::StrCat(
                    "it is stored again at ", outcome.base_offset.value()));
              });
      if (known.ok()) continue;
      // Compaction may have removed later batches of the producer.
      if (tracked.about.compacted &&
          CodeOf(known) == ErrorCode::kDuplicateSequence) {
        continue;
      }
      return Break("I5", tracked,
                   absl::StrCat("broker ", id.value(),
                                " does not know the batch of producer ",
                                producer.value(), " at offset ",
                                batch.header.base_offset.value(), ": ",
                                std::string(known.message())));
    }
  }
}

void ReplicationChecker::CheckOutcomes(const Tracked& tracked,
                                       const Records& records, Offset log_start,
                                       bool planned_only) {
  std::map<int64_t, Offset> offsets;
  for (const auto& [offset, stored] : records) {
    const auto [first, added] = offsets.emplace(stored.number, offset);
    if (!added) {
      Break("I1", tracked,
            absl::StrCat("record ", stored.number, " is stored at ",
                         first->second.value(), " and at ", offset.value()));
    }
  }
  const std::vector<SentRecord>& sent = history_->records();
  for (size_t i = 0; i < sent.size(); ++i) {
    if (sent[i].partition != tracked.about.key) continue;
    const auto number = static_cast<int64_t>(i);
    const auto found = offsets.find(number);
    const bool stored = sent[i].outcome == SentRecord::Outcome::kStored;
    if (sent[i].outcome == SentRecord::Outcome::kOpen) {
      Break("P16", tracked, absl::StrCat("record ", number, " has no answer"));
    }
    if (sent[i].outcome == SentRecord::Outcome::kFailed &&
        found != offsets.end()) {
      Break("P9", tracked,
            absl::StrCat("record ", number, " was refused and is stored at ",
                         found->second.value()));
    }
    const Offset offset(sent[i].offset);
    const bool must_remain =
        sent[i].acks == v1::ACKS_ALL || (planned_only && !tracked.interrupted);
    if (!stored || !must_remain || offset < log_start) continue;
    const auto committed = tracked.committed.find(offset);
    const bool compacted_away = found == offsets.end() &&
                                tracked.about.compacted &&
                                committed != tracked.committed.end() &&
                                committed->second.number == number;
    // CheckKeys shows whether compaction was right.
    if (compacted_away) continue;
    const auto at = records.find(offset);
    if (at == records.end() || at->second.number != number) {
      const char* const lost = sent[i].acks == v1::ACKS_ALL ? "P1" : "P15";
      Break(sent[i].duplicate ? "W3" : lost, tracked,
            absl::StrCat("record ", number, " was acknowledged at offset ",
                         offset.value(), " and ",
                         found == offsets.end()
                             ? "is lost"
                             : absl::StrCat("is at ", found->second.value())));
    }
  }
}

void ReplicationChecker::CheckKeys(const Tracked& tracked,
                                   const Records& records, BrokerId broker) {
  struct Last {
    Offset offset;
    bool tombstone = false;
  };
  std::map<std::string, Last> expected;
  for (const auto& [offset, stored] : tracked.committed) {
    const SentRecord& sent = SentAs(stored.number);
    expected[*sent.key] = {offset, sent.tombstone};
  }
  std::map<std::string, Offset> present;
  for (const auto& [offset, stored] : records) {
    present[*SentAs(stored.number).key] = offset;
  }
  for (const auto& [key, last] : expected) {
    const auto found = present.find(key);
    // A tombstone disappears together with everything before it.
    if (found == present.end() && last.tombstone) continue;
    if (found != present.end() && found->second == last.offset) continue;
    Break("P14", tracked,
          absl::StrCat("on broker ", broker.value(), ", the last record of ",
                       key, " is ",
                       found == present.end()
                           ? "missing"
                           : absl::StrCat("at ", found->second.value()),
                       ", but it was committed at ", last.offset.value()));
  }
}

void ReplicationChecker::CheckOrder(const Tracked& tracked,
                                    const Records& records) {
  std::map<std::pair<int32_t, ProducerEpoch>, int64_t> last;
  for (const auto& [offset, stored] : records) {
    const std::pair sequence(SentAs(stored.number).producer,
                             stored.producer_epoch);
    int64_t& before = last.try_emplace(sequence, -1).first->second;
    if (stored.number < before) {
      Break("I2", tracked,
            absl::StrCat("record ", stored.number, " comes after ", before));
    }
    before = stored.number;
  }
}

}  // namespace barnabas::sim
