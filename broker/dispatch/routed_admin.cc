// DescribeQueue, ResetQueue, Requeue, RemoveQueueTopics and DeleteQueue.
#include <glog/logging.h>

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "broker/dispatch/routed_calls.h"
#include "broker/group/queue_members.h"
#include "broker/group/queue_store.h"
#include "broker/queue/queue_settings.h"
#include "broker/requests/topic_lookup.h"
#include "metadata/config/effective.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"
#include "storage/env/callbacks.h"

namespace barnabas::broker {
namespace {

// A description does not wait for a leader that stays away.
constexpr absl::Duration kDescribePatience = absl::Seconds(3);
constexpr absl::Duration kForgetPatience = absl::Seconds(1);
// A held partition may list this many records, even in a large queue, because a
// switchover repeats the finished jobs behind an unlisted record.
constexpr int32_t kHeldRecordsListedMax = 200;

image::ClusterImage ImageOf(const RoutedQueue& queue) {
  return queue.context().broker().table->image();
}

RoutedQueue::Topics TopicsOf(const internal::v1::QueueValue& value) {
  RoutedQueue::Topics names;
  for (const internal::v1::QueueTopic& topic : value.topics())
    names.push_back(topic.name());
  return names;
}

QueueLeaderCall CallFor(const image::TopicState& topic, int32_t partition) {
  QueueLeaderCall call;
  *call.add_places() = PlaceOf({topic.id, PartitionIndex(partition)});
  return call;
}

// Calls `next` with the coordinator's present answer, or ends the call.
template <typename Call, typename Next>
void FindQueue(const std::shared_ptr<Call>& call, Next next) {
  CoordinatorCall find;
  find.set_find(true);
  call->queue->CallCoordinator(
      std::move(find), call->deadline,
      [call, next](const absl::StatusOr<CoordinatorAnswer>& found) {
        const absl::Status status =
            found.ok() ? next(call, *found) : found.status();
        if (!status.ok()) call->done(status);
      });
}

absl::Status NotInQueue(const std::string& queue, const std::string& topic) {
  return MakeError(
      ErrorCode::kInvalidRequest,
      absl::StrCat("queue ", queue, " does not read topic ", topic),
      "`barnabas queue list` shows the topics of each queue");
}

// Returns a topic of the queue that the caller may read.
absl::StatusOr<const image::TopicState*> FindQueueTopic(
    const image::ClusterImage& image, const access::Caller& caller,
    const std::string& queue, const internal::v1::QueueValue& value,
    const v1::TopicRef& named) {
  ASSIGN_OR_RETURN(const image::TopicState* const topic,
                   FindTopic(caller, v1::OPERATION_READ, image, named));
  for (const internal::v1::QueueTopic& each : value.topics()) {
    if (each.name() == topic->name) return topic;
  }
  return NotInQueue(queue, topic->name);
}

void DescribeSettings(const image::ClusterImage& image,
                      const access::Caller& caller,
                      const CoordinatorAnswer& found, DescribeCall* call) {
  v1::DescribeQueueResponse& response = call->response;
  v1::QueueSummary& summary = *response.mutable_queue();
  summary.set_name(call->queue->name());
  summary.set_members(found.members_size());
  group::AddTopicNames(found.value(), &summary);
  CompleteSummary(image, caller, &summary);
  for (v1::QueueMember member : found.members()) {
    auto& topics = *member.mutable_topics();
    topics.erase(std::remove_if(topics.begin(), topics.end(),
                                [&](const std::string& topic) {
                                  return !access::MaySee(image.rules(), caller,
                                                         access::Topic(topic));
                                }),
                 topics.end());
    *response.add_members() = std::move(member);
  }
  for (const config::Setting* setting :
       config::SettingsOf(image::ConfigScope::kGroup)) {
    if (!queue::IsQueueSetting(setting->key)) continue;
    (*response.mutable_settings())[setting->key] =
        setting->key == queue::kDeadLetterTopicKey
            ? summary.dead_letter_topic()
            : config::Effective(image, *setting, summary.name()).value;
  }
}

absl::Status DescribeFound(const std::shared_ptr<DescribeCall>& call,
                           const CoordinatorAnswer& found) {
  const image::ClusterImage image = ImageOf(*call->queue);
  DescribeSettings(image, call->caller, found, call.get());
  std::vector<QueueLeaderCall> calls;
  for (const std::string& name : call->response.queue().topics()) {
    const image::TopicState* const topic = image.FindTopic(name);
    for (int32_t i = 0; topic != nullptr && i < std::ssize(topic->partitions);
         ++i) {
      calls.push_back(CallFor(*topic, i));
      v1::QueueProgress& progress = *call->response.add_partitions();
      progress.set_topic(name);
      progress.set_partition(i);
    }
  }
  const int count = call->response.partitions_size();
  const absl::Duration deadline = std::min(
      call->deadline, call->queue->context().Monotonic() + kDescribePatience);
  const auto all =
      std::make_shared<env::Countdown>([call] { call->Succeed(); });
  for (int i = 0; i < count; ++i) {
    const int32_t share = queue::kRecordsPerCallMax / count;
    const bool held =
        queue::IsHeld(image, call->response.partitions(i).topic());
    calls[i].set_describe_records(
        std::min(call->request.records_max(),
                 held ? std::max(share, kHeldRecordsListedMax) : share));
    all->Expect();
    call->queue->CallLeader(
        std::move(calls[i]), deadline, /*once=*/false,
        [call, all, i, share](const absl::StatusOr<LeaderAnswer>& answer) {
          v1::QueueProgress& progress = *call->response.mutable_partitions(i);
          if (answer.ok()) {
            progress.MergeFrom(answer->progress());
            // Further texts could make the response too large.
            for (int k = share; k < progress.records_size(); ++k) {
              progress.mutable_records(k)->clear_worker_name();
              progress.mutable_records(k)->clear_reason();
            }
          } else {
            *progress.mutable_error() = ItemError(answer.status());
          }
          all->Arrive();
        });
  }
  all->Arrive();
  return absl::OkStatus();
}

// Adds an entry to the response for each call that it returns.
absl::StatusOr<std::vector<QueueLeaderCall>> PlanReset(
    const internal::v1::QueueValue& value, ResetCall* call) {
  const v1::ResetQueueRequest& request = call->request;
  const image::ClusterImage image = ImageOf(*call->queue);
  std::vector<QueueLeaderCall> calls;
  for (const std::string& name : request.topic().empty()
                                     ? TopicsOf(value)
                                     : RoutedQueue::Topics{request.topic()}) {
    if (request.topic().empty()) {
      if (image.FindTopic(name) == nullptr) continue;
      RETURN_IF_ERROR(access::CheckUnnamed(image.rules(), call->caller,
                                           v1::OPERATION_READ,
                                           access::Topic(name)));
    }
    v1::TopicRef named;
    named.set_name(name);
    ASSIGN_OR_RETURN(
        const image::TopicState* const topic,
        FindQueueTopic(image, call->caller, call->queue->name(), value, named));
    ASSIGN_OR_RETURN(const std::vector<int32_t> partitions,
                     NamedPartitions(request.partitions(), *topic));
    for (const int32_t partition :
         std::set(partitions.begin(), partitions.end())) {
      if (partition < 0 || partition >= std::ssize(topic->partitions)) {
        return FindPartition(*call->queue->context().broker().table, image,
                             *topic, partition)
            .status();
      }
      QueueLeaderCall& each = calls.emplace_back(CallFor(*topic, partition));
      *each.mutable_reset()->mutable_position() = request.position();
      each.mutable_reset()->set_dry_run(request.dry_run());
      if (request.has_standby())
        *each.mutable_reset()->mutable_standby() = request.standby();
      v1::QueueReset& entry = *call->response.add_partitions();
      entry.set_topic(name);
      entry.set_partition(partition);
    }
  }
  return calls;
}

absl::Status ResetFound(const std::shared_ptr<ResetCall>& call,
                        const CoordinatorAnswer& found) {
  ASSIGN_OR_RETURN(std::vector<QueueLeaderCall> calls,
                   PlanReset(found.value(), call.get()));
  const auto all =
      std::make_shared<env::Countdown>([call] { call->Succeed(); });
  for (int i = 0; i < std::ssize(calls); ++i) {
    all->Expect();
    call->queue->CallLeader(
        std::move(calls[i]), call->deadline, /*once=*/false,
        [call, all, i](const absl::StatusOr<LeaderAnswer>& answer) {
          v1::QueueReset& entry = *call->response.mutable_partitions(i);
          if (answer.ok()) {
            entry.MergeFrom(answer->reset());
          } else {
            *entry.mutable_error() = ItemError(answer.status());
          }
          all->Arrive();
        });
  }
  all->Arrive();
  return absl::OkStatus();
}

absl::Status RequeueFound(const std::shared_ptr<RequeueCall>& call,
                          const CoordinatorAnswer& found) {
  const v1::RequeueRequest& request = call->request;
  const image::ClusterImage image = ImageOf(*call->queue);
  ASSIGN_OR_RETURN(const image::TopicState* const topic,
                   FindQueueTopic(image, call->caller, call->queue->name(),
                                  found.value(), request.topic()));
  if (request.partition() < 0 ||
      request.partition() >= std::ssize(topic->partitions)) {
    return FindPartition(*call->queue->context().broker().table, image, *topic,
                         request.partition())
        .status();
  }
  QueueLeaderCall requeue = CallFor(*topic, request.partition());
  *requeue.mutable_requeue()->mutable_offsets() = request.offsets();
  requeue.mutable_requeue()->set_dry_run(request.dry_run());
  call->queue->CallLeader(std::move(requeue), call->deadline, /*once=*/false,
                          [call](const absl::StatusOr<LeaderAnswer>& answer) {
                            if (!answer.ok())
                              return call->done(answer.status());
                            call->done(answer->requeued());
                          });
  return absl::OkStatus();
}

absl::Status RemoveFound(const std::shared_ptr<RemoveTopicsCall>& call,
                         const CoordinatorAnswer& found) {
  const auto& names = call->request.topics();
  const RoutedQueue::Topics present = TopicsOf(found.value());
  for (const std::string& name : names) {
    // The topic may have been deleted.
    RETURN_IF_ERROR(Authorize(call->caller, v1::OPERATION_READ,
                              ImageOf(*call->queue), access::Topic(name)));
    if (std::count(present.begin(), present.end(), name) == 0)
      return NotInQueue(call->queue->name(), name);
  }
  const auto& topics = found.value().topics();
  if (std::all_of(topics.begin(), topics.end(), [&](const auto& topic) {
        return topic.members_only() ||
               std::count(names.begin(), names.end(), topic.name()) > 0;
      })) {
    return MakeError(ErrorCode::kInvalidRequest,
                     "the workers of the queue would have no topic",
                     "add another topic first, or delete the queue");
  }
  for (const v1::QueueMember& member : found.members())
    RETURN_IF_ERROR(group::CheckNotRead(member, names));
  if (call->request.dry_run()) {
    call->Succeed();
    return absl::OkStatus();
  }
  CoordinatorCall removal;
  *removal.mutable_remove()->mutable_names() = names;
  call->queue->CallCoordinator(
      std::move(removal), call->deadline, [call](const auto& removed) {
        if (!removed.ok()) return call->done(removed.status());
        const auto& gone = call->request.topics();
        ForgetProgress(call->queue, {gone.begin(), gone.end()},
                       [call] { call->Succeed(); });
      });
  return absl::OkStatus();
}

absl::Status DeleteFound(const std::shared_ptr<DeleteCall>& call,
                         const CoordinatorAnswer& found) {
  CoordinatorCall deletion;
  deletion.set_delete_id(found.value().id());
  call->queue->CallCoordinator(
      std::move(deletion), call->deadline,
      [call, topics = TopicsOf(found.value())](const auto& deleted) {
        if (!deleted.ok()) return call->done(deleted.status());
        LOG(INFO) << "Deleted queue " << call->queue->name();
        call->queue->ForgetValue();
        ForgetProgress(call->queue, topics, [call] { call->Succeed(); });
      });
  return absl::OkStatus();
}

absl::Status TooManyListed(const char* what) {
  return MakeError(
      ErrorCode::kLimitExceeded,
      absl::StrCat(what, " must be from 0 to ", queue::kListedRecordsMax),
      "ask for fewer records");
}

}  // namespace

v1::Error ItemError(const absl::Status& error) {
  v1::Error item = ToProto(error);
  // The address is that of another listener, and no caller needs it.
  item.clear_leader();
  return item;
}

void CompleteSummary(const image::ClusterImage& image,
                     const access::Caller& caller, v1::QueueSummary* summary) {
  const auto is_hidden = [&](const std::string& topic) {
    return !access::MaySee(image.rules(), caller, access::Topic(topic));
  };
  summary->set_topics_hidden(std::any_of(summary->topics().begin(),
                                         summary->topics().end(), is_hidden));
  for (auto* topics :
       {summary->mutable_topics(), summary->mutable_member_topics()}) {
    topics->erase(std::remove_if(topics->begin(), topics->end(), is_hidden),
                  topics->end());
  }
  const queue::QueueSettings settings =
      queue::SettingsOf(image, summary->name());
  summary->set_paused(settings.paused);
  *summary->mutable_retries() = queue::RetriesOf(settings);
  const std::string& letters = settings.dead_letter_topic;
  // Whoever may read the settings sees the name there too.
  if (!is_hidden(letters) ||
      access::Permits(image.rules(), caller, v1::OPERATION_DESCRIBE_CONFIGS,
                      access::Group(summary->name())))
    summary->set_dead_letter_topic(letters);
}

void ForgetProgress(const std::shared_ptr<RoutedQueue>& queue,
                    const RoutedQueue::Topics& topics,
                    std::function<void()> done) {
  const auto all = std::make_shared<env::Countdown>(std::move(done));
  for (const auto& [leader, partitions] : LeadersOf(ImageOf(*queue), topics)) {
    if (leader == kNoBroker) continue;
    QueueLeaderCall call;
    call.set_forget(true);
    for (const TopicPartition& partition : partitions)
      *call.add_places() = PlaceOf(partition);
    all->Expect();
    queue->CallLeader(std::move(call),
                      queue->context().Monotonic() + kForgetPatience,
                      /*once=*/true, [all](const auto& answer) {
                        VLOG_IF(1, !answer.ok())
                            << "A leader keeps the progress of a changed "
                               "queue for a moment: "
                            << answer.status().message();
                        all->Arrive();
                      });
  }
  all->Arrive();
}

void RouteQueueCall(const std::shared_ptr<DescribeCall>& call) {
  if (call->request.records_max() < 0 ||
      call->request.records_max() > queue::kListedRecordsMax)
    return call->done(TooManyListed("records_max"));
  FindQueue(call, DescribeFound);
}

void RouteQueueCall(const std::shared_ptr<ResetCall>& call) {
  const v1::ResetQueueRequest& request = call->request;
  if (request.position().at_case() == v1::Position::AT_NOT_SET) {
    return call->done(
        MakeError(ErrorCode::kInvalidRequest, "the position is missing",
                  "name the start, the end, an offset or a time"));
  }
  if (request.topic().empty() && !request.partitions().empty()) {
    return call->done(MakeError(ErrorCode::kInvalidRequest,
                                "the request has partitions, but no topic",
                                "name their topic"));
  }
  const auto& unfinished = request.standby().unfinished();
  const auto& requeued = request.standby().requeued();
  if (request.has_standby() &&
      (request.partitions_size() != 1 || unfinished.size() > kItemsPerCallMax ||
       !std::is_sorted(unfinished.begin(), unfinished.end()) ||
       !std::is_sorted(requeued.begin(), requeued.end()) ||
       !std::includes(unfinished.begin(), unfinished.end(), requeued.begin(),
                      requeued.end()))) {
    return call->done(
        MakeError(ErrorCode::kInvalidRequest,
                  "a reset for a standby needs one partition, and at most "
                  "1,000 ascending offsets, which include the requeued ones",
                  "see StandbyReset in queues.proto"));
  }
  FindQueue(call, ResetFound);
}

void RouteQueueCall(const std::shared_ptr<RequeueCall>& call) {
  if (call->request.offsets_size() > queue::kListedRecordsMax)
    return call->done(TooManyListed("the number of offsets"));
  FindQueue(call, RequeueFound);
}

void RouteQueueCall(const std::shared_ptr<RemoveTopicsCall>& call) {
  const int count = call->request.topics_size();
  if (count == 0 || count > queue::kPartitionsMax) {
    return call->done(MakeError(
        ErrorCode::kInvalidRequest,
        absl::StrCat("the request names ", count, " topics"),
        absl::StrCat("name from 1 to ", queue::kPartitionsMax, " topics")));
  }
  FindQueue(call, RemoveFound);
}

void RouteQueueCall(const std::shared_ptr<DeleteCall>& call) {
  FindQueue(call, DeleteFound);
}

}  // namespace barnabas::broker
