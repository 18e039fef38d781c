#include "client/serving/connection_acceptors.h"

#include <grpcpp/security/server_credentials.h>
#include <grpcpp/version_info.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"

#if GRPC_CPP_VERSION_MAJOR != 1 || GRPC_CPP_VERSION_MINOR != 51
#error \
    "The servers need gRPC 1.51; build them on Debian 12 or 13. Newer versions \
differ silently. (1) They accept no connection without a valid listener_fd. \
(2) They call SSL_new outside of HandleNewConnection, so HandshakeWatch does \
not attach, and our TLS rules do not apply. (3) They run callbacks on other \
threads than CallbackThreads assumes."
#endif

namespace barnabas::rpc {
namespace {

// A connection that is being passed to gRPC. It is closed if that fails.
class PendingConnection {
 public:
  PendingConnection(int descriptor, std::atomic<int32_t>* callers)
      : descriptor_(descriptor), callers_(callers) {
    ++*callers_;
  }
  PendingConnection(PendingConnection&& other) noexcept
      : descriptor_(std::exchange(other.descriptor_, -1)),
        callers_(std::exchange(other.callers_, nullptr)) {}
  PendingConnection& operator=(PendingConnection&&) = delete;
  ~PendingConnection() {
    if (descriptor_ >= 0) {
      // There is a duplicate of the descriptor, so close alone would not end
      // the connection.
      shutdown(descriptor_, SHUT_RDWR);
      close(descriptor_);
    }
    if (callers_ != nullptr) --*callers_;
  }

  int Release() { return std::exchange(descriptor_, -1); }

 private:
  int descriptor_;
  std::atomic<int32_t>* callers_;
};

}  // namespace

ConnectionAcceptors::ConnectionAcceptors(
    const std::string& name, grpc::ServerBuilder* builder,
    const std::function<std::shared_ptr<grpc::ServerCredentials>()>& tls) {
  const auto add = [builder](auto credentials) {
    return builder->experimental().AddExternalConnectionAcceptor(
        grpc::ServerBuilder::experimental_type::ExternalConnectionType::FROM_FD,
        std::move(credentials));
  };
  int number = 0;
  for (AcceptorThread& entrance : entrances_) {
    entrance.acceptor = add(grpc::InsecureServerCredentials());
    if (tls) entrance.tls_acceptor = add(tls());
    entrance.loop =
        std::make_unique<env::ThreadEventLoop>(env::ThreadEventLoop::Options{
            .clock = &clock_,
            .name = absl::StrCat(name, " door ", number++),
            .tasks_max = kWaitingMax});
  }
}

void ConnectionAcceptors::AddConnection(
    int listener, int descriptor,
    std::optional<tls::HandshakeWatch::Events> handshake) {
  AcceptorThread* entrance =
      &*std::min_element(entrances_.begin(), entrances_.end(),
                         [](const AcceptorThread& a, const AcceptorThread& b) {
                           return a.callers.load() < b.callers.load();
                         });
  [[maybe_unused]] const bool taken = entrance->loop->Post(
      [entrance, listener, handshake = std::move(handshake),
       caller = PendingConnection(descriptor, &entrance->callers)]() mutable {
        Acceptor::NewConnectionParameters parameters;
        parameters.listener_fd = listener;
        parameters.fd = caller.Release();
        if (!handshake.has_value())
          return entrance->acceptor->HandleNewConnection(&parameters);
        const tls::HandshakeWatch watch(*std::move(handshake));
        entrance->tls_acceptor->HandleNewConnection(&parameters);
      });
}

}  // namespace barnabas::rpc
