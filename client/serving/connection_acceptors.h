// ConnectionAcceptors: passes accepted connections to gRPC on several threads.
//
// gRPC 1.51 starts reading a connection on the thread that adds it, holds a
// lock of its acceptor meanwhile, and continues as long as data arrives, so a
// flood blocks both. Each thread here therefore has its own gRPC acceptor, and
// a new connection goes to the thread with the fewest waiting ones. The accept
// loop of the listener is never blocked and can close the flooding connection.
//
// One thread at a time calls AddConnection. A connection is closed if it cannot
// be added or if kWaitingMax connections already wait for the same thread.
// Destroy this object after the server was shut down and before the server is
// destroyed.
#ifndef BARNABAS_CLIENT_SERVING_CONNECTION_ACCEPTORS_H_
#define BARNABAS_CLIENT_SERVING_CONNECTION_ACCEPTORS_H_

#include <grpcpp/server_builder.h>

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "proto/types/limits.h"
#include "storage/env/system_clock.h"
#include "storage/env/thread_event_loop.h"
#include "storage/env/tls/handshake_watch.h"

namespace barnabas::rpc {

class ConnectionAcceptors {
 public:
  static constexpr size_t kThreads = 4;
  static constexpr int32_t kWaitingMax = kConnectionsMax;

  // Adds the acceptors to a server that is being built. `name` is the name of
  // the threads. `tls` makes the credentials of one acceptor; it is empty
  // without TLS.
  ConnectionAcceptors(
      const std::string& name, grpc::ServerBuilder* builder,
      const std::function<std::shared_ptr<grpc::ServerCredentials>()>& tls);

  // Takes ownership of a connected file descriptor, which `listener` has
  // accepted. With `handshake`, the connection uses TLS.
  void AddConnection(int listener, int descriptor,
                     std::optional<tls::HandshakeWatch::Events> handshake);

 private:
  using Acceptor = grpc::experimental::ExternalConnectionAcceptor;

  struct AcceptorThread {
    std::unique_ptr<Acceptor> acceptor;
    std::unique_ptr<Acceptor> tls_acceptor;
    // Connections that gRPC has not taken yet.
    std::atomic<int32_t> callers = 0;
    std::unique_ptr<env::ThreadEventLoop> loop;
  };

  env::SystemClock clock_;
  std::array<AcceptorThread, kThreads> entrances_;
};

}  // namespace barnabas::rpc

#endif  // BARNABAS_CLIENT_SERVING_CONNECTION_ACCEPTORS_H_
