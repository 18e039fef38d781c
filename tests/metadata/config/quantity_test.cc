#include "metadata/config/quantity.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <limits>

namespace barnabas::config {
namespace {

TEST(Quantity, DurationsBecomeMilliseconds) {
  EXPECT_EQ(ParseMilliseconds("250"), 250);
  EXPECT_EQ(ParseMilliseconds("-1"), -1);
  EXPECT_EQ(ParseMilliseconds("250ms"), 250);
  EXPECT_EQ(ParseMilliseconds("30s"), 30'000);
  EXPECT_EQ(ParseMilliseconds("5m"), 300'000);
  EXPECT_EQ(ParseMilliseconds("2h"), 7'200'000);
  EXPECT_EQ(ParseMilliseconds("7d"), 604'800'000);
}

TEST(Quantity, SizesBecomeBytes) {
  EXPECT_EQ(ParseBytes("512"), 512);
  EXPECT_EQ(ParseBytes("1KiB"), 1024);
  EXPECT_EQ(ParseBytes("64MiB"), 64 * 1024 * 1024);
  EXPECT_EQ(ParseBytes("1GB"), 1'000'000'000);
  EXPECT_EQ(ParseBytes("1TiB"), int64_t{1} << 40);
}

TEST(Quantity, OtherTextsAreRefused) {
  for (const char* text :
       {"", "s", "30 s", "30S", "1M", "1.5", "1.5ms", "1us", "thirty", "30ss",
        "30MiB", "- 1", "9223372036854775807s", "99999999999999999999"}) {
    SCOPED_TRACE(text);
    EXPECT_EQ(ParseMilliseconds(text), std::nullopt);
  }
  EXPECT_EQ(ParseBytes("1.5"), std::nullopt);
  EXPECT_EQ(ParseBytes("30s"), std::nullopt);
  EXPECT_EQ(ParseInteger("12x"), std::nullopt);
  EXPECT_EQ(ParseInteger("+1"), std::nullopt);
}

TEST(Quantity, TheLargestNumberFits) {
  EXPECT_EQ(ParseMilliseconds("9223372036854775807"),
            std::numeric_limits<int64_t>::max());
}

TEST(Quantity, AcceptsTheUnitsAndFractionsOfFlags) {
  EXPECT_EQ(ParseBytes("64mib"), 64 << 20);
  EXPECT_EQ(ParseBytes("1.5GiB"), 3 << 29);
  EXPECT_EQ(ParseBytes("1Gi"), 1 << 30);
  EXPECT_EQ(ParseBytes("500kB"), 500'000);
  EXPECT_EQ(ParseMilliseconds("1.5s"), 1500);
  EXPECT_EQ(ParseMilliseconds("0.7d"), 60'480'000);
  EXPECT_EQ(ParseMilliseconds("2000us"), 2);
}

}  // namespace
}  // namespace barnabas::config
