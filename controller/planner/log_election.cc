#include "controller/planner/log_election.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <string>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "metadata/image/features.h"
#include "metadata/image/history.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"

namespace barnabas::planner {
namespace {

using internal::v1::EpochEnd;
using internal::v1::LogReport;
using internal::v1::RecordLoss;
using Logs = std::vector<const ReplicaLog*>;

// See LogReport.epochs.
constexpr int kReportedEpochsMax = 16;

int32_t LastEpochOf(const LogReport& log) {
  return log.epochs().empty() ? -1 : log.epochs(0).epoch();
}

bool IsIntact(const ReplicaLog* log) {
  return log->report->condition() == LogReport::CONDITION_INTACT;
}

bool IsRestored(const ReplicaLog* log) { return log->report->restored(); }

bool MayLackSynced(const ReplicaLog& log) {
  return log.report->history() == LogReport::HISTORY_INCOMPLETE;
}

// Whether `log` has the records below `mark`, or has deleted them.
bool HasMark(const LogReport& log, const EpochEnd& mark, bool compacted) {
  if (log.log_end() < mark.end()) return false;
  if (log.log_start() >= mark.end() || mark.epoch() < 0) return true;
  int index = 0;
  while (index + 1 < log.epochs_size() &&
         log.epochs(index + 1).end() >= mark.end()) {
    ++index;
  }
  if (index >= log.epochs_size()) return false;
  const int32_t epoch = log.epochs(index).epoch();
  // The report does not list older epochs.
  if (epoch > mark.epoch()) return index + 1 == kReportedEpochsMax;
  // A replica of a compacted log may never have received a whole epoch. Its
  // mark may also lie in a gap, which it counts to the epoch after the gap.
  return epoch == mark.epoch() ||
         (compacted && LastEpochOf(log) >= mark.epoch());
}

bool KeepsCompleteReplicas(const image::ClusterImage& image) {
  return image::LevelOf(image, image::kMetadataFeature) >=
         image::kLastCopyLevel;
}

// Whether `copy` has the records of `original`, as safely as `state` demands of
// an eligible replica.
bool IsCopyOf(const ReplicaLog& copy, const ReplicaLog& original,
              const image::PartitionState& state) {
  return copy.broker != original.broker && copy.live && IsIntact(&copy) &&
         !IsRestored(&copy) && !MayLackSynced(copy) &&
         !Contains(state.adding, copy.broker) &&
         (copy.report->synced() || !state.synced) &&
         LastEpochOf(*copy.report) == LastEpochOf(*original.report) &&
         copy.report->log_end() == original.report->log_end();
}

std::string BrokersText(const std::vector<BrokerId>& ids) {
  return absl::StrCat(
      ids.size() == 1 ? "broker " : "brokers ",
      absl::StrJoin(ids, ", ", [](std::string* text, BrokerId id) {
        absl::StrAppend(text, id.value());
      }));
}

// The comparison of the logs of one partition.
class Comparison {
 public:
  Comparison(const image::ClusterImage& image, const TopicPartition& key,
             const LogElection& election, ElectionSettings& settings,
             const image::PartitionState& state)
      : image_(image),
        key_(key),
        election_(election),
        settings_(settings),
        state_(state) {
    for (const ReplicaLog& log : election.logs) {
      const EpochEnd& mark = log.report->committed();
      // A recorded loss may have replaced the records of earlier epochs.
      const bool current =
          std::max(mark.epoch(), 0) >= state.loss.epoch.value();
      if (current && mark.end() > state.log_start.value()) {
        marked_.push_back(&log);
      }
    }
    // In the order of the assignment, which decides between equal logs.
    for (const BrokerId id : state.replicas) {
      const ReplicaLog* const log = Find(id);
      const bool adding = Contains(state.adding, id) && !IsMember(id);
      if (log == nullptr && !adding) absent_.push_back(id);
      if (log == nullptr || !IsUsable(*log->report)) continue;
      if (adding && !election.forced) continue;
      usable_.push_back(log);
      if (!IsComplete(*log)) continue;
      complete_.push_back(log);
      if (IsTrusted(*log)) trusted_.push_back(log);
    }
  }

  absl::Status Elect(image::PartitionState& after) const {
    if (const ReplicaLog* const log = LongestAfterRepair()) {
      Install(log->broker, RecordLoss::CAUSE_UNCLEAN_ELECTION, after);
      return absl::OkStatus();
    }
    if (usable_.empty()) return ElectWithoutLog(after);
    if (!AllowsUnclean()) RETURN_IF_ERROR(CheckNoNewerCopyIsAbsent());
    RETURN_IF_ERROR(CheckWaited());
    ASSIGN_OR_RETURN(const std::optional<RecordLoss::Cause> loss, FindLoss());
    const ReplicaLog& winner = Winner();
    if (loss.has_value() && !AllowsUnclean())
      RETURN_IF_ERROR(CheckLeadsWithoutPermission(winner, *loss));
    Install(winner.broker, loss, after);
    return absl::OkStatus();
  }

 private:
  // Returns the report of a live replica, or nullptr.
  const ReplicaLog* Find(BrokerId id) const {
    for (const ReplicaLog& log : election_.logs) {
      if (log.broker == id && log.live) return &log;
    }
    return nullptr;
  }

  bool IsMember(BrokerId id) const {
    return Contains(state_.isr, id) || Contains(state_.elr, id);
  }

  bool Has(const ReplicaLog& log, const ReplicaLog& marked) const {
    return HasMark(*log.report, marked.report->committed(),
                   settings_.Compacts(key_.topic));
  }

  // After a restore, the winner downloads what it lacks.
  bool HasRemoteEnd(const ReplicaLog& log) const {
    const image::RemotePartition& remote = image_.RemoteOf(key_);
    EpochEnd mark;
    mark.set_epoch(remote.last_epoch());
    mark.set_end(remote.end());
    return remote.end() <= std::max(remote.start(), state_.log_start.value()) ||
           remote.version() == image_.remote_store().restored_at() ||
           HasMark(*log.report, mark, /*compacted=*/false);
  }

  bool IsComplete(const ReplicaLog& log) const {
    if (!HasRemoteEnd(log)) return false;
    return std::all_of(marked_.begin(), marked_.end(),
                       [&](const ReplicaLog* each) { return Has(log, *each); });
  }

  // The new disks of a restored cluster report a power cut, because they have
  // no clean stop. They have not acknowledged any record yet.
  bool IsFirstAfterRestore() const {
    return state_.unproven && image::RecoveredAt(image_).value() ==
                                  image_.remote_store().restored_at();
  }

  bool MayLackUnsynced(const ReplicaLog& log) const {
    return MayLackSynced(log) ||
           (!state_.synced && !IsFirstAfterRestore() &&
            log.report->history() == LogReport::HISTORY_POWER_CUT);
  }

  bool IsTrusted(const ReplicaLog& log) const {
    return !state_.unproven && IsMember(log.broker) && !MayLackUnsynced(log);
  }

  // Whether the log still has all that its replica has acknowledged.
  bool HasKeptRecords(const ReplicaLog* log) const {
    if (IsRestored(log)) return false;
    return settings_.SyncsBatches(key_.topic) ? !MayLackSynced(*log)
                                              : !MayLackUnsynced(*log);
  }

  // Whether each committed record is in a reported log, whichever replicas were
  // in sync. It was on min.insync.replicas of them.
  bool CoversEveryCommit() const {
    const int64_t kept = std::count_if(
        usable_.begin(), usable_.end(),
        [this](const ReplicaLog* log) { return HasKeptRecords(log); });
    return std::ssize(state_.replicas) - kept <
           settings_.MinInSync(key_.topic, state_);
  }

  // Whether a reported log has all committed records. After a recovery, an
  // absent replica may have continued alone without the metadata showing it.
  bool HasCurrentMember() const {
    return std::any_of(
        complete_.begin(), complete_.end(), [this](const ReplicaLog* log) {
          if (!state_.unproven) return IsTrusted(*log) && !IsRestored(log);
          return IsMember(log->broker) && HasKeptRecords(log) &&
                 (log->report->history() == LogReport::HISTORY_OPEN ||
                  CoversEveryCommit());
        });
  }

  absl::Status CheckNoNewerCopyIsAbsent() const {
    if (absent_.empty() || HasCurrentMember()) return absl::OkStatus();
    for (const ReplicaLog* log : usable_) {
      if (!IsRestored(log) || !IsMember(log->broker)) continue;
      return Unavailable(
          absl::StrCat("broker ", log->broker.value(),
                       " was restored from a copy, and ", BrokersText(absent_),
                       " may have newer records"),
          absl::StrCat("start ", BrokersText(absent_)));
    }
    return absl::OkStatus();
  }

  // Whether all in-sync logs were restored, while another replica was not. What
  // they have committed without that replica may be in no log.
  bool OnlyMembersWereRestored() const {
    bool member = false;
    bool other = false;
    for (const ReplicaLog* log : usable_) {
      if (!IsMember(log->broker)) {
        other |= !IsRestored(log);
      } else if (IsRestored(log)) {
        member = true;
      } else {
        return false;
      }
    }
    return member && other;
  }

  // Whether the replica has lost records after a clean stop, but not its mark.
  bool HasExactMark(const ReplicaLog& log) const {
    return log.report->history() == LogReport::HISTORY_CLEAN_STOP &&
           !IsRestored(&log) && !Has(log, log);
  }

  // An out-of-sync winner needs permission, because the operator may have a
  // newer copy of an in-sync log. New records would take its offsets.
  absl::Status CheckLeadsWithoutPermission(const ReplicaLog& winner,
                                           RecordLoss::Cause loss) const {
    // The metadata does not say which of several copies is the newest.
    if (IsMember(winner.broker) ||
        std::all_of(election_.logs.begin(), election_.logs.end(),
                    [&](const ReplicaLog& log) {
                      return IsRestored(&log) ||
                             (&log != &winner && !IsMember(log.broker));
                    }))
      return absl::OkStatus();
    for (const ReplicaLog& log : election_.logs) {
      if (!IsMember(log.broker)) continue;
      if (HasExactMark(log) && IsComplete(winner)) return absl::OkStatus();
      // With flush=os, replicas leave the in-sync set as they return from a
      // power cut, and no copy has the unsynced records.
      if (loss == RecordLoss::CAUSE_POWER_CUT && IsUsable(*log.report) &&
          !IsRestored(&log))
        return absl::OkStatus();
    }
    return Unavailable(
        absl::StrCat("the in-sync replicas have lost records, and broker ",
                     winner.broker.value(), " was not in sync"),
        absl::StrCat("restore the newest copy of ", BrokersText(state_.isr)));
  }

  bool AllowsUnclean() const {
    return election_.forced || settings_.AllowsUnclean(key_.topic);
  }

  const ReplicaLog& Longest(const Logs& logs) const {
    const auto rank = [&](const ReplicaLog* log) {
      const LogReport& report = *log->report;
      return std::tuple(LastEpochOf(report), report.log_end(), IsIntact(log),
                        IsMember(log->broker),
                        !image_.FindBroker(log->broker)->draining);
    };
    return **std::max_element(
        logs.begin(), logs.end(),
        [&](const auto* a, const auto* b) { return rank(a) < rank(b); });
  }

  // Returns the member whose log does not open, if an operator has accepted a
  // loss and every log that opens is shorter or ends in an older epoch.
  // Otherwise it returns nullptr.
  const ReplicaLog* LongestAfterRepair() const {
    if (!election_.forced || !trusted_.empty() || state_.unproven ||
        image::LevelOf(image_, image::kMetadataFeature) <
            image::kSafeguardsLevel)
      return nullptr;
    const ReplicaLog* longest = nullptr;
    for (const ReplicaLog& log : election_.logs) {
      const EpochEnd& end = log.report->repairable();
      // The end of a log with an older epoch may never have been committed.
      const auto is_shorter = [&end](const ReplicaLog* other) {
        return other->report->log_end() < end.end() ||
               LastEpochOf(*other->report) < end.epoch();
      };
      if (log.live && IsMember(log.broker) && !IsRestored(&log) &&
          end.end() > (longest ? longest->report->repairable().end() : 0) &&
          std::all_of(usable_.begin(), usable_.end(), is_shorter)) {
        longest = &log;
      }
    }
    return longest;
  }

  // Whether the deposer has all committed records, although its log may be
  // shorter than the log of the deposed leader.
  bool DeposerMayLead() const {
    const ReplicaLog* const log = Find(election_.deposer);
    if (log == nullptr ||
        std::count(trusted_.begin(), trusted_.end(), log) == 0 ||
        !IsIntact(log) || IsRestored(log))
      return false;
    if (log->report->history() == LogReport::HISTORY_OPEN) return true;
    // It may be an older copy. The mark of a leader that kept running covers
    // the commits of its own epoch, but not always those of earlier epochs.
    const ReplicaLog* const leader = Find(election_.deposed);
    if (leader == nullptr || !IsUsable(*leader->report) ||
        leader->report->history() != LogReport::HISTORY_OPEN)
      return false;
    for (const EpochEnd& end : leader->report->epochs()) {
      if (end.epoch() < state_.leader_epoch.value() - 1)
        return HasMark(*log->report, end, settings_.Compacts(key_.topic));
    }
    return true;
  }

  const ReplicaLog& Winner() const {
    if (DeposerMayLead()) return *Find(election_.deposer);
    // The metadata does not say which of several copies is the newest.
    if (trusted_.empty() || OnlyMembersWereRestored() ||
        std::all_of(complete_.begin(), complete_.end(), IsRestored)) {
      return Longest(complete_.empty() ? usable_ : complete_);
    }
    Logs trusted = trusted_;
    Logs same_epoch = complete_;
    if (std::any_of(trusted.begin(), trusted.end(), IsIntact)) {
      std::erase_if(trusted, std::not_fn(IsIntact));
      std::erase_if(same_epoch, std::not_fn(IsIntact));
    }
    const int32_t epoch = LastEpochOf(*Longest(trusted).report);
    std::erase_if(same_epoch, [epoch](const ReplicaLog* log) {
      return LastEpochOf(*log->report) != epoch;
    });
    return Longest(same_epoch);
  }

  absl::Status Unavailable(const std::string& cause,
                           const std::string& repair) const {
    return MakeError(ErrorCode::kLeaderNotAvailable, cause,
                     absl::StrCat(repair,
                                  "; or accept a loss of records: barnabas "
                                  "partition elect ",
                                  image_.FindTopic(key_.topic)->name, ":",
                                  key_.partition.value(), " --unclean"));
  }

  absl::Status CheckWaited() const {
    absl::Duration wait = settings_.ElectionWait();
    int synced = 0;
    for (const ReplicaLog* log : trusted_) {
      if (election_.awaits_refuser) break;
      if (IsRestored(log)) continue;
      const LogReport::History history = log->report->history();
      const bool open = history == LogReport::HISTORY_OPEN;
      if (open && IsIntact(log)) return absl::OkStatus();
      if (open || state_.synced || history == LogReport::HISTORY_CLEAN_STOP)
        ++synced;
    }
    const bool covered = state_.unproven && CoversEveryCommit();
    if ((synced == 1 || covered) && absent_.size() == 1) {
      wait = std::min(wait, settings_.SessionTimeout());
    }
    if (absent_.empty() || synced > 1 || election_.waited >= wait ||
        election_.forced) {
      return absl::OkStatus();
    }
    return Unavailable(
        absl::StrCat("the election waits up to ", absl::FormatDuration(wait),
                     " to compare the log", absent_.size() == 1 ? "" : "s",
                     " of ", BrokersText(absent_)),
        absl::StrCat("start ", BrokersText(absent_), ", or wait"));
  }

  // Returns why the winner may lack committed records, nullopt if it has all,
  // or an error if the loss needs permission.
  absl::StatusOr<std::optional<RecordLoss::Cause>> FindLoss() const {
    if (!CheckNoNewerCopyIsAbsent().ok())
      return RecordLoss::CAUSE_UNCLEAN_ELECTION;
    std::optional<RecordLoss::Cause> by_restore;
    if (OnlyMembersWereRestored())
      by_restore = RecordLoss::CAUSE_INCOMPLETE_LOGS;
    if (!trusted_.empty()) return by_restore;
    const absl::Status permitted = CheckLossIsUnavoidable();
    if (!permitted.ok() && !AllowsUnclean()) return permitted;
    if (!permitted.ok()) return RecordLoss::CAUSE_UNCLEAN_ELECTION;
    const bool syncs = settings_.SyncsBatches(key_.topic);
    bool power_cut = false;
    // Whether the marks show all that the members have committed.
    bool exact = !complete_.empty();
    for (const ReplicaLog& log : election_.logs) {
      if (!IsMember(log.broker) && !state_.unproven) continue;
      const LogReport& report = *log.report;
      power_cut |= MayLackUnsynced(log) && !syncs;
      if (report.condition() == LogReport::CONDITION_MISSING) {
        exact &= HasExactMark(log);
      } else {
        exact &= IsComplete(log) && !MayLackSynced(log);
      }
    }
    if (power_cut) return RecordLoss::CAUSE_POWER_CUT;
    const bool has_member = std::any_of(
        usable_.begin(), usable_.end(), [this](const ReplicaLog* log) {
          return IsMember(log->broker) && !MayLackSynced(*log);
        });
    if (exact || (state_.unproven && has_member && !complete_.empty()))
      return by_restore;
    return RecordLoss::CAUSE_INCOMPLETE_LOGS;
  }

  absl::Status CheckLossIsUnavoidable() const {
    std::vector<BrokerId> awaited;
    for (const BrokerId id : state_.replicas) {
      if (!IsMember(id)) continue;
      const ReplicaLog* const log = Find(id);
      if (log == nullptr ||
          log->report->condition() == LogReport::CONDITION_UNUSABLE) {
        awaited.push_back(id);
      }
    }
    if (!awaited.empty() && !HasCurrentMember()) {
      return Unavailable(
          absl::StrCat("only ", BrokersText(awaited),
                       awaited.size() == 1 ? " is" : " are",
                       " known to have every committed record"),
          absl::StrCat("start ", BrokersText(awaited), " with ",
                       awaited.size() == 1 ? "its" : "their", " data"));
    }
    for (const ReplicaLog* marked : marked_) {
      const bool unsynced =
          IsUsable(*marked->report) &&
          (MayLackUnsynced(*marked) ||
           (!settings_.SyncsBatches(key_.topic) &&
            marked->report->history() == LogReport::HISTORY_CRASH));
      if (unsynced || std::any_of(usable_.begin(), usable_.end(),
                                  [&](const ReplicaLog* log) {
                                    return Has(*log, *marked);
                                  })) {
        continue;
      }
      return Unavailable(
          absl::StrCat("broker ", marked->broker.value(),
                       " knows that the records below offset ",
                       marked->report->committed().end(),
                       " were committed, and no running replica has them all"),
          absent_.empty()
              ? absl::StrCat("restore the newest copy of the log on broker ",
                             marked->broker.value())
              : absl::StrCat("start ", BrokersText(absent_)));
    }
    return absl::OkStatus();
  }

  absl::Status ElectWithoutLog(image::PartitionState& after) const {
    for (const BrokerId id : state_.replicas) {
      if (!IsLive(image_, id)) continue;
      const ReplicaLog* const log = Find(id);
      // The broker begins an empty log, unless its disk fails.
      if (election_.forced &&
          (log == nullptr ||
           log->report->condition() == LogReport::CONDITION_MISSING)) {
        Install(id, RecordLoss::CAUSE_UNCLEAN_ELECTION, after);
        return absl::OkStatus();
      }
      // As its leader, the only replica tells clients what is wrong.
      if (!election_.forced && log != nullptr && state_.replicas.size() == 1) {
        Install(id, std::nullopt, after);
        return absl::OkStatus();
      }
    }
    if (absent_.empty()) {
      return Unavailable("no replica can open its log",
                         "repair the disks or restore a log");
    }
    return Unavailable(
        "no running replica has the records",
        absl::StrCat("start ", BrokersText(absent_), " with ",
                     absent_.size() == 1 ? "its" : "their", " data"));
  }

  void MakeCopiesEligible(image::PartitionState& after) const {
    const ReplicaLog* const winner = Find(after.leader);
    if (winner == nullptr || !IsUsable(*winner->report)) return;
    for (const ReplicaLog* log : usable_) {
      if (IsCopyOf(*log, *winner, after) && !Contains(after.elr, log->broker))
        after.elr.push_back(log->broker);
    }
  }

  // Whether the replica has reported a log that lacks records of the store.
  bool MustDownload(BrokerId id) const {
    const ReplicaLog* const log = Find(id);
    const image::RemotePartition& remote = image_.RemoteOf(key_);
    return log != nullptr &&
           std::max(log->report->log_end(), state_.log_start.value()) <
               std::max(remote.end(), remote.restored_end());
  }

  void Install(BrokerId leader, std::optional<RecordLoss::Cause> loss,
               image::PartitionState& after) const {
    const bool was_member = IsMember(leader);
    const bool keeps = KeepsCompleteReplicas(image_);
    SetInSync(
        {leader},
        keeps ? kReplicationFactorMax : settings_.MinInSync(key_.topic, state_),
        after);
    std::erase_if(after.elr, [&](BrokerId id) {
      const ReplicaLog* const log = Find(id);
      if (loss.has_value() || state_.unproven) return true;
      if (log == nullptr) return false;
      // Without a trusted log, FindLoss has relied on the members' logs.
      const bool relied_on = keeps && trusted_.empty() && HasKeptRecords(log);
      return !IsComplete(*log) || (MayLackUnsynced(*log) && !relied_on);
    });
    after.leader = leader;
    after.leader_epoch = after.compared_epoch = state_.leader_epoch.Next();
    after.synced = state_.synced && was_member && !state_.unproven;
    after.unproven = false;
    if (keeps) {
      MakeCopiesEligible(after);
      // The records that the winner downloads count as committed at once.
      std::erase_if(after.elr,
                    [this](BrokerId id) { return MustDownload(id); });
    }
    if (loss.has_value()) {
      after.loss = NewLoss(image_, after.leader_epoch, *loss, election_.now_ms);
    }
    TryFinishMove(settings_.MinInSync(key_.topic, state_), after);
  }

  const image::ClusterImage& image_;
  const TopicPartition key_;
  const LogElection& election_;
  ElectionSettings& settings_;
  const image::PartitionState state_;

  // The reports whose marks count, also those of brokers that are down again.
  Logs marked_;
  // Replicas that are not live, or have not reported.
  std::vector<BrokerId> absent_;
  // Each of these lists is a part of the one before.
  Logs usable_;
  Logs complete_;
  Logs trusted_;
};

}  // namespace

image::RecordLoss NewLoss(const image::ClusterImage& image, LeaderEpoch epoch,
                          RecordLoss::Cause cause, int64_t now_ms) {
  image::RecordLoss loss{epoch, cause, now_ms};
  if (image::LevelOf(image, image::kMetadataFeature) >= image::kSafeguardsLevel)
    loss.report = RecordLoss::REPORT_OPEN;
  return loss;
}

bool IsUsable(const LogReport& log) {
  return log.condition() == LogReport::CONDITION_INTACT ||
         log.condition() == LogReport::CONDITION_DAMAGED;
}

BrokerId FindSubstitute(const image::ClusterImage& image,
                        const image::PartitionState& partition,
                        const std::vector<ReplicaLog>& logs) {
  if (!KeepsCompleteReplicas(image) || partition.HasLeader() ||
      partition.isr.size() != 1 || !partition.elr.empty() || partition.unproven)
    return kNoBroker;
  const auto last = std::find_if(
      logs.begin(), logs.end(),
      [&](const ReplicaLog& log) { return log.broker == partition.isr[0]; });
  // A substitute must not hide a loss that the election would record.
  if (last == logs.end() || !IsUsable(*last->report) || IsRestored(&*last) ||
      MayLackSynced(*last) ||
      last->report->log_end() < last->report->committed().end() ||
      (!partition.synced &&
       last->report->history() == LogReport::HISTORY_POWER_CUT))
    return kNoBroker;
  for (const ReplicaLog& log : logs) {
    if (IsCopyOf(log, *last, partition)) return log.broker;
  }
  return kNoBroker;
}

absl::Status ElectByLogs(const image::ClusterImage& image,
                         const TopicPartition& key, const LogElection& election,
                         ElectionSettings& settings,
                         image::PartitionState& partition) {
  image::PartitionState state = partition;
  const BrokerId substitute = FindSubstitute(image, state, election.logs);
  // While both are live, they would count as two independent trusted logs.
  if (substitute != kNoBroker && !IsLive(image, state.isr[0]))
    state.elr = {substitute};
  RETURN_IF_ERROR(
      Comparison(image, key, election, settings, state).Elect(state));
  partition = std::move(state);
  return absl::OkStatus();
}

}  // namespace barnabas::planner
