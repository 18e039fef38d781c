#include "broker/service/grpc_call.h"

#include <grpc/grpc_security_constants.h>

#include <algorithm>
#include <string>

#include "broker/partition/pending_download.h"
#include "storage/env/system_clock.h"

namespace barnabas::broker {

absl::Duration TimeLeft(const grpc::CallbackServerContext& call) {
  // gRPC uses the clock of the machine, also if the broker corrects it.
  return absl::FromChrono(call.deadline()) - env::SystemClock().Wall();
}

absl::Duration DeadlineOf(const BrokerContext& context,
                          const grpc::CallbackServerContext& call,
                          absl::Duration timeout) {
  const absl::Duration left = TimeLeft(call);
  const absl::Duration margin = std::min(left / 10, absl::Milliseconds(500));
  return context.clock->Monotonic() + std::min(timeout, left - margin);
}

absl::Duration DownloadTimeoutOf(const grpc::CallbackServerContext& call) {
  return std::min(kDownloadTimeout, TimeLeft(call) * 0.8);
}

}  // namespace barnabas::broker
