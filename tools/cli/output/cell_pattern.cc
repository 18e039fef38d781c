#include "tools/cli/output/cell_pattern.h"

#include <cstddef>
#include <cstdint>
#include <iterator>
#include <memory>
#include <optional>
#include <regex>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "proto/types/text.h"
#include "proto/types/units.h"
#include "re2/re2.h"
#include "tools/cli/frame/exit_code.h"

namespace barnabas::cli {
namespace {

// std::regex recurses for each byte of the pattern and of the cell. A thread
// has 8 MiB of stack by default.
constexpr size_t kFallbackPatternBytesMax = 4096;
constexpr uintptr_t kFallbackStackBytesMax = 4 * kMiB;
constexpr int64_t kFallbackStepsMax = 20'000'000;

uintptr_t StackPosition() {
  return reinterpret_cast<uintptr_t>(__builtin_frame_address(0));
}

// std::regex does not limit a search. This iterator ends it with the error that
// the standard defines for a search that is too complex.
struct LimitedIterator {
  using iterator_category = std::bidirectional_iterator_tag;
  using value_type = char;
  using difference_type = std::ptrdiff_t;
  using pointer = const char*;
  using reference = const char&;

  const char& operator*() const { return *at; }
  LimitedIterator& operator++() {
    ++at;
    return *this;
  }
  LimitedIterator& operator--() {
    --at;
    return *this;
  }
  bool operator==(const LimitedIterator& other) const {
    if (steps_left != nullptr &&
        (--*steps_left < 0 || StackPosition() < stack_end))
      throw std::regex_error(std::regex_constants::error_complexity);
    return at == other.at;
  }

  const char* at = nullptr;
  int64_t* steps_left = nullptr;
  uintptr_t stack_end = 0;
};

// Returns one character for each byte. RE2's own Latin-1 mode misses matches of
// alternatives that begin with the same byte above 127.
std::string BytesAsCharacters(const std::string& bytes) {
  std::string text;
  for (const unsigned char byte : bytes) AppendUtf8(byte, &text);
  return text;
}

std::optional<std::regex> TryCompileEcmaScript(const std::string& pattern) {
  if (pattern.size() > kFallbackPatternBytesMax) return std::nullopt;
  try {
    return std::regex(pattern);
  } catch (const std::regex_error&) {
    return std::nullopt;
  }
}

}  // namespace

absl::StatusOr<CellPattern> CellPattern::Compile(const std::string& pattern) {
  // RE2 accepts [], [^], [[.a.]], [[=a=]], \10 and a{01} with other meanings.
  // Its \B also matches between the bytes of a character.
  static const RE2 kAmbiguous(
      R"(\[\^?\]|\[[.=][\w-]+[.=]\]|\\[\dB]|\{(\d+,)?0\d)");
  const std::string characters = BytesAsCharacters(pattern);
  CellPattern result;
  result.linear_ = std::make_unique<RE2>(characters, RE2::Quiet);
  // std::regex would read these escapes as plain letters.
  static const RE2 kOnlyInRe2(R"((^|[^\\])(\\\\)*\\[AaCpPQz])");
  if (!RE2::PartialMatch(characters, kOnlyInRe2))
    result.fallback_ = TryCompileEcmaScript(pattern);
  if (result.fallback_.has_value()) {
    if (!result.linear_->ok() || RE2::PartialMatch(characters, kAmbiguous))
      result.linear_ = nullptr;
  } else if (!result.linear_->ok()) {
    const std::string& error = result.linear_->error();
    return UsageError(
        absl::StrCat("\"", pattern, "\" is not a regular expression: ",
                     error.substr(0, error.find(':'))),
        "use the syntax of RE2: NAME~^tmp; lookahead works only without (?i) "
        "and RE2's own escapes");
  }
  return result;
}

absl::StatusOr<bool> CellPattern::Search(const std::string& cell) const {
  // Only in RE2, a dot matches \r, and \s does not match \v.
  if (fallback_.has_value() &&
      (linear_ == nullptr || cell.find_first_of("\r\v") != std::string::npos)) {
    int64_t steps_left = kFallbackStepsMax;
    const LimitedIterator begin{cell.data(), &steps_left,
                                StackPosition() - kFallbackStackBytesMax};
    LimitedIterator end = begin;
    end.at += cell.size();
    try {
      return std::regex_search(begin, end, *fallback_);
    } catch (const std::regex_error&) {
      if (linear_ == nullptr) {
        return UsageError(
            absl::StrCat("the pattern is too complex for a cell of ",
                         cell.size(), " bytes"),
            "use the syntax of RE2, without lookahead and backreferences; !~ "
            "selects the rows that do not match");
      }
    }
  }
  return RE2::PartialMatch(BytesAsCharacters(cell), *linear_);
}

}  // namespace barnabas::cli
