#include "broker/kafka/connection.h"

#include <gtest/gtest.h>

#include <string>

#include "tests/broker/kafka/listener_fixture.h"

namespace barnabas::broker {
namespace {

using ConnectionTest = ListenerTest;

class SyncedConnectionTest : public ListenerTest {
 protected:
  SyncedConnectionTest() : ListenerTest(1, "disk") {}
};

std::string SizeField(int64_t size) {
  kafka::Writer out;
  out.Int(static_cast<int32_t>(size));
  return out.Take();
}

TEST_F(ConnectionTest, ReadsAndWritesOneByteAtATime) {
  peer_->receive_max = 1;
  peer_->room = 0;
  const std::string batch = support::SimpleBatch(3);
  Send(ProduceOf(batch));
  Send(FetchOf(0));
  for (int i = 0; i < 1000; ++i) {
    peer_->room = 1;
    listener_.Poll();
  }
  EXPECT_EQ(TakeProduce().base_offset, 0);
  EXPECT_EQ(TakeFetch().responses.at(0).partitions.at(0).records->bytes,
            support::Stored(batch, Offset(0), LeaderEpoch(0)));
}

TEST_F(ConnectionTest, ReadsRequestsOfAllSizesBackToBack) {
  const std::vector<size_t> sizes = {10,     65'400,   10, 70'000, 30'000,
                                     40'000, 2 * kMiB, 10, kMiB};
  for (const size_t size : sizes)
    peer_->requests += FrameOf(ProduceOf(BatchWith(size)), kVersion, ++sent_);
  listener_.RunFor(absl::Milliseconds(20));
  for (size_t i = 0; i < sizes.size(); ++i)
    EXPECT_EQ(TakeProduce().base_offset, i);
  EXPECT_EQ(listener_.budget().held_bytes(), 0)
      << "an idle connection holds no buffer";
}

TEST_F(ConnectionTest, WaitsForNoMoreBytesThanARequestLacks) {
  const std::string frame =
      FrameOf(ProduceOf(BatchWith(600'000)), kVersion, ++sent_);
  for (size_t at = 0; at < frame.size(); at += 10'000) {
    peer_->requests += frame.substr(at, 10'000);
    listener_.Poll();
  }
  EXPECT_EQ(TakeProduce().base_offset, 0);
  EXPECT_EQ(peer_->interest.read_bytes, 1);
}

TEST_F(SyncedConnectionTest, AppendsWhileEarlierRequestsWaitForTheirSync) {
  cluster_.StallDisk(1, true);
  const std::string batch = support::SimpleBatch(1);
  for (size_t i = 0; i < KafkaConnection::kOpenRequestsMax + 10; ++i)
    Send(ProduceOf(batch));
  EXPECT_EQ(cluster_.FactsOf(1).log_end,
            Offset(KafkaConnection::kOpenRequestsMax));
  EXPECT_EQ(peer_->responses, "");
  cluster_.StallDisk(1, false);
  listener_.RunFor(absl::Milliseconds(100));
  for (int32_t i = 0; i < sent_; ++i) EXPECT_EQ(TakeProduce().base_offset, i);
}

TEST_F(SyncedConnectionTest, LimitsTheBytesOfOpenRequests) {
  cluster_.StallDisk(1, true);
  for (int i = 0; i < 3; ++i) Send(ProduceOf(BatchWith(7 * kMiB)));
  EXPECT_EQ(cluster_.FactsOf(1).log_end, Offset(2));
  cluster_.StallDisk(1, false);
  listener_.RunFor(absl::Milliseconds(100));
  EXPECT_EQ(cluster_.FactsOf(1).log_end, Offset(3));
}

TEST_F(SyncedConnectionTest, AnswersInTheOrderOfTheRequests) {
  cluster_.StallDisk(1, true);
  const std::string batch = support::SimpleBatch(1);
  Send(ProduceOf(batch));
  Send(ProduceOf(batch, "missing"));
  Send(FetchOf(0));
  EXPECT_EQ(peer_->responses, "");
  cluster_.StallDisk(1, false);
  listener_.RunFor(absl::Milliseconds(100));
  EXPECT_EQ(TakeProduce().error_code, kafka::Error::kNone);
  EXPECT_EQ(TakeProduce().error_code, kafka::Error::kUnknownTopicOrPartition);
  EXPECT_EQ(TakeFetch().responses.at(0).partitions.at(0).high_watermark, 1);
}

TEST_F(SyncedConnectionTest, AnswersAtTheTimeoutOfTheRequest) {
  cluster_.StallDisk(1, true);
  Send(ProduceOf(support::SimpleBatch(1)));
  listener_.RunFor(absl::Milliseconds(4990));
  EXPECT_EQ(peer_->responses, "");
  listener_.RunFor(absl::Milliseconds(20));
  EXPECT_EQ(TakeProduce().error_code, kafka::Error::kRequestTimedOut);
  cluster_.StallDisk(1, false);
  listener_.RunFor(absl::Milliseconds(100));
  EXPECT_EQ(peer_->responses, "");
}

TEST_F(SyncedConnectionTest,
       AnswersEarlierRequestsBeforeItClosesForAMalformedOne) {
  Send(ProduceOf(support::SimpleBatch(1)));
  peer_->requests += SizeField(kKafkaRequestBytesMax + 1);
  listener_.RunFor(absl::Milliseconds(100));
  EXPECT_EQ(TakeProduce().error_code, kafka::Error::kNone);
  EXPECT_TRUE(peer_->closed);
}

TEST_F(SyncedConnectionTest, AnswersOpenRequestsWhenItDrains) {
  cluster_.StallDisk(1, true);
  Send(ProduceOf(support::SimpleBatch(1)));
  listener_.OnLoop([&] { peer_->connection->Drain(); });
  EXPECT_FALSE(peer_->closed);
  cluster_.StallDisk(1, false);
  listener_.RunFor(absl::Milliseconds(100));
  EXPECT_EQ(TakeProduce().error_code, kafka::Error::kNone);
  EXPECT_TRUE(peer_->closed);
}

TEST_F(ConnectionTest, StoresTheBatchesOfAClientThatHasLeft) {
  const std::string batch = support::SimpleBatch(1);
  kafka::ProduceRequest request = ProduceOf(batch);
  request.acks = 0;
  for (int i = 0; i < 2000; ++i)
    peer_->requests += FrameOf(request, kVersion, i);
  peer_->ended = true;
  listener_.RunFor(absl::Milliseconds(100));
  EXPECT_EQ(cluster_.FactsOf(1).log_end, Offset(2000));
  EXPECT_EQ(peer_->responses, "");
  EXPECT_TRUE(peer_->closed);
}

TEST_F(ConnectionTest, StopsReadingWhileTheClientReadsNothing) {
  Append(BatchWith(2 * kMiB));
  peer_->room = 0;
  for (int i = 0; i < 2000; ++i) Send(FetchOf(0));
  EXPECT_GT(peer_->requests.size(), 50 * kKiB);
  EXPECT_LT(listener_.budget().held_bytes(), 3 * kMiB);
}

TEST_F(ConnectionTest, ClosesAfterTenMinutesWithoutARequest) {
  Tick(KafkaConnection::kIdleSecondsMax);
  Send(FetchOf(0));
  Tick(KafkaConnection::kIdleSecondsMax);
  EXPECT_FALSE(peer_->closed);
  Tick(1);
  EXPECT_TRUE(peer_->closed);
}

TEST_F(ConnectionTest, IsNotIdleWhileARequestIsOpen) {
  Send(FetchOf(0, /*wait_ms=*/1000));
  Tick(2 * KafkaConnection::kIdleSecondsMax);
  EXPECT_FALSE(peer_->closed);
}

TEST_F(ConnectionTest, ClosesIfAHandshakeTakesTooLong) {
  peer_->in_handshake = true;
  Tick(KafkaConnection::kHandshakeSecondsMax);
  EXPECT_FALSE(peer_->closed);
  Tick(1);
  EXPECT_TRUE(peer_->closed);
}

TEST_F(ConnectionTest, ClosesIfAResponseIsNotRead) {
  peer_->room = 0;
  Send(FetchOf(0));
  Tick(KafkaConnection::kUnreadSecondsMax);
  peer_->room = 1;
  listener_.Poll();
  Tick(KafkaConnection::kUnreadSecondsMax);
  EXPECT_FALSE(peer_->closed);
  Tick(1);
  EXPECT_TRUE(peer_->closed);
}

TEST_F(ConnectionTest, ALargeRequestWaitsUntilAnotherOneRunsOutOfTime) {
  SimulatedPeer* const hoarders[] = {peer_, &listener_.Connect(),
                                     &listener_.Connect()};
  for (SimulatedPeer* const each : hoarders)
    each->requests = SizeField(85 * kMiB);
  listener_.Poll();
  Append(BatchWith(2 * kMiB));
  Append(BatchWith(kMiB / 2));
  Tick(KafkaConnection::kArrivalSecondsMax);
  listener_.Poll();
  EXPECT_EQ(cluster_.FactsOf(1).log_end, Offset(1));
  Tick(1);
  listener_.Poll();
  EXPECT_TRUE(peer_->closed);
  EXPECT_EQ(cluster_.FactsOf(1).log_end, Offset(2));
}

TEST(BufferBudgetTest, FindsTheLargestHoldersAboveTheLimit) {
  int excesses = 0;
  BufferBudget budget(800, [&] { ++excesses; });
  budget.Hold(0, 100);
  budget.Hold(0, 700);
  EXPECT_EQ(excesses, 0);
  budget.Hold(100, 101);
  EXPECT_EQ(excesses, 1);
  EXPECT_TRUE(budget.IsExcessive(700));
  EXPECT_FALSE(budget.IsExcessive(101));
  budget.Hold(700, 0);
  EXPECT_FALSE(budget.IsExcessive(101));
}

TEST(BufferBudgetTest, GrantsInOrderAndSkipsOwnersThatHaveGone) {
  BufferBudget budget(800, [] {});
  const auto owner = std::make_shared<int>();
  std::string order;
  const auto note = [&](char name) {
    return [&order, name](const BufferBudget::Reservation&) { order += name; };
  };
  BufferBudget::Reservation most =
      budget.Reserve(BufferBudget::kReservedBytesMax - 1, owner, note('a'));
  ASSERT_NE(most, nullptr);
  EXPECT_EQ(budget.Reserve(2, owner, note('b')), nullptr);
  EXPECT_EQ(budget.Reserve(2, std::make_shared<int>(), note('c')), nullptr);
  EXPECT_EQ(budget.Reserve(1, owner, note('d')), nullptr);
  most = nullptr;
  EXPECT_EQ(order, "bd");
}

}  // namespace
}  // namespace barnabas::broker
