#include "tools/cli/formats/field_text.h"

#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "proto/types/text.h"

namespace barnabas::cli {
namespace {

TEST(FieldText, DistinguishesUtf8FromOtherBytes) {
  EXPECT_TRUE(IsUtf8(""));
  EXPECT_TRUE(IsUtf8("plain"));
  EXPECT_TRUE(IsUtf8("Kl\xc3\xa4rchen \xf0\x9f\x8d\x8f"));
  EXPECT_FALSE(IsUtf8("\xff"));
  EXPECT_FALSE(IsUtf8("\xc3"));
  EXPECT_FALSE(IsUtf8("\xc0\x80")) << "overlong";
  EXPECT_FALSE(IsUtf8("\xed\xa0\x80")) << "surrogate";
  EXPECT_FALSE(IsUtf8("\xf4\x90\x80\x80")) << "beyond the last code point";
}

TEST(FieldText, KeepsAllBytesInJson) {
  for (const std::string& bytes :
       std::vector<std::string>{"", "text", std::string("\xff\x00\x01", 3)}) {
    const auto back = BytesOfJson(ToJson(BytesTree(bytes), false));
    ASSERT_TRUE(back.ok()) << back.status();
    EXPECT_EQ(*back, bytes);
  }
  const auto absent = BytesOfJson("null");
  ASSERT_TRUE(absent.ok());
  EXPECT_FALSE(absent->has_value());
}

TEST(FieldText, RefusesInvalidText) {
  EXPECT_FALSE(HexBytes("abc").ok());
  EXPECT_FALSE(HexBytes("zz").ok());
  EXPECT_FALSE(Base64Bytes("*").ok());
  EXPECT_FALSE(HeadersOf(std::string_view("a%2")).ok());
  EXPECT_FALSE(HeadersOf(std::string(kInputHeadersMax, ',')).ok());
}

}  // namespace
}  // namespace barnabas::cli
