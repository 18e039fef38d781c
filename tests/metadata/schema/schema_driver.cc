// Lets tests/schemas/oracles_test.py use metadata/schema without a cluster.
//
// Each line of the input is JSON with "type" and "schema", and with "writer",
// "decode" (hexadecimal) or "encode" (a text). Each line of the output has
// "result" or "error".
#include <iostream>
#include <string>

#include "absl/strings/escaping.h"
#include "metadata/schema/compatibility.h"
#include "metadata/schema/json_document.h"
#include "proto/types/schema_names.h"
#include "proto/types/status_macros.h"

namespace barnabas::schema {
namespace {

absl::StatusOr<Json> Answer(const Json& request) {
  const auto text = [&](const char* name) {
    return StringOf(Member(request, name));
  };
  ASSIGN_OR_RETURN(const auto type, TypeNamed(text("type")));
  ASSIGN_OR_RETURN(const auto parsed, Parse(type, text("schema"), {}));
  if (request.contains("writer")) {
    ASSIGN_OR_RETURN(const auto writer, Parse(type, text("writer"), {}));
    ASSIGN_OR_RETURN(const auto found,
                     CheckCompatibility(*parsed, *writer, 1,
                                        v1::COMPATIBILITY_LEVEL_BACKWARD,
                                        [] { return false; }));
    return Json(found.empty() ? "" : TextOf(found[0]));
  }
  ASSIGN_OR_RETURN(const ValueCodec* const codec, parsed->CodecNamed(""));
  std::string result;
  if (request.contains("decode")) {
    RETURN_IF_ERROR(
        codec->Decode(absl::HexStringToBytes(text("decode")), &result));
    return Json(result);
  }
  RETURN_IF_ERROR(codec->Encode(text("encode"), &result));
  return Json(absl::BytesToHexString(result));
}

}  // namespace
}  // namespace barnabas::schema

int main() {
  using barnabas::schema::Json;
  for (std::string line; std::getline(std::cin, line);) {
    const auto answer = barnabas::schema::Answer(Json::parse(line));
    std::cout << (answer.ok()
                      ? Json{{"result", *answer}}
                      : Json{{"error", std::string(answer.status().message())}})
              << std::endl;
  }
}
