// CallMetrics: counts and measures the calls that a server handles.
//
// An interceptor updates
// barnabas_grpc_server_handled_total{service,method,code} and
// barnabas_grpc_server_handling_seconds{service,method}. Because an interceptor
// adds work to every message, the owners of frequently used methods count these
// themselves (Own). A stream is measured from its beginning to its end. A call
// without a status counts as CANCELLED. Calls of unknown names have
// service="_other" and method="_other", which limits the number of series.
//
// The same interceptor adds the plain trailers of errors (status_bridge.h), so
// the owner of a method adds these as well.
//
// Create it and call Own before the listener starts; everything else is
// thread-safe.
#ifndef BARNABAS_CLIENT_SERVING_CALL_METRICS_H_
#define BARNABAS_CLIENT_SERVING_CALL_METRICS_H_

#include <grpcpp/support/status.h>

#include <array>
#include <atomic>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/time/time.h"
#include "storage/env/clock.h"
#include "storage/env/histogram.h"
#include "storage/env/metrics.h"

namespace grpc::experimental {
class ServerInterceptorFactoryInterface;
}  // namespace grpc::experimental

namespace barnabas::rpc {

// The metrics of one method.
class CallSeries {
 public:
  CallSeries(env::Registry* registry, const env::Clock* clock,
             std::string service, std::string method);

  void Record(grpc::StatusCode code, absl::Duration took);
  absl::Duration Now() const { return clock_->Monotonic(); }

 private:
  static constexpr size_t kCodes = 17;

  env::Registry* const registry_;
  const env::Clock* const clock_;
  const std::string service_;
  const std::string method_;
  env::Histogram* const handling_;
  // Created when a code first occurs, because most never do.
  std::array<std::atomic<env::Counter*>, kCodes> handled_{};
};

// A call, counted when it ends.
class CallRecord {
 public:
  explicit CallRecord(CallSeries* series)
      : series_(series), began_(series->Now()) {}
  ~CallRecord() { series_->Record(code_, series_->Now() - began_); }
  CallRecord(const CallRecord&) = delete;
  CallRecord& operator=(const CallRecord&) = delete;

  void set_code(grpc::StatusCode code) { code_ = code; }

 private:
  CallSeries* const series_;
  const absl::Duration began_;
  grpc::StatusCode code_ = grpc::StatusCode::CANCELLED;
};

class CallMetrics {
 public:
  // `services` contains full names like "barnabas.v1.Producer" of linked
  // services. The health service is always counted. Both pointers must outlive
  // this object and the server.
  CallMetrics(const std::vector<std::string>& services, env::Registry* registry,
              const env::Clock* clock);

  // Returns the metrics of a method like "/barnabas.v1.Producer/ProduceStream",
  // which the caller updates from now on. The method must be known (CHECK).
  CallSeries* Own(const std::string& path);

  // Counts all other methods of one server. This object must outlive the
  // server.
  std::unique_ptr<grpc::experimental::ServerInterceptorFactoryInterface>
  Interceptors();

 private:
  class Factory;

  struct Method {
    std::unique_ptr<CallSeries> series;
    bool owned = false;
  };

  // By path.
  absl::flat_hash_map<std::string, Method> methods_;
  CallSeries other_;
};

}  // namespace barnabas::rpc

#endif  // BARNABAS_CLIENT_SERVING_CALL_METRICS_H_
