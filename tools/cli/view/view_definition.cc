#include "tools/cli/view/view_definition.h"

#include <algorithm>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "re2/re2.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/sql/sql_syntax.h"

namespace barnabas::cli {
namespace {

// A conflict must not end the transaction, which belongs to the runner. The
// runner undoes the failed batch itself, so ABORT has the intended effect.
std::string WithoutRollback(const std::string& sql) {
  const RE2 resolution(
      R"((?i)( (insert|update) or| on conflict| raise \() rollback)");
  const std::vector<std::string_view> tokens = SqlTokens(sql);
  std::string result = sql;
  for (size_t i = 2; i < tokens.size(); ++i) {
    if (RE2::FullMatch(
            absl::StrCat(" ", AsAbsl(tokens[i - 2]), " ", AsAbsl(tokens[i - 1]),
                         " ", AsAbsl(tokens[i])),
            resolution))
      result.replace(tokens[i].data() - sql.data(), tokens[i].size(),
                     "ABORT   ");
  }
  return result;
}

}  // namespace

std::string CanonicalSql(const std::string& sql) {
  std::string text = " ";
  for (std::string_view token : SqlTokens(sql)) {
    const char first = token.front();
    if (token.size() > 1 && absl::StrContains("\"`[", first))
      token = token.substr(1, token.size() - 2);
    absl::StrAppend(&text,
                    first == '\'' ? std::string(token)
                                  : absl::AsciiStrToLower(AsAbsl(token)),
                    " ");
    constexpr std::string_view kOptional = " if not exists ";
    if (text.ends_with(kOptional))
      text.resize(text.size() - kOptional.size() + 1);
  }
  return text;
}

absl::Status InStatement(const absl::Status& status, std::string_view sql) {
  if (status.ok()) return status;
  return WithPrefix(
      status,
      absl::StrCat("in \"",
                   ToUtf8(sql.substr(0, std::min<size_t>(sql.find('\n'), 40))),
                   "...\""));
}

absl::StatusOr<ViewDefinition> ViewDefinition::Parse(
    const std::string& script) {
  ASSIGN_OR_RETURN(const auto statements, SplitStatements(script));
  ViewDefinition definition;
  for (const std::string& sql : statements) {
    if (RE2::PartialMatch(
            sql, R"((?i)^CREATE\s+(TABLE|INDEX|UNIQUE|VIEW|TRIGGER)\b)")) {
      definition.creations.push_back(WithoutRollback(sql));
    } else if (RE2::PartialMatch(
                   sql, R"((?i)^(INSERT|REPLACE|UPDATE|DELETE|WITH)\b)")) {
      definition.changes.push_back(WithoutRollback(sql));
    } else {
      return InStatement(
          UsageError("a view has only CREATE TABLE, INDEX, VIEW and TRIGGER, "
                     "and INSERT, UPDATE and DELETE",
                     "barnabas view run --help has an example"),
          sql);
    }
  }
  if (definition.changes.empty())
    return UsageError("the view has no INSERT, UPDATE or DELETE",
                      "end each statement with a semicolon; barnabas view run "
                      "--help has an example");
  return definition;
}

std::string ViewDefinition::Text() const {
  std::string text = absl::StrCat(absl::StrJoin(creations, "\n;\n"), "\n;\n",
                                  absl::StrJoin(changes, "\n;\n"), "\n;");
  for (const auto& [name, topic] :
       std::set(choices.aliases.begin(), choices.aliases.end()))
    absl::StrAppend(&text, "\n--table ", name, "=", topic);
  return text;
}

bool ViewDefinition::Matches(const std::string& text) const {
  // The aliases follow the last semicolon, in the form of comments.
  const auto canonical = [](const std::string& whole) {
    return CanonicalSql(whole) + whole.substr(whole.rfind(';') + 1);
  };
  return canonical(text) == canonical(Text());
}

}  // namespace barnabas::cli
