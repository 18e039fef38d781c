#include "metadata/schema/json_document.h"

#include <algorithm>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "metadata/schema/parsed_schema.h"
#include "proto/types/error.h"
#include "proto/types/json_string.h"
#include "proto/types/status_macros.h"

namespace barnabas::schema {
namespace {

class JsonTextCheck final : public nlohmann::json_sax<Json> {
 public:
  explicit JsonTextCheck(int levels_max) : levels_left_(levels_max) {}

  bool null() override { return true; }
  bool boolean(bool) override { return true; }
  bool number_integer(number_integer_t) override { return true; }
  bool number_unsigned(number_unsigned_t) override { return true; }
  bool number_float(number_float_t, const string_t&) override { return true; }
  bool string(string_t&) override { return true; }
  bool binary(binary_t&) override { return true; }
  bool key(string_t&) override { return true; }
  bool start_object(size_t) override { return --levels_left_ >= 0; }
  bool start_array(size_t) override { return --levels_left_ >= 0; }
  bool end_object() override { return ++levels_left_ > 0; }
  bool end_array() override { return ++levels_left_ > 0; }
  bool parse_error(size_t, const std::string&,
                   const Json::exception& error) override {
    // The text begins with the id of the exception in brackets.
    const std::string_view what = error.what();
    error_ = Excerpt(what.substr(what.find(' ') + 1), 250);
    return false;
  }

  const std::string& error() const { return error_; }

 private:
  int levels_left_;
  std::string error_;
};

}  // namespace

absl::Status CheckJsonText(std::string_view text, int levels_max,
                           ErrorCode code) {
  // The library would take it for the end of the text.
  if (text.find('\0') != std::string_view::npos)
    return MakeError(code, "not JSON: the text has a zero byte",
                     "save it as UTF-8");
  JsonTextCheck check(levels_max);
  if (Json::sax_parse(text, &check)) return absl::OkStatus();
  if (check.error().empty())
    return MakeError(ErrorCode::kLimitExceeded,
                     absl::StrCat("the JSON is nested more than ", levels_max,
                                  " levels deep"),
                     "use fewer levels");
  return MakeError(
      code, "not JSON: " + check.error(),
      "JSON has double quotes, no comments, and no comma after the last item");
}

absl::StatusOr<Json> ReadJson(std::string_view text, int levels_max,
                              ErrorCode code) {
  RETURN_IF_ERROR(CheckJsonText(text, levels_max, code));
  return Json::parse(text, nullptr, /*allow_exceptions=*/false);
}

absl::StatusOr<Json> ReadJsonSchemaText(std::string_view text) {
  // An optional record of Avro needs four brackets for one level.
  absl::StatusOr<Json> json =
      ReadJson(text, 4 * (kSchemaLevelsMax + 1), ErrorCode::kInvalidSchema);
  if (CodeOf(json.status()) == ErrorCode::kLimitExceeded)
    return NestedTooDeeply();
  return json;
}

absl::StatusOr<Json> ReadJsonValue(std::string_view text) {
  absl::StatusOr<Json> json =
      ReadJson(text, kValueLevelsMax, ErrorCode::kInvalidRecord);
  if (CodeOf(json.status()) == ErrorCode::kLimitExceeded)
    return InvalidValue(std::string(json.status().message()));
  return json;
}

std::string WithoutComments(std::string text) {
  bool quoted = false;
  for (size_t i = 0; i + 1 < text.size(); ++i) {
    if (text[i] == '"') quoted = !quoted;
    if (quoted && text[i] == '\\') ++i;
    if (quoted || text[i] != '/') continue;
    size_t end = i;
    if (text[i + 1] == '/') {
      end = std::min(text.find_first_of("\r\n", i), text.size());
    } else if (text[i + 1] == '*') {
      end = text.find("*/", i + 2);
      if (end == std::string::npos) break;
      end += 2;
    }
    for (size_t at = i; at < end; ++at) {
      if (text[at] != '\n') text[at] = ' ';
    }
  }
  return text;
}

const Json& Member(const Json& object, const std::string& name) {
  static const Json& none = *new Json();
  const auto found = object.find(name);
  return found == object.end() ? none : *found;
}

const std::string& StringOf(const Json& value) {
  static const std::string& empty = *new std::string();
  return value.is_string() ? value.get_ref<const std::string&>() : empty;
}

std::string Shown(const Json& value) {
  if (value.is_structured()) return value.is_array() ? "an array" : "an object";
  return value.is_string() ? JsonQuoted(Excerpt(StringOf(value)))
                           : value.dump();
}

}  // namespace barnabas::schema
