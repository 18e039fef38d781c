#include "metadata/access/caller.h"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "metadata/access/principal.h"
#include "proto/types/error.h"
#include "proto/types/text.h"

namespace barnabas::access {

absl::Status CheckBinding(const Login& login, const Caller& caller) {
  if (login.certificate.empty() || login.certificate == caller.certificate)
    return absl::OkStatus();
  return MakeError(
      ErrorCode::kUnauthenticated,
      absl::StrCat("the claim /cnf binds the token to a certificate, but the "
                   "connection has ",
                   caller.certificate.empty() ? "none" : "another one"),
      "connect with the certificate for which the token was issued, or get a "
      "new token");
}

Caller NodeCaller(int32_t id) {
  return {{.principal = absl::StrCat("Node:", id)}};
}

std::string ToHeader(const Caller& caller) {
  std::string header = absl::StrCat(
      caller.principal, "\n", caller.host, "\n",
      absl::StrReplaceAll(caller.client_name.substr(0, kNameBytesMax),
                          {{"\n", " "}}));
  for (const std::string& group : caller.groups)
    absl::StrAppend(&header, "\n", group);
  if (!caller.alias.empty()) absl::StrAppend(&header, "\n", caller.alias);
  return header;
}

absl::StatusOr<Caller> WithHeader(Caller caller, std::string_view header) {
  std::vector<std::string> lines = absl::StrSplit(ToUtf8(header), '\n');
  caller.principal = lines[0];
  if (!caller.IsNode() && !caller.principal.starts_with(kUserKind)) {
    return MakeError(
        ErrorCode::kInvalidRequest,
        absl::StrCat("the header ", kCallerHeader, " names no principal"),
        "send Node:ID, or leave the header out");
  }
  if (lines.size() < 3) return caller;
  if (!lines[1].empty()) caller.host = lines[1];
  caller.client_name = lines[2];
  if (lines.size() > 3 && lines.back().starts_with(kUserKind)) {
    caller.alias = lines.back();
    lines.pop_back();
  }
  caller.groups.assign(lines.begin() + 3, lines.end());
  return caller;
}

}  // namespace barnabas::access
