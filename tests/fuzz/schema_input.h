// What the fuzz targets of the three types of schema check.
//
// An input has four parts, separated by "~": a schema, an earlier version, a
// value as JSON, and a stored value.
#ifndef BARNABAS_TESTS_FUZZ_SCHEMA_INPUT_H_
#define BARNABAS_TESTS_FUZZ_SCHEMA_INPUT_H_

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_split.h"
#include "metadata/schema/compatibility.h"
#include "metadata/schema/json_document.h"
#include "proto/types/text.h"
#include "tests/fuzz/fuzz_input.h"

namespace barnabas::fuzz {

inline bool CheckDecoding(const schema::ValueCodec& codec,
                          std::string_view payload) {
  std::string json;
  const absl::Status status = codec.Decode(payload, &json);
  if (!IsUtf8(AsStd(status.message()))) Die("an error is UTF-8");
  if (status.ok() &&
      !schema::CheckJsonText(json, 1000, ErrorCode::kInvalidRecord).ok())
    Die("a decoded value is JSON");
  return status.ok();
}

inline void CheckSchemaInput(v1::SchemaType type, FuzzInput input) {
  std::vector<std::string> parts =
      absl::StrSplit(AsAbsl(input.Rest()), absl::MaxSplits('~', 3));
  parts.resize(4);
  const auto parsed = schema::Parse(type, parts[0], {});
  if (!IsUtf8(AsStd(parsed.status().message()))) Die("an error is UTF-8");
  if (!parsed.ok()) return;
  const schema::ParsedSchema& next = **parsed;
  const schema::Meaning meaning = next.FindMeaning();
  if (schema::CountDifferences(meaning, meaning) != 0)
    Die("a schema means the same as itself");
  if (const auto earlier = schema::Parse(type, parts[1], {}); earlier.ok()) {
    int calls = 0;
    const auto found = schema::CheckCompatibility(
        next, **earlier, 1, v1::COMPATIBILITY_LEVEL_FULL,
        [&] { return ++calls > 1000; });
    if (next.Canonical() == (*earlier)->Canonical() && found.ok() &&
        !found->empty())
      Die("equal schemas are compatible");
  }
  std::string_view payload = parts[3];
  const auto codec = next.CodecAt(&payload);
  if (!codec.ok()) return;
  for (const schema::Column& column : (*codec)->Columns()) {
    if (!IsUtf8(column.name)) Die("the name of a column is UTF-8");
  }
  CheckDecoding(**codec, payload);
  std::string encoded;
  if ((*codec)->Encode(parts[2], &encoded).ok() &&
      !CheckDecoding(**codec, encoded))
    Die("an encoded value can be decoded");
}

}  // namespace barnabas::fuzz

#endif  // BARNABAS_TESTS_FUZZ_SCHEMA_INPUT_H_
