#include "broker/transaction/transaction_core.h"

#include <algorithm>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "metadata/image/features.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"
#include "proto/types/units.h"

namespace barnabas::transaction {
namespace {

using internal::v1::TransactionalIdValue;
using internal::v1::TransactionValue;

constexpr int kCallsPerRound = 1000;
constexpr absl::Duration kTimeoutCheck = absl::Milliseconds(50);
constexpr int kIdsPerSweep = 500;
constexpr int64_t kSweepIntervalMsMax = 10 * kMinuteMs;
// Clocks that differ by this much still count as right.
constexpr int64_t kUnnoticedSkewMs = kMinuteMs;

// Returns the time that a new coordinator leaves to an open transaction. Its
// start is from another clock, so only the part of its age counts that no
// difference between the clocks explains.
absl::Duration TimeAfterTakeover(const TransactionalIdValue& producer,
                                 const TransactionValue& transaction,
                                 const TransactionCore::Metadata& metadata,
                                 const table::Instant& now) {
  const bool trusts_clock = metadata.expiration_ms.has_value();
  const int64_t age_ms =
      now.wall_ms - transaction.start_ms() - kUnnoticedSkewMs;
  const int64_t used_ms = trusts_clock ? std::max<int64_t>(age_ms, 0) : 0;
  return std::max(TransactionCore::kTakeoverGrace,
                  absl::Milliseconds(producer.timeout_ms() - used_ms));
}

}  // namespace

void TransactionCore::Enqueue(CallId id, std::shared_ptr<const Call> call,
                              const table::Instant& now) {
  const auto found = call->has_admit()
                         ? producers_.find(call->transactional_id())
                         : producers_.end();
  if (found != producers_.end()) {
    std::optional<Reply> reply = AdmitStored(found->second, *call);
    // The leader would abort its open transaction, so a round must confirm that
    // no other coordinator has admitted it.
    if (reply.has_value() && call->admit().log_is_open() &&
        IsMarked(found->second, *reply) &&
        IsFirstAdmission(found->second, *call))
      reply.reset();
    if (reply.has_value()) {
      NoteAdmission(found->second, *call, *reply);
      reply->call = id;
      reply->until = now.monotonic + kMarkerPatience;
      if (IsMarked(found->second, *reply)) {
        effects_.answers.emplace_back(id, std::move(reply->answer));
      } else {
        found->second.waiting.push_back(*std::move(reply));
      }
      return;
    }
  }
  queue_.emplace_back(id, std::move(call));
}

bool TransactionCore::HasSafeguards() const {
  return image::LevelOf(metadata_.image, image::kMetadataFeature) >=
         image::kSafeguardsLevel;
}

void TransactionCore::FenceIfRestored(Producer& producer) {
  const int64_t restored_at = metadata_.image.remote_store().restored_at();
  if (producer.value.restored_at() >= restored_at) return;
  producer.value.set_restored_at(restored_at);
  if (!producer.exists) return;
  Decide(producer, /*commit=*/false, Successor::kOtherProducer,
         "the cluster was restored");
  // The lost transactions have used the next epochs.
  *producer.value.mutable_producer() = NewProducer();
}

void TransactionCore::Load() {
  if (const auto bytes = table_.Read(SerialKey())) {
    const auto serial =
        table_.Checked(Parse<internal::v1::ProducerSerialValue>(*bytes));
    if (serial.has_value()) last_serial_ = serial->last();
  }
  earlier_serial_ = last_serial_;
  ends_.Load();
  table_.Scan(TransactionKeyPrefix(), "",
              [&](std::string_view key, std::string_view bytes) {
                auto value = table_.Checked(Parse<TransactionValue>(bytes));
                if (!value.has_value()) return false;
                Producer& producer = Use(std::string(IdInKey(key)));
                Transaction& transaction = producer.transactions.emplace_back();
                transaction.key = key;
                for (const auto& participant : value->participants())
                  transaction.participants[Participant::From(participant)] =
                      Progress::kStored;
                value->clear_participants();
                transaction.value = *std::move(value);
                transaction.deadline =
                    now_.monotonic + TimeAfterTakeover(producer.value,
                                                       transaction.value,
                                                       metadata_, now_);
                ++unfinished_;
                return true;
              });
  for (auto& [id, producer] : producers_) {
    std::sort(producer.transactions.begin(), producer.transactions.end(),
              [](const Transaction& a, const Transaction& b) {
                return IsLater(b.number(), a.number());
              });
    FenceIfRestored(producer);
  }
  loaded_ = true;
}

TransactionCore::Producer& TransactionCore::Use(const std::string& id) {
  const auto [entry, added] = producers_.try_emplace(id);
  Producer& producer = entry->second;
  used_.insert(id);
  if (!added) return producer;
  producer.id = id;
  if (const auto bytes = table_.Read(IdKey(id))) {
    producer.value = table_.Checked(Parse<TransactionalIdValue>(*bytes))
                         .value_or(TransactionalIdValue());
    producer.exists = true;
  }
  if (loaded_) FenceIfRestored(producer);
  return producer;
}

TransactionCore::Producer* TransactionCore::Find(const Call& call) {
  if (!call.transactional_id().empty()) return &Use(call.transactional_id());
  for (auto& [id, producer] : producers_) {
    for (const Transaction& transaction : producer.transactions) {
      if (transaction.value.producer().producer_id() ==
          call.producer().producer_id())
        return &Use(id);
    }
  }
  return nullptr;
}

absl::StatusOr<TransactionCore::Reply> TransactionCore::Handle(
    const Call& call) {
  if (call.has_list()) return Reply{.answer = List(call.list().request())};
  if (call.has_compare()) {
    Compare(call.compare());
    return Reply();
  }
  if (call.has_init() || call.has_admit() || call.has_end())
    RETURN_IF_ERROR(CheckTransactionalId(call.transactional_id()));
  Producer* const producer = Find(call);
  if (call.has_init()) return Init(*producer, call);
  if (call.has_inquire()) {
    // A participant that has lost its marker asks again after the others have
    // theirs.
    Answer answer;
    const Participant asking = Participant::From(call.inquire());
    answer.set_found(producer != nullptr &&
                     std::any_of(producer->transactions.begin(),
                                 producer->transactions.end(),
                                 [&](const Transaction& each) {
                                   return each.value.producer().producer_id() ==
                                              call.producer().producer_id() &&
                                          each.participants.contains(asking);
                                 }));
    return Reply{.answer = std::move(answer)};
  }
  if (producer == nullptr || !producer->exists) {
    return MakeError(
        ErrorCode::kUnknownTransaction,
        producer == nullptr
            ? absl::StrCat("producer ", call.producer().producer_id(),
                           " has no unfinished transaction")
            : absl::StrCat("the transactional id ", producer->id,
                           " is not known, or has expired"),
        call.has_admit() || call.has_end() ? "initialise the producer again"
                                           : "`barnabas txn list`");
  }
  if (call.has_admit()) return AdmitInRound(*producer, call);
  if (call.has_end()) return End(*producer, call);
  if (call.has_describe()) return Reply{.answer = Describe(*producer)};
  if (call.has_abort()) return Abort(*producer, call);
  return MakeError(ErrorCode::kUnsupportedFrame,
                   "this broker does not know the type of the call",
                   "upgrade the broker");
}

absl::StatusOr<std::optional<std::vector<table::Batch>>> TransactionCore::Plan(
    const Metadata& metadata, const table::Instant& now) {
  metadata_ = metadata;
  now_ = now;
  const bool loads = !loaded_;
  if (loads) Load();
  const int64_t serial = loads ? earlier_serial_ : last_serial_;
  const bool tick = now.monotonic - last_tick_ >= kTimeoutCheck;
  const bool idle = queue_.empty();
  if (tick) ExpireIds();
  for (int handled = 0; handled < kCallsPerRound && !queue_.empty();
       ++handled) {
    const auto [id, call] = std::move(queue_.front());
    queue_.pop_front();
    absl::StatusOr<Reply> reply = Handle(*call);
    if (!reply.ok()) reply = Reply{.answer = reply.status()};
    reply->call = id;
    reply->until = now.monotonic + kMarkerPatience;
    const Producer* const producer =
        reply->before.has_value() ? Find(*call) : nullptr;
    replies_.emplace_back(producer == nullptr ? "" : producer->id,
                          *std::move(reply));
  }
  if (tick) {
    last_tick_ = now.monotonic;
    AbortOverdue();
    for (Call& probe : ends_.TakeProbes(metadata.image))
      effects_.markers.push_back(std::move(probe));
    if (now.monotonic > ids_until_) ids_.reset();
  }
  if (last_serial_ != serial) {
    internal::v1::ProducerSerialValue value;
    value.set_last(last_serial_);
    table_.Add({SerialKey(), value.SerializeAsString()});
  }
  AddRecords();
  // These join other records if there are any. They are in one batch, so that a
  // new coordinator never finds a transaction without the unfinished ones after
  // it.
  if (table_.bytes() > 0 || (tick && idle)) {
    ends_.Store();
    for (const std::string& key : std::exchange(finished_, {}))
      table_.Add({key, std::nullopt});
  }
  RETURN_IF_ERROR(table_.status());
  if (table_.bytes() > 0 || !replies_.empty()) return table_.TakeBatches();
  Complete();
  return std::nullopt;
}

void TransactionCore::AddRecords() {
  for (const std::string& id : used_) {
    Producer& producer = producers_.at(id);
    table_.PermitSplit();
    if (std::exchange(producer.changed, false)) {
      producer.value.set_used_ms(now_.wall_ms);
      table_.Add({IdKey(id), producer.value.SerializeAsString()});
    }
    for (Transaction& transaction : producer.transactions) {
      if (!std::exchange(transaction.changed, false)) continue;
      TransactionValue value = transaction.value;
      for (const auto& [participant, progress] : transaction.participants)
        *value.add_participants() = participant.ToMessage();
      finished_.erase(transaction.key);
      table_.Add({transaction.key, value.SerializeAsString()});
    }
  }
}

void TransactionCore::AbortOverdue() {
  for (auto& [id, producer] : producers_) {
    const Transaction* const open = producer.Open();
    if (open == nullptr) continue;
    const internal::v1::WriteStart& write = open->value.write();
    const image::BrokerState* const writer =
        metadata_.image.FindBroker(BrokerId(write.broker_id()));
    const BrokerEpoch epoch(write.broker_epoch());
    if (open->deadline <= now_.monotonic) {
      Decide(Use(id), /*commit=*/false, Successor::kNextEpoch,
             absl::StrCat("it was open for more than ",
                          producer.value.timeout_ms(), " ms"));
    } else if (open->value.has_write() && writer != nullptr &&
               (writer->epoch > epoch ||
                (writer->epoch == epoch && writer->fenced))) {
      Decide(Use(id), /*commit=*/false, Successor::kNextEpoch,
             absl::StrCat("broker ", write.broker_id(),
                          " has failed while it wrote"));
    }
  }
}

void TransactionCore::ExpireIds() {
  if (!metadata_.expiration_ms.has_value()) return;
  const int64_t expiration_ms = *metadata_.expiration_ms;
  if (now_.monotonic < swept_at_ + absl::Milliseconds(std::min(
                                       expiration_ms / 2, kSweepIntervalMsMax)))
    return;
  std::set<std::string_view> called;
  for (const auto& [id, call] : queue_) called.insert(call->transactional_id());
  int left = kIdsPerSweep;
  table_.Scan(IdKey(""), std::exchange(sweep_key_, ""),
              [&](std::string_view key, std::string_view bytes) {
                if (left-- == 0) {
                  sweep_key_ = key;
                  return false;
                }
                const auto value =
                    table_.Checked(Parse<TransactionalIdValue>(bytes));
                const std::string id(IdInKey(key));
                if (value.has_value() &&
                    now_.wall_ms - value->used_ms() > expiration_ms &&
                    !producers_.contains(id) && !called.contains(id))
                  table_.Add({std::string(key), std::nullopt});
                return value.has_value();
              });
  if (sweep_key_.empty()) swept_at_ = now_.monotonic;
}

void TransactionCore::Complete() {
  for (auto& [id, reply] : std::exchange(replies_, {})) {
    if (id.empty()) {
      effects_.answers.emplace_back(reply.call, std::move(reply.answer));
    } else {
      producers_.at(id).waiting.push_back(std::move(reply));
    }
  }
  for (Decided& decided : std::exchange(decided_, {}))
    effects_.decided.push_back(std::move(decided));
  for (std::string& id : std::exchange(forgotten_, {}))
    effects_.forgotten.push_back(std::move(id));
  for (const std::string& id : std::exchange(used_, {})) {
    Producer& producer = producers_.at(id);
    std::set<Participant> earlier;
    for (Transaction& transaction : producer.transactions) {
      const bool begins = !transaction.IsOpen() &&
                          !std::exchange(transaction.decision_stored, true);
      for (auto& [participant, progress] : transaction.participants) {
        if (progress == Progress::kPlanned) progress = Progress::kStored;
        // A participant gets one marker at a time, oldest first.
        if (earlier.insert(participant).second && begins)
          SendMarker(producer, transaction, participant);
      }
    }
    Advance(producer);
  }
}

void TransactionCore::SendMarker(const Producer& producer,
                                 Transaction& transaction,
                                 const Participant& participant) {
  if (std::exchange(transaction.participants.at(participant),
                    Progress::kMarking) == Progress::kMarking)
    return;
  Call& call = effects_.markers.emplace_back();
  call.set_transactional_id(producer.id);
  *call.mutable_producer() = transaction.value.producer();
  internal::v1::MarkCall* const mark = call.mutable_mark();
  *mark->mutable_participant() = participant.ToMessage();
  mark->set_number(transaction.value.number());
  mark->set_commit(transaction.IsCommit());
  mark->set_marker_epoch(transaction.value.marker_epoch());
  *mark->mutable_marked_end() = ends_.Of(participant.partition);
}

void TransactionCore::OnMarked(const Call& marker, const Answer& answer) {
  ends_.OnMarked(metadata_.image, marker, answer);
  const auto found = producers_.find(marker.transactional_id());
  if (found == producers_.end()) return;
  Producer& producer = found->second;
  const Participant participant =
      Participant::From(marker.mark().participant());
  for (Transaction& transaction : producer.transactions) {
    if (transaction.value.number() == marker.mark().number()) {
      transaction.participants.erase(participant);
    } else if (transaction.participants.contains(participant)) {
      if (transaction.decision_stored)
        SendMarker(producer, transaction, participant);
      break;
    }
  }
  Advance(producer);
}

bool TransactionCore::IsMarked(const Producer& producer, const Reply& reply) {
  for (const Transaction& transaction : producer.transactions) {
    if (!IsLater(*reply.before, transaction.number())) break;
    if (reply.participants.empty() && !transaction.participants.empty())
      return false;
    for (const Participant& participant : reply.participants) {
      if (transaction.participants.contains(participant)) return false;
    }
  }
  return true;
}

void TransactionCore::Advance(Producer& producer) {
  auto& transactions = producer.transactions;
  for (auto each = transactions.begin(); each != transactions.end();) {
    if (each->decision_stored && each->participants.empty()) {
      finished_.insert(each->key);
      each = transactions.erase(each);
      --unfinished_;
    } else {
      each = HasSafeguards() ? std::next(each) : transactions.end();
    }
  }
  const Transaction* const open = producer.Open();
  for (Reply& reply : std::exchange(producer.waiting, {})) {
    // An abort sends no marker to a participant that waits for its admission.
    if (!reply.participants.empty() &&
        (open == nullptr || open->number() != *reply.before)) {
      effects_.answers.emplace_back(
          reply.call, MakeError(ErrorCode::kInvalidProducerEpoch,
                                "the transaction has ended before the "
                                "partition or group could join it",
                                "abort the transaction, which tells whether "
                                "the producer may continue"));
    } else if (IsMarked(producer, reply)) {
      reply.answer->set_visible(true);
      effects_.answers.emplace_back(reply.call, std::move(reply.answer));
    } else {
      producer.waiting.push_back(std::move(reply));
    }
  }
  if (producer.transactions.empty() && !used_.contains(producer.id))
    producers_.erase(std::string(producer.id));
}

void TransactionCore::EndOverdueWaits(const table::Instant& now) {
  for (auto& [id, producer] : producers_) {
    for (Reply& reply : std::exchange(producer.waiting, {})) {
      if (reply.until > now.monotonic) {
        producer.waiting.push_back(std::move(reply));
      } else if (reply.optional) {
        effects_.answers.emplace_back(reply.call, std::move(reply.answer));
      } else {
        effects_.answers.emplace_back(
            reply.call,
            MakeError(
                ErrorCode::kTransactionBusy,
                absl::StrCat("an earlier transaction of ", id,
                             " still lacks markers"),
                "try again; `barnabas txn describe` names the partitions"));
      }
    }
  }
}

std::optional<int64_t> TransactionCore::OldestStartMs() const {
  std::optional<int64_t> oldest;
  for (const auto& [id, producer] : producers_) {
    if (producer.transactions.empty()) continue;
    oldest = std::min(oldest.value_or(INT64_MAX),
                      producer.transactions.front().value.start_ms());
  }
  return oldest;
}

}  // namespace barnabas::transaction
