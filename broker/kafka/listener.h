// KafkaListener: a port for Kafka's protocol, and its connections.
//
// It passes each connection to one of the network loops in turn. The kernel
// refuses connections until Open. While the cluster is below the level of
// Kafka's protocol, the listener closes them and logs what to do.
//
// The owner calls Drain and then Close, before it stops the loops. All methods
// are thread-safe, and must not be called on a network loop. Errors: those of
// env::TcpAcceptor.
#ifndef BARNABAS_BROKER_KAFKA_LISTENER_H_
#define BARNABAS_BROKER_KAFKA_LISTENER_H_

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "broker/kafka/connection.h"
#include "broker/kafka/server.h"
#include "storage/env/net/poller.h"
#include "storage/env/net/tcp_acceptor.h"
#include "storage/env/tls/certificate_source.h"
#include "storage/env/tls/tls_socket.h"
#include "storage/env/tls/trust_watch.h"

namespace barnabas::broker {

// An event loop that sleeps in `poller`.
struct NetworkLoop {
  env::EventLoop* loop = nullptr;
  env::Poller* poller = nullptr;
};

class KafkaListener {
 public:
  struct Options {
    // Its field `listener` is the name.
    KafkaContext context;
    std::string host;
    int32_t port = 0;
    // Null without TLS.
    std::shared_ptr<const tls::CertificateSource> certificates;
    bool plaintext = true;
    bool client_certificates = false;
    // See env::ConnectionsThatFit.
    double connection_memory_share = 1;
    std::vector<ServedApi> apis;
    // These outlive the listener.
    std::vector<NetworkLoop> loops;
    BufferBudget* budget = nullptr;
    env::Registry* registry = nullptr;
  };

  static absl::StatusOr<std::unique_ptr<KafkaListener>> Bind(
      const Options& options);

  int32_t port() const { return acceptor_->port(); }

  // Begins to accept. Further calls do nothing.
  absl::Status Open();
  // Closes the connections that BufferBudget finds excessive.
  void Shed();
  // Accepts no more connections, and closes each when its requests are
  // answered.
  void Drain();
  // Waits up to `patience` for that, and then closes all connections.
  void Close(absl::Duration patience);

 private:
  // The connections of one loop. Accessed on that loop, except for `shedding`.
  struct Share {
    NetworkLoop network;
    std::unique_ptr<tls::TlsSockets> tls;
    // By their numbers, so the oldest is first.
    std::map<uint64_t, std::shared_ptr<KafkaConnection>> connections;
    bool ticking = false;
    std::atomic<bool> shedding = false;

    // A copy, because connections remove themselves when they are closed.
    std::vector<std::shared_ptr<KafkaConnection>> All() const;
  };

  KafkaListener(const Options& options,
                std::shared_ptr<env::RefusalLog> refusals,
                std::unique_ptr<env::TcpAcceptor> acceptor);

  void Add(Share& share, int descriptor, const env::OpenConnection& accepted);
  void Tick(Share& share);

  KafkaServer server_;
  // Shared with the acceptor and with handshakes.
  const std::shared_ptr<env::RefusalLog> refusals_;
  std::vector<Share> shares_;

  absl::Mutex mutex_;
  bool opened_ ABSL_GUARDED_BY(mutex_) = false;
  bool draining_ ABSL_GUARDED_BY(mutex_) = false;
  // Includes the connections that are on their way to a loop.
  int64_t open_ ABSL_GUARDED_BY(mutex_) = 0;

  const std::unique_ptr<env::TcpAcceptor> acceptor_;
  std::unique_ptr<tls::TrustWatch> trust_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_KAFKA_LISTENER_H_
