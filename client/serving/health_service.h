// HealthService: serves grpc.health.v1.Health, which needs no credentials.
//
// gRPC's own service accepts requests of any size, and keeps them for as long
// as a client watches. This one answers MESSAGE_TOO_LARGE if a request is
// longer than any name can be. Thread-safe. It must outlive its server.
#ifndef BARNABAS_CLIENT_SERVING_HEALTH_SERVICE_H_
#define BARNABAS_CLIENT_SERVING_HEALTH_SERVICE_H_

#include <grpcpp/health_check_service_interface.h>

#include <map>
#include <set>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "grpc/health/v1/health.grpc.pb.h"

namespace barnabas::rpc {

class HealthService final
    : public grpc::health::v1::Health::WithRawCallbackMethod_Check<
          grpc::health::v1::Health::WithRawCallbackMethod_Watch<
              grpc::health::v1::Health::Service>>,
      public grpc::HealthCheckServiceInterface {
 public:
  static constexpr size_t kRequestBytesMax = 4096;

  void SetServingStatus(const std::string& name, bool serving) override;
  void SetServingStatus(bool serving) override;

  grpc::ServerUnaryReactor* Check(grpc::CallbackServerContext* call,
                                  const grpc::ByteBuffer* request,
                                  grpc::ByteBuffer* response) override;
  grpc::ServerWriteReactor<grpc::ByteBuffer>* Watch(
      grpc::CallbackServerContext* call,
      const grpc::ByteBuffer* request) override;

 private:
  using Response = grpc::health::v1::HealthCheckResponse;
  class Watcher;

  Response StateOf(const std::string& name) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  absl::Mutex mutex_;
  // The empty name stands for the whole server.
  std::map<std::string, bool> serving_ ABSL_GUARDED_BY(mutex_) = {{"", true}};
  std::set<Watcher*> watchers_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::rpc

#endif  // BARNABAS_CLIENT_SERVING_HEALTH_SERVICE_H_
