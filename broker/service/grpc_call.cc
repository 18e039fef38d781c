#include "broker/service/grpc_call.h"

#include <grpc/grpc_security_constants.h>

#include <algorithm>
#include <string>

#include "absl/strings/str_replace.h"
#include "storage/env/system_clock.h"

namespace barnabas::broker {
namespace {

// gRPC names a peer "ipv4:10.0.0.1:5000" or "ipv6:%5B::1%5D:5000".
std::string HostOfPeer(const std::string& peer) {
  const size_t begin = peer.find(':') + 1;
  return absl::StrReplaceAll(peer.substr(begin, peer.rfind(':') - begin),
                             {{"%5B", ""}, {"%5D", ""}, {"[", ""}, {"]", ""}});
}

}  // namespace

access::Caller CallerOf(const BrokerContext& context,
                        const grpc::CallbackServerContext& call) {
  access::Caller caller{context.listener, HostOfPeer(call.peer())};
  if (const auto secured = call.auth_context()) {
    const auto names = secured->FindPropertyValues(GRPC_X509_CN_PROPERTY_NAME);
    if (!names.empty())
      caller.principal.assign(names[0].data(), names[0].size());
  }
  return caller;
}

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

}  // namespace barnabas::broker
