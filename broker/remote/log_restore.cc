#include "broker/remote/log_restore.h"

#include <glog/logging.h>

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "broker/partition/loss_reports.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/log/replacement_batches.h"

namespace barnabas::broker {
namespace {

constexpr char kRestoreProblem[] = "a log cannot be completed from the store";

// Compaction has removed the last records, or the point lacks them. Their
// offsets are not used again.
absl::Status FillToEnd(const archive::Cut& cut, int64_t now_ms,
                       log::PartitionLog* log) {
  const log::PartitionLog::Facts facts = log->facts();
  const Offset from = std::max(facts.log_end, Offset(cut.start()));
  const Offset end = std::min(Offset(cut.end()), from.Plus(INT32_MAX));
  if (from >= end) return absl::OkStatus();
  const LeaderEpoch epoch =
      std::max(facts.last_epoch, LeaderEpoch(cut.leader_epoch()));
  return AppendRestored(cut, log::BuildEmptyBatch({from, end}, epoch, now_ms),
                        log);
}

}  // namespace

void LogRestore::Tick(
    const std::vector<std::shared_ptr<Partition>>& incomplete) {
  const std::string source = context_->image().remote_store().source();
  if (incomplete.empty() && running_.empty()) {
    loss_.Reset();
    if (source.empty()) {
      cuts_.clear();
      source_ = nullptr;
    }
    return context_->Note(kRestoreProblem, absl::OkStatus());
  }
  if (!source.empty() && source_ == nullptr) return LoadSource(source);
  for (const std::shared_ptr<Partition>& each : incomplete) {
    if (running_.size() < kLogsAtOnce && running_.insert(each->key()).second)
      Continue(each);
  }
}

void LogRestore::LoadSource(const std::string& name) {
  if (std::exchange(loading_, true)) return;
  context_->archive().LoadPoint(name, [this](const auto& point) {
    loading_ = false;
    context_->Note(kRestoreProblem, point.status());
    if (!point.ok()) return;
    source_ = *point;
    cuts_ = archive::CutsOf(*source_);
    on_free_();
  });
}

void LogRestore::Continue(const std::shared_ptr<Partition>& partition) {
  CHECK(running_.contains(partition->key()) && running_.size() <= kLogsAtOnce)
      << "each log that is being completed has one of the slots";
  const auto log = partition->Log();
  if (!log.ok() || !partition->IsIncomplete())
    return End(*partition, log.status());
  const RemoteRange remote = partition->remote();
  const Offset end = (*log)->facts().log_end;
  if (remote.IsReachedBy(**log) &&
      partition->tier().AwaitsBackup(remote, **log)) {
    return loss_.Continue(
        partition, [this, partition](absl::StatusOr<LogSyncer::Work> work) {
          work.ok() ? Run(partition, *std::move(work))
                    : End(*partition, work.status());
        });
  }
  if (!remote.IsReachedBy(**log) || end >= remote.restored_end)
    return Run(partition, [](log::PartitionLog*) { return absl::OkStatus(); });
  if (!cuts_.contains(partition->key()))
    return End(*partition, NotYet("the point is not loaded"));
  std::shared_ptr<const archive::Cut> cut(source_, cuts_.at(partition->key()));
  if (!remote.HasRecords() && cut->remote().end() > cut->start())
    cut = std::make_shared<archive::Cut>(archive::WithoutChunks(*cut));
  const auto& pieces = cut->pieces();
  const auto next = std::partition_point(
      pieces.begin(), pieces.end(),
      [end](const auto& each) { return each.end() <= end.value(); });
  if (next == pieces.end())
    return Run(partition,
               [cut, now_ms = context_->WallMs()](log::PartitionLog* own) {
                 return FillToEnd(*cut, now_ms, own);
               });
  if (context_->disk != nullptr && context_->disk->facts().full)
    return End(*partition, MakeError(ErrorCode::kDiskFull, "the disk is full",
                                     "give the broker more space"));
  context_->archive().LoadPiece(
      *source_, *cut, static_cast<int>(next - pieces.begin()),
      [=, this, bundle = next->bundle()](absl::StatusOr<std::string> piece) {
        // A store without the claim may be another one.
        if (CodeOf(piece.status()) == ErrorCode::kCorruptRecord &&
            context_->access().ok())
          return OnDamagedPiece(partition, cut, end, bundle, piece.status());
        failed_reads_.erase(partition->key());
        failing_since_.erase(bundle);
        if (!piece.ok()) return End(*partition, piece.status());
        Run(partition, [cut, end,
                        bytes = *std::move(piece)](log::PartitionLog* own) {
          // It may have followed another leader meanwhile.
          return own->facts().log_end == end ? AppendRestored(*cut, bytes, own)
                                             : absl::OkStatus();
        });
      });
}

void LogRestore::OnDamagedPiece(const std::shared_ptr<Partition>& partition,
                                const std::shared_ptr<const archive::Cut>& cut,
                                Offset end, int32_t bundle,
                                const absl::Status& damage) {
  const absl::Duration since =
      failing_since_.try_emplace(bundle, context_->Now()).first->second;
  if (++failed_reads_[partition->key()] < kFailedReadsMin)
    return Continue(partition);
  if (context_->Now() - since < kDamagePatience) return End(*partition, damage);
  failed_reads_.erase(partition->key());
  GiveUpPieces(partition, cut, end, damage);
}

// The lost piece may have tombstones or markers, so later ones are not used.
void LogRestore::GiveUpPieces(const std::shared_ptr<Partition>& partition,
                              const std::shared_ptr<const archive::Cut>& cut,
                              Offset end, const absl::Status& damage) {
  const LossReports::Loss loss{
      "topic " + partition->topic(),
      absl::StrCat("partition ", cut->partition(),
                   " was restored without the offsets ",
                   std::max(end.value(), cut->start()), " to ", cut->end() - 1,
                   ", because ", damage.message()),
      "an earlier restore point may have these records"};
  Run(partition,
      [cut, end, loss, losses = &context_->table->losses(),
       now_ms = context_->WallMs()](log::PartitionLog* own) -> absl::Status {
        if (own->facts().log_end != end) return absl::OkStatus();
        losses->Add(loss);
        for (Offset before(-1); before != own->facts().log_end;) {
          before = own->facts().log_end;
          RETURN_IF_ERROR(FillToEnd(*cut, now_ms, own));
        }
        return absl::OkStatus();
      });
}

void LogRestore::Run(const std::shared_ptr<Partition>& partition,
                     LogSyncer::Work work) {
  const auto done = context_->On([this, partition](const absl::Status& status) {
    status.ok() ? Continue(partition) : End(*partition, status);
  });
  partition->loop()->PostAlways(
      [partition, done, work = std::move(work)]() mutable {
        partition->CompleteLog(std::move(work), done);
      });
}

void LogRestore::End(const Partition& partition, const absl::Status& status) {
  const size_t ended = running_.erase(partition.key());
  CHECK_EQ(ended, 1) << "each log gives its slot back once";
  if (status.ok()) return on_free_();
  const bool lacks_manifest = CodeOf(status) == ErrorCode::kRemoteUnavailable &&
                              partition.remote().HasRecords() &&
                              partition.tier().manifest() == nullptr;
  context_->Note(
      kRestoreProblem,
      WithContext(
          lacks_manifest
              ? WithHint(status,
                         "repair the store; if it is lost too, "
                         "save the other partitions, and delete the topic")
              : status,
          absl::StrCat(partition.topic(), ":",
                       partition.key().partition.value())));
}

}  // namespace barnabas::broker
