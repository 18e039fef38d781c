// SchemaState: the subjects, versions and ids of the schema registry.
//
// It is a part of the image, and its copies share their structure. It never
// parses a schema, so a fault of a parser cannot stop the replay of the log. A
// schema exists as long as a version has its id, also a deleted version.
#ifndef BARNABAS_METADATA_IMAGE_SCHEMA_STATE_H_
#define BARNABAS_METADATA_IMAGE_SCHEMA_STATE_H_

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "barnabas/internal/v1/cluster_record.pb.h"
#include "barnabas/v1/schemas.pb.h"
#include "metadata/image/persistent_map.h"
#include "proto/types/units.h"

namespace barnabas::image {

// Subjects with their own level or mode.
inline constexpr size_t kRegistrySettingsMax = 10'000;

struct StoredSchema {
  v1::Schema schema;
  std::string fingerprint;
  // 16 bytes.
  std::string guid;
};

struct SubjectVersion {
  std::string subject = {};
  int32_t version = 0;
  int32_t id = 0;
  bool deleted = false;
};

class SchemaState {
 public:
  // Returns false to end the visit.
  using Visit = absl::FunctionRef<bool(const SubjectVersion&)>;

  // Returns CORRUPT_LOG for a record that contradicts the state.
  absl::Status Apply(const internal::v1::SchemaRecord& record);
  // Writes the records of a snapshot.
  void WriteRecords(absl::FunctionRef<internal::v1::SchemaRecord*()> add) const;

  const StoredSchema* FindSchema(int32_t id) const;
  const SubjectVersion* Find(const std::string& subject, int32_t version) const;
  const SubjectVersion* Latest(const std::string& subject,
                               bool include_deleted) const;
  // Imports can give equal schemas several ids. The lowest one comes first.
  std::vector<int32_t> IdsOfFingerprint(const std::string& fingerprint) const;
  std::vector<int32_t> IdsOfGuid(const std::string& guid) const;
  // The newest version of the subject with this id.
  const SubjectVersion* FindUse(int32_t id, const std::string& subject,
                                bool include_deleted) const;

  // These include deleted versions, ordered by subject and number.
  void ForEachFrom(const std::string& subject, int32_t version,
                   Visit visit) const;
  void ForEachOf(const std::string& subject, Visit visit) const;
  void ForEachUse(int32_t id, Visit visit) const;
  // The ids of the schemas that refer to a version.
  std::vector<int32_t> Referrers(const SubjectVersion& version) const;

  // The empty subject has the defaults.
  v1::SchemaSettings OwnSettings(const std::string& subject) const;
  v1::SchemaSettings EffectiveSettings(const std::string& subject) const;
  const PersistentMap<std::string, v1::SchemaSettings>& settings() const {
    return settings_;
  }

  int64_t next_id() const { return next_id_; }
  int64_t versions() const { return static_cast<int64_t>(versions_.size()); }
  // The size of all schemas, and of the subject's name in each version.
  int64_t bytes() const { return bytes_; }

 private:
  using NameAndNumber = std::pair<std::string, int32_t>;
  // The highest version of a subject, and the highest that is not deleted or 0.
  struct Ends {
    int32_t any = 0;
    int32_t live = 0;
  };

  absl::Status Add(const internal::v1::SchemaVersionRecord& record);
  void Remove(const SubjectVersion& version);
  void Index(int32_t id, const StoredSchema& stored, bool add);
  void LowerEnds(const SubjectVersion& changed);

  PersistentMap<int32_t, std::shared_ptr<const StoredSchema>> schemas_;
  PersistentMap<NameAndNumber, SubjectVersion> versions_;
  PersistentMap<std::string, v1::SchemaSettings> settings_;
  int64_t next_id_ = 1;

  // Derived from the members above. The maps to bool are sets.
  int64_t bytes_ = 0;
  PersistentMap<std::string, Ends> ends_;
  PersistentMap<NameAndNumber, bool> fingerprints_;
  PersistentMap<NameAndNumber, bool> guids_;
  // Id and version.
  PersistentMap<std::pair<int32_t, NameAndNumber>, bool> uses_;
  // A version, and the id of a schema that refers to it.
  PersistentMap<std::pair<NameAndNumber, int32_t>, bool> referrers_;
};

}  // namespace barnabas::image

#endif  // BARNABAS_METADATA_IMAGE_SCHEMA_STATE_H_
