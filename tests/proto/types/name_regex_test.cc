#include "proto/types/name_regex.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "proto/types/error.h"

namespace barnabas {
namespace {

auto Compile(const std::string& pattern) {
  return CompileNameRegex(pattern, ErrorCode::kInvalidPattern);
}

std::string Repeated(const std::string& text, int count) {
  std::string all;
  for (int i = 0; i < count; ++i) all += text + std::to_string(i) + "|";
  return all + "last";
}

TEST(NameRegexTest, UsualPatternsMatchAsciiNames) {
  for (const std::string& pattern :
       {std::string(R"([\pL\pN._-]{1,249})"), std::string("(?i)LAST"),
        std::string("lasté?"), std::string(R"(last\x{20ac}?)"),
        std::string(".{1,249}"), Repeated("orders-", 350)}) {
    const auto regex = Compile(pattern);
    ASSERT_TRUE(regex.ok()) << regex.status();
    EXPECT_TRUE(RE2::FullMatch("last", **regex)) << pattern;
    EXPECT_FALSE(RE2::FullMatch("", **regex)) << pattern;
  }
}

TEST(NameRegexTest, ExpensivePatternsAreRefused) {
  for (const std::string& pattern :
       {std::string(R"([\pLé]{1,249})"), std::string("([ab]?){1000}c"),
        Repeated(R"((?i)\pL)", 400),
        Repeated("a{999}b{999}c{999}|x{999}", 5)}) {
    const absl::Status status = Compile(pattern).status();
    EXPECT_EQ(CodeOf(status), ErrorCode::kInvalidPattern) << pattern;
    EXPECT_THAT(status.message(), testing::HasSubstr("too complex"));
  }
}

}  // namespace
}  // namespace barnabas
