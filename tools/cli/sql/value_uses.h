// ValueUses: what the operators and functions of a statement do with values.
//
// The uses decide which kinds of values cause a warning. They also decide
// whether a numeric column keeps its spelling. A number of SQLite cannot hold
// the last digit of 1.10, so such a column is passed as text if each of its
// uses treats that text as the number. Comparisons do so through the column's
// affinity, and sorting does so through its collation
// (https://sqlite.org/datatype3.html). With any other use, SQLite gets numbers.
#ifndef BARNABAS_TOOLS_CLI_SQL_VALUE_USES_H_
#define BARNABAS_TOOLS_CLI_SQL_VALUE_USES_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tools/cli/sql/sql_syntax.h"
#include "tools/cli/sql/value_checks.h"

namespace barnabas::cli {

// What is known about an expression before the statement runs.
struct SqlOperand {
  enum class Collation { kOther, kNumber, kEither };

  // Makes this an operand that may also be `other`.
  void Merge(const SqlOperand& other);
  // The same values as the result of a function.
  SqlOperand Passed() const;

  // Where the values may come from.
  std::set<ValueWatch*> origins = {};
  // For a sum or product, the origins of its operands. It is an integer in the
  // rows in which all of these are.
  std::set<ValueWatch*> terms = {};
  // Only columns and CAST have one.
  std::optional<Affinity> affinity = {};
  Collation collation = Collation::kOther;
  // Whether it comes from a subquery. SQLite may store that in a temporary
  // table, which converts spelled numbers.
  bool indirect = false;
  // Whether it may have lost SQLite's mark of JSON.
  bool unmarked = false;
  // The value is a decimal if one of these sources has decimals.
  DecimalChecks::Sources decimals = {};
};

Affinity AffinityOfType(const std::string& type);

class ValueUses {
 public:
  // Bounds the time and memory for a statement. A step is a comparison of two
  // names, or about one byte of memory.
  static constexpr int64_t kStepsMax = 40'000'000;
  static constexpr int64_t kStepsOfOrigin = 50;

  explicit ValueUses(ValueChecks* checks) : checks_(*checks) {}

  SqlOperand Literal(const SqlNode& node);
  SqlOperand Unobserved(const std::string& name, uint32_t kind = 0,
                        std::string_view example = "");
  SqlOperand Number() {
    return Unobserved("a computed value", ValueWatch::kInteger);
  }
  SqlOperand Cast(const SqlOperand& value, const std::string& type);
  // Applies a function, or an operator that is no comparison.
  SqlOperand Call(const std::string& name,
                  const std::vector<SqlOperand>& arguments);

  // Returns the fields that a path into JSON names.
  DecimalChecks::Sources FieldsIn(const std::string& path);

  static void Use(const SqlOperand& value, uint32_t uses);
  void NeedNumbers(const SqlOperand& value);
  void Compare(const SqlOperand& left, const SqlOperand& right,
               std::string_view how);
  // SQLite compares these values with each other, without a conversion.
  void Collate(const SqlOperand& value, uint32_t uses = 0);
  void Store(const SqlOperand& value, const SqlOperand& column);
  void Print(const SqlOperand& value);
  // Says that the statement reads more than one table, or asks for a copy.
  void MayStoreSubqueries() { stores_ = true; }
  // Call it once, after all uses.
  void Finish(bool may_keep_spellings);

  // Counts work, and returns whether the total is within the bound.
  bool Spend(size_t steps) { return (steps_ += steps) <= kStepsMax; }

 private:
  using Watches = std::set<ValueWatch*>;

  void ReadAsText(const SqlOperand& value, uint32_t uses);
  void AddOperand(ValueWatch& watch, ValueWatch& other, bool is_lower_bound);
  void UseArguments(const std::string& name,
                    const std::vector<SqlOperand>& arguments,
                    const SqlOperand& all);
  SqlOperand ResultOf(const std::string& name,
                      const std::vector<SqlOperand>& arguments);
  // Records what a call does to decimals, and returns the sources of its
  // result.
  DecimalChecks::Sources FollowDecimals(
      const std::string& name, const std::vector<SqlOperand>& arguments,
      const SqlOperand& all);
  void Link(ValueWatch* a, ValueWatch* b);
  void SpreadOverLinks(Watches& watches) const;

  // Not owned.
  ValueChecks& checks_;

  // The watches of literals and functions.
  std::map<std::pair<SqlNode::Kind, std::string>, ValueWatch*> made_;
  // The results of trim() and replace(), with their arguments.
  std::vector<std::pair<ValueWatch*, SqlOperand>> cleaned_;
  // Uses that apply if SQLite stores a subquery.
  std::vector<std::pair<SqlOperand, uint32_t>> uses_if_stored_;
  bool stores_ = false;
  size_t steps_ = 0;

  // Numeric columns. Linked ones are compared, and must be passed in one way.
  Watches want_spelling_;
  Watches need_numbers_;
  Watches need_numbers_if_stored_;
  Watches need_integers_;
  Watches collated_;
  std::set<std::pair<ValueWatch*, ValueWatch*>> links_;
  // Whether kNumberCollation also gets text that must be ordered as text.
  bool collates_text_ = false;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_SQL_VALUE_USES_H_
