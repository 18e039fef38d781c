// OffsetSpec: the start and stop positions of `consume -o`.
//
// Positions: start end N -N +N @TIME s@MS e@MS; ranges: N:M, @MS:@MS, :end.
// TIME is ms or s since 1970, 2024-05-01, 2024-05-01T12:00:00Z, or relative:
// -1h, -PT1H. Dates and times without a zone are in UTC, like all times that
// commands print. The default is the end. Errors are usage errors (exit 2).
#ifndef BARNABAS_TOOLS_CLI_FORMATS_OFFSET_SPEC_H_
#define BARNABAS_TOOLS_CLI_FORMATS_OFFSET_SPEC_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"

namespace barnabas::cli {

struct OffsetPoint {
  enum class Kind {
    kStart,
    kEnd,
    kOffset,
    // A number of records before the end or after the start.
    kBeforeEnd,
    kAfterStart,
    kTime,
  };
  Kind kind = Kind::kEnd;
  int64_t value = 0;

  bool operator==(const OffsetPoint&) const = default;
};

struct OffsetSpec {
  std::optional<OffsetPoint> from;
  // Exclusive. kEnd is the present end of the log.
  std::optional<OffsetPoint> until;

  bool operator==(const OffsetSpec&) const = default;
};

// Adds `text` to the values of earlier -o flags.
absl::Status AddOffsetSpec(const std::string& text, absl::Time now,
                           OffsetSpec* spec);

// Parses start, end, @TIME or a number, for `topic offsets -o`.
absl::StatusOr<OffsetPoint> ParseOffsetPoint(const std::string& text,
                                             absl::Time now);

// Returns a TIME in milliseconds since 1970.
absl::StatusOr<int64_t> ParseTimePoint(const std::string& text, absl::Time now);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_FORMATS_OFFSET_SPEC_H_
