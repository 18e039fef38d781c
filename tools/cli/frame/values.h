// Parsers for values on the command line, and setters for flags.
//
// Durations: "10s" "1.5m" "100ms" "2h" "7d"; a number without a unit is
// seconds. Sizes: "64MiB" "1k" "1GB", with k, M, G, T for powers of 1000 and
// Ki, KiB and so on for powers of 1024. The parser decides on empty texts.
// Errors are usage errors (exit 2) with the text and the expected form. The
// target of a setter must outlive it.
#ifndef BARNABAS_TOOLS_CLI_FRAME_VALUES_H_
#define BARNABAS_TOOLS_CLI_FRAME_VALUES_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "proto/types/limits.h"
#include "tools/cli/frame/command.h"

namespace barnabas::cli {

absl::StatusOr<int64_t> ParseInteger(const std::string& text, int64_t min,
                                     int64_t max);
absl::StatusOr<absl::Duration> ParseDuration(const std::string& text);
absl::StatusOr<int64_t> ParseSize(const std::string& text);
// Parses "1,2,5-7" as [1, 2, 5, 6, 7]. At most 100,000 numbers.
absl::StatusOr<std::vector<int32_t>> ParseIntegerList(const std::string& text);
// Parses "key=value". The value may be empty and contain '='.
absl::StatusOr<std::pair<std::string, std::string>> ParseKeyValue(
    const std::string& text);
// Replaces \n \t \r \0 \\ \" \xNN. Other characters after a backslash are
// errors.
absl::StatusOr<std::string> Unescape(std::string_view text);
// Returns one RE2 expression that matches what any of `patterns` matches. A
// flag such as (?i) applies only to the pattern that contains it.
absl::StatusOr<std::string> JoinPatterns(
    const std::vector<std::string>& patterns);

// Setters.
Setter SetSwitch(bool* target);
Setter SetText(std::string* target);
Setter SetText(std::optional<std::string>* target);
// The name of a group or member: 1 to `bytes_max` bytes of UTF-8.
Setter SetName(std::string* target, size_t bytes_max = kGroupNameBytesMax);
Setter AddText(std::vector<std::string>* target);
Setter SetInteger(std::optional<int64_t>* target, int64_t min, int64_t max);
Setter SetInteger(std::optional<int32_t>* target, int32_t min, int32_t max);
Setter SetInteger(int64_t* target, int64_t min, int64_t max);
Setter SetDuration(absl::Duration* target);
Setter SetDuration(std::optional<absl::Duration>* target);
Setter SetSize(int64_t* target, int64_t min, int64_t max);
Setter AddIntegers(std::vector<int32_t>* target);
Setter AddKeyValue(std::vector<std::pair<std::string, std::string>>* target);
// "1000", "1000/s", "5k/s" or "max" (0), in records per second.
Setter SetRate(double* target);
// One of `choices`.
Setter SetChoice(std::string* target, std::vector<std::string> choices);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_FRAME_VALUES_H_
