// The request /api/produce; see record_stream.h.
#include <algorithm>
#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "client/producer/key_hash.h"
#include "client/producer/producer.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"
#include "proto/types/units.h"
#include "tools/cli/console/record_stream.h"
#include "tools/cli/formats/record_json.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/values.h"
#include "tools/cli/records/range_reader.h"
#include "tools/cli/records/record_decoder.h"

namespace barnabas::cli {
namespace {

absl::StatusOr<FormatRecord> ReadOriginal(const ApiCall& call) {
  const std::string topic = call.Field("fromTopic");
  ASSIGN_OR_RETURN(const int64_t index,
                   ParseInteger(call.Field("fromPartition"), 0, INT32_MAX));
  ASSIGN_OR_RETURN(const int64_t offset,
                   ParseInteger(call.Field("fromOffset"), 0, INT64_MAX - 1));
  const client::ConsumerPartition partition{topic, static_cast<int32_t>(index)};
  ASSIGN_OR_RETURN(TopicExtent extent, ExtentOf(call.admin, topic));
  if (!extent.ranges.contains(partition))
    RETURN_IF_ERROR(extent.CheckComplete());
  RangeReader reader({call.options, kMiB});
  RETURN_IF_ERROR(reader.Begin(
      {{partition,
        {offset, std::min(offset + 1, extent.ranges[partition].end)}}}));
  while (!reader.done()) {
    ASSIGN_OR_RETURN(const auto chunks, reader.PollAll(absl::Seconds(1)));
    if (!chunks.empty() && chunks[0].malformed.empty())
      return CopyRecord(chunks[0].records[0]);
  }
  return MakeError(ErrorCode::kOffsetOutOfRange,
                   absl::StrCat(PartitionLabel(partition),
                                " has no readable record at offset ", offset),
                   "compaction may have removed it; load the list again");
}

}  // namespace

absl::Status ProduceRecord(const ApiCall& call) {
  ASSIGN_OR_RETURN(const v1::TopicInfo topic,
                   LookUpTopic(call.admin, call.Field("topic")));
  ASSIGN_OR_RETURN(const FormatRecord given,
                   call.Field("fromTopic").empty()
                       ? ParseRecordJson(call.Field("record"))
                       : ReadOriginal(call));
  client::ProducerRecord record;
  record.topic = topic.name();
  record.key = given.key;
  record.value = given.value;
  for (const auto& [name, value] : given.headers)
    record.headers.push_back({name, value});
  const std::string hash = call.Field("partitioner");
  if (!hash.empty() && hash != "murmur2" && hash != "crc32")
    return UsageError("unknown partitioner: " + hash, "use murmur2 or crc32");
  if (!call.Field("partition").empty()) {
    ASSIGN_OR_RETURN(
        record.partition,
        ParseInteger(call.Field("partition"), 0, topic.partitions_size() - 1));
  } else if (hash.empty() && call.Field("fromTopic") == topic.name()) {
    // Another partitioner may have placed the key, or the topic has grown.
    ASSIGN_OR_RETURN(record.partition,
                     ParseInteger(call.Field("fromPartition"), 0,
                                  topic.partitions_size() - 1));
  } else {
    record.partition = client::PartitionByHash(
        hash == "crc32" ? client::KeyHash::kCrc32 : client::KeyHash::kMurmur2,
        record.key, topic.partitions_size());
  }
  client::Delivery delivery{.partition = record.partition.value_or(-1)};
  if (call.Field("validateOnly") != "true") {
    client::ProducerOptions options;
    options.client = call.options;
    options.max_request_bytes = kBatchBytesMax;
    options.max_block = options.delivery_timeout =
        3 * call.options.request_timeout;
    ASSIGN_OR_RETURN(const auto producer, client::Producer::Create(options));
    ASSIGN_OR_RETURN(delivery, producer->SendFuture(record).get());
  }
  return call.reply.Write(absl::StrCat("{\"partition\":", delivery.partition,
                                       ",\"offset\":\"", delivery.offset,
                                       "\"}\n"));
}

}  // namespace barnabas::cli
