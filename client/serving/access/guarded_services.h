// GuardedServices: runs the Admission before each handler of a listener.
//
// An interceptor of gRPC cannot refuse a call, so each method gets a handler
// that wraps the generated one. A request is parsed only after its caller is
// known and its memory is reserved. The object must outlive the listener.
#ifndef BARNABAS_CLIENT_SERVING_ACCESS_GUARDED_SERVICES_H_
#define BARNABAS_CLIENT_SERVING_ACCESS_GUARDED_SERVICES_H_

#include <grpcpp/impl/service_type.h>
#include <grpcpp/support/byte_buffer.h>

#include <memory>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "client/serving/access/admission.h"
#include "client/serving/listener.h"
#include "client/serving/request_budget.h"

namespace barnabas::rpc {

class GuardedServices {
 public:
  // Replaces the services in `listener`, except those that are only for nodes.
  // They must use the callback API. Error: INTERNAL if a method declares no
  // right.
  static absl::StatusOr<std::unique_ptr<GuardedServices>> Install(
      Admission::Options options, const std::shared_ptr<RequestBudget>& budget,
      ListenerOptions* listener);

 private:
  explicit GuardedServices(Admission::Options options)
      : admission_(std::move(options)) {}

  Admission admission_;
  std::vector<std::unique_ptr<grpc::Service>> services_;
};

// Valid as long as the call. The caller of a service without a guard is
// anonymous.
const access::Caller& CallerOf(const grpc::CallbackServerContext& call);

// Returns the memory that a stream must reserve before it parses `message`.
// Error: MESSAGE_TOO_LARGE.
absl::StatusOr<int64_t> MemoryForMessage(
    const grpc::CallbackServerContext& call, const grpc::ByteBuffer& message);
// Reserves memory for a message or a response. The result is null for a service
// without a guard. Errors: MESSAGE_TOO_LARGE, OVERLOADED.
absl::StatusOr<Reservation> ReserveForCall(
    const grpc::CallbackServerContext& call, int64_t bytes);

}  // namespace barnabas::rpc

#endif  // BARNABAS_CLIENT_SERVING_ACCESS_GUARDED_SERVICES_H_
