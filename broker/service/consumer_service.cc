#include "broker/service/consumer_service.h"

#include <memory>

#include "broker/service/consume_stream.h"
#include "broker/service/fetch_stream.h"
#include "broker/service/list_offsets.h"
#include "broker/service/poll.h"
#include "broker/service/tail.h"

namespace barnabas::broker {

grpc::ServerUnaryReactor* ConsumerService::Poll(
    grpc::CallbackServerContext* context, const v1::PollRequest* request,
    v1::PollResponse* response) {
  return StartPoll(context_, context, request, response);
}

grpc::ServerWriteReactor<v1::TailResponse>* ConsumerService::Tail(
    grpc::CallbackServerContext* context, const v1::TailRequest* request) {
  return StartTail(context_, context, request);
}

grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer>*
ConsumerService::FetchStream(grpc::CallbackServerContext* context) {
  auto stream = std::make_shared<class FetchStream>(context_, context);
  stream->Begin();
  return stream.get();
}

grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer>*
ConsumerService::Consume(grpc::CallbackServerContext* context) {
  return StartConsume(context_, relay_, context);
}

grpc::ServerUnaryReactor* ConsumerService::ListOffsets(
    grpc::CallbackServerContext* context, const v1::ListOffsetsRequest* request,
    v1::ListOffsetsResponse* response) {
  return StartListOffsets(context_, context, request, response);
}

grpc::ServerUnaryReactor* ConsumerService::OffsetsForTimes(
    grpc::CallbackServerContext* context,
    const v1::OffsetsForTimesRequest* request,
    v1::OffsetsForTimesResponse* response) {
  return StartOffsetsForTimes(context_, context, request, response);
}

}  // namespace barnabas::broker
