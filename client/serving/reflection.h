// The service for server reflection, which needs no credentials.
//
// gRPC's own service parses requests of any size, and uses a thread for each
// stream. This one ends a stream with MESSAGE_TOO_LARGE if a request is longer
// than any name can be.
#ifndef BARNABAS_CLIENT_SERVING_REFLECTION_H_
#define BARNABAS_CLIENT_SERVING_REFLECTION_H_

#include <grpcpp/impl/service_type.h>

#include <memory>
#include <string>
#include <vector>

namespace barnabas::rpc {

// `services` are the full names of the other services of the listener.
std::unique_ptr<grpc::Service> MakeReflectionService(
    std::vector<std::string> services);

}  // namespace barnabas::rpc

#endif  // BARNABAS_CLIENT_SERVING_REFLECTION_H_
