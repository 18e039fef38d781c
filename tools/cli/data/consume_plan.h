// ConsumePlan: the partitions to read, with start and stop offsets.
//
// It converts topics, -p and -o, with calls to the cluster. Errors:
// UNKNOWN_TOPIC, UNKNOWN_PARTITION, those of the calls.
#ifndef BARNABAS_TOOLS_CLI_DATA_CONSUME_PLAN_H_
#define BARNABAS_TOOLS_CLI_DATA_CONSUME_PLAN_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/admin/admin.h"
#include "client/consumer/consumer.h"
#include "tools/cli/formats/offset_spec.h"

namespace barnabas::cli {

struct ConsumeSelection {
  std::vector<std::string> topics = {};
  // All partitions if empty.
  std::vector<int32_t> partitions = {};
  OffsetSpec offsets = {};
  // Stop at the present end of the logs.
  bool until_end = false;
  bool read_uncommitted = false;
  // Continue after damaged records that no replica has.
  bool skip_damaged = false;
};

struct PlannedPartition {
  client::ConsumerPartition partition;
  client::StartAt from;
  // The offset at which to stop, if any.
  std::optional<int64_t> until = {};
};

absl::StatusOr<std::vector<PlannedPartition>> PlanConsume(
    client::Admin& admin, const ConsumeSelection& wish);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_DATA_CONSUME_PLAN_H_
