// CeilingProduce: the server side of a produce stream of `bench ceiling`
// (ceiling_server.h).
//
// It computes the checksum of each message, appends its slices to the files in
// turn, and returns the total count. With sync, it responds after the sync,
// which one thread does for everything appended meanwhile (group commit). It
// sends each message to its followers first, and responds only after them. It
// runs on gRPC's threads and deletes itself at the end. Errors end the stream.
#ifndef BARNABAS_TOOLS_CLI_CEILING_CEILING_PRODUCE_H_
#define BARNABAS_TOOLS_CLI_CEILING_CEILING_PRODUCE_H_

#include <grpcpp/generic/async_generic_service.h>

#include <string>
#include <vector>

#include "tools/cli/ceiling/ceiling_files.h"

namespace barnabas::cli {

// `files` must outlive the stream. `followers` are "host:port" of other
// servers.
grpc::ServerGenericBidiReactor* NewCeilingProduce(
    const CeilingFiles* files, bool sync,
    const std::vector<std::string>& followers);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_CEILING_CEILING_PRODUCE_H_
