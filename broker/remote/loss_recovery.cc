#include "broker/remote/loss_recovery.h"

#include <glog/logging.h>

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/partition/loss_reports.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/record/batch_reader.h"

namespace barnabas::broker {
namespace {

// Returns the index of the first piece that ends above `offset`.
int PieceWith(const archive::Cut& cut, Offset offset) {
  const auto& pieces = cut.pieces();
  return static_cast<int>(std::partition_point(pieces.begin(), pieces.end(),
                                               [offset](const auto& each) {
                                                 return each.end() <=
                                                        offset.value();
                                               }) -
                          pieces.begin());
}

// Two logs are equal up to a batch with the same offsets and epoch.
bool HasLastBatch(std::string_view piece,
                  const log::PartitionLog::Facts& facts) {
  for (record::BatchReader batches(piece);;) {
    const auto batch = batches.Next().value_or(std::nullopt);
    if (!batch.has_value()) return false;
    if (batch->header.NextOffset() == facts.log_end)
      return batch->header.leader_epoch == facts.last_epoch;
  }
}

// Makes the log end where the pieces of `cut` begin.
absl::Status GoBackToPieces(const Partition& partition, const archive::Cut& cut,
                            log::PartitionLog* log) {
  const Offset begin(archive::BeginOfPiece(cut, 0));
  const log::PartitionLog::Facts facts = log->facts();
  const bool follows_chunks =
      cut.remote().end() > cut.start() && begin >= facts.log_start;
  const Offset from = follows_chunks ? begin : facts.log_start;
  if (from < facts.log_end)
    RETURN_IF_ERROR(partition.KeepBatches(
        *log, from, "the newest restore point has more records"));
  return follows_chunks
             ? log->TruncateSuffix(begin)
             : log->Restart(begin, Offset(cut.chain().tombstone_floor()));
}

}  // namespace

absl::Status AppendRestored(const archive::Cut& cut, std::string_view bytes,
                            log::PartitionLog* log) {
  for (record::BatchReader batches(bytes);;) {
    ASSIGN_OR_RETURN(const auto batch, batches.Next());
    if (!batch.has_value()) return absl::OkStatus();
    const log::PartitionLog::Facts facts = log->facts();
    if (batch->header.NextOffset() <= facts.log_end) continue;
    const Offset begin =
        std::min(batch->header.base_offset, Offset(cut.start()));
    const Offset floor(cut.chain().tombstone_floor());
    if (facts.log_start == facts.log_end && cut.remote().end() <= cut.start() &&
        (begin != facts.log_end || floor > facts.tombstone_floor))
      RETURN_IF_ERROR(log->Restart(begin, floor));
    RETURN_IF_ERROR(log->AppendAsFollower(
        {.header = batch->header, .slices = {&batch->bytes, 1}}));
  }
}

void LossRecovery::Reset() {
  point_name_.clear();
  point_ = nullptr;
  cuts_.clear();
  progress_.clear();
  waiting_since_ = absl::InfiniteDuration();
}

void LossRecovery::Continue(const std::shared_ptr<Partition>& partition,
                            const Next& next) {
  const auto log = partition->Log();
  if (!log.ok()) return next(log.status());
  const Call call{partition, partition->remote(), (*log)->facts(), next};
  Progress& progress = progress_[partition->key()];
  if (progress.epoch != call.remote.leader_epoch)
    progress = {.epoch = call.remote.leader_epoch};
  progress.cut == nullptr ? LoadPoint(call) : Choose(call);
}

void LossRecovery::LoadPoint(const Call& call) {
  const std::string name = context_->image().remote_store().point();
  if (name.empty()) return Finish(call);
  if (name != point_name_) {
    return Await<std::shared_ptr<const archive::Point>>(
        call,
        [this, name](const auto& done) {
          context_->archive().LoadPoint(name, done);
        },
        [this, name, call](std::shared_ptr<const archive::Point> point) {
          point_name_ = name;
          point_ = std::move(point);
          cuts_ = archive::CutsOf(*point_);
          LoadPoint(call);
        });
  }
  const auto found = cuts_.find(call.partition->key());
  if (found == cuts_.end()) return Finish(call);
  archive::Cut cut = *found->second;
  const int64_t remote_end = call.remote.end.value();
  if (cut.remote().end() > remote_end) cut = archive::WithoutChunks(cut);
  cut.mutable_remote()->set_end(remote_end);
  Progress& progress = progress_.at(call.partition->key());
  progress.point = point_;
  progress.cut = std::make_shared<archive::Cut>(std::move(cut));
  Choose(call);
}

void LossRecovery::Choose(const Call& call) {
  const Progress& progress = progress_.at(call.partition->key());
  const archive::Cut& cut = *progress.cut;
  const log::PartitionLog::Facts& facts = call.facts;
  const LeaderEpoch epoch(cut.chain().leader_epoch());
  const Offset begin(archive::BeginOfPiece(cut, 0));
  const int next = PieceWith(cut, std::max(begin, facts.log_end));
  // Records that were written after the point take precedence.
  if (next == cut.pieces_size() || epoch >= call.remote.loss_epoch ||
      epoch < std::max(facts.last_epoch, call.remote.last_epoch))
    return Finish(call);
  if (context_->disk != nullptr && context_->disk->facts().full)
    return Finish(call, MakeError(ErrorCode::kDiskFull, "the disk is full"));
  if (progress.matched_end == facts.log_end)
    return Append(call, next, /*replaces=*/false);
  // As for a follower, the log must have seen all removed tombstones.
  const Offset floor(cut.chain().tombstone_floor());
  if (facts.log_end > std::max(begin, facts.log_start) &&
      (floor <= facts.log_end || floor <= facts.tombstone_floor))
    return Compare(call, PieceWith(cut, facts.log_end.Plus(-1)));
  Append(call, PieceWith(cut, begin), /*replaces=*/true);
}

void LossRecovery::Compare(const Call& call, int piece) {
  const Progress progress = progress_.at(call.partition->key());
  Await<std::string>(
      call,
      [&](const auto& done) {
        context_->archive().LoadPiece(*progress.point, *progress.cut, piece,
                                      done);
      },
      [this, call, cut = progress.cut](const std::string& bytes) {
        const bool matches = HasLastBatch(bytes, call.facts);
        Append(
            call,
            PieceWith(*cut, matches ? call.facts.log_end
                                    : Offset(archive::BeginOfPiece(*cut, 0))),
            /*replaces=*/!matches);
      });
}

void LossRecovery::Append(const Call& call, int piece, bool replaces) {
  const Progress progress = progress_.at(call.partition->key());
  const auto append = [this, call, piece, replaces,
                       cut = progress.cut](std::string bytes) {
    // The work may not run, and a log that must be replaced may end there too.
    if (!replaces)
      progress_.at(call.partition->key()).matched_end =
          Offset(cut->pieces(piece).end());
    call.next(
        LogSyncer::Work([call, cut, replaces, finish = Finisher(call),
                         bytes = std::move(bytes)](log::PartitionLog* log) {
          // It may have followed another leader meanwhile.
          if (log->facts().log_end != call.facts.log_end ||
              call.partition->remote().leader_epoch != call.remote.leader_epoch)
            return absl::OkStatus();
          absl::Status status;
          if (replaces) status = GoBackToPieces(*call.partition, *cut, log);
          if (status.ok()) status = AppendRestored(*cut, bytes, log);
          if (!status.ok()) finish(status);
          return status;
        }));
  };
  Await<std::string>(
      call,
      [&](const auto& done) {
        context_->archive().LoadPiece(*progress.point, *progress.cut, piece,
                                      done);
      },
      append);
}

absl::Duration LossRecovery::TimeLeft() const {
  return std::min(waiting_since_, context_->failing_since()) + kPatience -
         context_->Now();
}

template <typename Value>
void LossRecovery::Await(
    const Call& call,
    const std::function<void(const archive::Result<Value>&)>& read,
    const std::function<void(Value)>& then) {
  waiting_since_ = std::min(waiting_since_, context_->Now());
  const auto waits = std::make_shared<bool>(true);
  const auto end = [this, call, then, waits](absl::StatusOr<Value> value) {
    if (!std::exchange(*waits, false)) return;
    if (!value.ok()) return OnFailed(call, value.status());
    waiting_since_ = absl::InfiniteDuration();
    progress_.at(call.partition->key()).failed_reads = 0;
    then(*std::move(value));
  };
  const env::TimerId timer =
      context_->loop->After(std::max(TimeLeft(), absl::ZeroDuration()),
                            [end] { end(SilentStore()); });
  read([this, end, timer](absl::StatusOr<Value> value) {
    context_->loop->Cancel(timer);
    end(std::move(value));
  });
}

void LossRecovery::OnFailed(const Call& call, const absl::Status& why) {
  const bool damaged =
      CodeOf(why) == ErrorCode::kCorruptRecord && context_->access().ok() &&
      ++progress_.at(call.partition->key()).failed_reads >= kFailedReadsMin;
  // The timer of Await may end a little early.
  damaged || TimeLeft() < absl::Seconds(1) ? Finish(call, why) : call.next(why);
}

std::function<void(const absl::Status&)> LossRecovery::Finisher(
    const Call& call) const {
  return [partition = call.partition, epoch = call.remote.leader_epoch,
          losses = &context_->table->losses()](const absl::Status& why) {
    partition->tier().NoteBackupUsed(epoch);
    if (why.ok()) return;
    losses->Add(
        {"topic " + partition->topic(),
         absl::StrCat("partition ", partition->key().partition.value(),
                      " continues without the records that the newest restore "
                      "point may have, because ",
                      why.message()),
         absl::StrCat("barnabas topic restore ", partition->topic(),
                      " --at TIME --as NAME, with a time before the loss; the "
                      "broker may also have moved records to set-aside")});
  };
}

void LossRecovery::Finish(const Call& call, const absl::Status& why) {
  Finisher(call)(why);
  progress_.erase(call.partition->key());
  call.next(
      LogSyncer::Work([](log::PartitionLog*) { return absl::OkStatus(); }));
}

}  // namespace barnabas::broker
