#include "storage/remote/block_cache.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/storage/object/sim_store.h"
#include "tests/support/matchers.h"
#include "tests/support/sim_event_loop.h"

namespace barnabas::remote {
namespace {

class BlockCacheTest : public testing::Test {
 protected:
  static constexpr int64_t kCost = 1000 + BlockCache::kOverheadBytes;

  BlockCacheTest() { store_.objects["a"] = std::string(200'000, 'x'); }

  static BlockCache::Piece Piece(int64_t number, int64_t size = 1000) {
    return {"a", {number * 1000, size}, [](std::string_view bytes) {
              return bytes.front() == 'x';
            }};
  }
  void Ask(int number, int64_t size = 1000) {
    cache_.Get(Piece(number, size),
               [this](const auto& got) { results_.push_back(got); });
  }
  // Releases the pieces, and returns the results so far.
  std::vector<ErrorCode> Collect() {
    scheduler_.RunFor(absl::Seconds(1));
    std::vector<ErrorCode> codes;
    for (const auto& each : std::exchange(results_, {}))
      codes.push_back(CodeOf(each.status()));
    return codes;
  }
  static std::vector<ErrorCode> Successes(size_t count) {
    return std::vector<ErrorCode>(count, ErrorCode::kUnspecified);
  }

  support::SimScheduler scheduler_{1};
  support::SimEventLoop loop_{&scheduler_};
  object::SimStore store_{&loop_, 1};
  BlockCache cache_{{.store = &store_,
                     .bytes_max = 4 * kCost,
                     .downloads_max = 3,
                     .waiters_max = 100}};
  std::vector<absl::StatusOr<BlockCache::Held>> results_;
};

TEST_F(BlockCacheTest, ReadersOfAPieceShareItsDownload) {
  Ask(0);
  Ask(0);
  EXPECT_EQ(Collect(), Successes(2));
  Ask(0);
  EXPECT_EQ(results_.size(), 1);
  EXPECT_EQ(store_.gets, 1);
}

TEST_F(BlockCacheTest, ReadersWaitForTheMemoryThatOthersHold) {
  for (int i = 0; i < 100; ++i) Ask(i);
  EXPECT_EQ(store_.gets, 3);
  for (int round = 0; round < 25; ++round) {
    ASSERT_EQ(Collect(), Successes(4));
    ASSERT_LE(cache_.bytes(), 4 * kCost);
  }
}

TEST_F(BlockCacheTest, ConsecutivePiecesShareARequestButNotTheirDamage) {
  store_.objects["a"][0] = 'y';
  EXPECT_FALSE(cache_.TryGetAhead({Piece(0), Piece(1), Piece(2)}));
  Ask(0);
  Ask(1);
  EXPECT_EQ(store_.gets, 1);
  EXPECT_THAT(Collect(), testing::ElementsAre(ErrorCode::kUnspecified,
                                              ErrorCode::kCorruptRecord));
  EXPECT_EQ(cache_.bytes(), kCost);
}

TEST_F(BlockCacheTest, TooManyWaitersAreRefused) {
  for (int i = 0; i < 101; ++i) Ask(0);
  EXPECT_THAT(results_, testing::ElementsAre(
                            support::HasErrorCode(ErrorCode::kOverloaded)));
}

TEST_F(BlockCacheTest, APieceAboveTheLimitIsLoadedAlone) {
  Ask(0);
  Ask(1, 50'000);
  Ask(99);
  for (int round = 0; round < 3; ++round) ASSERT_EQ(Collect(), Successes(1));
}

TEST_F(BlockCacheTest, ReadAheadTakesAtMostHalfOfTheMemory) {
  for (int i = 0; i < 3; ++i)
    EXPECT_EQ(cache_.TryGetAhead(Piece(i), nullptr), i < 2);
  Ask(0);
  EXPECT_TRUE(cache_.TryGetAhead(Piece(2), nullptr));
}

TEST_F(BlockCacheTest, OnlyLastingDamageIsCorruption) {
  store_.objects["a"][0] = 'y';
  Ask(0);
  EXPECT_EQ(Collect(), std::vector{ErrorCode::kCorruptRecord});
  store_.away = true;
  Ask(0);
  EXPECT_EQ(Collect(), std::vector{ErrorCode::kRemoteUnavailable});
  store_.away = false;
  store_.gets = 0;
  Ask(0);
  ASSERT_TRUE(
      scheduler_.RunUntil([&] { return store_.gets == 2; }, absl::Seconds(1)));
  store_.objects["a"][0] = 'x';
  EXPECT_EQ(Collect(), Successes(1));
}

}  // namespace
}  // namespace barnabas::remote
