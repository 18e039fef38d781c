// PeerSockets: opens and accepts the sockets on which brokers copy records, and
// has the network loops that poll them.
//
// A socket goes to the port of the peer listener. It begins with kPreface, and
// continues with TLS if the calls between nodes use it. Its first message is a
// ticket from a Follow call, so the gate has already admitted its owner. The
// leader returns the ticket to accept the socket.
//
// Accept is thread-safe, and the other methods run on the given loop. Call Stop
// after that loop has stopped.
#ifndef BARNABAS_BROKER_REPLICATION_PEER_SOCKETS_H_
#define BARNABAS_BROKER_REPLICATION_PEER_SOCKETS_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "broker/replication/message_socket.h"
#include "client/rpc/byte_stream.h"
#include "storage/env/event_loop.h"
#include "storage/env/histogram.h"
#include "storage/env/loop_watch.h"
#include "storage/env/net/refusal_log.h"
#include "storage/env/net/tcp_acceptor.h"
#include "storage/env/tls/certificate_source.h"
#include "storage/env/tls/tls_socket.h"

namespace barnabas::broker {

class PeerSockets {
 public:
  // A proxy for HTTP refuses it at once, because it ends like a request.
  static constexpr std::string_view kPreface = "BARNABAS REPLICATION 1\r\n\r\n";
  // An accepted socket must send its ticket within this time.
  static constexpr absl::Duration kTicketTimeout = absl::Seconds(5);

  struct Deps {
    std::shared_ptr<env::EventLoop> loop;
    size_t network_loops = 1;
    // Records how long the tasks of the network loops waited. May be null.
    env::Histogram* lag = nullptr;
    // Those of the peer listener. Null without TLS.
    std::shared_ptr<const tls::CertificateSource> certificates = nullptr;
    // Returns the credentials for a new socket, or null for plaintext.
    std::function<std::shared_ptr<const tls::Credentials>()> credentials;
  };
  // Gets the socket that has sent a ticket, and must set its events.
  using Attach = std::function<void(std::unique_ptr<MessageSocket>)>;

  static absl::StatusOr<std::unique_ptr<PeerSockets>> Start(Deps deps);
  ~PeerSockets();

  // Connects to the numeric `address` of `endpoint` and sends the ticket. The
  // first message for `events` says that the leader has accepted it.
  absl::StatusOr<std::unique_ptr<MessageSocket>> Connect(
      const std::string& endpoint, const std::string& address,
      const std::string& ticket, rpc::ByteStreamEvents* events,
      std::shared_ptr<rpc::ByteStreamTap> tap);

  // Returns a random ticket, which is valid for one socket until Withdraw.
  std::string Offer(Attach attach);
  void Withdraw(const std::string& ticket) { offers_.erase(ticket); }
  // Takes a connection of the peer listener that has sent kPreface.
  void Accept(int descriptor, const env::OpenConnection& connection);

  void AddLoopsTo(env::LoopWatch* watch);
  void Stop();

 private:
  struct Network;
  class Arrival;

  explicit PeerSockets(Deps deps);
  const std::shared_ptr<Network>& NextNetwork();
  void AwaitTicket(int descriptor, const env::OpenConnection& connection);

  const Deps deps_;
  std::vector<std::shared_ptr<Network>> networks_;
  const std::shared_ptr<env::RefusalLog> refusals_ =
      std::make_shared<env::RefusalLog>("peer");

  // Accessed on the loop.
  std::optional<tls::TlsSockets> tls_;
  size_t turn_ = 0;
  std::map<std::string, Attach> offers_;
  // The sockets without a ticket, by the id of their connection. The listener
  // limits their number.
  std::map<uint64_t, std::unique_ptr<Arrival>> arrivals_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REPLICATION_PEER_SOCKETS_H_
