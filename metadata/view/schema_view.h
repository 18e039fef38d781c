// SchemaView: the schemas of an image, as one caller may see them.
//
// Brokers answer reads with it. The broker that checks a new version and the
// controller that stores it both use it to find the inputs of the check.
// Nothing here parses a schema.
//
// Errors: UNKNOWN_SUBJECT, UNKNOWN_SCHEMA_VERSION, UNKNOWN_SCHEMA,
// INVALID_SUBJECT and PERMISSION_DENIED.
#ifndef BARNABAS_METADATA_VIEW_SCHEMA_VIEW_H_
#define BARNABAS_METADATA_VIEW_SCHEMA_VIEW_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "barnabas/v1/schemas.pb.h"
#include "metadata/access/caller.h"
#include "metadata/image/cluster_image.h"
#include "metadata/image/schema_state.h"

namespace barnabas::view {

class SchemaView {
 public:
  using Version = image::SubjectVersion;

  // Both must outlive this object and the pointers that it returns.
  SchemaView(const image::ClusterImage& image, const access::Caller& caller)
      : state_(image.schemas()), rules_(image.rules()), caller_(caller) {}

  const image::SchemaState& state() const { return state_; }

  // Checks the name and the right.
  absl::Status Check(v1::Operation operation, const std::string& subject) const;
  absl::Status CheckMayRegister(const v1::RegisterSchemaRequest& request) const;
  // Returns SCHEMA_CHANGE_REFUSED if the mode forbids changes.
  absl::Status CheckWritable(const std::string& subject) const;

  // These check the rights. FindRequested does not look at `equal_to`.
  absl::StatusOr<const Version*> FindRequested(
      const v1::GetSchemaRequest& request) const;
  absl::StatusOr<v1::ListSchemasResponse> List(
      const v1::ListSchemasRequest& request) const;
  absl::StatusOr<v1::GetSchemaSettingsResponse> Settings(
      const v1::GetSchemaSettingsRequest& request) const;
  // One version for each reference. A missing one is INVALID_SCHEMA.
  absl::StatusOr<std::vector<const Version*>> References(
      const v1::Schema& schema, bool include_deleted) const;

  // These check no rights. The versions 0 and -1 mean the latest one.
  absl::StatusOr<const Version*> Find(const std::string& subject,
                                      int32_t version,
                                      bool include_deleted) const;
  const Version* FindEqual(const std::string& subject,
                           const std::string& fingerprint,
                           bool include_deleted) const;
  // The versions with which a new one is compared, newest first.
  std::vector<const Version*> Compared(const std::string& subject,
                                       v1::CompatibilityLevel level) const;
  // All files that a schema uses, each after those that it uses itself. If a
  // name has several versions, the reference nearest to the schema decides.
  absl::StatusOr<std::vector<v1::SchemaImport>> Imports(
      const v1::Schema& schema) const;
  // The result has no `schema`.
  v1::SchemaVersion Describe(const Version& version) const;
  const v1::Schema& SchemaOf(const Version& version) const {
    return state_.FindSchema(version.id)->schema;
  }

 private:
  bool MayRead(const std::string& subject) const;
  // Whether the caller may read a schema that uses this version.
  bool MayReadReferrer(const Version& version) const;
  absl::StatusOr<const Version*> FindReadable(const std::string& subject,
                                              int32_t version,
                                              bool include_deleted) const;
  absl::StatusOr<const Version*> FindReadable(const std::vector<int32_t>& ids,
                                              const std::string& name) const;

  const image::SchemaState& state_;
  const access::Rules& rules_;
  const access::Caller& caller_;
};

}  // namespace barnabas::view

#endif  // BARNABAS_METADATA_VIEW_SCHEMA_VIEW_H_
