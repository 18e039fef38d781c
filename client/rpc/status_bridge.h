// Converts between grpc::Status and absl::Status with an ErrorCode.
//
// A failed call contains a google.rpc.Status in the trailer
// `grpc-status-details-bin`, where gRPC libraries of all languages look for
// details: the barnabas.v1.Error, ErrorInfo{reason, domain "barnabas"},
// RetryInfo if there is a delay, and Help if there is a hint. Clients and
// servers use the same functions.
//
// FromGrpc(ToGrpc(s)) keeps code, message, hint and detail. Texts are shortened
// to 1 KiB. If all details together exceed 5 KiB, only the Error is sent,
// because many HTTP/2 peers accept 8 KiB of headers. A status without details,
// from gRPC itself or a proxy, keeps its code and text; CodeOf returns the
// closest ErrorCode.
#ifndef BARNABAS_CLIENT_RPC_STATUS_BRIDGE_H_
#define BARNABAS_CLIENT_RPC_STATUS_BRIDGE_H_

#include <grpcpp/support/status.h>

#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"

namespace barnabas::rpc {

grpc::Status ToGrpc(const absl::Status& status);
absl::Status FromGrpc(const grpc::Status& status);

// Returns the code and the hint of a status from ToGrpc as plain trailers, for
// clients that cannot decode the details. The hint is shortened so that all
// trailers together fit in 8 KiB.
std::vector<std::pair<std::string, std::string>> PlainTrailersOf(
    const grpc::Status& status);

}  // namespace barnabas::rpc

#endif  // BARNABAS_CLIENT_RPC_STATUS_BRIDGE_H_
