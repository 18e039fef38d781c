// OffsetFetch: the committed offsets of groups.
//
// A group or partition that a request names several times is answered once,
// because the response could otherwise be a thousand times as large.
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/group/join_rules.h"
#include "broker/kafka/api/coordinator_call.h"
#include "broker/kafka/api/group_apis.h"
#include "broker/kafka/rights.h"

namespace barnabas::broker {
namespace {

using AskedOffsets = kafka::OffsetFetchRequest::Group;
using FetchedOffsets = kafka::OffsetFetchResponse;

constexpr kafka::Version kGroupErrorSince = 2;
constexpr kafka::Version kSeveralGroupsSince = 8;
constexpr kafka::Version kOffsetsByIdSince = 10;

// Replaces ids by names. The name of an unknown id stays empty.
void AddTopicNames(const image::ClusterImage& image, AskedOffsets& asked) {
  if (!asked.topics.has_value()) return;
  for (auto& named : *asked.topics) {
    if (const auto* topic = image.FindTopic(named.topic_id))
      named.name = topic->name;
  }
}

group::KafkaOffsetLookup LookupOf(const AskedOffsets& asked,
                                  bool require_stable) {
  group::KafkaOffsetLookup lookup = {
      .group_id = asked.group_id,
      .sender = {.member_id = asked.member_id.value_or(""),
                 .epoch = asked.member_epoch},
      .require_stable = require_stable};
  if (!asked.topics.has_value()) return lookup;
  for (const auto& named : *asked.topics) {
    if (!group::IsTopicName(named.name)) continue;
    v1::PartitionList* list = lookup.topics.Add();
    list->set_topic(named.name);
    list->mutable_partitions()->Add(named.partition_indexes.begin(),
                                    named.partition_indexes.end());
  }
  return lookup;
}

FetchedOffsets::Partition FetchedOffsetOf(const v1::GroupOffset& offset) {
  return {offset.partition(), offset.offset(),
          offset.has_leader_epoch() ? offset.leader_epoch() : -1,
          offset.metadata()};
}

std::vector<FetchedOffsets::Topic> AllOffsets(
    const std::vector<v1::GroupOffset>& offsets) {
  std::vector<FetchedOffsets::Topic> topics;
  for (const v1::GroupOffset& offset : offsets) {
    if (topics.empty() || topics.back().name != offset.topic()) {
      topics.push_back(
          {offset.topic(), Uuid::Parse(offset.topic_id()).value_or(Uuid())});
    }
    topics.back().partitions.push_back(FetchedOffsetOf(offset));
  }
  return topics;
}

std::vector<FetchedOffsets::Topic> NamedOffsets(
    const KafkaCall& call, const AskedOffsets& asked,
    const group::KafkaOffsets& result) {
  // Null after the offset was used.
  std::map<std::pair<std::string_view, int32_t>, const v1::GroupOffset*> found;
  for (const v1::GroupOffset& offset : result.offsets)
    found[{offset.topic(), offset.partition()}] = &offset;
  std::vector<FetchedOffsets::Topic> topics;
  for (const auto& named : *asked.topics) {
    const bool unknown_id =
        call.version() >= kOffsetsByIdSince && named.name.empty();
    const kafka::Error error = unknown_id
                                   ? call.Count(kafka::Error::kUnknownTopicId)
                                   : result.error_code;
    topics.push_back({named.name, named.topic_id});
    auto& partitions = topics.back().partitions;
    for (const int32_t index : named.partition_indexes) {
      const auto offset = found.find({named.name, index});
      if (offset == found.end()) {
        partitions.push_back({.partition_index = index,
                              .committed_offset = -1,
                              .error_code = error});
      } else if (const auto* first = std::exchange(offset->second, nullptr)) {
        partitions.push_back(FetchedOffsetOf(*first));
      }
    }
  }
  return topics;
}

// A list of all offsets omits hidden topics, and named ones get an error.
void HideOffsets(const KafkaCall& call, const AskedOffsets& asked,
                 FetchedOffsets::Group& answer) {
  if (!asked.topics.has_value()) {
    std::erase_if(answer.topics, [&](const auto& topic) {
      return !MaySee(call, access::Topic(topic.name));
    });
    return;
  }
  if (answer.error_code != kafka::Error::kNone) return;
  for (size_t i = 0; i < answer.topics.size(); ++i) {
    FetchedOffsets::Topic& topic = answer.topics[i];
    if (topic.name.empty()) continue;
    const absl::Status allowed =
        Authorize(call, v1::OPERATION_DESCRIBE, access::Topic(topic.name));
    if (allowed.ok()) continue;
    topic.partitions.clear();
    for (const int32_t index : (*asked.topics)[i].partition_indexes)
      topic.partitions.push_back({.partition_index = index,
                                  .committed_offset = -1,
                                  .error_code = call.ErrorOf(allowed)});
  }
}

FetchedOffsets::Group AnswerTo(const KafkaCall& call, const AskedOffsets& asked,
                               const group::KafkaOffsets& result) {
  FetchedOffsets::Group answer = {.group_id = asked.group_id,
                                  .error_code = result.error_code};
  if (result.error_code == kafka::Error::kNone ||
      call.version() < kGroupErrorSince) {
    answer.topics = asked.topics.has_value() ? NamedOffsets(call, asked, result)
                                             : AllOffsets(result.offsets);
  }
  for (FetchedOffsets::Topic& topic : answer.topics) {
    for (FetchedOffsets::Partition& partition : topic.partitions) {
      if (result.unstable.empty() ||
          !result.unstable.contains({topic.name, partition.partition_index}))
        continue;
      partition = {
          .partition_index = partition.partition_index,
          .committed_offset = -1,
          .error_code = call.Count(kafka::Error::kUnstableOffsetCommit)};
    }
  }
  HideOffsets(call, asked, answer);
  return answer;
}

}  // namespace

void ServeOffsetFetch(const KafkaCallPtr& call,
                      kafka::OffsetFetchRequest request) {
  if (call->version() < kSeveralGroupsSince) {
    request.groups.push_back({.group_id = std::move(request.group_id),
                              .topics = std::move(request.topics)});
  }
  std::set<std::string> seen;
  std::erase_if(request.groups, [&](const AskedOffsets& asked) {
    return !seen.insert(asked.group_id).second;
  });
  if (call->version() >= kOffsetsByIdSince) {
    const image::ClusterImage image = call->context().table->image();
    for (AskedOffsets& asked : request.groups) AddTopicNames(image, asked);
  }
  const auto asked =
      std::make_shared<std::vector<AskedOffsets>>(std::move(request.groups));
  const auto response = std::make_shared<FetchedOffsets>();
  response->groups.resize(asked->size());
  CallCoordinator(
      call,
      {.parts = asked->size(),
       .make = [asked, stable = request.require_stable](
                   size_t i) { return PartFor(LookupOf((*asked)[i], stable)); },
       .take =
           [=](size_t i, absl::StatusOr<group::KafkaResponse> result) {
             response->groups[i] =
                 AnswerTo(*call, (*asked)[i],
                          ResponseOrError<group::KafkaOffsets>(
                              *call, std::move(result)));
           },
       .finish =
           [call, response] {
             if (call->version() < kSeveralGroupsSince) {
               response->topics = std::move(response->groups[0].topics);
               response->error_code = response->groups[0].error_code;
             }
             call->Reply(*response);
           }});
}

}  // namespace barnabas::broker
