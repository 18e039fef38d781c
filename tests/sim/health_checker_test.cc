// Tests HealthChecker and the disk of BrokerNode, with one controller and two
// brokers. Only one of the brokers has a replica.
#include "tests/sim/health_checker.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "metadata/image/features.h"
#include "tests/sim/broker_node.h"

namespace barnabas::sim {
namespace {

class HealthCheckerTest : public ::testing::Test {
 protected:
  void SetUp() override {
    ControllerWorld quorum;
    quorum.scheduler = &scheduler_;
    quorum.network = &network_;
    quorum.checker = &violations_;
    quorum.cluster = Uuid::FromRandom(1, 1);
    quorum.metadata_level = image::kReleasedLevel;
    const quorum::Voter voter{NodeId(1), Uuid::FromRandom(1, 7), "c", 9293};
    controllers_.push_back(
        std::make_unique<ControllerNode>(quorum, voter, std::vector{voter}));
    controller()->Start();
    BrokerWorld world;
    world.scheduler = &scheduler_;
    world.links = &links_;
    world.streams = &streams_;
    world.membership.leader = [this] { return LeaderAmong(controllers_); };
    world.membership.any = [this] { return controller(); };
    world.membership.checker = &violations_;
    world.membership.cluster = quorum.cluster;
    world.controller_at = [this](const std::string&) { return controller(); };
    world.controller_endpoints = {"c:9293"};
    world.on_proposed = [](const auto&) {};
    world.disk_bytes = kDiskBytes;
    owner_ = std::make_unique<BrokerNode>(world, BrokerId(101));
    other_ = std::make_unique<BrokerNode>(world, BrokerId(102));
    owner_->Start();
    Pass(5);
    v1::CreateTopicsRequest request;
    v1::CreateTopic* const create = request.add_topics();
    create->set_name("t");
    create->set_partitions(1);
    controller()->driver().Submit(request, [](const auto&) {});
    Pass(1);
    other_->Start();
    Pass(2);
    ASSERT_NE(owner_->image().FindTopic("t"), nullptr);
    work_.partition = {owner_->image().FindTopic("t")->id, PartitionIndex(0)};
    ASSERT_EQ(health_.Settle(), "");
  }

  ControllerNode* controller() { return controllers_.front().get(); }

  // Returns the first violation so far.
  std::string Pass(int seconds) {
    for (int i = 0; i < seconds; ++i) {
      scheduler_.RunFor(absl::Seconds(1));
      controller()->Look();
      health_.Check();
    }
    return violations_.broken();
  }

  static constexpr int64_t kDiskBytes = 256 * kKiB;

  support::SimScheduler scheduler_{1};
  SimNetwork network_{&scheduler_};
  SimLinks links_{&scheduler_};
  ControllerChecker violations_;
  SimFollowStreams streams_{&links_, &violations_};
  std::vector<std::unique_ptr<ControllerNode>> controllers_;
  std::unique_ptr<BrokerNode> owner_;
  std::unique_ptr<BrokerNode> other_;
  HealthChecker health_{{scheduler_.clock(), &controllers_, &violations_}};
  HealthChecker::Subject work_{HealthChecker::Work::kPartition, {}};
};

TEST_F(HealthCheckerTest, AStallNeedsAFindingAMinuteAfterTheLastProgress) {
  health_.OnWaiting(work_);
  Pass(10);
  health_.OnProgress(work_);
  health_.OnWaiting(work_);
  EXPECT_EQ(Pass(59), "");
  EXPECT_THAT(Pass(1), ::testing::StartsWith("H1"));
}

TEST_F(HealthCheckerTest, AFullDiskIsReportedUntilItHasSpace) {
  owner_->SetFreeBytes(0);
  health_.OnWaiting(work_);
  EXPECT_EQ(Pass(65), "");
  EXPECT_EQ(health_.counts().reported_stalls, 1);
  EXPECT_THAT(health_.Settle(), ::testing::HasSubstr("DISK_FULL broker 101"));
  owner_->SetFreeBytes(std::nullopt);
  Pass(2);
  EXPECT_EQ(health_.Settle(), "");
  EXPECT_EQ(owner_->counts().full_disks, 1);
}

TEST_F(HealthCheckerTest, TheFindingOfAnotherBrokerExplainsNoStall) {
  other_->SetFreeBytes(0);
  health_.OnWaiting(work_);
  EXPECT_THAT(Pass(60), ::testing::HasSubstr("no finding concerns that"));
}

TEST_F(HealthCheckerTest, ALossNeedsAFinding) {
  health_.OnLost(work_.partition);
  EXPECT_NE(health_.Settle(), "");
  EXPECT_THAT(Pass(60), ::testing::StartsWith("H2"));
}

TEST_F(HealthCheckerTest, TheLossOfTheOnlyLogIsReported) {
  owner_->Kill();
  owner_->RemoveLog(work_.partition);
  health_.OnLost(work_.partition);
  owner_->Start();
  EXPECT_EQ(Pass(65), "");
}

TEST_F(HealthCheckerTest, ADiskKeepsItsSizeAfterAPowerCut) {
  owner_->CutPower();
  EXPECT_EQ(owner_->files().plan()->capacity_bytes(), kDiskBytes);
}

}  // namespace
}  // namespace barnabas::sim
