#include "controller/planner/log_election.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "controller/active/pending_elections.h"
#include "controller/planner/broker_planner.h"
#include "controller/planner/election_planner.h"
#include "controller/planner/isr_planner.h"
#include "controller/planner/partition_planner.h"
#include "metadata/image/features.h"
#include "metadata/image/recovery.h"
#include "proto/types/error.h"
#include "tests/controller/planner/partition_text.h"
#include "tests/controller/planner/registrations.h"
#include "tests/controller/planner/replan.h"
#include "tests/support/matchers.h"

namespace barnabas::planner {
namespace {

using internal::v1::LogReport;
using internal::v1::RecordLoss;
using ::testing::HasSubstr;

// The partition t:0 on the live brokers 1 to 3, at level 6. Broker 1 was the
// last in-sync replica, and broker 2 is eligible.
class LogElectionTest : public testing::Test {
 protected:
  using Epochs = std::vector<std::pair<int32_t, int64_t>>;

  explicit LogElectionTest(int32_t level = image::kLogComparisonLevel)
      : builder_(level) {
    builder_.Broker(1).Broker(2).Broker(3).Topic("t", {{1, 2, 3}});
    Set("min.insync.replicas", "2");
    SetRoles({.isr = {1}, .elr = {2}, .synced = true}, builder_);
    state_ = FirstPartition(builder_);
    state_.leader_epoch = LeaderEpoch(9);
  }

  void Set(const std::string& key, const std::string& value) {
    builder_.Set(image::ConfigScope::kTopic, key_.topic.ToString(), key, value);
  }

  // `epochs` are pairs of an epoch and its end, newest first, like `mark`.
  LogReport& Report(int32_t broker, const Epochs& epochs,
                    std::pair<int32_t, int64_t> mark = {-1, 0}) {
    LogReport& log = reports_[broker] = LogReport();
    log.set_condition(LogReport::CONDITION_INTACT);
    log.set_history(LogReport::HISTORY_CRASH);
    log.set_log_end(epochs.empty() ? 0 : epochs[0].second);
    for (const auto& [epoch, end] : epochs) {
      internal::v1::EpochEnd* const added = log.add_epochs();
      added->set_epoch(epoch);
      added->set_end(end);
    }
    log.mutable_committed()->set_epoch(mark.first);
    log.mutable_committed()->set_end(mark.second);
    return log;
  }

  std::vector<ReplicaLog> Logs() const {
    std::vector<ReplicaLog> logs;
    for (const auto& [broker, report] : reports_) {
      logs.push_back({BrokerId(broker),
                      IsLive(builder_.image(), BrokerId(broker)), &report});
    }
    return logs;
  }

  // Returns the roles after the election, or why it does not take place.
  std::string Elect(int64_t waited_s = 0) {
    election_.logs = Logs();
    election_.waited = absl::Seconds(waited_s);
    ElectionSettings settings(builder_.image());
    after_ = state_;
    const absl::Status status =
        ElectByLogs(builder_.image(), key_, election_, settings, after_);
    if (status.ok()) return TextOf(after_);
    EXPECT_EQ(after_, state_);
    EXPECT_THAT(HintOf(status), HasSubstr("partition elect t:0 --unclean"));
    return std::string(status.message());
  }

  const TopicPartition key_{image::TestId(1), PartitionIndex(0)};
  image::ImageBuilder builder_;
  image::PartitionState state_;
  image::PartitionState after_;
  LogElection election_;
  std::map<int32_t, LogReport> reports_;
};

// Broker 3 has copied the log after compaction removed the offsets 3 to 7.
TEST_F(LogElectionTest, AMarkInAGapOfACompactedLogExcludesNoLog) {
  Set("cleanup.policy", "compact");
  Report(1, {{4, 18}, {0, 8}}, {4, 18});
  Report(2, {});
  Report(3, {{4, 18}, {0, 3}}, {4, 4});
  const std::string result = Elect();
  EXPECT_EQ(after_.leader, BrokerId(1)) << result;
  EXPECT_EQ(after_.loss, state_.loss);
}

TEST_F(LogElectionTest, AnOlderCopyOfTheLastInSyncReplicaLoses) {
  Report(1, {{0, 100}}, {0, 100});
  Report(2, {{3, 1000}, {0, 100}}, {3, 900});
  EXPECT_THAT(Elect(), HasSubstr("to compare the log of broker 3"));
  EXPECT_EQ(Elect(3), "isr 2, led by 2");
  EXPECT_EQ(after_.compared_epoch, LeaderEpoch(10));
  EXPECT_EQ(after_.loss, image::RecordLoss());
}

TEST_F(LogElectionTest, OneLogWaitsForTheOthers) {
  Report(1, {{0, 100}});
  EXPECT_EQ(Elect(29),
            "the election waits up to 30s to compare the logs of brokers 2, 3");
  EXPECT_EQ(Elect(30), "isr 1, eligible 2, led by 1");
}

TEST_F(LogElectionTest, OneDeadMachineDelaysASyncedPartitionByASession) {
  Report(2, {{0, 100}});
  Report(3, {{0, 50}});
  EXPECT_THAT(Elect(2), HasSubstr("waits up to 3s"));
  EXPECT_EQ(Elect(3), "isr 2, eligible 1, led by 2");
}

TEST_F(LogElectionTest, ALogThatStayedOpenWaitsOnlyForAFollowerThatRefused) {
  Report(1, {{0, 100}}).set_history(LogReport::HISTORY_OPEN);
  EXPECT_EQ(Elect(), "isr 1, eligible 2, led by 1");
  election_.awaits_refuser = true;
  EXPECT_THAT(Elect(), HasSubstr("waits"));
}

TEST_F(LogElectionTest, ANewerEpochOfAnUntrustedLogDoesNotWin) {
  // Broker 3 led epoch 5 without committing anything. The record of epoch 4 at
  // the same offset was committed in a later epoch.
  Report(1, {{4, 11}});
  Report(2, {{4, 11}});
  Report(3, {{5, 11}, {4, 10}}, {4, 10});
  EXPECT_EQ(Elect(), "isr 1, eligible 2, led by 1");
}

TEST_F(LogElectionTest, AnUntrustedLogWinsIfItKnowsCommittedRecords) {
  state_.elr.clear();
  Report(1, {{4, 10}});
  Report(2, {{4, 10}});
  Report(3, {{5, 20}, {4, 10}}, {5, 15});
  EXPECT_THAT(Elect(3600), HasSubstr("broker 3 was not in sync"));
  election_.forced = true;
  EXPECT_EQ(Elect(), "isr 3, led by 3");
  EXPECT_EQ(after_.loss.cause, RecordLoss::CAUSE_INCOMPLETE_LOGS)
      << "broker 1 may have committed more";
}

TEST_F(LogElectionTest, AnOutOfSyncLogReplacesALostOneOnlyWithAnExactMark) {
  state_.elr.clear();
  Report(2, {{0, 50}});
  Report(3, {{0, 40}});
  for (const auto condition :
       {LogReport::CONDITION_MISSING, LogReport::CONDITION_INTACT}) {
    LogReport& lost = Report(1, {}, {0, 50});
    lost.set_condition(condition);
    EXPECT_THAT(Elect(3600), HasSubstr("broker 2 was not in sync"));
    lost.set_history(LogReport::HISTORY_CLEAN_STOP);
    EXPECT_EQ(Elect(), "isr 2, led by 2");
    lost.set_restored(true);
    EXPECT_THAT(Elect(3600), HasSubstr("broker 2 was not in sync"));
  }
  Set("unclean.leader.election.enable", "true");
  EXPECT_EQ(Elect(), "isr 2, led by 2");
}

TEST_F(LogElectionTest, ARestoreOfOnlyTheLastInSyncReplicaIsALoss) {
  state_.elr.clear();
  for (const bool recovered : {false, true}) {
    state_.unproven = recovered;
    Report(1, {{0, 50}}).set_restored(true);
    Report(2, {{0, 50}});
    Report(3, {{0, 40}});
    EXPECT_EQ(Elect(), "isr 1, led by 1");
    EXPECT_EQ(after_.loss.cause, RecordLoss::CAUSE_INCOMPLETE_LOGS);
    Report(2, {{1, 60}, {0, 50}});
    EXPECT_THAT(Elect(3600), HasSubstr("broker 2 was not in sync"));
    Report(2, {{0, 60}});
    EXPECT_THAT(Elect(3600), HasSubstr("broker 2 was not in sync"));
  }
}

TEST_F(LogElectionTest, OtherRecordsBelowAMarkMakeALogIncomplete) {
  Report(1, {{6, 30}, {2, 10}});
  Report(2, {{4, 20}, {2, 10}}, {4, 20});
  EXPECT_EQ(Elect(3), "isr 2, led by 2");
}

TEST_F(LogElectionTest, AMarkFromBeforeARecordedLossDoesNotCount) {
  state_.loss = {LeaderEpoch(6), RecordLoss::CAUSE_UNCLEAN_ELECTION, 0};
  Report(1, {{6, 30}, {2, 10}});
  Report(2, {{6, 30}, {2, 10}});
  Report(3, {{4, 90}, {2, 10}}, {4, 90});
  EXPECT_EQ(Elect(), "isr 1, eligible 2, led by 1");
}

TEST_F(LogElectionTest, AStaleReplicaNeedsPermissionWhileAMemberIsAbsent) {
  Report(3, {{0, 50}});
  EXPECT_EQ(Elect(3600),
            "only brokers 1, 2 are known to have every committed record");
  Set("unclean.leader.election.enable", "true");
  EXPECT_THAT(Elect(), HasSubstr("waits"));
  EXPECT_EQ(Elect(30), "isr 3, led by 3");
  EXPECT_EQ(after_.loss.cause, RecordLoss::CAUSE_UNCLEAN_ELECTION);
  EXPECT_EQ(after_.loss.epoch, LeaderEpoch(10));
}

TEST_F(LogElectionTest, MissingSyncedRecordsNeedPermission) {
  state_.replicas = state_.isr;
  state_.elr.clear();
  Report(1, {{0, 100}}, {0, 1000});
  EXPECT_THAT(Elect(3600),
              HasSubstr("the records below offset 1000 were committed"));
  election_.forced = true;
  EXPECT_EQ(Elect(), "isr 1, led by 1");
  EXPECT_EQ(after_.loss.cause, RecordLoss::CAUSE_UNCLEAN_ELECTION);
}

TEST_F(LogElectionTest, AfterAPowerCutTheLongestLogLeadsAndTheLossIsRecorded) {
  Set("flush", "os");
  state_.synced = false;
  state_.elr.clear();
  Report(1, {{0, 70}}, {0, 95}).set_history(LogReport::HISTORY_POWER_CUT);
  Report(2, {{1, 90}, {0, 80}}).set_history(LogReport::HISTORY_POWER_CUT);
  EXPECT_THAT(Elect(29), HasSubstr("waits"));
  Report(3, {{0, 80}}).set_history(LogReport::HISTORY_POWER_CUT);
  EXPECT_EQ(Elect(), "isr 2, led by 2");
  EXPECT_EQ(after_.loss.cause, RecordLoss::CAUSE_POWER_CUT);
}

TEST_F(LogElectionTest, ASingleReplicaReportsAPowerCutButNoCrash) {
  Set("flush", "os");
  state_.synced = false;
  state_.replicas = state_.isr;
  state_.elr.clear();
  LogReport& log = Report(1, {{0, 70}});
  EXPECT_EQ(Elect(), "isr 1, led by 1");
  EXPECT_EQ(after_.loss, image::RecordLoss());
  log.set_history(LogReport::HISTORY_POWER_CUT);
  EXPECT_EQ(Elect(), "isr 1, led by 1");
  EXPECT_EQ(after_.loss.cause, RecordLoss::CAUSE_POWER_CUT);
}

TEST_F(LogElectionTest, ALogWithADamagedJournalIsNotTrusted) {
  Report(1, {{0, 70}}).set_history(LogReport::HISTORY_INCOMPLETE);
  Report(3, {{0, 60}});
  EXPECT_THAT(Elect(60), HasSubstr("only broker 2 is known to have"));
  Report(2, {{0, 80}});
  EXPECT_EQ(Elect(), "isr 2, led by 2");
  EXPECT_EQ(after_.loss, image::RecordLoss());
}

TEST_F(LogElectionTest, ASingleReplicaWithADamagedJournalReportsALoss) {
  state_.replicas = state_.isr;
  state_.elr.clear();
  Report(1, {{0, 70}}, {0, 70}).set_history(LogReport::HISTORY_INCOMPLETE);
  EXPECT_EQ(Elect(), "isr 1, led by 1");
  EXPECT_EQ(after_.loss.cause, RecordLoss::CAUSE_INCOMPLETE_LOGS);
}

TEST_F(LogElectionTest, AnIntactLogWinsOverADamagedOne) {
  LogReport& damaged = Report(1, {{4, 120}, {0, 100}}, {0, 100});
  damaged.set_condition(LogReport::CONDITION_DAMAGED);
  damaged.set_history(LogReport::HISTORY_OPEN);
  EXPECT_THAT(Elect(), HasSubstr("waits"));
  Report(2, {{0, 100}});
  EXPECT_EQ(Elect(), "isr 2, eligible 1, led by 2");
}

TEST_F(LogElectionTest, AfterARecoveryAllReplicasAreAlike) {
  state_.unproven = true;
  Report(1, {{0, 100}}).set_history(LogReport::HISTORY_OPEN);
  Report(2, {{0, 100}}).set_history(LogReport::HISTORY_OPEN);
  EXPECT_THAT(Elect(), HasSubstr("waits up to 3s"));
  Report(3, {{7, 200}, {0, 100}});
  EXPECT_EQ(Elect(), "isr 3, led by 3");
  EXPECT_FALSE(after_.unproven);
  EXPECT_EQ(after_.loss, image::RecordLoss());
}

TEST_F(LogElectionTest, AfterARecoveryAnOutOfSyncReplicaNeedsPermission) {
  ASSERT_OK_AND_ASSIGN(
      const image::ClusterImage recovered,
      image::PlanRecoveredImage(
          {.source = builder_.image(), .voters = builder_.image().voters()}));
  Records registration;
  PlanLeaving(recovered, BrokerId(1), LogState::kUnproven, registration);
  EXPECT_TRUE(registration.empty());
  state_ = *recovered.FindPartition(key_);
  Report(3, {{0, 50}}).set_history(LogReport::HISTORY_OPEN);
  EXPECT_THAT(Elect(3600), HasSubstr("only brokers 1, 2 are known"));
  election_.forced = true;
  EXPECT_EQ(Elect(), "isr 3, led by 3");
  EXPECT_EQ(after_.loss.cause, RecordLoss::CAUSE_UNCLEAN_ELECTION);
}

TEST_F(LogElectionTest, AfterARecoveryARestartedReplicaMayBeOutOfSync) {
  state_.unproven = true;
  LogReport& log = Report(1, {{0, 50}});
  EXPECT_THAT(Elect(3600), HasSubstr("only broker 2 is known"));
  log.set_history(LogReport::HISTORY_OPEN);
  EXPECT_EQ(Elect(30), "isr 1, led by 1");
  log.set_history(LogReport::HISTORY_CRASH);
  Report(3, {{0, 50}});
  EXPECT_EQ(Elect(3), "isr 1, led by 1");
  EXPECT_EQ(after_.loss, image::RecordLoss());
}

TEST_F(LogElectionTest, RestoredLogsWaitForTheNewestCopy) {
  Report(1, {{0, 100}}).set_restored(true);
  Report(2, {{0, 200}}).set_restored(true);
  EXPECT_THAT(Elect(3600), HasSubstr("broker 3 may have newer records"));
  Report(3, {{1, 300}, {0, 200}}).set_restored(true);
  EXPECT_THAT(Elect(), HasSubstr("led by 3"));
  reports_[1].set_condition(LogReport::CONDITION_DAMAGED);
  EXPECT_THAT(Elect(), HasSubstr("led by 3"));
}

TEST_F(LogElectionTest, AnElectionWithoutOneCopyIsALoss) {
  Report(1, {{0, 100}}).set_restored(true);
  election_.forced = true;
  EXPECT_EQ(Elect(), "isr 1, led by 1");
  EXPECT_EQ(after_.loss.cause, RecordLoss::CAUSE_UNCLEAN_ELECTION);
}

TEST_F(LogElectionTest, OneRestoredLogDoesNotStopAnEligibleOne) {
  Report(1, {{0, 100}}).set_restored(true);
  Report(2, {{0, 200}});
  EXPECT_THAT(Elect(3), HasSubstr("led by 2"));
  EXPECT_EQ(after_.loss, image::RecordLoss());
}

TEST_F(LogElectionTest, NoEligibleReplicaLeadsWithoutAComparison) {
  SetRoles({.isr = {1}, .elr = {2}, .leader = 1}, builder_);
  Records records;
  PlanLeaving(builder_.image(), BrokerId(1), LogState::kUnproven, records);
  Apply(records, builder_);
  records.clear();
  PlanReturning(builder_.image(), BrokerId(2), records);
  EXPECT_TRUE(records.empty());
  EXPECT_FALSE(FirstPartition(builder_).HasLeader());
}

TEST_F(LogElectionTest, ARefusalRemovesTheLeaderAndATrimIsRecorded) {
  SetRoles({.isr = {1, 2}, .leader = 1}, builder_);
  internal::v1::AlterPartitionsRequest request;
  request.set_broker_id(3);
  request.set_broker_epoch(
      builder_.image().FindBroker(BrokerId(3))->epoch.value());
  for (int i = 0; i < 2; ++i) {
    internal::v1::PartitionProposal* const proposal = request.add_proposals();
    proposal->set_topic_id(key_.topic.ToString());
    proposal->set_leader_epoch(FirstPartition(builder_).leader_epoch.value());
  }
  request.mutable_proposals(0)->set_refuses_leader(true);
  request.mutable_proposals(1)->set_log_start(40);
  ASSERT_OK_AND_ASSIGN(const auto planned,
                       PlanAlterPartitions(ContextOf(builder_), request));
  Apply(planned.records, builder_);
  EXPECT_EQ(TextOf(FirstPartition(builder_)), "isr 1 2");
  EXPECT_EQ(FirstPartition(builder_).log_start, Offset(40));
}

TEST_F(LogElectionTest, AFencedFollowerCannotRemoveTheLeader) {
  SetRoles({.isr = {1, 2}, .leader = 1}, builder_);
  Apply(PlanFence(builder_.image(), BrokerId(3)), builder_);
  internal::v1::AlterPartitionsRequest request;
  request.set_broker_id(3);
  request.set_broker_epoch(
      builder_.image().FindBroker(BrokerId(3))->epoch.value());
  internal::v1::PartitionProposal* const proposal = request.add_proposals();
  proposal->set_topic_id(key_.topic.ToString());
  proposal->set_leader_epoch(FirstPartition(builder_).leader_epoch.value());
  proposal->set_refuses_leader(true);
  ASSERT_OK_AND_ASSIGN(const auto planned,
                       PlanAlterPartitions(ContextOf(builder_), request));
  EXPECT_THAT(planned.records, testing::IsEmpty());
}

TEST_F(LogElectionTest, TheWaitBeginsAgainWithEachReplicaThatReturns) {
  SetRoles({.isr = {1}, .elr = {2}, .synced = true}, builder_);
  active::PendingElections elections;
  const auto plan_at = [&](int64_t second) {
    return elections.Plan(ContextOf(builder_), absl::Seconds(second));
  };
  const auto report = [&](int32_t broker, int64_t end = 100) {
    internal::v1::BrokerHeartbeat heartbeat;
    heartbeat.set_broker_epoch(
        builder_.image().FindBroker(BrokerId(broker))->epoch.value());
    LogReport& log = *heartbeat.add_logs() = Report(broker, {{0, end}});
    log.set_topic_id(key_.topic.ToString());
    log.set_leader_epoch(FirstPartition(builder_).leader_epoch.value());
    elections.Add(builder_.image(), BrokerId(broker), heartbeat);
  };
  report(3);
  EXPECT_THAT(plan_at(0), testing::IsEmpty());
  report(1);
  EXPECT_THAT(plan_at(20), testing::IsEmpty());
  report(1, 90);
  EXPECT_THAT(plan_at(23), testing::IsEmpty()) << "it has an older disk now";
  report(1, 90);
  EXPECT_THAT(plan_at(26), testing::SizeIs(1));
}

TEST_F(LogElectionTest, AReplicaWithoutSpaceForItsLogLeavesUnlessItIsTheLast) {
  SetRoles({.isr = {1, 2, 3}, .leader = 1}, builder_);
  const auto report = [&](int32_t id, int32_t partition) {
    const PlanContext context = ContextOf(builder_);
    internal::v1::BrokerHeartbeat heartbeat;
    heartbeat.set_broker_epoch(
        context.image.FindBroker(BrokerId(id))->epoch.value());
    heartbeat.mutable_faults()->set_disk_full(true);
    auto* const offline = heartbeat.mutable_faults()->add_offline();
    context.image.ForEachTopic([&](const image::TopicState& topic) {
      offline->set_topic_id(topic.id.ToString());
    });
    offline->add_partitions(partition);
    Apply(
        PlanHeartbeat(context, BrokerId(id), heartbeat, false).value().records,
        builder_);
    return TextOf(FirstPartition(builder_));
  };
  EXPECT_EQ(report(1, 99), "isr 1 2 3, led by 1");
  EXPECT_EQ(report(1, 0), "isr 2 3, led by 2");
  const std::string last = report(3, 0);
  EXPECT_THAT(FirstPartition(builder_).isr, testing::ElementsAre(BrokerId(2)));
  EXPECT_EQ(report(2, 0), last);
}

TEST_F(LogElectionTest, AStalledLeaderStaysOnlyWithoutAWorkingFollower) {
  SetRoles({.isr = {1, 2, 3}, .leader = 1}, builder_);
  for (const int32_t broker : {1, 3}) {
    PlanContext context = ContextOf(builder_);
    context.is_stalled = [&](BrokerId id) {
      return id.value() <= std::max(broker, 2);
    };
    Records records;
    PlanStalled(context, BrokerId(broker), records);
    Apply(records, builder_);
    EXPECT_EQ(TextOf(FirstPartition(builder_)), "isr 2 3, led by 3");
  }
}

// Broker 1 is the only member, and its log does not open. Broker 2 is behind.
class UnopenedLogElectionTest : public LogElectionTest {
 protected:
  UnopenedLogElectionTest() : LogElectionTest(image::kSafeguardsLevel) {
    state_.elr.clear();
    Report(1, {}, {0, 100}).set_condition(LogReport::CONDITION_MISSING);
    Report(2, {{0, 50}});
    Report(3, {});
  }
};

TEST_F(UnopenedLogElectionTest, TheLongerLogLeadsOnlyOnRequest) {
  reports_[1].mutable_repairable()->set_end(100);
  EXPECT_THAT(Elect(3600), HasSubstr("no running replica has them all"));
  election_.forced = true;
  EXPECT_EQ(Elect(), "isr 1, led by 1");
  EXPECT_EQ(after_.loss.cause, RecordLoss::CAUSE_UNCLEAN_ELECTION);
}

TEST_F(UnopenedLogElectionTest, AnOpenLogOfTheSameLengthWins) {
  reports_[1].mutable_repairable()->set_end(50);
  election_.forced = true;
  EXPECT_EQ(Elect(), "isr 2, led by 2");
}

TEST_F(UnopenedLogElectionTest, ALongerLogOfAnOlderEpochDoesNotWin) {
  reports_[1].mutable_repairable()->set_epoch(1);
  reports_[1].mutable_repairable()->set_end(30);
  election_.forced = true;
  EXPECT_EQ(Elect(), "isr 1, led by 1");
}

TEST(LostPartitionTest, AnUncleanElectionStartsItOnTheReplicaThatAMoveAdds) {
  for (const int32_t level :
       {image::kGroupsLevel, image::kLogComparisonLevel}) {
    image::ImageBuilder builder(level);
    builder.Broker(2).FencedBroker(1);
    builder.Add([](internal::v1::ClusterRecord& record) {
      record.mutable_topic()->set_name("t");
      record.mutable_topic()->set_topic_id(image::TestId(1).ToString());
    });
    builder.Add([](internal::v1::ClusterRecord& record) {
      internal::v1::PartitionRecord* const partition =
          record.mutable_partition();
      partition->set_topic_id(image::TestId(1).ToString());
      partition->set_leader(-1);
      partition->add_replicas(2);
      partition->add_replicas(1);
      partition->add_isr(1);
      partition->add_adding(2);
      partition->add_removing(1);
    });
    v1::ElectLeadersRequest request;
    request.set_unclean(true);
    request.add_topics()->mutable_topic()->set_name("t");
    request.mutable_topics(0)->add_partitions(0);
    ASSERT_OK_AND_ASSIGN(const auto planned,
                         PlanElection(ContextOf(builder), request));
    Apply(planned.records, builder);
    EXPECT_TRUE(planned.response.results(0).unclean());
    EXPECT_EQ(TextOf(FirstPartition(builder)), "isr 2, led by 2");
    EXPECT_TRUE(builder.image().PartitionsOn(BrokerId(1)).empty()) << level;
  }
}

TEST(UncleanElection, OnlyTheLastInSyncReplicaGivesUpDamage) {
  for (const bool alone : {true, false}) {
    image::ImageBuilder builder(image::kSafeguardsLevel);
    builder.Broker(1).Broker(2).Broker(3).Topic("t", {{1, 2, 3}});
    if (alone) SetRoles({.isr = {1}, .leader = 1}, builder);
    LogReport log;
    log.set_condition(LogReport::CONDITION_DAMAGED);
    PlanContext context = ContextOf(builder);
    context.logs_of = [&log](const TopicPartition&) {
      return std::vector<ReplicaLog>{{BrokerId(1), true, &log}};
    };
    v1::ElectLeadersRequest request;
    request.set_unclean(true);
    request.add_topics()->mutable_topic()->set_name("t");
    request.mutable_topics(0)->add_partitions(0);
    ASSERT_OK_AND_ASSIGN(const auto planned, PlanElection(context, request));
    EXPECT_EQ(planned.response.results(0).gives_up_damage(), alone);
    ASSERT_EQ(planned.records.empty(), !alone);
    if (!alone) continue;
    Apply(planned.records, builder);
    EXPECT_EQ(FirstPartition(builder).loss.epoch,
              FirstPartition(builder).leader_epoch);
  }
}

TEST_F(LogElectionTest, ADeposerWinsOnlyIfItHasEveryCommittedRecord) {
  election_.deposed = BrokerId(1);
  election_.deposer = BrokerId(2);
  Report(1, {{8, 120}, {3, 100}}, {3, 50}).set_history(LogReport::HISTORY_OPEN);
  Report(2, {{3, 100}});
  EXPECT_EQ(Elect(), "isr 2, eligible 1, led by 2");
  Report(2, {{3, 70}});
  EXPECT_THAT(Elect(), HasSubstr("led by 1")) << "it may be an older copy";
  Report(2, {{3, 70}}).set_history(LogReport::HISTORY_OPEN);
  EXPECT_THAT(Elect(), HasSubstr("led by 2"));
  Report(2, {{3, 40}}).set_history(LogReport::HISTORY_OPEN);
  EXPECT_THAT(Elect(), HasSubstr("led by 1"));
}

// One in-sync replica is enough, and broker 3 loses its disk after its report.
class LostWinnerTest : public LogElectionTest {
 protected:
  LostWinnerTest() : LogElectionTest(image::kLastCopyLevel) {
    Set("min.insync.replicas", "1");
    SetRoles({.isr = {3}, .synced = true}, builder_);
    state_ = FirstPartition(builder_);
    Report(3, {{0, 100}}, {0, 50});
    Report(1, {{0, 40}});
  }

  // Returns the roles after the registration, or why it is refused.
  std::string RegisterNewDisk() {
    internal::v1::RegisterBroker registration = Registration(3, 7);
    registration.set_directory_id(image::TestId(77).ToString());
    PlanContext context = ContextOf(builder_);
    context.logs_of = [this](const TopicPartition&) { return Logs(); };
    const auto planned =
        PlanRegistration(context, registration, IncarnationState::kGone, 3000);
    if (!planned.ok()) return std::string(planned.status().message());
    Apply(planned->records, builder_);
    return TextOf(FirstPartition(builder_));
  }
};

TEST_F(LostWinnerTest, ACompleteReplicaStaysEligible) {
  SetRoles({.isr = {2}, .synced = true}, builder_);
  state_ = FirstPartition(builder_);
  Report(2, {{0, 90}});
  EXPECT_EQ(Elect(), "isr 3, eligible 2, led by 3");
  Records records;
  AddDifference(key_, state_, after_, records);
  Apply(records, builder_);
  EXPECT_EQ(RegisterNewDisk(), "isr 2");
}

TEST_F(LostWinnerTest, AnEqualLogBecomesEligibleIfItIsSynced) {
  Report(2, {{0, 100}});
  EXPECT_EQ(Elect(), "isr 3, led by 3");
  Report(2, {{0, 100}}).set_synced(true);
  EXPECT_EQ(Elect(), "isr 3, eligible 2, led by 3");
}

TEST_F(LostWinnerTest, AnEqualLogIsNotEligibleDuringARestore) {
  builder_.Add([this](internal::v1::ClusterRecord& record) {
    record.mutable_remote_partition()->set_topic_id(key_.topic.ToString());
    record.mutable_remote_partition()->set_restored_end(101);
  });
  Report(2, {{0, 100}}).set_synced(true);
  EXPECT_EQ(Elect(), "isr 3, led by 3");
}

TEST_F(LostWinnerTest, AnEqualLogLetsTheNewDiskRegisterBeforeTheElection) {
  Report(2, {{0, 99}}).set_synced(true);
  EXPECT_THAT(RegisterNewDisk(), HasSubstr("the only one in sync"));
  Report(2, {{0, 100}}).set_synced(true);
  EXPECT_EQ(RegisterNewDisk(), "isr 2");
}

TEST_F(LostWinnerTest, AnEqualLogWinsIfTheReporterStaysAway) {
  Apply(PlanFence(builder_.image(), BrokerId(3)), builder_);
  Report(2, {{0, 100}}).set_synced(true);
  EXPECT_EQ(Elect(3), "isr 2, eligible 3, led by 2");
  EXPECT_EQ(after_.loss, image::RecordLoss());
}

TEST_F(LostWinnerTest, APowerCutWithoutALossEndsNoEligibility) {
  state_ = StateOf({.isr = {2}});
  Report(2, {{0, 90}}).set_history(LogReport::HISTORY_POWER_CUT);
  EXPECT_EQ(Elect(), "isr 3, eligible 2, led by 3");
  EXPECT_EQ(after_.loss, image::RecordLoss());
}

}  // namespace

}  // namespace barnabas::planner
