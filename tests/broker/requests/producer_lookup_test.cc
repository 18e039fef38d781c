#include "broker/requests/producer_lookup.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "tests/broker/replication/copying_cluster.h"
#include "tests/support/batches.h"
#include "tests/support/matchers.h"

namespace barnabas::broker {
namespace {

using support::HasErrorCode;

constexpr ProducerId kProducer(7);

class ProducerLookupTest : public testing::Test {
 protected:
  void Settle() { cluster_.RunFor(absl::Milliseconds(200)); }
  // Sends five records to broker 1.
  void Produce(int32_t sequence) {
    const auto bytes = std::make_shared<std::string>(
        support::SimpleBatch(5, cluster_.scheduler()->clock()->WallMs(),
                             {kProducer, ProducerEpoch(2), sequence}));
    const auto partition = cluster_.PartitionOn(1);
    partition->loop()->PostAlways([=] {
      ProducedBatch batch;
      batch.sink = std::make_shared<CollectedAnswers>();
      batch.header = support::HeaderOf(*bytes);
      batch.slices = {*bytes};
      batch.keeper = bytes;
      partition->Produce(std::move(batch));
    });
    Settle();
  }
  void Ask(int32_t broker) {
    answer_.reset();
    const auto partition = cluster_.PartitionOn(broker);
    partition->loop()->PostAlways([this, partition] {
      FindCommittedProducer(
          partition, kProducer, [this](const FoundProducer& found) {
            EXPECT_FALSE(std::exchange(answer_, found).has_value());
          });
    });
    Settle();
  }
  log::PartitionLog::LastProduced Last() const {
    return answer_.value().value().value();
  }

  std::optional<FoundProducer> answer_;
  CopyingCluster cluster_{1, 3, {{"min.insync.replicas", "2"}}};
};

TEST_F(ProducerLookupTest, AProducerWithoutBatchesIsUnknown) {
  Ask(1);
  EXPECT_FALSE(answer_.value().value().has_value());
}

TEST_F(ProducerLookupTest, ANewLeaderKnowsTheLastRecord) {
  cluster_.Produce(1, 1);
  Produce(0);
  Produce(5);
  cluster_.Elect(2, {1, 2, 3});
  Settle();
  Ask(2);
  EXPECT_EQ(Last().epoch, ProducerEpoch(2));
  EXPECT_EQ(Last().sequence, 9);
  EXPECT_EQ(Last().offset, Offset(14));
}

TEST_F(ProducerLookupTest, TheAnswerWaitsForTheCommit) {
  cluster_.Isolate(3, true);
  Produce(0);
  Ask(1);
  EXPECT_FALSE(answer_.has_value());
  cluster_.Isolate(3, false);
  cluster_.RunFor(absl::Seconds(10));
  EXPECT_EQ(Last().sequence, 4);
}

TEST_F(ProducerLookupTest, ABatchThatAFailoverRemovesIsNotReported) {
  Produce(0);
  cluster_.Isolate(1, true);
  Produce(5);
  Ask(1);
  cluster_.Elect(2, {2, 3});
  Settle();
  EXPECT_THAT(answer_.value().status(), HasErrorCode(ErrorCode::kNotLeader));
  Ask(2);
  EXPECT_EQ(Last().sequence, 4);
}

TEST_F(ProducerLookupTest, ABatchThatIsNeverCommittedTimesOut) {
  cluster_.Isolate(1, true);
  Produce(0);
  Ask(1);
  cluster_.RunFor(absl::Seconds(10));
  EXPECT_THAT(answer_.value().status(),
              HasErrorCode(ErrorCode::kRequestTimedOut));
}

TEST_F(ProducerLookupTest, ALeaderThatIsCutOffGivesNoAnswer) {
  Produce(0);
  cluster_.Isolate(1, true);
  Ask(1);
  cluster_.RunFor(absl::Seconds(10));
  EXPECT_FALSE(answer_.value().ok());
}

TEST_F(ProducerLookupTest, AnExpiredProducerIsUnknown) {
  Produce(0);
  const auto partition = cluster_.PartitionOn(1);
  PartitionSettings settings = partition->settings();
  settings.log.producer_expiration_ms = 100;
  partition->loop()->PostAlways([=] { partition->Configure(settings); });
  Ask(1);
  EXPECT_FALSE(answer_.value().value().has_value());
}

}  // namespace
}  // namespace barnabas::broker
