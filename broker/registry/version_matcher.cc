#include "broker/registry/version_matcher.h"

#include <climits>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "metadata/schema/meaning.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/env/credentials/scram.h"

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

schema::Meaning ShortMeaning(const schema::ParsedSchema& parsed) {
  const schema::Meaning meaning = parsed.FindMeaning();
  return {credentials::Digest(credentials::Hash::kSha256, meaning.structure),
          meaning.options, meaning.format};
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
  const schema::Meaning sent = ShortMeaning(search.parsed);
  const image::SubjectVersion* best = nullptr;
  int fewest = search.accept_similar ? INT_MAX : 1;
  for (size_t at = versions.size(); at-- > 0 && fewest > 0;) {
    const image::StoredSchema& stored =
        *view.state().FindSchema(versions[at]->id);
    ASSIGN_OR_RETURN(const Kept meaning, MeaningOf(view, stored, expired));
    std::optional<int> count = schema::CountDifferences(sent, *meaning);
    if (!count.has_value()) continue;
    if (!KeepsReferences(search.schema, stored.schema)) ++*count;
    if (*count >= fewest) continue;
    fewest = *count;
    best = versions[at];
  }
  return best;
}

absl::StatusOr<VersionMatcher::Kept> VersionMatcher::MeaningOf(
    const view::SchemaView& view, const image::StoredSchema& stored,
    absl::FunctionRef<bool()> expired) {
  {
    const absl::MutexLock lock(&mutex_);
    const auto known = meanings_.find(stored.fingerprint);
    if (known != meanings_.end()) return known->second;
  }
  if (expired())
    return MakeError(ErrorCode::kOverloaded,
                     "the broker has not yet read all versions of the subject",
                     "try again");
  ASSIGN_OR_RETURN(const schema::Imports imports, view.Imports(stored.schema));
  ASSIGN_OR_RETURN(
      const auto parsed,
      schema::Parse(stored.schema.type(), stored.schema.text(), imports));
  const Kept meaning = std::make_shared<schema::Meaning>(ShortMeaning(*parsed));
  constexpr int64_t kEntryBytes = 256;
  const int64_t bytes =
      kEntryBytes +
      std::ssize(meaning->options) * int64_t{sizeof(schema::Meaning::Option)};
  const absl::MutexLock lock(&mutex_);
  kept_bytes_ += bytes;
  if (kept_bytes_ > kKeptBytesMax) {
    meanings_.clear();
    kept_bytes_ = bytes;
  }
  return meanings_[stored.fingerprint] = meaning;
}

}  // namespace barnabas::broker
