// Tests share sessions and their waits. tests/kafka/answers compares the other
// answers with Kafka's.
#include <gtest/gtest.h>

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "broker/kafka/share_session.h"
#include "proto/kafka/share_messages.h"
#include "proto/types/offsets_topic.h"
#include "tests/broker/kafka/listener_fixture.h"

namespace barnabas::broker {
namespace {

using kafka::Error;
using kafka::ShareFetchRequest;
using kafka::ShareFetchResponse;

constexpr kafka::Version kShareVersion = 2;
constexpr int8_t kAcceptType = 1;

// The member "a" has joined the queue "g" for the topic "t". Broker 2 is known,
// but does not run.
class ShareTest : public ListenerTest {
 protected:
  ShareTest() : ListenerTest(1, "os", image::kQueuesLevel) {
    std::vector<std::vector<int32_t>> replicas(kOffsetsPartitions, {2});
    replicas[OffsetsPartitionOf("g").value()] = {1};
    cluster_.builder()
        .Broker(2)
        .Topic(kOffsetsTopic, replicas)
        .Set(image::ConfigScope::kGroup, "g", "share.auto.offset.reset",
             "earliest");
    listener_.ApplyMetadata();
    epoch_ = Heartbeat(0, {{"t"}}).member_epoch;
  }

  kafka::ShareGroupHeartbeatResponse Heartbeat(
      int32_t epoch, std::optional<std::vector<std::string>> topics = {}) {
    Send(kafka::ShareGroupHeartbeatRequest{"g", "a", epoch, std::nullopt,
                                           std::move(topics)},
         1);
    listener_.RunFor(absl::Milliseconds(200));
    return Take<kafka::ShareGroupHeartbeatResponse,
                kafka::ShareGroupHeartbeatRequest>(1);
  }

  ShareFetchRequest Fetch(int32_t epoch, int32_t wait_ms = 100) const {
    return {.group_id = "g",
            .member_id = "a",
            .share_session_epoch = epoch,
            .max_wait_ms = wait_ms,
            .max_records = 10,
            .topics = {{cluster_.key().topic, {{0}}}}};
  }
  void Begin(const ShareFetchRequest& request) {
    Send(request, kShareVersion);
    listener_.RunFor(absl::Milliseconds(200));
  }
  ShareFetchResponse TakeShareFetch() {
    return Take<ShareFetchResponse, ShareFetchRequest>(kShareVersion);
  }
  ShareFetchResponse Ask(const ShareFetchRequest& request) {
    Begin(request);
    return TakeShareFetch();
  }
  void Reconnect() {
    peer_ = &listener_.Connect();
    sent_ = taken_ = 0;
  }
  void SetAuthorization(v1::AuthorizationMode mode) {
    cluster_.builder().Add([&](internal::v1::ClusterRecord& record) {
      record.mutable_authorization()->set_mode(mode);
    });
    listener_.ApplyMetadata();
  }

  static const ShareFetchResponse::Partition& OnlyPartition(
      const ShareFetchResponse& response) {
    return response.responses.at(0).partitions.at(0);
  }
  // Returns "FIRST-LAST:COUNT" for each range.
  static std::string RangesOf(const ShareFetchResponse& response) {
    std::string text;
    for (const auto& [first, last, count] :
         OnlyPartition(response).acquired_records)
      absl::StrAppend(&text, first, "-", last, ":", count);
    return text;
  }

  int32_t epoch_ = 0;
};

TEST_F(ShareTest, AHeartbeatHasTheAssignmentOnlyAfterAChange) {
  const auto assigned = Heartbeat(epoch_, {{"t", "later"}});
  ASSERT_TRUE(assigned.assignment.has_value());
  EXPECT_EQ(assigned.assignment->topic_partitions.size(), 1);
  EXPECT_FALSE(Heartbeat(assigned.member_epoch).assignment.has_value());
  cluster_.builder().Topic("later", {{1}, {2}});
  listener_.ApplyMetadata();
  const auto enlarged = Heartbeat(assigned.member_epoch);
  ASSERT_TRUE(enlarged.assignment.has_value());
  EXPECT_EQ(enlarged.assignment->topic_partitions.at(0).partitions,
            (std::vector<int32_t>{0, 1}));
}

TEST_F(ShareTest, AWaitingFetchGetsANewRecord) {
  Begin(Fetch(0, 10'000));
  EXPECT_TRUE(peer_->responses.empty());
  Append(BatchWith(1));
  EXPECT_EQ(RangesOf(TakeShareFetch()), "0-0:1");
}

TEST_F(ShareTest, AnotherRequestEndsTheWait) {
  Begin(Fetch(0, 10'000));
  Send(kafka::ApiVersionsRequest(), 0);
  listener_.RunFor(absl::Milliseconds(10));
  EXPECT_EQ(TakeShareFetch().error_code, Error::kNone);
}

TEST_F(ShareTest, AClientThatLeavesDuringAWaitReleasesItsRecords) {
  Append(BatchWith(1));
  ASSERT_EQ(RangesOf(Ask(Fetch(0))), "0-0:1");
  Begin(Fetch(1, 10'000));
  peer_->ended = true;
  listener_.RunFor(absl::Milliseconds(10));
  Reconnect();
  EXPECT_EQ(RangesOf(Ask(Fetch(0))), "0-0:2");
}

TEST_F(ShareTest, ASessionIsUnknownOnAnotherConnection) {
  Ask(Fetch(0));
  Reconnect();
  EXPECT_EQ(Ask(Fetch(1)).error_code, Error::kShareSessionNotFound);
}

TEST_F(ShareTest, AnotherMemberEndsTheSessionOfTheConnection) {
  Append(BatchWith(1));
  ASSERT_EQ(RangesOf(Ask(Fetch(0))), "0-0:1");
  ShareFetchRequest other = Fetch(0);
  other.member_id = "b";
  EXPECT_EQ(RangesOf(Ask(other)), "0-0:2");
}

TEST_F(ShareTest, AFormerLeaderNamesTheNewOne) {
  Append(BatchWith(1));
  ASSERT_EQ(RangesOf(Ask(Fetch(0))), "0-0:1");
  cluster_.Reassign({1, 2});
  cluster_.Elect(2, {1, 2});
  listener_.ApplyMetadata();
  ShareFetchRequest request = Fetch(1, 10'000);
  request.topics[0].partitions[0].acknowledgement_batches = {
      {0, 0, {kAcceptType}}};
  const ShareFetchResponse response = Ask(request);
  EXPECT_EQ(OnlyPartition(response).error_code, Error::kNotLeaderOrFollower);
  EXPECT_EQ(OnlyPartition(response).acknowledge_error_code,
            Error::kNotLeaderOrFollower);
  EXPECT_EQ(OnlyPartition(response).current_leader.leader_id, 2);
  EXPECT_EQ(response.node_endpoints.at(0).node_id, 2);
}

TEST_F(ShareTest, AFailedFetchIsDelayed) {
  ShareFetchRequest request = Fetch(0, 10'000);
  request.topics[0].topic_id = image::TestId(99);
  Send(request, kShareVersion);
  listener_.RunFor(absl::Milliseconds(40));
  EXPECT_TRUE(peer_->responses.empty());
  listener_.RunFor(absl::Milliseconds(20));
  EXPECT_EQ(OnlyPartition(TakeShareFetch()).error_code, Error::kUnknownTopicId);
}

TEST_F(ShareTest, AMissingCoordinatorIsNoErrorOfAFetch) {
  ShareFetchRequest request = Fetch(0);
  request.group_id = "coordinated by broker 2";
  Send(request, kShareVersion);
  listener_.RunFor(absl::Seconds(30));
  EXPECT_EQ(OnlyPartition(TakeShareFetch()).error_code, Error::kNone);
}

// Another leader may have loaded the progress meanwhile.
TEST_F(ShareTest, DeliveriesEndThreeSecondsAfterTheCoordinatorsLastAnswer) {
  Ask(Fetch(0));
  const TopicId offsets =
      cluster_.builder().image().FindTopic(kOffsetsTopic)->id;
  cluster_.builder().Add([&](internal::v1::ClusterRecord& record) {
    auto& change = *record.mutable_partition_change();
    change.set_topic_id(offsets.ToString());
    change.set_partition(OffsetsPartitionOf("g").value());
    change.set_leader(kNoBroker.value());
  });
  listener_.ApplyMetadata();
  listener_.RunFor(absl::Seconds(2));
  Append(BatchWith(1));
  ASSERT_EQ(RangesOf(Ask(Fetch(1))), "0-0:1");
  listener_.RunFor(absl::Milliseconds(700));
  Append(BatchWith(1));
  Begin(Fetch(2));
  listener_.RunFor(absl::Seconds(2));
  for (const auto& topic : TakeShareFetch().responses)
    EXPECT_TRUE(topic.partitions.at(0).acquired_records.empty());
}

TEST_F(ShareTest, AFetchThatLosesItsRightReturnsItsRecords) {
  Begin(Fetch(0, 10'000));
  SetAuthorization(v1::AUTHORIZATION_MODE_ON);
  cluster_.Produce(1, /*ticket=*/1);
  listener_.RunFor(absl::Milliseconds(100));
  const ShareFetchResponse refused = TakeShareFetch();
  EXPECT_EQ(OnlyPartition(refused).error_code,
            Error::kTopicAuthorizationFailed);
  EXPECT_TRUE(OnlyPartition(refused).records.bytes.empty());
  SetAuthorization(v1::AUTHORIZATION_MODE_OFF);
  EXPECT_EQ(RangesOf(Ask(Fetch(1))), "0-4:1");
}

TEST_F(ShareTest, AnAcknowledgementNeedsTheRightOnItsTopic) {
  Append(BatchWith(1));
  ASSERT_EQ(RangesOf(Ask(Fetch(0))), "0-0:1");
  cluster_.builder().Add([](internal::v1::ClusterRecord& record) {
    v1::Acl& acl = *record.mutable_acl()->mutable_acl();
    acl.set_principal("User:*");
    acl.set_host("*");
    acl.set_permission(v1::PERMISSION_ALLOW);
    acl.set_operation(v1::OPERATION_READ);
    acl.set_resource_type(v1::RESOURCE_TYPE_GROUP);
    acl.set_name("g");
    acl.set_pattern(v1::PATTERN_TYPE_LITERAL);
  });
  SetAuthorization(v1::AUTHORIZATION_MODE_ON);
  ShareFetchRequest request = Fetch(1);
  request.topics[0].partitions[0].acknowledgement_batches = {
      {0, 0, {kAcceptType}}};
  EXPECT_EQ(OnlyPartition(Ask(request)).acknowledge_error_code,
            Error::kTopicAuthorizationFailed);
}

TEST_F(ShareTest, RecordsCountTowardsTheFetchQuota) {
  Append(BatchWith(20'000));
  cluster_.builder().Add([](internal::v1::ClusterRecord& record) {
    internal::v1::QuotaRecord& quota = *record.mutable_quota();
    quota.mutable_entity()->set_client_id("test");
    quota.set_key("consumer_byte_rate");
    quota.set_value(10'000);
  });
  listener_.ApplyMetadata();
  EXPECT_NEAR(Ask(Fetch(0)).throttle_time_ms, 1000, 50);
}

TEST_F(ShareTest, ASessionWithTooManyPartitionsEnds) {
  ShareFetchRequest request = Fetch(0);
  request.topics[0].partitions.clear();
  for (size_t i = 1; i <= ShareSession::kPartitionsMax; ++i)
    request.topics[0].partitions.push_back({static_cast<int32_t>(i)});
  EXPECT_EQ(Ask(request).error_code, Error::kNone);
  EXPECT_EQ(Ask(Fetch(1)).error_code, Error::kInvalidRequest);
  EXPECT_EQ(Ask(Fetch(2)).error_code, Error::kShareSessionNotFound);
}

class ShareLevelTest : public ListenerTest {
 protected:
  ShareLevelTest() : ListenerTest(1, "os", image::kQueuesLevel - 1) {}
};

TEST_F(ShareLevelTest, TheFeatureIsNotListed) {
  Send(kafka::ApiVersionsRequest{"a", "1"}, 3);
  const auto response =
      Take<kafka::ApiVersionsResponse, kafka::ApiVersionsRequest>(3);
  ASSERT_TRUE(response.finalized_features.has_value());
  for (const auto& feature : *response.finalized_features)
    EXPECT_NE(feature.name, "share.version");
}

TEST_F(ShareLevelTest, AFetchIsRefused) {
  Send(ShareFetchRequest{.group_id = "g", .member_id = "a"}, kShareVersion);
  const auto response =
      Take<ShareFetchResponse, ShareFetchRequest>(kShareVersion);
  EXPECT_EQ(response.error_code, Error::kUnsupportedVersion);
}

}  // namespace
}  // namespace barnabas::broker
