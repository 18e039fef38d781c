#include "tools/cli/man/commands.h"

#include <cerrno>
#include <filesystem>
#include <fstream>
#include <memory>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "proto/types/status_macros.h"
#include "storage/env/posix_file.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/session.h"
#include "tools/cli/frame/values.h"
#include "tools/cli/man/manual.h"

namespace barnabas::cli {
namespace {

// The last second of the year 9999.
constexpr int64_t kEpochSecondsMax = 253'402'300'799;

absl::StatusOr<absl::Time> DateOfPages(const Session& session) {
  const std::string epoch =
      session.world().environment("SOURCE_DATE_EPOCH").value_or("");
  if (epoch.empty()) return session.clock().Wall();
  const auto seconds = ParseInteger(epoch, 0, kEpochSecondsMax);
  RETURN_IF_ERROR(WithPrefix(seconds.status(), "SOURCE_DATE_EPOCH"));
  return absl::FromUnixSeconds(*seconds);
}

absl::Status RunMan(Session& session, const std::string& folder) {
  ASSIGN_OR_RETURN(const absl::Time date, DateOfPages(session));
  const Manual manual = ManualOf(session.root(), date);
  if (session.dry_run()) {
    session.PrintDone(
        absl::StrCat("would write ", manual.size(), " pages to ", folder));
    return absl::OkStatus();
  }
  std::error_code error;
  std::filesystem::create_directories(folder, error);
  if (error) return env::PosixError(error.value(), "create", folder);
  for (const auto& [name, text] : manual) {
    const std::string path = absl::StrCat(folder, "/", name);
    std::ofstream file(path, std::ios::trunc);
    file << text << std::flush;
    if (!file) return env::PosixError(errno, "write", path);
  }
  session.PrintLine(
      absl::StrCat("wrote ", manual.size(), " pages to ", folder));
  return absl::OkStatus();
}

}  // namespace

Command ManCommand() {
  auto folder = std::make_shared<std::string>();
  Command command{.name = "man",
                  .summary = "Write a manual page for each command"};
  command.details =
      "The pages have the date of SOURCE_DATE_EPOCH, or today's.\n\n"
      "Example: barnabas man ~/.local/share/man/man1; man barnabas-produce";
  command.writes = Writes{.dry_run = true};
  command.arguments = {
      {.name = "DIR",
       .help = "Folder for the pages; it is created if necessary.",
       .set = SetText(folder.get()),
       .completes = CompletionKind::kFile}};
  command.run = [folder](Session& session) { return RunMan(session, *folder); };
  return command;
}

}  // namespace barnabas::cli
