// What `topic restore` checks and asks about before it changes anything.
//
// The functions only read, and block. They pass over what the caller may not
// see, because the restore does not need these rights.
#ifndef BARNABAS_TOOLS_CLI_TOPIC_RESTORE_CHECKS_H_
#define BARNABAS_TOOLS_CLI_TOPIC_RESTORE_CHECKS_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "barnabas/v1/mirrors.pb.h"
#include "barnabas/v1/remote.pb.h"
#include "client/admin/admin.h"
#include "client/admin/group_admin.h"

namespace barnabas::cli {

// Returns the queues that deliver the records of `topic`.
absl::StatusOr<std::vector<std::string>> FindQueuesOf(
    const client::ClientOptions& options, const std::string& topic);

// Returns the groups that have offsets in `topic`, but none in `backup`.
absl::StatusOr<std::vector<std::string>> FindUnsavedGroups(
    client::GroupAdmin& groups, const std::string& topic,
    const v1::DescribeBackupResponse& backup);

// Checks the name of the restored topic, and the settings of the user.
absl::Status CheckRestoredTopic(
    client::Admin& admin, const std::string& topic,
    const std::vector<std::pair<std::string, std::string>>& settings);

// Returns an error if the restore of `wanted` could not end at present.
absl::Status CheckRestoreCanEnd(client::Admin& admin, const std::string& topic,
                                const v1::MirrorTopicChange& wanted,
                                int32_t replicas);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_TOPIC_RESTORE_CHECKS_H_
