// Tests how the partitions of a broker share its journal.
#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/partition/checkpointer.h"
#include "broker/partition/partition_table.h"
#include "broker/partition/settings_source.h"
#include "metadata/image/features.h"
#include "storage/env/task_group.h"
#include "tests/metadata/image/image_builder.h"
#include "tests/support/batches.h"
#include "tests/support/fault_files.h"
#include "tests/support/matchers.h"
#include "tests/support/sim_event_loop.h"
#include "tests/support/sim_scheduler.h"

namespace barnabas::broker {
namespace {

using internal::v1::LogReport;
using support::FileAction;

// Broker 100 leads the 20 partitions of a topic with one replica.
class JournalUseTest : public testing::Test {
 protected:
  static constexpr int32_t kPartitions = 20;

  struct CountingSink final : ProduceSink {
    void Answer(uint64_t,
                const absl::StatusOr<ProduceReceipt>& receipt) override {
      EXPECT_OK(receipt);
      ++stored;
    }
    void OnResponsesEnd() override { ++messages; }

    int stored = 0;
    int messages = 0;
  };

  // The loops end before the objects that their tasks refer to.
  struct Process {
    explicit Process(support::SimScheduler* scheduler)
        : loop(scheduler), workers(scheduler) {}
    ~Process() {
      loop.Stop();
      workers.Stop();
    }

    support::SimEventLoop loop;
    support::SimWorkerPool workers;
    env::Registry registry;
    ReplicationMetrics metrics{&registry};
    std::unique_ptr<log::LogDirectory> directory;
    std::unique_ptr<PartitionTable> table;
  };

  void Create(int32_t level) {
    ASSERT_OK(log::WriteIdentity(
        &files_, "d",
        {log::kDirectoryFormatVersion, Uuid::FromRandom(1, 1), NodeId(100),
         "broker", Uuid::FromRandom(2, 2)}));
    builder_ = std::make_unique<image::ImageBuilder>(level);
    builder_->Broker(100).Topic(
        "t", std::vector<std::vector<int32_t>>(kPartitions, {100}));
    Start();
  }
  void Start() {
    process_ = nullptr;
    process_ = std::make_unique<Process>(&scheduler_);
    process_->directory = log::LogDirectory::Open({.files = &files_,
                                                   .clock = scheduler_.clock(),
                                                   .path = "d",
                                                   .node_id = NodeId(100),
                                                   .role = "broker",
                                                   .seed = scheduler_.Draw(),
                                                   .journal_shape = shape_})
                              .value();
    process_->table = std::make_unique<PartitionTable>(PartitionTable::Deps{
        .self = BrokerId(100),
        .directory = process_->directory.get(),
        .loop_of = [this](const TopicPartition&) { return &process_->loop; },
        .control = &process_->loop,
        .workers = &process_->workers,
        .metrics = &process_->metrics,
        .settings =
            [](const image::ClusterImage& image,
               const image::TopicState& topic) {
              return SettingsOf(image, topic, BrokerId(100));
            }});
    Apply();
  }
  void Apply() {
    process_->table->Apply(builder_->image(), [] {});
    scheduler_.RunReady();
  }
  void SetFirstLeader(BrokerId leader) {
    builder_->Add([&](internal::v1::ClusterRecord& record) {
      record.mutable_partition_change()->set_topic_id(
          image::TestId(1).ToString());
      record.mutable_partition_change()->set_leader(leader.value());
    });
  }

  // Sends one batch to each partition, as one request does. Returns the syncs.
  int64_t ProduceToAll() {
    const int64_t before = files_.plan()->CountOf(FileAction::kSync);
    process_->loop.PostAlways([this] {
      const env::TaskGroup group;
      for (const auto& partition : process_->table->All()) {
        ProducedBatch batch;
        batch.sink = sink_;
        batch.header = support::HeaderOf(encoded_);
        batch.slices = {encoded_};
        partition->Produce(std::move(batch));
      }
    });
    scheduler_.RunReady();
    return files_.plan()->CountOf(FileAction::kSync) - before;
  }
  log::Journal& journal() { return process_->directory->journal(); }

  support::FaultFiles files_;
  support::SimScheduler scheduler_{7};
  std::string encoded_ = support::SimpleBatch(1, scheduler_.clock()->WallMs());
  log::JournalShape shape_{64 * kKiB, 512, 16 * kKiB};
  std::unique_ptr<image::ImageBuilder> builder_;
  std::unique_ptr<Process> process_;
  const std::shared_ptr<CountingSink> sink_ = std::make_shared<CountingSink>();
};

TEST_F(JournalUseTest, ARequestCostsOneSyncAndOneMessage) {
  Create(image::kJournalLevel);
  EXPECT_EQ(ProduceToAll(), 1);
  EXPECT_EQ(sink_->stored, kPartitions);
  EXPECT_EQ(sink_->messages, 1);
}

TEST_F(JournalUseTest, BelowItsLevelTheDirectoryKeepsItsFormat) {
  Create(image::kKafkaLevel);
  EXPECT_GE(ProduceToAll(), kPartitions);
  EXPECT_FALSE(files_.Exists("d/journal"));
  EXPECT_EQ(log::ReadIdentity(&files_, "d")->format_version,
            log::kDirectoryFormatVersion);
}

TEST_F(JournalUseTest, WaitingBatchesOfIdleLogsAreWritten) {
  Create(image::kJournalLevel);
  // Nearly empty logs write each batch at once.
  encoded_ = support::SimpleBatch(2000, scheduler_.clock()->WallMs());
  ProduceToAll();
  encoded_ = support::SimpleBatch(1, scheduler_.clock()->WallMs());
  for (int i = 0; i < 2; ++i) ProduceToAll();
  ASSERT_GT(journal().buffers().held_bytes(), 0);
  scheduler_.RunFor(absl::Milliseconds(3100));
  EXPECT_EQ(journal().buffers().held_bytes(), 0);
}

TEST_F(JournalUseTest, OldPinsAreReleased) {
  Create(image::kJournalLevel);
  ProduceToAll();
  scheduler_.RunFor(Checkpointer::kPinAgeMax - absl::Seconds(2));
  EXPECT_EQ(journal().PinnedFor(absl::ZeroDuration()).size(),
            size_t{kPartitions});
  scheduler_.RunFor(absl::Seconds(4));
  EXPECT_EQ(journal().usage().used_bytes, 0);
}

TEST_F(JournalUseTest, TheRingIsTrimmedBeforeItIsFull) {
  Create(image::kJournalLevel);
  for (int i = 0; i < 100; ++i) {
    ProduceToAll();
    scheduler_.RunFor(absl::Milliseconds(20));
    ASSERT_LT(journal().usage().fill, 0.9) << i;
  }
  EXPECT_EQ(journal().usage().durable_round, 101) << "numbers begin at 2";
}

TEST_F(JournalUseTest, APassIsSpreadOverTheRoundsThatFillTheRing) {
  shape_.ring_bytes = 256 * kKiB;
  Create(image::kJournalLevel);
  while (journal().usage().laps < 2) {
    ProduceToAll();
    scheduler_.RunFor(absl::Milliseconds(10));
    ASSERT_GE(std::ssize(journal().PinnedFor(absl::ZeroDuration())),
              kPartitions - 2);
    ASSERT_LT(journal().usage().fill, 0.8);
  }
}

TEST_F(JournalUseTest, BusyLogsGetTheirCheckpointsInTurns) {
  shape_ = {256 * kMiB, 512, kMiB};
  support::TestRecord record;
  record.timestamp_ms = scheduler_.clock()->WallMs();
  record.value = std::string(log::Journal::kCheckpointBytes / kPartitions, 'x');
  encoded_ = support::BatchOf({record});
  Create(image::kJournalLevel);
  int64_t checkpoints = 0;
  for (int i = 0; i < kPartitions; ++i) {
    ProduceToAll();
    const int64_t synced =
        kPartitions - std::ssize(journal().PinnedFor(absl::ZeroDuration()));
    EXPECT_LE(synced, 2) << i;
    checkpoints += synced;
  }
  EXPECT_EQ(checkpoints, kPartitions);
}

TEST_F(JournalUseTest, ProducersDoNotNoticeAFailureAndTheJournalReturns) {
  Create(image::kJournalLevel);
  files_.plan()->Fail({.action = FileAction::kSync, .path_part = "journal"});
  EXPECT_GT(ProduceToAll(), kPartitions);
  EXPECT_EQ(sink_->stored, kPartitions);
  scheduler_.RunFor(absl::Seconds(10));
  EXPECT_EQ(ProduceToAll(), 1);
}

TEST_F(JournalUseTest, AJournalThatIsDeletedInUseIsReplaced) {
  Create(image::kJournalLevel);
  ProduceToAll();
  ASSERT_OK(files_.RemoveFile("d/journal"));
  scheduler_.RunFor(absl::Seconds(15));
  EXPECT_EQ(ProduceToAll(), 1);
  Start();
  EXPECT_EQ(process_->metrics.corruptions()->value(), 0);
}

TEST_F(JournalUseTest, ALostJournalIsReportedUntilEveryPartitionHasALeader) {
  Create(image::kJournalLevel);
  ASSERT_OK(files_.RemoveFile("d/journal"));
  SetFirstLeader(kNoBroker);
  for (int start = 0; start < 2; ++start) {
    Start();
    const std::vector<LogReport> reports = process_->table->LogReports();
    ASSERT_EQ(reports.size(), 1u);
    EXPECT_EQ(reports[0].history(), LogReport::HISTORY_INCOMPLETE);
    EXPECT_EQ(process_->metrics.corruptions()->value(), 1);
  }
  SetFirstLeader(BrokerId(100));
  Apply();
  EXPECT_FALSE(process_->directory->HasJournalDamage());
}

}  // namespace
}  // namespace barnabas::broker
