#include "broker/partition/partition_table.h"

#include <glog/logging.h>

#include <algorithm>
#include <atomic>
#include <functional>
#include <limits>
#include <string>

#include "absl/strings/str_cat.h"
#include "broker/partition/affected_partitions.h"
#include "metadata/config/effective.h"
#include "metadata/config/tiering.h"
#include "metadata/image/features.h"
#include "proto/types/error.h"
#include "proto/types/internal_topics.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {
namespace {

bool HasReplica(const image::PartitionState& state, BrokerId broker) {
  return std::find(state.replicas.begin(), state.replicas.end(), broker) !=
         state.replicas.end();
}

// Whether the broker has records of the partition while brokers do not copy
// records: it is in sync, or was one of the last in-sync replicas.
bool HoldsRecords(const image::PartitionState& state, BrokerId broker) {
  return std::find(state.isr.begin(), state.isr.end(), broker) !=
         state.isr.end();
}

absl::Status LogMissing(const Partition& partition,
                        const log::LogDirectory& directory) {
  return MakeError(
      ErrorCode::kCorruptLog,
      absl::StrCat("the log of partition ", partition.key().partition.value(),
                   " of ", partition.topic(), " is missing: ", directory.path(),
                   "/", partition.key().ToString(),
                   " existed when the broker ran before"),
      absl::StrCat("move this folder back, restore the whole data directory, "
                   "or give up its records: barnabas partition elect ",
                   partition.topic(), ":", partition.key().partition.value(),
                   " --unclean"));
}

RemoteRange RemoteRangeOf(const image::ClusterImage& image,
                          const TopicPartition& key,
                          const image::PartitionState& state) {
  const Offset trimmed = state.log_start;
  const image::RemotePartition& remote = image.RemoteOf(key);
  RemoteRange range{std::max(Offset(remote.start()), trimmed),
                    Offset(remote.end()), LeaderEpoch(remote.last_epoch()),
                    remote.size_bytes()};
  if (!range.HasRecords()) range = {};
  if (!image.remote_store().source().empty() &&
      remote.restored_end() > trimmed.value())
    range.restored_end = Offset(remote.restored_end());
  // Each complete point after the loss has the log of a new leader.
  const image::RemoteStore& store = image.remote_store();
  if (state.loss.epoch > LeaderEpoch(0) && !store.point().empty() &&
      store.source().empty() && !store.read_only() &&
      (state.loss.epoch == state.leader_epoch ||
       state.loss.time_ms > store.complete_ms()) &&
      config::IsTiered(image, *image.FindTopic(key.topic))) {
    range.loss_epoch = state.loss.epoch;
    range.leader_epoch = state.leader_epoch;
  }
  return range;
}

// Whether the log of a replica that was moved away may have committed records
// that the present replicas lack. These may have failed since the move, because
// a slow broker skips images.
bool MayHaveLastCopy(const Partition& partition,
                     const image::PartitionState& state) {
  const auto log = partition.Log();
  // A log that is not open may end in any epoch.
  const LeaderEpoch last =
      log.ok() ? (*log)->facts().last_epoch : LeaderEpoch(0);
  return last != kNoLeaderEpoch &&
         (last < state.loss.epoch || !state.HasLeader());
}

absl::Status TopicDeleted(const Partition& partition) {
  return MakeError(ErrorCode::kUnknownTopic,
                   absl::StrCat("topic ", partition.topic(), " was deleted"),
                   "refresh metadata");
}

}  // namespace

PartitionDecision DecideOn(const image::PartitionState* state, bool present,
                           BrokerId self, bool replicated) {
  if (state == nullptr) {
    return present ? PartitionDecision::kRemoveDeleted
                   : PartitionDecision::kIgnore;
  }
  if (!HasReplica(*state, self)) {
    return present ? PartitionDecision::kRemoveMoved
                   : PartitionDecision::kIgnore;
  }
  // A partition that is open remains open, because its callers must learn the
  // new leader.
  return present || replicated || HoldsRecords(*state, self)
             ? PartitionDecision::kAdopt
             : PartitionDecision::kIgnore;
}

// Its last owner posts the end of the round when it destroys this object.
class PartitionTable::Round {
 public:
  Round(env::EventLoop* control, env::Task ended)
      : control_(control), ended_(std::move(ended)) {}
  ~Round() { control_->PostAlways(std::move(ended_)); }

  // The pool that opens or closes the logs of this round.
  env::WorkerPool* workers() const { return workers_; }
  void set_workers(env::WorkerPool* workers) { workers_ = workers; }

 private:
  env::EventLoop* const control_;
  env::Task ended_;
  env::WorkerPool* workers_ = nullptr;
};

PartitionTable::PartitionTable(Deps deps)
    : deps_(std::move(deps)),
      high_watermarks_(deps_.files == nullptr
                           ? nullptr
                           : std::make_unique<HighWatermarkFile>(
                                 deps_.files, deps_.directory->path())),
      last_stop_(deps_.self, deps_.directory, deps_.workers,
                 high_watermarks_ != nullptr && !deps_.boot_id.empty() &&
                     high_watermarks_->boot_id() == deps_.boot_id),
      saver_({.file = high_watermarks_.get(),
              .control = deps_.control,
              .workers = deps_.workers,
              .image = [this] { return image(); },
              .partitions = [this] { return All(); },
              .boot_id =
                  [this] {
                    return last_stop_.PowerCutCounts() ? "" : deps_.boot_id;
                  }}),
      retention_(
          {.control = deps_.control,
           .workers = deps_.workers,
           .clock = deps_.clock,
           .partitions = [this] { return All(); },
           .on_failed = std::bind_front(&PartitionTable::SetOffline, this),
           .on_pass =
               [this] {
                 saver_.SaveUnlessSaving();
                 // During a round, an entry may be newer than the image.
                 if (!applying_) set_aside_limit_.Apply(image(), deps_.self);
               }}),
      opener_(
          {.directory = deps_.directory,
           .control = deps_.control,
           .workers = deps_.workers,
           .on_offline = std::bind_front(&PartitionTable::SetOffline, this),
           .on_online =
               [this](const TopicPartition& key) {
                 absl::MutexLock lock(&mutex_);
                 offline_.erase(key);
               },
           .on_unusable = std::bind_front(&PartitionTable::OnUnusable, this)}),
      checkpointer_({.directory = deps_.directory,
                     .control = deps_.control,
                     .workers = deps_.workers,
                     .find = std::bind_front(&PartitionTable::Find, this)}),
      journal_({.journal = &deps_.directory->journal(),
                .worker = deps_.journal_worker != nullptr ? deps_.journal_worker
                                                          : deps_.workers,
                .metrics = deps_.metrics,
                .on_round = [this] { checkpointer_.OnRound(); }}),
      repair_({.self = deps_.self,
               .control = deps_.control,
               .reporter = deps_.reporter,
               .metrics = deps_.metrics,
               .copy_again = [this](const UnusableLog& log) {
                 return CopyAgain(log);
               }}) {
  if (deps_.directory->HasJournalDamage())
    deps_.metrics->corruptions()->Increment();
  if (high_watermarks_ != nullptr) earlier_marks_ = high_watermarks_->marks();
}

image::ClusterImage PartitionTable::image() const {
  absl::ReaderMutexLock lock(&mutex_);
  return image_;
}

PartitionSettings PartitionTable::SettingsFor(
    const image::ClusterImage& image, const image::TopicState& topic) const {
  PartitionSettings settings = deps_.settings(image, topic);
  if (deps_.clock == nullptr || !deps_.clock->Differs()) return settings;
  constexpr int64_t kNever = std::numeric_limits<int64_t>::max();
  settings.log.timestamp_before_max_ms = kNever;
  settings.log.timestamp_after_max_ms = kNever;
  settings.log.producer_expiration_ms = kNever;
  return settings;
}

void PartitionTable::OnClockChanged() {
  deps_.control->PostAlways([this] {
    clock_changed_ = true;
    // Otherwise no image has arrived yet, or the end of the round continues.
    if (applying_ || !unknown_logs_moved_) return;
    next_ = image();
    StartRound();
  });
}

std::shared_ptr<Partition> PartitionTable::Find(
    const TopicPartition& key) const {
  absl::ReaderMutexLock lock(&mutex_);
  const auto found = partitions_.find(key);
  return found == partitions_.end() ? nullptr : found->second;
}

std::vector<std::shared_ptr<Partition>> PartitionTable::All() const {
  std::vector<std::shared_ptr<Partition>> all;
  {
    absl::ReaderMutexLock lock(&mutex_);
    all.reserve(partitions_.size());
    for (const auto& [key, partition] : partitions_) all.push_back(partition);
  }
  std::sort(all.begin(), all.end(),
            [](const auto& a, const auto& b) { return a->key() < b->key(); });
  return all;
}

void PartitionTable::Apply(image::ClusterImage image, env::Task done) {
  deps_.control->PostAlways(
      [this, image = std::move(image), done = std::move(done)]() mutable {
        waiting_.emplace_back(image.version(), std::move(done));
        if (!next_.has_value() || next_->version() < image.version()) {
          next_ = std::move(image);
        }
        if (!applying_) StartRound();
      });
}

void PartitionTable::WhenApplied(LogIndex version, env::Task done) {
  deps_.control->PostAlways([this, version, done = std::move(done)]() mutable {
    if (image().version() >= version) {
      done();
    } else {
      waiting_.emplace_back(version, std::move(done));
    }
  });
}

void PartitionTable::StartRound() {
  applying_ = true;
  const image::ClusterImage target = *std::move(next_);
  next_.reset();
  const auto added = std::make_shared<bool>(false);
  auto round = std::make_shared<Round>(deps_.control, [this, target, added] {
    RoundEnded(target);
    // The loss of a log is noticed only if the file names it.
    if (*added) saver_.SaveUnlessSaving();
  });
  if (!unknown_logs_moved_) MoveUnknownLogsAside(target);
  unknown_logs_moved_ = true;
  if (image::HasJournals(target) || deps_.directory->journal().running()) {
    checkpointer_.Enable(round);
  }
  TopicSettings known;
  std::set<TopicPartition> affected =
      AffectedPartitions(image(), target, deps_.self);
  if (std::exchange(clock_changed_, false)) {
    for (const TopicPartition& key : target.PartitionsOn(deps_.self))
      affected.insert(key);
  }
  if (!affected.empty()) saver_.SaveSoon();
  round->set_workers(bulk_.For(std::count_if(
      affected.begin(), affected.end(), [&](const TopicPartition& key) {
        if (Find(key) != nullptr) return false;
        const image::PartitionState* state = target.FindPartition(key);
        return state != nullptr && HasReplica(*state, deps_.self);
      })));
  for (const TopicPartition& key : affected) {
    // It is updated when its old log is gone.
    if (copying_again_.contains(key)) continue;
    const bool had = Find(key) != nullptr;
    Update(target, key, round, &known);
    *added |= !had && Find(key) != nullptr;
  }
}

void PartitionTable::Update(const image::ClusterImage& image,
                            const TopicPartition& key,
                            const std::shared_ptr<Round>& round,
                            TopicSettings* known) {
  const image::PartitionState* state = image.FindPartition(key);
  const std::shared_ptr<Partition> partition = Find(key);
  {
    absl::MutexLock lock(&mutex_);
    if (state != nullptr && !state->HasLeader() &&
        HasReplica(*state, deps_.self)) {
      leaderless_.insert(key);
    } else {
      leaderless_.erase(key);
    }
  }
  switch (DecideOn(state, partition != nullptr, deps_.self,
                   image::Replicates(image))) {
    case PartitionDecision::kIgnore:
      break;
    case PartitionDecision::kAdopt: {
      const image::TopicState& topic = *image.FindTopic(key.topic);
      if (known->topic != key.topic) {
        *known = {key.topic, SettingsFor(image, topic)};
        contacts_.SetSessionTimeout(
            absl::Milliseconds(known->settings.broker_session_timeout_ms));
      }
      Leadership leadership =
          LeadershipOf(image, *state, known->settings.min_insync_replicas);
      leadership.remote = RemoteRangeOf(image, key, *state);
      Adopt(key, topic.name, leadership, known->settings, round);
      break;
    }
    case PartitionDecision::kRemoveDeleted:
      Remove(TopicDeleted(*partition), partition, round);
      break;
    case PartitionDecision::kRemoveMoved:
      missing_.erase(key);
      Remove(NotLedHere(LeadershipOf(image, *state), key.partition,
                        partition->topic()),
             partition, round, state);
      break;
  }
}

void PartitionTable::RoundEnded(const image::ClusterImage& image) {
  {
    absl::MutexLock lock(&mutex_);
    image_ = image;
  }
  std::vector<env::Task> ready;
  std::erase_if(waiting_, [&](std::pair<LogIndex, env::Task>& entry) {
    if (entry.first > image.version()) return false;
    ready.push_back(std::move(entry.second));
    return true;
  });
  applying_ = false;
  for (const TopicPartition& key : std::exchange(emptied_, {})) {
    OpenEmptied(key);
  }
  repair_.OnImage(image);
  last_stop_.OnImage(image);
  for (env::Task& done : ready) done();
  if (clock_changed_ && !next_.has_value()) next_ = image;
  if (next_.has_value() && !applying_) StartRound();
}

void PartitionTable::Remove(const absl::Status& reason,
                            const std::shared_ptr<Partition>& partition,
                            const std::shared_ptr<Round>& round,
                            const image::PartitionState* moved) {
  const TopicPartition key = partition->key();
  const bool keep = moved != nullptr && MayHaveLastCopy(*partition, *moved);
  {
    absl::MutexLock lock(&mutex_);
    partitions_.erase(key);
    once_damaged_.erase(key);
    offline_.erase(key);
  }
  LOG(INFO) << "Partition " << key << " (" << partition->topic()
            << ") is removed from this broker: "
            << (moved != nullptr ? "its replica has moved" : reason.message());
  env::Task remove = [this, key, round, keep, gradually = moved != nullptr] {
    const absl::Status deleted =
        keep ? deps_.directory
                   ->Retire(key,
                            "the replica was moved away, and the other "
                            "replicas may have lost records")
                   .status()
        : gradually ? moved_logs_.Delete(key)
                    : deps_.directory->Delete(key);
    if (keep) set_aside_limit_.NoteGrowth();
    LOG_IF(ERROR, !deleted.ok())
        << "The directory of removed partition " << key
        << " could not be removed: " << deleted.message();
  };
  partition->loop()->PostAlways([partition, reason,
                                 remove = std::move(remove)]() mutable {
    partition->Close(reason, [remove = std::move(remove)](
                                 const absl::Status&) mutable { remove(); });
  });
}

void PartitionTable::Adopt(const TopicPartition& key, const std::string& topic,
                           const Leadership& leadership,
                           const PartitionSettings& settings,
                           const std::shared_ptr<Round>& round) {
  std::shared_ptr<Partition> partition = Find(key);
  const bool fresh = partition == nullptr;
  replica::CommitMark mark;
  if (fresh) {
    if (const auto earlier = earlier_marks_.extract(key))
      mark = earlier.mapped();
    auto keep_batches = [this, key](const log::PartitionLog& log, Offset from,
                                    const std::string& cause) -> absl::Status {
      ASSIGN_OR_RETURN(const std::string path,
                       deps_.directory->KeepBatches(key, log, from, cause));
      set_aside_limit_.NoteGrowth();
      LOG(ERROR) << "Partition " << key
                 << ": records that may have been committed "
                 << "are moved to " << path << ": " << cause;
      return absl::OkStatus();
    };
    auto continue_log = [this, key](log::PartitionLog* log) -> absl::Status {
      const Offset from = log->facts().log_end;
      ASSIGN_OR_RETURN(const int64_t bytes,
                       deps_.directory->ContinueFromSetAside(key, log));
      LOG_IF(WARNING, bytes > 0)
          << "Partition " << key << " takes the offsets [" << from << ", "
          << log->facts().log_end
          << ") from set-aside, because the leader's log is damaged";
      return absl::OkStatus();
    };
    partition = std::make_shared<Partition>(
        Partition::Deps{
            .self = deps_.self,
            .loop = deps_.loop_of(key),
            .workers = deps_.workers,
            .metrics = deps_.metrics,
            // Groups may use the reserve, so that consumers go on.
            .disk = FindInternalTopic(topic) != nullptr ? nullptr : deps_.disk,
            .network = deps_.network,
            .reporter = deps_.reporter,
            .on_unusable = std::bind_front(&PartitionTable::OnUnusable, this),
            .keep_batches = keep_batches,
            .continue_log = continue_log,
            .read_set_aside = std::bind_front(&log::LogDirectory::ReadSetAside,
                                              deps_.directory, key),
            .clock = deps_.clock,
            .contacts = &contacts_,
            .earlier_mark = mark,
            .journal = &journal_,
            .cache = deps_.cache,
            .transactions = transactions_},
        key, topic, settings);
    absl::MutexLock lock(&mutex_);
    partitions_.emplace(key, partition);
  }
  const bool configure = !fresh && partition->settings() != settings;
  partition->loop()->PostAlways(
      [partition, leadership, settings, configure, round] {
        // A leader must not use a new partition epoch with an old flush mode.
        if (configure) partition->Configure(settings);
        partition->Lead(leadership);
      });
  if (!fresh) return;
  const Offset high_watermark = FirstHighWatermark(mark, leadership);
  if (leadership.replicated && missing_.contains(key)) {
    const absl::Status why = LogMissing(*partition, *deps_.directory);
    opener_.OnFailed(partition, high_watermark, why, /*failures=*/0);
    partition->loop()->PostAlways(
        [partition, round, why] { partition->Open(why); });
    return;
  }
  opener_.Open(partition, high_watermark, round, /*failures=*/0,
               round == nullptr ? nullptr : round->workers());
}

Offset PartitionTable::FirstHighWatermark(const replica::CommitMark& mark,
                                          const Leadership& leadership) const {
  if (high_watermarks_ == nullptr) return Offset(0);
  if (high_watermarks_->exists() || mark.end > Offset(0)) return mark.end;
  // Where brokers did not copy records, everything was committed.
  const bool alone = leadership.leading && leadership.in_sync == 1 &&
                     leadership.members.eligible.empty();
  return Offset(alone ? std::numeric_limits<int64_t>::max() : 0);
}

void PartitionTable::MoveUnknownLogsAside(const image::ClusterImage& image) {
  if (high_watermarks_ != nullptr) {
    for (const auto& [key, mark] : high_watermarks_->marks()) {
      // The log of a replica that was moved away is gone on purpose.
      const image::PartitionState* state = image.FindPartition(key);
      if (state != nullptr && HasReplica(*state, deps_.self)) {
        missing_.insert(key);
      }
    }
  }
  for (const TopicPartition& key : deps_.directory->Present()) {
    missing_.erase(key);
    const image::PartitionState* state = image.FindPartition(key);
    if (state != nullptr && HasReplica(*state, deps_.self)) continue;
    // A broker that returns after a repair must regain its disk space.
    const bool replaced =
        state != nullptr && state->HasLeader() &&
        state->loss == image::RecordLoss() &&
        std::ssize(state->isr) >= state->ReplicationFactor() &&
        image::Balances(image);
    // If the replica returns, its empty log is no sign of a loss.
    if (replaced) earlier_marks_.erase(key);
    const absl::StatusOr<std::string> path =
        replaced
            ? deps_.directory->Retire(
                  key, "the replica was moved away while the broker was down")
            : deps_.directory->SetAside(key);
    if (path.ok()) {
      LOG(WARNING) << "Partition directory " << key
                   << " belongs to no partition of this broker; it was set "
                      "aside as "
                   << *path;
    } else {
      LOG(ERROR) << "Unknown partition directory " << key
                 << " could not be set aside: " << path.status().message();
    }
  }
}

Leadership PartitionTable::LeadershipOf(const image::ClusterImage& image,
                                        const image::PartitionState& state,
                                        int32_t min_insync_replicas) const {
  Leadership leadership;
  leadership.needed = config::MinInSync(min_insync_replicas, state);
  leadership.leading = state.leader == deps_.self;
  leadership.epoch = state.leader_epoch;
  leadership.in_sync = static_cast<int32_t>(state.isr.size());
  leadership.replicas = static_cast<int32_t>(state.replicas.size());
  for (const BrokerId id : state.isr) {
    const image::BrokerState* broker = image.FindBroker(id);
    if (!state.HasLeader() && (broker == nullptr || !broker->IsEligible())) {
      leadership.awaited.push_back(id);
    }
  }
  leadership.leader.broker = state.leader;
  leadership.leader.epoch = state.leader_epoch;
  leadership.leader.metadata_version = image.version();
  if (state.HasLeader()) {
    leadership.leader.endpoint =
        EndpointOf(image.FindBroker(state.leader), "client");
  }
  if (!image::Replicates(image)) return leadership;
  leadership.replicated = true;
  leadership.unclean =
      state.loss.epoch == state.leader_epoch &&
      state.loss.cause == internal::v1::RecordLoss::CAUSE_UNCLEAN_ELECTION;
  leadership.moves_intact =
      state.IsMoving() && state.adding.size() <= state.removing.size() &&
      std::all_of(
          state.replicas.begin(), state.replicas.end(), [&](BrokerId id) {
            return HoldsRecords(state, id) ||
                   std::count(state.adding.begin(), state.adding.end(), id) > 0;
          });
  leadership.in_sync_here = HoldsRecords(state, deps_.self);
  leadership.causes = {.available = image::ComparesLogs(image),
                       .trimmed = state.log_start,
                       .loss_epoch = state.loss.epoch,
                       .compared_epoch = state.compared_epoch,
                       .below_minimum = leadership.in_sync < leadership.needed};
  leadership.members.partition_epoch = state.partition_epoch;
  if (leadership.leading) {
    if (leadership.causes.available)
      leadership.members.trimmed = state.log_start;
    leadership.members.isr = state.isr;
    leadership.members.eligible = state.elr;
    leadership.members.synced = state.synced;
    leadership.members.needed = leadership.needed;
    for (const BrokerId id : state.replicas) {
      const image::BrokerState* broker = image.FindBroker(id);
      if (broker != nullptr && broker->IsEligible()) {
        leadership.members.live.push_back({id, broker->epoch});
      }
    }
  } else if (state.HasLeader()) {
    leadership.copy_from = EndpointOf(image.FindBroker(state.leader), "peer");
  }
  return leadership;
}

void PartitionTable::Close(absl::AnyInvocable<void(bool complete)> done) {
  saver_.BeginClosing();
  const std::vector<std::shared_ptr<Partition>> partitions = All();
  const auto open = std::make_shared<std::atomic<size_t>>(partitions.size());
  env::Task ended = [this, open, done = std::move(done)]() mutable {
    const bool cut = last_stop_.PowerCutCounts();
    LOG_IF(WARNING, cut) << "This stop does not count as clean, because a "
                            "partition has had no leader since a power cut";
    done(open->load() == 0 && !cut);
  };
  auto round = std::make_shared<Round>(
      deps_.control, [this, ended = std::move(ended)]() mutable {
        saver_.SaveLast(std::move(ended));
      });
  round->set_workers(bulk_.For(partitions.size()));
  const absl::Status reason =
      MakeError(ErrorCode::kShuttingDown, "the broker is stopping",
                "refresh metadata and go to another broker");
  for (const std::shared_ptr<Partition>& partition : partitions) {
    partition->loop()->PostAlways([partition, reason, round, open] {
      partition->Close(
          reason,
          [round, open](const absl::Status& closed) {
            if (closed.ok()) --*open;
          },
          round->workers());
    });
  }
}

}  // namespace barnabas::broker
