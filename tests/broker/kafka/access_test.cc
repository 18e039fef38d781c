// Tests the limits before a login, and quotas. tests/kafka/access_test.py has
// the SASL exchanges.
#include <gtest/gtest.h>

#include <cstdint>
#include <optional>
#include <string>

#include "absl/time/time.h"
#include "proto/kafka/classic_group_messages.h"
#include "tests/broker/kafka/listener_fixture.h"

namespace barnabas::broker {
namespace {

class LoginTest : public ListenerTest {
 protected:
  LoginTest()
      : ListenerTest(1, "os", image::kAccessLevel, /*anonymous=*/false) {}
};

TEST_F(LoginTest, ServesOnlyOpenRequestsWithoutACredential) {
  Send(kafka::ApiVersionsRequest(), 0);
  EXPECT_TRUE(peer_->TakeResponse().has_value());
  Send(ProduceOf(BatchWith(1)));
  EXPECT_TRUE(peer_->closed);
  EXPECT_EQ(cluster_.FactsOf(1).log_end, Offset(0));
}

TEST_F(LoginTest, OpenRequestsDoNotExtendTheTimeForALogin) {
  Tick(KafkaConnection::kLoginSecondsMax);
  Send(kafka::ApiVersionsRequest(), 0);
  EXPECT_FALSE(peer_->closed);
  Tick(1);
  EXPECT_TRUE(peer_->closed);
}

TEST_F(LoginTest, RefusesALargeRequestByItsSize) {
  peer_->requests =
      FrameOf(ProduceOf(BatchWith(RequestReader::kLoginBytesMax)), kVersion, 1)
          .substr(0, 4);
  listener_.Poll();
  EXPECT_TRUE(peer_->closed);
}

TEST_F(LoginTest, ChecksARequestThatArrivesDuringAnotherHandshake) {
  peer_->in_handshake = true;
  Send(FetchOf(0));
  EXPECT_TRUE(peer_->closed);
}

class KafkaQuotaTest : public ListenerTest {
 protected:
  KafkaQuotaTest() : ListenerTest(1, "os", image::kAccessLevel) {}

  void SetQuota(const std::string& key, std::optional<double> value) {
    cluster_.builder().Add([&](internal::v1::ClusterRecord& record) {
      internal::v1::QuotaRecord& quota = *record.mutable_quota();
      quota.mutable_entity()->set_client_id("test");
      quota.set_key(key);
      if (value.has_value()) quota.set_value(*value);
    });
    listener_.ApplyMetadata();
  }
  int64_t StoredAfter(int64_t time_ms) {
    listener_.RunFor(absl::Milliseconds(time_ms));
    return cluster_.FactsOf(1).log_end.value();
  }
};

TEST_F(KafkaQuotaTest, AnswersAtOnceWithTheTimeOfTheDebt) {
  SetQuota("producer_byte_rate", 10'000);
  Send(ProduceOf(BatchWith(30'000)));
  const auto response = Take<kafka::ProduceResponse, kafka::ProduceRequest>();
  EXPECT_NEAR(response.throttle_time_ms, 2000, 50);
}

TEST_F(KafkaQuotaTest, NewConnectionsWaitOneAfterAnother) {
  SetQuota("producer_byte_rate", 10'000);
  for (int i = 0; i < 3; ++i) Append(BatchWith(20'000));
  EXPECT_EQ(StoredAfter(800), 1);
  EXPECT_EQ(StoredAfter(2000), 2);
  EXPECT_EQ(StoredAfter(400), 3);
}

TEST_F(KafkaQuotaTest, ALargeRequestWaitsWithoutItsBuffer) {
  SetQuota("producer_byte_rate", kMiB);
  for (int i = 0; i < 2; ++i) Append(BatchWith(2 * kMiB));
  EXPECT_LT(listener_.budget().held_bytes(), kMiB);
  EXPECT_EQ(StoredAfter(1200), 2);
}

TEST_F(KafkaQuotaTest, RemovingAQuotaEndsTheWait) {
  SetQuota("producer_byte_rate", 1);
  for (int i = 0; i < 2; ++i) Append(BatchWith(1000));
  SetQuota("producer_byte_rate", std::nullopt);
  EXPECT_EQ(StoredAfter(1000), 2);
}

TEST_F(KafkaQuotaTest, ARequestThatNeverBeginsCostsNothing) {
  SetQuota("producer_byte_rate", 10'000);
  Append(BatchWith(20'000));
  Send(ProduceOf(BatchWith(50'000)));
  listener_.OnLoop([&] { peer_->connection->Close(); });
  Append(BatchWith(1));
  EXPECT_EQ(StoredAfter(1200), 2);
}

TEST_F(KafkaQuotaTest, AFetchWaitsForTheBytesOfThePreviousOne) {
  Append(BatchWith(20'000));
  SetQuota("consumer_byte_rate", 10'000);
  Send(FetchOf(0));
  EXPECT_NEAR(TakeFetch().throttle_time_ms, 1000, 50);
  Send(FetchOf(0));
  listener_.RunFor(absl::Milliseconds(900));
  EXPECT_TRUE(peer_->responses.empty());
  listener_.RunFor(absl::Milliseconds(200));
  EXPECT_FALSE(peer_->responses.empty());
}

TEST_F(KafkaQuotaTest, HeartbeatsDoNotWait) {
  SetQuota("request_percentage", 0.01);
  for (int i = 0; i < 5; ++i) Append(BatchWith(1));
  EXPECT_EQ(StoredAfter(10), 2);
  Send(kafka::HeartbeatRequest{.group_id = "g"}, 4);
  const auto response =
      Take<kafka::HeartbeatResponse, kafka::HeartbeatRequest>(4);
  EXPECT_EQ(response.throttle_time_ms, 0);
}

}  // namespace
}  // namespace barnabas::broker
