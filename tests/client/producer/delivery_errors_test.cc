#include "client/producer/delivery_errors.h"

#include <gtest/gtest.h>

#include "proto/types/error.h"

namespace barnabas::client {
namespace {

const absl::Status& RefusalOf() {
  static const absl::Status refused =
      MakeError(ErrorCode::kDiskFull, "the disk is full", "free space");
  return refused;
}

TEST(DeliveryErrorsTest, WithoutARefusalTheTimeIsOver) {
  const absl::Status error = ExpiryOf(absl::OkStatus(), absl::Seconds(3));
  EXPECT_EQ(CodeOf(error), ErrorCode::kRequestTimedOut);
  EXPECT_EQ(error.message(), "not acknowledged within 3s");
}

TEST(DeliveryErrorsTest, ARefusalIsTheReasonForAnExpiry) {
  const absl::Status error = ExpiryOf(RefusalOf(), absl::Seconds(3));
  EXPECT_EQ(CodeOf(error), ErrorCode::kDiskFull);
  EXPECT_EQ(error.message(), "not acknowledged within 3s: the disk is full");
}

TEST(DeliveryErrorsTest, ARecordInDoubtIsNotReportedAsRefused) {
  const absl::Status error = PerhapsStored(RefusalOf());
  EXPECT_EQ(CodeOf(error), ErrorCode::kRequestTimedOut);
  EXPECT_NE(error.message().find("the disk is full"), absl::string_view::npos);
  EXPECT_NE(error.message().find("may have been stored"),
            absl::string_view::npos);
  EXPECT_EQ(HintOf(error), "free space");
}

}  // namespace
}  // namespace barnabas::client
