// The command "queue" and its subcommands.
//
// See command.h for the returned types.
#ifndef BARNABAS_TOOLS_CLI_QUEUE_COMMANDS_H_
#define BARNABAS_TOOLS_CLI_QUEUE_COMMANDS_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "barnabas/v1/queues.pb.h"
#include "tools/cli/frame/command.h"

namespace barnabas::client {
class QueueAdmin;
}  // namespace barnabas::client

namespace barnabas::cli {

// All subcommands.
Command QueueCommands();

Command QueueCreate();
Command QueueAlter();
Command QueuePause();
Command QueueResume();
Command QueueReset();
Command QueueDelete();
Command QueueList();
Command QueueDescribe();
Command QueueDead();
Command QueueRedrive();
Command QueueReceive();
Command QueueSettle();
Command QueueWork();

// The argument QUEUE.
Argument QueueArgument(std::string* queue);
// Sets a time from `min` to 12 hours, the limit of leases and delays.
Setter SetQueueTime(std::optional<absl::Duration>* target, absl::Duration min);
// Returns a time that such a setter has checked. 0 if there is none.
int32_t MillisecondsOf(std::optional<absl::Duration> time);

// A server names only the first right that is missing. If that is DESCRIBE, the
// returned hint grants READ, which includes it.
absl::Status WithReadRightHint(const absl::Status& status);

absl::StatusOr<std::unique_ptr<client::QueueAdmin>> ConnectQueues(
    const Session& session);
absl::StatusOr<v1::DescribeQueueResponse> LookUpQueue(
    client::QueueAdmin& queues, const std::string& queue);

// How long a failing record is retried, such as "1h7m3s".
std::string RetryText(const v1::Retries& retries);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_QUEUE_COMMANDS_H_
