// The part of TransactionCore that finds out whether it or a partition has lost
// records, for example by a restore (T18).
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "broker/transaction/transaction_core.h"
#include "proto/types/status_macros.h"

namespace barnabas::transaction {
namespace {

// Leaders compare their logs soon after a change, and all at about one time.
constexpr absl::Duration kIdIndexLife = absl::Minutes(1);
constexpr size_t kIndexedIdsMax = 100 * size_t{1000};

}  // namespace

TransactionCore::Producer* TransactionCore::FindStored(int64_t producer_id) {
  if (!ids_.has_value()) {
    ids_.emplace();
    table_.Scan(
        IdKey(""), "", [&](std::string_view key, std::string_view bytes) {
          const auto value =
              table_.Checked(Parse<internal::v1::TransactionalIdValue>(bytes));
          if (!value.has_value()) return false;
          ids_->emplace(value->producer().producer_id(), IdInKey(key));
          // The newest producers stay.
          if (ids_->size() > kIndexedIdsMax) ids_->erase(ids_->begin());
          return true;
        });
  }
  ids_until_ = now_.monotonic + kIdIndexLife;
  const auto found = ids_->find(producer_id);
  if (found == ids_->end()) return nullptr;
  Producer& producer = Use(found->second);
  return producer.value.producer().producer_id() == producer_id ? &producer
                                                                : nullptr;
}

void TransactionCore::Compare(const internal::v1::CompareCall& call) {
  for (const internal::v1::CompareCall::Entry& entry : call.entries()) {
    const int64_t producer_id = entry.producer().producer_id();
    const int64_t serial = (producer_id - kTransactionalProducersBegin) / 64;
    if (serial > last_serial_ ||
        (serial > earlier_serial_ && serial < first_own_serial_)) {
      earlier_serial_ = serial;
      last_serial_ = std::max(last_serial_, serial);
      forgotten_.emplace_back();
      continue;
    }
    // Epochs and decisions are stored before any log gets them.
    Producer* const producer = FindStored(producer_id);
    if (producer == nullptr ||
        (entry.producer().epoch() <= producer->value.producer().epoch() &&
         !IsLater(TransactionNumber(entry.last_number()),
                  TransactionNumber(producer->value.last_number()))))
      continue;
    // Other logs may be further ahead, but none knows a new producer id.
    Decide(*producer, /*commit=*/false, Successor::kNextId,
           "its coordinator has lost records");
    forgotten_.push_back(producer->id);
  }
}

bool TransactionCore::IsFirstAdmission(Producer& producer, const Call& call) {
  const Transaction* const open = producer.Open();
  return open != nullptr && open->admitted.has_value() &&
         call.admit().participants_size() == 1 &&
         !open->admitted->contains(
             Participant::From(call.admit().participants(0)));
}

void TransactionCore::NoteAdmission(Producer& producer, const Call& call,
                                    Reply& reply) const {
  // The caller is a client, and not a leader.
  if (call.has_connection() && !call.admit().has_log_is_open()) return;
  for (const Participant& participant : reply.participants) {
    auto& admitted = producer.Open()->admitted;
    if (admitted.has_value()) admitted->insert(participant);
    *reply.answer->mutable_marked_end() = ends_.Of(participant.partition);
  }
}

absl::StatusOr<TransactionCore::Reply> TransactionCore::AdmitInRound(
    Producer& producer, const Call& call) {
  ASSIGN_OR_RETURN(Reply reply, Admit(producer, call));
  reply.answer->set_first_admission(IsFirstAdmission(producer, call));
  NoteAdmission(producer, call, reply);
  return reply;
}

}  // namespace barnabas::transaction
