// Says which jobs of queues a command is about to discard.
#ifndef BARNABAS_TOOLS_CLI_QUEUE_UNFINISHED_JOBS_H_
#define BARNABAS_TOOLS_CLI_QUEUE_UNFINISHED_JOBS_H_

#include <string>
#include <vector>

#include "barnabas/v1/queues.pb.h"
#include "client/client_options.h"

namespace barnabas::cli {

// Returns an empty text if the queue has finished all records of the topic.
std::string UnfinishedJobsText(const v1::DescribeQueueResponse& queue,
                               const std::string& topic);

// Returns a warning for each queue that the deletion of `topics` harms. A
// failed lookup is a warning too, because the deletion does not depend on it.
// The function blocks.
std::vector<std::string> WarningsForDeletion(
    client::ClientOptions options, const std::vector<std::string>& topics);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_QUEUE_UNFINISHED_JOBS_H_
