// Tests which schemas mean the same. The texts have single quotes in place of
// double ones.
#include "metadata/schema/meaning.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "metadata/schema/avro_schema.h"
#include "metadata/schema/protobuf_schema.h"
#include "proto/types/split_mix.h"

namespace barnabas::schema {
namespace {

std::string WithDoubleQuotes(const std::string& text) {
  return absl::StrReplaceAll(text, {{"'", "\""}});
}

Imports OneImport(const std::string& name, const std::string& text) {
  Imports imports(1);
  imports[0].set_name(name);
  imports[0].set_text(WithDoubleQuotes(text));
  return imports;
}

Meaning AvroMeaning(const std::string& text, const Imports& imports = {}) {
  return AvroSchema::Parse(WithDoubleQuotes(text), imports)
      .value()
      ->FindMeaning();
}

std::string AvroRecord(const std::string& field) {
  return "{'type':'record','name':'n.R','fields':[{'name':'a'," + field + "}]}";
}

TEST(AvroMeaningTest, OnlyWhatJavaPrintsCounts) {
  const std::vector<std::vector<std::string>> groups = {
      {"'type':'int'", "'type':{'type':'int','doc':'x'}",
       "'type':'int','aliases':[],'doc':null,'order':'ASCENDING'",
       "/* a */ 'type':'int' // b\n"},
      {"'type':'int','doc':'// x'"},
      {"'type':'int','doc':'// y'"},
      {"'type':'int','default':1"},
      {"'type':'int','default':2"},
      {"'type':'int','order':'ignore'", "'type':'int','order':'IGNORE'"},
      {"'type':'int','aliases':['b','c']",
       "'type':'int','aliases':['c','b','c']"},
      {"'type':'int','pii':true"},
      {"'type':{'type':'int','logicalType':'date'}",
       "'type':{'type':'int','logicalType':'date','name':'day'}"},
      {"'type':'float','default':1.5", "'type':'float','default':'1.5'"},
      {"'type':['null','int']"},
      {"'type':['int','null']"},
      {"'type':{'type':'map','values':'R'}",
       "'type':{'type':'map','values':{'type':'n.R'},'items':'int'}"},
      {"'type':{'type':'enum','name':'E','symbols':['A'],'aliases':['F']}",
       "'type':{'type':'enum','name':'n.E','symbols':['A'],'aliases':['n.F'],"
       "'default':null}"},
      {"'type':{'type':'enum','name':'E','namespace':'','symbols':['A'],"
       "'aliases':['F']}"}};
  for (const auto& group : groups) {
    for (const auto& other : groups) {
      for (const std::string& field : other)
        EXPECT_EQ(CountDifferences(AvroMeaning(AvroRecord(field)),
                                   AvroMeaning(AvroRecord(group[0]))),
                  &group == &other ? std::optional(0) : std::nullopt)
            << field << " and " << group[0];
    }
    const std::string printed = AvroMeaning(AvroRecord(group[0])).structure;
    EXPECT_EQ(AvroMeaning(printed).structure, printed);
  }
}

TEST(AvroMeaningTest, AReferenceIsDefinedAtItsFirstUse) {
  const std::string money = "{'type':'fixed','name':'m.Money','size':8}";
  const std::string rest = "},{'name':'b','type':'m.Money'";
  const std::string text = AvroRecord("'type':['null','m.Money']" + rest);
  EXPECT_EQ(AvroMeaning(text, OneImport("m.Money", money)).structure,
            AvroMeaning(AvroRecord("'type':['null'," + money + "]" + rest))
                .structure);
  EXPECT_NE(AvroMeaning(text, OneImport("m.Money", money)).structure,
            AvroMeaning(text, OneImport("m.Money", absl::StrReplaceAll(
                                                       money, {{"8", "9"}})))
                .structure);
}

TEST(AvroMeaningTest, ALongChainOfTypesIsNotResolved) {
  std::string chain = "[{'type':'record','name':'T0','fields':[]}";
  for (int i = 1; i <= 1000; ++i)
    absl::StrAppend(&chain, ",{'type':'record','name':'T", i,
                    "','fields':[{'name':'a','type':'T", i - 1, "'}]}");
  const Imports imports = OneImport("chain", chain + "]");
  EXPECT_THAT(AvroSchema::Parse("\"T1000\"", imports)
                  .value()
                  ->ResolvedText()
                  .status()
                  .ToString(),
              testing::HasSubstr("64 levels"));
  EXPECT_NE(AvroMeaning("'T1000'", imports).structure,
            AvroMeaning("'T999'", imports).structure);
}

class ProtobufMeaningTest : public testing::Test {
 protected:
  static std::string File(const std::string& body) {
    return "syntax='proto3'; package p; import 'rules.proto'; import "
           "'confluent/meta.proto';" +
           body;
  }
  static std::string Field(const std::string& options) {
    return File(absl::StrCat("message M { repeated int32 a=1",
                             options.empty() ? "" : "[" + options + "]", ";}"));
  }

  auto Parsed(const std::string& text) const {
    return ProtobufSchema::Parse(text, imports_).value();
  }
  std::optional<int> Differences(const std::string& sent,
                                 const std::string& stored) const {
    return CountDifferences(Parsed(sent)->FindMeaning(),
                            Parsed(stored)->FindMeaning());
  }

  Imports imports_ = OneImport(
      "rules.proto",
      "syntax='proto2'; package r; import 'google/protobuf/descriptor.proto';"
      "message Rule { optional int32 min=1; optional double max=2; map<string,"
      "string> tags=3; } extend google.protobuf.FieldOptions { optional Rule "
      "rule=5000; repeated int32 kinds=5001 [packed=true, retention="
      "RETENTION_SOURCE, targets=TARGET_TYPE_FIELD]; }");
};

TEST_F(ProtobufMeaningTest, TheEncodingOfAnOptionDoesNotCount) {
  for (const auto& [one, other] : {
           std::pair("(r.rule).min=1, (r.rule).max=2",
                     "(r.rule)={max:2 min:1}"),
           {"(r.rule).min=1, debug_redact=true",
            "debug_redact=true, (.r.rule)={min:1}"},
           {"(r.rule).max=-inf", "(r.rule)={max:-inf}"},
           {"(r.rule).max=-10000000000000000000", "(r.rule).max=-1e19"},
           {"(r.rule).max=inf", "(r.rule)={max:inf}"},
           {"(r.rule).max=100000000000000000000", "(r.rule).max=1e20"},
           {"(r.rule)={tags{key:'a'} tags{key:'b'}}",
            "(r.rule)={tags:[{key:'b'},{key:'a'}]}"},
           {"(unknown)={a:1 b{c:'x'}}", "(unknown)={a:1, b:{c:\"x\"}}"},
       })
    EXPECT_EQ(Differences(Field(one), Field(other)), 0) << one;
}

TEST_F(ProtobufMeaningTest, AChangedOptionIsAnotherSchema) {
  for (const auto& [sent, stored] : {
           std::pair("(r.rule).min=1", "(r.rule).min=2"),
           {"(r.kinds)=1, (r.kinds)=2", "(r.kinds)=2, (r.kinds)=1"},
           {"(unknown)='a'", "(unknown)='b'"},
           {"debug_redact=true", "debug_redact=false"},
           {"json_name='b'", ""},
           {"", "deprecated=true"},
           {"", "(confluent.field_meta).doc='x'"},
       })
    EXPECT_EQ(Differences(Field(sent), Field(stored)), std::nullopt) << sent;
}

TEST_F(ProtobufMeaningTest, AnAddedOrOmittedOptionIsCounted) {
  EXPECT_EQ(Differences(Field("deprecated=true, (r.kinds)=1"), Field("")), 2);
  EXPECT_EQ(Differences(Field(""), Field("(r.rule).min=1, (unknown)=1")), 2);
}

TEST_F(ProtobufMeaningTest, OnlyOrdersThatRecordsDependOnCount) {
  const std::vector<std::pair<const char*, const char*>> unordered = {
      {"enum E { A=0; }", "enum F { B=0; }"},
      {"message M {}", "service S { rpc C(M) returns (M) {} }"}};
  for (const auto& [one, other] : unordered)
    EXPECT_EQ(Differences(File(absl::StrCat(one, other)),
                          File(absl::StrCat(other, one))),
              0);
  EXPECT_EQ(Differences(File("message M { oneof x { bool a=1; } oneof y { bool "
                             "b=2; } reserved 4, 3; optional bool c=5; }"),
                        File("message M { optional bool c=5; reserved 3, 4; "
                             "oneof y { bool b=2; } oneof x { bool a=1; } }")),
            0);
  EXPECT_EQ(Differences(File("message M {} message N {}"),
                        File("message N {} message M {}")),
            std::nullopt);
  EXPECT_EQ(Differences("enum E { A=1; B=2; }", "enum E { B=2; A=1; }"),
            std::nullopt);
}

TEST_F(ProtobufMeaningTest, WhatChangesTheDecodedValuesIsNeverIgnored) {
  const std::string aliases = "enum E { option allow_alias=true; Z=0; ";
  EXPECT_EQ(Differences(aliases + "A=1; B=1; }", aliases + "B=1; A=1; }"),
            std::nullopt);
  const std::string open = "message M { extensions 4 to 9; ";
  EXPECT_EQ(
      Differences(open + "option message_set_wire_format=true; }", open + "}"),
      std::nullopt);
}

TEST_F(ProtobufMeaningTest, AnImportedTypeCountsIfARecordCanContainIt) {
  const Imports changed = OneImport(
      "rules.proto",
      absl::StrReplaceAll(imports_[0].text(), {{"double max", "float max"}}));
  for (const auto& [body, contains] : {
           std::pair("optional r.Rule rule=1;", true),
           {"extensions 1; extend M { optional r.Rule rule=1; }", true},
           {"optional google.protobuf.Any any=1;", true},
           {"optional bool a=1 [(r.rule).min=1];", false},
       }) {
    const std::string text = absl::StrCat(
        "import 'rules.proto'; import 'google/protobuf/any.proto'; message M {",
        body, "}");
    EXPECT_EQ(CountDifferences(
                  ProtobufSchema::Parse(text, changed).value()->FindMeaning(),
                  Parsed(text)->FindMeaning()),
              contains ? std::nullopt : std::optional(0))
        << body;
  }
}

TEST_F(ProtobufMeaningTest, EveryFormOfARandomFileMeansTheSame) {
  const std::vector<const char*> options = {
      "deprecated=true",   "debug_redact=true",
      "(r.rule).min=-3",   "(r.rule).max=0.1",
      "(r.kinds)=4",       "(unknown).a='\\303\\274\\n'",
      "json_name='é\\\"'", "(confluent.field_meta)={tags:['a','b']}"};
  const std::vector<const char*> types = {
      "string", "optional int64", "repeated N", "map<string,N>", "r.Rule", "E"};
  for (uint64_t seed = 1; seed <= 60; ++seed) {
    uint64_t state = seed;
    const auto draw = [&](size_t count) {
      return SplitMix64(state += kSplitMixStep) % count;
    };
    std::string body = "enum E { Z=0 [debug_redact=true]; } message M {";
    int number = 0;
    for (const char* const name : {"user_name", "username", "UserName", "b"}) {
      ++number;
      std::vector<std::string> chosen;
      for (const char* const option : options) {
        if (draw(5) == 0) chosen.emplace_back(option);
      }
      absl::StrAppend(
          &body, types[draw(types.size())], " ", name, "=", number,
          chosen.empty() ? "" : "[" + absl::StrJoin(chosen, ",") + "]", ";",
          number == 2 ? "message N {}" : "");
    }
    std::string text = File(body + "} service S { rpc C(M) returns (M) {} }");
    SCOPED_TRACE(absl::StrCat("seed ", seed, ": ", text));
    for (const auto format :
         {v1::SCHEMA_FORMAT_SERIALIZED, v1::SCHEMA_FORMAT_SOURCE}) {
      const std::string stored =
          std::exchange(text, Parsed(text)->TextIn(format));
      EXPECT_EQ(Differences(text, stored), 0) << text;
    }
  }
}

TEST_F(ProtobufMeaningTest, ADescriptorWithAnUndefinedOptionFindsItsText) {
  // A field has debug_redact, and the option 9999 with the value 1.
  const std::string descriptor = absl::Base64Escape(absl::HexStringToBytes(
      "22170a015512120a01611801200128094207800101f8f00401620670726f746f33"));
  const std::string text = Parsed(descriptor)->TextIn(v1::SCHEMA_FORMAT_SOURCE);
  EXPECT_THAT(text, testing::HasSubstr("debug_redact = true"));
  EXPECT_EQ(Differences(text, descriptor), 0);
  EXPECT_EQ(Differences(descriptor, text), 1);
}

}  // namespace
}  // namespace barnabas::schema
