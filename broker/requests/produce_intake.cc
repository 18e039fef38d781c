#include "broker/requests/produce_intake.h"

#include <glog/logging.h>

#include <algorithm>
#include <string_view>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/str_cat.h"
#include "broker/partition/batch_coalescer.h"
#include "broker/requests/schema_rule.h"
#include "broker/requests/topic_lookup.h"
#include "client/rpc/murmur2.h"
#include "metadata/view/mirror_board.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"
#include "proto/types/units.h"
#include "storage/env/task_group.h"
#include "storage/log/append_rules.h"
#include "storage/log/log_config.h"
#include "storage/record/batch_builder.h"
#include "storage/record/batch_check.h"

namespace barnabas::broker {
namespace {

// Structured batches of at least this size are stored separately. They are
// encoded on the thread that read them, and merging would not help.
constexpr int64_t kGatherBytesMax = 64 * kKiB;

absl::Status Invalid(std::string_view what, std::string_view hint) {
  return MakeError(ErrorCode::kInvalidRequest, what, hint);
}

absl::Status CheckWritable(const image::TopicState& topic, ErrorCode code) {
  if (!topic.IsInternal()) return view::CheckNoCopy(topic);
  return MakeError(
      code,
      absl::StrCat("topic ", topic.name,
                   " belongs to the system, and only brokers write to it"),
      "produce to another topic; barnabas group seek changes committed "
      "offsets");
}

bool IsSmall(const std::vector<RoutedBatch>& batches, int64_t bytes_max) {
  int64_t bytes = 0;
  for (const RoutedBatch& routed : batches) {
    // These are merged on the loop.
    if (routed.batch.records != nullptr) return false;
    bytes += routed.batch.header.SizeBytes();
  }
  return bytes <= bytes_max;
}

// Calls `done` when its last owner is destroyed.
class CompletionGuard {
 public:
  explicit CompletionGuard(absl::AnyInvocable<void()> done)
      : done_(std::move(done)) {}
  CompletionGuard(const CompletionGuard&) = delete;
  CompletionGuard& operator=(const CompletionGuard&) = delete;
  ~CompletionGuard() {
    if (done_ != nullptr) done_();
  }

 private:
  absl::AnyInvocable<void()> done_;
};

}  // namespace

std::vector<BatchPart> ProduceIntake::Split(const v1::ProduceBatch& batch,
                                            const image::TopicState& topic) {
  const auto partitions = static_cast<int32_t>(topic.partitions.size());
  const auto& records = batch.structured().records();
  const auto keyed =
      std::find_if(records.begin(), records.end(),
                   [](const v1::Record& record) { return record.has_key(); });
  int32_t first = 0;
  if (keyed != records.end()) {
    first = rpc::PartitionOfKey(keyed->key(), partitions);
  } else {
    // A repeated batch must reach the partition that knows its sequence.
    const uint64_t turn =
        batch.has_producer()
            ? static_cast<uint64_t>(batch.producer().producer_id())
            : turns_[std::hash<std::string>()(topic.name) % turns_.size()]
                  .fetch_add(1, std::memory_order_relaxed);
    first = static_cast<int32_t>(turn % static_cast<uint64_t>(partitions));
  }
  std::vector<BatchPart> parts = {{first, {}}};
  absl::flat_hash_map<int32_t, size_t> part_of = {{first, 0}};
  for (int32_t index = 0; index < records.size(); ++index) {
    const int32_t partition =
        records[index].has_key()
            ? rpc::PartitionOfKey(records[index].key(), partitions)
            : first;
    const auto [entry, added] = part_of.try_emplace(partition, parts.size());
    if (added) parts.push_back({partition, {}});
    parts[entry->second].records.push_back(index);
  }
  return parts;
}

absl::StatusOr<std::shared_ptr<Partition>> ProduceIntake::FindDestination(
    const access::Caller& caller, const v1::ProduceBatch& envelope,
    Destination* destination) {
  const image::ClusterImage image = table_->image();
  destination->topic = envelope.topic().name();
  destination->topic_id = envelope.topic().id();
  if (envelope.has_partition()) destination->partition = envelope.partition();
  ASSIGN_OR_RETURN(
      const image::TopicState* topic,
      FindTopic(caller, v1::OPERATION_WRITE, image, envelope.topic()));
  destination->topic = topic->name;
  destination->topic_id = topic->id.ToString();
  RETURN_IF_ERROR(CheckWritable(*topic, ErrorCode::kInvalidRequest));
  if (!envelope.has_partition()) {
    if (envelope.payload_case() != v1::ProduceBatch::kStructured) {
      return Invalid("an encoded batch has no partition",
                     "set `partition`: only structured records are routed by "
                     "their key");
    }
    const std::vector<BatchPart> parts = Split(envelope, *topic);
    if (parts.size() > 1) {
      return Invalid(
          absl::StrCat("the batch names no partition, and its keys belong to ",
                       parts.size(), " partitions, such as ",
                       parts[0].partition, " and ", parts[1].partition),
          "send one batch for each partition; only Produce splits a batch, "
          "and only if it has no producer id");
    }
    destination->partition = parts[0].partition;
  }
  return FindPartition(*table_, image, *topic, destination->partition);
}

absl::StatusOr<RoutedBatch> ProduceIntake::Route(const access::Caller& caller,
                                                 IncomingBatch incoming,
                                                 Destination* destination) {
  const v1::ProduceBatch& envelope = *incoming.envelope;
  RoutedBatch routed;
  ASSIGN_OR_RETURN(routed.partition,
                   FindDestination(caller, envelope, destination));
  destination->key = routed.partition->key();
  routed.batch.arrived = clock_->Monotonic();
  if (envelope.has_leader_epoch()) {
    routed.batch.leader_epoch = LeaderEpoch(envelope.leader_epoch());
  }
  switch (envelope.payload_case()) {
    case v1::ProduceBatch::kEncoded: {
      ASSIGN_OR_RETURN(routed.batch.header,
                       record::CheckBatch(incoming.encoded));
      RETURN_IF_ERROR(TakeEncoded(std::move(incoming), &routed));
      return routed;
    }
    case v1::ProduceBatch::kStructured:
      RETURN_IF_ERROR(TakeStructured(incoming.envelope, &routed));
      return routed;
    case v1::ProduceBatch::PAYLOAD_NOT_SET:
      break;
  }
  return Invalid("a batch has no payload", "fill in `structured` or `encoded`");
}

absl::StatusOr<RoutedBatch> ProduceIntake::RouteKafkaBatch(
    const image::ClusterImage& image, const image::TopicState& topic,
    int32_t partition, std::string_view bytes,
    std::shared_ptr<const void> keeper) const {
  RETURN_IF_ERROR(CheckWritable(topic, ErrorCode::kInvalidTopicName));
  RoutedBatch routed;
  ASSIGN_OR_RETURN(routed.partition,
                   FindPartition(*table_, image, topic, partition));
  routed.batch.arrived = clock_->Monotonic();
  // CheckBatch would report these as damage, and clients would send them again.
  const std::optional<record::BatchHeader> header =
      record::BatchHeader::Parse(bytes);
  if (!header.has_value() || header->SizeBytes() != std::ssize(bytes)) {
    return MakeError(
        ErrorCode::kInvalidRecord,
        absl::StrCat("the ", bytes.size(),
                     " bytes of the partition are not exactly one batch"),
        "send one batch of version 2 for each partition");
  }
  ASSIGN_OR_RETURN(routed.batch.header, record::CheckBatch({bytes}));
  RETURN_IF_ERROR(
      TakeEncoded({.encoded = {bytes}, .keeper = std::move(keeper)}, &routed));
  return routed;
}

absl::Status ProduceIntake::TakeEncoded(IncomingBatch incoming,
                                        RoutedBatch* routed) const {
  const log::LogConfig config = routed->partition->settings().log;
  RETURN_IF_ERROR(
      record::CheckProduced(routed->batch.header, config.message_bytes_max));
  routed->checked = !log::RecordRules(config, clock_->WallMs())
                         .NeedRecords(routed->batch.header);
  routed->batch.slices = std::move(incoming.encoded);
  routed->batch.keeper = std::move(incoming.keeper);
  return absl::OkStatus();
}

absl::Status ProduceIntake::TakeStructured(v1::ProduceBatch* envelope,
                                           RoutedBatch* routed) const {
  const PartitionSettings settings = routed->partition->settings();
  const log::LogConfig& config = settings.log;
  const int64_t now_ms = clock_->WallMs();
  ASSIGN_OR_RETURN(const int64_t bytes,
                   CheckStructured(envelope->structured(), config, now_ms));
  // BatchValidator decides about the others, perhaps with newer metadata.
  const bool has_schemas = settings.schemas == nullptr ||
                           SchemaRule(table_->image(), *settings.schemas)
                               .AcceptsAll(envelope->structured());
  // The loop that merges records does not compress them. Without merging, a
  // topic may grow.
  const bool compresses = config.compression.Changes(record::Codec::kNone);
  if (has_schemas && !envelope->has_producer() && bytes < kGatherBytesMax &&
      !(compresses && config.compression.may_grow)) {
    routed->batch.records.reset(envelope->release_structured());
    return absl::OkStatus();
  }
  routed->checked = has_schemas && !compresses;
  record::BatchProducer producer;
  if (envelope->has_producer()) {
    const v1::ProducerState& state = envelope->producer();
    if (state.producer_id() < 0 || state.base_sequence() < 0 ||
        state.producer_epoch() < 0 || state.producer_epoch() > INT16_MAX) {
      return Invalid(
          "producer id, epoch or sequence is out of range",
          "use the id and epoch from InitProducer, and number records from 0");
    }
    producer = {ProducerId(state.producer_id()),
                ProducerEpoch(static_cast<int16_t>(state.producer_epoch())),
                state.base_sequence()};
  }
  record::BatchBuilder builder;
  AppendRecords(envelope->structured(), now_ms, &builder);
  auto bytes_made = std::make_shared<std::string>(builder.Finish(producer));
  const std::string_view view = *bytes_made;
  routed->batch.header = *record::BatchHeader::Parse(view);
  routed->batch.slices = {view};
  routed->batch.keeper_bytes = static_cast<int64_t>(bytes_made->capacity());
  routed->batch.keeper = std::move(bytes_made);
  return absl::OkStatus();
}

void PostBatches(std::vector<RoutedBatch> batches,
                 absl::AnyInvocable<void()> done, int64_t at_once_bytes_max) {
  // Every task owns it, including tasks that a stopped loop drops.
  const auto end = done == nullptr
                       ? nullptr
                       : std::make_shared<CompletionGuard>(std::move(done));
  std::erase_if(
      batches, [](const RoutedBatch& routed) {
        CHECK(routed.checked)
            << "a batch passes BatchValidator before it is posted";
        if (routed.refusal.ok()) return false;
        routed.batch.sink->Answer(routed.batch.ticket, routed.refusal);
        routed.batch.sink->OnResponsesEnd();
        return true;
      });
  const auto by_loop = [](const RoutedBatch& a, const RoutedBatch& b) {
    return a.partition->loop() < b.partition->loop();
  };
  // Stable, so that the batches of a partition stay in order.
  if (batches.size() > 1)
    std::stable_sort(batches.begin(), batches.end(), by_loop);
  if (batches.empty()) return;
  const absl::Duration now = batches[0].partition->loop()->clock().Monotonic();
  for (RoutedBatch& routed : batches) routed.batch.posted = now;
  const env::TaskGroup request;
  while (!batches.empty()) {
    env::EventLoop* loop = batches.back().partition->loop();
    auto begin = batches.end();
    while (begin != batches.begin() &&
           std::prev(begin)->partition->loop() == loop) {
      --begin;
    }
    auto post = std::make_shared<std::vector<RoutedBatch>>(
        std::make_move_iterator(begin), std::make_move_iterator(batches.end()));
    batches.erase(begin, batches.end());
    const bool at_once = IsSmall(*post, at_once_bytes_max);
    env::Task produce = [post, end] {
      const env::TaskGroup group;
      for (RoutedBatch& routed : *post) {
        routed.partition->Produce(std::move(routed.batch));
      }
    };
    if (at_once && loop->RunNow(produce)) continue;
    if (loop->Post(std::move(produce))) continue;
    const absl::Status full =
        MakeError(ErrorCode::kOverloaded, "the broker is overloaded",
                  "try again later, and send more slowly");
    for (const RoutedBatch& routed : *post) {
      routed.batch.sink->Answer(routed.batch.ticket, full);
      routed.batch.sink->OnResponsesEnd();
    }
  }
}

}  // namespace barnabas::broker
