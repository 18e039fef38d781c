// MemoryLog: a real log on a simulated disk, which takes batches as a follower.
#ifndef BARNABAS_TESTS_STORAGE_REMOTE_MEMORY_LOG_H_
#define BARNABAS_TESTS_STORAGE_REMOTE_MEMORY_LOG_H_

#include <glog/logging.h>

#include <memory>
#include <string_view>

#include "storage/log/partition_log.h"
#include "tests/support/batches.h"
#include "tests/support/fault_files.h"

namespace barnabas::remote {

struct MemoryLog {
  MemoryLog(const env::Clock* clock, int64_t segment_bytes) {
    CHECK(files.CreateDirectory("log").ok());
    log::PartitionLog::Options options{
        .files = &files, .clock = clock, .directory = "log"};
    options.config.segment_bytes = segment_bytes;
    options.config.offset_gaps = true;
    log = log::PartitionLog::Open(options).value();
  }

  Offset end() const { return log->facts().log_end; }
  void Append(std::string_view batch) {
    const absl::Status status =
        log->AppendAsFollower({support::HeaderOf(batch), {&batch, 1}});
    CHECK(status.ok()) << status;
  }

  support::FaultFiles files;
  std::shared_ptr<log::PartitionLog> log;
};

}  // namespace barnabas::remote

#endif  // BARNABAS_TESTS_STORAGE_REMOTE_MEMORY_LOG_H_
