#include "proto/types/json_string.h"

#include <gtest/gtest.h>

namespace barnabas {
namespace {

TEST(JsonStringTest, ShortEscapesChangeOnlyAscii) {
  EXPECT_EQ(JsonQuoted("\"\\\n\r\t\x01\x7f"), R"("\"\\\n\r\t\u0001\u007f")");
  EXPECT_EQ(JsonQuoted("\u00e4\u2028"), "\"\u00e4\u2028\"");
}

TEST(JsonStringTest, ALogLineHasNoLineBreak) {
  EXPECT_EQ(JsonQuoted("\n\\\u0085\u2028\u2029", JsonEscapes::kLogLine),
            R"("\u000a\\\u0085\u2028\u2029")");
}

}  // namespace
}  // namespace barnabas
