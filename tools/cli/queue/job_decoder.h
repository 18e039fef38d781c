// JobDecoder: converts the key and value of a job to JSON, for `queue work
// --decode` and `queue receive --decode`.
//
// It tells the faults of a record from those of the registry, because only the
// former may cost a job a delivery. It is thread-safe, and its calls block.
#ifndef BARNABAS_TOOLS_CLI_QUEUE_JOB_DECODER_H_
#define BARNABAS_TOOLS_CLI_QUEUE_JOB_DECODER_H_

#include <optional>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "barnabas/v1/queues.pb.h"
#include "client/client_options.h"
#include "tools/cli/records/schema_cache.h"

namespace barnabas::cli {

class JobDecoder {
 public:
  struct Decoded {
    // Each is absent if that part stays as stored.
    std::optional<std::string> key;
    std::optional<std::string> value;
    // Why the record cannot be decoded. It is UNKNOWN_SCHEMA if an import may
    // still add the schema.
    absl::Status fault;
  };

  explicit JobDecoder(client::ClientOptions options);

  // Fails if the registry does not answer, or refuses access to the schema.
  absl::StatusOr<Decoded> Decode(const std::string& topic,
                                 const v1::Record& job);

 private:
  // No other lock of the command is taken while this one is held.
  absl::Mutex mutex_;
  SchemaCache schemas_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_QUEUE_JOB_DECODER_H_
