#include "metadata/schema/meaning.h"

#include <algorithm>
#include <optional>

namespace barnabas::schema {

std::optional<int> CountDifferences(const Meaning& sent,
                                    const Meaning& stored) {
  if (sent.structure != stored.structure) return std::nullopt;
  int count = static_cast<int>(sent.options.size());
  for (const Meaning::Option& option : stored.options) {
    const auto other = std::ranges::lower_bound(sent.options, option.key, {},
                                                &Meaning::Option::key);
    if (other != sent.options.end() && other->key == option.key) {
      if (other->value != option.value) return std::nullopt;
      --count;
    } else if (!option.may_be_omitted) {
      return std::nullopt;
    } else if (!option.undefined || sent.format == stored.format) {
      ++count;
    }
  }
  return count;
}

}  // namespace barnabas::schema
