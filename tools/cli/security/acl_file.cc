// ParseAclFile of acl_flags.h.
#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "google/protobuf/util/json_util.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/output/json_reader.h"
#include "tools/cli/security/acl_flags.h"

namespace barnabas::cli {
namespace {

using AclList = std::vector<access::Acl>;

constexpr char kAclFileHint[] =
    "write lines such as --allow User:billing --producer --topic orders, or "
    "use the output of acl suggest or of acl list -o json";

// Splits a line as a shell does, with quotes, backslashes and comments.
absl::StatusOr<std::vector<std::string>> SplitShellWords(
    std::string_view line) {
  std::vector<std::string> words;
  bool in_word = false;
  char quote = '\0';
  for (size_t i = 0; i < line.size(); ++i) {
    const char letter = line[i];
    if (quote == '\0' && absl::ascii_isspace(letter)) {
      in_word = false;
      continue;
    }
    if (!in_word && letter == '#') break;
    if (!in_word) words.emplace_back();
    in_word = true;
    const std::string_view rest = line.substr(i);
    if (quote != '\0' && letter == quote) {
      quote = '\0';
    } else if (quote != '\0') {
      words.back() += letter;
    } else if (letter == '\'' || letter == '"') {
      quote = letter;
    } else if (rest.starts_with("\u2018") || rest.starts_with("\u201c") ||
               rest.starts_with("\u00a0")) {
      return UsageError("it has a typographic quote or a no-break space",
                        "use ' and ordinary spaces");
    } else if (rest == "\\") {
      return UsageError("it ends with a backslash", "join the lines");
    } else {
      words.back() += letter == '\\' ? line[++i] : letter;
    }
  }
  if (quote != '\0') return UsageError("a quote is not closed", kAclFileHint);
  return words;
}

absl::Status AddFlagLine(std::string_view line, AclList* acls) {
  ASSIGN_OR_RETURN(const auto words, SplitShellWords(line));
  // The latter is the header of `acl suggest`.
  if (words.empty() || words == std::vector<std::string>{"ACL", "REASON"})
    return absl::OkStatus();
  AclFlags flags;
  const std::vector<Flag> table = AclFlagTable(&flags, /*filter=*/false);
  for (size_t i = 0; i < words.size(); ++i) {
    std::pair<std::string, std::string> parts =
        absl::StrSplit(words[i], absl::MaxSplits('=', 1));
    auto& [name, value] = parts;
    const auto flag = std::ranges::find(table, name, &Flag::names);
    if (flag == table.end()) {
      return UsageError(absl::StrCat("\"", ToUtf8(name.substr(0, 60)),
                                     "\" is not a flag of an ACL"),
                        kAclFileHint);
    }
    if (!flag->value.empty() && name == words[i] && i + 1 < words.size() &&
        !words[i + 1].starts_with("--"))
      value = words[++i];
    if (flag->value.empty() != value.empty()) {
      return UsageError(
          name + (value.empty() ? " needs a value" : " takes no value"),
          kAclFileHint);
    }
    RETURN_IF_ERROR(WithPrefix(flag->set(value), name));
  }
  ASSIGN_OR_RETURN(const AclList named, AclsOf(flags));
  acls->insert(acls->end(), named.begin(), named.end());
  return absl::OkStatus();
}

absl::Status AddJsonAcl(std::string_view json, AclList* acls) {
  v1::Acl message;
  const auto parsed =
      google::protobuf::util::JsonStringToMessage(std::string(json), &message);
  if (!parsed.ok())
    return UsageError(std::string(parsed.message()), kAclFileHint);
  ASSIGN_OR_RETURN(acls->emplace_back(), access::AclFrom(message));
  return absl::OkStatus();
}

// `json` is an ACL, a list of them, or an object with such a list.
absl::Status AddJsonAcls(std::string_view json, AclList* acls) {
  std::string_view list = json;
  RETURN_IF_ERROR(ForEachJsonItem(
      json, [&](const std::string& name, std::string_view item) {
        if (name == "acls") list = item;
        return absl::OkStatus();
      }));
  if (KindOfJson(list) != Tree::Kind::kList) return AddJsonAcl(json, acls);
  return ForEachJsonItem(list, [&](const std::string&, std::string_view item) {
    const std::string place = absl::StrCat("ACL ", acls->size() + 1);
    return WithPrefix(AddJsonAcl(item, acls), place);
  });
}

absl::Status AddAclFile(std::string_view text, AclList* acls) {
  const std::string_view start =
      AsStd(absl::StripAsciiWhitespace(AsAbsl(text)));
  const bool json = start.starts_with('{') || start.starts_with('[');
  if (json) {
    const absl::StatusOr<std::string_view> whole = CheckJson(text);
    if (whole.ok()) return AddJsonAcls(*whole, acls);
    if (!CheckJson(start.substr(0, start.find_first_of("\r\n"))).ok())
      return whole.status();
  }
  const std::string lines =
      absl::StrReplaceAll(AsAbsl(text), {{"\r\n", "\n"}, {"\r", "\n"}});
  int number = 0;
  for (const absl::string_view line : absl::StrSplit(lines, '\n')) {
    ++number;
    if (absl::StripAsciiWhitespace(line).empty()) continue;
    RETURN_IF_ERROR(WithPrefix(
        json ? AddJsonAcl(AsStd(line), acls) : AddFlagLine(AsStd(line), acls),
        absl::StrCat("line ", number)));
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<AclList> ParseAclFile(std::string_view text) {
  // A failed command before a pipe must not look like a list without ACLs.
  if (text.empty()) return UsageError("it is empty", kAclFileHint);
  AclList acls;
  RETURN_IF_ERROR(AsUsageError(AddAclFile(text, &acls)));
  return acls;
}

}  // namespace barnabas::cli
