// ValueFlow: where the operands in the program of a statement come from.
//
// SQLite has no interface to its syntax tree, but EXPLAIN lists the program
// (https://sqlite.org/opcode.html). In it, names, views and subqueries are
// already resolved. This class follows values through the registers, sorters
// and temporary tables. The result may name too many origins for an operand.
// Opcodes can change between versions of SQLite, so `is_complete` says whether
// all were known. The programs of triggers are left out.
#ifndef BARNABAS_TOOLS_CLI_SQL_VALUE_FLOW_H_
#define BARNABAS_TOOLS_CLI_SQL_VALUE_FLOW_H_

#include <compare>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tools/cli/sql/value_checks.h"

namespace barnabas::cli {

// Returns whether `word` is in a list with spaces between the words.
bool IsOneOf(std::string_view word, std::string_view words);
// Converts one of SQLite's letters for affinities.
Affinity AffinityOf(int letter);

struct Instruction {
  std::string opcode;
  int p1 = 0;
  int p2 = 0;
  int p3 = 0;
  std::string p4 = {};
  int p5 = 0;

  bool Is(std::string_view opcodes) const { return IsOneOf(opcode, opcodes); }
  bool is_call() const { return Is("Function PureFunc AggStep"); }
  std::string function() const { return p4.substr(0, p4.find('(')); }
};

// The watches of the columns of each virtual table, by its name in EXPLAIN.
using TableWatches = std::map<std::string, std::vector<ValueWatch*>>;

class ValueFlow {
 public:
  // Bounds the time and memory for a statement.
  static constexpr int64_t kWorkMax = 5'000'000;
  static constexpr int64_t kOriginsMax = 200'000;

  struct Origin {
    // For a value, `watch` is set. For a row, `row` is the address of its
    // MakeRecord.
    ValueWatch* watch = nullptr;
    int row = -1;
    // The conversion that SQLite has applied on the way.
    Affinity affinity = Affinity::kNone;
    // Whether the value has lost SQLite's mark of JSON.
    bool unmarked = false;

    auto operator<=>(const Origin&) const = default;
  };
  using Origins = std::set<Origin>;

  // The arguments must outlive this object.
  ValueFlow(const std::vector<Instruction>* program, const TableWatches* tables,
            ValueChecks* checks);

  // The values that a register may have before the instruction at `address`.
  Origins Values(int address, int number);
  // The values that a column of a sorter or a temporary table may have.
  Origins ColumnValues(int cursor, int column);
  // The values of each argument of a call.
  std::vector<Origins> Arguments(int address);

  bool is_complete() const { return !has_unknown_opcode_ && !is_exhausted(); }
  bool is_exhausted() const {
    return work_ > kWorkMax || origins_ > kOriginsMax;
  }
  // Counts work of the caller. Once exhausted, registers have no origins.
  void AddWork(int64_t steps) { work_ += steps; }

 private:
  void FindJumps();
  const std::vector<int>& WritersOf(int address, int number);
  Origins Read(int address, int number);
  Origins ReadColumn(int cursor, int column);
  Origins& RowsOf(int cursor);
  void Merge(const Origins& from, Origins& into);
  void Write(int address, int number, const Origins& origins);
  void Follow(int address);
  // These return whether they know the opcode.
  bool FollowRegisters(int address);
  bool FollowCursors(int address);
  Origins ResultOfCall(int address);
  Origins Literal(const Instruction& instruction);
  Origins Unobserved(const std::string& name, uint32_t kind = 0,
                     std::string_view example = "");

  // Not owned.
  const std::vector<Instruction>& program_;
  const TableWatches& tables_;
  ValueChecks& checks_;

  // By address: the instructions that may run just before. -1 stands for a
  // subroutine or coroutine.
  std::vector<std::vector<int>> predecessors_;
  // By register and address: what an instruction writes.
  std::map<int, std::map<int, Origins>> written_;
  // By address and register: the instructions whose value may arrive there.
  std::map<std::pair<int, int>, std::vector<int>> writers_;
  // By cursor: the instruction that opens it, and its rows.
  std::map<int, const Instruction*> opened_;
  std::map<int, Origins> rows_;
  // The watches of literals and functions.
  std::map<std::string, ValueWatch*> made_;

  bool knows_writers_ = false;
  bool has_unknown_opcode_ = false;
  int64_t origins_ = 0;
  int64_t work_ = 0;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_SQL_VALUE_FLOW_H_
