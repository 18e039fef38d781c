#include "broker/relay/frame_window.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"

namespace barnabas::broker {

uint64_t FrameWindow::Add(Frame frame) {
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
    if (frame.releases && last_done_ >= last_lost_) next_.releases = true;
    frames_.pop_front();
  }
  if (partial && done.next_offset() > frames_.front().begin) {
    Frame& frame = frames_.front();
    frame.begin = done.next_offset();
    AddOffset({.partition = frame.end->partition, .offset = frame.begin});
  }
  next_.empty = false;
  next_.ends_with_confirmation = done.confirm();
  if (done.confirm()) next_.confirmations.push_back(sequence);
  return absl::OkStatus();
}

void FrameWindow::AddOffset(const client::CommitOffset& offset) {
  if (last_done_ < last_lost_) return next_.error.Update(loss_);
  next_.offsets[offset.partition] = offset;
}

void FrameWindow::OnLost(const absl::Status& why) {
  last_lost_ = last_done_ + frames_.size();
  loss_ = why;
  if (!next_.offsets.empty()) next_.error.Update(why);
  next_.offsets.clear();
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
  for (const uint64_t sequence : round.confirmations) {
    v1::ConsumeCommitted& confirmation = confirmations.emplace_back();
    confirmation.set_sequence(sequence);
    absl::Status error = std::exchange(unreported_error_, absl::OkStatus());
    error.Update(round.error);
    if (!error.ok()) *confirmation.mutable_error() = ToProto(error);
  }
  if (!round.ends_with_confirmation) unreported_error_.Update(round.error);
  return confirmations;
}

}  // namespace barnabas::broker
