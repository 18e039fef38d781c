#include "tests/sim/transaction_checker.h"

#include <algorithm>
#include <map>
#include <memory>
#include <set>

#include "absl/strings/str_cat.h"
#include "broker/access/partition_reader.h"

namespace barnabas::sim {

void TransactionCounts::Add(const TransactionCounts& other) {
  committed += other.committed;
  aborted += other.aborted;
  fenced += other.fenced;
  late_requests += other.late_requests;
  closed_connections += other.closed_connections;
}

std::string TransactionCounts::Text() const {
  return absl::StrCat(committed, " transactions committed, ", aborted,
                      " aborted, ", fenced, " producers fenced, ",
                      late_requests, " late requests, ", closed_connections,
                      " connections closed");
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
  if (!transaction.committed.has_value())
    ++(committed ? counts_.committed : counts_.aborted);
  transaction.committed = committed;
}

void TransactionChecker::CheckStableEnd(
    const broker::Partition& replica,
    const broker::Partition::Positions& positions) {
  std::vector<record::BatchHeader> headers;
  if (!(*replica.Log())
           ->Check({.from = Offset(0), .bytes_max = kGiB, .headers = &headers},
                   nullptr)
           .ok())
    return;
  std::map<ProducerId, Offset> open;
  for (const record::BatchHeader& header : headers) {
    if (header.base_offset >= positions.high_watermark) break;
    if (header.IsMarker()) {
      open.erase(header.producer_id);
    } else {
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
  // A snapshot does not keep the transactions whose markers were not committed.
  if (broker.lives() == 1 && broker.truncated_records() == 0 &&
      positions->log_start == Offset(0) && !partition.compacted)
    CheckStableEnd(*replica, *positions);
  reader.Seek(positions->log_start);
  v1::RecordBatch read;
  for (Offset before = kNoOffset; reader.next() != before;) {
    before = reader.next();
    if (!reader.ReadStructured({.bytes = kMiB}, &buffers_, &read).ok())
      return false;
  }
  std::set<int64_t> values;
  std::map<std::string, Offset> newest;
  for (const v1::Record& record : read.records()) {
    const int64_t value = std::stoll(record.value());
    if (!values.insert(value).second)
      Break(absl::StrCat("I1: ", partition.name, " has record ", value,
                         " twice"));
    OnOutcome(transactions_.at(value / 100), /*committed=*/true, "T3");
    newest[record.key()] = Offset(record.offset());
  }
  const OffsetRange range{positions->log_start, reader.next()};
  for (const SentTransaction& transaction : transactions_) {
    for (size_t i = 0;
         transaction.committed == true && i < transaction.records.size(); ++i) {
      const SentTransaction::Record& record = transaction.records[i];
      if (record.partition != partition.key || !record.offset.has_value() ||
          !range.Contains(*record.offset) ||
          values.contains(std::stoll(ValueOf(transaction, i))))
        continue;
      // A replica that has restarted may have compacted beyond its high
      // watermark.
      if (partition.compacted && (newest[record.key] > *record.offset ||
                                  range.end < positions->log_end))
        continue;
      Break(absl::StrCat(
          partition.compacted ? "T15" : "T1", ": broker ", broker.id().value(),
          " leaves out offset ", record.offset->value(), " of ", partition.name,
          ", which transaction ", transaction.number, " has committed"));
    }
  }
  return positions->stable_end == positions->log_end ||
         positions->log_start == positions->log_end;
}

void TransactionChecker::CheckOffset(const std::string& id,
                                     std::optional<int64_t> offset) {
  for (const SentTransaction& transaction : transactions_) {
    if (transaction.id == id && transaction.has_offset &&
        transaction.committed == true &&
        offset.value_or(-1) < transaction.number)
      Break(absl::StrCat("T9: transaction ", transaction.number,
                         " is committed, but the offset of ", id, " is ",
                         offset.value_or(-1)));
  }
  if (offset.has_value())
    OnOutcome(transactions_.at(*offset), /*committed=*/true, "T9");
}

}  // namespace barnabas::sim
