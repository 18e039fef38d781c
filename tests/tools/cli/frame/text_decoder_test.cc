#include "tools/cli/frame/text_decoder.h"

#include <string>
#include <string_view>

#include "gtest/gtest.h"
#include "proto/types/error.h"

namespace barnabas::cli {
namespace {

// Creates a string from a literal with zero bytes.
template <size_t size>
std::string Bytes(const char (&text)[size]) {
  return std::string(text, size - 1);
}

// Decodes `bytes` in portions of `step`.
std::string Decoded(const std::string& bytes, size_t step) {
  TextDecoder decoder;
  std::string text;
  for (size_t at = 0; at < bytes.size(); at += step) {
    const absl::Status status = decoder.Decode(bytes.substr(at, step), &text);
    if (!status.ok()) return status.ToString();
  }
  const absl::Status status = decoder.End(&text);
  return status.ok() ? text : status.ToString();
}

TEST(TextDecoder, DecodesCommonEncodings) {
  const std::string text = "a\xc3\xa9\xe2\x82\xac\xf0\x9f\x98\x80\n";
  const std::string saved[] = {
      text,
      "\xef\xbb\xbf" + text,
      Bytes("\xff\xfe"
            "a\0\xe9\0\xac\x20\x3d\xd8\x00\xde\n\0"),
      Bytes("\xfe\xff"
            "\0a\0\xe9\x20\xac\xd8\x3d\xde\x00\0\n"),
  };
  for (const std::string& bytes : saved) {
    for (size_t step = 1; step <= bytes.size(); ++step) {
      EXPECT_EQ(Decoded(bytes, step), text) << step;
    }
  }
}

TEST(TextDecoder, KeepsOtherBytes) {
  for (const std::string& bytes :
       {Bytes("caf\xe9\n"), Bytes("a\0b"), Bytes("\0\0\0\0\0\0\0\0\0"),
        Bytes("\xef\xbbx"), Bytes("\xff"), Bytes("\xfe"), Bytes("a\0"),
        Bytes("x\xef\xbb\xbf"), Bytes("ab\0\0\0\0\0\0"), Bytes("")}) {
    for (size_t step = 1; step <= bytes.size() + 1; ++step) {
      EXPECT_EQ(Decoded(bytes, step), bytes) << step;
    }
  }
}

TEST(TextDecoder, ReturnsALineAtOnce) {
  for (const std::string_view line : {"\n", "ab\n"}) {
    TextDecoder decoder;
    std::string text;
    ASSERT_TRUE(decoder.Decode(line, &text).ok());
    EXPECT_EQ(text, line);
  }
}

TEST(TextDecoder, NamesEncodingsThatItRefuses) {
  struct Case {
    std::string bytes;
    const char* message;
    const char* hint;
  };
  const Case cases[] = {
      {Bytes("k\0:\0v\0\n\0"), "UTF-16 without a byte-order mark",
       "iconv -f UTF-16LE"},
      {Bytes("\0k\0:\0v\0\n"), "UTF-16 without a byte-order mark",
       "iconv -f UTF-16BE"},
      {Bytes("\xff\xfe\0\0a\0\0\0"), "UTF-32", "iconv -f UTF-32"},
      {Bytes("\0\0\xfe\xff\0\0\0a"), "UTF-32", "iconv -f UTF-32"},
      {Bytes("\xff\xfe"
             "a\0\0\xde"),
       "half a surrogate pair at byte 4", "save the file again as UTF-8"},
      {Bytes("\xff\xfe"
             "a\0b"),
       "ends inside a character at byte 4", "save the file again as UTF-8"},
  };
  for (const Case& one : cases) {
    const absl::StatusOr<std::string> text = DecodeText(one.bytes);
    ASSERT_FALSE(text.ok()) << one.message;
    EXPECT_NE(text.status().message().find(one.message), std::string::npos)
        << text.status();
    EXPECT_NE(HintOf(text.status()).find(one.hint), std::string::npos)
        << HintOf(text.status());
  }
}

TEST(TextDecoder, NamesCompressedFilesAndWorkbooks) {
  const std::pair<std::string, const char*> cases[] = {
      {"\x1f\x8b\x08...", "gzip"},
      {"\x28\xb5\x2f\xfd", "zstd"},
      {"\xfd"
       "7zXZ.",
       "xz"},
      {"BZh91AY&SY", "bzip2"},
      {"\x04\x22\x4d\x18", "lz4"},
      {"PK\x03\x04", "xlsx"}};
  for (const auto& [bytes, name] : cases) {
    TextDecoder decoder;
    std::string text;
    absl::Status status;
    for (const char c : bytes) status.Update(decoder.Decode({&c, 1}, &text));
    EXPECT_NE(status.message().find(name), std::string::npos) << status;
    EXPECT_EQ(text, "");
  }
  for (const char* text : {"BZ", "BZh9 is a code\n", "PK\n", "7z\n"}) {
    EXPECT_EQ(DecodeText(text).value(), text);
  }
}

}  // namespace
}  // namespace barnabas::cli
