#include "broker/service/check_replica.h"

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "broker/partition/batch_verification.h"
#include "broker/requests/listener_addresses.h"
#include "broker/requests/topic_lookup.h"
#include "broker/service/grpc_call.h"
#include "client/rpc/status_bridge.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"
#include "proto/types/units.h"
#include "storage/record/record_scan.h"

namespace barnabas::broker {
namespace {

constexpr int64_t kCheckedBytesMax = 16 * kMiB;
constexpr int64_t kCheckedBatchesMax = 20'000;
// Small batches may take long to decompress.
constexpr absl::Duration kCheckTimeMax = absl::Seconds(1);
constexpr int kMalformedListedMax = 10;

// Finishes the call when it is destroyed, also if the worker drops its task.
struct ReplicaCheckCall {
  explicit ReplicaCheckCall(grpc::ServerUnaryReactor* of) : reactor(of) {}
  ~ReplicaCheckCall() { reactor->Finish(rpc::ToGrpc(status)); }

  grpc::ServerUnaryReactor* const reactor;
  absl::Status status =
      MakeError(ErrorCode::kShuttingDown, "the broker is stopping",
                "check its replica when it runs again");
};

void Summarize(const record::BatchHeader& header, v1::BatchSummary* summary) {
  summary->set_base_offset(header.base_offset.value());
  summary->set_last_offset(header.LastOffset().value());
  summary->set_leader_epoch(header.leader_epoch.value());
  // Each replica compacts by itself, and sets delete horizons by its own clock.
  if (header.record_count == int64_t{header.last_offset_delta} + 1 &&
      !header.HasDeleteHorizon()) {
    summary->set_checksum(header.crc);
  }
}

// A defect is no damage: all replicas have it, so no repair would remove it.
void NoteDefect(const record::BatchView& batch,
                v1::CheckReplicaResponse* response) {
  const std::string defect = record::DefectOf(batch);
  if (defect.empty()) return;
  response->set_malformed_batches(response->malformed_batches() + 1);
  if (response->malformed_size() == kMalformedListedMax) return;
  const record::BatchHeader& header = batch.header;
  *response->add_malformed() = ToProto(WithOffsetRange(
      MakeError(
          ErrorCode::kInvalidRecord,
          absl::StrCat("the batch with offsets ", header.base_offset.value(),
                       " to ", header.LastOffset().value(), ": ", defect),
          "move consumers that stop there past these offsets"),
      {header.base_offset, header.NextOffset()}));
}

absl::Status CheckPartOfReplica(const ServiceContext& context,
                                const access::Caller& caller,
                                const v1::CheckReplicaRequest& request,
                                v1::CheckReplicaResponse* response) {
  const image::ClusterImage image = context.table->image();
  ASSIGN_OR_RETURN(
      const image::TopicState* topic,
      FindTopic(caller, v1::OPERATION_READ, image, request.topic()));
  ASSIGN_OR_RETURN(
      const std::shared_ptr<Partition> partition,
      FindPartition(*context.table, image, *topic, request.partition()));
  const auto stored = partition->Log();
  if (CodeOf(stored.status()) == ErrorCode::kCorruptLog) {
    *response->mutable_damage() = ToProto(stored.status());
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(stored.status());
  // Records above the high watermark may differ between replicas.
  const Offset high_watermark = partition->high_watermark();
  const log::PartitionLog::Facts facts = (*stored)->facts();
  response->set_log_start(facts.log_start.value());
  response->set_high_watermark(high_watermark.value());
  response->set_log_end(facts.log_end.value());
  std::vector<record::BatchHeader> headers;
  response->set_malformed_batches(0);
  const absl::Duration until = context.clock->Monotonic() + kCheckTimeMax;
  const auto inspect = [&](const record::BatchView& batch) {
    NoteDefect(batch, response);
    return context.clock->Monotonic() < until;
  };
  ASSIGN_OR_RETURN(log::CheckOutcome outcome,
                   VerifyBatches(*partition,
                                 {.from = Offset(request.begin()),
                                  .bytes_max = kCheckedBytesMax,
                                  .batches_max = kCheckedBatchesMax,
                                  .uncached = true,
                                  .headers = &headers,
                                  .inspect = inspect},
                                 /*cursor=*/nullptr));
  response->set_next_offset(outcome.next_offset.value());
  response->set_checked_bytes(outcome.bytes);
  for (const record::BatchHeader& header : headers) {
    if (header.NextOffset() > high_watermark) break;
    Summarize(header, response->add_batches());
  }
  if (outcome.damage.ok() && Offset(request.begin()) <= facts.log_start) {
    outcome.damage = VerifySegmentFiles(*partition);
    if (CodeOf(outcome.damage) != ErrorCode::kCorruptLog) return outcome.damage;
  }
  if (outcome.damage.ok()) return absl::OkStatus();
  *response->mutable_damage() = ToProto(outcome.damage);
  context.background_check->NoteDamage(partition, outcome.next_offset);
  return absl::OkStatus();
}

}  // namespace

grpc::ServerUnaryReactor* CheckReplica(const ServiceContext* context,
                                       grpc::CallbackServerContext* call,
                                       const v1::CheckReplicaRequest* request,
                                       v1::CheckReplicaResponse* response) {
  grpc::ServerUnaryReactor* const reactor = call->DefaultReactor();
  const auto check = std::make_shared<ReplicaCheckCall>(reactor);
  const bool taken = context->checker->Run([=] {
    check->status =
        call->IsCancelled()
            ? absl::CancelledError("the client has disconnected")
            : ForCaller(*context,
                        CheckPartOfReplica(*context, rpc::CallerOf(*call),
                                           *request, response));
  });
  if (!taken) {
    check->status =
        MakeError(ErrorCode::kOverloaded, "too many checks wait on this broker",
                  "try again later");
  }
  return reactor;
}

}  // namespace barnabas::broker
