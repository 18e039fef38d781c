// Waits until the running brokers have applied a change of the metadata.
//
// Only the broker that forwards a change has applied it when it answers.
// Kafka's clients may ask another broker next, and some fail for an unknown
// topic. The wait calls DescribeCluster, which needs no right, on all brokers
// at once. It does not ask a broker again that has failed to answer.
//
// Errors: REQUEST_TIMED_OUT with the addresses that may lack the change.
#ifndef BARNABAS_TOOLS_CLI_FRAME_BROKER_WAIT_H_
#define BARNABAS_TOOLS_CLI_FRAME_BROKER_WAIT_H_

#include <cstdint>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "client/client_options.h"

namespace barnabas::cli {

struct BrokerWaitTimeouts {
  // Silent brokers together delay a command by this time.
  absl::Duration answer = absl::Milliseconds(500);
  // Brokers that answer with old metadata delay it by this time.
  absl::Duration total = absl::Seconds(2);
};

// With a `version` of 0, it waits for the highest version that a broker has.
absl::Status AwaitMetadataVersion(const client::ClientOptions& options,
                                  int64_t version,
                                  const BrokerWaitTimeouts& timeouts);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_FRAME_BROKER_WAIT_H_
