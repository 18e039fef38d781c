#include "broker/partition/transaction_gate.h"

#include <algorithm>
#include <string>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"

namespace barnabas::broker {
namespace {

// Coordinator::WatchComparisons must wait longer than this.
constexpr absl::Duration kComparePauseMax = absl::Seconds(5);

TransactionNumber LastMarkerOf(const log::ProducerEntry* entry) {
  return entry == nullptr ? kNoTransaction
                          : TransactionNumber(entry->coordinator_epoch);
}

}  // namespace

ProducedBatch MarkerBatch(const record::Marker& marker,
                          BatchTransaction transaction, const env::Clock& clock,
                          CallbackSink::Done done) {
  const auto bytes = std::make_shared<const std::string>(
      record::BuildMarker(marker, clock.WallMs()));
  ProducedBatch batch;
  batch.sink = std::make_shared<CallbackSink>(std::move(done));
  batch.arrived = clock.Monotonic();
  batch.header = *record::BatchHeader::Parse(*bytes);
  batch.slices = {*bytes};
  batch.keeper = bytes;
  transaction.number = marker.number;
  batch.transaction =
      std::make_shared<BatchTransaction>(std::move(transaction));
  return batch;
}

void TransactionGate::BeginTerm(const log::PartitionLog* log,
                                LeaderEpoch epoch) {
  if (log_ != nullptr)
    EndTerm(MakeError(ErrorCode::kLeaderNotAvailable,
                      "the partition has a newer leader epoch", "try again"));
  log_ = log;
  epoch_ = epoch;
  Compare(std::nullopt);
  if (calls_ == nullptr || log_->producers().open().empty()) return;
  Inquire(log_->facts().log_end);
  ArmInquiry();
}

void TransactionGate::EndTerm(const absl::Status& why) {
  log_ = nullptr;
  ++term_;
  comparing_.clear();
  retrying_.clear();
  inquiry_armed_ = false;
  for (const auto& [key, admission] : std::exchange(admissions_, {})) {
    for (const ProducedBatch& batch : admission.held)
      owner_->Refuse(batch, why);
  }
}

TransactionGate::Verdict TransactionGate::CheckMarker(
    const ProducedBatch& batch) {
  const BatchTransaction& marker = *batch.transaction;
  const ProducerId producer = batch.header.producer_id;
  if (!marker.orphan.has_value()) {
    // A probe may come from a new coordinator.
    if (marker.number == kNoTransaction)
      Compare(CoordinatorOfProducer(producer));
    const absl::Status aborted =
        AbortUnmarked(producer, marker, /*unwritten=*/false);
    if (!aborted.ok()) {
      owner_->Refuse(batch, aborted);
      return Verdict::kTaken;
    }
  }
  const log::ProducerEntry* const entry = log_->FindEntry(producer);
  if (marker.orphan.has_value()) {
    if (entry == nullptr ||
        entry->transaction_first_offset != marker.orphan->value())
      return Verdict::kRepeated;
  } else {
    if (!IsLater(marker.number, LastMarkerOf(entry))) return Verdict::kRepeated;
    // The window may have forgotten the last marker, and then got these
    // batches.
    if (entry != nullptr && entry->epoch > marker.epoch)
      return Verdict::kRepeated;
  }
  const auto begin = admissions_.lower_bound({producer, kNoProducerEpoch});
  for (auto each = begin;
       each != admissions_.end() && each->first.first == producer; ++each) {
    const std::optional<TransactionNumber> admitted = each->second.number;
    if (!marker.orphan.has_value() && admitted.has_value() &&
        IsLater(*admitted, marker.number))
      return Verdict::kRepeated;
  }
  for (auto each = begin;
       each != admissions_.end() && each->first.first == producer;) {
    each->second.marked = marker.number;
    each->second.number.reset();
    each =
        each->second.held.empty() ? admissions_.erase(each) : std::next(each);
  }
  return Verdict::kAppend;
}

absl::Status TransactionGate::CheckBatch(const ProducedBatch& batch) const {
  const record::BatchHeader& header = batch.header;
  const log::ProducerEntry* const entry = log_->FindEntry(header.producer_id);
  // First, because clients recover only from this error (KAFKA-19690).
  if (entry != nullptr && entry->epoch > header.producer_epoch) {
    return MakeError(
        ErrorCode::kInvalidProducerEpoch,
        absl::StrCat("the transaction of producer ", header.producer_id.value(),
                     " with epoch ", header.producer_epoch.value(),
                     " has ended"),
        "abort the transaction, which tells whether the producer may continue");
  }
  if (batch.transaction == nullptr || calls_ == nullptr) {
    return MakeError(ErrorCode::kInvalidTransactionState,
                     "the batch belongs to a transaction, but the request "
                     "names no transactional id",
                     "set the transactional id in the request");
  }
  if ((entry == nullptr || !entry->IsOpen()) &&
      log_->producers().open().size() >= kOpenTransactionsMax) {
    return MakeError(ErrorCode::kNotEnoughReplicas,
                     absl::StrCat("the partition has ", kOpenTransactionsMax,
                                  " open transactions, which is the limit"),
                     "try again when some have ended");
  }
  return absl::OkStatus();
}

TransactionGate::Verdict TransactionGate::Check(ProducedBatch* batch) {
  if (batch->header.IsControl()) return CheckMarker(*batch);
  const absl::Status checked = CheckBatch(*batch);
  if (!checked.ok()) {
    if (CodeOf(checked) == ErrorCode::kInvalidProducerEpoch)
      Compare(CoordinatorOfProducer(batch->header.producer_id));
    owner_->Refuse(*batch, checked);
    return Verdict::kTaken;
  }
  ArmInquiry();
  const Key key(batch->header.producer_id, batch->header.producer_epoch);
  Admission& admission = admissions_[key];
  admission.used = true;
  admission.lowest_sequence =
      std::min(admission.lowest_sequence, batch->header.base_sequence);
  const uint64_t connection = batch->transaction->connection;
  if (admission.number.has_value() && admission.held.empty() &&
      admission.connection == connection) {
    // A client that gets a new epoch for each transaction begins with 0.
    if (batch->transaction->adds ||
        batch->header.base_sequence > admission.lowest_sequence)
      batch->any_first_sequence = false;
    return Verdict::kAppend;
  }
  if (admission.held.empty()) {
    transaction::Call call;
    call.set_transactional_id(batch->transaction->id);
    *call.mutable_producer() =
        transaction::IncarnationOf(key.first.value(), key.second.value());
    *call.mutable_admit()->add_participants() =
        transaction::Participant{key_}.ToMessage();
    call.mutable_admit()->set_add(batch->transaction->adds);
    if (connection != 0) {
      auto* const origin = call.mutable_admit()->mutable_origin();
      origin->mutable_connection()->set_number(connection);
      origin->mutable_connection()->set_newest(
          batch->transaction->newest_connection);
      origin->set_use(internal::v1::RequestOrigin::USE_BATCHES);
      origin->set_fingerprint(batch->header.base_sequence);
      origin->set_arrival(absl::ToInt64Nanoseconds(batch->arrived));
    }
    const bool known = log_->FindEntry(key.first) != nullptr;
    call.mutable_admit()->set_log_is_open(known &&
                                          log_->FindEntry(key.first)->IsOpen());
    Ask(std::move(call), [this, key, known](const auto& answer) {
      if (!answer.ok() || !known || log_->FindEntry(key.first) != nullptr)
        return OnAdmitted(key, answer);
      // A held batch may repeat one of an earlier transaction, and the log
      // would no longer notice that (I1). A client sends only new batches
      // again.
      OnAdmitted(
          key, MakeError(ErrorCode::kNotEnoughReplicas,
                         "it has forgotten the producer while the batch waited",
                         "send the batch again"));
    });
  }
  admission.held.push_back(std::move(*batch));
  return Verdict::kTaken;
}

void TransactionGate::OnAdmitted(
    const Key& key, const absl::StatusOr<transaction::Answer>& answer) {
  Admission& admission = admissions_.at(key);
  const uint64_t connection = admission.held.front().transaction->connection;
  absl::Status refusal = answer.status();
  if (answer.ok()) {
    const TransactionNumber number(answer->transaction_number());
    if (IsLater(number, admission.marked) &&
        IsLater(number, LastMarkerOf(log_->FindEntry(key.first)))) {
      const uint64_t term = term_;
      refusal = AbortUnmarked(
          key.first,
          {.epoch = key.second,
           .marked_epoch = LeaderEpoch(answer->marked_end().leader_epoch()),
           .marked_end = Offset(answer->marked_end().offset())},
          answer->first_admission());
      if (term != term_) return;
      if (refusal.ok()) {
        admission.number = number;
        admission.connection = connection;
      }
    } else {
      Compare(CoordinatorOfProducer(key.first));
      refusal = MakeError(
          ErrorCode::kInvalidProducerEpoch,
          "the transaction has ended before the batch could be appended",
          "abort the transaction, which tells whether the producer may "
          "continue");
    }
  } else if (IsRetriable(CodeOf(refusal))) {
    // All clients repeat a batch after this code, and know that it is not
    // stored.
    refusal =
        MakeError(ErrorCode::kNotEnoughReplicas,
                  absl::StrCat("the partition could not join the transaction: ",
                               refusal.message()),
                  HintOf(refusal));
  }
  for (ProducedBatch& batch : std::exchange(admission.held, {})) {
    if (refusal.ok() || batch.transaction->connection != connection) {
      owner_->Produce(std::move(batch));
    } else {
      owner_->Refuse(batch, refusal);
    }
  }
}

void TransactionGate::Ask(transaction::Call call, TransactionDone done) {
  const bool urgent = !call.has_compare();
  calls_->Call(
      std::move(call), kAdmissionPatience,
      [this, loop = loop_, weak = std::weak_ptr(owner_->Share()), term = term_,
       urgent,
       done = std::move(done)](absl::StatusOr<transaction::Answer> answer) {
        loop->PostAlways(
            [this, weak, term, urgent, done, answer = std::move(answer)] {
              const std::shared_ptr<void> owner = weak.lock();
              if (owner == nullptr || term != term_) return;
              // This broker may be cut off from the others. Without appends,
              // only a probe shows that, so that another replica can take over.
              if (urgent && IsRetriable(CodeOf(answer.status())))
                owner_->ConfirmLeadership(epoch_, [](const absl::Status&) {});
              if (term == term_) done(answer);
            });
      });
}

void TransactionGate::ArmInquiry() {
  if (std::exchange(inquiry_armed_, true)) return;
  loop_->After(
      calls_->inquiry_interval(), [this, weak = std::weak_ptr(owner_->Share()),
                                   term = term_, end = log_->facts().log_end] {
        const std::shared_ptr<void> owner = weak.lock();
        if (owner == nullptr || term != term_) return;
        inquiry_armed_ = false;
        // A later batch asks again.
        for (auto each = admissions_.begin(); each != admissions_.end();) {
          const bool idle = !std::exchange(each->second.used, false) &&
                            each->second.held.empty();
          each = idle ? admissions_.erase(each) : std::next(each);
        }
        Inquire(end);
        if (!admissions_.empty() || !log_->producers().open().empty())
          ArmInquiry();
      });
}

void TransactionGate::Inquire(Offset end) {
  for (const auto& open : log_->producers().open()) {
    if (open.first >= end) break;
    transaction::Call call;
    call.mutable_producer()->set_producer_id(open.second.value());
    *call.mutable_inquire() = transaction::Participant{key_}.ToMessage();
    Ask(std::move(call), [this, open](const auto& answer) {
      if (answer.ok() && !answer->found()) AbortOrphan(open.second, open.first);
    });
  }
}

void TransactionGate::AbortOrphan(ProducerId producer, Offset first) {
  // The marker has usually arrived meanwhile, here or at a newer leader.
  if (!log_->producers().open().contains(first)) return;
  const auto abort = [this, producer, first,
                      term = term_](const absl::Status& confirmed) {
    if (!confirmed.ok()) return;
    // Not at once, because the leader is in the middle of its confirmations.
    loop_->PostAlways([this, owner = owner_->Share(), producer, first, term] {
      // After a failure, the next inquiry tries again.
      if (term == term_ && TryAbort(producer, first, [](const auto&) {}))
        owner_->OnOrphanAborted(producer, first);
    });
  };
  owner_->ConfirmLeadership(epoch_, abort);
}

bool TransactionGate::TryAbort(ProducerId producer, Offset first,
                               CallbackSink::Done done) {
  if (!log_->producers().open().contains(first)) return false;
  const uint64_t term = term_;
  const log::ProducerEntry* const entry = log_->FindEntry(producer);
  owner_->Produce(MarkerBatch(
      {producer, entry->epoch, LastMarkerOf(entry), /*commit=*/false},
      {.orphan = first}, loop_->clock(), std::move(done)));
  return term == term_ && !log_->producers().open().contains(first);
}

absl::Status TransactionGate::AbortUnmarked(ProducerId producer,
                                            const BatchTransaction& known,
                                            bool unwritten) {
  std::map<Offset, ProducerId> unmarked;
  const log::ProducerEntry* const entry = log_->FindEntry(producer);
  // All batches of a transaction have one epoch.
  if (entry != nullptr && entry->IsOpen() &&
      (unwritten || entry->epoch < known.epoch))
    unmarked[Offset(entry->transaction_first_offset)] = producer;
  // Only a later leader must have all that was committed.
  if (known.marked_end > Offset(0) && known.marked_epoch < epoch_ &&
      (known.marked_end > log_->facts().log_end ||
       log_->EpochAt(known.marked_end.Plus(-1)) > known.marked_epoch)) {
    const auto kept = log_->EndOfEpoch(known.marked_epoch);
    const Offset from =
        kept.has_value() ? kept->second : log_->facts().log_start;
    if (reported_ < known.marked_epoch) {
      reported_ = known.marked_epoch;
      owner_->OnMarkersLost(from);
    }
    for (const auto& [first, other] : log_->producers().open()) {
      if (first < from &&
          CoordinatorOfProducer(other) == CoordinatorOfProducer(producer))
        unmarked[first] = other;
    }
  }
  for (const auto& open : unmarked) {
    // A deposed leader may only have missed the marker. Its own marker is then
    // never committed.
    const auto report = [this, weak = std::weak_ptr(owner_->Share()),
                         open](const absl::StatusOr<ProduceReceipt>& receipt) {
      const std::shared_ptr<void> owner = weak.lock();
      if (owner != nullptr && receipt.ok() && !receipt->duplicate)
        owner_->OnOrphanAborted(open.second, open.first);
    };
    if (!TryAbort(open.second, open.first, report)) {
      return MakeError(ErrorCode::kNotEnoughReplicas,
                       "the partition cannot yet abort an earlier transaction, "
                       "whose marker it has lost",
                       "try again");
    }
  }
  return absl::OkStatus();
}

void TransactionGate::Compare(std::optional<PartitionIndex> only,
                              absl::Duration pause) {
  if (calls_ == nullptr || (only.has_value() && comparing_.contains(*only)))
    return;
  std::map<PartitionIndex, transaction::Call> calls;
  for (const log::ProducerEntry& entry : log_->producers().Entries()) {
    const PartitionIndex coordinator = CoordinatorOfProducer(entry.id);
    if (!IsTransactionalProducer(entry.id) ||
        only.value_or(coordinator) != coordinator ||
        (!entry.IsOpen() && LastMarkerOf(&entry) == kNoTransaction))
      continue;
    transaction::Call& call = calls[coordinator];
    *call.mutable_producer() =
        transaction::IncarnationOf(entry.id.value(), entry.epoch.value());
    auto* const added = call.mutable_compare()->add_entries();
    *added->mutable_producer() = call.producer();
    added->set_last_number(entry.coordinator_epoch);
  }
  for (auto& [index, call] : calls) {
    comparing_.insert(index);
    Ask(std::move(call),
        [this, coordinator = index, pause](const auto& answer) {
          comparing_.erase(coordinator);
          // Brokers of earlier versions refuse the call for good.
          if (!IsRetriable(CodeOf(answer.status())) ||
              !retrying_.insert(coordinator).second)
            return;
          loop_->After(pause, [this, weak = std::weak_ptr(owner_->Share()),
                               term = term_, coordinator, pause] {
            const std::shared_ptr<void> owner = weak.lock();
            if (owner == nullptr || term != term_) return;
            retrying_.erase(coordinator);
            Compare(coordinator, std::min(2 * pause, kComparePauseMax));
          });
        });
  }
}

}  // namespace barnabas::broker
