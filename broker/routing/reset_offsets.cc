#include "broker/routing/reset_offsets.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "broker/requests/topic_lookup.h"
#include "broker/routing/log_ranges.h"
#include "proto/types/error_proto.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {
namespace {

struct PlannedReset {
  const v1::OffsetReset* reset = nullptr;
  TopicId topic;
  std::optional<int64_t> committed;
};
// By topic and partition.
using ResetPlan = std::map<std::pair<std::string, int32_t>, PlannedReset>;

absl::Status CheckReset(const v1::OffsetReset& reset) {
  const v1::Position& position = reset.position();
  if (!reset.has_shift() && position.at_case() == v1::Position::AT_NOT_SET) {
    return MakeError(ErrorCode::kInvalidRequest, "a reset has no target",
                     "set `position` or `shift`");
  }
  if (position.offset() >= 0 && position.last() >= 0) return absl::OkStatus();
  return MakeError(ErrorCode::kInvalidRequest,
                   "the position of a reset is negative",
                   "use `shift` to move back");
}

absl::StatusOr<ResetPlan> PlanResets(const access::Caller& caller,
                                     const image::ClusterImage& image,
                                     const v1::ResetOffsetsRequest& request,
                                     const v1::GetOffsetsResponse& committed) {
  std::set<std::string> own_topics;
  for (const v1::GroupOffset& offset : committed.offsets())
    own_topics.insert(offset.topic());
  ResetPlan plan;
  size_t named = 0;
  for (const v1::OffsetReset& reset : request.resets()) {
    RETURN_IF_ERROR(CheckReset(reset));
    for (const std::string& name : reset.has_partitions()
                                       ? std::set{reset.partitions().topic()}
                                       : own_topics) {
      v1::TopicRef reference;
      reference.set_name(name);
      ASSIGN_OR_RETURN(const image::TopicState* topic,
                       FindTopic(caller, v1::OPERATION_READ, image, reference));
      ASSIGN_OR_RETURN(
          const std::vector<int32_t> partitions,
          NamedPartitions(reset.partitions().partitions(), *topic));
      named += partitions.size();
      if (named > kPartitionsPerGroupMax) {
        return MakeError(ErrorCode::kLimitExceeded,
                         absl::StrCat("the request names more than ",
                                      kPartitionsPerGroupMax, " partitions"),
                         "move fewer topics at once");
      }
      for (const int32_t partition : partitions)
        plan[{name, partition}] = {.reset = &reset, .topic = topic->id};
    }
  }
  if (plan.empty()) {
    if (request.resets().empty())
      return MakeError(ErrorCode::kInvalidRequest, "the request has no resets",
                       "add one to `resets`");
    return MakeError(
        ErrorCode::kUnknownGroup,
        absl::StrCat("group ", request.group(), " has no committed offsets"),
        "name a topic, or see `barnabas group list`");
  }
  for (const v1::GroupOffset& offset : committed.offsets()) {
    const auto planned = plan.find({offset.topic(), offset.partition()});
    if (planned != plan.end()) planned->second.committed = offset.offset();
  }
  return plan;
}

RangeQuery QueryOf(const std::string& topic, const PlannedReset& planned) {
  const v1::Position& position = planned.reset->position();
  if (!position.has_timestamp_ms())
    return {.topic = topic, .with_epochs = true};
  return {topic, position.timestamp_ms(), /*with_epochs=*/true};
}

// The result may be outside of the range.
int64_t ResetTargetOf(const PlannedReset& planned, const LogRange& range) {
  const v1::Position& position = planned.reset->position();
  switch (position.at_case()) {
    case v1::Position::kStart:
      return range.log_start;
    case v1::Position::kEnd:
      return range.high_watermark;
    case v1::Position::kOffset:
      return position.offset();
    case v1::Position::kTimestampMs:
      return range.at_time;
    case v1::Position::kLast:
      return range.high_watermark - position.last();
    case v1::Position::AT_NOT_SET:
      break;
  }
  const int64_t from = planned.committed.value_or(range.log_start);
  return from + std::min(planned.reset->shift(), INT64_MAX - from);
}

absl::StatusOr<v1::ResetOffsetsResponse> ChangesOf(const ResetPlan& plan,
                                                   const LogRanges& ranges) {
  v1::ResetOffsetsResponse response;
  for (const auto& [key, planned] : plan) {
    const auto& [topic, partition] = key;
    const auto& range = ranges.at(QueryOf(topic, planned)).at(partition);
    if (!range.ok())
      return WithContext(
          range.status(),
          absl::StrCat("cannot find the position in ", topic, ":", partition));
    v1::OffsetChange* change = response.add_changes();
    change->set_topic(topic);
    change->set_partition(partition);
    if (planned.committed.has_value())
      change->set_old_offset(*planned.committed);
    change->set_new_offset(std::max(
        range->log_start,
        std::min(ResetTargetOf(planned, *range), range->high_watermark)));
    change->set_log_start(range->log_start);
    change->set_high_watermark(range->high_watermark);
  }
  return response;
}

v1::CommitOffsetsRequest CommitOf(const std::string& group,
                                  const ResetPlan& plan,
                                  const LogRanges& ranges,
                                  const v1::ResetOffsetsResponse& changes) {
  v1::CommitOffsetsRequest commit;
  commit.set_group(group);
  for (const v1::OffsetChange& change : changes.changes()) {
    v1::GroupOffset* offset = commit.add_offsets();
    offset->set_topic(change.topic());
    const PlannedReset& planned = plan.at({change.topic(), change.partition()});
    offset->set_topic_id(planned.topic.ToString());
    offset->set_partition(change.partition());
    offset->set_offset(change.new_offset());
    // With the epoch, a member notices if records before it are replaced.
    const auto& epochs = ranges.at(QueryOf(change.topic(), planned))
                             .at(change.partition())
                             ->epochs;
    const auto later = epochs.lower_bound(change.new_offset());
    if (later != epochs.begin())
      offset->set_leader_epoch(std::prev(later)->second);
  }
  return commit;
}

}  // namespace

void ResetOffsets(const RoutingContext* context, const access::Caller& caller,
                  const v1::ResetOffsetsRequest* request,
                  absl::Duration deadline,
                  ResultCallback<v1::ResetOffsetsResponse> done) {
  const absl::Status allowed =
      Authorize(caller, v1::OPERATION_READ, context->table->image(),
                access::Group(request->group()));
  if (!allowed.ok()) return done(allowed);
  const auto commit = [=](const ResetPlan& plan, const LogRanges& ranges) {
    const auto changes = ChangesOf(plan, ranges);
    if (!changes.ok() || request->dry_run()) return done(changes);
    context->groups->Call<v1::CommitOffsetsResponse>(
        caller, CommitOf(request->group(), plan, ranges, *changes), deadline,
        [=](const auto& result) {
          if (!result.ok()) return done(result.status());
          if (result->refused().empty()) return done(changes);
          done(WithContext(FromProto(result->refused(0).error()),
                           absl::StrCat(result->refused_size(), " of ",
                                        changes->changes_size(),
                                        " offsets were not moved")));
        });
  };
  v1::GetOffsetsRequest read;
  read.set_group(request->group());
  context->groups->Call<v1::GetOffsetsResponse>(
      caller, read, deadline,
      [=, done = std::move(done)](const auto& committed) {
        if (!committed.ok()) return done(committed.status());
        const auto plan =
            PlanResets(caller, context->table->image(), *request, *committed);
        if (!plan.ok()) return done(plan.status());
        RangeQueries queries;
        for (const auto& [key, planned] : *plan)
          queries[QueryOf(key.first, planned)].insert(key.second);
        AskLogRanges(context, caller, queries, deadline,
                     [=](const LogRanges& ranges) { commit(*plan, ranges); });
      });
}

}  // namespace barnabas::broker
