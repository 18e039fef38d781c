// Tests of the file "cluster-metadata".
#include "broker/cluster/saved_metadata.h"

#include <gtest/gtest.h>

#include "metadata/image/snapshot.h"
#include "metadata/image/snapshot_bytes.h"
#include "storage/log/checkpoint_file.h"
#include "tests/metadata/image/image_builder.h"
#include "tests/support/fault_files.h"
#include "tests/support/matchers.h"
#include "tests/support/sim_event_loop.h"

namespace barnabas::broker {
namespace {

class SavedMetadataTest : public ::testing::Test {
 protected:
  static constexpr char kPath[] = "/d/cluster-metadata";

  void SetUp() override {
    ASSERT_OK(files_.CreateDirectory("/d"));
    SaveAndStop(builder_.Broker(100).Topic("t", {{100}}).image());
  }

  void SaveAndStop(const image::ClusterImage& image) {
    SavedMetadata saved(deps_);
    saved.Save(image);
    writer_.Stop();
    saved.Flush();
    EXPECT_EQ(saved.image().version(), image.version());
  }
  image::ClusterImage Load() { return SavedMetadata(deps_).image(); }

  support::FaultFiles files_;
  support::SimScheduler scheduler_{1};
  support::SimEventLoop writer_{&scheduler_};
  image::ImageBuilder builder_;
  SavedMetadata::Deps deps_{&files_, &writer_, "/d",
                            builder_.image().cluster_id()};
};

TEST_F(SavedMetadataTest, TheNextRunHasTheImage) {
  EXPECT_TRUE(image::SameImage(Load(), builder_.image()));
  ASSERT_OK_AND_ASSIGN(const auto bytes, log::ReadSmallFile(&files_, kPath));
  EXPECT_EQ(bytes->substr(0, 12), std::string("BNBSMETA\1\0\0\0", 12));
  EXPECT_EQ(bytes->substr(16), image::SnapshotBytes(builder_.image()));
}

TEST_F(SavedMetadataTest, EveryDamagedByteIsNoticed) {
  const size_t size = 16 + image::SnapshotBytes(builder_.image()).size();
  for (size_t position = 0; position < size; position += 3) {
    files_.FlipBits(kPath, static_cast<int64_t>(position), 4);
    EXPECT_EQ(Load().version(), LogIndex(-1)) << position;
    files_.FlipBits(kPath, static_cast<int64_t>(position), 4);
  }
}

TEST_F(SavedMetadataTest, TheFileOfAnotherClusterIsIgnored) {
  deps_.cluster_id = image::TestId(12345);
  EXPECT_EQ(Load().version(), LogIndex(-1));
}

TEST_F(SavedMetadataTest, AFullDiskKeepsTheOlderFile) {
  const LogIndex older = builder_.image().version();
  files_.plan()->SetCapacity(1);
  SaveAndStop(builder_.Broker(101).image());
  EXPECT_EQ(Load().version(), older);
  EXPECT_FALSE(files_.Exists(std::string(kPath) + ".tmp"));
}

}  // namespace
}  // namespace barnabas::broker
