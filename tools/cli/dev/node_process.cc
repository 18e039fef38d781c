#include "tools/cli/dev/node_process.h"

#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <sys/auxv.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <deque>
#include <filesystem>
#include <fstream>
#include <optional>
#include <set>
#include <sstream>
#include <system_error>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"

namespace barnabas::cli {
namespace {

namespace fs = std::filesystem;

// The fields of /proc/PID/stat.
struct ProcStat {
  char state = 'X';
  int64_t parent = 0;
  int64_t session = 0;
  int64_t start_ticks = 0;
  int64_t resident_pages = 0;
};

std::optional<ProcStat> ReadStat(int64_t pid) {
  std::ifstream in(absl::StrCat("/proc/", pid, "/stat"));
  // The read fails if the process ends after the open. Unlike the iterators of
  // a stream, getline throws no exception then.
  std::string text;
  std::getline(in, text, '\0');
  // The name in parentheses may contain any character, so count the fields
  // after it.
  const size_t name_end = text.rfind(')');
  if (name_end == std::string::npos) return std::nullopt;
  std::istringstream rest(text.substr(name_end + 1));
  std::vector<std::string> fields;
  for (std::string field; rest >> field;) fields.push_back(field);
  // In proc(5), the state is field 3, the start time 22, the resident pages 24.
  if (fields.size() < 22) return std::nullopt;
  ProcStat stat;
  stat.state = fields[0][0];
  stat.parent = std::stoll(fields[1]);
  stat.session = std::stoll(fields[3]);
  stat.start_ticks = std::stoll(fields[19]);
  stat.resident_pages = std::stoll(fields[21]);
  return stat;
}

std::optional<ProcStat> StatOf(const DevNode& node) {
  if (node.pid <= 0) return std::nullopt;
  // Reaps the process if it is a child of this one.
  waitpid(static_cast<pid_t>(node.pid), nullptr, WNOHANG);
  std::optional<ProcStat> stat = ReadStat(node.pid);
  if (!stat.has_value() || stat->start_ticks != node.start_ticks) {
    return std::nullopt;
  }
  if (stat->state == 'Z' || stat->state == 'X') return std::nullopt;
  return stat;
}

bool IsProgram(const fs::path& path) {
  return ::access(path.c_str(), X_OK) == 0 && !fs::is_directory(path);
}

absl::Status CannotStart(const std::string& program, int error) {
  return MakeError(
      ErrorCode::kStorageError,
      absl::StrCat(program, " cannot be started: ", std::strerror(error)),
      "build the programs with tools/build");
}

}  // namespace

absl::StatusOr<std::string> FindProgram(const DevEnvironment& environment,
                                        const std::string& name) {
  std::error_code error;
  const fs::path self = fs::read_symlink("/proc/self/exe", error);
  if (!error && IsProgram(self.parent_path() / name)) {
    return (self.parent_path() / name).string();
  }
  // Bazel's runfiles are links to files in different directories.
  const fs::path link = reinterpret_cast<const char*>(getauxval(AT_EXECFN));
  if (IsProgram(link.parent_path() / name)) {
    return fs::absolute(link.parent_path() / name).string();
  }
  for (const auto& folder :
       absl::StrSplit(environment("PATH").value_or(""), ':')) {
    const fs::path path = fs::path(std::string(folder)) / name;
    if (!folder.empty() && IsProgram(path)) return path.string();
  }
  return MakeError(
      ErrorCode::kInvalidRequest,
      absl::StrCat("the program ", name, " is neither in the directory of ",
                   self.string(), " nor in PATH"),
      "build the programs with tools/build");
}

std::vector<char*> PointersTo(const std::vector<std::string>& words) {
  std::vector<char*> arguments;
  for (const std::string& word : words) {
    arguments.push_back(const_cast<char*>(word.c_str()));
  }
  arguments.push_back(nullptr);
  return arguments;
}

absl::Status Spawn(const std::vector<std::string>& words,
                   const std::string& log_file, DevNode* node) {
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null",
                                   O_RDONLY, 0);
  posix_spawn_file_actions_addopen(&actions, STDOUT_FILENO, log_file.c_str(),
                                   O_WRONLY | O_CREAT | O_APPEND, 0644);
  posix_spawn_file_actions_adddup2(&actions, STDOUT_FILENO, STDERR_FILENO);
  // A signal for this command (Ctrl-C) must not reach the cluster.
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSID);
  pid_t pid = 0;
  const int error = posix_spawn(&pid, words[0].c_str(), &actions, &attributes,
                                PointersTo(words).data(), environ);
  posix_spawn_file_actions_destroy(&actions);
  posix_spawnattr_destroy(&attributes);
  if (error != 0) return CannotStart(words[0], error);
  node->pid = pid;
  node->start_ticks = StartTicksOf(pid);
  return absl::OkStatus();
}

ProcessState StateOf(const DevNode& node) {
  const std::optional<ProcStat> stat = StatOf(node);
  if (!stat.has_value()) return ProcessState::kDead;
  return stat->state == 'T' ? ProcessState::kPaused : ProcessState::kRunning;
}

bool SignalNode(const DevNode& node, int signal) {
  if (!StatOf(node).has_value()) return false;
  return kill(static_cast<pid_t>(node.pid), signal) == 0;
}

void KillNode(const DevNode& node) {
  // A zombie is included, because its other threads may still run.
  if (node.start_ticks == 0 || StartTicksOf(node.pid) != node.start_ticks)
    return;
  kill(static_cast<pid_t>(node.pid), SIGKILL);
  TEMP_FAILURE_RETRY(waitpid(static_cast<pid_t>(node.pid), nullptr, 0));
}

int64_t StartTicksOf(int64_t pid) {
  return ReadStat(pid).value_or(ProcStat()).start_ticks;
}

std::vector<ProcessIdentity> SignalProcessTree(ProcessIdentity process,
                                               int signal) {
  const auto [pid, start_ticks] = process;
  const std::optional<ProcStat> root = ReadStat(pid);
  if (!root.has_value() || root->start_ticks != start_ticks) return {};
  // A stopped process starts no further children, and remains their parent.
  kill(static_cast<pid_t>(pid), SIGSTOP);
  std::set<int64_t> tree = {pid};
  for (size_t known = 0; known != tree.size();) {
    known = tree.size();
    std::error_code error;
    for (fs::directory_iterator entry("/proc", error), end; entry != end;
         entry.increment(error)) {
      pid_t other = 0;
      if (!absl::SimpleAtoi(entry->path().filename().string(), &other))
        continue;
      const std::optional<ProcStat> stat = ReadStat(other);
      if (stat.has_value() && stat->session == root->session &&
          tree.contains(stat->parent) && kill(other, SIGSTOP) == 0) {
        tree.insert(other);
      }
    }
  }
  std::vector<ProcessIdentity> members;
  for (const int64_t member : tree) {
    members.push_back({member, StartTicksOf(member)});
    kill(static_cast<pid_t>(member), signal);
    kill(static_cast<pid_t>(member), SIGCONT);
  }
  return members;
}

std::string TailOf(const std::string& path, int lines) {
  std::ifstream in(path);
  std::deque<std::string> last;
  for (std::string line; std::getline(in, line);) {
    last.push_back(std::move(line));
    if (static_cast<int>(last.size()) > lines) last.pop_front();
  }
  std::string text;
  for (const std::string& line : last) absl::StrAppend(&text, line, "\n");
  return text;
}

int64_t MemoryOf(const DevNode& node) {
  const std::optional<ProcStat> stat = StatOf(node);
  return stat.has_value() ? stat->resident_pages * sysconf(_SC_PAGESIZE) : 0;
}

}  // namespace barnabas::cli
