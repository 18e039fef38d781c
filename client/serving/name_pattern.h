// NamePattern: a regular expression with which clients filter names.
//
// It uses RE2 on the whole name, so the time is linear in the length of the
// name for every pattern. An empty pattern matches all names. Matches is
// thread-safe. INVALID_REQUEST for patterns that RE2 does not accept, that are
// too complex, or that are longer than kPatternBytesMax.
#ifndef BARNABAS_CLIENT_SERVING_NAME_PATTERN_H_
#define BARNABAS_CLIENT_SERVING_NAME_PATTERN_H_

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace re2 {
class RE2;
}  // namespace re2

namespace barnabas::rpc {

class NamePattern {
 public:
  static constexpr size_t kPatternBytesMax = 1024;

  static absl::StatusOr<NamePattern> Compile(const std::string& pattern);

  bool Matches(std::string_view name) const;

 private:
  explicit NamePattern(std::shared_ptr<const re2::RE2> expression);

  // Null matches everything.
  std::shared_ptr<const re2::RE2> expression_;
};

}  // namespace barnabas::rpc

#endif  // BARNABAS_CLIENT_SERVING_NAME_PATTERN_H_
