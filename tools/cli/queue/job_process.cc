#include "tools/cli/queue/job_process.h"

#include <fcntl.h>
#include <poll.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "client/queue/lease_table.h"
#include "glog/logging.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/env/system_clock.h"
#include "tools/cli/frame/exit_code.h"

namespace barnabas::cli {
namespace {

// How often limits are checked. The shorter time applies if the kernel has no
// descriptors for processes, and so cannot report the end of the command.
constexpr int kJobCheckMs = 50;
constexpr int kJobCheckWithoutDescriptorMs = 2;
// Shorter commands do not pay for a look at their signal handlers.
constexpr absl::Duration kFirstLook = absl::Milliseconds(20);
// A child of the command may write forever. A pipe holds at most 1 MiB.
constexpr int kReadsAfterExitMax = 64;

class JobDescriptor {
 public:
  explicit JobDescriptor(int number) : number_(number) {}
  JobDescriptor(const JobDescriptor&) = delete;
  JobDescriptor& operator=(const JobDescriptor&) = delete;
  ~JobDescriptor() { Close(); }

  // Negative if it is not open.
  int number() const { return number_; }
  void Close() {
    if (number_ >= 0) close(std::exchange(number_, -1));
  }

 private:
  int number_;
};

// Keeps the beginning of the last line that is not blank.
class LastLine {
 public:
  void Add(std::string_view bytes) {
    for (const char byte : bytes) {
      if (byte == '\n' || byte == '\r') {
        ended_ = true;
        continue;
      }
      if (ended_ && absl::ascii_isspace(byte)) continue;
      if (std::exchange(ended_, false)) text_.clear();
      // The worker cuts the reason between two characters.
      if (text_.size() < 2 * client::kQueueTextBytesMax) text_.push_back(byte);
    }
  }
  std::string text() const {
    return std::string(absl::StripTrailingAsciiWhitespace(text_));
  }

 private:
  std::string text_;
  bool ended_ = true;
};

absl::Status CannotStart(const std::string& program, int error) {
  const char* hint = "check the limits of this process, or lower -j";
  if (error == ENOENT || error == EACCES) {
    hint =
        "check its name, its permissions and its #! line; for a line of the "
        "shell, write -- sh -c 'LINE'";
  } else if (error == ENOEXEC) {
    hint = "begin a script with a line such as #!/bin/sh";
  }
  return WithExitCode(
      MakeError(
          ErrorCode::kInvalidRequest,
          absl::StrCat("the command \"", program, "\" cannot be started: ",
                       std::generic_category().message(error)),
          hint),
      error == ENOENT ? 127 : 126);
}

// Returns 0 or the value of errno.
int WriteWhole(int descriptor, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t count = write(descriptor, bytes.data(), bytes.size());
    if (count < 0 && errno != EINTR) return errno;
    if (count > 0) bytes.remove_prefix(count);
  }
  return 0;
}

std::vector<char*> SpawnList(std::vector<std::string>& words) {
  std::vector<char*> pointers;
  pointers.reserve(words.size() + 1);
  for (std::string& word : words) pointers.push_back(word.data());
  pointers.push_back(nullptr);
  return pointers;
}

absl::StatusOr<pid_t> SpawnJob(std::vector<std::string> words,
                               std::vector<std::string> variables, int input,
                               int errors) {
  posix_spawn_file_actions_t actions;
  posix_spawnattr_t attributes;
  sigset_t none;
  sigemptyset(&none);
  CHECK(posix_spawn_file_actions_init(&actions) == 0 &&
        posix_spawn_file_actions_adddup2(&actions, input, STDIN_FILENO) == 0 &&
        posix_spawn_file_actions_adddup2(&actions, errors, STDERR_FILENO) ==
            0 &&
        posix_spawnattr_init(&attributes) == 0 &&
        posix_spawnattr_setsigmask(&attributes, &none) == 0 &&
        posix_spawnattr_setflags(
            &attributes, POSIX_SPAWN_SETSID | POSIX_SPAWN_SETSIGMASK) == 0)
      << "the descriptors and flags of a job are valid";
  pid_t pid = 0;
  const int error =
      posix_spawnp(&pid, words.front().c_str(), &actions, &attributes,
                   SpawnList(words).data(), SpawnList(variables).data());
  posix_spawn_file_actions_destroy(&actions);
  posix_spawnattr_destroy(&attributes);
  if (error != 0) return CannotStart(words.front(), error);
  return pid;
}

// A command that has begun.
class RunningJob {
 public:
  RunningJob(const JobCommand* command, pid_t pid, JobDescriptor* errors)
      : command_(*command), pid_(pid), errors_(*errors) {}

  client::Settlement Await() {
    const JobDescriptor process(
        static_cast<int>(syscall(SYS_pidfd_open, pid_, 0)));
    siginfo_t end{};
    while (true) {
      // The process stays a zombie, so that no other group gets its number.
      CHECK_EQ(waitid(P_PID, pid_, &end, WEXITED | WNOHANG | WNOWAIT), 0)
          << "only this thread waits for the command";
      if (end.si_pid != 0) break;
      EnforceLimits();
      LookForHandler();
      std::array<pollfd, 2> events = {
          {{errors_.number(), POLLIN, 0}, {process.number(), POLLIN, 0}}};
      poll(events.data(), events.size(),
           process.number() >= 0 ? kJobCheckMs : kJobCheckWithoutDescriptorMs);
      TryCopyErrors();
    }
    if (!terminated_.has_value() && MayBeInterrupted(end)) {
      // A job that may have succeeded must not become a dead letter.
      terminated_ = end.si_code == CLD_EXITED && end.si_status == 0
                        ? client::Settlement::Return()
                        : command_.stopped;
    }
    if (terminated_.has_value()) kill(-pid_, SIGKILL);
    waitpid(pid_, nullptr, 0);
    for (int i = 0; i < kReadsAfterExitMax; ++i) {
      if (!TryCopyErrors()) break;
    }
    return SettlementOf(end);
  }

 private:
  bool TryCopyErrors() {
    pollfd event{errors_.number(), POLLIN, 0};
    if (poll(&event, 1, 0) <= 0) return false;
    std::array<char, 16 * size_t{1024}> buffer;
    const ssize_t count = read(errors_.number(), buffer.data(), buffer.size());
    if (count <= 0) {
      errors_.Close();
      return false;
    }
    const std::string_view bytes(buffer.data(), count);
    last_line_.Add(bytes);
    // A full or closed log is no reason to fail the record, and there is no
    // other place to report it.
    WriteWhole(command_.error_output, bytes);
    return true;
  }

  // Some programs, such as Python, remove their handlers before they exit.
  void LookForHandler() {
    const absl::Duration now = clock_.Monotonic();
    if (handles_signal_ || now < look_at_) return;
    handles_signal_ = HandlesTermination(pid_).value_or(false);
    look_at_ =
        now + std::clamp((now - began_) / 4, kFirstLook, absl::Seconds(1));
  }

  bool MayBeInterrupted(const siginfo_t& end) const {
    const SignalReach reach = command_.find_reach == nullptr
                                  ? SignalReach::kNobody
                                  : command_.find_reach();
    if (reach == SignalReach::kNobody) return false;
    if (end.si_code != CLD_EXITED) return end.si_status == SIGTERM;
    if (end.si_status == kRejectExitCode) return false;
    // A command without a handler would usually have died of the signal.
    return reach == SignalReach::kAllProcesses || handles_signal_ ||
           HandlesTermination(pid_).value_or(true);
  }

  void EnforceLimits() {
    const absl::Duration now = clock_.Monotonic();
    if (terminated_.has_value()) {
      if (now >= kill_at_) kill(-pid_, SIGKILL);
      return;
    }
    if (now - began_ >= command_.time_limit) {
      terminated_ = client::Settlement::Release(
          std::nullopt, absl::StrCat("the time limit of ",
                                     absl::FormatDuration(command_.time_limit),
                                     " has passed"));
    } else if (command_.cancelled != nullptr && *command_.cancelled) {
      terminated_ = command_.stopped;
    } else {
      return;
    }
    kill(-pid_, SIGTERM);
    kill_at_ = now + command_.kill_delay;
  }

  client::Settlement SettlementOf(const siginfo_t& end) const {
    // Many programs exit with 0 after SIGTERM, although work remains.
    if (terminated_.has_value()) return *terminated_;
    const bool exited = end.si_code == CLD_EXITED;
    if (exited && end.si_status == 0) return client::Settlement::Accept();
    std::string reason = last_line_.text();
    if (reason.empty())
      reason = absl::StrCat(exited ? "exit code " : "signal ", end.si_status);
    if (exited && end.si_status == kRejectExitCode)
      return client::Settlement::Reject(std::move(reason));
    return client::Settlement::Release(std::nullopt, std::move(reason));
  }

  const JobCommand& command_;
  const pid_t pid_;
  const env::SystemClock clock_;
  const absl::Duration began_ = clock_.Monotonic();

  JobDescriptor& errors_;
  LastLine last_line_;
  // The result, once the command has got SIGTERM.
  std::optional<client::Settlement> terminated_;
  absl::Duration kill_at_;
  // Whether the command has had a handler for SIGTERM, and when to look again.
  bool handles_signal_ = false;
  absl::Duration look_at_ = began_ + kFirstLook;
};

}  // namespace

absl::Status CheckProgram(const std::string& program, const std::string& path) {
  std::vector<std::string> files = {program};
  if (program.find('/') == std::string::npos) {
    files = absl::StrSplit(path, ':');
    for (std::string& file : files)
      absl::StrAppend(&file, file.empty() ? "" : "/", program);
  }
  int error = ENOENT;
  for (const std::string& file : files) {
    struct stat found {};
    if (program.empty() || stat(file.c_str(), &found) != 0) continue;
    if (S_ISREG(found.st_mode) && ::access(file.c_str(), X_OK) == 0)
      return absl::OkStatus();
    error = EACCES;
  }
  return CannotStart(program, error);
}

absl::StatusOr<client::Settlement> RunJob(const JobCommand& command,
                                          std::vector<std::string> variables,
                                          std::string_view input) {
  const std::string& program = command.words.front();
  JobDescriptor file(memfd_create("record", MFD_CLOEXEC));
  if (file.number() < 0) return CannotStart(program, errno);
  if (const int error = WriteWhole(file.number(), input); error != 0)
    return CannotStart(program, error);
  std::array<int, 2> ends{};
  if (lseek(file.number(), 0, SEEK_SET) != 0 ||
      pipe2(ends.data(), O_CLOEXEC) != 0) {
    return CannotStart(program, errno);
  }
  JobDescriptor errors(ends[0]);
  JobDescriptor errors_of_command(ends[1]);
  ASSIGN_OR_RETURN(const pid_t pid,
                   SpawnJob(command.words, std::move(variables), file.number(),
                            errors_of_command.number()));
  file.Close();
  errors_of_command.Close();
  return RunningJob(&command, pid, &errors).Await();
}

}  // namespace barnabas::cli
