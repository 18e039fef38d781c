#include "tests/sim/sim_kafka_member.h"

#include <algorithm>
#include <map>
#include <memory>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "broker/coordinator/coordinator.h"
#include "proto/kafka/consumer_protocol.h"
#include "proto/types/error.h"

namespace barnabas::sim {
namespace {

constexpr kafka::Version kSimCommitVersion = 9;
// Longer than every rebalance timeout of classic members.
constexpr absl::Duration kSimJoinTimeout = absl::Seconds(5);

absl::Status LostConnection() {
  return MakeError(ErrorCode::kBrokerNotAvailable, "the connection broke");
}

std::string AnswerText(const absl::StatusOr<group::KafkaResponse>& result) {
  if (!result.ok()) return std::string(result.status().message());
  return std::visit(
      [](const auto& answer) {
        std::string text =
            absl::StrCat("error ", static_cast<int>(answer.error_code));
        if constexpr (requires { answer.generation_id; }) {
          absl::StrAppend(&text, " generation ", answer.generation_id, " id ",
                          answer.member_id, " leader ", answer.leader);
        }
        if constexpr (requires { answer.member_epoch; })
          absl::StrAppend(&text, " epoch ", answer.member_epoch);
        return text;
      },
      *result);
}

// Leaves out the partitions of deleted topics.
std::string AssignmentBytes(const image::ClusterImage& image,
                            const std::set<TopicPartition>& partitions,
                            std::string user_data) {
  kafka::ConsumerAssignment assignment = {.user_data = std::move(user_data)};
  for (const TopicPartition& key : partitions) {
    if (const image::TopicState* topic = image.FindTopic(key.topic)) {
      assignment.assigned_partitions.push_back(
          {topic->name, {key.partition.value()}});
    }
  }
  return kafka::EncodeConsumerBytes(assignment);
}

std::set<TopicPartition> PartitionsIn(const image::ClusterImage& image,
                                      const std::string& bytes) {
  std::set<TopicPartition> partitions;
  const auto assignment =
      kafka::DecodeConsumerBytes<kafka::ConsumerAssignment>(bytes).value();
  for (const auto& [name, indexes] : assignment.assigned_partitions) {
    const image::TopicState* topic = image.FindTopic(name);
    if (topic == nullptr) continue;
    for (const int32_t index : indexes)
      partitions.insert({topic->id, PartitionIndex(index)});
  }
  return partitions;
}

}  // namespace

SimKafkaMember::SimKafkaMember(const Deps& deps, Options options)
    : deps_(deps), options_(std::move(options)), loop_(deps.scheduler) {
  loop_.PostAlways([this] { Turn(); });
}

void SimKafkaMember::Subscribe(const v1::Subscription& subscription) {
  up_ = true;
  subscription_ = subscription;
}

void SimKafkaMember::Crash(bool /*silently*/) {
  up_ = false;
  done_ = nullptr;
  leaving_.reset();
  Reset();
}

void SimKafkaMember::BreakStream() {
  loop_.PostAlways(
      [this, number = calls_] { EndCall(number, LostConnection()); });
}

void SimKafkaMember::Turn() {
  loop_.After(absl::Milliseconds(1 + Draw(500)), [this] { Turn(); });
  if (!up_) return;
  CheckOwned();
  if (done_ != nullptr) return;
  if (leaving_.has_value()) {
    Commit(sender(), owned_, /*late=*/false, [this] {
      Own({});
      if (!TrySendLeave(*leaving_)) Crash(/*silently=*/false);
    });
  } else if (std::exchange(commits_late_, false)) {
    Commit(late_->first, {late_->second}, /*late=*/true, [] {});
  } else {
    Act();
  }
}

void SimKafkaMember::Call(group::KafkaRequest::Body body,
                          kafka::Version version, absl::Duration timeout,
                          std::function<void(const Result&)> done) {
  const uint64_t number = ++calls_;
  done_ = std::move(done);
  if (coordinator_ == nullptr || !coordinator_->up())
    coordinator_ = deps_.find_coordinator(group());
  BrokerNode* const broker = coordinator_;
  timeout_ = loop_.After(broker == nullptr ? absl::Milliseconds(1) : timeout,
                         [this, number] { EndCall(number, LostConnection()); });
  if (broker == nullptr) return;
  const auto request = std::make_shared<const group::KafkaRequest>(
      group::KafkaRequest{version, "client", "host", std::move(body)});
  const int32_t server = broker->id().value();
  const auto answer = [=, this](const Arrival& arrival, const Result& result) {
    if (deps_.note != nullptr) {
      deps_.note(absl::StrCat("member ", node(), " ", id_, " from broker ",
                              server, ": request ", request->body.index(), ": ",
                              AnswerText(result)));
    }
    deps_.checker->OnKafkaResponse(arrival, *request, result);
    std::make_shared<SimPipe>(deps_.links, server, node())
        ->Send(&loop_, [=, this] { EndCall(number, result); });
  };
  std::make_shared<SimPipe>(deps_.links, node(), server)
      ->Send(&broker->coordinator_loop(), [=, this] {
        // The client has closed the connection. Kafka's protocol cannot
        // recognize a request that a later one has overtaken.
        if (number != calls_) return;
        const Arrival arrival =
            deps_.checker->OnKafkaCall(broker, group(), *request);
        broker->coordinator().Call(arrival.index, request,
                                   [answer, arrival](const Result& result) {
                                     answer(arrival, result);
                                   });
      });
}

void SimKafkaMember::EndCall(uint64_t number, const Result& result) {
  if (number != calls_ || done_ == nullptr) return;
  loop_.Cancel(timeout_);
  if (!result.ok()) coordinator_ = nullptr;
  std::exchange(done_, nullptr)(result);
}

void SimKafkaMember::Commit(const group::KafkaSender& sender,
                            const std::set<TopicPartition>& partitions,
                            bool late, const std::function<void()>& done) {
  group::KafkaCommit commit = {.group_id = group(), .sender = sender};
  for (const TopicPartition& key : partitions) {
    const image::TopicState* topic = deps_.image->FindTopic(key.topic);
    if (topic == nullptr) continue;
    v1::GroupOffset* offset = commit.offsets.Add();
    offset->set_topic(topic->name);
    offset->set_topic_id(topic->id.ToString());
    offset->set_partition(key.partition.value());
    offset->set_offset(
        deps_.checker->AddCommit({.member = sender.member_id,
                                  .epoch = group::GroupEpoch(sender.epoch),
                                  .late = late}));
  }
  if (commit.offsets.empty()) return done();
  Call(std::move(commit), kSimCommitVersion, kRequestTimeout,
       [done](const Result&) { done(); });
}

void SimKafkaMember::Work(const std::function<void()>& next) {
  const int64_t choice = finishing_ || stalled() ? -1 : Draw(12);
  if (choice == 0) {
    Call(group::KafkaOffsetLookup{.group_id = group()}, kSimCommitVersion,
         kRequestTimeout, [next](const Result&) { next(); });
  } else if (choice > 0 && choice < 4) {
    Commit(sender(), owned_, /*late=*/false, next);
  } else {
    next();
  }
}

void SimKafkaMember::Own(std::set<TopicPartition> partitions) {
  for (const TopicPartition& key : owned_) {
    if (!partitions.contains(key)) late_.emplace(sender(), key);
  }
  owned_ = std::move(partitions);
}

void SimKafkaMember::GiveUp(const std::string& why) {
  deps_.checker->replay().Break("G12", group(), "a member gives up: " + why);
}

SimClassicMember::SimClassicMember(const Deps& deps, Options options,
                                   std::vector<std::string> topics)
    : SimKafkaMember(deps, std::move(options)),
      all_topics_(std::move(topics)),
      cooperative_(Draw(2) == 0),
      join_version_(static_cast<kafka::Version>(Draw(2) == 0 ? 9
                                                : options_.instance_id.empty()
                                                    ? 3
                                                    : 5)),
      session_timeout_ms_(static_cast<int32_t>(1000 + Draw(3000))) {}

bool SimClassicMember::IsSettled() const {
  return phase_ == Phase::kStable && basis_ == BasisOf(Topics());
}

void SimClassicMember::Reset() {
  Own({});
  id_.clear();
  phase_ = Phase::kJoining;
}

bool SimClassicMember::TrySendLeave(bool permanent) {
  if (id_.empty() || (!permanent && !options_.instance_id.empty()))
    return false;
  Call(
      kafka::LeaveGroupRequest{
          .group_id = group(),
          .members = {{id_, group::NullIfEmpty(options_.instance_id)}}},
      5, kRequestTimeout, [this](const Result&) { Crash(false); });
  return true;
}

std::vector<std::string> SimClassicMember::Topics() const {
  const auto& named = subscription().topics();
  if (named.empty()) return all_topics_;
  return {named.begin(), named.end()};
}

std::string SimClassicMember::BasisOf(
    const std::vector<std::string>& topics) const {
  std::string basis;
  for (const std::string& name : topics) {
    if (const image::TopicState* topic = deps_.image->FindTopic(name)) {
      absl::StrAppend(&basis, topic->id.ToString(), topic->partitions.size());
    }
    absl::StrAppend(&basis, name);
  }
  return basis;
}

void SimClassicMember::CheckOwned() {
  deps_.checker->OnClassicOwns({id_, options_.instance_id, synced_}, owned());
}

void SimClassicMember::Act() {
  if (phase_ == Phase::kStable && !IsSettled()) {
    ++wishes_;
    phase_ = Phase::kJoining;
  }
  if (phase_ == Phase::kSyncing) {
    Work([this] { SendSync(); });
  } else if (phase_ == Phase::kStable || (stalled() && !id_.empty())) {
    Work([this] { SendHeartbeat(); });
  } else if (cooperative_) {
    SendJoin();
  } else {
    Commit(sender(), owned(), /*late=*/false, [this] {
      Own({});
      SendJoin();
    });
  }
}

bool SimClassicMember::Handle(kafka::Error error) {
  if (error == kafka::Error::kNone) return true;
  phase_ = Phase::kJoining;
  if (error == kafka::Error::kUnknownMemberId) {
    Reset();
  } else if (error == kafka::Error::kIllegalGeneration) {
    Own({});
  } else if (error == kafka::Error::kFencedInstanceId) {
    Crash(/*silently=*/false);
  } else if (error != kafka::Error::kRebalanceInProgress) {
    GiveUp(absl::StrCat("error ", static_cast<int>(error)));
  }
  return false;
}

void SimClassicMember::SendJoin() {
  kafka::CooperativeSubscription sent;
  sent.version = 1;
  sent.topics = Topics();
  sent.user_data =
      AssignmentBytes(*deps_.image, owned(), absl::StrCat(wishes_));
  sent.owned_partitions =
      kafka::DecodeConsumerBytes<kafka::ConsumerAssignment>(*sent.user_data)
          .value()
          .assigned_partitions;
  const std::string bytes = kafka::EncodeConsumerBytes(sent);
  joined_basis_ = BasisOf(Topics());
  const char* const preferred = cooperative_ ? "cooperative-sticky" : "range";
  const char* const other = cooperative_ ? "range" : "cooperative-sticky";
  Call(
      kafka::JoinGroupRequest{
          .group_id = group(),
          .session_timeout_ms = session_timeout_ms_,
          .rebalance_timeout_ms = options_.rebalance_timeout_ms,
          .member_id = id_,
          .group_instance_id = group::NullIfEmpty(options_.instance_id),
          .protocol_type = kafka::kConsumerProtocolType,
          .protocols = {{preferred, bytes}, {other, bytes}}},
      join_version_, kSimJoinTimeout, [this](const Result& result) {
        if (!result.ok()) return;
        const auto& answer = std::get<kafka::JoinGroupResponse>(*result);
        if (answer.error_code == kafka::Error::kMemberIdRequired) {
          id_ = answer.member_id;
          return SendJoin();
        }
        if (!Handle(answer.error_code)) return;
        id_ = answer.member_id;
        epoch_ = answer.generation_id;
        assignments_.clear();
        if (answer.leader == id_ && !answer.skip_assignment)
          Assign(answer.members);
        phase_ = Phase::kSyncing;
        if (Draw(4) > 0) Act();
      });
}

void SimClassicMember::Assign(
    const std::vector<kafka::JoinGroupResponse::Member>& members) {
  std::vector<std::vector<std::string>> topics;
  std::map<TopicPartition, size_t> claims;
  for (const auto& member : members) {
    const auto subscription =
        kafka::DecodeConsumerBytes<kafka::ConsumerSubscription>(member.metadata)
            .value();
    for (const auto& key :
         PartitionsIn(*deps_.image, subscription.user_data.value()))
      claims[key] = topics.size();
    topics.push_back(subscription.topics);
  }
  std::vector<std::set<TopicPartition>> given(members.size());
  bool complete = true;
  for (const std::string& name : all_topics_) {
    const image::TopicState* topic = deps_.image->FindTopic(name);
    std::vector<size_t> readers;
    for (size_t i = 0; i < members.size(); ++i) {
      if (std::count(topics[i].begin(), topics[i].end(), name) > 0)
        readers.push_back(i);
    }
    if (topic == nullptr || readers.empty()) continue;
    for (int32_t i = 0; i < std::ssize(topic->partitions); ++i) {
      const TopicPartition key = {topic->id, PartitionIndex(i)};
      const size_t reader = readers[i % readers.size()];
      // The owner must first give it up.
      if (claims.try_emplace(key, reader).first->second == reader) {
        given[reader].insert(key);
      } else {
        complete = false;
      }
    }
  }
  for (size_t i = 0; i < members.size(); ++i) {
    assignments_.push_back(
        {members[i].member_id,
         AssignmentBytes(*deps_.image, given[i],
                         complete ? BasisOf(topics[i]) : "incomplete")});
  }
}

void SimClassicMember::SendSync() {
  Call(kafka::SyncGroupRequest{.group_id = group(),
                               .generation_id = epoch_,
                               .member_id = id_,
                               .group_instance_id =
                                   group::NullIfEmpty(options_.instance_id),
                               .assignments = assignments_},
       5, kSimJoinTimeout, [this](const Result& result) {
         if (!result.ok()) return;
         const auto& answer = std::get<kafka::SyncGroupResponse>(*result);
         if (!Handle(answer.error_code)) return;
         const auto assignment =
             kafka::DecodeConsumerBytes<kafka::ConsumerAssignment>(
                 answer.assignment);
         if (!assignment.has_value()) return GiveUp("it has no assignment");
         basis_ = assignment->user_data.value_or(joined_basis_);
         synced_ = epoch_;
         Own(PartitionsIn(*deps_.image, answer.assignment));
         phase_ = Phase::kStable;
       });
}

void SimClassicMember::SendHeartbeat() {
  Call(kafka::HeartbeatRequest{group(), epoch_, id_,
                               group::NullIfEmpty(options_.instance_id)},
       4, kRequestTimeout, [this](const Result& result) {
         if (result.ok())
           Handle(std::get<kafka::HeartbeatResponse>(*result).error_code);
       });
}

bool SimHeartbeatMember::IsSettled() const {
  return epoch_ > 0 && owned() == assigned_ &&
         sent_subscription_ == subscription().SerializeAsString();
}

void SimHeartbeatMember::Reset() {
  Own({});
  assigned_.clear();
  id_.clear();
  epoch_ = 0;
  sent_subscription_.reset();
}

bool SimHeartbeatMember::TrySendLeave(bool permanent) {
  if (epoch_ == 0) return false;
  const bool returns = !permanent && !options_.instance_id.empty();
  Call(
      kafka::ConsumerGroupHeartbeatRequest{
          .group_id = group(),
          .member_id = id_,
          .member_epoch = returns ? group::kAwayMemberEpoch : -1,
          .instance_id = group::NullIfEmpty(options_.instance_id)},
      1, kRequestTimeout, [this](const Result&) { Crash(false); });
  return true;
}

void SimHeartbeatMember::CheckOwned() {
  deps_.checker->OnOwns(group(), id_, owned());
}

void SimHeartbeatMember::Act() {
  if (id_.empty()) id_ = absl::StrCat("member-", node(), "-", ++joins_);
  if (owned() == assigned_ || stalled())
    return Work([this] { SendHeartbeat(); });
  Commit(sender(), owned(), /*late=*/false, [this] {
    Own(assigned_);
    owned_changed_ = true;
    SendHeartbeat();
  });
}

void SimHeartbeatMember::SendHeartbeat() {
  kafka::ConsumerGroupHeartbeatRequest request = {
      .group_id = group(),
      .member_id = id_,
      .member_epoch = epoch_,
      .instance_id = group::NullIfEmpty(options_.instance_id)};
  const bool full = !sent_subscription_.has_value();
  const std::string present = subscription().SerializeAsString();
  if (std::exchange(sent_subscription_, present) != present) {
    request.subscribed_topic_names.emplace(subscription().topics().begin(),
                                           subscription().topics().end());
    request.subscribed_topic_regex = subscription().pattern();
  }
  if (full) {
    request.rebalance_timeout_ms = options_.rebalance_timeout_ms;
    request.server_assignor = options_.assignor;
  }
  if (std::exchange(owned_changed_, false) || full) {
    request.topic_partitions.emplace();
    for (const TopicPartition& key : owned())
      request.topic_partitions->push_back({key.topic, {key.partition.value()}});
  }
  Call(std::move(request), 1, kRequestTimeout,
       [this](const Result& result) { OnAnswer(result); });
}

void SimHeartbeatMember::OnAnswer(const Result& result) {
  if (!result.ok()) {
    sent_subscription_.reset();
    const ErrorCode code = CodeOf(result.status());
    if (code == ErrorCode::kUnknownMember || code == ErrorCode::kUnknownGroup ||
        code == ErrorCode::kFencedMemberEpoch) {
      Reset();
    } else if (!absl::IsUnavailable(result.status()) &&
               code != ErrorCode::kUnreleasedInstanceId) {
      GiveUp(std::string(result.status().message()));
    }
    return;
  }
  const auto& answer = std::get<kafka::ConsumerGroupHeartbeatResponse>(*result);
  if (answer.error_code != kafka::Error::kNone)
    return sent_subscription_.reset();
  epoch_ = answer.member_epoch;
  if (!answer.assignment.has_value()) return;
  assigned_.clear();
  for (const auto& [topic, indexes] : answer.assignment->topic_partitions) {
    for (const int32_t index : indexes)
      assigned_.insert({topic, PartitionIndex(index)});
  }
  // It takes new partitions at once, and gives up old ones in Act.
  std::set<TopicPartition> all = owned();
  all.insert(assigned_.begin(), assigned_.end());
  owned_changed_ |= all != owned();
  Own(std::move(all));
}

}  // namespace barnabas::sim
