#include "metadata/config/kafka_values.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "metadata/config/quantity.h"
#include "metadata/config/validate.h"
#include "proto/types/text.h"

namespace barnabas::config {
namespace {

struct KafkaRange {
  std::string_view key;
  int64_t minimum;
  int64_t maximum;
};

// The ranges that are wider in Kafka 3 or 4 than ours.
constexpr KafkaRange kWiderRanges[] = {
    {"file.delete.delay.ms", 0, INT64_MAX},
    {"max.message.bytes", 0, INT32_MAX},
    {"min.insync.replicas", 1, INT32_MAX},
    {"retention.bytes", INT64_MIN, INT64_MAX},
    {"segment.bytes", 14, INT32_MAX},
    {"segment.index.bytes", 4, INT32_MAX},
};

}  // namespace

bool IsListSetting(const Setting& setting) {
  return setting.key == "cleanup.policy" ||
         setting.key.ends_with(".throttled.replicas");
}

std::vector<std::string> ElementsOfList(std::string_view list) {
  std::vector<std::string> elements;
  std::set<absl::string_view> seen;
  for (absl::string_view element :
       absl::StrSplit(AsAbsl(list), ',', absl::SkipWhitespace())) {
    element = absl::StripAsciiWhitespace(element);
    if (seen.insert(element).second) elements.emplace_back(element);
  }
  return elements;
}

std::string PlainValueOf(const Setting& setting, std::string_view value) {
  absl::string_view text = absl::StripAsciiWhitespace(AsAbsl(value));
  // The controller refuses a value that is too long.
  if (text.size() > kValueBytesMax) {
    return ToUtf8(AsStd(text.substr(0, kValueBytesMax + 1)));
  }
  if (IsListSetting(setting)) {
    return ToUtf8(absl::StrJoin(ElementsOfList(AsStd(text)), ","));
  }
  if (setting.kind != ValueKind::kText) absl::ConsumePrefix(&text, "+");
  const std::optional<int64_t> number = ParseInteger(AsStd(text));
  for (const auto& [key, minimum, maximum] : kWiderRanges) {
    if (key == setting.key && number >= minimum && number <= maximum)
      return absl::StrCat(
          std::clamp(*number, setting.minimum, setting.maximum));
  }
  const std::string lower = absl::AsciiStrToLower(text);
  return lower == "true" || lower == "false" ? lower : ToUtf8(AsStd(text));
}

}  // namespace barnabas::config
