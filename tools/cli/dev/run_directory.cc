#include "tools/cli/dev/run_directory.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/file.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <optional>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/env/posix_file.h"
#include "tools/cli/dev/node_process.h"
#include "tools/cli/frame/exit_code.h"

namespace barnabas::cli {
namespace {

// Servers that are ending hold the lock or create files for a moment.
constexpr int kDirectoryAttemptsMax = 100;
constexpr int kDirectoryStepMs = 10;

absl::Status DirectoryConflict(const std::string& what, const char* hint) {
  return WithExitCode(MakeError(ErrorCode::kDirectoryLocked, what, hint),
                      static_cast<int>(ExitCode::kConflict));
}

absl::Status CannotUse(const std::string& path, absl::string_view why) {
  return MakeError(
      ErrorCode::kDirectoryUnusable,
      absl::StrCat("user ", geteuid(), " cannot keep a cluster in ", path, ": ",
                   why),
      "make that directory writable, or choose another one with --data");
}

bool IsLockedByRun(const std::string& data) {
  const int lock = ::open(RunLockFile(data).c_str(), O_RDONLY | O_CLOEXEC);
  if (lock < 0) return false;
  const bool locked = flock(lock, LOCK_SH | LOCK_NB) != 0;
  close(lock);
  return locked;
}

absl::Status KillNodesOfRun(const std::string& data) {
  ASSIGN_OR_RETURN(const std::optional<DevCluster> cluster, LoadCluster(data));
  if (!cluster.has_value()) return absl::OkStatus();
  for (const DevNode& node : cluster->nodes) {
    if (cluster->foreground) {
      KillNode(node);
    } else if (StateOf(node) != ProcessState::kDead) {
      return DirectoryConflict("a local cluster is running from " + data,
                               "barnabas dev stop, or choose another --data");
    }
  }
  return absl::OkStatus();
}

std::string TemporaryRoot(const DevEnvironment& environment) {
  for (const char* name : {"TEST_TMPDIR", "TMPDIR"}) {
    std::string root = environment(name).value_or("");
    if (!root.empty()) return root;
  }
  return "/tmp";
}

}  // namespace

std::string RunDirectory::PatternOf(const DevEnvironment& environment,
                                    const std::string& data) {
  return DataDirectory(data.empty()
                           ? TemporaryRoot(environment) + "/barnabas-dev-XXXXXX"
                           : data);
}

absl::StatusOr<std::unique_ptr<RunDirectory>> RunDirectory::Open(
    const Session& session, const std::string& data) {
  std::string path = PatternOf(session.world().environment, data);
  std::error_code error;
  if (!data.empty()) {
    std::filesystem::create_directories(path, error);
    if (error) return CannotUse(path, error.message());
  } else if (mkdtemp(path.data()) == nullptr) {
    return CannotUse(path, std::strerror(errno));
  }
  std::unique_ptr<RunDirectory> directory(new RunDirectory(path, data.empty()));
  absl::Status status = directory->Lock(session);
  // Servers of a killed run remain if this process took the lock before them.
  if (status.ok()) status = KillNodesOfRun(path);
  if (status.ok()) status = directory->StartCleanupProcess();
  if (status.ok()) return directory;
  if (data.empty()) status.Update(directory->Clean());
  return status;
}

RunDirectory::RunDirectory(std::string path, bool temporary)
    : path_(std::move(path)), temporary_(temporary) {}

RunDirectory::~RunDirectory() {
  // The process id is valid only while this process has not reaped it.
  if (cleanup_pid_ > 0 && waitpid(cleanup_pid_, nullptr, WNOHANG) == 0) {
    kill(cleanup_pid_, SIGKILL);
    TEMP_FAILURE_RETRY(waitpid(cleanup_pid_, nullptr, 0));
  }
  if (cleanup_socket_ >= 0) close(cleanup_socket_);
}

absl::Status RunDirectory::Lock(const Session& session) {
  for (int attempt = 1;; ++attempt) {
    auto lock = env::PosixFileSystem().Lock(RunLockFile(path_));
    if (lock.ok()) {
      lock_ = *std::move(lock);
      return absl::OkStatus();
    }
    if (CodeOf(lock.status()) != ErrorCode::kDirectoryLocked)
      return CannotUse(path_, lock.status().message());
    if (attempt == kDirectoryAttemptsMax ||
        session.interrupt().WaitFor(absl::Milliseconds(kDirectoryStepMs))) {
      return DirectoryConflict(
          std::string(lock.status().message()),
          "stop the other `barnabas dev run`, or choose another --data");
    }
  }
}

absl::Status RunDirectory::StartCleanupProcess() {
  int ends[2];
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
    return env::PosixError(errno, "socketpair", path_);
  cleanup_socket_ = ends[0];
  cleanup_pid_ = fork();
  if (cleanup_pid_ == 0) RunCleanupProcess(ends[1]);
  const int error = errno;
  close(ends[1]);
  return cleanup_pid_ < 0 ? env::PosixError(error, "fork", path_)
                          : absl::OkStatus();
}

void RunDirectory::RunCleanupProcess(int socket) const {
  setsid();
  prctl(PR_SET_NAME, "dev-run-cleanup");
  for (const int number : {SIGHUP, SIGINT, SIGTERM}) signal(number, SIG_IGN);
  // This process must hold neither the lock nor the pipes of the caller.
  dup2(socket, STDIN_FILENO);
  closefrom(STDOUT_FILENO);
  ProcessIdentity command;
  while (TEMP_FAILURE_RETRY(
             recv(STDIN_FILENO, &command, sizeof(command), MSG_WAITALL)) > 0) {
  }
  SignalProcessTree(command, SIGKILL);
  // The lock ensures that the nodes are not those of a later run.
  const int lock = ::open(RunLockFile(path_).c_str(), O_RDONLY | O_CLOEXEC);
  const bool unused = flock(lock, LOCK_SH) == 0 || temporary_;
  _exit(unused && Clean().ok() ? EXIT_SUCCESS : EXIT_FAILURE);
}

absl::Status RunDirectory::AddCommand(pid_t pid) const {
  const ProcessIdentity command{pid, StartTicksOf(pid)};
  if (send(cleanup_socket_, &command, sizeof(command), MSG_NOSIGNAL) < 0) {
    return env::PosixError(errno, "notify the cleanup process of", path_);
  }
  return absl::OkStatus();
}

absl::Status RunDirectory::Clean() const {
  absl::Status killed = KillNodesOfRun(path_);
  if (!temporary_) return killed;
  std::error_code error;
  for (int attempt = 0; attempt < kDirectoryAttemptsMax; ++attempt) {
    std::filesystem::remove_all(path_, error);
    if (!error) return killed;
    poll(nullptr, 0, kDirectoryStepMs);
  }
  return env::PosixError(error.value(), "remove", path_);
}

absl::Status CheckNoRunUses(const std::string& data) {
  if (!IsLockedByRun(data)) return absl::OkStatus();
  return DirectoryConflict(
      "`barnabas dev run` is using " + data,
      "stop that process with SIGTERM, or let its command end");
}

absl::Status CheckRunContinues(const DevCluster& cluster) {
  if (!cluster.foreground || IsLockedByRun(cluster.data))
    return absl::OkStatus();
  return DirectoryConflict(
      "the `barnabas dev run` of " + cluster.data + " has ended",
      "start the cluster again: barnabas dev run --data DIR");
}

}  // namespace barnabas::cli
