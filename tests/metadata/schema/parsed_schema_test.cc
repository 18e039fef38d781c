// The texts have single quotes in place of double ones.
#include "metadata/schema/parsed_schema.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <charconv>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "metadata/schema/protobuf_schema.h"
#include "metadata/schema/value_text.h"
#include "proto/types/json_string.h"
#include "proto/types/text.h"
#include "proto/types/units.h"

namespace barnabas::schema {
namespace {

using testing::HasSubstr;
constexpr v1::SchemaType kAvro = v1::SCHEMA_TYPE_AVRO;
constexpr v1::SchemaType kProtobuf = v1::SCHEMA_TYPE_PROTOBUF;
constexpr v1::SchemaType kJson = v1::SCHEMA_TYPE_JSON;

std::string Quoted(const std::string& text) {
  return absl::StrReplaceAll(text, {{"'", "\""}});
}

std::string Repeated(const std::string& text, int count) {
  return absl::StrJoin(std::vector(count, text), "");
}

std::string ErrorOf(v1::SchemaType type, const std::string& text) {
  return std::string(Parse(type, Quoted(text), {}).status().message());
}

// These two return the JSON, or the error.
std::string Decoded(v1::SchemaType type, const std::string& text,
                    const std::string& payload) {
  std::string json;
  const absl::Status status = Parse(type, Quoted(text), {})
                                  .value()
                                  ->CodecNamed("")
                                  .value()
                                  ->Decode(payload, &json);
  return status.ok() ? absl::StrReplaceAll(json, {{"\"", "'"}})
                     : std::string(status.message());
}

std::string Stored(v1::SchemaType type, const std::string& text,
                   const std::string& json) {
  std::string payload;
  const absl::Status status = Parse(type, Quoted(text), {})
                                  .value()
                                  ->CodecNamed("")
                                  .value()
                                  ->Encode(Quoted(json), &payload);
  return status.ok() ? Decoded(type, text, payload)
                     : std::string(status.message());
}

TEST(ParsedSchemaTest, NestingIsLimitedBeforeAParserRecurses) {
  const auto errors = [](int levels) {
    const std::string ends = Repeated("}", levels);
    return std::vector{
        ErrorOf(kAvro,
                Repeated("{'type':'map','values':", levels) + "'int'" + ends),
        ErrorOf(kJson, Repeated("{'not':", levels) + "{'type':'null'}" + ends),
        ErrorOf(kProtobuf, Repeated("message M {", levels) + ends)};
  };
  EXPECT_THAT(errors(31), testing::Each(""));
  // libprotobuf has a lower limit of its own.
  EXPECT_THAT(errors(64),
              testing::ElementsAre("", "", HasSubstr("nested messages")));
  for (const int levels : {65, 40'000})
    EXPECT_THAT(errors(levels), testing::Each(HasSubstr("64 levels")));
  for (const char* const opening : {"b <", "["})
    EXPECT_THAT(
        ErrorOf(kProtobuf, "option (a) = {" + Repeated(opening, 100'000)),
        HasSubstr("64 levels"));
}

TEST(ParsedSchemaTest, WhatWouldMultiplyTheWorkIsRefused) {
  EXPECT_THAT(ErrorOf(kJson, "{}" + std::string(kMiB, ' ')),
              HasSubstr("1 MiB"));
  EXPECT_THAT(ErrorOf(kProtobuf, "message " + std::string(600, 'M') + " {}"),
              HasSubstr("512 bytes"));
  EXPECT_THAT(
      ErrorOf(kProtobuf, "message M {" + Repeated("reserved 1;", 50'000) + "}"),
      HasSubstr("1,000 ranges"));
}

TEST(ParsedSchemaTest, ErrorsNameTheirPlace) {
  EXPECT_THAT(ErrorOf(kAvro, "{\n'type':'int',}"), HasSubstr("line 2"));
  EXPECT_THAT(ErrorOf(kAvro,
                      "{'type':'record','name':'R','fields':[{'name':'a','type'"
                      ":'integer'}]}"),
              HasSubstr("field R.a: the type \"integer\""));
  EXPECT_THAT(ErrorOf(kProtobuf, "syntax='proto3';\nmessage M { N n=1; }"),
              HasSubstr("line 2, column 13"));
  EXPECT_THAT(ErrorOf(kProtobuf, "edition = '2023';"), HasSubstr("editions"));
  EXPECT_THAT(ErrorOf(kJson, "{'$ref':'http://localhost/a'}"),
              HasSubstr("was not found"));
}

TEST(ParsedSchemaTest, AllFormsOfAProtobufFileAreEqual) {
  std::string text =
      "syntax='proto3'; import 'confluent/meta.proto'; import "
      "'confluent/types/decimal.proto';";
  for (const char* const name :
       {"calendar_period", "color", "date", "datetime", "dayofweek", "decimal",
        "expr", "fraction", "interval", "latlng", "localized_text", "money",
        "month", "phone_number", "postal_address", "quaternion", "timeofday"})
    absl::StrAppend(&text, "import 'google/type/", name, ".proto';");
  text +=
      "/* An order. */ message M { map<string,M> a=1; message N {} optional "
      "google.type.Money b_c=2 [(confluent.field_meta).doc='x']; map<int32,N> "
      "d=3; message O {} }";
  const auto source = ProtobufSchema::Parse(text, {}).value();
  const auto serialized =
      ProtobufSchema::Parse(source->TextIn(v1::SCHEMA_FORMAT_SERIALIZED), {})
          .value();
  EXPECT_EQ(source->Canonical(), serialized->Canonical());
  EXPECT_EQ(
      source->Canonical(),
      ProtobufSchema::Parse(serialized->TextIn(v1::SCHEMA_FORMAT_SOURCE), {})
          .value()
          ->Canonical());
}

TEST(ParsedSchemaTest, ThePlaceOfAMapDoesNotChangeASchema) {
  std::set<std::string> forms;
  for (const char* const text :
       {"message M { message N {} map<bool,N> m=1; }",
        "message M { map<bool,N> m=1; message N {} }"}) {
    const auto parsed = ProtobufSchema::Parse(text, {}).value();
    forms.insert(parsed->Canonical());
    for (const char index : {'\0', '\2'}) {
      const std::string bytes = {'\4', '\0', index};
      std::string_view indexes = bytes;
      EXPECT_EQ(parsed->CodecAt(&indexes).value()->MessageName(), "M.N");
    }
    EXPECT_EQ(
        parsed->DescriptorSet(),
        ProtobufSchema::Parse(parsed->TextIn(v1::SCHEMA_FORMAT_SOURCE), {})
            .value()
            ->DescriptorSet());
  }
  EXPECT_EQ(forms.size(), 1u);
}

TEST(ParsedSchemaTest, UndefinedOptionsAreAcceptedAndCompared) {
  const auto canonical = [](const std::string& options) {
    return Parse(kProtobuf,
                 "message M { repeated bool a=1 [" + options + "]; }", {})
        .value()
        ->Canonical();
  };
  const std::string first = canonical(
      "(confluent.field_meta)={doc:'a'}, packed=true, debug_redact=true");
  EXPECT_NE(
      first,
      canonical(
          "(confluent.field_meta)={doc:'b'}, packed=true, debug_redact=true"));
  EXPECT_THAT(first, testing::StartsWith(canonical("packed=true")));
}

TEST(ParsedSchemaTest, FieldsWithSimilarNamesKeepTheirValues) {
  const std::string text =
      "syntax='proto3'; message M { int32 user_name=1; int32 username=2; int32 "
      "use_rname=3; map<string,int32> userName=4; }";
  const std::string json =
      "{'user_name':1,'username':2,'use_rname':3,'userName':{'a':4}}";
  EXPECT_EQ(Stored(kProtobuf, text, json), json);
  EXPECT_THAT(
      ErrorOf(kProtobuf, "syntax='proto3'; message M { bool a=1; bool a=2; }"),
      HasSubstr("already defined"));
}

TEST(ParsedSchemaTest, AReferenceMayHaveAnotherNameThanItsImport) {
  Imports imports(2);
  imports[0].set_name("a.proto");
  imports[0].set_text("message A {}");
  imports[1].set_name("b.proto");
  imports[1].set_text("import public 'x.proto'; message B { optional A a=1; }");
  const auto parsed =
      ProtobufSchema::Parse(imports[1].text(), {imports[0]}).value();
  EXPECT_THAT(parsed->TextIn(v1::SCHEMA_FORMAT_SOURCE), HasSubstr("a.proto"));
  EXPECT_EQ(Parse(kProtobuf, "import 'b.proto'; message C { optional A a=1; }",
                  imports)
                .status(),
            absl::OkStatus());
}

TEST(ParsedSchemaTest, AnImportNeedsAReferenceOnlyForItsTypes) {
  EXPECT_EQ(ErrorOf(kProtobuf, "import 'x.proto'; option (x)=1;"), "");
  EXPECT_THAT(
      ErrorOf(kProtobuf, "import 'x.proto'; message M { optional X x=1; }"),
      HasSubstr("x.proto: no reference has this name"));
}

TEST(ParsedSchemaTest, AnUnknownKeywordMayHaveAnyValue) {
  EXPECT_EQ(ErrorOf(kJson, "{'nameContains':'a'}"), "");
}

TEST(ParsedSchemaTest, AMessageWithoutIndexesIsTheFirstOne) {
  const auto parsed = Parse(kProtobuf, "message M {} message N {}", {}).value();
  std::string_view bytes = "\x02\x02\x08\x01";
  for (const char* const name : {"N", "M"}) {
    EXPECT_EQ(parsed->CodecAt(&bytes).value()->MessageName(), name);
    EXPECT_EQ(bytes, "\x08\x01");
  }
  EXPECT_FALSE(parsed->CodecAt(&(bytes = "\x02\x04")).ok());
}

TEST(ParsedSchemaTest, AvroRefusesWhatItWouldLose) {
  const std::string decimal =
      "{'type':'bytes','logicalType':'decimal','precision':4,'scale':2}";
  const std::string text =
      "{'type':'record','name':'R','fields':[{'name':'a','type':['null'," +
      decimal + "]},{'name':'b','type':'int','default':7}]}";
  EXPECT_EQ(Stored(kAvro, text, "{'a':-1.5}"), "{'a':'-1.50','b':7}");
  EXPECT_EQ(Stored(kAvro, text, "{'a':'','b':'12'}"), "{'a':null,'b':12}");
  for (const char* const json :
       {"{'a':1.234}", "{'a':100}", "{'b':1.5}", "{'b':2147483648}", "{'c':1}"})
    EXPECT_THAT(Stored(kAvro, text, json),
                testing::StartsWith(std::string("field ") + json[2]));
}

TEST(ParsedSchemaTest, RecordsWithEqualFieldsKeepTheirBranch) {
  const std::string rest =
      "','type':'record','fields':[{'name':'id','type':'int'}]}";
  const std::string text =
      "[{'name':'Created" + rest + ",{'name':'Deleted" + rest + "]";
  const std::string deleted = "{'id':1,'@type':'Deleted'}";
  EXPECT_EQ(Stored(kAvro, text, deleted), deleted);
  EXPECT_EQ(Stored(kAvro, text, "{'Deleted':{'id':1}}"), deleted);
  EXPECT_THAT(Stored(kAvro, text, "{'id':1}"), HasSubstr("@type"));
}

TEST(ValueTextTest, ShortDecimalsAreWrittenAsTheLibraryWritesThem) {
  for (int64_t parts = -3001; parts < 200'000'000;
       parts += 1 + std::abs(parts) / 5000) {
    const double value = static_cast<double>(parts) / 1000;
    char expected[32] = {};
    std::to_chars(expected, expected + 31, value);
    std::string text;
    AppendReal(value, &text);
    ASSERT_EQ(text, std::string(expected) + (parts % 1000 == 0 ? ".0" : ""));
  }
}

TEST(ValueTextTest, EachSpecialByteIsFoundAtEachPlace) {
  for (int size = 1; size < 20; ++size) {
    for (int i = 0; i < 256 * size; ++i) {
      std::string text(size, 'a');
      text[i / 256] = static_cast<char>(i);
      std::string json;
      AppendString(text, &json);
      ASSERT_EQ(json, JsonQuoted(ToUtf8(text)));
    }
  }
}

TEST(ParsedSchemaTest, SmallValuesCannotGrowWithoutBound) {
  std::string count;
  AppendZigZag(20000, &count);
  EXPECT_THAT(Decoded(kAvro, "{'type':'array','items':'null'}", count),
              HasSubstr("empty items"));
  EXPECT_THAT(Decoded(kAvro, "'string'", count), HasSubstr("ends too early"));
  EXPECT_THAT(
      Decoded(kAvro,
              "{'type':'record','name':'R','fields':[{'name':'r','type':'R'}]}",
              ""),
      HasSubstr("100 levels"));
  EXPECT_THAT(
      Decoded(kProtobuf,
              "message M { repeated M " + std::string(500, 'm') + "=1; }",
              Repeated({'\n', '\0'}, 200'000)),
      HasSubstr("64 MiB"));
  EXPECT_THAT(Decoded(kProtobuf, "message M {}", std::string(100'000, '\x0b')),
              HasSubstr("100 levels"));
}

TEST(ParsedSchemaTest, AHugeOneofCannotTakeUnboundedTime) {
  std::string text = "message M { repeated M m=1; oneof o {";
  for (int i = 2; i < 1002; ++i)
    absl::StrAppend(&text, "bool f", i, "=", i, ";");
  EXPECT_THAT(Decoded(kProtobuf, text + "}}", Repeated({'\n', '\0'}, 60'000)),
              HasSubstr("fields of oneofs"));
}

TEST(ParsedSchemaTest, WellKnownTypesOfProtobufReadBack) {
  std::string text =
      "syntax='proto3'; package google.protobuf.test; message M { Timestamp "
      "t=1; Duration d=2; Int64Value i=3; Struct s=4; Any a=5; } message N { "
      "bool b=1; }";
  for (const char* const name :
       {"timestamp", "duration", "wrappers", "struct", "any"})
    absl::StrAppend(&text, "import 'google/protobuf/", name, ".proto';");
  const std::string json =
      "{'t':'1969-12-31T23:59:59.500Z','d':'-0.250s','i':9007199254740993,'s':{"
      "'a':[null,1.5,'x']},'a':{'@type':'type.googleapis.com/"
      "google.protobuf.test.N','b':true}}";
  EXPECT_EQ(Stored(kProtobuf, text, json), json);
}

TEST(ParsedSchemaTest, JsonThatCannotBeCheckedIsRefused) {
  EXPECT_THAT(Stored(kJson, "{'pattern':'(?=a)'}", "'a'"), HasSubstr("RE2"));
  EXPECT_THAT(Stored(kJson, "{'$ref':'#'}", "1"),
              HasSubstr("refers only to itself"));
  const std::string long_text = "'" + std::string(200'000, 'a') + "'";
  EXPECT_EQ(Stored(kJson, "{'pattern':'^(a|b)*$'}", long_text), long_text);
}

}  // namespace

}  // namespace barnabas::schema
