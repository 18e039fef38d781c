#include "tools/cli/sql/virtual_table.h"

#include <sqlite3.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "proto/types/status_macros.h"

namespace barnabas::cli {
namespace {

using Relation = ScanConditions::Relation;

// The argument of a module, which serves one table.
struct ModuleState {
  Database* database;
  TableSource* source;
  // By the number of each plan: its comparisons without values.
  std::vector<ScanConditions> plans = {};
  // The columns that are compared with those of another table.
  std::set<int> joined = {};
};

struct OpenTable : sqlite3_vtab {
  ModuleState* state;
};

struct OpenCursor : sqlite3_vtab_cursor {
  std::unique_ptr<RowCursor> rows;
};

ModuleState& StateOf(sqlite3_vtab* table) {
  return *static_cast<OpenTable*>(table)->state;
}

std::unique_ptr<RowCursor>& RowsOf(sqlite3_vtab_cursor* cursor) {
  return static_cast<OpenCursor*>(cursor)->rows;
}

int ConnectTable(sqlite3* handle, void* argument, int, const char* const*,
                 sqlite3_vtab** table, char**) {
  auto* const state = static_cast<ModuleState*>(argument);
  const int code = sqlite3_declare_vtab(
      handle, absl::StrCat("CREATE TABLE x(", state->source->Declaration(), ")")
                  .c_str());
  if (code != SQLITE_OK) return code;
  *table = new OpenTable{{}, state};
  return SQLITE_OK;
}

std::optional<Relation> RelationOf(sqlite3_index_info* index, int i) {
  const int column = index->aConstraint[i].iColumn;
  const int op = index->aConstraint[i].op;
  if (column < 0) return std::nullopt;
  std::optional<Relation> relation;
  if (sqlite3_vtab_in(index, i, -1)) {
    if (column == kPartitionColumn) relation = Relation::kIn;
  } else if (op == SQLITE_INDEX_CONSTRAINT_EQ ||
             op == SQLITE_INDEX_CONSTRAINT_IS) {
    relation = Relation::kEqual;
  } else if (column <= kTimeColumn) {
    if (op == SQLITE_INDEX_CONSTRAINT_GE || op == SQLITE_INDEX_CONSTRAINT_GT)
      relation = Relation::kAtLeast;
    if (op == SQLITE_INDEX_CONSTRAINT_LE || op == SQLITE_INDEX_CONSTRAINT_LT)
      relation = Relation::kAtMost;
  }
  if (!relation.has_value()) return relation;
  const char* const collation = sqlite3_vtab_collation(index, i);
  if (!absl::EqualsIgnoreCase(collation, "BINARY") &&
      !absl::EqualsIgnoreCase(collation, kNumberCollation) &&
      !(absl::EqualsIgnoreCase(collation, kTimeCollation) &&
        index->aConstraint[i].op == SQLITE_INDEX_CONSTRAINT_EQ))
    return std::nullopt;
  return relation;
}

int PlanScan(sqlite3_vtab* table, sqlite3_index_info* index) {
  ModuleState& state = StateOf(table);
  const auto costs = state.source->OnPlanned({index->colUsed});
  if (!costs.ok()) return state.database->CodeFor(costs.status());
  index->idxStr = const_cast<char*>(costs->label);
  index->idxNum = static_cast<int>(state.plans.size());
  auto& comparisons = state.plans.emplace_back().comparisons;
  bool looks_up = false;
  for (int i = 0; i < index->nConstraint; ++i) {
    const std::optional<Relation> relation = RelationOf(index, i);
    if (!relation.has_value()) continue;
    const int column = index->aConstraint[i].iColumn;
    if (!index->aConstraint[i].usable) {
      state.joined.insert(column);
      continue;
    }
    if (relation == Relation::kIn) sqlite3_vtab_in(index, i, 1);
    // A comparison with a literal does not save the scan.
    sqlite3_value* literal = nullptr;
    looks_up |= relation == Relation::kEqual &&
                sqlite3_vtab_rhs_value(index, i, &literal) != SQLITE_OK;
    comparisons.push_back({column, *relation});
    index->aConstraintUsage[i].argvIndex = static_cast<int>(comparisons.size());
  }
  index->estimatedCost =
      (looks_up ? costs->lookup : costs->scan) *
      (1 + 0.5 / static_cast<double>(1 + comparisons.size()));
  index->estimatedRows = looks_up ? 2 : static_cast<int64_t>(costs->scan);
  return SQLITE_OK;
}

std::optional<std::set<int64_t>> IntegersIn(sqlite3_value* list) {
  std::set<int64_t> integers;
  sqlite3_value* item = nullptr;
  int code = sqlite3_vtab_in_first(list, &item);
  while (code == SQLITE_OK && sqlite3_value_type(item) == SQLITE_INTEGER) {
    integers.insert(sqlite3_value_int64(item));
    code = sqlite3_vtab_in_next(list, &item);
  }
  if (code != SQLITE_DONE) return std::nullopt;
  return integers;
}

int NextRow(sqlite3_vtab_cursor* cursor) {
  const absl::StatusOr<bool> more = RowsOf(cursor)->Next();
  if (!more.value_or(false)) RowsOf(cursor) = nullptr;
  return StateOf(cursor->pVtab).database->CodeFor(more.status());
}

int BeginScan(sqlite3_vtab_cursor* cursor, int number, const char*, int count,
              sqlite3_value** values) {
  ModuleState& state = StateOf(cursor->pVtab);
  ScanConditions& plan = state.plans[number];
  ScanConditions conditions;
  conditions.repeated = std::exchange(plan.repeated, true);
  for (int i = 0; i < count; ++i) {
    ScanConditions::Comparison comparison = plan.comparisons[i];
    conditions.repeated |= state.joined.contains(comparison.column);
    if (comparison.relation == Relation::kIn) {
      conditions.partitions = IntegersIn(values[i]);
    } else {
      comparison.value = SqlValue::Of(values[i]);
      conditions.comparisons.push_back(comparison);
    }
  }
  RowsOf(cursor) = nullptr;
  auto rows = state.source->Scan(conditions);
  if (!rows.ok()) return state.database->CodeFor(rows.status());
  RowsOf(cursor) = *std::move(rows);
  return NextRow(cursor);
}

constexpr sqlite3_module kTopicModule = [] {
  sqlite3_module module{};
  module.xConnect = ConnectTable;
  // With the same function for both, the module itself would be a table.
  module.xCreate = [](auto... arguments) { return ConnectTable(arguments...); };
  module.xDestroy = module.xDisconnect = [](sqlite3_vtab* table) {
    delete static_cast<OpenTable*>(table);
    return SQLITE_OK;
  };
  module.xBestIndex = PlanScan;
  module.xOpen = [](sqlite3_vtab*, sqlite3_vtab_cursor** cursor) {
    *cursor = new OpenCursor{};
    return SQLITE_OK;
  };
  module.xClose = [](sqlite3_vtab_cursor* cursor) {
    delete static_cast<OpenCursor*>(cursor);
    return SQLITE_OK;
  };
  module.xFilter = BeginScan;
  module.xNext = NextRow;
  module.xEof = [](sqlite3_vtab_cursor* cursor) -> int {
    return RowsOf(cursor) == nullptr;
  };
  module.xColumn = [](sqlite3_vtab_cursor* cursor, sqlite3_context* context,
                      int column) {
    if (RowsOf(cursor) == nullptr) return SQLITE_OK;
    const SqlValue value = RowsOf(cursor)->Get(column);
    value.SetResult(context);
    if (value.type == SqlValue::Type::kBlob)
      sqlite3_result_subtype(
          context, column == kKeyColumn ? kKeySubtype : kValueSubtype);
    return SQLITE_OK;
  };
  // SQLite compares these ids for OR and for RIGHT JOIN.
  module.xRowid = [](sqlite3_vtab_cursor* cursor, sqlite3_int64* id) {
    RowCursor& rows = *RowsOf(cursor);
    *id = rows.Get(kPartitionColumn).integer << 46 ^
          rows.Get(kOffsetColumn).integer;
    return SQLITE_OK;
  };
  return module;
}();

}  // namespace

absl::Status CreateVirtualTable(Database& database, const std::string& name,
                                TableSource* source) {
  RETURN_IF_ERROR(database.StatusFor(sqlite3_create_module_v2(
      database.handle(), name.c_str(), &kTopicModule,
      new ModuleState{&database, source},
      [](void* state) { delete static_cast<ModuleState*>(state); })));
  return database.Execute(
      absl::StrCat("CREATE VIRTUAL TABLE ", name, " USING ", SqlName(name)));
}

}  // namespace barnabas::cli
