#include "broker/service/list_offsets.h"

#include <memory>
#include <utility>

#include "broker/requests/offsets_for_times.h"
#include "broker/requests/partition_offsets.h"
#include "broker/routing/routed_lookup.h"
#include "broker/service/leader_call.h"

namespace barnabas::broker {
namespace {

using OffsetsCall = LeaderCall<v1::ListOffsetsRequest, v1::ListOffsetsResponse,
                               v1::PartitionOffsets>;

// Call it on the partition's loop.
void AddFollowers(const image::ClusterImage& image, Partition& partition,
                  v1::PartitionOffsets* offsets) {
  const image::PartitionState* state = image.FindPartition(partition.key());
  if (state == nullptr || !partition.leader()->leading()) return;
  for (const BrokerId broker : state->replicas) {
    if (broker == state->leader) continue;
    const replica::FollowerPosition position =
        partition.leader()->state().PositionOf(broker);
    v1::FollowerOffsets* follower = offsets->add_followers();
    follower->set_broker_id(broker.value());
    follower->set_connected(position.connected);
    if (!position.ends.has_value()) continue;
    follower->set_log_end(position.ends->written.value());
    follower->set_durable_end(position.ends->durable.value());
  }
}

// For lookups that may wait for the disk.
template <auto LookUp, typename Request, typename Response>
void LookUpOnReadingLoop(const ServiceContext* context,
                         const access::Caller& caller, Request request,
                         absl::Duration timeout,
                         const ResultCallback<Response>& done) {
  const auto attempt = [context, caller, request = std::move(request),
                        done](bool may_wait) -> SharedDownload {
    Response response;
    const ReadStatus status = LookUp(*context, caller, request, &response);
    const bool pending = status.download() != nullptr;
    if (pending && may_wait) return status.download();
    status.ok() || pending ? done(std::move(response))
                           : done(status.WithoutWaiting());
    return nullptr;
  };
  env::EventLoop* const loop = context->reading->At(context->streams->NewId());
  const bool taken =
      loop->Post([=] { RunWithDownloads(loop, timeout, attempt); });
  if (taken) return;
  done(MakeError(ErrorCode::kOverloaded, "the broker is overloaded",
                 "try again later"));
}

void ListOffsetsHere(const ServiceContext* context,
                     const access::Caller& caller,
                     v1::ListOffsetsRequest request, absl::Duration timeout,
                     const ResultCallback<v1::ListOffsetsResponse>& done) {
  if (!request.positions().empty()) {
    if (!request.include_followers())
      return LookUpOnReadingLoop<&ListOffsets>(
          context, caller, std::move(request), timeout, done);
    return done(
        MakeError(ErrorCode::kInvalidRequest,
                  "the request has both positions and include_followers",
                  "make two calls"));
  }
  const auto response = std::make_shared<v1::ListOffsetsResponse>();
  const auto kept =
      std::make_shared<v1::ListOffsetsRequest>(std::move(request));
  const auto finish = [kept, response, done](const absl::Status& status) {
    if (!status.ok()) return done(status);
    done(std::move(*response));
  };
  if (!kept->include_followers())
    return finish(ListOffsets(*context, caller, *kept, response.get()));
  const auto describe = [context, kept](const OffsetsCall::Part& part) {
    part.partition->loop()->PostAlways(
        [part, kept, image = context->table->image()] {
          absl::Status described = DescribeOffsets(*part.partition, part.entry);
          if (described.ok() && kept->include_epochs())
            described = AddEpochStarts(*part.partition, part.entry);
          if (described.ok()) AddFollowers(image, *part.partition, part.entry);
          part.Set(described);
        });
  };
  OffsetsCall::Run(context, caller, kept.get(), response.get(), describe,
                   finish);
}

template <typename Request, typename Response, typename Here>
grpc::ServerUnaryReactor* StartLookup(const ServiceContext* context,
                                      grpc::CallbackServerContext* call,
                                      const Request& request,
                                      Response* response, Here here) {
  grpc::ServerUnaryReactor* const reactor = call->DefaultReactor();
  const access::Caller caller = rpc::CallerOf(*call);
  RouteLookup<Request, Response>(
      context, caller, request,
      DeadlineOf(*context, *call, RoutedCall::kPatience),
      [=, timeout = DownloadTimeoutOf(*call)](
          Request part, const ResultCallback<Response>& done) {
        here(context, caller, std::move(part), timeout, done);
        return CancelCall();
      },
      FinishWith(*context, reactor, response));
  return reactor;
}

}  // namespace

grpc::ServerUnaryReactor* StartListOffsets(
    const ServiceContext* context, grpc::CallbackServerContext* call,
    const v1::ListOffsetsRequest* request, v1::ListOffsetsResponse* response) {
  return StartLookup(context, call, *request, response, &ListOffsetsHere);
}

grpc::ServerUnaryReactor* StartOffsetsForTimes(
    const ServiceContext* context, grpc::CallbackServerContext* call,
    const v1::OffsetsForTimesRequest* request,
    v1::OffsetsForTimesResponse* response) {
  return StartLookup(
      context, call, *request, response,
      &LookUpOnReadingLoop<&OffsetsForTimes, v1::OffsetsForTimesRequest,
                           v1::OffsetsForTimesResponse>);
}

}  // namespace barnabas::broker
