#include "storage/log/deleted_segments.h"

#include <gtest/gtest.h>

#include <cerrno>
#include <memory>
#include <string>

#include "storage/log/file_names.h"
#include "storage/log/format.h"
#include "tests/support/batches.h"
#include "tests/support/fault_files.h"
#include "tests/support/matchers.h"

namespace barnabas::log {
namespace {

class DeletedSegmentsTest : public testing::Test {
 protected:
  std::shared_ptr<Segment> Make(int64_t base) {
    return CreateSegment(&files_, ".", Offset(base), 0).value();
  }

  support::FaultFiles files_;
  DeletedSegments deleted_{&files_, "."};
};

TEST_F(DeletedSegmentsTest, WithoutDelayTheFilesAreRemovedAtOnce) {
  ASSERT_OK(deleted_.Add(Make(5), 100, 0));
  EXPECT_TRUE(files_.List(".").value().empty());
  EXPECT_EQ(deleted_.Take(1000), nullptr);
}

TEST_F(DeletedSegmentsTest, WithADelayTheFilesAreRemovedAfterIt) {
  ASSERT_OK(deleted_.Add(Make(5), 100, 50));
  EXPECT_FALSE(files_.Exists("00000000000000000005.log"));
  EXPECT_TRUE(files_.Exists("00000000000000000005.log.deleted"));
  EXPECT_EQ(deleted_.Take(149), nullptr);
  auto remove = deleted_.Take(150);
  ASSERT_NE(remove, nullptr);
  EXPECT_EQ(deleted_.Take(150), nullptr);
  EXPECT_TRUE(files_.Exists("00000000000000000005.log.deleted"));
  remove();
  EXPECT_TRUE(files_.List(".").value().empty());
}

TEST_F(DeletedSegmentsTest, TheWriterLeavesSmallFilesToTheTaskToo) {
  for (const std::string_view suffix : {kSnapshotSuffix, kAbortedIndexSuffix}) {
    const std::string name = FileName(Offset(5), suffix);
    ASSERT_OK(files_.Open(name, env::OpenMode::kCreateNew));
    ASSERT_OK(deleted_.Add(Make(5), 100, 50));
    EXPECT_TRUE(files_.Exists(name + ".deleted"));
    deleted_.Take(150)();
    EXPECT_TRUE(files_.List(".").value().empty());
  }
}

TEST_F(DeletedSegmentsTest, WithoutSpaceForRenamingTheFilesAreRemovedAtOnce) {
  for (const char* part : {".log", ".index"}) {
    const std::shared_ptr<Segment> segment = Make(5);
    files_.plan()->Fail({.action = support::FileAction::kRename,
                         .path_part = part,
                         .error = ENOSPC});
    EXPECT_OK(deleted_.Add(segment, 100, 50));
    EXPECT_TRUE(files_.List(".").value().empty()) << part;
  }
}

TEST_F(DeletedSegmentsTest, FilesAboveTheLimitAreRemovedAtOnce) {
  const std::shared_ptr<Segment> segment = Make(5);
  for (size_t i = 0; i <= DeletedSegments::kWaitingMax; ++i) {
    deleted_.AddRenamed({segment}, 0, 1000);
  }
  EXPECT_NE(deleted_.Take(1), nullptr);
  EXPECT_EQ(deleted_.Take(1), nullptr);
}

TEST_F(DeletedSegmentsTest, ReadersContinueWithRemovedFiles) {
  const std::shared_ptr<Segment> segment = Make(5);
  const std::string batch =
      support::Stored(support::SimpleBatch(2), Offset(5), LeaderEpoch(0));
  const std::string_view parts[] = {batch};
  ASSERT_OK(segment->Append(support::HeaderOf(batch), parts, 100, 4096));
  ASSERT_OK(deleted_.Add(segment, 0, 1));
  deleted_.Take(1)();
  ASSERT_OK_AND_ASSIGN(const auto header, segment->HeaderAt(0));
  EXPECT_EQ(header.base_offset, Offset(5));
}

}  // namespace
}  // namespace barnabas::log
