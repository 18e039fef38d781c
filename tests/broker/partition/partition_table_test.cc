#include "broker/partition/partition_table.h"

#include <gtest/gtest.h>

#include <cerrno>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/partition/set_aside_limit.h"
#include "broker/partition/settings_source.h"
#include "metadata/image/features.h"
#include "proto/types/error.h"
#include "storage/env/metrics.h"
#include "storage/log/identity.h"
#include "tests/metadata/image/image_builder.h"
#include "tests/support/fault_files.h"
#include "tests/support/matchers.h"
#include "tests/support/sim_event_loop.h"
#include "tests/support/sim_scheduler.h"

namespace barnabas::broker {
namespace {

using support::FileAction;
using support::HasErrorCode;

// Broker 100 with a topic of two partitions.
class PartitionTableTest : public testing::Test {
 protected:
  PartitionTableTest()
      : scheduler_(7),
        loop_(&scheduler_),
        workers_(&scheduler_),
        metrics_(&registry_) {
    EXPECT_OK(log::WriteIdentity(
        &files_, "d",
        {log::kDirectoryFormatVersion, Uuid::FromRandom(1, 1), NodeId(100),
         "broker", Uuid::FromRandom(2, 2)}));
    Start();
    builder_.Broker(100).Topic("t", {{100}, {100}});
    topic_ = builder_.image().FindTopic(std::string_view("t"))->id;
  }

  // Without a boot id and a marker, each start follows a power cut.
  void Start() {
    table_.reset();
    directory_.reset();
    directory_ = *log::LogDirectory::Open({.files = &files_,
                                           .clock = scheduler_.clock(),
                                           .path = "d",
                                           .node_id = NodeId(100),
                                           .role = "broker",
                                           .cluster_id = std::nullopt});
    table_ = std::make_unique<PartitionTable>(PartitionTable::Deps{
        .self = BrokerId(100),
        .directory = directory_.get(),
        .loop_of = [this](const TopicPartition&) { return &loop_; },
        .control = &loop_,
        .workers = &workers_,
        .metrics = &metrics_,
        .settings =
            [this](const image::ClusterImage& image,
                   const image::TopicState& topic) {
              ++settings_read_;
              return SettingsOf(image, topic, BrokerId(100));
            },
    });
  }

  TopicPartition Key(int32_t index) const {
    return {topic_, PartitionIndex(index)};
  }
  void Apply() {
    bool applied = false;
    table_->Apply(builder_.image(), [&applied] { applied = true; });
    scheduler_.RunReady();
    EXPECT_TRUE(applied);
  }
  // Returns what the table reports when all logs are closed.
  std::optional<bool> Close() {
    std::optional<bool> complete;
    table_->Close([&complete](bool all) { complete = all; });
    scheduler_.RunReady();
    return complete;
  }
  absl::Status Served(int32_t index) const {
    return table_->Find(Key(index))->Serve(std::nullopt).status();
  }
  // The leader that a partition names to clients.
  LeaderHint Leader(const TopicPartition& key) const {
    const absl::Status refused =
        table_->Find(key)->Serve(std::nullopt).status();
    return LeaderOf(refused).value_or(LeaderHint{});
  }
  // Adds a topic of two partitions that broker 101 leads and this one follows.
  TopicId AddFollowedTopic(const std::string& name) {
    builder_.Topic(name, {{101, 100}, {101, 100}});
    return builder_.image().FindTopic(std::string_view(name))->id;
  }

  support::FaultFiles files_;
  support::SimScheduler scheduler_;
  support::SimEventLoop loop_;
  support::SimWorkerPool workers_;
  env::Registry registry_;
  ReplicationMetrics metrics_;
  std::unique_ptr<log::LogDirectory> directory_;
  std::unique_ptr<PartitionTable> table_;
  image::ImageBuilder builder_;
  TopicId topic_;
  int settings_read_ = 0;
};

TEST_F(PartitionTableTest, ALogThatCannotBeOpenedIsOpenedOnceThatIsPossible) {
  files_.plan()->Fail({.action = FileAction::kOpen,
                       .path_part = Key(1).ToString(),
                       .times = support::FaultPlan::kForEver,
                       .error = EMFILE});
  Apply();
  EXPECT_OK(Served(0));
  // Clients retry after this error, unlike LIMIT_EXCEEDED.
  EXPECT_THAT(Served(1), HasErrorCode(ErrorCode::kStorageError));
  scheduler_.RunFor(absl::Minutes(10));
  ASSERT_EQ(table_->Offline().size(), 1u);
  EXPECT_EQ(table_->Offline()[0].key, Key(1));
  EXPECT_THAT(table_->Offline()[0].why,
              HasErrorCode(ErrorCode::kLimitExceeded));
  files_.plan()->Clear();
  scheduler_.RunFor(LogOpener::kDelayMax);
  EXPECT_OK(Served(1));
  EXPECT_TRUE(table_->Offline().empty());
}

TEST_F(PartitionTableTest, ADeletedPartitionIsNotOpenedAgain) {
  files_.plan()->Fail({.action = FileAction::kOpen,
                       .path_part = Key(1).ToString(),
                       .times = support::FaultPlan::kForEver,
                       .error = ENOSPC});
  Apply();
  EXPECT_THAT(Served(1), HasErrorCode(ErrorCode::kDiskFull));
  builder_.Add([this](internal::v1::ClusterRecord& record) {
    record.mutable_remove_topic()->set_topic_id(topic_.ToString());
  });
  Apply();
  files_.plan()->Clear();
  scheduler_.RunFor(absl::Minutes(1));
  EXPECT_TRUE(table_->Offline().empty());
  EXPECT_FALSE(files_.Exists("d/" + Key(1).ToString()));
}

TEST_F(PartitionTableTest, ADamagedLogStaysOfflineUntilTheBrokerRestarts) {
  ASSERT_OK(directory_->OpenLog(Key(1), "t", {}));
  const std::string point = "d/" + Key(1).ToString() + "/durable-point";
  files_.FlipBits(point, 20, 1);
  files_.FlipBits(point, 532, 1);
  Apply();
  EXPECT_THAT(Served(1), HasErrorCode(ErrorCode::kCorruptLog));
  EXPECT_EQ(table_->Offline().size(), 1u);
  const int64_t opened = files_.plan()->CountOf(FileAction::kOpen);
  scheduler_.RunFor(absl::Minutes(1));
  EXPECT_EQ(files_.plan()->CountOf(FileAction::kOpen), opened);
}

TEST_F(PartitionTableTest, OnlyChangedPartitionsAreUpdated) {
  builder_.Broker(101).Broker(102);
  const TopicId followed = AddFollowedTopic("followed");
  Apply();
  const LogIndex first = builder_.image().version();
  settings_read_ = 0;
  builder_.Add([&](internal::v1::ClusterRecord& record) {
    auto* change = record.mutable_partition_change();
    change->set_topic_id(followed.ToString());
    change->set_partition(1);
    change->set_leader(101);
  });
  Apply();
  EXPECT_EQ(settings_read_, 1);
  // The hint shows which image the partition was updated with last.
  EXPECT_EQ(Leader({followed, PartitionIndex(0)}).metadata_version, first);
  EXPECT_EQ(Leader({followed, PartitionIndex(1)}).metadata_version,
            builder_.image().version());
  // A change of something else updates no partition.
  builder_.Topic("elsewhere", {{102}}).Broker(103);
  Apply();
  EXPECT_EQ(settings_read_, 1);
}

TEST_F(PartitionTableTest, FollowedPartitionsLearnTheNewAddressOfTheirLeader) {
  builder_.Broker(101);
  const TopicId followed = AddFollowedTopic("followed");
  Apply();
  EXPECT_EQ(Leader({followed, PartitionIndex(0)}).endpoint, "host101:9292");
  builder_.Add([](internal::v1::ClusterRecord& record) {
    auto* broker = record.mutable_register_broker();
    broker->set_broker_id(101);
    broker->set_incarnation_id(image::TestId(7).ToString());
    broker->set_directory_id(image::TestId(1101).ToString());
    auto* endpoint = broker->add_endpoints();
    endpoint->set_listener("client");
    endpoint->set_host("elsewhere");
    endpoint->set_port(9292);
  });
  Apply();
  EXPECT_EQ(Leader({followed, PartitionIndex(0)}).endpoint, "elsewhere:9292");
  EXPECT_EQ(Leader({followed, PartitionIndex(1)}).endpoint, "elsewhere:9292");
}

TEST_F(PartitionTableTest, SettingsReachThePartitionsOfTheirScope) {
  builder_.Topic("other", {{100}});
  const TopicPartition other{
      builder_.image().FindTopic(std::string_view("other"))->id,
      PartitionIndex(0)};
  const auto segment_bytes = [this](const TopicPartition& key) {
    return table_->Find(key)->settings().log.segment_bytes;
  };
  Apply();
  builder_.Set(image::ConfigScope::kCluster, "", "segment.bytes", "20000000");
  Apply();
  EXPECT_EQ(segment_bytes(Key(0)), 20000000);
  EXPECT_EQ(segment_bytes(other), 20000000);
  builder_.Set(image::ConfigScope::kTopic, topic_.ToString(), "segment.bytes",
               "30000000");
  Apply();
  EXPECT_EQ(segment_bytes(Key(0)), 30000000);
  EXPECT_EQ(segment_bytes(Key(1)), 30000000);
  EXPECT_EQ(segment_bytes(other), 20000000);
}

TEST_F(PartitionTableTest, AllPartitionsAreListedInTheOrderOfTheirKeys) {
  for (int i = 0; i < 20; ++i) {
    builder_.Topic("topic" + std::to_string(i), {{100}, {100}, {100}});
  }
  Apply();
  const std::vector<std::shared_ptr<Partition>> all = table_->All();
  ASSERT_EQ(all.size(), 62u);
  for (size_t i = 1; i < all.size(); ++i) {
    EXPECT_LT(all[i - 1]->key(), all[i]->key());
  }
}

TEST_F(PartitionTableTest, AMovedReplicaIsNotTakenForADeletedTopic) {
  builder_.Broker(101);
  Apply();
  const std::shared_ptr<Partition> moved = table_->Find(Key(0));
  const std::shared_ptr<Partition> deleted = table_->Find(Key(1));
  builder_.Add([this](internal::v1::ClusterRecord& record) {
    auto* change = record.mutable_partition_change();
    change->set_topic_id(topic_.ToString());
    change->set_partition(0);
    change->set_has_replicas(true);
    change->add_replicas(101);
    change->set_has_isr(true);
    change->add_isr(101);
    change->set_leader(101);
  });
  Apply();
  EXPECT_EQ(table_->Find(Key(0)), nullptr);
  EXPECT_FALSE(files_.Exists("d/" + Key(0).ToString()));
  const absl::Status refused = moved->Serve(std::nullopt).status();
  EXPECT_THAT(refused, HasErrorCode(ErrorCode::kNotLeader));
  EXPECT_EQ(LeaderOf(refused)->broker, BrokerId(101));
  EXPECT_OK(Served(1));
  builder_.Add([this](internal::v1::ClusterRecord& record) {
    record.mutable_remove_topic()->set_topic_id(topic_.ToString());
  });
  Apply();
  EXPECT_EQ(table_->Find(Key(1)), nullptr);
  EXPECT_THAT(deleted->Serve(std::nullopt),
              HasErrorCode(ErrorCode::kUnknownTopic));
}

TEST_F(PartitionTableTest, OnlyAFullyReplacedLogMayBeDeletedAfterAReturn) {
  Apply();
  Close();
  builder_.Broker(101).Broker(102).Add([](internal::v1::ClusterRecord& record) {
    record.mutable_feature_level()->set_name(image::kMetadataFeature);
    record.mutable_feature_level()->set_level(image::kBalanceLevel);
  });
  for (const int32_t index : {0, 1}) {
    builder_.Add([&](internal::v1::ClusterRecord& record) {
      auto& change = *record.mutable_partition_change();
      change.set_topic_id(topic_.ToString());
      change.set_partition(index);
      change.set_leader(101);
      change.set_has_isr(true);
      change.add_isr(101);
      change.set_has_replicas(true);
      change.add_replicas(101);
      if (index == 1) change.add_replicas(102);
    });
  }
  Start();
  Apply();
  ASSERT_OK(directory_->LimitSetAside(0, {}));
  EXPECT_FALSE(files_.Exists("d/set-aside/" + Key(0).ToString()));
  EXPECT_TRUE(files_.Exists("d/set-aside/" + Key(1).ToString()));
}

// Partition 0 does not open, and then moves to broker 101.
class MovedOfflineLogTest : public PartitionTableTest {
 protected:
  using Loss = internal::v1::RecordLoss;

  void SetUp() override {
    ASSERT_OK(directory_->OpenLog(Key(0), "t", {}));
    for (const int position : {20, 532})
      files_.FlipBits("d/" + Key(0).ToString() + "/durable-point", position, 1);
    builder_.Broker(101).Set(image::ConfigScope::kCluster, "",
                             "set.aside.max.bytes", "0");
    Apply();
  }
  void Move(BrokerId leader, const image::RecordLoss& loss = {}) {
    builder_.Add([&](internal::v1::ClusterRecord& record) {
      auto& change = *record.mutable_partition_change();
      change.set_topic_id(topic_.ToString());
      change.set_leader(leader.value());
      change.set_has_replicas(true);
      change.add_replicas(101);
      change.set_has_isr(true);
      change.add_isr(101);
      loss.WriteTo(change.mutable_loss());
    });
    Apply();
  }
  bool SurvivesTheLimit() {
    SetAsideLimit limit(directory_.get(), &workers_,
                        [](const TopicPartition&) { return nullptr; });
    limit.Apply(builder_.image(), BrokerId(100));
    scheduler_.RunReady();
    return files_.Exists("d/set-aside/" + Key(0).ToString());
  }
};

TEST_F(MovedOfflineLogTest, StaysUntilALossIsConfirmed) {
  image::RecordLoss loss{LeaderEpoch(1), Loss::CAUSE_UNCLEAN_ELECTION, 1,
                         Loss::REPORT_OPEN};
  Move(BrokerId(101), loss);
  EXPECT_TRUE(SurvivesTheLimit());
  loss.report = Loss::REPORT_CONFIRMED;
  Move(BrokerId(101), loss);
  EXPECT_FALSE(SurvivesTheLimit());
}

TEST_F(MovedOfflineLogTest, StaysUntilThePartitionHasALeader) {
  Move(kNoBroker);
  EXPECT_TRUE(SurvivesTheLimit());
  Move(BrokerId(101));
  EXPECT_FALSE(SurvivesTheLimit());
}

TEST_F(MovedOfflineLogTest, StaysOnAFullDiskUntilALossIsConfirmed) {
  Move(BrokerId(101),
       {LeaderEpoch(1), Loss::CAUSE_UNCLEAN_ELECTION, 1, Loss::REPORT_OPEN});
  files_.plan()->SetCapacity(files_.disk().UsedBytes());
  EXPECT_TRUE(SurvivesTheLimit());
}

TEST_F(PartitionTableTest, AStopIsCompleteIfAllLogsWereClosed) {
  Apply();
  EXPECT_EQ(Close(), true);
}

TEST_F(PartitionTableTest, AStopEndsIfTheWorkersRefuseToCloseLogs) {
  Apply();
  workers_.Stop();
  EXPECT_EQ(Close(), false);
}

TEST_F(PartitionTableTest, AStopIsIncompleteIfALogWasNotClosed) {
  Apply();
  files_.plan()->Fail({.action = FileAction::kSync,
                       .path_part = Key(1).ToString(),
                       .times = support::FaultPlan::kForEver});
  EXPECT_EQ(Close(), false);
}

TEST_F(PartitionTableTest, AStopDoesNotHideAPowerCutFromTheElection) {
  const auto set_leader = [&](BrokerId leader) {
    builder_.Add([&](internal::v1::ClusterRecord& record) {
      auto& change = *record.mutable_partition_change();
      change.set_topic_id(topic_.ToString());
      change.set_leader(leader.value());
    });
    Apply();
  };
  Apply();
  set_leader(kNoBroker);
  EXPECT_EQ(Close(), true);

  Start();
  EXPECT_EQ(Close(), false) << "before the first image";
  Start();
  Apply();
  EXPECT_EQ(Close(), false) << "before the election";
  Start();
  Apply();
  set_leader(BrokerId(100));
  set_leader(kNoBroker);
  EXPECT_EQ(Close(), true);
}

TEST(PartitionDecisionTest, DependsOnReplicasAndOnWhatIsThere) {
  const BrokerId self(100);
  image::PartitionState in_sync;
  in_sync.replicas = {self, BrokerId(101)};
  in_sync.isr = {self};
  image::PartitionState behind = in_sync;
  behind.isr = {BrokerId(101)};
  image::PartitionState elsewhere = behind;
  elsewhere.replicas = {BrokerId(101)};
  const struct {
    const image::PartitionState* state;
    PartitionDecision present;
    PartitionDecision absent;
  } cases[] = {
      {&in_sync, PartitionDecision::kAdopt, PartitionDecision::kAdopt},
      {&behind, PartitionDecision::kAdopt, PartitionDecision::kIgnore},
      {&elsewhere, PartitionDecision::kRemoveMoved, PartitionDecision::kIgnore},
      {nullptr, PartitionDecision::kRemoveDeleted, PartitionDecision::kIgnore},
  };
  for (const auto& expected : cases) {
    EXPECT_EQ(DecideOn(expected.state, true, self, false), expected.present);
    EXPECT_EQ(DecideOn(expected.state, false, self, false), expected.absent);
  }
  // Where brokers copy records, every replica is opened.
  EXPECT_EQ(DecideOn(&behind, false, self, true), PartitionDecision::kAdopt);
}

}  // namespace
}  // namespace barnabas::broker
