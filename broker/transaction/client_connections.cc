#include "broker/transaction/client_connections.h"

#include <algorithm>
#include <cstdint>
#include <set>

#include "proto/types/error.h"

namespace barnabas::transaction {
namespace {

using Origins = google::protobuf::RepeatedPtrField<RequestOrigin>;

constexpr int kRefusalsPerConnectionMax = 8;

// Numbers of connections are comparable within one run of a broker.
bool IsSameBroker(const RequestOrigin& a, const RequestOrigin& b) {
  return a.broker_id() == b.broker_id() && a.broker_epoch() == b.broker_epoch();
}

bool IsSameConnection(const RequestOrigin& a, const RequestOrigin& b) {
  return IsSameBroker(a, b) &&
         a.connection().number() == b.connection().number();
}

bool IsOpenedAfter(const RequestOrigin& origin, const RequestOrigin& earlier) {
  return IsSameBroker(origin, earlier) &&
         origin.connection().number() > earlier.connection().newest();
}

template <typename Predicate>
void EraseOrigins(Origins* list, Predicate erases) {
  list->erase(std::remove_if(list->begin(), list->end(), erases), list->end());
}

void AddOrigin(const RequestOrigin& origin, Origins* list) {
  if (list->size() >= kConnectionEntriesMax) list->erase(list->begin());
  *list->Add() = origin;
}

bool IsInUse(const ClientConnections& known, const RequestOrigin& origin) {
  if (!known.has_ended()) return true;
  for (const RequestOrigin& refused : known.refused()) {
    // Brokers repeat their calls too, but with the same time of arrival.
    const bool again =
        IsSameConnection(origin, refused) &&
        origin.fingerprint() == refused.fingerprint() &&
        (origin.arrival() == 0 || origin.arrival() != refused.arrival());
    if (again || IsOpenedAfter(origin, refused)) return true;
  }
  bool compared = false;
  bool newer = true;
  for (const RequestOrigin& trusted : known.trusted()) {
    if (IsSameConnection(origin, trusted)) return true;
    if (!IsSameBroker(origin, trusted)) continue;
    compared = true;
    newer &= IsOpenedAfter(origin, trusted);
  }
  // A client that commits has repeated its requests on another connection.
  return compared ? newer : !known.has_aborted();
}

// The batches of a request are refused together. After any error, kafkajs uses
// the sequences of all of them for other records, which would be dropped as
// duplicates of a stored batch.
bool IsPartOfRefused(const ClientConnections& known,
                     const RequestOrigin& origin) {
  return origin.arrival() != 0 &&
         std::any_of(known.refused().begin(), known.refused().end(),
                     [&](const RequestOrigin& each) {
                       return IsSameConnection(origin, each) &&
                              each.arrival() == origin.arrival();
                     });
}

void Trust(RequestOrigin origin, ClientConnections* known) {
  std::set<uint64_t> replaced;
  for (const RequestOrigin& trusted : known->trusted()) {
    if (IsSameBroker(origin, trusted) && trusted.use() == origin.use() &&
        trusted.connection().number() < origin.connection().number())
      replaced.insert(trusted.connection().number());
  }
  EraseOrigins(known->mutable_trusted(), [&](const RequestOrigin& each) {
    return each.broker_id() == origin.broker_id() &&
           (!IsSameBroker(origin, each) ||
            replaced.contains(each.connection().number()) ||
            (IsSameConnection(origin, each) && each.use() == origin.use()));
  });
  origin.clear_fingerprint();
  origin.clear_arrival();
  AddOrigin(origin, known->mutable_trusted());
}

}  // namespace

bool IsTrusted(const ClientConnections& known, const RequestOrigin& origin) {
  if (IsPartOfRefused(known, origin)) return false;
  return std::any_of(known.trusted().begin(), known.trusted().end(),
                     [&](const RequestOrigin& each) {
                       return IsSameConnection(origin, each) &&
                              each.use() == origin.use();
                     });
}

bool TryTrust(const RequestOrigin& origin, ClientConnections* known) {
  if (IsTrusted(*known, origin)) return true;
  if (IsInUse(*known, origin)) {
    Trust(origin, known);
    return !IsPartOfRefused(*known, origin);
  }
  // The first ones stay, because a client repeats its requests in order.
  int count = 0;
  for (RequestOrigin& refused : *known->mutable_refused()) {
    if (IsSameConnection(origin, refused) &&
        ++count == kRefusalsPerConnectionMax) {
      refused = origin;
      return false;
    }
  }
  AddOrigin(origin, known->mutable_refused());
  return false;
}

absl::Status MayBeLate() {
  return MakeError(ErrorCode::kTransactionBusy,
                   "the request came on a connection that its client may have "
                   "given up in an earlier transaction",
                   "repeat the request");
}

void OnTransactionEnded(const RequestOrigin& origin, bool commit,
                        ClientConnections* known) {
  known->set_has_ended(true);
  known->clear_refused();
  if (!commit) {
    known->set_has_aborted(true);
    known->clear_trusted();
  }
  Trust(origin, known);
}

}  // namespace barnabas::transaction
