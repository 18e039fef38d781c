#include "broker/service/producer_service.h"

#include <memory>
#include <utility>

#include "broker/access/producer_lookup.h"
#include "broker/access/topic_lookup.h"
#include "broker/routing/routed_lookup.h"
#include "broker/service/grpc_call.h"
#include "broker/service/init_producer.h"
#include "broker/service/produce.h"
#include "broker/service/produce_stream.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {
namespace {

// Calls `done` when its last owner is destroyed, also if a loop stops.
struct DescribeCall {
  ~DescribeCall() {
    if (status.ok()) {
      done(response);
    } else {
      done(status);
    }
  }

  void Answer(const FoundProducer& found) {
    status = found.status();
    if (!found.ok() || !found->has_value()) return;
    response.set_known(true);
    response.set_producer_epoch((*found)->epoch.value());
    response.set_last_sequence((*found)->sequence);
    response.set_last_offset((*found)->offset.value());
  }

  ResultCallback<v1::DescribeProducerResponse> done;
  v1::DescribeProducerResponse response;
  absl::Status status =
      MakeError(ErrorCode::kShuttingDown, "the broker is stopping",
                "call the next leader of the partition");
};

absl::Status StartDescribing(const PartitionTable& table,
                             const access::Caller& caller,
                             const v1::DescribeProducerRequest& request,
                             const std::shared_ptr<DescribeCall>& call) {
  if (request.producer_id() < 0) {
    return MakeError(ErrorCode::kInvalidRequest, "the producer id is negative",
                     "use the id from InitProducer");
  }
  const image::ClusterImage image = table.image();
  ASSIGN_OR_RETURN(const image::TopicState* topic,
                   FindTopic(caller, image, request.topic()));
  ASSIGN_OR_RETURN(const std::shared_ptr<Partition> partition,
                   FindPartition(table, image, *topic, request.partition()));
  const bool taken = partition->loop()->Post(
      [partition, call, id = ProducerId(request.producer_id())] {
        FindCommittedProducer(
            partition, id,
            [call](const FoundProducer& found) { call->Answer(found); });
      });
  if (taken) return absl::OkStatus();
  return MakeError(ErrorCode::kOverloaded, "the broker is overloaded",
                   "try again later");
}

}  // namespace

grpc::ServerUnaryReactor* ProducerService::InitProducer(
    grpc::CallbackServerContext* context,
    const v1::InitProducerRequest* request,
    v1::InitProducerResponse* response) {
  grpc::ServerUnaryReactor* reactor = context->DefaultReactor();
  StartInitProducer(ids_, context_->transactions,
                    DeadlineOf(*context_, *context, absl::Seconds(10)) -
                        context_->clock->Monotonic(),
                    *request, response, reactor);
  return reactor;
}

grpc::ServerUnaryReactor* ProducerService::Produce(
    grpc::CallbackServerContext* context, const v1::ProduceRequest* request,
    v1::ProduceResponse* response) {
  return StartProduce(context_, context, request, response);
}

grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer>*
ProducerService::ProduceStream(grpc::CallbackServerContext* context) {
  auto stream = std::make_shared<class ProduceStream>(context_, context);
  stream->Begin();
  return stream.get();
}

grpc::ServerUnaryReactor* ProducerService::DescribeProducer(
    grpc::CallbackServerContext* context,
    const v1::DescribeProducerRequest* request,
    v1::DescribeProducerResponse* response) {
  grpc::ServerUnaryReactor* const reactor = context->DefaultReactor();
  const access::Caller caller = CallerOf(*context_, *context);
  RouteDescribeProducer(
      context_, caller, *request,
      DeadlineOf(*context_, *context, RoutedCall::kPatience),
      [table = context_->table, caller](const v1::DescribeProducerRequest& here,
                                        auto done) {
        const auto call = std::make_shared<DescribeCall>();
        call->done = std::move(done);
        const absl::Status started =
            StartDescribing(*table, caller, here, call);
        if (!started.ok()) call->status = started;
        return CancelCall();
      },
      FinishWith(*context_, reactor, response));
  return reactor;
}

}  // namespace barnabas::broker
