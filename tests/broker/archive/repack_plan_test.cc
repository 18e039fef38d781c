#include "broker/archive/repack_plan.h"

#include <gtest/gtest.h>

#include "storage/record/crc32c.h"

namespace barnabas::archive {
namespace {

class RepackPlanTest : public testing::Test {
 protected:
  using Indexes = std::vector<std::vector<int>>;

  // Adds a bundle of dead bytes and one piece of the letter x.
  void Add(int64_t time_ms, int dead, int live) {
    internal::v1::Piece& piece = *point_.add_partitions()->add_pieces();
    piece.set_bundle(point_.bundles_size());
    piece.set_position(dead);
    piece.set_size(live);
    piece.set_crc(record::Crc32c(std::string(live, 'x')));
    internal::v1::Bundle& bundle = *point_.add_bundles();
    bundle.set_size(dead + live);
    bundle.set_time_ms(time_ms);
  }
  std::vector<RepackGroup> Groups() const {
    return PlanRepack(point_,
                      {.now_ms = 100, .age_ms_min = 10, .bundle_bytes = 800});
  }
  Indexes Planned() const {
    Indexes indexes;
    for (const RepackGroup& group : Groups()) {
      indexes.emplace_back();
      for (const LiveBundle& each : group) indexes.back().push_back(each.index);
    }
    return indexes;
  }

  Point point_;
};

TEST_F(RepackPlanTest, TakesOldBundlesWithDeadBytesOldestFirst) {
  Add(50, 1, 400);
  Add(95, 1, 400);
  Add(10, 0, 400);
  Add(9999, 1, 400);
  Add(0, 1, 400);
  EXPECT_EQ(Planned(), (Indexes{{4, 0}, {3}}));
}

TEST_F(RepackPlanTest, MergesOnlyManySmallBundles) {
  for (int i = 1; i < kSmallBundlesMin; ++i) Add(0, 0, 1);
  EXPECT_EQ(Planned(), Indexes());
  for (int i = 0; i < kRepackSourcesMax; ++i) Add(0, 0, 1);
  EXPECT_EQ(Planned().at(0).size(), kRepackSourcesMax);
}

TEST_F(RepackPlanTest, JoinsOnlyBundlesOfSimilarSizes) {
  Add(0, 0, 90);
  Add(0, 1, 90);
  for (int i = 0; i < kSmallBundlesMin; ++i) Add(0, 0, 1);
  EXPECT_EQ(Planned().at(0), std::vector<int>{1});
  EXPECT_EQ(Planned().at(1).size(), kSmallBundlesMin);
}

TEST_F(RepackPlanTest, CopiesABoundedAmountButAtLeastOneBundle) {
  for (int i = 0; i < 20; ++i) Add(5, 1, 800);
  EXPECT_EQ(Planned().size(), kRepackedBundlesMax);
  Add(0, 1, 9000);
  EXPECT_EQ(Planned(), Indexes{{20}});
}

TEST_F(RepackPlanTest, ExtractsOnlyIntactPieces) {
  Add(0, 5, 3);
  const LiveBundle source = Groups().at(0).at(0);
  EXPECT_EQ(ExtractPieces(point_, source, "xxx"), "xxx");
  EXPECT_EQ(ExtractPieces(point_, source, "xyx"), std::nullopt);
  EXPECT_EQ(ExtractPieces(point_, source, "xx"), std::nullopt);
}

}  // namespace
}  // namespace barnabas::archive
