#include "tools/cli/formats/json_documents.h"

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/json_string.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "tools/cli/formats/field_text.h"
#include "tools/cli/output/json_reader.h"

namespace barnabas::cli {
namespace {

bool IsJsonPunctuation(char c) {
  return std::string_view("{}[],:\"").find(c) != std::string_view::npos;
}

}  // namespace

bool JsonDocuments::Take(char c) {
  if (c == '\n') ++line_;
  if (in_string_) {
    document_.push_back(c);
    lost_ = c == '\n';
    in_string_ = after_backslash_ || c != '"';
    after_backslash_ = !after_backslash_ && c == '\\';
    return lost_ || (!in_string_ && depth_ == 0);
  }
  const bool space = absl::ascii_isspace(c);
  const bool after_space = std::exchange(after_space_, space);
  if (depth_ == 0) {
    const bool bracket = c == (in_list_ ? ']' : '[');
    if (bracket) in_list_ = !in_list_;
    if (bracket || space || (in_list_ && c == ',')) return !document_.empty();
  }
  if (space) return false;
  if (document_.empty()) {
    first_line_ = line_;
  } else if (after_space && !IsJsonPunctuation(c) &&
             !IsJsonPunctuation(document_.back())) {
    // "1 000" must stay invalid.
    document_.push_back(' ');
  }
  document_.push_back(c);
  in_string_ = c == '"';
  if (c == '{' || c == '[') ++depth_;
  return (c == '}' || c == ']') && --depth_ <= 0;
}

absl::StatusOr<FormatRecord> JsonDocuments::EndDocument() {
  FormatRecord record;
  const std::string& value = record.value.emplace(std::exchange(document_, {}));
  const absl::Status checked = CheckJson(value).status();
  if (!checked.ok()) {
    // The text after it could be the inner part of the same document.
    lost_ = true;
    return MakeError(ErrorCode::kInvalidRecord,
                     absl::StrCat("the document is ", checked.message(),
                                  " (not counting white space)"),
                     "correct the document; jq . FILE shows the place");
  }
  if (!IsUtf8(value)) {
    return MakeError(ErrorCode::kInvalidRecord, "the document is not UTF-8",
                     kEncodingHint);
  }
  if (key_field_.empty()) return record;
  std::string_view key;
  RETURN_IF_ERROR(ForEachJsonItem(
      value, [&](const std::string& name, std::string_view item) {
        if (name == key_field_) key = item;
        return absl::OkStatus();
      }));
  if (key.empty()) {
    return MakeError(
        ErrorCode::kInvalidRecord,
        absl::StrCat("the document has no field ", JsonQuoted(key_field_)),
        "--key-column with a field that each document has");
  }
  if (key != "null") record.key = PlainJson(key);
  return record;
}

absl::StatusOr<std::optional<FormatRecord>> JsonDocuments::Next(
    std::string_view* text, bool at_end) {
  bool complete = false;
  for (; !text->empty() && !complete; text->remove_prefix(1)) {
    complete = Take(text->front());
    if (std::ssize(document_) <= kBatchBytesMax) continue;
    lost_ = true;
    return MakeError(ErrorCode::kBatchTooLarge,
                     absl::StrCat("the document has no end within ",
                                  kBatchBytesMax, " bytes"),
                     "select the list in it: jq .NAME FILE");
  }
  if (!complete && !at_end) return std::nullopt;
  if (!complete && std::exchange(in_list_, false)) {
    document_.clear();
    first_line_ = line_;
    return MakeError(ErrorCode::kInvalidRecord,
                     "the list is not closed, so the input seems to be cut off",
                     "copy the file again, or look for a missing bracket");
  }
  if (document_.empty()) return std::nullopt;
  ASSIGN_OR_RETURN(FormatRecord record, EndDocument());
  return record;
}

}  // namespace barnabas::cli
