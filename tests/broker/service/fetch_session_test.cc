#include "broker/service/fetch_session.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "client/rpc/frame_codec.h"
#include "proto/types/error.h"
#include "proto/types/units.h"
#include "storage/env/metrics.h"
#include "storage/env/system_clock.h"
#include "tests/broker/requests/stored_partition.h"
#include "tests/support/batches.h"
#include "tests/support/matchers.h"

namespace barnabas::broker {
namespace {

class FetchSessionTest : public testing::TestWithParam<v1::Lane> {
 protected:
  FetchSessionTest()
      : metrics_({"barnabas.v1.Producer", "barnabas.v1.Consumer"}, &registry_,
                 &clock_),
        session_(
            7, PartitionReader(stored_.partition(), Offset(0), std::nullopt)) {
    context_.clock = &clock_;
    context_.buffers = &buffers_;
    context_.metrics = &metrics_;
  }

  v1::FetchFrame TakeFrame() {
    v1::FetchStreamResponse response;
    EXPECT_OK(rpc::ReadMessage(session_.TakeFrame(GetParam()), &response));
    return response.fetch();
  }

  env::SystemClock clock_;
  env::Registry registry_;
  ServiceMetrics metrics_;
  BufferPool buffers_{kMiB};
  StoredPartition stored_;
  ServiceContext context_;
  FetchSession session_;
};

// During the linger time, each read adds the new records.
TEST_P(FetchSessionTest, AFrameGrowsWithEachRead) {
  constexpr int64_t kMin = 10'000;
  EXPECT_OK(session_.ReadOn(context_, GetParam(), kMin, kMiB));
  EXPECT_FALSE(session_.HasFrame());
  int64_t before = 0;
  for (int i = 0; i < 3; ++i) {
    stored_.Store(support::SimpleBatch(10));
    EXPECT_OK(session_.ReadOn(context_, GetParam(), kMin, kMiB));
    EXPECT_EQ(session_.reader.next(), Offset(10 * (i + 1)));
    EXPECT_GT(session_.frame_bytes(), before);
    EXPECT_FALSE(session_.IsFrameFull());
    before = session_.frame_bytes();
  }
  const v1::FetchFrame frame = TakeFrame();
  EXPECT_EQ(frame.session(), 7u);
  EXPECT_EQ(frame.next_offset(), 30);
  EXPECT_EQ(frame.credit_bytes(), before);
  if (GetParam() == v1::LANE_STRUCTURED) {
    EXPECT_EQ(frame.structured().records_size(), 30);
  } else {
    EXPECT_EQ(static_cast<int64_t>(frame.encoded().size()), before);
  }
  EXPECT_FALSE(session_.HasFrame());
}

TEST_P(FetchSessionTest, AFullFrameIsReported) {
  for (int i = 0; i < 10; ++i) stored_.Store(support::SimpleBatch(10));
  EXPECT_OK(session_.ReadOn(context_, GetParam(), 1000, 1000));
  EXPECT_TRUE(session_.IsFrameFull() || session_.frame_bytes() == 1000);
  EXPECT_LE(session_.frame_bytes(), 1000);
  EXPECT_GT(TakeFrame().next_offset(), 0);
}

TEST_P(FetchSessionTest, ADroppedFrameIsReadAgain) {
  stored_.Store(support::SimpleBatch(10));
  EXPECT_OK(session_.ReadOn(context_, GetParam(), kMiB, kMiB));
  session_.DropFrame();
  EXPECT_FALSE(session_.HasFrame());
  EXPECT_OK(session_.ReadOn(context_, GetParam(), kMiB, kMiB));
  EXPECT_EQ(TakeFrame().next_offset(), 10);
}

// The log has ten records of epoch 3.
TEST(CheckNotTruncatedTest, ComparesTheLastEpochThatWasRead) {
  StoredPartition stored;
  stored.Store(support::SimpleBatch(10));
  const Partition& partition = *stored.partition();
  EXPECT_OK(CheckNotTruncated(partition, LeaderEpoch(3), Offset(10)));
  EXPECT_OK(CheckNotTruncated(partition, LeaderEpoch(2), Offset(0)))
      << "records of older epochs were deleted";
  for (const int64_t from : {5, 50}) {
    EXPECT_EQ(DivergenceOf(
                  CheckNotTruncated(partition, LeaderEpoch(2), Offset(from))),
              (DivergenceDetail{Offset(0), kNoLeaderEpoch}))
        << "the partition has begun again";
  }
  for (const int32_t epoch : {3, 4}) {
    const absl::Status truncated =
        CheckNotTruncated(partition, LeaderEpoch(epoch), Offset(15));
    EXPECT_THAT(truncated, support::HasErrorCode(ErrorCode::kLogTruncated));
    EXPECT_EQ(DivergenceOf(truncated),
              (DivergenceDetail{Offset(10), LeaderEpoch(3)}));
  }
}

INSTANTIATE_TEST_SUITE_P(Lanes, FetchSessionTest,
                         testing::Values(v1::LANE_STRUCTURED,
                                         v1::LANE_ENCODED));

}  // namespace
}  // namespace barnabas::broker
