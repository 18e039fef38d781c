// Checks a value against a JSON Schema. As the drafts permit, "format" and
// unknown keywords assert nothing.
#include <algorithm>
#include <cmath>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "metadata/schema/json_schema.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/units.h"

namespace barnabas::schema {
namespace {

absl::Status CannotValidate(const std::string& why) {
  return MakeError(
      ErrorCode::kUnsupportedFeature, "the value cannot be checked: " + why,
      "change the schema, or produce with a serializer that supports it");
}

class JsonValidator {
 public:
  JsonValidator(JsonPatterns& patterns, absl::FunctionRef<bool()> continues)
      : patterns_(patterns), continues_(continues) {}

  absl::Status Run(const JsonNode& node, const Json& value) {
    const bool valid = IsValid(&node, value);
    return valid || !undecided_.ok() ? undecided_ : InvalidValue(error_);
  }

 private:
  static constexpr int kDepthMax = 1000;

  // Among alternatives, the deepest error says the most.
  bool Fail(const std::string& what) {
    if (path_.size() < error_level_) return false;
    error_level_ = path_.size();
    error_ = path_.empty() ? what
                           : absl::StrCat("field ", absl::StrJoin(path_, "."),
                                          ": ", what);
    return false;
  }

  bool Breaks(const Json& value, const char* keyword, const Json& limit) {
    return Fail(absl::StrCat(Shown(value), " breaks \"", keyword,
                             "\": ", Shown(limit)));
  }

  bool IsValidAt(std::string_view step, const JsonNode* node,
                 const Json& value) {
    path_.push_back(Excerpt(step));
    const bool valid = IsValid(node, value);
    path_.pop_back();
    return valid;
  }

  // For conditions, whose failure is no error of the value.
  bool Holds(const JsonNode* node, const Json& value) {
    const size_t level = std::exchange(error_level_, SIZE_MAX);
    const bool valid = IsValid(node, value);
    error_level_ = level;
    return valid;
  }

  bool IsValid(const JsonNode* node, const Json& value) {
    if (node == nullptr) return true;
    if (undecided_.ok() && (depth_ > kDepthMax || !continues_()))
      undecided_ = CannotValidate(
          "the schema has too many alternatives, or refers only to itself");
    if (!undecided_.ok()) return false;
    ++depth_;
    const size_t level = error_level_;
    const bool valid = node->kind == JsonNode::Kind::kPlain
                           ? CheckPlain(*node, value)
                           : CheckParts(*node, value);
    if (valid) error_level_ = level;
    --depth_;
    return valid;
  }

  bool CheckParts(const JsonNode& node, const Json& value) {
    const auto fits = [&](const JsonNode* part) {
      return IsValid(part, value);
    };
    if (node.kind == JsonNode::Kind::kAllOf)
      return std::ranges::all_of(node.parts, fits);
    const size_t level = error_level_;
    const int64_t count = node.kind == JsonNode::Kind::kAnyOf
                              ? std::ranges::any_of(node.parts, fits)
                              : std::ranges::count_if(node.parts, fits);
    if (count > 0) error_level_ = level;
    return count == 1 ||
           Fail(Shown(value) + (count == 0
                                    ? " fits none of the alternatives"
                                    : " fits several schemas of \"oneOf\""));
  }

  bool CheckPlain(const JsonNode& node, const Json& value) {
    const int type = JsonTypeOf(value);
    if (node.types == 0) return Fail("the schema does not permit it");
    if ((node.types & type) == 0)
      return Fail(Shown(value) + " is not of " + JsonTypesText(node.types));
    const JsonKeywords& own = *node.keywords;
    for (const char* const keyword :
         {"unevaluatedProperties", "unevaluatedItems", "$dynamicRef",
          "$recursiveRef"}) {
      if (!own.plain.empty() && own.plain.contains(keyword))
        undecided_.Update(CannotValidate(
            absl::StrCat("this use of \"", keyword, "\" is not supported")));
    }
    if (own.values.has_value() && !own.values->contains(value))
      return Fail(Shown(value) + " is not one of the permitted values");
    for (const JsonBound& bound : own.bounds) {
      if ((bound.types & type) != 0 && !bound.Permits(MeasureOf(value)))
        return Breaks(value, bound.keyword, *bound.limit);
    }
    if (own.Single("not") != nullptr && Holds(own.Single("not"), value))
      return Fail(Shown(value) + " fits the schema of \"not\"");
    if (own.Single("if") != nullptr &&
        !IsValid(own.Single(Holds(own.Single("if"), value) ? "then" : "else"),
                 value))
      return false;
    if (const Json& divisor = own.Plain("multipleOf");
        value.is_number() && !divisor.is_null())
      return IsMultipleOf(value, divisor) ||
             Breaks(value, "multipleOf", divisor);
    if (const Json& pattern = own.Plain("pattern");
        value.is_string() && !pattern.is_null()) {
      const absl::StatusOr<bool> matches =
          patterns_.Matches(StringOf(pattern), StringOf(value));
      undecided_.Update(matches.status());
      return matches.value_or(false) || Breaks(value, "pattern", pattern);
    }
    if (value.is_array()) return CheckArray(own, value);
    return !value.is_object() || CheckObject(own, value);
  }

  static long double MeasureOf(const Json& value) {
    if (value.is_number()) return value.get<long double>();
    if (!value.is_string()) return value.size();
    return std::ranges::count_if(StringOf(value),
                                 [](char c) { return (c & 0xc0) != 0x80; });
  }

  bool CheckArray(const JsonKeywords& own, const Json& value) {
    for (size_t i = 0; i < value.size(); ++i) {
      if (!IsValidAt(absl::StrCat(i), own.ItemAt(i), value[i])) return false;
    }
    if (own.Plain("uniqueItems") == true &&
        std::set<Json>(value.begin(), value.end()).size() < value.size())
      return Fail("the array has an item twice");
    if (own.Single("contains") == nullptr) return true;
    const int64_t count = std::count_if(
        value.begin(), value.end(),
        [&](const Json& item) { return Holds(own.Single("contains"), item); });
    const Json& least = own.Plain("minContains");
    const Json& most = own.Plain("maxContains");
    return ((least.is_null() ? count > 0 : least <= count) &&
            (most.is_null() || most >= count)) ||
           Fail(absl::StrCat(count, " items fit the schema of \"contains\""));
  }

  bool HasAll(const Json& value, const std::set<std::string>& names) {
    return std::ranges::all_of(names, [&](const std::string& name) {
      return value.contains(name) ||
             Fail(absl::StrCat("the required field ", Excerpt(name),
                               " is missing"));
    });
  }

  bool CheckObject(const JsonKeywords& own, const Json& value) {
    if (!HasAll(value, own.required)) return false;
    for (auto each = value.begin(); each != value.end(); ++each) {
      const std::string& name = each.key();
      const auto schemas = patterns_.SchemasOf(own, name);
      undecided_.Update(schemas.status());
      if (!schemas.ok() ||
          !IsValidAt(name, own.Single("propertyNames"), name) ||
          (own.dependent_required.contains(name) &&
           !HasAll(value, own.dependent_required.at(name))) ||
          (own.dependent_schemas.contains(name) &&
           !IsValid(own.dependent_schemas.at(name), value)) ||
          (schemas->empty() && !IsValid(&AnyJson(), *each)))
        return false;
      for (const JsonNode* const node : *schemas) {
        if (!IsValidAt(name, node, *each)) return false;
      }
    }
    return true;
  }

  JsonPatterns& patterns_;
  const absl::FunctionRef<bool()> continues_;

  int depth_ = 0;
  std::vector<std::string> path_;
  std::string error_;
  size_t error_level_ = 0;
  absl::Status undecided_;
};

constexpr size_t kCompiledPatternsMax = 200;

}  // namespace

absl::StatusOr<bool> JsonPatterns::Matches(const std::string& pattern,
                                           const std::string& text) {
  if (compiled_.size() > kCompiledPatternsMax) compiled_.clear();
  std::unique_ptr<RE2>& compiled = compiled_[pattern];
  if (compiled == nullptr) {
    static const RE2& escape = *new RE2(R"(\\u([0-9a-fA-F]{4}))");
    std::string translated = pattern;
    RE2::GlobalReplace(&translated, escape, R"(\\x{\1})");
    RE2::Options options(RE2::Quiet);
    options.set_max_mem(512 * kKiB);
    compiled = std::make_unique<RE2>(translated, options);
  }
  if (!compiled->ok())
    return CannotValidate(absl::StrCat("RE2 does not support the pattern ",
                                       Excerpt(pattern), ": ",
                                       Excerpt(compiled->error())));
  // Nothing can interrupt a search, whose time may be this product.
  if (text.size() * compiled->ProgramSize() > 200'000'000)
    return CannotValidate("a string is too long for the pattern " +
                          Excerpt(pattern));
  return RE2::PartialMatch(text, *compiled);
}

absl::StatusOr<std::vector<const JsonNode*>> JsonPatterns::SchemasOf(
    const JsonKeywords& object, const std::string& name) {
  if (object.pattern_properties.size() > kCompiledPatternsMax ||
      (!object.pattern_properties.empty() && name.size() > kKiB))
    return CannotValidate(
        "\"patternProperties\" has more than 200 patterns, or meets a name of "
        "more than 1,024 bytes");
  std::vector<const JsonNode*> schemas;
  if (object.properties.contains(name))
    schemas.push_back(object.properties.at(name));
  for (const auto& [pattern, node] : object.pattern_properties) {
    ASSIGN_OR_RETURN(const bool matches, Matches(pattern, name));
    if (matches) schemas.push_back(node);
  }
  const JsonNode* const other = object.Single("additionalProperties");
  if (schemas.empty() && other != nullptr && other != &AnyJson())
    schemas.push_back(other);
  return schemas;
}

absl::Status ValidateJson(const JsonNode& node, const Json& value,
                          JsonPatterns& patterns,
                          absl::FunctionRef<bool()> continues) {
  return JsonValidator(patterns, continues).Run(node, value);
}

bool IsMultipleOf(const Json& value, const Json& divisor) {
  if (!value.is_number()) return false;
  if (JsonTypeOf(divisor) == kJsonInteger)
    return std::fmod(value.get<long double>(), divisor.get<long double>()) == 0;
  // 0.07 is a multiple of 0.01, although their binary forms are not.
  const double quotient = value.get<double>() / divisor.get<double>();
  return std::abs(quotient - std::round(quotient)) <=
         std::abs(quotient) * 1e-15;
}

}  // namespace barnabas::schema
