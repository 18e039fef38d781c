#include "broker/partition/log_opener.h"

#include <glog/logging.h>

#include "absl/strings/str_cat.h"
#include "proto/types/backoff.h"
#include "proto/types/error.h"
#include "proto/types/offsets_topic.h"
#include "storage/log/lost_start.h"

namespace barnabas::broker {
namespace {

// The delay while the workers are busy with other logs.
constexpr absl::Duration kOpenRetry = absl::Milliseconds(20);

// Whether opening the log again may succeed. Damage must be repaired by a
// person, and the broker must not access the files at the same time.
bool MayPass(const absl::Status& status) {
  const ErrorCode code = CodeOf(status);
  return code == ErrorCode::kDiskFull || code == ErrorCode::kLimitExceeded ||
         code == ErrorCode::kStorageError ||
         code == ErrorCode::kDirectoryUnusable;
}

// Returns the error for clients of a partition whose log will be opened again.
absl::Status OfflineError(const Partition& partition, const absl::Status& why) {
  // After an error about limits or permissions, producers would stop retrying,
  // which is not necessary here.
  const ErrorCode code = CodeOf(why) == ErrorCode::kDiskFull
                             ? ErrorCode::kDiskFull
                             : ErrorCode::kStorageError;
  return MakeError(
      code,
      absl::StrCat("partition ", partition.key().partition.value(), " of ",
                   partition.topic(),
                   " is offline on this broker, which tries to open it again "
                   "every few seconds: ",
                   why.message()),
      HintOf(why));
}

// Replaces the general hint of a damaged log with the commands for this one.
absl::Status WithRepair(const absl::Status& why, const Partition& partition,
                        const log::LogDirectory& directory) {
  if (!HintOf(why).starts_with("barnabas storage verify")) return why;
  return WithHint(
      why, absl::StrCat("barnabas storage verify ", directory.path(),
                        " shows the damage in ", partition.key().ToString(),
                        "; if no other replica has the records, restore the "
                        "whole data directory, or give up the damaged records: "
                        "barnabas partition elect ",
                        partition.topic(), ":",
                        partition.key().partition.value(), " --unclean"));
}

void NoteRepairableEnd(const Partition& partition,
                       log::LogDirectory* directory) {
  const auto end = directory->RepairableEndOf(partition.key());
  LOG_IF(WARNING, !end.ok())
      << "An election counts the log of partition " << partition.key()
      << " as empty, because its end cannot be read: "
      << end.status().message();
  partition.damage().SetRepairable(
      end.ok() ? replica::CommitMark{.end = end->second, .epoch = end->first}
               : replica::CommitMark());
}

}  // namespace

void LogOpener::Open(const std::shared_ptr<Partition>& partition,
                     Offset high_watermark, const std::shared_ptr<void>& round,
                     int failures, env::WorkerPool* workers) {
  env::RunOnWorker(
      deps_.control, workers != nullptr ? workers : deps_.workers, kOpenRetry,
      [this, partition, high_watermark, round, failures] {
        log::LogConfig config = partition->settings().log;
        config.opens_damaged = partition->damage().gives_up();
        config.lost_start_max = log::LostStartMax(
            IsInternalTopic(partition->topic()), partition->remote().end);
        config.has_followers = partition->HasOtherReplicas();
        auto log = deps_.directory->OpenLog(partition->key(),
                                            partition->topic(), config);
        if (!log.ok()) {
          if (CodeOf(log.status()) == ErrorCode::kCorruptLog &&
              !config.opens_damaged) {
            NoteRepairableEnd(*partition, deps_.directory);
          }
          log = WithRepair(log.status(), *partition, *deps_.directory);
          OnFailed(partition, high_watermark, log.status(), failures);
          if (MayPass(log.status()))
            log = OfflineError(*partition, log.status());
        } else if ((*log)->recovery().cut_bytes > 0) {
          const log::RecoveryReport& report = (*log)->recovery();
          LOG(WARNING) << "Partition " << partition->key() << " ("
                       << partition->topic() << ") lost an unsynced tail of "
                       << report.cut_bytes << " bytes, kept in "
                       << report.cut_file << "; the log ends at " << report.end;
        }
        if (log.ok() && failures > 0) {
          LOG(INFO) << "Partition " << partition->key() << " ("
                    << partition->topic() << ") is online again";
          deps_.on_online(partition->key());
        }
        partition->loop()->PostAlways(
            [partition, high_watermark, round, log = std::move(log)]() mutable {
              partition->Open(std::move(log), high_watermark);
            });
      });
}

void LogOpener::OnFailed(const std::shared_ptr<Partition>& partition,
                         Offset high_watermark, const absl::Status& why,
                         int failures) {
  deps_.on_offline(partition->key(), why);
  const bool again = MayPass(why);
  LOG_IF(ERROR, failures == 0 || !again)
      << "Partition " << partition->key() << " (" << partition->topic()
      << ") is offline"
      << (again ? "; it will be opened again every few seconds: " : ": ")
      << why.message() << (HintOf(why).empty() ? "" : "; ") << HintOf(why);
  if (CodeOf(why) == ErrorCode::kCorruptLog) {
    PartitionDamage& damage = partition->damage();
    // The election may have preferred this log to a follower that has records.
    const bool repair_failed =
        damage.gives_up() && damage.ElectableEnd().end > Offset(0);
    if (repair_failed) damage.SetRepairable({});
    deps_.on_unusable({.key = partition->key(),
                       .why = why,
                       .damaged = true,
                       .lost = true,
                       .repair_ended = repair_failed});
  }
  if (!again) return;
  const absl::Duration delay = DoubledDelay({kDelayMin, kDelayMax}, failures);
  deps_.control->After(delay, [this, partition, high_watermark, failures] {
    partition->loop()->PostAlways([this, partition, high_watermark, failures] {
      if (!partition->BeginReopening()) return;
      Open(partition, high_watermark, nullptr, failures + 1);
    });
  });
}

}  // namespace barnabas::broker
