// ExactNumber: a decimal number of up to 37 digits, for arithmetic that does
// not round.
//
// SQLite has no decimal type. A double still identifies each decimal of up to
// 15 significant digits, so SQL passes decimals as doubles, and the functions
// that must be exact convert them to this type and back.
#ifndef BARNABAS_TOOLS_CLI_SQL_EXACT_NUMBER_H_
#define BARNABAS_TOOLS_CLI_SQL_EXACT_NUMBER_H_

#include <cstdint>
#include <optional>
#include <string_view>

#include "tools/cli/sql/sql_value.h"

namespace barnabas::cli {

class ExactNumber {
 public:
  explicit ExactNumber(int64_t whole) : units_(whole) {}

  // Returns nothing for text that is no number of JSON or has too many digits.
  static std::optional<ExactNumber> Parse(std::string_view text);
  // Converts a number or its text. It returns nothing for a double that is not
  // a decimal of up to 15 digits.
  static std::optional<ExactNumber> Of(const SqlValue& value);

  // These functions return nothing if the result has too many digits.
  std::optional<ExactNumber> Plus(ExactNumber other) const;
  std::optional<ExactNumber> Times(const ExactNumber& other) const;
  ExactNumber Negated() const { return {-units_, scale_}; }

  // Whether the number has at most 15 significant digits.
  bool FitsDouble() const;
  // Returns the nearest double.
  double ToDouble() const;
  // Returns nothing if the number has a fraction or needs more than 64 bits.
  std::optional<int64_t> ToInteger() const;
  // The digits after the point. The result is negative for some multiples of
  // ten.
  int scale() const { return scale_; }

 private:
  ExactNumber(__int128 units, int scale) : units_(units), scale_(scale) {}

  // Returns whether the units still fit at the larger scale.
  bool TryRescale(int scale);
  ExactNumber WithoutZeros() const;

  // The number is units_ divided by 10 to the power of scale_.
  __int128 units_;
  int scale_ = 0;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_SQL_EXACT_NUMBER_H_
