#include "broker/queue/queue_partition.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/escaping.h"
#include "tests/support/matchers.h"

namespace barnabas::queue {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

// Runs a partition whose writes a map stores.
class QueuePartitionTest : public testing::Test {
 protected:
  QueuePartitionTest() { ChangeLeader(); }

  // The next leader has another monotonic time.
  void ChangeLeader() {
    if (queue_.has_value()) Store();
    now_.monotonic += absl::Hours(1000);
    internal::v1::QueueCoordinatorAnswer loaded;
    loaded.mutable_progress()->set_epoch(++loads_ << 32);
    *loaded.mutable_progress()->mutable_end() = end_;
    for (const auto& [index, value] : rows_) {
      internal::v1::ProgressRow& row = *loaded.add_rows();
      row.set_index(index);
      row.set_value(value);
    }
    queue_.emplace(settings_, limits_);
    ASSERT_OK(queue_->Load(loaded, now_));
  }

  internal::v1::StoreProgressCall Store() {
    const internal::v1::StoreProgressCall write = queue_->TakeWrite(now_);
    if (write.has_end()) end_ = write.end();
    for (const internal::v1::ProgressRow& row : write.rows()) {
      rows_.erase(row.index());
      if (!row.value().empty()) rows_[row.index()] = row.value();
    }
    return write;
  }

  void Pass(int64_t ms) {
    now_.monotonic += absl::Milliseconds(ms);
    now_.wall_ms += ms;
    queue_->Expire(now_);
  }

  // Leases the next new records together.
  LeaseId DeliverNew(int64_t count = 1, uint64_t key = 0,
                     SessionId session = 0) {
    const Grant grant = queue_->NewGrant(session, "worker", 1000, now_);
    for (int64_t i = 0; i < count; ++i)
      queue_->DeliverNew(queue_->end(), key, grant);
    return grant.lease;
  }
  LeaseId Deliver(int64_t offset) {
    EXPECT_THAT(Ready(), testing::Contains(offset));
    const Grant grant = queue_->NewGrant(0, "", 1000, now_);
    queue_->Deliver(Offset(offset), grant);
    return grant.lease;
  }
  Outcome Settle(int64_t offset, LeaseId lease, Action action,
                 std::optional<int32_t> duration_ms = std::nullopt,
                 const std::string& reason = "") {
    return queue_->Settle(Offset(offset),
                          {lease, action, duration_ms, NoteOf(reason)}, ++seed_,
                          now_);
  }

  std::vector<int64_t> Ready() {
    std::vector<int64_t> offsets;
    for (auto next = queue_->NextReady(Offset(0)); next.has_value();
         next = queue_->NextReady(next->Next()))
      offsets.push_back(next->value());
    return offsets;
  }
  const Unfinished& At(int64_t offset) {
    static const Unfinished missing{.deliveries = -1};
    const Unfinished* const found = queue_->unfinished().Find(Offset(offset));
    return found == nullptr ? missing : *found;
  }
  bool IsFinished(int64_t offset) { return At(offset).deliveries == -1; }

  // `ends` has the end offset of each leader epoch of a log.
  static auto EpochsOf(const std::map<int32_t, int64_t>& ends) {
    return [ends](LeaderEpoch epoch)
               -> std::optional<std::pair<LeaderEpoch, Offset>> {
      auto after = ends.upper_bound(epoch.value());
      if (after == ends.begin()) return std::nullopt;
      --after;
      return std::pair(LeaderEpoch(after->first), Offset(after->second));
    };
  }

  QueueSettings settings_ = {.lease_ms = 1000,
                             .deliveries_max = 3,
                             .leased_max = 100'000,
                             .backoff_ms_max = 60'000,
                             .dead_letter_topic = "letters"};
  PartitionLimits limits_;
  Instant now_ = {absl::Seconds(1), 1'700'000'000'000};
  uint64_t loads_ = 0;
  uint64_t seed_ = 0;
  internal::v1::ProgressEnd end_;
  std::map<int32_t, std::string> rows_;
  std::optional<QueuePartition> queue_;
};

TEST_F(QueuePartitionTest, EachActionLeadsToTheStateOfTheTable) {
  const LeaseId lease = DeliverNew(6);
  EXPECT_EQ(Settle(0, lease, Action::kAccept), Outcome::kSettled);
  EXPECT_EQ(Settle(1, lease, Action::kSkip), Outcome::kSettled);
  EXPECT_EQ(Settle(2, lease, Action::kExtend, 5000), Outcome::kSettled);
  EXPECT_EQ(Settle(3, lease, Action::kReturn), Outcome::kSettled);
  EXPECT_EQ(Settle(4, lease, Action::kRelease), Outcome::kSettled);
  EXPECT_EQ(Settle(5, lease, Action::kReject, {}, "bad"), Outcome::kSettled);
  ChangeLeader();
  Pass(4999);
  EXPECT_TRUE(IsFinished(0) && IsFinished(1));
  EXPECT_EQ(queue_->totals().accepted(), 1);
  EXPECT_EQ(At(2).state, State::kLeased);
  EXPECT_THAT(Ready(), ElementsAre(3, 4));
  EXPECT_EQ(At(3).deliveries, 0);
  EXPECT_EQ(At(4).deliveries, 1);
  EXPECT_EQ(At(5).state, State::kDead);
  EXPECT_EQ(*At(5).note, "bad");
  Pass(1);
  EXPECT_THAT(Ready(), ElementsAre(2, 3, 4));
}

TEST_F(QueuePartitionTest, ARepeatedSettlementChangesNothing) {
  const LeaseId lease = DeliverNew(4);
  for (int i = 0; i < 2; ++i) {
    EXPECT_EQ(Settle(0, lease, Action::kAccept),
              i == 0 ? Outcome::kSettled : Outcome::kAlreadyFinished);
    EXPECT_EQ(Settle(1, lease, Action::kRelease, 10), Outcome::kSettled);
    EXPECT_EQ(Settle(2, lease, Action::kReject), Outcome::kSettled);
    EXPECT_EQ(Settle(3, lease, Action::kReturn), Outcome::kSettled);
    EXPECT_EQ(Store().has_end(), i == 0);
  }
  EXPECT_EQ(Settle(1, lease, Action::kAccept), Outcome::kLeaseLost);
}

TEST_F(QueuePartitionTest, AnExpiredLeaseSettlesUntilTheNextDelivery) {
  const LeaseId first = DeliverNew(2);
  Pass(1000);
  EXPECT_EQ(Settle(0, first, Action::kAccept), Outcome::kSettled);
  const LeaseId second = Deliver(1);
  EXPECT_EQ(Settle(1, first, Action::kAccept), Outcome::kLeaseLost);
  EXPECT_EQ(Settle(2, second, Action::kAccept), Outcome::kLeaseLost);
  EXPECT_EQ(Settle(1, second, Action::kAccept), Outcome::kSettled);
}

TEST_F(QueuePartitionTest, BackoffDoublesUpToItsMaximum) {
  settings_.deliveries_max = 1000;
  settings_.backoff_ms_min = 10'000;
  queue_->Configure(settings_);
  LeaseId lease = DeliverNew();
  for (int i = 0; i < 70; ++i) {
    const int64_t delay_ms = i < 3 ? 10'000 << i : 60'000;
    Settle(0, lease, Action::kRelease);
    Pass(delay_ms - 1);
    ASSERT_THAT(Ready(), IsEmpty()) << i;
    Pass(delay_ms / 10 + 1);
    lease = Deliver(0);
  }
}

TEST_F(QueuePartitionTest, ARecordWithoutDeliveriesLeftDies) {
  DeliverNew();
  Pass(1000);
  EXPECT_FALSE(queue_->IsLastDelivery(Offset(0)));
  Settle(0, Deliver(0), Action::kRelease);
  EXPECT_TRUE(queue_->IsLastDelivery(Offset(0)));
  const LeaseId last = Deliver(0);
  Pass(1000);
  EXPECT_EQ(At(0).state, State::kDead);
  EXPECT_EQ(At(0).cause, Cause::kExpired);
  EXPECT_EQ(Settle(0, last, Action::kAccept), Outcome::kLeaseLost);
  queue_->FinishDead(Offset(0), last);
  EXPECT_TRUE(IsFinished(0));
  EXPECT_EQ(queue_->totals().dead_letters(), 1);
}

TEST_F(QueuePartitionTest, WithoutATopicDeadRecordsAreOnlyCounted) {
  const LeaseId lease = DeliverNew(2);
  Settle(0, lease, Action::kReject);
  settings_.dead_letter_topic.clear();
  queue_->Configure(settings_);
  Settle(1, lease, Action::kReject);
  EXPECT_EQ(queue_->unfinished().size(), 0);
  EXPECT_EQ(queue_->totals().dead_letters(), 2);
}

TEST_F(QueuePartitionTest, ALowerLimitGivesUpWaitingRecords) {
  Settle(0, DeliverNew(), Action::kRelease);
  settings_.deliveries_max = 1;
  queue_->Configure(settings_);
  EXPECT_THAT(Ready(), IsEmpty());
  EXPECT_EQ(At(0).state, State::kDead);
}

TEST_F(QueuePartitionTest, TheLetterOfARequeuedRecordDoesNotFinishIt) {
  const LeaseId lease = DeliverNew();
  Settle(0, lease, Action::kReject);
  queue_->Requeue(Offset(0), 0);
  queue_->FinishDead(Offset(0), lease);
  EXPECT_THAT(Ready(), ElementsAre(0));
  EXPECT_EQ(At(0).deliveries, 0);
}

TEST_F(QueuePartitionTest, TheLeasesOfASessionEndWithItOrWithTheLeader) {
  DeliverNew(1, 0, /*session=*/7);
  DeliverNew(1, 0, /*session=*/8);
  DeliverNew();
  queue_->EndSession(7, now_);
  EXPECT_THAT(Ready(), ElementsAre(0));
  ChangeLeader();
  EXPECT_THAT(Ready(), ElementsAre(0, 1));
  EXPECT_EQ(At(1).deliveries, 1);
}

TEST_F(QueuePartitionTest, OnlyTheOldestRecordOfAKeyIsReady) {
  const LeaseId lease = DeliverNew(1, /*key=*/5);
  queue_->Admit(Offset(1), 5);
  queue_->Admit(Offset(2), 6);
  queue_->Admit(Offset(3), 0);
  Settle(0, lease, Action::kRelease, 500);
  ChangeLeader();
  EXPECT_THAT(Ready(), ElementsAre(2, 3));
  Pass(500);
  Settle(0, Deliver(0), Action::kAccept);
  EXPECT_THAT(Ready(), ElementsAre(1, 2, 3));
  queue_->Requeue(Offset(0), 5);
  EXPECT_THAT(Ready(), ElementsAre(0, 2, 3));
}

TEST_F(QueuePartitionTest, ARequeuedRecordWaitsWhileItsKeyIsLeased) {
  Settle(0, DeliverNew(1, /*key=*/5), Action::kAccept);
  const LeaseId lease = DeliverNew(1, /*key=*/5);
  queue_->Requeue(Offset(0), 5);
  EXPECT_THAT(Ready(), IsEmpty());
  ChangeLeader();
  EXPECT_THAT(Ready(), IsEmpty());
  Settle(1, lease, Action::kRelease);
  EXPECT_THAT(Ready(), ElementsAre(0));
}

TEST_F(QueuePartitionTest, AClosedSessionIsTheReasonOfItsLetters) {
  settings_.deliveries_max = 1;
  queue_->Configure(settings_);
  DeliverNew(1, 0, /*session=*/7);
  queue_->EndSession(7, now_);
  EXPECT_THAT(*At(0).note, testing::HasSubstr("closed its session"));
}

TEST_F(QueuePartitionTest, AHeldRecordCostsOneSmallRow) {
  DeliverNew();
  for (int i = 0; i < 200; ++i) {
    const int64_t first = queue_->end().value();
    const LeaseId lease = DeliverNew(500);
    EXPECT_LT(Store().ByteSizeLong(), 200);
    for (int j = 0; j < 500; ++j) Settle(first + j, lease, Action::kAccept);
  }
  ChangeLeader();
  EXPECT_EQ(rows_.size(), 1);
  EXPECT_EQ(queue_->unfinished().size(), 1);
  EXPECT_EQ(queue_->start(), Offset(0));
  EXPECT_EQ(queue_->end(), Offset(100'001));
}

TEST_F(QueuePartitionTest, LimitsStopNewRecordsAndReasons) {
  limits_ = {.unfinished_max = 5, .dead_max = 2, .reasons_max = 2};
  ChangeLeader();
  const LeaseId lease = DeliverNew(3);
  EXPECT_EQ(queue_->AdmitRoom(), 2);
  Settle(0, lease, Action::kReject, {}, "a");
  Settle(1, lease, Action::kReject, {}, "b");
  EXPECT_EQ(queue_->AdmitRoom(), 0);
  EXPECT_EQ(Settle(2, lease, Action::kReject, {}, "c"), Outcome::kTooManyDead);
  EXPECT_EQ(At(2).state, State::kLeased);
}

TEST_F(QueuePartitionTest, RetentionCountsWhatWasNotFinished) {
  const LeaseId lease = DeliverNew(4);
  Settle(0, lease, Action::kAccept);
  Settle(1, lease, Action::kRelease);
  Settle(2, lease, Action::kReject);
  EXPECT_EQ(queue_->RemoveBelow(Offset(10)), 7);
  EXPECT_EQ(queue_->RemoveBelow(Offset(10)), 0);
  Settle(3, lease, Action::kRelease);
  EXPECT_EQ(queue_->RemoveBelow(Offset(10)), 1);
  EXPECT_EQ(At(2).state, State::kDead);
  EXPECT_EQ(queue_->totals().removed(), 8);
}

TEST_F(QueuePartitionTest, AResetEndsAllLeases) {
  const LeaseId lease = DeliverNew(3);
  Store();
  queue_->Reset(Offset(0));
  ChangeLeader();
  EXPECT_THAT(rows_, IsEmpty());
  DeliverNew();
  EXPECT_EQ(Settle(0, lease, Action::kAccept), Outcome::kLeaseLost);
}

TEST_F(QueuePartitionTest, GoesBackToWhereTheLogsDiffer) {
  const struct {
    std::map<int32_t, int64_t> log;
    int64_t end;
  } cases[] = {{{{1, 10}, {3, 25}, {4, 40}}, 20},
               {{{1, 10}, {3, 15}, {4, 40}}, 15},
               // The records of epoch 1 from offset 10 on were never read.
               {{{1, 14}, {4, 40}}, 10},
               {{{1, 6}, {2, 40}}, 6},
               {{{4, 40}}, 0}};
  for (const auto& each : cases) {
    queue_->Reset(Offset(0));
    DeliverNew(20);
    queue_->NoteEpoch(LeaderEpoch(3), EpochsOf({{1, 10}, {3, 20}}));
    ChangeLeader();
    queue_->Rewind({Offset(0), Offset(40)}, EpochsOf(each.log));
    EXPECT_EQ(queue_->end(), Offset(each.end));
    EXPECT_EQ(queue_->unfinished().size(), each.end);
  }
}

// Later versions must read these bytes.
TEST_F(QueuePartitionTest, ARowHasItsStoredForm) {
  const LeaseId lease = DeliverNew(3);
  queue_->Admit(Offset(3), HashOfKey("customer-17"));
  Settle(2, lease, Action::kReject, {}, "bad");
  Store();
  EXPECT_EQ(absl::BytesToHexString(rows_[0]),
            "0a1610021801280130e8d795ffbc31390100000001000000"
            "0a18080210011802200428013901000000010000004203626164"
            "0a0e080310014a08a5f1c736ac84bda7");
}

TEST_F(QueuePartitionTest, MalformedRowsAreRefused) {
  internal::v1::ProgressRowValue value;
  for (const auto& [offset, count] :
       {std::pair(-1, 1), {0, 0}, {1020, 5}, {1024, 1}, {65'536, 1}}) {
    value.Clear();
    value.add_runs()->set_offset(offset);
    value.mutable_runs(0)->set_count(count);
    internal::v1::QueueCoordinatorAnswer loaded;
    loaded.mutable_progress()->mutable_end()->set_offset(2000);
    loaded.add_rows()->set_value(value.SerializeAsString());
    EXPECT_EQ(CodeOf(QueuePartition(settings_, {}).Load(loaded, now_)),
              ErrorCode::kCorruptRecord)
        << offset;
  }
}

TEST(NoteTest, IsCutBetweenCharacters) {
  EXPECT_EQ(*NoteOf(std::string(255, 'a') + "é"), std::string(255, 'a'));
  EXPECT_EQ(NoteOf(std::string(254, 'a') + "éa")->size(), 256);
  EXPECT_EQ(NoteOf(""), nullptr);
}

TEST_F(QueuePartitionTest, ARequeuedRecordThatTheLogLosesIsDeadAgain) {
  settings_.traces_removals = true;
  ChangeLeader();
  queue_->Advance(Offset(3));
  for (const int64_t offset : {0, 1, 2}) queue_->Requeue(Offset(offset), 0);
  queue_->Admit(Offset(3), 0);
  // The mark outlasts a delivery, a return and a change of the leader.
  Settle(0, Deliver(0), Action::kReturn);
  const LeaseId lease = Deliver(1);
  ChangeLeader();
  queue_->Drop(Offset(2));
  EXPECT_EQ(queue_->RemoveBelow(Offset(4)), 1);
  Settle(1, lease, Action::kRelease);
  EXPECT_EQ(queue_->RemoveBelow(Offset(4)), 0);
  ChangeLeader();
  EXPECT_THAT(queue_->unfinished().dead(),
              ElementsAre(Offset(0), Offset(1), Offset(2)));
  EXPECT_EQ(queue_->unfinished().Find(Offset(0))->cause, Cause::kRemoved);
}

// A share consumer reports a gap where it finds no record.
TEST_F(QueuePartitionTest, ARequeuedRecordThatIsSkippedIsDeadAgain) {
  settings_.traces_removals = true;
  ChangeLeader();
  queue_->Advance(Offset(1));
  queue_->Requeue(Offset(0), 0);
  const LeaseId lease = Deliver(0);
  EXPECT_EQ(Settle(0, lease, Action::kSkip), Outcome::kSettled);
  EXPECT_EQ(Settle(0, lease, Action::kSkip), Outcome::kSettled);
  ChangeLeader();
  ASSERT_THAT(queue_->unfinished().dead(), ElementsAre(Offset(0)));
  EXPECT_EQ(At(0).cause, Cause::kRemoved);
  EXPECT_EQ(At(0).note, nullptr);
}

TEST_F(QueuePartitionTest, TheNextLeaderKnowsOfARemovalWithoutAReport) {
  settings_.traces_removals = true;
  ChangeLeader();
  queue_->RemoveBelow(Offset(2));
  ChangeLeader();
  EXPECT_TRUE(queue_->totals().removal_unreported());
  queue_->NoteRemovalReported();
  ChangeLeader();
  EXPECT_FALSE(queue_->totals().removal_unreported());
}

}  // namespace
}  // namespace barnabas::queue
