// One case for each rule. The texts have single quotes in place of double ones.
#include "metadata/schema/compatibility.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "proto/types/error.h"
#include "proto/types/schema_names.h"

namespace barnabas::schema {
namespace {

struct Change {
  const char* before;
  const char* after;
  // A part of the refusal, or empty if the change is compatible.
  const char* refusal = "";
};

std::string RefusalOf(
    v1::SchemaType type, const std::string& before, const std::string& after,
    v1::CompatibilityLevel level = v1::COMPATIBILITY_LEVEL_BACKWARD) {
  const auto earlier =
      Parse(type, absl::StrReplaceAll(before, {{"'", "\""}}), {});
  const auto next = Parse(type, absl::StrReplaceAll(after, {{"'", "\""}}), {});
  const auto found = CheckCompatibility(*next.value(), *earlier.value(), 7,
                                        level, [] { return false; });
  if (!found.ok()) return std::string(found.status().message());
  return found->empty() ? "" : TextOf(found->front());
}

void ExpectVerdicts(v1::SchemaType type, const char* frame,
                    const std::vector<Change>& changes) {
  for (const Change& each : changes) {
    SCOPED_TRACE(absl::StrCat(each.before, " => ", each.after));
    const std::string before = absl::StrReplaceAll(frame, {{"@", each.before}});
    const std::string after = absl::StrReplaceAll(frame, {{"@", each.after}});
    const std::string refusal = RefusalOf(type, before, after);
    EXPECT_EQ(refusal.empty(), *each.refusal == '\0') << refusal;
    EXPECT_THAT(refusal, testing::HasSubstr(each.refusal));
    EXPECT_EQ(refusal.empty(), !absl::StrContains(refusal, "version 7"));
    EXPECT_EQ(
        RefusalOf(type, after, before, v1::COMPATIBILITY_LEVEL_FORWARD).empty(),
        refusal.empty());
    EXPECT_EQ(RefusalOf(type, after, after, v1::COMPATIBILITY_LEVEL_FULL), "");
  }
}

TEST(CompatibilityTest, AvroFields) {
  ExpectVerdicts(
      v1::SCHEMA_TYPE_AVRO, "{'type':'record','name':'R','fields':[@]}",
      {{"", "{'name':'a','type':'int','default':1}"},
       {"", "{'name':'a','type':'int'}", "R.a: version 7 lacks this field"},
       {"", "{'name':'a','type':'string','default':null}",
        "correct the default"},
       {"", "{'name':'a','type':'R','default':{}}", "correct the default"},
       {"{'name':'a','type':'int'}", ""},
       {"{'name':'a','type':'int'}",
        "{'name':'b','type':'long','aliases':['a']}"},
       {"{'name':'a','type':['null','R']}", "{'name':'a','type':'R'}",
        "type null"}});
}

TEST(CompatibilityTest, AvroTypes) {
  ExpectVerdicts(v1::SCHEMA_TYPE_AVRO, "@",
                 {{"'long'", "'float'"},
                  {"'long'", "'int'", "cannot read the type long"},
                  {"'bytes'", "'string'"},
                  {"'int'", "['null','long']"},
                  {"['int','string']", "['int']", "lacks the type string"},
                  {"{'type':'map','values':'long'}",
                   "{'type':'map','values':'int'}", "[]: "},
                  {"{'type':'enum','name':'E','symbols':['A','B']}",
                   "{'type':'enum','name':'E','symbols':['A']}", "symbol B"},
                  {"{'type':'enum','name':'E','symbols':['A','B']}",
                   "{'type':'enum','name':'E','symbols':['A'],'default':'A'}"},
                  {"{'type':'fixed','name':'F','size':1}",
                   "{'type':'fixed','name':'F','size':2}", "size"},
                  {"{'type':'fixed','name':'a.F','size':1}",
                   "{'type':'fixed','name':'a.G','size':1}", "[\"a.F\"]"},
                  {"{'type':'fixed','name':'a.F','size':1}",
                   "{'type':'fixed','name':'a.G','size':1,'aliases':['F']}"}});
}

TEST(CompatibilityTest, ProtobufFields) {
  ExpectVerdicts(
      v1::SCHEMA_TYPE_PROTOBUF,
      "syntax='proto3'; message M { @ } message N {} enum E { Z=0; }",
      {{"", "int32 a=1;"},
       {"int32 a=1;", ""},
       {"int32 a=1;", "uint64 b=1;"},
       {"int32 a=1;", "E a=1;"},
       {"int32 a=1;", "optional bool a=1;"},
       {"optional int32 a=1;", ""},
       {"sint32 a=1;", "sint64 a=1;"},
       {"fixed32 a=1;", "sfixed32 a=1;"},
       {"string a=1;", "repeated bytes a=1;"},
       {"repeated N a=1;", "N a=1;"},
       {"int32 a=1;", "sint32 a=1;", "M.a: field 1 has the type sint32"},
       {"float a=1;", "double a=1;", "reserve 1"},
       {"repeated int32 a=1;", "int32 a=1;", "repeated int32"},
       {"N a=1;", "bytes a=1;", "bytes"},
       {"N a=1;", "M a=1;", "type M"},
       {"map<string,N> a=1;", "map<string,N> b=1;"},
       {"map<string,N> a=1;", ""},
       {"map<string,N> a=1;", "map<int32,N> a=1;", "M.a.key"},
       {"N a=1;", "oneof o { N a=1; N b=2; }"},
       {"oneof o { N a=1; N b=2; }", "N a=1; N b=2;"},
       {"oneof o { N a=1; N b=2; }", "oneof p { N a=1; N b=2; N c=3; }"},
       {"oneof o { N a=1; }", ""},
       {"N a=1; N b=2;", "oneof o { N a=1; N b=2; }", "both a and b"},
       {"N a=1; oneof o { N b=2; }", "oneof o { N a=1; N b=2; }",
        "both a and b"},
       {"oneof o { N a=1; N b=2; }", "oneof o { N a=1; }",
        "M.b: the oneof o"}});
}

TEST(CompatibilityTest, ProtobufFiles) {
  ExpectVerdicts(
      v1::SCHEMA_TYPE_PROTOBUF, "syntax='proto2'; @",
      {{"package a;", "package b;", "keep the package"},
       {"message M {}", "message N {} message M {}"},
       {"message M { message N {} }", "message M {}", "M.N: "},
       {"enum E { A=0; B=1; }", "enum E { C=0; }"},
       {"enum E { A=0; }", ""},
       {"message M {}", "message M { required bool a=1; }", "make it optional"},
       {"message M { required bool a=1; }", "message M {}", "keep the field"}});
}

TEST(CompatibilityTest, JsonKeywordsMayOnlyBecomeLooser) {
  const std::pair<const char*, const char*> strict_and_loose[] = {
      {"'type':'integer'", "'type':'number'"},
      {"'type':'string'", "'type':['string','null']"},
      {"'const':1", "'enum':[1,2]"},
      {"'maximum':1", "'maximum':2"},
      {"'minimum':2", "'minimum':1"},
      {"'exclusiveMaximum':1", "'maximum':1"},
      {"'minimum':1,'exclusiveMinimum':true", "'minimum':1"},
      {"'maximum':18446744073709551614", "'maximum':18446744073709551615"},
      {"'multipleOf':0.3", "'multipleOf':0.1"},
      {"'maxLength':1", "'maxLength':2"},
      {"'minLength':2", "'minLength':1"},
      {"'pattern':'a'", ""},
      {"'format':'email'", ""},
      {"'maxItems':1", "'maxItems':2"},
      {"'minItems':2", "'minItems':1"},
      {"'uniqueItems':true", "'uniqueItems':false"},
      {"'items':{'const':1}", "'items':{'type':'number'}"},
      {"'items':[{}],'additionalItems':false",
       "'prefixItems':[{},{}],'items':false"},
      {"'contains':{'const':1},'minContains':2", "'contains':{'const':1}"},
      {"'maxProperties':1", "'maxProperties':2"},
      {"'minProperties':2", "'minProperties':1"},
      {"'required':['a','b']", "'required':['a']"},
      {"'dependencies':{'a':['b','c']}", "'dependentRequired':{'a':['b']}"},
      {"'dependentSchemas':{'a':{'required':['b']}}", ""},
      {"'propertyNames':{'maxLength':1}", ""},
      {"'additionalProperties':false", "'additionalProperties':{'const':1}"},
      {"'unevaluatedProperties':false",
       "'additionalProperties':false,'properties':{'a':{}}"},
      {"'patternProperties':{'^a':{'const':1}}",
       "'properties':{'ab':{'type':'number'}}"},
      {"'not':{'type':'number'}", "'not':{'type':'integer'}"},
      {"'if':{'minimum':1},'then':false", ""},
      {"'oneOf':[{'const':1}]", "'anyOf':[{'const':1},{'const':2}]"},
      {"'allOf':[{'minimum':1},{'maximum':2}]", "'allOf':[{'maximum':2}]"},
      {"'items':{'$ref':'#'},'maxItems':1",
       "'items':{'$ref':'#'},'maxItems':2"}};
  for (const auto& [strict, loose] : strict_and_loose)
    ExpectVerdicts(
        v1::SCHEMA_TYPE_JSON, "{@}",
        {{strict, loose}, {strict, ""}, {loose, strict, "version 7"}});
}

TEST(CompatibilityTest, JsonProperties) {
  ExpectVerdicts(
      v1::SCHEMA_TYPE_JSON, "{'type':'object',@}",
      {{"'oneOf':[{'enum':['a']},{}],'$defs':{'note':'a'}",
        "'oneOf':[{'enum':['a']},{}],'title':'a'"},
       {"'allOf':[{'properties':{'a':{}}}],'unevaluatedProperties':false",
        "'allOf':[{}],'unevaluatedProperties':false", "differ beside"},
       {"'title':'a'", "'description':'b','x-owner':'c'"},
       {"'nullable':true", "'nullable':false",
        "\"nullable\" cannot be compared"},
       {"'properties':{}", "'properties':{'a':{'type':'string'}}",
        "lacks \"additionalProperties\": false"},
       {"'properties':{}",
        "'properties':{'a':{'default':1}},'required':['a']"}});
}

TEST(CompatibilityTest, ALongChainOfTypesIsRefusedWithoutOverflow) {
  std::string text =
      "syntax='proto3'; message M0 { M1 a=1; } message M20000 {}";
  for (int i = 1; i < 20000; ++i)
    absl::StrAppend(&text, "message M", i, " { M", i + 1, " a=1; }");
  EXPECT_THAT(RefusalOf(v1::SCHEMA_TYPE_PROTOBUF, text, text),
              testing::HasSubstr("a chain of 1000 types"));
}

// Nothing interrupts the check of a default, so its steps must count all work.
TEST(CompatibilityTest, ALongDefaultIsNotCopiedForEachBranch) {
  const std::string begin = "{'type':'record','name':'R','fields':[";
  std::string text = absl::StrCat(begin, "{'name':'a','default':'",
                                  std::string(500'000, 'x'), "','type':[");
  for (int i = 0; i < 10'000; ++i)
    absl::StrAppend(&text, "{'type':'fixed','size':1,'name':'F", i, "'},");
  EXPECT_THAT(
      RefusalOf(v1::SCHEMA_TYPE_AVRO, begin + "]}", text + "'string']}]}"),
      testing::HasSubstr("correct the default"));
}

TEST(CompatibilityTest, AnExpiredCheckIsNoVerdict) {
  const auto parsed = Parse(v1::SCHEMA_TYPE_AVRO, "\"int\"", {});
  EXPECT_EQ(CodeOf(CheckCompatibility(**parsed, **parsed, 1,
                                      v1::COMPATIBILITY_LEVEL_FULL,
                                      [] { return true; })
                       .status()),
            ErrorCode::kLimitExceeded);
}

}  // namespace

}  // namespace barnabas::schema
