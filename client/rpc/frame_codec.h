// Reads and writes the frequent frames of both data streams as
// grpc::ByteBuffer.
//
// It applies frame_layout.h to gRPC's slices. Received keeps the slices that
// its view refers to, and the write functions insert payload slices by
// reference. Payloads are never copied. Errors: those of frame_layout.h;
// INTERNAL if gRPC returns no slices.
#ifndef BARNABAS_CLIENT_RPC_FRAME_CODEC_H_
#define BARNABAS_CLIENT_RPC_FRAME_CODEC_H_

#include <grpcpp/support/byte_buffer.h>
#include <grpcpp/support/slice.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "client/rpc/frame_layout.h"

namespace barnabas::rpc {

// A received message: a view and the memory it refers to.
template <typename View>
struct Received {
  // Short slices contain their bytes, so the vector is filled once and never
  // changed.
  std::vector<grpc::Slice> slices;
  View view;
};

absl::StatusOr<Received<ProduceRequestView>> ReadProduceRequest(
    const grpc::ByteBuffer& buffer);
absl::StatusOr<Received<FetchResponseView>> ReadFetchResponse(
    const grpc::ByteBuffer& buffer);

// A batch to write: the fields without payload, and the payload.
struct OutgoingBatch {
  v1::ProduceBatch envelope;
  std::vector<grpc::Slice> encoded;
};

// Returns a ProduceStreamRequest with a frame of encoded batches.
grpc::ByteBuffer WriteProduceRequest(uint64_t sequence, v1::Acks acks,
                                     absl::Span<const OutgoingBatch> batches);

// Returns a FetchStreamResponse with a fetch frame. `envelope` has no payload.
grpc::ByteBuffer WriteFetchResponse(const v1::FetchFrame& envelope,
                                    absl::Span<const grpc::Slice> encoded);

// Writes a message that LayOutPayloadFrame describes.
grpc::ByteBuffer WritePayloadFrame(
    const google::protobuf::MessageLite& envelope,
    absl::Span<const grpc::Slice> payload);

// The payload of such a message.
struct PayloadView {
  Pieces payload;
  int64_t payload_bytes = 0;
};
// Reads the other fields into `envelope`. Returns nullopt for other messages.
std::optional<Received<PayloadView>> ReadPayloadFrame(
    const grpc::ByteBuffer& buffer, google::protobuf::MessageLite* envelope);

// Returns a slice that owns `bytes`, without copying.
grpc::Slice SliceOf(std::string bytes);
// Returns a slice that shares `bytes`, which must not change meanwhile.
grpc::Slice SliceOf(std::shared_ptr<const std::string> bytes);
// `keeper` owns the memory of `bytes`.
grpc::Slice SliceOf(std::string_view bytes, std::shared_ptr<const void> keeper);

// Serializes and parses all other messages of a raw stream.
template <typename Message>
grpc::ByteBuffer WriteMessage(const Message& message) {
  const grpc::Slice slice = SliceOf(message.SerializeAsString());
  return grpc::ByteBuffer(&slice, 1);
}

// Returns PROTOCOL_ERROR if `buffer` is not such a message.
absl::Status ReadMessage(const grpc::ByteBuffer& buffer,
                         google::protobuf::MessageLite* message);

}  // namespace barnabas::rpc

#endif  // BARNABAS_CLIENT_RPC_FRAME_CODEC_H_
