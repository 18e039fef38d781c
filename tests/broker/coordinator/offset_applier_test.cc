#include "broker/coordinator/offset_applier.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <string>

#include "proto/types/status_macros.h"
#include "tests/broker/replication/copying_cluster.h"
#include "tests/storage/offsets/memory_offset_store.h"
#include "tests/support/matchers.h"

namespace barnabas::broker {
namespace {

using offsets::MemoryOffsetStore;
using Rows = std::map<std::string, std::string>;

constexpr PartitionIndex kIndex(0);

// Three brokers with a compacted partition, and the applier of one of them.
class OffsetApplierTest : public testing::Test {
 protected:
  void Start(int32_t broker) {
    reports_.clear();
    applier_.reset();
    applier_.emplace(OffsetApplier::Deps{
        .loop = &loop_,
        .worker = &worker_,
        .open = [this](bool discard)
            -> absl::StatusOr<std::shared_ptr<offsets::OffsetStore>> {
          ++opens_;
          RETURN_IF_ERROR(open_status_);
          if (discard) *store_ = MemoryOffsetStore();
          return store_;
        },
        .on_change = [this](PartitionIndex) { reports_.push_back(Applied()); },
        .registry = &registry_});
    applier_->SetPartitions({cluster_.PartitionOn(broker)});
  }
  void Settle() { cluster_.RunFor(absl::Seconds(3)); }
  void Write(const std::string& key, const std::optional<std::string>& value) {
    cluster_.ProduceKeyed(cluster_.state().leader.value(), ++tickets_, key,
                          value);
    Settle();
  }
  // The first pass gives tombstones their horizon, the second removes them.
  void RemoveTombstones() {
    for (int pass = 0; pass < 2; ++pass) {
      Write("last", "1");
      cluster_.Compact(cluster_.state().leader.value());
      Settle();
    }
  }
  // Two of these values do not fit into one round.
  static std::string Large() { return std::string(600'000, 'v'); }
  static absl::Status Broken() {
    return MakeError(ErrorCode::kStorageError, "broken");
  }

  // Broker 2 is elected without the key "lost", which broker 1 has applied.
  void ElectUncleanly() {
    Start(1);
    Write("a", "1");
    cluster_.Isolate(2, true);
    cluster_.Elect(1, {1, 3});
    Write("lost", "1");
    ASSERT_EQ(Applied(), 2);
    cluster_.Elect(2, {2});
    cluster_.Isolate(2, false);
    Settle();
  }

  // -1 if the table may not be read.
  int64_t Applied() const {
    return applier_->applied(kIndex).value_or(kNoOffset).value();
  }
  Rows Table() const {
    Rows rows;
    EXPECT_OK(store_->Scan(kIndex, "", "", [&](auto key, auto value) {
      return rows.emplace(key, value.substr(0, 1)).second;
    }));
    return rows;
  }

  CopyingCluster cluster_{
      1, 3, {{"cleanup.policy", "compact"}, {"delete.retention.ms", "1"}}};
  support::SimEventLoop loop_{cluster_.scheduler()};
  support::SimWorkerPool worker_{cluster_.scheduler()};
  env::Registry registry_;
  const std::shared_ptr<MemoryOffsetStore> store_ =
      std::make_shared<MemoryOffsetStore>();
  absl::Status open_status_;
  int opens_ = 0;
  uint64_t tickets_ = 0;
  // Applied() at each call of on_change.
  std::vector<int64_t> reports_;
  std::optional<OffsetApplier> applier_;
};

TEST_F(OffsetApplierTest, AFollowerAppliesValuesAndTombstonesWithoutPolling) {
  Start(2);
  Settle();
  Write("a", "1");
  Write("b", "1");
  Write("a", "2");
  Write("b", std::nullopt);
  EXPECT_EQ(Table(), (Rows{{"a", "2"}}));
  EXPECT_THAT(reports_, testing::ElementsAre(0, 1, 2, 3, 4));
  EXPECT_EQ(applier_->rebuilds(), 0);
}

TEST_F(OffsetApplierTest, UncommittedRecordsAreNotApplied) {
  cluster_.Isolate(3, true);
  cluster_.ProduceKeyed(1, 1, "a", "1");
  cluster_.RunFor(absl::Milliseconds(100));
  Start(1);
  cluster_.RunFor(absl::Milliseconds(100));
  ASSERT_EQ(cluster_.FactsOf(1).log_end, Offset(1));
  EXPECT_EQ(Applied(), 0);
  EXPECT_EQ(Table(), Rows());
}

TEST_F(OffsetApplierTest, LostWritesAreAppliedAgainWithoutARebuild) {
  Start(1);
  Settle();
  Write("a", "1");
  cluster_.Elect(2, {1, 2, 3});
  Settle();
  Write("b", "1");
  store_->LoseNewest(1);
  Start(1);
  Settle();
  EXPECT_EQ(Table(), (Rows{{"a", "1"}, {"b", "1"}}));
  EXPECT_EQ(applier_->rebuilds(), 0);
}

TEST_F(OffsetApplierTest, ARebuildIsReportedOnlyAfterItsLastSlice) {
  for (const char* key : {"a", "b", "c"}) Write(key, Large());
  Start(1);
  Settle();
  EXPECT_THAT(reports_, testing::ElementsAre(-1, -1, 3));
  EXPECT_EQ(applier_->rebuilds(), 1);
}

TEST_F(OffsetApplierTest, ATableOfAnotherLogIsRebuilt) {
  Write("a", "1");
  const TopicId topic = cluster_.key().topic;
  for (const offsets::AppliedPosition& position :
       std::vector<offsets::AppliedPosition>{
           {TopicId(), Offset(1), LeaderEpoch(0), Offset(0)},
           {topic, Offset(2), LeaderEpoch(0), Offset(0)},
           {topic, Offset(1), LeaderEpoch(1), Offset(0)}}) {
    ASSERT_OK(store_->Apply(kIndex, {{"foreign", "1"}}, position));
    Start(1);
    Settle();
    EXPECT_EQ(Table(), (Rows{{"a", "1"}}));
    EXPECT_THAT(reports_, testing::ElementsAre(-1, 1));
  }
}

TEST_F(OffsetApplierTest, ATruncatedLogHidesItsTableUntilItIsRebuilt) {
  ElectUncleanly();
  // The log has the length of the table again.
  Write("b", "1");
  EXPECT_TRUE(Applied() == -1 || !Table().contains("lost"));
  applier_->SetPartitions({cluster_.PartitionOn(1)});
  Settle();
  EXPECT_EQ(Table(), (Rows{{"a", "1"}, {"b", "1"}}));
  EXPECT_EQ(Applied(), 2);
}

TEST_F(OffsetApplierTest, AGapOfCompactionDoesNotHideADivergence) {
  Start(1);
  Write("a", "1");
  applier_.reset();
  // Compaction removes it. In logs of earlier versions, such a gap can also be
  // the start of the next epoch.
  Write("last", "0");
  ASSERT_OK(store_->Apply(
      kIndex, {{"lost", "1"}},
      {cluster_.key().topic, Offset(2), LeaderEpoch(0), Offset(0)}));
  cluster_.Isolate(1, true);
  cluster_.Elect(2, {2, 3});
  Settle();
  RemoveTombstones();
  cluster_.Isolate(1, false);
  Settle();
  cluster_.Elect(1, {1, 2, 3});
  Settle();
  RemoveTombstones();
  ASSERT_EQ(cluster_.PartitionOn(1)
                ->Log()
                .value()
                ->EndOfEpoch(LeaderEpoch(0))
                ->second,
            Offset(2));
  Start(1);
  Settle();
  EXPECT_EQ(Table(), (Rows{{"a", "1"}, {"last", "1"}}));
}

// The copy of a compacted log begins at its first remaining record.
TEST_F(OffsetApplierTest, ATableThatEndsAtTheStartOfItsLogIsContinued) {
  Start(1);
  Write("a", "1");
  applier_.reset();
  Write("b", "1");
  cluster_.Elect(2, {1, 2, 3});
  Settle();
  Write("c", "1");
  cluster_.Trim(2, Offset(1));
  Settle();
  ASSERT_EQ(cluster_.FactsOf(1).log_start, Offset(1));
  Start(1);
  Settle();
  EXPECT_EQ(Table(), (Rows{{"a", "1"}, {"b", "1"}, {"c", "1"}}));
  EXPECT_EQ(Applied(), 3);
}

TEST_F(OffsetApplierTest, ATombstoneThatIsRemovedDuringARebuildRestartsIt) {
  Write("deleted", Large());
  Write("a", Large());
  Write("b", Large());
  Write("deleted", std::nullopt);
  Start(1);
  ASSERT_TRUE(cluster_.scheduler()->RunUntil(
      [&] { return Table().contains("deleted"); }, absl::Seconds(1)));
  worker_.SetStalled(true);
  RemoveTombstones();
  ASSERT_EQ(cluster_.FactsOf(1).tombstone_floor, Offset(4));
  worker_.SetStalled(false);
  Settle();
  EXPECT_EQ(Table(), (Rows{{"a", "v"}, {"b", "v"}, {"last", "1"}}));
  // The second one passes the floor in several slices.
  EXPECT_EQ(applier_->rebuilds(), 2);
}

TEST_F(OffsetApplierTest, RecheckHidesTheTableUntilItWasCompared) {
  Start(1);
  Write("a", "1");
  applier_->Recheck(kIndex);
  EXPECT_EQ(Applied(), -1);
  Settle();
  EXPECT_EQ(Applied(), 1);
}

TEST_F(OffsetApplierTest, APartitionThatIsNotHostedLosesItsRows) {
  Start(1);
  Write("a", "1");
  applier_->SetPartitions({});
  Settle();
  EXPECT_EQ(Table(), Rows());
  EXPECT_EQ(Applied(), -1);
}

TEST_F(OffsetApplierTest, AReplacedPartitionIsFollowed) {
  Start(3);
  Write("a", "1");
  cluster_.Kill(3);
  cluster_.Start(3);
  ASSERT_TRUE(cluster_.scheduler()->RunUntil(
      [&] { return cluster_.PartitionOn(3) != nullptr; }, absl::Seconds(1)));
  applier_->SetPartitions({cluster_.PartitionOn(3)});
  Write("b", "1");
  EXPECT_EQ(Applied(), 2);
}

TEST_F(OffsetApplierTest, AFailedStoreCostsTheLeadershipAndIsRebuilt) {
  Start(1);
  Write("a", "1");
  open_status_ = Broken();
  store_->FailWith(Broken());
  Write("b", "1");
  EXPECT_EQ(applier_->health(), Broken());
  EXPECT_EQ(reports_.back(), -1);
  EXPECT_NE(cluster_.state().leader, BrokerId(1));
  EXPECT_LT(opens_, 10);
  open_status_ = absl::OkStatus();
  Settle();
  EXPECT_OK(applier_->health());
  EXPECT_EQ(Table(), (Rows{{"a", "1"}, {"b", "1"}}));
}

TEST_F(OffsetApplierTest, AReadThatFailsDuringARoundDiscardsTheStore) {
  Start(2);
  Write("a", "1");
  ASSERT_OK(store_->Apply(kIndex, {{"a", "damaged"}},
                          store_->Positions()->at(kIndex)));
  worker_.SetStalled(true);
  Write("b", "1");
  applier_->OnReadFailed(Broken());
  EXPECT_EQ(Applied(), -1);
  worker_.SetStalled(false);
  Settle();
  EXPECT_EQ(Table(), (Rows{{"a", "1"}, {"b", "1"}}));
}

TEST_F(OffsetApplierTest, ADamagedLogIsCopiedAgain) {
  Write("a", std::string(1000, 'v'));
  cluster_.DamageLogOf(3);
  Start(3);
  Settle();
  applier_->SetPartitions({cluster_.PartitionOn(3)});
  Settle();
  EXPECT_EQ(store_->Get(kIndex, "a").value(), std::string(1000, 'v'));
}

}  // namespace
}  // namespace barnabas::broker
