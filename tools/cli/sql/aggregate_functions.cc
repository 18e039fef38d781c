#include "tools/cli/sql/aggregate_functions.h"

#include <sqlite3.h>

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstdint>
#include <iterator>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/btree_set.h"
#include "absl/strings/str_cat.h"
#include "absl/types/span.h"
#include "tools/cli/output/units.h"
#include "tools/cli/sql/exact_number.h"
#include "tools/cli/sql/sql_functions.h"

namespace barnabas::cli {
namespace {

using SqlArguments = absl::Span<sqlite3_value* const>;

// Gives the results of SQLite's sum() or total(), except for decimals. SQLite
// cannot call its own function once a connection has replaced that function.
template <bool kIsTotal>
class SumAggregate {
 public:
  void Add(sqlite3_context* context, SqlArguments arguments) {
    Change(context, arguments[0], 1);
  }
  void Remove(sqlite3_context* context, SqlArguments arguments) {
    Change(context, arguments[0], -1);
  }

  void SetResult(sqlite3_context* context) {
    if (!kIsTotal) {
      if (count_ == 0) return sqlite3_result_null(context);
      if (overflowed_)
        return sqlite3_result_error(context, "integer overflow", -1);
      if (!has_fractions_) return sqlite3_result_int64(context, whole_);
    }
    auto& checks = *static_cast<ValueChecks*>(sqlite3_user_data(context));
    const DecimalChecks& decimals = checks.decimals();
    if (decimals.are_added() && !has_doubles_) {
      if (exact_.has_value() && exact_->FitsDouble())
        return sqlite3_result_double(context, exact_->ToDouble());
      if (scale_ <= decimals.scale_max() || decimals.are_mixed())
        checks.Warn(absl::StrCat("a sum of decimals", kBeyondFifteenDigits));
    } else if (decimals.are_mixed()) {
      checks.Warn(
          "a sum of decimals and floating-point numbers can round; "
          "round(X, 2) makes a number exact, and CAST(COLUMN AS REAL) accepts "
          "the rounding");
    }
    sqlite3_result_double(context,
                          std::isfinite(error_) ? real_ + error_ : real_);
  }

 private:
  void Change(sqlite3_context* context, sqlite3_value* value, int sign) {
    const SqlValue given = SqlValue::Of(value);
    if (given.is_null()) return;
    count_ += sign;
    const auto& decimals =
        static_cast<ValueChecks*>(sqlite3_user_data(context))->decimals();
    // A later record may have the first schema with decimals.
    has_doubles_ |=
        given.type != SqlValue::Type::kInteger && !decimals.are_added();
    if (!has_doubles_) ChangeExact(value, sign);
    if (sqlite3_value_numeric_type(value) == SQLITE_INTEGER) {
      ChangeWhole(sqlite3_value_int64(value), sign);
    } else {
      has_fractions_ = true;
      overflowed_ &= !compensates_;
    }
    const double term = sign * sqlite3_value_double(value);
    const double sum = real_ + term;
    if (compensates_)
      error_ += std::abs(real_) > std::abs(term) ? real_ - sum + term
                                                 : term - sum + real_;
    real_ = sum;
  }

  void ChangeWhole(int64_t term, int sign) {
    if (!has_fractions_)
      overflowed_ |= sign > 0 ? __builtin_add_overflow(whole_, term, &whole_)
                              : __builtin_sub_overflow(whole_, term, &whole_);
    if (!compensates_) return;
    // A double lacks the last bits of a large integer.
    const auto rounded = static_cast<__int128>(static_cast<double>(term));
    error_ += sign * static_cast<double>(term - rounded);
  }

  void ChangeExact(sqlite3_value* value, int sign) {
    const SqlValue given = SqlValue::Of(value);
    const std::optional<ExactNumber> term = ExactNumber::Of(given);
    if (!term.has_value()) {
      has_doubles_ = given.is_number();
      // Text without a number counts as 0.
      if (sqlite3_value_double(value) != 0) exact_.reset();
    } else if (exact_.has_value()) {
      scale_ = std::max(scale_, term->scale());
      exact_ = exact_->Plus(sign > 0 ? *term : term->Negated());
    }
  }

  // From version 3.43 on, SQLite adds with Neumaier's compensation.
  const bool compensates_ = sqlite3_libversion_number() >= 3'043'000;

  // The sum as SQLite computes it.
  int64_t count_ = 0;
  int64_t whole_ = 0;
  double real_ = 0;
  double error_ = 0;
  bool has_fractions_ = false;
  bool overflowed_ = false;

  // The exact sum, which is absent once it has had too many digits.
  std::optional<ExactNumber> exact_ = ExactNumber(0);
  int scale_ = 0;
  // Whether a term was no decimal.
  bool has_doubles_ = false;
};

// Returns the next number of a statistic that holds `count` numbers. It returns
// nothing for NULL, and after it has failed the call.
std::optional<double> TryReadNumber(sqlite3_context* context,
                                    sqlite3_value* value, size_t count) {
  // A vector is copied as it grows, and stddev() may need three more numbers.
  constexpr int64_t kBytesOfValue = 5 * sizeof(double);
  const int type = sqlite3_value_numeric_type(value);
  if (type == SQLITE_NULL) return std::nullopt;
  if (type != SQLITE_INTEGER && type != SQLITE_FLOAT) {
    sqlite3_result_error(
        context,
        absl::StrCat("median(), quantile_cont() and stddev() take numbers, "
                     "not ",
                     ExampleText(SqlValue::Of(value)),
                     "; number(COLUMN) makes other text NULL, and "
                     "unixepoch(COLUMN) converts a time")
            .c_str(),
        -1);
    return std::nullopt;
  }
  if (count >= kAggregatedValuesMax) {
    sqlite3_result_error(
        context,
        absl::StrCat("median(), quantile_cont() and stddev() take at most ",
                     CountText(kAggregatedValuesMax),
                     " values; use smaller groups")
            .c_str(),
        -1);
    return std::nullopt;
  }
  if (std::has_single_bit(count) &&
      !HasRoomFor(context, kBytesOfValue * static_cast<int64_t>(count)))
    return std::nullopt;
  return sqlite3_value_double(value);
}

class QuantileAggregate {
 public:
  void Add(sqlite3_context* context, SqlArguments arguments) {
    double fraction = 0.5;
    if (arguments.size() > 1) {
      const int type = sqlite3_value_numeric_type(arguments[1]);
      fraction = type == SQLITE_INTEGER || type == SQLITE_FLOAT
                     ? sqlite3_value_double(arguments[1])
                     : HUGE_VAL;
    }
    if (std::abs(fraction) > 1 || fraction != fraction_.value_or(fraction))
      return sqlite3_result_error(
          context,
          "quantile_cont() takes a column and a constant from 0 to 1, as in "
          "quantile_cont(COLUMN, 0.95)",
          -1);
    fraction_ = fraction;
    if (const auto number = TryReadNumber(context, arguments[0], size()))
      SideOf(*number).insert(*number);
  }

  void Remove(sqlite3_context*, SqlArguments arguments) {
    if (sqlite3_value_numeric_type(arguments[0]) == SQLITE_NULL) return;
    const double number = sqlite3_value_double(arguments[0]);
    // SQLite may compute the argument again, and random() then differs.
    Numbers& side = SideOf(number);
    if (const auto found = side.lower_bound(number); found != side.end())
      side.erase(found);
  }

  void SetResult(sqlite3_context* context) {
    if (size() == 0) return sqlite3_result_null(context);
    // As in DuckDB, a negative fraction counts from the largest number.
    const auto at = [&](double rank) {
      const auto index = static_cast<size_t>(rank);
      return NumberAt(*fraction_ < 0 ? size() - 1 - index : index);
    };
    const double rank = std::abs(*fraction_) * static_cast<double>(size() - 1);
    const double low = at(rank);
    const double high = at(std::ceil(rank));
    const double part = rank - std::floor(rank);
    sqlite3_result_double(context,
                          low == high ? low : low * (1 - part) + high * part);
  }

 private:
  using Numbers = absl::btree_multiset<double>;

  size_t size() const { return lower_.size() + upper_.size(); }

  Numbers& SideOf(double number) {
    return !lower_.empty() && number <= *lower_.rbegin() ? lower_ : upper_;
  }

  // The next row of a window needs nearly the same index, so few numbers move.
  double NumberAt(size_t index) {
    while (lower_.size() < index)
      lower_.insert(lower_.end(), upper_.extract(upper_.begin()).value());
    while (lower_.size() > index)
      upper_.insert(upper_.begin(),
                    lower_.extract(std::prev(lower_.end())).value());
    return *upper_.begin();
  }

  std::optional<double> fraction_;
  // No lower number is greater than an upper one.
  Numbers lower_;
  Numbers upper_;
};

// The standard deviation of a sample. Subtracting a large number that leaves a
// window would leave its rounding error behind, so the window is a queue of two
// stacks.
class DeviationAggregate {
 public:
  void Add(sqlite3_context* context, SqlArguments arguments) {
    if (const auto number = TryReadNumber(context, arguments[0], newer_.size()))
      of_newer_ = of_newer_.With({1, newer_.emplace_back(*number), 0});
  }

  void Remove(sqlite3_context*, SqlArguments arguments) {
    if (sqlite3_value_type(arguments[0]) == SQLITE_NULL) return;
    if (older_.empty()) {
      older_.reserve(newer_.size());
      for (Moments rest; !newer_.empty(); newer_.pop_back())
        older_.push_back(rest = rest.With({1, newer_.back(), 0}));
      of_newer_ = {};
    }
    if (!older_.empty()) older_.pop_back();
  }

  void SetResult(sqlite3_context* context) {
    const Moments all =
        older_.empty() ? of_newer_ : older_.back().With(of_newer_);
    if (all.count < 2) return sqlite3_result_null(context);
    sqlite3_result_double(context, std::sqrt(all.squares / (all.count - 1)));
  }

 private:
  struct Moments {
    // Combines two samples (Chan, Golub and LeVeque, 1979).
    Moments With(const Moments& other) const {
      if (count == 0) return other;
      const double total = count + other.count;
      const double step = other.mean - mean;
      return {
          total, mean + step * other.count / total,
          squares + other.squares + step * step * count * other.count / total};
    }

    double count = 0;
    double mean = 0;
    // The sum of the squared differences from the mean.
    double squares = 0;
  };

  std::vector<double> newer_;
  Moments of_newer_;
  // The last element covers all older numbers. Each element before it leaves
  // out the oldest number of its successor.
  std::vector<Moments> older_;
};

// Returns the state of the running group, or null after failing the call.
template <typename Aggregate>
Aggregate* AggregateOf(sqlite3_context* context) {
  auto** const slot =
      static_cast<void**>(sqlite3_aggregate_context(context, sizeof(void*)));
  if (slot == nullptr) {
    sqlite3_result_error_nomem(context);
    return nullptr;
  }
  if (*slot == nullptr) *slot = new Aggregate;
  return static_cast<Aggregate*>(*slot);
}

template <typename Aggregate>
int AddAggregate(sqlite3* handle, const char* name, int count,
                 ValueChecks* checks) {
  return sqlite3_create_window_function(
      handle, name, count, SQLITE_UTF8 | SQLITE_INNOCUOUS, checks,
      /*xStep=*/
      [](sqlite3_context* context, int size, sqlite3_value** arguments) {
        if (auto* const own = AggregateOf<Aggregate>(context))
          own->Add(context, SqlArguments(arguments, size));
      },
      /*xFinal=*/
      [](sqlite3_context* context) {
        const std::unique_ptr<Aggregate> own(AggregateOf<Aggregate>(context));
        if (own != nullptr) own->SetResult(context);
      },
      /*xValue=*/
      [](sqlite3_context* context) {
        if (auto* const own = AggregateOf<Aggregate>(context))
          own->SetResult(context);
      },
      /*xInverse=*/
      [](sqlite3_context* context, int size, sqlite3_value** arguments) {
        if (auto* const own = AggregateOf<Aggregate>(context))
          own->Remove(context, SqlArguments(arguments, size));
      },
      nullptr);
}

}  // namespace

int AddAggregateFunctions(sqlite3* handle, ValueChecks* checks) {
  for (const int code :
       {AddAggregate<SumAggregate<false>>(handle, "sum", 1, checks),
        AddAggregate<SumAggregate<true>>(handle, "total", 1, checks),
        AddAggregate<QuantileAggregate>(handle, "median", 1, checks),
        AddAggregate<QuantileAggregate>(handle, "quantile_cont", 2, checks),
        AddAggregate<DeviationAggregate>(handle, "stddev", 1, checks)}) {
    if (code != SQLITE_OK) return code;
  }
  return SQLITE_OK;
}

}  // namespace barnabas::cli
