// The tokens and the syntax tree of a statement (https://sqlite.org/lang.html).
//
// SQLite has no interface to its own tree. This parser is for statements that
// SQLite has accepted, so it does not report all mistakes. It keeps only what
// decides where values come from and how they are used.
#ifndef BARNABAS_TOOLS_CLI_SQL_SQL_SYNTAX_H_
#define BARNABAS_TOOLS_CLI_SQL_SQL_SYNTAX_H_

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace barnabas::cli {

// Returns whether `word` is in a list with spaces between the words.
bool IsOneOf(std::string_view word, std::string_view words);

// The tokens refer to `sql`. Comments and semicolons are left out.
std::vector<std::string_view> SqlTokens(std::string_view sql);

struct SqlNode {
  static constexpr int kHeightMax = 200;
  static constexpr size_t kTokensMax = 100'000;

  enum class Kind {
    // Expressions. A kSelect is one too.
    kNull,
    kNumber,
    kString,
    kBlob,
    kColumn,
    kStar,
    kRow,
    // The items are the operands. The negation in NOT IN or != is left out.
    kOperator,
    // `text` is the type.
    kCast,
    // Has kList with the base, and then kWhere and kResults for the branches.
    kCase,
    // Has kList, kDistinct, kOrder, kWhere and kWindow.
    kCall,
    // Has kWith, one kCore for each part or row of VALUES, kOrder and kList
    // (for LIMIT). A statement that writes has one kChange instead of kCore.
    kSelect,
    // Has clauses. `text` is "distinct" after UNION, INTERSECT and EXCEPT.
    kCore,
    // Has kTable, kNames and kSelect (for INSERT), and clauses.
    kChange,
    // `text` is a name, or it has kSelect or kFrom. It also has kList (for
    // arguments), kNatural, kRightJoin, kWhere (for ON) and kNames (for USING).
    kTable,
    // A common table, a view or an assignment. Has kNames, and last its value.
    kDefinition,
    // Has kGroup, kOrder and kRange.
    kWindow,
    // Clauses, whose items are a list.
    kWith,
    kResults,
    kFrom,
    kWhere,
    kGroup,
    kHaving,
    kOrder,
    kNames,
    kList,
    // Keywords.
    kDistinct,
    kMaterialized,
    kNatural,
    kRightJoin,
    kRange,
  };

  // Returns the first item of this kind, or null.
  const SqlNode* Find(Kind wanted) const;
  // Returns the items of that item, or none.
  const std::vector<SqlNode>& Clause(Kind wanted) const;

  Kind kind = Kind::kNull;
  // Names and keywords are in lower case, and nothing has its quotes.
  std::string text = {};
  // The table of a column, or the schema of a table.
  std::string qualifier = {};
  // The name by which the statement refers to a table or a result.
  std::string alias = {};
  std::vector<SqlNode> items = {};
  int height = 1;
};

// Returns kSelect, kDefinition for CREATE VIEW, or kNull for another statement
// that reads no rows. Returns nothing for unknown syntax and beyond the bounds.
std::optional<SqlNode> ParseSql(std::string_view sql);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_SQL_SQL_SYNTAX_H_
