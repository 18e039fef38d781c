#include "storage/log/log_prefix.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/log/append_rules.h"
#include "storage/log/batch_walk.h"
#include "storage/log/file_names.h"
#include "storage/log/format.h"
#include "storage/log/log_files.h"
#include "storage/log/producer_restore.h"
#include "storage/log/producer_snapshot_codec.h"
#include "storage/log/replacement_batches.h"
#include "storage/log/roll_rule.h"
#include "storage/log/segment_swap.h"
#include "storage/record/batch_check.h"

namespace barnabas::log {
namespace {

constexpr size_t kFirstSegmentWindow = 256 * kKiB;

absl::Status PrefixDoesNotFit(const std::string& directory, Offset offset) {
  return MakeError(
      ErrorCode::kInvalidRecord,
      absl::StrCat("the batch at offset ", offset.value(),
                   " does not fit the beginning of the log ", directory),
      "move the replica to another broker with barnabas partition move");
}

// Returns what the state of a later offset shows about a producer at `offset`.
// The batches in between bring the result back to that later state.
std::optional<ProducerEntry> ProducerBefore(ProducerEntry entry,
                                            Offset offset) {
  while (entry.count > 0 && entry.Last()->last_offset >= offset) --entry.count;
  if (entry.transaction_first_offset >= offset.value())
    entry.transaction_first_offset = -1;
  if (entry.count == 0 && !entry.IsOpen()) return std::nullopt;
  return entry;
}

}  // namespace

absl::Status LogPrefix::Add(std::string_view batches,
                            const AbortedList& aborted) {
  for (const AbortedTransaction& each : aborted) {
    if (each.first >= work_.range.end) continue;
    Offset& first =
        aborted_.try_emplace({each.marker, each.producer}, each.first)
            .first->second;
    first = std::min(first, each.first);
  }
  const Offset from = next_;
  for (record::BatchReader reader(batches); next_ < work_.first->base();) {
    ASSIGN_OR_RETURN(const auto batch, reader.Next());
    if (!batch.has_value()) {
      return next_ > from ? absl::OkStatus()
                          : PrefixDoesNotFit(work_.directory, next_);
    }
    RETURN_IF_ERROR(AddBatch(*batch));
  }
  RETURN_IF_ERROR(CloseSegment());
  RETURN_IF_ERROR(CheckFirstSegment());
  if (!parts_.empty()) RETURN_IF_ERROR(WriteSnapshots());
  complete_ = true;
  return absl::OkStatus();
}

absl::Status LogPrefix::AddBatch(const record::BatchView& batch) {
  ASSIGN_OR_RETURN(const record::BatchHeader header,
                   record::CheckBatch({&batch.bytes, 1}));
  // A trim may have moved the start into the first batch.
  if (bases_.empty() && header.NextOffset() > next_)
    next_ = std::min(next_, header.base_offset);
  const Offset end = work_.first->base();
  if (header.NextOffset() <= end) return Append(header, batch.bytes);
  // Compaction leaves different gaps in the replicas, and a segment must end
  // with a batch.
  const bool has_gap = header.base_offset >= end || header.record_count == 0;
  if (!has_gap) return PrefixDoesNotFit(work_.directory, header.base_offset);
  const std::string rest = BuildEmptyBatch(
      {next_, end},
      bases_.empty() ? std::min(header.leader_epoch, work_.first_epoch)
                     : epochs_.last(),
      header.max_timestamp_ms);
  return Append(*record::BatchHeader::Parse(rest), rest);
}

absl::Status LogPrefix::Append(const record::BatchHeader& header,
                               std::string_view bytes) {
  RETURN_IF_ERROR(CheckFollows(header, next_, epochs_.last(), /*gaps=*/true));
  epochs_.Assign(header.leader_epoch, header.base_offset);
  const Offset begin = std::exchange(next_, header.NextOffset());
  if (open_ != nullptr &&
      MustRoll(*open_, header, work_.config, /*seed=*/0, work_.now_ms))
    RETURN_IF_ERROR(CloseSegment());
  if (open_ == nullptr) {
    bases_.push_back(begin);
    ASSIGN_OR_RETURN(open_, CreateSegment(work_.files, work_.directory, begin,
                                          work_.now_ms, kCleanedSuffix));
  }
  if (header.HasProducer()) producers_.insert(header.producer_id);
  return open_->Append(header, {bytes}, work_.config.index_interval_bytes,
                       /*reserve_bytes_max=*/0);
}

absl::Status LogPrefix::CheckFirstSegment() {
  const Segment& first = *work_.first;
  BatchWalk walk(first.file().get(), 0, first.size(), WalkDepth::kChecksums,
                 kFirstSegmentWindow);
  for (Offset next = first.base(); next < work_.range.end;) {
    ASSIGN_OR_RETURN(const auto step, walk.Next());
    if (!step.has_value()) return PrefixDoesNotFit(work_.directory, next);
    const record::BatchHeader& header = step->header;
    RETURN_IF_ERROR(CheckFollows(header, next, epochs_.last(), /*gaps=*/true));
    epochs_.Assign(header.leader_epoch, header.base_offset);
    next = header.NextOffset();
  }
  return absl::OkStatus();
}

absl::Status LogPrefix::CloseSegment() {
  if (open_ == nullptr) return absl::OkStatus();
  ASSIGN_OR_RETURN(const auto files, open_->Seal());
  // One large sync would delay the appends of other logs.
  RETURN_IF_ERROR(open_->file()->WriteBack());
  for (const auto& file : files) RETURN_IF_ERROR(file->Sync());
  parts_.push_back({{open_->base(), open_->size(), open_->next()},
                    open_->index().max(),
                    open_->age()});
  open_ = nullptr;
  return absl::OkStatus();
}

// Recovery looks for the producers of earlier records only in snapshots, and at
// the first offset of the log.
absl::Status LogPrefix::WriteSnapshots() {
  const Offset base = work_.first->base();
  const auto known = FindProducersAt(work_.files, work_.directory, base);
  if (!known.has_value()) return absl::OkStatus();
  if (!work_.files->Exists(
          JoinPath(work_.directory, FileName(base, kSnapshotSuffix))))
    RETURN_IF_ERROR(WriteSnapshotAt(base, *known));
  std::vector<ProducerEntry> earlier;
  for (const ProducerEntry& each : *known) {
    const auto entry = producers_.contains(each.id)
                           ? ProducerBefore(each, bases_.front())
                           : each;
    if (entry.has_value()) earlier.push_back(*entry);
  }
  return WriteSnapshotAt(bases_.front(), earlier);
}

absl::Status LogPrefix::WriteSnapshotAt(
    Offset offset, const std::vector<ProducerEntry>& producers) {
  snapshots_.push_back(offset);
  const std::string bytes = EncodeProducers(
      producers, offset,
      work_.first_abort.value_or(offset) < offset ? work_.first_abort
                                                  : std::nullopt,
      OwnerOf(work_.directory));
  ASSIGN_OR_RETURN(const auto file,
                   work_.files->Open(JoinPath(work_.directory,
                                              FileName(offset, kSnapshotSuffix,
                                                       kCleanedSuffix)),
                                     env::OpenMode::kTruncate));
  RETURN_IF_ERROR(file->WriteAt(0, {std::string_view(bytes)}));
  return file->Sync();
}

AbortedList LogPrefix::Aborted() const {
  AbortedList list;
  for (const auto& [key, first] : aborted_)
    list.push_back({key.second, first, key.first, key.first.Next()});
  return list;
}

absl::Status LogPrefix::Abandon() {
  open_ = nullptr;
  complete_ = false;
  absl::Status status;
  for (const Offset base : bases_)
    status.Update(RemoveCleaned(work_.files, work_.directory, base));
  for (const Offset offset : snapshots_) {
    status.Update(RemoveIfPresent(
        work_.files, JoinPath(work_.directory, FileName(offset, kSnapshotSuffix,
                                                        kCleanedSuffix))));
  }
  return status;
}

}  // namespace barnabas::log
