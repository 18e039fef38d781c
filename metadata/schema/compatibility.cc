#include "metadata/schema/compatibility.h"

#include <cstdint>
#include <string>
#include <string_view>
#include <typeinfo>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "proto/types/error.h"
#include "proto/types/schema_names.h"
#include "proto/types/status_macros.h"

namespace barnabas::schema {
namespace {

// Named types can form a chain that is deeper than the nesting of their text.
constexpr int kComparedDepthMax = 1000;
constexpr size_t kComparedPairsMax = 1'500'000;

}  // namespace

absl::StatusOr<std::vector<v1::Incompatibility>> CheckCompatibility(
    const ParsedSchema& next, const ParsedSchema& earlier, int32_t version,
    v1::CompatibilityLevel level, absl::FunctionRef<bool()> expired) {
  std::vector<v1::Incompatibility> all;
  const std::string name = TextOf(level);
  for (const bool backward : {true, false}) {
    if (!name.starts_with("FULL") &&
        !name.starts_with(backward ? "BACKWARD" : "FORWARD"))
      continue;
    Comparison comparison(version, backward, expired);
    if (typeid(next) != typeid(earlier)) {
      comparison.Refuse("$READER and $WRITER are different types of schema",
                        "use a new subject, or the level NONE");
      return comparison.Finish();
    }
    if (comparison.Continues())
      (backward ? next : earlier)
          .CompareWithWriter(backward ? earlier : next, comparison);
    ASSIGN_OR_RETURN(const auto found, comparison.Finish());
    all.insert(all.end(), found.begin(), found.end());
  }
  return all;
}

bool Comparison::Continues() {
  if (depth_ > kComparedDepthMax || verdicts_.size() > kComparedPairsMax ||
      (steps_++ % 16 == 0 && expired_()))
    exceeded_ = true;
  return !exceeded_;
}

bool Comparison::Pair(const void* reader, const void* writer, Rule rule) {
  if (!Continues() || findings_.size() >= kIncompatibilitiesMax) return false;
  const Key key(reader, writer);
  const auto [entry, added] = verdicts_.try_emplace(key, Verdict::kCompatible);
  if (!added && (entry->second != Verdict::kUnreported || tries_ > 0))
    return entry->second == Verdict::kCompatible;
  entry->second = Verdict::kCompatible;
  const size_t assumed_before = assumed_.size();
  assumed_.push_back(key);
  ++depth_;
  const bool compatible = rule();
  --depth_;
  if (compatible) return true;
  // The later verdicts may rely on this pair.
  for (; assumed_.size() > assumed_before; assumed_.pop_back())
    verdicts_.erase(assumed_.back());
  verdicts_[key] = tries_ > 0 ? Verdict::kUnreported : Verdict::kReported;
  return false;
}

bool Comparison::At(std::string_view step, Rule rule) {
  path_.push_back(step);
  const bool compatible = Continues() && rule();
  path_.pop_back();
  return compatible;
}

bool Comparison::Try(Rule rule) {
  ++tries_;
  const bool compatible = Continues() && rule();
  --tries_;
  return compatible;
}

bool Comparison::Refuse(const std::string& message, const std::string& remedy) {
  if (tries_ > 0 || findings_.size() >= kIncompatibilitiesMax) return false;
  std::string field;
  for (const std::string_view step : path_) {
    if (!field.empty() && !step.starts_with('[')) field += '.';
    field += Excerpt(step);
  }
  std::string reader = "the new schema";
  std::string writer = absl::StrCat("version ", version_);
  if (!backward_) std::swap(reader, writer);
  const auto filled = [&](const std::string& text) {
    return Excerpt(
        absl::StrReplaceAll(text, {{"$READER", reader}, {"$WRITER", writer}}),
        400);
  };
  v1::Incompatibility& finding = findings_.emplace_back();
  finding.set_version(version_);
  finding.set_field(field.empty() ? "(top level)" : Excerpt(field, 300));
  finding.set_message(filled(message));
  finding.set_remedy(filled(remedy));
  return false;
}

absl::StatusOr<std::vector<v1::Incompatibility>> Comparison::Finish() {
  if (!exceeded_) return std::move(findings_);
  return MakeError(
      ErrorCode::kLimitExceeded,
      absl::StrCat("the comparison with version ", version_,
                   " exceeds its time, a chain of ", kComparedDepthMax,
                   " types, or ", kComparedPairsMax, " pairs of types"),
      "use fewer alternatives, a level that is not transitive, or the level "
      "NONE");
}

}  // namespace barnabas::schema
