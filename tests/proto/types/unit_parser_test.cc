#include "proto/types/unit_parser.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <optional>

namespace barnabas {
namespace {

TEST(UnitParserTest, WholeNumbersStayExact) {
  EXPECT_EQ(SizeFromText("9223372036854775807B"), INT64_MAX);
  EXPECT_EQ(SizeFromText("-9223372036854775808"), INT64_MIN);
  EXPECT_EQ(SizeFromText("9007199254740993KB"), 9'007'199'254'740'993'000);
  EXPECT_EQ(DurationFromText("9223372036854775807", "ms"),
            absl::Milliseconds(INT64_MAX));
}

TEST(UnitParserTest, RoundsToWholeBytes) {
  EXPECT_EQ(SizeFromText("0.1Ki"), 102);
  EXPECT_EQ(SizeFromText(".2kib"), 205);
  EXPECT_EQ(SizeFromText("2.M"), 2'000'000);
}

TEST(UnitParserTest, RefusesOtherSizes) {
  for (const char* text :
       {"", ".", "-", "k", "1 k", "+1", "1e3", "1.2.3", "1-2", "inf", "0x10",
        "1iB", "1bb", "-0.9B", "8388608Ti", "9223372036854775808"}) {
    EXPECT_EQ(SizeFromText(text), std::nullopt) << text;
  }
}

TEST(UnitParserTest, TheDefaultUnitAppliesOnlyWithoutAUnit) {
  EXPECT_EQ(DurationFromText("0.25", "s"), absl::Milliseconds(250));
  EXPECT_EQ(DurationFromText("0.25ms", "s"), absl::Microseconds(250));
  EXPECT_EQ(DurationFromText("1w", "s"), std::nullopt);
}

TEST(UnitParserTest, ADurationThatDoesNotFitIsInfinite) {
  EXPECT_EQ(DurationFromText("99999999999999999999", "s"),
            absl::InfiniteDuration());
}

}  // namespace
}  // namespace barnabas
