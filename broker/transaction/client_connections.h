// Recognises the late requests of Kafka clients that keep their epoch (T7).
//
// Such a request does not name its transaction, so one that the client has
// given up looks like a part of the next transaction. The coordinator therefore
// remembers the connections that the client still uses. It refuses a request on
// any other connection with an error that clients retry. Only a client that
// reads that connection repeats the request.
//
//   event                                         the connection is then
//   a request in the first transaction of an epoch        trusted
//   a request, and it is newer than the trusted ones      trusted
//   a refused request comes again                         trusted
//   the client ends a transaction on it                   trusted
//   a newer one to its broker has the same use            not trusted
//   the client aborts on another one                      not trusted
#ifndef BARNABAS_BROKER_TRANSACTION_CLIENT_CONNECTIONS_H_
#define BARNABAS_BROKER_TRANSACTION_CLIENT_CONNECTIONS_H_

#include "absl/status/status.h"
#include "barnabas/internal/v1/transaction_state.pb.h"

namespace barnabas::transaction {

using internal::v1::ClientConnections;
using internal::v1::RequestOrigin;

// Beyond this number the oldest entries are dropped, which costs a retry.
inline constexpr int kConnectionEntriesMax = 256;

// Whether TryTrust would return true and change nothing.
bool IsTrusted(const ClientConnections& known, const RequestOrigin& origin);
// Returns false if the client must repeat the request.
bool TryTrust(const RequestOrigin& origin, ClientConnections* known);
// The error for that request.
absl::Status MayBeLate();
void OnTransactionEnded(const RequestOrigin& origin, bool commit,
                        ClientConnections* known);

}  // namespace barnabas::transaction

#endif  // BARNABAS_BROKER_TRANSACTION_CLIENT_CONNECTIONS_H_
