// The part of TransactionCore that answers producers and participants.
#include <algorithm>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "broker/transaction/transaction_core.h"
#include "metadata/image/features.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"

namespace barnabas::transaction {
namespace {

// Serial numbers also follow the clock, so that a partition that has lost its
// records does not give out the same ids again.
constexpr int64_t kSerialsPerMs = 8;

absl::Status Fenced(const std::string& id) {
  return MakeError(
      ErrorCode::kProducerFenced,
      absl::StrCat("another producer has taken over the transactional id ", id),
      "stop this producer, and give producers that run at the same time "
      "different ids");
}

absl::Status AbortedBefore(const std::string& id) {
  return MakeError(
      ErrorCode::kTransactionAborted,
      absl::StrCat("the transaction of ", id,
                   " was aborted: by its timeout, its producer or an operator"),
      "abort it, and begin again; raise the timeout if transactions take that "
      "long");
}

// Whether `caller` is the producer from whose epoch the present one has come.
bool IsPredecessor(const internal::v1::TransactionalIdValue& value,
                   const Incarnation& caller) {
  return IsSame(value.last().producer(), caller) &&
         IsSame(value.last().next(), value.producer());
}

std::vector<Participant> ParticipantsIn(
    const google::protobuf::RepeatedPtrField<internal::v1::Participant>&
        messages) {
  std::vector<Participant> participants;
  participants.reserve(messages.size());
  for (const auto& message : messages)
    participants.push_back(Participant::From(message));
  return participants;
}

}  // namespace

Incarnation TransactionCore::NewProducer() {
  last_serial_ = std::max(
      last_serial_ + 1,
      std::min(now_.wall_ms * kSerialsPerMs, kProducerSerialsMax / 4 * 3));
  first_own_serial_ = std::min(first_own_serial_, last_serial_);
  return IncarnationOf(TransactionalProducerId(last_serial_, index_).value(),
                       0);
}

void TransactionCore::Decide(Producer& producer, bool commit,
                             Successor successor, const std::string& cause) {
  internal::v1::TransactionalIdValue& value = producer.value;
  const Incarnation ended = value.producer();
  const bool raises = successor != Successor::kSameEpoch;
  if (raises) {
    value.clear_connections();
    *value.mutable_producer() =
        ended.epoch() < kEpochMax && successor != Successor::kNextId
            ? IncarnationOf(ended.producer_id(), ended.epoch() + 1)
            : NewProducer();
  }
  producer.changed = true;
  Transaction* const open = producer.Open();
  // The last outcome stays known to the producer that is fenced.
  if (open == nullptr && successor == Successor::kOtherProducer) return;
  internal::v1::Ending* const last = value.mutable_last();
  last->Clear();
  *last->mutable_producer() = ended;
  last->set_commit(commit);
  last->set_empty(open == nullptr);
  if (successor != Successor::kOtherProducer)
    *last->mutable_next() = value.producer();
  if (open == nullptr) return;
  // A participant that lacks an earlier marker was not admitted (T14), so it
  // has nothing to abort. Attempts to write to it therefore do not accumulate.
  for (const Transaction& earlier : producer.transactions) {
    if (commit || !open->admitted.has_value() || &earlier == open) break;
    for (const auto& [participant, progress] : earlier.participants)
      open->participants.erase(participant);
  }
  open->value.set_decision(
      commit ? internal::v1::TransactionValue::DECISION_COMMIT
             : internal::v1::TransactionValue::DECISION_ABORT);
  open->value.set_marker_epoch(ended.epoch() + (raises ? 1 : 0));
  open->changed = true;
  value.set_last_number(open->value.number());
  if (commit && open->value.write().has_sequence())
    value.set_last_sequence(open->value.write().sequence());
  decided_.push_back({producer.id, commit,
                      absl::Milliseconds(now_.wall_ms - open->value.start_ms()),
                      cause});
}

absl::Status TransactionCore::CheckRoom(const Producer& producer) const {
  const int32_t limit =
      HasSafeguards() ? kTransactionSlots : kUnfinishedPerIdMax;
  if (std::ssize(producer.transactions) < limit &&
      unfinished_ < kUnfinishedPerShardMax)
    return absl::OkStatus();
  return MakeError(
      ErrorCode::kTransactionBusy,
      unfinished_ < kUnfinishedPerShardMax
          ? absl::StrCat(limit, " transactions of ", producer.id,
                         " lack markers, which is the limit")
          : absl::StrCat("partition ", index_.value(), " of ",
                         kTransactionsTopic, " has ", kUnfinishedPerShardMax,
                         " unfinished transactions, which is the limit"),
      "try again; `barnabas txn list --open` shows them");
}

TransactionCore::Transaction& TransactionCore::Begin(Producer& producer) {
  const TransactionNumber number = producer.NextFreeNumber();
  int32_t slot = number.value() % kUnfinishedPerIdMax;
  std::string key = TransactionKey(producer.id, slot);
  while (std::any_of(producer.transactions.begin(), producer.transactions.end(),
                     [&](const Transaction& each) { return each.key == key; }))
    key = TransactionKey(producer.id, ++slot % kTransactionSlots);
  Transaction& transaction = producer.transactions.emplace_back();
  transaction.key = std::move(key);
  transaction.value.set_number(number.value());
  *transaction.value.mutable_producer() = producer.value.producer();
  transaction.value.set_start_ms(now_.wall_ms);
  transaction.deadline =
      now_.monotonic + absl::Milliseconds(producer.value.timeout_ms());
  transaction.changed = true;
  transaction.admitted.emplace();
  ++unfinished_;
  return transaction;
}

absl::Status TransactionCore::CheckJoining(
    const Transaction* open,
    const google::protobuf::RepeatedPtrField<internal::v1::Participant>&
        participants) const {
  size_t count = open == nullptr ? 0 : open->participants.size();
  for (const Participant& participant : ParticipantsIn(participants)) {
    if (open != nullptr && open->participants.contains(participant)) continue;
    // A coordinator sends no markers to topics that it does not know.
    if (participant.group.empty() &&
        metadata_.image.FindPartition(participant.partition) == nullptr) {
      return MakeError(ErrorCode::kTransactionBusy,
                       "the coordinator does not know a partition of the "
                       "transaction; it is new or was deleted",
                       "try again");
    }
    ++count;
  }
  if (count <= kParticipantsMax) return absl::OkStatus();
  return MakeError(
      ErrorCode::kLimitExceeded,
      absl::StrCat("the transaction would have ", count,
                   " partitions and groups; the limit is ", kParticipantsMax),
      "use several transactions");
}

absl::StatusOr<TransactionCore::Reply> TransactionCore::Init(Producer& producer,
                                                             const Call& call) {
  if (!call.init().has_write()) RETURN_IF_ERROR(CheckNotReserved(producer.id));
  // Brokers of earlier versions refuse longer ids.
  constexpr size_t kFormerIdBytesMax = 255;
  if (producer.id.size() > kFormerIdBytesMax)
    RETURN_IF_ERROR(
        image::RequireLevel(metadata_.image, image::kSafeguardsLevel,
                            "a transactional id of more than 255 bytes"));
  const int32_t timeout_ms = call.init().timeout_ms();
  if (timeout_ms <= 0 || timeout_ms > metadata_.timeout_ms_max) {
    return MakeError(
        ErrorCode::kInvalidSetting,
        absl::StrCat("the timeout of transactions is ", timeout_ms,
                     " ms; it must be from 1 to ", metadata_.timeout_ms_max),
        "choose another timeout, or raise transaction.max.timeout.ms");
  }
  internal::v1::TransactionalIdValue& value = producer.value;
  const internal::v1::WriteStart& write = call.init().write();
  if (write.has_sequence() && value.has_last_sequence()) {
    if (write.sequence() == value.last_sequence()) {
      Answer answer;
      answer.set_duplicate(true);
      return Reply{.answer = answer,
                   .before = producer.NextFreeNumber(),
                   .optional = true};
    }
    if (value.last_sequence() == INT64_MAX ||
        write.sequence() != value.last_sequence() + 1) {
      return MakeError(ErrorCode::kOutOfOrderSequence,
                       absl::StrCat("the sequence is ", write.sequence(),
                                    ", but the last committed one of ",
                                    producer.id, " is ", value.last_sequence()),
                       "continue after the last committed sequence");
    }
  }
  if (call.init().has_write()) {
    RETURN_IF_ERROR(CheckJoining(nullptr, write.participants()));
    RETURN_IF_ERROR(CheckRoom(producer));
  }
  if (!std::exchange(producer.exists, true)) {
    *value.mutable_producer() = NewProducer();
  } else if (!call.has_producer()) {
    Decide(producer, /*commit=*/false, Successor::kOtherProducer,
           "another producer has taken over its id");
  } else if (IsSame(call.producer(), value.producer())) {
    Decide(producer, /*commit=*/false, Successor::kNextEpoch);
  } else if (!IsPredecessor(value, call.producer())) {
    return Fenced(producer.id);
  }
  value.set_timeout_ms(timeout_ms);
  producer.changed = true;
  if (call.init().has_write()) return BeginWrite(producer, call);
  Answer answer;
  *answer.mutable_producer() = value.producer();
  // A new producer may rely on reading what its predecessor has committed. A
  // missing marker of an abort hides nothing of that.
  return Reply{.answer = answer,
               .before = producer.NextFreeNumber(),
               .optional = std::none_of(
                   producer.transactions.begin(), producer.transactions.end(),
                   [](const Transaction& each) { return each.IsCommit(); })};
}

absl::StatusOr<TransactionCore::Reply> TransactionCore::BeginWrite(
    Producer& producer, const Call& call) {
  Transaction& transaction = Begin(producer);
  for (const Participant& participant :
       ParticipantsIn(call.init().write().participants()))
    transaction.participants[participant] = Progress::kPlanned;
  *transaction.value.mutable_write() = call.init().write();
  transaction.value.mutable_write()->clear_participants();
  // The admission of each participant waits for its earlier markers.
  Answer answer;
  *answer.mutable_producer() = producer.value.producer();
  return Reply{.answer = answer};
}

std::optional<RequestOrigin> TransactionCore::OriginOf(const Producer& producer,
                                                       const Call& call) const {
  RequestOrigin origin = call.admit().origin();
  if (call.has_connection()) {
    origin.set_broker_id(self_.value());
    *origin.mutable_connection() = call.connection();
  } else if (!origin.has_connection() || !producer.value.has_connections()) {
    return std::nullopt;
  }
  if (!HasSafeguards()) return std::nullopt;
  if (const auto* broker =
          metadata_.image.FindBroker(BrokerId(origin.broker_id())))
    origin.set_broker_epoch(broker->epoch.value());
  for (const auto& participant : call.admit().participants())
    origin.set_fingerprint(
        origin.fingerprint() +
        std::hash<std::string>()(participant.SerializeAsString()));
  return origin;
}

std::optional<TransactionCore::Reply> TransactionCore::AdmitStored(
    Producer& producer, const Call& call) const {
  // A partition finds out by the number that a deposed coordinator has
  // answered. A group cannot, so its admission is confirmed in a round.
  const Transaction* const open = producer.Open();
  if (open == nullptr || call.has_connection() ||
      call.admit().participants().empty() ||
      !IsSame(call.producer(), open->value.producer()))
    return std::nullopt;
  const std::optional<RequestOrigin> origin = OriginOf(producer, call);
  if (origin.has_value() && !IsTrusted(producer.value.connections(), *origin))
    return std::nullopt;
  std::vector<Participant> participants =
      ParticipantsIn(call.admit().participants());
  for (const Participant& participant : participants) {
    const auto found = open->participants.find(participant);
    if (!participant.group.empty() || found == open->participants.end() ||
        found->second != Progress::kStored)
      return std::nullopt;
  }
  Answer answer;
  answer.set_transaction_number(open->value.number());
  return Reply{.answer = answer,
               .before = open->number(),
               .participants = std::move(participants)};
}

absl::StatusOr<TransactionCore::Reply> TransactionCore::Admit(
    Producer& producer, const Call& call) {
  if (!IsSame(call.producer(), producer.value.producer())) {
    const bool aborted = IsPredecessor(producer.value, call.producer()) &&
                         !producer.value.last().commit();
    return aborted ? AbortedBefore(producer.id) : Fenced(producer.id);
  }
  std::vector<Participant> participants =
      ParticipantsIn(call.admit().participants());
  if (participants.empty()) return Reply();
  Transaction* open = producer.Open();
  const std::optional<RequestOrigin> origin = OriginOf(producer, call);
  if (origin.has_value() && (open != nullptr || call.admit().add()) &&
      !IsTrusted(producer.value.connections(), *origin)) {
    producer.changed = true;
    if (!TryTrust(*origin, producer.value.mutable_connections())) {
      if (call.has_connection()) return MayBeLate();
      // After an error, the participant's broker would repeat the call itself.
      Answer answer;
      answer.set_must_repeat(true);
      return Reply{.answer = answer};
    }
  }
  if (call.admit().add()) {
    RETURN_IF_ERROR(CheckJoining(open, call.admit().participants()));
    if (open == nullptr) {
      RETURN_IF_ERROR(CheckRoom(producer));
      open = &Begin(producer);
      open->value.set_shares_epoch(call.has_connection());
    }
    for (const Participant& participant : participants)
      open->changed |=
          open->participants.emplace(participant, Progress::kPlanned).second;
    if (call.has_connection() &&
        (!open->connection.has_value() ||
         call.connection().number() > open->connection->number()))
      open->connection = call.connection();
  }
  for (const Participant& participant : participants) {
    if (open != nullptr && open->participants.contains(participant)) continue;
    return MakeError(
        ErrorCode::kInvalidTransactionState,
        absl::StrCat(producer.id, " has no open transaction with this ",
                     participant.group.empty() ? "partition" : "group"),
        "add it to the transaction first");
  }
  Answer answer;
  answer.set_transaction_number(open->value.number());
  return Reply{.answer = answer,
               .before = open->number(),
               .participants = std::move(participants)};
}

// An old client ends many transactions with the same request. A delayed one
// comes on a connection that the client has given up before it began this
// transaction (KAFKA-17754).
absl::Status TransactionCore::CheckConnection(Transaction& transaction,
                                              const Call& call) {
  if (!call.has_connection() || !transaction.value.shares_epoch())
    return absl::OkStatus();
  // Another coordinator has seen the transaction begin.
  if (!transaction.connection.has_value())
    transaction.connection.emplace().set_newest(call.connection().newest());
  const uint64_t number = call.connection().number();
  if (number == transaction.connection->number() ||
      number > transaction.connection->newest())
    return absl::OkStatus();
  return MakeError(
      ErrorCode::kSessionExpired,
      "the request to end a transaction came on a connection that is older "
      "than the transaction, so it may belong to an earlier one",
      "repeat it on a new connection");
}

absl::StatusOr<Answer> TransactionCore::RepeatEnd(const Producer& producer,
                                                  const Call& call) {
  const internal::v1::Ending& last = producer.value.last();
  const bool fenced = !IsSame(call.producer(), producer.value.producer()) &&
                      !IsPredecessor(producer.value, call.producer());
  const bool known = IsSame(last.producer(), call.producer());
  // A fenced producer still learns that it has committed.
  if (known && last.commit() == call.end().commit() &&
      (last.commit() || !fenced)) {
    Answer answer;
    *answer.mutable_producer() = last.next();
    return answer;
  }
  if (fenced) return Fenced(producer.id);
  if (!last.commit() && !IsSame(call.producer(), producer.value.producer()))
    return AbortedBefore(producer.id);
  return MakeError(
      ErrorCode::kInvalidTransactionState,
      !known ? absl::StrCat(producer.id, " has no open transaction")
             : absl::StrCat("the transaction of ", producer.id, " is already ",
                            last.commit() ? "committed" : "aborted"),
      "repeat the call with which the transaction has ended");
}

absl::StatusOr<TransactionCore::Reply> TransactionCore::End(Producer& producer,
                                                            const Call& call) {
  const internal::v1::EndCall& end = call.end();
  Transaction* const open = producer.Open();
  Reply reply;
  // Flink commits the transaction of a new client from another process, with an
  // old request. It expects that the records can be read afterwards.
  bool waits = end.await_markers();
  if (IsSame(call.producer(), producer.value.producer()) &&
      (open != nullptr || !end.keeps_epoch())) {
    if (open != nullptr) {
      RETURN_IF_ERROR(CheckConnection(*open, call));
      waits |= end.keeps_epoch() && !open->value.shares_epoch();
    }
    Decide(producer, end.commit(),
           end.keeps_epoch() ? Successor::kSameEpoch : Successor::kNextEpoch);
    if (const std::optional<RequestOrigin> origin = OriginOf(producer, call))
      OnTransactionEnded(*origin, end.commit(),
                         producer.value.mutable_connections());
    *reply.answer->mutable_producer() = producer.value.producer();
  } else {
    ASSIGN_OR_RETURN(*reply.answer, RepeatEnd(producer, call));
  }
  if (waits) reply.before = producer.NextFreeNumber();
  reply.optional = true;
  return reply;
}

}  // namespace barnabas::transaction
