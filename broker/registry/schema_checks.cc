#include "broker/registry/schema_checks.h"

#include <algorithm>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "metadata/schema/avro_schema.h"
#include "metadata/schema/compatibility.h"
#include "metadata/schema/json_document.h"
#include "metadata/schema/protobuf_schema.h"
#include "proto/types/error.h"
#include "proto/types/schema_names.h"
#include "proto/types/status_macros.h"
#include "storage/env/credentials/scram.h"

namespace barnabas::broker {
namespace {

using Versions = std::vector<const image::SubjectVersion*>;

// A schema of a request.
struct Candidate {
  // It has neither a byte order mark nor comments of Avro, and its references
  // have numbers.
  v1::Schema schema;
  Versions references;
  std::unique_ptr<schema::ParsedSchema> parsed;
  std::string fingerprint;
};

absl::StatusOr<Candidate> ReadCandidate(const view::SchemaView& view,
                                        const v1::Schema& sent,
                                        bool include_deleted,
                                        const schema::Imports& further = {}) {
  Candidate candidate;
  ASSIGN_OR_RETURN(candidate.references,
                   view.References(sent, include_deleted));
  candidate.schema = sent;
  // The parsers of most clients would fail on these.
  candidate.schema.set_text(
      std::string(absl::StripPrefix(sent.text(), "\xEF\xBB\xBF")));
  if (sent.type() == v1::SCHEMA_TYPE_AVRO)
    candidate.schema.set_text(schema::WithoutComments(candidate.schema.text()));
  std::set<std::string> references;
  for (int i = 0; i < sent.references_size(); ++i) {
    const image::SubjectVersion& target = *candidate.references[i];
    const std::string& name = sent.references(i).name();
    candidate.schema.mutable_references(i)->set_version(target.version);
    references.insert(absl::StrCat(
        name.size(), ":", name, target.subject, "\n", target.version, "\n",
        view.state().FindSchema(target.id)->fingerprint));
  }
  ASSIGN_OR_RETURN(schema::Imports imports, view.Imports(candidate.schema));
  imports.insert(imports.end(), further.begin(), further.end());
  ASSIGN_OR_RETURN(
      candidate.parsed,
      schema::Parse(sent.type(), candidate.schema.text(), imports));
  candidate.fingerprint = credentials::Digest(
      credentials::Hash::kSha256,
      absl::StrCat(schema::TextOf(sent.type()), references.size(), "\n",
                   absl::StrJoin(references, ""),
                   candidate.parsed->Canonical()));
  return candidate;
}

// It ends after the first version with findings, because those of older
// versions mostly repeat them.
absl::StatusOr<std::vector<v1::Incompatibility>> CompareWith(
    const view::SchemaView& view, const Candidate& candidate,
    const Versions& versions, v1::CompatibilityLevel level,
    absl::FunctionRef<bool()> expired) {
  std::vector<v1::Incompatibility> found;
  for (const image::SubjectVersion* const version : versions) {
    const v1::Schema& stored = view.SchemaOf(*version);
    ASSIGN_OR_RETURN(const schema::Imports imports, view.Imports(stored));
    ASSIGN_OR_RETURN(const auto earlier,
                     schema::Parse(stored.type(), stored.text(), imports));
    ASSIGN_OR_RETURN(
        found, schema::CheckCompatibility(*candidate.parsed, *earlier,
                                          version->version, level, expired));
    if (!found.empty()) break;
  }
  found.resize(std::min(found.size(), schema::kIncompatibilitiesMax));
  return found;
}

// Protobuf has no form with resolved references.
v1::SchemaFormat ProtobufFormatFor(const v1::GetSchemaRequest& request) {
  return request.format() == v1::SCHEMA_FORMAT_RESOLVED
             ? v1::SCHEMA_FORMAT_SOURCE
             : request.format();
}

std::string ProtobufText(const std::string& stored,
                         const schema::ProtobufSchema& parsed,
                         const schema::Imports& imports,
                         v1::SchemaFormat format) {
  if (format == schema::ProtobufSchema::FormatOf(stored)) return stored;
  std::string text = parsed.TextIn(format);
  if (format != v1::SCHEMA_FORMAT_SOURCE) return text;
  // The printer cannot keep the order of all groups of proto2, and records name
  // a message by its index. Confluent's clients also accept a descriptor.
  const auto printed = schema::ProtobufSchema::Parse(text, imports);
  const bool faithful =
      printed.ok() &&
      schema::CountDifferences((*printed)->FindMeaning(), parsed.FindMeaning());
  return faithful ? text : stored;
}

}  // namespace

bool NeedsConversion(const v1::Schema& schema,
                     const v1::GetSchemaRequest& request) {
  if (schema.type() == v1::SCHEMA_TYPE_AVRO)
    return request.format() == v1::SCHEMA_FORMAT_RESOLVED;
  if (schema.type() != v1::SCHEMA_TYPE_PROTOBUF ||
      request.format() == v1::SCHEMA_FORMAT_UNSPECIFIED)
    return false;
  return request.with_imports() ||
         ProtobufFormatFor(request) !=
             schema::ProtobufSchema::FormatOf(schema.text());
}

absl::StatusOr<v1::GetSchemaResponse> FindSchema(
    const view::SchemaView& view, const v1::GetSchemaRequest& request,
    VersionMatcher& matcher, absl::FunctionRef<bool()> expired) {
  if (!v1::SchemaFormat_IsValid(request.format()) ||
      (request.accept_similar() && !request.has_equal_to()) ||
      (request.has_equal_to() && request.version() != 0) ||
      (!request.has_subject() &&
       (request.has_equal_to() || request.version() != 0))) {
    return MakeError(
        ErrorCode::kInvalidRequest,
        "the request has an unknown format, or fields that exclude each other",
        "name an id, a GUID, or a subject with either a version or a schema");
  }
  ASSIGN_OR_RETURN(const image::SubjectVersion* version,
                   view.FindRequested(request));
  if (request.has_equal_to()) {
    ASSIGN_OR_RETURN(const Candidate candidate,
                     ReadCandidate(view, request.equal_to(), true));
    version = view.FindEqual(request.subject(), candidate.fingerprint,
                             request.include_deleted());
    if (version == nullptr) {
      ASSIGN_OR_RETURN(
          version,
          matcher.Find(view,
                       {request.subject(), candidate.schema, *candidate.parsed,
                        request.include_deleted(), request.accept_similar()},
                       expired));
    }
    if (version == nullptr)
      return MakeError(
          ErrorCode::kUnknownSchema,
          absl::StrCat("this schema was not found in subject ",
                       request.subject()),
          "register it, or compare it with barnabas schema diff SUBJECT FILE");
  }
  v1::GetSchemaResponse response;
  *response.mutable_found() = view.Describe(*version);
  v1::Schema& found = *response.mutable_found()->mutable_schema() =
      view.SchemaOf(*version);
  const bool converts = NeedsConversion(found, request);
  if (!converts && !request.with_imports()) return response;
  ASSIGN_OR_RETURN(const schema::Imports imports, view.Imports(found));
  if (request.with_imports())
    response.mutable_imports()->Add(imports.begin(), imports.end());
  if (!converts) return response;
  if (found.type() == v1::SCHEMA_TYPE_AVRO) {
    ASSIGN_OR_RETURN(const auto parsed,
                     schema::AvroSchema::Parse(found.text(), imports));
    ASSIGN_OR_RETURN(*found.mutable_text(), parsed->ResolvedText());
    return response;
  }
  ASSIGN_OR_RETURN(const auto parsed,
                   schema::ProtobufSchema::Parse(found.text(), imports));
  found.set_text(
      ProtobufText(found.text(), *parsed, imports, ProtobufFormatFor(request)));
  if (request.with_imports() &&
      request.format() == v1::SCHEMA_FORMAT_SERIALIZED)
    response.set_descriptor_set(parsed->DescriptorSet());
  return response;
}

absl::StatusOr<v1::CheckSchemaResponse> CheckSchema(
    const view::SchemaView& view, const v1::CheckSchemaRequest& request,
    absl::FunctionRef<bool()> expired) {
  const std::string& subject = request.subject();
  RETURN_IF_ERROR(view.Check(v1::OPERATION_READ, subject));
  if (!v1::CompatibilityLevel_IsValid(request.level()))
    return MakeError(ErrorCode::kInvalidRequest, "the level is unknown",
                     "leave it out to use that of the subject");
  ASSIGN_OR_RETURN(
      const Candidate candidate,
      ReadCandidate(view, request.schema(), false,
                    {request.imports().begin(), request.imports().end()}));
  v1::CheckSchemaResponse response;
  response.set_level(request.level() != 0
                         ? request.level()
                         : view.state().EffectiveSettings(subject).level());
  Versions versions;
  if (request.version() == 0) {
    versions = view.Compared(subject, response.level());
  } else if (request.version() != -1 ||
             view.state().Latest(subject, false) != nullptr) {
    const auto named = view.Find(subject, request.version(), false);
    if (!named.ok())
      return MakeError(ErrorCode::kUnknownSchemaVersion,
                       std::string(named.status().message()),
                       HintOf(named.status()));
    versions = {*named};
  }
  ASSIGN_OR_RETURN(const auto found, CompareWith(view, candidate, versions,
                                                 response.level(), expired));
  response.mutable_incompatibilities()->Add(found.begin(), found.end());
  for (const image::SubjectVersion* const each : versions)
    response.add_versions(each->version);
  return response;
}

absl::StatusOr<PreparedRegistration> PrepareRegistration(
    const view::SchemaView& view, const v1::RegisterSchemaRequest& request,
    VersionMatcher& matcher, absl::FunctionRef<bool()> expired) {
  RETURN_IF_ERROR(view.CheckMayRegister(request));
  const std::string& subject = request.subject();
  const bool imports = request.id() != 0;
  ASSIGN_OR_RETURN(Candidate candidate,
                   ReadCandidate(view, request.schema(), imports));
  PreparedRegistration prepared;
  if (!imports) {
    const auto* known = view.FindEqual(subject, candidate.fingerprint, false);
    if (known == nullptr) {
      ASSIGN_OR_RETURN(
          known,
          matcher.Find(view, {subject, candidate.schema, *candidate.parsed},
                       expired));
    }
    if (known != nullptr) {
      prepared.known = view.Describe(*known);
      return prepared;
    }
    RETURN_IF_ERROR(view.CheckWritable(subject));
  }
  const v1::CompatibilityLevel level =
      imports ? v1::COMPATIBILITY_LEVEL_NONE
              : view.state().EffectiveSettings(subject).level();
  const Versions versions = view.Compared(subject, level);
  ASSIGN_OR_RETURN(const auto found,
                   CompareWith(view, candidate, versions, level, expired));
  if (!found.empty()) {
    const v1::Incompatibility& first = found.front();
    return MakeError(
        ErrorCode::kIncompatibleSchema,
        absl::StrCat("the schema is incompatible with version ",
                     first.version(), " of subject ", subject, " at the level ",
                     schema::TextOf(level), ": ", first.field(), ": ",
                     first.message()),
        first.remedy() + (found.size() > 1
                              ? "; barnabas schema check shows further reasons"
                              : ""));
  }
  internal::v1::CheckedSchema& checked = prepared.checked;
  *checked.mutable_request() = request;
  *checked.mutable_request()->mutable_schema() = std::move(candidate.schema);
  checked.set_fingerprint(candidate.fingerprint);
  checked.set_level(level);
  for (const Versions& inputs : {candidate.references, versions}) {
    for (const image::SubjectVersion* const each : inputs)
      checked.add_input_ids(each->id);
  }
  return prepared;
}

}  // namespace barnabas::broker
