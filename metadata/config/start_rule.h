// The values of share.auto.offset.reset: where a queue begins in a topic.
#ifndef BARNABAS_METADATA_CONFIG_START_RULE_H_
#define BARNABAS_METADATA_CONFIG_START_RULE_H_

#include <cstdint>
#include <optional>
#include <string_view>

namespace barnabas::config {

inline constexpr char kStartRuleKey[] = "share.auto.offset.reset";

struct StartRule {
  enum class Kind { kEarliest, kLatest, kByDuration };

  Kind kind = Kind::kLatest;
  // For kByDuration: the age of the oldest record that is delivered.
  int64_t age_ms = 0;
};

// Takes "earliest", "latest", or "by_duration:" with days, hours, minutes and
// seconds in the form of ISO 8601, such as P1DT2H30M.
std::optional<StartRule> ParseStartRule(std::string_view text);

}  // namespace barnabas::config

#endif  // BARNABAS_METADATA_CONFIG_START_RULE_H_
