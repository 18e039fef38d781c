#include "tools/cli/context/context_store.h"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <set>
#include <system_error>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "metadata/config/yaml_document.h"
#include "proto/types/error.h"
#include "proto/types/nearest.h"
#include "proto/types/status_macros.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/text_decoder.h"
#include "tools/cli/output/tree.h"
#include "yaml-cpp/yaml.h"

namespace barnabas::cli {
namespace {

namespace fs = std::filesystem;

absl::Status Malformed(const std::string& path, const YAML::Mark& mark,
                       const std::string& what) {
  return UsageError(
      absl::StrCat(path, ":", mark.line + 1, ":", mark.column + 1, ": ", what),
      "barnabas context edit");
}

absl::StatusOr<std::string> Scalar(const std::string& path,
                                   const YAML::Node& node) {
  if (node.IsNull()) return "";
  if (!node.IsScalar()) return Malformed(path, node.Mark(), "text expected");
  return node.Scalar();
}

absl::StatusOr<bool> ReadSwitch(const std::string& path,
                                const YAML::Node& node) {
  ASSIGN_OR_RETURN(const std::string text, Scalar(path, node));
  if (const std::optional<bool> word = config::ParseYamlBool(text))
    return *word;
  bool value = false;
  if (absl::SimpleAtob(text, &value)) return value;
  return Malformed(path, node.Mark(), "true or false expected");
}

absl::StatusOr<std::string> ReadField(const std::string& path,
                                      const std::string& home,
                                      const YAML::Node& node, bool is_path) {
  ASSIGN_OR_RETURN(std::string text, Scalar(path, node));
  if (!is_path || text.empty()) return text;
  if (text.starts_with("~/") && !home.empty()) text.replace(0, 1, home);
  // A path that was edited must not depend on the working directory.
  return (fs::absolute(path).parent_path() / text).string();
}

template <typename Field, size_t kCount>
const Field* FindField(const Field (&fields)[kCount], const std::string& key) {
  for (const Field& field : fields) {
    if (key == field.key) return &field;
  }
  return nullptr;
}

// yaml-cpp accepts a key twice. Saving the file would then lose one value.
absl::Status CheckUniqueKeys(const std::string& path, const YAML::Node& map) {
  std::set<std::string> seen;
  for (const auto& field : map) {
    ASSIGN_OR_RETURN(const std::string key, Scalar(path, field.first));
    if (!seen.insert(key).second) {
      return Malformed(path, field.first.Mark(), key + " is given twice");
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<NamedContext> ReadOne(const std::string& path,
                                     const std::string& home,
                                     const YAML::Node& node) {
  NamedContext context;
  if (!node.IsMap()) return Malformed(path, node.Mark(), "fields expected");
  RETURN_IF_ERROR(CheckUniqueKeys(path, node));
  for (const auto& field : node) {
    ASSIGN_OR_RETURN(const std::string key, Scalar(path, field.first));
    if (key == "description") {
      ASSIGN_OR_RETURN(context.description, Scalar(path, field.second));
    } else if (key == "tls") {
      ASSIGN_OR_RETURN(context.tls.enabled, ReadSwitch(path, field.second));
    } else if (key == "allow_plaintext") {
      ASSIGN_OR_RETURN(context.login.allow_plaintext,
                       ReadSwitch(path, field.second));
    } else if (const TlsField* tls = FindField(kTlsFields, key)) {
      ASSIGN_OR_RETURN(context.tls.*tls->member,
                       ReadField(path, home, field.second, tls->is_path));
    } else if (const LoginField* login = FindField(kLoginFields, key)) {
      ASSIGN_OR_RETURN(context.login.*login->member,
                       ReadField(path, home, field.second, login->is_path));
    } else if (key == "bootstrap" && field.second.IsScalar()) {
      context.bootstrap = absl::StrSplit(
          field.second.Scalar(), absl::ByAnyChar(", "), absl::SkipEmpty());
    } else if (key == "bootstrap" && field.second.IsSequence()) {
      for (const auto& item : field.second) {
        ASSIGN_OR_RETURN(std::string endpoint, Scalar(path, item));
        context.bootstrap.push_back(std::move(endpoint));
      }
    } else {
      return Malformed(path, field.first.Mark(),
                       absl::StrCat("unknown or invalid field ", key));
    }
  }
  return context;
}

absl::StatusOr<Contexts> ReadAll(const std::string& path,
                                 const std::string& home,
                                 const YAML::Node& root) {
  Contexts contexts;
  if (root.IsNull()) return contexts;
  if (!root.IsMap()) return Malformed(path, root.Mark(), "fields expected");
  RETURN_IF_ERROR(CheckUniqueKeys(path, root));
  for (const auto& field : root) {
    ASSIGN_OR_RETURN(const std::string key, Scalar(path, field.first));
    if (key == "current") {
      ASSIGN_OR_RETURN(contexts.current, Scalar(path, field.second));
    } else if (key == "previous") {
      ASSIGN_OR_RETURN(contexts.previous, Scalar(path, field.second));
    } else if (key == "contexts" &&
               (field.second.IsMap() || field.second.IsNull())) {
      RETURN_IF_ERROR(CheckUniqueKeys(path, field.second));
      for (const auto& entry : field.second) {
        ASSIGN_OR_RETURN(const std::string name, Scalar(path, entry.first));
        ASSIGN_OR_RETURN(contexts.named[name],
                         ReadOne(path, home, entry.second));
      }
    } else {
      return Malformed(path, field.first.Mark(),
                       absl::StrCat("unknown or invalid field ", key));
    }
  }
  return contexts;
}

absl::Status NoContext(const std::string& name, const Contexts& contexts) {
  std::vector<std::string> known;
  for (const auto& [key, context] : contexts.named) known.push_back(key);
  const std::string near = NearestName(name, known);
  return WithExitCode(
      MakeError(ErrorCode::kInvalidRequest,
                absl::StrCat("no context \"", name, "\""),
                near.empty() ? "barnabas context list"
                             : absl::StrCat("did you mean ", near, "?")),
      static_cast<int>(ExitCode::kNotFound));
}

absl::Status Unwritable(const std::string& path, const std::string& why) {
  return MakeError(ErrorCode::kDirectoryUnusable,
                   absl::StrCat("cannot write ", path, ": ", why),
                   "make the folder writable or set XDG_CONFIG_HOME");
}

}  // namespace

std::string Contexts::SelectionText() const {
  if (current.empty()) return "no context is selected now";
  const auto found = named.find(current);
  return absl::StrCat("context \"", current, "\" selected",
                      found == named.end()
                          ? ""
                          : "; its cluster is at " +
                                absl::StrJoin(found->second.bootstrap, ","));
}

absl::Status Contexts::Use(const std::string& name) {
  const std::string wanted = name == "-" ? previous : name;
  if (wanted.empty()) {
    return WithExitCode(
        MakeError(ErrorCode::kInvalidRequest, "there is no previous context",
                  "barnabas context list"),
        static_cast<int>(ExitCode::kNotFound));
  }
  RETURN_IF_ERROR(Get(wanted).status());
  if (wanted == current) return absl::OkStatus();
  previous = current;
  current = wanted;
  return absl::OkStatus();
}

absl::StatusOr<NamedContext> Contexts::Get(const std::string& name) const {
  const auto found = named.find(name);
  if (found == named.end()) return NoContext(name, *this);
  return found->second;
}

std::string Contexts::MoveAside(const std::string& name) {
  std::string unused = name + "-saved";
  for (int i = 2; named.contains(unused); ++i)
    unused = absl::StrCat(name, "-saved-", i);
  named[unused] = named.at(name);
  named.erase(name);
  if (current == name) current = unused;
  if (previous == name) previous = unused;
  return unused;
}

std::string OverrideWarning(const Environment& environment,
                            const std::string& selected) {
  std::vector<std::string> names;
  const auto add_if_set = [&](const char* name) {
    if (!environment(name).value_or("").empty()) names.emplace_back(name);
  };
  add_if_set("BARNABAS_BOOTSTRAP");
  if (environment("BARNABAS_CONTEXT").value_or(selected) != selected)
    names.emplace_back("BARNABAS_CONTEXT");
  if (names.empty() || selected.empty()) return "";
  // These belong to the other cluster, and would override the context next.
  for (const char* name : {"BARNABAS_TLS", "BARNABAS_CACERT", "BARNABAS_CERT",
                           "BARNABAS_KEY", "BARNABAS_SERVER_NAME"})
    add_if_set(name);
  for (const LoginField& field : kLoginFields) add_if_set(field.variable);
  return absl::StrCat("commands in this shell do not use the context \"",
                      selected, "\", because ", names.front(), " is \"",
                      environment(names.front()).value_or(""),
                      "\"; to use the context: unset ",
                      absl::StrJoin(names, " "));
}

std::string ContextsPath(const Environment& environment) {
  const std::optional<std::string> own = environment("XDG_CONFIG_HOME");
  if (own.has_value() && !own->empty()) {
    return absl::StrCat(*own, "/barnabas/contexts.yaml");
  }
  return absl::StrCat(environment("HOME").value_or("."),
                      "/.config/barnabas/contexts.yaml");
}

absl::StatusOr<Contexts> LoadContexts(const Environment& environment) {
  const std::string path = ContextsPath(environment);
  std::error_code error;
  if (!fs::exists(path, error)) return Contexts();
  ASSIGN_OR_RETURN(const std::string text, ReadTextFile(path));
  const absl::StatusOr<YAML::Node> root = config::LoadYamlDocument(text);
  std::string fault(root.status().message());
  if (root.ok()) {
    absl::StatusOr<Contexts> contexts =
        ReadAll(path, environment("HOME").value_or(""), *root);
    fault = config::TabFault(text);
    if (contexts.ok() || fault.empty()) return contexts;
  }
  return UsageError(absl::StrCat(path, ":", fault), "barnabas context edit");
}

absl::Status SaveContexts(const std::string& path, const Contexts& contexts) {
  Tree named = Tree::Object();
  for (const auto& [name, context] : contexts.named) {
    Tree list = Tree::List();
    for (const std::string& endpoint : context.bootstrap) {
      list.items.push_back(Tree::Text(endpoint));
    }
    Tree one = Tree::Object();
    one.Add("bootstrap", std::move(list));
    if (!context.description.empty()) {
      one.Add("description", Tree::Text(context.description));
    }
    if (context.tls.used()) one.Add("tls", Tree::Bool(true));
    for (const TlsField& field : kTlsFields) {
      const std::string& value = context.tls.*field.member;
      if (!value.empty()) one.Add(field.key, Tree::Text(value));
    }
    for (const LoginField& field : kLoginFields) {
      const std::string& value = context.login.*field.member;
      if (!value.empty()) one.Add(field.key, Tree::Text(value));
    }
    if (context.login.allow_plaintext)
      one.Add("allow_plaintext", Tree::Bool(true));
    named.Add(name, std::move(one));
  }
  Tree root = Tree::Object();
  root.Add("current", Tree::Text(contexts.current))
      .Add("previous", Tree::Text(contexts.previous))
      .Add("contexts", std::move(named));
  std::error_code error;
  fs::create_directories(fs::path(path).parent_path(), error);
  // A symbolic link stays one.
  const std::string target = fs::weakly_canonical(path, error);
  if (error) return Unwritable(path, error.message());
  const std::string temporary = target + ".new";
  std::ofstream file(temporary, std::ios::trunc);
  file << "# Written by `barnabas context`.\n" << ToYaml(root);
  file.close();
  if (!file) return Unwritable(temporary, "the write failed");
  fs::rename(temporary, target, error);
  return error ? Unwritable(path, error.message()) : absl::OkStatus();
}

absl::Status CheckContextName(const std::string& name) {
  const bool fits = std::all_of(name.begin(), name.end(), [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '.' ||
           c == '_' || c == '-';
  });
  if (!name.empty() && name[0] != '-' && fits && name.size() <= 64) {
    return absl::OkStatus();
  }
  return UsageError(
      absl::StrCat("\"", name, "\" is not a valid name for a context"),
      "letters, digits, '.', '_', '-'");
}

}  // namespace barnabas::cli
