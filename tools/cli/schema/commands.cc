#include "tools/cli/schema/commands.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "client/admin/schema_admin.h"
#include "metadata/schema/json_document.h"
#include "proto/types/error.h"
#include "proto/types/schema_names.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/session.h"
#include "tools/cli/frame/text_decoder.h"
#include "tools/cli/frame/values.h"
#include "tools/cli/schema/schema_diff.h"

namespace barnabas::cli {
namespace {

struct SchemaArguments {
  std::string subject;
  std::vector<std::string> words;
  std::optional<int32_t> id;
  bool deleted = false;
  bool permanent = false;
  bool resolved = false;
};

bool PrintsText(const Session& session) {
  return session.flags().form.form == Form::kTable;
}

absl::Status RunSchemaList(Session& session, client::SchemaAdmin& admin,
                           const SchemaArguments& given) {
  v1::ListSchemasRequest request;
  request.set_subject(given.subject);
  if (given.id.has_value()) request.set_id(*given.id);
  request.set_latest_only(given.subject.empty() && !given.id.has_value() &&
                          !given.deleted);
  request.set_include_deleted(given.deleted);
  ASSIGN_OR_RETURN(const auto listed, admin.ListAllSchemas(request));
  v1::GetSchemaSettingsRequest all;
  all.set_with_subjects(true);
  ASSIGN_OR_RETURN(const auto settings, admin.GetSchemaSettings(all));
  std::map<std::string, v1::SchemaSettings> own;
  for (const v1::SchemaSettings& each : settings.subjects())
    own[each.subject()] = each;
  Table table{{{"SUBJECT"},
               {"VERSION", true},
               {"ID", true},
               {"TYPE"},
               {"LEVEL"},
               {"DELETED", false, !given.deleted},
               {"MODE", false, true},
               {"GUID", false, true}}};
  Tree list = Tree::List();
  for (const v1::SchemaVersion& each : listed.versions()) {
    v1::SchemaSettings effective = settings.effective();
    effective.MergeFrom(own[each.subject()]);
    const std::string type = schema::TextOf(each.schema().type());
    const std::string level = schema::TextOf(effective.level());
    const std::string mode = schema::TextOf(effective.mode());
    table.rows.push_back({each.subject(), absl::StrCat(each.version()),
                          absl::StrCat(each.id()), type, level,
                          each.deleted() ? "yes" : "no", mode, each.guid()});
    list.items.push_back(Tree::Object()
                             .Add("subject", Tree::Text(each.subject()))
                             .Add("version", Tree::Number(each.version()))
                             .Add("id", Tree::Number(each.id()))
                             .Add("type", Tree::Text(type))
                             .Add("level", Tree::Text(level))
                             .Add("deleted", Tree::Bool(each.deleted()))
                             .Add("mode", Tree::Text(mode))
                             .Add("guid", Tree::Text(each.guid())));
  }
  return session.Print({Tree::Object().Add("versions", std::move(list)),
                        "versions",
                        {{"", std::move(table)}}});
}

absl::Status RunSchemaGet(Session& session, client::SchemaAdmin& admin,
                          const SchemaArguments& given) {
  if (given.subject.empty() != given.id.has_value())
    return UsageError("name either a subject or an id",
                      "barnabas schema get orders-value");
  v1::GetSchemaRequest request;
  given.id.has_value() ? request.set_id(*given.id)
                       : request.set_subject(given.subject);
  if (!given.words.empty()) {
    ASSIGN_OR_RETURN(const int32_t version, ParseSchemaVersion(given.words[0]));
    request.set_version(version);
  }
  request.set_include_deleted(given.deleted);
  request.set_format(given.resolved ? v1::SCHEMA_FORMAT_RESOLVED
                                    : v1::SCHEMA_FORMAT_SOURCE);
  ASSIGN_OR_RETURN(const auto response, admin.GetSchema(request));
  const v1::SchemaVersion& found = response.found();
  if (given.resolved && found.schema().type() != v1::SCHEMA_TYPE_AVRO)
    return UsageError("only an Avro schema can contain its references",
                      "leave out --resolved");
  if (!PrintsText(session))
    return session.Print({TreeOf(found),
                          "",
                          {{"",
                            {{{"SUBJECT"}, {"VERSION", true}, {"ID", true}},
                             {{found.subject(), absl::StrCat(found.version()),
                               absl::StrCat(found.id())}}}}}});
  const std::string& text = found.schema().text();
  session.out().Write(text.ends_with('\n') ? text : text + "\n");
  return absl::OkStatus();
}

absl::Status PrintDiff(Session& session, const std::vector<std::string>& labels,
                       const std::vector<std::string>& lines) {
  constexpr int64_t kContext = 3;
  if (!PrintsText(session)) {
    Tree list = Tree::List();
    for (const std::string& line : lines)
      list.items.push_back(Tree::Text(line));
    return session.Print({Tree::Object()
                              .Add("from", Tree::Text(labels[0]))
                              .Add("to", Tree::Text(labels[1]))
                              .Add("lines", std::move(list))});
  }
  std::string text;
  for (int64_t i = 0, last = -2; i < std::ssize(lines); ++i) {
    if (std::all_of(lines.begin() + std::max<int64_t>(0, i - kContext),
                    lines.begin() +
                        std::min<int64_t>(std::ssize(lines), i + kContext + 1),
                    [](const std::string& line) { return line[0] == ' '; }))
      continue;
    absl::StrAppend(&text, std::exchange(last, i) == i - 1 ? "" : "@@\n",
                    lines[i], "\n");
  }
  if (text.empty()) {
    session.PrintLine(
        absl::StrCat(labels[0], " and ", labels[1], " are equal"));
  } else {
    session.out().Write(
        absl::StrCat("--- ", labels[0], "\n+++ ", labels[1], "\n", text));
  }
  return absl::OkStatus();
}

absl::Status RunSchemaDiff(Session& session, client::SchemaAdmin& admin,
                           const SchemaArguments& given) {
  std::vector<std::string> sides = given.words;
  const auto is_file = [](const std::string& word) {
    return word != "latest" && !std::ranges::all_of(word, absl::ascii_isdigit);
  };
  if (sides.empty()) {
    v1::ListSchemasRequest request;
    request.set_subject(given.subject);
    ASSIGN_OR_RETURN(const auto listed, admin.ListAllSchemas(request));
    if (listed.versions_size() < 2)
      return UsageError(given.subject + " has only one version",
                        "name a file to compare it with");
    for (const int back : {2, 1})
      sides.push_back(absl::StrCat(
          listed.versions(listed.versions_size() - back).version()));
  }
  if (sides.size() == 1)
    sides.insert(is_file(sides[0]) ? sides.begin() : sides.end(), "latest");
  const bool with_references = std::ranges::none_of(sides, is_file);
  if (!with_references)
    session.PrintLine(
        "imported files are not compared; barnabas schema check includes them");
  std::vector<std::string> texts;
  for (std::string& side : sides) {
    if (is_file(side)) {
      v1::Schema file;
      ASSIGN_OR_RETURN(*file.mutable_text(), ReadTextFile(side));
      RETURN_IF_ERROR(schema::CheckSchemaSize(file.text().size(), 0, 0));
      if (!IsUtf8(file.text()))
        return UsageError(side + " is not UTF-8", "save it as UTF-8");
      if (side.ends_with(".avsc"))
        file.set_text(schema::WithoutComments(file.text()));
      texts.push_back(ComparableText(file));
      continue;
    }
    ASSIGN_OR_RETURN(const int32_t version, ParseSchemaVersion(side));
    ASSIGN_OR_RETURN(
        texts.emplace_back(),
        ComparableText(admin, given.subject, version, with_references));
    side = absl::StrCat(given.subject, ":", side);
  }
  return PrintDiff(session, sides, DiffLines(texts[0], texts[1]));
}

absl::Status RunSchemaDelete(Session& session, client::SchemaAdmin& admin,
                             const SchemaArguments& given) {
  v1::DeleteSchemasRequest request;
  request.set_subject(given.subject);
  if (!given.words.empty()) {
    ASSIGN_OR_RETURN(const int32_t version, ParseSchemaVersion(given.words[0]));
    request.set_version(version);
  }
  request.set_request_id(session.RequestId());
  request.set_validate_only(true);
  auto result = admin.DeleteSchemas(request);
  if (given.permanent && CodeOf(result.status()) == ErrorCode::kSchemaDeleted) {
    request.set_permanent(true);
    result = admin.DeleteSchemas(request);
  }
  if (absl::IsNotFound(result.status()) && session.flags().writes.if_exists) {
    session.PrintLine(AsStd(result.status().message()));
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(result.status());
  if (request.has_version()) request.set_version(result->versions(0));
  const std::string what = absl::StrCat(
      request.has_version() ? absl::StrCat("version ", request.version())
                            : "all versions",
      " of ", given.subject, given.permanent ? " permanently" : "");
  if (!session.dry_run()) {
    RETURN_IF_ERROR(session.Confirm(absl::StrCat(
        "delete ", what,
        given.permanent ? ", so that their records cannot be decoded" : "")));
    request.set_validate_only(false);
    result = admin.DeleteSchemas(request);
    if (result.ok() && given.permanent && !request.permanent()) {
      request.set_permanent(true);
      result = admin.DeleteSchemas(request);
      if (!result.ok())
        return WithPrefix(result.status(), "deleted, but not permanently");
    }
    RETURN_IF_ERROR(result.status());
  }
  session.PrintDone("deleted " + what);
  return PrintsText(session) ? absl::OkStatus()
                             : session.Print({TreeOf(*result)});
}

template <bool kMode>
absl::Status RunSchemaSet(Session& session, client::SchemaAdmin& admin,
                          const SchemaArguments& given) {
  const std::string& name = given.words.back();
  const auto mode =
      name == "default" ? v1::SchemaMode() : schema::ModeNamed(name);
  const auto level =
      name == "default" ? v1::CompatibilityLevel() : schema::LevelNamed(name);
  const absl::Status known = kMode ? mode.status() : level.status();
  if (!known.ok())
    return UsageError(AsStd(known.message()), HintOf(known) + ", or default");
  v1::AlterSchemaSettingsRequest request;
  kMode ? request.set_mode(*mode) : request.set_level(*level);
  if (given.words.size() == 2) {
    RETURN_IF_ERROR(schema::CheckSubject(given.words[0]));
    request.set_subject(given.words[0]);
  }
  request.set_validate_only(session.dry_run());
  request.set_request_id(session.RequestId());
  ASSIGN_OR_RETURN(const auto response, admin.AlterSchemaSettings(request));
  v1::GetSchemaRequest latest;
  latest.set_subject(request.subject());
  if (!request.subject().empty() &&
      absl::IsNotFound(admin.GetSchema(latest).status()))
    session.WarnOnce(request.subject() + " has no versions yet");
  session.PrintDone(absl::StrCat(
      "the ", kMode ? "mode" : "level", " of ",
      request.subject().empty() ? "the registry" : request.subject(), " is ",
      name == "default" ? "the default"
      : kMode           ? schema::TextOf(*mode)
                        : schema::TextOf(*level)));
  return PrintsText(session) ? absl::OkStatus()
                             : session.Print({TreeOf(response)});
}

}  // namespace

Argument SubjectArgument(std::string* subject, bool required) {
  return {.name = "SUBJECT",
          .help = "The subject. For a topic's values, it is TOPIC-value.",
          .min = required ? 1 : 0,
          .set = [subject](const std::string& name) {
            const absl::Status valid = schema::CheckSubject(*subject = name);
            return valid.ok()
                       ? valid
                       : UsageError(AsStd(valid.message()), HintOf(valid));
          }};
}

absl::StatusOr<int32_t> ParseSchemaVersion(const std::string& text) {
  int32_t version = -1;
  if (text == "latest" || (absl::SimpleAtoi(text, &version) && version > 0))
    return version;
  return UsageError(absl::StrCat("\"", text, "\" is not a version"),
                    "use a number from 1 on, or latest");
}

Command SchemaCommands() {
  // Only one of the subcommands runs.
  const auto given = std::make_shared<SchemaArguments>();
  const auto connected = [given](auto run) {
    return [given, run](Session& session) -> absl::Status {
      ASSIGN_OR_RETURN(const auto admin, ConnectSchemas(session));
      return run(session, *admin, *given);
    };
  };
  const auto words = [given](const char* name, const char* help, int min,
                             int max) {
    return Argument{.name = name,
                    .help = help,
                    .min = min,
                    .max = max,
                    .set = AddText(&given->words)};
  };
  const std::vector<Flag> selection = {
      {.names = "--id",
       .value = "ID",
       .help = "The schema with this id.",
       .set = SetInteger(&given->id, 1, INT32_MAX)},
      {.names = "--deleted",
       .help = "Also find deleted versions.",
       .set = SetSwitch(&given->deleted)}};
  const Command list{.name = "list",
                     .aliases = {"ls"},
                     .summary = "List the subjects, or the versions of one",
                     .flags = selection,
                     .arguments = {SubjectArgument(&given->subject, false)},
                     .run = connected(RunSchemaList)};
  const Command get{
      .name = "get",
      .summary = "Print a schema",
      .flags = {selection[0],
                selection[1],
                {.names = "--resolved",
                 .help =
                     "Print an Avro schema with the types of its references.",
                 .set = SetSwitch(&given->resolved)}},
      .arguments = {SubjectArgument(&given->subject, false),
                    words("VERSION", "A number; default: latest.", 0, 1)},
      .run = connected(RunSchemaGet)};
  const Command diff{
      .name = "diff",
      .summary = "Show what differs between two versions",
      .details =
          "Example: barnabas schema diff orders-value 1 3\nExample: barnabas "
          "schema diff orders-value order.avsc",
      .arguments = {SubjectArgument(&given->subject),
                    words("VERSION",
                          "Up to two version numbers or files. If you give "
                          "one, it is compared with the latest version. By "
                          "default, the last two versions are compared.",
                          0, 2)},
      .run = connected(RunSchemaDiff)};
  const Command remove{
      .name = "delete",
      .aliases = {"rm"},
      .summary = "Delete a subject or a version",
      .flags = {{.names = "--permanent",
                 .help = "Also remove the schemas, so that records that use "
                         "them can no longer be decoded.",
                 .set = SetSwitch(&given->permanent)}},
      .arguments = {SubjectArgument(&given->subject),
                    words("VERSION", "A number, or latest; default: all.", 0,
                          1)},
      .run = connected(RunSchemaDelete),
      .writes = Writes{.dry_run = true, .if_exists = true}};
  const Command set_level{
      .name = "set-level",
      .summary = "Set the compatibility level",
      .details = "Example: barnabas schema set-level orders-value full",
      .arguments = {words("[SUBJECT] LEVEL",
                          "none, backward, forward, full, one of the last "
                          "three with the suffix _transitive, or default. "
                          "Without a subject, it applies to the registry.",
                          1, 2)},
      .run = connected(RunSchemaSet<false>),
      .writes = Writes{.dry_run = true, .repeat = true}};
  const Command set_mode{
      .name = "set-mode",
      .summary = "Permit or forbid changes",
      .arguments = {words("[SUBJECT] MODE",
                          "readwrite, readonly, import or default. Without a "
                          "subject, it applies to the registry.",
                          1, 2)},
      .run = connected(RunSchemaSet<true>),
      .writes = Writes{.dry_run = true, .repeat = true}};
  return {.name = "schema",
          .summary = "Register, check and read schemas",
          .children = {SchemaRegisterCommand(), SchemaCheckCommand(), list, get,
                       diff, remove, set_level, set_mode, SchemaExportCommand(),
                       SchemaImportCommand()}};
}

}  // namespace barnabas::cli
