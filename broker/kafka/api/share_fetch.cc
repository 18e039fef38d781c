// ShareFetch and ShareAcknowledge: settle the records of a share session, and
// lease further ones to it.
//
// A fetch passes its acknowledgements to the dispatcher first, and asks for
// records without waiting for their result. It is answered when both have
// ended. It has the records of one partition, and does not wait for
// `min_bytes`.
#include <algorithm>
#include <atomic>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "broker/dispatch/queue_dispatcher.h"
#include "broker/group/join_rules.h"
#include "broker/kafka/api/queue_call.h"
#include "broker/kafka/api/share_apis.h"
#include "broker/kafka/partitions.h"
#include "broker/kafka/share_session.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"

namespace barnabas::broker {
namespace {

// The actions in the order of their numbers in the protocol.
constexpr queue::Action kAcknowledgeTypes[] = {
    queue::Action::kSkip, queue::Action::kAccept, queue::Action::kRelease,
    queue::Action::kReject, queue::Action::kExtend};
constexpr int8_t kRecordLimitMode = 1;
constexpr absl::Duration kShareWaitMax = absl::Seconds(30);
// Clients repeat a failed fetch at once, so its response is delayed. The
// dispatcher does the same after its own errors.
constexpr absl::Duration kShareErrorPause = absl::Milliseconds(50);

absl::Status InvalidShareRequest(std::string_view what) {
  return MakeError(ErrorCode::kInvalidRequest, what,
                   "send the fields as KIP-932 and KIP-1222 define them");
}

absl::Status TooManySharePartitions() {
  return MakeError(ErrorCode::kInvalidRequest,
                   absl::StrCat("a share session has at most ",
                                ShareSession::kPartitionsMax, " partitions"),
                   "divide the topics among several share groups");
}

template <typename Request>
absl::Status CheckShareRequest(const KafkaCall& call, const Request& request) {
  RETURN_IF_ERROR(
      CheckQueue(call, v1::OPERATION_READ, request.group_id.value_or("")));
  const std::string member = request.member_id.value_or("");
  if (member.empty() || !group::CheckLabel("member id", member).ok())
    return InvalidShareRequest("no member can have this id");
  size_t partitions = 0;
  for (const kafka::SharedTopic& topic : request.topics)
    partitions += topic.partitions.size();
  return partitions > ShareSession::kPartitionsMax ? TooManySharePartitions()
                                                   : absl::OkStatus();
}

absl::Status CheckShareFetch(const KafkaCall& call,
                             const kafka::ShareFetchRequest& request) {
  RETURN_IF_ERROR(CheckShareRequest(call, request));
  if (request.is_renew_ack &&
      (request.max_wait_ms != 0 || request.min_bytes != 0 ||
       request.max_bytes != 0 || request.max_records != 0))
    return InvalidShareRequest("a renewal also asks for records");
  if (request.share_acquire_mode < 0 ||
      request.share_acquire_mode > kRecordLimitMode)
    return InvalidShareRequest("the acquire mode is unknown");
  if (request.share_session_epoch != ShareSession::kOpeningEpoch)
    return absl::OkStatus();
  for (const kafka::SharedTopic& topic : request.topics) {
    for (const kafka::SharedTopic::Partition& partition : topic.partitions) {
      if (!partition.acknowledgement_batches.empty())
        return InvalidShareRequest("a first fetch has acknowledgements");
    }
  }
  return absl::OkStatus();
}

// Appends the batch to `ranges`, and joins neighbours with the same action.
absl::Status AddAcknowledgements(const kafka::AcknowledgementBatch& batch,
                                 bool renews,
                                 std::vector<Acknowledgement>& ranges) {
  const auto& [first, last, types] = batch;
  if (first < (ranges.empty() ? 0 : ranges.back().offsets.end.value()) ||
      last < first || last == std::numeric_limits<int64_t>::max())
    return InvalidShareRequest("the acknowledged offsets do not ascend");
  const int64_t count = last - first + 1;
  if (types.size() != 1 && std::ssize(types) != count)
    return InvalidShareRequest(
        "a batch needs one type, or one for each offset");
  Offset begin(first);
  for (const int8_t type : types) {
    if (type < 0 || type >= std::ssize(kAcknowledgeTypes) ||
        (kAcknowledgeTypes[type] == queue::Action::kExtend && !renews))
      return InvalidShareRequest("the type of an acknowledgement is invalid");
    const Offset end(begin.value() + (types.size() == 1 ? count : 1));
    if (ranges.empty() || ranges.back().offsets.end != begin ||
        ranges.back().action != kAcknowledgeTypes[type])
      ranges.push_back({{begin, end}, kAcknowledgeTypes[type]});
    ranges.back().offsets.end = begin = end;
  }
  return absl::OkStatus();
}

// Java's share consumer throws on all other codes of a fetch.
bool MayAppearInShareFetch(kafka::Error error) {
  using kafka::Error;
  constexpr Error kKnown[] = {
      Error::kNotLeaderOrFollower,     Error::kFencedLeaderEpoch,
      Error::kUnknownLeaderEpoch,      Error::kUnknownTopicId,
      Error::kUnknownTopicOrPartition, Error::kTopicAuthorizationFailed,
      Error::kKafkaStorageError,       Error::kCorruptMessage,
      Error::kUnknownServerError};
  return std::ranges::find(kKnown, error) != std::end(kKnown);
}

// One request. Call Acknowledge, then Acquire if it is wanted, and then End, on
// the loop of the connection. The last callback sends the response.
class ShareCall : public std::enable_shared_from_this<ShareCall> {
 public:
  ShareCall(KafkaCallPtr call, ShareSession& session)
      : call_(std::move(call)),
        dispatcher_(call_->context().dispatcher),
        queue_(session.queue()),
        session_(session.id()),
        acquired_{.lease_ms = session.LeaseMs(Image())} {}

  void Acknowledge(const std::vector<kafka::SharedTopic>& topics, bool renews);
  void Acquire(const kafka::ShareFetchRequest& request,
               const std::set<TopicPartition>& partitions);
  void End();

 private:
  struct Part {
    absl::Status fetched;
    absl::Status acknowledged;
    std::vector<Acknowledgement> ranges;
  };

  image::ClusterImage Image() const { return call_->context().table->image(); }
  bool Fetches() const {
    return call_->api().key == kafka::ShareFetchRequest::kApi.key;
  }
  absl::Status Check(const image::ClusterImage& image,
                     const TopicPartition& key) const;
  // Moves the errors of `acquired_` to `parts_`.
  void TakeAcquired(const image::ClusterImage& image);
  kafka::Error ErrorOf(const image::ClusterImage& image,
                       const TopicPartition& key,
                       const absl::Status& status) const;
  // Whether a partition has failed whose leader has probably been replaced.
  bool IsCutOff() const;
  void AnswerFetch();
  void AnswerAcknowledge();
  // Adds an entry for the partition, with its leader if `error` is a
  // redirection.
  template <typename Response>
  auto& AddEntry(const image::ClusterImage& image, const TopicPartition& key,
                 kafka::Error error, const absl::Status& status,
                 Response& response);

  const KafkaCallPtr call_;
  QueueDispatcher* const dispatcher_;
  const std::string queue_;
  const queue::SessionId session_;

  // Until `open_` is 0, a callback changes only its own part, or `acquired_`.
  std::map<TopicPartition, Part> parts_;
  AcquiredBatches acquired_;
  // The delay of a response without records.
  absl::Duration pause_;
  std::optional<std::vector<kafka::NodeEndpoint>> leaders_;
  // The callbacks that have not run, and End.
  std::atomic<int32_t> open_ = 1;
};

absl::Status ShareCall::Check(const image::ClusterImage& image,
                              const TopicPartition& key) const {
  ASSIGN_OR_RETURN(
      const image::TopicState* const topic,
      FindKafkaTopic(*call_, v1::OPERATION_READ, image, "", key.topic));
  if (key.partition.value() >= 0 &&
      key.partition.value() < std::ssize(topic->partitions))
    return absl::OkStatus();
  return MakeError(ErrorCode::kUnknownPartition,
                   absl::StrCat("topic \"", topic->name, "\" has no partition ",
                                key.partition.value()),
                   "request the metadata again");
}

void ShareCall::Acknowledge(const std::vector<kafka::SharedTopic>& topics,
                            bool renews) {
  for (const kafka::SharedTopic& topic : topics) {
    for (const auto& [index, batches] : topic.partitions) {
      if (batches.empty() && !Fetches()) continue;
      Part& part = parts_[{topic.topic_id, PartitionIndex(index)}];
      for (const kafka::AcknowledgementBatch& batch : batches) {
        if (part.acknowledged.ok())
          part.acknowledged = AddAcknowledgements(batch, renews, part.ranges);
      }
    }
  }
  const image::ClusterImage image = Image();
  for (auto& [key, part] : parts_) {
    if (part.ranges.empty()) continue;
    part.acknowledged.Update(Check(image, key));
    if (!part.acknowledged.ok()) continue;
    ++open_;
    dispatcher_->Acknowledge(
        queue_, session_, key, std::move(part.ranges),
        [self = shared_from_this(),
         result = &part.acknowledged](absl::Status status) {
          // Kafka gives this code for a renewal that the group forbids.
          *result = CodeOf(status) != ErrorCode::kInvalidRequest
                        ? std::move(status)
                        : MakeError(ErrorCode::kLeaseLost,
                                    AsStd(status.message()), HintOf(status));
          self->End();
        });
  }
}

void ShareCall::Acquire(const kafka::ShareFetchRequest& request,
                        const std::set<TopicPartition>& partitions) {
  const absl::Duration wait =
      std::clamp(absl::Milliseconds(request.max_wait_ms), absl::ZeroDuration(),
                 kShareWaitMax);
  const int64_t allowed = AllowanceOf(call_->context(), call_->caller(),
                                      access::QuotaKind::kConsumerBytes)
                              .available;
  BatchRequest wanted{
      .queue = queue_,
      .session = session_,
      .opens_session =
          request.share_session_epoch == ShareSession::kOpeningEpoch,
      .worker_name = group::LabelOf(call_->client_id()),
      .records_max = std::min(request.max_records, queue::kRecordsPerCallMax),
      .strict = request.share_acquire_mode == kRecordLimitMode,
      .bytes_max = std::clamp<int64_t>(
          request.max_bytes, 1, std::min(allowed, queue::kReceiveBytesMax)),
      .wait = wait};
  const image::ClusterImage image = Image();
  for (const TopicPartition& key : partitions) {
    absl::Status status = Check(image, key);
    if (status.ok()) {
      wanted.partitions.push_back(key);
    } else {
      parts_[key].fetched = std::move(status);
      wanted.wait = absl::ZeroDuration();
      pause_ = std::min(wait, kShareErrorPause);
    }
  }
  if (wanted.partitions.empty()) return;
  ++open_;
  dispatcher_->Acquire(std::move(wanted),
                       [self = shared_from_this()](AcquiredBatches acquired) {
                         self->acquired_ = std::move(acquired);
                         self->End();
                       });
  call_->OnInterrupt(
      [dispatcher = dispatcher_, queue = queue_, session = session_] {
        dispatcher->EndWait(queue, session);
      });
}

void ShareCall::End() {
  if (--open_ > 0) return;
  if (Fetches()) return AnswerFetch();
  AnswerAcknowledge();
}

void ShareCall::TakeAcquired(const image::ClusterImage& image) {
  for (auto& [key, status] : acquired_.errors)
    parts_[key].fetched = std::move(status);
  if (acquired_.ranges.empty()) return;
  // The rules may have changed while the fetch has waited.
  absl::Status& allowed = parts_[acquired_.partition].fetched;
  allowed = Check(image, acquired_.partition);
  if (allowed.ok() && CheckQueue(*call_, v1::OPERATION_READ, queue_).ok())
    return call_->ChargeFetched(std::ssize(acquired_.batches));
  std::vector<Acknowledgement> unused;
  for (const AcquiredRange& range : std::exchange(acquired_.ranges, {}))
    unused.push_back({range.offsets, queue::Action::kReturn});
  // After a failure, the records return when their lease ends.
  dispatcher_->Acknowledge(
      queue_, session_, acquired_.partition, std::move(unused),
      [](const absl::Status& status) { status.IgnoreError(); });
}

kafka::Error ShareCall::ErrorOf(const image::ClusterImage& image,
                                const TopicPartition& key,
                                const absl::Status& status) const {
  // As in Kafka, the partitions of a group that nobody has joined are unknown.
  if (CodeOf(status) == ErrorCode::kUnknownQueue ||
      CodeOf(status) == ErrorCode::kInconsistentGroupProtocol)
    return call_->Count(kafka::Error::kUnknownTopicOrPartition);
  return call_->ErrorOf(status, image.FindTopic(key.topic) == nullptr);
}

template <typename Response>
auto& ShareCall::AddEntry(const image::ClusterImage& image,
                          const TopicPartition& key, kafka::Error error,
                          const absl::Status& status, Response& response) {
  if (response.responses.empty() ||
      response.responses.back().topic_id != key.topic)
    response.responses.push_back({key.topic});
  auto& entry = response.responses.back().partitions.emplace_back();
  entry.partition_index = key.partition.value();
  if (error == kafka::Error::kNone) return entry;
  // Clients would take the default for broker 0 in epoch 0.
  const kafka::CurrentLeader leader =
      RedirectionOf(*call_, error, status, image, image.FindTopic(key.topic),
                    entry.partition_index, leaders_)
          .value_or(kafka::CurrentLeader());
  if (error == kafka::Error::kNotLeaderOrFollower ||
      error == kafka::Error::kFencedLeaderEpoch)
    entry.current_leader = {leader.leader_id, leader.leader_epoch};
  if (leaders_.has_value()) response.node_endpoints = *leaders_;
  return entry;
}

bool ShareCall::IsCutOff() const {
  for (const auto& [key, part] : parts_) {
    if (!absl::IsUnavailable(part.fetched)) continue;
    const auto partition = call_->context().table->Find(key);
    if (partition != nullptr && partition->IsCutOff()) return true;
  }
  return false;
}

void ShareCall::AnswerFetch() {
  const image::ClusterImage image = Image();
  TakeAcquired(image);
  // Clients would ask this broker for the leader, and get its old answer.
  if (IsCutOff()) return call_->Close("this broker reaches no other node");
  kafka::ShareFetchResponse response{.acquisition_lock_timeout_ms =
                                         acquired_.lease_ms};
  for (const auto& [key, part] : parts_) {
    kafka::Error error = ErrorOf(image, key, part.fetched);
    if (!MayAppearInShareFetch(error)) error = kafka::Error::kNone;
    const kafka::Error refusal = ErrorOf(image, key, part.acknowledged);
    auto& entry =
        error != kafka::Error::kNone
            ? AddEntry(image, key, error, part.fetched, response)
            : AddEntry(image, key, refusal, part.acknowledged, response);
    entry.error_code = error;
    if (error != kafka::Error::kNone)
      entry.error_message = KafkaMessageOf(part.fetched);
    entry.acknowledge_error_code = refusal;
    entry.acknowledge_error_message = KafkaMessageOf(part.acknowledged);
    if (acquired_.ranges.empty() || key != acquired_.partition) continue;
    entry.records.bytes = acquired_.batches;
    for (const auto& [offsets, count] : acquired_.ranges)
      entry.acquired_records.push_back({offsets.begin.value(),
                                        offsets.end.value() - 1,
                                        static_cast<int16_t>(count)});
  }
  if (pause_ == absl::ZeroDuration() || !acquired_.ranges.empty())
    return call_->Reply(response);
  call_->loop().After(pause_, [call = call_, response = std::move(response)] {
    call->Reply(response);
  });
}

void ShareCall::AnswerAcknowledge() {
  const image::ClusterImage image = Image();
  kafka::ShareAcknowledgeResponse response{.acquisition_lock_timeout_ms =
                                               acquired_.lease_ms};
  for (const auto& [key, part] : parts_) {
    const kafka::Error error = ErrorOf(image, key, part.acknowledged);
    auto& entry = AddEntry(image, key, error, part.acknowledged, response);
    entry.error_code = error;
    entry.error_message = KafkaMessageOf(part.acknowledged);
  }
  call_->Reply(response);
}

// Returns false if the session would have too many partitions.
bool TryUpdateSession(const kafka::ShareFetchRequest& request,
                      std::set<TopicPartition>& partitions) {
  for (const kafka::SharedTopic& topic : request.topics) {
    for (const kafka::SharedTopic::Partition& each : topic.partitions)
      partitions.insert({topic.topic_id, PartitionIndex(each.partition_index)});
  }
  for (const auto& [topic, indexes] : request.forgotten_topics_data) {
    for (const int32_t index : indexes)
      partitions.erase({topic, PartitionIndex(index)});
  }
  return partitions.size() <= ShareSession::kPartitionsMax;
}

}  // namespace

void ServeShareFetch(const KafkaCallPtr& call,
                     const kafka::ShareFetchRequest& request) {
  using Response = kafka::ShareFetchResponse;
  const auto refuse = [&](const absl::Status& status) {
    ReplyWithError<Response>(*call, call->ErrorOf(status), status);
  };
  if (const absl::Status valid = CheckShareFetch(*call, request); !valid.ok())
    return refuse(valid);
  ShareSession& session = call->share_session();
  const kafka::Error error = call->Count(session.Begin(
      request.group_id.value_or(""), request.member_id.value_or(""),
      request.share_session_epoch));
  if (error == kafka::Error::kShareSessionLimitReached) {
    call->loop().After(kShareErrorPause, [call, error] {
      call->Reply(Response{.error_code = error});
    });
    return;
  }
  if (error != kafka::Error::kNone)
    return call->Reply(Response{.error_code = error});
  if (!TryUpdateSession(request, session.partitions())) {
    session.Close();
    return refuse(TooManySharePartitions());
  }
  const auto share = std::make_shared<ShareCall>(call, session);
  share->Acknowledge(request.topics, request.is_renew_ack);
  if (request.share_session_epoch == ShareSession::kClosingEpoch) {
    session.Close();
  } else if (request.max_records > 0) {
    share->Acquire(request, session.partitions());
  }
  share->End();
}

void ServeShareAcknowledge(const KafkaCallPtr& call,
                           const kafka::ShareAcknowledgeRequest& request) {
  using Response = kafka::ShareAcknowledgeResponse;
  if (const absl::Status valid = CheckShareRequest(*call, request); !valid.ok())
    return ReplyWithError<Response>(*call, call->ErrorOf(valid), valid);
  ShareSession& session = call->share_session();
  const kafka::Error error =
      request.share_session_epoch == ShareSession::kOpeningEpoch
          ? kafka::Error::kInvalidShareSessionEpoch
          : session.Begin(request.group_id.value_or(""),
                          request.member_id.value_or(""),
                          request.share_session_epoch);
  if (error != kafka::Error::kNone)
    return call->Reply(Response{.error_code = call->Count(error)});
  const auto share = std::make_shared<ShareCall>(call, session);
  share->Acknowledge(request.topics, request.is_renew_ack);
  if (request.share_session_epoch == ShareSession::kClosingEpoch)
    session.Close();
  share->End();
}

}  // namespace barnabas::broker
