#include "tools/cli/formats/field_text.h"

#include <cstddef>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "tools/cli/output/json_reader.h"

namespace barnabas::cli {
namespace {

absl::Status NotOfForm(std::string_view text, const char* form) {
  return MakeError(
      ErrorCode::kInvalidRecord,
      absl::StrCat("\"", AsAbsl(text.substr(0, 40)), "\" is not ", form));
}

absl::Status CheckRoomForHeader(const HeaderList& headers) {
  if (headers.size() < kInputHeadersMax) return absl::OkStatus();
  return MakeError(
      ErrorCode::kInvalidRecord,
      absl::StrCat("the record has more than ", kInputHeadersMax, " headers"),
      "move the data into the value");
}

bool NeedsEscape(char c) {
  return c == '%' || c == ',' || c == '=' ||
         static_cast<unsigned char>(c) < 0x20;
}

std::string Escaped(std::string_view text) {
  std::string out;
  for (const char c : text) {
    if (NeedsEscape(c)) {
      absl::StrAppendFormat(&out, "%%%02x", static_cast<unsigned char>(c));
    } else {
      out.push_back(c);
    }
  }
  return out;
}

absl::StatusOr<std::string> Unescaped(std::string_view text) {
  std::string out;
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '%') {
      out.push_back(text[i]);
      continue;
    }
    ASSIGN_OR_RETURN(const std::string byte, HexBytes(text.substr(i + 1, 2)));
    // Only accept text that Escaped writes, so that printing returns the same
    // text.
    if (byte.size() != 1 || Escaped(byte) != text.substr(i, 3)) {
      return NotOfForm(text, "a header");
    }
    out.append(byte);
    i += 2;
  }
  return out;
}

}  // namespace

Tree BytesTree(const std::optional<std::string>& bytes) {
  if (!bytes.has_value()) return {};
  if (IsUtf8(*bytes)) return Tree::Text(*bytes);
  Tree tree = Tree::Object();
  tree.Add("base64", Tree::Text(absl::Base64Escape(*bytes)));
  return tree;
}

absl::StatusOr<std::optional<std::string>> BytesOfJson(std::string_view value) {
  if (KindOfJson(value) == Tree::Kind::kNull) return std::nullopt;
  int fields = 0;
  std::string_view base64;
  RETURN_IF_ERROR(ForEachJsonItem(
      value, [&](const std::string& name, std::string_view item) {
        ++fields;
        if (name == "base64") base64 = item;
        return absl::OkStatus();
      }));
  if (fields != 1 || KindOfJson(base64) != Tree::Kind::kText) {
    return PlainJson(value);
  }
  ASSIGN_OR_RETURN(std::string bytes, Base64Bytes(PlainJson(base64)));
  return bytes;
}

std::string HexText(std::string_view bytes) {
  return absl::BytesToHexString(AsAbsl(bytes));
}

absl::StatusOr<std::string> HexBytes(std::string_view text) {
  if (text.size() % 2 != 0) return NotOfForm(text, "hex");
  for (const char c : text) {
    if (!absl::ascii_isxdigit(c)) return NotOfForm(text, "hex");
  }
  return absl::HexStringToBytes(AsAbsl(text));
}

absl::StatusOr<std::string> Base64Bytes(std::string_view text) {
  std::string bytes;
  if (!absl::Base64Unescape(AsAbsl(text), &bytes)) {
    return NotOfForm(text, "base64");
  }
  return bytes;
}

std::string HeadersText(const HeaderList& headers) {
  std::string out;
  for (const auto& [name, value] : headers) {
    if (!out.empty()) out.push_back(',');
    out.append(Escaped(name));
    if (value.has_value()) absl::StrAppend(&out, "=", Escaped(*value));
  }
  return out;
}

absl::StatusOr<HeaderList> HeadersOf(std::string_view text) {
  HeaderList headers;
  if (text.empty()) return headers;
  for (absl::string_view part : absl::StrSplit(AsAbsl(text), ',')) {
    RETURN_IF_ERROR(CheckRoomForHeader(headers));
    const std::string item(part);
    const size_t at = item.find('=');
    ASSIGN_OR_RETURN(std::string name, Unescaped(item.substr(0, at)));
    std::optional<std::string> value;
    if (at != std::string::npos) {
      ASSIGN_OR_RETURN(value, Unescaped(item.substr(at + 1)));
    }
    headers.emplace_back(std::move(name), std::move(value));
  }
  return headers;
}

Tree HeadersTree(const HeaderList& headers) {
  Tree list = Tree::List();
  for (const auto& [name, value] : headers) {
    Tree item = Tree::Object();
    item.Add("name", BytesTree(name)).Add("value", BytesTree(value));
    list.items.push_back(std::move(item));
  }
  return list;
}

absl::StatusOr<HeaderList> HeadersOfJson(std::string_view value) {
  const auto wrong = [value] {
    return NotOfForm(value, "a list of {\"name\": ..., \"value\": ...}");
  };
  if (KindOfJson(value) != Tree::Kind::kList) return wrong();
  HeaderList headers;
  const auto add = [&](const auto&, std::string_view item) -> absl::Status {
    RETURN_IF_ERROR(CheckRoomForHeader(headers));
    std::string_view name;
    std::string_view content;
    RETURN_IF_ERROR(ForEachJsonItem(
        item, [&](const std::string& key, std::string_view field) {
          if (key == "name") name = field;
          if (key == "value") content = field;
          return absl::OkStatus();
        }));
    ASSIGN_OR_RETURN(auto name_bytes, BytesOfJson(name));
    if (!name_bytes.has_value()) return wrong();
    ASSIGN_OR_RETURN(auto bytes, BytesOfJson(content));
    headers.emplace_back(*std::move(name_bytes), std::move(bytes));
    return absl::OkStatus();
  };
  RETURN_IF_ERROR(ForEachJsonItem(value, add));
  return headers;
}

}  // namespace barnabas::cli
