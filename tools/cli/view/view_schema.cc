#include "tools/cli/view/view_schema.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "re2/re2.h"
#include "tools/cli/frame/exit_code.h"

namespace barnabas::cli {
namespace {

struct SchemaObject {
  std::string type;
  std::string name;
  // As SQLite stores it. For CREATE TABLE AS, this has only the columns.
  std::string declaration;
  // As the user has written it.
  std::string statement;
};

absl::StatusOr<std::vector<SchemaObject>> ObjectsOf(
    const ViewDefinition& definition) {
  ASSIGN_OR_RETURN(const auto empty, Database::Open(""));
  std::vector<SchemaObject> objects;
  std::string last = "0";
  for (const std::string& sql : definition.creations) {
    absl::Status status = InStatement(empty->Execute(sql), sql);
    if (absl::StrContains(status.message(), "no such table"))
      return WithHint(status,
                      "CREATE runs once and reads no topic; list the columns, "
                      "and fill the table with INSERT");
    RETURN_IF_ERROR(status);
    ASSIGN_OR_RETURN(
        const auto rows,
        empty->Query("SELECT type, name, sql, rowid FROM sqlite_master WHERE "
                     "name NOT GLOB 'sqlite_*' AND rowid > " +
                     last));
    for (const auto& row : rows) {
      objects.push_back({row[0], row[1], row[2], sql});
      last = row[3];
    }
  }
  return objects;
}

// GROUP BY takes NULLs as equal, but a primary key does not. Each batch with a
// missing field would add another row instead of updating one.
absl::Status MakeNullKeysEqual(Database& database, const std::string& table) {
  ASSIGN_OR_RETURN(const auto key, PrimaryKeyOf(database, table));
  if (key.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(
      const auto numbered,
      database.Query("SELECT 1 FROM sqlite_master WHERE name = ?1 AND sql "
                     "NOT LIKE '%AUTOINCREMENT%' AND 'pk' NOT IN (SELECT "
                     "origin FROM pragma_index_list(?1))",
                     {SqlValue::Text(table)}));
  if (!numbered.empty())
    return UsageError(
        absl::StrCat("the table \"", table,
                     "\" has an INTEGER PRIMARY KEY, in which SQLite turns a "
                     "missing field into some number"),
        "write INT PRIMARY KEY; or add AUTOINCREMENT if you want such numbers");
  std::vector<std::string> terms;
  std::vector<std::string> nulls;
  for (const std::string& column : key) {
    nulls.push_back(SqlName(column) + " IS NULL");
    terms.push_back(
        absl::StrCat(nulls.back(), ", ifnull(", SqlName(column), ", 0)"));
  }
  return database.Execute(absl::StrCat(
      "CREATE UNIQUE INDEX ", SqlName("NULL in the key of " + table), " ON ",
      SqlName(table), "(", absl::StrJoin(terms, ", "), ") WHERE ",
      absl::StrJoin(nulls, " OR ")));
}

class SchemaUpdate {
 public:
  SchemaUpdate(Database* database, std::vector<SchemaObject> wanted,
               const std::string& earlier)
      : database_(*database),
        wanted_(std::move(wanted)),
        earlier_(CanonicalSql(earlier)) {}

  absl::StatusOr<SchemaChanges> Run() {
    RETURN_IF_ERROR(CheckRemovedTables());
    RETURN_IF_ERROR(DropOutdated());
    for (const SchemaObject& object : wanted_)
      RETURN_IF_ERROR(InStatement(Update(object), object.statement));
    return changes_;
  }

 private:
  bool WasDefined(const std::string& sql) const {
    // The next statement must follow, or `sql` may be a shortened one.
    const std::string canonical = CanonicalSql(sql);
    const auto verbs = {"create ", "insert ", "replace ",
                        "update ", "delete ", "with "};
    return std::ranges::any_of(verbs, [&](const char* verb) {
      return absl::StrContains(earlier_, canonical + verb);
    });
  }

  absl::Status CheckRemovedTables() {
    ASSIGN_OR_RETURN(
        const auto tables,
        database_.Query("SELECT name FROM _view_objects JOIN sqlite_master "
                        "USING(type, name) WHERE type = 'table'"));
    bool related = tables.empty();
    for (const auto& table : tables) {
      if (std::ranges::any_of(wanted_, [&](const SchemaObject& object) {
            return absl::EqualsIgnoreCase(object.name, table[0]);
          })) {
        related = true;
      } else {
        changes_.warnings.push_back(
            absl::StrCat("the table ", SqlName(table[0]),
                         " is no longer in the statements; it keeps its rows "
                         "until you drop it with sqlite3"));
      }
    }
    if (related) return absl::OkStatus();
    // The statements of another view would move the offsets of this one.
    return MakeError(ErrorCode::kVersionMismatch,
                     "the statements create none of the tables that this view "
                     "has, such as " +
                         SqlName(tables[0][0]),
                     "check --db; keep the CREATE TABLE of one of these "
                     "tables, or drop them all with --rebuild");
  }

  // Indexes, triggers and SQL views have no rows of their own.
  absl::Status DropOutdated() {
    std::set<std::string> declarations;
    for (const SchemaObject& object : wanted_)
      declarations.insert(CanonicalSql(object.declaration));
    ASSIGN_OR_RETURN(
        const auto rows,
        database_.Query(
            "SELECT type, name, sql, (type, name) IN _view_objects FROM "
            "sqlite_master WHERE type != 'table' AND sql NOT NULL"));
    for (const auto& row : rows) {
      // Files of format 1 may not list their indexes and triggers.
      const bool owned = row[3] == "1" || WasDefined(row[2]);
      if (owned && !declarations.contains(CanonicalSql(row[2])))
        RETURN_IF_ERROR(database_.Execute(absl::StrCat(
            "DROP ", row[0], " IF EXISTS main.", SqlName(row[1]))));
    }
    return database_.Execute(
        "DELETE FROM _view_objects WHERE (type, name) NOT IN (SELECT type, "
        "name FROM sqlite_master)");
  }

  absl::Status Update(const SchemaObject& object) {
    const std::vector<SqlValue> identity = {SqlValue::Text(object.type),
                                            SqlValue::Text(object.name)};
    ASSIGN_OR_RETURN(
        const auto stored,
        database_.Query(
            "SELECT sql, (type, name) IN _view_objects, name FROM "
            "sqlite_master WHERE type = ? AND name = ? COLLATE NOCASE",
            identity));
    const bool is_table = object.type == "table";
    if (stored.empty()) {
      RETURN_IF_ERROR(database_.Execute(object.statement));
      if (is_table) RETURN_IF_ERROR(MakeNullKeysEqual(database_, object.name));
      changes_.tables_differ |= is_table;
      return database_.Query("INSERT INTO _view_objects VALUES(?, ?)", identity)
          .status();
    }
    const bool equal =
        CanonicalSql(stored[0][0]) == CanonicalSql(object.declaration);
    if (equal && !is_table) return absl::OkStatus();
    // Another program has created it. This fails without IF NOT EXISTS.
    if (stored[0][1] != "1") return database_.Execute(object.statement);
    if (WasDefined(object.statement) && equal) return absl::OkStatus();
    if (RE2::PartialMatch(CanonicalSql(object.statement),
                          "^ create table [^(]* as "))
      return MakeError(
          ErrorCode::kVersionMismatch,
          "the changed statement would replace the rows of the table",
          "give the table a new name, drop it with sqlite3, or use --rebuild");
    changes_.tables_differ = true;
    return equal ? absl::OkStatus() : CopyTable(object, stored[0][2]);
  }

  // ALTER TABLE cannot change constraints, or add a column between others.
  absl::Status CopyTable(const SchemaObject& table,
                         const std::string& stored_name) {
    ASSIGN_OR_RETURN(
        const auto dependents,
        database_.Query("SELECT sql FROM sqlite_master WHERE tbl_name = ? "
                        "COLLATE NOCASE AND type != 'table' AND sql NOT NULL "
                        "AND name NOT GLOB 'NULL in the key of *'",
                        {SqlValue::Text(table.name)}));
    // With this pragma, SQL views and triggers keep the present name.
    RETURN_IF_ERROR(database_.Execute(
        absl::StrCat("PRAGMA legacy_alter_table = ON; ALTER TABLE main.",
                     SqlName(table.name), " RENAME TO _view_rows")));
    RETURN_IF_ERROR(database_.Execute(table.statement));
    if (absl::StrContains(CanonicalSql(table.statement), " autoincrement "))
      RETURN_IF_ERROR(database_.Execute(absl::StrCat(
          "UPDATE sqlite_sequence SET name = ", SqlText(table.name),
          " WHERE name = '_view_rows'")));
    ASSIGN_OR_RETURN(const std::string columns, KeptColumns(table.name));
    const absl::Status copied = database_.Execute(absl::StrFormat(
        "INSERT OR ABORT INTO main.%1$s(%2$s) SELECT %2$s FROM _view_rows",
        SqlName(table.name), columns));
    if (CodeOf(copied) == ErrorCode::kInvalidRequest)
      return MakeError(
          ErrorCode::kVersionMismatch,
          absl::StrCat("the stored rows do not fit: ", copied.message()),
          "give a new column a DEFAULT, correct the rows with sqlite3, or use "
          "--rebuild");
    RETURN_IF_ERROR(copied);
    RETURN_IF_ERROR(database_.Execute(absl::StrCat(
        "DROP TABLE _view_rows; UPDATE _view_objects SET name = ",
        SqlText(table.name), " WHERE name = ", SqlText(stored_name))));
    for (const auto& dependent : dependents)
      RETURN_IF_ERROR(database_.Execute(dependent[0]));
    return MakeNullKeysEqual(database_, table.name);
  }

  // Returns the list of the columns of _view_rows, if `table` has all of them.
  absl::StatusOr<std::string> KeptColumns(const std::string& table) {
    ASSIGN_OR_RETURN(
        const auto columns,
        database_.Query("SELECT name, lower(name) IN (SELECT lower(name) FROM "
                        "pragma_table_info(?, 'main')) FROM "
                        "pragma_table_info('_view_rows')",
                        {SqlValue::Text(table)}));
    std::vector<std::string> names;
    for (const auto& column : columns) {
      names.push_back(SqlName(column[0]));
      if (column[1] != "1")
        return MakeError(
            ErrorCode::kVersionMismatch,
            "the table would lose its column " + names.back(),
            "keep the column, or first rename or drop it with ALTER TABLE in "
            "sqlite3; --rebuild computes all tables again");
    }
    ASSIGN_OR_RETURN(
        const auto added,
        database_.Query("SELECT name FROM pragma_table_info(?, 'main') WHERE "
                        "dflt_value IS NULL AND lower(name) NOT IN (SELECT "
                        "lower(name) FROM pragma_table_info('_view_rows'))",
                        {SqlValue::Text(table)}));
    for (const auto& column : added)
      changes_.warnings.push_back(absl::StrFormat(
          "the new column %1$s of %2$s is NULL in the existing rows, and stays "
          "NULL if a statement adds to it; add to ifnull(%1$s, 0) in that case",
          SqlName(column[0]), SqlName(table)));
    return absl::StrJoin(names, ", ");
  }

  Database& database_;
  const std::vector<SchemaObject> wanted_;
  const std::string earlier_;

  SchemaChanges changes_;
};

}  // namespace

absl::StatusOr<SchemaChanges> UpdateSchema(Database& database,
                                           const ViewDefinition& definition,
                                           const std::string& earlier) {
  ASSIGN_OR_RETURN(auto wanted, ObjectsOf(definition));
  return SchemaUpdate(&database, std::move(wanted), earlier).Run();
}

absl::StatusOr<std::vector<std::string>> PrimaryKeyOf(
    Database& database, const std::string& table) {
  ASSIGN_OR_RETURN(
      const auto rows,
      database.Query(
          "SELECT name FROM pragma_table_info(?, 'main') WHERE pk ORDER BY pk",
          {SqlValue::Text(table)}));
  std::vector<std::string> key;
  key.reserve(rows.size());
  for (const auto& row : rows) key.push_back(row[0]);
  return key;
}

}  // namespace barnabas::cli
