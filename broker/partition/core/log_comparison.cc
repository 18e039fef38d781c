#include "broker/partition/core/log_comparison.h"

namespace barnabas::replica {
namespace {

using Result = LogComparison::Result;

LogComparison CompareEpochs(
    const LogSummary& follower, const LogSummary& leader,
    const std::optional<std::pair<LeaderEpoch, Offset>>& common) {
  if (follower.last_epoch == kNoLeaderEpoch) {
    if (follower.log_end <= leader.log_end) return {.result = Result::kAgreed};
    return {.result = Result::kRestart, .diverged_at = leader.log_end};
  }
  if (!common.has_value()) {
    // The leader has deleted everything that it could compare. The follower may
    // have other records there.
    return {.result = Result::kRestart, .diverged_at = leader.begin};
  }
  const auto& [epoch, epoch_end] = *common;
  if (epoch == follower.last_epoch && follower.log_end <= epoch_end) {
    return {.result = Result::kAgreed};
  }
  return {.result = Result::kDiverged, .epoch = epoch, .epoch_end = epoch_end};
}

}  // namespace

LogComparison CompareLogs(
    const LogSummary& follower, const LogSummary& leader,
    const std::optional<std::pair<LeaderEpoch, Offset>>& common) {
  if (follower.log_end < leader.begin) return {.result = Result::kRestart};
  const LogComparison epochs = CompareEpochs(follower, leader, common);
  const bool missed_tombstones =
      follower.log_end < leader.tombstone_floor &&
      follower.tombstone_floor < leader.tombstone_floor;
  if (!missed_tombstones) return epochs;
  return {.result = Result::kRestart,
          .diverged_at = epochs.result == Result::kDiverged
                             ? epochs.epoch_end
                             : epochs.diverged_at};
}

}  // namespace barnabas::replica
