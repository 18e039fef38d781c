#include "broker/kafka/listener.h"

#include <unistd.h>

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "metadata/image/features.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {
namespace {

// The memory of an idle connection, without that of the kernel.
constexpr int64_t kIdleConnectionBytes = 4 * kKiB;
constexpr int64_t kIdleTlsConnectionBytes = 32 * kKiB;

}  // namespace

absl::StatusOr<std::unique_ptr<KafkaListener>> KafkaListener::Bind(
    const Options& options) {
  env::TcpAcceptor::Options accept;
  accept.name = options.context.listener;
  accept.host = options.host;
  accept.port = options.port;
  accept.listens = false;
  accept.unpaced_on_loopback = true;
  accept.plaintext = options.plaintext;
  accept.tls = options.certificates != nullptr;
  accept.connections_max = env::ConnectionsThatFit(
      accept.tls ? kIdleTlsConnectionBytes : kIdleConnectionBytes,
      options.connection_memory_share);
  // A plaintext client may connect long before its first request, unless it
  // must log in.
  if (options.plaintext && options.context.anonymous)
    accept.preface_timeout = absl::Seconds(KafkaConnection::kIdleSecondsMax);
  accept.refusals = std::make_shared<env::RefusalLog>(accept.name);
  ASSIGN_OR_RETURN(std::unique_ptr<env::TcpAcceptor> acceptor,
                   env::TcpAcceptor::Bind(accept));
  return std::unique_ptr<KafkaListener>(
      new KafkaListener(options, accept.refusals, std::move(acceptor)));
}

KafkaListener::KafkaListener(const Options& options,
                             std::shared_ptr<env::RefusalLog> refusals,
                             std::unique_ptr<env::TcpAcceptor> acceptor)
    : server_(options.context, options.apis, options.budget, options.registry),
      refusals_(std::move(refusals)),
      shares_(options.loops.size()),
      acceptor_(std::move(acceptor)) {
  const std::string& name = options.context.listener;
  for (size_t i = 0; i < shares_.size(); ++i)
    shares_[i].network = options.loops[i];
  if (options.certificates != nullptr) {
    for (Share& share : shares_)
      share.tls = std::make_unique<tls::TlsSockets>(
          options.certificates, options.client_certificates);
    trust_ = std::make_unique<tls::TrustWatch>(name, options.certificates,
                                               acceptor_.get());
  }
  env::RegisterListenerMetrics(
      name, acceptor_.get(), refusals_.get(),
      [this] { return server_.closed_log().count(); }, options.registry);
}

absl::Status KafkaListener::Open() {
  absl::MutexLock lock(&mutex_);
  if (std::exchange(opened_, true) || draining_) return absl::OkStatus();
  RETURN_IF_ERROR(acceptor_->Listen());
  acceptor_->Start(
      [this](int descriptor, const env::OpenConnection& accepted) {
        absl::MutexLock adding(&mutex_);
        if (draining_) {
          close(descriptor);
          acceptor_->Shut(accepted.id);
          return;
        }
        ++open_;
        Share& share = shares_[accepted.id % shares_.size()];
        share.network.loop->PostAlways([this, &share, descriptor, accepted] {
          Add(share, descriptor, accepted);
        });
      },
      nullptr);
  return absl::OkStatus();
}

void KafkaListener::Add(Share& share, int descriptor,
                        const env::OpenConnection& accepted) {
  const auto on_closed = [this, &share, id = accepted.id] {
    share.connections.erase(id);
    absl::MutexLock lock(&mutex_);
    --open_;
  };
  const auto on_failed = [refusals = refusals_,
                          peer = accepted.peer](const std::string& cause) {
    refusals->Add(peer, cause);
  };
  std::unique_ptr<env::Socket> socket =
      accepted.tls
          ? share.tls->Make(descriptor, share.network.poller, on_failed)
          : env::MakeTcpSocket(descriptor, share.network.poller);
  if (socket == nullptr) return on_closed();
  const auto connection = std::make_shared<KafkaConnection>(
      &server_, share.network.loop, std::move(socket), accepted.peer,
      on_closed);
  if (!image::ServesKafka(server_.context().table->image())) {
    return connection->Close(
        absl::StrCat("Kafka's protocol requires level ", image::kKafkaLevel,
                     " of the feature \"metadata\"; upgrade all nodes, then "
                     "run: barnabas cluster features upgrade metadata"));
  }
  share.connections.emplace(accepted.id, connection);
  connection->Start();
  if (!share.ticking) Tick(share);
}

std::vector<std::shared_ptr<KafkaConnection>> KafkaListener::Share::All()
    const {
  std::vector<std::shared_ptr<KafkaConnection>> all;
  all.reserve(connections.size());
  for (const auto& [id, connection] : connections) all.push_back(connection);
  return all;
}

void KafkaListener::Tick(Share& share) {
  for (const auto& connection : share.All()) connection->Tick();
  share.ticking = !share.connections.empty();
  if (share.ticking)
    share.network.loop->After(absl::Seconds(1),
                              [this, &share] { Tick(share); });
}

void KafkaListener::Shed() {
  for (Share& share : shares_) {
    if (share.shedding.exchange(true)) continue;
    share.network.loop->PostAlways([this, &share] {
      share.shedding = false;
      std::vector<std::shared_ptr<KafkaConnection>> all = share.All();
      std::stable_sort(all.begin(), all.end(),
                       [](const auto& a, const auto& b) {
                         return a->held_bytes() > b->held_bytes();
                       });
      for (const auto& connection : all) {
        if (!server_.budget().IsExcessive(connection->held_bytes())) return;
        connection->Close(
            "the buffers of all connections exceed their limit, and this one "
            "is among the largest");
      }
    });
  }
}

void KafkaListener::Drain() {
  absl::MutexLock lock(&mutex_);
  draining_ = true;
  acceptor_->StopAccepting();
  for (Share& share : shares_) {
    share.network.loop->PostAlways([&share] {
      for (const auto& connection : share.All()) connection->Drain();
    });
  }
}

void KafkaListener::Close(absl::Duration patience) {
  absl::MutexLock lock(&mutex_);
  const absl::Condition all_closed(
      +[](int64_t* open) { return *open == 0; }, &open_);
  if (mutex_.AwaitWithTimeout(all_closed, patience)) return;
  for (Share& share : shares_) {
    share.network.loop->PostAlways([&share] {
      for (const auto& connection : share.All()) connection->Close();
    });
  }
  mutex_.Await(all_closed);
}

}  // namespace barnabas::broker
