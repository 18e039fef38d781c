#include "tools/cli/mirror/queue_reset.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"

namespace barnabas::cli {
namespace {

struct PlannedQueueReset {
  std::string queue;
  mirror::PartitionName partition;
  mirror::QueuePosition position;
  int64_t state_version = 0;
};

// Whether a reset would change nothing, not even a delay or a delivery count.
bool IsAtPosition(const v1::QueueProgress& progress,
                  const mirror::QueuePosition& position) {
  return mirror::PositionOf(progress) == position &&
         progress.next_offset() == position.next &&
         std::all_of(progress.records().begin(), progress.records().end(),
                     [](const v1::UnfinishedRecord& record) {
                       return record.state() == v1::UNFINISHED_STATE_WAITING &&
                              record.delivery_count() == 0;
                     });
}

absl::StatusOr<std::vector<PlannedQueueReset>> ReadQueueResets(
    QueueCluster& standby, const std::string& queue,
    const CopiesByName& topics) {
  ASSIGN_OR_RETURN(const QueuePositions stored,
                   standby.Positions(queue, topics));
  // This call also makes each partition without progress store its start. While
  // it is held, that is the log start, whatever the settings say.
  ASSIGN_OR_RETURN(const auto described, standby.Describe(queue, topics));
  std::vector<PlannedQueueReset> resets;
  if (!described.has_value()) return resets;
  for (const v1::QueueProgress& one : described->partitions()) {
    if (!topics.contains(one.topic())) continue;
    const mirror::PartitionName name{one.topic(), one.partition()};
    // Another command may have promoted the topic, and workers may use it.
    if (!IsHeldPartition(one))
      return standby.About(
          queue, MakeError(ErrorCode::kTransactionBusy,
                           "the leader of " + name.ToString() +
                               " does not hold the queue",
                           "barnabas mirror describe " +
                               topics.at(one.topic()).copy().mirror()));
    const auto position = stored.find(name);
    if (position != stored.end() && !position->second.removed &&
        !IsAtPosition(one, position->second))
      resets.push_back({queue, name, position->second,
                        topics.at(one.topic()).copy().state_version()});
  }
  return resets;
}

absl::Status SendQueueReset(client::QueueAdmin& admin,
                            const PlannedQueueReset& reset,
                            const v1::Position& position) {
  v1::ResetQueueRequest request;
  request.set_queue(reset.queue);
  request.set_topic(reset.partition.topic);
  request.add_partitions(reset.partition.partition);
  *request.mutable_position() = position;
  request.mutable_standby()->set_state_version(reset.state_version);
  request.mutable_standby()->mutable_unfinished()->Assign(
      reset.position.unfinished.begin(), reset.position.unfinished.end());
  request.mutable_standby()->mutable_requeued()->Assign(
      reset.position.requeued.begin(), reset.position.requeued.end());
  ASSIGN_OR_RETURN(const auto reply, admin.ResetQueue(request));
  for (const v1::QueueReset& one : reply.partitions())
    RETURN_IF_ERROR(FromProto(one.error()));
  return absl::OkStatus();
}

absl::Status CarryOutQueueReset(client::QueueAdmin& admin,
                                const PlannedQueueReset& reset) {
  v1::Position position;
  position.set_offset(reset.position.next);
  const absl::Status moved = SendQueueReset(admin, reset, position);
  if (CodeOf(moved) != ErrorCode::kOffsetOutOfRange) return moved;
  // Retention has passed the position, or this cluster has lost records.
  position.set_start(true);
  return SendQueueReset(admin, reset, position);
}

}  // namespace

absl::Status ResetToPositions(QueueCluster& standby,
                              const std::vector<std::string>& queues,
                              const CopiesByName& topics) {
  std::vector<std::vector<PlannedQueueReset>> planned(queues.size());
  RETURN_IF_ERROR(RunAllInParallel(queues.size(), [&](size_t i) {
    ASSIGN_OR_RETURN(planned[i], ReadQueueResets(standby, queues[i], topics));
    return absl::OkStatus();
  }));
  std::vector<PlannedQueueReset> resets;
  for (auto& each : planned)
    std::ranges::move(each, std::back_inserter(resets));
  return RunAllInParallel(resets.size(), [&](size_t i) {
    return standby.About(
        resets[i].queue,
        WithContext(CarryOutQueueReset(standby.queues(), resets[i]),
                    resets[i].partition.ToString()));
  });
}

}  // namespace barnabas::cli
