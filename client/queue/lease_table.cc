#include "client/queue/lease_table.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/client_options.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/text.h"

namespace barnabas::client {
namespace {

using LeaseState = LeaseTable::Lease::State;

absl::Duration LengthOf(const v1::PackedDeliveries& common) {
  return std::max(kQueueLeaseMin, absl::Milliseconds(common.lease_ms()));
}

absl::Duration LengthOf(const LeaseTable::Lease& lease) {
  return LengthOf(lease.job.common());
}

// A broker cannot parse a request with a text that is not UTF-8.
std::string ReasonText(std::string_view reason) {
  // The additional bytes complete a character that crosses the limit.
  std::string text = ToUtf8(reason.substr(0, kQueueTextBytesMax + 3));
  text.resize(std::min(text.size(), kQueueTextBytesMax));
  while (!IsUtf8(text)) text.pop_back();
  return text;
}

void BeginSettlement(const LeaseTable::Lease& lease, LeaseTable::Call* call) {
  call->shortest_lease = std::min(call->shortest_lease, LengthOf(lease));
  v1::Settlement* const settlement = call->request.add_settlements();
  settlement->set_token(lease.job.common().token());
  if (lease.state != LeaseState::kFinished) {
    settlement->set_action(v1::SETTLE_ACTION_EXTEND);
    return settlement->set_lease_ms(
        static_cast<int32_t>(absl::ToInt64Milliseconds(LengthOf(lease))));
  }
  const auto& [action, delay, reason] = lease.settlement;
  settlement->set_action(action);
  if (!reason.empty()) settlement->set_reason(ReasonText(reason));
  if (!delay.has_value()) return;
  settlement->set_delay_ms(static_cast<int32_t>(absl::ToInt64Milliseconds(
      std::clamp(*delay, absl::ZeroDuration(), kQueueTimeMax))));
}

// Makes the request for the leases of the call. Neighbours share a settlement
// if they are from one response and have equal results.
void FillRequest(LeaseTable::Call* call) {
  const LeaseTable::Lease* previous = nullptr;
  for (const LeaseTable::LeasePointer& lease : call->leases) {
    if (previous == nullptr ||
        &previous->job.common() != &lease->job.common() ||
        previous->settlement != lease->settlement)
      BeginSettlement(*lease, call);
    call->request.mutable_settlements()->rbegin()->add_offsets(
        lease->job.record().offset());
    lease->in_call = true;
    previous = lease.get();
  }
}

bool IsFull(const LeaseTable::Call& call) {
  return std::ssize(call.leases) == kQueueRecordsPerCallMax;
}

// What an answer says about one record.
struct RecordResult {
  absl::Status status;
  bool already_finished = false;
};

// Returns one result for each lease of the call.
std::vector<RecordResult> ResultsOf(
    const LeaseTable::Call& call,
    const absl::StatusOr<v1::SettleResponse>& answer) {
  std::vector<RecordResult> results(call.leases.size(), {answer.status()});
  if (!answer.ok()) return results;
  bool matches = answer->results_size() == call.request.settlements_size();
  auto next = results.begin();
  for (int i = 0; matches && i < answer->results_size(); ++i) {
    const v1::SettlementResult& result = answer->results(i);
    const absl::Status common = FromProto(result.error());
    auto own = result.unsettled().begin();
    for (const int64_t offset : call.request.settlements(i).offsets()) {
      if (own != result.unsettled().end() && own->offset() == offset) {
        *next = {FromProto(own->error()), own->already_finished()};
        ++own;
      }
      next++->status.Update(common);
    }
    matches = own == result.unsettled().end();
  }
  if (!matches) {
    results.assign(
        results.size(),
        {MakeError(ErrorCode::kProtocolError,
                   "the broker's results do not match the settlements",
                   "report this")});
  }
  return results;
}

}  // namespace

bool IsTemporaryQueueError(const absl::Status& status) {
  return !status.ok() && IsRetriable(CodeOf(status)) &&
         !IsAccessRefusal(status);
}

bool LeaseTable::IsIsolated(const LeasePointer& lease) const {
  return lease != nullptr && options_.isolate_last_delivery &&
         lease->job.last_delivery() && lease->job.delivery_count() > 1;
}

bool LeaseTable::Isolates() const {
  return IsIsolated(alone_) ||
         (!waiting_.empty() && IsIsolated(waiting_.back()));
}

int32_t LeaseTable::RecordsWanted() const {
  // A crash would also use up the deliveries of the records that only wait.
  if (Isolates()) return 0;
  const size_t capacity = options_.handlers + options_.prefetch;
  // Waiting for half of the prefetched records avoids many small calls.
  if (occupied_ >= capacity || waiting_.size() > options_.prefetch / 2 ||
      unanswered_ > std::max(kUnansweredMin, 4 * capacity)) {
    return 0;
  }
  return static_cast<int32_t>(
      std::min<size_t>(capacity - occupied_, kQueueRecordsPerCallMax));
}

void LeaseTable::ScheduleExtension(Lease* lease, absl::Duration due) {
  lease->due = due;
  extensions_due_ = std::min(extensions_due_, due);
}

void LeaseTable::OnReceived(v1::PackedDeliveries common,
                            v1::RecordBatch records, absl::Duration now) {
  // A slow job must not keep the other records in memory.
  std::string().swap(*common.mutable_records());
  const auto shared =
      std::make_shared<const v1::PackedDeliveries>(std::move(common));
  const absl::Duration expires = now + LengthOf(*shared);
  // Two thirds remain for attempts through several brokers.
  const absl::Duration due = now + LengthOf(*shared) / 3;
  for (int i = 0; i < records.records_size(); ++i) {
    auto lease =
        std::make_shared<Lease>(shared, std::move(*records.mutable_records(i)),
                                shared->delivery_counts(i));
    lease->expires = expires;
    ScheduleExtension(lease.get(), due);
    extended_.insert(lease);
    waiting_.push_back(std::move(lease));
  }
  occupied_ += records.records_size();
  counts_.received += records.records_size();
}

bool LeaseTable::CanBegin() const {
  if (waiting_.empty() || IsIsolated(alone_)) return false;
  return !IsIsolated(waiting_.front()) ||
         (occupied_ == waiting_.size() && unanswered_ == 0);
}

LeaseTable::LeasePointer LeaseTable::TryBegin() {
  if (!CanBegin()) return nullptr;
  LeasePointer lease = std::move(waiting_.front());
  waiting_.pop_front();
  lease->state = LeaseState::kRunning;
  if (IsIsolated(lease)) alone_ = lease;
  return lease;
}

void LeaseTable::Finish(const LeasePointer& lease, Settlement settlement,
                        absl::Duration now) {
  --occupied_;
  if (lease->state == LeaseState::kLost) {
    if (lease == alone_) alone_ = nullptr;
    return;
  }
  extended_.erase(lease);
  lease->state = LeaseState::kFinished;
  lease->settlement = std::move(settlement);
  lease->finished = lease->due = now;
  lease->failures = 0;
  ++unanswered_;
  // The answer to the extension schedules the settlement.
  if (lease->in_call) return;
  unsent_.push_back(lease);
  settlements_due_ =
      std::min(settlements_due_, waiting_.empty() ? now : now + kGatherTime);
}

void LeaseTable::ReturnWaiting(absl::Duration now) {
  for (const LeasePointer& lease : std::exchange(waiting_, {}))
    Finish(lease, Settlement::Return(), now);
}

LeaseTable::Call LeaseTable::TakeExtensions(absl::Duration now) {
  Call call;
  call.began = now;
  if (now < extensions_due_) return call;
  extensions_due_ = absl::InfiniteDuration();
  for (const LeasePointer& lease : extended_) {
    if (lease->in_call) continue;
    // Leases that are due soon join the call.
    const absl::Duration early =
        lease->failures == 0 ? LengthOf(*lease) / 6 : absl::ZeroDuration();
    if (lease->due > now + early || IsFull(call)) {
      ScheduleExtension(lease.get(), lease->due);
      continue;
    }
    call.leases.push_back(lease);
  }
  // Brokers handle consecutive offsets together.
  std::sort(call.leases.begin(), call.leases.end(),
            [](const LeasePointer& a, const LeasePointer& b) {
              return a->job.record().offset() < b->job.record().offset();
            });
  FillRequest(&call);
  return call;
}

LeaseTable::Call LeaseTable::TakeSettlements(absl::Duration now) {
  Call call;
  call.began = now;
  if (now < settlements_due_) return call;
  settlements_due_ = absl::InfiniteDuration();
  for (LeasePointer& lease : std::exchange(unsent_, {})) {
    if (lease->due > now || IsFull(call)) {
      settlements_due_ = std::min(settlements_due_, lease->due);
      unsent_.push_back(std::move(lease));
      continue;
    }
    call.leases.push_back(std::move(lease));
  }
  FillRequest(&call);
  return call;
}

std::vector<LeaseTable::Loss> LeaseTable::OnAnswer(
    const Call& call, const absl::StatusOr<v1::SettleResponse>& answer,
    absl::Duration now) {
  std::vector<RecordResult> results = ResultsOf(call, answer);
  const bool extension =
      call.request.settlements(0).action() == v1::SETTLE_ACTION_EXTEND;
  std::vector<Loss> losses;
  for (size_t i = 0; i < results.size(); ++i) {
    const LeasePointer& lease = call.leases[i];
    auto& [status, already_finished] = results[i];
    lease->in_call = false;
    // Otherwise an earlier attempt has finished the record, perhaps one that
    // the broker has repeated itself.
    if (already_finished &&
        (extension || (lease->failures == 0 && call.began > lease->expires))) {
      status = MakeError(ErrorCode::kLeaseLost,
                         "the record was finished without this worker");
    }
    status = extension ? OnExtended(lease, std::move(status), call.began, now)
                       : OnSettled(lease, std::move(status), now);
    if (status.ok()) continue;
    ++counts_.lost;
    losses.push_back({lease, std::move(status)});
  }
  if (!losses.empty()) {
    std::erase_if(waiting_, [](const LeasePointer& lease) {
      return lease->state == LeaseState::kLost;
    });
  }
  return losses;
}

absl::Duration LeaseTable::NextAttempt(Lease* lease, absl::Duration now) const {
  return now + BackoffDelay(options_.backoff, lease->failures++, options_.seed);
}

absl::Status LeaseTable::OnExtended(const LeasePointer& lease,
                                    absl::Status status, absl::Duration began,
                                    absl::Duration now) {
  if (status.ok()) {
    ++counts_.extended;
    lease->expires = began + LengthOf(*lease);
    lease->failures = 0;
  }
  if (lease->state == LeaseState::kFinished) {
    // The answer to the settlement decides.
    unsent_.push_back(lease);
    settlements_due_ = std::min(settlements_due_, now);
  } else if (status.ok()) {
    ScheduleExtension(lease.get(), began + LengthOf(*lease) / 3);
  } else if (IsTemporaryQueueError(status)) {
    // An expired lease can be extended until another worker gets the record.
    ScheduleExtension(lease.get(), NextAttempt(lease.get(), now));
  } else {
    if (lease->state == LeaseState::kWaiting) --occupied_;
    lease->state = LeaseState::kLost;
    lease->job.MarkLeaseLost();
    extended_.erase(lease);
    return status;
  }
  return absl::OkStatus();
}

absl::Status LeaseTable::OnSettled(const LeasePointer& lease,
                                   absl::Status status, absl::Duration now) {
  const v1::SettleAction action = lease->settlement.action;
  if (IsTemporaryQueueError(status)) {
    lease->due = NextAttempt(lease.get(), now);
    const absl::Duration end =
        std::max(lease->expires, lease->finished + options_.retry_time);
    if (lease->due < std::min(end, give_up_at_)) {
      unsent_.push_back(lease);
      settlements_due_ = std::min(settlements_due_, lease->due);
      return absl::OkStatus();
    }
    status = WithContext(status, "the settlement may not be stored");
  }
  --unanswered_;
  if (lease == alone_) alone_ = nullptr;
  const bool frees =
      action == v1::SETTLE_ACTION_RELEASE || action == v1::SETTLE_ACTION_RETURN;
  // If the lease still lasts, only an earlier attempt can have freed the record
  // for its next delivery.
  const bool repeated = frees && lease->failures > 0 && now < lease->expires &&
                        CodeOf(status) == ErrorCode::kLeaseLost;
  if (!status.ok() && !repeated) return status;
  if (action == v1::SETTLE_ACTION_ACCEPT) ++counts_.accepted;
  if (action == v1::SETTLE_ACTION_RELEASE) ++counts_.released;
  if (action == v1::SETTLE_ACTION_REJECT) ++counts_.rejected;
  if (action == v1::SETTLE_ACTION_RETURN) ++counts_.returned;
  return absl::OkStatus();
}

}  // namespace barnabas::client
