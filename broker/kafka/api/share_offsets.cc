// DescribeShareGroupOffsets, AlterShareGroupOffsets and
// DeleteShareGroupOffsets: the progress of a queue.
//
// The start offset is that of the oldest unfinished record. As in Kafka, a
// change needs a queue without members. Native workers are no members.
#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "broker/dispatch/queue_router.h"
#include "broker/kafka/api/admin_items.h"
#include "broker/kafka/api/queue_call.h"
#include "broker/kafka/api/share_apis.h"
#include "broker/kafka/partitions.h"
#include "broker/kafka/rights.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {
namespace {

using ShareOffsets = kafka::DescribeShareGroupOffsetsResponse;
using FoundQueue = absl::StatusOr<internal::v1::QueueCoordinatorAnswer>;

ShareOffsets::Partition ShareOffsetOf(const KafkaCall& call,
                                      const v1::QueueProgress& progress) {
  ShareOffsets::Partition result{.partition_index = progress.partition(),
                                 .start_offset = -1};
  if (progress.has_error()) {
    ItemErrors(&call).Set(FromProto(progress.error()), result);
    return result;
  }
  result.start_offset = progress.start_offset();
  result.leader_epoch = progress.leader_epoch();
  result.lag = progress.backlog() + progress.leased() + progress.delayed() +
               progress.dead();
  return result;
}

// Without `wanted`, it returns all partitions of the queue.
std::vector<ShareOffsets::Topic> ShareOffsetsOf(
    const KafkaCall& call, const v1::DescribeQueueResponse& queue,
    const std::optional<std::vector<kafka::DescribedShareTopic>>& wanted) {
  const image::ClusterImage image = call.context().table->image();
  std::vector<ShareOffsets::Topic> topics;
  const auto add_topic = [&](const std::string& name, bool visible) {
    const image::TopicState* const topic = image.FindTopic(name);
    topics.push_back({name, topic != nullptr && visible ? topic->id : Uuid()});
  };
  std::map<std::pair<std::string_view, int32_t>, const v1::QueueProgress*> all;
  for (const v1::QueueProgress& each : queue.partitions()) {
    all[{each.topic(), each.partition()}] = &each;
    if (wanted.has_value()) continue;
    if (topics.empty() || topics.back().topic_name != each.topic())
      add_topic(each.topic(), /*visible=*/true);
    topics.back().partitions.push_back(ShareOffsetOf(call, each));
  }
  if (!wanted.has_value()) return topics;
  for (const auto& [name, indexes] : *wanted) {
    const absl::Status allowed =
        Authorize(call, v1::OPERATION_DESCRIBE, access::Topic(name));
    add_topic(name, allowed.ok());
    for (const int32_t index : std::set(indexes.begin(), indexes.end())) {
      const auto found = all.find({name, index});
      topics.back().partitions.push_back(
          allowed.ok() && found != all.end()
              ? ShareOffsetOf(call, *found->second)
              : ShareOffsets::Partition{.partition_index = index,
                                        .start_offset = -1,
                                        .error_code = call.ErrorOf(allowed)});
    }
  }
  return topics;
}

// What AlterShareGroupOffsets and DeleteShareGroupOffsets have in common. Its
// steps run one after another, on any thread.
template <typename Response>
class ShareOffsetChange {
 protected:
  ShareOffsetChange(KafkaCallPtr call, std::string queue)
      : call_(std::move(call)),
        queue_(std::move(queue)),
        deadline_(QueueDeadlineOf(*call_)) {}

  // Passes on the queue if the caller has the right, and it has no members.
  void FindIdleQueue(v1::Operation operation,
                     const std::function<void(const FoundQueue&)>& done) {
    const absl::Status allowed = CheckQueue(*call_, operation, queue_);
    if (!allowed.ok()) return done(allowed);
    internal::v1::QueueCoordinatorCall find;
    find.set_find(true);
    Call(std::move(find), [done](const FoundQueue& found) {
      if (!found.ok() || found->members().empty()) return done(found);
      done(MakeError(ErrorCode::kGroupNotEmpty, "the share group has members",
                     "stop its consumers first"));
    });
  }
  void Call(internal::v1::QueueCoordinatorCall change,
            const std::function<void(const FoundQueue&)>& done) {
    change.set_queue(queue_);
    call_->context().queues->CallCoordinator(std::move(change), deadline_,
                                             done);
  }
  void Refuse(const absl::Status& status) {
    ReplyWithError<Response>(*call_, QueueErrorOf(*call_, queue_, status),
                             status);
  }

  const KafkaCallPtr call_;
  const std::string queue_;
  const absl::Duration deadline_;

  ItemErrors errors_{call_.get()};
  Response response_;
};

class ShareOffsetReset final
    : public ShareOffsetChange<kafka::AlterShareGroupOffsetsResponse>,
      public std::enable_shared_from_this<ShareOffsetReset> {
 public:
  ShareOffsetReset(KafkaCallPtr call,
                   kafka::AlterShareGroupOffsetsRequest request)
      : ShareOffsetChange(std::move(call), std::move(request.group_id)),
        topics_(std::move(request.topics)) {}

  void Start() {
    FindIdleQueue(v1::OPERATION_READ,
                  [self = shared_from_this()](const FoundQueue& found) {
                    self->OnFound(found.status());
                  });
  }

 private:
  // The indexes of a partition in the request, and its result.
  struct Item {
    size_t topic = 0;
    size_t partition = 0;
    absl::Status status = {};
  };

  void OnFound(const absl::Status& status) {
    if (!status.ok() && CodeOf(status) != ErrorCode::kUnknownQueue)
      return Refuse(status);
    const std::set<std::string> names = Plan();
    if (names.empty()) return call_->Reply(response_);
    internal::v1::QueueCoordinatorCall create;
    create.set_from_kafka(true);
    for (const std::string& name : names)
      create.mutable_create()->add_names(name);
    Call(std::move(create),
         [self = shared_from_this()](const FoundQueue& made) {
           if (!made.ok()) return self->Refuse(made.status());
           RunQueueSteps(
               self->call_, self->items_.size(),
               [self](size_t i, const auto& done) { self->Reset(i, done); },
               [self] { self->Finish(); });
         });
  }

  // Fills the response and `items_`. Returns the topics of the items.
  std::set<std::string> Plan() {
    const image::ClusterImage image = call_->context().table->image();
    std::set<std::string> names;
    std::set<TopicPartition> seen;
    for (const auto& [name, partitions] : topics_) {
      const auto topic =
          FindKafkaTopic(*call_, v1::OPERATION_READ, image, name);
      response_.responses.push_back({name, topic.ok() ? (*topic)->id : Uuid()});
      auto& results = response_.responses.back().partitions;
      for (const auto& [index, offset] : partitions) {
        results.push_back({index});
        if (!topic.ok()) {
          errors_.Set(topic.status(), results.back());
        } else if (index < 0 || index >= std::ssize((*topic)->partitions)) {
          errors_.Set(MakeError(ErrorCode::kUnknownPartition,
                                "the topic has no such partition",
                                "describe the topic"),
                      results.back());
        } else if (!seen.insert({(*topic)->id, PartitionIndex(index)}).second) {
          errors_.Set(RepeatedItemError(), results.back());
        } else {
          names.insert(name);
          items_.push_back(
              {response_.responses.size() - 1, results.size() - 1});
        }
      }
    }
    return names;
  }

  void Reset(size_t i, const std::function<void()>& done) {
    Item& item = items_[i];
    const auto& [index, offset] =
        topics_[item.topic].partitions[item.partition];
    v1::ResetQueueRequest reset;
    reset.set_queue(queue_);
    reset.set_topic(topics_[item.topic].topic_name);
    reset.add_partitions(index);
    reset.mutable_position()->set_offset(offset);
    // `done` keeps this object.
    call_->context().queues->Reset(
        call_->caller(), std::move(reset), deadline_,
        [&item, done](const absl::StatusOr<v1::ResetQueueResponse>& result) {
          item.status = result.status();
          if (result.ok()) {
            for (const v1::QueueReset& each : result->partitions()) {
              if (each.has_error()) item.status = FromProto(each.error());
            }
          }
          done();
        });
  }

  void Finish() {
    for (const auto& [topic, partition, status] : items_)
      errors_.Set(status, response_.responses[topic].partitions[partition]);
    call_->Reply(response_);
  }

  const std::vector<kafka::AlterShareGroupOffsetsRequest::Topic> topics_;

  std::vector<Item> items_;
};

class ShareOffsetDeletion final
    : public ShareOffsetChange<kafka::DeleteShareGroupOffsetsResponse>,
      public std::enable_shared_from_this<ShareOffsetDeletion> {
 public:
  ShareOffsetDeletion(KafkaCallPtr call,
                      kafka::DeleteShareGroupOffsetsRequest request)
      : ShareOffsetChange(std::move(call), std::move(request.group_id)) {
    RemoveRepeatedItems(request.topics,
                        [](const auto& topic) { return topic.topic_name; });
    for (auto& [name] : request.topics)
      response_.responses.push_back({std::move(name)});
  }

  void Start() {
    FindIdleQueue(v1::OPERATION_DELETE,
                  [self = shared_from_this()](const FoundQueue& found) {
                    if (!found.ok()) return self->Refuse(found.status());
                    self->Remove(found->value());
                  });
  }

 private:
  void Remove(const internal::v1::QueueValue& queue) {
    const image::ClusterImage image = call_->context().table->image();
    std::set<std::string> present;
    for (const auto& topic : queue.topics()) present.insert(topic.name());
    internal::v1::QueueCoordinatorCall change;
    for (auto& entry : response_.responses) {
      absl::Status status = Authorize(*call_, v1::OPERATION_READ,
                                      access::Topic(entry.topic_name));
      if (status.ok() && !present.contains(entry.topic_name))
        status = MakeError(ErrorCode::kUnknownTopic,
                           "the share group has no offsets of this topic",
                           "describe its offsets");
      errors_.Set(status, entry);
      if (!status.ok()) continue;
      change.mutable_remove()->add_names(entry.topic_name);
      if (const image::TopicState* topic = image.FindTopic(entry.topic_name))
        entry.topic_id = topic->id;
    }
    if (!change.has_remove()) return call_->Reply(response_);
    change.set_from_kafka(true);
    Call(std::move(change),
         [self = shared_from_this()](const FoundQueue& left) {
           if (!left.ok()) return self->Refuse(left.status());
           self->call_->Reply(self->response_);
         });
  }
};

}  // namespace

void ServeDescribeShareGroupOffsets(
    const KafkaCallPtr& call, kafka::DescribeShareGroupOffsetsRequest request) {
  RemoveRepeatedItems(request.groups,
                      [](const auto& group) { return group.group_id; });
  const auto response = std::make_shared<ShareOffsets>();
  response->groups.resize(request.groups.size());
  auto describe = [call, response, deadline = QueueDeadlineOf(*call),
                   groups = std::move(request.groups)](
                      size_t i, const std::function<void()>& done) {
    // `done` keeps the request and the response.
    const auto take = [call, &wanted = groups[i], &group = response->groups[i],
                       i,
                       done](absl::StatusOr<v1::DescribeQueueResponse> queue) {
      group.group_id = wanted.group_id;
      // In Kafka, such a group has no offsets, and that is no error.
      const ErrorCode code = CodeOf(queue.status());
      if (code == ErrorCode::kUnknownQueue ||
          code == ErrorCode::kInconsistentGroupProtocol)
        queue.emplace();
      group.error_code = QueueErrorOf(*call, group.group_id, queue.status());
      if (queue.ok()) {
        group.topics = ShareOffsetsOf(*call, *queue, wanted.topics);
      } else if (i < kItemsPerCallMax) {
        group.error_message = KafkaMessageOf(queue.status());
      }
      done();
    };
    const absl::Status allowed =
        CheckQueue(*call, v1::OPERATION_DESCRIBE, groups[i].group_id);
    if (!allowed.ok()) return take(allowed);
    v1::DescribeQueueRequest lookup;
    lookup.set_queue(groups[i].group_id);
    call->context().queues->Describe(call->caller(), std::move(lookup),
                                     deadline, take);
  };
  RunQueueSteps(call, response->groups.size(), std::move(describe),
                [call, response] { call->Reply(*response); });
}

void ServeAlterShareGroupOffsets(const KafkaCallPtr& call,
                                 kafka::AlterShareGroupOffsetsRequest request) {
  std::make_shared<ShareOffsetReset>(call, std::move(request))->Start();
}

void ServeDeleteShareGroupOffsets(
    const KafkaCallPtr& call, kafka::DeleteShareGroupOffsetsRequest request) {
  std::make_shared<ShareOffsetDeletion>(call, std::move(request))->Start();
}

}  // namespace barnabas::broker
