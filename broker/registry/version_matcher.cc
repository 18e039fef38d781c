#include "broker/registry/version_matcher.h"

#include <climits>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/hash/hash.h"
#include "absl/status/statusor.h"
#include "metadata/schema/meaning.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {
namespace {

// Java sends an Avro schema with the referenced types in it, and no references.
bool KeepsReferences(const v1::Schema& sent, const v1::Schema& stored) {
  const auto sorted = [](const v1::Schema& schema) {
    std::set<std::tuple<std::string, std::string, int32_t>> all;
    for (const v1::SchemaReference& each : schema.references())
      all.emplace(each.name(), each.subject(), each.version());
    return all;
  };
  return sent.references().empty() || sorted(sent) == sorted(stored);
}

}  // namespace

absl::StatusOr<const image::SubjectVersion*> VersionMatcher::Find(
    const view::SchemaView& view, const Search& search,
    absl::FunctionRef<bool()> expired) {
  // The fingerprint of a JSON Schema already ignores how it is printed.
  if (search.schema.type() == v1::SCHEMA_TYPE_JSON) return nullptr;
  std::vector<const image::SubjectVersion*> versions;
  view.state().ForEachOf(search.subject, [&](const auto& each) {
    if ((search.include_deleted || !each.deleted) &&
        view.SchemaOf(each).type() == search.schema.type())
      versions.push_back(&each);
    return true;
  });
  if (versions.empty()) return nullptr;
  const schema::Meaning sent = search.parsed.FindMeaning();
  const absl::Hash<std::string> hash;
  const size_t sent_hash = hash(sent.structure);
  const image::SubjectVersion* best = nullptr;
  int fewest = search.accept_similar ? INT_MAX : 1;
  for (size_t at = versions.size(); at-- > 0 && fewest > 0;) {
    const image::StoredSchema& stored =
        *view.state().FindSchema(versions[at]->id);
    if (Recall(stored.fingerprint).value_or(sent_hash) != sent_hash) continue;
    if (expired())
      return MakeError(ErrorCode::kOverloaded,
                       "the versions of subject " + search.subject +
                           " have not all been compared yet",
                       "try again");
    ASSIGN_OR_RETURN(const schema::Imports imports,
                     view.Imports(stored.schema));
    ASSIGN_OR_RETURN(
        const auto parsed,
        schema::Parse(stored.schema.type(), stored.schema.text(), imports));
    const schema::Meaning meaning = parsed->FindMeaning();
    Remember(stored.fingerprint, hash(meaning.structure));
    std::optional<int> count = schema::CountDifferences(sent, meaning);
    if (!count.has_value()) continue;
    if (!KeepsReferences(search.schema, stored.schema)) ++*count;
    if (*count >= fewest) continue;
    fewest = *count;
    best = versions[at];
  }
  return best;
}

std::optional<size_t> VersionMatcher::Recall(const std::string& fingerprint) {
  const absl::MutexLock lock(&mutex_);
  const auto found = hashes_.find(fingerprint);
  if (found == hashes_.end()) return std::nullopt;
  return found->second;
}

void VersionMatcher::Remember(const std::string& fingerprint, size_t hash) {
  const absl::MutexLock lock(&mutex_);
  if (hashes_.size() >= kHashesMax) hashes_.clear();
  hashes_[fingerprint] = hash;
}

}  // namespace barnabas::broker
