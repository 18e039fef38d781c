#include "broker/requests/quota_buckets.h"

#include <gtest/gtest.h>

#include <string>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"

namespace barnabas::broker {
namespace {

access::AppliedQuota QuotaOfUser(const std::string& user, double rate = 1000) {
  return {{access::QuotaKey::Match::kNamed, user}, rate};
}

TEST(QuotaBucketsTest, ChargesWaitInTheirOrder) {
  QuotaBuckets buckets;
  for (const int seconds : {0, 1, 3, 5}) {
    EXPECT_EQ(buckets.Charge(QuotaOfUser("a"), 2000, {}).wait,
              absl::Seconds(seconds));
  }
  EXPECT_EQ(buckets.Charge(QuotaOfUser("b"), 1, {}).wait, absl::ZeroDuration());
  EXPECT_EQ(buckets.throttled(access::QuotaKind::kProducerBytes),
            absl::Seconds(7));
}

TEST(QuotaBucketsTest, AnIdleEntitySavesOneSecond) {
  QuotaBuckets buckets;
  buckets.Charge(QuotaOfUser("a"), 500, {});
  EXPECT_EQ(buckets.Charge(QuotaOfUser("a"), 0, absl::Hours(1)).available,
            1000);
}

TEST(QuotaBucketsTest, ARefusedChargeCostsNothing) {
  QuotaBuckets buckets;
  buckets.Charge(QuotaOfUser("a"), 3000, {});
  buckets.Charge(QuotaOfUser("a"), 3000, {}, absl::Seconds(1));
  EXPECT_EQ(buckets.Charge(QuotaOfUser("a"), 0, {}).wait, absl::Seconds(2));
}

TEST(QuotaBucketsTest, AHigherQuotaPaysTheDebtSooner) {
  QuotaBuckets buckets;
  buckets.Charge(QuotaOfUser("a"), 9000, {});
  EXPECT_EQ(buckets.Charge(QuotaOfUser("a", 8000), 0, {}).wait,
            absl::Seconds(1));
}

TEST(QuotaBucketsTest, EntitiesAboveTheLimitShareABucketUntilOthersAreFull) {
  QuotaBuckets buckets;
  for (size_t i = 0; i <= QuotaBuckets::kBucketsMax; ++i)
    buckets.Charge(QuotaOfUser(absl::StrCat(i)), 2000, {});
  EXPECT_EQ(buckets.Charge(QuotaOfUser("a"), 9000, {}).wait, absl::Seconds(1));
  EXPECT_EQ(buckets.Charge(QuotaOfUser("a"), 0, absl::Seconds(3)).available,
            1000);
}

}  // namespace

}  // namespace barnabas::broker
