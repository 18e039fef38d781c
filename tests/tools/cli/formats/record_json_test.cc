#include "tools/cli/formats/record_json.h"

#include <string>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "proto/types/error.h"

namespace barnabas::cli {
namespace {

FormatRecord ReadBack(const FormatRecord& record) {
  std::string line;
  AppendRecordJson(record, /*meta_only=*/false, &line);
  EXPECT_EQ(line.find('\n'), line.size() - 1) << line;
  const absl::StatusOr<FormatRecord> parsed = ParseRecordJson(line);
  EXPECT_TRUE(parsed.ok()) << line << parsed.status();
  return parsed.ok() ? *parsed : FormatRecord();
}

TEST(RecordJson, ReadsBackKeyValueHeadersAndTime) {
  std::string all_bytes;
  for (int byte = 0; byte < 256; ++byte) {
    all_bytes.push_back(static_cast<char>(byte));
  }
  for (const std::optional<std::string>& bytes :
       {std::optional<std::string>(), std::optional<std::string>(""),
        std::optional<std::string>("a \"text\"\r\n\t\x01 \xe2\x82\xac"),
        std::optional<std::string>("caf\xe9"),
        std::optional<std::string>(all_bytes)}) {
    FormatRecord record;
    record.timestamp_ms = 1714564800123;
    record.key = bytes;
    record.value = bytes;
    record.headers = {{"source", bytes}, {"source", "again"}, {"", "x"}};
    if (bytes.has_value()) record.headers.emplace_back(*bytes, bytes);
    EXPECT_EQ(ReadBack(record), record);
  }
}

TEST(RecordJson, IgnoresPartitionAndOffset) {
  FormatRecord record;
  record.topic = "orders";
  record.partition = 4;
  record.offset = 17;
  record.leader_epoch = 2;
  record.value = "v";
  FormatRecord wanted;
  wanted.value = "v";
  EXPECT_EQ(ReadBack(record), wanted);
}

TEST(RecordJson, NeedsOnlyAValue) {
  const absl::StatusOr<FormatRecord> record =
      ParseRecordJson(R"({"value":null,"timestampMs":5})");
  ASSERT_TRUE(record.ok()) << record.status();
  EXPECT_EQ(record->value, std::nullopt);
  EXPECT_EQ(record->timestamp_ms, 5);
}

TEST(RecordJson, DescribesTheErrorOfALine) {
  struct Case {
    const char* line;
    const char* message;
  };
  const Case cases[] = {
      {"hello", "not JSON"},
      {"{", "not JSON"},
      {"[1]", "not an object"},
      {R"({"key":"k"})", "no \"value\""},
      {R"({"value":"v","header":[]})", "no field \"header\""},
      {R"({"value":"v","headers":{"a":"b"}})", "\"headers\""},
      {R"({"value":"v","headers":"a=b"})", "\"headers\""},
      {R"({"value":"v","timestampMs":"1.5"})", "\"timestampMs\""},
      {R"({"value":{"base64":"?"}})", "base64"},
  };
  for (const Case& one : cases) {
    const absl::StatusOr<FormatRecord> record = ParseRecordJson(one.line);
    ASSERT_FALSE(record.ok()) << one.line;
    EXPECT_EQ(CodeOf(record.status()), ErrorCode::kInvalidRecord) << one.line;
    EXPECT_NE(record.status().message().find(one.message), std::string::npos)
        << record.status();
  }
}

TEST(RecordJson, KeepsOtherValuesAsTheyWereTyped) {
  for (const std::string typed :
       {R"({"id": 9007199254740993, "price":1.50})", "[1,\"\\u00e4\"]", "17",
        "true", R"({"base64":"YQ==","more":1})"}) {
    const auto record = ParseRecordJson(
        absl::StrCat("{\"key\": ", typed, " ,\"value\":", typed, "}"));
    ASSERT_TRUE(record.ok()) << typed << record.status();
    EXPECT_EQ(record->key, typed);
    EXPECT_EQ(record->value, typed);
  }
  EXPECT_FALSE(ParseRecordJson(R"({"value":{"a":}})").ok());
}

}  // namespace
}  // namespace barnabas::cli
