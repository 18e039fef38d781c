// `config get`, `config list` and `config describe`.
#include <algorithm>
#include <memory>
#include <string_view>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "tools/cli/config/commands.h"
#include "tools/cli/config/config_scope.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/values.h"

namespace barnabas::cli {
namespace {

using ReadWords = std::vector<std::string>;

// How config.proto begins the description of a setting that is only stored.
constexpr std::string_view kNoEffect = "No effect";

absl::StatusOr<v1::DescribeConfigResponse> AskForConfig(
    Session& session, const v1::ConfigScope& scope, const ReadWords& keys) {
  ASSIGN_OR_RETURN(const std::shared_ptr<client::Admin> admin,
                   Connect(session));
  v1::DescribeConfigRequest request;
  *request.mutable_scope() = scope;
  for (const std::string& key : keys) request.add_keys(key);
  return admin->DescribeConfig(request);
}

// "ORIGIN_NODE_FILE" as "node-file".
std::string EnumText(const std::string& name) {
  const size_t at = name.find('_');
  std::string text = absl::AsciiStrToLower(
      at == std::string::npos ? name : name.substr(at + 1));
  for (char& c : text) {
    if (c == '_') c = '-';
  }
  return text == "unspecified" ? "" : text;
}

std::string RangeText(const v1::DescribedSetting& setting) {
  if (setting.choices_size() > 0) return absl::StrJoin(setting.choices(), "|");
  const auto number = [](bool known, double value) {
    if (!known) return std::string();
    // Very large limits mean that any value is valid.
    if (value > 9e15) return std::string();
    const auto whole = static_cast<int64_t>(value);
    return static_cast<double>(whole) == value ? absl::StrCat(whole)
                                               : absl::StrCat(value);
  };
  const std::string low = number(setting.has_minimum(), setting.minimum());
  const std::string high = number(setting.has_maximum(), setting.maximum());
  return low.empty() && high.empty() ? "" : absl::StrCat(low, "..", high);
}

Document DocumentOf(const v1::DescribeConfigResponse& reply, bool meanings) {
  Table table{{{"KEY"}, {"VALUE"}, {"ORIGIN"}}, {}};
  if (meanings) {
    for (const char* name : {"DEFAULT", "RANGE", "CHANGE", "MEANING"}) {
      table.columns.push_back({name});
    }
  } else {
    table.columns.push_back({"DEFAULT", false, true});
  }
  for (const v1::DescribedSetting& setting : reply.settings()) {
    std::vector<std::string> row = {setting.key(), setting.value(),
                                    EnumText(v1::Origin_Name(setting.origin())),
                                    setting.default_value()};
    if (meanings) {
      row.push_back(RangeText(setting));
      row.push_back(EnumText(v1::Change_Name(setting.change())));
      row.push_back(setting.doc());
    }
    table.rows.push_back(std::move(row));
  }
  return {TreeOf(reply), "settings", {{"", std::move(table)}}};
}

// Prints the settings of `reply`. A plain table of a whole scope leaves out
// those that exist only for Kafka's tools, unless they are set.
absl::Status PrintSettings(Session& session, v1::DescribeConfigResponse reply,
                           const ReadWords& keys, bool meanings) {
  const FormOptions& form = session.flags().form;
  const int all = reply.settings_size();
  if (keys.empty() && form.form == Form::kTable && form.shape.filter.empty()) {
    auto& settings = *reply.mutable_settings();
    settings.erase(std::remove_if(settings.begin(), settings.end(),
                                  [](const v1::DescribedSetting& setting) {
                                    return setting.origin() ==
                                               v1::ORIGIN_DEFAULT &&
                                           setting.doc().starts_with(kNoEffect);
                                  }),
                   settings.end());
  }
  RETURN_IF_ERROR(session.Print(DocumentOf(reply, meanings)));
  // With --watch, the table is printed only when it changes.
  if (reply.settings_size() < all &&
      session.flags().watch == absl::ZeroDuration()) {
    session.PrintLine(absl::StrCat(all - reply.settings_size(),
                                   " settings of Kafka have no effect and are "
                                   "not set; -o wide shows them"));
  }
  return absl::OkStatus();
}

absl::Status RunGet(Session& session, ReadWords words) {
  ASSIGN_OR_RETURN(const v1::ConfigScope scope, TakeScope(&words));
  if (words.empty()) {
    return UsageError("KEY is missing", "barnabas config list");
  }
  ASSIGN_OR_RETURN(const v1::DescribeConfigResponse reply,
                   AskForConfig(session, scope, words));
  Document document = DocumentOf(reply, false);
  const Form form = session.flags().form.form;
  if (form == Form::kTable && words.size() == 1 && reply.settings_size() == 1) {
    // For a single key, print only the value, which is practical in scripts.
    session.out().Write(absl::StrCat(reply.settings(0).value(), "\n"));
    return session.out().Flush();
  }
  return session.Print(document);
}

absl::Status RunListConfig(Session& session, ReadWords words) {
  ASSIGN_OR_RETURN(const v1::ConfigScope scope, TakeScope(&words));
  ASSIGN_OR_RETURN(const v1::DescribeConfigResponse reply,
                   AskForConfig(session, scope, words));
  return PrintSettings(session, reply, words, /*meanings=*/false);
}

absl::Status RunDescribeConfig(Session& session, ReadWords words) {
  ASSIGN_OR_RETURN(const v1::ConfigScope scope, TakeScope(&words));
  ASSIGN_OR_RETURN(const v1::DescribeConfigResponse reply,
                   AskForConfig(session, scope, words));
  return PrintSettings(session, reply, words, /*meanings=*/true);
}

Command MakeRead(const char* name, const char* summary, int min,
                 absl::Status (*run)(Session&, ReadWords)) {
  auto words = std::make_shared<ReadWords>();
  Command command{.name = name, .summary = summary};
  command.arguments = {
      {.name = "[SCOPE] KEY",
       .help = "SCOPE is cluster, broker/ID, topic/NAME or group/NAME.",
       .min = min,
       .max = -1,
       .set = AddText(words.get()),
       .completes = CompletionKind::kScopedKey}};
  command.run = [words, run](Session& session) { return run(session, *words); };
  return command;
}

}  // namespace

Command ConfigGet() {
  return MakeRead("get", "Print the value of a setting", 1, RunGet);
}

Command ConfigList() {
  Command command =
      MakeRead("list", "List settings with their values", 0, RunListConfig);
  command.aliases = {"ls"};
  return command;
}

Command ConfigDescribe() {
  Command command = MakeRead(
      "describe",
      "Show settings with value, origin, default, limits and description", 0,
      RunDescribeConfig);
  command.aliases = {"info"};
  return command;
}

}  // namespace barnabas::cli
