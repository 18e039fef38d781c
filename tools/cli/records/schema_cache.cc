#include "tools/cli/records/schema_cache.h"

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "client/admin/admin.h"
#include "proto/types/error.h"
#include "proto/types/schema_names.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "proto/types/units.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/output/json_reader.h"

namespace barnabas::cli {
namespace {

// The texts of all parsed schemas, each with its imports.
constexpr size_t kCachedSchemaBytesMax = 64 * kMiB;
constexpr size_t kSchemaFailuresMax = 10'000;
constexpr absl::Duration kSchemaFailureTime = absl::Seconds(10);
// Binary numbers can look like a new id in each record. With more unknown ids
// than this, one list of all ids is cheaper than a call for each.
constexpr size_t kSingleLookupsMax = 8;
constexpr size_t kKeyTopicsMax = 1000;
// These name the original topic in the dead letters of queues and of views.
constexpr std::string_view kQueueOriginHeader = "__dlq.errors.topic";
constexpr std::string_view kViewOriginHeader = "barnabas.topic";

inline std::optional<record::SchemaFrame> FrameOf(
    const record::RecordView& record, SchemaCache::Part part) {
  const bool key = part == SchemaCache::Part::kKey;
  const auto& bytes = key ? record.key : record.value;
  if (!bytes.has_value()) return std::nullopt;
  return record::SchemaFrameOf(
      *bytes, record.headers,
      key ? record::kKeySchemaHeader : record::kValueSchemaHeader);
}

// Whether the key may be a number of Java's LongSerializer. An id in a header
// is never a coincidence.
bool MayBeLongKey(const record::RecordView& record) {
  if (record.key.value_or("").size() != sizeof(int64_t)) return false;
  const auto frame = FrameOf(record, SchemaCache::Part::kKey);
  return frame.has_value() && !frame->indexes.has_value();
}

std::string GuidName(const v1::SchemaVersion& version) {
  return '\1' + schema::GuidBytes(version.guid()).value_or("");
}

// An earlier cluster has no registry, and a controller does not serve it.
bool MeansNotRegistered(const absl::Status& status) {
  return absl::IsNotFound(status) || absl::IsUnimplemented(status) ||
         CodeOf(status) == ErrorCode::kUnsupportedFeature;
}

std::string IdOrGuid(const record::SchemaFrame& frame) {
  return frame.has_id() ? absl::StrCat(frame.id())
                        : schema::GuidText(frame.guid());
}

absl::Status NotRegistered(const record::SchemaFrame& frame) {
  return MakeError(
      ErrorCode::kUnknownSchema,
      absl::StrCat("the registry has no readable schema ", IdOrGuid(frame)),
      "if it belongs to another registry, run barnabas schema import --from "
      "URL");
}

}  // namespace

absl::StatusOr<SchemaCache::Registered> FetchSchema(
    client::SchemaAdmin& admin, v1::GetSchemaRequest request, size_t* bytes) {
  request.set_with_imports(true);
  ASSIGN_OR_RETURN(v1::GetSchemaResponse response, admin.GetSchema(request));
  if (bytes != nullptr) *bytes += response.ByteSizeLong();
  v1::Schema& found = *response.mutable_found()->mutable_schema();
  ASSIGN_OR_RETURN(auto parsed, schema::Parse(found.type(), found.text(),
                                              {response.imports().begin(),
                                               response.imports().end()}));
  found.clear_text();
  return SchemaCache::Registered{response.found(), std::move(parsed)};
}

absl::StatusOr<client::SchemaAdmin*> SchemaCache::Admin() {
  if (admin_ == nullptr) {
    ASSIGN_OR_RETURN(admin_, client::SchemaAdmin::Create(options_));
  }
  return admin_.get();
}

inline const SchemaCache::Registered* SchemaCache::Find(std::string_view name) {
  if (last_ == nullptr || last_->first != name) {
    const auto found = known_.find(name);
    if (found == known_.end()) return nullptr;
    last_ = &*found;
  }
  return &last_->second;
}

absl::Status SchemaCache::Fetch(absl::Span<const record::RecordView> records,
                                Part part) {
  Names names;
  for (const record::RecordView& record : records) {
    const auto frame = FrameOf(record, part);
    if (frame.has_value() && Find(frame->name) == nullptr &&
        (!frame->has_id() || frame->id() > 0))
      names.emplace(frame->name);
  }
  if (names.empty()) return absl::OkStatus();
  if (clock_.Monotonic() >= failures_end_ ||
      failures_.size() > kSchemaFailuresMax) {
    failures_.clear();
    outage_ = absl::OkStatus();
    failures_end_ = clock_.Monotonic() + kSchemaFailureTime;
  }
  RETURN_IF_ERROR(outage_);
  const bool strict = requires_rights_ && part == Part::kValue;
  outage_ = FetchNames(names, strict);
  for (const std::string& name : names) {
    if (strict && failures_.contains(name) &&
        absl::IsPermissionDenied(failures_[name]))
      return failures_[name];
  }
  if (outage_.ok()) return outage_;
  failures_end_ = clock_.Monotonic() + kSchemaFailureTime;
  return outage_ =
             WithPrefix(outage_, "the schema of a record cannot be fetched");
}

absl::Status SchemaCache::FetchNames(Names names, bool strict) {
  std::erase_if(
      names, [&](const std::string& name) { return failures_.contains(name); });
  // A list does not tell a hidden schema from a missing one.
  if (names.size() > kSingleLookupsMax && !strict) {
    ASSIGN_OR_RETURN(const auto versions, List("", /*deleted=*/true));
    Names listed;
    for (const v1::SchemaVersion& each : versions) {
      listed.insert(names.extract(record::SchemaIdPrefix(each.id())));
      listed.insert(names.extract(GuidName(each)));
    }
    names = std::move(listed);
  }
  for (const std::string& name : names) RETURN_IF_ERROR(FetchName(name));
  return absl::OkStatus();
}

absl::Status SchemaCache::FetchName(const std::string& name) {
  if (bytes_ > kCachedSchemaBytesMax)
    return MakeError(ErrorCode::kLimitExceeded,
                     "the records use more than 64 MiB of schemas",
                     "read fewer records at once");
  const record::SchemaFrame frame{name, std::nullopt, ""};
  v1::GetSchemaRequest request;
  frame.has_id() ? request.set_id(frame.id())
                 : request.set_guid(schema::GuidText(frame.guid()));
  ASSIGN_OR_RETURN(client::SchemaAdmin* const admin, Admin());
  absl::StatusOr<Registered> found = FetchSchema(*admin, request, &bytes_);
  if (found.ok()) {
    known_.emplace(name, *std::move(found));
  } else if (MeansNotRegistered(found.status())) {
    failures_[name] = NotRegistered(frame);
  } else if (absl::IsPermissionDenied(found.status()) ||
             CodeOf(found.status()) == ErrorCode::kInvalidSchema) {
    failures_[name] = WithPrefix(found.status(), "schema " + IdOrGuid(frame));
  } else {
    return found.status();
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<v1::SchemaVersion>> SchemaCache::List(
    const std::string& subject, bool deleted) {
  ASSIGN_OR_RETURN(client::SchemaAdmin* const admin, Admin());
  // Unlike a subject, a prefix that finds nothing needs no controller.
  v1::ListSchemasRequest request;
  request.set_subject_prefix(subject);
  request.set_include_deleted(deleted);
  const auto listed = admin->ListAllSchemas(request);
  if (MeansNotRegistered(listed.status()))
    return std::vector<v1::SchemaVersion>();
  RETURN_IF_ERROR(listed.status());
  return std::vector(listed->versions().begin(), listed->versions().end());
}

absl::StatusOr<std::vector<const SchemaCache::Registered*>>
SchemaCache::FetchVersions(const std::string& subject, size_t count_max) {
  ASSIGN_OR_RETURN(const auto versions, List(subject, /*deleted=*/false));
  std::vector<const Registered*> found;
  for (auto each = versions.rbegin();
       each != versions.rend() && found.size() < count_max; ++each) {
    if (each->subject() != subject) continue;
    const std::string name = record::SchemaIdPrefix(each->id());
    if (Find(name) == nullptr) RETURN_IF_ERROR(FetchName(name));
    if (Find(name) != nullptr) found.push_back(Find(name));
  }
  return found;
}

absl::StatusOr<SchemaCache::Opened> SchemaCache::Open(
    const record::RecordView& record, Part part) {
  std::optional<record::SchemaFrame> frame = FrameOf(record, part);
  if (!frame.has_value())
    return Opened{
        .payload =
            (part == Part::kKey ? record.key : record.value).value_or("")};
  if (const Registered* const found = Find(frame->name)) {
    ASSIGN_OR_RETURN(
        const schema::ValueCodec* const codec,
        found->parsed->CodecAt(frame->indexes.has_value() ? &*frame->indexes
                                                          : &frame->payload));
    return Opened{true, frame->payload, found, codec};
  }
  if (frame->payload.starts_with('{') && IsUtf8(frame->payload) &&
      CheckJson(frame->payload).ok())
    return Opened{true, frame->payload};
  // No schema has such an id, but small binary numbers begin like this.
  if (frame->has_id() && frame->id() <= 0)
    return Opened{.payload = *(part == Part::kKey ? record.key : record.value)};
  if (missing_.empty()) missing_ = IdOrGuid(*frame);
  if (const auto failure = failures_.find(frame->name);
      failure != failures_.end())
    return failure->second;
  return outage_.ok() ? NotRegistered(*frame) : outage_;
}

absl::StatusOr<SchemaCache::Opened> SchemaCache::Decode(
    const record::RecordView& record, Part part, std::string* buffer) {
  ASSIGN_OR_RETURN(Opened opened, Open(record, part));
  if (opened.codec == nullptr) return opened;
  buffer->clear();
  RETURN_IF_ERROR(opened.codec->Decode(opened.payload, buffer));
  opened.payload = *buffer;
  return opened;
}

absl::Status SchemaCache::FetchKeys(
    const std::string& topic, absl::Span<const record::RecordView> records) {
  RETURN_IF_ERROR(Fetch(records, Part::kKey));
  for (const record::RecordView& record : records) {
    if (MayBeLongKey(record))
      RETURN_IF_ERROR(HasOwnKeySchema(topic, record).status());
  }
  return absl::OkStatus();
}

absl::StatusOr<SchemaCache::Opened> SchemaCache::DecodeKey(
    const std::string& topic, const record::RecordView& record,
    std::string* buffer) {
  absl::StatusOr<Opened> opened = Decode(record, Part::kKey, buffer);
  // After an outage, it is not known whether the id is registered.
  if (opened.ok() ? !MayBeLongKey(record) : opened.status() == outage_)
    return opened;
  ASSIGN_OR_RETURN(const bool own, HasOwnKeySchema(topic, record));
  if (own) return opened;
  return Opened{.payload = record.key.value_or("")};
}

absl::StatusOr<bool> SchemaCache::HasOwnKeySchema(
    const std::string& topic, const record::RecordView& record) {
  const auto frame = FrameOf(record, Part::kKey);
  if (!frame.has_value()) return false;
  if (Find(frame->name) == nullptr) {
    // Only a schema that cannot be parsed is both listed and not known.
    const auto failure = failures_.find(frame->name);
    if (failure == failures_.end() ||
        CodeOf(failure->second) != ErrorCode::kInvalidSchema)
      return false;
  }
  const std::string name(frame->name);
  for (const record::HeaderView& header : record.headers) {
    if (header.name != kQueueOriginHeader && header.name != kViewOriginHeader)
      continue;
    // Whoever may write to the topic chooses this text.
    const std::string source =
        ToUtf8(header.value.value_or("").substr(0, schema::kSubjectBytesMax));
    ASSIGN_OR_RETURN(const bool of_source, IsKeySchema(source, name));
    if (of_source) return true;
    break;
  }
  return IsKeySchema(topic, name);
}

absl::StatusOr<bool> SchemaCache::IsKeySchema(const std::string& topic,
                                              const std::string& name) {
  if (key_schemas_.size() > kKeyTopicsMax) key_schemas_.clear();
  KeySchemas& keys = key_schemas_[topic];
  if (keys.names.contains(name)) return true;
  if (!keys.complete || keys.known_count != known_.size() ||
      clock_.Monotonic() >= keys.end) {
    const auto list = [&]() -> absl::Status {
      RETURN_IF_ERROR(AddNames(topic + "-key", &keys.names));
      // Settings need a controller, which the usual subject does not.
      keys.complete = !keys.names.contains(name);
      if (!keys.complete) return absl::OkStatus();
      ASSIGN_OR_RETURN(const auto subjects, FetchFurtherSubjects(topic));
      for (const std::string& subject : subjects)
        RETURN_IF_ERROR(AddNames(subject, &keys.names));
      return absl::OkStatus();
    };
    keys.complete = true;
    keys.failure = list();
    keys.known_count = known_.size();
    keys.end = clock_.Monotonic() + kSchemaFailureTime;
  }
  if (keys.failure.ok()) return keys.names.contains(name);
  return WithPrefix(keys.failure, "the subjects of the topic " + topic +
                                      " cannot be fetched");
}

absl::Status SchemaCache::AddNames(const std::string& subject, Names* names) {
  ASSIGN_OR_RETURN(const auto versions, List(subject, /*deleted=*/true));
  for (const v1::SchemaVersion& each : versions) {
    if (each.subject() == subject)
      names->insert({record::SchemaIdPrefix(each.id()), GuidName(each)});
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<std::string>> SchemaCache::FetchFurtherSubjects(
    const std::string& topic) {
  ASSIGN_OR_RETURN(const auto admin, client::Admin::Create(options_));
  v1::DescribeConfigRequest request;
  request.mutable_scope()->set_kind(v1::SCOPE_KIND_TOPIC);
  request.mutable_scope()->set_name(topic);
  const auto described = admin->DescribeConfig(request);
  std::vector<std::string> subjects;
  // A reader needs no right to the settings, and the original topic of a dead
  // letter may not exist.
  if (absl::IsPermissionDenied(described.status()) ||
      absl::IsNotFound(described.status()) ||
      absl::IsInvalidArgument(described.status()))
    return subjects;
  RETURN_IF_ERROR(described.status());
  for (const v1::DescribedSetting& setting : described->settings()) {
    // The broker then applies the subjects only to values.
    if (setting.key() == "schema.validation" && setting.value() == "value")
      return std::vector<std::string>();
    if (setting.key() != "schema.subjects") continue;
    for (const auto each :
         absl::StrSplit(setting.value(), ',', absl::SkipWhitespace()))
      subjects.emplace_back(absl::StripAsciiWhitespace(each));
  }
  return subjects;
}

}  // namespace barnabas::cli
