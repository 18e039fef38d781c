#include "broker/access/offsets_for_times.h"

#include <memory>
#include <optional>

#include "broker/access/partition_entries.h"
#include "broker/access/partition_reader.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {
namespace {

absl::Status Find(const BrokerContext& context,
                  const std::shared_ptr<Partition>& partition,
                  int64_t timestamp_ms, v1::PartitionTimeOffset* found) {
  const absl::StatusOr<Partition::Positions> now =
      partition->Serve(std::nullopt);
  RETURN_IF_ERROR(context.fallback->ForReader(partition, now.status()));
  const absl::StatusOr<std::optional<log::PartitionLog::TimeMatch>> looked_up =
      FindTime(*partition, timestamp_ms);
  RETURN_IF_ERROR(context.fallback->ForReader(partition, looked_up.status()));
  const std::optional<log::PartitionLog::TimeMatch>& match = *looked_up;
  // Do not return records above the high watermark.
  if (!match.has_value() || match->offset >= now->high_watermark) {
    return absl::OkStatus();
  }
  found->set_offset(match->offset.value());
  found->set_timestamp_ms(match->timestamp_ms);
  found->set_leader_epoch(match->epoch.value());
  return absl::OkStatus();
}

}  // namespace

absl::Status OffsetsForTimes(const BrokerContext& context,
                             const access::Caller& caller,
                             const v1::OffsetsForTimesRequest& request,
                             v1::OffsetsForTimesResponse* response) {
  return FillEntries(context, caller, request, response,
                     [&](const auto& partition, auto* entry) {
                       return Find(context, partition, request.timestamp_ms(),
                                   entry);
                     });
}

}  // namespace barnabas::broker
