// Checks whether a new schema may follow an earlier version.
//
// Each direction asks whether a reader's schema can read all values of a
// writer's schema. Comparison holds what the rules of the three types share:
// the path, the findings, the pairs of recursive types, and the limits.
#ifndef BARNABAS_METADATA_SCHEMA_COMPATIBILITY_H_
#define BARNABAS_METADATA_SCHEMA_COMPATIBILITY_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "barnabas/v1/schemas.pb.h"
#include "metadata/schema/parsed_schema.h"

namespace barnabas::schema {

inline constexpr size_t kIncompatibilitiesMax = 20;

// Compares in the directions of `level`. `expired` is called regularly, and
// ends the check with LIMIT_EXCEEDED.
absl::StatusOr<std::vector<v1::Incompatibility>> CheckCompatibility(
    const ParsedSchema& next, const ParsedSchema& earlier, int32_t version,
    v1::CompatibilityLevel level, absl::FunctionRef<bool()> expired);

class Comparison {
 public:
  // Returns whether the reader can read the writer.
  using Rule = absl::FunctionRef<bool()>;

  Comparison(int32_t version, bool backward, absl::FunctionRef<bool()> expired)
      : version_(version), backward_(backward), expired_(expired) {}

  // Whether the new schema is the reader.
  bool backward() const { return backward_; }

  // Applies the rule once for this pair. While it runs, the pair counts as
  // compatible, so that recursive types end.
  bool Pair(const void* reader, const void* writer, Rule rule);
  // Applies the rule with a longer path.
  bool At(std::string_view step, Rule rule);
  // Applies the rule to one of several alternatives, and reports nothing.
  bool Try(Rule rule);
  // Reports a finding and returns false. The texts may have $READER and
  // $WRITER.
  bool Refuse(const std::string& message, const std::string& remedy);
  // Counts one step of work, and returns false after a limit.
  bool Continues();

  absl::StatusOr<std::vector<v1::Incompatibility>> Finish();

 private:
  using Key = std::pair<const void*, const void*>;
  enum class Verdict { kCompatible, kUnreported, kReported };

  const int32_t version_;
  const bool backward_;
  const absl::FunctionRef<bool()> expired_;

  absl::flat_hash_map<Key, Verdict> verdicts_;
  // The compatible pairs, in the order in which they began.
  std::vector<Key> assumed_;
  std::vector<std::string_view> path_;
  int depth_ = 0;
  int tries_ = 0;
  int64_t steps_ = 0;
  bool exceeded_ = false;
  std::vector<v1::Incompatibility> findings_;
};

}  // namespace barnabas::schema

#endif  // BARNABAS_METADATA_SCHEMA_COMPATIBILITY_H_
