// What a mirror receives from its source: responses, and the batches in them.
//
//   input     kind:1, and then a response, or batches for kind 0
//   response  version:1 bytes after the correlation id
//   batches   copy's end:8 epoch:1 log start:8 stable end:8 high watermark:8
//             count:1 (producer:1 first offset:1)... bytes

#include <cstdint>
#include <iterator>
#include <string>
#include <string_view>

#include "proto/types/limits.h"
#include "proto/types/text.h"
#include "storage/record/batch_check.h"
#include "storage/record/batch_reader.h"
#include "tests/fuzz/fuzz_input.h"
#include "tools/kafka_client/responses.h"
#include "tools/mirror/batch_conversion.h"

namespace barnabas::kafka_client {
namespace {

using fuzz::Die;
using fuzz::FuzzInput;

constexpr int32_t kLeaderEpoch = 100;

bool Succeeded(const absl::Status& status) {
  if (!IsUtf8(AsStd(status.message()))) Die("an error is UTF-8");
  return status.ok();
}

// Finds the next batch of `source` at the offset of `copy`, and compares them.
void CheckCopiedBatch(const record::BatchView& copy,
                      record::BatchReader& source) {
  for (auto next = source.Next(); next.ok() && next->has_value();
       next = source.Next()) {
    const record::BatchHeader& header = (*next)->header;
    if (header.base_offset != copy.header.base_offset) continue;
    if (!record::CheckBatch({(*next)->bytes}).ok() || header.IsControl())
      Die("damaged batches and markers are not copied");
    if ((*next)->RecordBytes() != copy.RecordBytes() ||
        header.codec() != copy.header.codec() ||
        header.base_timestamp_ms != copy.header.base_timestamp_ms ||
        header.record_count != copy.header.record_count)
      Die("records do not change");
    return;
  }
  Die("each copied batch is one of the source");
}

void CheckConversion(const mirror::FetchedPartition& fetched,
                     mirror::CopyPosition position) {
  const mirror::Converted converted =
      mirror::ConvertBatches(fetched, position, kLeaderEpoch);
  Succeeded(converted.fault);
  record::BatchReader source(fetched.batches);
  for (std::string_view rest = converted.batches; !rest.empty();) {
    const auto next = record::BatchReader(rest).Next();
    if (!next.ok() || !next->has_value() ||
        !record::CheckBatch({(*next)->bytes}).ok())
      Die("converted batches are valid");
    rest.remove_prefix((*next)->bytes.size());
    const record::BatchHeader& header = (*next)->header;
    if (header.base_offset.value() != position.end) Die("the copy has no gap");
    if (header.HasProducer() || header.IsTransactional() ||
        header.IsControl() || header.HasDeleteHorizon() ||
        header.last_offset_delta >= kMirroredOffsetsMax)
      Die("MirrorAppend accepts the headers");
    position = {header.NextOffset().value(), header.base_sequence};
    if (header.record_count == 0) continue;
    if (position.end > fetched.stable_end)
      Die("only stable records are copied");
    CheckCopiedBatch(**next, source);
  }
  if (converted.position.end != position.end ||
      converted.position.epoch != position.epoch)
    Die("the position is that of the last batch");
}

// Mutations would hardly ever find a valid checksum.
std::string WithChecksums(std::string_view rest) {
  std::string bytes;
  for (auto header = record::BatchHeader::Parse(rest);
       header && header->SizeBytes() >= int64_t{record::kBatchHeaderBytes} &&
       header->SizeBytes() <= std::ssize(rest);
       header = record::BatchHeader::Parse(rest)) {
    std::string batch(rest.substr(0, header->SizeBytes()));
    rest.remove_prefix(batch.size());
    header->crc = record::BatchCrc({batch});
    header->Write(batch.data());
    bytes += batch;
  }
  return bytes.append(rest);
}

void FuzzBatches(FuzzInput& input) {
  const mirror::CopyPosition position{
      input.Number<int64_t>() & (INT64_MAX >> 1), input.Number<uint8_t>() - 1};
  mirror::FetchedPartition fetched{{},
                                   input.Number<int64_t>(),
                                   input.Number<int64_t>(),
                                   input.Number<int64_t>()};
  for (int left = input.Number<uint8_t>() % 8; left > 0; --left)
    fetched.aborted.push_back(
        {input.Number<uint8_t>(), input.Number<uint8_t>()});
  fetched.batches = input.Rest();
  CheckConversion(fetched, position);
  const std::string repaired = WithChecksums(fetched.batches);
  fetched.batches = repaired;
  CheckConversion(fetched, position);
}

Positions Asked() {
  const std::string id = Uuid().ToString();
  return {{{"t", 0}, id, {1, kLeaderEpoch}, 0, 5},
          {{"t", 1}, id, {1, kLeaderEpoch}, 0, 5}};
}

template <typename T>
void CheckResults(const absl::StatusOr<Results<T>>& results) {
  if (!Succeeded(results.status())) return;
  if (results->size() != Asked().size()) Die("each position has a result");
  for (const auto& result : *results) Succeeded(result.status());
}

// Other responses are only decoded.
void Interpret(const auto&) {}

void Interpret(const Reply<kafka::FetchRequest>& reply) {
  for (const bool by_name : {false, true}) {
    const auto fetched = FetchedOf(reply, Asked(), by_name);
    if (!Succeeded(fetched.status())) continue;
    if (fetched->partitions.size() != Asked().size() &&
        reply.throttle_time_ms <= 0)
      Die("each position has a result");
    for (const mirror::FetchedPartition& partition : fetched->partitions) {
      if (Succeeded(partition.error)) CheckConversion(partition, {});
    }
  }
}

void Interpret(const Reply<kafka::MetadataRequest>& reply) {
  if (const auto named = TopicsOf(reply, {"t"}); Succeeded(named.status()))
    Succeeded(named->at("t").error);
  const auto all = TopicsOf(reply, {});
  if (!Succeeded(all.status())) return;
  for (const auto& [name, topic] : *all) {
    if (!IsUtf8(name) || !topic.error.ok() || topic.leaders.empty())
      Die("a listed topic has a valid name and partitions");
  }
}

void Interpret(const Reply<kafka::OffsetFetchRequest>& reply) {
  for (const auto& group : reply.groups) {
    const auto offsets =
        OffsetsOf(group, [](const std::string&) { return true; });
    if (!Succeeded(offsets.status())) continue;
    for (const auto& [name, committed] : *offsets) {
      if (name.partition < 0 || committed.offset < 0 ||
          !IsUtf8(committed.metadata))
        Die("offsets can be committed");
    }
  }
}

void Interpret(const Reply<kafka::ListOffsetsRequest>& reply) {
  CheckResults(BoundsOf(reply, Asked()));
}
void Interpret(const Reply<kafka::OffsetForLeaderEpochRequest>& reply) {
  CheckResults(EpochEndsOf(reply, Asked()));
}
void Interpret(const Reply<kafka::ProduceRequest>& reply) {
  CheckResults(BaseOffsetsOf(reply, Asked()));
}
void Interpret(const Reply<kafka::OffsetCommitRequest>& reply) {
  Succeeded(CheckCommitted(reply, Asked()));
}

template <typename Request>
void FuzzResponse(FuzzInput& input) {
  using Used = Usage<Request>;
  const auto version = static_cast<kafka::Version>(
      Used::kOldest +
      input.Number<uint8_t>() % (Used::kNewest - Used::kOldest + 1));
  const auto reply = DecodeResponse<Request>(input.Rest(), version);
  if (Succeeded(reply.status())) Interpret(*reply);
}

constexpr void (*kKinds[])(FuzzInput&) = {
    FuzzBatches,
    FuzzResponse<kafka::FetchRequest>,
    FuzzResponse<kafka::MetadataRequest>,
    FuzzResponse<kafka::OffsetFetchRequest>,
    FuzzResponse<kafka::ListOffsetsRequest>,
    FuzzResponse<kafka::OffsetForLeaderEpochRequest>,
    FuzzResponse<kafka::ProduceRequest>,
    FuzzResponse<kafka::OffsetCommitRequest>,
    FuzzResponse<kafka::ApiVersionsRequest>,
    FuzzResponse<kafka::SaslHandshakeRequest>,
    FuzzResponse<kafka::SaslAuthenticateRequest>,
    FuzzResponse<kafka::InitProducerIdRequest>,
    FuzzResponse<kafka::ListGroupsRequest>,
    FuzzResponse<kafka::FindCoordinatorRequest>,
    FuzzResponse<kafka::DescribeConfigsRequest>,
    FuzzResponse<kafka::DescribeAclsRequest>,
    FuzzResponse<kafka::CreateAclsRequest>,
    FuzzResponse<kafka::DeleteAclsRequest>,
    FuzzResponse<kafka::DescribeClientQuotasRequest>,
    FuzzResponse<kafka::DescribeUserScramCredentialsRequest>,
    FuzzResponse<kafka::DescribeClusterRequest>,
    FuzzResponse<kafka::DescribeLogDirsRequest>,
    FuzzResponse<kafka::ListTransactionsRequest>,
    FuzzResponse<DescribeTokensRequest>,
};

}  // namespace
}  // namespace barnabas::kafka_client

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using barnabas::kafka_client::kKinds;
  barnabas::fuzz::FuzzInput input(data, size);
  kKinds[input.Number<uint8_t>() % std::size(kKinds)](input);
  return 0;
}
