#include "broker/service/service_metrics.h"

#include "barnabas/internal/v1/replication.grpc.pb.h"
#include "broker/service/transactions_service.h"

namespace barnabas::broker {
namespace {

// Adds the services on the peer listener.
std::vector<std::string> WithPeerServices(std::vector<std::string> services) {
  // The metrics need the descriptor, which the name alone would not link.
  services.push_back(internal::v1::FollowRequest::descriptor()
                         ->file()
                         ->FindServiceByName("Replication")
                         ->full_name());
  services.push_back(kTransactionPeerService);
  return services;
}

}  // namespace

ServiceMetrics::ServiceMetrics(const std::vector<std::string>& services,
                               env::Registry* registry, const env::Clock* clock)
    : calls_(WithPeerServices(services), registry, clock),
      produce_streams_(calls_.Own("/barnabas.v1.Producer/ProduceStream")),
      consume_streams_(calls_.Own("/barnabas.v1.Consumer/Consume")),
      fetch_streams_(calls_.Own("/barnabas.v1.Consumer/FetchStream")),
      follow_streams_(calls_.Own("/barnabas.internal.v1.Replication/Follow")),
      fetch_latency_(registry->AddHistogram(
          "barnabas_fetch_latency_seconds",
          "Duration of one read for a client, without waiting for records.",
          env::Scale::Seconds())),
      fetch_requests_(registry->AddCounter("barnabas_fetch_requests_total",
                                           "Reads for clients.")),
      streams_(registry->AddGauge("barnabas_grpc_streams",
                                  "Streams and waiting calls that are open.",
                                  {{"kind", "all"}})),
      stages_(registry) {}

}  // namespace barnabas::broker
