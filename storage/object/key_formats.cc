#include "storage/object/key_formats.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "proto/types/error.h"
#include "proto/types/text.h"
#include "storage/object/responses.h"

namespace barnabas::object {
namespace {

absl::Status BadKey(
    std::string_view cause,
    std::string_view hint = "check the source that remote.credentials names") {
  return MakeError(ErrorCode::kRemoteUnavailable, cause, hint);
}

// Removes quotes, or a comment after white space.
std::string PlainValue(absl::string_view text) {
  text = absl::StripAsciiWhitespace(text);
  if (absl::StartsWith(text, "\"") || absl::StartsWith(text, "'")) {
    const size_t end = text.find(text[0], 1);
    if (end != absl::string_view::npos)
      return std::string(text.substr(1, end - 1));
  }
  for (const char* comment : {" #", " ;", "\t#", "\t;"})
    text = text.substr(0, text.find(comment));
  return std::string(text);
}

absl::StatusOr<AccessKey> WithExpiry(AccessKey key, const std::string& time) {
  if (!time.empty() &&
      !absl::ParseTime(absl::RFC3339_full, time, &key.expires, nullptr))
    return BadKey("the expiration of the key is not a time");
  return CheckKey(std::move(key));
}

}  // namespace

bool IsHeaderValue(std::string_view text) {
  return std::all_of(text.begin(), text.end(), absl::ascii_isprint);
}

absl::StatusOr<AccessKey> CheckKey(AccessKey key) {
  for (std::string* part : {&key.id, &key.secret, &key.token})
    absl::StripAsciiWhitespace(part);
  if (key.id.empty()) return BadKey("the key id is missing");
  if (key.secret.empty()) return BadKey("the secret of the key is missing");
  if (!IsHeaderValue(key.id) || !IsHeaderValue(key.token))
    return BadKey(
        "the key id or its token has a line break or a character outside of "
        "ASCII");
  return key;
}

absl::StatusOr<AccessKey> ParseKeyFile(std::string_view text,
                                       const std::string& profile) {
  if (text.find('\0') != std::string_view::npos)
    return BadKey("the file is UTF-16 or is no text", "save it as UTF-8");
  AccessKey key;
  bool selected = profile == "default";
  for (absl::string_view line :
       absl::StrSplit(absl::StripPrefix(AsAbsl(text), "\xEF\xBB\xBF"),
                      absl::ByAnyChar("\r\n"))) {
    line = absl::StripAsciiWhitespace(line);
    if (absl::ConsumePrefix(&line, "[")) {
      line = absl::StripAsciiWhitespace(line.substr(0, line.find(']')));
      selected = absl::StripPrefix(line, "profile ") == profile;
      continue;
    }
    absl::ConsumePrefix(&line, "export ");
    const size_t sign = line.find_first_of("=:");
    if (!selected || sign == absl::string_view::npos) continue;
    const std::string name =
        absl::AsciiStrToLower(absl::StripAsciiWhitespace(line.substr(0, sign)));
    const std::string value = PlainValue(line.substr(sign + 1));
    if (name == "aws_access_key_id") key.id = value;
    if (name == "aws_secret_access_key") key.secret = value;
    if (name == "aws_session_token") key.token = value;
  }
  if (key.id.empty() || key.secret.empty()) {
    return BadKey(
        absl::StrCat(
            "the profile ", profile, " lacks ",
            key.id.empty() ? "aws_access_key_id" : "aws_secret_access_key"),
        "write the lines aws_access_key_id=ID and "
        "aws_secret_access_key=SECRET, or choose a section with AWS_PROFILE");
  }
  return CheckKey(std::move(key));
}

absl::StatusOr<AccessKey> ParseKeyJson(std::string_view text) {
  const auto json =
      nlohmann::json::parse(text, nullptr, /*allow_exceptions=*/false);
  if (!json.is_object()) return BadKey("the response is not a JSON object");
  const auto field = [&](const char* name) {
    const auto found = json.find(name);
    return found != json.end() && found->is_string() ? found->get<std::string>()
                                                     : "";
  };
  return WithExpiry(
      {field("AccessKeyId"), field("SecretAccessKey"), field("Token")},
      field("Expiration"));
}

absl::StatusOr<AccessKey> ParseKeyXml(std::string_view text) {
  const XmlElements xml = ParseXml(text);
  return WithExpiry({TextOf(xml, "/Credentials/AccessKeyId"),
                     TextOf(xml, "/Credentials/SecretAccessKey"),
                     TextOf(xml, "/Credentials/SessionToken")},
                    TextOf(xml, "/Credentials/Expiration"));
}

}  // namespace barnabas::object
