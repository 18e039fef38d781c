#include "broker/service/producer_service.h"

#include <memory>
#include <utility>

#include "broker/requests/producer_lookup.h"
#include "broker/requests/topic_lookup.h"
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
template <typename Response>
struct LookupCall {
  ~LookupCall() { done(std::move(result)); }

  ResultCallback<Response> done;
  absl::StatusOr<Response> result =
      MakeError(ErrorCode::kShuttingDown, "the broker is stopping",
                "call the next leader of the partition");
};

// Both run on the loop of the partition.
void LookUpProducers(
    const std::shared_ptr<Partition>& partition,
    const v1::DescribeProducerRequest& request,
    const std::shared_ptr<LookupCall<v1::DescribeProducerResponse>>& call) {
  if (request.producer_id() < 0) {
    call->result =
        MakeError(ErrorCode::kInvalidRequest, "the producer id is negative",
                  "use the id from InitProducer");
    return;
  }
  FindCommittedProducer(
      partition, ProducerId(request.producer_id()),
      [call](const FoundProducer& found) {
        if (!found.ok()) {
          call->result = found.status();
          return;
        }
        call->result = v1::DescribeProducerResponse();
        if (!found->has_value()) return;
        call->result->set_known(true);
        call->result->set_producer_epoch((*found)->epoch.value());
        call->result->set_last_sequence((*found)->sequence);
        call->result->set_last_offset((*found)->offset.value());
      });
}

void LookUpProducers(
    const std::shared_ptr<Partition>& partition,
    const v1::ListProducersRequest&,
    const std::shared_ptr<LookupCall<v1::ListProducersResponse>>& call) {
  const auto entries = ProducersOf(*partition);
  if (!entries.ok()) {
    call->result = entries.status();
    return;
  }
  call->result = v1::ListProducersResponse();
  for (const log::ProducerEntry& entry : *entries) {
    v1::ActiveProducer* const producer = call->result->add_producers();
    producer->set_producer_id(entry.id.value());
    producer->set_producer_epoch(entry.epoch.value());
    producer->set_last_timestamp_ms(entry.timestamp_ms);
    if (entry.IsOpen())
      producer->set_transaction_offset(entry.transaction_first_offset);
    if (entry.Last() == nullptr) continue;
    producer->set_last_sequence(entry.Last()->last_sequence);
    producer->set_last_offset(entry.Last()->last_offset.value());
  }
}

template <typename Request, typename Response>
absl::Status PostLookup(const PartitionTable& table,
                        const access::Caller& caller, const Request& request,
                        const std::shared_ptr<LookupCall<Response>>& call) {
  const image::ClusterImage image = table.image();
  ASSIGN_OR_RETURN(
      const image::TopicState* topic,
      FindTopic(caller, DeclaredOperation<Request>(), image, request.topic()));
  ASSIGN_OR_RETURN(const std::shared_ptr<Partition> partition,
                   FindPartition(table, image, *topic, request.partition()));
  if (partition->loop()->Post([partition, request, call] {
        LookUpProducers(partition, request, call);
      }))
    return absl::OkStatus();
  return MakeError(ErrorCode::kOverloaded, "the broker is overloaded",
                   "try again later");
}

template <typename Request, typename Response>
grpc::ServerUnaryReactor* StartProducerLookup(
    const ServiceContext* context, grpc::CallbackServerContext* grpc_call,
    const Request& request, Response* response) {
  grpc::ServerUnaryReactor* const reactor = grpc_call->DefaultReactor();
  const access::Caller caller = rpc::CallerOf(*grpc_call);
  RouteProducerLookup<Request, Response>(
      context, caller, request,
      DeadlineOf(*context, *grpc_call, RoutedCall::kPatience),
      [table = context->table, caller](const Request& here, auto done) {
        const auto call = std::make_shared<LookupCall<Response>>();
        call->done = std::move(done);
        const absl::Status started = PostLookup(*table, caller, here, call);
        if (!started.ok()) call->result = started;
        return CancelCall();
      },
      FinishWith(*context, reactor, response));
  return reactor;
}

}  // namespace

grpc::ServerUnaryReactor* ProducerService::InitProducer(
    grpc::CallbackServerContext* context,
    const v1::InitProducerRequest* request,
    v1::InitProducerResponse* response) {
  grpc::ServerUnaryReactor* reactor = context->DefaultReactor();
  const image::ClusterImage image = context_->table->image();
  const access::Caller& caller = rpc::CallerOf(*context);
  absl::Status allowed = CheckStarted(image);
  allowed.Update(
      request->transactional_id().empty()
          ? access::CheckMayProduce(image.rules(), caller)
          : AuthorizeTransaction(caller, image, request->transactional_id()));
  if (!allowed.ok()) {
    reactor->Finish(rpc::ToGrpc(allowed));
    return reactor;
  }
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
  return StartProducerLookup(context_, context, *request, response);
}

grpc::ServerUnaryReactor* ProducerService::ListProducers(
    grpc::CallbackServerContext* context,
    const v1::ListProducersRequest* request,
    v1::ListProducersResponse* response) {
  return StartProducerLookup(context_, context, *request, response);
}

}  // namespace barnabas::broker
