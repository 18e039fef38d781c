// ServiceMetrics: the metrics of the gRPC services.
#ifndef BARNABAS_BROKER_SERVICE_SERVICE_METRICS_H_
#define BARNABAS_BROKER_SERVICE_SERVICE_METRICS_H_

#include <string>
#include <vector>

#include "broker/partition/replication_metrics.h"
#include "client/serving/call_metrics.h"
#include "storage/env/clock.h"
#include "storage/env/histogram.h"
#include "storage/env/metrics.h"

namespace barnabas::broker {

class ServiceMetrics {
 public:
  // `services` contains the full names of the services for clients.
  ServiceMetrics(const std::vector<std::string>& services,
                 env::Registry* registry, const env::Clock* clock);

  // For the listener.
  rpc::CallMetrics* calls() { return &calls_; }
  // These streams count their calls themselves.
  rpc::CallSeries* produce_streams() const { return produce_streams_; }
  rpc::CallSeries* consume_streams() const { return consume_streams_; }
  rpc::CallSeries* fetch_streams() const { return fetch_streams_; }
  rpc::CallSeries* follow_streams() const { return follow_streams_; }

  env::Histogram* fetch_latency() const { return fetch_latency_; }
  env::Counter* fetch_requests() const { return fetch_requests_; }
  env::Gauge* streams() const { return streams_; }
  const ProduceStages& stages() const { return stages_; }

 private:
  rpc::CallMetrics calls_;
  rpc::CallSeries* const produce_streams_;
  rpc::CallSeries* const consume_streams_;
  rpc::CallSeries* const fetch_streams_;
  rpc::CallSeries* const follow_streams_;
  env::Histogram* const fetch_latency_;
  env::Counter* const fetch_requests_;
  env::Gauge* const streams_;
  const ProduceStages stages_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_SERVICE_SERVICE_METRICS_H_
