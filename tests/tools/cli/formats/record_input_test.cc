#include "tools/cli/formats/record_input.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "gtest/gtest.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"

namespace barnabas::cli {
namespace {

std::vector<std::string> Values(InputShape shape, const std::string& text,
                                size_t step) {
  RecordInput input(std::move(shape));
  std::vector<std::string> values;
  const auto take = [&] {
    for (;;) {
      const auto record = input.Next();
      EXPECT_TRUE(record.ok()) << record.status();
      if (!record.ok() || !record->has_value()) return;
      values.push_back((*record)->key.value_or("-") + "|" +
                       (*record)->value.value_or("-"));
    }
  };
  for (size_t at = 0; at < text.size(); at += step) {
    input.Add(text.substr(at, step));
    take();
  }
  input.End();
  take();
  return values;
}

TEST(RecordInput, SplitsLinesOfAnyInputPieces) {
  const std::string text = "one\n\nthree\nlast";
  for (size_t step = 1; step <= text.size(); ++step) {
    EXPECT_EQ(Values({}, text, step),
              (std::vector<std::string>{"-|one", "-|", "-|three", "-|last"}));
  }
}

TEST(RecordInput, FindsDelimitersAcrossInputPieces) {
  const std::string text = "a::1<>b::2<>";
  for (size_t step = 1; step <= text.size(); ++step) {
    EXPECT_EQ(Values({.delimiter = "<>", .key_delimiter = "::"}, text, step),
              (std::vector<std::string>{"a|1", "b|2"}));
  }
}

TEST(RecordInput, SplitsAtTheFirstKeyDelimiter) {
  EXPECT_EQ(Values({.key_delimiter = ":"}, "a:1:2\n", 100),
            std::vector<std::string>{"a|1:2"});
}

TEST(RecordInput, ReadsEmptyFieldsAsAbsentOnRequest) {
  EXPECT_EQ(Values({.key_delimiter = ":", .null_empty = true}, ":\nk:\n", 100),
            (std::vector<std::string>{"-|-", "k|-"}));
}

// Returns all records and errors of `text` with their positions: "2 k|v", "3
// !".
std::vector<std::string> Places(const InputShape& shape,
                                const std::string& text) {
  RecordInput input(shape);
  input.Add(text);
  input.End();
  std::vector<std::string> places;
  for (;;) {
    const auto record = input.Next();
    const std::string place = std::to_string(input.place()) + " ";
    if (!record.ok()) {
      places.push_back(place + "!");
    } else if (record->has_value()) {
      places.push_back(place + (*record)->key.value_or("-") + "|" +
                       (*record)->value.value_or("-"));
    } else {
      return places;
    }
  }
}

InputShape Formatted(std::string_view pattern,
                     std::optional<std::string> delimiter = {}) {
  InputShape shape;
  shape.delimiter = std::move(delimiter);
  absl::StatusOr<RecordFormat> format = RecordFormat::Compile(pattern);
  EXPECT_TRUE(format.ok()) << format.status();
  EXPECT_TRUE(format
                  ->PrepareForParsing(shape.delimiter.value_or("\n"),
                                      !shape.delimiter.has_value())
                  .ok());
  shape.format = *std::move(format);
  return shape;
}

std::string Utf16(std::string_view text) {
  std::string bytes = "\xff\xfe";
  for (const char c : text) bytes.append({c, '\0'});
  return bytes;
}

TEST(RecordInput, ReadsTextInCommonEncodings) {
  const std::string saved[] = {
      "k1:one\nk2:two\n",
      "k1:one\nk2:two",
      "\xef\xbb\xbfk1:one\nk2:two\n",
      "k1:one\r\nk2:two\r\n",
      "k1:one\r\nk2:two",
      "k1:one\nk2:two\r\n",
      "k1:one\nk2:two\n\n",
      "k1:one\r\n\r\nk2:two\r\n  \r\n\r\n",
      Utf16("k1:one\nk2:two\n"),
      Utf16("k1:one\r\nk2:two\r\n\r\n"),
  };
  const std::vector<std::string> wanted = {"k1|one", "k2|two"};
  for (const std::string& text : saved) {
    for (size_t step = 1; step <= text.size(); ++step) {
      EXPECT_EQ(Values({.key_delimiter = ":"}, text, step), wanted) << text;
      EXPECT_EQ(Values(Formatted("%k:%v"), text, step), wanted) << text;
      EXPECT_EQ(Values(Formatted("%k:%v\\n"), text, step), wanted) << text;
    }
  }
  EXPECT_EQ(Values(Formatted("%k\\n%v\\n"), "k1\r\none\r\nk2\r\ntwo\r\n", 3),
            wanted);
  EXPECT_EQ(Values(Formatted("%V:%k=%v\\n"), "3:k1=one\r\n3:k2=two\r\n", 3),
            wanted);
}

TEST(RecordInput, KeepsEveryByteWithADelimiter) {
  const std::string text = "\xef\xbb\xbfone\r\n\r\n";
  EXPECT_EQ(Values({.delimiter = "\n"}, text, 100),
            (std::vector<std::string>{"-|\xef\xbb\xbfone\r", "-|\r"}));
  EXPECT_EQ(Values(Formatted("%v", "\n"), text, 100),
            (std::vector<std::string>{"-|\xef\xbb\xbfone\r", "-|\r"}));
  const std::string utf16 = Utf16("a;b");
  EXPECT_EQ(Values({.delimiter = ";"}, utf16, 100),
            (std::vector<std::string>{"-|" + utf16.substr(0, 4),
                                      "-|" + utf16.substr(5)}));
}

TEST(RecordInput, ContinuesAfterAnInvalidRecord) {
  EXPECT_EQ(Places({.key_delimiter = ":"}, "a:1\nnokey\n\nb:2\nno\n"),
            (std::vector<std::string>{"1 a|1", "2 !", "4 b|2", "5 !"}));
  EXPECT_EQ(Places(Formatted("%d %v"), "5 a\nx b\nnospace\n\n6 c\n"),
            (std::vector<std::string>{"1 -|a", "2 !", "3 !", "5 -|c"}));
  EXPECT_EQ(Places(Formatted("%p=%v;"), "5=a;x=b;6=c;"),
            (std::vector<std::string>{"1 -|a", "2 !", "3 -|c"}));
  EXPECT_EQ(Places({.json = true}, "{\"value\":\"a\"}\n{\n\n{\"value\":null}"),
            (std::vector<std::string>{"1 -|a", "2 !", "4 -|-"}));
  const std::string large(kBatchBytesMax + 1, 'x');
  EXPECT_EQ(Places({}, "a\n" + large + "\nb").size(), 3u);
}

TEST(RecordInput, EndsIfTheNextRecordCannotBeFound) {
  RecordInput input(Formatted("%V:%v\\n"));
  input.Add("1:a\nx:b\n1:c\n");
  input.End();
  ASSERT_TRUE(input.Next().ok());
  const auto record = input.Next();
  ASSERT_FALSE(record.ok());
  EXPECT_NE(record.status().message().find("the rest of it is not read"),
            std::string::npos)
      << record.status();
  ASSERT_TRUE(input.Next().ok());
  EXPECT_FALSE(input.Next()->has_value());
}

TEST(RecordInput, NamesAnEncodingThatItCannotRead) {
  RecordInput input({.key_delimiter = ":"});
  input.Add(Utf16("k1:one\n").substr(2));
  const auto record = input.Next();
  ASSERT_FALSE(record.ok());
  EXPECT_EQ(input.place(), 1);
  EXPECT_NE(record.status().message().find("UTF-16"), std::string::npos)
      << record.status();
  EXPECT_NE(HintOf(record.status()).find("iconv"), std::string::npos);
  input.End();
  ASSERT_TRUE(input.Next().ok());
  EXPECT_FALSE(input.Next()->has_value());
}

TEST(RecordInput, ReadsTimestampsInSecondsAndReportsIt) {
  struct Case {
    const char* text;
    int64_t time_ms;
    bool said;
  };
  for (const Case& one : {Case{"999999999 v", 999999999, false},
                          Case{"1000000000 v", 1000000000000, true},
                          Case{"1766028758 v", 1766028758000, true},
                          Case{"9999999999 v", 9999999999000, true},
                          Case{"10000000000 v", 10000000000, false},
                          Case{"1766028758123 v", 1766028758123, false}}) {
    RecordInput input(Formatted("%d %v"));
    input.Add(one.text);
    input.End();
    const auto record = input.Next();
    ASSERT_TRUE(record.ok() && record->has_value()) << one.text;
    EXPECT_EQ((*record)->timestamp_ms, one.time_ms) << one.text;
    EXPECT_EQ(!input.TakeNotice().empty(), one.said) << one.text;
    EXPECT_EQ(input.TakeNotice(), "");
  }
}

TEST(RecordInput, ReportsThatCarriageReturnsDoNotEndRecords) {
  RecordInput input({.key_delimiter = ":"});
  input.Add("k1:one\rk2:two\r");
  input.End();
  EXPECT_EQ((*input.Next())->value, "one\rk2:two");
  EXPECT_NE(input.TakeNotice().find("-D '\\r'"), std::string::npos);
}

TEST(RecordInput, FailsIfARecordHasNoEnd) {
  RecordInput input({});
  input.Add(std::string(kBatchBytesMax + 1, 'x'));
  const auto record = input.Next();
  ASSERT_FALSE(record.ok());
  EXPECT_EQ(CodeOf(record.status()), ErrorCode::kBatchTooLarge);
}

TEST(RecordInput, ConvertsSecondsInJsonUnlessTheRecordWasConsumed) {
  RecordInput input({.json = true});
  input.Add(R"({"value":"v","timestampMs":"1790000000","offset":"3"})"
            "\n");
  EXPECT_EQ(input.Next().value()->timestamp_ms, 1790000000);
  EXPECT_EQ(input.TakeNotice(), "");
  input.Add(R"({"value":"v","timestampMs":1790000000})"
            "\n");
  EXPECT_EQ(input.Next().value()->timestamp_ms, 1790000000000);
  EXPECT_NE(input.TakeNotice().find("seconds"), std::string::npos);
}

}  // namespace
}  // namespace barnabas::cli
