#include "tools/cli/records/record_filter.h"

#include <algorithm>
#include <cstring>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "re2/re2.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/output/json_reader.h"

namespace barnabas::cli {
namespace {

// Python escapes all characters beyond ASCII by default, and PHP also slashes.
bool HasOptionalEscape(std::string_view json) {
  return json.find("\\u") != std::string_view::npos ||
         json.find("\\/") != std::string_view::npos;
}

// Replaces the escapes in valid JSON with their characters.
std::string WithPlainStrings(std::string_view json) {
  std::string plain;
  for (size_t at = 0; at < json.size(); ++at) {
    plain += json[at];
    if (json[at] != '"') continue;
    const size_t begin = at++;
    while (json[at] != '"') at += json[at] == '\\' ? 2 : 1;
    plain += PlainJson(json.substr(begin, at + 1 - begin));
    plain += '"';
  }
  return plain;
}

}  // namespace

absl::StatusOr<RecordFilter> RecordFilter::Make(Kind kind,
                                                const std::string& text) {
  RecordFilter filter;
  filter.kind_ = kind;
  filter.text_ = text;
  if (kind != Kind::kPattern) return filter;
  filter.pattern_ = std::make_shared<RE2>(text, RE2::Quiet);
  if (filter.pattern_->ok()) return filter;
  return UsageError("the pattern is invalid: " + filter.pattern_->error(),
                    "use the syntax of RE2, or search for plain text");
}

bool RecordFilter::IsInBytes(std::string_view bytes) const {
  if (pattern_ != nullptr)
    return RE2::PartialMatch({bytes.data(), bytes.size()}, *pattern_);
  return bytes.size() >= text_.size() &&
         memmem(bytes.data(), bytes.size(), text_.data(), text_.size()) !=
             nullptr;
}

bool RecordFilter::IsIn(std::optional<std::string_view> bytes) const {
  if (!bytes.has_value()) return false;
  return IsInBytes(*bytes) ||
         (HasOptionalEscape(*bytes) && CheckJson(*bytes).ok() &&
          IsInBytes(WithPlainStrings(*bytes)));
}

bool RecordFilter::Matches(const record::RecordView& record) {
  if (kind_ == Kind::kKey) return record.key == text_;
  if (text_.empty() || IsIn(record.value) || IsIn(record.key)) return true;
  return std::ranges::any_of(record.headers, [&](const auto& header) {
    header_.assign(header.name);
    if (header.value.has_value()) header_.append("=").append(*header.value);
    return IsIn(header_);
  });
}

}  // namespace barnabas::cli
