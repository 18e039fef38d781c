#include "controller/planner/broker_planner.h"

#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "controller/planner/log_election.h"
#include "controller/planner/loss_planner.h"
#include "controller/planner/registration_check.h"
#include "controller/planner/yield_planner.h"
#include "metadata/image/broker_state.h"
#include "metadata/image/features.h"
#include "metadata/image/topic_state.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/topic_partition.h"

namespace barnabas::planner {
namespace {

using internal::v1::BrokerHeartbeatReply;
using internal::v1::BrokerRegistered;

internal::v1::BrokerChangeRecord* AddChange(const image::BrokerState& broker,
                                            Records& records) {
  internal::v1::BrokerChangeRecord* change =
      records.emplace_back().mutable_broker_change();
  change->set_broker_id(broker.id.value());
  change->set_broker_epoch(broker.epoch.value());
  return change;
}

// Removes the broker from ISRs and leadership first, so that C2 holds after
// every single record.
Records FenceRecords(const image::ClusterImage& image,
                     const image::BrokerState& broker) {
  Records records;
  PlanLeaving(image, broker.id, LogState::kComplete, records);
  AddChange(broker, records)->set_fenced(true);
  return records;
}

Records UnfenceRecords(const image::ClusterImage& image,
                       const image::BrokerState& broker) {
  Records records;
  internal::v1::BrokerChangeRecord* change = AddChange(broker, records);
  change->set_fenced(false);
  if (broker.stopping) change->set_stopping(false);
  PlanReturning(image, broker.id, records);
  return records;
}

Records StopRecords(const image::ClusterImage& image,
                    const image::BrokerState& broker) {
  Records records;
  PlanLeaving(image, broker.id, LogState::kComplete, records);
  AddChange(broker, records)->set_stopping(true);
  return records;
}

LogState StateOfLogs(const image::BrokerState& before, bool same_disk,
                     const internal::v1::RegisterBroker& from) {
  if (!same_disk) return LogState::kReplaced;
  const bool clean = from.has_previous_epoch() &&
                     from.previous_epoch() == before.epoch.value();
  return clean ? LogState::kComplete : LogState::kUnproven;
}

// C1: checks whether a new incarnation may take over a broker id.
absl::Status CheckSuccession(const image::BrokerState& before, bool same_disk,
                             IncarnationState holder, int64_t session_ms) {
  const bool perhaps_alive =
      holder == IncarnationState::kPerhapsAlive && !same_disk;
  if (holder == IncarnationState::kConnected || perhaps_alive) {
    return WithRetryAfter(
        MakeError(ErrorCode::kDuplicateBrokerRegistration,
                  absl::StrCat("another process (incarnation ",
                               before.incarnation.ToString(),
                               holder == IncarnationState::kConnected
                                   ? ") holds this id"
                                   : ") held this id until just now"),
                  "stop the other process, or give this one another node.id"),
        session_ms);
  }
  return absl::OkStatus();
}

// Replaces a broker with a new disk wherever no other replica is in sync or
// eligible. Fails if such a partition has no substitute.
absl::StatusOr<Records> PlanSubstitutes(const PlanContext& context,
                                        const image::BrokerState& before) {
  Records records;
  int64_t last = 0;
  for (const TopicPartition& key : context.image.PartitionsOn(before.id)) {
    const image::PartitionState& partition = *context.image.FindPartition(key);
    if (partition.isr != std::vector{before.id} || !partition.elr.empty())
      continue;
    const BrokerId substitute =
        context.logs_of == nullptr
            ? kNoBroker
            : FindSubstitute(context.image, partition, context.logs_of(key));
    if (substitute == kNoBroker) {
      ++last;
      continue;
    }
    image::PartitionState after = partition;
    after.isr = {substitute};
    AddDifference(key, partition, after, records);
  }
  if (last == 0) return records;
  return MakeError(
      ErrorCode::kInvalidRegistration,
      absl::StrCat("this id's data directory was ", before.directory.ToString(),
                   ", the only one in sync for ", last,
                   " partitions; with another directory their records would "
                   "be lost"),
      absl::StrCat("start it with its old data directory; if that is lost, run "
                   "barnabas partition reassign --off ",
                   before.id.value(),
                   " and barnabas partition elect --unclean, or delete those "
                   "topics first"));
}

internal::v1::ClusterRecord RegisterRecord(
    const internal::v1::RegisterBroker& from, int64_t now_ms) {
  internal::v1::ClusterRecord record;
  internal::v1::RegisterBrokerRecord* to = record.mutable_register_broker();
  to->set_broker_id(from.broker_id());
  to->set_incarnation_id(from.incarnation_id());
  to->set_directory_id(from.directory_id());
  to->set_rack(from.rack());
  *to->mutable_endpoints() = from.endpoints();
  *to->mutable_features() = from.features();
  to->set_version(from.version());
  to->set_registered_ms(now_ms);
  return record;
}

absl::StatusOr<command::Planned<BrokerRegistered>> PlanNewIncarnation(
    const PlanContext& context, const internal::v1::RegisterBroker& from,
    IncarnationState holder, int64_t session_ms) {
  command::Planned<BrokerRegistered> planned;
  const image::BrokerState* before =
      context.image.FindBroker(BrokerId(from.broker_id()));
  if (before != nullptr) {
    const bool same_disk = before->directory.ToString() == from.directory_id();
    if (before->incarnation.ToString() == from.incarnation_id()) {
      if (!same_disk) {
        return MakeError(ErrorCode::kInvalidRegistration,
                         "the same incarnation has another data directory",
                         "restart the process");
      }
      planned.response.set_broker_epoch(before->epoch.value());
      return planned;
    }
    RETURN_IF_ERROR(CheckSuccession(*before, same_disk, holder, session_ms));
    if (!same_disk) {
      ASSIGN_OR_RETURN(planned.records, PlanSubstitutes(context, *before));
    }
    // The new incarnation begins fenced, so the old one is removed as if it
    // were fenced (C3).
    PlanLeaving(context.image, before->id,
                StateOfLogs(*before, same_disk, from), planned.records);
  }
  planned.records.push_back(RegisterRecord(from, context.now_ms));
  planned.response.set_broker_epoch(context.offset.value());
  return planned;
}

// The next step of a stop that loses no records. The broker first hands over
// what others can lead, then it leaves the in-sync sets, and then it may stop.
void PlanGentleStop(const image::ClusterImage& image,
                    const image::BrokerState& broker, bool others_saw_stop,
                    command::Planned<BrokerHeartbeatReply>& planned) {
  Departure departure = PlanDeparture(image, broker.id);
  planned.response.set_remaining(departure.remaining);
  for (internal::v1::YieldLeadership& yield : departure.yields) {
    *planned.response.add_yields() = std::move(yield);
  }
  if (departure.remaining == 0) {
    PlanLeaving(image, broker.id, LogState::kComplete, planned.records);
    if (planned.records.empty() && broker.stopping && others_saw_stop) {
      planned.records = FenceRecords(image, broker);
      planned.response.set_fenced(true);
      planned.response.set_may_stop(true);
      return;
    }
  }
  if (!broker.stopping) AddChange(broker, planned.records)->set_stopping(true);
}

}  // namespace

absl::StatusOr<command::Planned<BrokerRegistered>> PlanRegistration(
    const PlanContext& context,
    const internal::v1::RegisterBroker& registration, IncarnationState holder,
    int64_t session_ms) {
  absl::Status status = CheckRegistration(context.image, registration);
  if (status.ok()) {
    auto planned =
        PlanNewIncarnation(context, registration, holder, session_ms);
    if (planned.ok()) return planned;
    status = planned.status();
  }
  return WithContext(
      std::move(status),
      absl::StrCat("broker ", registration.broker_id(), " not registered"));
}

absl::StatusOr<command::Planned<BrokerHeartbeatReply>> PlanHeartbeat(
    const PlanContext& context, BrokerId id,
    const internal::v1::BrokerHeartbeat& heartbeat, bool others_saw_stop) {
  const image::BrokerState* broker = context.image.FindBroker(id);
  if (broker == nullptr) {
    return MakeError(ErrorCode::kBrokerNotRegistered,
                     absl::StrCat("no broker has the id ", id.value()),
                     "restart the broker");
  }
  if (broker->epoch.value() != heartbeat.broker_epoch()) {
    return MakeError(
        ErrorCode::kStaleBrokerEpoch,
        absl::StrCat("broker ", id.value(), " has the epoch ",
                     broker->epoch.value(), ", the heartbeat ",
                     heartbeat.broker_epoch()),
        "another process took this id over; give this one another node.id");
  }
  const bool caught_up = heartbeat.applied_offset() >= broker->epoch.value();
  command::Planned<BrokerHeartbeatReply> planned;
  BrokerHeartbeatReply& reply = planned.response;
  reply.set_caught_up(caught_up);
  reply.set_fenced(broker->fenced);
  const bool yields = heartbeat.can_yield() && image::Replicates(context.image);
  if (heartbeat.want_stop() && broker->fenced) {
    reply.set_may_stop(true);
  } else if (heartbeat.want_stop() && yields && !heartbeat.want_fence()) {
    PlanGentleStop(context.image, *broker, others_saw_stop, planned);
  } else if (heartbeat.want_stop() && !broker->stopping &&
             !heartbeat.want_fence()) {
    planned.records = StopRecords(context.image, *broker);
  } else if (heartbeat.want_stop() &&
             (others_saw_stop || heartbeat.want_fence())) {
    planned.records = FenceRecords(context.image, *broker);
    reply.set_fenced(true);
    reply.set_may_stop(true);
  } else if (heartbeat.want_stop()) {
    // The other brokers must see new leaders for its partitions before it stops
    // (C8).
  } else if (heartbeat.want_fence() && !broker->fenced) {
    planned.records = FenceRecords(context.image, *broker);
    reply.set_fenced(true);
  } else if (!heartbeat.want_fence() && caught_up &&
             (broker->fenced || broker->stopping)) {
    planned.records = UnfenceRecords(context.image, *broker);
    reply.set_fenced(false);
  } else if (context.is_stalled != nullptr && context.is_stalled(id) &&
             image::Replicates(context.image)) {
    PlanStalled(context, id, planned.records);
  } else if (yields && broker->draining && !broker->fenced) {
    for (internal::v1::YieldLeadership& yield :
         PlanDrainingYields(context.image, id)) {
      *reply.add_yields() = std::move(yield);
    }
  }
  // Records of one plan must not change a partition twice. The next heartbeat
  // repeats the faults.
  if (planned.records.empty() && heartbeat.faults().disk_full() &&
      image::Replicates(context.image)) {
    PlanOffline(context, id, heartbeat.faults(), planned.records);
  }
  PlanReportedLosses(context, id, heartbeat, planned.records);
  reply.set_last_stored_loss(heartbeat.last_loss());
  return planned;
}

Records PlanFence(const image::ClusterImage& image, BrokerId broker) {
  const image::BrokerState* state = image.FindBroker(broker);
  if (state == nullptr || state->fenced) return {};
  return FenceRecords(image, *state);
}

}  // namespace barnabas::planner
