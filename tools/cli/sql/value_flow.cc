#include "tools/cli/sql/value_flow.h"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"

namespace barnabas::cli {
namespace {

// These may jump to P2.
constexpr std::string_view kJumpOpcodes =
    "Init Goto Jump Once If IfNot IsNull NotNull IfNullRow IfPos IfNotZero "
    "IfNotOpen IfNoHope IfEmpty DecrJumpZero Eq Ne Lt Le Gt Ge ElseEq Found "
    "NotFound NoConflict NotExists SeekRowid SeekGE SeekGT SeekLE SeekLT IdxGE "
    "IdxGT IdxLE IdxLT Rewind Last Next Prev Sort SorterSort SorterNext "
    "VFilter VNext MustBeInt Filter RowSetTest SequenceTest InitCoroutine "
    "Gosub Yield";
// These move no value of a column.
constexpr std::string_view kOtherOpcodes =
    "Halt Return EndCoroutine Transaction TableLock Noop Explain Close NullRow "
    "ResultRow CollSeq Compare Permutation AggFinal AggInverse AddImm Delete "
    "IdxDelete ResetSorter FilterAdd DeferredSeek RealAffinity ClrSubtype "
    "SeekHit ReleaseReg";

ValueFlow::Origins Converted(const ValueFlow::Origins& origins,
                             Affinity affinity, bool unmarked) {
  ValueFlow::Origins result;
  for (ValueFlow::Origin origin : origins) {
    if (affinity != Affinity::kNone) origin.affinity = affinity;
    origin.unmarked |= unmarked;
    result.insert(origin);
  }
  return result;
}

ValueFlow::Origins WithoutRows(ValueFlow::Origins origins) {
  std::erase_if(origins, [](const auto& each) { return each.row >= 0; });
  return origins;
}

}  // namespace

bool IsOneOf(std::string_view word, std::string_view words) {
  for (size_t at = words.find(word); at != std::string_view::npos;
       at = words.find(word, at + 1)) {
    const size_t end = at + word.size();
    if ((at == 0 || words[at - 1] == ' ') &&
        (end == words.size() || words[end] == ' '))
      return true;
  }
  return false;
}

Affinity AffinityOf(int letter) {
  if (letter == 'B') return Affinity::kText;
  return letter > 'B' ? Affinity::kNumeric : Affinity::kNone;
}

ValueFlow::ValueFlow(const std::vector<Instruction>* program,
                     const TableWatches* tables, ValueChecks* checks)
    : program_(*program), tables_(*tables), checks_(*checks) {
  FindJumps();
  // The first pass finds which instruction writes which register. Loops and
  // subroutines then need passes until no origin is added.
  for (int i = 0; i < program_.size(); ++i) Follow(i);
  knows_writers_ = true;
  for (int64_t before = -1; before != origins_ && !is_exhausted();) {
    before = origins_;
    for (int i = 0; i < program_.size(); ++i) Follow(i);
  }
}

void ValueFlow::FindJumps() {
  predecessors_.resize(program_.size());
  const auto link = [&](int from, int to) {
    if (to > 0 && to < program_.size()) predecessors_[to].push_back(from);
  };
  for (int i = 0; i < program_.size(); ++i) {
    const Instruction& each = program_[i];
    const int from = each.Is("Gosub Yield") ? -1 : i;
    if (!each.Is("Init Goto Jump Halt EndCoroutine")) link(from, i + 1);
    if (each.Is(kJumpOpcodes)) link(from, each.p2);
    if (each.Is("InitCoroutine")) link(-1, each.p3);
    if (each.Is("Jump")) {
      link(i, each.p1);
      link(i, each.p3);
    }
  }
}

// SQLite uses a register for several expressions, so this searches backwards.
const std::vector<int>& ValueFlow::WritersOf(int address, int number) {
  const auto [entry, is_new] = writers_.try_emplace({address, number});
  std::vector<int>& found = entry->second;
  if (!is_new) return found;
  const auto& all = written_[number];
  std::set<int> visited;
  std::vector<int> pending = predecessors_[address];
  if (all.size() <= 1) pending = {-1};
  for (; !pending.empty(); ++work_) {
    const int at = pending.back();
    pending.pop_back();
    if (at < 0) {
      found.clear();
      for (const auto& [writer, origins] : all) found.push_back(writer);
      break;
    }
    if (!visited.insert(at).second) continue;
    if (all.contains(at)) {
      found.push_back(at);
    } else {
      std::ranges::copy(predecessors_[at], std::back_inserter(pending));
    }
  }
  return found;
}

ValueFlow::Origins ValueFlow::Read(int address, int number) {
  Origins origins;
  if (!knows_writers_ || is_exhausted()) return origins;
  for (const int writer : WritersOf(address, number)) {
    const Origins& more = written_[number][writer];
    origins.insert(more.begin(), more.end());
    work_ += 1 + std::ssize(more);
  }
  return origins;
}

ValueFlow::Origins& ValueFlow::RowsOf(int cursor) {
  const Instruction* const open = opened_[cursor];
  return rows_[open != nullptr && open->Is("OpenDup") ? open->p2 : cursor];
}

ValueFlow::Origins ValueFlow::ReadColumn(int cursor, int column) {
  const Instruction* const open = opened_[cursor];
  if (open == nullptr || is_exhausted()) return {};
  if (open->Is("VOpen") && tables_.contains(open->p4) &&
      column < tables_.at(open->p4).size())
    return {{tables_.at(open->p4).at(column)}};
  if (open->Is("VOpen OpenRead OpenWrite ReopenIdx"))
    return Unobserved("a table");
  Origins origins;
  for (const Origin& row : RowsOf(cursor)) {
    if (row.row < 0 || column >= program_[row.row].p2) continue;
    const Instruction& made = program_[row.row];
    origins.merge(Converted(
        Read(row.row, made.p1 + column),
        AffinityOf(column < made.p4.size() ? made.p4[column] : 0), true));
  }
  return origins;
}

ValueFlow::Origins ValueFlow::Values(int address, int number) {
  return WithoutRows(Read(address, number));
}

ValueFlow::Origins ValueFlow::ColumnValues(int cursor, int column) {
  return WithoutRows(ReadColumn(cursor, column));
}

std::vector<ValueFlow::Origins> ValueFlow::Arguments(int address) {
  const Instruction& call = program_[address];
  int count = call.p5;
  const std::string declared = call.p4.substr(call.p4.find('(') + 1);
  if (!call.Is("AggStep") &&
      (!absl::SimpleAtoi(absl::StripSuffix(declared, ")"), &count) ||
       count < 0)) {
    // EXPLAIN does not show a variable number of arguments. Each argument is a
    // constant with a bit in P1, or is computed after the argument before it.
    count = 0;
    for (int last = -1; call.p2 > 0; ++count, ++work_) {
      if (count < 32 && (call.p1 >> count & 1) != 0) continue;
      const auto& all = written_[call.p2 + count];
      if (count >= 32 && all.size() == 1 && all.begin()->first > address)
        continue;
      const auto next = all.lower_bound(address);
      if (next == all.begin() || std::prev(next)->first < last) break;
      last = std::prev(next)->first;
    }
  }
  std::vector<Origins> arguments(count);
  for (int i = 0; i < count; ++i) arguments[i] = Values(address, call.p2 + i);
  return arguments;
}

void ValueFlow::Merge(const Origins& from, Origins& into) {
  for (const Origin& origin : from) origins_ += into.insert(origin).second;
}

void ValueFlow::Write(int address, int number, const Origins& origins) {
  Merge(origins, written_[number][address]);
}

ValueFlow::Origins ValueFlow::Literal(const Instruction& instruction) {
  const std::string text =
      instruction.Is("Integer") ? absl::StrCat(instruction.p1) : instruction.p4;
  ValueWatch*& watch = made_[absl::StrCat(instruction.opcode, " ", text)];
  if (watch != nullptr) return {{watch}};
  watch = checks_.AddWatch(text, ValueWatch::Source::kLiteral);
  if (instruction.Is("String8 String")) {
    watch->Observe(SqlValue::Text(text));
  } else {
    watch->Note(instruction.Is("Blob")   ? ValueWatch::kBlob
                : instruction.Is("Real") ? ValueWatch::kReal
                                         : ValueWatch::kInteger,
                text);
  }
  return {{watch}};
}

ValueFlow::Origins ValueFlow::Unobserved(const std::string& name, uint32_t kind,
                                         std::string_view example) {
  ValueWatch*& watch = made_[name];
  if (watch == nullptr)
    watch = checks_.AddWatch(name, ValueWatch::Source::kUnobserved);
  if (kind != 0) watch->Note(static_cast<ValueWatch::Kind>(kind), example);
  return {{watch}};
}

ValueFlow::Origins ValueFlow::ResultOfCall(int address) {
  if (!knows_writers_) return {};
  const std::string function = program_[address].function();
  const std::string name = absl::StrCat("the result of ", function, "()");
  std::vector<Origins> arguments = Arguments(address);
  Origins result;
  if (IsOneOf(function, "min max")) {
    for (Origins& each : arguments) result.merge(each);
    return result;
  }
  if (IsOneOf(function, "nullif first_value last_value nth_value"))
    return arguments.empty() ? result : arguments[0];
  if (IsOneOf(function, "-> ->> json_extract field") && arguments.size() == 2) {
    for (const Origin& path : arguments[1]) {
      if (path.watch->source() != ValueWatch::Source::kLiteral)
        return Unobserved(name);
      result.insert({.watch = checks_.WatchPath(function, path.watch->name()),
                     .unmarked = function == "field"});
    }
    return result;
  }
  if (function == "strftime" && !arguments.empty()) {
    if (arguments[0].empty()) return result;
    if (arguments[0].begin()->watch->name() == "%s")
      return Unobserved("the result of strftime('%s')",
                        ValueWatch::kIntegerText, "1769860800");
  }
  constexpr struct {
    std::string_view functions;
    ValueWatch::Kind kind;
    std::string_view example = "";
  } kResults[] = {
      {"count sum total avg abs round length instr number unixepoch julianday "
       "floor ceil json_array_length",
       ValueWatch::kInteger},
      {"substr substring replace trim ltrim rtrim lower upper strftime printf "
       "format",
       ValueWatch::kIntegerText},
      {"json json_array json_object json_group_array json_group_object "
       "json_insert json_set json_replace json_remove json_patch",
       ValueWatch::kNested},
      {"date current_date", ValueWatch::kIsoTime, "2026-01-31"},
      {"datetime current_timestamp", ValueWatch::kIsoTime,
       "2026-01-31 12:00:00"},
      {"ago", ValueWatch::kIsoTime, kTimeExample}};
  for (const auto& [functions, kind, example] : kResults) {
    if (IsOneOf(function, functions)) return Unobserved(name, kind, example);
  }
  return Unobserved(name);
}

bool ValueFlow::FollowRegisters(int address) {
  const Instruction& at = program_[address];
  const auto number = [&] {
    return Unobserved("a computed value", ValueWatch::kInteger);
  };
  const auto text = [&] {
    return Unobserved("a computed text", ValueWatch::kIntegerText);
  };
  if (at.Is("Integer Int64 Real String8 String Blob")) {
    Write(address, at.p2, Literal(at));
  } else if (at.Is("Null BeginSubrtn")) {
    for (int i = at.p2; i <= std::max(at.p2, at.p3); ++i) Write(address, i, {});
  } else if (at.Is("Copy SCopy IntCopy Move")) {
    const int count = at.Is("Move") ? at.p3 : at.Is("Copy") ? at.p3 + 1 : 1;
    for (int i = 0; i < count; ++i)
      Write(address, at.p2 + i,
            Converted(Read(address, at.p1 + i), Affinity::kNone, at.p5 == 2));
  } else if (at.Is("Affinity")) {
    for (int i = 0; i < at.p4.size(); ++i)
      Write(address, at.p1 + i,
            Converted(Read(address, at.p1 + i), AffinityOf(at.p4[i]), false));
  } else if (at.Is("Cast")) {
    Write(address, at.p1,
          at.p2 > 'B'    ? number()
          : at.p2 == 'B' ? text()
                         : Unobserved("a blob"));
  } else if (at.Is("Add Subtract Multiply Divide Remainder BitAnd BitOr "
                   "ShiftLeft ShiftRight And Or")) {
    Write(address, at.p3, number());
  } else if (at.Is("Not BitNot IsTrue ZeroOrNull Rowid IdxRowid NewRowid "
                   "Sequence Count OffsetLimit VInitIn")) {
    Write(address, at.p2, number());
  } else if (at.Is("Concat")) {
    Write(address, at.p3, text());
  } else if (at.is_call()) {
    Write(address, at.p3, ResultOfCall(address));
  } else if (at.Is("AggValue")) {
    Write(address, at.p3, Read(address, at.p1));
  } else {
    return false;
  }
  return true;
}

bool ValueFlow::FollowCursors(int address) {
  const Instruction& at = program_[address];
  if (at.Is("VOpen OpenRead OpenWrite ReopenIdx OpenEphemeral OpenAutoindex "
            "OpenDup SorterOpen")) {
    opened_[at.p1] = &at;
  } else if (at.Is("OpenPseudo")) {
    opened_[at.p1] = &at;
    for (const auto& [writer, rows] : written_[at.p2])
      Merge(rows, RowsOf(at.p1));
  } else if (at.Is("Column VColumn")) {
    Write(address, at.p3, ReadColumn(at.p1, at.p2));
  } else if (at.Is("MakeRecord")) {
    Write(address, at.p3, {{.row = address}});
  } else if (at.Is("Insert IdxInsert SorterInsert")) {
    Merge(Read(address, at.p2), RowsOf(at.p1));
  } else if (at.Is("RowData SorterData")) {
    Write(address, at.p2, RowsOf(at.p1));
  } else {
    return false;
  }
  return true;
}

void ValueFlow::Follow(int address) {
  ++work_;
  has_unknown_opcode_ |= !FollowRegisters(address) && !FollowCursors(address) &&
                         !program_[address].Is(kJumpOpcodes) &&
                         !program_[address].Is(kOtherOpcodes);
}

}  // namespace barnabas::cli
