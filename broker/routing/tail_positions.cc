#include "broker/routing/tail_positions.h"

#include <algorithm>

#include "broker/routing/relayed_tail.h"
#include "proto/types/error_proto.h"

namespace barnabas::broker {

void TailPositions::Start() { Ask(/*ends=*/false, {}); }

void TailPositions::Stop() {
  stopped_ = true;
  deps_.loop->Cancel(timer_);
  if (cancel_ != nullptr) cancel_();
}

void TailPositions::Ask(bool ends, Found found) {
  v1::PollRequest request;
  request.mutable_topic()->set_id(deps_.topic_id.ToString());
  request.set_positions_only(true);
  request.set_isolation(deps_.isolation);
  for (const auto& [partition, begin] : pending_) {
    v1::PollPartition* asked = request.add_partitions();
    asked->set_partition(partition);
    *asked->mutable_begin() = ends ? deps_.until : begin;
  }
  cancel_ =
      deps_.poll(std::move(request),
                 [self = shared_from_this(), ends, found = std::move(found)](
                     const absl::StatusOr<v1::PollResponse>& response) {
                   self->deps_.loop->PostAlways([self, ends, found, response] {
                     if (!self->stopped_) self->OnAnswer(ends, found, response);
                   });
                 });
}

void TailPositions::OnAnswer(bool ends, Found found,
                             const absl::StatusOr<v1::PollResponse>& response) {
  if (!response.ok()) {
    for (const auto& entry : pending_) found[entry.first] = response.status();
    return Report(std::move(found));
  }
  // An offset may be above the end of the log, so it is not looked up.
  std::optional<int64_t> until;
  if (deps_.until.has_offset()) until = deps_.until.offset();
  for (const v1::FetchedPartition& part : response->partitions()) {
    absl::StatusOr<Range>& range = found[part.partition()];
    if (ends && !range.ok()) continue;
    if (part.has_error()) {
      range = FromProto(part.error());
    } else if (ends) {
      range->until = part.next_offset();
    } else {
      range = Range{part.next_offset(), until};
    }
  }
  if (ends || until.has_value() ||
      deps_.until.at_case() == v1::Position::AT_NOT_SET) {
    return Report(std::move(found));
  }
  Ask(/*ends=*/true, std::move(found));
}

void TailPositions::Report(Found found) {
  const absl::Duration now = deps_.loop->clock().Monotonic();
  const auto is_passing = [](const Found::value_type& entry) {
    return IsLeaderChange(entry.second.status());
  };
  if (deps_.retries && !retry_until_.has_value() &&
      !std::all_of(found.begin(), found.end(), is_passing)) {
    retry_until_ = now + RelayedTail::kPatience;
  }
  if (now < retry_until_) std::erase_if(found, is_passing);
  for (const auto& entry : found) pending_.erase(entry.first);
  if (!pending_.empty()) {
    timer_ = deps_.loop->After(RelayedTail::kRetryGap,
                               [self = shared_from_this()] { self->Start(); });
  }
  deps_.on_found(found);
}

}  // namespace barnabas::broker
