#include "broker/replication/peer_sockets.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "metadata/config/address.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/uuid.h"
#include "storage/env/net/opening.h"
#include "storage/env/net/poller.h"
#include "storage/env/net/socket_address.h"
#include "storage/env/random.h"
#include "storage/env/thread_event_loop.h"

namespace barnabas::broker {

struct PeerSockets::Network {
  std::unique_ptr<env::Poller> poller;
  std::unique_ptr<env::ThreadEventLoop> loop;
};

// An accepted socket, until its first message.
class PeerSockets::Arrival final : public rpc::ByteStreamEvents {
 public:
  Arrival(PeerSockets* owner, env::OpenConnection connection,
          MessageSocket::Deps deps)
      : owner_(owner), connection_(std::move(connection)) {
    deps.events = this;
    socket_ = std::make_unique<MessageSocket>(std::move(deps));
    timer_ = owner_->deps_.loop->After(kTicketTimeout, [this] {
      Refuse("it has sent no ticket for replication in time");
    });
  }
  ~Arrival() override { owner_->deps_.loop->Cancel(timer_); }

  void OnMessage(grpc::ByteBuffer message) override {
    grpc::Slice ticket;
    const auto offer =
        message.DumpToSingleSlice(&ticket).ok()
            ? owner_->offers_.find(std::string(ticket.begin(), ticket.end()))
            : owner_->offers_.end();
    if (offer == owner_->offers_.end())
      return Refuse("its ticket for replication belongs to no open call");
    socket_->Write(message);
    owner_->offers_.extract(offer).mapped()(std::move(socket_));
    Destroy();
  }
  void OnWritten() override {}
  void OnClosed(const absl::Status& status) override {
    Refuse(absl::StrCat("its socket for replication failed before the ticket: ",
                        status.message()));
  }

 private:
  void Refuse(const std::string& cause) {
    owner_->refusals_->Add(connection_.peer, cause);
    Destroy();
  }
  void Destroy() { owner_->arrivals_.erase(uint64_t{connection_.id}); }

  PeerSockets* const owner_;
  const env::OpenConnection connection_;

  std::unique_ptr<MessageSocket> socket_;
  env::TimerId timer_ = 0;
};

PeerSockets::PeerSockets(Deps deps) : deps_(std::move(deps)) {
  if (deps_.certificates != nullptr)
    tls_.emplace(deps_.certificates, /*client_certificates=*/true);
}

PeerSockets::~PeerSockets() { Stop(); }

absl::StatusOr<std::unique_ptr<PeerSockets>> PeerSockets::Start(Deps deps) {
  std::unique_ptr<PeerSockets> sockets(new PeerSockets(std::move(deps)));
  for (size_t i = 0; i < sockets->deps_.network_loops; ++i) {
    auto network = std::make_shared<Network>();
    ASSIGN_OR_RETURN(network->poller, env::Poller::Open());
    network->loop = std::make_unique<env::ThreadEventLoop>(
        env::ThreadEventLoop::Options{.clock = &sockets->deps_.loop->clock(),
                                      .name = absl::StrCat("peers-", i),
                                      .lag = sockets->deps_.lag,
                                      .poller = network->poller.get()});
    sockets->networks_.push_back(std::move(network));
  }
  return sockets;
}

const std::shared_ptr<PeerSockets::Network>& PeerSockets::NextNetwork() {
  return networks_[turn_++ % networks_.size()];
}

absl::StatusOr<std::unique_ptr<MessageSocket>> PeerSockets::Connect(
    const std::string& endpoint, const std::string& address,
    const std::string& ticket, rpc::ByteStreamEvents* events,
    std::shared_ptr<rpc::ByteStreamTap> tap) {
  const std::optional<config::HostPort> name = config::ParseHostPort(endpoint);
  const std::optional<config::HostPort> number = config::ParseHostPort(address);
  if (!name.has_value() || !number.has_value()) {
    return MakeError(
        ErrorCode::kBrokerNotAvailable,
        absl::StrCat("the call has no TCP address, but ", address));
  }
  ASSIGN_OR_RETURN(
      const env::SocketAddress target,
      env::Resolve(number->host, number->port, /*to_listen=*/false));
  ASSIGN_OR_RETURN(const int descriptor, env::BeginConnecting(target));
  const std::shared_ptr<Network>& network = NextNetwork();
  MessageSocket::Deps deps{
      .network = {network, network->loop.get()},
      .owner = deps_.loop,
      .on_connected =
          [descriptor] { return env::SendPreface(descriptor, kPreface); },
      .events = events,
      .tap = std::move(tap)};
  if (const auto credentials = deps_.credentials()) {
    ASSIGN_OR_RETURN(deps.socket,
                     tls::MakeClientSocket(descriptor, network->poller.get(),
                                           *credentials, name->host));
  } else {
    deps.socket = env::MakeTcpSocket(descriptor, network->poller.get());
  }
  auto socket = std::make_unique<MessageSocket>(std::move(deps));
  const grpc::Slice first(ticket);
  socket->Write(grpc::ByteBuffer(&first, 1));
  return socket;
}

std::string PeerSockets::Offer(Attach attach) {
  std::string ticket =
      Uuid::FromRandom(env::RandomSeed(), env::RandomSeed()).ToString();
  offers_[ticket] = std::move(attach);
  return ticket;
}

void PeerSockets::Accept(int descriptor,
                         const env::OpenConnection& connection) {
  deps_.loop->PostAlways(
      [this, descriptor, connection] { AwaitTicket(descriptor, connection); });
}

void PeerSockets::AwaitTicket(int descriptor,
                              const env::OpenConnection& connection) {
  const std::shared_ptr<Network>& network = NextNetwork();
  const auto refuse = [refusals = refusals_, peer = connection.peer](
                          const std::string& why) { refusals->Add(peer, why); };
  MessageSocket::Deps deps{
      .network = {network, network->loop.get()},
      .owner = deps_.loop,
      .socket = connection.tls
                    ? tls_->Make(descriptor, network->poller.get(), refuse)
                    : env::MakeTcpSocket(descriptor, network->poller.get())};
  if (deps.socket == nullptr) return;
  arrivals_[connection.id] =
      std::make_unique<Arrival>(this, connection, std::move(deps));
}

void PeerSockets::AddLoopsTo(env::LoopWatch* watch) {
  for (const auto& network : networks_)
    watch->Add("peers", network->loop.get());
}

void PeerSockets::Stop() {
  for (const auto& network : networks_) network->loop->Stop();
}

}  // namespace barnabas::broker
