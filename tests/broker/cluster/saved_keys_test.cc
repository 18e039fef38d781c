#include "broker/cluster/saved_keys.h"

#include <optional>

#include "storage/log/checkpoint_file.h"
#include "tests/support/fault_files.h"
#include "tests/support/matchers.h"

namespace barnabas::broker {
namespace {

class SavedKeysTest : public testing::Test {
 protected:
  static constexpr char kPath[] = "/d/issuer-keys-75a11da44c802486";

  void SetUp() override { ASSERT_OK(files_.CreateDirectory("/d")); }

  support::FaultFiles files_;
  bool permitted_ = true;
  SavedKeys saved_{{&files_, "/d", [this] { return permitted_; }}, {}};
};

TEST_F(SavedKeysTest, WritesVersion1OnceTheLevelPermitsIt) {
  permitted_ = false;
  ASSERT_OK(saved_.Save("{}"));
  EXPECT_FALSE(files_.Exists(kPath));
  permitted_ = true;
  ASSERT_OK(saved_.Save("{}"));
  EXPECT_EQ(log::ReadSmallFile(&files_, kPath).value(),
            "version=1\nkeys=e30=\nchecksum=5b99a55e\n");
}

TEST_F(SavedKeysTest, RefusesADamagedFile) {
  ASSERT_OK(saved_.Save("{}"));
  files_.FlipBits(kPath, 16, 1);
  EXPECT_THAT(saved_.Read(), support::HasErrorCode(ErrorCode::kCorruptLog));
}

TEST_F(SavedKeysTest, AFullDiskKeepsNoWithdrawnKey) {
  ASSERT_OK(saved_.Save("old"));
  files_.plan()->SetCapacity(0);
  EXPECT_FALSE(saved_.Save("new").ok());
  EXPECT_EQ(saved_.Read().value(), std::nullopt);
  files_.plan()->SetCapacity(std::nullopt);
  EXPECT_OK(saved_.Save("new"));
  EXPECT_EQ(saved_.Read().value(), "new");
}

}  // namespace

}  // namespace barnabas::broker
