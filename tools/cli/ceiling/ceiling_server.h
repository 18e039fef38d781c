// CeilingServer: the server of `bench ceiling`, which measures the limits of
// gRPC and the disk.
//
// Its raw streams do only what every broker must do. For produce, it computes
// the checksum of each message and appends its slices to new files in turn, as
// many as the run has partitions. For fetch, it reads these files into pooled
// buffers and sends them by reference. There are no batches, offsets, indexes
// or settings, so no broker can be faster.
//
// "/barnabas.Ceiling/Produce" receives messages and returns total counts.
// "/barnabas.Ceiling/Fetch" receives a request and then total counts of
// received bytes, and returns messages until the files end. Errors are those of
// FileSystem, as the status of the stream.
#ifndef BARNABAS_TOOLS_CLI_CEILING_CEILING_SERVER_H_
#define BARNABAS_TOOLS_CLI_CEILING_CEILING_SERVER_H_

#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "storage/env/file.h"

namespace barnabas::cli {

class CeilingServer {
 public:
  struct Options {
    env::FileSystem* files = nullptr;
    // Directory for the files, which are removed at the end.
    std::string directory;
    // Number of files, equal to the number of partitions of the compared run.
    int64_t file_count = 1;
    // Whether to acknowledge only synced data.
    bool sync = false;
    // "host:port" of the servers that must also acknowledge each message.
    std::vector<std::string> followers;
  };

  // Listens on a free loopback port.
  static absl::StatusOr<std::unique_ptr<CeilingServer>> Start(
      const Options& options);

  virtual ~CeilingServer() = default;

  virtual int port() const = 0;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_CEILING_CEILING_SERVER_H_
