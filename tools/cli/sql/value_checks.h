// ValueChecks: the watches of the statements of one database, and their
// warnings.
#ifndef BARNABAS_TOOLS_CLI_SQL_VALUE_CHECKS_H_
#define BARNABAS_TOOLS_CLI_SQL_VALUE_CHECKS_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "tools/cli/sql/decimal_checks.h"
#include "tools/cli/sql/value_watch.h"

namespace barnabas::cli {

class ValueChecks {
 public:
  // Watches are valid until Clear.
  ValueWatch* AddWatch(std::string name, ValueWatch::Source source);
  // Watches what a function such as ->> returns for a path, or what
  // date_trunc() returns for a part.
  ValueWatch* WatchPath(const std::string& function, const std::string& path);
  void AddComparison(const ValueWatch* a, const ValueWatch* b,
                     ValueWatch::Comparison how) {
    comparisons_.emplace_back(a, b, how);
  }

  // Says that decode() or field() gets the values of this watch.
  void AddDecoded(const ValueWatch& watch);

  void OnPathResult(std::string_view function, std::string_view path,
                    const SqlValue& result);
  void OnMalformedJson(std::string_view text);
  // Adds a warning unless it was added before. Its text must not depend on the
  // rows.
  void Warn(const std::string& warning);
  // Adds a warning with the first value that has this problem.
  void WarnOfValue(const std::string& problem, const SqlValue& value,
                   const char* advice);

  // Returns the warnings that no earlier call has returned. Each watch gives
  // at most one about rounding, and one other.
  std::vector<std::string> TakeWarnings();
  // Forgets the statements, but not which stored columns have decimals.
  void Clear();

  DecimalChecks& decimals() { return decimals_; }
  const std::set<std::string>& topics_of_decoded_keys() const {
    return topics_of_decoded_keys_;
  }
  // Whether the statements decode anything but keys.
  bool decodes_values() const { return decodes_values_; }

  // Whether kNumberCollation orders by value. Otherwise it is the default
  // collation, because CAST(column AS TEXT) inherits it.
  bool collates_numbers() const { return collates_numbers_; }
  void CollateNumbers() { collates_numbers_ = true; }

 private:
  std::deque<ValueWatch> watches_;
  // By function and path.
  using Paths = std::map<std::string, ValueWatch*, std::less<>>;
  std::map<std::string, Paths, std::less<>> paths_;
  std::vector<
      std::tuple<const ValueWatch*, const ValueWatch*, ValueWatch::Comparison>>
      comparisons_;
  bool collates_numbers_ = false;
  DecimalChecks decimals_;
  std::set<std::string> topics_of_decoded_keys_;
  bool decodes_values_ = false;

  std::vector<std::string> pending_;
  std::set<std::string> warned_;
  int64_t malformed_ = 0;
  std::string malformed_example_;
};

// Returns the beginning of a value in quotes, for a message.
std::string ExampleText(const SqlValue& value);

// Restores in a value what SQLite does not keep: that it is nested JSON, or a
// number that was passed as text. It comes from one of `sources`.
SqlValue RestoreValue(SqlValue value,
                      const std::vector<const ValueWatch*>& sources);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_SQL_VALUE_CHECKS_H_
