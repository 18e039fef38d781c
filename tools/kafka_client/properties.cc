#include "tools/kafka_client/properties.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "proto/types/error.h"
#include "proto/types/text.h"

namespace barnabas::kafka_client {
namespace {

// Returns the lines without their indentation.
std::vector<std::string> LinesOf(std::string_view text) {
  std::vector<std::string> lines =
      absl::StrSplit(absl::StrReplaceAll(AsAbsl(text), {{"\r\n", "\n"}}),
                     absl::ByAnyChar("\r\n"));
  for (std::string& line : lines) absl::StripLeadingAsciiWhitespace(&line);
  return lines;
}

std::string Trimmed(std::string text) {
  absl::StripAsciiWhitespace(&text);
  return text;
}

// Returns the meaning of `letter` after a backslash, if `known` has the letter.
char EscapedLetter(char letter, std::string_view known) {
  if (known.find(letter) == known.npos) return letter;
  return "\t\n\r\f\a\b\v"[std::string_view("tnrfabv").find(letter)];
}

// Removes \uXXXX from the start of `text`.
std::optional<uint32_t> TakeCodeUnit(std::string_view& text) {
  uint32_t unit = 0;
  if (!text.starts_with("\\u") || text.size() < 6 ||
      std::from_chars(text.data() + 2, text.data() + 6, unit, 16).ptr !=
          text.data() + 6)
    return std::nullopt;
  text.remove_prefix(6);
  return unit;
}

// Removes the start of `text`, up to an unescaped character of `ends`.
std::optional<std::string> TakeUnescaped(std::string_view& text,
                                         std::string_view ends) {
  std::string result;
  while (!text.empty() && ends.find(text[0]) == ends.npos) {
    if (!text.starts_with("\\u")) {
      const bool escaped = text[0] == '\\' && text.size() > 1;
      result += escaped ? EscapedLetter(text[1], "tnrf") : text[0];
      text.remove_prefix(escaped ? 2 : 1);
      continue;
    }
    std::optional<uint32_t> code = TakeCodeUnit(text);
    if (!code) return std::nullopt;
    if ((*code & 0xFC00) == 0xD800) {
      const uint32_t low = TakeCodeUnit(text).value_or(0);
      if ((low & 0xFC00) != 0xDC00) return std::nullopt;
      code = 0x10000 + ((*code & 0x3FF) << 10) + (low & 0x3FF);
    }
    AppendUtf8(*code, &result);
  }
  return result;
}

// Splits a text like java.io.StreamTokenizer, which Kafka uses for JAAS.
class JaasScanner {
 public:
  explicit JaasScanner(std::string_view text) : rest_(text) {}

  // Skips white space and comments.
  bool AtEnd() {
    while (true) {
      rest_ = AsStd(absl::StripLeadingAsciiWhitespace(AsAbsl(rest_)));
      if (!rest_.starts_with("/*") && !rest_.starts_with("//"))
        return rest_.empty();
      const std::string_view end = rest_[1] == '*' ? "*/" : "\n";
      const size_t at = rest_.find(end, 2);
      rest_.remove_prefix(at == rest_.npos ? rest_.size() : at + end.size());
    }
  }

  bool Take(char sign) {
    if (AtEnd() || rest_[0] != sign) return false;
    rest_.remove_prefix(1);
    return true;
  }

  std::optional<std::string> TakeWord() {
    for (const char quote : {'"', '\''}) {
      if (Take(quote)) return TakeUntil(quote);
    }
    const std::string word(
        rest_.substr(0, rest_.find_first_of(" \t\r\n=;\"'")));
    rest_.remove_prefix(word.size());
    return word.empty() ? std::nullopt : std::optional(word);
  }

 private:
  std::optional<std::string> TakeUntil(char quote) {
    std::string word;
    while (!rest_.empty()) {
      const char next = rest_[0];
      rest_.remove_prefix(1);
      if (next == quote) return word;
      if (next != '\\' || rest_.empty()) {
        word += next;
        continue;
      }
      const std::string_view digits = rest_.substr(0, rest_[0] <= '3' ? 3 : 2);
      uint32_t code = 0;
      const size_t size =
          std::from_chars(digits.data(), digits.data() + digits.size(), code, 8)
              .ptr -
          digits.data();
      if (size > 0) {
        AppendUtf8(code, &word);
      } else {
        word += EscapedLetter(rest_[0], "tnrfabv");
      }
      rest_.remove_prefix(std::max<size_t>(size, 1));
    }
    return std::nullopt;
  }

  std::string_view rest_;
};

}  // namespace

absl::StatusOr<Properties> ParseJavaProperties(std::string_view text) {
  Properties properties;
  const std::vector<std::string> lines = LinesOf(text);
  for (size_t i = 0; i < lines.size(); ++i) {
    const size_t number = i + 1;
    std::string line = lines[i];
    if (line.empty() || line[0] == '#' || line[0] == '!') continue;
    // An odd number of backslashes at the end continues the line.
    while ((line.size() - (line.find_last_not_of('\\') + 1)) % 2 == 1) {
      line.pop_back();
      if (++i < lines.size()) line += lines[i];
    }
    std::string_view rest = line;
    const std::optional<std::string> key = TakeUnescaped(rest, "=: \t\f");
    rest = AsStd(absl::StripLeadingAsciiWhitespace(AsAbsl(rest)));
    if (rest.starts_with('=') || rest.starts_with(':')) rest.remove_prefix(1);
    const std::optional<std::string> value = TakeUnescaped(rest, "");
    if (!key || !value) {
      return MakeError(
          ErrorCode::kInvalidSetting,
          absl::StrCat("line ", number, " has a malformed \\u escape"),
          "write a backslash as \\\\");
    }
    properties[*key] = Trimmed(*value);
  }
  return properties;
}

Properties ParseLibrdkafkaProperties(std::string_view text) {
  Properties properties;
  for (const std::string& line : LinesOf(text)) {
    if (line.empty() || line[0] == '#') continue;
    const std::pair<std::string, std::string> parts =
        absl::StrSplit(line, absl::MaxSplits('=', 1));
    properties[Trimmed(parts.first)] = Trimmed(parts.second);
  }
  return properties;
}

absl::StatusOr<LoginModule> ParseJaas(std::string_view text) {
  const auto malformed = [](const std::string& cause) {
    return MakeError(ErrorCode::kInvalidSetting, "sasl.jaas.config " + cause,
                     "write CLASS required username=\"NAME\" "
                     "password=\"PASSWORD\"; and end continued lines with \\");
  };
  JaasScanner scanner(text);
  LoginModule module{scanner.TakeWord().value_or(""), {}};
  const std::string flag =
      absl::AsciiStrToLower(scanner.TakeWord().value_or(""));
  if (flag != "required" && flag != "requisite" && flag != "sufficient" &&
      flag != "optional")
    return malformed(
        "does not begin with a class and a word like \"required\"");
  while (!scanner.Take(';')) {
    if (scanner.AtEnd()) return malformed("does not end with a semicolon");
    const std::optional<std::string> key = scanner.TakeWord();
    const std::optional<std::string> value =
        scanner.Take('=') ? scanner.TakeWord() : std::nullopt;
    if (!key || !value)
      return malformed("has an option without a value or a closing quote");
    module.options[*key] = *value;
  }
  if (!scanner.AtEnd()) return malformed("continues after its semicolon");
  return module;
}

}  // namespace barnabas::kafka_client
