// The fixture of the tests of GroupCore.
#ifndef BARNABAS_TESTS_BROKER_GROUP_GROUP_CORE_FIXTURE_H_
#define BARNABAS_TESTS_BROKER_GROUP_GROUP_CORE_FIXTURE_H_

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/group/group_core.h"
#include "metadata/image/features.h"
#include "tests/metadata/image/image_builder.h"
#include "tests/support/matchers.h"

namespace barnabas::group {

// Runs the core on a map, with the group "g" and four partitions of "orders".
class GroupCoreTest : public testing::Test {
 protected:
  // What a session has received.
  struct Inbox {
    v1::MemberAssignment assignment;
    v1::MemberCommitted committed;
    v1::Error failed;
  };

  explicit GroupCoreTest(int32_t level = image::kSafeguardsLevel)
      : cluster_(level) {
    cluster_.Broker(1);
    AddTopic("orders", 4);
    MoveCoordinator();
  }

  void AddTopic(const std::string& name, int partitions) {
    cluster_.Topic(name, std::vector<std::vector<int32_t>>(partitions, {1}));
  }

  void MoveCoordinator() {
    StoredRecords stored;
    stored.get = [this](std::string_view key) -> std::optional<std::string> {
      const auto row = rows_.find(std::string(key));
      if (row == rows_.end()) return std::nullopt;
      return row->second;
    };
    stored.scan = [this](auto prefix, auto from, auto visit) {
      auto row = rows_.lower_bound(std::string(std::max(prefix, from)));
      while (row != rows_.end() && row->first.starts_with(prefix) &&
             visit(row->first, row->second))
        ++row;
      return absl::OkStatus();
    };
    core_.emplace(BrokerId(1), stored, ++cores_);
  }

  absl::StatusOr<std::optional<std::vector<Batch>>> Plan() {
    return core_->Plan({cluster_.image(), cluster_.image().version().value(),
                        retention_ms_, initial_delay_},
                       now_);
  }

  void RunRounds() {
    do {
      ASSERT_OK_AND_ASSIGN(const auto plan, Plan());
      if (!plan.has_value()) continue;
      for (const Batch& batch : *plan) {
        ++batches_;
        for (const auto& [key, value] : batch) {
          rows_.erase(key);
          if (value.has_value()) rows_[key] = *value;
        }
      }
      ASSERT_OK_AND_ASSIGN(const auto replies, core_->Complete());
      for (const auto& [id, frame] : replies.frames) {
        if (frame.has_assignment()) got_[id].assignment = frame.assignment();
        if (frame.has_committed()) got_[id].committed = frame.committed();
        if (frame.has_failed()) got_[id].failed = frame.failed();
      }
      for (const auto& reply : replies.responses) response_ = reply.second;
      for (const auto& [call, answer] : replies.transactions)
        peer_answers_[call] = answer;
      for (const auto& [call, answer] : replies.kafka)
        EXPECT_TRUE(answers_.emplace(call, answer).second) << "second answer";
    } while (core_->HasEvents());
  }

  // The sessions in `alive` send heartbeats meanwhile.
  void Pass(int seconds, const std::vector<SessionId>& alive = {}) {
    for (int i = 0; i < 2 * seconds; ++i) {
      now_.monotonic += absl::Milliseconds(500);
      now_.wall_ms += 500;
      for (const SessionId id : alive) Queue(id).mutable_heartbeat();
      RunRounds();
    }
  }

  // The Queue functions return the message, which may be changed until the
  // next round.
  v1::JoinSessionRequest& Queue(SessionId id) {
    const auto frame = std::make_shared<v1::JoinSessionRequest>();
    core_->Enqueue(GroupCore::Received{id, frame}, now_);
    return *frame;
  }
  v1::JoinGroup& QueueJoin(SessionId id, const std::string& member) {
    const auto frame = std::make_shared<v1::JoinSessionRequest>();
    core_->Enqueue(GroupCore::Joined{id, frame, "host"}, now_);
    v1::JoinGroup& join = *frame->mutable_join();
    join.set_group("g");
    join.set_member_id(member);
    join.mutable_subscription()->add_topics("orders");
    return join;
  }
  template <typename Message>
  Message& QueueCall() {
    const auto request = std::make_shared<Request>(Message());
    core_->Enqueue(GroupCore::Called{1, request}, now_);
    auto& message = std::get<Message>(*request);
    if constexpr (requires { message.group(); }) message.set_group("g");
    return message;
  }
  template <typename Commit>
  static Commit& FillAll(Commit& commit, int64_t offset) {
    for (int partition = 0; partition < 4; ++partition) {
      v1::GroupOffset* added = commit.add_offsets();
      added->set_topic("orders");
      added->set_partition(partition);
      added->set_offset(offset);
    }
    return commit;
  }

  void Join(SessionId id, const std::string& member) {
    QueueJoin(id, member);
    RunRounds();
  }
  void Release(SessionId id) {
    Queue(id).mutable_released()->set_number(got_[id].assignment.number());
    RunRounds();
  }
  // Returns the number of refused partitions.
  int CommitAll(SessionId id, int epoch, int64_t offset) {
    FillAll(*Queue(id).mutable_commit(), offset).set_member_epoch(epoch);
    RunRounds();
    return got_[id].committed.refused_size();
  }
  template <typename Message>
  Message Result() {
    RunRounds();
    return std::get<Message>(response_.value());
  }
  int StoredOffsets() {
    QueueCall<v1::GetOffsetsRequest>();
    return Result<v1::GetOffsetsResponse>().offsets_size();
  }
  v1::DescribeGroupResponse Described() {
    QueueCall<v1::DescribeGroupRequest>();
    return Result<v1::DescribeGroupResponse>();
  }
  // Sends a request of a Kafka client. Its answer may come later.
  CallId Send(KafkaRequest::Body body, kafka::Version version) {
    core_->Enqueue(
        GroupCore::KafkaCalled{
            ++last_call_, std::make_shared<KafkaRequest>(KafkaRequest{
                              version, "client", "host", std::move(body)})},
        now_);
    RunRounds();
    return last_call_;
  }
  template <typename Answer>
  Answer AnswerTo(CallId call) {
    return std::get<Answer>(answers_.at(call).value());
  }
  template <typename Answer>
  Answer Ask(KafkaRequest::Body body, kafka::Version version) {
    return AnswerTo<Answer>(Send(std::move(body), version));
  }
  // Commits all four partitions.
  KafkaCommitted CommitAs(const KafkaSender& sender, int64_t offset = 5,
                          kafka::Version version = 9) {
    v1::CommitOffsetsRequest all;
    return Ask<KafkaCommitted>(
        KafkaCommit{"g", sender, FillAll(all, offset).offsets()}, version);
  }
  int Has(SessionId id) { return got_[id].assignment.partitions_size(); }

  image::ImageBuilder cluster_;
  std::map<std::string, std::string> rows_;
  std::optional<GroupCore> core_;
  Instant now_ = {absl::Seconds(1), 1'000'000};
  std::optional<int64_t> retention_ms_ = 20'000;
  std::map<SessionId, Inbox> got_;
  absl::StatusOr<Response> response_;
  int batches_ = 0;
  uint64_t cores_ = 0;
  absl::Duration initial_delay_;
  CallId last_call_ = 0;
  std::map<CallId, absl::StatusOr<KafkaResponse>> answers_;
  std::map<CallId, absl::StatusOr<internal::v1::TransactionAnswer>>
      peer_answers_;
};

}  // namespace barnabas::group

#endif  // BARNABAS_TESTS_BROKER_GROUP_GROUP_CORE_FIXTURE_H_
