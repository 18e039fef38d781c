#include "tests/sim/remote_history.h"

#include <algorithm>
#include <set>

#include "absl/strings/str_cat.h"

namespace barnabas::sim {

RemoteHistory::Batch& RemoteHistory::Append(const std::string& bytes,
                                            LeaderEpoch epoch) {
  const Offset base =
      end().Plus(random_() % 20 == 0 && !batches_.empty() ? 3 : 0);
  Batch& batch = batches_.emplace_back();
  batch.bytes = support::Stored(bytes, base, epoch);
  batch.header = support::HeaderOf(batch.bytes);
  return batch;
}

void RemoteHistory::Produce(LeaderEpoch epoch) {
  const auto number = static_cast<int64_t>(random_() % 6);
  const ProducerId id = number < 3
                            ? TransactionalProducerId(number, PartitionIndex(0))
                            : ProducerId(number);
  if (open_.contains(id) && random_() % 2 == 0)
    return EndTransaction(id, epoch);
  std::vector<support::TestRecord> records(1 + random_() % 4);
  for (support::TestRecord& each : records) {
    // Times mostly rise, and a few are far ahead.
    const uint64_t spread = random_() % 40 == 0 ? 2000 : 30;
    each.timestamp_ms =
        end().value() + static_cast<int64_t>(random_() % spread);
    each.value = std::string(1 + random_() % 60, 'v');
  }
  record::BatchProducer producer;
  if (number < 5) producer = {id, ProducerEpoch(0), sequences_[id]};
  sequences_[id] += static_cast<int32_t>(records.size());
  Batch& batch =
      Append(support::BatchOf(records,
                              random_() % 8 == 0 ? record::Codec::kSnappy
                                                 : record::Codec::kNone,
                              producer),
             epoch);
  for (const support::TestRecord& each : records)
    batch.times_ms.push_back(each.timestamp_ms);
  batch.open = batch.header.InTransaction();
  if (batch.open) open_[id].push_back(batches_.size() - 1);
}

void RemoteHistory::EndTransaction(ProducerId producer, LeaderEpoch epoch) {
  const record::Marker marker{
      producer, ProducerEpoch(0),
      TransactionNumber(static_cast<int32_t>(batches_.size())),
      random_() % 2 == 0};
  for (const size_t index : open_[producer]) {
    batches_[index].open = false;
    batches_[index].aborted = !marker.commit;
  }
  open_.erase(producer);
  Batch& batch = Append(record::BuildMarker(marker, end().value()), epoch);
  batch.marker = marker;
  batch.times_ms = {batch.header.max_timestamp_ms};
}

void RemoteHistory::EndTransactions(LeaderEpoch epoch) {
  while (!open_.empty()) EndTransaction(open_.begin()->first, epoch);
}

size_t RemoteHistory::IndexOf(Offset offset) const {
  return std::partition_point(batches_.begin(), batches_.end(),
                              [&](const Batch& each) {
                                return each.header.NextOffset() <= offset;
                              }) -
         batches_.begin();
}

std::string RemoteHistory::CheckRead(Offset from, int64_t bytes_max,
                                     const remote::BlockSlice& read) const {
  const log::AbortedBatches native(read.aborted);
  // Kafka's consumers get no offsets of markers. They drop the records of a
  // producer from the first offset of its transaction to its next abort.
  log::AbortedList announced = read.aborted;
  std::set<ProducerId> dropped;
  std::string expected;
  const size_t first = IndexOf(from);
  const size_t end = IndexOf(read.next_offset);
  for (size_t i = first; i < end; ++i) {
    const Batch& batch = batches_[i];
    expected += batch.bytes;
    std::erase_if(announced, [&](const log::AbortedTransaction& each) {
      if (each.first > batch.header.LastOffset()) return false;
      dropped.insert(each.producer);
      return true;
    });
    if (batch.marker.has_value()) {
      if (!batch.marker->commit) dropped.erase(batch.header.producer_id);
    } else if (batch.open || native.Contains(batch.header) != batch.aborted ||
               dropped.contains(batch.header.producer_id) != batch.aborted) {
      return absl::StrCat("O3: wrong outcome of the transaction at offset ",
                          batch.header.base_offset.value());
    }
  }
  if (first < end && read.bytes == expected &&
      (end == first + 1 || std::ssize(expected) <= bytes_max))
    return "";
  return absl::StrCat("O3: wrong batches from offset ", from.value());
}

std::string RemoteHistory::CheckTime(
    OffsetRange range, std::optional<int64_t> timestamp_ms,
    const std::optional<log::PartitionLog::TimeMatch>& found) const {
  constexpr log::PartitionLog::TimeMatch kNone{kNoOffset, -1, kNoLeaderEpoch};
  auto best = kNone;
  for (size_t i = IndexOf(range.begin), end = IndexOf(range.end); i < end;
       ++i) {
    Offset offset = batches_[i].header.base_offset;
    for (const int64_t time_ms : batches_[i].times_ms) {
      const bool better =
          timestamp_ms.has_value()
              ? best.offset == kNoOffset && time_ms >= *timestamp_ms
              : time_ms > best.timestamp_ms;
      if (better && range.Contains(offset))
        best = {offset, time_ms, batches_[i].header.leader_epoch};
      offset = offset.Next();
    }
  }
  const auto got = found.value_or(kNone);
  if (got.offset == best.offset && got.timestamp_ms == best.timestamp_ms &&
      got.epoch == best.epoch)
    return "";
  return absl::StrCat("O3: a lookup by time gives offset ", got.offset.value(),
                      " instead of ", best.offset.value());
}

std::string RemoteHistory::CheckState(const remote::Manifest& manifest,
                                      Offset since) const {
  log::ProducerWindow producers;
  for (size_t i = IndexOf(since), end = IndexOf(manifest.end); i < end; ++i) {
    const record::BatchHeader& header = batches_[i].header;
    producers.Note(header, 0, batches_[i].marker);
    if (header.LastOffset() >= manifest.start &&
        manifest.epochs.EpochAt(header.LastOffset()) != header.leader_epoch)
      return absl::StrCat("O3: wrong epoch at offset ",
                          header.LastOffset().value());
  }
  return producers.Entries() == manifest.producers
             ? ""
             : "O3: the manifest has wrong producers";
}

}  // namespace barnabas::sim
