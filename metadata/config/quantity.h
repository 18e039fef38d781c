// Parses numbers with units: "30s", "64MiB".
//
// Durations use ms, s, m, h and d; sizes use B, KiB, MiB, GiB, TiB, and KB, MB,
// GB, TB for powers of 1000. A number without a unit is in milliseconds or
// bytes, so -1 keeps its special meaning. The functions return nullopt for
// other texts and for values that do not fit 64 bits.
#ifndef BARNABAS_METADATA_CONFIG_QUANTITY_H_
#define BARNABAS_METADATA_CONFIG_QUANTITY_H_

#include <cstdint>
#include <optional>
#include <string_view>

namespace barnabas::config {

std::optional<int64_t> ParseInteger(std::string_view text);
std::optional<int64_t> ParseMilliseconds(std::string_view text);
std::optional<int64_t> ParseBytes(std::string_view text);
// A decimal number such as "0.5" or "1.0E-4".
std::optional<double> ParseRatio(std::string_view text);

}  // namespace barnabas::config

#endif  // BARNABAS_METADATA_CONFIG_QUANTITY_H_
