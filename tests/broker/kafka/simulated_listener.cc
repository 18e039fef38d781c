#include "tests/broker/kafka/simulated_listener.h"

#include <algorithm>

#include "broker/kafka/api/apis.h"
#include "proto/types/error.h"
#include "tests/storage/offsets/memory_offset_store.h"

namespace barnabas::broker {
namespace {

class SimulatedSocket final : public env::Socket {
 public:
  explicit SimulatedSocket(SimulatedPeer* peer) : peer_(peer) {}
  ~SimulatedSocket() override { peer_->closed = true; }

  absl::Status Start(env::SocketEvents* events) override {
    peer_->events = events;
    return absl::OkStatus();
  }
  void SetInterest(env::Interest interest) override {
    peer_->interest = interest;
  }

  absl::StatusOr<size_t> Receive(char* buffer, size_t size) override {
    if (peer_->requests.empty() && peer_->ended)
      return absl::UnavailableError("the data has ended");
    const size_t got =
        peer_->requests.copy(buffer, std::min(size, peer_->receive_max));
    peer_->requests.erase(0, got);
    return got;
  }

  absl::StatusOr<size_t> Send(
      absl::Span<const std::string_view> parts) override {
    size_t sent = 0;
    for (const std::string_view part : parts) {
      const std::string_view taken = part.substr(0, peer_->room);
      peer_->responses.append(taken);
      peer_->room -= taken.size();
      sent += taken.size();
    }
    return sent;
  }

  bool sends_files() const override { return true; }
  absl::StatusOr<size_t> SendFile(const env::File& file, int64_t position,
                                  size_t size) override {
    std::string bytes(size, '\0');
    if (file.ReadAt(position, size, bytes.data()).value_or(0) != size)
      return absl::UnavailableError("the file has ended");
    return Send({bytes});
  }

  bool InHandshake() const override { return peer_->in_handshake; }

 private:
  SimulatedPeer* const peer_;
};

}  // namespace

std::optional<std::string> SimulatedPeer::TakeResponse() {
  kafka::Reader in(responses);
  std::string response(in.Bytes(in.Int<uint32_t>()));
  if (!in.valid()) return std::nullopt;
  responses.erase(0, sizeof(uint32_t) + response.size());
  return response;
}

SimulatedListener::SimulatedListener(CopyingCluster* cluster, int32_t broker,
                                     bool anonymous)
    : cluster_(cluster),
      network_(cluster->scheduler()),
      other_(cluster->scheduler()),
      worker_(cluster->scheduler()),
      reading_({&other_}),
      intake_(&cluster->TableOf(broker), cluster->scheduler()->clock()),
      fallback_({.self = BrokerId(broker),
                 .image = [cluster] { return cluster->image(); },
                 .on_damage = nullptr}),
      coordinator_(std::make_unique<Coordinator>(Coordinator::Deps{
          .self = BrokerId(broker),
          .loop = &other_,
          .worker = &worker_,
          .partitions = &cluster->TableOf(broker),
          .registry = &registry_,
          .open =
              [](bool) {
                return std::make_shared<offsets::MemoryOffsetStore>();
              },
          .create_topic =
              [this](const char*, const auto& done) {
                other_.PostAlways([done] {
                  done(MakeError(ErrorCode::kControllerNotAvailable,
                                 "no controller runs"));
                });
              }})),
      broker_{.self = BrokerId(broker),
              .clock = cluster_->scheduler()->clock(),
              .table = &cluster_->TableOf(broker),
              .intake = &intake_,
              .validator = &validator_,
              .reading = &reading_,
              .buffers = &buffers_,
              .fallback = &fallback_,
              .disk = &disk_,
              .data_dir = "d",
              .anonymous = anonymous},
      server_(MakeContext(), KafkaApis(), &budget_, &registry_) {
  cluster->TableOf(broker).SetTransactions(coordinator_->transactions());
}

SimulatedListener::~SimulatedListener() {
  OnLoop([this] {
    for (const auto& peer : peers_) peer->connection->Close();
  });
  other_.PostAlways([this] { coordinator_->EndKafkaCalls(); });
  // The partitions answer the batches that they still have.
  cluster_->RunFor(absl::Milliseconds(100));
  other_.Stop();
  worker_.Stop();
  coordinator_ = nullptr;
  network_.Stop();
}

KafkaContext SimulatedListener::MakeContext() {
  KafkaContext context{broker_};
  context.queues = &queues_;
  context.dispatcher = &dispatcher_;
  context.read_at_controller = context.write_at_controller =
      [this](const access::Caller&, const google::protobuf::Message& request,
             google::protobuf::Message*, absl::Duration, const auto& done) {
        const std::unique_ptr<google::protobuf::Message> copy(request.New());
        forwarded_invalid_ |=
            !copy->ParseFromString(request.SerializeAsString());
        other_.PostAlways([done] {
          done(MakeError(ErrorCode::kControllerNotAvailable,
                         "no controller runs"));
        });
      };
  context.next_producer_id = [this](auto done) {
    done(ProducerId(producer_ids_++));
  };
  context.coordinator = coordinator_.get();
  context.coordinator_loop = &other_;
  return context;
}

SimulatedPeer& SimulatedListener::Connect() {
  SimulatedPeer& peer = *peers_.emplace_back(std::make_unique<SimulatedPeer>());
  peer.connection = std::make_shared<KafkaConnection>(
      &server_, &network_, std::make_unique<SimulatedSocket>(&peer),
      "127.0.0.1:1", [] {});
  OnLoop([&peer] { peer.connection->Start(); });
  return peer;
}

void SimulatedListener::OnLoop(env::Task work) {
  network_.PostAlways(std::move(work));
  cluster_->scheduler()->RunReady();
}

void SimulatedListener::Poll() {
  for (bool ready = true; ready;) {
    ready = false;
    OnLoop([&] {
      for (const auto& peer : peers_) {
        const env::Readiness readiness{
            .read = peer->interest.read && peer->IsReadable(),
            .write = peer->interest.write && peer->room > 0};
        if (peer->closed || !(readiness.read || readiness.write)) continue;
        ready = true;
        peer->events->OnReady(readiness);
      }
    });
    // The tasks may have changed an interest.
    for (const auto& peer : peers_)
      ready |= !peer->closed && peer->interest.read && peer->IsReadable();
  }
}

void SimulatedListener::RunFor(absl::Duration time) {
  constexpr int kSteps = 10;
  Poll();
  for (int step = 0; step < kSteps; ++step) {
    cluster_->RunFor(time / kSteps);
    Poll();
  }
}

void SimulatedListener::ApplyMetadata() {
  cluster_->ApplyMetadata();
  RunFor(absl::Milliseconds(100));
  other_.PostAlways([this] { coordinator_->OnMetadataChanged(); });
  RunFor(absl::Milliseconds(100));
}

}  // namespace barnabas::broker
