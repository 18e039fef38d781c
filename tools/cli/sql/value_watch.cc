#include "tools/cli/sql/value_watch.h"

#include <algorithm>
#include <bit>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "proto/types/text.h"
#include "re2/re2.h"
#include "tools/cli/output/json_reader.h"

namespace barnabas::cli {
namespace {

// A longer text is neither a number nor a time.
constexpr size_t kExampleBytesMax = 48;
constexpr char kAdviceForTimes[] =
    "write times as '2026-01-31T12:00:00', with substr() or replace() if "
    "needed, and compare unixepoch() of both sides";

char ShapeOf(char c) { return absl::ascii_isdigit(c) ? '9' : c; }

bool HaveSameShape(std::string_view a, std::string_view b) {
  return std::ranges::equal(a, b, {}, ShapeOf, ShapeOf);
}

ValueWatch::Kind KindOfWord(std::string_view text) {
  const absl::string_view word = absl::StripAsciiWhitespace(AsAbsl(text));
  const auto is = [&](absl::string_view other) {
    return word.size() == other.size() && absl::EqualsIgnoreCase(word, other);
  };
  if (is("true") || is("false")) return ValueWatch::kTruthWord;
  constexpr absl::string_view kMissingWords[] = {
      "", "-", "--", "?", ".", "na", "n/a", "#n/a", "nan", "null", "none"};
  return std::ranges::any_of(kMissingWords, is) ? ValueWatch::kMissing
                                                : ValueWatch::kOtherText;
}

ValueWatch::Kind KindOfShape(const std::string& shape) {
  static const struct {
    RE2 pattern;
    ValueWatch::Kind kind;
  } kShapes[] = {
      {{"-?9+"}, ValueWatch::kIntegerText},
      {{R"(\s*[+-]?(9+\.?9*|\.9+)([eE][+-]?9+)?\s*)"}, ValueWatch::kNumberText},
      {{R"(9999-99-99|(9999-99-99[T ])?99:99(:99(\.9+)?)?(Z|[+-]99:99)?)"},
       ValueWatch::kIsoTime},
      {{R"(9999[-/.]99[-/.]99([T ]99[^APap]*)?|9999[-/]99)"},
       ValueWatch::kSortedDate},
      {{R"((?i)\s*(99?[-/]99?[-/]99(99)?|99?\. ?99?\. ?9999|99\.99\.99|)"
        R"(9999[-/.]99?[-/.]99?|99?/9999|99?:99(:99)?|([a-z]+,? )?(99?[-. ]*)?)"
        R"((jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]*[-. ]+9+))"
        R"(([T, ].*)?)"},
       ValueWatch::kOtherDate},
      {{R"(([-+('\x{2212}\pZ\p{Sc}]|[A-Z]{3} )*[.,]?9+)"
        R"(([.,'_\x{2019}\pZ]9{2,3})*([.,]9+)?([eE][+-]?9+)?)"
        R"(([-)%\pZ\p{Sc}])*(\x{b0}?[a-zA-Z]{1,3})?)"},
       ValueWatch::kFormatted}};
  for (const auto& [pattern, kind] : kShapes) {
    if (RE2::FullMatch(shape, pattern)) return kind;
  }
  return ValueWatch::kOtherText;
}

// Returns the offset from UTC at the end of a time, or "".
std::string_view ZoneOf(std::string_view time) {
  return time.substr(std::min(time.size(), time.find_first_of("+-", 11)));
}

// Returns the character between the day and the hour.
std::string_view SeparatorOf(std::string_view time) {
  return time.substr(std::min<size_t>(time.size(), 10), 1);
}

// Removes the parts at the end that do not change the time.
std::string_view WithoutZeros(std::string_view time) {
  return time.substr(0, time.find_last_not_of("0:.TZ ") + 1);
}

bool IsRespelled(const SqlValue& number) {
  const std::string_view text = number.bytes;
  return number.type == SqlValue::Type::kReal &&
         ((text.ends_with('0') && !text.ends_with(".0")) || text.size() > 16 ||
          text.find_first_of("eE") != std::string_view::npos);
}

}  // namespace

void ValueWatch::AddBoundary(const ValueWatch& literal, bool is_lower_bound) {
  // Each value is compared with each boundary.
  constexpr size_t kBoundariesMax = 32;
  if (literal.HasSeen(kEmpty)) uses_ |= kComparedWithEmpty;
  if (literal.HasSeen(kAnyNumber)) uses_ |= kComparedWithNumber;
  if (literal.HasSeen(kIsoTime | kSortedDate | kTruthWord | kOtherText) &&
      boundaries_.size() < kBoundariesMax)
    boundaries_.try_emplace(literal.ExampleOf(kAnyText), true).first->second &=
        is_lower_bound;
}

void ValueWatch::Note(Kind kind, std::string_view example) {
  if (HasSeen(kind)) return;
  seen_ |= kind;
  examples_[kind] = ToUtf8(example.substr(0, kExampleBytesMax));
}

SqlValue ValueWatch::Pass(const SqlValue& value) {
  Observe(value);
  if (!value.is_number() || value.bytes.empty()) return value;
  if (keeps_spelling_ &&
      (spells_integers_ || value.type == SqlValue::Type::kReal))
    return SqlValue::Text(value.bytes);
  if (IsUsed(kReadAsText) && IsRespelled(value)) Note(kRespelled, value.bytes);
  return value;
}

void ValueWatch::Observe(const SqlValue& value) {
  if (value.is_null()) return;
  if (value.is_number()) {
    const Kind kind = value.type == SqlValue::Type::kReal ? kReal : kInteger;
    if (!HasSeen(kind)) Note(kind, value.Plain());
    if (IsUsed(kDigits) && (value.integer < 0 || value.real < 0))
      Note(kNegative, "");
  } else if (value.type == SqlValue::Type::kBlob) {
    Note(kBlob, "");
  } else if (value.nested) {
    // AddWatches notes an empty object before the first value.
    if (HasSeen(kNested) && examples_[kNested] == "{}") seen_ &= ~kNested;
    Note(kNested, value.bytes);
  } else if (value.bytes.empty()) {
    Note(kEmpty, "");
  } else if (value.BeginsAsNested()) {
    if (!HasSeen(kLikeNested))
      Note(CheckJson(value.bytes).ok() ? kLikeNested : kOtherText, value.bytes);
  } else if (value.bytes.front() == '"' && value.bytes.back() == '"') {
    --majority_;
    Note(kQuoted, value.bytes);
  } else if (uses_ >= kCompared || value.bytes.front() == ' ' ||
             value.bytes.back() == ' ' || HasSeen(kAnyNumber) ||
             !HasSeen(kAnyText & ~(kAnyJson | kEmpty))) {
    ObserveText(value.bytes);
  }
}

void ValueWatch::ObserveText(std::string_view text) {
  Kind kind = kOtherText;
  if (text.size() > kExampleBytesMax ||
      std::ranges::none_of(text, absl::ascii_isdigit)) {
    kind = KindOfWord(text);
  } else {
    if (!HaveSameShape(text, shape_)) {
      shape_.resize(text.size());
      std::ranges::transform(text, shape_.begin(), ShapeOf);
      kind_of_shape_ = KindOfShape(shape_);
    }
    kind = kind_of_shape_;
  }
  if (int64_t whole = 0; kind == kIntegerText) {
    if (text.size() > 1 && text[text[0] == '-'] == '0') kind = kNumberText;
    if (text.size() > 18 && !absl::SimpleAtoi(AsAbsl(text), &whole))
      kind = kLongId;
  }
  if (kind == kOtherText) --majority_;
  if (kind & (kLikeNumber | kAnyDate)) ObserveLayout(kind, text);
  Note(kind, text);
  if (!missed_.first.empty()) return;
  for (const auto& [boundary, is_lower_bound] : boundaries_) {
    if (is_lower_bound && text >= boundary) continue;
    const absl::string_view word = absl::StripAsciiWhitespace(AsAbsl(text));
    bool same = word == boundary;
    if (kind & (kIsoTime | kSortedDate))
      same = WithoutZeros(text) == WithoutZeros(boundary);
    if (kind == kTruthWord) same = absl::EqualsIgnoreCase(word, boundary);
    if (same && !boundaries_.contains(text))
      missed_ = {ToUtf8(text.substr(0, kExampleBytesMax)), boundary};
  }
}

void ValueWatch::ObserveLayout(Kind kind, std::string_view text) {
  ++majority_;
  if (!IsUsed(kOrdered) || (unsorted_ & kind)) return;
  const uint32_t family = kind & kAnyDate ? kAnyDate : kLikeNumber;
  const std::string_view other = HasSeen(family) ? ExampleOf(family) : text;
  const bool sorts =
      family == kLikeNumber
          ? HaveSameShape(text, other) && !absl::StrContains(AsAbsl(text), '-')
          : kind != kOtherDate && !HasSeen(kAnyDate & ~kind) &&
                ZoneOf(text) == ZoneOf(other) &&
                SeparatorOf(text) == SeparatorOf(other);
  if (!sorts) unsorted_ |= kind;
}

const std::string& ValueWatch::ExampleOf(uint32_t kinds) const {
  return examples_.at(static_cast<Kind>(std::bit_floor(kinds & seen_)));
}

std::string ValueWatch::Describe(uint32_t kinds) const {
  if (source_ == Source::kUnobserved) return name_;
  const bool text = HasSeen(kinds & kAnyText);
  std::string example = text ? SqlText(ExampleOf(kinds)) : ExampleOf(kinds);
  if (source_ == Source::kLiteral) return example;
  return absl::StrCat(name_, " (such as ", example, ")");
}

std::string ValueWatch::AdviceForConnect() const {
  static const RE2 kObject(R"(\{\s*("scale":[^,]*,\s*"value"|)"
                           R"("value":[^,]*,\s*"(precision|scale)).*)");
  static const RE2 kBase64(R"(([\w+/]{4})*[\w+/]{2}[\w+/=]{2})");
  if (source_ != Source::kOtherColumn) return "";
  if (const uint32_t kinds = kNested | kLikeNested;
      HasSeen(kinds) && RE2::FullMatch(ExampleOf(kinds), kObject))
    return "connect_decimal(COLUMN) gives the number in a decimal of Kafka "
           "Connect";
  if (const uint32_t kinds = kOtherText | kFormatted;
      HasSeen(kinds) && RE2::FullMatch(ExampleOf(kinds), kBase64))
    return "connect_decimal(COLUMN, SCALE) gives the number in a decimal of "
           "Kafka Connect";
  return "";
}

std::string ValueWatch::AdviceForNumbers() const {
  if (HasSeen(kTruthWord)) return "write lower(COLUMN) = 'true'";
  if (HasSeen(kIsoTime) && source_ == Source::kLiteral)
    return absl::StrCat("unixepoch(", Describe(kIsoTime),
                        ") gives seconds since 1970");
  if (HasSeen(kAnyDate)) return kAdviceForTimes;
  if (HasSeen(kLongId))
    return "write long ids in single quotes, and sort them by "
           "format('%40s', COLUMN)";
  // A word of four letters is also base64, so the other advice remains.
  std::string connect = AdviceForConnect();
  if (!connect.empty()) connect.insert(0, "; ");
  if (HasSeen(kFormatted))
    return "remove signs and separators, as in number(replace(COLUMN, ',', "
           "'.'))" +
           connect;
  return absl::StrCat(
      "number(COLUMN) gives numbers, and NULL for ",
      HasSeen(kMissing) ? SqlText(ExampleOf(kMissing)) : "other text",
      "; CAST(COLUMN AS TEXT) gives text", connect);
}

std::string ValueWatch::ExplainOrder() const {
  if (const uint32_t kinds = kNested | kLikeNested;
      HasSeen(kinds) && !AdviceForConnect().empty())
    return absl::StrCat(Describe(kinds), " is ordered as text; ",
                        AdviceForConnect());
  // A few titles such as "1984" do not make a column one of numbers.
  if (majority_ < 0) return "";
  if (unsorted_ & kAnyDate)
    return absl::StrCat(Describe(unsorted_),
                        " is ordered as text, not by time; ", kAdviceForTimes);
  if (unsorted_ != 0 || (HasSeen(kLikeNumber) && HasSeen(kMissing)))
    return absl::StrCat(Describe(kLikeNumber),
                        " is ordered as text, in which '9' follows '10'; ",
                        AdviceForNumbers());
  return "";
}

std::string ValueWatch::ExplainUses() const {
  if (source_ == Source::kUnobserved) return "";
  if (HasSeen(kBlob) && source_ != Source::kLiteral &&
      IsUsed(kReadAsText | kComputed | kReadAsTime))
    return absl::StrCat(name_,
                        " has bytes that are not UTF-8 text, which LIKE skips "
                        "and functions misread; use hex(COLUMN) or "
                        "CAST(COLUMN AS TEXT)");
  if (const uint32_t kinds = kAnyText & ~kConvertible;
      IsUsed(kComputed) && HasSeen(kinds))
    return absl::StrCat("text in ", Describe(kinds),
                        " counts as 0 or as its first digits; ",
                        AdviceForNumbers());
  if (const uint32_t kinds =
          source_ == Source::kLiteral
              ? kSortedDate | kOtherDate
              : kAnyText & ~(kIsoTime | kEmpty | kConvertible);
      IsUsed(kReadAsTime) && HasSeen(kinds))
    return absl::StrCat("the date functions give NULL for ", Describe(kinds),
                        "; ", kAdviceForTimes);
  if (source_ == Source::kLiteral) return "";
  if (IsUsed(kReadAsTime) && HasSeen(kInteger) &&
      ExampleOf(kInteger).size() > 12)
    return absl::StrCat(
        "the date functions give NULL for ", Describe(kInteger),
        "; for milliseconds, write datetime(COLUMN / 1000, 'unixepoch')");
  if (IsUsed(kReadAsJulianDay) && HasSeen(kAnyNumber | kConvertible))
    return absl::StrCat("the date functions read ",
                        Describe(kAnyNumber | kConvertible),
                        " as a Julian day; add the modifier 'unixepoch' for "
                        "seconds since 1970, or 'julianday'");
  // A view may have stored the numbers in an earlier run.
  const bool has_numbers =
      HasSeen(kAnyNumber) || (is_numeric() && IsUsed(kOrdered));
  if (const uint32_t kinds = IsUsed(kOrdered) ? kAnyText : kLikeNumber;
      IsUsed(kOrdered | kMatched) && has_numbers && HasSeen(kinds))
    return absl::StrCat(Describe(kinds),
                        " has both text and numbers, and each text is greater "
                        "than all numbers; ",
                        AdviceForNumbers());
  if (is_numeric() && IsUsed(kConverted) && HasSeen(kNumberText | kLongId))
    return absl::StrCat("text in ", Describe(kNumberText | kLongId),
                        " is taken as a number, because the sampled records "
                        "had no text there; use field(_value, 'NAME')");
  if (!missed_.first.empty())
    return absl::StrCat(
        name_, " has ", SqlText(missed_.first), ", which as text differs from ",
        SqlText(missed_.second), "; write the value as the column has it");
  if (IsUsed(kTestedForNull) && !IsUsed(kComparedWithEmpty) && HasSeen(kEmpty))
    return absl::StrCat(name_,
                        " has empty text, which is a value and not NULL; "
                        "nullif(COLUMN, '') makes it NULL");
  if (IsUsed(kDivided) && HasSeen(kInteger) && HasSeen(kReal))
    return absl::StrCat(Describe(kInteger),
                        " has integers among its fractions, and a division of "
                        "integers drops the remainder; multiply by 1.0 first");
  if (HasSeen(kNegative)) return kNegativeDigitsWarning;
  // The name of a path ends with a quote, and ->> returns a list as plain text.
  // For a stored key or value, the user expects the number of characters.
  if (const uint32_t kinds =
          name_.ends_with('\'') ? kNested | kLikeNested : kNested;
      IsUsed(kMeasured) && HasSeen(kinds))
    return absl::StrCat(
        "length() counts the characters of the JSON in ", Describe(kinds),
        "; json_array_length(COLUMN) counts the items of a "
        "list, and length(CAST(COLUMN AS TEXT)) the characters");
  if (IsUsed(kTruncated) && HasSeen(kReal))
    return absl::StrCat("% drops the fractions of ", Describe(kReal),
                        "; mod(A, B) keeps them");
  if (HasSeen(kRespelled))
    return absl::StrCat(Describe(kRespelled),
                        " is a number, which has other digits as text; "
                        "field(_value, 'NAME') gives a string as it is stored");
  if (HasSeen(kNested) && (IsUsed(kEmbeddedUnmarked) ||
                           (IsUsed(kPrintedUnmarked) && HasSeen(kLikeNested))))
    return absl::StrCat("nested JSON in ", Describe(kNested),
                        " becomes a string in this statement; json(COLUMN) "
                        "keeps it JSON");
  return IsUsed(kOrdered) ? ExplainOrder() : "";
}

std::string ValueWatch::ExplainRounding() const {
  if (!HasSeen(kLongDecimal)) return "";
  const bool keeps_digits =
      HasSeen(kNested)
          ? IsUsed(kPrinted) && !IsUsed(kArgument)
          : keeps_spelling_ && !IsUsed(~(kPrinted | kTestedForNull));
  if (keeps_digits) return "";
  return absl::StrCat(
      Describe(kLongDecimal),
      " has decimals with more than 15 digits, which SQL "
      "rounds when it uses them as numbers; decode(_value) ->> "
      "'$.PATH' gives all digits as text, and DuckDB computes with 38 digits");
}

std::string ValueWatch::ExplainTimes(const ValueWatch& other,
                                     Comparison how) const {
  if (!HasSeen(kAnyDate) || majority_ < 0 || source_ == Source::kLiteral)
    return "";
  const uint32_t kinds = other.source_ == Source::kLiteral
                             ? kAnyText & ~(kEmpty | kMissing)
                             : kAnyDate | kIntegerText;
  if (!other.HasSeen(kinds)) return "";
  const std::string_view mine = ExampleOf(kAnyDate);
  const std::string_view theirs = other.ExampleOf(kinds);
  // Most functions that return text have no example.
  if (theirs.empty()) return "";
  // Such dates differ in length, and ExplainOrder warns about their order.
  if (HasSeen(kOtherDate) && other.HasSeen(kOtherDate)) return "";
  const size_t common = std::min(mine.size(), theirs.size());
  // 12:00 differs from 12:00:00. A day is a usual bound for times, and
  // ObserveText compares each value with the literals.
  const bool misses_equal_times =
      mine.size() != theirs.size() && other.source_ != Source::kLiteral &&
      (!how.ranges || (!SeparatorOf(mine.substr(0, common)).empty() &&
                       source_ != Source::kUnobserved &&
                       other.source_ != Source::kUnobserved));
  if (!misses_equal_times &&
      HaveSameShape(mine.substr(0, common), theirs.substr(0, common)) &&
      ZoneOf(mine) == ZoneOf(theirs))
    return "";
  return absl::StrCat(Describe(kAnyDate), " and ", other.Describe(kinds),
                      " are compared as text, but write times differently; ",
                      kAdviceForTimes);
}

std::string ValueWatch::ExplainComparison(const ValueWatch& other,
                                          Comparison how) const {
  if (HasSeen(kBlob) && other.HasSeen(kAnyText | kAnyNumber) &&
      !other.HasSeen(kBlob) && source_ != Source::kLiteral)
    return absl::StrCat(name_,
                        " has bytes that are not UTF-8 text, which equal no "
                        "text and no number; compare hex(COLUMN)");
  const bool literal = source_ == Source::kLiteral;
  if (literal && HasSeen(kEmpty) && !how.ranges) {
    if (!other.HasSeen(kBlank)) return "";
    return absl::StrCat("the empty cells of ", other.name_,
                        " are NULL and do not equal ''; write IS NULL or IS "
                        "NOT NULL");
  }
  if (const uint32_t plain =
          (kAnyText | kAnyNumber) & ~(kAnyJson | kEmpty | kMissing);
      !literal && HasSeen(kAnyJson) && !HasSeen(plain) &&
      other.HasSeen(plain) && !other.HasSeen(kAnyJson) &&
      other.source_ != Source::kUnobserved)
    return absl::StrCat(
        Describe(kAnyJson), " has the quotes or brackets of JSON, unlike ",
        other.Describe(plain), "; ",
        AdviceForConnect().empty() ? "COLUMN ->> 'NAME' reads a field, and "
                                     "COLUMN ->> '$' reads a string"
                                   : AdviceForConnect());
  // A word is rightly unequal to each number.
  uint32_t misjudged =
      how.ranges ? kAnyText : kLikeNumber | kTruthWord | kAnyDate;
  if (how.affinity == Affinity::kNumeric) misjudged &= ~kConvertible;
  if (how.affinity == Affinity::kText && !how.ranges && !other.HasSeen(kReal))
    misjudged &= ~kIntegerText;
  if (HasSeen(misjudged) && other.HasSeen(kAnyNumber))
    return absl::StrCat(Describe(misjudged), " is text and ",
                        other.Describe(kAnyNumber),
                        " is a number, so they are not compared by value; ",
                        literal && !HasSeen(kAnyDate)
                            ? "write a number, true or false without quotes"
                            : AdviceForNumbers());
  if (how.ranges && how.affinity != Affinity::kNumeric && majority_ > 0 &&
      !literal && HasSeen(kLikeNumber) && other.HasSeen(kLikeNumber) &&
      other.source_ != Source::kUnobserved &&
      !HaveSameShape(ExampleOf(kLikeNumber), other.ExampleOf(kLikeNumber)))
    return absl::StrCat(Describe(kLikeNumber), " and ",
                        other.Describe(kLikeNumber), " are compared as text; ",
                        AdviceForNumbers());
  return ExplainTimes(other, how);
}

}  // namespace barnabas::cli
