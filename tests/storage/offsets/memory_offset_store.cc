#include "tests/storage/offsets/memory_offset_store.h"

#include <algorithm>

#include "proto/types/status_macros.h"

namespace barnabas::offsets {

absl::StatusOr<std::optional<std::string>> MemoryOffsetStore::Get(
    PartitionIndex partition, std::string_view key) const {
  RETURN_IF_ERROR(failure_);
  const auto row = rows_.find({partition, std::string(key)});
  if (row == rows_.end()) return std::nullopt;
  return std::optional(row->second);
}

absl::Status MemoryOffsetStore::Scan(PartitionIndex partition,
                                     std::string_view prefix,
                                     std::string_view from_key,
                                     Visitor visit) const {
  RETURN_IF_ERROR(failure_);
  auto row =
      rows_.lower_bound({partition, std::string(std::max(prefix, from_key))});
  for (; row != rows_.end() && row->first.first == partition; ++row) {
    const std::string& key = row->first.second;
    if (!key.starts_with(prefix) || !visit(key, row->second)) break;
  }
  return absl::OkStatus();
}

absl::StatusOr<AppliedPositions> MemoryOffsetStore::Positions() const {
  RETURN_IF_ERROR(failure_);
  return positions_;
}

Change MemoryOffsetStore::Exchange(PartitionIndex partition,
                                   const Change& change) {
  Change before{change.key, std::nullopt};
  if (auto row = rows_.extract({partition, change.key})) {
    before.value = std::move(row.mapped());
  }
  if (change.value.has_value()) rows_[{partition, change.key}] = *change.value;
  return before;
}

absl::Status MemoryOffsetStore::Apply(PartitionIndex partition,
                                      const std::vector<Change>& changes,
                                      const AppliedPosition& position) {
  RETURN_IF_ERROR(failure_);
  Undo& undo = undo_.emplace_back();
  undo.partition = partition;
  if (positions_.contains(partition)) undo.position = positions_[partition];
  for (const Change& change : changes) {
    undo.rows.push_back(Exchange(partition, change));
  }
  positions_[partition] = position;
  return absl::OkStatus();
}

absl::Status MemoryOffsetStore::Clear(PartitionIndex partition) {
  std::vector<Change> deletions;
  RETURN_IF_ERROR(
      Scan(partition, "", "", [&](std::string_view key, std::string_view) {
        deletions.push_back({std::string(key), std::nullopt});
        return true;
      }));
  RETURN_IF_ERROR(Apply(partition, deletions, {}));
  positions_.erase(partition);
  return absl::OkStatus();
}

void MemoryOffsetStore::LoseNewest(size_t writes) {
  for (; writes > 0 && !undo_.empty(); --writes) {
    const Undo& undo = undo_.back();
    for (auto row = undo.rows.rbegin(); row != undo.rows.rend(); ++row) {
      Exchange(undo.partition, *row);
    }
    positions_.erase(undo.partition);
    if (undo.position.has_value()) positions_[undo.partition] = *undo.position;
    undo_.pop_back();
  }
}

}  // namespace barnabas::offsets
