// BrokerPool: the addresses of a cluster's brokers, and idle connections to
// them.
//
// All methods block and are thread-safe. A call has a connection to itself, so
// a slow broker delays only its own callers. A request is sent again if an idle
// connection turns out to be closed, or if any broker may answer and one fails.
// All requests must therefore be idempotent.
#ifndef BARNABAS_TOOLS_KAFKA_CLIENT_BROKER_POOL_H_
#define BARNABAS_TOOLS_KAFKA_CLIENT_BROKER_POOL_H_

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "tools/kafka_client/broker_connection.h"
#include "tools/kafka_client/connector.h"

namespace barnabas::kafka_client {

inline constexpr int32_t kAnyBroker = -1;

// Records have their own connections, because a broker stops reading from a
// connection that has exceeded a quota of bytes.
enum class Traffic { kControl, kRecords };

// Calls `work` for 0 to count - 1 on up to 32 threads, and waits for all calls.
void InParallel(size_t count, absl::FunctionRef<void(size_t)> work);

class BrokerPool {
 public:
  using Work = absl::FunctionRef<absl::Status(BrokerConnection&)>;

  BrokerPool(std::vector<std::string> bootstrap, Connector* connector)
      : bootstrap_(std::move(bootstrap)), connector_(*connector) {}

  // Lends a connection to `work`, perhaps more than once.
  absl::Status Use(int32_t broker, Traffic traffic, Work work);

  template <typename Request>
  absl::StatusOr<Reply<Request>> Call(int32_t broker, const Request& request,
                                      Traffic traffic = Traffic::kControl) {
    absl::StatusOr<Reply<Request>> reply;
    RETURN_IF_ERROR(Use(broker, traffic, [&](BrokerConnection& connection) {
      reply = connection.Call(request);
      return reply.status();
    }));
    return reply;
  }

  // Asks the brokers in parallel. Returns the replies in order, or one error.
  template <typename Request>
  absl::StatusOr<std::vector<Reply<Request>>> CallAll(
      const std::vector<int32_t>& brokers, const Request& request) {
    std::vector<absl::StatusOr<Reply<Request>>> results(brokers.size());
    InParallel(brokers.size(),
               [&](size_t i) { results[i] = Call(brokers[i], request); });
    std::vector<Reply<Request>> replies;
    for (auto& result : results) {
      ASSIGN_OR_RETURN(replies.emplace_back(), std::move(result));
    }
    return replies;
  }

  // Describes these topics, or all for nullopt, and updates the addresses.
  absl::StatusOr<kafka::MetadataResponse> Metadata(
      int32_t broker, const std::optional<std::vector<std::string>>& topics);
  // Only updates the addresses.
  absl::Status Refresh();
  // The brokers of the latest metadata. Those that have failed recently are
  // last.
  std::vector<int32_t> Brokers();

  absl::Duration timeout() const { return connector_.timeout(); }

 private:
  struct Idle {
    std::string endpoint;
    Traffic traffic;
    absl::Duration since;
    std::unique_ptr<BrokerConnection> connection;
  };
  struct Attempt {
    absl::Status status;
    // The connection has worked, so another broker would not do better.
    bool answered = false;
  };

  absl::Status UseAny(Traffic traffic, Work work);
  Attempt UseEndpoint(const std::string& endpoint, Traffic traffic,
                      absl::Duration greeting_timeout, Work work);
  // Both return an empty value if there is none.
  std::unique_ptr<BrokerConnection> TakeIdle(const std::string& endpoint,
                                             Traffic traffic);
  std::string EndpointOf(int32_t broker);
  absl::Duration LastFailure(const std::string& endpoint);
  absl::Duration Now() const { return connector_.clock().Monotonic(); }

  const std::vector<std::string> bootstrap_;
  Connector& connector_;

  absl::Mutex mutex_;
  std::map<int32_t, std::string> endpoints_ ABSL_GUARDED_BY(mutex_);
  // The time of the last failure of an endpoint, if it was recent.
  std::map<std::string, absl::Duration> failures_ ABSL_GUARDED_BY(mutex_);
  // The most recently used connection is first.
  std::list<Idle> idle_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::kafka_client

#endif  // BARNABAS_TOOLS_KAFKA_CLIENT_BROKER_POOL_H_
