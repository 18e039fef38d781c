// The environment variables with which `queue work` describes a record.
//
// A variable cannot contain a NUL byte, and the system limits its size. A part
// of a record that does not fit is left out as a whole, so that no command acts
// on a shortened key. The functions are pure.
#ifndef BARNABAS_TOOLS_CLI_QUEUE_JOB_VARIABLES_H_
#define BARNABAS_TOOLS_CLI_QUEUE_JOB_VARIABLES_H_

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "barnabas/v1/queues.pb.h"
#include "client/queue/queue_job.h"
#include "tools/cli/formats/field_text.h"

namespace barnabas::cli {

// Linux grants a program at least 128 KiB for arguments and variables.
inline constexpr size_t kJobVariableBytesMax = 16 * size_t{1024};

HeaderList HeaderListOf(const v1::Record& record);

// Returns `inherited` with the variables of this delivery, as NAME=VALUE.
// Inherited variables about another record are removed. `decoded_key` replaces
// the stored key in KEY, but not in KEY_BASE64.
std::vector<std::string> JobVariables(
    std::vector<std::string> inherited, const std::string& queue,
    const client::QueueJob& job,
    const std::optional<std::string>& decoded_key = std::nullopt);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_QUEUE_JOB_VARIABLES_H_
