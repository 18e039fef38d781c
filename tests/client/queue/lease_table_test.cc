// Goes through the transition table of LeaseTable.
#include "client/queue/lease_table.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "tests/support/matchers.h"

namespace barnabas::client {
namespace {

using support::HasErrorCode;
using testing::ElementsAre;
using testing::IsEmpty;
using Losses = std::vector<LeaseTable::Loss>;

class LeaseTableTest : public testing::Test {
 protected:
  static constexpr bool kLast = true;

  // Adds the records of one response, with leases of 30 s.
  void Receive(int count, int delivery_count = 1, bool last = false) {
    v1::PackedDeliveries common;
    common.set_token(absl::StrCat("t", received_));
    common.set_lease_ms(30'000);
    common.set_last_delivery(last);
    v1::RecordBatch batch;
    for (int i = 0; i < count; ++i) {
      batch.add_records()->set_offset(received_++);
      common.add_delivery_counts(delivery_count);
    }
    table_.OnReceived(common, batch, now_);
  }
  void FinishNext(const Settlement& settlement) {
    table_.Finish(table_.TryBegin(), settlement, now_);
  }
  Losses Answer(const LeaseTable::Call& call,
                ErrorCode code = ErrorCode::kUnspecified,
                bool already_finished = false) {
    v1::SettleResponse response;
    for (const v1::Settlement& one : call.request.settlements()) {
      v1::SettlementResult& result = *response.add_results();
      if (code != ErrorCode::kUnspecified)
        *result.mutable_error() = ToProto(MakeError(code, "scripted"));
      if (!already_finished) continue;
      for (const int64_t offset : one.offsets()) {
        v1::UnsettledRecord& record = *result.add_unsettled();
        record.set_offset(offset);
        record.set_already_finished(true);
      }
    }
    return table_.OnAnswer(call, response, now_);
  }
  LeaseTable::Call NextExtensions() {
    now_ = std::max(now_, table_.extensions_due());
    return table_.TakeExtensions(now_);
  }
  LeaseTable::Call NextSettlements() {
    now_ = std::max(now_, table_.settlements_due());
    return table_.TakeSettlements(now_);
  }

  static std::vector<int64_t> Offsets(const LeaseTable::Call& call) {
    std::vector<int64_t> offsets;
    for (const v1::Settlement& one : call.request.settlements())
      offsets.insert(offsets.end(), one.offsets().begin(), one.offsets().end());
    return offsets;
  }

  LeaseTable table_{{.handlers = 2, .prefetch = 4}};
  absl::Duration now_;
  int received_ = 0;
};

TEST_F(LeaseTableTest, IsolatesALastDeliveryUntilItIsSettled) {
  Receive(1, 2);
  const auto earlier = table_.TryBegin();
  Receive(1, 3, kLast);
  EXPECT_EQ(table_.RecordsWanted(), 0);
  EXPECT_FALSE(table_.CanBegin());
  const LeaseTable::Call extensions = NextExtensions();
  EXPECT_THAT(Offsets(extensions), ElementsAre(0, 1));
  Answer(extensions);
  table_.Finish(earlier, Settlement::Accept(), now_);
  EXPECT_FALSE(table_.CanBegin());
  Answer(NextSettlements());
  ASSERT_TRUE(table_.CanBegin());
  FinishNext(Settlement::Accept());
  EXPECT_EQ(table_.RecordsWanted(), 0);
  Answer(NextSettlements());
  EXPECT_EQ(table_.RecordsWanted(), 6);
}

TEST_F(LeaseTableTest, IsolationEndsWithALostLease) {
  Receive(1, 2, kLast);
  const auto first = table_.TryBegin();
  Answer(NextExtensions(), ErrorCode::kLeaseLost);
  EXPECT_EQ(table_.RecordsWanted(), 0);
  table_.Finish(first, Settlement::Accept(), now_);
  EXPECT_EQ(table_.RecordsWanted(), 6);
}

TEST_F(LeaseTableTest, ReturnsAnIsolatedRecordAndIsolatesNoFirstDelivery) {
  Receive(1, 1, kLast);
  Receive(1, 1, kLast);
  ASSERT_NE(table_.TryBegin(), nullptr);
  ASSERT_NE(table_.TryBegin(), nullptr);
  Receive(1, 2, kLast);
  table_.ReturnWaiting(now_);
  EXPECT_THAT(Offsets(NextSettlements()), ElementsAre(2));
}

TEST_F(LeaseTableTest, ReceivesAgainWhenHalfOfThePrefetchedRecordsAreGone) {
  EXPECT_EQ(table_.RecordsWanted(), 6);
  Receive(6);
  for (int i = 0; i < 3; ++i) FinishNext(Settlement::Accept());
  EXPECT_EQ(table_.RecordsWanted(), 0);
  FinishNext(Settlement::Accept());
  EXPECT_EQ(table_.RecordsWanted(), 4);
}

TEST_F(LeaseTableTest, ReceivesNothingWhileManySettlementsAreUnanswered) {
  while (table_.RecordsWanted() > 0 && received_ < 1000) {
    Receive(1);
    FinishNext(Settlement::Accept());
  }
  EXPECT_EQ(received_, LeaseTable::kUnansweredMin + 1);
  Answer(NextSettlements());
  EXPECT_EQ(table_.RecordsWanted(), 6);
}

TEST_F(LeaseTableTest, GathersSettlementsWhileRecordsWait) {
  Receive(2);
  FinishNext(Settlement::Accept());
  EXPECT_THAT(Offsets(table_.TakeSettlements(now_)), IsEmpty());
  FinishNext(Settlement::Reject("bad"));
  const LeaseTable::Call call = table_.TakeSettlements(now_);
  EXPECT_THAT(Offsets(call), ElementsAre(0, 1));
  EXPECT_FALSE(table_.empty());
  EXPECT_THAT(Answer(call), IsEmpty());
  EXPECT_TRUE(table_.empty());
  EXPECT_EQ(table_.counts().accepted, 1);
  EXPECT_EQ(table_.counts().rejected, 1);
}

TEST_F(LeaseTableTest, EqualResultsOfOneResponseShareASettlement) {
  Receive(3);
  Receive(1);
  for (const char* reason : {"a", "a", "b", "b"})
    FinishNext(Settlement::Reject(reason));
  const LeaseTable::Call call = NextSettlements();
  std::vector<std::string> sent;
  for (const v1::Settlement& one : call.request.settlements())
    sent.push_back(
        absl::StrCat(one.token(), " ", one.reason(), " ", one.offsets_size()));
  EXPECT_THAT(sent, ElementsAre("t0 a 2", "t0 b 1", "t3 b 1"));
}

TEST_F(LeaseTableTest, EachRecordOfASettlementHasItsOwnResult) {
  Receive(4);
  for (int i = 0; i < 4; ++i) FinishNext(Settlement::Accept());
  v1::SettleResponse response;
  v1::SettlementResult& result = *response.add_results();
  for (const auto& [offset, code] : {std::pair(1, ErrorCode::kLeaseLost),
                                     std::pair(2, ErrorCode::kOverloaded)}) {
    v1::UnsettledRecord& record = *result.add_unsettled();
    record.set_offset(offset);
    *record.mutable_error() = ToProto(MakeError(code, "scripted"));
  }
  const Losses losses = table_.OnAnswer(NextSettlements(), response, now_);
  ASSERT_EQ(losses.size(), 1);
  EXPECT_EQ(losses[0].lease->job.record().offset(), 1);
  EXPECT_EQ(table_.counts().accepted, 2);
  EXPECT_THAT(Offsets(NextSettlements()), ElementsAre(2));
}

TEST_F(LeaseTableTest, ExtendsWaitingAndRunningRecordsAfterEachThird) {
  Receive(1);
  now_ += absl::Seconds(2);
  Receive(1);
  ASSERT_NE(table_.TryBegin(), nullptr);
  for (const int second : {10, 20}) {
    const LeaseTable::Call call = NextExtensions();
    EXPECT_EQ(now_, absl::Seconds(second));
    ASSERT_THAT(Offsets(call), ElementsAre(0, 1));
    EXPECT_EQ(call.request.settlements(0).lease_ms(), 30'000);
    EXPECT_THAT(Answer(call), IsEmpty());
  }
}

TEST_F(LeaseTableTest, RepeatsAnExtensionSoonAfterATemporaryError) {
  Receive(1);
  EXPECT_THAT(Answer(NextExtensions(), ErrorCode::kNotLeader), IsEmpty());
  EXPECT_THAT(Offsets(NextExtensions()), ElementsAre(0));
  EXPECT_LT(now_, absl::Seconds(11));
}

TEST_F(LeaseTableTest, ALostRecordIsNeitherBegunNorSettled) {
  Receive(2);
  const LeaseTable::LeasePointer running = table_.TryBegin();
  EXPECT_EQ(Answer(NextExtensions(), ErrorCode::kLeaseLost).size(), 2);
  EXPECT_TRUE(running->job.lease_lost());
  EXPECT_EQ(table_.TryBegin(), nullptr);
  EXPECT_EQ(table_.RecordsWanted(), 5) << "its handler is still busy";
  table_.Finish(running, Settlement::Accept(), now_);
  EXPECT_TRUE(table_.empty());
  EXPECT_EQ(table_.settlements_due(), absl::InfiniteDuration());
}

TEST_F(LeaseTableTest, AnExtensionOfAFinishedRecordIsALoss) {
  Receive(1);
  const Losses losses = Answer(NextExtensions(), ErrorCode::kUnspecified,
                               /*already_finished=*/true);
  ASSERT_EQ(losses.size(), 1);
  EXPECT_THAT(losses[0].status, HasErrorCode(ErrorCode::kLeaseLost));
}

TEST_F(LeaseTableTest, ASettlementWaitsForTheAnswerToItsExtension) {
  Receive(1);
  const LeaseTable::Call extension = NextExtensions();
  FinishNext(Settlement::Release());
  EXPECT_THAT(Offsets(table_.TakeSettlements(now_)), IsEmpty());
  Answer(extension);
  EXPECT_THAT(Offsets(table_.TakeSettlements(now_)), ElementsAre(0));
}

TEST_F(LeaseTableTest, RepeatsASettlementUntilItsTimeIsOver) {
  Receive(1);
  FinishNext(Settlement::Accept());
  Losses losses;
  while (losses.empty() && now_ < absl::Minutes(1))
    losses = Answer(NextSettlements(), ErrorCode::kNotLeader);
  EXPECT_GT(now_, absl::Seconds(28));
  EXPECT_LE(now_, absl::Seconds(30));
  EXPECT_TRUE(table_.empty());
  EXPECT_EQ(table_.counts().accepted, 0);
}

TEST_F(LeaseTableTest, ARepeatedReleaseThatFindsANewDeliveryIsNoLoss) {
  Receive(1);
  FinishNext(Settlement::Release());
  Answer(NextSettlements(), ErrorCode::kRequestTimedOut);
  EXPECT_THAT(Answer(NextSettlements(), ErrorCode::kLeaseLost), IsEmpty());
  EXPECT_EQ(table_.counts().released, 1);
}

TEST_F(LeaseTableTest, AResponseWithTooFewResultsIsAnError) {
  Receive(1);
  FinishNext(Settlement::Accept());
  const Losses losses =
      table_.OnAnswer(NextSettlements(), v1::SettleResponse(), now_);
  ASSERT_EQ(losses.size(), 1);
  EXPECT_THAT(losses[0].status, HasErrorCode(ErrorCode::kProtocolError));
}

TEST_F(LeaseTableTest, ReasonAndDelayAreMadeValid) {
  Receive(1);
  FinishNext(Settlement::Release(absl::Hours(100),
                                 "\xff" + std::string(252, 'a') + "\u00e4"));
  const v1::Settlement sent = NextSettlements().request.settlements(0);
  EXPECT_EQ(sent.reason(), "\ufffd" + std::string(252, 'a'));
  EXPECT_EQ(sent.delay_ms(), 43'200'000);
}

}  // namespace
}  // namespace barnabas::client
