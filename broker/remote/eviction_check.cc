#include "broker/remote/eviction_check.h"

#include <algorithm>

namespace barnabas::broker {
namespace {

constexpr char kCheckWork[] = "check before the eviction";

}  // namespace

void EvictionCheck::Tick() {
  const absl::Duration now = context_->Now();
  if (now - marked_at_ >= kLife / 2) {
    recent_begin_ = std::exchange(marked_end_, partition_->remote().end);
    marked_at_ = now;
  }
  if (now < wanted_until_) return ReadNextChunk();
  if (read_.failures() == 0 || read_.running()) return;
  read_.Reset();
  replica_->Note(kCheckWork, absl::OkStatus());
}

Offset EvictionCheck::EndOf(const Checked& checked, Offset start) const {
  return context_->Now() < checked.until && checked.offsets.Contains(start)
             ? checked.offsets.end
             : start;
}

Offset EvictionCheck::Limit(Offset start) const {
  const Offset end = std::max(EndOf(own_, start), EndOf(leaders_, start));
  return end >= recent_begin_ ? Offset(INT64_MAX) : end;
}

void EvictionCheck::Request(OffsetRange wanted) {
  wanted.end = std::min(wanted.end, recent_begin_);
  const image::ClusterImage image = context_->image();
  const image::PartitionState* const state =
      image.FindPartition(partition_->key());
  if (state == nullptr) return;
  if (!state->HasLeader() || state->leader == context_->self)
    return ReadHere(wanted);
  if (!ask_.TryBegin()) return;
  RemoteCall call = replica_->CallFor(state->leader_epoch);
  call.set_positions(true);
  call.set_wants_refusal(true);
  call.mutable_recheck()->set_begin(wanted.begin.value());
  call.mutable_recheck()->set_end(wanted.end.value());
  context_->Call(state->leader, call, 0,
                 [this, self = shared_from_this(),
                  wanted](const absl::StatusOr<RemoteAnswer>& answer) {
                   ask_.End(absl::OkStatus());
                   if (answer.ok() && answer->has_checked_end()) {
                     leaders_ = {{wanted.begin, Offset(answer->checked_end())},
                                 context_->Now() + kRequestLife};
                   } else {
                     ReadHere(wanted);
                   }
                 });
}

std::optional<Offset> EvictionCheck::Serve(OffsetRange wanted) {
  // A follower that is behind must not delay the other replicas.
  if (!context_->access().ok() ||
      (context_->Now() < own_.until && wanted.begin < own_.offsets.begin))
    return std::nullopt;
  ReadHere(wanted);
  const Offset end = EndOf(own_, wanted.begin);
  if (end == wanted.begin && read_.failures() > 0) return std::nullopt;
  return end;
}

void EvictionCheck::ReadHere(OffsetRange wanted) {
  const absl::Duration now = context_->Now();
  if (now >= own_.until || wanted.begin < own_.offsets.begin ||
      (wanted.begin > own_.offsets.end && read_.failures() > 0))
    own_ = {{wanted.begin, wanted.begin}, now + kLife};
  wanted_end_ =
      now < wanted_until_ ? std::max(wanted_end_, wanted.end) : wanted.end;
  wanted_until_ = now + kRequestLife;
  ReadNextChunk();
}

void EvictionCheck::ReadNextChunk() {
  const auto manifest = partition_->tier().manifest();
  if (manifest == nullptr || !context_->access().ok()) return;
  // The records below the start of the partition need no check.
  const Offset from = own_.offsets.end =
      std::max({own_.offsets.end, manifest->start, partition_->remote().start});
  if (from >= std::min(wanted_end_, manifest->end) ||
      context_->Now() >= wanted_until_ || !slots_->HasFree() ||
      !read_.TryBegin())
    return;
  slots_->Take();
  context_->archive().CheckChunkAt(*manifest, from,
                                   [this, self = shared_from_this(),
                                    from](const absl::StatusOr<Offset>& end) {
                                     slots_->Release();
                                     read_.End(end.status());
                                     replica_->Note(kCheckWork, end.status());
                                     if (end.ok() && own_.offsets.end == from)
                                       own_.offsets.end = *end;
                                     ReadNextChunk();
                                   });
}

}  // namespace barnabas::broker
