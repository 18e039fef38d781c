// Fuzzes the parser, the rules and the codec of one type; see schema_input.h.
#include <cstddef>
#include <cstdint>

#include "tests/fuzz/schema_input.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  barnabas::fuzz::CheckSchemaInput(barnabas::v1::SCHEMA_TYPE_AVRO,
                                   {data, size});
  return 0;
}
