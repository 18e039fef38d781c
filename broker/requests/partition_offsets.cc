#include "broker/requests/partition_offsets.h"

#include <algorithm>

#include "broker/requests/partition_entries.h"
#include "broker/requests/partition_reader.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {
namespace {

// A part of the log that cannot be read counts as records. Its readers get the
// error.
bool HasNothingToRead(const Partition& partition, int64_t position,
                      const v1::PartitionOffsets& offsets) {
  const OffsetRange unread{Offset(std::max(position, offsets.log_start())),
                           Offset(offsets.high_watermark())};
  if (unread.begin >= unread.end) return unread.begin == unread.end;
  const auto log = partition.Log();
  return log.ok() && !(*log)->MayHaveRecords(unread).value_or(true);
}

}  // namespace

absl::Status DescribeOffsets(const Partition& partition,
                             v1::PartitionOffsets* offsets) {
  ASSIGN_OR_RETURN(const Partition::Positions now,
                   partition.Serve(std::nullopt));
  RETURN_IF_ERROR(CheckEndKnown(partition, now));
  offsets->set_log_start(now.log_start.value());
  offsets->set_high_watermark(now.high_watermark.value());
  offsets->set_log_end(now.log_end.value());
  offsets->set_durable_end(now.durable_end.value());
  offsets->set_leader_epoch(now.epoch.value());
  offsets->set_size_bytes(now.size_bytes);
  if (now.remote.HasRecords()) {
    offsets->set_local_start(now.local_start.value());
    offsets->set_remote_end(now.remote.end.value());
    offsets->set_remote_bytes(now.remote.size_bytes);
  }
  offsets->set_last_stable_offset(now.stable_end.value());
  if (now.held_by.has_value())
    offsets->set_blocking_producer_id(now.held_by->value());
  return absl::OkStatus();
}

absl::Status AddEpochStarts(const Partition& partition,
                            v1::PartitionOffsets* offsets) {
  constexpr int kEpochsMax = 64;
  RETURN_IF_ERROR(partition.Log().status());
  Offset end(offsets->log_end());
  for (int i = 0; i < kEpochsMax; ++i) {
    const std::optional<LeaderEpoch> epoch = partition.EpochAt(end.Plus(-1));
    if (!epoch.has_value()) break;
    const auto before = partition.EndOfEpoch(epoch->Plus(-1));
    end = std::max(before.has_value() ? before->second : Offset(0),
                   Offset(offsets->log_start()));
    (*offsets->mutable_epoch_starts())[epoch->value()] = end.value();
  }
  return absl::OkStatus();
}

absl::Status ListOffsets(const BrokerContext& context,
                         const access::Caller& caller,
                         const v1::ListOffsetsRequest& request,
                         v1::ListOffsetsResponse* response) {
  return FillEntries(context, caller, request, response,
                     [&](const auto& partition, auto* entry) -> absl::Status {
                       RETURN_IF_ERROR(DescribeOffsets(*partition, entry));
                       const auto position =
                           request.positions().find(entry->partition());
                       if (position != request.positions().end())
                         entry->set_nothing_to_read(HasNothingToRead(
                             *partition, position->second, *entry));
                       if (!request.include_epochs()) return absl::OkStatus();
                       return AddEpochStarts(*partition, entry);
                     });
}

}  // namespace barnabas::broker
