// ApiCall: an admitted request to the API of the console.
//
// Each reply consists of lines of JSON. A line with "error" ends it.
#ifndef BARNABAS_TOOLS_CLI_CONSOLE_API_CALL_H_
#define BARNABAS_TOOLS_CLI_CONSOLE_API_CALL_H_

#include <map>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "client/admin/admin.h"
#include "client/serving/web_server.h"
#include "proto/types/error.h"
#include "proto/types/text.h"
#include "tools/cli/frame/error_text.h"
#include "tools/cli/output/tree.h"

namespace barnabas::cli {

struct ApiCall {
  // Both have the identity of the user.
  client::Admin& admin;
  client::ClientOptions options;
  rpc::WebReply& reply;
  // The top-level fields of the body. Objects and lists stay JSON.
  std::map<std::string, std::string> fields = {};

  // Empty if it is missing.
  std::string Field(const std::string& name) const {
    const auto found = fields.find(name);
    return found == fields.end() ? "" : found->second;
  }
};

// Returns {"KIND":{"code":...,"message":...,"hint":...}} and a line feed.
inline std::string StatusLine(const char* kind, const absl::Status& status) {
  std::string hint = HintOf(status);
  if (hint.empty() && absl::IsUnavailable(status))
    hint = "check that the nodes run; barnabas cluster health names the cause";
  // This advice is for programs.
  if (hint.starts_with("seek")) hint = "load the page again";
  Tree error = Tree::Object();
  error.Add("code", Tree::Text(ReasonOf(status)))
      .Add("message", Tree::Text(ToUtf8(AsStd(status.message()))))
      .Add("hint", Tree::Text(ToUtf8(hint)));
  return ToJson(Tree::Object().Add(kind, std::move(error)), false) + "\n";
}

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_CONSOLE_API_CALL_H_
