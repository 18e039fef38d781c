// Tests of the file "quorum-commit".
#include "controller/quorum/commit_file.h"

#include <gtest/gtest.h>

#include "storage/log/checkpoint_file.h"
#include "tests/support/fault_files.h"
#include "tests/support/matchers.h"

namespace barnabas::quorum {
namespace {

TEST(CommitFileTest, HasItsFormatAndIsIgnoredIfMissingOrDamaged) {
  support::FaultFiles files;
  ASSERT_OK(files.CreateDirectory("/d"));
  EXPECT_EQ(ReadKnownCommit(&files, "/d"), std::nullopt);
  const KnownCommit commit{{Term(6), LogIndex(41)}, Term(7)};
  ASSERT_OK(WriteKnownCommit(&files, "/d", commit));
  EXPECT_EQ(ReadKnownCommit(&files, "/d"), commit);
  ASSERT_OK_AND_ASSIGN(const auto text,
                       log::ReadSmallFile(&files, "/d/quorum-commit"));
  EXPECT_TRUE(text->starts_with(
      "version=1\nindex=41\nentry_term=6\nterm=7\nchecksum="));
  files.FlipBits("/d/quorum-commit", 16, 1);
  EXPECT_EQ(ReadKnownCommit(&files, "/d"), std::nullopt);
}

}  // namespace
}  // namespace barnabas::quorum
