#include "broker/peer/peer_router.h"

#include <vector>

#include "absl/strings/str_cat.h"
#include "broker/transaction/client_connections.h"
#include "proto/types/error.h"
#include "proto/types/offsets_topic.h"

namespace barnabas::broker {
namespace {

constexpr absl::Duration kRouterTick = absl::Milliseconds(20);
// Longer than a coordinator waits for markers. A call that is not repeated has
// only its own timeout.
constexpr absl::Duration kAttemptTimeout = absl::Seconds(7);
constexpr absl::Duration kSlowComparison = absl::Seconds(1);

bool IsComparison(const transaction::Call& call) {
  return transaction::IsProbe(call) || call.has_compare();
}

const image::PartitionState* StateOf(const CallTarget& target) {
  const int32_t index = target.partition.value();
  if (target.topic == nullptr || index < 0 ||
      index >= std::ssize(target.topic->partitions))
    return nullptr;
  return &target.topic->partitions[index];
}

}  // namespace

absl::Status CoordinatorNotAvailable(const absl::Status& cause) {
  constexpr int64_t kRetryAfterMs = 25;
  return WithRetryAfter(
      MakeError(
          ErrorCode::kCoordinatorNotAvailable,
          absl::StrCat("the coordinator is not available: ", cause.message()),
          HintOf(cause)),
      kRetryAfterMs);
}

CallTarget TargetOf(const image::ClusterImage& image,
                    const transaction::Call& call) {
  const bool names_target = call.has_mark() || call.has_subject();
  const internal::v1::Participant& participant =
      call.has_subject() ? call.subject().target() : call.mark().participant();
  if (names_target && participant.group().empty()) {
    const TopicPartition key =
        transaction::Participant::From(participant).partition;
    return {nullptr, image.FindTopic(key.topic), key.partition};
  }
  const InternalTopic& internal =
      names_target || call.has_stage() ? kGroupState : kTransactionState;
  const image::TopicState* const topic = image.FindTopic(internal.name);
  const std::string& name = names_target       ? participant.group()
                            : call.has_stage() ? call.stage().request().group()
                                               : call.transactional_id();
  if (call.has_list())
    return {&internal, topic, PartitionIndex(call.list().partition())};
  if (name.empty())
    return {&internal, topic,
            CoordinatorOfProducer(ProducerId(call.producer().producer_id()))};
  return {&internal, topic,
          OffsetsPartitionOf(
              name, topic == nullptr
                        ? internal.partitions
                        : static_cast<int32_t>(topic->partitions.size()))};
}

void PeerRouter::Call(transaction::Call call, absl::Duration timeout,
                      TransactionDone done) {
  if (call.admit().has_origin())
    call.mutable_admit()->mutable_origin()->set_broker_id(deps_.self.value());
  Routed routed{std::make_shared<transaction::Call>(std::move(call)),
                deps_.loop->clock().Monotonic() + timeout, std::move(done)};
  deps_.loop->PostAlways([this, routed = std::move(routed)]() mutable {
    const uint64_t id = ++last_number_;
    calls_[id] = std::move(routed);
    if (stopped_) return GiveUp(id);
    if (!std::exchange(ticking_, true))
      deps_.loop->After(kRouterTick, [this] { Tick(); });
    Attempt(id);
  });
}

void PeerRouter::CallSubject(SubjectCall call, absl::Duration timeout,
                             SubjectDone done) {
  transaction::Call envelope;
  *envelope.mutable_subject() = std::move(call);
  Call(std::move(envelope), timeout,
       [done = std::move(done)](absl::StatusOr<transaction::Answer> answer) {
         if (!answer.ok()) return done(answer.status());
         done(std::move(*answer->mutable_body()));
       });
}

void PeerRouter::Serve(const SubjectCall& call, TransactionDone done) {
  if (call.subject() == SubjectCall::SUBJECT_DETOUR)
    return paths_.Serve(call.body(), done);
  const auto server = servers_.find(call.subject());
  if (server == servers_.end()) {
    return done(MakeError(
        ErrorCode::kUnsupportedFeature,
        absl::StrCat("broker ", deps_.self.value(),
                     " does not know calls of subject ", call.subject()),
        "upgrade this broker"));
  }
  server->second(call.body(), [loop = deps_.loop, done = std::move(done)](
                                  absl::StatusOr<std::string> body) {
    loop->PostAlways([done, body = std::move(body)]() mutable {
      if (!body.ok()) return done(body.status());
      transaction::Answer answer;
      answer.set_body(*std::move(body));
      done(std::move(answer));
    });
  });
}

void PeerRouter::Attempt(uint64_t id) {
  Routed& routed = calls_.at(id);
  const uint64_t attempt = routed.attempt = ++last_number_;
  routed.attempted_at = deps_.loop->clock().Monotonic();
  const TransactionDone done =
      [this, id, attempt](absl::StatusOr<transaction::Answer> result) {
        OnResult(id, attempt, std::move(result));
      };
  const image::ClusterImage image = deps_.partitions->image();
  const CallTarget target = TargetOf(image, *routed.call);
  // The caller knew the topic, so it was deleted. It needs no marker.
  const BrokerId named(routed.call->subject().broker_id());
  if (named == BrokerId(0) && target.internal == nullptr &&
      target.topic == nullptr) {
    if (routed.call->has_mark()) return done(transaction::Answer());
    return done(MakeError(ErrorCode::kUnknownTopic, "the topic was deleted",
                          "`barnabas topic list`"));
  }
  const image::PartitionState* const state = StateOf(target);
  routed.broker = state == nullptr || state->leader == kNoBroker
                      ? deps_.self
                      : state->leader;
  if (named > BrokerId(0)) routed.broker = named;
  if (routed.broker == deps_.self) return deps_.serve(routed.call, done);
  transaction::Call call = *routed.call;
  call.set_number(attempt);
  paths_.Send(image, routed.broker, std::move(call), done);
}

void PeerRouter::OnResult(uint64_t id, uint64_t attempt,
                          absl::StatusOr<transaction::Answer> result) {
  const auto found = calls_.find(id);
  if (found == calls_.end() || found->second.attempt != attempt) return;
  Routed& routed = found->second;
  const ErrorCode code = CodeOf(result.status());
  // There can be many of these, so their senders repeat them less often.
  if (IsComparison(*routed.call)) {
    comparison_failed_ |= IsRetriable(code);
    return calls_.extract(found).mapped().done(std::move(result));
  }
  if (routed.call->subject().once())
    return calls_.extract(found).mapped().done(std::move(result));
  if (!absl::IsUnavailable(result.status()) &&
      code != ErrorCode::kRequestTimedOut &&
      code != ErrorCode::kNotCoordinator && code != ErrorCode::kOverloaded &&
      (result.ok() || !routed.call->has_mark())) {
    if (result.ok() && result->must_repeat()) result = transaction::MayBeLate();
    return calls_.extract(found).mapped().done(std::move(result));
  }
  routed.attempt = 0;
  routed.error = result.status();
  routed.in_doubt |=
      code != ErrorCode::kNotCoordinator && code != ErrorCode::kTransactionBusy;
}

void PeerRouter::Abandon(Routed& routed) {
  if (routed.attempt == 0) return;
  if (routed.broker != deps_.self) paths_.Forget(routed.broker, routed.attempt);
  routed.attempt = 0;
  routed.in_doubt = true;
  routed.error = MakeError(
      ErrorCode::kRequestTimedOut,
      absl::StrCat("broker ", routed.broker.value(), " did not answer in time"),
      "`barnabas cluster health`");
}

void PeerRouter::GiveUp(uint64_t id) {
  Routed routed = std::move(calls_.extract(id).mapped());
  Abandon(routed);
  if (stopped_)
    routed.error =
        MakeError(ErrorCode::kShuttingDown, "the called broker is stopping",
                  "call another broker");
  if (routed.in_doubt && routed.call->has_end()) {
    return routed.done(MakeError(
        ErrorCode::kRequestTimedOut,
        absl::StrCat("it is not known whether the transaction has ended: ",
                     routed.error.message()),
        "repeat the call"));
  }
  const ErrorCode code = CodeOf(routed.error);
  const bool plain = routed.call->has_mark() ||
                     (routed.call->has_subject() &&
                      routed.call->subject().target().group().empty()) ||
                     code == ErrorCode::kTransactionBusy ||
                     code == ErrorCode::kCoordinatorNotAvailable;
  routed.done(plain ? routed.error : CoordinatorNotAvailable(routed.error));
}

void PeerRouter::Tick() {
  const absl::Duration now = deps_.loop->clock().Monotonic();
  const image::ClusterImage image = deps_.partitions->image();
  std::vector<uint64_t> due;
  for (auto& [id, routed] : calls_) {
    // A broker that hangs keeps its connections open.
    if (routed.call->subject().broker_id() > 0) {
      const image::BrokerState* const named = image.FindBroker(routed.broker);
      if (named == nullptr || named->fenced) Abandon(routed);
    } else if (routed.attempt != 0 && routed.broker != deps_.self &&
               now - routed.attempted_at >= kRouterTick) {
      const image::PartitionState* const state =
          StateOf(TargetOf(image, *routed.call));
      if (state == nullptr || state->leader != routed.broker ||
          (now - routed.attempted_at >= kAttemptTimeout &&
           !routed.call->subject().once()))
        Abandon(routed);
    }
    if (routed.attempt == 0 || now >= routed.deadline) due.push_back(id);
  }
  for (const uint64_t id : due) {
    if (!calls_.contains(id)) continue;
    if (now >= calls_.at(id).deadline || calls_.at(id).call->subject().once()) {
      GiveUp(id);
    } else {
      Attempt(id);
    }
  }
  const bool probes = !stopped_ && paths_.Tick(image);
  ticking_ = probes || !calls_.empty();
  if (ticking_) deps_.loop->After(kRouterTick, [this] { Tick(); });
}

bool PeerRouter::TakeComparisonDelayed() {
  if (std::exchange(comparison_failed_, false)) return true;
  const absl::Duration now = deps_.loop->clock().Monotonic();
  for (const auto& [id, routed] : calls_) {
    if (IsComparison(*routed.call) &&
        now - routed.attempted_at > kSlowComparison)
      return true;
  }
  return false;
}

void PeerRouter::Stop() {
  stopped_ = true;
  while (!calls_.empty()) GiveUp(calls_.begin()->first);
}

}  // namespace barnabas::broker
