#include "tools/cli/frame/write_flags.h"

#include "absl/strings/str_cat.h"
#include "proto/types/status_macros.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/output/document.h"

namespace barnabas::cli {
namespace {

absl::Status NotImplementedBy(const std::string& path, const char* flag,
                              const std::string& hint) {
  return UsageError(
      absl::StrCat("\"", path, "\" has no ", flag, "; nothing was changed"),
      hint);
}

}  // namespace

const Writes* WritesOf(const Command& command) {
  if (!command.writes.has_value()) return nullptr;
  const Writes& writes = *command.writes;
  return !writes.applies || writes.applies() ? &writes : nullptr;
}

absl::Status CheckWriteFlags(const Writes& writes, const GlobalFlags& flags,
                             const std::string& path) {
  if (!flags.writes.dry_run.empty() && !writes.dry_run) {
    return NotImplementedBy(path, "--dry-run",
                            writes.instead_of_dry_run.empty()
                                ? path + " --help describes what it changes"
                                : writes.instead_of_dry_run);
  }
  if (!flags.form.shape.filter.empty()) {
    return NotImplementedBy(
        path, "--filter",
        "name the objects to change; a list command with --filter and -o name "
        "prints their names");
  }
  if (flags.writes.expect_version.has_value() && !writes.expect_version) {
    return NotImplementedBy(
        path, "--expect-version",
        "omit it; topic alter, topic delete and config check versions");
  }
  if (flags.watch > absl::ZeroDuration() && !writes.repeat) {
    return UsageError("--watch is only for commands that read");
  }
  return CheckForm(flags.form, writes.columns);
}

std::vector<std::string> FlagsWithoutEffect(const Writes& writes,
                                            const GlobalFlags& flags) {
  std::vector<std::string> names;
  if (flags.writes.if_exists && !writes.if_exists) {
    names.emplace_back("--if-exists");
  }
  if (flags.writes.if_not_exists && !writes.if_not_exists) {
    names.emplace_back("--if-not-exists");
  }
  if (flags.regex && !writes.regex) names.emplace_back("--regex");
  return names;
}

std::vector<std::string> ImplementedFlags(const Writes& writes) {
  std::vector<std::string> names;
  if (writes.dry_run) names.emplace_back("--dry-run");
  if (writes.expect_version) names.emplace_back("--expect-version");
  if (writes.if_exists) names.emplace_back("--if-exists");
  if (writes.if_not_exists) names.emplace_back("--if-not-exists");
  if (writes.regex) names.emplace_back("--regex");
  return names;
}

}  // namespace barnabas::cli
