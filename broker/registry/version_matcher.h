// VersionMatcher: finds the version of a subject that means the same as a
// schema with another fingerprint.
//
// It remembers a hash of the structure of each stored schema that it has
// parsed, so a later search parses only the versions that can match.
// Thread-safe.
//
// Errors: OVERLOADED if `expired` ends the search. A repetition continues it.
#ifndef BARNABAS_BROKER_REGISTRY_VERSION_MATCHER_H_
#define BARNABAS_BROKER_REGISTRY_VERSION_MATCHER_H_

#include <cstddef>
#include <optional>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "metadata/schema/parsed_schema.h"
#include "metadata/view/schema_view.h"

namespace barnabas::broker {

class VersionMatcher {
 public:
  // More than a registry can hold. At this size, all hashes are forgotten.
  static constexpr size_t kHashesMax = 400'000;

  struct Search {
    const std::string& subject;
    // Its references have numbers.
    const v1::Schema& schema;
    const schema::ParsedSchema& parsed;
    bool include_deleted = false;
    // As in GetSchemaRequest.
    bool accept_similar = false;
  };

  // Returns the newest of the most similar versions, or null.
  absl::StatusOr<const image::SubjectVersion*> Find(
      const view::SchemaView& view, const Search& search,
      absl::FunctionRef<bool()> expired);

 private:
  std::optional<size_t> Recall(const std::string& fingerprint);
  void Remember(const std::string& fingerprint, size_t hash);

  absl::Mutex mutex_;
  // By fingerprint, which also covers the references of a schema.
  absl::flat_hash_map<std::string, size_t> hashes_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REGISTRY_VERSION_MATCHER_H_
