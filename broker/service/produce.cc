#include "broker/service/produce.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/requests/topic_lookup.h"
#include "broker/routing/routed_produce.h"
#include "broker/service/grpc_call.h"
#include "client/rpc/status_bridge.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"

namespace barnabas::broker {
namespace {

constexpr int64_t kTimeoutDefaultMs = 30 * kSecondMs;
constexpr int64_t kTimeoutMaxMs = 10 * kMinuteMs;

}  // namespace

grpc::ServerUnaryReactor* StartProduce(const ServiceContext* context,
                                       grpc::CallbackServerContext* call,
                                       const v1::ProduceRequest* request,
                                       v1::ProduceResponse* response) {
  grpc::ServerUnaryReactor* const reactor = call->DefaultReactor();
  const int32_t count = request->batches_size();
  if (count == 0 || count > kBatchesPerFrameMax) {
    reactor->Finish(rpc::ToGrpc(MakeError(
        ErrorCode::kInvalidRequest,
        absl::StrCat("the request has ", count, " batches, not 1 to ",
                     kBatchesPerFrameMax),
        "send at least one batch, and several requests instead of a large "
        "one")));
    return reactor;
  }
  const absl::Status allowed =
      AuthorizeTransaction(rpc::CallerOf(*call), context->table->image(),
                           request->transactional_id());
  if (!allowed.ok()) {
    reactor->Finish(rpc::ToGrpc(allowed));
    return reactor;
  }
  const std::shared_ptr<rpc::PeerMemoryUsage::Share> held =
      context->held->Open(call->peer());
  // The request and its copy for the leaders.
  held->Add(2 * static_cast<int64_t>(request->ByteSizeLong()));
  const absl::Duration timeout = absl::Milliseconds(
      request->has_timeout_ms()
          ? std::clamp<int64_t>(request->timeout_ms(), 1, kTimeoutMaxMs)
          : kTimeoutDefaultMs);
  RouteProduce(context, rpc::CallerOf(*call), request,
               DeadlineOf(*context, *call, timeout),
               [held, reactor, response](v1::ProduceResponse results) {
                 *response = std::move(results);
                 reactor->Finish(grpc::Status::OK);
               });
  return reactor;
}

}  // namespace barnabas::broker
