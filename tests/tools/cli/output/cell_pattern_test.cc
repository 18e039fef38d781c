#include "tools/cli/output/cell_pattern.h"

#include <gtest/gtest.h>

#include <regex>
#include <string>

#include "tools/cli/frame/exit_code.h"

namespace barnabas::cli {
namespace {

constexpr char kLongName[] = "payments.card_authorisations.enriched.v2";

absl::StatusOr<bool> SearchCell(const std::string& pattern,
                                const std::string& cell) {
  return CellPattern::Compile(pattern).value().Search(cell);
}

TEST(CellPattern, AnswersForNestedRepetitionsAndLongCells) {
  EXPECT_FALSE(SearchCell(R"(^(\w+\.?)+-dlq$)", kLongName).value());
  EXPECT_TRUE(SearchCell("^a*$", std::string(1 << 20, 'a')).value());
  EXPECT_TRUE(SearchCell("^a*\r", std::string(1 << 20, 'a') + "\r").value());
}

TEST(CellPattern, PatternsOfEcmaScriptKeepTheirMeaning) {
  for (const char* pattern :
       {"^(?!a)", "a(?=b)", R"((a)\1)", "^.$", "^..$", R"(\s)", R"(\bb)",
        "\xff", R"(\xff)", "\u00e4|\u00f6", "[^a]", "[^][a]", "[]a]", "[[.a.]]",
        "[[=a=]]", "a{02}", "a$", R"(\B)", R"(\u0061)"}) {
    const std::regex expected(pattern);
    for (const char* cell : {"", "a", "aa", "ab", "x\xffx", "b", "a\n", "\r",
                             "\v", "\xff", "\u00e4"}) {
      EXPECT_EQ(SearchCell(pattern, cell).value(),
                std::regex_search(cell, expected))
          << pattern << " in " << cell;
    }
  }
}

TEST(CellPattern, EscapesOfRe2AreNeverPlainLetters) {
  EXPECT_TRUE(SearchCell(R"(\Alib\B)", "libc").value());
  EXPECT_EQ(ExitCodeOf(CellPattern::Compile(R"(\Alib(?!c))").status()), 2);
  EXPECT_TRUE(SearchCell(R"(\\A(?!c))", R"(\A)").value());
}

TEST(CellPattern, TheLimitOfStepsIsForOneCell) {
  const CellPattern pattern =
      CellPattern::Compile(".*(?!.*lib).*-dev$").value();
  for (int i = 0; i < 30; ++i)
    ASSERT_FALSE(pattern.Search(std::string(90, 'a')).value());
}

TEST(CellPattern, TheFallbackHasALimitOfSteps) {
  EXPECT_EQ(ExitCodeOf(SearchCell("(|){40}(?=x)", kLongName).status()), 2);
  EXPECT_EQ(ExitCodeOf(SearchCell(R"(^(\w+\.?)+-\1$)", kLongName).status()), 2);
  EXPECT_EQ(
      ExitCodeOf(SearchCell("(?=.*b)", std::string(1 << 20, 'a')).status()), 2);
}

TEST(CellPattern, TheFallbackHasALimitOfStack) {
  EXPECT_TRUE(SearchCell(R"((a).*\1)", std::string(1000, 'a')).value());
  EXPECT_EQ(
      ExitCodeOf(SearchCell(R"((a).*\1)", std::string(1 << 20, 'a')).status()),
      2);
}

TEST(CellPattern, RefusesDeeplyNestedPatterns) {
  EXPECT_EQ(
      ExitCodeOf(CellPattern::Compile(std::string(100'000, '(')).status()), 2);
}

}  // namespace
}  // namespace barnabas::cli
