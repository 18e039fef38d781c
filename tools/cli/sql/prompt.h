// The prompt of `barnabas sql`, with line editing and a history.
//
// It loads libedit when it starts, so that other commands and the container
// image do not need that library. Without it, the terminal's own editing
// remains.
#ifndef BARNABAS_TOOLS_CLI_SQL_PROMPT_H_
#define BARNABAS_TOOLS_CLI_SQL_PROMPT_H_

#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "tools/cli/frame/session.h"

namespace barnabas::cli {

// Calls `run` with each statement or dot command, and prints its error. It ends
// at .quit or Ctrl-D.
absl::Status RunPrompt(Session& session,
                       absl::FunctionRef<absl::Status(const std::string&)> run);

// Whether the user has pressed Ctrl-C during the present statement of a prompt.
bool PromptWasInterrupted();

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_SQL_PROMPT_H_
