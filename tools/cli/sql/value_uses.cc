#include "tools/cli/sql/value_uses.h"

#include <algorithm>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "proto/types/text.h"

namespace barnabas::cli {
namespace {

constexpr char kNumericCastName[] = "the result of CAST AS NUMERIC";

std::set<ValueWatch*> NumericColumns(const SqlOperand& value) {
  std::set<ValueWatch*> watches = value.origins;
  std::erase_if(watches, [](auto* watch) { return !watch->is_numeric(); });
  return watches;
}

std::set<ValueWatch*> TermsOf(const std::vector<SqlOperand>& operands) {
  std::set<ValueWatch*> terms;
  for (const SqlOperand& each : operands) {
    const auto& added = each.terms.empty() ? each.origins : each.terms;
    terms.insert(added.begin(), added.end());
  }
  return terms;
}

bool IsLiteral(const ValueWatch* watch) {
  return watch->source() == ValueWatch::Source::kLiteral;
}

// Whether it may give text that looks like a spelled number.
bool MayGiveDigits(const ValueWatch* watch) {
  return IsLiteral(watch)
             ? watch->HasSeen(ValueWatch::kConvertible)
             : !watch->is_numeric() && !watch->HasSeen(ValueWatch::kAnyNumber);
}

bool HasLiteral(const SqlOperand& value, std::string_view text) {
  return std::ranges::any_of(value.origins, [&](auto* watch) {
    return IsLiteral(watch) && absl::AsciiStrToLower(watch->name()) == text;
  });
}

}  // namespace

void SqlOperand::Merge(const SqlOperand& other) {
  origins.insert(other.origins.begin(), other.origins.end());
  decimals.insert(other.decimals.begin(), other.decimals.end());
  if (terms != other.terms) terms.clear();
  if (affinity != other.affinity) affinity.reset();
  if (collation != other.collation) collation = Collation::kEither;
  indirect |= other.indirect;
  unmarked |= other.unmarked;
}

SqlOperand SqlOperand::Passed() const {
  return {.origins = origins,
          .indirect = indirect,
          .unmarked = unmarked,
          .decimals = decimals};
}

Affinity AffinityOfType(const std::string& type) {
  const std::string lower = absl::AsciiStrToLower(type);
  const auto has = [&](auto part) { return absl::StrContains(lower, part); };
  if (has("int")) return Affinity::kNumeric;
  if (has("char") || has("clob") || has("text")) return Affinity::kText;
  // ANY converts nothing in a STRICT table.
  return has("blob") || lower.empty() || lower == "any" ? Affinity::kNone
                                                        : Affinity::kNumeric;
}

SqlOperand ValueUses::Literal(const SqlNode& node) {
  ValueWatch*& watch = made_[{node.kind, node.text}];
  if (watch != nullptr) return {{watch}};
  watch = checks_.AddWatch(node.text, ValueWatch::Source::kLiteral);
  if (int64_t whole = 0; node.kind == SqlNode::Kind::kString) {
    watch->Observe(SqlValue::Text(node.text));
  } else {
    watch->Note(node.kind == SqlNode::Kind::kBlob     ? ValueWatch::kBlob
                : absl::SimpleAtoi(node.text, &whole) ? ValueWatch::kInteger
                                                      : ValueWatch::kReal,
                node.text);
  }
  return {{watch}};
}

SqlOperand ValueUses::Unobserved(const std::string& name, uint32_t kind,
                                 std::string_view example) {
  ValueWatch*& watch = made_[{SqlNode::Kind::kCall, name}];
  if (watch == nullptr)
    watch = checks_.AddWatch(name, ValueWatch::Source::kUnobserved);
  if (kind != 0) watch->Note(static_cast<ValueWatch::Kind>(kind), example);
  return {{watch}};
}

void ValueUses::Use(const SqlOperand& value, uint32_t uses) {
  for (ValueWatch* const watch : value.origins) watch->AddUses(uses);
}

void ValueUses::NeedNumbers(const SqlOperand& value) {
  need_numbers_.merge(NumericColumns(value));
}

void ValueUses::ReadAsText(const SqlOperand& value, uint32_t uses) {
  Use(value, uses);
  want_spelling_.merge(NumericColumns(value));
  if (value.indirect) need_numbers_if_stored_.merge(NumericColumns(value));
}

void ValueUses::Collate(const SqlOperand& value, uint32_t uses) {
  Use(value, uses | ValueWatch::kMatched);
  if (value.collation == SqlOperand::Collation::kOther)
    return NeedNumbers(value);
  for (ValueWatch* const watch : value.origins) {
    collates_text_ |= MayGiveDigits(watch);
    Link(watch, *value.origins.begin());
  }
  const bool uniform =
      value.collation == SqlOperand::Collation::kNumber &&
      std::ranges::all_of(value.origins, &ValueWatch::is_numeric);
  (uniform ? collated_ : need_numbers_).merge(NumericColumns(value));
}

void ValueUses::Compare(const SqlOperand& left, const SqlOperand& right,
                        std::string_view how) {
  if (!Spend(kStepsOfOrigin * (left.origins.size() + 1) *
             (right.origins.size() + 1)))
    return;
  const bool ranges = IsOneOf(how, "< <= > >=");
  Affinity affinity =
      std::max(left.affinity, right.affinity).value_or(Affinity::kNone);
  if (std::min(left.affinity, right.affinity) == Affinity::kNone &&
      affinity == Affinity::kText)
    affinity = Affinity::kNone;
  for (ValueWatch* const a : left.origins) {
    for (ValueWatch* const b : right.origins) {
      if (a == b || (IsLiteral(a) && IsLiteral(b))) continue;
      checks_.AddComparison(a, b, {ranges, affinity});
      AddOperand(*a, *b, IsOneOf(how, "< >="));
      AddOperand(*b, *a, IsOneOf(how, "> <="));
    }
  }
  SqlOperand both = left;
  both.Merge(right);
  if (ranges) Use(both, ValueWatch::kOrdered | ValueWatch::kTestedForNull);
  // An automatic index need not convert the values of a subquery.
  if (!ranges && both.indirect)
    need_numbers_if_stored_.merge(NumericColumns(both));
  if (affinity == Affinity::kNumeric) return Use(both, ValueWatch::kConverted);
  Collate(both);
  NeedNumbers(both);
}

// `is_lower_bound` says that the test is `watch >= other`, or its negation.
void ValueUses::AddOperand(ValueWatch& watch, ValueWatch& other,
                           bool is_lower_bound) {
  // Equality with a word is common, and does not depend on the kind of a text.
  if (!IsLiteral(&other) || !other.HasSeen(ValueWatch::kOtherText))
    watch.AddUses(ValueWatch::kCompared);
  Link(&watch, &other);
  if (!IsLiteral(&other)) return;
  watch.AddBoundary(other, is_lower_bound);
  // SQLite may round a literal to another last bit than this program does.
  if (watch.is_numeric() && other.HasSeen(ValueWatch::kReal))
    want_spelling_.insert(&watch);
}

SqlOperand ValueUses::Cast(const SqlOperand& value, const std::string& type) {
  const Affinity affinity = AffinityOfType(type.empty() ? "numeric" : type);
  SqlOperand result = Number();
  if (affinity == Affinity::kNumeric) {
    Use(value, ValueWatch::kComputed);
    if (!IsOneOf("real", type)) NeedNumbers(value);
    if (IsOneOf("numeric", type))
      result = Unobserved(kNumericCastName, ValueWatch::kInteger);
  } else {
    ReadAsText({.origins = NumericColumns(value), .indirect = value.indirect},
               ValueWatch::kReadAsText);
    result =
        affinity == Affinity::kText ? ResultOf("||", {}) : Unobserved("a blob");
  }
  // A cast to an integer or to floating point ends a decimal.
  if (affinity == Affinity::kText || IsOneOf("numeric", type) ||
      IsOneOf("decimal", type))
    result.decimals = value.decimals;
  result.affinity = affinity;
  result.collation = value.collation;
  return result;
}

SqlOperand ValueUses::Call(const std::string& name,
                           const std::vector<SqlOperand>& arguments) {
  if (arguments.empty()) return ResultOf(name, arguments);
  const auto is = [&](const char* names) { return IsOneOf(name, names); };
  SqlOperand all = arguments[0];
  if (is("collate")) {
    NeedNumbers(all);
    all.collation = SqlOperand::Collation::kOther;
    return all;
  }
  if (is("+") && arguments.size() == 1) {
    all.affinity.reset();
    return all;
  }
  if (is("coalesce ifnull iif if lag lead first_value last_value nth_value")) {
    SqlOperand result;
    for (size_t i = 0; i < arguments.size(); ++i) {
      const bool last = i + 1 == arguments.size();
      if (is("coalesce ifnull") && !last)
        Use(arguments[i], ValueWatch::kTestedForNull);
      if (is("iif if") && i % 2 == 0 && !last) {
        Use(arguments[i], ValueWatch::kComputed);
      } else if (is("lag lead nth_value") && i == 1) {
        NeedNumbers(arguments[i]);
      } else {
        result.Merge(arguments[i].Passed());
      }
    }
    return result;
  }
  for (const SqlOperand& each : arguments) all.Merge(each);
  if (is("min max")) {
    Collate(all, ValueWatch::kOrdered |
                     (is("min") ? ValueWatch::kTestedForNull : 0));
    for (size_t i = 1; i < arguments.size(); ++i)
      Compare(arguments[0].Passed(), arguments[i].Passed(), "<");
    return all.Passed();
  }
  Use(all, ValueWatch::kArgument);
  UseArguments(name, arguments, all);
  if (is("nullif likely unlikely likelihood")) return arguments[0].Passed();
  SqlOperand result = ResultOf(name, arguments);
  result.decimals = FollowDecimals(name, arguments, all);
  if (is("+ - * abs")) result.terms = TermsOf(arguments);
  if (is("trim ltrim rtrim replace"))
    cleaned_.emplace_back(*result.origins.begin(), arguments[0]);
  return result;
}

void ValueUses::UseArguments(const std::string& name,
                             const std::vector<SqlOperand>& arguments,
                             const SqlOperand& all) {
  using enum ValueWatch::Use;
  const auto is = [&](const char* names) { return IsOneOf(name, names); };
  if (is("/") && std::ranges::all_of(TermsOf(arguments), [](auto* watch) {
        return watch->source() != ValueWatch::Source::kUnobserved &&
               !watch->HasSeen(ValueWatch::kReal);
      }))
    Use({TermsOf(arguments)}, kDivided);
  if (const Watches terms = is("/") ? TermsOf(arguments) : Watches();
      std::ranges::count(terms, kNumericCastName, &ValueWatch::name) > 0 &&
      std::ranges::none_of(
          terms, [](auto* watch) { return watch->HasSeen(ValueWatch::kReal); }))
    checks_.Warn(
        "CAST AS NUMERIC leaves an integer an integer, whose division drops "
        "the remainder; use CAST AS REAL");
  if (is("round") && arguments.size() > 1) Use(arguments[1], kDigits);
  if (is("%")) Use({TermsOf(arguments)}, kTruncated);
  // These arguments are read as integers, so the text 1e-05 would count as 1.
  for (size_t i = 1; i < arguments.size() && is("round substr substring"); ++i)
    NeedNumbers(arguments[i]);
  if (is("decode field")) {
    for (const ValueWatch* const watch : arguments[0].origins)
      checks_.AddDecoded(*watch);
  }
  if (is("number exists")) return;
  if (is("count median quantile_cont stddev")) return Use(all, kTestedForNull);
  if (is("+ - * / and or not sum total avg round decimal_add decimal_sub "
         "decimal_mul"))
    return Use(all, kComputed);
  if (is("length hex")) return ReadAsText(all, is("length") ? kMeasured : 0);
  if (is("|| like glob regexp substr substring replace trim ltrim rtrim lower "
         "upper instr group_concat string_agg concat concat_ws regexp_extract"))
    return ReadAsText(all, kReadAsText);
  if (is("abs sign floor ceil ceiling trunc sqrt pow power exp ln log log2 "
         "log10 mod sin cos tan radians degrees")) {
    need_integers_.merge(NumericColumns(all));
    return Use(all, kComputed);
  }
  NeedNumbers(all);
  if (is("% & | << >> ~")) Use(all, kComputed);
  if (is("nullif")) Collate(all, HasLiteral(all, "") ? kComparedWithEmpty : 0);
  if (const size_t time = is("strftime");
      is("date time datetime julianday unixepoch strftime") &&
      time < arguments.size()) {
    const bool has_unit = HasLiteral(all, "unixepoch") ||
                          HasLiteral(all, "julianday") ||
                          HasLiteral(all, "auto");
    Use(arguments[time], kReadAsTime | (has_unit ? 0 : kReadAsJulianDay));
  }
  if (!is("json_array json_object json_group_array json_group_object")) return;
  for (const SqlOperand& each : arguments) {
    if (each.unmarked) Use(each, kEmbeddedUnmarked);
    if (each.indirect) uses_if_stored_.emplace_back(each, kEmbeddedUnmarked);
  }
}

SqlOperand ValueUses::ResultOf(const std::string& name,
                               const std::vector<SqlOperand>& arguments) {
  if (IsOneOf(name, "+ - * / % & | << >> ~ and or not exists")) return Number();
  if (name == "||")
    return Unobserved("a computed text", ValueWatch::kIntegerText);
  if (IsOneOf(name, "-> ->> json_extract field") && arguments.size() == 2 &&
      std::ranges::all_of(arguments[1].origins, IsLiteral)) {
    SqlOperand result{.unmarked = name == "field"};
    for (const ValueWatch* const path : arguments[1].origins)
      result.origins.insert(checks_.WatchPath(name, path->name()));
    return result;
  }
  if (name == "date_trunc") return {{checks_.WatchPath(name, "")}};
  if (name == "strftime" && !arguments.empty() &&
      std::ranges::count(arguments[0].origins, "%s", &ValueWatch::name) > 0)
    return Unobserved("the result of strftime('%s')", ValueWatch::kIntegerText,
                      "1769860800");
  constexpr struct {
    std::string_view functions;
    ValueWatch::Kind kind;
    std::string_view example = "";
  } kResults[] = {
      {"count sum total avg abs round length instr number unixepoch julianday "
       "floor ceil json_array_length median quantile_cont stddev decimal_add "
       "decimal_sub decimal_mul connect_decimal",
       ValueWatch::kInteger},
      {"substr substring replace trim ltrim rtrim lower upper strftime printf "
       "format concat regexp_extract",
       ValueWatch::kIntegerText},
      {"json json_array json_object json_group_array json_group_object "
       "json_insert json_set json_replace json_remove json_patch",
       ValueWatch::kNested},
      {"date current_date", ValueWatch::kIsoTime, "2026-01-31"},
      {"datetime current_timestamp", ValueWatch::kIsoTime,
       "2026-01-31 12:00:00"},
      {"ago", ValueWatch::kIsoTime, kTimeExample}};
  const std::string label = absl::StrCat("the result of ", name, "()");
  for (const auto& [functions, kind, example] : kResults) {
    if (IsOneOf(name, functions)) return Unobserved(label, kind, example);
  }
  return Unobserved(label);
}

DecimalChecks::Sources ValueUses::FieldsIn(const std::string& path) {
  DecimalChecks::Sources fields;
  for (const absl::string_view name :
       absl::StrSplit(path, absl::ByAnyChar("$.[]\""), absl::SkipEmpty())) {
    if (!Spend(sizeof(DecimalChecks::Source))) break;
    fields.insert(checks_.decimals().Field(AsStd(name)));
  }
  return fields;
}

DecimalChecks::Sources ValueUses::FollowDecimals(
    const std::string& name, const std::vector<SqlOperand>& arguments,
    const SqlOperand& all) {
  const auto is = [&](const char* names) { return IsOneOf(name, names); };
  DecimalChecks& decimals = checks_.decimals();
  DecimalChecks::Sources sources = arguments[0].decimals;
  if (is("decimal_add decimal_sub decimal_mul connect_decimal"))
    return {decimals.Function(name)};
  // A whole number, as in coalesce(price, 0), is a decimal too.
  const auto may_be_fraction = [](const ValueWatch* watch) {
    return !IsLiteral(watch) || !watch->HasSeen(ValueWatch::kInteger);
  };
  if (is("sum total"))
    decimals.Add(sources, std::ranges::count_if(arguments[0].origins,
                                                may_be_fraction) > 1);
  if (is("sum total abs round floor ceil ceiling trunc number decode json "
         "json_group_array trim") ||
      (is("-") && arguments.size() == 1))
    return sources;
  if (is("json_array json_object json_group_object json_insert json_set "
         "json_replace json_remove json_patch"))
    return all.decimals;
  if (is("-> ->> json_extract field")) {
    const Watches& paths = arguments.back().origins;
    if (!std::ranges::all_of(paths, IsLiteral)) {
      sources.merge(DecimalChecks::ContentOf(sources));
      return sources;
    }
    std::erase_if(sources, [](auto* source) { return source->is_content; });
    for (const ValueWatch* const path : paths)
      sources.merge(FieldsIn(path->name()));
    return sources;
  }
  if (is("+ - * / %")) decimals.Round(all.decimals, name);
  if (is("avg median quantile_cont stddev mod pow power sqrt exp ln log log2 "
         "log10"))
    decimals.Round(all.decimals, name + "()");
  return {};
}

void ValueUses::Store(const SqlOperand& value, const SqlOperand& column) {
  if (column.affinity > Affinity::kNone)
    Use({NumericColumns(value)}, column.affinity == Affinity::kText
                                     ? ValueWatch::kReadAsText
                                     : ValueWatch::kConverted);
}

void ValueUses::Print(const SqlOperand& value) {
  Use(value, ValueWatch::kPrinted);
  want_spelling_.merge(NumericColumns(value));
  if (value.unmarked || value.indirect)
    Use(value, ValueWatch::kPrintedUnmarked);
  if (std::ranges::any_of(value.origins, MayGiveDigits)) NeedNumbers(value);
}

void ValueUses::Link(ValueWatch* a, ValueWatch* b) {
  if (a->is_numeric() && b->is_numeric()) links_.insert({{a, b}, {b, a}});
}

void ValueUses::SpreadOverLinks(Watches& watches) const {
  std::vector<ValueWatch*> pending(watches.begin(), watches.end());
  while (!pending.empty()) {
    ValueWatch* const next = pending.back();
    pending.pop_back();
    for (auto link = links_.lower_bound({next, nullptr});
         link != links_.end() && link->first == next; ++link) {
      if (watches.insert(link->second).second) pending.push_back(link->second);
    }
  }
}

void ValueUses::Finish(bool may_keep_spellings) {
  // Numbers that trim() or replace() has cleaned are still ordered as text.
  for (auto each = cleaned_.rbegin(); each != cleaned_.rend(); ++each) {
    if (each->first->IsUsed(ValueWatch::kOrdered))
      Use(each->second, ValueWatch::kOrdered);
  }
  if (stores_) {
    for (const auto& [value, uses] : uses_if_stored_) Use(value, uses);
    need_numbers_.merge(need_numbers_if_stored_);
  }
  if (!may_keep_spellings) return;
  // A collation orders only text, so with one the integers are text too.
  for (ValueWatch* const watch : collated_) {
    if (collates_text_ || need_integers_.contains(watch))
      need_numbers_.insert(watch);
  }
  SpreadOverLinks(need_numbers_);
  SpreadOverLinks(want_spelling_);
  for (ValueWatch* const watch : want_spelling_) {
    if (need_numbers_.contains(watch)) continue;
    watch->KeepSpelling(watch->source() == ValueWatch::Source::kRealColumn &&
                        !need_integers_.contains(watch));
    if (collated_.contains(watch)) checks_.CollateNumbers();
  }
}

}  // namespace barnabas::cli
