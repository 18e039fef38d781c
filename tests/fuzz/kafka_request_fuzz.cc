// Fuzzes the decoder of Kafka's protocol, without a broker.
//
// An input has one byte for the API key, one for the version, and the body of a
// request. Two unused keys select the formats that consumers embed in requests.
// Whatever is decoded can be encoded again, in at most as many bytes. That
// encoding survives another round unchanged, and is refused if it is truncated.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "proto/kafka/classic_group_messages.h"
#include "proto/kafka/cluster_messages.h"
#include "proto/kafka/codec.h"
#include "proto/kafka/config_messages.h"
#include "proto/kafka/consumer_group_messages.h"
#include "proto/kafka/consumer_protocol.h"
#include "proto/kafka/discovery_messages.h"
#include "proto/kafka/offset_messages.h"
#include "proto/kafka/record_messages.h"
#include "proto/kafka/security_messages.h"
#include "proto/kafka/share_messages.h"
#include "proto/kafka/topic_messages.h"
#include "proto/kafka/transaction_messages.h"
#include "tests/fuzz/fuzz_input.h"

namespace barnabas::kafka {
namespace {

using fuzz::Die;

constexpr uint8_t kSubscriptionKey = 254;
constexpr uint8_t kAssignmentKey = 255;

template <typename Message>
std::string Encoded(const Message& message, Format format) {
  Encoder encoder(format);
  if (!encoder.Encode(message)) Die("a decoded message can be encoded");
  return encoder.out().Take();
}

template <typename Message>
void CheckMessage(std::string_view body, Format format) {
  Message message;
  if (!Decoder(body, format).Decode(message)) return;
  const std::string bytes = Encoded(message, format);
  if (bytes.size() > body.size()) Die("a message has no more than its input");
  Message again;
  if (!Decoder(bytes, format).Decode(again) || Encoded(again, format) != bytes)
    Die("an encoded message is decoded without a change");
  if (bytes.empty()) return;
  for (const size_t size : {bytes.size() / 2, bytes.size() - 1}) {
    Message part;
    if (Decoder(std::string_view(bytes).substr(0, size), format).Decode(part))
      Die("a truncated message is refused");
  }
}

struct RequestCheck {
  Api api;
  void (*run)(std::string_view body, Format format);
};

template <typename Request>
constexpr RequestCheck kCheck = {Request::kApi, CheckMessage<Request>};

constexpr RequestCheck kChecks[] = {
    kCheck<AddOffsetsToTxnRequest>,
    kCheck<AddPartitionsToTxnRequest>,
    kCheck<AlterClientQuotasRequest>,
    kCheck<AlterConfigsRequest>,
    kCheck<AlterPartitionReassignmentsRequest>,
    kCheck<AlterReplicaLogDirsRequest>,
    kCheck<AlterShareGroupOffsetsRequest>,
    kCheck<AlterUserScramCredentialsRequest>,
    kCheck<ApiVersionsRequest>,
    kCheck<ConsumerGroupDescribeRequest>,
    kCheck<ConsumerGroupHeartbeatRequest>,
    kCheck<CreateAclsRequest>,
    kCheck<CreatePartitionsRequest>,
    kCheck<CreateTopicsRequest>,
    kCheck<DeleteAclsRequest>,
    kCheck<DeleteGroupsRequest>,
    kCheck<DeleteRecordsRequest>,
    kCheck<DeleteShareGroupOffsetsRequest>,
    kCheck<DeleteTopicsRequest>,
    kCheck<DescribeAclsRequest>,
    kCheck<DescribeClientQuotasRequest>,
    kCheck<DescribeClusterRequest>,
    kCheck<DescribeConfigsRequest>,
    kCheck<DescribeGroupsRequest>,
    kCheck<DescribeLogDirsRequest>,
    kCheck<DescribeProducersRequest>,
    kCheck<DescribeQuorumRequest>,
    kCheck<DescribeShareGroupOffsetsRequest>,
    kCheck<DescribeTopicPartitionsRequest>,
    kCheck<DescribeTransactionsRequest>,
    kCheck<DescribeUserScramCredentialsRequest>,
    kCheck<ElectLeadersRequest>,
    kCheck<EndTxnRequest>,
    kCheck<FetchRequest>,
    kCheck<FindCoordinatorRequest>,
    kCheck<HeartbeatRequest>,
    kCheck<IncrementalAlterConfigsRequest>,
    kCheck<InitProducerIdRequest>,
    kCheck<JoinGroupRequest>,
    kCheck<LeaveGroupRequest>,
    kCheck<ListConfigResourcesRequest>,
    kCheck<ListGroupsRequest>,
    kCheck<ListOffsetsRequest>,
    kCheck<ListPartitionReassignmentsRequest>,
    kCheck<ListTransactionsRequest>,
    kCheck<MetadataRequest>,
    kCheck<OffsetCommitRequest>,
    kCheck<OffsetDeleteRequest>,
    kCheck<OffsetFetchRequest>,
    kCheck<OffsetForLeaderEpochRequest>,
    kCheck<ProduceRequest>,
    kCheck<SaslAuthenticateRequest>,
    kCheck<SaslHandshakeRequest>,
    kCheck<ShareAcknowledgeRequest>,
    kCheck<ShareFetchRequest>,
    kCheck<ShareGroupDescribeRequest>,
    kCheck<ShareGroupHeartbeatRequest>,
    kCheck<SyncGroupRequest>,
    kCheck<TxnOffsetCommitRequest>,
    kCheck<WriteTxnMarkersRequest>,
};

void CheckInput(fuzz::FuzzInput input) {
  const auto key = input.Number<uint8_t>();
  const auto choice = input.Number<uint8_t>();
  const std::string_view body = input.Rest();
  if (key == kSubscriptionKey) CheckMessage<ConsumerSubscription>(body, {});
  if (key == kAssignmentKey) CheckMessage<ConsumerAssignment>(body, {});
  for (const auto& [api, run] : kChecks) {
    if (api.key != key) continue;
    const int version = api.newest - choice % (api.newest - api.oldest + 1);
    run(body, api.FormatOf(static_cast<Version>(version)));
  }
}

}  // namespace
}  // namespace barnabas::kafka

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  barnabas::kafka::CheckInput({data, size});
  return 0;
}
