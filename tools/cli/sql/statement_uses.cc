#include "tools/cli/sql/statement_uses.h"

#include <sqlite3.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "proto/types/status_macros.h"
#include "proto/types/units.h"
#include "re2/re2.h"

namespace barnabas::cli {
namespace {

constexpr size_t kInstructionsMax = 50'000;
constexpr size_t kLiteralBytesMax = 4 * kMiB;

// Returns the collations in a key such as "k(2,B,-number)".
std::vector<std::string> CollationsOf(const std::string& key) {
  if (!key.starts_with("k(")) return {};
  std::vector<std::string> collations = absl::StrSplit(key, ',');
  collations.erase(collations.begin());
  return collations;
}

class UseFinder {
 public:
  using Origins = ValueFlow::Origins;
  using Source = ValueWatch::Source;
  using enum ValueWatch::Use;

  UseFinder(const std::vector<Instruction>* program, ValueFlow* flow,
            ValueChecks* checks)
      : program_(*program), flow_(*flow), checks_(*checks) {}

  void FindUses(bool has_order_by) {
    for (const Instruction& at : program_) {
      if (at.Is("OpenEphemeral OpenAutoindex SorterOpen"))
        keys_[at.p1] = CollationsOf(at.p4);
      names_epoch_ |= at.Is("String8") && IsOneOf(absl::AsciiStrToLower(at.p4),
                                                  "unixepoch julianday auto");
    }
    for (int i = 0; i < program_.size(); ++i) {
      OnOperator(i);
      OnRow(i);
      if (program_[i].is_call()) OnCall(i);
    }
    // SQLite sorts once if GROUP BY and ORDER BY have the same terms.
    if (has_order_by && !sorts_) Use(grouped_, kOrdered);
    for (int i = static_cast<int>(program_.size()); i-- > 0;) OnCleanedText(i);
    for (const Origins& column : results_) OnResult(column);
  }

  void KeepSpellings() {
    if (collates_text_) need_numbers_.merge(collated_);
    SpreadOverLinks(need_numbers_);
    SpreadOverLinks(want_spelling_);
    if (!flow_.is_complete()) return;
    for (ValueWatch* const watch : want_spelling_) {
      if (need_numbers_.contains(watch)) continue;
      watch->KeepSpelling();
      if (collated_.contains(watch)) checks_.CollateNumbers();
    }
  }

  Statement::Sources SourcesOfResult() const {
    Statement::Sources sources;
    for (const Origins& column : results_) {
      auto& watches = sources.emplace_back();
      for (const auto& origin : column) watches.push_back(origin.watch);
    }
    return sources;
  }

 private:
  using Watches = std::set<ValueWatch*>;

  static void Use(const Origins& origins, uint32_t uses) {
    for (const auto& origin : origins) origin.watch->AddUses(uses);
  }

  // The numeric columns whose spelling would arrive as text.
  static Watches Spellable(const Origins& origins) {
    Watches watches;
    for (const auto& origin : origins) {
      if (origin.watch->is_numeric() && origin.affinity != Affinity::kNumeric)
        watches.insert(origin.watch);
    }
    return watches;
  }

  static bool HasLiteral(const Origins& origins, uint32_t kinds) {
    return std::ranges::any_of(origins, [&](const auto& origin) {
      return origin.watch->source() == Source::kLiteral &&
             origin.watch->HasSeen(kinds);
    });
  }

  void NeedNumbers(const Origins& origins) {
    need_numbers_.merge(Spellable(origins));
  }

  void ReadAsText(const Origins& origins) {
    Use(origins, kReadAsText);
    want_spelling_.merge(Spellable(origins));
  }

  void SpreadOverLinks(Watches& watches) const {
    std::vector<ValueWatch*> pending(watches.begin(), watches.end());
    while (!pending.empty()) {
      ValueWatch* const next = pending.back();
      pending.pop_back();
      for (auto link = links_.lower_bound({next, nullptr});
           link != links_.end() && link->first == next; ++link) {
        if (watches.insert(link->second).second)
          pending.push_back(link->second);
      }
    }
  }

  void Link(ValueWatch* a, ValueWatch* b) {
    if (a->is_numeric() && b->is_numeric()) links_.insert({{a, b}, {b, a}});
  }

  // SQLite compares these values with each other, without a conversion.
  void Collate(const Origins& origins, const std::string& collation) {
    Use(origins, kMatched);
    if (!absl::StrContains(collation, kNumberCollation))
      return NeedNumbers(origins);
    bool uniform = true;
    for (const auto& [watch, row, affinity, unmarked] : origins) {
      const bool converted = affinity == Affinity::kNumeric;
      uniform &= watch->source() == Source::kRealColumn && !converted;
      collates_text_ |= !converted && !watch->is_numeric() &&
                        !watch->HasSeen(ValueWatch::kAnyNumber);
      Link(watch, origins.begin()->watch);
    }
    (uniform ? collated_ : need_numbers_).merge(Spellable(origins));
  }

  void Compare(const Origins& left, const Origins& right,
               const Instruction& how, const std::string& collation) {
    constexpr int kAffinityBits = 0x47;
    constexpr int64_t kWorkOfPair = 20;
    flow_.AddWork(kWorkOfPair * std::ssize(left) * std::ssize(right));
    if (flow_.is_exhausted()) return;
    const bool ranges = how.Is("Lt Le Gt Ge");
    const Affinity affinity =
        AffinityOf(ranges || how.Is("Eq Ne") ? how.p5 & kAffinityBits : 0);
    for (const auto& a : left) {
      for (const auto& b : right) {
        if (a.watch == b.watch || (a.watch->source() == Source::kLiteral &&
                                   b.watch->source() == Source::kLiteral))
          continue;
        checks_.AddComparison(
            a.watch, b.watch,
            {ranges, std::max({affinity, a.affinity, b.affinity})});
        AddOperand(*a.watch, *b.watch, how.Is("Lt Ge"));
        AddOperand(*b.watch, *a.watch, how.Is("Gt Le"));
      }
    }
    Origins both = left;
    both.insert(right.begin(), right.end());
    if (ranges) Use(both, kOrdered | kTestedForNull);
    if (affinity == Affinity::kNumeric) return Use(both, kConverted);
    Collate(both, collation);
  }

  // `is_lower_bound` says that the test is `watch >= other`, or its negation.
  void AddOperand(ValueWatch& watch, ValueWatch& other, bool is_lower_bound) {
    // Equality with a word is common, and does not depend on the kind of a
    // text.
    if (other.source() != Source::kLiteral ||
        !other.HasSeen(ValueWatch::kOtherText))
      watch.AddUses(kCompared);
    Link(&watch, &other);
    if (other.source() != Source::kLiteral) return;
    watch.AddBoundary(other, is_lower_bound);
    // SQLite may round a literal to another last bit than this program does.
    if (watch.is_numeric() && other.HasSeen(ValueWatch::kReal))
      want_spelling_.insert(&watch);
  }

  void OnOperator(int address) {
    const Instruction& at = program_[address];
    const auto values = [&](int i) { return flow_.Values(address, i); };
    if (at.Is("Eq Ne Lt Le Gt Ge")) {
      // A window with RANGE tests in this way whether a value is a number.
      if (at.Is("Ge") && at.p5 == 0 &&
          HasLiteral(values(at.p1), ValueWatch::kEmpty))
        return NeedNumbers(values(at.p3));
      // NOT IN searches for NULL in this way.
      if (at.Is("Ne") && at.p5 == 0 && address > 1 &&
          program_[address - 1].Is("Column") &&
          program_[address - 2].Is("Rewind"))
        return;
      Compare(values(at.p3), values(at.p1), at, at.p4);
    } else if (at.Is("Add Subtract Multiply Divide And Or Remainder BitAnd "
                     "BitOr ShiftLeft ShiftRight")) {
      Origins both = values(at.p1);
      both.merge(values(at.p2));
      // IN uses BitAnd to find NULL.
      if (!at.Is("BitAnd")) Use(both, kComputed);
      if (!at.Is("Add Subtract Multiply Divide And Or")) NeedNumbers(both);
      if (at.Is("Divide") && std::ranges::all_of(both, [](const auto& each) {
            return each.watch->source() != Source::kUnobserved &&
                   !each.watch->HasSeen(ValueWatch::kReal);
          }))
        Use(both, kDivided);
    } else if (at.Is("If IfNot Not IsTrue") ||
               (at.Is("Cast") && at.p2 == 'E')) {
      Use(values(at.p1), kComputed);
    } else if (at.Is("BitNot") || (at.Is("Cast") && at.p2 > 'B')) {
      Use(values(at.p1), kComputed);
      NeedNumbers(values(at.p1));
    } else if (at.Is("Cast")) {
      for (const auto& origin : values(at.p1)) {
        if (origin.watch->is_numeric()) ReadAsText({origin});
      }
    } else if (at.Is("Concat")) {
      ReadAsText(values(at.p1));
      ReadAsText(values(at.p2));
    } else if (at.Is("IsNull NotNull")) {
      // SQLite also tests for NULL before it searches an index.
      if (!program_[address + 1].Is("Affinity Found NotFound SeekGE Filter"))
        Use(values(at.p1), kTestedForNull);
    }
  }

  void OnRow(int address) {
    const Instruction& at = program_[address];
    const auto values = [&](int i) { return flow_.Values(address, i); };
    int count = 0;
    if (at.Is("OpenEphemeral SorterOpen")) {
      const std::vector<std::string>& key = keys_[at.p1];
      for (int i = 0; i < key.size(); ++i)
        Collate(flow_.ColumnValues(at.p1, i), key[i]);
    } else if (at.Is("Sort SorterSort Last")) {
      OnSort(address);
    } else if (at.Is("Compare")) {
      OnCompareRows(address);
    } else if (at.Is("Found NotFound SeekGE SeekGT SeekLE SeekLT IdxGE IdxGT "
                     "IdxLE IdxLT") &&
               absl::SimpleAtoi(at.p4, &count) && count > 0) {
      OnSearch(address, at.p3, count);
    } else if (at.Is("IdxDelete")) {
      OnSearch(address, at.p2, at.p3);
    } else if (at.Is("Found NotFound") && program_[address - 1].Is("RowData")) {
      // INTERSECT searches for whole rows.
      const std::vector<std::string>& key = keys_[at.p1];
      for (int i = 0; i < key.size(); ++i)
        Compare(flow_.ColumnValues(program_[address - 1].p1, i),
                flow_.ColumnValues(at.p1, i), at, key[i]);
    } else if (at.Is("Filter FilterAdd") && absl::SimpleAtoi(at.p4, &count)) {
      for (int i = 0; i < count; ++i) NeedNumbers(values(at.p3 + i));
    } else if (at.Is("MakeRecord Affinity")) {
      for (int i = 0; i < at.p2 && i < at.p4.size(); ++i) {
        if (at.p4[i] < 'B') continue;
        for (ValueWatch* const watch : Spellable(values(at.p1 + i)))
          watch->AddUses(at.p4[i] == 'B' ? kReadAsText : kConverted);
      }
    } else if (at.Is("ResultRow")) {
      results_.resize(at.p2);
      for (int i = 0; i < at.p2; ++i) results_[i].merge(values(at.p1 + i));
    }
  }

  void OnSearch(int address, int first, int count) {
    const Instruction& at = program_[address];
    const std::vector<std::string>& key = keys_[at.p1];
    for (int i = 0; i < count; ++i) {
      const Origins wanted = flow_.Values(address, first + i);
      const Origins stored = flow_.ColumnValues(at.p1, i);
      Compare(wanted, stored, at, i < key.size() ? key[i] : "");
    }
  }

  void OnCompareRows(int address) {
    const Instruction& at = program_[address];
    const std::vector<std::string> key = CollationsOf(at.p4);
    std::vector<std::string> order;
    if (program_[address - 1].Is("Permutation"))
      order = absl::StrSplit(program_[address - 1].p4, absl::ByAnyChar("[,]"),
                             absl::SkipEmpty());
    for (int i = 0; i < at.p3; ++i) {
      int column = 0;
      if (i >= order.size() || !absl::SimpleAtoi(order[i], &column)) column = i;
      Origins both = flow_.Values(address, at.p1 + column);
      both.merge(flow_.Values(address, at.p2 + column));
      Collate(both, i < key.size() ? key[i] : "");
    }
  }

  void OnSort(int address) {
    // GROUP BY compares each sorted row with the row before it.
    int next = address + 1;
    while (program_[next].Is("SorterData Column")) ++next;
    const bool groups = program_[next].Is("Compare");
    sorts_ |= !groups;
    const int cursor = program_[address].p1;
    for (int i = 0; i < keys_[cursor].size(); ++i) {
      Origins column = flow_.ColumnValues(cursor, i);
      if (groups) {
        grouped_.merge(column);
      } else {
        Use(column, kOrdered);
      }
    }
  }

  void OnCall(int address) {
    const std::string function = program_[address].function();
    const std::vector<Origins> arguments = flow_.Arguments(address);
    Origins all;
    for (const Origins& each : arguments) all.insert(each.begin(), each.end());
    const auto is = [&](const char* names) { return IsOneOf(function, names); };
    if (is("min max nullif")) {
      const Instruction& before = program_[address - 1];
      const std::string collation = before.Is("CollSeq") ? before.p4 : "";
      if (is("min max")) Use(all, kOrdered);
      if (is("min")) Use(all, kTestedForNull);
      if (is("min max") && arguments.size() > 1)
        Compare(arguments[0], arguments[1], {.opcode = "Lt"}, collation);
      if (is("nullif") && HasLiteral(all, ValueWatch::kEmpty))
        Use(all, kComparedWithEmpty);
      return Collate(all, collation);
    }
    if (is("count")) return Use(all, kTestedForNull);
    if (is("sum total avg round")) return Use(all, kComputed);
    if (is("number first_value last_value nth_value")) return;
    if (is("length hex")) return want_spelling_.merge(Spellable(all));
    if (is("like glob regexp substr substring replace trim ltrim rtrim lower "
           "upper instr group_concat"))
      return ReadAsText(all);
    NeedNumbers(all);
    if (is("abs sign floor ceil ceiling trunc sqrt pow power exp ln log log2 "
           "log10 mod sin cos tan radians degrees"))
      Use(all, kComputed);
    if (const size_t time = is("strftime");
        is("date time datetime julianday unixepoch strftime") &&
        time < arguments.size())
      Use(arguments[time],
          names_epoch_ ? kReadAsTime : kReadAsTime | kReadAsJulianDay);
    if (is("json_array json_object json_group_array json_group_object")) {
      for (const auto& origin : all) {
        if (origin.unmarked) origin.watch->AddUses(kEmbeddedUnmarked);
      }
    }
  }

  // Numbers that trim() or replace() has cleaned are still ordered as text.
  void OnCleanedText(int address) {
    const Instruction& at = program_[address];
    if (!at.is_call() || !IsOneOf(at.function(), "trim ltrim rtrim replace"))
      return;
    for (const auto& result : flow_.Values(address + 1, at.p3)) {
      if (result.watch->IsUsed(kOrdered))
        Use(flow_.Values(address, at.p2), kOrdered);
    }
  }

  void OnResult(const Origins& column) {
    want_spelling_.merge(Spellable(column));
    bool has_text = false;
    for (const auto& [watch, row, affinity, unmarked] : column) {
      if (unmarked) watch->AddUses(kPrintedUnmarked);
      has_text |=
          watch->source() == Source::kLiteral
              ? watch->HasSeen(ValueWatch::kConvertible)
              : !watch->is_numeric() && !watch->HasSeen(ValueWatch::kAnyNumber);
    }
    // The printer could not distinguish this text from a spelled number.
    if (has_text) NeedNumbers(column);
  }

  // Not owned.
  const std::vector<Instruction>& program_;
  ValueFlow& flow_;
  ValueChecks& checks_;

  // What the program has. The collations of keys are listed by cursor.
  std::map<int, std::vector<std::string>> keys_;
  std::vector<Origins> results_;
  Origins grouped_;
  bool sorts_ = false;
  bool names_epoch_ = false;

  // Numeric columns. Linked ones are compared, and must be passed in one way.
  Watches want_spelling_;
  Watches need_numbers_;
  Watches collated_;
  std::set<std::pair<ValueWatch*, ValueWatch*>> links_;
  // Whether kNumberCollation also gets text that must be ordered as text.
  bool collates_text_ = false;
};

}  // namespace

absl::StatusOr<bool> WatchStatement(Database& database, Statement& statement,
                                    const TableWatches& tables,
                                    bool runs_alone) {
  if (sqlite3_stmt_isexplain(statement.handle())) return true;
  const std::string sql = sqlite3_sql(statement.handle());
  ASSIGN_OR_RETURN(Statement row, database.Prepare("EXPLAIN " + sql));
  std::vector<Instruction> program;
  const auto integer = [&](int i) { return static_cast<int>(row[i].integer); };
  for (size_t bytes = 0;; bytes += program.back().p4.size()) {
    ASSIGN_OR_RETURN(const bool more, row.Step());
    // The addresses of a trigger begin at 0 again.
    if (!more || integer(0) != program.size()) break;
    if (program.size() == kInstructionsMax || bytes > kLiteralBytesMax)
      return false;
    program.push_back({row[1].Plain(), integer(2), integer(3), integer(4),
                       row[5].Plain(), integer(6)});
  }
  ValueFlow flow(&program, &tables, &database.checks());
  UseFinder finder(&program, &flow, &database.checks());
  finder.FindUses(RE2::PartialMatch(sql, R"((?i)\bORDER\s+BY\b)"));
  if (runs_alone && sqlite3_stmt_readonly(statement.handle()))
    finder.KeepSpellings();
  statement.SetSources(finder.SourcesOfResult());
  return !flow.is_exhausted();
}

}  // namespace barnabas::cli
