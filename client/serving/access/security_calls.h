// The parts of the service Security that brokers and controllers share.
// Thread-safe.
#ifndef BARNABAS_CLIENT_SERVING_ACCESS_SECURITY_CALLS_H_
#define BARNABAS_CLIENT_SERVING_ACCESS_SECURITY_CALLS_H_

#include <cstdint>
#include <functional>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "barnabas/v1/security.pb.h"
#include "metadata/access/rules.h"
#include "storage/env/event_loop.h"

namespace barnabas::rpc {

v1::WhoAmIResponse DescribeCaller(const access::Rules& rules,
                                  const access::Caller& caller);

// Replaces the passwords by verifiers on a worker, and calls `done` once, on
// any thread. It checks the right first, because hashing takes long. Errors:
// PERMISSION_DENIED, INVALID_REQUEST, LIMIT_EXCEEDED, OVERLOADED.
void DeriveVerifiers(
    const access::Rules& rules, const access::Caller& caller,
    const v1::AlterUsersRequest& request, env::WorkerPool* workers,
    const std::function<void(absl::StatusOr<v1::AlterUsersRequest>)>& done);

// A peer listener is open if it accepts plaintext outside loopback.
inline constexpr char kOpenPeerListener[] =
    "its peer listener accepts plaintext outside loopback, so everybody who "
    "reaches it can act as a node";
inline constexpr char kOpenPeerListenerHint[] =
    "give all nodes `tls` with the mode require";

// For a node with such a listener. Error: INVALID_REQUEST.
absl::Status CheckForced(const v1::SetAuthorizationRequest& request,
                         int32_t node);

}  // namespace barnabas::rpc

#endif  // BARNABAS_CLIENT_SERVING_ACCESS_SECURITY_CALLS_H_
