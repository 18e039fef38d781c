// Parses sizes and durations for flags, settings and node files.
//
// A text is a decimal number, which may have a fraction, directly followed by
// an optional unit. Only whole numbers can be negative. Whole numbers of 64
// bits stay exact. The functions return nullopt for other texts.
#ifndef BARNABAS_PROTO_TYPES_UNIT_PARSER_H_
#define BARNABAS_PROTO_TYPES_UNIT_PARSER_H_

#include <cstdint>
#include <optional>
#include <string_view>

#include "absl/time/time.h"

namespace barnabas {

// The units are k, M, G and T for powers of 1000, and Ki, Mi, Gi and Ti for
// powers of 1024. A B may follow, and case does not matter. The result is
// rounded to whole bytes, and is nullopt if it does not fit.
std::optional<int64_t> SizeFromText(std::string_view text);

// The units are us, ms, s, m, h and d, in lower case. A number without a unit
// has `default_unit`. A duration that does not fit is infinite.
std::optional<absl::Duration> DurationFromText(std::string_view text,
                                               std::string_view default_unit);

}  // namespace barnabas

#endif  // BARNABAS_PROTO_TYPES_UNIT_PARSER_H_
