#include "storage/log/segmented_log.h"

#include <algorithm>
#include <limits>
#include <set>
#include <string>

#include "absl/strings/str_cat.h"
#include "glog/logging.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/log/append_rules.h"
#include "storage/log/checkpoint_file.h"
#include "storage/log/compaction_pass.h"
#include "storage/log/file_names.h"
#include "storage/log/format.h"
#include "storage/log/log_files.h"
#include "storage/log/roll_rule.h"

namespace barnabas::log {

SegmentedLog::SegmentedLog(const Options& options, RecoveredLog recovered)
    : options_(options),
      report_(recovered.report),
      published_(options.directory, recovered),
      config_(options.config),
      active_(recovered.segments.back()),
      producers_(std::move(recovered.producers)),
      snapshots_(options.files, options.directory,
                 std::move(recovered.snapshots)),
      aborted_files_(options.files, options.directory),
      indexed_end_(recovered.indexed_end),
      ledger_(options.files, options.directory, std::move(recovered.marks),
              recovered.point),
      link_(options.journal, options.key, recovered.point.end),
      deleted_(options.files, options.directory),
      clean_end_(recovered.clean_end) {
  producer_budget_.SetProducers(producers_.size());
  if (recovered.checkpoints_outdated) ledger_.NoteEpochsChanged();
}

absl::StatusOr<AppendOutcome> SegmentedLog::AppendAsLeader(
    const AppendInput& input, LeaderEpoch epoch) {
  RETURN_IF_ERROR(shut_);
  const int64_t now_ms = options_.clock->WallMs();
  record::BatchHeader header = input.header;
  if (!input.mirrored) RETURN_IF_ERROR(CheckAppend(header, config_));
  const bool stamp =
      config_.timestamp_type == record::TimestampType::kLogAppendTime &&
      !header.IsControl() && !input.mirrored;
  ExpireProducers(/*writable=*/true);
  const Facts before = facts();
  const bool strict = options_.strict_sequences && !input.any_first_sequence;
  ASSIGN_OR_RETURN(const std::optional<ProducerBatch> repeated,
                   producers_.Check(header, strict));
  if (repeated.has_value()) {
    AppendOutcome outcome{repeated->FirstOffset(), repeated->last_offset.Next(),
                          true, std::nullopt};
    if (stamp) outcome.append_time_ms = repeated->timestamp_ms;
    return outcome;
  }
  if (epoch < before.last_epoch) {
    return MakeError(ErrorCode::kFencedLeaderEpoch,
                     absl::StrCat("the leader epoch ", epoch.value(),
                                  " is outdated: the log has epoch ",
                                  before.last_epoch.value()),
                     "refresh the metadata");
  }
  RETURN_IF_ERROR(AdmitProducer(header));
  GatherParts(input.slices);
  if (stamp) {
    StampAppendTime(absl::MakeConstSpan(parts_).subspan(1), now_ms, &header);
  }
  header.base_offset = before.log_end;
  header.leader_epoch = epoch;
  RETURN_IF_ERROR(Write(input, header, now_ms));
  AppendOutcome outcome{header.base_offset, header.NextOffset(), false,
                        std::nullopt, header};
  if (stamp) outcome.append_time_ms = now_ms;
  return outcome;
}

absl::Status SegmentedLog::AppendAsFollower(const AppendInput& input) {
  RETURN_IF_ERROR(shut_);
  const Facts before = facts();
  RETURN_IF_ERROR(CheckFollows(input.header, before.log_end, before.last_epoch,
                               config_.offset_gaps));
  GatherParts(input.slices);
  RETURN_IF_ERROR(Write(input, input.header, options_.clock->WallMs()));
  inherited_ms_ = ProducerTimeMs(*options_.clock);
  return absl::OkStatus();
}

void SegmentedLog::ExpireProducers(bool writable) {
  const int64_t now_ms = ProducerTimeMs(*options_.clock);
  if (!writable) unwritable_ms_ = now_ms;
  const size_t known = producers_.size();
  producers_.Expire(now_ms - config_.producer_expiration_ms);
  producer_budget_.SetProducers(producers_.size());
  const int64_t before_ms = now_ms - config_.producer_retry_ms;
  if (unwritable_ms_ < before_ms) {
    producers_.Expire(before_ms, producer_budget_.Surplus(config_));
    producer_budget_.SetProducers(producers_.size());
  }
  forgotten_since_snapshot_ += known - producers_.size();
}

bool SegmentedLog::IsSnapshotOutdated() const {
  // An eighth more than 75 % of a limit does not yet slow down new producers.
  // The snapshot at the start of a segment may be the only one, so it stays.
  return forgotten_since_snapshot_ >
             std::max<size_t>(ProducerBudget::kReservedProducers,
                              producers_.size() / 8) &&
         active_->next() > active_->base();
}

absl::Status SegmentedLog::AdmitProducer(const record::BatchHeader& header) {
  if (!header.HasProducer() || FindEntry(header.producer_id) != nullptr)
    return absl::OkStatus();
  const ProducerEntry* const evicted = producers_.NextEvicted();
  // Transactions must be able to end.
  if (evicted == nullptr && header.IsControl()) return absl::OkStatus();
  // A full window that was read from the log would admit nobody for a long
  // time. Only the timestamps show the age of its producers.
  if (evicted != nullptr &&
      producers_.Find(evicted->id, inherited_ms_ + 1) == nullptr &&
      evicted->timestamp_ms < std::clamp<int64_t>(header.max_timestamp_ms, 0,
                                                  options_.clock->WallMs()) -
                                  config_.producer_retry_ms)
    return absl::OkStatus();
  return producer_budget_.Admit(config_, ProducerTimeMs(*options_.clock));
}

void SegmentedLog::GatherParts(absl::Span<const std::string_view> slices) {
  parts_.assign(1, std::string_view());
  size_t skip = record::kBatchHeaderBytes;
  for (const std::string_view slice : slices) {
    if (slice.size() > skip) parts_.push_back(slice.substr(skip));
    skip -= std::min(skip, slice.size());
  }
}

absl::Status SegmentedLog::Write(const AppendInput& input,
                                 const record::BatchHeader& header,
                                 int64_t now_ms) {
  std::optional<record::Marker> marker;
  if (header.IsMarker()) {
    ASSIGN_OR_RETURN(marker, record::ReadMarker(input.header, input.slices));
  }
  if (active_->size() > 0 &&
      MustRoll(*active_, header, config_, options_.seed, now_ms)) {
    RETURN_IF_ERROR(Roll(now_ms));
  }
  if (header.max_timestamp_ms < kWriteTimeMsMin) {
    active_->age().written_ms = now_ms;
  }
  char bytes[record::kBatchHeaderBytes];
  header.Write(bytes);
  parts_[0] = std::string_view(bytes, sizeof(bytes));
  const bool journaled = link_.Wants(header.SizeBytes(), config_.flush);
  const JournalEntry entry{options_.key, ledger_.marks().stored_round(),
                           active_->base(), active_->size()};
  // With flush=os, a batch is acknowledged before the journal has it on disk.
  // It must be in the page cache by then, to survive the end of the process.
  const bool syncs = config_.flush == FlushMode::kDisk;
  const bool may_defer = syncs && journaled &&
                         (options_.spare == nullptr || !options_.spare->full());
  // Reserved blocks make syncs faster, but reserving them may wait for the
  // disk. That is a gain only where acknowledgements wait for syncs.
  const int64_t reserve_bytes_max =
      may_defer || (syncs && !journaled)
          ? std::min(config_.segment_bytes, kSegmentBytesMax)
          : 0;
  const absl::Status status = active_->Append(
      header, parts_, config_.index_interval_bytes, reserve_bytes_max,
      may_defer ? &options_.journal->buffers() : nullptr);
  if (!status.ok()) return OnWriteFailed(status);
  const TransactionChange change =
      producers_.Note(header, ProducerTimeMs(*options_.clock), marker);
  producer_budget_.SetProducers(producers_.size());
  ledger_.NoteAppended(header.SizeBytes());
  link_.NoteWritten(header, journaled ? &entry : nullptr, parts_,
                    config_.flush);
  snapshots_.NoteAppended(header.SizeBytes());
  if (published_.Append(header, Counts(), change)) ledger_.NoteEpochsChanged();
  return absl::OkStatus();
}

absl::Status SegmentedLog::WriteDeferred() {
  const absl::Status status = active_->file()->WriteDeferred();
  return status.ok() || IsTemporary(status) ? status : Fail(status);
}

void SegmentedLog::SetConfig(const LogConfig& config) {
  if (config.flush != config_.flush) {
    // Batches that wait for the journal may now be acknowledged without it.
    const absl::Status written = Segments().back()->file()->WriteDeferred();
    LOG_IF(WARNING, !written.ok())
        << "The last batches stay in memory: " << written.message();
  }
  config_ = config;
}

absl::Status SegmentedLog::OnWriteFailed(const absl::Status& status) {
  link_.NoteDirect();
  const absl::Status rolled_back = active_->RollBack();
  if (!rolled_back.ok()) return Fail(rolled_back);
  return IsTemporary(status) ? status : Fail(status);
}

absl::Status SegmentedLog::Fail(const absl::Status& why) {
  LOG(ERROR) << "The log " << options_.directory
             << " has failed and accepts no data until it is opened again: "
             << why.message();
  shut_ =
      MakeError(ErrorCode::kStorageError,
                absl::StrCat(options_.directory, " failed: ", why.message()),
                "check the disk, then restart this node");
  published_.SetFailed();
  return shut_;
}

absl::Status SegmentedLog::Roll(int64_t now_ms) {
  RETURN_IF_ERROR(WriteDeferred());
  const Offset end = active_->next();
  absl::StatusOr<std::shared_ptr<Segment>> next =
      CreateSegment(options_.files, options_.directory, end, now_ms);
  absl::Status status = next.status();
  if (status.ok()) {
    absl::StatusOr<std::vector<std::shared_ptr<env::File>>> sealed =
        active_->Seal();
    status = sealed.status();
    if (status.ok()) ledger_.AddDirty(*std::move(sealed), active_->base());
  }
  if (!status.ok()) {
    // Nothing was appended to it, so no data is lost.
    RemoveSegmentFiles(options_.files, options_.directory, end).IgnoreError();
    // If its name returned after a power cut, it would end the log.
    ledger_.NoteNamesChanged();
    link_.NoteDirect();
    return IsTemporary(status) ? status : Fail(status);
  }
  SegmentList segments = Segments();
  segments.push_back(*std::move(next));
  ledger_.NoteNamesChanged();
  TakeSnapshot(end, segments);
  Publish(std::move(segments), facts().log_start, end);
  return absl::OkStatus();
}

bool SegmentedLog::StoreAborted(const SegmentList& segments,
                                OffsetRange range) {
  if (!producers_.first_abort().has_value()) return true;
  range.begin = std::max(range.begin, *producers_.first_abort());
  auto written = aborted_files_.Store(*published_.aborted(), segments, range);
  if (!written.ok()) {
    LOG(WARNING) << "Cannot write the index of aborted transactions of "
                 << options_.directory
                 << "; the next start reads more of the log: "
                 << written.status().message();
    return false;
  }
  ledger_.AddDirty(*std::move(written));
  ledger_.NoteNamesChanged();
  return true;
}

std::optional<Offset> SegmentedLog::CheckAbortedFiles() const {
  const std::optional<Offset> first = facts().first_abort;
  if (!first.has_value()) return std::nullopt;
  const SegmentList segments = Segments();
  const Offset end = aborted_files_.Load(segments, *first).end;
  if (end >= segments.back()->base()) return std::nullopt;
  return end;
}

void SegmentedLog::RewriteAbortedFiles(Offset from) {
  if (!shut_.ok()) return;
  const OffsetRange range{std::min(from, indexed_end_),
                          std::max(indexed_end_, facts().sealed_end)};
  indexed_end_ = StoreAborted(Segments(), range) ? range.end : range.begin;
}

bool SegmentedLog::TakeSnapshot(Offset end, const SegmentList& segments) {
  if (StoreAborted(segments, {indexed_end_, end})) indexed_end_ = end;
  forgotten_since_snapshot_ = 0;
  std::shared_ptr<env::File> file = snapshots_.Take(producers_, end, segments);
  if (file == nullptr) return false;
  ledger_.AddDirty({std::move(file)});
  return true;
}

void SegmentedLog::Publish(SegmentList segments, Offset start, Offset end,
                           std::shared_ptr<AbortedIndex> aborted) {
  active_ = segments.back();
  published_.Publish(std::move(segments), start, end, Counts(),
                     std::move(aborted));
}

absl::StatusOr<ReadOutcome> SegmentedLog::Read(
    Offset from, Offset end, int64_t bytes_max, ReadCursor* cursor,
    absl::FunctionRef<char*(size_t)> allocate) const {
  absl::ReaderMutexLock cut_lock(&cut_mutex_);
  ASSIGN_OR_RETURN(LogReader::Snapshot snapshot, published_.SnapshotFor(from));
  const auto aborted = std::move(snapshot.aborted);
  ASSIGN_OR_RETURN(ReadOutcome outcome,
                   LogReader(std::move(snapshot))
                       .ReadBatches(from, end, bytes_max, cursor, allocate));
  if (aborted != nullptr)
    outcome.aborted = aborted->Overlapping({from, outcome.next_offset});
  return outcome;
}

absl::StatusOr<RangeOutcome> SegmentedLog::ReadRange(
    Offset from, Offset end, const RangeLimits& limits, ReadCursor* cursor,
    absl::FunctionRef<char*(size_t)> allocate) const {
  absl::ReaderMutexLock cut_lock(&cut_mutex_);
  ASSIGN_OR_RETURN(LogReader::Snapshot snapshot, published_.SnapshotFor(from));
  const auto aborted = std::move(snapshot.aborted);
  ASSIGN_OR_RETURN(RangeOutcome outcome,
                   LogReader(std::move(snapshot))
                       .ReadRange(from, end, limits, cursor, allocate));
  if (aborted != nullptr)
    outcome.aborted = aborted->Overlapping({from, outcome.next_offset});
  if (outcome.range.has_value()) {
    outcome.range->truncations = truncations_;
    outcome.range->truncations_seen = *truncations_;
  }
  return outcome;
}

absl::StatusOr<CheckOutcome> SegmentedLog::Check(const CheckRequest& request,
                                                 ReadCursor* cursor) const {
  absl::ReaderMutexLock cut_lock(&cut_mutex_);
  return LogReader(published_.WholeSnapshot()).CheckBatches(request, cursor);
}

absl::StatusOr<int64_t> SegmentedLog::SizeWithin(OffsetRange range) const {
  absl::ReaderMutexLock cut_lock(&cut_mutex_);
  if (range.begin >= facts().log_end) return 0;
  int64_t size = 0;
  for (const std::shared_ptr<Segment>& segment : Segments()) {
    if (segment->next() <= range.begin || segment->base() >= range.end)
      continue;
    if (range.begin > segment->base()) {
      ASSIGN_OR_RETURN(const int64_t begin, segment->Locate(range.begin));
      size -= begin;
    }
    if (range.end >= segment->next()) {
      size += segment->size();
    } else {
      ASSIGN_OR_RETURN(const int64_t end, segment->Locate(range.end));
      size += end;
    }
  }
  return size;
}

absl::Status SegmentedLog::CheckFiles() const {
  const SegmentList segments = Segments();
  const absl::StatusOr<LogFiles> listing =
      ListLogFiles(options_.files, options_.directory);
  if (!listing.ok() && !absl::IsNotFound(listing.status())) {
    return listing.status();
  }
  for (const std::shared_ptr<Segment>& segment : segments) {
    if (listing.ok() &&
        std::binary_search(listing->segments.begin(), listing->segments.end(),
                           segment->base())) {
      continue;
    }
    // The writer may have deleted or replaced the segment meanwhile. It
    // publishes that before it touches the files, or it holds one of the locks.
    absl::ReaderMutexLock cut_lock(&cut_mutex_);
    absl::MutexLock swap_lock(&swap_mutex_);
    const std::string path =
        JoinPath(options_.directory, FileName(segment->base(), kLogSuffix));
    if (options_.files->Exists(path) || facts().failed) continue;
    const SegmentList now = Segments();
    if (std::find(now.begin(), now.end(), segment) == now.end()) continue;
    return MakeError(
        ErrorCode::kCorruptLog,
        absl::StrCat(path, " with the offsets [", segment->base().value(), ", ",
                     segment->next().value(),
                     ") was removed while the log was open"),
        "find out which program deletes files in the data directory");
  }
  return absl::OkStatus();
}

absl::StatusOr<std::optional<PartitionLog::TimeMatch>> SegmentedLog::FindTime(
    int64_t timestamp_ms) const {
  absl::ReaderMutexLock cut_lock(&cut_mutex_);
  ASSIGN_OR_RETURN(LogReader::Snapshot snapshot,
                   published_.SnapshotFor(facts().log_start));
  return LogReader(std::move(snapshot)).FindTime(timestamp_ms);
}

absl::StatusOr<std::optional<PartitionLog::TimeMatch>> SegmentedLog::FindTime(
    LargestTime largest) const {
  absl::ReaderMutexLock cut_lock(&cut_mutex_);
  ASSIGN_OR_RETURN(LogReader::Snapshot snapshot,
                   published_.SnapshotFor(facts().log_start));
  return LogReader(std::move(snapshot)).FindTime(largest);
}

absl::StatusOr<bool> SegmentedLog::MayHaveRecords(OffsetRange range) const {
  absl::ReaderMutexLock cut_lock(&cut_mutex_);
  ASSIGN_OR_RETURN(LogReader::Snapshot snapshot,
                   published_.SnapshotFor(range.begin));
  snapshot.start = range.begin;
  snapshot.end = std::min(snapshot.end, range.end);
  return LogReader(std::move(snapshot)).MayHaveRecords();
}

DurablePoint SegmentedLog::CurrentDurablePoint() const {
  return DurablePoint{0, active_->next(), active_->base(), active_->size(),
                      active_->index().mark()};
}

std::unique_ptr<FlushJob> SegmentedLog::StartFlush() {
  const Facts before = facts();
  if (!shut_.ok()) {
    return std::make_unique<RefusedFlush>(shut_, before.log_end);
  }
  if (before.durable_end == before.log_end) return nullptr;
  if (link_.IsJournaled() && (ledger_.in_flight() || !IsSnapshotOutdated()))
    return link_.StartFlush();
  return StartRound(/*background=*/config_.flush == FlushMode::kOs);
}

std::unique_ptr<FlushJob> SegmentedLog::StartCheckpoint() {
  if (!shut_.ok()) {
    return std::make_unique<RefusedFlush>(shut_, facts().log_end);
  }
  if (ledger_.point().end == active_->next() && !IsSnapshotOutdated())
    return nullptr;
  // The journal keeps the batches until there is space for them.
  if (IsTemporary(WriteDeferred())) return nullptr;
  return StartRound(/*background=*/true);
}

std::unique_ptr<FlushJob> SegmentedLog::StartRound(bool background) {
  if (shut_.ok() && !ledger_.in_flight()) {
    // Before the index and the snapshot, which refer to these batches.
    const absl::Status written = WriteDeferred();
    if (IsTemporary(written)) Fail(written).IgnoreError();
  }
  if (!shut_.ok())
    return std::make_unique<RefusedFlush>(shut_, active_->next());
  if (ledger_.in_flight()) return nullptr;
  // An incomplete index only causes more work at the next start.
  active_->index().WritePending().IgnoreError();
  if ((snapshots_.IsDue() || IsSnapshotOutdated()) &&
      TakeSnapshot(active_->next(), Segments()))
    ledger_.NoteNamesChanged();
  link_.NoteSyncStarted();
  const Journal* const journal = options_.journal;
  return ledger_.Start(
      CurrentDurablePoint(), active_->file(), published_.epochs(),
      {.background = background,
       .stores_own_point =
           journal != nullptr &&
           (journal->running() || journal->MayHaveEntriesOf(options_.key))});
}

void SegmentedLog::FinishFlush(const FlushJob& job,
                               const absl::Status& result) {
  if (const auto* const flush = dynamic_cast<const JournalLink::Flush*>(&job)) {
    if (!shut_.ok()) return;
    link_.FinishFlush(*flush, result);
    return PublishDurable();
  }
  const auto* const round = dynamic_cast<const FlushRound*>(&job);
  if (round == nullptr) return;
  // The kernel may have dropped data that it could not write. A later sync that
  // succeeds proves nothing, even if it was already in progress (S6).
  if (!result.ok() || !shut_.ok()) {
    ledger_.Abandon();
    if (shut_.ok()) Fail(result).IgnoreError();
    return;
  }
  ledger_.Finish(*round);
  link_.NoteSyncFinished();
  PublishDurable();
}

absl::Status SegmentedLog::SyncNow() {
  if (ledger_.point().end == active_->next()) return absl::OkStatus();
  RETURN_IF_ERROR(Free([this] { return WriteDeferred(); }));
  const absl::Status status =
      ledger_.SyncAll(CurrentDurablePoint(), active_->file().get());
  if (!status.ok()) return Fail(status);
  PublishAllSynced();
  return absl::OkStatus();
}

absl::StatusOr<Offset> SegmentedLog::RollActive(RollWhen when) {
  RETURN_IF_ERROR(shut_);
  const int64_t now_ms = options_.clock->WallMs();
  // The clock may have been ahead when the segment began.
  int64_t& created_ms = active_->age().created_ms;
  created_ms = std::min(created_ms, now_ms);
  if (active_->size() == 0) return active_->base();
  if (when == RollWhen::kAlways ||
      IsAged(*active_, config_, options_.seed, now_ms)) {
    // The segment can be deleted only after it is closed.
    RETURN_IF_ERROR(Free([&] { return Roll(now_ms); }));
  }
  return active_->base();
}

absl::AnyInvocable<void()> SegmentedLog::TakeDeleted() {
  // On a full disk, delete the files immediately instead of keeping them for
  // file.delete.delay.ms.
  const bool full = options_.spare != nullptr && options_.spare->full();
  return deleted_.Take(full ? std::numeric_limits<int64_t>::max()
                            : options_.clock->WallMs());
}

// Returns the durable point, or a point in the active segment if everything
// below it is durable.
DurablePoint SegmentedLog::DurablePointAfterSealed() const {
  const DurablePoint& point = ledger_.point();
  if (point.end != active_->base()) return point;
  return DurablePoint{0, point.end, point.end, 0, IndexMark{}};
}

CompactionRange SegmentedLog::PreviewCompaction(Offset limit) const {
  SegmentList sealed = Segments();
  sealed.pop_back();
  return PlanCompaction(SpansOf(sealed),
                        std::max(clean_end_, facts().log_start),
                        std::min(limit, DurablePointAfterSealed().segment_base),
                        config_.compaction, options_.clock->WallMs());
}

absl::StatusOr<std::unique_ptr<CompactionJob>> SegmentedLog::StartCompaction(
    const CompactionRequest& request) {
  RETURN_IF_ERROR(shut_);
  const CompactionRange range = PreviewCompaction(request.limit);
  if (range.segments == 0) return nullptr;
  if (!damage_removal_.expired()) {
    return MakeError(
        ErrorCode::kOverloaded,
        absl::StrCat("the log ", options_.directory, " is being repaired"),
        "compact it again later");
  }
  CompactionPass::Work work;
  compaction_ = work.token;
  work.files = options_.files;
  work.directory = options_.directory;
  work.config = config_;
  work.segments = Segments();
  work.segments.resize(range.segments);
  work.range = range;
  work.filter.log_start = facts().log_start;
  work.filter.begin = range.dirty_begin;
  work.filter.end = range.end;
  work.filter.memory_bytes_max = request.memory_bytes_max;
  work.filter.now_ms = options_.clock->WallMs();
  work.filter.delete_retention_ms = config_.compaction.delete_retention_ms;
  work.filter.secret = request.secret;
  work.filter.keep_tombstones = request.keep_tombstones;
  work.filter.tombstones_end = request.tombstones_end;
  work.filter.aborted = published_.aborted()->Overlapping(
      {work.segments.front()->base(), range.end});
  work.tombstone_floor = facts().tombstone_floor;
  for (const ProducerEntry& producer : producers_.Entries()) {
    if (IsTransactionalProducer(producer.id))
      work.filter.last_markers[producer.id] =
          TransactionNumber(producer.coordinator_epoch);
    for (int32_t i = 0; i < producer.count; ++i) {
      work.filter.remembered.insert(
          producer.batches[static_cast<size_t>(i)].last_offset);
    }
  }
  work.run_bytes_max = request.run_bytes_max;
  work.marks = ledger_.shared_marks();
  work.era = work.marks->era();
  work.point = DurablePointAfterSealed();
  work.synced_base = ledger_.point().segment_base;
  return std::make_unique<CompactionPass>(std::move(work));
}

absl::StatusOr<bool> SegmentedLog::AdvanceCompaction(CompactionJob* job,
                                                     const absl::Status& ran) {
  auto* const pass = dynamic_cast<CompactionPass*>(job);
  CHECK(pass != nullptr) << "a compaction is advanced by the log that began it";
  const SegmentList segments = Segments();
  absl::Status failed = !shut_.ok() ? shut_ : ran;
  const absl::Status unsynced = ledger_.marks().failed_sync();
  if (shut_.ok() && !unsynced.ok()) failed = Fail(unsynced);
  // Data removed by a concurrent truncation looks like damage to a reader.
  const bool cut = pass->era() != ledger_.marks().era();
  if (shut_.ok() && (cut || ((!ran.ok() || pass->awaits_swap()) &&
                             !pass->IsPartOf(segments)))) {
    failed = CompactionOvertaken(options_.directory);
  }
  if (failed.ok() && pass->IsForbiddenBy(config_.compaction)) {
    failed =
        MakeError(ErrorCode::kOverloaded,
                  absl::StrCat("the settings of the log ", options_.directory,
                               " changed during the compaction"),
                  "compact it again if the topic is still compacted");
  }
  if (!failed.ok()) {
    pass->Abandon();
    return failed;
  }
  if (pass->over()) clean_end_ = pass->report().clean_end;
  if (!pass->awaits_swap()) return pass->over();
  const OffsetRange group = pass->group();
  const std::set<Offset> expired = pass->TakeExpiredAborts();
  absl::Status unindexed;
  if (producers_.first_abort().has_value())
    unindexed = aborted_files_.Remove(segments, group);
  // An entry without its marker would hide the producer's later records from
  // Kafka's clients.
  if (unindexed.ok() && !expired.empty())
    unindexed = options_.files->SyncDirectory(options_.directory);
  if (!unindexed.ok()) return Fail(unindexed);
  absl::MutexLock swap_lock(&swap_mutex_);
  absl::StatusOr<SegmentList> after = pass->Swap(segments);
  if (!after.ok()) return Fail(after.status());
  published_.EndEra();
  // Before readers see the segments without the tombstones.
  published_.SetTombstoneFloor(pass->tombstone_floor());
  const Facts now = facts();
  Publish(*after, now.log_start, now.log_end,
          expired.empty() ? nullptr
                          : published_.aborted()->Without(
                                [&](const AbortedTransaction& each) {
                                  return expired.contains(each.marker);
                                }));
  if (!StoreAborted(*after, group))
    indexed_end_ = std::min(indexed_end_, group.begin);
  ledger_.NoteNamesChanged();
  const SegmentList replaced = pass->TakeReplaced();
  ledger_.Forget(replaced);
  deleted_.AddRenamed(replaced, options_.clock->WallMs(),
                      config_.file_delete_delay_ms);
  return false;
}

const ProducerEntry* SegmentedLog::FindEntry(ProducerId id) const {
  // The next append removes expired producers.
  return producers_.Find(
      id, ProducerTimeMs(*options_.clock) - config_.producer_expiration_ms);
}

std::optional<PartitionLog::LastProduced> SegmentedLog::FindProducer(
    ProducerId id) const {
  const ProducerEntry* const producer = FindEntry(id);
  if (producer == nullptr || producer->Last() == nullptr) return std::nullopt;
  return LastProduced{producer->epoch, producer->Last()->last_sequence,
                      producer->Last()->last_offset};
}

absl::Status SegmentedLog::Close() {
  // Another log may get this folder. Either start is valid.
  if (prepared_start_ != nullptr) prepared_start_->End();
  producer_budget_.SetProducers(0);
  // A failed log may be set aside, where no replay completes it. The caller
  // gets the first failure.
  if (!shut_.ok()) active_->file()->WriteDeferred().IgnoreError();
  RETURN_IF_ERROR(shut_);
  active_->index().NoteEnd();
  const DurablePoint end = CurrentDurablePoint();
  absl::StatusOr<std::vector<std::shared_ptr<env::File>>> sealed =
      active_->Seal();
  if (!sealed.ok()) return Fail(sealed.status());
  ledger_.AddDirty(*std::move(sealed));
  TakeSnapshot(end.end, Segments());
  ledger_.NoteNamesChanged();
  const std::string epochs = published_.epochs().Format();
  PrefillEmptyFile(options_.files, options_.directory, kEpochFileName, epochs);
  absl::Status status = ledger_.SyncAll(end, active_->file().get());
  if (status.ok()) status = ledger_.marks().Replace(end, epochs);
  if (!status.ok()) return Fail(status);
  PublishAllSynced();
  shut_ = MakeError(ErrorCode::kStorageError,
                    absl::StrCat(options_.directory, " is closed"));
  return absl::OkStatus();
}

}  // namespace barnabas::log
