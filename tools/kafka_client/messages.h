// The requests that this client sends, their versions and their frames.
//
//   request   size:4 key:2 version:2 correlation:4 client id [tags] message
//   response  size:4 correlation:4 [tags] message
//
// Only flexible versions have tags (KIP-482). The functions are pure.
#ifndef BARNABAS_TOOLS_KAFKA_CLIENT_MESSAGES_H_
#define BARNABAS_TOOLS_KAFKA_CLIENT_MESSAGES_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "proto/kafka/classic_group_messages.h"
#include "proto/kafka/cluster_messages.h"
#include "proto/kafka/config_messages.h"
#include "proto/kafka/discovery_messages.h"
#include "proto/kafka/offset_messages.h"
#include "proto/kafka/record_messages.h"
#include "proto/kafka/security_messages.h"
#include "proto/kafka/transaction_messages.h"
#include "proto/types/error.h"
#include "tools/kafka_client/errors.h"

namespace barnabas::kafka_client {

// The elements of all arrays of a response. The metadata of a partition with
// three replicas has seven.
inline constexpr int64_t kResponseElementsMax = 4'000'000;

// Barnabas does not serve this request, so proto/kafka lacks it.
struct DescribeTokensRequest {
  static constexpr kafka::Api kApi{41, "DescribeDelegationToken", 1, 1, 2};

  // A null array, which means all owners.
  int32_t owners = -1;

  void Fields(auto& f) { WIRE_FIELD(owners); }
};

// It ends with the length of the array, because the tokens contain secrets.
struct DescribeTokensResponse {
  kafka::Error error_code = kafka::Error::kNone;
  int32_t tokens = 0;

  void Fields(auto& f) {
    WIRE_FIELD(error_code);
    WIRE_FIELD(tokens);
  }
};

// The response of a request, and the inclusive range of versions in use.
template <typename Request>
struct Usage;
template <typename Message, kafka::Version Oldest, kafka::Version Newest>
struct Uses {
  using Response = Message;
  static constexpr kafka::Version kOldest = Oldest;
  static constexpr kafka::Version kNewest = Newest;
};
template <>
struct Usage<DescribeTokensRequest> : Uses<DescribeTokensResponse, 1, 1> {};

#define BARNABAS_USES(name, oldest, newest) \
  template <>                               \
  struct Usage<kafka::name##Request>        \
      : Uses<kafka::name##Response, (oldest), (newest)> {}
// Every broker answers version 0.
BARNABAS_USES(ApiVersions, 0, 0);
BARNABAS_USES(SaslHandshake, 1, 1);
BARNABAS_USES(SaslAuthenticate, 0, 2);
// Older versions of these four lack leader epochs or zstd.
BARNABAS_USES(Metadata, 7, 12);
BARNABAS_USES(Fetch, 10, 15);
BARNABAS_USES(ListOffsets, 4, 7);
BARNABAS_USES(Produce, 7, 9);
BARNABAS_USES(OffsetForLeaderEpoch, 2, 4);
BARNABAS_USES(InitProducerId, 0, 4);
// Older versions of these two lack the states of groups and stable offsets.
BARNABAS_USES(ListGroups, 4, 5);
BARNABAS_USES(OffsetFetch, 7, 9);
BARNABAS_USES(OffsetCommit, 5, 8);
BARNABAS_USES(FindCoordinator, 1, 3);
BARNABAS_USES(DescribeConfigs, 1, 4);
BARNABAS_USES(DescribeAcls, 1, 3);
BARNABAS_USES(CreateAcls, 1, 3);
BARNABAS_USES(DeleteAcls, 1, 3);
BARNABAS_USES(DescribeClientQuotas, 0, 1);
BARNABAS_USES(DescribeUserScramCredentials, 0, 0);
BARNABAS_USES(DescribeCluster, 0, 1);
BARNABAS_USES(DescribeLogDirs, 1, 4);
BARNABAS_USES(ListTransactions, 0, 1);
#undef BARNABAS_USES

template <typename Request>
struct Reply : Usage<Request>::Response {
  // Owns the memory of the records in the response.
  std::shared_ptr<const void> keeper;
};

template <typename Request>
absl::StatusOr<std::string> EncodeRequest(const Request& request,
                                          kafka::Version version,
                                          uint32_t correlation,
                                          const std::string& client_id) {
  const kafka::Format format = Request::kApi.FormatOf(version);
  kafka::Encoder encoder(format);
  kafka::Writer& out = encoder.out();
  out.Int<int32_t>(0);
  out.Int(Request::kApi.key);
  out.Int(version);
  out.Int(correlation);
  out.KeyText(client_id);
  if (format.flexible) out.EndStructure({});
  if (!encoder.Encode(request)) {
    return MakeError(
        ErrorCode::kInvalidRequest,
        std::string(encoder.field()) + " is too long for Kafka's protocol",
        "use at most 32,767 bytes");
  }
  kafka::Writer size;
  size.Int(static_cast<int32_t>(out.size() - 4));
  std::string frame = out.Take();
  frame.replace(0, 4, size.Take());
  return frame;
}

// `bytes` follow the correlation id. The records of the result point into them.
template <typename Request>
absl::StatusOr<Reply<Request>> DecodeResponse(std::string_view bytes,
                                              kafka::Version version) {
  const kafka::Format format = Request::kApi.FormatOf(version);
  kafka::Reader header(bytes);
  if (format.flexible) header.EndStructure([](size_t, kafka::Reader&) {});
  kafka::Decoder decoder(header.Bytes(header.bytes_left()), format,
                         kResponseElementsMax);
  Reply<Request> reply;
  if (header.valid() && decoder.Decode(reply)) return reply;
  return WrongResponse("to " + std::string(Request::kApi.name) +
                       " is malformed at the field \"" +
                       std::string(decoder.field()) + "\", or has more than " +
                       std::to_string(kResponseElementsMax) + " elements");
}

}  // namespace barnabas::kafka_client

#endif  // BARNABAS_TOOLS_KAFKA_CLIENT_MESSAGES_H_
