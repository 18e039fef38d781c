#include "tools/cli/sql/prompt.h"

#include <dlfcn.h>
#include <sqlite3.h>

#include <atomic>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <iostream>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "proto/types/status_macros.h"
#include "re2/re2.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/frame/error_text.h"
#include "tools/cli/frame/session.h"

namespace barnabas::cli {
namespace {

// A signal handler has no argument for its state.
std::atomic<bool> prompt_interrupted = false;

class LineEditor {
 public:
  explicit LineEditor(Session* session) : session_(*session) {
    if (library_ == nullptr) {
      session_.WarnOnce("there is no history; install the package libedit2");
      return;
    }
    Call<int>("rl_initialize");
    Call<void>("stifle_history", 1000);
    const auto& environment = session_.world().environment;
    const std::string folder =
        environment("XDG_STATE_HOME")
            .value_or(environment("HOME").value_or("") + "/.local/state") +
        "/barnabas";
    history_ = folder + "/sql_history";
    // Remember reports it if the file is unusable.
    std::error_code ignored;
    std::filesystem::create_directories(folder, ignored);
    Call<int>("read_history", history_.c_str());
  }

  // Returns nothing at the end of the input and after a signal.
  std::optional<std::string> Read(const char* prompt) {
    if (library_ == nullptr) {
      std::string line = session_.world().ask(prompt);
      if (std::cin) return line;
      std::cin.clear();
      return std::nullopt;
    }
    const std::unique_ptr<char, decltype(&std::free)> line(
        Call<char*>("readline", prompt), std::free);
    if (line == nullptr) return std::nullopt;
    return line.get();
  }

  void Remember(const std::string& text) {
    if (library_ == nullptr) return;
    Call<int>("add_history", text.c_str());
    // libedit creates the file for its owner alone.
    if (const int fault = Call<int>("write_history", history_.c_str()))
      session_.WarnOnce(absl::StrCat("the history is not saved in ", history_,
                                     ": ", std::strerror(fault)));
  }

 private:
  template <typename Result, typename... Arguments>
  Result Call(const char* name, Arguments... arguments) {
    return reinterpret_cast<Result (*)(Arguments...)>(dlsym(library_, name))(
        arguments...);
  }

  Session& session_;
  void* const library_ = dlopen("libedit.so.2", RTLD_NOW);
  std::string history_;
};

}  // namespace

bool PromptWasInterrupted() { return prompt_interrupted; }

absl::Status RunPrompt(
    Session& session, absl::FunctionRef<absl::Status(const std::string&)> run) {
  // Without SA_RESTART, Ctrl-C also ends the reading of a line.
  struct sigaction action {};
  action.sa_handler = [](int) { prompt_interrupted = true; };
  sigaction(SIGINT, &action, nullptr);
  session.PrintLine(
      "Each topic is a table. Statements end with a semicolon.\nAlso: .tables  "
      " .schema TOPIC   .quit");
  LineEditor editor(&session);
  std::string text;
  while (true) {
    prompt_interrupted = false;
    const auto line = editor.Read(text.empty() ? "sql> " : "...> ");
    if (!line.has_value()) {
      session.PrintLine("");
      if (!prompt_interrupted) return absl::OkStatus();
      text.clear();
      continue;
    }
    text = text.empty() ? std::string(absl::StripLeadingAsciiWhitespace(*line))
                        : absl::StrCat(text, "\n", *line);
    if (RE2::FullMatch(text, R"((?i)(\.?(quit|exit)|[.\\]q)[\s;]*)"))
      return absl::OkStatus();
    if (!text.starts_with('.') && !sqlite3_complete(text.c_str())) continue;
    editor.Remember(text);
    const absl::Status status =
        Explained(session, run(std::exchange(text, "")));
    session.world().err->Write(ErrorText(status, "", false));
    RETURN_IF_ERROR(session.world().err->Flush());
  }
}

}  // namespace barnabas::cli
