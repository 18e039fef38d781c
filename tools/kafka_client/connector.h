// Connector: opens connections that are logged in and lead to one cluster.
//
// Open blocks and is thread-safe. Certificates and tokens are read again for
// later connections, so they can be renewed while the process runs. Until the
// first success, a failure may cause further connections that find its cause.
#ifndef BARNABAS_TOOLS_KAFKA_CLIENT_CONNECTOR_H_
#define BARNABAS_TOOLS_KAFKA_CLIENT_CONNECTOR_H_

#include <memory>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "storage/env/clock.h"
#include "tools/kafka_client/broker_connection.h"
#include "tools/kafka_client/client_settings.h"

namespace barnabas::kafka_client {

class Connector {
 public:
  // If `cluster_id` is empty, the first broker determines it.
  Connector(ClientSettings settings, std::string cluster_id,
            const env::Clock* clock, absl::Duration timeout)
      : settings_(std::move(settings)),
        timeout_(timeout),
        clock_(*clock),
        cluster_id_(std::move(cluster_id)) {}

  // `greeting_timeout` limits the wait for the broker's first answers. A broker
  // of another cluster is INCONSISTENT_CLUSTER_ID.
  absl::StatusOr<std::unique_ptr<BrokerConnection>> Open(
      const std::string& endpoint, absl::Duration greeting_timeout);
  // Checks that a running broker of the cluster has sent `metadata`.
  absl::Status Confirm(const kafka::MetadataResponse& metadata);

  std::string cluster_id() const;
  // Empty if only the broker knows it.
  std::string principal() const;
  absl::Duration timeout() const { return timeout_; }
  const env::Clock& clock() const { return clock_; }

 private:
  absl::StatusOr<tls::ClientContext> TlsContext();
  absl::StatusOr<std::string> Secret();
  absl::StatusOr<std::unique_ptr<BrokerConnection>> Greet(
      const std::string& endpoint, absl::Duration timeout);
  // Fails if the port offers SASL.
  absl::Status CheckNeedsNoLogin(const std::string& endpoint);
  bool HasConnected() const;

  const ClientSettings settings_;
  const absl::Duration timeout_;
  const env::Clock& clock_;

  // No thread holds both mutexes.
  absl::Mutex credentials_mutex_;
  tls::ClientContext context_ ABSL_GUARDED_BY(credentials_mutex_);
  absl::Duration context_end_ ABSL_GUARDED_BY(credentials_mutex_) =
      -absl::InfiniteDuration();
  std::string token_ ABSL_GUARDED_BY(credentials_mutex_);
  absl::Duration token_end_ ABSL_GUARDED_BY(credentials_mutex_) =
      -absl::InfiniteDuration();

  mutable absl::Mutex mutex_;
  std::string cluster_id_ ABSL_GUARDED_BY(mutex_);
  // The subject of the certificate that a broker has asked for.
  std::string subject_ ABSL_GUARDED_BY(mutex_);
  bool connected_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace barnabas::kafka_client

#endif  // BARNABAS_TOOLS_KAFKA_CLIENT_CONNECTOR_H_
