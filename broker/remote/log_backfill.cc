#include "broker/remote/log_backfill.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "broker/remote/eviction.h"
#include "broker/remote/replica_restart.h"
#include "proto/types/error.h"

namespace barnabas::broker {
namespace {

constexpr char kBackfillWork[] = "backfill";
constexpr absl::Duration kBackfillPause = absl::Seconds(1);
// Eviction raises the start of a move's target between two plans.
constexpr absl::Duration kMovePause = absl::Milliseconds(100);

// It also applies while tiering ends, so that the disks need no more space.
bool LimitsLocalRecords(const config::Tiering& tiering) {
  return tiering.local_ms >= 0 || tiering.local_bytes >= 0;
}

}  // namespace

void LogBackfill::Tick(const image::ClusterImage& image,
                       const config::Tiering& tiering, Offset evicted_end) {
  const image::PartitionState& state = *image.FindPartition(partition_->key());
  const bool held = std::exchange(
      holds_move_,
      std::count(state.isr.begin(), state.isr.end(), context_->self) == 0 &&
          MustReadStore(state, context_->self) &&
          !replica_->IsBelowMinimum(state) &&
          !image.remote_store().read_only());
  if (!holds_move_ || !held) Accept(Offset(holds_move_ ? 0 : INT64_MAX));
  if (!schedule_.IsDue()) return;
  const auto log = partition_->Log();
  if (!log.ok()) return;
  const log::PartitionLog::Facts facts = (*log)->facts();
  const Offset start = facts.log_start;
  const RemoteRange remote = partition_->remote();
  if (!remote.HasRecords() || start <= remote.start || start > remote.end ||
      image.remote_store().read_only()) {
    if (!schedule_.TryBegin()) return;
    Settle(tiering, start);
    return End(absl::OkStatus());
  }
  const auto manifest = partition_->tier().manifest();
  // A replica that is behind catches up first.
  if (manifest == nullptr || manifest->end < start ||
      !remote.IsReachedBy(**log) || !HasPage(*manifest, start.Plus(-1)))
    return;
  const Offset least = std::min(std::max(remote.start, manifest->start), start);
  plan_ = PlanBackfill(
      *manifest, page_.value_or(remote::ManifestEntries()),
      ScopeOf(tiering, {std::clamp(evicted_end, least, start), start},
              facts.size_bytes));
  // Under such pressure, the records would soon be evicted again.
  if (LimitsLocalRecords(tiering) &&
      !CheckSpace(plan_.step_bytes, kEvictingPercentMax).ok())
    plan_ = {.wanted = start, .step = start};
  BackfillStep step{
      .manifest = manifest,
      .range = {tiering.enabled ? plan_.wanted : least, start},
      .bytes_max = std::max(plan_.step_bytes, context_->BundleBytes()),
      .leader_epoch = state.leader_epoch,
      .rate = &limits_->rate};
  if (plan_.step < start) {
    step.store_begin = plan_.step;
  } else {
    Settle(tiering, start);
  }
  const bool copies = step.range.begin < start;
  if ((copies && !limits_->slots.HasFree()) || !schedule_.TryBegin()) return;
  copies ? Begin(state, tiering, std::move(step)) : End(absl::OkStatus());
}

bool LogBackfill::HasPage(const remote::Manifest& manifest, Offset offset) {
  const remote::ManifestEntry* const page = FindPage(manifest, offset);
  const remote::ObjectRef ref =
      page == nullptr ? remote::ObjectRef() : page->object;
  if (std::exchange(page_ref_, ref) == ref)
    return page == nullptr || page_.has_value();
  page_.reset();
  if (page == nullptr) return true;
  // The step that needs this page reports an error.
  context_->archive().reader().LoadPage(
      partition_->key(), ref,
      context_->On([self = shared_from_this(), ref](
                       const absl::StatusOr<remote::ManifestEntries>& chunks) {
        if (self->page_ref_ == ref)
          self->page_ = chunks.value_or(remote::ManifestEntries());
      }));
  return false;
}

BackfillScope LogBackfill::ScopeOf(const config::Tiering& tiering,
                                   OffsetRange absent,
                                   int64_t log_bytes) const {
  BackfillScope scope{.absent = absent,
                      .log_bytes = log_bytes,
                      .step_bytes = kStepChunks * context_->sizes.chunk_bytes};
  // Otherwise only trims count. A chunk with old timestamps does not show that
  // the earlier ones have expired.
  if (LimitsLocalRecords(tiering)) {
    const int64_t now_ms = context_->WallMs();
    if (tiering.local_ms >= 0) scope.now_ms = now_ms;
    scope.kept = KeptLocally(partition_->settings(), tiering.local_ms,
                             tiering.local_bytes, now_ms);
  }
  if (context_->disk != nullptr) {
    scope.step_bytes =
        std::min(scope.step_bytes, context_->disk->facts().total_bytes / 100);
  }
  return scope;
}

absl::Status LogBackfill::CheckSpace(int64_t bytes, int64_t percent) const {
  if (context_->disk == nullptr) return absl::OkStatus();
  const DiskGuard::Facts disk = context_->disk->facts();
  if (!disk.full && disk.free_bytes - limits_->reserved_bytes - bytes >=
                        std::max(disk.total_bytes / 100 * (100 - percent),
                                 2 * disk.reserve_bytes))
    return absl::OkStatus();
  return MakeError(ErrorCode::kDiskFull,
                   absl::StrCat("the records of the store would fill more "
                                "than ",
                                percent, " % of the disk"),
                   "give the broker more space, trim the topic, or set its "
                   "local.retention.bytes");
}

void LogBackfill::Begin(const image::PartitionState& state,
                        const config::Tiering& tiering, BackfillStep step) {
  // A replica may have less than the step permits.
  const int64_t bytes = plan_.step_bytes;
  if (const absl::Status space = CheckSpace(bytes, kDiskPercentMax);
      !space.ok())
    return OnNoSpace(state,
                     step.store_begin.has_value() ? space : absl::OkStatus());
  for (const BrokerId id : UnfencedBrokers(context_->image())) {
    if (id != context_->self &&
        std::count(state.replicas.begin(), state.replicas.end(), id) > 0)
      step.peers.push_back(id);
  }
  limits_->slots.Take();
  limits_->reserved_bytes += bytes;
  RunBackfillStep(
      replica_, step,
      [this, self = shared_from_this(), tiering, step,
       bytes](const BackfillOutcome& outcome) {
        limits_->slots.Release();
        // The next measurement of the disk includes the step.
        context_->loop->After(
            outcome.advanced ? 2 * DiskGuard::kInterval : absl::ZeroDuration(),
            [limits = limits_, bytes] { limits->reserved_bytes -= bytes; });
        OnStep(tiering, step, outcome);
      });
}

void LogBackfill::OnNoSpace(const image::PartitionState& state,
                            const absl::Status& why) {
  if (why.ok() || !holds_move_ || !state.HasLeader()) return End(why);
  // A move loses nothing if its target has as much as the leader.
  RemoteCall call = replica_->CallFor(state.leader_epoch);
  call.set_positions(true);
  call.set_wants_refusal(true);
  context_->Call(state.leader, call, 0,
                 [this, self = shared_from_this(),
                  why](const absl::StatusOr<RemoteAnswer>& answer) {
                   if (answer.ok()) Accept(Offset(answer->local_start()));
                   End(WithHint(why,
                                "give the broker more space, or end the "
                                "move with barnabas partition cancel"));
                 });
}

void LogBackfill::OnStep(const config::Tiering& tiering,
                         const BackfillStep& step,
                         const BackfillOutcome& outcome) {
  if (outcome.advanced) {
    settled_.reset();
    schedule_.End(absl::OkStatus(), absl::ZeroDuration());
    replica_->Note(kBackfillWork, absl::OkStatus());
    return on_free_();
  }
  if (page_.has_value() && page_->empty()) page_ref_ = {};
  if (!outcome.log.ok()) return End(outcome.log);
  // The leader names the replicas that the end of tiering waits for.
  if (outcome.store.ok()) return End(absl::OkStatus());
  const Offset start = step.range.end;
  const bool lacks = CodeOf(outcome.store) == ErrorCode::kCorruptRecord;
  // No move can keep records that neither the store nor a replica has.
  if (lacks && outcome.peers.ok()) Accept(start);
  if (tiering.enabled) return End(outcome.store);
  // An empty store may be a folder that is not mounted, so only the operator
  // can give up its records.
  End(WithHint(
      outcome.store,
      lacks && context_->access().ok()
          ? absl::StrCat("put the object back; to give up its records and "
                         "all earlier ones, trim the partition to offset ",
                         start.value())
          : "repair the store; to give up all records that no replica has, "
            "set the topic's local.retention.bytes to 0"));
}

void LogBackfill::Settle(const config::Tiering& tiering, Offset start) {
  plan_ = {.wanted = start, .step = start};
  settled_ = tiering;
  Accept(start);
}

void LogBackfill::Accept(Offset start) {
  if (!partition_->tier().AcceptStart(holds_move_ ? start : Offset(INT64_MAX)))
    return;
  partition_->loop()->PostAlways([partition = partition_] {
    if (partition->follows()) partition->FollowLogStart();
  });
}

void LogBackfill::End(const absl::Status& status) {
  if (!status.ok()) settled_.reset();
  status.ok() ? schedule_.End(status, holds_move_ ? kMovePause : kBackfillPause)
              : schedule_.End(status);
  replica_->Note(kBackfillWork, status);
}

}  // namespace barnabas::broker
