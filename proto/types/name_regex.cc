#include "proto/types/name_regex.h"

#include <algorithm>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/units.h"

namespace barnabas {
namespace {

// A list of names that fills the longest pattern needs about half of this.
constexpr int kInstructionsMax = 8 * 1024;
// Limits the choices of all instructions together. With long chains of optional
// parts, each byte of a name visits most of the program.
constexpr int64_t kChoicesMax = 32 * 1024;
// RE2 stops compiling at this size.
constexpr int64_t kRegexBytesMax = 1 * kMiB;
// Parsing one of them takes up to a millisecond.
constexpr int kUnicodeClassesMax = 16;

int CountUnicodeClasses(const std::string& pattern) {
  int count = 0;
  for (size_t i = 0; i + 1 < pattern.size(); ++i) {
    if (pattern[i] == '\\' && absl::ascii_tolower(pattern[++i]) == 'p') ++count;
  }
  return count;
}

// An estimate, at most twice too high.
int64_t CountChoices(const RE2& regex) {
  std::vector<int> histogram;
  regex.ProgramFanout(&histogram);
  int64_t choices = 0;
  for (size_t power = 0; power < histogram.size(); ++power)
    choices += int64_t{histogram[power]} << power;
  return choices;
}

std::shared_ptr<const RE2> CompileAs(const std::string& pattern,
                                     RE2::Options::Encoding encoding) {
  RE2::Options options;
  options.set_log_errors(false);
  options.set_never_capture(true);
  options.set_max_mem(kRegexBytesMax);
  options.set_encoding(encoding);
  return std::make_shared<const RE2>(pattern, options);
}

}  // namespace

absl::StatusOr<std::shared_ptr<const RE2>> CompileNameRegex(
    const std::string& pattern, ErrorCode refusal) {
  const auto refuse = [&](absl::string_view cause, std::string_view hint) {
    return MakeError(refusal,
                     absl::StrCat("the pattern \"",
                                  absl::Utf8SafeCEscape(pattern.substr(0, 80)),
                                  "\" ", cause),
                     hint);
  };
  const auto too_complex = [&] {
    return refuse("is too complex",
                  "use + or * instead of large counts, and classes such as "
                  "[a-z] instead of Unicode classes");
  };
  if (CountUnicodeClasses(pattern) > kUnicodeClassesMax) return too_complex();
  std::shared_ptr<const RE2> regex;
  // A class such as \pL needs a few instructions for single bytes, and more
  // than a thousand for UTF-8. Both match the same ASCII names.
  if (std::all_of(pattern.begin(), pattern.end(), absl::ascii_isascii))
    regex = CompileAs(pattern, RE2::Options::EncodingLatin1);
  if (regex == nullptr || regex->error_code() == RE2::ErrorBadEscape)
    regex = CompileAs(pattern, RE2::Options::EncodingUTF8);
  if (regex->error_code() == RE2::ErrorPatternTooLarge ||
      regex->ProgramSize() > kInstructionsMax ||
      CountChoices(*regex) > kChoicesMax) {
    return too_complex();
  }
  if (regex->ok()) return regex;
  return refuse(
      absl::StrCat("is not valid: ", regex->error()),
      "write an RE2 expression for the whole name, such as orders-.*");
}

}  // namespace barnabas
