// `schema register` and `schema check`. All files are checked before the first
// one is registered.
#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "client/admin/schema_admin.h"
#include "metadata/schema/avro_schema.h"
#include "proto/types/error.h"
#include "proto/types/schema_names.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/session.h"
#include "tools/cli/frame/values.h"
#include "tools/cli/output/terminal.h"
#include "tools/cli/schema/commands.h"
#include "tools/cli/schema/schema_files.h"

namespace barnabas::cli {
namespace {

struct RegisterFlags {
  std::string subject;
  SchemaFileFlags file;
  v1::CompatibilityLevel level = v1::COMPATIBILITY_LEVEL_UNSPECIFIED;
};

Table RegistrationTable() {
  return {{{"SUBJECT"}, {"VERSION", true}, {"ID", true}, {"RESULT"}}};
}

class Registration {
 public:
  Registration(Session* session, const RegisterFlags* flags)
      : session_(*session), flags_(*flags) {}

  absl::Status Run(bool registers) {
    if (flags_.file.path.ends_with("-value") ||
        flags_.file.path.ends_with("-key"))
      session_.WarnOnce("the subject comes first, and then the file");
    ASSIGN_OR_RETURN(files_, ReadSchemaFiles(flags_.file));
    files_.back().subject = flags_.subject;
    ASSIGN_OR_RETURN(admin_, ConnectSchemas(session_));
    results_.resize(files_.size());
    for (size_t i = 0; i < files_.size(); ++i) {
      const absl::Status status = Check(i);
      if (!status.ok()) return WithPrefix(status, files_[i].path);
    }
    if (!std::ranges::all_of(results_, &Result::compatible)) return Refuse();
    Warn(registers);
    for (size_t i = 0; registers && i < files_.size(); ++i) {
      const absl::Status status = Register(i);
      if (!status.ok()) return WithPrefix(status, files_[i].path);
    }
    return Print();
  }

 private:
  struct Result {
    v1::SchemaVersion version;
    std::string outcome;
    v1::CheckSchemaResponse check;

    bool compatible() const { return check.incompatibilities().empty(); }
  };

  void Warn(bool registers) const {
    if (!registers && results_.back().outcome == "new subject")
      session_.WarnDespiteQuiet(absl::StrCat(
          "nothing was compared, because ", flags_.subject,
          " has no versions; barnabas schema list shows the subjects"));
    // Other types, and schemas with --reference, cannot be parsed like this.
    const auto avro = schema::AvroSchema::Parse(
        files_.back().schema.text(), ImportsBefore(files_, files_.size() - 1));
    if (!avro.ok()) return;
    for (const std::string& field : (*avro)->InvalidDefaults())
      session_.WarnOnce(absl::StrCat(
          "the default of ", field,
          " is not a value of its type, so some clients refuse the schema"));
  }

  // Returns false if a file that this one uses has no version yet.
  bool FillReferences(v1::Schema& schema) const {
    for (v1::SchemaReference& each : *schema.mutable_references()) {
      if (each.version() != 0) continue;
      each.set_version(
          results_[std::ranges::find(files_, each.name(), &SchemaFile::name) -
                   files_.begin()]
              .version.version());
      if (each.version() == 0) return false;
    }
    return true;
  }

  absl::Status Check(size_t index) {
    SchemaFile& file = files_[index];
    Result& result = results_[index];
    v1::GetSchemaRequest lookup;
    lookup.set_subject(file.subject);
    if (FillReferences(*lookup.mutable_equal_to() = file.schema) &&
        flags_.level == 0) {
      const auto known = admin_->GetSchema(lookup);
      if (known.ok()) result = {known->found(), "unchanged", {}};
      if (!absl::IsNotFound(known.status())) return known.status();
    }
    v1::CheckSchemaRequest request;
    request.set_subject(file.subject);
    request.set_level(flags_.level);
    *request.mutable_schema() = file.schema;
    request.mutable_schema()->mutable_references()->Assign(
        flags_.file.references.begin(), flags_.file.references.end());
    for (const v1::SchemaImport& each : ImportsBefore(files_, index))
      *request.add_imports() = each;
    ASSIGN_OR_RETURN(result.check, admin_->CheckSchema(request));
    result.outcome = !result.compatible() ? "incompatible"
                     : result.check.level() == v1::COMPATIBILITY_LEVEL_NONE
                         ? "not compared"
                     : result.check.versions().empty() ? "new subject"
                                                       : "compatible";
    return absl::OkStatus();
  }

  absl::Status Register(size_t index) {
    Result& result = results_[index];
    v1::RegisterSchemaRequest request;
    request.set_subject(files_[index].subject);
    request.set_validate_only(session_.dry_run());
    request.set_request_id(session_.RequestId());
    if (result.version.id() != 0 ||
        !FillReferences(*request.mutable_schema() = files_[index].schema))
      return absl::OkStatus();
    ASSIGN_OR_RETURN(const auto response, admin_->RegisterSchema(request));
    if (session_.dry_run()) return absl::OkStatus();
    result.version = response.registered();
    result.outcome = response.created() ? "registered" : "unchanged";
    return absl::OkStatus();
  }

  absl::Status Print() {
    Table table = RegistrationTable();
    Tree list = Tree::List();
    const auto number = [](int32_t value) {
      return value == 0 ? "-" : absl::StrCat(value);
    };
    for (size_t i = 0; i < files_.size(); ++i) {
      const auto& [version, outcome, check] = results_[i];
      table.rows.push_back({files_[i].subject, number(version.version()),
                            number(version.id()), outcome});
      list.items.push_back(Tree::Object()
                               .Add("subject", Tree::Text(files_[i].subject))
                               .Add("version", Tree::Number(version.version()))
                               .Add("id", Tree::Number(version.id()))
                               .Add("result", Tree::Text(outcome))
                               .Add("incompatibilities",
                                    *TreeOf(check).Find("incompatibilities")));
    }
    if (session_.dry_run()) session_.PrintDone("nothing was registered");
    return session_.Print({Tree::Object().Add("results", std::move(list)),
                           "results",
                           {{"", std::move(table)}}});
  }

  absl::Status Refuse() {
    if (session_.flags().form.form != Form::kTable) RETURN_IF_ERROR(Print());
    TextSink& err = *session_.world().err;
    for (size_t i = 0; i < files_.size(); ++i) {
      const v1::CheckSchemaResponse& check = results_[i].check;
      if (results_[i].compatible()) continue;
      err.Write(
          Visible(absl::StrCat(
              "error: ", files_[i].path, " is incompatible with version ",
              check.incompatibilities(0).version(), " of ", files_[i].subject,
              " at the compatibility level ", schema::TextOf(check.level()))) +
          "\n");
      for (const v1::Incompatibility& each : check.incompatibilities())
        err.Write(absl::StrCat("  ", Visible(each.field()), ": ",
                               Visible(each.message()),
                               "\n    remedy: ", Visible(each.remedy()), "\n"));
    }
    RETURN_IF_ERROR(err.Flush());
    return SilentExit(static_cast<int>(ExitCode::kRefused));
  }

  Session& session_;
  const RegisterFlags& flags_;

  std::unique_ptr<client::SchemaAdmin> admin_;
  std::vector<SchemaFile> files_;
  // One for each file.
  std::vector<Result> results_;
};

absl::Status AddReference(const std::string& text, SchemaFileFlags* flags) {
  ASSIGN_OR_RETURN(const auto parts, ParseKeyValue(text));
  const size_t colon = parts.second.rfind(':');
  const auto version = ParseSchemaVersion(
      colon == std::string::npos ? "" : parts.second.substr(colon + 1));
  v1::SchemaReference& reference = flags->references.emplace_back();
  reference.set_name(ToUtf8(parts.first));
  reference.set_subject(version.ok() ? parts.second.substr(0, colon)
                                     : parts.second);
  reference.set_version(version.value_or(-1));
  return schema::CheckSubject(reference.subject());
}

Command WithSchemaFile(Command command,
                       const std::shared_ptr<RegisterFlags>& flags) {
  command.arguments = {SubjectArgument(&flags->subject),
                       {.name = "FILE",
                        .help = "A file .avsc, .proto or .json; - is stdin.",
                        .set = SetText(&flags->file.path),
                        .completes = CompletionKind::kFile}};
  command.flags = SchemaFileFlagsFor(&flags->file, "--type");
  command.flags.push_back({.names = "--reference",
                           .value = "NAME=SUBJECT[:VERSION]",
                           .help = "Use a registered schema for an import, a "
                                   "type or a $ref; may be repeated.",
                           .set = [flags](const std::string& text) {
                             return AddReference(text, &flags->file);
                           }});
  command.run = [flags,
                 registers = command.writes.has_value()](Session& session) {
    return Registration(&session, flags.get()).Run(registers);
  };
  return command;
}

}  // namespace

Command SchemaRegisterCommand() {
  return WithSchemaFile(
      {.name = "register",
       .summary = "Add a version to a subject",
       .details = "Each file that the schema uses is registered too, with its "
                  "name as the subject.\n"
                  "Example: barnabas schema register orders-value order.proto "
                  "-I protos",
       .writes = Writes{.dry_run = true,
                        .repeat = true,
                        .columns = ColumnNames(RegistrationTable())}},
      std::make_shared<RegisterFlags>());
}

Command SchemaCheckCommand() {
  const auto flags = std::make_shared<RegisterFlags>();
  Command command = WithSchemaFile(
      {.name = "check",
       .summary = "Check whether a schema may be the next version",
       .details =
           "The exit code is 1 if the schema is invalid or incompatible.\n"
           "Example: barnabas schema check orders-value order.avsc"},
      flags);
  command.flags.push_back(
      {.names = "--level",
       .value = "LEVEL",
       .help =
           "Check at this compatibility level; default: the subject's level.",
       .set = [flags](const std::string& name) {
         const auto level = schema::LevelNamed(name);
         if (!level.ok())
           return UsageError(AsStd(level.status().message()),
                             HintOf(level.status()));
         flags->level = *level;
         return absl::OkStatus();
       }});
  return command;
}

}  // namespace barnabas::cli
