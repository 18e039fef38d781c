#include "broker/routing/routed_call.h"

#include <algorithm>
#include <map>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"

namespace barnabas::broker {
namespace {

// The first wait is short, because a connection may be about to be established.
constexpr absl::Duration kRetryGapFirst = absl::Milliseconds(2);
constexpr absl::Duration kRetryGapMax = absl::Milliseconds(50);
// The interval at which the leaders of attempts are checked, because a broker
// that hangs keeps its connections open.
constexpr absl::Duration kLeaderCheckGap = absl::Milliseconds(100);
// A former leader that still runs answers within this time. Its answer is
// needed for items that cannot be repeated.
constexpr absl::Duration kLateAnswer = absl::Seconds(1);
// An attempt outlasts the call, so that only this class ends it.
constexpr absl::Duration kAttemptMargin = absl::Seconds(1);

absl::Status NoAnswerFrom(const BrokerRoute& leader, absl::string_view cause) {
  return MakeError(
      ErrorCode::kLeaderNotAvailable,
      absl::StrCat("the leader, broker ", leader.broker.value(), " at ",
                   leader.endpoint,
                   ", did not answer the called broker: ", cause),
      "`barnabas cluster health`; brokers must reach each other's advertised "
      "peer addresses, and below level 10 their client addresses");
}

absl::Status MayBeStored(const absl::Status& cause) {
  if (CodeOf(cause) == ErrorCode::kRequestTimedOut) return cause;
  return MakeError(
      ErrorCode::kRequestTimedOut,
      absl::StrCat(cause.message(), "; the batch may still be stored"),
      "send the batch again with the same producer id and sequence, so that it "
      "is stored once");
}

}  // namespace

bool IsLeaderChange(const absl::Status& error) {
  const ErrorCode code = CodeOf(error);
  return code == ErrorCode::kNotLeader ||
         code == ErrorCode::kLeaderNotAvailable ||
         code == ErrorCode::kBrokerNotAvailable ||
         code == ErrorCode::kShuttingDown;
}

RoutedCall::Item ReadItem(const image::TopicState& topic, int32_t partition) {
  if (partition < 0 || partition >= std::ssize(topic.partitions)) return {};
  return {TopicPartition{topic.id, PartitionIndex(partition)}};
}

RoutedCall::RoutedCall(const RoutingContext* context, access::Caller caller,
                       const std::vector<Item>& items, absl::Duration deadline)
    : context_(context),
      caller_(std::move(caller)),
      loop_(context->reading->At(reinterpret_cast<uintptr_t>(this) >> 8)),
      deadline_(deadline),
      retry_gap_(kRetryGapFirst) {
  items_.reserve(items.size());
  for (const Item& item : items) items_.push_back({.item = item});
}

void RoutedCall::Dispatch() {
  std::vector<AttemptPtr> planned;
  std::vector<CancelCall> cancels;
  {
    absl::MutexLock lock(&mutex_);
    if (finished_) return;
    const image::ClusterImage image = context_->table->image();
    for (const AttemptPtr& attempt : AbandonAttempts(image))
      cancels.push_back(std::move(attempt->cancel));
    planned = PlanAttempts(image);
  }
  for (const CancelCall& cancel : cancels) {
    if (cancel != nullptr) cancel();
  }
  // The other brokers work while this one does.
  std::stable_partition(
      planned.begin(), planned.end(),
      [this](const AttemptPtr& attempt) { return IsRemote(*attempt); });
  for (const AttemptPtr& attempt : planned) Send(attempt);
  Continue();
}

std::vector<RoutedCall::AttemptPtr> RoutedCall::AbandonAttempts(
    const image::ClusterImage& image) {
  std::vector<AttemptPtr> abandoned;
  std::erase_if(attempts_, [&](const AttemptPtr& attempt) {
    mutex_.AssertHeld();
    if (!IsRemote(*attempt)) return false;
    bool moved = false;
    bool repeatable = true;
    for (const size_t index : attempt->items) {
      const Item& item = items_[index].item;
      const image::PartitionState* state = image.FindPartition(*item.partition);
      moved |= state == nullptr || state->leader != attempt->leader.broker;
      repeatable &= item.kind != Kind::kWrite;
    }
    if (!moved) return false;
    attempt->abandon_at =
        std::min(attempt->abandon_at, repeatable ? Now() : Now() + kLateAnswer);
    if (Now() < attempt->abandon_at) return false;
    OnFailure(*attempt,
              MakeError(ErrorCode::kBrokerNotAvailable, "it no longer leads"),
              /*sent=*/true);
    abandoned.push_back(attempt);
    return true;
  });
  return abandoned;
}

std::vector<RoutedCall::AttemptPtr> RoutedCall::PlanAttempts(
    const image::ClusterImage& image) {
  std::map<BrokerId, AttemptPtr> by_leader;
  for (size_t index = 0; index < items_.size(); ++index) {
    Progress& progress = items_[index];
    if (progress.state != State::kWaiting) continue;
    if (!progress.status.ok() &&
        Now() >= std::min(deadline_, progress.retry_until)) {
      progress.state = State::kSettled;
      continue;
    }
    const std::optional<TopicPartition>& key = progress.item.partition;
    const image::PartitionState* state =
        key.has_value() ? image.FindPartition(*key) : nullptr;
    // This broker has the error for a topic that was deleted meanwhile.
    const BrokerId leader = state == nullptr ? context_->self : state->leader;
    if (state == nullptr) progress.item.partition.reset();
    if (leader == kNoBroker) {
      const Leadership leadership =
          context_->table->LeadershipOf(image, *state);
      OnResult(progress,
               NotLedHere(leadership, key->partition,
                          image.FindTopic(key->topic)->name),
               /*may_repeat=*/leadership.awaited.empty());
      continue;
    }
    AttemptPtr& attempt = by_leader[leader];
    if (attempt == nullptr) {
      attempt = std::make_shared<Attempt>();
      if (leader != context_->self)
        attempt->leader =
            RouteTo(image, context_->table->LeadershipOf(image, *state).leader,
                    caller_);
      attempt->leader.broker = leader;
    }
    attempt->items.push_back(index);
    progress.state = State::kSent;
  }
  std::vector<AttemptPtr> planned;
  for (auto& [leader, attempt] : by_leader) {
    attempt->request = MakeRequest(attempt->items, deadline_ - Now());
    attempt->response = NewResponse();
    attempts_.push_back(attempt);
    planned.push_back(std::move(attempt));
  }
  return planned;
}

void RoutedCall::Send(const AttemptPtr& attempt) {
  auto done = [self = shared_from_this(), attempt](const absl::Status& status) {
    self->OnAnswer(attempt, status, /*sent=*/true);
  };
  std::unique_ptr<Message> request = std::move(attempt->request);
  absl::StatusOr<CancelCall> cancel;
  if (IsRemote(*attempt)) {
    mutex_.Lock();
    const absl::Duration timeout = deadline_ - Now() + kAttemptMargin;
    mutex_.Unlock();
    cancel = context_->leaders->Call(attempt->leader, *request, timeout,
                                     attempt->response.get(), std::move(done));
  } else {
    cancel =
        CallHere(std::move(request), attempt->response.get(), std::move(done));
  }
  if (!cancel.ok()) return OnAnswer(attempt, cancel.status(), /*sent=*/false);
  {
    absl::MutexLock lock(&mutex_);
    if (!finished_) {
      attempt->cancel = *std::move(cancel);
      return;
    }
  }
  if (*cancel != nullptr) (*cancel)();
}

void RoutedCall::OnAnswer(const AttemptPtr& attempt, const absl::Status& status,
                          bool sent) {
  {
    absl::MutexLock lock(&mutex_);
    if (attempts_.remove(attempt) == 0) return;
    const Indexes& items = attempt->items;
    if (!status.ok()) {
      OnFailure(*attempt, status, sent);
    } else if (const Outcome outcome =
                   Take(items, attempt->response.get(), IsRemote(*attempt));
               outcome.results.size() != items.size()) {
      OnFailure(*attempt,
                MakeError(ErrorCode::kProtocolError,
                          "the leader's response does not match the request",
                          "report this as a bug"),
                sent);
    } else {
      deadline_ = std::min(deadline_, Now() + outcome.end_within);
      for (size_t i = 0; i < items.size(); ++i) {
        OnResult(items_[items[i]], outcome.results[i],
                 !std::binary_search(outcome.last_attempt.begin(),
                                     outcome.last_attempt.end(), items[i]));
      }
    }
  }
  Continue();
}

void RoutedCall::OnFailure(const Attempt& attempt, const absl::Status& status,
                           bool sent) {
  const bool lost = IsRemote(attempt) &&
                    (absl::IsUnavailable(status) || absl::IsCancelled(status) ||
                     absl::IsDeadlineExceeded(status));
  const absl::Status error =
      lost ? NoAnswerFrom(attempt.leader, status.message()) : status;
  for (const size_t index : attempt.items) {
    Progress& progress = items_[index];
    const bool in_doubt = sent && IsRemote(attempt) &&
                          !absl::IsPermissionDenied(status) &&
                          progress.item.kind != Kind::kRead;
    OnResult(progress, in_doubt ? MayBeStored(error) : error,
             /*may_repeat=*/true);
  }
}

void RoutedCall::OnResult(Progress& progress, const absl::Status& status,
                          bool may_repeat) {
  const ErrorCode code = CodeOf(status);
  const bool in_doubt =
      code == ErrorCode::kRequestTimedOut && progress.item.kind != Kind::kRead;
  progress.in_doubt |= in_doubt;
  progress.status = status;
  // A leader may not know a topic or partition that was created just now.
  const bool repeats = in_doubt ? progress.item.kind == Kind::kIdempotentWrite
                                : IsLeaderChange(status) ||
                                      code == ErrorCode::kUnknownTopic ||
                                      code == ErrorCode::kUnknownPartition;
  if (repeats && may_repeat && progress.item.partition.has_value()) {
    progress.state = State::kWaiting;
    progress.retry_until = std::min(progress.retry_until, Now() + kPatience);
  } else {
    progress.state = State::kSettled;
  }
}

void RoutedCall::Continue() {
  absl::Status why;
  {
    absl::MutexLock lock(&mutex_);
    if (finished_) return;
    const bool waits =
        std::any_of(items_.begin(), items_.end(), [](const Progress& progress) {
          return progress.state == State::kWaiting;
        });
    const bool relays = std::any_of(
        attempts_.begin(), attempts_.end(),
        [this](const AttemptPtr& attempt) { return IsRemote(*attempt); });
    const absl::Duration now = Now();
    if ((waits || relays) && context_->leaders->stopped()) {
      why = MakeError(ErrorCode::kShuttingDown, "the called broker is stopping",
                      "call another broker");
    } else if ((waits || !attempts_.empty()) && now < deadline_) {
      absl::Duration at = deadline_;
      if (relays) at = std::min(at, now + kLeaderCheckGap);
      if (waits) at = std::min(at, now + retry_gap_);
      if (at >= timer_at_) return;
      if (waits) retry_gap_ = std::min(2 * retry_gap_, kRetryGapMax);
      loop_->Cancel(timer_);
      timer_at_ = at;
      timer_ = loop_->After(at - now, [self = shared_from_this()] {
        self->mutex_.Lock();
        self->timer_at_ = absl::InfiniteDuration();
        self->mutex_.Unlock();
        self->Dispatch();
      });
      return;
    }
  }
  End(why);
}

void RoutedCall::End(const absl::Status& why) {
  std::vector<CancelCall> cancels;
  std::vector<absl::Status> results;
  {
    absl::MutexLock lock(&mutex_);
    if (std::exchange(finished_, true)) return;
    if (timer_ != 0) loop_->Cancel(timer_);
    for (const AttemptPtr& attempt : std::exchange(attempts_, {})) {
      cancels.push_back(std::move(attempt->cancel));
      for (const size_t index : attempt->items) {
        Progress& progress = items_[index];
        progress.in_doubt |= progress.item.kind != Kind::kRead;
        progress.status =
            IsRemote(*attempt)
                ? NoAnswerFrom(attempt->leader, "the time of the call is over")
                : MakeError(ErrorCode::kRequestTimedOut,
                            progress.in_doubt
                                ? "not acknowledged in time; the batch may "
                                  "still be stored"
                                : "the partition was not read in time",
                            progress.in_doubt
                                ? "send the batch again with the same producer "
                                  "id and sequence, so that it is stored once"
                                : "try again");
      }
    }
    results.reserve(items_.size());
    for (Progress& progress : items_) {
      if (progress.state != State::kSettled && !why.ok()) progress.status = why;
      // A gap in the sequence shows only that this leader lacks the batch.
      const ErrorCode code = CodeOf(progress.status);
      const bool unknown =
          progress.in_doubt && !progress.status.ok() &&
          (IsRetriable(code) || code == ErrorCode::kOutOfOrderSequence ||
           absl::IsPermissionDenied(progress.status));
      results.push_back(unknown ? MayBeStored(progress.status)
                                : std::move(progress.status));
    }
  }
  for (const CancelCall& cancel : cancels) {
    if (cancel != nullptr) cancel();
  }
  Finish(std::move(results));
}

}  // namespace barnabas::broker
