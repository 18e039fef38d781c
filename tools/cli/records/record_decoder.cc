#include "tools/cli/records/record_decoder.h"

#include <algorithm>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/strip.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "tools/cli/formats/field_text.h"
#include "tools/cli/output/json_reader.h"

namespace barnabas::cli {
namespace {

std::string_view WithoutMarkAndSpace(std::string_view text) {
  return AsStd(absl::StripAsciiWhitespace(
      absl::StripPrefix(AsAbsl(text), "\xEF\xBB\xBF")));
}

std::string IndentJson(std::string_view json) {
  // Deeper levels are not indented further, which bounds the result.
  constexpr size_t kLevelsMax = 8;
  std::string out;
  size_t level = 0;
  bool opened = false;
  const auto break_line = [&] {
    out.append("\n").append(2 * std::min(level, kLevelsMax), ' ');
  };
  for (size_t at = 0; at < json.size(); ++at) {
    const char c = json[at];
    if (absl::ascii_isspace(c)) continue;
    const bool closes = c == '}' || c == ']';
    if (closes) --level;
    if (opened != closes) break_line();
    opened = c == '{' || c == '[';
    if (opened) ++level;
    const size_t begin = at;
    while (c == '"' && json[++at] != '"') {
      if (json[at] == '\\') ++at;
    }
    out.append(json.substr(begin, at + 1 - begin));
    if (c == ':') out.push_back(' ');
    if (c == ',') break_line();
  }
  return out;
}

}  // namespace

absl::Status DecodeFields(
    std::string_view value,
    absl::FunctionRef<void(const std::string&, std::string_view)> take) {
  value = WithoutMarkAndSpace(value);
  if (!value.starts_with('{'))
    return MakeError(ErrorCode::kInvalidRecord, "not a JSON object");
  if (!IsUtf8(value))
    return MakeError(ErrorCode::kInvalidRecord, "not JSON: invalid UTF-8");
  size_t end = 1;
  RETURN_IF_ERROR(ForEachJsonItem(
      value, [&](const std::string& name, std::string_view json) {
        end = json.data() + json.size() - value.data();
        take(name, json);
        return absl::OkStatus();
      }));
  if (value.find('}', end) + 1 == value.size()) return absl::OkStatus();
  return MakeError(ErrorCode::kInvalidRecord,
                   "not JSON: text follows the object");
}

ShownBytes ShowBytes(std::string_view bytes, size_t bytes_max, bool indent) {
  const bool cut = bytes.size() > bytes_max;
  if (!IsUtf8(bytes)) return {"hex", HexText(bytes.substr(0, bytes_max)), cut};
  if (cut) {
    while ((bytes[bytes_max] & 0xc0) == 0x80) --bytes_max;
    return {"text", std::string(bytes.substr(0, bytes_max)), true};
  }
  const std::string_view json = WithoutMarkAndSpace(bytes);
  if ((!json.starts_with('{') && !json.starts_with('[')) ||
      !CheckJson(json).ok())
    return {"text", std::string(bytes)};
  return {"json", indent ? IndentJson(json) : std::string(bytes)};
}

FormatRecord CopyRecord(const record::RecordView& record, bool meta_only) {
  FormatRecord copy;
  copy.offset = record.offset.value();
  copy.timestamp_ms = record.timestamp_ms;
  copy.producer_id = record.producer_id.value();
  if (meta_only) return copy;
  copy.key = record.key;
  copy.value = record.value;
  for (const record::HeaderView& header : record.headers)
    copy.headers.emplace_back(header.name, header.value);
  return copy;
}

}  // namespace barnabas::cli
