// The main function of `barnabas`: runs the command in the arguments.
#include <glog/logging.h>
#include <grpc/support/log.h>
#include <unistd.h>

#include <algorithm>
#include <clocale>
#include <cstdio>
#include <cstdlib>
#include <iostream>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/rpc/callback_threads.h"
#include "storage/env/allocator.h"
#include "storage/env/crash_trace.h"
#include "storage/env/lock_checks.h"
#include "storage/env/program.h"
#include "storage/env/system_clock.h"
#include "tools/cli/frame/app.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/frame/interrupt.h"
#include "tools/cli/frame/session.h"
#include "tools/cli/output/terminal.h"
#include "tools/cli/output/text_sink.h"
#include "tools/cli/queue/unfinished_jobs.h"
#include "tools/cli/root.h"

namespace {

std::optional<std::string> Environment(const std::string& name) {
  const char* const value = std::getenv(name.c_str());
  if (value == nullptr) return std::nullopt;
  return value;
}

std::string Ask(const std::string& question) {
  std::cerr << barnabas::cli::TerminalSafe(question) << std::flush;
  std::string answer;
  std::getline(std::cin, answer);
  return answer;
}

// The arenas are fixed before the flags are parsed. A wrong match only changes
// the speed of a command.
bool RestoresTopic(int argc, char** argv) {
  const std::vector<std::string_view> words(argv, argv + argc);
  return std::find(std::find(words.begin(), words.end(), "topic"), words.end(),
                   "restore") != words.end();
}

}  // namespace

// Runs before the constructors of shared libraries. Those of gRPC open
// descriptors, which would get the numbers of closed standard streams.
[[gnu::section(".preinit_array"), gnu::used]] void (*open_standard_streams)() =
    barnabas::env::OpenStandardStreams;

int main(int argc, char** argv) {
  barnabas::env::TraceCrashes();
  if (RestoresTopic(argc, argv)) barnabas::env::UseOneArena();
  barnabas::env::TuneAllocator();
  barnabas::rpc::ReserveCallbackThread();
  barnabas::env::StopLockChecks();
  std::setlocale(LC_ALL, "");
  // The client library logs for servers. A command prints itself what a person
  // needs to know.
  google::InitGoogleLogging(argv[0]);
  FLAGS_logtostderr = true;
  FLAGS_minloglevel = google::GLOG_FATAL;
  // gRPC writes a line for each failed handshake.
  if (!Environment("GRPC_VERBOSITY") && !Environment("GRPC_TRACE")) {
    gpr_set_log_function([](gpr_log_func_args*) {});
  }
  const auto out = barnabas::cli::SinkTo(STDOUT_FILENO);
  const auto err = barnabas::cli::SinkTo(STDERR_FILENO);
  const barnabas::env::SystemClock clock;
  barnabas::cli::Interrupt interrupt;
  barnabas::cli::CommandEnvironment world;
  world.out = out.get();
  world.err = err.get();
  world.terminal = barnabas::cli::DetectTerminal();
  world.clock = &clock;
  world.interrupt = &interrupt;
  world.environment = Environment;
  world.ask = Ask;
  world.dialing = barnabas::cli::RealDialing();
  world.dialing.deletion_warnings = barnabas::cli::WarningsForDeletion;
  const int code = barnabas::cli::RunApp(
      barnabas::cli::RootCommand,
      std::vector<std::string>(argv + 1, argv + argc), world);
  // Threads of gRPC may still run, so no library may free its state in an exit
  // handler. RunApp has reported any error of the output.
  out->Flush().IgnoreError();
  err->Flush().IgnoreError();
  std::fflush(nullptr);
  std::_Exit(code);
}
