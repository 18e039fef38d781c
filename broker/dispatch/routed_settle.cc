// Queues.Settle: checks the tokens, and sends them to their leaders in ranges.
#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "broker/dispatch/routed_calls.h"
#include "broker/dispatch/routed_receive.h"
#include "broker/queue/lease_token.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/env/callbacks.h"

namespace barnabas::broker {
namespace {

using queue::LeaseToken;
using Tokens = std::vector<absl::StatusOr<LeaseToken>>;

// The settlements for one partition.
struct SettlePart {
  absl::Status allowed;
  QueueLeaderCall call;
  // Their positions in the request.
  std::vector<int> indexes;
  int64_t records = 0;
};

int RecordCountOf(const v1::Settlement& settlement) {
  return std::max(settlement.offsets_size(), 1);
}

absl::Status CheckSettlement(const v1::Settlement& settlement) {
  const v1::SettleAction action = settlement.action();
  const auto invalid = [](const std::string& what, const char* hint) {
    return MakeError(ErrorCode::kInvalidRequest, what, hint);
  };
  if (action == v1::SETTLE_ACTION_UNSPECIFIED ||
      !v1::SettleAction_IsValid(action))
    return invalid("the action is missing or unknown",
                   "set ACCEPT, RELEASE, REJECT, EXTEND or RETURN");
  if (settlement.has_delay_ms() && action != v1::SETTLE_ACTION_RELEASE)
    return invalid("only RELEASE takes delay_ms", "remove the field");
  if (settlement.lease_ms() != 0 && action != v1::SETTLE_ACTION_EXTEND)
    return invalid("only EXTEND takes lease_ms", "remove the field");
  if (!settlement.reason().empty() && action != v1::SETTLE_ACTION_RELEASE &&
      action != v1::SETTLE_ACTION_REJECT)
    return invalid("only RELEASE and REJECT take a reason", "remove the field");
  if (settlement.delay_ms() < 0 ||
      settlement.delay_ms() > queue::kDurationMsMax)
    return invalid(absl::StrCat("delay_ms is ", settlement.delay_ms()),
                   "choose a delay from 0 to 12 hours");
  for (const int64_t offset : settlement.offsets()) {
    if (offset < 0)
      return invalid(absl::StrCat("an offset is ", offset),
                     "name the offsets of delivered records");
  }
  return CheckLeaseMs(settlement.lease_ms());
}

absl::StatusOr<LeaseToken> TokenOf(const v1::Settlement& settlement) {
  RETURN_IF_ERROR(CheckSettlement(settlement));
  ASSIGN_OR_RETURN(const LeaseToken token,
                   LeaseToken::Parse(settlement.token()));
  if (token.offset.value() >= 0 || !settlement.offsets().empty()) return token;
  return MakeError(ErrorCode::kInvalidRequest,
                   "the token of packed deliveries has come without offsets",
                   "name the records, or leave the settlement out");
}

absl::Status CheckSettledPartition(const image::ClusterImage& image,
                                   const access::Caller& caller,
                                   const TopicPartition& partition) {
  const image::TopicState* const topic = image.FindTopic(partition.topic);
  // Unlike a deletion, a new topic or partition soon reaches this broker.
  if (image.FindPartition(partition) == nullptr) {
    return MakeError(ErrorCode::kUnknownTopic,
                     "this broker does not know the topic of the token",
                     "if the topic was deleted, nothing is left to settle");
  }
  return access::CheckUnnamed(image.rules(), caller, v1::OPERATION_READ,
                              access::Topic(topic->name));
}

void AddToRanges(const v1::Settlement& settlement, queue::LeaseId lease,
                 int64_t offset, internal::v1::SettleRecordsCall* call) {
  // The leader cuts it between two characters.
  const std::string reason =
      settlement.reason().substr(0, queue::kNoteBytesMax + 1);
  if (!call->ranges().empty()) {
    auto& last = *call->mutable_ranges()->rbegin();
    if (last.lease() == lease && offset - last.count() == last.offset() &&
        last.action() == settlement.action() &&
        last.has_delay_ms() == settlement.has_delay_ms() &&
        last.delay_ms() == settlement.delay_ms() &&
        last.lease_ms() == settlement.lease_ms() && last.reason() == reason)
      return last.set_count(last.count() + 1);
  }
  auto& range = *call->add_ranges();
  range.set_offset(offset);
  range.set_count(1);
  range.set_lease(lease);
  range.set_action(settlement.action());
  if (settlement.has_delay_ms()) range.set_delay_ms(settlement.delay_ms());
  range.set_lease_ms(settlement.lease_ms());
  range.set_reason(reason);
}

void AddToPart(const v1::Settlement& settlement, const LeaseToken& token,
               SettlePart* part) {
  internal::v1::SettleRecordsCall* const call = part->call.mutable_settle();
  if (settlement.offsets().empty())
    AddToRanges(settlement, token.lease, token.offset.value(), call);
  for (const int64_t offset : settlement.offsets())
    AddToRanges(settlement, token.lease, offset, call);
  part->records += RecordCountOf(settlement);
}

// `Result` is SettlementResult or UnsettledRecord.
template <typename Result>
void SetOutcome(queue::Outcome outcome, Result* result) {
  switch (outcome) {
    case queue::Outcome::kSettled:
      return;
    case queue::Outcome::kAlreadyFinished:
      return result->set_already_finished(true);
    case queue::Outcome::kTooManyDead:
      *result->mutable_error() = ItemError(
          MakeError(ErrorCode::kOverloaded,
                    "too many records wait for their dead letters",
                    "try again; `barnabas queue describe` shows the cause"));
      return;
    case queue::Outcome::kLeaseLost:
      break;
  }
  *result->mutable_error() = ItemError(MakeError(
      ErrorCode::kLeaseLost,
      "this delivery has ended: its lease has expired, it was settled in "
      "another way, the queue was reset, or the offset is not of this token",
      "leave the record to the queue; extend the lease during long work"));
}

// `outcomes` has a byte for each record of the settlements at `indexes`.
void SetOutcomes(const std::string& outcomes, const std::vector<int>& indexes,
                 SettleCall* call) {
  auto next = outcomes.begin();
  for (const int index : indexes) {
    const auto& offsets = call->request.settlements(index).offsets();
    v1::SettlementResult* const result = call->response.mutable_results(index);
    if (offsets.empty())
      SetOutcome(static_cast<queue::Outcome>(*next++), result);
    for (const int64_t offset : offsets) {
      const auto outcome = static_cast<queue::Outcome>(*next++);
      if (outcome == queue::Outcome::kSettled) continue;
      v1::UnsettledRecord* const record = result->add_unsettled();
      record->set_offset(offset);
      SetOutcome(outcome, record);
    }
  }
}

void SendSettlements(const std::shared_ptr<SettleCall>& call,
                     const Tokens& tokens, uint64_t queue_id) {
  const image::ClusterImage image =
      call->queue->context().broker().table->image();
  std::map<TopicPartition, SettlePart> parts;
  for (int i = 0; i < std::ssize(tokens); ++i) {
    v1::SettlementResult& result = *call->response.add_results();
    absl::Status valid = tokens[i].status();
    if (valid.ok() && tokens[i]->queue_id != queue_id) {
      valid = MakeError(ErrorCode::kInvalidRequest,
                        "the token belongs to another queue than " +
                            call->queue->name() +
                            ", or to a deleted one with this name",
                        "name the queue that has delivered the record");
    }
    if (valid.ok()) {
      const auto [entry, added] = parts.try_emplace(tokens[i]->partition);
      SettlePart& part = entry->second;
      if (added)
        part.allowed = CheckSettledPartition(image, call->caller, entry->first);
      valid = part.allowed;
      if (valid.ok()) {
        AddToPart(call->request.settlements(i), *tokens[i], &part);
        part.indexes.push_back(i);
      }
    }
    if (!valid.ok()) *result.mutable_error() = ItemError(valid);
  }

  const auto all =
      std::make_shared<env::Countdown>([call] { call->Succeed(); });
  for (auto& [partition, part] : parts) {
    if (part.indexes.empty()) continue;
    all->Expect();
    *part.call.add_places() = PlaceOf(partition);
    call->queue->CallLeader(
        std::move(part.call), call->deadline, /*once=*/false,
        [call, all, indexes = std::move(part.indexes),
         records = part.records](absl::StatusOr<LeaderAnswer> answer) {
          if (answer.ok() && std::ssize(answer->outcomes()) != records)
            answer = MalformedPeerMessage();
          // A worker would repeat the settlement until its lease ends.
          if (CodeOf(answer.status()) == ErrorCode::kUnknownTopic) {
            answer = MakeError(ErrorCode::kLeaseLost,
                               "the queue no longer has the topic of the token",
                               "nothing is left to settle");
          }
          if (answer.ok()) {
            SetOutcomes(answer->outcomes(), indexes, call.get());
          } else {
            for (const int index : indexes) {
              *call->response.mutable_results(index)->mutable_error() =
                  ItemError(answer.status());
            }
          }
          all->Arrive();
        });
  }
  all->Arrive();
}

// `is_fresh` says that the value of the queue is fetched for this call.
void SettleTokens(const std::shared_ptr<SettleCall>& call,
                  const std::shared_ptr<const Tokens>& tokens, bool is_fresh) {
  call->queue->WithValue(call->deadline, [=](const auto& value) {
    if (!value.ok()) return call->done(value.status());
    const uint64_t id = (*value)->id();
    const bool has_foreign = std::any_of(
        tokens->begin(), tokens->end(),
        [&](const auto& token) { return token.ok() && token->queue_id != id; });
    if (!has_foreign || is_fresh) return SendSettlements(call, *tokens, id);
    // The queue may have been created again a moment ago.
    call->queue->ForgetValue();
    SettleTokens(call, tokens, /*is_fresh=*/true);
  });
}

}  // namespace

void RouteQueueCall(const std::shared_ptr<SettleCall>& call) {
  int64_t count = 0;
  for (const v1::Settlement& settlement : call->request.settlements())
    count += RecordCountOf(settlement);
  if (count > queue::kRecordsPerCallMax) {
    return call->done(MakeError(
        ErrorCode::kLimitExceeded,
        absl::StrCat("the request settles ", count, " records; the limit is ",
                     queue::kRecordsPerCallMax),
        "split the request"));
  }
  const auto tokens = std::make_shared<Tokens>();
  tokens->reserve(call->request.settlements_size());
  for (const v1::Settlement& settlement : call->request.settlements())
    tokens->push_back(TokenOf(settlement));
  SettleTokens(call, tokens, /*is_fresh=*/false);
}

}  // namespace barnabas::broker
