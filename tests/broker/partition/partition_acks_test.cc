#include "broker/partition/partition_acks.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "tests/support/fake_clock.h"

namespace barnabas::broker {
namespace {

class ProduceStagesTest : public testing::Test {
 protected:
  // The batch has spent 1, 2 and 3 s in its first stages.
  void Add(int64_t end, v1::Acks acks = v1::ACKS_ALL) {
    ProducedBatch batch;
    batch.sink = std::make_shared<CallbackSink>([](const auto&) {});
    batch.acks = acks;
    batch.taken = clock_.Monotonic() - absl::Seconds(3);
    batch.posted = batch.taken - absl::Seconds(2);
    batch.arrived = batch.posted - absl::Seconds(1);
    acks_.Add(batch, {Offset(end - 1), Offset(end)}, LeaderEpoch(0), {});
  }

  void ReleaseAfter(int seconds, int64_t own, int64_t high_watermark) {
    clock_.Advance(absl::Seconds(seconds));
    acks_.Release(Offset(own), Offset(high_watermark),
                  [](v1::Acks, Offset) { return PartitionAcks::Stored(); });
  }

  float SecondsIn(const std::string& stage) const {
    const std::string text = registry_.Render();
    const std::string series = "_sum{stage=\"" + stage + "\"}";
    return std::stof(text.substr(text.find(series)).substr(series.size()));
  }

  support::FakeClock clock_;
  env::Registry registry_;
  ReplicationMetrics metrics_{&registry_};
  PartitionAcks acks_{&metrics_, &clock_};
};

TEST_F(ProduceStagesTest, AcksOfTheLeaderEndWithItsSync) {
  Add(1, v1::ACKS_LEADER);
  ReleaseAfter(4, 1, 0);
  EXPECT_FLOAT_EQ(SecondsIn("check"), 1);
  EXPECT_FLOAT_EQ(SecondsIn("queue"), 2);
  EXPECT_FLOAT_EQ(SecondsIn("append"), 3);
  EXPECT_FLOAT_EQ(SecondsIn("sync"), 4);
  EXPECT_FLOAT_EQ(SecondsIn("followers"), 0);
}

TEST_F(ProduceStagesTest, FollowersCountFromTheOwnSyncOfEachBatch) {
  Add(1);
  Add(2);
  ReleaseAfter(1, 1, 0);
  ReleaseAfter(2, 1, 1);
  ReleaseAfter(4, 2, 1);
  ReleaseAfter(8, 2, 2);
  EXPECT_FLOAT_EQ(SecondsIn("sync"), 1 + 7);
  EXPECT_FLOAT_EQ(SecondsIn("followers"), 2 + 8);
}

TEST_F(ProduceStagesTest, AnExpiredBatchShowsWhatItWaitedFor) {
  Add(1);
  ReleaseAfter(1, 1, 0);
  clock_.Advance(absl::Seconds(40));
  acks_.AbandonExpired();
  EXPECT_FLOAT_EQ(SecondsIn("followers"), 40);
}

TEST_F(ProduceStagesTest, ABatchOfAFormerLeaderShowsWhatItWaitedFor) {
  Add(1);
  clock_.Advance(absl::Seconds(7));
  acks_.AbandonAll(absl::UnavailableError("another broker leads"));
  EXPECT_FLOAT_EQ(SecondsIn("sync"), 7);
}

}  // namespace
}  // namespace barnabas::broker
