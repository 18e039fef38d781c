// The part of GroupCore that answers the calls of queues.
#include <algorithm>
#include <iterator>
#include <map>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/group/group_core.h"
#include "broker/group/join_rules.h"
#include "proto/types/error.h"
#include "proto/types/split_mix.h"
#include "proto/types/status_macros.h"

namespace barnabas::group {
namespace {

// Returns a random number that is not 0.
uint64_t DrawId(uint64_t& seed) {
  seed += kSplitMixStep;
  return std::max<uint64_t>(SplitMix64(seed), 1);
}

}  // namespace

void GroupCore::On(const QueueCalled& event) {
  const absl::StatusOr<QueueAnswer> answer = Answer(*event.request);
  if (!answer.ok()) {
    replies_.transactions.emplace_back(event.call, answer.status());
    return;
  }
  internal::v1::TransactionAnswer envelope;
  envelope.set_body(answer->SerializeAsString());
  replies_.transactions.emplace_back(event.call, std::move(envelope));
}

absl::StatusOr<QueueAnswer> GroupCore::Answer(const QueueCall& call) {
  if (call.has_list()) return ListQueues(call.list());
  const std::string& name = call.queue();
  RETURN_IF_ERROR(CheckQueueName(name));
  if (call.metadata_version() > metadata_.image.version().value()) {
    return MakeError(ErrorCode::kCoordinatorNotAvailable,
                     "the coordinator lacks the newest metadata",
                     "try again in a moment");
  }
  if (call.has_heartbeat()) return AnswerHeartbeat(call);
  QueueAnswer answer;
  if (call.has_store()) {
    RETURN_IF_ERROR(queues_.Store(name, call.store()));
    return answer;
  }
  if (call.has_delete_id()) {
    // A repeated call finds no queue, or a newer one.
    const auto& value = queues_.Find(name);
    if (value.has_value() && value->id() == call.delete_id())
      RETURN_IF_ERROR(DeleteQueue(name));
    return answer;
  }
  if (call.has_create()) {
    ASSIGN_OR_RETURN(
        const bool created,
        CreateQueue(name, call.create().names(), call.from_kafka()));
    answer.set_created(created);
  }
  ASSIGN_OR_RETURN(*answer.mutable_value(), FindQueue(name));
  if (call.has_load())
    return queues_.Load(name, call.load(), DrawId(seed_), metadata_.image);
  if (call.has_remove()) {
    // Kafka changes the offsets only of a group without members.
    if (call.from_kafka()) RETURN_IF_ERROR(queue_members_.CheckEmpty(name));
    QueueAnswer joined;
    queue_members_.Describe(name, &joined);
    for (const v1::QueueMember& member : joined.members())
      RETURN_IF_ERROR(CheckNotRead(member, call.remove().names()));
    queues_.RemoveTopics(name, call.remove().names(), metadata_.image);
    ASSIGN_OR_RETURN(*answer.mutable_value(), FindQueue(name));
  }
  if (call.find()) queue_members_.Describe(name, &answer);
  return answer;
}

absl::StatusOr<QueueAnswer> GroupCore::AnswerHeartbeat(const QueueCall& call) {
  const internal::v1::QueueHeartbeatCall& heartbeat = call.heartbeat();
  RETURN_IF_ERROR(queue_members_.Check(call.queue(), heartbeat));
  if (heartbeat.subscribes() && heartbeat.member().epoch() >= 0) {
    RETURN_IF_ERROR(CreateQueue(call.queue(), heartbeat.member().topics(),
                                /*from_kafka=*/true)
                        .status());
  }
  return queue_members_.Apply(call.queue(), heartbeat, metadata_.image, now_);
}

QueueAnswer GroupCore::ListQueues(const v1::ListQueuesRequest& request) {
  QueueAnswer answer;
  // The table is ordered by the length of the names first.
  std::map<std::string, v1::QueueSummary> page;
  queues_.ForEach([&](const std::string& name, const QueueStore::Value& value) {
    if (name <= request.after()) return;
    v1::QueueSummary& summary = page[name];
    summary.set_name(name);
    summary.set_members(static_cast<int32_t>(queue_members_.Count(name)));
    AddTopicNames(value, &summary);
    if (std::ssize(page) > request.queues_max()) {
      page.erase(std::prev(page.end()));
      answer.mutable_list()->set_more(true);
    }
  });
  for (auto& [name, summary] : page)
    *answer.mutable_list()->add_queues() = std::move(summary);
  return answer;
}

absl::StatusOr<internal::v1::QueueValue> GroupCore::FindQueue(
    const std::string& name) {
  if (const auto& value = queues_.Find(name); value.has_value()) return *value;
  RETURN_IF_ERROR(CheckNoGroup(name));
  return MakeError(ErrorCode::kUnknownQueue,
                   absl::StrCat("there is no queue ", name),
                   "`barnabas queue list`; `barnabas queue create` makes one");
}

absl::StatusOr<bool> GroupCore::CreateQueue(const std::string& name,
                                            const TopicNames& topics,
                                            bool from_kafka) {
  const bool is_new = !queues_.Find(name).has_value();
  if (is_new) RETURN_IF_ERROR(CheckNoGroup(name));
  RETURN_IF_ERROR(queues_.AddTopics(name, topics, from_kafka, DrawId(seed_),
                                    metadata_.image));
  return is_new;
}

absl::Status GroupCore::DeleteQueue(const std::string& name) {
  RETURN_IF_ERROR(queue_members_.CheckEmpty(name));
  queues_.Delete(name);
  return absl::OkStatus();
}

absl::Status GroupCore::CheckNoQueue(const Group& group) {
  if (group.exists() || !queues_.Find(group.name()).has_value())
    return absl::OkStatus();
  return MakeError(
      ErrorCode::kInconsistentGroupProtocol,
      absl::StrCat(group.name(), " is a queue, and no consumer group"),
      "use `barnabas queue` or a worker, or give the group another name");
}

absl::Status GroupCore::CheckNoGroup(const std::string& name) {
  Group& group = Use(name);
  Settle(group);
  if (!group.exists() && group.idle() && !staged_.Has(name))
    return absl::OkStatus();
  return MakeError(ErrorCode::kInconsistentGroupProtocol,
                   absl::StrCat(name, " is a consumer group, and no queue"),
                   "give the queue another name, or delete the group first");
}

}  // namespace barnabas::group
