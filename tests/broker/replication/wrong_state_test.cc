// Tests that replicas do not follow a leader with wrong state, and that leaders
// stop when they may have been replaced.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/partition/batch_verification.h"
#include "broker/partition/log_report.h"
#include "broker/requests/partition_reader.h"
#include "proto/types/error.h"
#include "proto/types/units.h"
#include "tests/broker/replication/copying_cluster.h"
#include "tests/support/matchers.h"

namespace barnabas::broker {
namespace {

// Three brokers at level 6 with 20 committed records. Broker 1 leads.
class WrongLeaderTest : public testing::Test {
 protected:
  WrongLeaderTest() {
    for (uint64_t ticket = 0; ticket < 4; ++ticket) cluster_.Produce(1, ticket);
    cluster_.RunFor(absl::Seconds(1));
    committed_ = cluster_.BytesOf(2);
  }

  // Broker 1 leads again, without its log and without knowing that.
  void LeadWithAnEmptyLog() {
    cluster_.Kill(1);
    cluster_.RemoveLogOf(1);
    EXPECT_OK(cluster_.FilesOf(1)->RemoveFile("d/high-watermarks"));
    cluster_.Elect(1, {1});
    cluster_.Start(1);
    cluster_.RunFor(absl::Seconds(5));
  }

  bool HasSetAside(int32_t broker) {
    return cluster_.FilesOf(broker)->Exists(
        "d/set-aside/" + cluster_.key().ToString() + "/cause");
  }

  CopyingCluster cluster_{
      1, 3, {{"min.insync.replicas", "2"}}, image::kLogComparisonLevel};
  std::string committed_;
};

TEST_F(WrongLeaderTest, AMarkOfALaterEpochCommitsNothingInAnOlderCopy) {
  const auto log = cluster_.PartitionOn(2)->Log().value();
  EXPECT_EQ(CommittedIn(*log, {Offset(30), LeaderEpoch(0)}), Offset(20));
  EXPECT_EQ(CommittedIn(*log, {Offset(30), LeaderEpoch(1)}), Offset(0));
}

TEST_F(WrongLeaderTest, FollowersKeepTheirRecordsAndRefuse) {
  LeadWithAnEmptyLog();
  EXPECT_THAT(cluster_.refusers(), testing::ElementsAre(2, 3));
  EXPECT_EQ(cluster_.BytesOf(2), committed_);
  EXPECT_EQ(cluster_.state().isr.size(), 1u);
}

TEST_F(WrongLeaderTest, AReplicaWithoutItsLogLetsClientsWaitForTheElection) {
  cluster_.Kill(1);
  cluster_.RemoveLogOf(1);
  cluster_.Elect(-1, {1});
  cluster_.Start(1);
  cluster_.RunFor(absl::Seconds(1));
  cluster_.Produce(1, 9);
  cluster_.RunFor(absl::Milliseconds(100));
  EXPECT_THAT(cluster_.AnswerTo(9),
              support::HasErrorCode(ErrorCode::kLeaderNotAvailable));
  const auto reports = cluster_.TableOf(1).LogReports();
  ASSERT_EQ(reports.size(), 1u);
  EXPECT_EQ(reports[0].condition(), internal::v1::LogReport::CONDITION_MISSING);
  EXPECT_EQ(reports[0].committed().end(), 20);
}

TEST_F(WrongLeaderTest, WhatAnUncleanElectionRemovesIsSetAside) {
  cluster_.Change([](internal::v1::PartitionChangeRecord& change) {
    change.mutable_loss()->set_leader_epoch(1);
  });
  LeadWithAnEmptyLog();
  EXPECT_THAT(cluster_.refusers(), testing::IsEmpty());
  EXPECT_EQ(cluster_.state().isr.size(), 3u);
  EXPECT_EQ(cluster_.FactsOf(2).log_end, Offset(0));
  EXPECT_EQ(cluster_.FilesOf(2)
                ->disk()
                .Find("d/set-aside/" + cluster_.key().ToString() +
                      "/00000000000000000000.log")
                ->durable,
            committed_);
}

TEST_F(WrongLeaderTest, FollowersTakeOverALogStartOnlyWhenTheTrimIsRecorded) {
  cluster_.Trim(1, Offset(10));
  cluster_.RunFor(absl::Seconds(12));
  EXPECT_EQ(cluster_.FactsOf(2).log_start, Offset(0));
  cluster_.Change([](internal::v1::PartitionChangeRecord& change) {
    change.set_log_start(10);
  });
  cluster_.RunFor(absl::Seconds(1));
  EXPECT_EQ(cluster_.FactsOf(2).log_start, Offset(10));
}

TEST_F(WrongLeaderTest, ALeaderThatCannotStoreATrimHidesTheTrimmedRecords) {
  cluster_.FilesOf(2)->plan()->Fail({.action = support::FileAction::kWrite,
                                     .path_part = "log-start",
                                     .times = support::FaultPlan::kForEver,
                                     .error = ENOSPC});
  cluster_.Change([](internal::v1::PartitionChangeRecord& change) {
    change.set_log_start(10);
  });
  cluster_.Elect(2, {1, 2, 3});
  cluster_.RunFor(absl::Seconds(2));
  ASSERT_EQ(cluster_.FactsOf(2).log_start, Offset(0));
  const std::shared_ptr<Partition> leader = cluster_.PartitionOn(2);
  EXPECT_EQ(leader->Serve(std::nullopt)->log_start, Offset(10));
  std::string buffer;
  const auto allocate = [&buffer](size_t size) {
    buffer.resize(size);
    return buffer.data();
  };
  EXPECT_THAT(leader->Read(Offset(5), kMiB, nullptr, allocate).status(),
              support::HasErrorCode(ErrorCode::kOffsetOutOfRange));
  EXPECT_OK(leader->Read(Offset(10), kMiB, nullptr, allocate).status());
}

TEST_F(WrongLeaderTest, AnEmptyReplicaTakesOverALogStartInsideABatch) {
  cluster_.Kill(3);
  cluster_.RemoveLogOf(3);
  cluster_.Trim(1, Offset(12));
  cluster_.Start(3);
  cluster_.RunFor(absl::Seconds(3));
  EXPECT_EQ(cluster_.FactsOf(3).log_start, Offset(12));
}

TEST_F(WrongLeaderTest, ANewReplicaThatRestartsBringsNoTrimmedRecordsBack) {
  cluster_.Kill(3);
  cluster_.RemoveLogOf(3);
  cluster_.Trim(1, Offset(12));
  cluster_.Start(3);
  cluster_.RunFor(FollowerRole::kLogStartDelay / 2);
  ASSERT_EQ(cluster_.FactsOf(3).log_start, Offset(10));
  ASSERT_EQ(cluster_.FactsOf(3).log_end, Offset(20));
  cluster_.Kill(3);
  cluster_.Start(3);
  cluster_.RunFor(absl::Seconds(3));
  EXPECT_EQ(cluster_.state().log_start, Offset(12));
  EXPECT_EQ(cluster_.FactsOf(3).log_start, Offset(12));
}

TEST_F(WrongLeaderTest, ALogThatWasEmptiedByATrimInsideABatchRejoins) {
  cluster_.Isolate(2, true);
  cluster_.Isolate(3, true);
  cluster_.Change([](internal::v1::PartitionChangeRecord& change) {
    change.set_log_start(12);
  });
  LeadWithAnEmptyLog();
  ASSERT_EQ(cluster_.FactsOf(1).log_end, Offset(12));
  cluster_.Isolate(2, false);
  cluster_.Elect(2, {2});
  cluster_.RunFor(absl::Seconds(5));
  EXPECT_EQ(cluster_.FactsOf(1).log_end, Offset(20));
}

TEST_F(WrongLeaderTest, ADamagedReplicaJoinsOnlyWithANewLog) {
  cluster_.SetControllerDelay(absl::Seconds(2));
  cluster_.PartitionOn(3)->damage().ReportUnusable(
      MakeError(ErrorCode::kCorruptRecord, "damaged"),
      /*damaged=*/true);
  cluster_.Elect(1, {1, 2});
  cluster_.RunFor(absl::Seconds(1));
  EXPECT_FALSE(cluster_.PartitionOn(1)
                   ->leader()
                   ->state()
                   .PositionOf(BrokerId(3))
                   .connected);
  EXPECT_FALSE(HasSetAside(3)) << "a proposal that it joins may be open";
  cluster_.RunFor(absl::Seconds(10));
  EXPECT_TRUE(HasSetAside(3));
  EXPECT_EQ(cluster_.state().isr.size(), 3u);
}

TEST_F(WrongLeaderTest, AReplicaDamagedDuringTheComparisonDoesNotJoin) {
  const auto is_connected = [this] {
    const replica::LeaderState& leader =
        cluster_.PartitionOn(1)->leader()->state();
    return leader.PositionOf(BrokerId(3)).connected;
  };
  cluster_.SetControllerDelay(absl::Seconds(2));
  cluster_.Elect(1, {1, 2});
  for (const bool connected : {false, true}) {
    for (int i = 0; i < 10'000 && is_connected() != connected; ++i)
      cluster_.RunFor(absl::Microseconds(10));
    ASSERT_EQ(is_connected(), connected);
  }
  // The leader's answer is on its way.
  cluster_.PartitionOn(3)->damage().ReportUnusable(
      MakeError(ErrorCode::kCorruptRecord, "damaged"),
      /*damaged=*/true);
  cluster_.RunFor(absl::Seconds(1));
  EXPECT_FALSE(is_connected());
  EXPECT_FALSE(cluster_.PartitionOn(1)->leader()->state().HasOpenProposal());
  cluster_.RunFor(absl::Seconds(10));
  EXPECT_EQ(cluster_.BytesOf(3), committed_);
}

TEST_F(WrongLeaderTest, ALateReportOfDamageDoesNotReplaceTheNewLog) {
  const std::shared_ptr<Partition> old = cluster_.PartitionOn(3);
  const auto report = [&] {
    old->damage().ReportUnusable(
        MakeError(ErrorCode::kCorruptRecord, "damaged"), /*damaged=*/true);
    cluster_.RunFor(absl::Seconds(10));
    return cluster_.PartitionOn(3);
  };
  const std::shared_ptr<Partition> successor = report();
  ASSERT_NE(successor, old);
  EXPECT_EQ(report(), successor);
}

TEST_F(WrongLeaderTest, ReplicasWithDamageInDifferentBatchesAreAllRepaired) {
  const int64_t batch_bytes = std::ssize(committed_) / 4;
  for (const auto& [broker, batch] : {std::pair(1, 2), {2, 1}, {3, 1}}) {
    cluster_.FilesOf(broker)->FlipBits(
        "d/" + cluster_.key().ToString() + "/00000000000000000000.log",
        (batch + 1) * batch_bytes - 2, 1);
  }
  for (const int32_t broker : {2, 3}) {
    ASSERT_FALSE(
        VerifyBatchesAt(*cluster_.PartitionOn(broker), Offset(0), kMiB).ok());
  }
  cluster_.RunFor(absl::Seconds(20));
  EXPECT_EQ(cluster_.state().isr.size(), 3u);
  for (const int32_t broker : {1, 2, 3})
    EXPECT_EQ(cluster_.BytesOf(broker), committed_) << broker;
}

TEST_F(WrongLeaderTest, FollowersJoinALeaderWhoseFirstHeaderIsDamaged) {
  cluster_.FilesOf(1)->FlipBits(
      "d/" + cluster_.key().ToString() + "/00000000000000000000.log", 15, 1);
  cluster_.Elect(1, {1});
  cluster_.RunFor(absl::Seconds(20));
  EXPECT_EQ(cluster_.state().isr.size(), 3u);
  EXPECT_EQ(cluster_.BytesOf(1), committed_);
}

TEST_F(WrongLeaderTest, FollowersJoinALeaderThatWasStillTrimmingItsLog) {
  cluster_.StallDisk(2, true);
  cluster_.Change([](internal::v1::PartitionChangeRecord& change) {
    change.set_log_start(10);
  });
  cluster_.RunFor(absl::Seconds(2));
  cluster_.Elect(2, {1, 2, 3});
  cluster_.RunFor(absl::Milliseconds(500));
  cluster_.StallDisk(2, false);
  cluster_.RunFor(absl::Seconds(2));
  cluster_.Produce(2, 9);
  cluster_.RunFor(absl::Seconds(1));
  EXPECT_EQ(cluster_.FactsOf(3).log_end, Offset(25));
}

TEST_F(WrongLeaderTest, ASecondFollowerConfirmsWhatRetentionHasDeleted) {
  cluster_.Kill(3);
  cluster_.SetTopic("retention.ms", "1000");
  cluster_.RunFor(absl::Seconds(12));
  ASSERT_EQ(cluster_.FactsOf(2).log_start, Offset(20));
  cluster_.SetTopic("retention.ms", "-1");
  cluster_.Start(3);
  cluster_.RunFor(absl::Seconds(2));
  EXPECT_EQ(cluster_.FactsOf(3).log_start, Offset(20));
}

TEST_F(WrongLeaderTest, AFollowerBehindTheLogStartSetsAsideWhatItCannotCheck) {
  for (const int32_t broker : {2, 3}) cluster_.Kill(broker);
  cluster_.SetTopic("min.insync.replicas", "1");
  cluster_.Elect(1, {1});
  cluster_.RunFor(absl::Seconds(1));
  for (uint64_t ticket = 4; ticket < 8; ++ticket) cluster_.Produce(1, ticket);
  cluster_.RunFor(absl::Seconds(1));
  cluster_.Trim(1, Offset(30));
  cluster_.Start(2);
  cluster_.RunFor(absl::Seconds(3));
  EXPECT_TRUE(HasSetAside(2));
  cluster_.Change([](internal::v1::PartitionChangeRecord& change) {
    change.set_log_start(30);
  });
  cluster_.Start(3);
  cluster_.RunFor(absl::Seconds(3));
  EXPECT_FALSE(HasSetAside(3)) << "the trim is recorded";
  EXPECT_EQ(cluster_.state().isr.size(), 3u);
}

TEST_F(WrongLeaderTest, ALeaderAppendsNothingWhileItsHandoverMayBeCommitted) {
  cluster_.SetControllerDelay(absl::Seconds(4));
  const std::shared_ptr<Partition> leader = cluster_.PartitionOn(1);
  leader->loop()->PostAlways(
      [leader] { leader->Yield(LeaderEpoch(0), BrokerId(2)); });
  cluster_.RunFor(absl::Seconds(3));
  cluster_.Produce(1, 9, v1::ACKS_LEADER);
  cluster_.RunFor(absl::Milliseconds(500));
  EXPECT_THAT(cluster_.AnswerTo(9),
              support::HasErrorCode(ErrorCode::kLeaderNotAvailable));
  EXPECT_EQ(cluster_.FactsOf(1).log_end, Offset(20));
}

TEST_F(WrongLeaderTest, ALeaderWithoutAControllerBeginsNoHandover) {
  cluster_.SetControllerDelay(absl::Hours(1));
  cluster_.TableOf(1).contacts().OnController(
      cluster_.scheduler()->clock()->Monotonic());
  cluster_.RunFor(absl::Seconds(3));
  const std::shared_ptr<Partition> leader = cluster_.PartitionOn(1);
  leader->loop()->PostAlways(
      [leader] { leader->Yield(LeaderEpoch(0), BrokerId(2)); });
  cluster_.RunFor(absl::Seconds(3));
  cluster_.Produce(1, 9);
  cluster_.RunFor(absl::Milliseconds(500));
  EXPECT_EQ(cluster_.FactsOf(1).log_end, Offset(25));
}

TEST_F(WrongLeaderTest, ALeaderThatMayBeReplacedSendsReadersAwayAtItsEnd) {
  const std::shared_ptr<Partition> leader = cluster_.PartitionOn(1);
  v1::Position beyond;
  beyond.set_offset(25);
  // These are the answers to three readers: at the end, beyond it, and beyond
  // it with the epoch of a later leader.
  const auto answers = [&] {
    return std::vector{
        CodeOf(PartitionReader(leader, Offset(20), {}).CheckMayGrow()),
        CodeOf(ResolvePosition(*leader, beyond, {}).WithoutWaiting().status()),
        CodeOf(CheckNotTruncated(*leader, LeaderEpoch(1), Offset(25)))};
  };
  cluster_.SetControllerDelay(absl::Hours(1));
  cluster_.TableOf(1).contacts().OnController(
      cluster_.scheduler()->clock()->Monotonic());
  cluster_.RunFor(absl::Seconds(10));
  EXPECT_THAT(answers(), testing::ElementsAre(CodeOf(absl::OkStatus()),
                                              ErrorCode::kOffsetOutOfRange,
                                              ErrorCode::kLogTruncated));
  cluster_.Isolate(3, true);
  cluster_.RunFor(absl::Seconds(4));
  EXPECT_THAT(answers(), testing::Each(ErrorCode::kLeaderNotAvailable));
  EXPECT_OK(PartitionReader(leader, Offset(15), {}).CheckMayGrow());

  // The first messages after a pause may be from before the election.
  NodeContacts& contacts = cluster_.TableOf(1).contacts();
  const absl::Duration now = cluster_.scheduler()->clock()->Monotonic();
  contacts.OnController(now);
  contacts.OnFollower(BrokerId(3), now);
  EXPECT_THAT(answers(), testing::Each(ErrorCode::kLeaderNotAvailable));
  contacts.OnController(now + absl::Seconds(1));
  EXPECT_OK(leader->CheckNotReplaced());
}

TEST_F(WrongLeaderTest, ALeaderThatReachesNobodyStopsAcknowledging) {
  cluster_.SetControllerDelay(absl::Hours(1));
  cluster_.TableOf(1).contacts().OnController(
      cluster_.scheduler()->clock()->Monotonic());
  cluster_.RunFor(absl::Seconds(10));
  EXPECT_FALSE(cluster_.PartitionOn(1)->IsCutOff()) << "its followers answer";
  cluster_.Isolate(1, true);
  cluster_.RunFor(absl::Milliseconds(3100));
  cluster_.Produce(1, 9, v1::ACKS_LEADER);
  cluster_.RunFor(absl::Milliseconds(100));
  EXPECT_THAT(cluster_.AnswerTo(9),
              support::HasErrorCode(ErrorCode::kLeaderNotAvailable));

  // After a pause, it first reads messages from before its replacement.
  NodeContacts& contacts = cluster_.TableOf(1).contacts();
  contacts.OnController(cluster_.scheduler()->clock()->Monotonic());
  contacts.OnFollower(BrokerId(2), cluster_.scheduler()->clock()->Monotonic());
  cluster_.Produce(1, 11, v1::ACKS_LEADER);
  cluster_.RunFor(absl::Milliseconds(100));
  EXPECT_THAT(cluster_.AnswerTo(11),
              support::HasErrorCode(ErrorCode::kLeaderNotAvailable));
  // It may still lead, and nobody would send this batch again.
  const Offset end = cluster_.FactsOf(1).log_end;
  cluster_.Produce(1, 12, v1::ACKS_NONE);
  cluster_.RunFor(absl::Milliseconds(100));
  EXPECT_GT(cluster_.FactsOf(1).log_end, end);

  cluster_.Elect(1, {1});
  cluster_.RunFor(absl::Milliseconds(100));
  cluster_.Produce(1, 10, v1::ACKS_LEADER);
  cluster_.RunFor(absl::Milliseconds(100));
  EXPECT_OK(cluster_.AnswerTo(10)) << "no other replica can lead";
}

TEST(NodeContactsTest, TheSessionTimeoutDecidesWhichPauseLeavesADoubt) {
  const auto is_trusted = [](int timeout_ms, int pause_ms) {
    const absl::Duration resumed = absl::Milliseconds(pause_ms);
    NodeContacts contacts;
    contacts.SetSessionTimeout(absl::Milliseconds(timeout_ms));
    contacts.OnController(absl::ZeroDuration());
    contacts.OnController(resumed);
    return contacts.HeardAnySince({}, resumed,
                                  NodeContacts::Evidence::kLasting);
  };
  EXPECT_TRUE(is_trusted(20000, 2300));
  EXPECT_FALSE(is_trusted(3000, 2300));
  EXPECT_FALSE(is_trusted(1000, 1350));
  EXPECT_TRUE(is_trusted(600, 550)) << "this is the usual interval";
}

TEST_F(WrongLeaderTest, TheEndBecomesKnownWhenTheLeaderFallsBelowTheMinimum) {
  cluster_.Kill(3);
  cluster_.Produce(1, 9, v1::ACKS_LEADER);
  cluster_.RunFor(absl::Milliseconds(100));
  cluster_.Kill(1);
  cluster_.Elect(2, {2, 3});
  cluster_.RunFor(absl::Milliseconds(100));
  ASSERT_FALSE(cluster_.PartitionOn(2)->Serve(std::nullopt)->end_known);
  cluster_.RunFor(absl::Seconds(5));
  ASSERT_EQ(cluster_.state().isr.size(), 1u);
  EXPECT_TRUE(cluster_.PartitionOn(2)->Serve(std::nullopt)->end_known);
}

}  // namespace

}  // namespace barnabas::broker
