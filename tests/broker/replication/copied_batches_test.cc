#include "broker/replication/copied_batches.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/support/batches.h"
#include "tests/support/matchers.h"

namespace barnabas::broker {
namespace {

// A frame with the sessions 0 to 2, which have one batch each.
class CopiedBatchesTest : public testing::Test {
 protected:
  CopiedBatchesTest() {
    for (uint32_t session = 0; session < 3; ++session) {
      const std::string batch =
          support::SimpleBatch(static_cast<int>(session) + 1);
      internal::v1::ReplicatedPart* const part = frame_.add_parts();
      part->set_session(session);
      part->set_begin(10 * int64_t{session});
      part->set_bytes(std::ssize(batch));
      payload_ += batch;
    }
  }

  std::vector<CopiedPart> Read() const {
    return ReadCopiedBatches(frame_, {{payload_}, std::ssize(payload_)},
                             nullptr);
  }

  internal::v1::ReplicatedBatches frame_;
  std::string payload_;
};

TEST_F(CopiedBatchesTest, ADamagedPartDoesNotAffectTheOthers) {
  payload_[static_cast<size_t>(frame_.parts(0).bytes()) + 62] ^= 1;
  const std::vector<CopiedPart> parts = Read();
  ASSERT_EQ(parts.size(), 3u);
  EXPECT_OK(parts[0].batches);
  EXPECT_THAT(parts[1].batches,
              support::HasErrorCode(ErrorCode::kCorruptRecord));
  ASSERT_OK(parts[2].batches);
  EXPECT_EQ(parts[2].session, 2u);
  EXPECT_EQ(parts[2].batches->begin, Offset(20));
  EXPECT_EQ(parts[2].batches->batches.at(0).header.record_count, 3);
}

TEST_F(CopiedBatchesTest, APartMustLieInsideTheFrame) {
  for (const int64_t bytes : {int64_t{-1}, frame_.parts(2).bytes() + 1}) {
    frame_.mutable_parts(2)->set_bytes(bytes);
    EXPECT_THAT(Read().at(2).batches,
                support::HasErrorCode(ErrorCode::kProtocolError));
  }
}

}  // namespace
}  // namespace barnabas::broker
