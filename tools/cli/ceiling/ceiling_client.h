// CeilingClient: the client of `bench ceiling`.
//
// It sends prepared messages on a raw stream with a limited window, or receives
// and checksums what the server reads from its files, or measures the round
// trip of a small message. Each measurement blocks until the stream has ended.
// Errors: the status of the stream; DEADLINE_EXCEEDED after `deadline`.
#ifndef BARNABAS_TOOLS_CLI_CEILING_CEILING_CLIENT_H_
#define BARNABAS_TOOLS_CLI_CEILING_CEILING_CLIENT_H_

#include <grpcpp/support/byte_buffer.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "storage/env/histogram.h"

namespace barnabas::cli {

struct CeilingLoad {
  // "host:port" of the server.
  std::string target;
  int64_t message_bytes = 1024 * 1024;
  // Limit of unacknowledged bytes.
  int64_t window_bytes = 4 * 1024 * 1024;
  int64_t total_bytes = 0;
  absl::Duration deadline = absl::Minutes(5);
};

struct CeilingFigure {
  int64_t bytes = 0;
  int64_t messages = 0;
  absl::Duration elapsed;
};

// Measures from the first message sent to the last one acknowledged.
absl::StatusOr<CeilingFigure> MeasureProduceCeiling(const CeilingLoad& load);

// Measures the round trip of single messages in nanoseconds, `count` times
// after as many for warming up.
absl::StatusOr<env::HistogramSnapshot> MeasureRoundTrip(const CeilingLoad& load,
                                                        int64_t count);

// Measures from the request to the last checksum.
absl::StatusOr<CeilingFigure> MeasureFetchCeiling(const CeilingLoad& load);

// A produce stream whose caller decides when to send. A paced client uses it,
// and so does a server for each of its followers. It is thread-safe.
class CeilingSender {
 public:
  // Both run on gRPC's threads, and may call the sender.
  struct Callbacks {
    // Receives the total number of acknowledged messages.
    std::function<void(int64_t)> acknowledged;
    // Runs once, after Close or a failure.
    std::function<void(const absl::Status&)> ended;
  };

  static std::unique_ptr<CeilingSender> Open(const std::string& target,
                                             absl::Duration deadline,
                                             Callbacks callbacks);

  // Waits until the stream has ended, so call Close first.
  virtual ~CeilingSender() = default;

  // Queues a message. The caller limits the unacknowledged messages.
  virtual void Send(const grpc::ByteBuffer& message) = 0;
  // Ends the stream after the queued messages.
  virtual void Close() = 0;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_CEILING_CEILING_CLIENT_H_
