// The parts of the registry's calls that parse schemas.
//
// Each function checks the caller's rights first, and depends only on its
// arguments. `expired` ends a long check or search.
#ifndef BARNABAS_BROKER_REGISTRY_SCHEMA_CHECKS_H_
#define BARNABAS_BROKER_REGISTRY_SCHEMA_CHECKS_H_

#include <optional>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "barnabas/internal/v1/schema_store.pb.h"
#include "broker/registry/version_matcher.h"
#include "metadata/view/schema_view.h"

namespace barnabas::broker {

absl::StatusOr<v1::GetSchemaResponse> FindSchema(
    const view::SchemaView& view, const v1::GetSchemaRequest& request,
    VersionMatcher& matcher, absl::FunctionRef<bool()> expired);
// Whether FindSchema needs a parser to answer with this schema.
bool NeedsConversion(const v1::Schema& schema,
                     const v1::GetSchemaRequest& request);

absl::StatusOr<v1::CheckSchemaResponse> CheckSchema(
    const view::SchemaView& view, const v1::CheckSchemaRequest& request,
    absl::FunctionRef<bool()> expired);

struct PreparedRegistration {
  // Set if the subject has an equal schema, so that nothing changes.
  std::optional<v1::SchemaVersion> known;
  internal::v1::CheckedSchema checked;
};
absl::StatusOr<PreparedRegistration> PrepareRegistration(
    const view::SchemaView& view, const v1::RegisterSchemaRequest& request,
    VersionMatcher& matcher, absl::FunctionRef<bool()> expired);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REGISTRY_SCHEMA_CHECKS_H_
