#include "broker/requests/offsets_for_times.h"

#include <memory>
#include <optional>

#include "broker/requests/partition_entries.h"
#include "broker/requests/partition_reader.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {

ReadStatusOr<std::optional<log::PartitionLog::TimeMatch>> FindCommittedTime(
    const BrokerContext& context, const std::shared_ptr<Partition>& partition,
    std::optional<int64_t> timestamp_ms) {
  const absl::StatusOr<Partition::Positions> now =
      partition->Serve(std::nullopt);
  RETURN_IF_ERROR(context.fallback->ForReader(partition, now.status()));
  const auto found = FindTime(*partition, timestamp_ms);
  if (found.download() != nullptr) return found.status();
  const auto& match = found.WithoutWaiting();
  RETURN_IF_ERROR(context.fallback->ForReader(partition, match.status()));
  if (match->has_value() && (*match)->offset >= now->high_watermark)
    return std::nullopt;
  return match;
}

ReadStatus OffsetsForTimes(const BrokerContext& context,
                           const access::Caller& caller,
                           const v1::OffsetsForTimesRequest& request,
                           v1::OffsetsForTimesResponse* response) {
  SharedDownload download;
  const absl::Status filled =
      FillEntries(context, caller, request, response,
                  [&](const auto& partition, auto* entry) -> absl::Status {
                    const auto found = FindCommittedTime(
                        context, partition, request.timestamp_ms());
                    if (download == nullptr) download = found.download();
                    ASSIGN_OR_RETURN(const auto match, found.WithoutWaiting());
                    if (!match.has_value()) return absl::OkStatus();
                    entry->set_offset(match->offset.value());
                    entry->set_timestamp_ms(match->timestamp_ms);
                    entry->set_leader_epoch(match->epoch.value());
                    return absl::OkStatus();
                  });
  if (download != nullptr) return ReadStatus::Pending(download);
  return filled;
}

}  // namespace barnabas::broker
