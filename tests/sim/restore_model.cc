#include "tests/sim/restore_model.h"

#include "absl/strings/str_cat.h"
#include "broker/group/group_records.h"
#include "broker/transaction/transaction_records.h"
#include "metadata/image/snapshot_bytes.h"
#include "storage/record/marker.h"

namespace barnabas::sim {
namespace {

record::Marker MarkerOfHistory(const TieredChecker::Batch& batch) {
  return record::ReadMarker(batch.header, {std::string_view(batch.bytes)})
      .value();
}

// Returns the last value of each key that is not deleted.
std::map<std::string, std::string> LastValuesOf(
    const RestoreModel::Records& records) {
  std::map<std::string, std::string> values;
  for (const auto& [offset, each] : records) {
    if (each.value.has_value()) {
      values[each.key.value()] = *each.value;
    } else {
      values.erase(each.key.value());
    }
  }
  return values;
}

}  // namespace

RestoreModel::Records RestoreModel::RecordsOf(const record::BatchView& batch,
                                              Offset from) {
  Records records;
  // Of a malformed batch, the readable records are compared.
  ForEachRecord(batch, [&](const record::RecordView& each) {
    if (each.offset >= from)
      records[each.offset] = {std::optional<std::string>(each.key),
                              std::optional<std::string>(each.value),
                              each.timestamp_ms};
  });
  return records;
}

RestoreModel::RestoreModel(const TieredChecker& history,
                           const TieredChecker::CheckedPoint& point)
    : history_(history),
      complete_(point.name.complete),
      cuts_(archive::CutsOf(point.point)),
      image_(image::ReadSnapshot(point.point.image()).value()) {
  for (const SimPartition& each : *history.deps().partitions) {
    if (cuts_.contains(each.key)) partitions_.push_back(each);
  }
  for (const SimPartition& each : partitions_) AddDecisions(each);
  for (const SimPartition& each : partitions_) AddRecords(each);
  if (!complete_) ++counts_["restores of partial points"];
}

void RestoreModel::AddDecisions(const SimPartition& partition) {
  using Value = internal::v1::TransactionValue;
  for (const auto& [next, batch] : history_.BatchesOf(partition.key)) {
    if (next.value() > cuts_.at(partition.key)->end()) break;
    if (batch.header.IsMarker()) {
      const record::Marker marker = MarkerOfHistory(batch);
      if (marker.commit)
        committed_.emplace(marker.producer.value(), marker.number.value());
    }
    if (!partition.name.starts_with(kTransactionsTopic)) continue;
    ForEachRecord(
        {batch.header, batch.bytes}, [this](const record::RecordView& each) {
          if (!each.value.has_value() ||
              !each.key.value().starts_with(
                  transaction::TransactionKeyPrefix()))
            return;
          const Value value = transaction::Parse<Value>(*each.value).value();
          if (value.decision() == Value::DECISION_COMMIT)
            committed_.emplace(value.producer().producer_id(), value.number());
        });
  }
}

void RestoreModel::AddRecords(const SimPartition& partition) {
  const archive::Cut& cut = *cuts_.at(partition.key);
  const TieredChecker::Batches& batches = history_.BatchesOf(partition.key);
  Expected& expected = expected_[partition.key];
  // The next marker of each producer, and whether the cut has it.
  std::map<ProducerId, std::pair<record::Marker, bool>> markers;
  for (auto each = batches.rbegin(); each != batches.rend(); ++each) {
    const record::BatchHeader& header = each->second.header;
    const bool in_cut = each->first.value() <= cut.end();
    if (header.IsMarker())
      markers[header.producer_id] = {MarkerOfHistory(each->second), in_cut};
    if (header.IsControl()) continue;
    bool required = cut.coverage() == archive::Cut::COVERAGE_COMPLETE;
    if (header.InTransaction()) {
      const auto& [marker, ended] = markers[header.producer_id];
      const bool commits =
          marker.commit &&
          (!complete_ || committed_.contains(
                             {marker.producer.value(), marker.number.value()}));
      if (complete_ && in_cut && !ended)
        ++counts_[commits ? "batches committed by restores"
                          : "batches aborted by restores"];
      if (!commits) continue;
      if (complete_ && required && !in_cut)
        broken_ = absl::StrCat(
            "O6: a point commits a transaction, but lacks its offset ",
            header.base_offset.value(), " of ", partition.name);
      required = required && (complete_ || ended);
    }
    if (!in_cut) continue;
    for (auto& [offset, record] :
         RecordsOf({header, each->second.bytes}, Offset(cut.start()))) {
      if (required) expected.required.insert(offset);
      expected.permitted[offset] = std::move(record);
    }
  }
}

std::vector<SimPartition> RestoreModel::RestorablePartitions() const {
  std::vector<SimPartition> found;
  for (const SimPartition& each : partitions_) {
    if (!IsInternalTopic(TopicOf(each)) &&
        archive::HasRecords(*cuts_.at(each.key)))
      found.push_back(each);
  }
  return found;
}

std::string RestoreModel::CompareLog(const SimPartition& partition,
                                     const Records& found, Offset end) const {
  const Expected& expected = expected_.at(partition.key);
  const Offset cut_end(cuts_.at(partition.key)->end());
  if (end < cut_end) return "would use offset " + end.ToString() + " again";
  std::map<std::optional<std::string>, Offset> last_found;
  for (const auto& [offset, each] : found) {
    // Coordinators and queues of the restored cluster write the later records.
    if (offset >= cut_end) break;
    const auto permitted = expected.permitted.find(offset);
    if (permitted == expected.permitted.end() || permitted->second != each)
      return "has an uncommitted or changed record at offset " +
             offset.ToString();
    last_found[each.key] = offset;
  }
  std::map<std::optional<std::string>, Offset> last_required;
  for (const Offset offset : expected.required) {
    if (partition.compacted) {
      last_required[expected.permitted.at(offset).key] = offset;
    } else if (!found.contains(offset)) {
      return "lacks the committed offset " + offset.ToString();
    }
  }
  last_required.erase(std::nullopt);
  for (const auto& [key, offset] : last_required) {
    const auto last = last_found.find(key);
    if (last == last_found.end()
            ? expected.permitted.at(offset).value.has_value()
            : last->second < offset)
      return absl::StrCat("lacks offset ", offset.value(),
                          ", the last committed record of its key");
  }
  return "";
}

std::map<std::string, Offset> RestoreModel::GroupOffsetsOf(
    const TopicPartition& key) const {
  std::map<std::string, Offset> offsets;
  // By the order of their requests.
  std::multimap<int64_t, std::pair<std::string, Offset>> staged;
  for (const auto& [name, bytes] : LastValuesOf(expected_.at(key).permitted)) {
    const group::RecordKey decoded = group::DecodeKey(name).value();
    if (decoded.type == group::RecordType::kOffset) {
      const auto value = group::DecodeValue<group::OffsetValue>(bytes).value();
      if (image_.FindTopic(value.topic) != nullptr)
        offsets[name] = value.offset;
    }
    if (decoded.type != group::RecordType::kStaged) continue;
    const auto value =
        transaction::Parse<internal::v1::StagedOffsetsValue>(bytes).value();
    if (!committed_.contains({value.producer_id(), value.number()})) continue;
    for (const auto& entry : value.entries()) {
      const v1::GroupOffset& each = entry.offset();
      staged.emplace(
          entry.order(),
          std::pair(group::EncodeKey({group::RecordType::kOffset, decoded.group,
                                      each.topic(),
                                      PartitionIndex(each.partition())}),
                    Offset(each.offset())));
    }
  }
  for (const auto& [order, each] : staged) offsets[each.first] = each.second;
  return offsets;
}

std::string RestoreModel::CompareGroups(
    const std::string& topic, const v1::DescribeBackupResponse& backup) const {
  if (!complete_) return "";
  std::map<std::string, Offset> expected;
  for (const SimPartition& each : partitions_) {
    if (TopicOf(each) == kOffsetsTopic)
      expected.merge(GroupOffsetsOf(each.key));
  }
  std::erase_if(expected, [&](const auto& each) {
    return group::DecodeKey(each.first).value().name != topic;
  });
  std::map<std::string, Offset> found;
  for (const v1::BackupGroup& each : backup.groups()) {
    for (const auto& [index, saved] : each.offsets())
      found[group::EncodeKey({group::RecordType::kOffset, each.group(), topic,
                              PartitionIndex(index)})] = Offset(saved.offset());
  }
  return found == expected ? ""
                           : "has other offsets of groups than the cut commits";
}

std::string RestoreModel::CompareTable(
    const TopicPartition& key, const Records& found,
    const offsets::OffsetStore& table) const {
  if (!complete_) return "";
  std::map<std::string, Offset> offsets;
  const absl::Status scanned =
      table.Scan(key.partition, group::KeyPrefix(group::RecordType::kOffset),
                 "", [&](std::string_view name, std::string_view bytes) {
                   const auto value =
                       group::DecodeValue<group::OffsetValue>(bytes).value();
                   // Coordinators remove the offsets of deleted topics at any
                   // time.
                   if (image_.FindTopic(value.topic) != nullptr)
                     offsets.emplace(name, value.offset);
                   return true;
                 });
  CHECK(scanned.ok()) << scanned;
  if (offsets != GroupOffsetsOf(key))
    return "has other offsets of groups than the cut commits";
  std::map<std::string, std::string> rows =
      LastValuesOf(expected_.at(key).permitted);
  // A restored queue may already have continued, for example with dead letters.
  for (auto each = found.lower_bound(Offset(cuts_.at(key)->end()));
       each != found.end(); ++each)
    rows.erase(each->second.key.value());
  for (const auto& [name, bytes] : rows) {
    const group::RecordKey decoded = group::DecodeKey(name).value();
    if (decoded.type >= group::RecordType::kProgress &&
        table.Get(key.partition, name).value() != bytes)
      return "has other progress than the cut for queue " + decoded.group;
  }
  return "";
}

}  // namespace barnabas::sim
