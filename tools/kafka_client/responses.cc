#include "tools/kafka_client/responses.h"

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"

namespace barnabas::kafka_client {
namespace {

// Assigns the partitions of a response to the positions of its request.
template <typename Partition>
class PartitionMatch {
 public:
  explicit PartitionMatch(const Positions& positions, bool by_name = true)
      : positions_(positions), found_(positions.size()) {
    awaited_.reserve(positions.size());
    for (size_t i = 0; i < positions.size(); ++i) {
      const mirror::SourcePosition& each = positions[i];
      awaited_[Key(by_name ? each.name.topic : each.topic_id,
                   each.name.partition)] = i;
    }
  }

  absl::Status Add(const std::string& topic,
                   const std::vector<Partition>& partitions,
                   int32_t Partition::*index) {
    for (const Partition& partition : partitions) {
      const auto entry = awaited_.extract(Key(topic, partition.*index));
      if (entry.empty())
        return WrongResponse(
            absl::StrCat("has a repeated or unrequested partition: ", topic,
                         "[", partition.*index, "]"));
      found_[entry.mapped()] = &partition;
    }
    return absl::OkStatus();
  }

  // Calls `convert` for the partitions without an error.
  template <typename T, typename Convert>
  Results<T> Finish(Convert convert) const {
    Results<T> results;
    results.reserve(found_.size());
    for (const Partition* partition : found_) {
      const mirror::SourcePosition& position = positions_[results.size()];
      if (partition == nullptr) {
        results.push_back(WrongResponse("lacks " + position.name.ToString()));
      } else if (partition->error_code == kafka::Error::kNone) {
        results.push_back(convert(*partition, position));
      } else if constexpr (requires { partition->error_message; }) {
        results.push_back(StatusOf(partition->error_code,
                                   position.name.ToString(),
                                   partition->error_message));
      } else {
        results.push_back(
            StatusOf(partition->error_code, position.name.ToString()));
      }
    }
    return results;
  }

 private:
  using Key = std::pair<std::string_view, int32_t>;

  const Positions& positions_;
  absl::flat_hash_map<Key, size_t> awaited_;
  std::vector<const Partition*> found_;
};

absl::StatusOr<int64_t> CheckedOffset(int64_t offset,
                                      const mirror::SourcePosition& position) {
  // The upper bound lets callers add to offsets without an overflow.
  if (offset >= 0 && offset <= int64_t{1} << 62) return offset;
  return WrongResponse(absl::StrCat("has the offset ", offset, " for ",
                                    position.name.ToString()));
}

absl::StatusOr<mirror::SourceTopic> TopicOf(
    const kafka::MetadataResponse::Topic& topic) {
  mirror::SourceTopic result{
      .error = StatusOf(topic.error_code, "the topic " + *topic.name)};
  if (result.error.ok() && topic.partitions.empty())
    result.error = WrongResponse("has no partitions for " + *topic.name);
  if (!result.error.ok()) return result;
  if (!topic.topic_id.IsNil()) result.id = topic.topic_id.ToString();
  result.leaders.resize(topic.partitions.size());
  std::vector<bool> seen(topic.partitions.size());
  for (const auto& partition : topic.partitions) {
    const int32_t index = partition.partition_index;
    if (index < 0 || index >= std::ssize(seen) || seen[index])
      return WrongResponse("lacks or repeats a partition of " + *topic.name);
    seen[index] = true;
    // The error of a partition concerns a follower, or the leader is -1.
    result.leaders[index] = {std::max(partition.leader_id, -1),
                             std::max(partition.leader_epoch, -1)};
  }
  return result;
}

absl::StatusOr<mirror::FetchedPartition> FetchedPartitionOf(
    const kafka::FetchResponse::Partition& partition,
    const mirror::SourcePosition& position) {
  mirror::FetchedPartition result;
  ASSIGN_OR_RETURN(result.log_start,
                   CheckedOffset(partition.log_start_offset, position));
  ASSIGN_OR_RETURN(result.stable_end,
                   CheckedOffset(partition.last_stable_offset, position));
  ASSIGN_OR_RETURN(result.high_watermark,
                   CheckedOffset(partition.high_watermark, position));
  // Kafka reads the high watermark first, so the stable end can be newer.
  result.high_watermark = std::max(result.high_watermark, result.stable_end);
  if (partition.records) result.batches = partition.records->bytes;
  if (result.batches.empty() && partition.preferred_read_replica >= 0 &&
      partition.preferred_read_replica != position.leader.broker)
    return MakeError(ErrorCode::kUnsupportedFeature,
                     "the source sends readers of " + position.name.ToString() +
                         " to a follower",
                     "let its replica.selector.class choose the leader for "
                     "clients without a rack");
  if (partition.aborted_transactions) {
    for (const auto& aborted : *partition.aborted_transactions)
      result.aborted.push_back({aborted.producer_id, aborted.first_offset});
  }
  return result;
}

}  // namespace

absl::StatusOr<mirror::SourceTopics> TopicsOf(
    const kafka::MetadataResponse& response,
    const std::vector<std::string>& names) {
  const std::set<std::string_view> named(names.begin(), names.end());
  mirror::SourceTopics topics;
  for (const auto& topic : response.topics) {
    if (!topic.name || !IsUtf8(*topic.name))
      return WrongResponse("has a topic without a valid name");
    if (topics.contains(*topic.name) ||
        (!named.empty() && !named.contains(*topic.name)))
      return WrongResponse("has a repeated or unrequested topic: " +
                           *topic.name);
    ASSIGN_OR_RETURN(mirror::SourceTopic result, TopicOf(topic));
    if (named.empty()) {
      if (topic.is_internal || absl::IsNotFound(result.error) ||
          absl::IsPermissionDenied(result.error))
        continue;
      RETURN_IF_ERROR(result.error);
    }
    topics[*topic.name] = std::move(result);
  }
  for (const std::string& name : names) {
    if (!topics.contains(name))
      topics[name].error = WrongResponse("lacks the topic " + name);
  }
  return topics;
}

absl::StatusOr<Results<int64_t>> BoundsOf(
    const kafka::ListOffsetsResponse& response, const Positions& positions) {
  using Partition = kafka::ListOffsetsResponse::Partition;
  PartitionMatch<Partition> match(positions);
  for (const auto& topic : response.topics)
    RETURN_IF_ERROR(
        match.Add(topic.name, topic.partitions, &Partition::partition_index));
  return match.Finish<int64_t>(
      [](const Partition& found, const auto& position) {
        return CheckedOffset(found.offset, position);
      });
}

absl::StatusOr<Results<mirror::EpochEnd>> EpochEndsOf(
    const kafka::OffsetForLeaderEpochResponse& response,
    const Positions& positions) {
  using Partition = kafka::OffsetForLeaderEpochResponse::Partition;
  PartitionMatch<Partition> match(positions);
  for (const auto& topic : response.topics)
    RETURN_IF_ERROR(
        match.Add(topic.topic, topic.partitions, &Partition::partition));
  return match.Finish<mirror::EpochEnd>(
      [](const Partition& found,
         const auto& position) -> absl::StatusOr<mirror::EpochEnd> {
        if (found.leader_epoch < 0 || found.end_offset == -1)
          return mirror::EpochEnd();
        if (found.leader_epoch > position.epoch)
          return WrongResponse("has a later epoch than requested for " +
                               position.name.ToString());
        ASSIGN_OR_RETURN(const int64_t end,
                         CheckedOffset(found.end_offset, position));
        return mirror::EpochEnd{found.leader_epoch, end};
      });
}

absl::StatusOr<mirror::Fetched> FetchedOf(
    const Reply<kafka::FetchRequest>& response, const Positions& positions,
    bool by_name) {
  RETURN_IF_ERROR(StatusOf(response.error_code, "a fetch"));
  mirror::Fetched fetched{{}, by_name, response.keeper};
  if (response.responses.empty() && response.throttle_time_ms > 0)
    return fetched;
  using Partition = kafka::FetchResponse::Partition;
  PartitionMatch<Partition> match(positions, by_name);
  for (const auto& topic : response.responses)
    RETURN_IF_ERROR(match.Add(by_name ? topic.topic : topic.topic_id.ToString(),
                              topic.partitions, &Partition::partition_index));
  fetched.partitions.reserve(positions.size());
  for (auto& result :
       match.Finish<mirror::FetchedPartition>(FetchedPartitionOf)) {
    fetched.partitions.push_back(
        result.ok() ? std::move(*result)
                    : mirror::FetchedPartition{result.status()});
  }
  return fetched;
}

absl::StatusOr<Results<int64_t>> BaseOffsetsOf(
    const kafka::ProduceResponse& response, const Positions& positions) {
  using Partition = kafka::ProduceResponse::Partition;
  PartitionMatch<Partition> match(positions);
  for (const auto& topic : response.responses)
    RETURN_IF_ERROR(
        match.Add(topic.name, topic.partition_responses, &Partition::index));
  return match.Finish<int64_t>(
      [](const Partition& found, const auto& position) {
        return CheckedOffset(found.base_offset, position);
      });
}

absl::Status CheckCommitted(const kafka::OffsetCommitResponse& response,
                            const Positions& positions) {
  using Partition = kafka::OffsetCommitResponse::Partition;
  PartitionMatch<Partition> match(positions);
  for (const auto& topic : response.topics)
    RETURN_IF_ERROR(
        match.Add(topic.name, topic.partitions, &Partition::partition_index));
  for (const auto& result :
       match.Finish<bool>([](const auto&...) { return true; }))
    RETURN_IF_ERROR(result.status());
  return absl::OkStatus();
}

absl::StatusOr<mirror::CommittedOffsets> OffsetsOf(
    const kafka::OffsetFetchResponse::Group& group, NameFilter wants_topic) {
  mirror::CommittedOffsets offsets;
  if (group.error_code == kafka::Error::kGroupIdNotFound) return offsets;
  const std::string subject = "the group " + group.group_id;
  RETURN_IF_ERROR(StatusOf(group.error_code, subject));
  for (const auto& topic : group.topics) {
    if (!wants_topic(topic.name)) continue;
    for (const auto& partition : topic.partitions) {
      RETURN_IF_ERROR(StatusOf(partition.error_code, subject));
      if (partition.committed_offset < 0) continue;
      const mirror::PartitionName name{topic.name, partition.partition_index};
      if (name.partition < 0 || !IsUtf8(name.topic) || offsets.contains(name))
        return WrongResponse("has a repeated or invalid partition for " +
                             subject);
      offsets[name] = {partition.committed_offset,
                       ToUtf8(partition.metadata.value_or(""))};
    }
  }
  return offsets;
}

}  // namespace barnabas::kafka_client
