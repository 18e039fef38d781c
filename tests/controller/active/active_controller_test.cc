#include "controller/active/active_controller.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <string>

#include "metadata/image/broker_state.h"
#include "metadata/image/features.h"
#include "metadata/image/topic_state.h"
#include "proto/types/limits.h"
#include "tests/controller/active/rig.h"
#include "tests/controller/planner/registrations.h"
#include "tests/support/matchers.h"

namespace barnabas::active {
namespace {

using support::HasErrorCode;
using ::testing::IsEmpty;

v1::CreateTopicsRequest Create(const std::string& name, int32_t partitions = 1,
                               int32_t factor = 1) {
  v1::CreateTopicsRequest request;
  request.add_topics()->set_name(name);
  request.mutable_topics(0)->set_partitions(partitions);
  request.mutable_topics(0)->set_replication_factor(factor);
  return request;
}

// A leading controller with running brokers 100, 101, ….
class ActiveControllerTest : public ::testing::Test {
 protected:
  explicit ActiveControllerTest(int32_t level = 1) : rig_(1, level) {}

  void TearDown() override { EXPECT_EQ(rig_.Fault(), ""); }

  void LeadWith(int brokers) {
    rig_.Lead();
    rig_.Commit();
    for (int id = 100; id < 100 + brokers; ++id) Start(id);
  }

  void Start(int32_t id) {
    Register(rig_, id);
    rig_.Commit();
    Beat(rig_, id);
    rig_.Commit();
    EXPECT_TRUE(Broker(id).IsEligible());
  }

  const image::BrokerState& Broker(int32_t id) {
    return *rig_.image().FindBroker(BrokerId(id));
  }
  const image::PartitionState& Partition(std::string_view topic) {
    return rig_.image().FindTopic(topic)->partitions[0];
  }
  absl::Status EndOf(SessionId session) {
    return rig_.brokers().Get(session).end.value_or(absl::OkStatus());
  }
  // Lets time pass while both brokers send heartbeats.
  void Live(int64_t ms, std::vector<int32_t> beating) {
    for (int64_t passed = 0; passed < ms; passed += 500) {
      rig_.Advance(500);
      for (int32_t id : beating) Beat(rig_, id);
      rig_.Commit();
    }
  }

  Rig rig_;
};

TEST_F(ActiveControllerTest, AStandbyRefusesEverythingAndFollows) {
  EXPECT_THAT(rig_.Call<v1::CreateTopicsResponse>(Create("a")),
              HasErrorCode(ErrorCode::kNotController));
  EXPECT_THAT(EndOf(Register(rig_, 100)),
              HasErrorCode(ErrorCode::kNotController));
  EXPECT_EQ(rig_.controller().role(), Role::kStandby);
  EXPECT_EQ(rig_.image().version(), LogIndex(0));
}

TEST_F(ActiveControllerTest, ItLeadsOnceItsOwnRecordIsCommitted) {
  rig_.Lead();
  EXPECT_EQ(rig_.controller().role(), Role::kTakingOver);
  EXPECT_THAT(rig_.Call<v1::CreateTopicsResponse>(Create("a")),
              HasErrorCode(ErrorCode::kControllerNotAvailable));
  EXPECT_EQ(rig_.controller().role(), Role::kLeading);
  EXPECT_EQ(rig_.image().active_controller(), NodeId(1));
  EXPECT_EQ(rig_.image().term(), Term(1));
}

TEST_F(ActiveControllerTest, AnswersComeWithTheCommitNotBefore) {
  LeadWith(1);
  const CorrelationId id = rig_.Ask(Create("a"));
  EXPECT_EQ(rig_.answers().count(id), 0u);
  EXPECT_EQ(rig_.image().FindTopic("a"), nullptr);
  EXPECT_NE(rig_.controller().latest().FindTopic("a"), nullptr);
  rig_.Commit();
  ASSERT_EQ(rig_.answers().count(id), 1u);
  const auto& response =
      std::get<v1::CreateTopicsResponse>(*rig_.answers().at(id));
  EXPECT_EQ(response.metadata_version(), rig_.image().version().value());
  EXPECT_NE(rig_.image().FindTopic("a"), nullptr);
}

TEST_F(ActiveControllerTest, ATopicThatIsCreatedAgainContinuesItsEpochs) {
  LeadWith(1);
  v1::DeleteTopicsRequest deletion;
  deletion.add_topics()->mutable_topic()->set_name("a");
  for (const int32_t epoch : {0, 1, 2}) {
    ASSERT_OK(rig_.Call<v1::CreateTopicsResponse>(Create("a")));
    EXPECT_EQ(Partition("a").leader_epoch, LeaderEpoch(epoch));
    ASSERT_OK(rig_.Call<v1::DeleteTopicsResponse>(deletion));
  }
  ASSERT_OK(rig_.Call<v1::CreateTopicsResponse>(Create("b")));
  EXPECT_EQ(Partition("b").leader_epoch, LeaderEpoch(0));
}

TEST_F(ActiveControllerTest, PlansSeeWhatIsNotCommittedYet) {
  LeadWith(1);
  rig_.Ask(Create("a"));
  const CorrelationId second = rig_.Ask(Create("a"));
  EXPECT_EQ(rig_.answers().count(second), 0u)
      << "the refusal rests on what may yet be lost";
  rig_.Commit();
  const auto& response =
      std::get<v1::CreateTopicsResponse>(*rig_.answers().at(second));
  EXPECT_EQ(response.results(0).error().code(),
            v1::ERROR_CODE_TOPIC_ALREADY_EXISTS);
}

TEST_F(ActiveControllerTest, LosingLeadershipDropsWhatIsNotCommitted) {
  LeadWith(1);
  const CorrelationId id = rig_.Ask(Create("a"));
  rig_.Lose(0);
  EXPECT_THAT(rig_.answers().at(id), HasErrorCode(ErrorCode::kRequestTimedOut))
      << "the next leader may yet commit it";
  EXPECT_EQ(rig_.controller().latest().FindTopic("a"), nullptr);
  EXPECT_THAT(*rig_.brokers().Of(100).end,
              HasErrorCode(ErrorCode::kNotController));
  EXPECT_THAT(rig_.controller().liveness().lives(), IsEmpty());
}

TEST_F(ActiveControllerTest, WhatSurvivedInTheLogIsSeenByTheNextTerm) {
  LeadWith(1);
  rig_.Ask(Create("a"));
  rig_.Lose(1);
  rig_.Lead();
  rig_.Commit();
  EXPECT_EQ(rig_.controller().role(), Role::kLeading);
  EXPECT_NE(rig_.image().FindTopic("a"), nullptr);
}

internal::v1::VotersRecord TwoVoters() {
  internal::v1::VotersRecord record;
  for (int32_t id : {1, 2}) {
    internal::v1::Voter* voter = record.add_voters();
    voter->set_node_id(id);
    voter->set_directory_id(Uuid::FromRandom(id, 3).ToString());
    voter->set_host("host-" + std::to_string(id));
    voter->set_port(9293);
  }
  return record;
}

TEST_F(ActiveControllerTest, AChangeOfVotersLeavesTheClustersTime) {
  LeadWith(1);
  const int64_t time_ms = rig_.image().time_ms();
  const LogIndex version = rig_.image().version();
  rig_.Advance(1000);
  ASSERT_OK(rig_.Call<v1::AddVoterResponse>(TwoVoters()));
  EXPECT_EQ(rig_.image().voters().size(), 2u);
  EXPECT_EQ(rig_.image().version(), version.Next());
  EXPECT_EQ(rig_.image().time_ms(), time_ms) << "the quorum knows no time";
}

TEST_F(ActiveControllerTest, AStandbyNamesTheLeadersAddress) {
  LeadWith(1);
  ASSERT_OK(rig_.Call<v1::AddVoterResponse>(TwoVoters()));
  rig_.Do(LostLeadership{NodeId(2)});
  EXPECT_TRUE(rig_.controller().ready());
  const auto answer = rig_.Call<v1::CreateTopicsResponse>(Create("a"));
  EXPECT_THAT(answer, HasErrorCode(ErrorCode::kNotController));
  ASSERT_TRUE(LeaderOf(answer.status()).has_value());
  EXPECT_EQ(LeaderOf(answer.status())->endpoint, "host-2:9293");
  rig_.Do(LostLeadership{std::nullopt});
  EXPECT_FALSE(rig_.controller().ready());
}

TEST_F(ActiveControllerTest, ASnapshotTakesThePlaceOfEntries) {
  LeadWith(1);
  ASSERT_OK(rig_.Call<v1::CreateTopicsResponse>(Create("a")));
  ActiveController standby(Options{});
  const Effects effects = standby.Step(SnapshotLoaded{rig_.image()}, Instant{});
  EXPECT_OK(effects.failed);
  EXPECT_EQ(standby.committed().version(), rig_.image().version());
  EXPECT_NE(standby.latest().FindTopic("a"), nullptr);
  const LogIndex next = rig_.image().version().Next();
  EXPECT_OK(standby.Step(Committed{next, Term(1), {}}, Instant{}).failed);
  EXPECT_EQ(standby.committed().version(), next);
}

TEST_F(ActiveControllerTest, EveryKindOfRequestIsPlanned) {
  LeadWith(1);
  ASSERT_OK(rig_.Call<v1::CreateTopicsResponse>(Create("a")));
  v1::AlterTopicsRequest alter;
  alter.add_topics()->set_name("a");
  v1::SettingValue* setting = alter.mutable_topics(0)->add_settings();
  setting->set_key("flush");
  setting->set_value("os");
  ASSERT_OK(rig_.Call<v1::AlterTopicsResponse>(alter));
  v1::AddPartitionsRequest add;
  add.add_topics()->set_name("a");
  add.mutable_topics(0)->set_total(3);
  ASSERT_OK(rig_.Call<v1::AddPartitionsResponse>(add));
  EXPECT_EQ(rig_.image().totals().partitions, 3);
  v1::AlterConfigRequest config;
  config.add_changes()->mutable_scope()->set_kind(v1::SCOPE_KIND_CLUSTER);
  *config.mutable_changes(0)->add_settings() = *setting;
  ASSERT_OK(rig_.Call<v1::AlterConfigResponse>(config));
  internal::v1::AllocateProducerIdsRequest ids;
  ids.set_broker_id(100);
  ids.set_broker_epoch(Broker(100).epoch.value());
  const auto allocate = [&] {
    return rig_.Call<internal::v1::AllocateProducerIdsResponse>(ids)
        .value()
        .first();
  };
  const int64_t first = allocate();
  EXPECT_GT(first, 0) << "a restored controller must not repeat its ids";
  EXPECT_EQ(allocate(), first + kProducerIdBlock);
  v1::DeleteTopicsRequest drop;
  drop.add_topics()->mutable_topic()->set_name("a");
  ASSERT_OK(rig_.Call<v1::DeleteTopicsResponse>(drop));
  EXPECT_EQ(rig_.image().totals().topics, 0);
  EXPECT_THAT(rig_.Call<v1::DeleteTopicsResponse>(v1::DeleteTopicsRequest()),
              HasErrorCode(ErrorCode::kInvalidRequest));
}

TEST_F(ActiveControllerTest, TooMuchUncommittedIsRefusedForNow) {
  LeadWith(1);
  for (int i = 0; i < 8; ++i) rig_.Ask(Create("t" + std::to_string(i)));
  const CorrelationId refused = rig_.Ask(Create("more"));
  ASSERT_EQ(rig_.answers().count(refused), 1u);
  EXPECT_THAT(rig_.answers().at(refused), HasErrorCode(ErrorCode::kOverloaded));
  EXPECT_GT(RetryAfterOf(rig_.answers().at(refused).status()).value_or(0), 0);
  Beat(rig_, 100);
  rig_.Commit();
  ASSERT_OK(rig_.Call<v1::CreateTopicsResponse>(Create("more")));
}

TEST_F(ActiveControllerTest, TopicsMadeAnewNeverGetAnOldId) {
  LeadWith(1);
  ASSERT_OK_AND_ASSIGN(const auto first,
                       rig_.Call<v1::CreateTopicsResponse>(Create("a")));
  v1::DeleteTopicsRequest drop;
  drop.add_topics()->mutable_topic()->set_name("a");
  ASSERT_OK(rig_.Call<v1::DeleteTopicsResponse>(drop));
  ASSERT_OK_AND_ASSIGN(const auto second,
                       rig_.Call<v1::CreateTopicsResponse>(Create("a")));
  EXPECT_NE(first.results(0).id(), second.results(0).id());
}

TEST_F(ActiveControllerTest, ABrokerIsRegisteredThenRuns) {
  rig_.Lead();
  rig_.Commit();
  const SessionId session = Register(rig_, 100);
  EXPECT_FALSE(rig_.brokers().Get(session).epoch.has_value());
  rig_.Commit();
  EXPECT_EQ(rig_.brokers().Get(session).epoch, Broker(100).epoch.value());
  EXPECT_TRUE(Broker(100).fenced);
  Beat(rig_, 100);
  EXPECT_TRUE(Broker(100).fenced) << "not before the commit";
  rig_.Commit();
  EXPECT_FALSE(Broker(100).fenced);
  EXPECT_FALSE(rig_.brokers().Get(session).reply->fenced());
  EXPECT_EQ(rig_.controller().liveness().Find(BrokerId(100))->disk_used_bytes,
            100);
}

TEST_F(ActiveControllerTest, ASilentBrokerIsFencedAfterItsSession) {
  LeadWith(2);
  ASSERT_OK(rig_.Call<v1::CreateTopicsResponse>(Create("a", 1, 2)));
  const BrokerId leader = Partition("a").leader;
  const int32_t other = leader == BrokerId(100) ? 101 : 100;
  Live(2500, {other});
  EXPECT_FALSE(rig_.image().FindBroker(leader)->fenced);
  Live(1000, {other});
  EXPECT_TRUE(rig_.image().FindBroker(leader)->fenced);
  EXPECT_EQ(Partition("a").leader, BrokerId(other));
  EXPECT_THAT(*rig_.brokers().Of(leader.value()).end,
              HasErrorCode(ErrorCode::kSessionExpired));
  EXPECT_FALSE(Broker(other).fenced);
}

TEST_F(ActiveControllerTest, SessionsGetAWholeTimeoutAfterASuspension) {
  LeadWith(2);
  rig_.Suspend(true);
  Live(10000, {101});
  rig_.Suspend(false);
  Live(2500, {101});
  EXPECT_FALSE(Broker(100).fenced);
  Live(1500, {101});
  EXPECT_TRUE(Broker(100).fenced);
}

TEST_F(ActiveControllerTest, TheSessionTimeoutIsASettingOfTheCluster) {
  LeadWith(1);
  v1::AlterConfigRequest config;
  config.add_changes()->mutable_scope()->set_kind(v1::SCOPE_KIND_CLUSTER);
  v1::SettingValue* setting = config.mutable_changes(0)->add_settings();
  setting->set_key("broker.session.timeout.ms");
  setting->set_value("10s");
  ASSERT_OK(rig_.Call<v1::AlterConfigResponse>(config));
  rig_.Advance(9000);
  rig_.Commit();
  EXPECT_FALSE(Broker(100).fenced);
  rig_.Advance(1000);
  rig_.Commit();
  EXPECT_TRUE(Broker(100).fenced);
}

TEST_F(ActiveControllerTest, TimeThatTheDriverLostFencesNobody) {
  LeadWith(2);
  rig_.Stall(60'000);
  Beat(rig_, 100);
  rig_.Commit();
  EXPECT_FALSE(Broker(101).fenced) << "its heartbeat still waits to be read";
  Beat(rig_, 101);
  Live(5000, {100, 101});
  EXPECT_FALSE(Broker(100).fenced);
  EXPECT_FALSE(Broker(101).fenced);
}

TEST_F(ActiveControllerTest, EvidenceBeatsTheTimeout) {
  LeadWith(2);
  ASSERT_OK(rig_.Call<v1::CreateTopicsResponse>(Create("a", 1, 2)));
  const SessionId session = Register(rig_, 100, false);
  rig_.Commit();
  Close(rig_, session, Evidence::kStreamEnded);
  rig_.Commit();
  EXPECT_FALSE(Broker(100).fenced) << "perhaps only the connection broke";
  Close(rig_, session, Evidence::kProcessGone);
  rig_.Commit();
  EXPECT_TRUE(Broker(100).fenced);
  EXPECT_EQ(Partition("a").leader, BrokerId(101));
}

TEST_F(ActiveControllerTest, EvidenceAboutAnEarlierSessionTouchesNobody) {
  LeadWith(1);
  const SessionId old = Register(rig_, 100, false);
  Register(rig_, 100, false);
  rig_.Commit();
  Close(rig_, old, Evidence::kProcessGone);
  rig_.Commit();
  EXPECT_FALSE(Broker(100).fenced);
}

TEST_F(ActiveControllerTest, ALiveTwinIsRefused) {
  LeadWith(1);
  const auto epoch = Broker(100).epoch;
  const SessionId twin = Register(rig_, 100);
  EXPECT_THAT(EndOf(twin),
              HasErrorCode(ErrorCode::kDuplicateBrokerRegistration));
  Close(rig_, twin, Evidence::kStreamEnded);
  rig_.Commit();
  EXPECT_EQ(Broker(100).epoch, epoch);
  EXPECT_FALSE(Broker(100).fenced);
}

TEST_F(ActiveControllerTest, ARestartedBrokerIsTakenInAtOnce) {
  LeadWith(1);
  ASSERT_OK(rig_.Call<v1::CreateTopicsResponse>(Create("a")));
  const auto epoch = Broker(100).epoch;
  const SessionId session = Register(rig_, 100, false);
  Close(rig_, session, Evidence::kStreamEnded);
  Start(100);
  EXPECT_GT(Broker(100).epoch, epoch);
  EXPECT_EQ(Partition("a").leader, BrokerId(100));
  EXPECT_EQ(Partition("a").leader_epoch, LeaderEpoch(2));
}

TEST_F(ActiveControllerTest, ANewStreamOfTheSameLifeReplacesTheOldOne) {
  LeadWith(1);
  const auto epoch = Broker(100).epoch;
  const SessionId first = Register(rig_, 100, false);
  const SessionId second = Register(rig_, 100, false);
  EXPECT_THAT(EndOf(first), HasErrorCode(ErrorCode::kSessionExpired));
  EXPECT_OK(EndOf(second));
  EXPECT_EQ(rig_.brokers().Get(second).epoch, epoch.value());
  EXPECT_FALSE(Broker(100).fenced);
}

TEST_F(ActiveControllerTest, AFencedBrokerMayComeBackInTheSameLife) {
  LeadWith(1);
  rig_.Advance(3000);
  rig_.Commit();
  ASSERT_TRUE(Broker(100).fenced);
  const auto epoch = Broker(100).epoch;
  Register(rig_, 100, false);
  Beat(rig_, 100);
  rig_.Commit();
  EXPECT_FALSE(Broker(100).fenced);
  EXPECT_EQ(Broker(100).epoch, epoch);
}

TEST_F(ActiveControllerTest, SessionsKeepToTheirGrammar) {
  LeadWith(1);
  rig_.Do(SessionHeartbeat{SessionId(9999), {}});
  EXPECT_THAT(EndOf(SessionId(9999)), HasErrorCode(ErrorCode::kUnknownSession));
  const SessionId session = Register(rig_, 100, false);
  rig_.Do(SessionRegister{session, planner::Registration(100, 5)});
  EXPECT_THAT(EndOf(session), HasErrorCode(ErrorCode::kProtocolError));
  const SessionId other = Register(rig_, 100, false);
  internal::v1::BrokerHeartbeat stale;
  rig_.Do(SessionHeartbeat{other, stale});
  EXPECT_THAT(EndOf(other), HasErrorCode(ErrorCode::kStaleBrokerEpoch));
}

TEST_F(ActiveControllerTest, ANewLeaderGivesEveryRunningBrokerAFullSession) {
  LeadWith(2);
  rig_.Advance(2900);
  rig_.Lose(0);
  rig_.Lead();
  rig_.Commit();
  rig_.Advance(2900);
  rig_.Commit();
  EXPECT_FALSE(Broker(100).fenced);
  Register(rig_, 100, false);
  rig_.Advance(200);
  rig_.Commit();
  EXPECT_FALSE(Broker(100).fenced);
  EXPECT_TRUE(Broker(101).fenced);
}

TEST_F(ActiveControllerTest, AStoppingBrokerWaitsUntilOthersSawIt) {
  LeadWith(2);
  ASSERT_OK(rig_.Call<v1::CreateTopicsResponse>(Create("a", 4, 2)));
  Beat(rig_, 100, false, true);
  rig_.Commit();
  EXPECT_TRUE(Broker(100).stopping);
  Beat(rig_, 100, false, true);
  rig_.Commit();
  EXPECT_FALSE(rig_.brokers().Of(100).reply->may_stop());
  Beat(rig_, 101);
  Beat(rig_, 100, false, true);
  EXPECT_FALSE(rig_.brokers().Of(100).reply->may_stop()) << "not committed";
  rig_.Commit();
  EXPECT_TRUE(rig_.brokers().Of(100).reply->may_stop());
  EXPECT_TRUE(Broker(100).fenced);
}

TEST_F(ActiveControllerTest, AStopGoesOnUnderTheNextLeader) {
  LeadWith(2);
  Beat(rig_, 100, false, true);
  rig_.Commit();
  rig_.Lose(0);
  rig_.Lead();
  rig_.Commit();
  for (int32_t id : {100, 101}) Register(rig_, id, false);
  Beat(rig_, 100, false, true);
  Beat(rig_, 101);
  Beat(rig_, 100, false, true);
  rig_.Commit();
  EXPECT_TRUE(rig_.brokers().Of(100).reply->may_stop());
}

TEST_F(ActiveControllerTest, ALargeFenceIsCutIntoEntriesThatEachHold) {
  LeadWith(2);
  for (int i = 0; i < 3; ++i) {
    ASSERT_OK(rig_.Call<v1::CreateTopicsResponse>(
        Create("t" + std::to_string(i), 20, 2)));
  }
  Beat(rig_, 101);
  const SessionId session = Register(rig_, 100, false);
  const Effects effects =
      rig_.Do(SessionClosed{session, Evidence::kProcessGone});
  ASSERT_EQ(effects.appends.size(), 2u);
  for (const Append& append : effects.appends) {
    EXPECT_LE(append.entry.ByteSizeLong(), static_cast<size_t>(kEntryBytes));
  }
  rig_.Commit(1);
  EXPECT_FALSE(Broker(100).fenced);
  rig_.Commit(1);
  EXPECT_TRUE(Broker(100).fenced);
}

TEST_F(ActiveControllerTest, ADriverThatIsAlwaysLateFencesInTheEnd) {
  LeadWith(1);
  for (int i = 0; i < 20; ++i) {
    rig_.Stall(3500);
    rig_.Do(Tick{});
    rig_.Commit();
  }
  EXPECT_TRUE(Broker(100).fenced);
}

TEST_F(ActiveControllerTest, AnEntryThatCannotBeReplayedStopsTheProcess) {
  ActiveController controller{Options()};
  const Effects effects =
      controller.Step(Committed{LogIndex(5), Term(1), {}}, Instant());
  EXPECT_THAT(effects.failed, HasErrorCode(ErrorCode::kCorruptLog));
}

// Returns the largest record that moves a partition from one broker to another.
internal::v1::ClusterRecord LargestChange() {
  internal::v1::ClusterRecord record;
  internal::v1::PartitionChangeRecord* change =
      record.mutable_partition_change();
  change->set_topic_id("0190ec2d-6c1f-7b2a-8f00-5a9cf4ad0001");
  change->set_partition(kPartitionsPerTopicMax - 1);
  change->set_leader(kBrokersMax);
  change->set_has_isr(true);
  for (int32_t i = 0; i < kReplicationFactorMax; ++i) {
    change->add_isr(kBrokersMax + i);
  }
  return record;
}

TEST(EntryCutTest, NothingIsNoEntry) {
  EXPECT_TRUE(SplitIntoEntries({}, kMetadataEntryBytesMax, 7).empty());
}

TEST(EntryCutTest, AChangeOfEveryPartitionThereMayBeIsOneEntry) {
  const std::vector<internal::v1::MetadataEntry> entries =
      SplitIntoEntries(std::vector<internal::v1::ClusterRecord>(
                           kPartitionsPerClusterMax, LargestChange()),
                       kMetadataEntryBytesMax, 7);
  ASSERT_EQ(entries.size(), 1u);
  EXPECT_EQ(entries[0].records_size(), kPartitionsPerClusterMax);
  EXPECT_EQ(entries[0].time_ms(), 7);
}

TEST(EntryCutTest, NoEntryIsLargerThanAllowedAndOrderStays) {
  std::vector<internal::v1::ClusterRecord> records(100, LargestChange());
  for (int32_t i = 0; i < 100; ++i) {
    records[i].mutable_partition_change()->set_partition(i);
  }
  constexpr int64_t kBytes = 1000;
  const std::vector<internal::v1::MetadataEntry> entries =
      SplitIntoEntries(records, kBytes, 7);
  EXPECT_GT(entries.size(), 5u);
  int32_t next = 0;
  for (const internal::v1::MetadataEntry& entry : entries) {
    EXPECT_LE(static_cast<int64_t>(entry.ByteSizeLong()), kBytes);
    EXPECT_EQ(entry.time_ms(), 7);
    for (const internal::v1::ClusterRecord& record : entry.records()) {
      EXPECT_EQ(record.partition_change().partition(), next++);
    }
  }
  EXPECT_EQ(next, 100);
}

TEST(EntryCutTest, ARecordThatIsTooLargeStandsAlone) {
  const std::vector<internal::v1::MetadataEntry> entries = SplitIntoEntries(
      std::vector<internal::v1::ClusterRecord>(3, LargestChange()), 1, 7);
  EXPECT_EQ(entries.size(), 3u);
}

TEST(EntryCutTest, AChangeOfVotersHasNoTime) {
  internal::v1::ClusterRecord record;
  record.mutable_voters();
  const std::vector<internal::v1::MetadataEntry> entries =
      SplitIntoEntries({record}, kMetadataEntryBytesMax, 7);
  ASSERT_EQ(entries.size(), 1u);
  EXPECT_EQ(entries[0].time_ms(), 0);
}

// A cluster in which brokers copy records to each other.
class ReplicationTest : public ActiveControllerTest {
 protected:
  explicit ReplicationTest(int32_t level = 3) : ActiveControllerTest(level) {}

  // A proposal of the leader of `topic` with these in-sync replicas.
  internal::v1::AlterPartitionsRequest InSync(std::string_view topic,
                                              const std::vector<int32_t>& isr) {
    const image::PartitionState& partition = Partition(topic);
    internal::v1::AlterPartitionsRequest request;
    request.set_broker_id(partition.leader.value());
    request.set_broker_epoch(Broker(partition.leader.value()).epoch.value());
    internal::v1::PartitionProposal* proposal = request.add_proposals();
    proposal->set_topic_id(rig_.image().FindTopic(topic)->id.ToString());
    proposal->set_leader_epoch(partition.leader_epoch.value());
    proposal->set_partition_epoch(partition.partition_epoch.value());
    for (int32_t id : isr) {
      internal::v1::ReplicaIncarnation* member = proposal->add_isr();
      member->set_broker_id(id);
      member->set_broker_epoch(Broker(id).epoch.value());
    }
    return request;
  }
};

TEST_F(ReplicationTest, AProposedIsrIsAnsweredOnceItIsCommitted) {
  LeadWith(3);
  ASSERT_OK(rig_.Call<v1::CreateTopicsResponse>(Create("a", 1, 3)));
  EXPECT_EQ(Partition("a").isr.size(), 3u);
  const int32_t leader = Partition("a").leader.value();
  const CorrelationId id = rig_.Ask(InSync("a", {leader}));
  EXPECT_EQ(rig_.answers().count(id), 0u);
  rig_.Commit();
  ASSERT_OK(rig_.answers().at(id));
  const auto& response =
      std::get<internal::v1::AlterPartitionsResponse>(*rig_.answers().at(id));
  EXPECT_FALSE(response.results(0).has_error());
  EXPECT_EQ(response.metadata_version(), rig_.image().version().value());
  EXPECT_EQ(Partition("a").isr.size(), 1u);
  EXPECT_EQ(Partition("a").elr.size(), 2u);
}

TEST_F(ReplicationTest, ALeaderIsAskedToHandOverUntilItHas) {
  LeadWith(3);
  ASSERT_OK(rig_.Call<v1::CreateTopicsResponse>(Create("a", 1, 3)));
  const BrokerId leader = Partition("a").leader;
  const BrokerId successor = Partition("a").replicas[1];
  const auto beat = [&] {
    internal::v1::BrokerHeartbeat heartbeat;
    heartbeat.set_broker_epoch(Broker(leader.value()).epoch.value());
    heartbeat.set_applied_offset(rig_.image().version().value());
    heartbeat.set_can_yield(true);
    rig_.Do(
        SessionHeartbeat{rig_.brokers().NewestOf(leader.value()), heartbeat});
    return *rig_.brokers().Of(leader.value()).reply;
  };
  EXPECT_EQ(beat().yields_size(), 0);
  v1::TransferLeadersRequest request;
  request.add_transfers()->mutable_topic()->set_name("a");
  request.mutable_transfers(0)->set_broker_id(successor.value());
  ASSERT_OK(rig_.Call<v1::TransferLeadersResponse>(request));
  EXPECT_EQ(Partition("a").leader, leader);
  for (int i = 0; i < 2; ++i) {
    const internal::v1::BrokerHeartbeatReply reply = beat();
    ASSERT_EQ(reply.yields_size(), 1);
    EXPECT_EQ(reply.yields(0).successor(), successor.value());
  }
  internal::v1::AlterPartitionsRequest handover = InSync("a", {});
  handover.mutable_proposals(0)->set_successor(successor.value());
  ASSERT_OK(rig_.Call<internal::v1::AlterPartitionsResponse>(handover));
  EXPECT_EQ(Partition("a").leader, successor);
  EXPECT_EQ(beat().yields_size(), 0);
}

TEST_F(ReplicationTest, AFollowerReplacesALeaderThatItCannotReach) {
  LeadWith(3);
  ASSERT_OK(rig_.Call<v1::CreateTopicsResponse>(Create("a", 1, 3)));
  const std::vector<BrokerId> replicas = Partition("a").replicas;
  const int32_t leader = replicas[1].value();
  const int32_t follower = replicas[2].value();
  internal::v1::AlterPartitionsRequest handover = InSync("a", {100, 101, 102});
  handover.mutable_proposals(0)->set_successor(leader);
  ASSERT_OK(rig_.Call<internal::v1::AlterPartitionsResponse>(handover));
  internal::v1::BrokerHeartbeat heartbeat;
  heartbeat.set_broker_epoch(Broker(follower).epoch.value());
  heartbeat.set_applied_offset(rig_.image().version().value());
  heartbeat.add_unreachable_brokers(leader);
  rig_.Do(SessionHeartbeat{rig_.brokers().NewestOf(follower), heartbeat});
  ASSERT_OK(
      rig_.Call<internal::v1::AlterPartitionsResponse>(InSync("a", {leader})));
  EXPECT_EQ(Partition("a").leader, BrokerId(follower))
      << "a handover just before does not count as such a replacement";
}

TEST_F(ReplicationTest, ThePreferredReplicaLeadsAgainAfterAMinute) {
  LeadWith(2);
  ASSERT_OK(rig_.Call<v1::CreateTopicsResponse>(Create("a", 1, 2)));
  const int32_t preferred = Partition("a").leader.value();
  const int32_t other = preferred == 100 ? 101 : 100;
  internal::v1::AlterPartitionsRequest handover = InSync("a", {});
  handover.mutable_proposals(0)->set_successor(other);
  ASSERT_OK(rig_.Call<internal::v1::AlterPartitionsResponse>(handover));
  const auto beat = [&](int32_t id) {
    internal::v1::BrokerHeartbeat heartbeat;
    heartbeat.set_broker_epoch(Broker(id).epoch.value());
    heartbeat.set_applied_offset(rig_.image().version().value());
    heartbeat.set_can_yield(true);
    rig_.Do(SessionHeartbeat{rig_.brokers().NewestOf(id), heartbeat});
    return rig_.brokers().Of(id).reply->yields_size();
  };
  int yields = 0;
  for (int second = 0; second < 125 && yields == 0; ++second) {
    rig_.Advance(1000);
    beat(preferred);
    yields = beat(other);
    if (second < 50) EXPECT_EQ(yields, 0) << "after " << second << " s";
  }
  EXPECT_EQ(yields, 1);
}

// The leader has dropped both followers before they have reported it.
class LateReportTest : public ReplicationTest {
 protected:
  LateReportTest() : ReplicationTest(image::kLogComparisonLevel) {
    LeadWith(3);
    EXPECT_OK(rig_.Call<v1::CreateTopicsResponse>(Create("a", 1, 3)));
    leader_ = Partition("a").leader;
    follower_ = Partition("a").replicas[2];
    EXPECT_OK(rig_.Call<internal::v1::AlterPartitionsResponse>(
        InSync("a", {leader_.value()})));
  }

  // `unreachable` has the broker that each broker reports.
  void RunSeconds(int seconds,
                  const std::map<BrokerId, BrokerId>& unreachable) {
    for (int i = 0; i < 3 * seconds; ++i) {
      if (i % 3 == 0) rig_.Advance(1000);
      const BrokerId id(100 + i % 3);
      internal::v1::BrokerHeartbeat heartbeat;
      heartbeat.set_broker_epoch(Broker(id.value()).epoch.value());
      if (unreachable.contains(id))
        heartbeat.add_unreachable_brokers(unreachable.at(id).value());
      if (!Partition("a").HasLeader()) {
        internal::v1::LogReport* const log = heartbeat.add_logs();
        log->set_topic_id(rig_.image().FindTopic("a")->id.ToString());
        log->set_leader_epoch(Partition("a").leader_epoch.value());
        log->set_condition(internal::v1::LogReport::CONDITION_INTACT);
        log->set_history(internal::v1::LogReport::HISTORY_OPEN);
        log->set_log_end(id == leader_ ? 20 : 10);
      }
      rig_.Do(SessionHeartbeat{rig_.brokers().NewestOf(id.value()), heartbeat});
      rig_.Commit();
    }
  }

  BrokerId leader_;
  BrokerId follower_;
};

TEST_F(LateReportTest, AnEligibleFollowerReplacesTheLeader) {
  RunSeconds(7, {{follower_, leader_}});
  EXPECT_EQ(Partition("a").leader, follower_);
}

TEST_F(LateReportTest, BriefReportsReplaceNobody) {
  RunSeconds(4, {{follower_, leader_}});
  RunSeconds(1, {});
  RunSeconds(4, {{follower_, leader_}});
  EXPECT_EQ(Partition("a").leader, leader_);
}

TEST_F(LateReportTest, BrokersWithoutAConnectionDoNotTakeTurns) {
  RunSeconds(7, {{follower_, leader_}});
  const LeaderEpoch epoch = Partition("a").leader_epoch;
  RunSeconds(40, {{follower_, leader_}, {leader_, follower_}});
  EXPECT_EQ(Partition("a").leader_epoch, epoch);
}

TEST_F(LateReportTest, AThirdReplicaDecidesAgainstALeaderThatIsCutOff) {
  const BrokerId third = Partition("a").replicas[1];
  // The third replica ceases to be eligible.
  ASSERT_OK(rig_.Call<internal::v1::AlterPartitionsResponse>(
      InSync("a", {leader_.value(), follower_.value()})));
  ASSERT_OK(rig_.Call<internal::v1::AlterPartitionsResponse>(
      InSync("a", {leader_.value()})));
  RunSeconds(7, {{follower_, leader_}});
  ASSERT_EQ(Partition("a").leader, follower_);
  const LeaderEpoch epoch = Partition("a").leader_epoch;
  RunSeconds(40,
             {{follower_, leader_}, {leader_, follower_}, {third, follower_}});
  EXPECT_EQ(Partition("a").leader, leader_);
  EXPECT_EQ(Partition("a").leader_epoch, epoch.Next().Next())
      << "one removal and one election";
}

}  // namespace
}  // namespace barnabas::active
