// Decodes the keys and values of records, as JSON, text or bytes.
//
// SQL, views and the console interpret stored bytes only here. The functions
// are pure.
#ifndef BARNABAS_TOOLS_CLI_RECORDS_RECORD_DECODER_H_
#define BARNABAS_TOOLS_CLI_RECORDS_RECORD_DECODER_H_

#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "storage/record/record.h"
#include "tools/cli/formats/record_format.h"

namespace barnabas::cli {

// Calls `take` with each top-level field of a value and its JSON text. After an
// error, which says why the value is no object, discard what `take` has got.
absl::Status DecodeFields(
    std::string_view value,
    absl::FunctionRef<void(const std::string& name, std::string_view json)>
        take);

struct ShownBytes {
  // "json", "text" or "hex".
  const char* format = "";
  std::string text;
  // Whether `text` shows only the beginning.
  bool cut = false;
};

// Shows at most `bytes_max` bytes. JSON keeps its tokens, also with `indent`.
ShownBytes ShowBytes(std::string_view bytes, size_t bytes_max, bool indent);

// Copies all that the view has, or with `meta_only` all but key, value and
// headers.
FormatRecord CopyRecord(const record::RecordView& record,
                        bool meta_only = false);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_RECORDS_RECORD_DECODER_H_
