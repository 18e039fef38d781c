#include "metadata/image/data_origin.h"

#include <gtest/gtest.h>

#include <string>

#include "metadata/image/cluster_delta.h"
#include "metadata/image/snapshot.h"
#include "tests/metadata/image/image_builder.h"
#include "tests/support/matchers.h"

namespace barnabas::image {
namespace {

// Returns a cluster in which broker 100 has the directory TestId(100).
ClusterImage ImageOfFirstStart(const std::string& id) {
  internal::v1::MetadataEntry entry;
  auto* const bootstrap = entry.add_records()->mutable_bootstrap();
  bootstrap->set_cluster_id(TestId(1).ToString());
  bootstrap->set_first_start_id(id);
  ClusterDelta delta{ClusterImage()};
  EXPECT_OK(delta.Replay(entry, LogIndex(0), Term(0)));
  auto* const broker = entry.mutable_records(0)->mutable_register_broker();
  broker->set_broker_id(100);
  broker->set_incarnation_id(TestId(2).ToString());
  broker->set_directory_id(TestId(100).ToString());
  EXPECT_OK(delta.Replay(entry, LogIndex(1), Term(1)));
  return delta.Apply();
}

TEST(DataOriginTest, FollowsItsTable) {
  const std::string one = TestId(11).ToString();
  const std::string other = TestId(12).ToString();
  const struct {
    std::string broker;
    std::string metadata;
    bool registered;
    bool has_partitions;
    bool accepted;
  } rows[] = {
      {one, one, false, true, true}, {one, other, true, false, false},
      {one, "", true, true, true},   {one, "", false, false, true},
      {one, "", false, true, false}, {"", one, true, true, true},
      {"", one, false, false, true}, {"", one, false, true, false},
      {"", "", false, true, true},
  };
  for (const auto& row : rows) {
    internal::v1::DataOrigin origin;
    origin.set_first_start_id(row.broker);
    origin.set_directory_id(TestId(row.registered ? 100 : 99).ToString());
    origin.set_has_partitions(row.has_partitions);
    const ClusterImage image = ImageOfFirstStart(row.metadata);
    SCOPED_TRACE(&row - rows);
    EXPECT_EQ(CheckDataOrigin(image, BrokerId(100), origin).ok(), row.accepted);
    EXPECT_EQ(CheckFirstStartId(image, origin).ok(), row.metadata != other);
  }
}

TEST(DataOriginTest, ASnapshotKeepsTheFirstStartId) {
  ASSERT_OK_AND_ASSIGN(
      const ClusterImage image,
      ReplaySnapshot(SnapshotOf(ImageOfFirstStart(TestId(11).ToString()))));
  EXPECT_EQ(image.first_start_id(), TestId(11));
}

}  // namespace
}  // namespace barnabas::image
