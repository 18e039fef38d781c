#include "tools/cli/formats/offset_file.h"

#include <gtest/gtest.h>

#include <utility>

#include "tools/cli/frame/exit_code.h"

namespace barnabas::cli {
namespace {

TEST(OffsetFile, ReadsWhatKafkaAndSpreadsheetsWrite) {
  const std::vector<FileOffset> expected = {{"a", 0, 1500}, {"b", 1, 7}};
  for (const char* text :
       {"b,1,7\na,0,1500", "\"a\",0,\"1,500\"\r\n\r\n\"b\", 1, 7.0,\r\n,,\r\n",
        "sep=;\ra;0;1\u00a0500\rb;1;7,00\r",
        "# it's \"old\na\t0\t1500\nb\t1\t7\nb\t1\t7\n",
        "g,a,0,1500\nother,a,0,3\ng,b,1,7\n",
        "Title;;\nOffset;Topic;Partition;Note\n"
        "1500;a;0;\"x;\n\"\"y\"\"\"\n7;b;1\n",
        R"({"offsets": [{"topic": "a", "partition": 0, "offset": "1500"},)"
        R"({"topic": "b", "partition": 1, "offset": 7}]})"}) {
    const auto offsets = ParseOffsetFile(text, "g");
    ASSERT_TRUE(offsets.ok()) << text << offsets.status();
    EXPECT_EQ(*offsets, expected) << text;
  }
}

TEST(OffsetFile, RefusesWhatCouldBeMisread) {
  const std::pair<const char*, const char*> cases[] = {
      {"\n", "no offsets"},
      {"a,0,1\n\na,1,1.23E+11", "line 3: the offset \"1.23E+11\""},
      {"a;0;1.000", "\"1.000\""},
      {"a;0;1,500", "\"1,500\""},
      {"a;0;1234,500", "\"1234,500\""},
      {"a,0,-1", "\"-1\""},
      {"a,0,9223372036854775808", "is above"},
      {"a,0,1\na,1,1,500", "line 2: expected 3 values, found 4"},
      {"a,0,1,500", "no line has the group"},
      {"a,0,\na,1,2", "line 1: expected 3 values, found 2"},
      {"a,0,1\na,0,2", "line 2: a[0] has two offsets"},
      {"a,0,1\n\"a,1,2", "line 2: a quote"},
      {"a,0,1\ntopic,partition,offset\na,1,2", "line 2"},
      {"topic,partition,offset,offset\na,0,1,2", "two columns"},
      {R"([{"topic": "a", "partition": 0}])", "entry 1: the offset"}};
  for (const auto& [text, message] : cases) {
    const absl::Status status = ParseOffsetFile(text, "g").status();
    EXPECT_EQ(ExitCodeOf(status), 2) << text;
    EXPECT_NE(status.message().find(message), std::string::npos) << status;
  }
}

TEST(OffsetFile, ATopicIsNoFormula) {
  const FileOffset offset{"-A1", 2, INT64_MAX};
  EXPECT_EQ(CsvLineOf(offset), "'-A1,2,9223372036854775807\n");
  EXPECT_EQ(ParseOffsetFile(CsvLineOf(offset), "g").value(),
            std::vector{offset});
}

}  // namespace
}  // namespace barnabas::cli
