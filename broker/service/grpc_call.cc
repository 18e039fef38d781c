#include "broker/service/grpc_call.h"

#include "storage/env/system_clock.h"

namespace barnabas::broker {

absl::Duration TimeLeft(const grpc::CallbackServerContext& call) {
  // gRPC uses the clock of the machine, also if the broker corrects it.
  return absl::FromChrono(call.deadline()) - env::SystemClock().Wall();
}

}  // namespace barnabas::broker
