// ShareGroupHeartbeat and ShareGroupDescribe: the members of a queue.
//
// Every member is assigned all partitions of its topics, so the coordinator
// keeps only subscriptions, and the assignment follows from the metadata.
#include <algorithm>
#include <memory>
#include <numeric>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "broker/dispatch/queue_router.h"
#include "broker/group/join_rules.h"
#include "broker/kafka/api/coordinator_call.h"
#include "broker/kafka/api/queue_call.h"
#include "broker/kafka/api/share_apis.h"
#include "broker/kafka/rights.h"
#include "metadata/config/effective.h"
#include "proto/types/error.h"
#include "proto/types/offsets_topic.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {
namespace {

using internal::v1::QueueCoordinatorAnswer;
using internal::v1::QueueCoordinatorCall;
using DescribedShareGroup = kafka::ShareGroupDescribeResponse::Group;

constexpr int32_t kLeavingShareEpoch = -1;
constexpr int32_t kShareHeartbeatsPerTimeoutMin = 3;
constexpr absl::Duration kShareHeartbeatPatience = absl::Seconds(5);

absl::Status CheckShareHeartbeat(
    const kafka::ShareGroupHeartbeatRequest& request) {
  const auto invalid = [](const char* what) {
    return MakeError(ErrorCode::kInvalidRequest, what,
                     "send the fields that KIP-932 requires");
  };
  if (request.member_id.empty()) return invalid("the member id is empty");
  if (request.rack_id == "") return invalid("the rack is empty");
  if (request.member_epoch < kLeavingShareEpoch)
    return invalid("the member epoch is below -1");
  const size_t topics = request.subscribed_topic_names.has_value()
                            ? request.subscribed_topic_names->size()
                            : 0;
  if (request.member_epoch == 0 && topics == 0)
    return invalid("a join has no topics");
  if (topics > queue::kPartitionsMax) {
    return MakeError(ErrorCode::kInvalidRequest,
                     absl::StrCat("the subscription has more than ",
                                  queue::kPartitionsMax, " topics"),
                     "divide the topics among several share groups");
  }
  RETURN_IF_ERROR(group::CheckLabel("member id", request.member_id));
  return group::CheckLabel("rack", request.rack_id.value_or(""));
}

absl::StatusOr<QueueCoordinatorCall> ConvertShareHeartbeat(
    const KafkaCall& call, const kafka::ShareGroupHeartbeatRequest& request) {
  RETURN_IF_ERROR(CheckQueue(call, v1::OPERATION_READ, request.group_id));
  RETURN_IF_ERROR(CheckShareHeartbeat(request));
  QueueCoordinatorCall converted;
  converted.set_queue(request.group_id);
  v1::QueueMember& member = *converted.mutable_heartbeat()->mutable_member();
  member.set_id(request.member_id);
  member.set_epoch(request.member_epoch);
  member.set_client_name(group::LabelOf(call.client_id()));
  member.set_host(call.caller().host);
  member.set_rack(request.rack_id.value_or(""));
  if (!request.subscribed_topic_names.has_value() ||
      request.member_epoch == kLeavingShareEpoch)
    return converted;
  converted.mutable_heartbeat()->set_subscribes(true);
  for (const std::string& topic :
       std::set<std::string>(request.subscribed_topic_names->begin(),
                             request.subscribed_topic_names->end())) {
    // The topic becomes a part of the queue, also for its other workers.
    RETURN_IF_ERROR(Authorize(call, v1::OPERATION_READ, access::Topic(topic)));
    // Kafka accepts the names that no topic can have.
    if (group::IsTopicName(topic)) member.add_topics(topic);
  }
  return converted;
}

std::vector<int32_t> PartitionNumbersOf(const image::TopicState& topic) {
  std::vector<int32_t> numbers(topic.partitions.size());
  std::iota(numbers.begin(), numbers.end(), 0);
  return numbers;
}

bool CoordinatesQueue(const KafkaCall& call, const image::ClusterImage& image,
                      const std::string& queue) {
  const image::TopicState* const topic = image.FindTopic(kOffsetsTopic);
  return topic != nullptr &&
         topic->partitions[OffsetsPartitionOf(queue).value()].leader ==
             call.context().self;
}

// `sent` is the heartbeat, and `member` the coordinator's answer.
kafka::ShareGroupHeartbeatResponse ResponseToShareMember(
    const KafkaCall& call, const QueueCoordinatorCall& sent,
    const v1::QueueMember& member) {
  const image::ClusterImage image = call.context().table->image();
  const v1::GroupConfig settings = config::GroupConfigOf(image, sent.queue());
  kafka::ShareGroupHeartbeatResponse response{
      .member_id = member.id(),
      .member_epoch = member.epoch(),
      .heartbeat_interval_ms = std::min(
          settings.share_heartbeat_interval_ms(),
          settings.share_session_timeout_ms() / kShareHeartbeatsPerTimeoutMin)};
  // Another broker may learn of a partition after the epoch has risen for it.
  if (!sent.heartbeat().subscribes() &&
      sent.heartbeat().member().epoch() == member.epoch() &&
      CoordinatesQueue(call, image, sent.queue()))
    return response;
  response.assignment.emplace();
  for (const std::string& name : member.topics()) {
    const image::TopicState* const topic = image.FindTopic(name);
    if (topic == nullptr || !MaySee(call, access::Topic(name))) continue;
    response.assignment->topic_partitions.push_back(
        {topic->id, PartitionNumbersOf(*topic)});
  }
  return response;
}

void DescribeShareMembers(const KafkaCall& call,
                          const QueueCoordinatorAnswer& found,
                          DescribedShareGroup& group) {
  const image::ClusterImage image = call.context().table->image();
  group.group_state = found.members().empty() ? "Empty" : "Stable";
  group.group_epoch = group.assignment_epoch = found.group_epoch();
  group.assignor_name = "simple";
  for (const v1::QueueMember& member : found.members()) {
    kafka::ShareGroupDescribeResponse::Member described{
        .member_id = member.id(),
        .member_epoch = member.epoch(),
        .client_id = member.client_name(),
        .client_host = "/" + member.host()};
    if (!member.rack().empty()) described.rack_id = member.rack();
    for (const std::string& name : member.topics()) {
      if (!MaySee(call, access::Topic(name))) continue;
      described.subscribed_topic_names.push_back(name);
      if (const image::TopicState* const topic = image.FindTopic(name))
        described.assignment.topic_partitions.push_back(
            {topic->id, name, PartitionNumbersOf(*topic)});
    }
    group.members.push_back(std::move(described));
  }
}

}  // namespace

void ServeShareGroupHeartbeat(
    const KafkaCallPtr& call,
    const kafka::ShareGroupHeartbeatRequest& request) {
  using Response = kafka::ShareGroupHeartbeatResponse;
  const auto refuse = [call](const absl::Status& status) {
    ReplyWithError<Response>(*call, call->ErrorOf(status), status);
  };
  const absl::StatusOr<QueueCoordinatorCall> converted =
      ConvertShareHeartbeat(*call, request);
  if (!converted.ok()) return refuse(converted.status());
  call->context().queues->CallCoordinator(
      *converted, call->context().clock->Monotonic() + kShareHeartbeatPatience,
      [call, refuse, sent = *converted](
          const absl::StatusOr<QueueCoordinatorAnswer>& answer) {
        if (!answer.ok()) return refuse(answer.status());
        if (answer->members().empty())
          return call->Reply(
              Response{.member_id = sent.heartbeat().member().id(),
                       .member_epoch = kLeavingShareEpoch});
        call->Reply(ResponseToShareMember(*call, sent, answer->members(0)));
      });
}

void ServeShareGroupDescribe(const KafkaCallPtr& call,
                             kafka::ShareGroupDescribeRequest request) {
  const auto response = std::make_shared<kafka::ShareGroupDescribeResponse>();
  for (std::string& name : DistinctGroups(std::move(request.group_ids)))
    response->groups.push_back({.group_id = std::move(name)});
  const auto describe = [call, response, deadline = QueueDeadlineOf(*call),
                         operations = request.include_authorized_operations](
                            size_t i, const std::function<void()>& done) {
    DescribedShareGroup& group = response->groups[i];
    // `done` keeps the response.
    const auto take = [call, &group, operations, i, done](
                          const absl::StatusOr<QueueCoordinatorAnswer>& found) {
      group.error_code = QueueErrorOf(*call, group.group_id, found.status());
      if (found.ok()) {
        DescribeShareMembers(*call, *found, group);
        if (operations)
          group.authorized_operations = OperationsOn(
              *call, access::Group(group.group_id), kAllGroupOperations);
      } else if (i < kItemsPerCallMax) {
        group.error_message = KafkaMessageOf(found.status());
      }
      done();
    };
    const absl::Status allowed =
        CheckQueue(*call, v1::OPERATION_DESCRIBE, group.group_id);
    if (!allowed.ok()) return take(allowed);
    QueueCoordinatorCall find;
    find.set_queue(group.group_id);
    find.set_find(true);
    call->context().queues->CallCoordinator(std::move(find), deadline, take);
  };
  RunQueueSteps(call, response->groups.size(), describe,
                [call, response] { call->Reply(*response); });
}

}  // namespace barnabas::broker
