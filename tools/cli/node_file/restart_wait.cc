#include "tools/cli/node_file/restart_wait.h"

#include "absl/time/time.h"
#include "storage/env/net/socket_address.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/values.h"

namespace barnabas::cli {
namespace {

// Timeout of --wait without --timeout.
constexpr absl::Duration kRestartTimeout = absl::Minutes(10);
constexpr absl::Duration kRestartInterval = absl::Milliseconds(500);
// A name server that has just started may deny a name for a moment.
constexpr absl::Duration kServiceAbsence = absl::Seconds(10);

// Returns an absolute name, or "" if the address has no name of this form.
std::string ServiceOf(const std::string& advertised) {
  const std::string host = advertised.substr(0, advertised.rfind(':'));
  if (host.find(".svc.") == std::string::npos) return "";
  return host.substr(host.find('.') + 1) + (host.ends_with('.') ? "" : ".");
}

}  // namespace

void RestartWait::AddFlags(std::vector<Flag>* table) {
  table->push_back(
      {.names = "--wait",
       .help = "Wait until it can be restarted; exit 7 after --timeout (10m).",
       .set = SetSwitch(&wait)});
  table->push_back(
      {.names = "--stop-hook",
       .help = "With --config, in a Kubernetes pod: like --wait, but end if "
               "waiting cannot help or the pod's Service was deleted.",
       .set = SetSwitch(&stop_hook)});
}

absl::Status RestartWait::Run(Session& session, const std::string& advertised,
                              absl::FunctionRef<Answer()> ask) const {
  const env::Clock& clock = session.clock();
  const absl::Duration until =
      clock.Monotonic() + session.flags().timeout.value_or(kRestartTimeout);
  const std::string service = stop_hook ? ServiceOf(advertised) : "";
  absl::Duration service_seen = clock.Monotonic();
  while (true) {
    const Answer answer = ask();
    if (answer == Answer::kYes || (answer == Answer::kNever && stop_hook) ||
        !waits() || clock.Monotonic() >= until) {
      return absl::OkStatus();
    }
    if (service.empty() || !env::NameDoesNotExist(service)) {
      service_seen = clock.Monotonic();
    } else if (clock.Monotonic() - service_seen > kServiceAbsence) {
      session.PrintLine("the Service " + service + " was deleted");
      return absl::OkStatus();
    }
    if (session.interrupt().WaitFor(kRestartInterval)) {
      return SilentExit(static_cast<int>(ExitCode::kInterrupted));
    }
  }
}

}  // namespace barnabas::cli
