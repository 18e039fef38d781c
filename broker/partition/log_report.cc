#include "broker/partition/log_report.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace barnabas::broker {
namespace {

using EpochAndEnd = std::optional<std::pair<LeaderEpoch, Offset>>;

// See LogReport.epochs.
constexpr int kReportedEpochsMax = 16;

EpochAndEnd EpochBefore(const log::PartitionLog& log, LeaderEpoch epoch) {
  if (epoch.value() <= 0) return std::nullopt;
  return log.EndOfEpoch(LeaderEpoch(epoch.value() - 1));
}

}  // namespace

replica::CommitMark MarkIn(const log::PartitionLog& log,
                           Offset high_watermark) {
  const log::PartitionLog::Facts facts = log.facts();
  replica::CommitMark mark{std::min(high_watermark, facts.log_end)};
  if (mark.end <= facts.log_start) return mark;
  mark.epoch = facts.last_epoch;
  for (EpochAndEnd older = EpochBefore(log, mark.epoch);
       older.has_value() && older->second >= mark.end;
       older = EpochBefore(log, mark.epoch)) {
    mark.epoch = older->first;
  }
  return mark;
}

Offset CommittedIn(const log::PartitionLog& log,
                   const replica::CommitMark& mark) {
  const log::PartitionLog::Facts facts = log.facts();
  const Offset end = std::clamp(mark.end, facts.log_start, facts.log_end);
  const bool same =
      mark.epoch == kNoLeaderEpoch || MarkIn(log, end).epoch == mark.epoch;
  return same ? end : facts.log_start;
}

void DescribeLog(const log::PartitionLog& log,
                 internal::v1::LogReport* report) {
  const log::PartitionLog::Facts facts = log.facts();
  report->set_log_start(facts.log_start.value());
  report->set_log_end(facts.log_end.value());
  report->set_synced(facts.durable_end >= facts.log_end);
  if (facts.last_epoch == kNoLeaderEpoch) return;
  for (EpochAndEnd next = log.EndOfEpoch(facts.last_epoch);
       next.has_value() && report->epochs_size() < kReportedEpochsMax;
       next = EpochBefore(log, next->first)) {
    internal::v1::EpochEnd* const epoch = report->add_epochs();
    epoch->set_epoch(next->first.value());
    epoch->set_end(next->second.value());
  }
}

}  // namespace barnabas::broker
