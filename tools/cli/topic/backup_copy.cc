#include "tools/cli/topic/backup_copy.h"

#include <algorithm>
#include <future>
#include <vector>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/output/progress.h"
#include "tools/mirror/backup_appends.h"

namespace barnabas::cli {
namespace {

constexpr absl::Duration kCopyPatience = absl::Minutes(1);
constexpr absl::Duration kCopyRetryDelay = absl::Milliseconds(100);
// A longer wait is named on stderr.
constexpr absl::Duration kCopyDelayReported = absl::Seconds(5);

bool EndsTheCopy(const absl::Status& status) {
  const ErrorCode code = CodeOf(status);
  return code == ErrorCode::kCorruptRecord ||
         code == ErrorCode::kInvalidRequest ||
         code == ErrorCode::kUnsupportedFeature ||
         client::IsAccessRefusal(status);
}

}  // namespace

absl::Status BackupCopy::Run() {
  Session& session = *options_.session;
  int64_t offsets = 0;
  for (const v1::BackupPartition& each : options_.backup->partitions())
    offsets += each.end() - each.start();
  Progress progress(session.world().err, session.world().terminal, "offsets",
                    offsets);
  std::vector<std::future<absl::Status>> threads(
      std::min(kPartitionsAtOnce, options_.backup->partitions_size()));
  for (std::future<absl::Status>& each : threads)
    each = std::async(std::launch::async, &BackupCopy::CopyPartitions, this);
  absl::Status status;
  for (std::future<absl::Status>& each : threads) {
    while (each.wait_for(std::chrono::milliseconds(100)) !=
           std::future_status::ready) {
      const absl::MutexLock lock(&output_);
      progress.Update(session.clock().Monotonic(), copied_offsets_);
    }
    status.Update(each.get());
  }
  return status;
}

// After a failure, the other threads end without an error of their own.
absl::Status BackupCopy::CopyPartitions() {
  while (!failed_) {
    const int32_t index = next_partition_++;
    if (index >= options_.backup->partitions_size()) break;
    const absl::Status status = CopyPartition(index);
    if (status.ok()) continue;
    failed_ = true;
    return WithPrefix(status, absl::StrCat("partition ", index));
  }
  return absl::OkStatus();
}

absl::Status BackupCopy::CopyPartition(int32_t index) {
  const Session& session = *options_.session;
  const absl::Duration patience =
      session.flags().timeout.value_or(kCopyPatience);
  int64_t reached = options_.backup->partitions(index).start();
  for (absl::Duration advanced_at = session.clock().Monotonic(); !failed_;) {
    const int64_t before = reached;
    const absl::Status status = TryCopy(index, &reached);
    if (status.ok() || EndsTheCopy(status)) return status;
    const absl::Duration now = session.clock().Monotonic();
    if (reached > before) advanced_at = now;
    if (now - advanced_at >= patience) return status;
    if (now - advanced_at >= kCopyDelayReported) {
      const absl::MutexLock lock(&output_);
      session.WarnOnce(absl::StrCat("the restore waits: ", status.message()));
    }
    client::NodeCaller::Pause(kCopyRetryDelay);
  }
  return absl::OkStatus();
}

absl::StatusOr<v1::ReadBackupResponse> BackupCopy::Read(int32_t index,
                                                        int64_t offset) {
  const v1::BackupPartition& partition = options_.backup->partitions(index);
  v1::ReadBackupResponse gap;
  gap.set_next_offset(partition.end());
  offset = std::max(offset, partition.start());
  if (offset >= partition.end()) return gap;
  v1::ReadBackupRequest request;
  request.set_topic(options_.topic);
  request.set_version(options_.backup->point().version());
  request.set_partition(index);
  request.set_offset(offset);
  auto read = options_.store->Ask(request, &v1::Remote::Stub::ReadBackup);
  const std::optional<OffsetRange> lost = OffsetRangeOf(read.status());
  if (CodeOf(read.status()) != ErrorCode::kCorruptRecord || !lost.has_value())
    return read;
  if (!options_.skips_damage)
    return WithHint(read.status(),
                    "put the object back and repeat the command, or repeat it "
                    "with --partial to go on without these records");
  gap.set_next_offset(
      std::clamp(lost->end.value(), offset + 1, partition.end()));
  has_skipped_ = true;
  v1::MirrorTopicChange change;
  v1::MissedOffsets& missed = *change.add_missed();
  missed.set_partition(index);
  missed.set_begin(offset);
  missed.set_end(gap.next_offset());
  const absl::Status noted =
      options_.mirror->Change(v1::MIRROR_ACTION_RECORD_MISSED, change);
  // Below level 18, only this run knows about the gap.
  if (CodeOf(noted) != ErrorCode::kUnsupportedFeature) RETURN_IF_ERROR(noted);
  const absl::MutexLock lock(&output_);
  options_.session->WarnDespiteQuiet(
      absl::StrCat("partition ", index, " lacks the offsets ", offset, " to ",
                   gap.next_offset() - 1, ": ", read.status().message()));
  return gap;
}

absl::Status BackupCopy::TryCopy(int32_t index, int64_t* reached) {
  const v1::BackupPartition& partition = options_.backup->partitions(index);
  v1::MirrorBatches question;
  question.set_topic_id(options_.mirror->copy()->id());
  question.set_partition(index);
  const auto confirm = [&](const v1::MirrorEnd& answer) {
    if (!answer.has_error() && answer.end() > *reached)
      copied_offsets_ += answer.end() - std::exchange(*reached, answer.end());
    return FromProto(answer.error());
  };
  v1::MirrorEnd log =
      options_.mirror->admin().StartAppend({question})().front();
  RETURN_IF_ERROR(confirm(log));
  // The next read runs during each append.
  for (auto read = Read(index, log.end());
       !failed_ && !mirror::IsRestored(partition, log);) {
    RETURN_IF_ERROR(read.status());
    std::vector<v1::MirrorBatches> entries = {question};
    ASSIGN_OR_RETURN(const int64_t end,
                     mirror::FillAppend(partition, log, *read, entries.data()));
    const int64_t open = read->open_records();
    const auto pending =
        options_.mirror->admin().StartAppend(std::move(entries));
    read = Read(index, end);
    log = pending().front();
    RETURN_IF_ERROR(confirm(log));
    open_records_ += open;
  }
  return absl::OkStatus();
}

}  // namespace barnabas::cli
