#include "broker/partition/background_check.h"

#include <glog/logging.h>

#include <algorithm>
#include <string_view>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "broker/partition/batch_verification.h"
#include "proto/types/error.h"
#include "proto/types/units.h"
#include "storage/log/checkpoint_file.h"
#include "storage/log/file_names.h"
#include "storage/log/format.h"

namespace barnabas::broker {
namespace {

constexpr std::string_view kVerifiedFileName = "verified";
// The wait while no log is due, and the interval for finding new logs.
constexpr absl::Duration kCheckIdleWait = absl::Seconds(1);
constexpr absl::Duration kCheckListInterval = absl::Seconds(5);
constexpr int64_t kSliceBytesMin = 4 * kKiB;
constexpr int64_t kSliceBytesMax = 4 * kMiB;

std::optional<int64_t> NumberIn(const log::KeyValues& lines,
                                std::string_view key) {
  int64_t number = 0;
  if (!absl::SimpleAtoi(log::ValueOf(lines, key).value_or(""), &number)) {
    return std::nullopt;
  }
  return number;
}

}  // namespace

BackgroundCheck::BackgroundCheck(Deps deps)
    : deps_(std::move(deps)),
      checked_bytes_(deps_.registry->AddCounter(
          "barnabas_storage_verified_bytes_total",
          "Bytes of batches that the background check found intact.")),
      checked_logs_(deps_.registry->AddCounter(
          "barnabas_storage_verified_logs_total",
          "Logs that the background check has read to their end.")),
      damages_(deps_.registry->AddCounter(
          "barnabas_storage_verify_failures_total",
          "Damaged batches and missing files that the background check "
          "found.")),
      overdue_logs_(deps_.registry->AddGauge(
          "barnabas_storage_verify_overdue_logs",
          "Logs whose background check has been due for longer than "
          "log.verify.interval.ms.")) {}

void BackgroundCheck::Schedule(absl::Duration delay) {
  deps_.control->After(delay, [this] {
    if (!deps_.worker->Run([this] { Schedule(Step()); })) {
      Schedule(kCheckIdleWait);
    }
  });
}

void BackgroundCheck::NoteDamage(std::shared_ptr<Partition> partition,
                                 Offset offset) {
  const bool taken =
      deps_.worker->Run([this, partition = std::move(partition), offset] {
        if (!partition->Log().ok()) return;
        RecordDamage(*partition, offset, &EntryOf(partition, deps_.settings()));
      });
  LOG_IF(WARNING, !taken) << "The damage at offset " << offset
                          << " is not remembered across a restart, because "
                             "too many checks are waiting";
}

absl::Duration BackgroundCheck::Step() {
  const Settings settings = deps_.settings();
  const absl::Duration began = clock().Monotonic();
  const bool reads = settings.interval_ms >= 0;
  const absl::Duration interval = reads
                                      ? absl::Milliseconds(settings.interval_ms)
                                      : absl::InfiniteDuration();
  const bool with_files = began - files_checked_at_ >=
                          std::clamp(interval, kCheckIdleWait, kScanInterval);
  if (with_files || began - listed_at_ >= kCheckListInterval) {
    Scan(settings, with_files);
    listed_at_ = began;
    if (with_files) files_checked_at_ = began;
  }
  if (!reads) pass_.reset();
  if (reads && !pass_.has_value()) BeginPass(settings);
  if (!pass_.has_value()) return kCheckIdleWait;
  // Even an empty log costs a write of its progress.
  const int64_t bytes = std::max(CheckSlice(settings), kSliceBytesMin);
  const absl::Duration due =
      absl::Seconds(static_cast<double>(bytes) /
                    static_cast<double>(settings.bytes_per_second));
  // Whole microseconds, because clocks have no fractions of a nanosecond.
  return std::max(
      absl::ZeroDuration(),
      absl::Ceil(due - (clock().Monotonic() - began), absl::Microseconds(1)));
}

void BackgroundCheck::Scan(const Settings& settings, bool with_files) {
  std::erase_if(logs_, [](const auto& entry) {
    const std::shared_ptr<Partition> partition = entry.second.partition.lock();
    return partition == nullptr || !partition->Log().ok();
  });
  const int64_t now_ms = clock().WallMs();
  int overdue = 0;
  for (const std::shared_ptr<Partition>& partition : deps_.partitions()) {
    if (!partition->Log().ok()) continue;
    CheckedLog& log = EntryOf(partition, settings);
    // A time in the future comes from a clock that was wrong.
    if (log.checked_ms > now_ms + kMinuteMs) {
      log.checked_ms = now_ms - settings.interval_ms;
    }
    if (settings.interval_ms > 0 &&
        (now_ms - log.checked_ms) / 2 > settings.interval_ms) {
      ++overdue;
    }
    if (!with_files) continue;
    const absl::Status files = VerifySegmentFiles(*partition);
    if (CodeOf(files) == ErrorCode::kCorruptLog) {
      damages_->Increment();
    } else if (!files.ok() && partition->Log().ok()) {
      LOG(WARNING) << "The files of partition " << partition->key()
                   << " cannot be listed: " << files.message();
    }
  }
  overdue_logs_->Set(overdue);
}

BackgroundCheck::CheckedLog& BackgroundCheck::EntryOf(
    const std::shared_ptr<Partition>& partition, const Settings& settings) {
  CheckedLog& log = logs_[partition->key()];
  if (log.partition.lock() == partition) return log;
  if (pass_.has_value() && pass_->key == partition->key()) pass_.reset();
  log = Load(partition->key(), settings);
  log.partition = partition;
  if (log.damaged != kNoOffset &&
      VerifyBatchesAt(*partition, log.damaged, /*bytes_max=*/1).ok()) {
    log.damaged = kNoOffset;
    // The log was repaired by hand, perhaps only in part.
    log.checked_ms =
        std::min(log.checked_ms, clock().WallMs() - settings.interval_ms);
  }
  return log;
}

BackgroundCheck::CheckedLog BackgroundCheck::Load(
    const TopicPartition& key, const Settings& settings) const {
  CheckedLog log;
  const std::string path = log::JoinPath(FolderOf(key), kVerifiedFileName);
  const absl::StatusOr<std::optional<std::string>> text =
      log::ReadSmallFile(deps_.files, path);
  if (text.ok() && text->has_value()) {
    const absl::StatusOr<log::KeyValues> lines = log::OpenText(**text, path);
    if (lines.ok() && NumberIn(*lines, "version") == 1) {
      log.checked_ms = NumberIn(*lines, "checked").value_or(0);
      log.began_ms = NumberIn(*lines, "began").value_or(0);
      log.next = Offset(NumberIn(*lines, "next").value_or(0));
      log.damaged = Offset(NumberIn(*lines, "damaged").value_or(-1));
      return log;
    }
  }
  // This file is written once, when the log is created. An older log is due
  // now, and not overdue.
  const absl::StatusOr<std::unique_ptr<env::File>> created = deps_.files->Open(
      log::JoinPath(FolderOf(key), log::kPartitionMetadataFileName),
      env::OpenMode::kRead);
  log.checked_ms =
      std::max(created.ok() ? (*created)->ModifiedMs().value_or(0) : 0,
               clock().WallMs() - settings.interval_ms);
  return log;
}

void BackgroundCheck::Save(const Partition& partition,
                           const CheckedLog& log) const {
  // The folder of a closed log may belong to its successor.
  if (!partition.Log().ok()) return;
  const absl::Status saved = log::ReplaceFile(
      deps_.files, FolderOf(partition.key()), kVerifiedFileName,
      log::SealText({{"version", "1"},
                     {"checked", absl::StrCat(log.checked_ms)},
                     {"began", absl::StrCat(log.began_ms)},
                     {"next", log.next.ToString()},
                     {"damaged", log.damaged.ToString()}}));
  LOG_IF(WARNING, !saved.ok() && partition.Log().ok())
      << "The check of partition " << partition.key()
      << " will be repeated after a restart, because its progress cannot be "
         "saved: "
      << saved.message();
}

void BackgroundCheck::RecordDamage(const Partition& partition, Offset offset,
                                   CheckedLog* log) {
  // The highest damage is the last one that retention or trimming removes.
  if (offset <= log->damaged) return;
  log->damaged = offset;
  Save(partition, *log);
}

void BackgroundCheck::BeginPass(const Settings& settings) {
  const int64_t now_ms = clock().WallMs();
  // An interrupted check continues first.
  const auto rank = [](const CheckedLog& log) {
    return std::pair(log.began_ms == 0, log.checked_ms);
  };
  const auto first = std::min_element(logs_.begin(), logs_.end(),
                                      [&rank](const auto& a, const auto& b) {
                                        return rank(a.second) < rank(b.second);
                                      });
  if (first == logs_.end()) return;
  CheckedLog& log = first->second;
  if (log.began_ms == 0) {
    if (now_ms - log.checked_ms < std::max(settings.interval_ms, kSecondMs)) {
      return;
    }
    log.began_ms = now_ms;
    log.next = Offset(0);
  }
  pass_ = Pass{first->first, kNoOffset, {}, clock().Monotonic()};
}

int64_t BackgroundCheck::CheckSlice(const Settings& settings) {
  const auto found = logs_.find(pass_->key);
  const std::shared_ptr<Partition> partition =
      found == logs_.end() ? nullptr : found->second.partition.lock();
  const auto abandon = [&] {
    if (found != logs_.end()) logs_.erase(found);
    pass_.reset();
    return 0;
  };
  if (partition == nullptr) return abandon();
  const auto stored = partition->Log();
  if (!stored.ok()) return abandon();
  CheckedLog& log = found->second;
  if (pass_->end == kNoOffset) pass_->end = (*stored)->facts().log_end;
  // Several slices per second, so that the load is even.
  const absl::StatusOr<log::CheckOutcome> outcome =
      VerifyBatches(*partition,
                    {.from = log.next,
                     .bytes_max = std::clamp(settings.bytes_per_second / 8,
                                             kSliceBytesMin, kSliceBytesMax),
                     .uncached = true},
                    &pass_->cursor);
  if (!outcome.ok()) return abandon();
  checked_bytes_->Add(outcome->bytes);
  log.next = outcome->next_offset;
  bool over = outcome->bytes == 0;
  if (!outcome->damage.ok()) {
    damages_->Increment();
    RecordDamage(*partition, log.next, &log);
    // If the log cannot be repaired, the rest of it still has readers.
    const std::optional<OffsetRange> range = OffsetRangeOf(outcome->damage);
    if (range.has_value()) log.next = range->end;
    over = !range.has_value();
  }
  if (over || log.next >= pass_->end) {
    RepairAbortedFiles(partition);
    checked_logs_->Increment();
    log.checked_ms = std::exchange(log.began_ms, 0);
    pass_.reset();
    Save(*partition, log);
  } else if (clock().Monotonic() - pass_->saved_at >= kSaveInterval) {
    pass_->saved_at = clock().Monotonic();
    Save(*partition, log);
  }
  return outcome->bytes;
}

std::string BackgroundCheck::FolderOf(const TopicPartition& key) const {
  return log::JoinPath(deps_.data_directory, key.ToString());
}

}  // namespace barnabas::broker
