#include "tools/cli/sql/statement_uses.h"

#include <sqlite3.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "proto/types/status_macros.h"
#include "re2/re2.h"
#include "tools/cli/sql/affinity_probe.h"
#include "tools/cli/sql/dialect_checks.h"
#include "tools/cli/sql/sql_syntax.h"
#include "tools/cli/sql/value_uses.h"
#include "tools/cli/sql/virtual_table.h"

namespace barnabas::cli {
namespace {

class UseFinder {
 public:
  UseFinder(Database* database, const TableWatches* tables)
      : database_(*database),
        tables_(*tables),
        decimals_(database->checks().decimals()),
        uses_(&database->checks()) {}

  absl::StatusOr<bool> Watch(const SqlNode& root, Statement& statement,
                             bool runs_alone) {
    const Columns results = Select(root, {});
    RETURN_IF_ERROR(status_);
    const bool reads = sqlite3_stmt_readonly(statement.handle());
    Statement::Sources sources;
    for (const Column& column : results) {
      uses_.Print(column.value);
      if (!reads && root.Find(kChange) == nullptr)
        decimals_.Store(column.value.decimals,
                        decimals_.CreatedColumn(column.name));
      sources.emplace_back(column.value.origins.begin(),
                           column.value.origins.end());
    }
    followed_ &=
        uses_.Spend(0) &&
        (!reads || results.size() == sqlite3_column_count(statement.handle()));
    if (has_range_) {
      uses_.NeedNumbers(window_order_);
      decimals_.Round(window_order_.decimals, "RANGE");
    }
    TextConversions converts;
    if (followed_ && reads && runs_alone && !tables_.empty()) {
      ASSIGN_OR_RETURN(converts, ProbeTextConversions());
    }
    if (!converts.for_in) uses_.NeedNumbers(searched_);
    uses_.Finish(/*may_keep_spellings=*/converts.for_comparisons);
    if (followed_) statement.SetSources(std::move(sources));
    return followed_;
  }

 private:
  using enum SqlNode::Kind;

  struct Column {
    SqlOperand value;
    std::string name = {};
    std::string table = {};
    // Whether * leaves it out, and whether it needs the name of its table.
    bool hidden = false;
    bool qualified = false;
    // The expression of a result.
    const SqlNode* node = nullptr;
  };
  using Columns = std::vector<Column>;

  struct CommonTables {
    const std::vector<SqlNode>* definitions;
    const CommonTables* outer;
  };

  struct Scope {
    const Scope* outer = nullptr;
    const CommonTables* common = nullptr;
    // Set inside a view that sees only its own schema.
    std::string schema = {};
    Columns columns = {};
    Columns results = {};
    bool in_where = false;
  };

  struct SchemaEntry {
    std::string schema;
    std::optional<SqlNode> view;
    Columns columns;
  };

  static bool HasWindow(const SqlNode& node) {
    return node.kind == kWindow ||
           (node.kind != kSelect && std::ranges::any_of(node.items, HasWindow));
  }

  static bool AreAlike(const SqlNode& a, const SqlNode& b) {
    return a.kind == b.kind && a.text == b.text &&
           std::ranges::equal(a.items, b.items, AreAlike);
  }

  // Counts a copy of a column, and returns whether the search may go on.
  bool Spend(const SqlOperand& value, size_t bytes = 0) {
    return uses_.Spend(sizeof(Column) + bytes +
                       ValueUses::kStepsOfOrigin *
                           (value.origins.size() + value.terms.size() +
                            value.decimals.size()));
  }

  void Append(const Column& column, Columns& columns) {
    if (Spend(column.value, column.name.size() + column.table.size()))
      columns.push_back(column);
  }

  Column* Named(Columns& columns, const std::string& name) {
    if (!uses_.Spend(columns.size())) return nullptr;
    const auto found = std::ranges::find(columns, name, &Column::name);
    return found == columns.end() ? nullptr : &*found;
  }

  // If several columns match, the result may be any of them.
  std::optional<SqlOperand> Match(const Columns& columns, const SqlNode& name) {
    std::optional<SqlOperand> found;
    if (!uses_.Spend(columns.size())) return found;
    for (const Column& column : columns) {
      if (column.name != name.text || !IsVisible(column, name) ||
          !Spend(column.value))
        continue;
      if (!found.has_value()) found = column.value;
      found->Merge(column.value);
    }
    return found;
  }

  static bool IsVisible(const Column& column, const SqlNode& name) {
    return name.qualifier.empty() ? !column.qualified
                                  : name.qualifier == column.table;
  }

  SqlOperand Resolve(const SqlNode& name, const Scope& scope) {
    for (const Scope* each = &scope; each != nullptr; each = each->outer) {
      if (auto found = Match(each->columns, name)) return *found;
      if (auto found = Match(each->results, name)) return *found;
    }
    if (IsOneOf(name.text, "true false"))
      return uses_.Literal({kNumber, name.text == "true" ? "1" : "0"});
    followed_ &= IsOneOf(name.text, "rowid oid _rowid_");
    return uses_.Unobserved("a row id");
  }

  SqlOperand Value(const SqlNode& node, const Scope& scope) {
    SqlOperand value;
    if (++depth_ > SqlNode::kHeightMax || !uses_.Spend(node.text.size())) {
      followed_ = false;
    } else if (node.kind == kColumn) {
      value = Resolve(node, scope);
    } else if (node.kind == kNumber || node.kind == kString ||
               node.kind == kBlob) {
      value = uses_.Literal(node);
    } else if (node.kind == kCast) {
      value = uses_.Cast(Value(node.items[0], scope), node.text);
      CheckCastType(database_.checks(), node.text);
    } else if (node.kind == kCase) {
      value = Case(node, scope);
    } else if (node.kind == kSelect) {
      const Columns row = Row(node, scope);
      if (!row.empty()) value = row[0].value;
      value.collation = SqlOperand::Collation::kOther;
    } else if (node.kind == kOperator &&
               IsOneOf(node.text, "= is in between < <= > >=")) {
      Comparison(node, scope);
      value = uses_.Number();
    } else if (node.kind == kOperator || node.kind == kCall) {
      std::vector<SqlOperand> arguments;
      for (const SqlNode& item :
           node.kind == kCall ? node.Clause(kList) : node.items) {
        arguments.push_back(Value(item, scope));
        if (node.kind == kCall && node.Find(kDistinct))
          uses_.Collate(arguments.back());
      }
      if (node.kind == kCall) {
        Modifiers(node, scope);
        status_.Update(CheckArguments(database_, node.text, arguments));
      }
      value = uses_.Call(node.text, arguments);
    } else {
      followed_ &= node.kind == kNull;
    }
    --depth_;
    Spend(value);
    return value;
  }

  Columns Row(const SqlNode& node, const Scope& scope) {
    if (node.kind == kSelect) {
      uses_.MayStoreSubqueries();
      return Select(node, {&scope, scope.common, scope.schema});
    }
    if (node.kind != kRow) return {{Value(node, scope)}};
    Columns row;
    for (const SqlNode& item : node.items) {
      row.push_back({Value(item, scope)});
      uses_.NeedNumbers(row.back().value);
    }
    return row;
  }

  void Compare(const Columns& left, const Columns& right,
               const std::string& how) {
    for (size_t i = 0; i < std::min(left.size(), right.size()); ++i) {
      uses_.Compare(left[i].value, right[i].value, how);
      if (how != "in" || !uses_.Spend(0)) continue;
      searched_.Merge(left[i].value);
      searched_.Merge(right[i].value);
    }
  }

  void Comparison(const SqlNode& node, const Scope& scope) {
    const Columns left = Row(node.items[0], scope);
    const SqlNode& right = node.items[1];
    for (const Column& each : left) {
      if (node.text == "is" && right.kind == kNull)
        return ValueUses::Use(each.value, ValueWatch::kTestedForNull);
      // IN may convert its left side, also for the later uses in a group.
      if (node.text == "in" && !scope.in_where) uses_.NeedNumbers(each.value);
    }
    if (node.text == "between") {
      Compare(left, Row(right, scope), ">=");
      return Compare(left, Row(node.items.back(), scope), "<=");
    }
    if (right.kind != kList) return Compare(left, Row(right, scope), node.text);
    for (const SqlNode& item : right.items) {
      Columns row = Row(item, scope);
      for (Column& each : row) each.value.affinity.reset();
      Compare(left, row, "in");
    }
  }

  SqlOperand Case(const SqlNode& node, const Scope& scope) {
    Columns base;
    SqlOperand result;
    for (const SqlNode& part : node.items) {
      for (const SqlNode& item : part.items) {
        if (part.kind == kList) base = Row(item, scope);
        if (part.kind == kResults) result.Merge(Value(item, scope).Passed());
        if (part.kind == kWhere && !base.empty())
          Compare(base, Row(item, scope), "=");
      }
    }
    if (base.empty()) Conditions(node, kWhere, scope);
    return result;
  }

  void Conditions(const SqlNode& node, SqlNode::Kind kind, const Scope& scope) {
    for (const SqlNode& clause : node.items) {
      if (clause.kind != kind) continue;
      for (const SqlNode& item : clause.items)
        ValueUses::Use(Value(item, scope), ValueWatch::kComputed);
    }
  }

  // Follows the clauses of a call or a window.
  void Modifiers(const SqlNode& node, const Scope& scope) {
    Conditions(node, kWhere, scope);
    for (const SqlNode& item : node.Clause(kGroup))
      uses_.Collate(Value(item, scope));
    for (const SqlNode& item : node.Clause(kOrder)) {
      const SqlOperand value = Value(item, scope);
      uses_.Collate(value, ValueWatch::kOrdered);
      window_order_.Merge(value);
    }
    has_range_ |= node.Find(kRange) != nullptr;
    if (const SqlNode* window = node.Find(kWindow)) Modifiers(*window, scope);
  }

  absl::StatusOr<SchemaEntry> ReadSchema(const std::string& wanted,
                                         const std::string& name) {
    SchemaEntry entry{wanted.empty() ? "main" : wanted, {}, {}};
    ASSIGN_OR_RETURN(auto schemas, database_.Query("PRAGMA database_list"));
    // SQLite searches the temporary schema first.
    std::ranges::stable_sort(schemas, {},
                             [](auto& row) { return row[1] != "temp"; });
    for (const auto& row : schemas) {
      const std::string schema = absl::AsciiStrToLower(row[1]);
      if (!wanted.empty() && schema != wanted) continue;
      ASSIGN_OR_RETURN(
          const auto found,
          database_.Query(
              absl::StrCat("SELECT type, sql FROM ", SqlName(schema),
                           ".sqlite_schema WHERE name = ? COLLATE NOCASE AND "
                           "type IN ('table', 'view')"),
              {SqlValue::Text(name)}));
      if (found.empty()) continue;
      entry.schema = schema;
      if (found[0][0] == "table") break;
      entry.view = ParseSql(found[0][1]);
      followed_ &= entry.view.has_value();
      return entry;
    }
    const auto watches = tables_.find(entry.schema + "." + SqlName(name));
    ASSIGN_OR_RETURN(
        const auto rows,
        database_.Query(absl::StrCat("PRAGMA ", SqlName(entry.schema),
                                     ".table_xinfo(", SqlName(name), ")")));
    for (size_t i = 0; i < rows.size(); ++i) {
      SqlOperand value = uses_.Unobserved("a stored value");
      const std::string column = absl::AsciiStrToLower(rows[i][1]);
      if (watches == tables_.end()) {
        value.decimals = {decimals_.Column(name, column),
                          decimals_.CreatedColumn(column)};
      } else {
        value = {.origins = {watches->second.at(i)},
                 .decimals = {decimals_.Field(column)}};
        // The values of a topic may be maps of decimals.
        if (i >= kFirstFieldColumn)
          value.decimals.insert(decimals_.ItemsOfValue());
      }
      value.affinity = AffinityOfType(rows[i][2]);
      if ((*value.origins.begin())->source() == ValueWatch::Source::kRealColumn)
        value.collation = SqlOperand::Collation::kNumber;
      entry.columns.push_back({value, column, "", rows[i][6] == "1"});
    }
    return entry;
  }

  Columns Subquery(const SqlNode& select, const Scope& scope,
                   const std::vector<SqlNode>& names) {
    const bool recurs = open_.contains(&select);
    if (recurs) open_[&select].recursive = true;
    Columns columns = recurs ? open_[&select].columns : Select(select, scope);
    for (size_t i = 0; i < columns.size(); ++i) {
      if (i < names.size()) columns[i].name = names[i].text;
      columns[i].value.indirect = true;
    }
    return columns;
  }

  Columns Table(const SqlNode& table, const Scope& scope) {
    if (const SqlNode* select = table.Find(kSelect))
      return Subquery(*select, {scope.outer, scope.common, scope.schema}, {});
    for (auto* common = scope.common;
         common != nullptr && table.qualifier.empty(); common = common->outer) {
      for (const SqlNode& each : *common->definitions) {
        if (!uses_.Spend(1)) return {};
        if (each.text != table.text) continue;
        if (each.Find(kMaterialized)) uses_.MayStoreSubqueries();
        return Subquery(each.items.back(), {scope.outer, common, scope.schema},
                        each.Clause(kNames));
      }
    }
    const std::pair key(
        table.qualifier.empty() ? scope.schema : table.qualifier, table.text);
    if (!entries_.contains(key)) {
      const absl::StatusOr<SchemaEntry> read =
          ReadSchema(key.first, key.second);
      status_.Update(read.status());
      entries_[key] = read.value_or(SchemaEntry{});
    }
    const auto& [schema, view, columns] = entries_[key];
    if (!view.has_value() || view->items.empty()) return columns;
    return Subquery(view->items.back(),
                    {.schema = schema == "temp" ? "" : schema},
                    view->Clause(kNames));
  }

  // Finds the fields that the arguments of json_each() name. JoinConditions
  // follows these arguments later, when all tables are known.
  void AddFieldsIn(const SqlNode& node, const Columns& columns,
                   DecimalChecks::Sources& fields) {
    if (node.kind == kString) fields.merge(uses_.FieldsIn(node.text));
    if (node.kind == kColumn)
      fields.merge(Match(columns, node).value_or(SqlOperand{}).decimals);
    for (const SqlNode& item : node.items) AddFieldsIn(item, columns, fields);
  }

  Columns From(const std::vector<SqlNode>& tables, const Scope& scope) {
    if (tables.size() > 1) uses_.MayStoreSubqueries();
    Columns columns;
    ++depth_;
    for (const SqlNode& table : tables) {
      if (!uses_.Spend(0)) break;
      const SqlNode* const nested = table.Find(kFrom);
      Columns added = nested ? From(nested->items, scope) : Table(table, scope);
      for (Column& right : added) {
        right.value.indirect |= nested != nullptr;
        if (table.Find(kList) && IsOneOf(right.name, "value atom")) {
          AddFieldsIn(
              *table.Find(kList),
              columns.empty() && scope.outer ? scope.outer->columns : columns,
              right.value.decimals);
          right.value.decimals.merge(
              DecimalChecks::ContentOf(right.value.decimals));
        }
        const auto& names = table.Clause(kNames);
        if (table.Find(kNatural)
                ? right.hidden
                : std::ranges::count(names, right.name, &SqlNode::text) == 0)
          continue;
        Column* const left = Named(columns, right.name);
        if (left == nullptr || (left->hidden && names.empty())) continue;
        uses_.Compare(left->value, right.value, "=");
        right.qualified = true;
        if (!table.Find(kRightJoin)) continue;
        left->value.Merge(right.value.Passed());
        uses_.NeedNumbers(left->value);
      }
      for (Column column : added) {
        if (!table.alias.empty()) column.table = table.alias;
        Append(column, columns);
      }
    }
    --depth_;
    return columns;
  }

  void JoinConditions(const SqlNode& node, const Scope& scope) {
    ++depth_;
    for (const SqlNode& table : node.Clause(kFrom)) {
      for (const SqlNode& item : table.Clause(kList))
        uses_.NeedNumbers(Value(item, scope));
      JoinConditions(table, scope);
    }
    Conditions(node, kWhere, scope);
    --depth_;
  }

  Columns Results(const SqlNode& core, const Scope& scope) {
    Columns results;
    for (const SqlNode& item : core.Clause(kResults)) {
      if (item.kind != kStar) {
        Append({.value = Value(item, scope),
                .name = item.alias.empty()
                            ? absl::StrCat("column", results.size() + 1)
                            : item.alias,
                .node = &item},
               results);
      } else if (uses_.Spend(scope.columns.size())) {
        for (const Column& column : scope.columns) {
          if (!column.hidden && IsVisible(column, item))
            Append({column.value, column.name}, results);
        }
      }
    }
    return results;
  }

  // Resolves a term of GROUP BY or ORDER BY. For a compound, `parts` has the
  // results of each part.
  SqlOperand Key(const SqlNode& term, const Scope& scope, bool orders,
                 const std::vector<Columns>& parts = {}) {
    if (term.kind == kOperator && term.text == "collate")
      return uses_.Call(term.text, {Key(term.items[0], scope, orders, parts)});
    if (size_t place = 0; term.kind == kNumber) {
      if (absl::SimpleAtoi(term.text, &place) &&
          place - 1 < scope.results.size() &&
          Spend(scope.results[place - 1].value))
        return scope.results[place - 1].value;
      followed_ = false;
    }
    std::optional<SqlOperand> found;
    if (orders && term.kind == kColumn) found = Match(scope.results, term);
    if (parts.empty()) return found.has_value() ? *found : Value(term, scope);
    for (const Columns& part : parts) {
      if (found.has_value() && term.qualifier.empty() && term.kind == kColumn)
        break;
      for (size_t i = 0; i < part.size() && Spend(scope.results[i].value);
           ++i) {
        if (part[i].name != term.text &&
            !(part[i].node && AreAlike(*part[i].node, term)))
          continue;
        if (!found.has_value()) found = scope.results[i].value;
        found->Merge(scope.results[i].value);
      }
    }
    followed_ &= found.has_value();
    return found.value_or(SqlOperand{});
  }

  void Core(const SqlNode& core, Scope& scope) {
    const bool windows = HasWindow(core);
    scope.results.clear();
    scope.columns = From(core.Clause(kFrom), scope);
    for (Column& column : scope.columns) {
      column.value.unmarked |= windows || core.Find(kGroup);
    }
    scope.results = Results(core, scope);
    scope.in_where = true;
    JoinConditions(core, scope);
    scope.in_where = false;
    Conditions(core, kHaving, scope);
    for (const SqlNode& term : core.Clause(kGroup))
      uses_.Collate(Key(term, scope, /*orders=*/false));
    for (const SqlNode& window : core.Clause(kList)) Modifiers(window, scope);
    for (Column& result : scope.results) {
      if (core.Find(kDistinct)) uses_.Collate(result.value);
      result.value.indirect |= windows;
    }
  }

  // Triggers and generated columns are not parsed, so this function searches
  // their text for arithmetic with the column.
  void StoreDecimals(const SqlOperand& value, const std::string& table,
                     const std::string& column) {
    if (value.decimals.empty()) return;
    DecimalChecks::Source* const stored = decimals_.Column(table, column);
    decimals_.Store(value.decimals, stored);
    const std::string name = RE2::QuoteMeta(column);
    const std::string rounds =
        absl::StrCat(R"((?i)([^-*][-+*/]|avg\s*\()[\s(]*(\w+\.)?"?)", name,
                     R"(\b|\b)", name, R"("?[\s)]*[-+*/][^-*])");
    const auto found = database_.Query(
        R"(SELECT sql REGEXP ?, sql REGEXP '(?i)\b(sum|total)\s*\(' FROM )"
        "main.sqlite_schema WHERE tbl_name = ? COLLATE NOCASE AND type IN "
        "('table', 'trigger')",
        {SqlValue::Text(rounds), SqlValue::Text(table)});
    status_.Update(found.status());
    for (const auto& row : found.value_or(Database::TextRows())) {
      if (row[0] == "1") decimals_.Round({stored}, kUnparsedArithmetic);
      if (row[1] == "1") decimals_.Add({stored});
    }
  }

  void Change(const SqlNode& change, Scope& scope) {
    const SqlNode* const select = change.Find(kSelect);
    const Columns inserted = select ? Select(*select, scope) : Columns();
    Columns target = From({change.items[0]}, {});
    scope.columns = target;
    for (const Column& column : From(change.Clause(kFrom), scope))
      Append(column, scope.columns);
    const auto store = [&](const Columns& row,
                           const std::vector<SqlNode>& names) {
      for (size_t i = 0; i < std::min(row.size(), target.size()); ++i) {
        Column* const column =
            i < names.size() ? Named(target, names[i].text) : &target[i];
        if (column == nullptr) continue;
        uses_.Store(row[i].value, column->value);
        StoreDecimals(row[i].value, change.items[0].text, column->name);
        column->value.origins = row[i].value.origins;
      }
    };
    store(inserted, change.Clause(kNames));
    for (const Column& column : target)
      Append({column.value, column.name, "excluded", true, true},
             scope.columns);
    for (const SqlNode& item : change.items) {
      if (item.kind == kDefinition)
        store(Row(item.items.back(), scope), item.Clause(kNames));
    }
    JoinConditions(change, scope);
    scope.results = Results(change, scope);
  }

  // Adds the rows of one more part to the columns of a compound.
  void Combine(const Columns& part, bool distinct, Columns& columns) {
    uses_.MayStoreSubqueries();
    for (size_t i = 0; i < columns.size(); ++i) {
      SqlOperand& value = columns[i].value;
      value.Merge(part[i].value);
      value.unmarked |= distinct;
      // SQLite may convert the numbers of only one part.
      if (value.indirect && value.collation == SqlOperand::Collation::kNumber)
        value.collation = SqlOperand::Collation::kEither;
      if (distinct && Spend(value)) uses_.Collate(value);
    }
  }

  Columns Select(const SqlNode& select, Scope scope) {
    if (depth_ >= SqlNode::kHeightMax || !uses_.Spend(0)) {
      followed_ = false;
      return {};
    }
    const bool inner = ++depth_ > 1;
    const CommonTables common{&select.Clause(kWith), scope.common};
    scope.common = &common;
    auto& [columns, recursive] = open_[&select];
    std::vector<Columns> parts;
    // The second pass sees the values that a recursive part has added.
    for (int pass = 0; pass <= int{recursive}; ++pass) {
      for (const SqlNode& item : select.items) {
        if (item.kind == kChange) Change(item, scope);
        if (item.kind == kCore) Core(item, scope);
        if (item.kind == kList) {
          for (const SqlNode& limit : item.items)
            uses_.NeedNumbers(Value(limit, scope));
        }
        if (item.kind != kCore && item.kind != kChange) continue;
        if (parts.empty()) columns = scope.results;
        followed_ &= scope.results.size() == columns.size();
        scope.results.resize(columns.size());
        if (!parts.empty())
          Combine(scope.results, item.text == "distinct", columns);
        parts.push_back(scope.results);
        if (!uses_.Spend(0)) break;
      }
    }
    if (parts.size() == 1) parts.clear();
    scope.results = std::move(columns);
    for (const SqlNode& term : select.Clause(kOrder))
      uses_.Collate(Key(term, scope, /*orders=*/true, parts),
                    ValueWatch::kOrdered);
    const SqlNode* const core = select.Find(kCore);
    const bool copies = select.Find(kOrder) ||
                        (inner && (select.Find(kList) || !parts.empty() ||
                                   (core && core->Find(kDistinct))));
    for (Column& column : scope.results) {
      column.value.unmarked |= copies;
      // A compound subquery has the affinity of any of its parts.
      if (recursive || (inner && !parts.empty() && !column.value.affinity))
        uses_.NeedNumbers(column.value);
    }
    open_.erase(&select);
    --depth_;
    return std::move(scope.results);
  }

  // Not owned.
  Database& database_;
  const TableWatches& tables_;
  DecimalChecks& decimals_;

  ValueUses uses_;
  // By schema and name, as the statement writes them.
  std::map<std::pair<std::string, std::string>, SchemaEntry> entries_;
  // The queries that are being followed, with their results so far.
  struct OpenQuery {
    Columns columns;
    bool recursive = false;
  };
  std::map<const SqlNode*, OpenQuery> open_;
  // RANGE computes with the keys of a window, which may have another name.
  SqlOperand window_order_;
  bool has_range_ = false;
  // The operands of IN.
  SqlOperand searched_;

  int depth_ = 0;
  bool followed_ = true;
  absl::Status status_;
};

}  // namespace

absl::StatusOr<bool> WatchStatement(Database& database, Statement& statement,
                                    const TableWatches& tables,
                                    bool runs_alone) {
  const std::optional<SqlNode> root = ParseSql(sqlite3_sql(statement.handle()));
  if (!root.has_value()) return false;
  if (root->kind != SqlNode::Kind::kSelect) return true;
  return UseFinder(&database, &tables).Watch(*root, statement, runs_alone);
}

}  // namespace barnabas::cli
