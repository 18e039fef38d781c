#include "tools/cli/frame/global_flags.h"

#include <cstddef>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "proto/types/nearest.h"
#include "proto/types/status_macros.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/values.h"

namespace barnabas::cli {
namespace {

constexpr int kRetriesMax = 1000;

Flag Switch(const std::string& names, const std::string& help, bool* target) {
  return {.names = names, .help = help, .set = SetSwitch(target)};
}

void AddConnectionFlags(GlobalFlags* flags, std::vector<Flag>* table) {
  table->push_back(
      {.names = "-b,--bootstrap",
       .value = "H:P[,H:P]",
       .help = "Addresses of one or more nodes; default: BARNABAS_BOOTSTRAP, "
               "the context, or localhost:9292.",
       .set = [flags](const std::string& text) -> absl::Status {
         ASSIGN_OR_RETURN(flags->bootstrap, ParseEndpoints(text));
         return absl::OkStatus();
       },
       .hidden_names = "--bootstrap-server,--brokers,--endpoints"});
  table->push_back({.names = "--context",
                    .value = "NAME",
                    .help = "Use this context instead of the selected one.",
                    .set = SetText(&flags->context),
                    .completes = CompletionKind::kContext});
  table->push_back(
      {.names = "-X",
       .value = "KEY=VALUE",
       .help = "Set an option of the client; -X list shows all keys.",
       .set = [flags](const std::string& text) -> absl::Status {
         if (text == "list") {
           flags->list_overrides = true;
           return absl::OkStatus();
         }
         return AddKeyValue(&flags->overrides)(text);
       }});
  table->push_back({.names = "--timeout",
                    .value = "TIME",
                    .help = "Deadline of every call; default 30s.",
                    .set = SetDuration(&flags->timeout)});
  table->push_back({.names = "--retry",
                    .value = "N",
                    .help = "Number of further attempts of a command that "
                            "reads, if no node responds.",
                    .set = SetInteger(&flags->retry, 0, kRetriesMax)});
}

void AddTlsFlags(client::TlsOptions* tls, std::vector<Flag>* table) {
  table->push_back(Switch(
      "--tls",
      "Connect with TLS; the next four flags imply it. See barnabas help tls.",
      &tls->enabled));
  table->push_back(
      {.names = "--cacert",
       .value = "FILE",
       .help = "The CAs of the nodes; default: those of this system.",
       .set = SetText(&tls->ca_file),
       .completes = CompletionKind::kFile});
  table->push_back({.names = "--cert",
                    .value = "FILE",
                    .help = "The certificate of this client.",
                    .set = SetText(&tls->certificate_file),
                    .completes = CompletionKind::kFile});
  table->push_back({.names = "--key",
                    .value = "FILE",
                    .help = "The private key of --cert.",
                    .set = SetText(&tls->key_file),
                    .completes = CompletionKind::kFile});
  table->push_back({.names = "--server-name",
                    .value = "NAME",
                    .help = "The name that the certificates of all nodes must "
                            "have; default: the host of each address.",
                    .set = SetText(&tls->server_name)});
}

void AddLoginFlags(GlobalFlags* flags, std::vector<Flag>* table) {
  LoginSettings* login = &flags->login;
  table->push_back(
      {.names = "--user",
       .value = "NAME",
       .help = "Log in as this user; default: BARNABAS_USER, or the context.",
       .set = SetText(&login->user)});
  table->push_back({.names = "--password-file",
                    .value = "FILE",
                    .help = "The password of --user; default: "
                            "BARNABAS_PASSWORD_FILE, or the context.",
                    .set = SetText(&login->password_file),
                    .completes = CompletionKind::kFile});
  table->push_back({.names = "--token-file",
                    .value = "FILE",
                    .help = "Log in with this token; default: "
                            "BARNABAS_TOKEN_FILE, or the context.",
                    .set = SetText(&login->token_file),
                    .completes = CompletionKind::kFile});
  table->push_back(
      Switch("--allow-plaintext",
             "Send the password or token also without TLS outside loopback.",
             &login->allow_plaintext));
  table->push_back({.names = "--node-file",
                    .value = "FILE",
                    .help = "Call the peer listeners as the node of this file, "
                            "which has all rights.",
                    .set = SetText(&flags->node_file),
                    .completes = CompletionKind::kFile});
}

void AddShapeFlags(GlobalFlags* flags, std::vector<Flag>* table) {
  ShapeOptions* shape = &flags->form.shape;
  table->push_back(
      {.names = "-o,--output",
       .value = "FORM",
       .help = "table, wide, json, jsonl, yaml, name, template=TEXT.",
       .set = [flags](const std::string& text) {
         return SetForm(text, &flags->form);
       }});
  table->push_back(
      Switch("--no-headers", "Do not print the header.", &shape->no_headers));
  table->push_back({.names = "--columns",
                    .value = "A,B",
                    .help = "Only these columns, in this order.",
                    .set = [shape](const std::string& text) {
                      shape->columns = absl::StrSplit(text, ',');
                      return absl::OkStatus();
                    }});
  table->push_back({.names = "--sort-by",
                    .value = "COLUMN",
                    .help = "Sort by a column; -COLUMN for descending order.",
                    .set = SetText(&shape->sort_by),
                    .may_be_empty = true});
  table->push_back(
      {.names = "-l,--filter",
       .value = "EXPR",
       .help = "Show only some rows: COLUMN=VALUE; also != ~ !~ < <= > >=. "
               "Commands that change something refuse it.",
       .set = SetText(&shape->filter)});
  table->push_back(
      Switch("-r,--regex", "Names are regular expressions.", &flags->regex));
  table->push_back({.names = "-w,--watch",
                    .value = "TIME",
                    .help = "Repeat the command at this interval, and print "
                            "the result when it changes.",
                    .set = SetDuration(&flags->watch),
                    .bare = "2s"});
}

void AddWriteFlags(GlobalFlags* flags, std::vector<Flag>* table) {
  SafeWrites* writes = &flags->writes;
  table->push_back({.names = "--dry-run",
                    .value = "server|client",
                    .help = "Check the command without changing anything. A "
                            "command without a dry run refuses it.",
                    .set = SetChoice(&writes->dry_run, {"server", "client"}),
                    .bare = "server"});
  table->push_back(
      Switch("-y,--yes", "Do not ask for confirmation.", &writes->yes));
  table->push_back(Switch("--if-exists", "Accept objects that do not exist.",
                          &writes->if_exists));
  table->push_back(Switch("--if-not-exists",
                          "Accept objects that already exist.",
                          &writes->if_not_exists));
  table->push_back({.names = "--expect-version",
                    .value = "V",
                    .help = "Change the topic or setting only if it has "
                            "version V. Other changes refuse it.",
                    .set = SetInteger(&writes->expect_version, 0, INT64_MAX)});
}

void AddMessageFlags(GlobalFlags* flags, std::vector<Flag>* table) {
  OutputFlags* talk = &flags->talk;
  table->push_back(
      {.names = "-v,--verbose",
       .help = "Print details on stderr; repeat the flag for more.",
       .set = [talk](const std::string&) {
         ++talk->verbosity;
         return absl::OkStatus();
       }});
  table->push_back(
      Switch("--trace", "Print each call with its duration.", &talk->trace));
  table->push_back(
      Switch("-q,--quiet", "Print only data and errors.", &talk->quiet));
  table->push_back(
      Switch("--no-color",
             "Print without colour, as with NO_COLOR in the environment.",
             &talk->no_colour));
  table->push_back(Switch("--no-progress", "Do not show progress bars.",
                          &talk->no_progress));
}

}  // namespace

absl::Status SetForm(const std::string& text, FormOptions* form) {
  const std::pair<std::string, std::string> parts =
      absl::StrSplit(text, absl::MaxSplits('=', 1));
  const std::vector<std::pair<std::string, Form>> known = {
      {"table", Form::kTable},       {"wide", Form::kWide},
      {"json", Form::kJson},         {"jsonl", Form::kJsonl},
      {"yaml", Form::kYaml},         {"name", Form::kName},
      {"template", Form::kTemplate},
  };
  std::vector<std::string> names;
  for (const auto& [name, value] : known) {
    names.push_back(name);
    if (parts.first != name) continue;
    if ((value == Form::kTemplate) != absl::StrContains(text, "=")) {
      return UsageError("a template has the form -o template=TEXT");
    }
    form->form = value;
    form->pattern = parts.second;
    return absl::OkStatus();
  }
  const std::string near = NearestName(parts.first, names);
  return UsageError(
      absl::StrCat("\"", text, "\" is not one of ", absl::StrJoin(names, ", ")),
      near.empty() ? "" : absl::StrCat("did you mean ", near, "?"));
}

std::vector<Flag> GlobalFlagTable(GlobalFlags* flags) {
  std::vector<Flag> table;
  AddConnectionFlags(flags, &table);
  AddTlsFlags(&flags->tls, &table);
  AddLoginFlags(flags, &table);
  AddShapeFlags(flags, &table);
  AddWriteFlags(flags, &table);
  AddMessageFlags(flags, &table);
  table.push_back(Switch("--version", "Same as: barnabas version --client.",
                         &flags->version));
  return table;
}

std::vector<std::pair<std::string, std::string>> OverrideKeys() {
  return {
      {"bootstrap", "addresses of nodes, as --bootstrap"},
      {"context", "named context, as --context"},
      {"timeout", "deadline of every call, as --timeout"},
      {"retry", "further attempts of reading commands, as --retry"},
      {"output", "form of the output, as --output"},
  };
}

absl::Status ApplyOverrides(GlobalFlags* flags) {
  std::vector<std::string> known;
  for (const auto& [key, help] : OverrideKeys()) known.push_back(key);
  for (const auto& [key, value] : flags->overrides) {
    if (key == "bootstrap") {
      ASSIGN_OR_RETURN(flags->bootstrap, ParseEndpoints(value));
    } else if (key == "context") {
      if (value.empty()) return UsageError("-X context: the value is empty");
      flags->context = value;
    } else if (key == "timeout") {
      ASSIGN_OR_RETURN(flags->timeout, ParseDuration(value));
    } else if (key == "retry") {
      ASSIGN_OR_RETURN(flags->retry, ParseInteger(value, 0, kRetriesMax));
    } else if (key == "output") {
      RETURN_IF_ERROR(SetForm(value, &flags->form));
    } else {
      const std::string near = NearestName(key, known);
      return UsageError(absl::StrCat("-X has no key \"", key, "\""),
                        near.empty()
                            ? "-X list shows all keys"
                            : absl::StrCat("did you mean ", near, "?"));
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<std::string>> ParseEndpoints(
    const std::string& text) {
  std::vector<std::string> endpoints;
  for (absl::string_view part :
       absl::StrSplit(text, ',', absl::SkipWhitespace())) {
    std::string endpoint(absl::StripAsciiWhitespace(part));
    const size_t colon = endpoint.rfind(':');
    const size_t bracket = endpoint.rfind(']');
    if (bracket == std::string::npos && endpoint.find(':') != colon) {
      // "::1:9292" is also an address without a port.
      return UsageError(absl::StrCat("\"", endpoint,
                                     "\" is not host:port: an IPv6 address "
                                     "must be in brackets"),
                        "for example -b [::1]:9292");
    }
    const bool has_port = colon != std::string::npos &&
                          (bracket == std::string::npos || colon > bracket);
    int port = 0;
    if (!has_port) {
      absl::StrAppend(&endpoint, ":9292");
    } else if (!absl::SimpleAtoi(endpoint.substr(colon + 1), &port) ||
               port < 1 || port > 65535 || colon == 0) {
      return UsageError(absl::StrCat("\"", endpoint, "\" is not host:port"));
    }
    endpoints.push_back(std::move(endpoint));
  }
  if (endpoints.empty()) {
    return UsageError(absl::StrCat("\"", text, "\" contains no address"),
                      "host:port, several with commas");
  }
  return endpoints;
}

}  // namespace barnabas::cli
