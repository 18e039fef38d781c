// ValueWatch: which kinds of values one source has given to a statement.
//
// A source is a column of a topic, a path into JSON, a literal or a function.
// SQLite accepts each kind of value for each operator, so a wrong kind gives a
// wrong result and no error. A watch knows how the statement uses its values,
// and explains the combinations that mislead. It keeps one example of each
// kind, so its memory does not grow with the rows.
#ifndef BARNABAS_TOOLS_CLI_SQL_VALUE_WATCH_H_
#define BARNABAS_TOOLS_CLI_SQL_VALUE_WATCH_H_

#include <compare>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "tools/cli/sql/sql_value.h"

namespace barnabas::cli {

// The collation of columns with fractions.
inline constexpr char kNumberCollation[] = "number";
// Orders timestamps that have different numbers of digits after the point.
inline constexpr char kTimeCollation[] = "time";
// Shows how `_time` is written.
inline constexpr char kTimeExample[] = "2026-01-31T12:00:00.000Z";
inline constexpr char kNegativeDigitsWarning[] =
    "round() takes a negative number of digits as 0; to round to thousands, "
    "write round(COLUMN / 1000.0) * 1000";

// What SQLite converts operands to before it compares them.
enum class Affinity { kNone, kText, kNumeric };

class ValueWatch {
 public:
  enum Kind : uint32_t {
    kInteger = 1 << 0,
    kReal = 1 << 1,
    // A number that SQLite prints with other digits, such as 1.10.
    kRespelled = 1 << 2,
    // An empty cell that became NULL.
    kBlank = 1 << 3,
    kBlob = 1 << 4,
    // The kinds up to kOtherText are text.
    kEmpty = 1 << 5,
    // "NA", "null" and similar words.
    kMissing = 1 << 6,
    // An integer as SQLite prints it.
    kIntegerText = 1 << 7,
    // Other text that SQLite can convert, such as "007", " 5" or "1.5".
    kNumberText = 1 << 8,
    // An integer beyond 64 bits.
    kLongId = 1 << 9,
    // "1,5", "$5" or "5%".
    kFormatted = 1 << 10,
    kTruthWord = 1 << 11,
    kIsoTime = 1 << 12,
    // "2026/01/31", which sorts, but which SQLite's functions do not read.
    kSortedDate = 1 << 13,
    kOtherDate = 1 << 14,
    kNested = 1 << 15,
    // A string that has the text of an object or a list.
    kLikeNested = 1 << 16,
    // Text in double quotes, as JSON writes a string.
    kQuoted = 1 << 17,
    kOtherText = 1 << 18,
    // A decimal of a schema with more digits than floating point has. It is no
    // text, and it may be inside a nested value.
    kLongDecimal = 1 << 19,
    // A negative number that a statement uses as kDigits.
    kNegative = 1 << 20,

    kAnyNumber = kInteger | kReal,
    kAnyText = 2 * kOtherText - kEmpty,
    kConvertible = kIntegerText | kNumberText,
    kLikeNumber = kConvertible | kLongId | kFormatted,
    kAnyJson = kNested | kLikeNested | kQuoted,
    kAnyDate = kIsoTime | kSortedDate | kOtherDate,
  };

  enum Use : uint32_t {
    // GROUP BY, DISTINCT and equality.
    kMatched = 1 << 0,
    // Printed after SQLite has dropped the mark of JSON.
    kPrintedUnmarked = 1 << 1,
    // Given to a JSON function without this mark.
    kEmbeddedUnmarked = 1 << 2,
    kReadAsText = 1 << 3,
    kPrinted = 1 << 4,
    // An argument of a function or an operator that does not just return it.
    kArgument = 1 << 5,
    // The argument of length().
    kMeasured = 1 << 6,
    // The second argument of round().
    kDigits = 1 << 7,
    // The following uses need to know the kind of each text.
    kCompared = 1 << 8,
    kOrdered = 1 << 9,
    kComputed = 1 << 10,
    kDivided = 1 << 11,
    kConverted = 1 << 12,
    kTestedForNull = 1 << 13,
    kComparedWithEmpty = 1 << 14,
    kReadAsTime = 1 << 15,
    kReadAsJulianDay = 1 << 16,
    kComparedWithNumber = 1 << 17,
    // An operand of %.
    kTruncated = 1 << 18,
  };

  enum class Source {
    kLiteral,
    // A function or table whose values are not observed. It may get examples.
    kUnobserved,
    kIntegerColumn,
    // Such a column has the collation kNumberCollation.
    kRealColumn,
    kOtherColumn,
  };

  struct Comparison {
    // Whether the operator is one of <, <=, > and >=.
    bool ranges = false;
    Affinity affinity = Affinity::kNone;

    auto operator<=>(const Comparison&) const = default;
  };

  ValueWatch(std::string name, Source source)
      : name_(std::move(name)), source_(source) {}

  // These are called before the statement runs.
  void AddUses(uint32_t uses) { uses_ |= uses; }
  // Values are compared with this literal. For a lower bound, a value that is
  // greater than the literal has the same result as an equal one.
  void AddBoundary(const ValueWatch& literal, bool is_lower_bound);
  // Makes Pass give numbers to SQLite as the text that they were stored with.
  void KeepSpelling(bool of_integers) {
    keeps_spelling_ = true;
    spells_integers_ = of_integers;
  }

  void Observe(const SqlValue& value);
  void Note(Kind kind, std::string_view example);
  // Observes a value of a column, and returns what SQLite gets for it.
  SqlValue Pass(const SqlValue& value);

  // These return a warning about the values so far, or "".
  std::string ExplainUses() const;
  std::string ExplainRounding() const;
  std::string ExplainComparison(const ValueWatch& other, Comparison how) const;

  bool HasSeen(uint32_t kinds) const { return (seen_ & kinds) != 0; }
  bool IsUsed(uint32_t uses) const { return (uses_ & uses) != 0; }
  const std::string& name() const { return name_; }
  Source source() const { return source_; }
  bool is_numeric() const {
    return source_ == Source::kIntegerColumn || source_ == Source::kRealColumn;
  }
  bool keeps_spelling() const { return keeps_spelling_; }

 private:
  void ObserveText(std::string_view text);
  void ObserveLayout(Kind kind, std::string_view text);
  const std::string& ExampleOf(uint32_t kinds) const;
  // Returns the name with an example of one of these kinds.
  std::string Describe(uint32_t kinds) const;
  // Returns how to read the examples as decimals of Kafka Connect, or "".
  std::string AdviceForConnect() const;
  std::string AdviceForNumbers() const;
  std::string ExplainOrder() const;
  std::string ExplainTimes(const ValueWatch& other, Comparison how) const;

  const std::string name_;
  const Source source_;

  // What the statements do.
  uint32_t uses_ = 0;
  std::map<std::string, bool, std::less<>> boundaries_;
  bool keeps_spelling_ = false;
  bool spells_integers_ = false;

  // What was observed.
  uint32_t seen_ = 0;
  std::map<Kind, std::string> examples_;
  // The kinds whose texts do not sort as their numbers or times do.
  uint32_t unsorted_ = 0;
  // The count of texts that look like numbers or dates, less the other words.
  int64_t majority_ = 0;
  // A value and a boundary that mean the same, but are different texts.
  std::pair<std::string, std::string> missed_;
  // The last text with 9 for each digit, and its kind.
  std::string shape_;
  Kind kind_of_shape_ = kOtherText;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_SQL_VALUE_WATCH_H_
