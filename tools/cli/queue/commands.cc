#include "tools/cli/queue/commands.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "client/admin/queue_admin.h"
#include "client/queue/lease_table.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/values.h"

namespace barnabas::cli {

Argument QueueArgument(std::string* queue) {
  // Queues and groups share their names. The completer tells them apart by the
  // command.
  return {.name = "QUEUE",
          .help = "The queue.",
          .set = SetName(queue),
          .completes = CompletionKind::kGroup};
}

Setter SetQueueTime(std::optional<absl::Duration>* target, absl::Duration min) {
  return [target, min](const std::string& text) -> absl::Status {
    ASSIGN_OR_RETURN(const absl::Duration time, ParseDuration(text));
    if (time < min || time > client::kQueueTimeMax) {
      return UsageError(absl::StrCat(
          "\"", text, "\" is not between ", absl::FormatDuration(min), " and ",
          absl::FormatDuration(client::kQueueTimeMax)));
    }
    *target = time;
    return absl::OkStatus();
  };
}

int32_t MillisecondsOf(std::optional<absl::Duration> time) {
  return static_cast<int32_t>(
      absl::ToInt64Milliseconds(time.value_or(absl::ZeroDuration())));
}

absl::Status WithReadRightHint(const absl::Status& status) {
  constexpr std::string_view kDescribe = " --operation describe ";
  std::string hint = HintOf(status);
  const size_t at = hint.find(kDescribe, hint.find("acl create --allow "));
  if (at == std::string::npos) return status;
  return WithHint(status,
                  hint.replace(at, kDescribe.size(), " --operation read "));
}

absl::StatusOr<std::unique_ptr<client::QueueAdmin>> ConnectQueues(
    const Session& session) {
  ASSIGN_OR_RETURN(const auto options, ClientOptionsFor(session));
  return std::make_unique<client::QueueAdmin>(options);
}

absl::StatusOr<v1::DescribeQueueResponse> LookUpQueue(
    client::QueueAdmin& queues, const std::string& queue) {
  v1::DescribeQueueRequest request;
  request.set_queue(queue);
  return queues.DescribeQueue(request);
}

std::string RetryText(const v1::Retries& retries) {
  return absl::FormatDuration(absl::Milliseconds(retries.duration_ms()));
}

Command QueueCommands() {
  Command queue{.name = "queue",
                .aliases = {"queues"},
                .summary = "Share records among workers, with retries"};
  queue.details =
      "Any number of workers share the topics of a queue, and acknowledge\n"
      "each record separately. A record that fails too often becomes a dead\n"
      "letter.\n"
      "  barnabas queue create emails --topic signups\n"
      "  barnabas queue work emails -j 8 -- ./send-mail\n"
      "  barnabas queue dead emails\n"
      "  barnabas queue redrive emails";
  queue.children = {QueueCreate(), QueueList(),   QueueDescribe(),
                    QueueAlter(),  QueueWork(),   QueueReceive(),
                    QueueSettle(), QueueDead(),   QueueRedrive(),
                    QueuePause(),  QueueResume(), QueueReset(),
                    QueueDelete()};
  // Other systems have these names. The help does not list them.
  queue.children.push_back(
      {.name = "purge", .refused = "barnabas queue reset QUEUE --to end"});
  queue.children.push_back(
      {.name = "retry", .refused = "barnabas queue redrive QUEUE"});
  return queue;
}

}  // namespace barnabas::cli
