#include "broker/partition/background_check.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "broker/partition/compaction_run.h"
#include "proto/types/error.h"
#include "proto/types/units.h"
#include "tests/support/batches.h"
#include "tests/support/fault_files.h"
#include "tests/support/matchers.h"
#include "tests/support/sim_event_loop.h"
#include "tests/support/sim_scheduler.h"

namespace barnabas::broker {
namespace {

constexpr int64_t kCheckedBatches = 100;

// A broker with one log of about 1 MB in ten segments.
class BackgroundCheckTest : public testing::Test {
 protected:
  struct Process {
    support::SimScheduler scheduler{7};
    support::SimEventLoop loop{&scheduler};
    support::SimWorkerPool workers{&scheduler};
    env::Registry registry;
    ReplicationMetrics metrics{&registry};
    std::shared_ptr<Partition> partition;
    std::unique_ptr<BackgroundCheck> check;
  };

  BackgroundCheckTest() {
    EXPECT_OK(files_.CreateDirectory("d"));
    config_.log.segment_bytes = 105'000;
    config_.log.compaction.enabled = true;
    Process first;
    const auto log = OpenLog(first.scheduler.clock()).value();
    const std::string batch =
        support::BatchOf({{1000, "key", std::string(10'000, 'v'), {}}});
    const std::string_view slices[] = {batch};
    for (int i = 0; i < kCheckedBatches; ++i) {
      EXPECT_OK(log->AppendAsLeader({support::HeaderOf(batch), slices},
                                    LeaderEpoch(1)));
    }
    size_ = log->facts().size_bytes;
    EXPECT_OK(log->Close());
  }

  absl::StatusOr<std::unique_ptr<log::PartitionLog>> OpenLog(
      const env::Clock* clock) {
    return log::PartitionLog::Open({.files = &files_,
                                    .clock = clock,
                                    .directory = folder_,
                                    .config = config_.log});
  }

  // Starts the broker again, at the time at which it has stopped.
  void Restart() {
    process_ = std::make_unique<Process>();
    Process& now = *process_;
    now.scheduler.RunFor(elapsed_);
    reports_.clear();
    now.partition = std::make_shared<Partition>(
        Partition::Deps{.loop = &now.loop,
                        .workers = &now.workers,
                        .metrics = &now.metrics,
                        .on_unusable =
                            [this](const UnusableLog& log) {
                              EXPECT_TRUE(log.damaged);
                              reports_.emplace_back(log.why.message());
                            }},
        key_, "t", config_);
    Leadership leadership;
    leadership.leading = true;
    leadership.epoch = LeaderEpoch(1);
    leadership.in_sync = 1;
    now.partition->Lead(leadership);
    now.partition->Open(OpenLog(now.scheduler.clock()));
    now.check = std::make_unique<BackgroundCheck>(BackgroundCheck::Deps{
        .partitions = [&now] { return std::vector{now.partition}; },
        .settings = [this] { return settings_; },
        .control = &now.loop,
        .worker = &now.workers,
        .files = &files_,
        .data_directory = "d",
        .registry = &now.registry});
    now.check->Start();
  }

  void RunFor(absl::Duration time) {
    process_->scheduler.RunFor(time);
    elapsed_ += time;
  }
  int64_t Metric(const std::string& name) const {
    const std::string all = process_->registry.Render();
    const std::string line = absl::StrCat("\nbarnabas_storage_", name, " ");
    return static_cast<int64_t>(
        std::stod(all.substr(all.find(line) + line.size())));
  }
  std::string SecondSegment() const {
    return folder_ + "/00000000000000000010.log";
  }

  const TopicPartition key_{Uuid::FromRandom(1, 2), PartitionIndex(0)};
  const std::string folder_ = "d/" + key_.ToString();
  support::FaultFiles files_;
  PartitionSettings config_;
  BackgroundCheck::Settings settings_{.interval_ms = kHourMs,
                                      .bytes_per_second = 10'000};
  int64_t size_ = 0;
  absl::Duration elapsed_;
  std::vector<std::string> reports_;
  std::unique_ptr<Process> process_;
};

TEST_F(BackgroundCheckTest, ALogIsReadOnceInEachIntervalAtTheSetRate) {
  Restart();
  RunFor(absl::Seconds(50));
  EXPECT_NEAR(Metric("verified_bytes_total"), 500'000, 30'000);
  RunFor(absl::Minutes(58));
  EXPECT_EQ(Metric("verified_bytes_total"), size_);
  RunFor(absl::Minutes(4));
  EXPECT_EQ(Metric("verified_logs_total"), 2);
  EXPECT_THAT(reports_, testing::IsEmpty());
}

TEST_F(BackgroundCheckTest, ProgressSurvivesRestarts) {
  Restart();
  RunFor(absl::Seconds(75));
  Restart();
  RunFor(absl::Minutes(5));
  EXPECT_EQ(Metric("verified_logs_total"), 1);
  EXPECT_NEAR(Metric("verified_bytes_total"), 300'000, 60'000);
  Restart();
  RunFor(absl::Minutes(5));
  EXPECT_EQ(Metric("verified_bytes_total"), 0);
}

TEST_F(BackgroundCheckTest, ANewLogIsDueAfterOneInterval) {
  Restart();
  ASSERT_OK(files_.Open(folder_ + "/partition.metadata", env::OpenMode::kCreate)
                .value()
                ->SetModifiedMs(process_->loop.clock().WallMs()));
  RunFor(absl::Minutes(59));
  EXPECT_EQ(Metric("verified_bytes_total"), 0);
  RunFor(absl::Minutes(4));
  EXPECT_EQ(Metric("verified_logs_total"), 1);
}

TEST_F(BackgroundCheckTest, DamageIsReportedAgainAfterARestart) {
  files_.FlipBits(SecondSegment(), 500, 1);
  const auto names_the_damage = testing::ElementsAre(
      testing::HasSubstr("offsets 10 to 10 are damaged: " + SecondSegment()));
  Restart();
  RunFor(absl::Minutes(5));
  EXPECT_THAT(reports_, names_the_damage);
  EXPECT_EQ(Metric("verify_failures_total"), 1);
  EXPECT_EQ(Metric("verified_bytes_total"), size_ - size_ / kCheckedBatches);
  Restart();
  RunFor(absl::Seconds(1));
  EXPECT_THAT(reports_, names_the_damage);
}

TEST_F(BackgroundCheckTest, ARemovedSegmentIsReportedWithinAMinute) {
  Restart();
  RunFor(absl::Minutes(5));
  ASSERT_OK(files_.RemoveFile(SecondSegment()));
  RunFor(BackgroundCheck::kScanInterval + absl::Seconds(2));
  EXPECT_THAT(reports_, testing::Contains(testing::HasSubstr(SecondSegment())));
}

TEST_F(BackgroundCheckTest, ARateThatIsTooLowMakesLogsOverdue) {
  settings_.interval_ms = 30'000;
  Restart();
  RunFor(absl::Seconds(20));
  EXPECT_EQ(Metric("verify_overdue_logs"), 0);
  RunFor(absl::Seconds(30));
  EXPECT_EQ(Metric("verify_overdue_logs"), 1);
}

TEST_F(BackgroundCheckTest, CompactionMeanwhileIsNoDamage) {
  settings_.interval_ms = 1000;
  Restart();
  RunFor(absl::Seconds(15));
  CompactionRun::Options options;
  options.everything = true;
  options.memory_bytes_max = kMiB;
  options.bytes_per_second = 100'000;
  CompactionRun::Start(
      process_->partition, &process_->workers, options,
      [](const CompactionResult& result) { EXPECT_OK(result.status); });
  RunFor(absl::Minutes(2));
  EXPECT_LT(process_->partition->Serve(std::nullopt)->size_bytes, size_ / 2);
  EXPECT_GT(Metric("verified_logs_total"), 1);
  EXPECT_THAT(reports_, testing::IsEmpty());
}

TEST_F(BackgroundCheckTest, CompactionReportsDamageThatItMeets) {
  settings_.interval_ms = 0;
  files_.FlipBits(SecondSegment(), 30'500, 1);
  Restart();
  CompactionRun::Options options;
  options.everything = true;
  options.memory_bytes_max = kMiB;
  options.bytes_per_second = kGiB;
  CompactionRun::Start(process_->partition, &process_->workers, options,
                       [](const CompactionResult&) {});
  RunFor(absl::Seconds(10));
  EXPECT_THAT(
      reports_,
      testing::ElementsAre(testing::HasSubstr("offsets 13 to 13 are damaged")));
}

}  // namespace
}  // namespace barnabas::broker
