// The main function of barnabas-broker: reads the configuration and runs the
// process.

#include <cstdlib>
#include <memory>

#include "absl/status/status.h"
#include "broker/broker_process.h"
#include "client/rpc/callback_threads.h"
#include "metadata/config/node_file.h"
#include "proto/types/status_macros.h"
#include "storage/env/crash_trace.h"
#include "storage/env/log_flags.h"
#include "storage/env/logging.h"
#include "storage/env/program.h"
#include "storage/env/signals.h"

namespace barnabas::broker {
namespace {

absl::Status Serve(int argc, char** argv) {
  ASSIGN_OR_RETURN(
      const env::ProgramArguments arguments,
      env::BeginProgram(argc, argv, "A broker of a Barnabas cluster."));
  const config::NodeFile node =
      config::WithVariables({arguments.config, arguments.config_text,
                             arguments.overrides, env::HostName()},
                            arguments.variables);
  ASSIGN_OR_RETURN(const v1::BrokerNodeConfig config,
                   config::ParseBrokerNode(node));
  env::LogOptions log;
  log.program = argv[0];
  log.verbosity = config.log().verbosity();
  log.directory = config.log().directory();
  env::LogLevels levels;
  RETURN_IF_ERROR(env::StartLoggingByFlags(log, &levels));
  rpc::ReserveCallbackThread();
  ASSIGN_OR_RETURN(const std::unique_ptr<BrokerProcess> broker,
                   BrokerProcess::Start(config, &levels));
  const std::unique_ptr<env::StopSignal> signal =
      env::StopSignal::Watch([&broker](int number) { broker->RequestStop(); });
  const absl::Status ended = broker->Wait();
  broker->Stop();
  return ended;
}

}  // namespace
}  // namespace barnabas::broker

// Runs before the constructors of shared libraries. Those of gRPC open
// descriptors, which would get the numbers of closed standard streams.
[[gnu::section(".preinit_array"), gnu::used]] void (*open_standard_streams)() =
    barnabas::env::OpenStandardStreams;

int main(int argc, char** argv) {
  barnabas::env::TraceCrashes();
  const absl::Status served = barnabas::broker::Serve(argc, argv);
  if (served.ok()) return EXIT_SUCCESS;
  return barnabas::env::EndProgram("barnabas-broker", served);
}
