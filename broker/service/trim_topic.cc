#include "broker/service/trim_topic.h"

#include <functional>

#include "broker/requests/partition_reader.h"
#include "broker/requests/partition_trim.h"
#include "broker/service/leader_call.h"
#include "proto/types/error.h"

namespace barnabas::broker {
namespace {

using TrimCall = LeaderCall<v1::TrimTopicRequest, v1::TrimTopicResponse,
                            v1::TrimmedPartition>;

absl::Status CheckPlace(const v1::Position& to) {
  if (to.at_case() != v1::Position::AT_NOT_SET &&
      !(to.has_offset() && to.offset() < 0)) {
    return absl::OkStatus();
  }
  return MakeError(ErrorCode::kInvalidRequest,
                   "the request does not say which record to keep first",
                   "set `to` to an offset, a time or the end");
}

void TrimPart(env::EventLoop* loop, absl::Duration timeout,
              const TrimCall::Part& part) {
  RunWithDownloads(loop, timeout, [part](bool may_wait) -> SharedDownload {
    const v1::Position& to = part.request().to();
    if (may_wait && to.has_timestamp_ms()) {
      const auto target = ResolvePosition(*part.partition, to, to);
      if (target.download() != nullptr) return target.download();
    }
    TrimPartition(part.partition, part.request(), part.entry,
                  [part](const absl::Status& status) { part.Set(status); });
    return nullptr;
  });
}

}  // namespace

grpc::ServerUnaryReactor* TrimTopic(const ServiceContext* context,
                                    grpc::CallbackServerContext* call,
                                    const v1::TrimTopicRequest* request,
                                    v1::TrimTopicResponse* response) {
  const absl::Status checked = CheckPlace(request->to());
  if (checked.ok()) {
    return TrimCall::Begin(context, call, request, response,
                           std::bind_front(TrimPart, context->reading->At(0),
                                           DownloadTimeoutOf(*call)));
  }
  grpc::ServerUnaryReactor* reactor = call->DefaultReactor();
  reactor->Finish(rpc::ToGrpc(checked));
  return reactor;
}

}  // namespace barnabas::broker
