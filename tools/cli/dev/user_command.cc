#include "tools/cli/dev/user_command.h"

#include <poll.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstring>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "proto/types/error.h"
#include "tools/cli/dev/dev_certificates.h"
#include "tools/cli/dev/node_process.h"
#include "tools/cli/frame/exit_code.h"

namespace barnabas::cli {
namespace {

constexpr int kNotExecutableCode = 126;
constexpr int kNotFoundCode = 127;
constexpr int kGraceMs = 5000;
constexpr int kGraceStepMs = 10;

// The beginnings of the entries of the environment that a command does not
// inherit.
constexpr std::string_view kOtherClusterVariables[] = {
    "BARNABAS_ALLOW_PLAINTEXT=",
    "BARNABAS_BOOTSTRAP=",
    "BARNABAS_CACERT=",
    "BARNABAS_CERT=",
    "BARNABAS_CONTEXT=",
    "BARNABAS_DEV_",
    "BARNABAS_KEY=",
    "BARNABAS_PASSWORD_FILE=",
    "BARNABAS_SERVER_NAME=",
    "BARNABAS_TLS=",
    "BARNABAS_TOKEN=",
    "BARNABAS_TOKEN_FILE=",
    "BARNABAS_USER=",
    "KAFKA_BOOTSTRAP_SERVERS=",
    "SCHEMA_REGISTRY_URL="};

// These are global, because a signal handler has no object.
std::atomic<pid_t> forwarding_target = 0;
std::atomic<bool> stop_requested = false;

void ForwardSignal(int number, siginfo_t* origin, void* /*context*/) {
  const pid_t target = forwarding_target;
  if (target == 0) return;
  if (number != SIGUSR1 && number != SIGUSR2) stop_requested = true;
  const int saved_errno = errno;
  // A terminal sends Ctrl-C to the whole process group, and many programs skip
  // their cleanup after a second one. A hangup may reach only this process.
  const bool received = origin->si_code == SI_KERNEL && number != SIGHUP &&
                        getpgid(target) == getpgrp();
  if (!received) kill(target, number);
  errno = saved_errno;
}

std::vector<std::string> EnvironmentFor(const DevCluster& cluster) {
  std::vector<std::string> entries;
  for (char** each = environ; *each != nullptr; ++each) {
    const std::string_view entry = *each;
    if (std::ranges::none_of(
            kOtherClusterVariables,
            [&](std::string_view name) { return entry.starts_with(name); })) {
      entries.emplace_back(entry);
    }
  }
  for (const auto& [name, value] : ClientVariables(cluster))
    entries.push_back(absl::StrCat(name, "=", value));
  return entries;
}

}  // namespace

std::map<std::string, std::string> ClientVariables(const DevCluster& cluster) {
  std::map<std::string, std::string> variables = {
      {"BARNABAS_BOOTSTRAP", absl::StrJoin(cluster.Bootstrap(), ",")},
      {"KAFKA_BOOTSTRAP_SERVERS", cluster.KafkaBootstrap()},
      {"SCHEMA_REGISTRY_URL", cluster.SchemaRegistryUrl()},
      {kDevDataVariable, cluster.data}};
  if (cluster.tls) {
    const client::TlsOptions tls = ClientTlsOf(cluster);
    variables.insert({{"BARNABAS_TLS", "true"},
                      {"BARNABAS_CACERT", tls.ca_file},
                      {"BARNABAS_CERT", tls.certificate_file},
                      {"BARNABAS_KEY", tls.key_file}});
  }
  return variables;
}

absl::StatusOr<std::unique_ptr<UserCommand>> UserCommand::Start(
    std::vector<std::string> words, const DevCluster& cluster) {
  const std::string program = words.front();
  const std::vector<std::string> environment = EnvironmentFor(cluster);
  pid_t pid = 0;
  const auto spawn = [&] {
    return posix_spawnp(&pid, words.front().c_str(), nullptr, nullptr,
                        PointersTo(words).data(),
                        PointersTo(environment).data());
  };
  int error = spawn();
  if (error == ENOEXEC) {
    // Shells and `env` also run a script that has no "#!" line.
    words.insert(words.begin(), {"/bin/sh", "-c", R"(exec "$0" "$@")"});
    if (spawn() == 0) error = 0;
  }
  if (error == 0) return std::unique_ptr<UserCommand>(new UserCommand(pid));
  return WithExitCode(
      MakeError(ErrorCode::kInvalidRequest,
                absl::StrCat("the command \"", program,
                             "\" cannot be started: ", std::strerror(error)),
                "check its name and permissions; for a line of the shell, "
                "write -- sh -c 'LINE'"),
      error == ENOENT ? kNotFoundCode : kNotExecutableCode);
}

UserCommand::UserCommand(pid_t pid) : pid_(pid) {
  forwarding_target = pid;
  struct sigaction action {};
  action.sa_sigaction = ForwardSignal;
  action.sa_flags = SA_SIGINFO | SA_RESTART;
  for (const int number :
       {SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2}) {
    struct sigaction& previous = previous_actions_[number];
    sigaction(number, nullptr, &previous);
    // nohup has disabled the signal for the command too.
    if (previous.sa_handler != SIG_IGN) sigaction(number, &action, nullptr);
  }
}

UserCommand::~UserCommand() {
  if (!Poll().has_value()) {
    const std::vector<ProcessIdentity> tree =
        SignalProcessTree({pid_, StartTicksOf(pid_)}, SIGTERM);
    for (int ms = 0; ms < kGraceMs && !Poll().has_value(); ms += kGraceStepMs)
      poll(nullptr, 0, kGraceStepMs);
    for (const ProcessIdentity& member : tree)
      SignalProcessTree(member, SIGKILL);
  }
  for (const auto& [number, action] : previous_actions_)
    sigaction(number, &action, nullptr);
}

bool UserCommand::WasInterrupted() { return stop_requested; }

std::optional<int> UserCommand::Poll() {
  int status = 0;
  for (pid_t child = 0; (child = waitpid(-1, &status, WNOHANG)) > 0;) {
    if (child != pid_) continue;
    forwarding_target = 0;
    exit_code_ =
        WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status);
  }
  return exit_code_;
}

}  // namespace barnabas::cli
