#include "broker/transaction/transaction_core.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "metadata/image/features.h"
#include "proto/types/offsets_topic.h"
#include "tests/metadata/image/image_builder.h"
#include "tests/support/matchers.h"

namespace barnabas::transaction {
namespace {

using support::HasErrorCode;
using testing::IsEmpty;
using testing::SizeIs;

// Runs the core on a map, for the id "id". The participant is the group "g".
class TransactionCoreTest : public testing::Test {
 protected:
  TransactionCoreTest() {
    cluster_.Broker(1);
    MoveCoordinator();
    producer_ = Init()->producer();
  }

  void MoveCoordinator() {
    table::StoredRecords stored;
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
    core_.emplace(BrokerId(1), PartitionIndex(3), stored);
    markers_.clear();
  }

  void Collect() {
    TransactionCore::Effects effects = core_->TakeEffects();
    for (auto& [id, answer] : effects.answers) answers_.emplace(id, answer);
    for (const std::string& id : effects.forgotten) forgotten_.push_back(id);
    for (Call& marker : effects.markers) markers_.push_back(std::move(marker));
  }

  void RunRounds() {
    do {
      ASSERT_OK_AND_ASSIGN(
          const auto plan,
          core_->Plan({cluster_.image(), 900'000, expiration_ms_}, now_));
      if (!plan.has_value()) continue;
      for (const table::Batch& batch : *plan) {
        for (const auto& [key, value] : batch) {
          rows_.erase(key);
          if (value.has_value()) rows_[key] = *value;
        }
      }
      core_->Complete();
    } while (core_->HasEvents());
    core_->EndOverdueWaits(now_);
    Collect();
  }

  void Pass(absl::Duration time) {
    now_.monotonic += time;
    now_.wall_ms += absl::ToInt64Milliseconds(time);
    RunRounds();
  }

  void AcknowledgeMarkers() {
    while (!markers_.empty()) {
      for (const Call& marker : std::exchange(markers_, {}))
        core_->OnMarked(marker);
      RunRounds();
    }
  }

  absl::StatusOr<Answer> LastAnswer() {
    const auto found = answers_.find(calls_);
    if (found == answers_.end()) return absl::UnknownError("it waits");
    return found->second;
  }

  absl::StatusOr<Answer> Send(Call call) {
    call.set_transactional_id("id");
    if (!call.has_init()) *call.mutable_producer() = producer_;
    if (connection_.has_value()) *call.mutable_connection() = *connection_;
    core_->Enqueue(++calls_, std::make_shared<Call>(std::move(call)), now_);
    RunRounds();
    return LastAnswer();
  }

  absl::StatusOr<Answer> Init(int32_t timeout_ms = 60'000) {
    Call call;
    call.mutable_init()->set_timeout_ms(timeout_ms);
    return Send(call);
  }
  absl::StatusOr<Answer> Admit(const std::string& group = "g") {
    Call call;
    call.mutable_admit()->set_add(true);
    call.mutable_admit()->add_participants()->set_group(group);
    return Send(call);
  }
  absl::StatusOr<Answer> End(bool commit) {
    Call call;
    call.mutable_end()->set_commit(commit);
    call.mutable_end()->set_keeps_epoch(connection_.has_value());
    return Send(call);
  }
  void Compare(const Incarnation& producer, int32_t last_number) {
    Call call;
    auto* const entry = call.mutable_compare()->add_entries();
    *entry->mutable_producer() = producer;
    entry->set_last_number(last_number);
    ASSERT_OK(Send(call));
  }
  // Whether a participant on broker 2 may take a request of this connection.
  bool MayJoin(uint64_t connection, uint64_t fingerprint, int64_t arrival) {
    Call call;
    call.mutable_admit()->add_participants()->set_group("g");
    RequestOrigin* const origin = call.mutable_admit()->mutable_origin();
    origin->set_broker_id(2);
    origin->set_use(RequestOrigin::USE_OFFSETS);
    origin->mutable_connection()->set_number(connection);
    origin->mutable_connection()->set_newest(connection);
    origin->set_fingerprint(fingerprint);
    origin->set_arrival(arrival);
    const auto own = std::exchange(connection_, std::nullopt);
    const bool refused = Send(call).value().must_repeat();
    connection_ = own;
    return !refused;
  }
  void EndAndBegin(bool commit) {
    ASSERT_OK(End(commit));
    AcknowledgeMarkers();
    ASSERT_OK(Admit());
  }
  // Aborts a transaction whose marker is not acknowledged.
  void AbortWithUnavailable() {
    EXPECT_OK(Admit("down"));
    producer_ = End(false)->producer();
    markers_.clear();
  }
  void UseConnection(uint64_t number, uint64_t newest) {
    connection_.emplace().set_number(number);
    connection_->set_newest(newest);
  }

  image::ImageBuilder cluster_{image::kSafeguardsLevel};
  std::vector<std::string> forgotten_;
  std::map<std::string, std::string> rows_;
  std::optional<TransactionCore> core_;
  table::Instant now_{absl::Seconds(1), 1'700'000'000'000};
  std::optional<int64_t> expiration_ms_;
  CallId calls_ = 0;
  std::map<CallId, absl::StatusOr<Answer>> answers_;
  std::vector<Call> markers_;
  std::optional<internal::v1::ClientConnection> connection_;
  Incarnation producer_;
};

TEST_F(TransactionCoreTest, ANewCoordinatorRepeatsTheMarkersAndTheAnswer) {
  ASSERT_OK(Admit());
  ASSERT_OK_AND_ASSIGN(const Answer first, End(true));
  MoveCoordinator();
  ASSERT_OK_AND_ASSIGN(const Answer second, End(true));
  EXPECT_TRUE(IsSame(first.producer(), second.producer()));
  ASSERT_THAT(markers_, SizeIs(1));
  EXPECT_TRUE(markers_[0].mark().commit());
  EXPECT_THAT(End(false), HasErrorCode(ErrorCode::kInvalidTransactionState));
}

TEST_F(TransactionCoreTest, OnlyAParticipantWithoutItsMarkerWaits) {
  ASSERT_OK(Admit());
  producer_ = End(true)->producer();
  EXPECT_OK(Admit("other"));
  EXPECT_EQ(Admit().status(), absl::UnknownError("it waits"));
  AcknowledgeMarkers();
  EXPECT_OK(LastAnswer());
}

TEST_F(TransactionCoreTest, ASecondProducerAbortsAndFencesTheFirst) {
  ASSERT_OK(Admit());
  EXPECT_EQ(Init().status(), absl::UnknownError("it waits"));
  ASSERT_THAT(markers_, SizeIs(1));
  EXPECT_FALSE(markers_[0].mark().commit());
  AcknowledgeMarkers();
  EXPECT_OK(LastAnswer());
  EXPECT_THAT(Admit(), HasErrorCode(ErrorCode::kProducerFenced));
  EXPECT_THAT(End(true), HasErrorCode(ErrorCode::kProducerFenced));
  EXPECT_THAT(End(false), HasErrorCode(ErrorCode::kProducerFenced));
}

TEST_F(TransactionCoreTest, AProducerContinuesAfterItsTimeout) {
  ASSERT_OK(Admit());
  Pass(absl::Seconds(59));
  EXPECT_THAT(markers_, IsEmpty());
  Pass(absl::Seconds(2));
  ASSERT_THAT(markers_, SizeIs(1));
  EXPECT_FALSE(markers_[0].mark().commit());
  AcknowledgeMarkers();
  EXPECT_THAT(End(true), HasErrorCode(ErrorCode::kTransactionAborted));
  producer_ = End(false)->producer();
  EXPECT_OK(Admit());
}

TEST_F(TransactionCoreTest, AProducerGetsAnotherIdAfterItsLastEpoch) {
  const int64_t first_id = producer_.producer_id();
  while (producer_.epoch() < TransactionCore::kEpochMax) {
    answers_.clear();
    producer_ = End(false)->producer();
  }
  ASSERT_OK(Admit());
  const Incarnation next = End(true)->producer();
  EXPECT_NE(next.producer_id(), first_id);
  EXPECT_EQ(next.epoch(), 0);
  ASSERT_THAT(markers_, SizeIs(1));
  EXPECT_EQ(markers_[0].producer().producer_id(), first_id);
  EXPECT_EQ(markers_[0].mark().marker_epoch(), INT16_MAX);
  EXPECT_TRUE(IsSame(End(true)->producer(), next));
}

TEST_F(TransactionCoreTest, ADelayedRequestDoesNotEndTheNextTransaction) {
  UseConnection(2, 2);
  ASSERT_OK(Admit());
  ASSERT_OK(End(true));
  AcknowledgeMarkers();
  ASSERT_OK(Admit());
  UseConnection(1, 2);
  EXPECT_THAT(End(true), HasErrorCode(ErrorCode::kSessionExpired));
  EXPECT_THAT(markers_, IsEmpty());
  UseConnection(3, 3);
  EXPECT_OK(End(false));
}

TEST_F(TransactionCoreTest, AfterAnAbortOnlyARepeatedRequestJoins) {
  UseConnection(1, 1);
  ASSERT_OK(Admit());
  EXPECT_TRUE(MayJoin(5, 0, 1));
  EndAndBegin(/*commit=*/false);
  EndAndBegin(/*commit=*/true);
  MoveCoordinator();
  for (int request = 1; request < 20; ++request)
    EXPECT_FALSE(MayJoin(5, request, 2));
  EXPECT_FALSE(MayJoin(5, 1, 2)) << "only the broker has repeated it";
  EXPECT_TRUE(MayJoin(5, 1, 3));
  EXPECT_TRUE(MayJoin(5, 20, 4));
}

TEST_F(TransactionCoreTest, ARefusedRequestMayComeAgainOnANewConnection) {
  UseConnection(1, 1);
  ASSERT_OK(Admit());
  EndAndBegin(/*commit=*/false);
  EXPECT_FALSE(MayJoin(5, 0, 1));
  EXPECT_TRUE(MayJoin(6, 0, 2));
}

TEST_F(TransactionCoreTest, AfterACommitOnlyAReplacedConnectionIsRefused) {
  UseConnection(1, 1);
  ASSERT_OK(Admit());
  EXPECT_TRUE(MayJoin(5, 0, 1));
  EXPECT_TRUE(MayJoin(6, 1, 2));
  EndAndBegin(/*commit=*/true);
  EXPECT_FALSE(MayJoin(5, 1, 3));
  EXPECT_TRUE(MayJoin(6, 2, 4));
}

TEST_F(TransactionCoreTest, ADelayedRequestBeginsNoTransaction) {
  UseConnection(2, 2);
  ASSERT_OK(Admit());
  ASSERT_OK(End(true));
  AcknowledgeMarkers();
  UseConnection(1, 2);
  EXPECT_THAT(Admit(), HasErrorCode(ErrorCode::kTransactionBusy));
  EXPECT_EQ(core_->OldestStartMs(), std::nullopt);
}

TEST_F(TransactionCoreTest, AMissingMarkerStopsNoOtherTransaction) {
  AbortWithUnavailable();
  for (int i = 0; i <= kTransactionSlots; ++i) {
    ASSERT_EQ(Admit("down").status(), absl::UnknownError("it waits"));
    producer_ = End(false)->producer();
    ASSERT_THAT(answers_.at(calls_ - 1),
                HasErrorCode(ErrorCode::kInvalidProducerEpoch));
    ASSERT_OK(Admit());
    producer_ = End(true)->producer();
    AcknowledgeMarkers();
  }
  Pass(absl::Seconds(1));
  MoveCoordinator();
  RunRounds();
  ASSERT_THAT(markers_, SizeIs(1));
  EXPECT_EQ(markers_[0].mark().participant().group(), "down");
}

TEST_F(TransactionCoreTest, ANewProducerStartsWithoutTheMarkerOfAnAbort) {
  AbortWithUnavailable();
  EXPECT_EQ(Init().status(), absl::UnknownError("it waits"));
  Pass(TransactionCore::kMarkerPatience);
  EXPECT_OK(LastAnswer());
}

TEST_F(TransactionCoreTest, AnIdExpiresOnlyWithoutAnUnfinishedTransaction) {
  expiration_ms_ = 1000;
  ASSERT_OK(Admit());
  ASSERT_OK(End(true));
  Pass(absl::Hours(2));
  EXPECT_TRUE(rows_.contains(IdKey("id")));
  AcknowledgeMarkers();
  Pass(absl::Hours(2));
  EXPECT_THAT(rows_, testing::ElementsAre(testing::Key(SerialKey())));
  EXPECT_NE(Init()->producer().producer_id(), producer_.producer_id());
}

TEST_F(TransactionCoreTest, AnIdWithForgottenTransactionsGetsANewProducerId) {
  ASSERT_OK(Admit());
  producer_ = End(true)->producer();
  AcknowledgeMarkers();
  Compare(producer_, 1);
  EXPECT_THAT(forgotten_, IsEmpty());
  Pass(absl::Seconds(1));
  const auto copy = rows_;
  for (const int32_t later_epochs : {0, 1}) {
    rows_ = copy;
    MoveCoordinator();
    for (int partition = 0; partition < 2; ++partition)
      Compare(IncarnationOf(producer_.producer_id(),
                            producer_.epoch() + later_epochs),
              2 - later_epochs);
    EXPECT_THAT(std::exchange(forgotten_, {}), testing::ElementsAre("id"));
    EXPECT_NE(Init()->producer().producer_id(), producer_.producer_id());
  }
}

TEST_F(TransactionCoreTest, ALostIdIsReportedOnce) {
  rows_.clear();
  for (int move = 0; move < 2; ++move) {
    MoveCoordinator();
    Pass(absl::Seconds(1));
    ASSERT_OK(Init());
    Compare(producer_, 1);
    EXPECT_THAT(forgotten_, SizeIs(1));
  }
}

TEST_F(TransactionCoreTest, AnExpiredIdIsNoLoss) {
  expiration_ms_ = 1000;
  Pass(absl::Hours(1));
  MoveCoordinator();
  Compare(producer_, 1);
  EXPECT_THAT(forgotten_, IsEmpty());
}

TEST_F(TransactionCoreTest, OnlyOneAdmissionIsTheFirst) {
  EXPECT_TRUE(Admit()->first_admission());
  EXPECT_FALSE(Admit()->first_admission());
  MoveCoordinator();
  EXPECT_FALSE(Admit()->first_admission());
}

TEST_F(TransactionCoreTest, ANewCoordinatorProbesWithTheAcknowledgedEnd) {
  cluster_.Topic(kOffsetsTopic, {{1}});
  ASSERT_OK(Admit());
  ASSERT_OK(End(true));
  AcknowledgeMarkers();
  Pass(absl::Seconds(1));
  ASSERT_THAT(markers_, SizeIs(1));
  Answer answer;
  answer.mutable_marked_end()->set_offset(7);
  core_->OnMarked(std::exchange(markers_, {})[0], answer);
  Pass(absl::Seconds(1));
  EXPECT_THAT(markers_, IsEmpty());
  MoveCoordinator();
  Pass(absl::Seconds(1));
  ASSERT_THAT(markers_, SizeIs(1));
  EXPECT_TRUE(IsProbe(markers_[0]));
  EXPECT_EQ(markers_[0].mark().marked_end().offset(), 7);
}

TEST_F(TransactionCoreTest, ARefusedTimeoutFencesNobody) {
  EXPECT_THAT(Init(900'001), HasErrorCode(ErrorCode::kInvalidSetting));
  EXPECT_THAT(Init(0), HasErrorCode(ErrorCode::kInvalidSetting));
  EXPECT_OK(Admit());
}

TEST_F(TransactionCoreTest, AnUnnoticedSkewShortensNoTimeout) {
  expiration_ms_ = INT32_MAX;
  ASSERT_OK(Admit());
  now_.wall_ms += 59'000;
  MoveCoordinator();
  RunRounds();
  Pass(absl::Seconds(59));
  EXPECT_OK(End(true));
}

TEST_F(TransactionCoreTest, OnlyATrustedClockShowsTheAgeOfATransaction) {
  ASSERT_OK(Admit());
  now_.wall_ms += 3'600'000;
  MoveCoordinator();
  RunRounds();
  Pass(absl::Seconds(59));
  EXPECT_THAT(markers_, IsEmpty());
  expiration_ms_ = INT32_MAX;
  MoveCoordinator();
  RunRounds();
  Pass(TransactionCore::kTakeoverGrace);
  EXPECT_THAT(markers_, SizeIs(1));
}

}  // namespace
}  // namespace barnabas::transaction
