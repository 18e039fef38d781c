#include "broker/relay/frame_window.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"

namespace barnabas::broker {

uint64_t FrameWindow::Add(Frame frame) {
  if (manual_ && frame.end.has_value()) {
    Chosen& chosen = chosen_[frame.end->partition];
    chosen.gap_begin = frame.records_end;
    chosen.gap_end = *frame.end;
  }
  frames_.push_back(std::move(frame));
  return last_done_ + frames_.size();
}

absl::Status FrameWindow::OnDone(const v1::ConsumeDone& done) {
  const uint64_t sequence = done.sequence();
  if (sequence > last_done_ + frames_.size()) {
    return MakeError(
        ErrorCode::kProtocolError,
        absl::StrCat("`done` names frame ", sequence, ", but the last one is ",
                     last_done_ + frames_.size()),
        "send the sequence of a response of this stream");
  }
  const bool partial = done.has_next_offset() && sequence > last_done_;
  if (partial) {
    const Frame& frame = frames_[sequence - last_done_ - 1];
    if (!frame.end.has_value() || done.next_offset() > frame.end->offset ||
        done.next_offset() < 0) {
      return MakeError(ErrorCode::kProtocolError,
                       absl::StrCat("next_offset ", done.next_offset(),
                                    " is outside of frame ", sequence),
                       "send the offset after a record of this frame");
    }
  }
  for (; last_done_ + (partial ? 1 : 0) < sequence; ++last_done_) {
    const Frame& frame = frames_.front();
    if (frame.end.has_value()) AddOffset(*frame.end);
    Release(0);
    frames_.pop_front();
  }
  if (partial && done.next_offset() > frames_.front().begin) {
    Frame& frame = frames_.front();
    frame.begin = done.next_offset();
    AddOffset({.partition = frame.end->partition,
               .offset = frame.begin,
               .leader_epoch = frame.leader_epoch});
  }
  if (manual_ && !done.confirm()) return absl::OkStatus();
  next_.empty = false;
  next_.ends_with_confirmation = done.confirm();
  if (done.confirm()) next_.confirmations.push_back({.sequence = sequence});
  return absl::OkStatus();
}

void FrameWindow::AddOffset(const client::CommitOffset& offset) {
  if (manual_ || frames_.front().withdrawn) return;
  if (last_done_ < last_lost_) return next_.error.Update(loss_);
  AddToCommit(offset);
}

void FrameWindow::AddToCommit(const client::CommitOffset& offset) {
  next_.empty = false;
  next_.offsets[offset.partition] = offset;
  ++offsets_added_;
}

absl::Status FrameWindow::OnRelease(uint64_t sequence) {
  if (sequence > 0 && sequence <= last_done_) return absl::OkStatus();
  const uint64_t index = sequence - last_done_ - 1;
  if (index >= frames_.size() || frames_[index].revoked.empty()) {
    return MakeError(ErrorCode::kProtocolError,
                     absl::StrCat("`release` names frame ", sequence,
                                  ", which is no revocation"),
                     "send the sequence of an `assignment` with `revoked`");
  }
  for (size_t earlier = 0; earlier <= index; ++earlier) Release(earlier);
  return absl::OkStatus();
}

void FrameWindow::Release(size_t index) {
  Frame& frame = frames_[index];
  if (frame.end.has_value() || last_done_ + index < last_lost_) return;
  // Only once, because the partitions may return.
  if (std::exchange(frame.withdrawn, true)) return;
  for (const client::ConsumerPartition& partition : frame.revoked)
    Withdraw(partition);
  if (!frame.releases) return;
  next_.empty = false;
  next_.releases = true;
}

void FrameWindow::OnCommit(uint64_t number,
                           std::vector<client::CommitOffset> offsets,
                           const absl::Status& refusal) {
  for (client::CommitOffset& offset : offsets) {
    AddToCommit(offset);
    Chosen& chosen = chosen_[offset.partition];
    chosen.committed = std::move(offset);
    SkipGap(&chosen);
  }
  next_.empty = false;
  next_.ends_with_confirmation = true;
  next_.confirmations.push_back({.commit_number = number, .refusal = refusal});
}

void FrameWindow::OnAssigned(const client::CommitOffset& committed) {
  if (manual_)
    chosen_[committed.partition] = {committed.offset, committed, committed};
}

void FrameWindow::OnGap(const client::CommitOffset& position) {
  if (manual_) {
    Chosen& chosen = chosen_[position.partition];
    chosen.gap_end = position;
    return SkipGap(&chosen);
  }
  for (size_t index = frames_.size(); index-- > 0;) {
    Frame& frame = frames_[index];
    if (last_done_ + index < last_lost_) break;
    if (frame.withdrawn || !frame.end.has_value() ||
        frame.end->partition != position.partition) {
      continue;
    }
    if (position.offset > frame.end->offset) frame.end = position;
    return;
  }
  AddToCommit(position);
}

void FrameWindow::SkipGap(Chosen* chosen) {
  std::optional<client::CommitOffset>& committed = chosen->committed;
  if (!committed.has_value() || committed->offset < chosen->gap_begin ||
      committed->offset >= chosen->gap_end.offset) {
    return;
  }
  committed->offset = chosen->gap_end.offset;
  committed->leader_epoch = chosen->gap_end.leader_epoch;
  AddToCommit(*committed);
}

std::optional<int64_t> FrameWindow::Withdraw(
    const client::ConsumerPartition& partition) {
  chosen_.erase(partition);
  std::optional<int64_t> first;
  for (size_t index = 0; index < frames_.size(); ++index) {
    Frame& frame = frames_[index];
    if (last_done_ + index < last_lost_ || frame.withdrawn ||
        !frame.end.has_value() || frame.end->partition != partition) {
      continue;
    }
    frame.withdrawn = true;
    first = first.value_or(frame.begin);
  }
  return first;
}

void FrameWindow::OnSeek(const client::CommitOffset& position) {
  if (!manual_) AddToCommit(position);
}

void FrameWindow::OnLost(const absl::Status& why) {
  last_lost_ = last_done_ + frames_.size();
  loss_ = why;
  if (!next_.offsets.empty()) next_.error.Update(why);
  next_.offsets.clear();
  chosen_.clear();
  next_.releases = false;
}

std::optional<FrameWindow::Commit> FrameWindow::TryBeginCommit() {
  if (IsCommitting() || next_.empty) return std::nullopt;
  running_ = std::exchange(next_, Round());
  Commit commit{.releases = running_->releases};
  for (auto& [partition, offset] : running_->offsets) {
    commit.offsets.push_back(std::move(offset));
  }
  return commit;
}

std::vector<v1::ConsumeCommitted> FrameWindow::OnCommitted(
    const absl::Status& status) {
  Round round = *std::exchange(running_, std::nullopt);
  round.error.Update(status);
  last_error_ = round.error;
  std::vector<v1::ConsumeCommitted> confirmations;
  for (const Confirmation& asked : round.confirmations) {
    v1::ConsumeCommitted& confirmation = confirmations.emplace_back();
    confirmation.set_sequence(asked.sequence);
    confirmation.set_commit_number(asked.commit_number);
    absl::Status error = std::exchange(unreported_error_, absl::OkStatus());
    error.Update(round.error);
    error.Update(asked.refusal);
    if (!error.ok()) *confirmation.mutable_error() = ToProto(error);
  }
  if (!round.ends_with_confirmation) unreported_error_.Update(round.error);
  return confirmations;
}

}  // namespace barnabas::broker
