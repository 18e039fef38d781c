#include "client/serving/name_pattern.h"

#include <re2/re2.h>

#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/name_regex.h"
#include "proto/types/status_macros.h"

namespace barnabas::rpc {

NamePattern::NamePattern(std::shared_ptr<const re2::RE2> expression)
    : expression_(std::move(expression)) {}

absl::StatusOr<NamePattern> NamePattern::Compile(const std::string& pattern) {
  if (pattern.empty()) return NamePattern(nullptr);
  if (pattern.size() > kPatternBytesMax) {
    return MakeError(ErrorCode::kInvalidRequest,
                     absl::StrCat("the pattern has ", pattern.size(),
                                  " bytes, more than ", kPatternBytesMax),
                     "use a shorter one");
  }
  ASSIGN_OR_RETURN(auto expression,
                   CompileNameRegex(pattern, ErrorCode::kInvalidRequest));
  return NamePattern(std::move(expression));
}

bool NamePattern::Matches(std::string_view name) const {
  if (expression_ == nullptr) return true;
  return re2::RE2::FullMatch(re2::StringPiece(name.data(), name.size()),
                             *expression_);
}

}  // namespace barnabas::rpc
