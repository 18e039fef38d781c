// Tests of the interpretation of failed forwarded calls.
#include "broker/cluster/forward_verdict.h"

#include <gtest/gtest.h>

#include <memory>

#include "metadata/image/image_parts.h"
#include "proto/types/error.h"
#include "tests/support/matchers.h"

namespace barnabas::broker {
namespace {

using support::HasErrorCode;

TEST(ForwardVerdictTest, RetriesIfNothingWasSentOrTheControllerDoesNotLead) {
  for (const absl::Status& status :
       {absl::UnavailableError("failed to connect to all addresses"),
        MakeError(ErrorCode::kNotController, "it follows"),
        MakeError(ErrorCode::kShuttingDown, "it stops"),
        MakeError(ErrorCode::kControllerNotAvailable, "nobody leads")}) {
    EXPECT_EQ(ClassifyFailure(status), ForwardVerdict::kAskAnother) << status;
  }
}

TEST(ForwardVerdictTest, ASentRequestWithoutResponseIsLost) {
  for (const absl::Status& status :
       {absl::UnavailableError("Socket closed"), absl::CancelledError(),
        MakeError(ErrorCode::kRequestTimedOut, "it was replaced")}) {
    EXPECT_EQ(ClassifyFailure(status), ForwardVerdict::kLost) << status;
  }
}

TEST(ForwardVerdictTest, AResponseAndTheDeadlineAreFinal) {
  for (const absl::Status& status :
       {absl::DeadlineExceededError(""),
        MakeError(ErrorCode::kTopicAlreadyExists, "it is there")}) {
    EXPECT_EQ(ClassifyFailure(status), ForwardVerdict::kFinal) << status;
  }
}

TEST(ForwardVerdictTest, OnlyALostWriteHasAnUnknownOutcome) {
  const absl::Status broken = absl::UnavailableError("Socket closed");
  EXPECT_THAT(ExplainFailure(broken, "c:1", /*write=*/true),
              HasErrorCode(ErrorCode::kRequestTimedOut));
  EXPECT_THAT(ExplainFailure(broken, "c:1", /*write=*/false),
              HasErrorCode(ErrorCode::kControllerNotAvailable));
  const absl::Status own = MakeError(ErrorCode::kTopicAlreadyExists, "x");
  EXPECT_EQ(ExplainFailure(own, "c:1", /*write=*/true), own);
}

TEST(ForwardVerdictTest, DelaysGrowToALimit) {
  EXPECT_LT(RetryDelay(0), RetryDelay(1));
  EXPECT_EQ(RetryDelay(20), RetryDelay(1000));
}

image::ClusterImage VerdictImage(int64_t version, int32_t term) {
  auto parts = std::make_shared<image::ImageParts>();
  parts->version = LogIndex(version);
  parts->term = Term(term);
  return image::ClusterImage(parts);
}

TEST(ForwardVerdictTest, OnlyEntriesOfTheNextLeaderProveThatAWriteWasLost) {
  const auto outcome = [](int64_t version, int32_t term) {
    return OutcomeOf(LogIndex(10), Term(3), VerdictImage(version, term));
  };
  EXPECT_EQ(outcome(10, 3), LostWrite::kNotKnownYet);
  EXPECT_EQ(outcome(11, 3), LostWrite::kNotKnownYet);
  // This could be the write and an empty entry.
  EXPECT_EQ(outcome(12, 3), LostWrite::kNotKnownYet);
  EXPECT_EQ(outcome(12, 4), LostWrite::kHadNoEffect);
  EXPECT_EQ(outcome(13, 4), LostWrite::kMayHaveHad);
  EXPECT_EQ(outcome(13, 3), LostWrite::kMayHaveHad);
}

}  // namespace
}  // namespace barnabas::broker
