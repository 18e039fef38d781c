#include "controller/active/active_controller.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "controller/active/request_plans.h"
#include "controller/planner/broker_planner.h"
#include "controller/planner/min_in_sync_planner.h"
#include "controller/planner/offsets_topic_planner.h"
#include "controller/planner/replica_rules.h"
#include "controller/planner/yield_planner.h"
#include "metadata/command/seeded_random.h"
#include "metadata/config/effective.h"
#include "metadata/image/broker_state.h"
#include "metadata/image/cluster_delta.h"
#include "metadata/image/features.h"
#include "proto/types/error.h"
#include "proto/types/host_port.h"
#include "proto/types/internal_topics.h"

namespace barnabas::active {
namespace {

using internal::v1::MetadataEntry;

// The driver is late by more than this only if the whole process was stopped.
constexpr absl::Duration kLatenessMax = absl::Milliseconds(100);
constexpr int64_t kRetryMs = 100;
// How often leaders are balanced, and how long a broker must have been running
// before it leads again.
constexpr absl::Duration kBalancePeriod = absl::Seconds(60);
// Automatic moves wait while so many entries are uncommitted.
constexpr size_t kPendingForMovesMax = 16;
// Size of an entry besides its records, and for each record.
constexpr int64_t kTimeBytesMax = 16;
constexpr int64_t kTagBytesMax = 8;

}  // namespace

ActiveController::ActiveController(const Options& options)
    : options_(options), committed_(options.image), latest_(options.image) {}

Effects ActiveController::Step(const Event& event, const Instant& now) {
  Effects effects;
  CompensateStall(now);
  if (std::exchange(resumes_, false)) {
    liveness_.RestartTimeouts(now.monotonic);
    auto_moves_ = AutoMoves(now.monotonic);
  }
  wall_ms_ = now.wall_ms;
  std::visit([&](const auto& happened) { On(happened, now, effects); }, event);
  reported_deadline_ = std::nullopt;
  if (role_ == Role::kLeading && !suspended_) {
    ExpireSessions(now, effects);
    reported_deadline_ = liveness_.NextDeadline(SessionTimeout());
    if (image::Replicates(latest_)) {
      BalanceLeaders(now);
      reported_deadline_ =
          std::min(reported_deadline_.value_or(balance_due_), balance_due_);
      const bool idle = std::holds_alternative<Tick>(event);
      reported_deadline_ =
          std::min(*reported_deadline_, MoveReplicas(idle, now, effects));
    }
  }
  effects.next_deadline = reported_deadline_;
  return effects;
}

void ActiveController::On(const GainedLeadership& event, const Instant& now,
                          Effects& effects) {
  if (role_ != Role::kStandby) StepDown(effects);
  role_ = Role::kTakingOver;
  leader_.reset();
  term_ = event.term;
  takeover_end_ = event.log_end;
  Append append{event.log_end, event.term, {}};
  append.entry.set_time_ms(std::max(now.wall_ms, committed_.time_ms()));
  internal::v1::LeaderRecord* leader =
      append.entry.add_records()->mutable_leader();
  leader->set_controller_id(options_.id.value());
  leader->set_term(event.term.value());
  effects.appends.push_back(std::move(append));
}

void ActiveController::On(const LostLeadership& event, const Instant& now,
                          Effects& effects) {
  leader_ = event.leader;
  if (role_ != Role::kStandby) StepDown(effects);
}

void ActiveController::On(const SnapshotLoaded& event, const Instant& now,
                          Effects& effects) {
  if (role_ != Role::kStandby) StepDown(effects);
  committed_ = event.image;
  latest_ = committed_;
}

void ActiveController::On(const Committed& event, const Instant& now,
                          Effects& effects) {
  deleted_topics_.Note(committed_, event.entry);
  const bool own = role_ == Role::kLeading && !pending_.empty() &&
                   pending_.front().offset == event.offset &&
                   term_ == event.term;
  if (own) {
    committed_ = std::move(pending_.front().image);
    pending_.pop_front();
  } else {
    // An entry of another controller after this one has led, so its leadership
    // is over.
    if (role_ == Role::kLeading) StepDown(effects);
    absl::StatusOr<image::ClusterImage> next =
        image::ReplayEntry(committed_, event.entry, event.offset, event.term);
    if (!next.ok()) {
      effects.failed = next.status();
      return;
    }
    committed_ = *std::move(next);
    latest_ = committed_;
  }
  if (role_ == Role::kTakingOver && event.offset == takeover_end_ &&
      event.term == term_) {
    BeginLeading(now);
  }
  replies_.Commit(event.offset, effects);
}

void ActiveController::On(const Request& event, const Instant& now,
                          Effects& effects) {
  const absl::Status ready = CheckReady();
  if (!ready.ok()) {
    effects.replies.push_back(Reply{event.id, ready});
    return;
  }
  planner::PlanContext context = MakeContext(now);
  context.caller = event.caller;
  absl::StatusOr<command::Planned<AdminResponse>> plan =
      PlanRequest(context, event.request,
                  [this](BrokerId broker) { return IsConnected(broker); });
  if (!plan.ok()) {
    // Even a refusal may depend on uncommitted changes.
    return AnswerAt(latest_.version(),
                    Reply{event.id, plan.status(), /*needs_confirmation=*/true},
                    effects);
  }
  const bool anew = !plan->records.empty();
  const size_t earlier_appends = effects.appends.size();
  const image::ClusterImage before = latest_;
  const absl::StatusOr<LogIndex> offset =
      AppendRecords(std::move(plan->records), now, effects);
  if (!offset.ok()) {
    effects.replies.push_back(Reply{event.id, offset.status()});
    return;
  }
  // Raft creates the entry of a change of voters itself, so it has no origin.
  if (!event.caller.call.empty() && image::HasAccessRules(latest_) &&
      !std::holds_alternative<internal::v1::VotersRecord>(event.request)) {
    for (size_t i = earlier_appends; i < effects.appends.size(); ++i) {
      auto* const origin = effects.appends[i].entry.mutable_origin();
      origin->set_principal(event.caller.principal);
      origin->set_host(event.caller.host);
      origin->set_call(event.caller.call);
      origin->set_request_id(event.caller.request_id);
    }
  }
  yields_.Add(latest_, plan->yields);
  if (anew &&
      std::holds_alternative<v1::ReassignPartitionsRequest>(event.request))
    auto_moves_.OnManualMove(now.monotonic);
  if (const auto* proposals =
          std::get_if<internal::v1::AlterPartitionsRequest>(&event.request)) {
    unreachable_.OnProposed(before, latest_, *proposals, now.monotonic);
    elections_.NoteRefusals(latest_, *proposals);
  }
  if (anew) {
    // A plan with several entries takes effect with the last one.
    std::visit(
        [&](auto& response) {
          if constexpr (requires { response.set_metadata_version(0); }) {
            response.set_metadata_version(offset->value());
          }
        },
        plan->response);
  }
  AnswerAt(*offset, Reply{event.id, std::move(plan->response), !anew}, effects);
}

void ActiveController::On(const SessionRegister& event, const Instant& now,
                          Effects& effects) {
  absl::Status status = CheckReady();
  if (status.ok() && liveness_.FindSession(event.session) != nullptr) {
    status = MakeError(ErrorCode::kProtocolError,
                       "the broker registered twice in one session",
                       "open a new stream");
  }
  if (!status.ok()) return EndSession(event.session, status, effects);
  const BrokerId broker(event.registration.broker_id());
  const BrokerLiveness* life = liveness_.Find(broker);
  planner::IncarnationState holder = planner::IncarnationState::kGone;
  if (life != nullptr) {
    holder = life->open ? planner::IncarnationState::kConnected
                        : planner::IncarnationState::kPerhapsAlive;
  }
  const int64_t session_ms = absl::ToInt64Milliseconds(SessionTimeout());
  auto planned = planner::PlanRegistration(MakeContext(now), event.registration,
                                           holder, session_ms);
  if (!planned.ok()) {
    return EndSession(event.session, planned.status(), effects);
  }
  const bool anew = !planned->records.empty();
  const absl::StatusOr<LogIndex> offset =
      AppendRecords(std::move(planned->records), now, effects);
  if (!offset.ok()) return EndSession(event.session, offset.status(), effects);
  if (anew) planned->response.set_broker_epoch(offset->value());
  planned->response.set_heartbeat_ms(
      absl::ToInt64Milliseconds(options_.heartbeat));
  planned->response.set_session_ms(session_ms);
  if (life != nullptr && life->open) {
    EndSession(
        *life->session,
        MakeError(ErrorCode::kSessionExpired,
                  "the broker opened another session", "use the newer one"),
        effects);
  }
  unreachable_.Forget(broker);
  liveness_.Open(event.session, broker,
                 BrokerEpoch(planned->response.broker_epoch()), now.monotonic);
  SessionSend send{event.session, {}};
  *send.message.mutable_registered() = std::move(planned->response);
  AnswerAt(*offset, std::move(send), effects);
}

void ActiveController::On(const SessionHeartbeat& event, const Instant& now,
                          Effects& effects) {
  const BrokerLiveness* life = liveness_.FindSession(event.session);
  if (role_ != Role::kLeading || life == nullptr || !life->open) {
    absl::Status status =
        role_ == Role::kLeading ? absl::OkStatus() : CheckReady();
    if (status.ok()) {
      status = MakeError(ErrorCode::kUnknownSession,
                         "the broker sent a heartbeat before it registered",
                         "open a new stream and register");
    }
    return EndSession(event.session, status, effects);
  }
  const BrokerId broker = life->broker;
  liveness_.RecordHeartbeat(event.session, event.heartbeat, now.monotonic);
  elections_.Add(latest_, broker, event.heartbeat);
  auto_moves_.OnHeartbeat(broker, event.heartbeat, now.monotonic);
  clocks_.Record(options_.id, now.wall_ms, now.monotonic);
  if (event.heartbeat.has_wall_ms()) {
    clocks_.Record(NodeId(broker.value()), event.heartbeat.wall_ms(),
                   now.monotonic);
  }
  // If too much is uncommitted, the heartbeat only shows that the broker is
  // running. The next one repeats the request.
  if (!CheckReady().ok()) return;
  const image::BrokerState* before = latest_.FindBroker(broker);
  const bool was_stopping = before != nullptr && before->stopping;
  auto planned =
      planner::PlanHeartbeat(MakeContext(now), broker, event.heartbeat,
                             was_stopping && OthersAppliedStop(broker));
  if (!planned.ok()) {
    liveness_.Close(event.session);
    return EndSession(event.session, planned.status(), effects);
  }
  const bool anew = !planned->records.empty();
  const absl::StatusOr<LogIndex> offset =
      AppendRecords(std::move(planned->records), now, effects);
  if (!offset.ok()) return EndSession(event.session, offset.status(), effects);
  const image::BrokerState* after = latest_.FindBroker(broker);
  if (after != nullptr && after->stopping && anew) {
    liveness_.SetStopOffset(broker, *offset);
  }
  liveness_.SetServing(broker, after != nullptr && !after->fenced,
                       now.monotonic);
  if (event.heartbeat.can_yield()) {
    yields_.Send(latest_, broker, planned->response);
  }
  if (anew) elections_.PassSoon();
  Records changes = elections_.Plan(MakeContext(now), now.monotonic);
  for (const TopicPartition& key :
       unreachable_.OnHeartbeat(latest_, liveness_, broker, now.monotonic))
    elections_.Depose(latest_, key, broker, changes);
  const absl::StatusOr<LogIndex> elected =
      AppendRecords(std::move(changes), now, effects);
  if (!elected.ok())
    return EndSession(event.session, elected.status(), effects);
  *planned->response.mutable_clock() = clocks_.Compare(
      NodeId(broker.value()),
      latest_.totals().brokers + static_cast<int32_t>(latest_.voters().size()));
  SessionSend send{event.session, {}};
  *send.message.mutable_reply() = std::move(planned->response);
  AnswerAt(*elected, std::move(send), effects);
  const absl::StatusOr<LogIndex> ended =
      AppendRecords(planner::PlanEndOfMinInSyncDelay(latest_), now, effects);
  if (!ended.ok()) effects.failed = ended.status();
  MaintainOffsetsTopic(now, effects);
}

void ActiveController::On(const SessionClosed& event, const Instant& now,
                          Effects& effects) {
  const BrokerLiveness* life = liveness_.FindSession(event.session);
  if (life == nullptr) return;
  const BrokerId broker = life->broker;
  liveness_.Close(event.session);
  if (event.evidence == Evidence::kProcessGone) {
    liveness_.Forget(broker);
    Fence(broker, now, effects);
  }
}

void ActiveController::On(const VoterClock& event, const Instant& now,
                          Effects& effects) {
  if (role_ == Role::kStandby) return;
  clocks_.Record(options_.id, now.wall_ms, now.monotonic);
  clocks_.Record(event.voter, event.wall_ms, now.monotonic);
}

void ActiveController::On(const MovesPlanned& event, const Instant& now,
                          Effects& effects) {
  auto_moves_.OnPlanned(event.input, event.plan, now.monotonic);
}

void ActiveController::On(const Tick& event, const Instant& now,
                          Effects& effects) {}

absl::Status ActiveController::CheckReady() const {
  if (role_ == Role::kStandby) return NotActive();
  if (role_ == Role::kTakingOver) {
    return WithRetryAfter(
        MakeError(ErrorCode::kControllerNotAvailable,
                  absl::StrCat("controller ", options_.id.value(),
                               " is taking over the leadership in term ",
                               term_.value()),
                  "try again in a moment"),
        kRetryMs);
  }
  if (static_cast<int64_t>(pending_.size()) < options_.pending_entries_max &&
      static_cast<int64_t>(replies_.size()) < options_.pending_replies_max) {
    return absl::OkStatus();
  }
  return WithRetryAfter(
      MakeError(
          ErrorCode::kOverloaded,
          absl::StrCat(pending_.size(), " metadata entries (at most ",
                       options_.pending_entries_max, ") and ", replies_.size(),
                       " responses (at most ", options_.pending_replies_max,
                       ") wait to be committed"),
          "try again in a moment"),
      kRetryMs);
}

view::HealthInputs ActiveController::DescribeHealth() const {
  view::HealthInputs inputs;
  for (const auto& [id, life] : liveness_.lives()) {
    inputs.brokers.push_back({id, life.faults, life.unreachable});
  }
  inputs.elections = elections_.Obstacles();
  inputs.clocks = clocks_.Wrong();
  inputs.now_ms = wall_ms_;
  inputs.findings = auto_moves_.findings();
  inputs.notes = auto_moves_.notes();
  return inputs;
}

absl::Status ActiveController::NotActive() const {
  const std::string known =
      leader_.has_value() ? absl::StrCat("controller ", leader_->value(), " is")
                          : "the active one is not known";
  absl::Status status =
      MakeError(ErrorCode::kNotController,
                absl::StrCat("controller ", options_.id.value(),
                             " is not the active one; ", known),
                "call another controller");
  if (!leader_.has_value()) return status;
  for (const image::VoterState& voter : committed_.voters()) {
    if (voter.id != *leader_) continue;
    LeaderHint hint;
    hint.endpoint = JoinHostPort(voter.host, voter.port);
    hint.metadata_version = committed_.version();
    return WithLeader(std::move(status), hint);
  }
  return status;
}

planner::PlanContext ActiveController::MakeContext(const Instant& now) {
  // Different for each plan, term and process run.
  command::SeededRandom draw(options_.seed ^ (++plans_ << 32) ^
                             static_cast<uint64_t>(latest_.version().value()));
  return planner::PlanContext{
      latest_,
      latest_.version().Next(),
      std::max(now.wall_ms, latest_.time_ms()),
      draw.Next(),
      image::Replicates(latest_) ? kReplicationFactorMax : options_.in_sync_max,
      [this](BrokerId broker) {
        const BrokerLiveness* life = liveness_.Find(broker);
        return life != nullptr && life->can_yield;
      },
      [this, now = now.monotonic](const TopicPartition& key, BrokerId follower,
                                  BrokerId leader) {
        return unreachable_.MayDepose(liveness_, key, follower, leader, now);
      },
      options_.offsets_partitions,
      [this](BrokerId broker) {
        const BrokerLiveness* life = liveness_.Find(broker);
        return life != nullptr && life->faults.disk_stalled_ms() > 0;
      },
      [this](const TopicPartition& key) {
        return elections_.LogsOf(latest_, key);
      },
      latest_.totals().next_producer_id == first_producer_id_,
      [this](std::string_view topic) {
        return deleted_topics_.FirstEpochOf(topic);
      },
      /*caller=*/{},
      [this](BrokerId broker) { return DiskOf(broker); }};
}

absl::StatusOr<LogIndex> ActiveController::AppendRecords(Records records,
                                                         const Instant& now,
                                                         Effects& effects) {
  const int64_t time_ms = std::max(now.wall_ms, latest_.time_ms());
  std::vector<MetadataEntry> entries =
      SplitIntoEntries(std::move(records), options_.entry_bytes_max, time_ms);
  // Replay all records before appending any, because records that cannot be
  // replayed must never be in the log.
  std::vector<PendingEntry> replayed;
  image::ClusterImage latest = latest_;
  for (const MetadataEntry& entry : entries) {
    const LogIndex offset = latest.version().Next();
    absl::StatusOr<image::ClusterImage> next =
        image::ReplayEntry(latest, entry, offset, term_);
    if (!next.ok()) {
      return MakeError(
          ErrorCode::kInternal,
          absl::StrCat("a plan cannot be replayed: ", next.status().message()),
          "report this with the log of the controller");
    }
    latest = *std::move(next);
    replayed.push_back(PendingEntry{offset, latest});
  }
  for (size_t i = 0; i < entries.size(); ++i) {
    effects.appends.push_back(
        Append{replayed[i].offset, term_, std::move(entries[i])});
    pending_.push_back(std::move(replayed[i]));
  }
  latest_ = std::move(latest);
  return latest_.version();
}

void ActiveController::AnswerAt(LogIndex offset, PendingReply answer,
                                Effects& effects) {
  replies_.AddPending(offset, std::move(answer));
  replies_.Commit(committed_.version(), effects);
}

void ActiveController::Fence(BrokerId broker, const Instant& now,
                             Effects& effects) {
  const absl::StatusOr<LogIndex> offset =
      AppendRecords(planner::PlanFence(latest_, broker), now, effects);
  if (!offset.ok()) effects.failed = offset.status();
}

void ActiveController::EndSession(SessionId session, const absl::Status& status,
                                  Effects& effects) {
  effects.ends.push_back(SessionEnd{session, status});
}

void ActiveController::ExpireSessions(const Instant& now, Effects& effects) {
  const absl::Duration timeout = SessionTimeout();
  for (BrokerId broker : liveness_.Expired(now.monotonic, timeout)) {
    const BrokerLiveness life = *liveness_.Find(broker);
    if (life.open) {
      EndSession(
          *life.session,
          MakeError(ErrorCode::kSessionExpired,
                    absl::StrCat("broker ", broker.value(), " was silent for ",
                                 absl::ToInt64Milliseconds(timeout), " ms"),
                    "open a new stream and register"),
          effects);
    }
    liveness_.Forget(broker);
    Fence(broker, now, effects);
  }
}

void ActiveController::CompensateStall(const Instant& now) {
  if (!reported_deadline_.has_value()) return;
  const absl::Duration late = now.monotonic - *reported_deadline_;
  // Messages that brokers sent in the meantime are still unread.
  if (late > kLatenessMax) {
    liveness_.ExtendSessions(late, 2 * options_.heartbeat, now.monotonic);
  }
}

bool ActiveController::OthersAppliedStop(BrokerId broker) {
  const BrokerLiveness* life = liveness_.Find(broker);
  if (!life->stop_offset.has_value()) {
    // It was requested from an earlier leader, so the present version is
    // sufficient.
    liveness_.SetStopOffset(broker, latest_.version());
  }
  const LogIndex stop = *life->stop_offset;
  bool all = committed_.version() >= stop;
  latest_.ForEachBroker([&](const image::BrokerState& other) {
    if (other.id == broker || other.fenced) return;
    const BrokerLiveness* seen = liveness_.Find(other.id);
    if (seen == nullptr || seen->applied < stop) all = false;
  });
  return all;
}

void ActiveController::BeginLeading(const Instant& now) {
  role_ = Role::kLeading;
  first_producer_id_ = latest_.totals().next_producer_id;
  auto_moves_ = AutoMoves(now.monotonic);
  latest_.ForEachBroker([&](const image::BrokerState& broker) {
    if (broker.fenced) return;
    liveness_.Expect(broker.id, broker.epoch, now.monotonic);
    liveness_.SetServing(broker.id, true, now.monotonic);
  });
  balance_due_ = now.monotonic + kBalancePeriod;
  if (image::Replicates(latest_)) {
    yields_.Add(latest_, planner::PlanMoveYields(latest_));
  }
}

void ActiveController::BalanceLeaders(const Instant& now) {
  if (now.monotonic < balance_due_) return;
  balance_due_ = now.monotonic + kBalancePeriod;
  std::set<BrokerId> steady;
  for (const auto& [id, life] : liveness_.lives()) {
    if (life.serving_since.has_value() &&
        now.monotonic - *life.serving_since >= kBalancePeriod)
      steady.insert(id);
  }
  if (Settings().auto_leader_rebalance_enable() != "true") steady.clear();
  // This reads all partitions, so a worker does it if there is one.
  if (options_.plans_moves && image::Balances(latest_))
    return auto_moves_.WantLeaders(std::move(steady));
  yields_.Add(latest_, planner::PlanPeriodicYields(latest_, steady));
}

absl::Duration ActiveController::MoveReplicas(bool idle, const Instant& now,
                                              Effects& effects) {
  // A commit is an event, so it calls this function again.
  if (!options_.plans_moves || !image::Balances(latest_) ||
      pending_.size() >= kPendingForMovesMax)
    return absl::InfiniteDuration();
  if (auto_moves_.HasChanges()) {
    if (!idle) return now.monotonic;
    AutoMoves::Changes changes = auto_moves_.TakeChanges(
        latest_, [this](BrokerId broker) { return IsConnected(broker); });
    effects.failed.Update(
        AppendRecords(std::move(changes.records), now, effects).status());
    yields_.Add(latest_, changes.yields);
    return now.monotonic;
  }
  const absl::Duration due =
      auto_moves_.NextPlan(latest_, config::BalanceSettings(Settings()));
  if (due > now.monotonic) return due;
  effects.balance = auto_moves_.Ask(latest_, now.monotonic);
  return absl::InfiniteDuration();
}

bool ActiveController::IsConnected(BrokerId broker) const {
  const BrokerLiveness* life = liveness_.Find(broker);
  return life != nullptr && life->open;
}

placement::Standing ActiveController::DiskOf(BrokerId broker) const {
  const BrokerLiveness* life = liveness_.Find(broker);
  if (life == nullptr) return placement::Standing::kReady;
  if (life->faults.disk_full()) return placement::Standing::kFullDisk;
  const auto used = static_cast<double>(life->disk_used_bytes);
  const double total = used + static_cast<double>(life->disk_free_bytes);
  return 100 * used > Settings().balance_disk_percent() * total
             ? placement::Standing::kLittleSpace
             : placement::Standing::kReady;
}

const v1::ClusterConfig& ActiveController::Settings() const {
  const image::SettingMap& present =
      latest_.Settings(image::ConfigScope::kCluster, "");
  if (overrides_ != present) {
    overrides_ = present;
    settings_ = config::ClusterConfigOf(latest_);
  }
  return settings_;
}

void ActiveController::MaintainOffsetsTopic(const Instant& now,
                                            Effects& effects) {
  if (std::none_of(std::begin(kInternalTopics), std::end(kInternalTopics),
                   [this](const InternalTopic& topic) {
                     return latest_.FindTopic(std::string_view(topic.name)) !=
                            nullptr;
                   }))
    return;
  absl::StatusOr<Records> records =
      planner::PlanOffsetsReplicas(MakeContext(now));
  const absl::Status status =
      records.ok() ? AppendRecords(*std::move(records), now, effects).status()
                   : records.status();
  if (!status.ok()) effects.failed = status;
}

void ActiveController::StepDown(Effects& effects) {
  role_ = Role::kStandby;
  pending_.clear();
  latest_ = committed_;
  const absl::Status status = CheckReady();
  // The entries for which they wait may be in other logs and may be committed
  // by other controllers.
  replies_.Drop(OutcomeUnknown(), effects);
  for (const auto& [broker, life] : liveness_.lives()) {
    if (life.open) EndSession(*life.session, status, effects);
  }
  liveness_.Clear();
  yields_.Clear();
  elections_.Clear();
  clocks_.Clear();
  unreachable_ = UnreachableLeaders();
  auto_moves_ = AutoMoves();
}

absl::Duration ActiveController::SessionTimeout() const {
  return absl::Milliseconds(Settings().broker_session_timeout_ms());
}

std::vector<MetadataEntry> SplitIntoEntries(
    std::vector<internal::v1::ClusterRecord> records, int64_t bytes_max,
    int64_t time_ms) {
  std::vector<MetadataEntry> entries;
  int64_t bytes = 0;
  for (internal::v1::ClusterRecord& record : records) {
    const int64_t size =
        static_cast<int64_t>(record.ByteSizeLong()) + kTagBytesMax;
    if (entries.empty() || bytes + size > bytes_max) {
      entries.emplace_back().set_time_ms(time_ms);
      bytes = kTimeBytesMax;
    }
    bytes += size;
    // The quorum writes changes of voters itself, without a time.
    if (record.has_voters()) entries.back().clear_time_ms();
    *entries.back().add_records() = std::move(record);
  }
  return entries;
}

}  // namespace barnabas::active
