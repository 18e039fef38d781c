#include "tools/cli/sql/value_checks.h"

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "proto/types/text.h"
#include "tools/cli/output/units.h"

namespace barnabas::cli {

ValueWatch* ValueChecks::AddWatch(std::string name, ValueWatch::Source source) {
  return &watches_.emplace_back(std::move(name), source);
}

ValueWatch* ValueChecks::WatchPath(const std::string& function,
                                   const std::string& path) {
  ValueWatch*& watch = paths_[function][path];
  if (watch == nullptr)
    watch = AddWatch(function == "date_trunc" ? "the result of date_trunc()"
                                              : "the field " + SqlText(path),
                     ValueWatch::Source::kOtherColumn);
  return watch;
}

void ValueChecks::AddDecoded(const ValueWatch& watch) {
  if (absl::string_view topic = watch.name();
      watch.source() == ValueWatch::Source::kOtherColumn &&
      absl::ConsumeSuffix(&topic, "._key")) {
    topics_of_decoded_keys_.emplace(topic);
  } else {
    decodes_values_ = true;
  }
}

void ValueChecks::OnPathResult(std::string_view function, std::string_view path,
                               const SqlValue& result) {
  const auto paths = paths_.find(function);
  if (paths == paths_.end()) return;
  const auto found = paths->second.find(path);
  if (found != paths->second.end()) found->second->Observe(result);
}

void ValueChecks::OnMalformedJson(std::string_view text) {
  if (malformed_++ == 0) malformed_example_ = ToUtf8(text.substr(0, 40));
}

void ValueChecks::Warn(const std::string& warning) {
  if (warned_.insert(warning).second) pending_.push_back(warning);
}

void ValueChecks::WarnOfValue(const std::string& problem, const SqlValue& value,
                              const char* advice) {
  if (warned_.insert(problem).second)
    pending_.push_back(absl::StrCat(problem, ExampleText(value), "; ", advice));
}

void ValueChecks::Clear() {
  DecimalChecks decimals = std::move(decimals_);
  decimals.Clear();
  *this = ValueChecks();
  decimals_ = std::move(decimals);
}

std::vector<std::string> ValueChecks::TakeWarnings() {
  std::vector<std::string> warnings = std::exchange(pending_, {});
  for (const auto& [operation, warning] : decimals_.Explain()) {
    if (warned_.insert(operation).second) warnings.push_back(warning);
  }
  const auto add = [&](const ValueWatch& about, std::string warning) {
    if (!warning.empty() && warned_.insert(about.name()).second)
      warnings.push_back(std::move(warning));
  };
  for (const auto& [a, b, how] : comparisons_) {
    std::string warning = a->ExplainComparison(*b, how);
    add(a->source() == ValueWatch::Source::kLiteral ? *b : *a,
        warning.empty() ? b->ExplainComparison(*a, how) : std::move(warning));
  }
  for (const ValueWatch& watch : watches_) {
    add(watch, watch.ExplainUses());
    if (std::string rounding = watch.ExplainRounding();
        !rounding.empty() && warned_.insert(rounding).second)
      warnings.push_back(std::move(rounding));
  }
  if (const int64_t count = std::exchange(malformed_, 0); count > 0)
    warnings.push_back(absl::StrCat(
        CountText(count), count == 1 ? " read" : " reads",
        " of a nested field gave NULL, because the value is not JSON (such as ",
        SqlText(malformed_example_),
        "); WHERE NOT json_valid(COLUMN) finds the records"));
  return warnings;
}

std::string ExampleText(const SqlValue& value) {
  constexpr size_t kShownBytesMax = 48;
  if (value.is_number() || value.is_null()) return value.Json();
  return SqlText(ToUtf8(value.bytes.substr(0, kShownBytesMax)));
}

SqlValue RestoreValue(SqlValue value,
                      const std::vector<const ValueWatch*>& sources) {
  if (value.type != SqlValue::Type::kText) return value;
  bool nested = false;
  bool ambiguous = false;
  bool spelled = false;
  bool has_codes = false;
  for (const ValueWatch* const source : sources) {
    nested |= source->HasSeen(ValueWatch::kNested);
    ambiguous |= source->HasSeen(ValueWatch::kLikeNested);
    spelled |= source->keeps_spelling();
    has_codes |= source->HasSeen(ValueWatch::kAnyText);
  }
  if (spelled) {
    const SqlValue number = has_codes ? SqlValue::OfCell(value.bytes)
                                      : SqlValue::OfNumber(value.bytes);
    if (number.is_number()) return number;
  }
  value.nested |= nested && !ambiguous && value.BeginsAsNested();
  return value;
}

}  // namespace barnabas::cli
