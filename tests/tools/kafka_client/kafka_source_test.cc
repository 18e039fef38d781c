#include "tools/kafka_client/kafka_source.h"

#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/synchronization/notification.h"
#include "tests/support/fake_clock.h"
#include "tests/support/matchers.h"
#include "tests/tools/kafka_client/mock_broker.h"
#include "tools/kafka_client/broker_pool.h"
#include "tools/kafka_client/responses.h"

namespace barnabas::kafka_client {
namespace {

using kafka::Error;
using support::HasErrorCode;
using support::IsOkAndHolds;
using ::testing::Each;
using ::testing::ElementsAre;

MATCHER_P(FailsWith, text, "") {
  const absl::Status& status = support::StatusOf(arg);
  *result_listener << status;
  return status.message().find(text) != absl::string_view::npos;
}

class KafkaSourceTest : public ::testing::Test {
 protected:
  absl::Status Connect() {
    ASSIGN_OR_RETURN(source_, KafkaSource::Connect(options_));
    return absl::OkStatus();
  }
  mirror::SourcePosition At(int32_t partition, int32_t leader = 1) const {
    return {{"t", partition}, id_.ToString(), {leader, 7}, 0, 5};
  }
  Results<int64_t> Ends(const Positions& positions) {
    return source_->Bounds(positions, mirror::Bound::kHighWatermark);
  }
  absl::StatusOr<mirror::Fetched> Fetch() {
    return source_->Fetch({At(0)}, {1000, 1000});
  }
  absl::StatusOr<mirror::SourceGroups> Groups() {
    const auto wanted = [](const std::string& name) { return name != "other"; };
    return source_->Groups(wanted, wanted, /*stable=*/true);
  }
  kafka::FetchResponse WithRecords(std::string_view bytes) const {
    return {.responses = {{"t",
                           id_,
                           {{.high_watermark = 9,
                             .last_stable_offset = 8,
                             .log_start_offset = 0,
                             .records = kafka::Records{bytes}}}}}};
  }
  void ListTopics(const std::vector<kafka::MetadataResponse::Topic>& topics) {
    kafka::MetadataResponse metadata = broker_.Metadata();
    metadata.topics = topics;
    broker_.Answer<kafka::MetadataRequest>(metadata);
  }
  void ListEnds(
      const std::vector<kafka::ListOffsetsResponse::Partition>& partitions) {
    broker_.Answer<kafka::ListOffsetsRequest>({.topics = {{"t", partitions}}});
  }
  void UseSasl(const std::string& mechanism) {
    options_.config =
        "security.protocol=SASL_PLAINTEXT\nsasl.username=alice\n"
        "sasl.password=hunter2\nsasl.mechanism=" +
        mechanism;
    broker_.Answer<kafka::SaslHandshakeRequest>({});
  }

  const Uuid id_ = Uuid::FromRandom(1, 2);
  support::FakeClock clock_;
  MockBroker broker_;
  KafkaSource::Options options_{broker_.address(), "",     "", "",
                                absl::Seconds(30), &clock_};
  std::unique_ptr<KafkaSource> source_;
};

TEST_F(KafkaSourceTest, ReusesAConnectionUntilTheBrokerClosesIt) {
  ASSERT_OK(Connect());
  EXPECT_OK(source_->Topics({}, 1));
  EXPECT_EQ(broker_.connections(), 1);
  broker_.CloseConnections();
  EXPECT_OK(source_->Topics({}, 1));
  EXPECT_EQ(broker_.connections(), 2);
}

TEST_F(KafkaSourceTest, RefusesAnotherClusterAtTheSameAddress) {
  ListEnds({{.offset = 3}});
  ASSERT_OK(Connect());
  kafka::MetadataResponse metadata = broker_.Metadata();
  metadata.cluster_id = "two";
  broker_.Answer<kafka::MetadataRequest>(metadata);
  broker_.CloseConnections();
  EXPECT_THAT(Ends({At(0)})[0],
              HasErrorCode(ErrorCode::kInconsistentClusterId));
}

TEST_F(KafkaSourceTest, SkipsABrokerThatHasNoMetadataYet) {
  MockBroker starting;
  starting.Answer<kafka::MetadataRequest>({.cluster_id = "one"});
  options_.bootstrap = starting.address();
  EXPECT_TRUE(absl::IsUnavailable(Connect()));
  options_.bootstrap += "," + broker_.address();
  EXPECT_OK(Connect());
}

TEST_F(KafkaSourceTest, GivesUpOnAnIncompleteResponse) {
  options_.timeout = absl::Milliseconds(50);
  broker_.Distort([](std::string& frame) { frame.pop_back(); });
  const absl::Status status = Connect();
  EXPECT_THAT(status, FailsWith("did not answer within 50ms"));
  EXPECT_TRUE(absl::IsUnavailable(status));
}

TEST_F(KafkaSourceTest, NamesTheProtocolOfAWrongPort) {
  const Properties cases = {{"HTTP/1.1 400 Bad Request\r\n", "serves HTTP"},
                            {{"\0\0\0\4\0\0\0\0\0", 9}, "serves gRPC"},
                            {"\x15\x03\x03.....", "expects TLS"},
                            {"SSH-2.0-OpenSSH\r\n", "does not serve Kafka"}};
  for (const auto& [answer, cause] : cases) {
    broker_.Distort([bytes = answer](std::string& frame) { frame = bytes; });
    EXPECT_THAT(Connect(), FailsWith(cause));
  }
}

TEST_F(KafkaSourceTest, RefusesAWrongFrameAndRecovers) {
  ASSERT_OK(Connect());
  const std::map<size_t, std::string> cases = {
      {0, "bytes, instead of"}, {4, "another request"}, {13, "malformed"}};
  for (const auto& [index, cause] : cases) {
    broker_.Distort([at = index](std::string& frame) { frame[at] = 0x7f; });
    EXPECT_THAT(source_->Topics({}, 1), FailsWith(cause));
    broker_.Distort(nullptr);
    ASSERT_OK(source_->Topics({}, 1));
  }
}

TEST_F(KafkaSourceTest, RefusesAVersionWithoutLeaderEpochs) {
  broker_.Answer<kafka::MetadataRequest>(broker_.Metadata(), 6);
  EXPECT_THAT(Connect(), HasErrorCode(ErrorCode::kUnsupportedFeature));
}

TEST_F(KafkaSourceTest, NeverCreatesATopic) {
  broker_.On<kafka::MetadataRequest>([&](const auto& request, auto& response) {
    EXPECT_FALSE(request.allow_auto_topic_creation);
    response = broker_.Metadata();
  });
  ASSERT_OK(Connect());
  EXPECT_OK(source_->Topics({"t"}, -1));
}

TEST_F(KafkaSourceTest, AnOmittedTopicDoesNotCountAsDeleted) {
  ListTopics({{Error::kUnknownTopicOrPartition, "deleted"}});
  ASSERT_OK(Connect());
  ASSERT_OK_AND_ASSIGN(auto topics,
                       source_->Topics({"deleted", "omitted"}, -1));
  EXPECT_THAT(topics["deleted"].error, HasErrorCode(ErrorCode::kUnknownTopic));
  EXPECT_THAT(topics["omitted"].error, HasErrorCode(ErrorCode::kProtocolError));
}

TEST_F(KafkaSourceTest, RefusesMetadataWithWrongPartitionNumbers) {
  ASSERT_OK(Connect());
  for (const int32_t second : {-1, 0, 1, 2, INT32_MAX}) {
    ListTopics(
        {{.name = "t", .partitions = {{.partition_index = second}, {}}}});
    EXPECT_EQ(source_->Topics({}, -1).ok(), second == 1) << second;
  }
}

TEST_F(KafkaSourceTest, GivesEachPartitionItsOwnResult) {
  ListEnds({{1, Error::kFencedLeaderEpoch},
            {.partition_index = 3, .offset = -1},
            {.offset = 4}});
  ASSERT_OK(Connect());
  EXPECT_THAT(
      Ends({At(2), At(1), At(0), At(3), At(4, -1), At(5, 9)}),
      ElementsAre(FailsWith("lacks t[2]"), HasErrorCode(ErrorCode::kNotLeader),
                  IsOkAndHolds(4), FailsWith("offset -1"),
                  HasErrorCode(ErrorCode::kNotLeader),
                  FailsWith("no live broker 9")));
}

TEST_F(KafkaSourceTest, RefusesRepeatedAndForeignPartitions) {
  for (const int32_t extra : {0, 8}) {
    ListEnds({{.offset = 4}, {.partition_index = extra, .offset = 5}});
    ASSERT_OK(Connect());
    EXPECT_THAT(Ends({At(0)})[0], FailsWith("repeated or unrequested"));
  }
}

TEST_F(KafkaSourceTest, RefusesTheEndOfALaterEpoch) {
  broker_.Answer<kafka::OffsetForLeaderEpochRequest>(
      {.topics = {
           {"t", {{Error::kNone, 0, 6, 10}, {Error::kNone, 1, 4, 10}}}}});
  ASSERT_OK(Connect());
  const auto ends = source_->EndsOfEpochs({At(0), At(1)});
  EXPECT_THAT(ends[0], FailsWith("later epoch"));
  EXPECT_EQ(ends[1].value().end, 10);
}

TEST_F(KafkaSourceTest, AsksLeadersInParallel) {
  absl::Notification asked[2];
  MockBroker second;
  kafka::MetadataResponse metadata = broker_.Metadata();
  metadata.brokers.push_back({2, "127.0.0.1", second.port()});
  broker_.Answer<kafka::MetadataRequest>(metadata);
  for (MockBroker* each : {&broker_, &second}) {
    each->On<kafka::ListOffsetsRequest>(
        [&](const auto& request, auto& response) {
          const int32_t own = request.topics[0].partitions[0].partition_index;
          asked[own].Notify();
          if (asked[1 - own].WaitForNotificationWithTimeout(absl::Seconds(20)))
            response.topics = {{"t", {{.partition_index = own, .offset = 4}}}};
        });
  }
  ASSERT_OK(Connect());
  EXPECT_THAT(Ends({At(0, 1), At(1, 2)}), Each(IsOkAndHolds(4)));
}

TEST_F(KafkaSourceTest, ThreadsGetTheirOwnAnswers) {
  broker_.On<kafka::ListOffsetsRequest>(
      [](const auto& request, auto& response) {
        const int32_t own = request.topics[0].partitions[0].partition_index;
        response.topics = {{"t", {{.partition_index = own, .offset = own}}}};
      });
  ASSERT_OK(Connect());
  InParallel(500, [&](size_t i) {
    const auto partition = static_cast<int32_t>(i);
    EXPECT_THAT(Ends({At(partition)})[0], IsOkAndHolds(partition));
  });
}

TEST_F(KafkaSourceTest, FetchesByIdIfBothSidesCan) {
  for (const kafka::Version newest : std::vector<kafka::Version>{12, 18}) {
    broker_.Answer<kafka::FetchRequest>(WithRecords("abc"), newest);
    ASSERT_OK(Connect());
    ASSERT_OK_AND_ASSIGN(const auto fetched, Fetch());
    EXPECT_EQ(fetched.by_name, newest == 12);
    EXPECT_EQ(fetched.partitions.at(0).batches, "abc");
  }
  EXPECT_TRUE(source_->Fetch({{{"t", 0}, "", {1, 7}}}, {}).value().by_name);
}

TEST_F(KafkaSourceTest, RefusesTheRecordsOfAnotherTopicId) {
  kafka::FetchResponse response = WithRecords("abc");
  response.responses[0].topic_id = Uuid::FromRandom(3, 4);
  broker_.Answer<kafka::FetchRequest>(response);
  ASSERT_OK(Connect());
  EXPECT_THAT(Fetch(), HasErrorCode(ErrorCode::kProtocolError));
}

TEST_F(KafkaSourceTest, TheLargestBatchOutlivesItsSource) {
  const std::string batch(32 * kMiB, 'x');
  broker_.Answer<kafka::FetchRequest>(WithRecords(batch));
  ASSERT_OK(Connect());
  ASSERT_OK_AND_ASSIGN(const auto fetched, Fetch());
  source_.reset();
  EXPECT_TRUE(fetched.partitions.at(0).batches == batch);
}

TEST_F(KafkaSourceTest, AThrottleTimeDelaysOnlyFetches) {
  broker_.Answer<kafka::FetchRequest>({.throttle_time_ms = 60'000});
  ASSERT_OK(Connect());
  EXPECT_TRUE(Fetch().value().partitions.empty());
  broker_.Answer<kafka::FetchRequest>(WithRecords("abc"));
  EXPECT_OK(source_->Topics({}, 1));
  EXPECT_TRUE(Fetch().value().partitions.empty());
  clock_.Advance(absl::Minutes(1));
  EXPECT_EQ(Fetch().value().partitions.size(), 1);
}

TEST_F(KafkaSourceTest, ReadsThousandsOfGroupsInBothForms) {
  kafka::ListGroupsResponse listed{
      .groups = {{"other"}, {"queue", "share", "Stable", "share"}}};
  for (int i = 0; i < 3000; ++i)
    listed.groups.push_back(
        {absl::StrCat(i), "consumer", i % 2 ? "Stable" : "Empty"});
  broker_.Answer<kafka::ListGroupsRequest>(listed);
  const auto answer = [](const auto& request,
                         kafka::OffsetFetchResponse& response) {
    EXPECT_TRUE(request.require_stable);
    response.topics = {
        {"t", {}, {{0, 5, -1, request.group_id}, {1, -1}}},
        {"other", {}, {{.error_code = Error::kUnstableOffsetCommit}}}};
    for (const auto& group : request.groups) {
      response.topics[0].partitions[0].metadata = group.group_id;
      response.groups.push_back({group.group_id, response.topics});
    }
  };
  for (const kafka::Version newest : std::vector<kafka::Version>{7, 10}) {
    broker_.On<kafka::OffsetFetchRequest>(answer, newest);
    ASSERT_OK(Connect());
    const int before = broker_.requests();
    ASSERT_OK_AND_ASSIGN(const auto groups, Groups());
    EXPECT_EQ(broker_.requests() - before<300, newest> 7);
    ASSERT_EQ(groups.size(), 3000);
    for (const auto& [name, group] : groups) {
      ASSERT_EQ(group.offsets,
                (mirror::CommittedOffsets{{{"t", 0}, {5, name}}}));
      ASSERT_EQ(group.has_members, std::stoi(name) % 2 == 1);
    }
  }
}

TEST_F(KafkaSourceTest, ReturnsNoIncompleteGroups) {
  broker_.Answer<kafka::ListGroupsRequest>({.groups = {{"g"}}});
  broker_.Answer<kafka::OffsetFetchRequest>({});
  ASSERT_OK(Connect());
  EXPECT_THAT(Groups(), FailsWith("other groups"));
  broker_.Answer<kafka::OffsetFetchRequest>(
      {.groups = {
           {"g",
            {{"t", {}, {{.error_code = Error::kUnstableOffsetCommit}}}}}}});
  EXPECT_THAT(Groups(), HasErrorCode(ErrorCode::kUnstableOffset));
  broker_.Answer<kafka::ListGroupsRequest>(
      {.error_code = Error::kCoordinatorLoadInProgress});
  EXPECT_THAT(Groups(), FailsWith("LOAD_IN_PROGRESS"));
  ListTopics(
      {{.name = "__consumer_offsets", .partitions = {{.leader_id = -1}}}});
  EXPECT_THAT(Groups(), FailsWith("no coordinator"));
}

TEST_F(KafkaSourceTest, ReportsAclsThatAreNotEnforced) {
  broker_.Answer<kafka::DescribeAclsRequest>({});
  for (const std::string mode : {"off", "observe", "on"}) {
    broker_.Answer<kafka::DescribeConfigsRequest>(
        {.results = {
             {Error::kNone, "", 4, "1", {{"authorization.mode", mode}}}}});
    ASSERT_OK(Connect());
    EXPECT_THAT(source_->Acls(),
                HasErrorCode(mode == "on" ? ErrorCode::kUnspecified
                                          : ErrorCode::kUnsupportedFeature));
  }
  broker_.Answer<kafka::DescribeAclsRequest>(
      {.error_code = Error::kSecurityDisabled});
  EXPECT_THAT(source_->Acls(), HasErrorCode(ErrorCode::kUnsupportedFeature));
}

TEST_F(KafkaSourceTest, LogsInAgainBeforeTheSessionEnds) {
  UseSasl("PLAIN");
  broker_.Answer<kafka::SaslAuthenticateRequest>(
      {.session_lifetime_ms = 10'000});
  ASSERT_OK(Connect());
  for (const int connections : {1, 1, 2}) {
    clock_.Advance(absl::Seconds(3));
    EXPECT_OK(source_->Topics({}, 1));
    EXPECT_EQ(broker_.connections(), connections);
  }
}

TEST_F(KafkaSourceTest, HidesAPasswordThatTheBrokerRepeats) {
  UseSasl("PLAIN");
  broker_.On<kafka::SaslAuthenticateRequest>([](const auto& request,
                                                auto& response) {
    response = {Error::kSaslAuthenticationFailed, request.auth_bytes + "\xff"};
  });
  EXPECT_THAT(Connect(), FailsWith(" alice [hidden]\uFFFD"));
}

TEST_F(KafkaSourceTest, RefusesAScramServerThatLacksThePassword) {
  UseSasl("SCRAM-SHA-256");
  const Properties cases = {{",s=c2FsdA==,i=4096", "has not proved"},
                            {",s=c2FsdA==,i=1", "iterations"},
                            {",s=c2FsdA==,i=2000000000", "iterations"},
                            {",i=4096", "challenge is invalid"}};
  for (const auto& [ending, cause] : cases) {
    broker_.On<kafka::SaslAuthenticateRequest>(
        [rest = ending](const auto& request, auto& response) {
          const std::string& sent = request.auth_bytes;
          response.auth_bytes = sent.starts_with("n,,")
                                    ? sent.substr(sent.find("r=")) + rest
                                    : "v=AAAA";
        });
    EXPECT_THAT(Connect(), FailsWith(cause));
  }
}

}  // namespace
}  // namespace barnabas::kafka_client
