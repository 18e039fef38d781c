// VersionMatcher: finds the version of a subject that means the same as a
// schema with another fingerprint.
//
// It keeps the meaning of each stored schema that it has parsed, with hashes in
// place of texts, so that a later search parses nothing. Thread-safe.
//
// Errors: OVERLOADED if `expired` ends the search. A repetition continues it.
#ifndef BARNABAS_BROKER_REGISTRY_VERSION_MATCHER_H_
#define BARNABAS_BROKER_REGISTRY_VERSION_MATCHER_H_

#include <cstdint>
#include <memory>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "metadata/schema/parsed_schema.h"
#include "metadata/view/schema_view.h"
#include "proto/types/units.h"

namespace barnabas::broker {

class VersionMatcher {
 public:
  // This is enough for the largest registry with ordinary schemas. At this
  // size, the matcher forgets all meanings.
  static constexpr int64_t kKeptBytesMax = 128 * kMiB;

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
  using Kept = std::shared_ptr<const schema::Meaning>;

  absl::StatusOr<Kept> MeaningOf(const view::SchemaView& view,
                                 const image::StoredSchema& stored,
                                 absl::FunctionRef<bool()> expired);

  absl::Mutex mutex_;
  // By fingerprint, which also covers the references of a schema.
  absl::flat_hash_map<std::string, Kept> meanings_ ABSL_GUARDED_BY(mutex_);
  int64_t kept_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REGISTRY_VERSION_MATCHER_H_
