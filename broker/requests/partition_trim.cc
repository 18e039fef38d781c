#include "broker/requests/partition_trim.h"

#include <glog/logging.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/requests/partition_reader.h"
#include "metadata/image/topic_state.h"
#include "proto/types/error.h"
#include "proto/types/offsets_topic.h"
#include "proto/types/status_macros.h"
#include "proto/types/transactions.h"

namespace barnabas::broker {
namespace {

// The offset is checked on the partition's loop, so that the limits do not
// change meanwhile.
absl::StatusOr<Offset> TrimTargetOf(const Partition& partition,
                                    const v1::Position& to) {
  if (to.has_offset()) return Offset(to.offset());
  return ResolvePosition(partition, to, to).WithoutWaiting();
}

absl::Status BeyondHighWatermark(const Partition& partition, Offset target,
                                 const Partition::Positions& now) {
  return WithOffsetRange(
      MakeError(
          ErrorCode::kOffsetOutOfRange,
          absl::StrCat("partition ", partition.key().partition.value(), " of ",
                       partition.topic(), " cannot be trimmed to offset ",
                       target.value(), ": its high watermark is ",
                       now.high_watermark.value()),
          "use an offset up to the high watermark, or `end`"),
      {now.log_start, now.high_watermark});
}

bool IsTrimmedByMetadata(const Partition& partition) {
  return partition.settings().uploads || partition.remote().HasRecords();
}

absl::Status AdvanceLogStart(Partition& partition,
                             const v1::TrimTopicRequest& request, Offset target,
                             v1::TrimmedPartition* entry) {
  ASSIGN_OR_RETURN(const Partition::Positions before,
                   partition.Serve(std::nullopt));
  if (target > before.high_watermark) {
    return BeyondHighWatermark(partition, target, before);
  }
  entry->set_log_start_before(before.log_start.value());
  entry->set_log_start(std::max(target, before.log_start).value());
  entry->set_high_watermark(before.high_watermark.value());
  entry->set_size_bytes_before(before.size_bytes);
  if (request.validate_only()) return absl::OkStatus();
  // The metadata comes first, so that the log stays next to the remote end.
  if (target > before.log_start && !IsTrimmedByMetadata(partition)) {
    RETURN_IF_ERROR(partition.RunOnLog(
        [target](const PartitionSettings&, Offset, log::PartitionLog* log) {
          return log->AdvanceStart(target);
        }));
    partition.leader()->OnLogStartAdvanced();
    LOG(INFO) << "Partition " << partition.key() << " (" << partition.topic()
              << ") was trimmed (request id \"" << request.request_id()
              << "\"): its log starts at " << target << ", before at "
              << before.log_start;
  }
  ASSIGN_OR_RETURN(const Partition::Positions after,
                   partition.Serve(std::nullopt));
  entry->set_log_start(std::max(target, after.log_start).value());
  entry->set_size_bytes(after.size_bytes);
  return absl::OkStatus();
}

}  // namespace

void TrimPartition(const std::shared_ptr<Partition>& partition,
                   const v1::TrimTopicRequest& request,
                   v1::TrimmedPartition* entry,
                   std::function<void(const absl::Status&)> done,
                   bool of_mirror) {
  if (!of_mirror && image::IsUnpromoted(partition->settings().mirror.get())) {
    return done(MakeError(
        ErrorCode::kReadOnlyTopic,
        absl::StrCat("topic ", partition->topic(),
                     " is a copy, whose log start follows its source"),
        "delete the records at the source"));
  }
  if (partition->topic() == kOffsetsTopic) {
    return done(MakeError(
        ErrorCode::kInvalidRequest,
        absl::StrCat(
            "topic ", kOffsetsTopic,
            " cannot be trimmed, because groups would lose their offsets"),
        "barnabas group delete GROUP"));
  }
  if (partition->topic() == kTransactionsTopic) {
    return done(
        MakeError(ErrorCode::kInvalidRequest,
                  absl::StrCat("topic ", kTransactionsTopic,
                               " cannot be trimmed, because transactions would "
                               "lose their decisions"),
                  "idle ids expire after transactional.id.expiration.ms"));
  }
  const absl::StatusOr<Offset> target = TrimTargetOf(*partition, request.to());
  if (!target.ok()) return done(target.status());
  partition->loop()->PostAlways(
      [partition, &request, entry, target = *target, done = std::move(done)] {
        const absl::Status trimmed =
            AdvanceLogStart(*partition, request, target, entry);
        if (!trimmed.ok() || request.validate_only()) return done(trimmed);
        // Otherwise the records would come back with another leader.
        partition->leader()->AwaitLogStart(target, done,
                                           IsTrimmedByMetadata(*partition));
      });
}

}  // namespace barnabas::broker
