// Redrive: gives the dead letters of a queue back to its workers.
//
// It reads the letters that no earlier redrive has passed, up to the end that
// the dead-letter topic has at the start. It makes the original records
// unfinished again (Requeue), so other readers of the topics see nothing new.
// Only then it commits its position, so an interrupted redrive may repeat
// records but loses none. Two redrives of a queue at the same time repeat
// records too.
//
// It blocks. `queue redrive` and the console call it. It uses a consumer and
// may use a producer, so pass a user's token in the options, not as CallToken.
#ifndef BARNABAS_TOOLS_CLI_QUEUE_REDRIVE_H_
#define BARNABAS_TOOLS_CLI_QUEUE_REDRIVE_H_

#include <cstdint>
#include <functional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/client_options.h"

namespace barnabas::cli {

struct RedriveOptions {
  std::string queue = {};
  // Only counts what a redrive would do.
  bool dry_run = false;
  // If the log no longer has a record, appends the copy to the record's topic.
  // All readers of that topic get it.
  bool republish = false;
  // Passes the letters that are neither requeued nor republished. Otherwise
  // such a letter stops its partition of the dead-letter topic.
  bool skip = false;
  // Gets the position of each skipped letter and the reason. May be empty.
  std::function<void(const std::string&)> on_skipped = nullptr;
  // Gets a warning about letters that were removed before a redrive. The next
  // redrive does not repeat it. May be empty.
  std::function<void(const std::string&)> on_removed = nullptr;
  // How long to wait for workers while a partition has no room for a further
  // unfinished record.
  absl::Duration room_timeout = absl::ZeroDuration();
  // Gets one text for each partition at which the redrive waits, or would wait
  // without a dry run. May be empty.
  std::function<void(const std::string&)> on_wait = nullptr;
  // Ends the redrive early if it returns true. May be empty.
  std::function<bool()> cancelled = nullptr;
};

struct RedriveResult {
  std::string dead_letter_topic;
  int64_t requeued = 0;
  // The record was unfinished before, for example because it has two letters.
  int64_t already_unfinished = 0;
  int64_t republished = 0;
  int64_t skipped = 0;
  // Whether `cancelled` has ended the redrive.
  bool cancelled = false;
  // The first error that has left letters behind. The next redrive continues
  // with them.
  absl::Status stopped;
};

// Returns an error only if nothing was changed.
absl::StatusOr<RedriveResult> Redrive(const client::ClientOptions& client,
                                      const RedriveOptions& options);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_QUEUE_REDRIVE_H_
