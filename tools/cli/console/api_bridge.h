// The requests /api/SERVICE/METHOD, which are unary calls to the cluster.
#ifndef BARNABAS_TOOLS_CLI_CONSOLE_API_BRIDGE_H_
#define BARNABAS_TOOLS_CLI_CONSOLE_API_BRIDGE_H_

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/admin/raw_client.h"
#include "google/protobuf/descriptor.h"
#include "tools/cli/console/api_call.h"

namespace barnabas::cli {

// Finds one of the methods that the page uses, by "SERVICE/METHOD".
absl::StatusOr<const google::protobuf::MethodDescriptor*> FindPageMethod(
    const std::string& name);

// Request and reply are protobuf's JSON. Sizes and offsets are those of all
// brokers.
absl::Status CallMethod(const google::protobuf::MethodDescriptor& method,
                        const std::string& json, client::RawClient& raw,
                        const ApiCall& call);

// The request /api/deletions. It takes a v1::AlterConfig, and replies with the
// stored records that this change would delete.
absl::Status PreviewDeletions(const std::string& json, const ApiCall& call);

// Replies with the lines of DiffLines for the versions "from" and "to" of a
// "subject".
absl::Status CompareSchemas(const ApiCall& call);

// The request /api/redrive. It takes "queue", "dryRun", "republish" and "skip",
// as in RedriveOptions, and ends after 60 s or when the browser leaves. The
// last "progress" of the reply has `done` and the counts. A "problem" before it
// says why letters were left behind.
absl::Status RedriveLetters(const ApiCall& call);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_CONSOLE_API_BRIDGE_H_
