// DecimalChecks: which values of a statement are decimals, and whether the
// statement can round them.
//
// A value of SQLite does not say that it is a decimal. The check therefore
// follows the names of fields and columns through the statement before it runs.
// A name becomes a decimal when a schema declares it as one, which may happen
// while the statement runs. Two topics with the same field name share it.
#ifndef BARNABAS_TOOLS_CLI_SQL_DECIMAL_CHECKS_H_
#define BARNABAS_TOOLS_CLI_SQL_DECIMAL_CHECKS_H_

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

namespace barnabas::schema {
class ValueCodec;
}  // namespace barnabas::schema

namespace barnabas::cli {

// The end of each warning about a result that a double cannot hold.
inline constexpr char kBeyondFifteenDigits[] =
    " has more than 15 digits, which SQL rounds; DuckDB computes with 38 "
    "digits, and reads a topic through the Python package";
// An operation for DecimalChecks::Round whose operator is not known.
inline constexpr char kUnparsedArithmetic[] = "a trigger or generated column";

class DecimalChecks {
 public:
  // A source is a field, a stored column or a function.
  struct Source {
    bool is_decimal = false;
    bool is_added = false;
    // Whether a sum gets other values in its place in some rows.
    bool is_mixed = false;
    // For a field, the source of all values within it, at any level.
    Source* content = nullptr;
    bool is_content = false;
    // The operators and functions that compute with it in floating point.
    std::set<std::string> roundings = {};
    // The columns into which a statement stores it.
    std::set<Source*> copies = {};
  };
  using Sources = std::set<Source*>;

  // These sources are valid until Clear. A field may be at any level of a
  // value, and includes the items of its lists and maps.
  Source* Field(std::string_view name);
  // The items of a record's value that is a map. They are the topic's columns.
  Source* ItemsOfValue() { return &sources_[{Kind::kContent, ""}]; }
  // The sources of values that a statement takes from within these sources
  // without naming them.
  static Sources ContentOf(const Sources& sources);
  Source* Column(const std::string& table, const std::string& name);
  // CREATE TABLE AS fills this column. The syntax tree lacks its table.
  Source* CreatedColumn(const std::string& name) { return Column("", name); }
  // The results of this function are always decimals.
  Source* Function(const std::string& name);

  // These functions record what a statement does, before it runs.
  void Add(const Sources& sources, bool mixed = false);
  void Round(const Sources& sources, const std::string& operation);
  void Store(const Sources& sources, Source* column);

  // Declares the decimals of a schema. `root` names the whole value. `codec`
  // may be null. Both arguments must stay valid until Clear.
  void AddSchema(const schema::ValueCodec* codec,
                 std::string_view root = "_value");
  void NoteScale(int scale) { scale_max_ = std::max(scale_max_, scale); }

  // Whether sum() or total() gets decimals. SQLite does not tell a function
  // which of its calls is running, so this applies to all of them.
  bool are_added() const { return are_added_; }
  // Whether such a sum may also get numbers that are no decimals.
  bool are_mixed() const { return are_mixed_; }
  // A number with more digits after the point is not one of the decimals.
  int scale_max() const { return scale_max_; }

  // Returns a warning for each operation that can round decimals, by operation.
  std::map<std::string, std::string> Explain() const;
  // Forgets all but the stored columns that have decimals.
  void Clear();

 private:
  enum class Kind { kField, kContent, kFunction, kColumn };

  void MarkAsDecimal(Source* source);

  std::map<std::pair<Kind, std::string>, Source> sources_;
  std::set<std::pair<const schema::ValueCodec*, std::string_view>> codecs_;
  bool are_added_ = false;
  bool are_mixed_ = false;
  int scale_max_ = 0;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_SQL_DECIMAL_CHECKS_H_
