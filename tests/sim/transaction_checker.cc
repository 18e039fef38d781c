#include "tests/sim/transaction_checker.h"

#include <algorithm>
#include <map>
#include <memory>
#include <set>

#include "absl/strings/str_cat.h"
#include "broker/requests/partition_reader.h"

namespace barnabas::sim {
namespace {

// Returns nullopt if a part cannot be read.
std::optional<std::vector<record::BatchHeader>> HeadersOf(
    const broker::Partition& replica, Offset from) {
  std::vector<record::BatchHeader> headers;
  const auto log = replica.Log();
  if (!log.ok()) return std::nullopt;
  const auto checked = (*log)->Check(
      {.from = from, .bytes_max = kGiB, .headers = &headers}, nullptr);
  if (!checked.ok() || !checked->damage.ok()) return std::nullopt;
  return headers;
}

}  // namespace

void TransactionCounts::Add(const TransactionCounts& other) {
  committed += other.committed;
  aborted += other.aborted;
  fenced += other.fenced;
  late_requests += other.late_requests;
  closed_connections += other.closed_connections;
  renewed_ids += other.renewed_ids;
  inputs += other.inputs;
  refused_members += other.refused_members;
  orphans += other.orphans;
  lost_indexes += other.lost_indexes;
}

std::string TransactionCounts::Text() const {
  return absl::StrCat(committed, " transactions committed, ", aborted,
                      " aborted, ", fenced, " producers fenced, ",
                      late_requests, " late requests, ", closed_connections,
                      " connections closed, ", renewed_ids,
                      " renewed producer ids, ", inputs, " inputs, ",
                      refused_members, " refused members, ", orphans,
                      " orphans, ", lost_indexes, " lost or damaged indexes");
}

SentTransaction& TransactionChecker::Begin(const std::string& id) {
  return transactions_.emplace_back(
      SentTransaction{std::ssize(transactions_), id});
}

std::string TransactionChecker::ValueOf(const SentTransaction& transaction,
                                        size_t record) {
  return absl::StrCat(transaction.number * 100 + static_cast<int64_t>(record));
}

void TransactionChecker::OnOutcome(SentTransaction& transaction, bool committed,
                                   const char* invariant) {
  const std::string name =
      absl::StrCat("transaction ", transaction.number, " of ", transaction.id);
  if (committed && transaction.of_zombie)
    return Break(
        absl::StrCat("T4: ", name,
                     " is committed, although its producer was fenced before"));
  if (committed && !transaction.commit_sent)
    return Break(
        absl::StrCat(transaction.committed.has_value() ? "T2: " : "T7: ", name,
                     " is read, but its producer has not committed it"));
  if (transaction.committed.value_or(committed) != committed)
    return Break(
        absl::StrCat(invariant, ": ", name, " is both committed and aborted"));
  if (std::exchange(transaction.committed, committed).has_value()) return;
  ++(committed ? counts_.committed : counts_.aborted);
  if (committed) OnCommitted(transaction);
}

void TransactionChecker::OnCommitted(const SentTransaction& transaction) {
  if (transaction.input.has_value()) {
    ++counts_.inputs;
    if (!committed_inputs_.insert(*transaction.input).second)
      Break(absl::StrCat("T9: two committed transactions have handled input ",
                         *transaction.input));
  } else if (transaction.has_offset) {
    int64_t& floor = floors_[transaction.id].of_transaction;
    floor = std::max(floor, 2 * transaction.number);
  }
}

void TransactionChecker::OnPlainCommit(const std::string& id, int64_t offset) {
  int64_t& floor = floors_[id].of_plain_commit;
  floor = std::max(floor, offset);
}

void TransactionChecker::CheckPosition(int64_t position) {
  if (position > 0 && std::none_of(transactions_.begin(), transactions_.end(),
                                   [&](const SentTransaction& each) {
                                     return each.input == position - 1 &&
                                            each.commit_sent &&
                                            each.committed != false;
                                   }))
    Break(absl::StrCat("T9: a member begins at ", position,
                       ", but the input before it is not committed"));
}

void TransactionChecker::CheckOrphans(BrokerNode& broker) {
  internal::v1::BrokerHeartbeat heartbeat;
  broker.table().losses().Fill(/*stores=*/true, absl::ZeroDuration(),
                               heartbeat);
  for (const auto& loss : heartbeat.losses()) {
    const bool expected =
        std::any_of(with_unknown_id_.begin(), with_unknown_id_.end(),
                    [&](PartitionIndex index) {
                      return loss.message().starts_with(absl::StrCat(
                          "partition ", index.value(),
                          " has lost transactions of unknown ids"));
                    });
    // The reports of orphans have no subject. QueueChecker knows its own.
    if (!expected && !loss.subject().empty() &&
        !loss.subject().starts_with("queue "))
      Break(absl::StrCat("T18: nothing is lost, but broker ",
                         broker.id().value(), " reports for ", loss.subject(),
                         ": ", loss.message()));
  }
  const auto last = broker.table().orphans().Last();
  if (!last.has_value() ||
      !seen_orphans_.emplace(last->producer, last->aborted_at).second)
    return;
  ++counts_.orphans;
  if (!orphaned_.contains(last->producer))
    Break(absl::StrCat("T13: broker ", broker.id().value(),
                       " aborts a transaction in ", last->participant,
                       " whose markers were not lost"));
}

void TransactionChecker::OnMarked(BrokerNode& broker,
                                  const transaction::Call& call) {
  const auto replica = broker.Find(
      transaction::Participant::From(call.mark().participant()).partition);
  if (replica == nullptr) return;
  const auto headers = HeadersOf(*replica, Offset(0));
  if (!headers.has_value()) return;
  const ProducerId producer(call.producer().producer_id());
  const log::ProducerEntry* const entry =
      (*replica->Log())->FindEntry(producer);
  if (entry == nullptr || entry->coordinator_epoch != call.mark().number())
    return;
  const record::BatchHeader* before = nullptr;
  for (const record::BatchHeader& header : *headers) {
    if (header.producer_id != producer) continue;
    // A log that has forgotten the producer stores a repeated marker again.
    const bool repeated = before != nullptr && before->IsMarker() &&
                          before->producer_epoch == header.producer_epoch;
    before = &header;
    if (header.IsMarker() && !repeated &&
        header.base_offset >= replica->high_watermark())
      Break(absl::StrCat("T1: broker ", broker.id().value(),
                         " acknowledges a marker of ", replica->topic(),
                         " above its high watermark"));
  }
}

void TransactionChecker::CheckAbortedIndex(const broker::Partition& replica,
                                           const Headers& headers) {
  if (headers.empty()) return;
  std::string memory;
  const auto read =
      (*replica.Log())
          ->Read(headers.front().base_offset, headers.back().NextOffset(), kGiB,
                 nullptr, [&](size_t size) {
                   memory.resize(size);
                   return memory.data();
                 });
  if (!read.ok()) return;
  std::map<Offset, ProducerId> markers;
  for (const record::BatchHeader& header : headers) {
    if (header.IsMarker()) markers[header.base_offset] = header.producer_id;
  }
  for (const log::AbortedTransaction& entry : read->aborted) {
    const auto marker = markers.extract(entry.marker);
    if (marker.empty() || marker.mapped() != entry.producer)
      Break(absl::StrCat("T11: the index of ", replica.topic(),
                         " has an entry too many for offset ",
                         entry.marker.value()));
  }
}

// Otherwise a follower that has missed the marker keeps the transaction open.
void TransactionChecker::CheckRemovedMarkers(const broker::Partition& replica,
                                             const Headers& headers,
                                             Offset high_watermark) {
  std::set<Offset> missing = markers_[replica.key()];
  for (const record::BatchHeader& header : headers) {
    missing.erase(header.base_offset);
    if (header.IsMarker() && header.base_offset < high_watermark)
      markers_[replica.key()].insert(header.base_offset);
  }
  const log::PartitionLog::Facts facts = (*replica.Log())->facts();
  const auto first =
      missing.lower_bound(std::max(facts.log_start, facts.tombstone_floor));
  if (first != missing.end() && *first < high_watermark)
    Break(absl::StrCat("T15: ", replica.topic(), " lacks the marker at offset ",
                       first->value(),
                       ", which is not below its tombstone floor"));
}

void TransactionChecker::CheckStableEnd(
    const broker::Partition& replica, const Headers& headers,
    const broker::Partition::Positions& positions) {
  std::map<ProducerId, Offset> open;
  for (const record::BatchHeader& header : headers) {
    if (header.base_offset >= positions.high_watermark) break;
    if (header.IsMarker()) {
      open.erase(header.producer_id);
    } else if (header.InTransaction()) {
      open.emplace(header.producer_id, header.base_offset);
    }
  }
  Offset expected = positions.high_watermark;
  for (const auto& [producer, first] : open)
    expected = std::min(expected, first);
  if (expected != positions.stable_end)
    Break(absl::StrCat("T5: the last stable offset of ", replica.topic(),
                       " is ", positions.stable_end.value(), ", not ",
                       expected.value()));
}

bool TransactionChecker::Read(BrokerNode& broker,
                              const SimPartition& partition) {
  const std::shared_ptr<broker::Partition> replica = broker.Find(partition.key);
  if (replica == nullptr) return false;
  broker::PartitionReader reader(replica, Offset(0), std::nullopt,
                                 broker::ReadFrom::kAnyReplica);
  const auto positions = reader.Positions();
  if (!positions.ok()) return false;
  if (positions->held_by.has_value() &&
      !IsTransactionalProducer(*positions->held_by))
    Break(absl::StrCat(
        "T16: a batch of an earlier version holds back the readers of ",
        partition.name));
  // Flipped bits in an offset or a length hide batches until a check finds
  // them.
  const bool wrong = replicas_->IsWrong(broker.id(), partition.key);
  if (const auto headers =
          wrong ? std::nullopt : HeadersOf(*replica, Offset(0))) {
    if (partition.compacted) {
      CheckRemovedMarkers(*replica, *headers, positions->high_watermark);
    } else {
      CheckAbortedIndex(*replica, *headers);
      // A snapshot does not keep the transactions whose markers were not
      // committed.
      if (broker.lives() == 1 && broker.truncated_records() == 0 &&
          positions->local_start == Offset(0))
        CheckStableEnd(*replica, *headers, *positions);
    }
  }
  reader.Seek(positions->log_start);
  v1::RecordBatch read;
  for (Offset before = kNoOffset; reader.next() != before;) {
    before = reader.next();
    if (!reader.ReadStructured({.bytes = kMiB}, &buffers_, &read).ok())
      return false;
  }
  std::set<int64_t> values;
  for (const v1::Record& record : read.records()) {
    if (record.value() == kOldValue) continue;
    const int64_t value = std::stoll(record.value());
    if (!values.insert(value).second)
      Break(absl::StrCat("I1: ", partition.name, " has record ", value,
                         " twice"));
    OnOutcome(transactions_.at(value / 100), /*committed=*/true, "T3");
  }
  if (!wrong)
    CheckComplete(broker, partition, read,
                  {positions->log_start, reader.next()}, positions->log_end);
  if (reader.next() < positions->local_start) return false;
  return positions->stable_end == positions->log_end ||
         positions->log_start == positions->log_end;
}

void TransactionChecker::CheckComplete(const BrokerNode& broker,
                                       const SimPartition& partition,
                                       const v1::RecordBatch& read,
                                       OffsetRange range, Offset log_end) {
  std::set<Offset> offsets;
  std::map<std::string, Offset> newest;
  for (const v1::Record& record : read.records()) {
    offsets.emplace(record.offset());
    newest[record.key()] = Offset(record.offset());
  }
  for (const Offset offset : old_batches_[partition.key]) {
    if (range.Contains(offset) && !offsets.contains(offset))
      Break(absl::StrCat("T16: broker ", broker.id().value(),
                         " leaves out a batch of an earlier version in ",
                         partition.name));
  }
  for (const SentTransaction& transaction : transactions_) {
    for (size_t i = 0;
         transaction.committed == true && i < transaction.records.size(); ++i) {
      const SentTransaction::Record& record = transaction.records[i];
      if (record.partition != partition.key || !record.offset.has_value() ||
          !range.Contains(*record.offset) || offsets.contains(*record.offset))
        continue;
      // A replica that has restarted may have compacted beyond its high
      // watermark.
      if (partition.compacted &&
          (newest[record.key] > *record.offset || range.end < log_end))
        continue;
      Break(absl::StrCat(
          partition.compacted ? "T15" : "T1", ": broker ", broker.id().value(),
          " leaves out offset ", record.offset->value(), " of ", partition.name,
          ", which transaction ", transaction.number, " has committed"));
    }
  }
}

void TransactionChecker::CheckOffset(const std::string& id,
                                     std::optional<int64_t> offset,
                                     const OffsetFloor& floor) {
  const int64_t least = std::max(floor.of_transaction, floor.of_plain_commit);
  if (offset.value_or(-1) < least)
    Break(absl::StrCat(least == floor.of_transaction ? "T9" : "G5",
                       ": the offset of ", id, " is ", offset.value_or(-1),
                       ", but ", least, " was committed last"));
  if (offset.has_value() && *offset % 2 == 0)
    OnOutcome(transactions_.at(*offset / 2), /*committed=*/true, "T9");
}

}  // namespace barnabas::sim
