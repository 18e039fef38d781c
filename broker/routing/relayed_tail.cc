#include "broker/routing/relayed_tail.h"

#include <algorithm>

#include "broker/requests/listener_addresses.h"
#include "broker/requests/partition_reader.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"
#include "proto/types/units.h"

namespace barnabas::broker {
namespace {

constexpr int64_t kTailWaitMs = 10 * kSecondMs;

int64_t RecordBytesIn(const v1::FetchedPartition& part) {
  return static_cast<int64_t>(part.structured().ByteSizeLong() +
                              part.encoded().size());
}

}  // namespace

void RelayedTail::Add(int32_t partition, int64_t next,
                      std::optional<int64_t> until) {
  cursors_[partition] = {.next = next, .until = until};
  idle_ = true;
  CheckEnd(partition);
}

std::optional<v1::TailResponse> RelayedTail::Next() {
  std::optional<v1::TailResponse> message;
  if (!messages_.empty()) {
    message = std::move(messages_.front());
    messages_.pop_front();
    waiting_bytes_ -= RecordBytesIn(message->records());
  }
  if (messages_.empty() && std::exchange(idle_, false)) StartPolls();
  return message;
}

absl::Status RelayedTail::CheckMayGrow() const {
  for (const auto& [partition, cursor] : cursors_) {
    std::shared_ptr<Partition> here =
        deps_.context->table->Find({deps_.topic_id, PartitionIndex(partition)});
    if (here == nullptr) continue;
    const PartitionReader reader(std::move(here), Offset(cursor.next),
                                 std::nullopt, ReadFrom::kLeader,
                                 IsolationOf(deps_.isolation));
    RETURN_IF_ERROR(reader.CheckMayGrow());
  }
  return absl::OkStatus();
}

void RelayedTail::Stop() {
  deps_.loop->Cancel(timer_);
  for (const auto& [leader, poll] : std::exchange(polls_, {})) {
    if (poll.cancel != nullptr) poll.cancel();
  }
}

void RelayedTail::StartPolls() {
  const image::ClusterImage image = deps_.context->table->image();
  const absl::Duration now = Now();
  std::map<BrokerId, std::vector<int32_t>> due;
  bool resting = false;
  for (const auto& [partition, cursor] : cursors_) {
    if (cursor.poll != 0) continue;
    resting |= now < cursor.retry_at;
    if (now < cursor.retry_at) continue;
    const image::PartitionState* state =
        image.FindPartition({deps_.topic_id, PartitionIndex(partition)});
    due[state == nullptr ? kNoBroker : state->leader].push_back(partition);
  }
  for (auto& [leader, partitions] : due)
    StartPoll(leader, std::move(partitions));
  if (!resting || timer_ != 0) return;
  timer_ = deps_.loop->After(kRetryGap, [self = shared_from_this()] {
    self->timer_ = 0;
    self->idle_ = true;
    self->deps_.on_news();
  });
}

void RelayedTail::StartPoll(BrokerId leader, std::vector<int32_t> partitions) {
  // A poll that waits at the same leader begins again with all partitions.
  RunningPoll& poll = polls_[leader];
  if (poll.cancel != nullptr) poll.cancel();
  poll.number = ++last_poll_;
  poll.partitions.insert(poll.partitions.end(), partitions.begin(),
                         partitions.end());
  v1::PollRequest request;
  request.mutable_topic()->set_id(deps_.topic_id.ToString());
  request.set_lane(deps_.lane);
  request.set_isolation(deps_.isolation);
  request.set_wait_ms(kTailWaitMs);
  for (const int32_t partition : poll.partitions) {
    Cursor& cursor = cursors_.at(partition);
    cursor.poll = poll.number;
    v1::PollPartition* asked = request.add_partitions();
    asked->set_partition(partition);
    asked->mutable_begin()->set_offset(cursor.next);
  }
  poll.cancel = RoutePoll(
      deps_.context, deps_.caller, request, absl::InfiniteDuration(),
      deps_.local,
      [weak = weak_from_this(), loop = deps_.loop, leader,
       number = poll.number](absl::StatusOr<v1::PollResponse> response) {
        loop->PostAlways(
            [weak, leader, number, response = std::move(response)]() mutable {
              if (const auto self = weak.lock())
                self->OnPolled(leader, number, std::move(response));
            });
      });
}

void RelayedTail::OnPolled(BrokerId leader, uint64_t number,
                           absl::StatusOr<v1::PollResponse> response) {
  const auto found = polls_.find(leader);
  if (found == polls_.end() || found->second.number != number) return;
  const RunningPoll poll = std::move(polls_.extract(found).mapped());
  for (size_t i = 0; i < poll.partitions.size(); ++i) {
    const int32_t partition = poll.partitions[i];
    cursors_.at(partition).poll = 0;
    if (!response.ok()) {
      OnError(partition, response.status());
      continue;
    }
    v1::FetchedPartition* part =
        response->mutable_partitions(static_cast<int>(i));
    if (part->has_error()) {
      OnError(partition, FromProto(part->error()));
    } else {
      OnRecords(std::move(*part));
    }
  }
  idle_ = true;
  deps_.on_news();
}

void RelayedTail::OnRecords(v1::FetchedPartition part) {
  const int32_t partition = part.partition();
  Cursor& cursor = cursors_.at(partition);
  cursor.retry_until = absl::InfiniteDuration();
  if (part.next_offset() <= cursor.next) return;
  // Encoded batches stay complete, as they do on the leader.
  if (!part.has_encoded() &&
      part.next_offset() > cursor.until.value_or(INT64_MAX)) {
    part.set_next_offset(*cursor.until);
    auto* records = part.mutable_structured()->mutable_records();
    while (!records->empty() && records->rbegin()->offset() >= *cursor.until)
      records->RemoveLast();
  }
  cursor.next = part.next_offset();
  waiting_bytes_ += RecordBytesIn(part);
  *messages_.emplace_back().mutable_records() = std::move(part);
  CheckEnd(partition);
}

void RelayedTail::OnError(int32_t partition, const absl::Status& error) {
  Cursor& cursor = cursors_.at(partition);
  if (CodeOf(error) == ErrorCode::kQuotaExceeded) {
    cursor.retry_at = Now() + kQuotaPatience;
    return;
  }
  cursor.retry_until = std::min(cursor.retry_until, Now() + kPatience);
  const bool passes = IsLeaderChange(error) ||
                      CodeOf(error) == ErrorCode::kOverloaded ||
                      CodeOf(error) == ErrorCode::kRequestTimedOut;
  if (passes && Now() < cursor.retry_until) {
    cursor.retry_at = Now() + kRetryGap;
    return;
  }
  AddError(partition, cursor.next, error);
}

void RelayedTail::AddError(int32_t partition, int64_t next,
                           const absl::Status& error) {
  v1::FetchedPartition* part = messages_.emplace_back().mutable_records();
  part->set_topic(deps_.topic);
  part->set_partition(partition);
  part->set_next_offset(next);
  *part->mutable_error() = ToProto(ForCaller(*deps_.context, error));
  cursors_.erase(partition);
}

void RelayedTail::CheckEnd(int32_t partition) {
  const Cursor& cursor = cursors_.at(partition);
  if (!cursor.until.has_value() || cursor.next < *cursor.until) return;
  v1::PartitionEnd* end = messages_.emplace_back().mutable_end();
  end->set_partition(partition);
  end->set_next_offset(cursor.next);
  cursors_.erase(partition);
}

}  // namespace barnabas::broker
