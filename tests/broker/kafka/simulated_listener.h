// SimulatedListener: the Kafka listener of one broker of a CopyingCluster.
//
// Connections, handlers, queues and the coordinator are the product's own. The
// sockets are strings, and no controller answers.
#ifndef BARNABAS_TESTS_BROKER_KAFKA_SIMULATED_LISTENER_H_
#define BARNABAS_TESTS_BROKER_KAFKA_SIMULATED_LISTENER_H_

#include <cstdint>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/dispatch/queue_router.h"
#include "broker/kafka/connection.h"
#include "broker/kafka/server.h"
#include "proto/kafka/codec.h"
#include "tests/broker/replication/copying_cluster.h"
#include "tests/support/sim_event_loop.h"

namespace barnabas::broker {

// Returns the request with its size and header.
template <typename Request>
std::string FrameOf(const Request& request, kafka::Version version,
                    int32_t correlation_id) {
  const kafka::Format format = Request::kApi.FormatOf(version);
  kafka::Encoder encoder(format);
  encoder.out().Int(Request::kApi.key);
  encoder.out().Int(version);
  encoder.out().Int(correlation_id);
  encoder.out().KeyText("test");
  if (format.flexible) encoder.out().EndStructure({});
  if (!encoder.Encode(request)) return "";
  kafka::Writer frame;
  frame.Int(static_cast<int32_t>(encoder.out().size()));
  frame.Bytes(encoder.out().Take());
  return frame.Take();
}

// Decodes a response without its size. Its records are a part of `bytes`.
template <typename Response>
std::optional<Response> ResponseOf(const kafka::Api& api,
                                   kafka::Version version,
                                   std::string_view bytes) {
  const kafka::Format format = api.FormatOf(version);
  const size_t header = format.flexible && api.name != "ApiVersions" ? 5 : 4;
  Response response;
  if (bytes.size() < header ||
      !kafka::Decoder(bytes.substr(header), format).Decode(response))
    return std::nullopt;
  return response;
}

// The client's side of a connection. Call Poll after a change.
struct SimulatedPeer {
  // What the broker has not read yet, and what it has sent.
  std::string requests;
  std::string responses;
  // The most that one call of the broker receives, and what it may still send.
  size_t receive_max = std::numeric_limits<size_t>::max();
  size_t room = std::numeric_limits<size_t>::max();
  // The client has closed its direction.
  bool ended = false;
  bool in_handshake = false;

  // Set by the broker's socket.
  bool closed = false;
  env::Interest interest;
  env::SocketEvents* events = nullptr;
  std::shared_ptr<KafkaConnection> connection;

  bool IsReadable() const {
    return ended || std::ssize(requests) >= interest.read_bytes;
  }
  // Removes the next complete response and returns it without its size.
  std::optional<std::string> TakeResponse();
};

class SimulatedListener {
 public:
  static constexpr int64_t kHeldBytesMax = 1024 * kMiB;

  SimulatedListener(CopyingCluster* cluster, int32_t broker,
                    bool anonymous = true);
  ~SimulatedListener();

  // The peer exists as long as this object.
  SimulatedPeer& Connect();
  // Reports the ready sockets and runs all tasks, without advancing the time.
  void Poll();
  // The same while `time` passes.
  void RunFor(absl::Duration time);
  // Applies the changes of CopyingCluster::builder.
  void ApplyMetadata();
  // Runs `work` on the loop of the connections.
  void OnLoop(env::Task work);

  QueueDispatcher& dispatcher() { return dispatcher_; }
  const BufferBudget& budget() const { return budget_; }
  // Whether a handler has passed a request to a controller that cannot be
  // parsed.
  bool forwarded_invalid() const { return forwarded_invalid_; }

 private:
  KafkaContext MakeContext();

  CopyingCluster* const cluster_;

  env::Registry registry_;
  support::SimEventLoop network_;
  support::SimEventLoop other_;
  support::SimWorkerPool worker_;
  const DataLoops reading_;
  BufferPool buffers_{0};
  DiskGuard disk_;
  ProduceIntake intake_;
  BatchValidator validator_{&worker_, cluster_->scheduler()->clock()};
  ReplicaFallback fallback_;
  BufferBudget budget_{kHeldBytesMax, [] {}};
  std::unique_ptr<Coordinator> coordinator_;
  const BrokerContext broker_;
  QueueDispatcher dispatcher_{&broker_, coordinator_->peers(), &registry_};
  QueueRouter queues_{&dispatcher_};
  KafkaServer server_;
  std::vector<std::unique_ptr<SimulatedPeer>> peers_;
  int64_t producer_ids_ = 0;
  bool forwarded_invalid_ = false;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_TESTS_BROKER_KAFKA_SIMULATED_LISTENER_H_
