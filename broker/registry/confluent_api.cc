#include "broker/registry/confluent_api.h"

#include <re2/re2.h>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "metadata/access/principal.h"
#include "metadata/image/schema_state.h"
#include "metadata/schema/confluent_json.h"
#include "metadata/schema/parsed_schema.h"
#include "proto/types/error.h"
#include "proto/types/schema_names.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "proto/types/units.h"

namespace barnabas::broker {
namespace {

using schema::Json;
using schema::Member;

constexpr char kConfluentNumber[] = "barnabas/confluent-number";
// One list with the texts of its schemas.
constexpr size_t kListBytesMax = 32 * kMiB;

// The first three digits of the number are the status of HTTP.
absl::Status Numbered(int number, absl::Status status) {
  status.SetPayload(kConfluentNumber, absl::Cord(absl::StrCat(number)));
  return status;
}

absl::Status RestError(int number, const std::string& what,
                       const std::string& hint) {
  return Numbered(number, MakeError(ErrorCode::kInvalidRequest, what, hint));
}

int ConfluentNumberOf(const absl::Status& status, bool of_version) {
  if (const auto own = status.GetPayload(kConfluentNumber))
    return std::stoi(std::string(*own));
  const std::map<ErrorCode, int> numbers = {
      {ErrorCode::kUnknownSubject, 40401},
      {ErrorCode::kUnknownSchemaVersion, 40402},
      {ErrorCode::kUnknownSchema, 40403},
      {ErrorCode::kSchemaDeleted, of_version ? 40406 : 40404},
      {ErrorCode::kSchemaNotDeleted, of_version ? 40407 : 40405},
      {ErrorCode::kIncompatibleSchema, 409},
      {ErrorCode::kInvalidSchema, 42201},
      {ErrorCode::kSchemaChangeRefused, 42205},
      {ErrorCode::kUnsupportedFeature, 42205},
      {ErrorCode::kSchemaReferenced, 42206},
      {ErrorCode::kInvalidSubject, 42208},
      {ErrorCode::kLimitExceeded, 42209},
      {ErrorCode::kInvalidRequest, 400},
      {ErrorCode::kUnauthenticated, 401},
      {ErrorCode::kCredentialsExpired, 401},
      {ErrorCode::kPermissionDenied, 40301},
      {ErrorCode::kQuotaExceeded, 429},
      {ErrorCode::kRequestTimedOut, 50002},
      {ErrorCode::kControllerNotAvailable, 50003}};
  const auto found = numbers.find(CodeOf(status));
  if (found != numbers.end()) return found->second;
  return IsRetriable(CodeOf(status)) ? 503 : 50001;
}

class RestCall : public std::enable_shared_from_this<RestCall> {
 public:
  RestCall(const ConfluentApi& api, rpc::WebRequest request,
           rpc::WebServer::Respond respond)
      : api_(api), request_(std::move(request)), respond_(std::move(respond)) {}

  void Start() {
    for (const auto part :
         absl::StrSplit(request_.path, '/', absl::SkipEmpty()))
      path_.push_back(rpc::UrlDecoded(std::string(part)));
    const Route* const route = FindRoute();
    caller_.call = route == nullptr ? "rest"
                                    : absl::StrCat("rest/", route->method, " /",
                                                   route->path);
    api_.admission->IdentifyWeb(
        request_, &caller_,
        [self = shared_from_this(), route](absl::Status status) {
          if (status.ok()) status = self->CheckRequest(route);
          if (status.ok()) status = (*self.*route->serve)();
          if (!status.ok()) self->Fail(status);
        });
  }

 private:
  struct Route {
    const char* method;
    // S is a subject, V a version, N an id and G a GUID.
    const char* path;
    absl::Status (RestCall::*serve)();
  };
  using Item = std::function<Json(const v1::SchemaVersion&)>;

  const Route* FindRoute() {
    static constexpr Route kRoutes[] = {
        {"GET", "schemas/ids/N", &RestCall::Get},
        {"GET", "schemas/ids/N/schema", &RestCall::GetText},
        {"GET", "schemas/ids/N/subjects", &RestCall::ListSubjects},
        {"GET", "schemas/ids/N/versions", &RestCall::ListUses},
        {"GET", "schemas/guids/G", &RestCall::Get},
        {"GET", "schemas/guids/G/ids", &RestCall::GetIds},
        {"GET", "schemas", &RestCall::ListSchemas},
        {"GET", "subjects", &RestCall::ListSubjects},
        {"POST", "subjects/S", &RestCall::Get},
        {"DELETE", "subjects/S", &RestCall::Delete},
        {"GET", "subjects/S/versions", &RestCall::ListVersions},
        {"POST", "subjects/S/versions", &RestCall::Register},
        {"GET", "subjects/S/versions/V", &RestCall::Get},
        {"DELETE", "subjects/S/versions/V", &RestCall::Delete},
        {"GET", "subjects/S/versions/V/schema", &RestCall::GetText},
        {"GET", "subjects/S/versions/V/referencedby", &RestCall::ListReferrers},
        {"POST", "compatibility/subjects/S/versions", &RestCall::Check},
        {"POST", "compatibility/subjects/S/versions/V", &RestCall::Check},
        {"GET", "config", &RestCall::GetSetting},
        {"GET", "config/S", &RestCall::GetSetting},
        {"GET", "mode", &RestCall::GetSetting},
        {"GET", "mode/S", &RestCall::GetSetting},
        {"PUT", "config", &RestCall::PutSetting},
        {"PUT", "config/S", &RestCall::PutSetting},
        {"PUT", "mode", &RestCall::PutSetting},
        {"PUT", "mode/S", &RestCall::PutSetting},
        {"DELETE", "config", &RestCall::DeleteSetting},
        {"DELETE", "config/S", &RestCall::DeleteSetting},
        {"DELETE", "mode", &RestCall::DeleteSetting},
        {"DELETE", "mode/S", &RestCall::DeleteSetting},
        {"GET", "", &RestCall::GetConstant},
        {"GET", "contexts", &RestCall::GetConstant},
        {"GET", "schemas/types", &RestCall::GetConstant}};
    for (const Route& route : kRoutes) {
      const std::vector<absl::string_view> parts =
          absl::StrSplit(route.path, '/', absl::SkipEmpty());
      if (!std::ranges::equal(
              parts, path_,
              [](absl::string_view part, const std::string& word) {
                return part.size() == 1 || part == word;
              }))
        continue;
      known_path_ = true;
      if (request_.method != route.method) continue;
      for (size_t i = 0; i < parts.size(); ++i) {
        if (parts[i].size() == 1) words_[parts[i][0]] = path_[i];
      }
      return &route;
    }
    return nullptr;
  }

  // A web page may send forms to any address, and may rebind its own name.
  absl::Status CheckNotFromPage() const {
    static const RE2& local =
        *new RE2(R"((?i)https?://((.*\.)?localhost|127[.\d]+|\[::1\])(:\d+)?)");
    const std::string origin = request_.Header("origin");
    if (origin.empty()) return absl::OkStatus();
    const std::string type = request_.Header("content-type");
    const bool form = request_.method == "POST" &&
                      !type.starts_with("application/json") &&
                      !type.starts_with("application/vnd.");
    if (!form && (!api_.local || RE2::FullMatch(origin, local)))
      return absl::OkStatus();
    return RestError(403, "a web page may not send this request",
                     "send application/json, and to a listener on loopback "
                     "only from a local page");
  }

  absl::Status CheckRequest(const Route* route) {
    RETURN_IF_ERROR(CheckNotFromPage());
    if (route == nullptr) {
      return RestError(
          known_path_ ? 405 : 404,
          absl::StrCat(request_.method, " ", schema::Excerpt(request_.path),
                       " is not supported"),
          "contexts, associations, data contracts, encryption and exporters do "
          "not exist here; write a / in a subject as %2F");
    }
    if (words_.contains('S')) {
      // ":.:" names the default context, which is the only one.
      subject_ = std::string(absl::StripPrefix(words_['S'], ":.:"));
      RETURN_IF_ERROR(schema::CheckSubject(subject_));
    }
    if (words_.contains('V') &&
        (!absl::SimpleAtoi(words_['V'] == "latest" ? "-1" : words_['V'],
                           &version_) ||
         version_ == 0 || version_ < -1))
      return RestError(42202,
                       absl::StrCat("\"", schema::Excerpt(words_['V']),
                                    "\" is not a version"),
                       "use a number from 1 on, or \"latest\"");
    if (words_.contains('N') && !absl::SimpleAtoi(words_['N'], &id_.emplace()))
      return RestError(
          404,
          absl::StrCat("\"", schema::Excerpt(words_['N']), "\" is not an id"),
          "use a number");
    return absl::OkStatus();
  }

  bool Flag(const std::string& name) const {
    return absl::EqualsIgnoreCase(request_.Parameter(name), "true");
  }
  bool OfMode() const { return path_[0] == "mode"; }

  absl::StatusOr<Json> Body() const {
    return schema::ReadJson(request_.body, schema::kSchemaLevelsMax,
                            ErrorCode::kInvalidRequest);
  }
  absl::StatusOr<v1::SchemaVersion> SentVersion() const {
    ASSIGN_OR_RETURN(const Json body, Body());
    return schema::FromConfluentJson(body);
  }

  absl::Status Send(int status, std::string body) {
    const std::string accepted = request_.Header("accept");
    const bool plain = absl::StrContains(accepted, "application/json") &&
                       !absl::StrContains(accepted, "schemaregistry");
    rpc::WebAnswer answer{
        status,
        {{"Content-Type", plain ? "application/json"
                                : "application/vnd.schemaregistry.v1+json"}},
        std::move(body)};
    if (status == 401)
      answer.headers.emplace_back("WWW-Authenticate",
                                  "Basic realm=\"Barnabas\"");
    if (status == 429 || status == 503)
      answer.headers.emplace_back("Retry-After", "1");
    respond_(std::move(answer));
    return absl::OkStatus();
  }

  absl::Status Reply(const Json& json, int status = 200) {
    return Send(status,
                json.dump(-1, ' ', false, Json::error_handler_t::replace));
  }

  void Fail(const absl::Status& status) {
    const int number = ConfluentNumberOf(status, version_ != 0);
    const std::string hint = HintOf(status);
    Reply({{"error_code", number},
           {"message",
            absl::StrCat(status.message(), hint.empty() ? "" : "; ", hint)}},
          number < 1000 ? number : number / 100)
        .IgnoreError();
  }

  // `then` replies or makes a further call, unless it returns an error.
  template <typename Response, typename Request>
  absl::Status Ask(const Request& request,
                   std::function<absl::Status(const Response&)> then) {
    api_.registry->Call(caller_, request,
                        [self = shared_from_this(), then = std::move(then)](
                            const absl::StatusOr<Response>& response) {
                          const absl::Status status = response.ok()
                                                          ? then(*response)
                                                          : response.status();
                          if (!status.ok()) self->Fail(status);
                        });
    return absl::OkStatus();
  }

  absl::Status GetConstant() {
    if (path_.empty()) return Reply(Json::object());
    return Reply(path_[0] == "contexts"
                     ? Json::array({"."})
                     : Json::array({"JSON", "PROTOBUF", "AVRO"}));
  }

  absl::StatusOr<v1::GetSchemaRequest> Lookup() const {
    v1::GetSchemaRequest request;
    request.set_subject(subject_);
    if (id_.has_value()) request.set_id(*id_);
    if (words_.contains('G')) request.set_guid(ToUtf8(words_.at('G')));
    request.set_version(version_);
    request.set_include_deleted(Flag("deleted"));
    const std::string format =
        absl::AsciiStrToLower(request_.Parameter("format"));
    if (!format.empty() && format != "serialized" && format != "default" &&
        format != "resolved")
      return RestError(400,
                       absl::StrCat("the format ", schema::Excerpt(format),
                                    " is not supported"),
                       "leave it out, or use serialized or resolved");
    request.set_format(format == "serialized" ? v1::SCHEMA_FORMAT_SERIALIZED
                       : format == "resolved" ? v1::SCHEMA_FORMAT_RESOLVED
                                              : v1::SCHEMA_FORMAT_SOURCE);
    return request;
  }

  absl::Status Get() {
    ASSIGN_OR_RETURN(v1::GetSchemaRequest request, Lookup());
    if (request_.method == "POST") {
      const absl::StatusOr<v1::SchemaVersion> sent = SentVersion();
      // An unknown subject takes precedence over an invalid schema.
      if (CodeOf(sent.status()) == ErrorCode::kInvalidSchema)
        return Ask<v1::GetSchemaResponse>(
            request, [sent](const auto&) { return sent.status(); });
      RETURN_IF_ERROR(sent.status());
      *request.mutable_equal_to() = sent->schema();
      request.set_accept_similar(true);
    }
    return Ask<v1::GetSchemaResponse>(request, [this](const auto& response) {
      Json json = schema::ToConfluentJson(response.found());
      for (const char* const name : {"subject", "version", "deleted"}) {
        if (subject_.empty()) json.erase(name);
      }
      if (id_.has_value()) json.erase("id");
      return id_.has_value() && Flag("fetchMaxId") ? ReplyWithMaxId(json)
                                                   : Reply(json);
    });
  }

  absl::Status ReplyWithMaxId(const Json& found) {
    // Unlike the read of a known id, this call catches up with the controller.
    return AskSettings(
        [this, json = found](const auto&) mutable -> absl::Status {
          ASSIGN_OR_RETURN(json["maxId"], api_.registry->HighestId());
          return Reply(json);
        });
  }

  absl::Status GetIds() {
    ASSIGN_OR_RETURN(const v1::GetSchemaRequest request, Lookup());
    return Ask<v1::GetSchemaResponse>(request, [this](const auto& response) {
      return Reply(
          Json::array({Json{{"context", "."}, {"id", response.found().id()}}}));
    });
  }

  absl::Status GetText() {
    ASSIGN_OR_RETURN(const v1::GetSchemaRequest request, Lookup());
    return Ask<v1::GetSchemaResponse>(request, [this](const auto& response) {
      return Send(200, response.found().schema().text());
    });
  }

  absl::Status Register() {
    ASSIGN_OR_RETURN(const v1::SchemaVersion sent, SentVersion());
    v1::RegisterSchemaRequest request;
    request.set_subject(subject_);
    *request.mutable_schema() = sent.schema();
    request.set_id(sent.id());
    request.set_version(sent.version());
    if (sent.id() != 0) request.set_guid(sent.guid());
    const auto send = [this, request] {
      return Ask<v1::RegisterSchemaResponse>(
          request, [this](const auto& response) {
            const v1::SchemaVersion& registered = response.registered();
            return Reply({{"id", registered.id()},
                          {"guid", registered.guid()},
                          {"version", registered.version()}});
          });
    };
    if (sent.id() == 0) return send();
    return AskSettings([send](const auto& settings) {
      if (settings.effective().mode() == v1::SCHEMA_MODE_IMPORT) return send();
      return RestError(42205, "an id can be chosen only in the mode IMPORT",
                       "leave out \"id\", or set the mode with PUT /mode");
    });
  }

  absl::Status Check() {
    ASSIGN_OR_RETURN(const v1::SchemaVersion sent, SentVersion());
    v1::CheckSchemaRequest request;
    request.set_subject(subject_);
    request.set_version(version_);
    *request.mutable_schema() = sent.schema();
    return Ask<v1::CheckSchemaResponse>(request, [this](const auto& response) {
      Json json = {{"is_compatible", response.incompatibilities().empty()}};
      if (!Flag("verbose")) return Reply(json);
      json["messages"] = Json::array();
      for (const v1::Incompatibility& each : response.incompatibilities())
        json["messages"].push_back(schema::TextOf(each));
      return Reply(json);
    });
  }

  absl::Status Delete() {
    v1::DeleteSchemasRequest request;
    request.set_subject(subject_);
    if (version_ != 0) request.set_version(version_);
    request.set_permanent(Flag("permanent"));
    return Ask<v1::DeleteSchemasResponse>(
        request, [this](const auto& response) {
          const Json versions = std::vector<int32_t>(
              response.versions().begin(), response.versions().end());
          return Reply(version_ == 0 ? versions : versions[0]);
        });
  }

  // Replies with the items of all pages.
  absl::Status List(v1::ListSchemasRequest request, const Item& item) {
    for (const auto& [name, target] :
         {std::pair("offset", &skipped_), {"limit", &wanted_}}) {
      if (!request_.Parameter(name).empty() &&
          !absl::SimpleAtoi(request_.Parameter(name), target))
        return RestError(400, absl::StrCat(name, " is not a number"),
                         "correct it");
      // Both are counted down, which must not overflow.
      *target = std::max<int64_t>(*target, -1);
    }
    if (id_.has_value()) request.set_id(*id_);
    const std::string prefix = ToUtf8(request_.Parameter("subjectPrefix"));
    request.set_subject_prefix(std::string(
        absl::StripPrefix(absl::StripPrefix(prefix, ":*:"), ":.:")));
    request.set_include_deleted(Flag("deleted") || Flag("deletedOnly"));
    return ListPages(request, item);
  }

  absl::Status ListPages(v1::ListSchemasRequest request, const Item& item) {
    return Ask<v1::ListSchemasResponse>(
        request, [this, request, item](const auto& page) mutable {
          for (const v1::SchemaVersion& each : page.versions()) {
            if (wanted_ == 0 || (Flag("deletedOnly") && !each.deleted()))
              continue;
            const std::string text = item(each).dump();
            if ((!request.with_text() && !listed_.insert(text).second) ||
                skipped_-- > 0)
              continue;
            absl::StrAppend(&list_, list_.empty() ? "" : ",", text);
            --wanted_;
          }
          if (list_.size() > kListBytesMax)
            return RestError(400, "the list has more than 32 MiB",
                             "use offset and limit");
          if (wanted_ == 0 || page.next_page_token().empty())
            return Send(200, absl::StrCat("[", list_, "]"));
          request.set_page_token(page.next_page_token());
          return ListPages(request, item);
        });
  }

  absl::Status ListSubjects() {
    v1::ListSchemasRequest request;
    request.set_latest_only(!id_.has_value());
    return List(request, &v1::SchemaVersion::subject);
  }

  absl::Status ListVersions() {
    v1::ListSchemasRequest request;
    request.set_subject(subject_);
    return List(request, &v1::SchemaVersion::version);
  }

  absl::Status ListUses() {
    return List({}, [](const v1::SchemaVersion& each) {
      return Json{{"subject", each.subject()}, {"version", each.version()}};
    });
  }

  absl::Status ListReferrers() {
    v1::ListSchemasRequest request;
    request.mutable_referring_to()->set_subject(subject_);
    request.mutable_referring_to()->set_version(version_);
    return List(request, &v1::SchemaVersion::id);
  }

  absl::Status ListSchemas() {
    v1::ListSchemasRequest request;
    request.set_with_text(true);
    request.set_latest_only(Flag("latestOnly"));
    return List(request, [](const v1::SchemaVersion& each) {
      Json json = schema::ToConfluentJson(each);
      // In this list, other registries also name the default type.
      json["schemaType"] = schema::TextOf(each.schema().type());
      return json;
    });
  }

  absl::Status AskSettings(
      std::function<absl::Status(const v1::GetSchemaSettingsResponse&)> then) {
    v1::GetSchemaSettingsRequest request;
    request.set_subject(subject_);
    return Ask(request, std::move(then));
  }

  absl::Status ReplySetting(const v1::SchemaSettings& settings,
                            int number_if_unset) {
    if (OfMode() ? settings.mode() == 0 : settings.level() == 0) {
      if (subject_.empty())
        return ReplySetting(image::SchemaState().EffectiveSettings(""), 0);
      return RestError(
          number_if_unset,
          absl::StrCat("subject ", subject_, " has no ",
                       OfMode() ? "mode" : "level", " of its own"),
          "GET with defaultToGlobal=true returns the one that applies");
    }
    return Reply(OfMode() ? Json{{"mode", schema::TextOf(settings.mode())}}
                          : Json{{"compatibilityLevel",
                                  schema::TextOf(settings.level())}});
  }

  absl::Status GetSetting() {
    return AskSettings([this](const auto& settings) {
      return ReplySetting(
          Flag("defaultToGlobal") ? settings.effective() : settings.own(),
          OfMode() ? 40409 : 40408);
    });
  }

  absl::Status PutSetting() {
    ASSIGN_OR_RETURN(const Json body, Body());
    const std::string key = OfMode() ? "mode" : "compatibility";
    for (auto each = body.begin(); body.is_object() && each != body.end();
         ++each) {
      // Schemas are always compared in a normal form.
      if (each.key() == key || each.key() == "normalize" ||
          each.key() == "compatibilityLevel" || schema::IsUnset(*each))
        continue;
      return RestError(
          42205,
          absl::StrCat("the setting \"", schema::Excerpt(each.key()),
                       "\" is not supported"),
          "send only \"" + key + "\"");
    }
    if (!OfMode() && Member(body, key).is_null() &&
        Member(body, "compatibilityLevel").is_null() &&
        Member(body, "normalize") == true)
      return Reply({{"normalize", true}});
    const std::string& name = schema::StringOf(Member(body, key));
    const auto mode = schema::ModeNamed(name);
    const auto level = schema::LevelNamed(name);
    RETURN_IF_ERROR(OfMode() ? Numbered(42204, mode.status())
                             : Numbered(42203, level.status()));
    v1::AlterSchemaSettingsRequest request;
    request.set_subject(subject_);
    OfMode() ? request.set_mode(*mode) : request.set_level(*level);
    const std::string text =
        OfMode() ? schema::TextOf(*mode) : schema::TextOf(*level);
    return Ask<v1::AlterSchemaSettingsResponse>(request,
                                                [this, key, text](const auto&) {
                                                  return Reply({{key, text}});
                                                });
  }

  absl::Status DeleteSetting() {
    v1::AlterSchemaSettingsRequest request;
    request.set_subject(subject_);
    OfMode() ? request.set_mode({}) : request.set_level({});
    return Ask<v1::AlterSchemaSettingsResponse>(
        request, [this](const auto& response) {
          return ReplySetting(response.before(), 40401);
        });
  }

  const ConfluentApi api_;
  const rpc::WebRequest request_;
  const rpc::WebServer::Respond respond_;

  // What the request names.
  access::Caller caller_;
  std::vector<std::string> path_;
  bool known_path_ = false;
  std::map<char, std::string> words_;
  std::string subject_;
  int32_t version_ = 0;
  std::optional<int32_t> id_;

  // The list so far. A negative `wanted_` means all items.
  std::string list_;
  std::set<std::string> listed_;
  int64_t skipped_ = 0;
  int64_t wanted_ = -1;
};

}  // namespace

void ServeConfluentApi(const ConfluentApi& api, rpc::WebRequest request,
                       rpc::WebServer::Respond respond) {
  std::make_shared<RestCall>(api, std::move(request), std::move(respond))
      ->Start();
}

}  // namespace barnabas::broker
