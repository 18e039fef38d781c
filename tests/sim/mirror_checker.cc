#include "tests/sim/mirror_checker.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/numbers.h"
#include "tools/mirror/link.h"

namespace barnabas::sim {
namespace {

using RecordState = SourceRecord::State;

std::string NameOfCopy(const TopicCopy& copy, size_t partition) {
  return absl::StrCat(copy.original->name, "[", partition, "]");
}

// Returns the last record of each key, except for tombstones.
std::map<std::string, const SourceRecord*> ValuesOfCopy(const CopyLog& log) {
  std::map<std::string, const SourceRecord*> values;
  for (const SourceRecord* record : log.records) {
    values.erase(record->key);
    if (record->value.has_value()) values[record->key] = record;
  }
  return values;
}

}  // namespace

void MirrorChecker::CheckContinues(const std::string& name, const CopyLog& log,
                                   const SourceRecord* last) {
  if (last == nullptr) return;
  // A gap may have only offsets that the source has trimmed.
  const int64_t from =
      std::max(last->log->start_max(),
               log.records.empty() ? 0 : log.records.back()->offset + 1);
  for (; last != nullptr && last->offset >= from; last = last->previous) {
    if (last->state != RecordState::kAborted && !last->compacted)
      return scheduler_->Violate("M1: the copy of ", name,
                                 " lacks the record at offset ", last->offset);
  }
}

void MirrorChecker::OnBatch(const record::BatchView& batch, bool failover,
                            int32_t partition, TopicCopy* copy) {
  const std::string name = NameOfCopy(*copy, partition);
  if (copy->stored.state() == v1::MIRROR_STATE_PROMOTED && !failover)
    return scheduler_->Violate("M5: ", name,
                               " got a batch after its promotion");
  CopyLog& log = copy->logs[partition];
  record::RecordReader reader;
  std::vector<record::RecordView> views;
  if (!reader.Open(batch, /*check_crc=*/true).ok() ||
      !reader.Read(Offset(0), 100, &views).ok())
    return scheduler_->Violate("M1: ", name, " got an unreadable batch");
  for (const record::RecordView& view : views) {
    // The leader stores a batch at its end, whatever the header says.
    const int64_t offset =
        log.end + view.offset.value() - batch.header.base_offset.value();
    const auto violate = [&](const char* invariant, const char* what) {
      scheduler_->Violate(invariant, ": the record at offset ", offset,
                          " of the copy of ", name, " ", what);
    };
    const SourceHistory& history = source_->history();
    if (view.timestamp_ms < 0 || view.timestamp_ms >= std::ssize(history))
      return violate("M1", "was never produced");
    const SourceRecord& record = history[view.timestamp_ms];
    if (record.offset != offset || record.key != view.key ||
        record.value != view.value)
      return violate("M1", "differs from the original");
    if (record.state != RecordState::kCommitted)
      return violate("M1", "is not committed");
    if (record.log != &copy->original->logs.at(partition))
      return violate("M2", "belongs to another topic");
    // The source forgets the epochs below its log start.
    if (!log.records.empty() &&
        log.records.back()->offset >= record.log->start_max()) {
      const SourceRecord* before = &record;
      while (before != nullptr && before->offset > log.records.back()->offset)
        before = before->previous;
      if (before != log.records.back())
        return violate("M2", "follows a record that the source had lost");
    }
    CheckContinues(name, log, record.previous);
    log.records.push_back(&record);
    scheduler_->Count("copied records");
  }
}

void MirrorChecker::OnTrim(const TopicCopy& copy, int32_t partition) {
  const int64_t start = copy.logs[partition].start;
  if (start > copy.original->logs.at(partition).start_max())
    scheduler_->Violate("M1: the copy of ", NameOfCopy(copy, partition),
                        " starts at offset ", start, ", above its original");
}

void MirrorChecker::OnOffset(const TopicCopies& copies,
                             const v1::GroupOffset& offset, bool by_runner) {
  const TopicCopy& input = copies.at(offset.topic_id());
  const std::string what = absl::StrCat("offset ", offset.offset(), " of ",
                                        NameOfCopy(input, offset.partition()));
  if (by_runner ? input.stored.state() == v1::MIRROR_STATE_PROMOTED
                : input.released)
    return scheduler_->Violate("M5: ", what, " arrived after the promotion");
  size_t index = 0;
  if (!absl::SimpleAtoi(offset.metadata(), &index))
    return scheduler_->Violate("M3: ", what, " has lost its metadata");
  const MirrorSource::Commit& commit = source_->commits().at(index);
  if (offset.offset() >
      std::min(commit.offset, input.logs.at(offset.partition()).end))
    return scheduler_->Violate("M3: ", what,
                               " is above its original or the copy");
  if (by_runner)
    CheckReached(copies, {commit.at, commit.records}, "M3: " + what);
}

void MirrorChecker::OnDeletion(const TopicCopies& copies, const TopicCopy& copy,
                               const SourceRecord& record,
                               bool needs_checkpoint) {
  const std::string what = absl::StrCat("the trim of offset ", record.offset,
                                        " of ", copy.original->name);
  if (copy.last_copies.contains(record.timestamp))
    return scheduler_->Violate("M8: ", what, " deletes the last copy");
  if (needs_checkpoint && record.offset < record.log->start_max())
    CheckReached(copies, record.log->TrimOf(record.offset), "M7: " + what);
}

void MirrorChecker::CheckReached(const TopicCopies& copies,
                                 MirrorSourceLog::Moment moment,
                                 const std::string& what) {
  for (const auto& [id, output] : copies) {
    if (output.awaited_since >= moment.at || output.original->deleted) continue;
    for (size_t i = 0; i < output.original->logs.size(); ++i) {
      const MirrorSourceLog& log = output.original->logs[i];
      if (log.created_at() + MirrorSource::kDelayMax >= moment.at) continue;
      const SourceRecord* last = log.last();
      while (last != nullptr && last->timestamp >= moment.records)
        last = last->previous;
      if (last != nullptr &&
          (i >= output.logs.size() || last->offset >= output.logs[i].end))
        return scheduler_->Violate(
            what, " arrived before the older record at offset ", last->offset,
            " of ", NameOfCopy(output, i));
    }
  }
}

void MirrorChecker::OnChange(const v1::MirrorTopic& next, TopicCopy* copy) {
  const v1::MirrorState before = std::exchange(copy->stored, next).state();
  copy->awaited_since =
      next.state() == v1::MIRROR_STATE_COPYING && next.caught_up()
          ? std::min(copy->awaited_since, scheduler_->now())
          : absl::InfiniteDuration();
  if (next.state() == before) return;
  if (next.state() == v1::MIRROR_STATE_STOPPED) CheckStop(*copy);
  if (next.state() == v1::MIRROR_STATE_CLOSING)
    copy->closed_at = scheduler_->now();
  if (next.state() != v1::MIRROR_STATE_PROMOTED) return;
  scheduler_->Count(next.failed_over() ? "failovers" : "promotions");
  for (int i = 0; i < next.final_ends_size(); ++i) {
    const CopyLog& log = copy->logs.at(i);
    if (next.final_ends(i) > log.end ||
        (!log.records.empty() &&
         log.records.back()->offset >= next.final_ends(i)))
      scheduler_->Violate("M5: ", NameOfCopy(*copy, i), " has the final end ",
                          next.final_ends(i), ", but ends at ", log.end);
  }
  if (!next.failed_over()) CheckPromotion(*copy);
}

void MirrorChecker::CheckStop(const TopicCopy& copy) {
  scheduler_->Count("stopped topics");
  if (source_->restored() &&
      copy.stored.cause().starts_with(mirror::kRestoredCause))
    return scheduler_->Count("stops by restores");
  if (!copy.original->deleted &&
      std::ranges::none_of(copy.original->logs, [](const MirrorSourceLog& log) {
        return log.lost_fetched_batch() || log.damaged_answers() >= 3;
      }))
    scheduler_->Violate(
        "M6: ", copy.original->name,
        " has stopped, but its source is intact: ", copy.stored.cause());
}

void MirrorChecker::CheckComplete(const TopicCopy& copy) {
  for (size_t i = 0; i < copy.original->logs.size(); ++i) {
    const MirrorSourceLog& original = copy.original->logs[i];
    std::set<int64_t> copied;
    if (i < copy.logs.size()) {
      for (const SourceRecord* record : copy.logs[i].records)
        copied.insert(record->timestamp);
    }
    for (const SourceRecord* record = original.last();
         record != nullptr && record->offset >= original.start_max();
         record = record->previous) {
      if (record->state == RecordState::kCommitted && !record->compacted &&
          !copied.contains(record->timestamp))
        return scheduler_->Violate(
            "M4: the promoted copy of ", NameOfCopy(copy, i),
            " lacks the record at offset ", record->offset);
    }
  }
}

void MirrorChecker::CheckPromotion(const TopicCopy& copy) {
  CheckComplete(copy);
  for (int32_t i = 0; i < std::ssize(copy.logs); ++i) {
    const CopyLog& log = copy.logs[i];
    auto values = ValuesOfCopy(log);
    // A promotion cannot copy a trim that the source has lost.
    std::erase_if(values, [](const auto& entry) {
      const MirrorSourceLog& original = *entry.second->log;
      return original.lost_trim() &&
             entry.second->offset < original.start_max();
    });
    for (const SourceRecord* record = copy.original->logs.at(i).last();
         record != nullptr && copy.original->compacted;
         record = record->previous) {
      const auto value = values.find(record->key);
      if (record->state == RecordState::kCommitted && value != values.end() &&
          value->second->offset < record->offset)
        return scheduler_->Violate("M4: the promotion of ", NameOfCopy(copy, i),
                                   " restores the value at offset ",
                                   value->second->offset, ", which offset ",
                                   record->offset, " has removed");
    }
    for (const auto& [name, group] : source_->groups()) {
      const auto there = group.offsets.find({copy.original->name, i});
      if (there == group.offsets.end() || group.active_at >= copy.closed_at ||
          copy.original->deleted)
        continue;
      const auto here = log.group_offsets.find(name);
      if (here == log.group_offsets.end() ||
          here->second != std::min(there->second.offset, log.end))
        return scheduler_->Violate(
            "M4: group ", name, " lacks its final offset ",
            there->second.offset, " of ", NameOfCopy(copy, i));
    }
  }
}

bool MirrorChecker::HasExtraKey(const TopicCopy& copy) {
  for (size_t i = 0; i < copy.logs.size(); ++i) {
    auto values = ValuesOfCopy(copy.logs[i]);
    const MirrorSourceLog& original = copy.original->logs.at(i);
    for (const SourceRecord* record = original.last();
         record != nullptr && record->offset >= original.start();
         record = record->previous) {
      if (record->state == RecordState::kCommitted && !record->compacted)
        values.erase(record->key);
    }
    // The copy follows the log start with a delay.
    if (std::ranges::any_of(values, [&](const auto& entry) {
          return entry.second->offset >= original.start();
        }))
      return true;
  }
  return false;
}

}  // namespace barnabas::sim
