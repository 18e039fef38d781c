#include "metadata/schema/meaning.h"

#include <optional>

namespace barnabas::schema {

std::optional<int> CountDifferences(const Meaning& sent,
                                    const Meaning& stored) {
  if (sent.structure != stored.structure) return std::nullopt;
  int count = 0;
  for (const auto& [key, option] : stored.options) {
    const auto other = sent.options.find(key);
    if (other != sent.options.end()) {
      if (other->second.value != option.value) return std::nullopt;
    } else if (!option.may_be_omitted) {
      return std::nullopt;
    } else if (!option.undefined || sent.format == stored.format) {
      ++count;
    }
  }
  for (const auto& [key, option] : sent.options)
    count += stored.options.contains(key) ? 0 : 1;
  return count;
}

}  // namespace barnabas::schema
