// JsonDocuments: converts JSON in any layout to records, for `produce -f
// documents`.
//
// Each value at the top level is a document, but a list at the top level stands
// for its items. A record's value is the document without the white space
// between its tokens. Numbers and strings stay as they were typed. The text may
// arrive in pieces of any size, and only one document is kept in memory.
//
// Next reports a document that cannot be converted, and continues after it. Use
// an object on one thread at a time.
#ifndef BARNABAS_TOOLS_CLI_FORMATS_JSON_DOCUMENTS_H_
#define BARNABAS_TOOLS_CLI_FORMATS_JSON_DOCUMENTS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "tools/cli/formats/record_format.h"

namespace barnabas::cli {

class JsonDocuments {
 public:
  // `key_field` is empty for records without keys.
  explicit JsonDocuments(std::string key_field)
      : key_field_(std::move(key_field)) {}

  // Removes the next document from `text`. Returns nullopt if `text` has ended
  // before. `at_end` means that no text follows.
  absl::StatusOr<std::optional<FormatRecord>> Next(std::string_view* text,
                                                   bool at_end);

  // The first line of the document that Next returned or refused last.
  int64_t line() const { return first_line_; }
  // Whether the last error hides where the next document begins.
  bool lost() const { return lost_; }

 private:
  // Returns whether `c` ends a document.
  bool Take(char c);
  absl::StatusOr<FormatRecord> EndDocument();

  const std::string key_field_;

  std::string document_;
  // The number of open brackets in document_.
  int64_t depth_ = 0;
  bool in_list_ = false;
  bool in_string_ = false;
  bool after_backslash_ = false;
  bool after_space_ = false;
  bool lost_ = false;
  int64_t line_ = 1;
  int64_t first_line_ = 0;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_FORMATS_JSON_DOCUMENTS_H_
