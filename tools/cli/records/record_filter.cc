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

namespace barnabas::cli {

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

bool RecordFilter::IsIn(std::optional<std::string_view> bytes) const {
  if (!bytes.has_value()) return false;
  if (pattern_ != nullptr)
    return RE2::PartialMatch({bytes->data(), bytes->size()}, *pattern_);
  return bytes->size() >= text_.size() &&
         memmem(bytes->data(), bytes->size(), text_.data(), text_.size()) !=
             nullptr;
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
