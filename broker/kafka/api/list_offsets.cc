// ListOffsets: finds the start, the end or the offset of a time in partitions.
#include <algorithm>
#include <map>
#include <memory>
#include <string_view>
#include <utility>

#include "broker/kafka/api/record_apis.h"
#include "broker/kafka/partitions.h"
#include "broker/requests/offsets_for_times.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {
namespace {

// The values of `timestamp` that are no times.
constexpr int64_t kLatestOffset = -1;
constexpr int64_t kEarliestOffset = -2;
constexpr int64_t kLargestTimestamp = -3;
constexpr int64_t kEarliestLocalOffset = -4;
constexpr int64_t kLatestRemoteOffset = -5;
constexpr int64_t kEarliestPendingUpload = -6;

kafka::Version FirstVersionWith(int64_t timestamp) {
  if (timestamp >= kEarliestOffset) return 0;
  if (timestamp == kLargestTimestamp) return 7;
  if (timestamp == kEarliestLocalOffset) return 8;
  if (timestamp == kLatestRemoteOffset) return 9;
  return timestamp == kEarliestPendingUpload ? 11 : kafka::kNoVersion;
}

bool SearchesLog(const kafka::ListOffsetsRequest::Partition& asked) {
  return asked.timestamp >= 0 || asked.timestamp == kLargestTimestamp;
}

ReadStatus FindListedOffset(const KafkaCall& call,
                            const std::shared_ptr<Partition>& partition,
                            const kafka::ListOffsetsRequest::Partition& asked,
                            Isolation isolation,
                            kafka::ListOffsetsResponse::Partition* result) {
  ASSIGN_OR_RETURN(
      const Partition::Positions now,
      partition->Serve(LeaderEpochOfRequest(asked.current_leader_epoch)));
  if (asked.timestamp == kEarliestOffset ||
      asked.timestamp == kEarliestLocalOffset) {
    const Offset start =
        asked.timestamp == kEarliestOffset ? now.log_start : now.local_start;
    result->offset = start.value();
    result->leader_epoch =
        partition->EpochAt(start)
            .value_or(start < now.local_start ? kNoLeaderEpoch : now.epoch)
            .value();
    return absl::OkStatus();
  }
  if (SearchesLog(asked)) {
    const std::optional<int64_t> time =
        asked.timestamp >= 0 ? std::make_optional(asked.timestamp)
                             : std::nullopt;
    ASSIGN_OR_RETURN(const auto match,
                     FindCommittedTime(call.context(), partition, time));
    if (match.has_value() && (match->offset < now.EndFor(isolation) ||
                              now.EndFor(isolation) == now.high_watermark)) {
      *result = {asked.partition_index, kafka::Error::kNone,
                 match->timestamp_ms, match->offset.value(),
                 match->epoch.value()};
      return absl::OkStatus();
    }
  } else if (asked.timestamp != kLatestOffset) {
    if (!now.remote.HasRecords()) return absl::OkStatus();
    const bool last = asked.timestamp == kLatestRemoteOffset;
    result->offset = now.remote.end.value() - (last ? 1 : 0);
    result->leader_epoch =
        (last ? now.remote.last_epoch
              : partition->EpochAt(now.remote.end).value_or(now.epoch))
            .value();
    return absl::OkStatus();
  }
  if (!now.end_known) {
    result->error_code =
        call.Count(call.version() >= 5 ? kafka::Error::kOffsetNotAvailable
                                       : kafka::Error::kLeaderNotAvailable);
  } else if (asked.timestamp == kLatestOffset) {
    result->offset = now.EndFor(isolation).value();
    result->leader_epoch = now.epoch.value();
  }
  return absl::OkStatus();
}

// No topic has a longer name, and comparing all of it would take long.
std::string_view NameKeyOf(std::string_view name) {
  return name.substr(0, kTopicNameLengthMax + 1);
}

// Replies, or returns a download that the reply needs; see ReadAttempt.
SharedDownload TryReplyWithOffsets(KafkaCall& call,
                                   const kafka::ListOffsetsRequest& request,
                                   bool may_wait) {
  SharedDownload awaited;
  std::map<std::pair<std::string_view, int32_t>, int32_t> mentions;
  for (const auto& topic : request.topics) {
    for (const auto& asked : topic.partitions)
      ++mentions[{NameKeyOf(topic.name), asked.partition_index}];
  }
  const image::ClusterImage image = call.context().table->image();
  kafka::ListOffsetsResponse response;
  for (const kafka::ListOffsetsRequest::Topic& named : request.topics) {
    const auto topic =
        FindKafkaTopic(call, v1::OPERATION_DESCRIBE, image, named.name);
    response.topics.push_back({named.name});
    for (const kafka::ListOffsetsRequest::Partition& asked : named.partitions) {
      kafka::ListOffsetsResponse::Partition result{asked.partition_index};
      if (mentions[{NameKeyOf(named.name), asked.partition_index}] > 1) {
        result.error_code = call.Count(kafka::Error::kInvalidRequest);
      } else if (call.version() < FirstVersionWith(asked.timestamp)) {
        result.error_code = call.Count(kafka::Error::kUnsupportedVersion);
      } else {
        const auto partition =
            FindKafkaPartition(call, image, topic, asked.partition_index);
        const ReadStatus status =
            partition.ok() ? FindListedOffset(call, *partition, asked,
                                              request.isolation_level != 0
                                                  ? Isolation::kCommitted
                                                  : Isolation::kUncommitted,
                                              &result)
                           : partition.status();
        if (may_wait && status.download() != nullptr) {
          awaited = status.download();
        } else if (!status.ok()) {
          result.error_code = call.ErrorOf(status.WithoutWaiting());
        }
      }
      response.topics.back().partitions.push_back(result);
    }
  }
  if (awaited == nullptr) call.Reply(response);
  return awaited;
}

}  // namespace

void ServeListOffsets(const KafkaCallPtr& call,
                      kafka::ListOffsetsRequest request) {
  const bool searches = std::any_of(
      request.topics.begin(), request.topics.end(), [](const auto& topic) {
        return std::any_of(topic.partitions.begin(), topic.partitions.end(),
                           SearchesLog);
      });
  if (!searches) {
    TryReplyWithOffsets(*call, request, /*may_wait=*/false);
    return;
  }
  // A connection has only one such request at a time, which limits the tasks.
  call->reading_loop().PostAlways(
      [call, request = std::move(request)]() mutable {
        RunWithDownloads(&call->reading_loop(), kDownloadTimeout,
                         [call, request = std::move(request)](bool may_wait) {
                           return TryReplyWithOffsets(*call, request, may_wait);
                         });
      });
}

}  // namespace barnabas::broker
