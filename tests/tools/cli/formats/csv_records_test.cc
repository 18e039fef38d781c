// Tests CSV as input of `produce`, in pieces of any size.
#include "tools/cli/formats/csv_records.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tools/cli/formats/record_input.h"

namespace barnabas::cli {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

// Returns "KEY|VALUE" for each record and "LINE: MESSAGE" for each error.
std::vector<std::string> ReadCsvInPieces(const std::string& text,
                                         const CsvOptions& options,
                                         size_t step) {
  RecordInput input({.csv = options});
  std::vector<std::string> results;
  const auto take = [&] {
    for (auto record = input.Next(); !record.ok() || record->has_value();
         record = input.Next()) {
      results.push_back(
          record.ok()
              ? (*record)->key.value_or("") + "|" + (*record)->value.value()
              : absl::StrCat(input.place(), ": ", record.status().message()));
    }
  };
  for (size_t at = 0; at < text.size(); at += step) {
    input.Add(text.substr(at, step));
    take();
  }
  input.End();
  take();
  return results;
}

std::vector<std::string> ReadCsv(const std::string& text,
                                 const CsvOptions& options = {}) {
  std::vector<std::string> whole = ReadCsvInPieces(text, options, 1 << 16);
  if (text.size() < 1000) {
    EXPECT_EQ(ReadCsvInPieces(text, options, 1), whole) << text;
  }
  return whole;
}

TEST(CsvRecords, ReadsWhatSpreadsheetsSave) {
  for (const char* text :
       {"id,price\n007,\"1,50\"\n8,2",
        "\xef\xbb\xbfid;price\r\n007;1,50\r\n8;2\r\n;\r\n",
        "id\tprice\r007\t1,50\r\r8\t2\r", "sep=|\nid|price\n007|1,50\n8|2\n",
        "Prices, May;\n;\nid;price\n007;1,50\n8;2\n",
        "Prices\n\"id\", \"price\"\n\"007\", \"1,50\"\n\"8\",2\n",
        ";Prices;;\n\n;id;price;\n;007;1,50;\n;8;2;\n",
        "id;price\n007;1,50\nid;price\n8;2\n",
        "id;price\n007;1,50\n  \n\xef\xbb\xbfid;price\n8;2\n\x1a"}) {
    EXPECT_THAT(ReadCsv(text, {.key_column = "ID"}),
                ElementsAre(R"(007|{"id":"007","price":"1,50"})",
                            R"(8|{"id":"8","price":"2"})"))
        << text;
  }
}

TEST(CsvRecords, KeepsTheTextOfCells) {
  EXPECT_THAT(ReadCsv("a,b\n\"x\r\n\"\"y\"\"\", =1+1 \n#5\" nail\n"),
              ElementsAre(R"(|{"a":"x\r\n\"y\"","b":" =1+1 "})",
                          R"(|{"a":"#5\" nail","b":""})"));
}

TEST(CsvRecords, GivesEveryColumnAName) {
  EXPECT_THAT(ReadCsv(",a,a\n0,1,2\n"),
              ElementsAre(R"(|{"column_1":"0","a":"1","a_3":"2"})"));
}

TEST(CsvRecords, ReportsRowsWithTheirLinesAndContinues) {
  EXPECT_THAT(ReadCsv("a,b\n\"1\n\",2\n1,2,3\ncaf\xe9,2\n3,4\n5,\"6\n"),
              ElementsAre(R"(|{"a":"1\n","b":"2"})",
                          "4: the row has 3 cells, but the header has 2",
                          "5: column \"a\" is not UTF-8",
                          R"(|{"a":"3","b":"4"})", "7: a quote is not closed"));
  EXPECT_THAT(ReadCsv("a,b\n" + std::string(20'000, ',') + "\n1,2\n"),
              ElementsAre(HasSubstr("2: the row has more than 16384 cells"),
                          R"(|{"a":"1","b":"2"})"));
}

TEST(CsvRecords, NamesTheLinesThatAStrayQuoteHides) {
  EXPECT_THAT(ReadCsv("id,n\n1,\"open\n2,x\n3,\"y\"\n4,z\n"),
              ElementsAre(HasSubstr("lines 2 to 4 are not read"),
                          R"(|{"id":"4","n":"z"})"));
  EXPECT_THAT(ReadCsv("id,n\n1,\"open\n2,x\n"),
              ElementsAre(HasSubstr("lines 2 to 3 are not read")));
}

TEST(CsvRecords, DoesNotTakeAHeaderWithUnnamedColumnsForATitle) {
  EXPECT_THAT(ReadCsv("id,name,,\n1,ann,x,y\n2,bob,x,y\n"),
              ElementsAre(HasSubstr("either may be the header")));
}

TEST(CsvRecords, SendsNothingWithoutAUsableHeader) {
  EXPECT_THAT(ReadCsv("1,2\n3,4\n"), ElementsAre(HasSubstr("no header")));
  EXPECT_THAT(ReadCsv("a,b\n3,4\n", {.key_column = "c"}),
              ElementsAre(HasSubstr("no column \"c\"")));
  EXPECT_THAT(ReadCsv(""), IsEmpty());
}

TEST(CsvRecords, OptionsOverruleTheGuessAndNeedNoFurtherRows) {
  RecordInput input({.csv = CsvOptions{.separator = ';', .header_line = 2}});
  input.Add("x;y\n2024\n1,5\n");
  EXPECT_EQ(input.Next().value()->value, R"({"2024":"1,5"})");
}

}  // namespace
}  // namespace barnabas::cli
