// `mirror verify`, and the comparison of records that a promotion needs.
#ifndef BARNABAS_TOOLS_CLI_MIRROR_VERIFY_H_
#define BARNABAS_TOOLS_CLI_MIRROR_VERIFY_H_

#include "absl/status/status.h"
#include "tools/cli/frame/command.h"
#include "tools/cli/frame/session.h"
#include "tools/cli/mirror/connection.h"
#include "tools/mirror/link.h"

namespace barnabas::cli {

Command MirrorVerifyCommand();

// Compares the records up to the ends of the copies. With `only_ends`, it reads
// only the first and last records of each partition. A difference is
// CORRUPT_RECORD. Any other error means that the result is unknown.
absl::Status VerifyRecords(Session& session, const OpenMirror& open,
                           const mirror::CopiedTopics& topics, bool only_ends);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_MIRROR_VERIFY_H_
