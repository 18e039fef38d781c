// Parses numbers with units: "30s", "64MiB".
//
// proto/types/unit_parser.h lists the units. A number without a unit is a whole
// number of milliseconds or bytes, as in Kafka, so -1 keeps its special
// meaning. The functions return nullopt for other texts, for fractions of a
// millisecond, and for values that do not fit 64 bits.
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
