#include "broker/partition/batch_verification.h"

#include <glog/logging.h>

#include <memory>

#include "absl/strings/cord.h"
#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {
namespace {

constexpr char kConfirmedDamagePayload[] = "barnabas/confirmed-damage";

// Reports `damage` unless the partition has closed `log` meanwhile. The report
// names only the partition, and would apply to the log that replaces this one.
absl::Status ReportDamageOf(const Partition& partition,
                            const log::PartitionLog& log,
                            const absl::Status& damage) {
  ASSIGN_OR_RETURN(const std::shared_ptr<const log::PartitionLog> now,
                   partition.Log());
  if (now.get() == &log)
    partition.damage().ReportUnusable(damage, /*damaged=*/true);
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<log::CheckOutcome> VerifyBatches(
    const Partition& partition, const log::CheckRequest& request,
    log::ReadCursor* cursor) {
  ASSIGN_OR_RETURN(const std::shared_ptr<const log::PartitionLog> log,
                   partition.Log());
  ASSIGN_OR_RETURN(log::CheckOutcome outcome, log->Check(request, cursor));
  if (outcome.damage.ok()) return outcome;
  outcome.damage =
      WithHint(outcome.damage,
               absl::StrCat("barnabas partition verify ", partition.topic(),
                            ":", partition.key().partition.value()));
  RETURN_IF_ERROR(ReportDamageOf(partition, *log, outcome.damage));
  if (CodeOf(outcome.damage) == ErrorCode::kCorruptRecord) {
    outcome.damage.SetPayload(kConfirmedDamagePayload, absl::Cord());
  }
  return outcome;
}

absl::Status VerifyBatchesAt(const Partition& partition, Offset from,
                             int64_t bytes_max) {
  ASSIGN_OR_RETURN(
      const log::CheckOutcome outcome,
      VerifyBatches(partition, {.from = from, .bytes_max = bytes_max},
                    /*cursor=*/nullptr));
  return outcome.damage;
}

absl::Status VerifySegmentFiles(const Partition& partition) {
  ASSIGN_OR_RETURN(const std::shared_ptr<const log::PartitionLog> log,
                   partition.Log());
  const absl::Status checked = log->CheckFiles();
  if (CodeOf(checked) == ErrorCode::kCorruptLog) {
    RETURN_IF_ERROR(ReportDamageOf(partition, *log, checked));
  }
  return checked;
}

void RepairAbortedFiles(const std::shared_ptr<Partition>& partition) {
  const auto stored = partition->Log();
  const std::optional<Offset> from =
      stored.ok() ? (*stored)->CheckAbortedFiles() : std::nullopt;
  if (!from.has_value()) return;
  LOG(WARNING) << "The index of aborted transactions of partition "
               << partition->key() << " (" << partition->topic()
               << ") is missing or damaged from offset " << *from
               << " on, and is written again";
  partition->loop()->PostAlways([partition, from] {
    // A log that is opened again checks these files itself.
    partition
        ->RunOnReplica(
            [from](const PartitionSettings&, Offset, log::PartitionLog* log) {
              log->cleaning().RewriteAbortedFiles(*from);
              return absl::OkStatus();
            })
        .IgnoreError();
  });
}

absl::Status ConfirmDamage(const Partition& partition,
                           const absl::Status& error, Offset from,
                           int64_t bytes_max) {
  if (CodeOf(error) != ErrorCode::kCorruptRecord) return error;
  RETURN_IF_ERROR(VerifyBatchesAt(partition, from, bytes_max));
  return error;
}

bool IsConfirmedDamage(const absl::Status& status) {
  return status.GetPayload(kConfirmedDamagePayload).has_value();
}

}  // namespace barnabas::broker
