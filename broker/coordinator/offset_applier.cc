#include "broker/coordinator/offset_applier.h"

#include <glog/logging.h>

#include <algorithm>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "broker/partition/batch_verification.h"
#include "broker/partition/partition.h"
#include "proto/types/backoff.h"
#include "proto/types/error.h"
#include "proto/types/internal_topics.h"
#include "proto/types/status_macros.h"
#include "proto/types/units.h"
#include "storage/log/partition_log.h"
#include "storage/record/batch_reader.h"

namespace barnabas::broker {
namespace {

using offsets::AppliedPosition;

// The tables of a round share these bytes, so a rebuild delays the commits of
// other partitions only briefly. Each table gets at least one batch.
constexpr int64_t kRoundBytes = kMiB;
// Delays while a log cannot be read.
constexpr absl::Duration kRetryMin = absl::Milliseconds(2);
constexpr absl::Duration kRetryMax = absl::Milliseconds(500);
// Delays before a failed store is opened again. They start again from the
// minimum if the store has worked for kHealthyTime.
constexpr absl::Duration kReopenMin = absl::Milliseconds(20);
constexpr absl::Duration kReopenMax = absl::Seconds(2);
constexpr absl::Duration kHealthyTime = absl::Minutes(1);

// Returns why a table at `position` cannot be continued from `log`, or an empty
// text if it can. It does not access the disk.
std::string_view FindMismatch(const AppliedPosition& position, TopicId topic,
                              const log::PartitionLog& log) {
  const log::PartitionLog::Facts facts = log.facts();
  if (position.topic != topic) return "it belongs to another cluster";
  if (position.end < facts.log_start) return "it ends before the log starts";
  const auto epoch_end = log.EndOfEpoch(position.epoch);
  if (!epoch_end.has_value() || epoch_end->first != position.epoch ||
      epoch_end->second < position.end) {
    return "it has records that the log does not have";
  }
  if (facts.tombstone_floor >
      std::max(position.end, position.tombstone_floor)) {
    return "compaction has removed tombstones that it has not applied";
  }
  return {};
}

// Consecutive batches of a log.
struct Slice {
  std::vector<offsets::Change> changes;
  // The header of the last batch. Absent if there is no batch.
  std::optional<record::BatchHeader> last;
};

absl::StatusOr<Slice> ReadSlice(const log::PartitionLog& log, OffsetRange range,
                                int64_t bytes_max, log::ReadCursor* cursor) {
  Slice slice;
  if (range.Empty()) return slice;
  std::string buffer;
  ASSIGN_OR_RETURN(
      const log::ReadOutcome read,
      log.Read(range.begin, range.end, bytes_max, cursor, [&](size_t size) {
        buffer.resize(size);
        return buffer.data();
      }));
  record::BatchReader batches(read.bytes);
  record::RecordReader records;
  while (true) {
    ASSIGN_OR_RETURN(const std::optional<record::BatchView> batch,
                     batches.Next());
    if (!batch.has_value()) return slice;
    slice.last = batch->header;
    RETURN_IF_ERROR(records.Open(*batch, /*check_crc=*/true));
    if (batch->header.IsControl()) continue;
    for (record::RecordView record;;) {
      ASSIGN_OR_RETURN(const bool more, records.Next(&record));
      if (!more) break;
      if (!record.key.has_value() || record.offset < range.begin) continue;
      slice.changes.push_back(
          {std::string(*record.key), std::optional<std::string>(record.value)});
    }
  }
}

void HandToAnotherReplica(const std::shared_ptr<Partition>& partition) {
  partition->loop()->PostAlways(
      [partition] { partition->leader()->YieldToAny(); });
}

}  // namespace

PartitionIndex TableOf(const Partition& partition) {
  const InternalTopic* const topic = FindInternalTopic(partition.topic());
  return partition.key().partition.Plus(topic == nullptr ? 0
                                                         : topic->first_table);
}

// The state of one hosted partition. Only `tables_` owns it.
struct OffsetApplier::Table {
  ~Table() { partition->readers()->Cancel(reader_id()); }
  uint64_t reader_id() const { return reinterpret_cast<uintptr_t>(this); }

  std::shared_ptr<Partition> partition;
  // The next round has a step for it. Otherwise a step is running, or it waits
  // for the high watermark or for a retry.
  bool due = true;
  // The next step removes its rows first.
  bool stale = false;
  // A step has compared it with the log.
  bool compared = false;
  std::optional<Offset> applied;
  log::ReadCursor cursor;
  // Failed attempts since the table has last advanced.
  int failures = 0;
};

// The work of a round for one partition.
struct OffsetApplier::Step {
  // Runs on the worker, and returns the errors of the store.
  absl::Status Run(offsets::OffsetStore* store, int64_t bytes_max);
  // Reads the next batches, and sets `mismatch`.
  absl::StatusOr<Slice> Read(const log::PartitionLog& log, int64_t bytes_max);

  PartitionIndex index;
  // Both are null if the partition is not hosted any more.
  std::weak_ptr<Table> table;
  std::shared_ptr<Partition> partition;
  bool clear = false;

  // Run updates these.
  std::optional<AppliedPosition> position;
  log::ReadCursor cursor;

  // Results.
  absl::Status log_status;
  std::string_view mismatch;
  // The committed offsets that are still not applied.
  OffsetRange rest;
  bool advanced = false;
};

absl::StatusOr<Slice> OffsetApplier::Step::Read(const log::PartitionLog& log,
                                                int64_t bytes_max) {
  rest = {position.has_value() ? position->end : log.facts().log_start,
          partition->high_watermark()};
  absl::StatusOr<Slice> slice = ReadSlice(log, rest, bytes_max, &cursor);
  if (!slice.ok()) {
    slice = ConfirmDamage(*partition, slice.status(), rest.begin, bytes_max);
  }
  if (!position.has_value()) return slice;
  // After the read, because the log may be truncated or compacted at any time.
  mismatch = FindMismatch(*position, partition->key().topic, log);
  if (!mismatch.empty()) return Slice();
  const log::PartitionLog::Facts facts = log.facts();
  if (facts.last_epoch == position->epoch) {
    return slice;
  }
  // In a log that was copied after a compaction, an epoch seems to include the
  // gap before the next epoch. Only a batch proves how far it reached.
  const Offset from = std::max(position->end.Plus(-1), facts.log_start);
  ASSIGN_OR_RETURN(const Slice proof, ReadSlice(log, {from, facts.log_end},
                                                /*bytes_max=*/1, nullptr));
  if (!proof.last.has_value() || proof.last->leader_epoch != position->epoch) {
    mismatch = "compaction has removed the end of its last epoch";
  }
  return slice;
}

absl::Status OffsetApplier::Step::Run(offsets::OffsetStore* store,
                                      int64_t bytes_max) {
  if (clear) {
    RETURN_IF_ERROR(store->Clear(index));
    position.reset();
  }
  if (partition == nullptr) return absl::OkStatus();
  const auto log = partition->Log();
  log_status = log.status();
  if (!log.ok()) return absl::OkStatus();
  // Before the read, which may return keys whose tombstones are removed next.
  const Offset floor = (*log)->facts().tombstone_floor;
  const absl::StatusOr<Slice> slice = Read(**log, bytes_max);
  log_status = slice.status();
  advanced = slice.ok() && mismatch.empty() && slice->last.has_value();
  if (!advanced) return absl::OkStatus();
  rest.begin = slice->last->NextOffset();
  position = {.topic = partition->key().topic,
              .end = rest.begin,
              .epoch = slice->last->leader_epoch,
              .tombstone_floor = floor};
  return store->Apply(index, slice->changes, *position);
}

OffsetApplier::OffsetApplier(Deps deps)
    : deps_(std::move(deps)),
      rebuilds_(deps_.registry->AddCounter(
          "barnabas_offset_table_rebuilds_total",
          "Tables of committed offsets that were missing or did not match "
          "their log, and were built from it.")),
      failures_(deps_.registry->AddCounter(
          "barnabas_offset_store_failures_total",
          "Errors of RocksDB after which all tables were discarded.")) {}

OffsetApplier::~OffsetApplier() = default;

void OffsetApplier::SetPartitions(
    const std::vector<std::shared_ptr<Partition>>& partitions) {
  std::set<PartitionIndex> hosted;
  for (const std::shared_ptr<Partition>& partition : partitions) {
    const PartitionIndex index = TableOf(*partition);
    hosted.insert(index);
    const auto table = tables_.find(index);
    if (table == tables_.end() || table->second->partition != partition ||
        table->second->applied != applied(index)) {
      Reset(partition);
    }
  }
  std::erase_if(tables_, [&hosted](const auto& table) {
    return !hosted.contains(table.first);
  });
  Continue();
}

void OffsetApplier::Recheck(PartitionIndex partition) {
  const auto table = tables_.find(partition);
  if (table == tables_.end()) return;
  Reset(table->second->partition);
  Continue();
}

void OffsetApplier::OnReadFailed(const absl::Status& why) {
  if (health_.ok()) Fail(why);
}

std::optional<Offset> OffsetApplier::applied(PartitionIndex partition) const {
  const auto found = tables_.find(partition);
  if (found == tables_.end()) return std::nullopt;
  const Table& table = *found->second;
  // The log may have been closed or truncated since the last step.
  const auto log = table.partition->Log();
  if (!log.ok()) return std::nullopt;
  const auto position = positions_.find(partition);
  if (position != positions_.end() &&
      !FindMismatch(position->second, table.partition->key().topic, **log)
           .empty()) {
    return std::nullopt;
  }
  return table.applied;
}

void OffsetApplier::Reset(std::shared_ptr<Partition> partition) {
  const PartitionIndex index = TableOf(*partition);
  std::shared_ptr<Table>& table = tables_[index];
  if (table != nullptr && table->applied.has_value()) {
    deps_.loop->PostAlways(IfAlive([this, index] { deps_.on_change(index); }));
  }
  table = std::make_shared<Table>();
  table->partition = std::move(partition);
}

env::Task OffsetApplier::IfAlive(env::Task task) const {
  return [self = lifetime_.Watch(), task = std::move(task)]() mutable {
    if (self.alive()) task();
  };
}

void OffsetApplier::RunOnWorker(const std::function<void()>& work,
                                const std::function<void()>& done) {
  working_ = true;
  env::Task finish = IfAlive([this, done] {
    done();
    working_ = false;
    Continue();
  });
  env::RunOnWorker(
      deps_.loop, deps_.worker, kRetryMax,
      [loop = deps_.loop, work, finish = std::move(finish)]() mutable {
        work();
        loop->PostAlways(std::move(finish));
      });
}

void OffsetApplier::Continue() {
  if (working_ || pausing_) return;
  if (store_ != nullptr && health_.ok()) {
    StartRound();
  } else if (!tables_.empty() || !health_.ok()) {
    OpenStore();
  }
}

void OffsetApplier::OpenStore() {
  struct Opening {
    std::shared_ptr<offsets::OffsetStore> store;
    absl::StatusOr<offsets::AppliedPositions> positions;
  };
  const auto opening = std::make_shared<Opening>();
  opening->store = std::move(store_);
  RunOnWorker(
      [opening, open = deps_.open, discard = !health_.ok()] {
        // Closing the failed store blocks too.
        opening->store = nullptr;
        const auto store = open(discard);
        opening->positions =
            store.ok() ? (*store)->Positions() : store.status();
        if (opening->positions.ok()) opening->store = *store;
      },
      [this, opening] {
        if (!opening->positions.ok()) return Fail(opening->positions.status());
        LOG_IF(INFO, !health_.ok())
            << "The store of committed offsets is open again";
        store_ = std::move(opening->store);
        positions_ = *std::move(opening->positions);
        health_ = absl::OkStatus();
      });
}

void OffsetApplier::StartRound() {
  struct Round {
    std::shared_ptr<offsets::OffsetStore> store;
    std::vector<Step> steps;
    absl::Status status;
  };
  const auto round = std::make_shared<Round>();
  for (const auto& [index, position] : positions_) {
    if (tables_.contains(index)) continue;
    Step& step = round->steps.emplace_back();
    step.index = index;
    step.clear = true;
  }
  for (const auto& [index, table] : tables_) {
    if (!std::exchange(table->due, false)) continue;
    Step& step = round->steps.emplace_back();
    step.index = index;
    step.table = table;
    step.partition = table->partition;
    step.clear = std::exchange(table->stale, false);
    step.cursor = table->cursor;
    if (positions_.contains(index)) step.position = positions_[index];
  }
  if (round->steps.empty()) return;
  round->store = store_;
  RunOnWorker(
      [round] {
        const auto store = std::move(round->store);
        for (Step& step : round->steps) {
          round->status =
              step.Run(store.get(), kRoundBytes / std::ssize(round->steps));
          if (!round->status.ok()) return;
        }
      },
      [this, round] {
        if (!round->status.ok()) return OnReadFailed(round->status);
        for (const Step& step : round->steps) FinishStep(step);
        for (const Step& step : round->steps) deps_.on_change(step.index);
      });
}

void OffsetApplier::FinishStep(const Step& step) {
  const bool existed = positions_.erase(step.index) > 0;
  if (step.position.has_value()) positions_[step.index] = *step.position;
  const std::shared_ptr<Table> table = step.table.lock();
  if (table == nullptr) return;
  if (!step.mismatch.empty()) {
    LOG(WARNING) << "The table of partition " << step.partition->key().partition
                 << " of " << step.partition->topic() << " ends at offset "
                 << step.position->end << " and is rebuilt, because "
                 << step.mismatch;
    rebuilds_->Increment();
    table->applied.reset();
    table->compared = table->stale = table->due = true;
    return;
  }
  if (!step.log_status.ok()) {
    table->applied.reset();
    // A log that is not open has reported the reason itself.
    if (step.partition->Log().ok()) {
      LOG_IF(ERROR, table->failures == 0)
          << "Partition " << step.partition->key().partition << " of "
          << step.partition->topic()
          << " cannot be applied to its table: " << step.log_status.message();
      if (CodeOf(step.log_status) == ErrorCode::kCorruptRecord) {
        step.partition->damage().ReportUnusable(step.log_status,
                                                /*damaged=*/true);
      } else {
        HandToAnotherReplica(step.partition);
      }
    }
    return RetryLater(table);
  }
  if (!std::exchange(table->compared, true) && !existed && step.advanced) {
    LOG(INFO) << "Partition " << step.partition->key().partition << " of "
              << step.partition->topic()
              << " has no table, which is built from the log";
    rebuilds_->Increment();
  }
  table->cursor = step.cursor;
  if (step.advanced) table->failures = 0;
  // A table that is partly rebuilt lacks commits that were acknowledged.
  if (step.rest.Empty() || table->applied.has_value()) {
    table->applied = step.rest.begin;
  }
  if (step.rest.Empty()) {
    AwaitRecords(table);
  } else if (step.advanced) {
    table->due = true;
  } else {
    RetryLater(table);
  }
}

void OffsetApplier::AwaitRecords(const std::shared_ptr<Table>& table) {
  const Offset end = *table->applied;
  const auto woken = [this, end, weak = std::weak_ptr(table)] {
    const std::shared_ptr<Table> waiting = weak.lock();
    if (waiting == nullptr) return;
    // A partition without a leader wakes every reader immediately.
    if (waiting->partition->high_watermark() <= end) return RetryLater(waiting);
    waiting->due = true;
    Continue();
  };
  const absl::Status awaited = table->partition->readers()->Await(
      table->reader_id(), end,
      [loop = deps_.loop, woken](bool) { loop->PostAlways(woken); });
  if (!awaited.ok()) RetryLater(table);
}

void OffsetApplier::RetryLater(const std::shared_ptr<Table>& table) {
  const absl::Duration delay =
      DoubledDelay({kRetryMin, kRetryMax}, table->failures++);
  deps_.loop->After(delay, [this, weak = std::weak_ptr(table)] {
    const std::shared_ptr<Table> waiting = weak.lock();
    if (waiting == nullptr) return;
    waiting->due = true;
    Continue();
  });
}

void OffsetApplier::Fail(const absl::Status& why) {
  LOG_IF(ERROR, why != health_)
      << "The store of committed offsets is discarded and rebuilt from the "
      << "logs: " << why.message();
  failures_->Increment();
  health_ = why;
  for (const auto& [index, table] : tables_) {
    HandToAnotherReplica(table->partition);
    Reset(table->partition);
  }
  const absl::Duration now = deps_.loop->clock().Monotonic();
  if (now - std::exchange(failed_at_, now) > kHealthyTime) reopenings_ = 0;
  pausing_ = true;
  deps_.loop->After(DoubledDelay({kReopenMin, kReopenMax}, reopenings_++),
                    IfAlive([this] {
                      pausing_ = false;
                      Continue();
                    }));
}

}  // namespace barnabas::broker
