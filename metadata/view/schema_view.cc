#include "metadata/view/schema_view.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "metadata/access/authorizer.h"
#include "proto/types/error.h"
#include "proto/types/schema_names.h"
#include "proto/types/status_macros.h"
#include "proto/types/units.h"

namespace barnabas::view {
namespace {

// With one more schema, a page stays below gRPC's default limit of 4 MiB.
constexpr size_t kSchemaPageBytes = 2 * kMiB;

using ChosenImports = std::map<std::string, const v1::Schema*>;

// Removes what it appends from `chosen`.
void AppendImports(const v1::Schema& schema, ChosenImports& chosen,
                   std::vector<v1::SchemaImport>& imports) {
  for (const v1::SchemaReference& reference : schema.references()) {
    const auto taken = chosen.extract(reference.name());
    if (taken.empty()) continue;
    AppendImports(*taken.mapped(), chosen, imports);
    imports.emplace_back().set_name(reference.name());
    imports.back().set_text(taken.mapped()->text());
  }
}

}  // namespace

absl::Status SchemaView::Check(v1::Operation operation,
                               const std::string& subject) const {
  RETURN_IF_ERROR(schema::CheckSubject(subject));
  return access::Check(rules_, caller_, operation, access::Subject(subject));
}

absl::Status SchemaView::CheckMayRegister(
    const v1::RegisterSchemaRequest& request) const {
  RETURN_IF_ERROR(Check(v1::OPERATION_WRITE, request.subject()));
  if (request.id() < 0 || request.version() < 0 ||
      (request.id() == 0 && (request.deleted() || !request.guid().empty()))) {
    return MakeError(ErrorCode::kInvalidRequest,
                     "id or version is negative, or a field for imports is set "
                     "without an id",
                     "send only the subject and the schema");
  }
  if (request.id() == 0) return absl::OkStatus();
  // An id decides how the records of all topics are read.
  return access::Check(rules_, caller_, v1::OPERATION_ALTER, access::Cluster());
}

absl::Status SchemaView::CheckWritable(const std::string& subject) const {
  if (state_.EffectiveSettings(subject).mode() != v1::SCHEMA_MODE_READONLY)
    return absl::OkStatus();
  const bool own = !subject.empty() && state_.OwnSettings(subject).mode() != 0;
  return MakeError(ErrorCode::kSchemaChangeRefused,
                   absl::StrCat(own ? "subject " + subject : "the registry",
                                " is in the mode READONLY"),
                   absl::StrCat("barnabas schema set-mode ",
                                own ? "SUBJECT " : "", "readwrite"));
}

bool SchemaView::MayRead(const std::string& subject) const {
  return access::Permits(rules_, caller_, v1::OPERATION_READ,
                         access::Subject(subject));
}

bool SchemaView::MayReadReferrer(const Version& version) const {
  std::set<int32_t> seen;
  std::vector<const Version*> open = {&version};
  bool found = false;
  for (size_t i = 0; i < open.size() && !found; ++i) {
    for (const int32_t id : state_.Referrers(*open[i])) {
      if (found || !seen.insert(id).second) continue;
      state_.ForEachUse(id, [&](const Version& use) {
        open.push_back(&use);
        found = MayRead(use.subject);
        return !found;
      });
    }
  }
  return found;
}

absl::StatusOr<const SchemaView::Version*> SchemaView::Find(
    const std::string& subject, int32_t version, bool include_deleted) const {
  const Version* const latest = state_.Latest(subject, include_deleted);
  if (latest == nullptr) {
    const bool deleted = state_.Latest(subject, true) != nullptr;
    return MakeError(
        ErrorCode::kUnknownSubject,
        absl::StrCat("subject ", subject,
                     deleted ? " is deleted" : " was not found"),
        deleted ? "barnabas schema list --deleted" : "barnabas schema list");
  }
  if (version == 0 || version == -1) return latest;
  const Version* const found = state_.Find(subject, version);
  if (found != nullptr && (include_deleted || !found->deleted)) return found;
  return MakeError(
      ErrorCode::kUnknownSchemaVersion,
      absl::StrCat("version ", version, " of subject ", subject,
                   found == nullptr ? " was not found" : " is deleted"),
      absl::StrCat("the latest version is ", latest->version));
}

absl::StatusOr<const SchemaView::Version*> SchemaView::FindReadable(
    const std::string& subject, int32_t version, bool include_deleted) const {
  const Version* const named = state_.Find(subject, version);
  if (named == nullptr || MayRead(subject) || !MayReadReferrer(*named))
    RETURN_IF_ERROR(Check(v1::OPERATION_READ, subject));
  return Find(subject, version, include_deleted);
}

absl::StatusOr<const SchemaView::Version*> SchemaView::FindReadable(
    const std::vector<int32_t>& ids, const std::string& name) const {
  const Version* found = nullptr;
  // The mode `observe` permits all, but must count only what `on` would refuse.
  bool allowed = false;
  for (const int32_t id : ids) {
    if (allowed) break;
    state_.ForEachUse(id, [&](const Version& use) {
      allowed = rules_.mode == v1::AUTHORIZATION_MODE_OFF ||
                access::Decide(rules_, caller_, v1::OPERATION_READ,
                               access::Subject(use.subject))
                    .allowed;
      if (allowed || found == nullptr) found = &use;
      return !allowed;
    });
  }
  if (found == nullptr) {
    return MakeError(ErrorCode::kUnknownSchema,
                     absl::StrCat("schema ", name, " was not found"),
                     "if it belongs to another registry, run barnabas schema "
                     "import --from URL");
  }
  RETURN_IF_ERROR(access::CheckUnnamed(rules_, caller_, v1::OPERATION_READ,
                                       access::Subject(found->subject)));
  return found;
}

absl::StatusOr<const SchemaView::Version*> SchemaView::FindRequested(
    const v1::GetSchemaRequest& request) const {
  if (request.has_id())
    return FindReadable({request.id()}, absl::StrCat(request.id()));
  if (!request.has_guid())
    return FindReadable(request.subject(), request.version(),
                        request.include_deleted());
  ASSIGN_OR_RETURN(const std::string guid, schema::GuidBytes(request.guid()));
  return FindReadable(state_.IdsOfGuid(guid), schema::GuidText(guid));
}

const SchemaView::Version* SchemaView::FindEqual(const std::string& subject,
                                                 const std::string& fingerprint,
                                                 bool include_deleted) const {
  const Version* newest = nullptr;
  for (const int32_t id : state_.IdsOfFingerprint(fingerprint)) {
    const Version* const use = state_.FindUse(id, subject, include_deleted);
    if (use != nullptr && (newest == nullptr || use->version > newest->version))
      newest = use;
  }
  return newest;
}

absl::StatusOr<v1::ListSchemasResponse> SchemaView::List(
    const v1::ListSchemasRequest& request) const {
  const bool deleted = request.include_deleted();
  if (!request.subject().empty())
    RETURN_IF_ERROR(FindReadable(request.subject(), 0, deleted).status());
  if (request.has_id())
    RETURN_IF_ERROR(
        FindReadable({request.id()}, absl::StrCat(request.id())).status());
  std::vector<int32_t> referrers;
  if (request.has_referring_to()) {
    ASSIGN_OR_RETURN(const Version* const target,
                     FindReadable(request.referring_to().subject(),
                                  request.referring_to().version(), deleted));
    referrers = state_.Referrers(*target);
  }
  std::string first = std::max(request.subject(), request.subject_prefix());
  int32_t first_version = 0;
  if (!request.page_token().empty()) {
    const std::pair<std::string, std::string> parts =
        absl::StrSplit(request.page_token(), absl::MaxSplits(' ', 1));
    if (!absl::SimpleAtoi(parts.first, &first_version))
      return MakeError(ErrorCode::kInvalidRequest, "the page token is invalid",
                       "use that of the previous response");
    first = parts.second;
  }
  // A deleted version stands for its subject only if all are deleted.
  const auto latest_of = [&](const std::string& subject) {
    const Version* const live = state_.Latest(subject, false);
    return live != nullptr ? live : state_.Latest(subject, true);
  };
  v1::ListSchemasResponse response;
  size_t bytes = 0;
  state_.ForEachFrom(first, first_version, [&](const Version& each) {
    if (!each.subject.starts_with(request.subject_prefix()) ||
        (!request.subject().empty() && each.subject != request.subject()))
      return false;
    if ((each.deleted && !deleted) ||
        (request.has_id() && each.id != request.id()) ||
        (request.has_referring_to() &&
         !std::ranges::binary_search(referrers, each.id)) ||
        (request.latest_only() && &each != latest_of(each.subject)) ||
        !MayRead(each.subject))
      return true;
    if (bytes >= kSchemaPageBytes) {
      response.set_next_page_token(
          absl::StrCat(each.version, " ", each.subject));
      return false;
    }
    v1::SchemaVersion& added = *response.add_versions() = Describe(each);
    added.mutable_schema()->set_type(SchemaOf(each).type());
    if (request.with_text()) *added.mutable_schema() = SchemaOf(each);
    bytes += added.ByteSizeLong();
    return true;
  });
  return response;
}

absl::StatusOr<v1::GetSchemaSettingsResponse> SchemaView::Settings(
    const v1::GetSchemaSettingsRequest& request) const {
  if (!request.subject().empty())
    RETURN_IF_ERROR(Check(v1::OPERATION_READ, request.subject()));
  v1::GetSchemaSettingsResponse response;
  *response.mutable_own() = state_.OwnSettings(request.subject());
  *response.mutable_effective() = state_.EffectiveSettings(request.subject());
  if (!request.with_subjects()) return response;
  response.set_highest_id(
      static_cast<int32_t>(std::min<int64_t>(state_.next_id() - 1, INT32_MAX)));
  state_.settings().ForEach(
      [&](const std::string& subject, const v1::SchemaSettings& own) {
        if (!subject.empty() && MayRead(subject))
          *response.add_subjects() = own;
      });
  return response;
}

absl::StatusOr<std::vector<const SchemaView::Version*>> SchemaView::References(
    const v1::Schema& schema, bool include_deleted) const {
  RETURN_IF_ERROR(schema::CheckSchemaSize(schema.text().size(), 0,
                                          schema.references_size()));
  std::vector<const Version*> versions;
  for (const v1::SchemaReference& each : schema.references()) {
    if (each.name().empty() || each.name().size() > kKiB || each.version() == 0)
      return MakeError(ErrorCode::kInvalidSchema,
                       "a reference needs a name of 1 to 1,024 bytes, a "
                       "subject and a version",
                       "set all three");
    const absl::StatusOr<const Version*> found = FindReadable(
        each.subject(), each.version(), include_deleted && each.version() > 0);
    if (absl::IsNotFound(found.status())) {
      return MakeError(ErrorCode::kInvalidSchema,
                       absl::StrCat("the reference ", each.name(),
                                    " is invalid: ", found.status().message()),
                       "register that schema first");
    }
    RETURN_IF_ERROR(found.status());
    if (SchemaOf(**found).type() != schema.type()) {
      return MakeError(
          ErrorCode::kInvalidSchema,
          absl::StrCat("the reference ", each.name(), " has the type ",
                       schema::TextOf(SchemaOf(**found).type())),
          "refer only to schemas of the same type");
    }
    versions.push_back(*found);
  }
  return versions;
}

std::vector<const SchemaView::Version*> SchemaView::Compared(
    const std::string& subject, v1::CompatibilityLevel level) const {
  const Version* const latest = state_.Latest(subject, false);
  if (latest == nullptr || level == v1::COMPATIBILITY_LEVEL_NONE) return {};
  if (!schema::TextOf(level).ends_with("_TRANSITIVE")) return {latest};
  std::vector<const Version*> versions;
  state_.ForEachOf(subject, [&](const Version& each) {
    if (!each.deleted) versions.push_back(&each);
    return true;
  });
  std::ranges::reverse(versions);
  return versions;
}

absl::StatusOr<std::vector<v1::SchemaImport>> SchemaView::Imports(
    const v1::Schema& schema) const {
  ChosenImports chosen;
  std::vector<const v1::Schema*> open = {&schema};
  size_t bytes = schema.text().size();
  for (size_t i = 0; i < open.size(); ++i) {
    for (const v1::SchemaReference& each : open[i]->references()) {
      if (chosen.contains(each.name())) continue;
      ASSIGN_OR_RETURN(const Version* const found,
                       Find(each.subject(), each.version(), true));
      open.push_back(chosen[each.name()] = &SchemaOf(*found));
      bytes += open.back()->text().size();
      RETURN_IF_ERROR(schema::CheckSchemaSize(0, bytes, chosen.size()));
    }
  }
  std::vector<v1::SchemaImport> imports;
  AppendImports(schema, chosen, imports);
  return imports;
}

v1::SchemaVersion SchemaView::Describe(const Version& version) const {
  v1::SchemaVersion described;
  described.set_subject(version.subject);
  described.set_version(version.version);
  described.set_id(version.id);
  described.set_guid(schema::GuidText(state_.FindSchema(version.id)->guid));
  described.set_deleted(version.deleted);
  return described;
}

}  // namespace barnabas::view
