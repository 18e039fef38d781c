#include "broker/archive/catalog.h"

#include <gtest/gtest.h>

#include "broker/archive/cuts.h"
#include "broker/archive/restore_plan.h"
#include "metadata/image/features.h"
#include "proto/types/error.h"
#include "tests/metadata/image/image_builder.h"

namespace barnabas::archive {
namespace {

class CatalogTest : public testing::Test {
 protected:
  // The time of a point equals its version.
  void AddPoint(int64_t version, int64_t previous, bool complete = true) {
    catalog_.Add(
        PointName{version, previous, version, 7, 1, complete, "ab"}.ToString());
  }
  int64_t RootBefore(int64_t time_ms) const {
    return catalog_.ChooseRoot(builder_.image(), {time_ms, 100})
        .value_or(PointName())
        .version;
  }
  ErrorCode Owner() const {
    return CodeOf(catalog_.CheckOwner(builder_.image()));
  }

  // This cluster has the point 0. A rehearsal has the claim 500 and a point.
  void AddRehearsal() {
    catalog_.Add(ClaimOf(builder_.image()));
    catalog_.Add(PointName{0, 0, 1, SpanAt(builder_.image(), 0).value_or(0), 1,
                           true, "ab"}
                     .ToString());
    catalog_.Add(
        ClaimName(500, builder_.image().cluster_id(), image::TestId(9)));
    AddPoint(510, 0);
  }
  void Revoke() {
    Revocation revocation =
        catalog_.PlanRevocation(builder_.image(), 50).value();
    catalog_.Add(revocation.ToString());
    EXPECT_EQ(Owner(), ErrorCode::kWrongIdentity);
    revocation.is_final = true;
    catalog_.Add(revocation.ToString());
  }

  image::ImageBuilder builder_{image::kRemoteLevel};
  Catalog catalog_;
};

TEST_F(CatalogTest, NamesKeepTheirFormat) {
  EXPECT_EQ((PointName{9, 7, 1000, 5, 20, true, "ab"}.ToString()),
            "points/00000000000000000009-7-1000-5-20-complete-ab");
  EXPECT_EQ((Revocation{5, 9, 1000, true}.ToString()),
            "claims/00000000000000000005-revoked-9-1000");
  EXPECT_EQ(FloorName(9), "floors/00000000000000000009");
  EXPECT_EQ(BundleName(9, 255),
            "bundles/00000000000000000009-00000000000000ff");
}

TEST_F(CatalogTest, ARootIsCompleteCommittedAndOutsideTheWindow) {
  AddPoint(10, 0);
  AddPoint(20, 10);
  AddPoint(30, 10, /*complete=*/false);
  AddPoint(40, 30);
  AddPoint(50, 40);
  EXPECT_EQ(RootBefore(9), 0);
  EXPECT_EQ(RootBefore(39), 10);
  EXPECT_EQ(RootBefore(99), 40);
}

TEST_F(CatalogTest, AWrongTimeNeitherShortensNorStopsTheWindow) {
  catalog_.Add(PointName{5, 0, 9999, 7, 1, true, "ab"}.ToString());
  AddPoint(10, 5);
  AddPoint(20, 10);
  catalog_.Add(PointName{30, 20, 1, 7, 1, true, "ab"}.ToString());
  AddPoint(40, 30);
  EXPECT_EQ(RootBefore(15), 10);
  EXPECT_EQ(RootBefore(25), 30);
}

TEST_F(CatalogTest, RootsFollowTheClaim) {
  AddPoint(10, 0);
  AddPoint(20, 10);
  builder_.Add(
      [](auto& record) { record.mutable_remote_store()->set_restored_at(30); });
  EXPECT_EQ(RootBefore(99), 0);
}

TEST_F(CatalogTest, TheRestoreOfATopicKeepsItsPoint) {
  AddPoint(10, 0);
  AddPoint(20, 10);
  AddPoint(30, 20);
  builder_.Add([](auto& record) {
    v1::Mirror& mirror = *record.mutable_mirror()->mutable_mirror();
    mirror.set_name("__restore.orders");
    mirror.set_source("backup:10");
    mirror.set_source_cluster_id("backup:");
  });
  EXPECT_EQ(RootBefore(99), 10);
}

TEST_F(CatalogTest, ARestoreUsesNoPointBelowTheFloor) {
  AddPoint(10, 0);
  AddPoint(20, 10);
  AddPoint(30, 20, /*complete=*/false);
  catalog_.Add(FloorName(20));
  EXPECT_FALSE(catalog_.ChoosePoint(19, /*partial=*/true).ok());
  EXPECT_EQ(catalog_.ChoosePoint(99, /*partial=*/false)->version, 20);
  EXPECT_EQ(catalog_.ChoosePoint(99, /*partial=*/true)->version, 30);
}

TEST_F(CatalogTest, OnlyTheNewestClaimOwnsTheStore) {
  EXPECT_EQ(Owner(), ErrorCode::kRemoteUnavailable);
  catalog_.Add(ClaimOf(builder_.image()));
  EXPECT_TRUE(catalog_.CheckOwner(builder_.image()).ok());
  catalog_.Add(ClaimName(5, builder_.image().cluster_id(), image::TestId(9)));
  EXPECT_EQ(Owner(), ErrorCode::kWrongIdentity);
}

TEST_F(CatalogTest, ARevocationAlsoHidesALatePointAndFloor) {
  AddRehearsal();
  const int64_t next_claim = NextClaim(catalog_);
  Revoke();
  AddPoint(520, 510);
  catalog_.Add(FloorName(510));
  EXPECT_TRUE(catalog_.CheckOwner(builder_.image()).ok());
  EXPECT_EQ(catalog_.ChoosePoint(999, /*partial=*/true)->version, 0);
  EXPECT_GE(NextClaim(catalog_), next_claim);
  EXPECT_EQ(catalog_.RevokedFrom(builder_.image(), {509, 999}), INT64_MAX);
  EXPECT_EQ(catalog_.RevokedFrom(builder_.image(), {510, 999}), 500);
}

TEST_F(CatalogTest, TheOwnerCanUseRevokedVersionsLater) {
  AddRehearsal();
  Revoke();
  catalog_.Add(FloorName(505));
  catalog_.Add(PointName{505, 1, 86'400'000, 7, 1, true, "ab"}.ToString());
  EXPECT_EQ(catalog_.points.back().version, 505);
  EXPECT_EQ(catalog_.floor, 505);
}

TEST_F(CatalogTest, TheFirstStepOfARevocationStopsTheRehearsal) {
  builder_.Add([](auto& record) {
    record.mutable_remote_store()->set_restored_at(500);
  });
  catalog_.Add(ClaimOf(builder_.image()));
  ASSERT_TRUE(catalog_.CheckOwner(builder_.image()).ok());
  catalog_.Add(Revocation{500, 510, 50, /*is_final=*/false}.ToString());
  EXPECT_EQ(Owner(), ErrorCode::kWrongIdentity);
}

TEST_F(CatalogTest, AClusterThatDeletesObjectsKeepsTheStore) {
  AddRehearsal();
  catalog_.Add(FloorName(510));
  EXPECT_FALSE(catalog_.PlanRevocation(builder_.image(), 50).ok());
}

TEST_F(CatalogTest, AnOldCopyOfTheOwnerCannotTakeTheStoreBack) {
  AddRehearsal();
  AddPoint(400, 0);
  EXPECT_FALSE(catalog_.PlanRevocation(builder_.image(), 50).ok());
}

TEST(IsCovered, ACompletePartitionReachesItsEnd) {
  Point point;
  Cut& cut = *point.add_partitions();
  cut.set_end(9);
  cut.set_coverage(Cut::COVERAGE_PARTIAL);
  EXPECT_TRUE(IsCovered(point));
  cut.set_coverage(Cut::COVERAGE_COMPLETE);
  EXPECT_FALSE(IsCovered(point));
  cut.mutable_chain()->set_end(9);
  cut.mutable_chain()->set_pieces(1);
  EXPECT_FALSE(IsCovered(point));
  cut.add_pieces()->set_end(9);
  EXPECT_TRUE(IsCovered(point));
}

TEST(GarbageRule, KeepsAllThatALaterCommitCanName) {
  Point root;
  root.set_base_version(7);
  Cut& cut = *root.add_partitions();
  cut.set_topic_id(image::TestId(1).ToString());
  cut.mutable_remote()->set_version(5);
  const auto name = [](int topic, const char* partition, const char* stamp) {
    return image::TestId(topic).ToString() + partition + std::string(19, '0') +
           stamp + "-" + std::string(16, 'a') + "-" + std::string(64, 'b');
  };
  GarbageRule rule(8, root, {{name(1, "/0/", "3"), 1}});
  for (const std::string& each :
       {name(1, "/0/", "4"), name(2, "/0/", "6"), BundleName(7, 1)})
    EXPECT_TRUE(rule.IsGarbage(each)) << each;
  for (const std::string& each :
       {name(1, "/0/", "3"), name(1, "/0/", "5"), name(1, "/1/", "1"),
        name(2, "/0/", "7"), BundleName(8, 1), FloorName(8),
        "other/" + BundleName(1, 1), "other/" + name(2, "/0/", "1"),
        name(1, "/0/", "4") + ".bak", BundleName(7, 1) + ".bak",
        FloorName(7) + ".bak",
        PointName{7, 0, 1, 7, 1, true, "ab.bak"}.ToString(),
        std::string("notes.txt")})
    EXPECT_FALSE(rule.IsGarbage(each)) << each;
  rule.Spare(KeyOf(cut));
  EXPECT_FALSE(rule.IsGarbage(name(1, "/0/", "4")));
  rule.DropFrom(9);
  EXPECT_TRUE(rule.IsGarbage(name(1, "/0/", "9")));
  EXPECT_FALSE(rule.IsGarbage(BundleName(8, 1)));
  EXPECT_FALSE(rule.IsGarbage(Revocation{9, 9, 1, true}.ToString()));
}

}  // namespace
}  // namespace barnabas::archive
