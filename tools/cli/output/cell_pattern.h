// CellPattern: the regular expression of `--filter COLUMN~PATTERN`.
//
// It matches bytes, so a cell need not be UTF-8. RE2 searches in linear time.
// Scripts also use the syntax of ECMAScript, such as lookahead, so std::regex
// searches where RE2 refuses a pattern or would read it differently. That
// search has limits of steps and stack. All errors are usage errors.
#ifndef BARNABAS_TOOLS_CLI_OUTPUT_CELL_PATTERN_H_
#define BARNABAS_TOOLS_CLI_OUTPUT_CELL_PATTERN_H_

#include <memory>
#include <optional>
#include <regex>
#include <string>

#include "absl/status/statusor.h"
#include "re2/re2.h"

namespace barnabas::cli {

class CellPattern {
 public:
  static absl::StatusOr<CellPattern> Compile(const std::string& pattern);

  // Returns whether a part of `cell` matches.
  absl::StatusOr<bool> Search(const std::string& cell) const;

 private:
  CellPattern() = default;

  // At least one of the two expressions is set.
  std::unique_ptr<const RE2> linear_;
  std::optional<std::regex> fallback_;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_OUTPUT_CELL_PATTERN_H_
