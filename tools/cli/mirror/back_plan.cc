#include "tools/cli/mirror/back_plan.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "client/admin/group_admin.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/frame/exit_code.h"

namespace barnabas::cli {
namespace {

constexpr char kStopApplicationsHint[] =
    "stop the applications of these topics, and repeat the command";

absl::StatusOr<mirror::CopiedTopics> ReturnableTopics(
    const OpenMirror& open, const std::vector<std::string>& names) {
  ASSIGN_OR_RETURN(mirror::CopiedTopics topics, open.Topics(names));
  const auto is_copy = [](const mirror::CopiedTopic& topic) {
    return topic.copy().state() != v1::MIRROR_STATE_PROMOTED;
  };
  if (names.empty()) std::erase_if(topics, is_copy);
  const std::string hint = absl::StrCat(
      "applications can stay at the source; `barnabas mirror promote ",
      open.described.mirror().name(),
      " --cancel` undoes an unfinished promotion");
  if (topics.empty())
    return MakeError(ErrorCode::kWrongMirrorState,
                     "the mirror has no promoted topic", hint);
  for (const mirror::CopiedTopic& topic : topics) {
    if (topic.copy().failed_over())
      return MakeError(ErrorCode::kWrongMirrorState,
                       "topic " + topic.name() +
                           " was promoted by a failover, so the source may "
                           "have other records at its offsets",
                       "copy the whole topic into a new topic of the source, "
                       "or name only the other topics");
    if (is_copy(topic))
      return MakeError(ErrorCode::kWrongMirrorState,
                       "topic " + topic.name() + " is not promoted", hint);
  }
  return topics;
}

absl::Status AddBackPartitions(client::Admin& admin,
                               const mirror::CopiedTopic& topic,
                               BackPlan* plan) {
  ASSIGN_OR_RETURN(const TopicExtent extent, ExtentOf(admin, topic.name()));
  RETURN_IF_ERROR(extent.CheckComplete());
  if (extent.id != topic.id())
    return MakeError(
        ErrorCode::kWrongMirrorState,
        "topic " + topic.name() + " was created again in this cluster",
        "repeat the command");
  if (!extent.held_back.empty())
    return MakeError(ErrorCode::kWrongMirrorState, extent.held_back,
                     "stop its producer, and repeat the command when the "
                     "transaction has ended");
  const auto& ends = topic.copy().final_ends();
  for (const auto& [name, range] : extent.ranges) {
    // A partition may have been added after the promotion.
    const int64_t end = name.partition < ends.size() ? ends[name.partition] : 0;
    plan->partitions[{name.topic, name.partition}] = {
        .id_here = topic.id(),
        .id_at_source = topic.copy().source_topic_id(),
        .final_end = end,
        .extent = range,
        .position = {.before = {end, end}, .after = {end, end}}};
  }
  return absl::OkStatus();
}

absl::Status AddBackGroup(client::GroupAdmin& admin,
                          const v1::GroupSummary& group, BackPlan* plan) {
  v1::GetOffsetsRequest request;
  request.set_group(group.group());
  // A group with members is refused or unrelated, so its transactions may last.
  request.set_require_stable(group.members() == 0);
  ASSIGN_OR_RETURN(const auto reply, admin.GetOffsets(request));
  for (const v1::GroupOffset& one : reply.offsets()) {
    const mirror::PartitionName name{one.topic(), one.partition()};
    if (plan->partitions.contains(name))
      plan->groups_here[group.group()][name] = {one.offset(), one.metadata()};
  }
  if (group.members() == 0) return absl::OkStatus();
  bool reads = plan->groups_here.contains(group.group());
  v1::DescribeGroupRequest describe;
  describe.set_group(group.group());
  ASSIGN_OR_RETURN(const auto described, admin.DescribeGroup(describe));
  for (const auto& member : described.members()) {
    for (const auto& assigned : member.assigned())
      reads = reads || plan->partitions.contains({assigned.topic(), 0});
  }
  if (!reads) return absl::OkStatus();
  return MakeError(ErrorCode::kGroupNotEmpty,
                   "group " + group.group() + " has members in this cluster",
                   kStopApplicationsHint);
}

absl::Status AddBackGroups(client::GroupAdmin& admin, BackPlan* plan) {
  plan->groups_here.clear();
  for (v1::ListGroupsRequest request;;) {
    ASSIGN_OR_RETURN(const auto page, admin.ListGroups(request));
    if (!page.errors().empty()) return FromProto(page.errors(0));
    for (const v1::GroupSummary& group : page.groups()) {
      const absl::Status status = AddBackGroup(admin, group, plan);
      if (CodeOf(status) != ErrorCode::kUnknownGroup) RETURN_IF_ERROR(status);
      request.set_after(group.group());
    }
    if (!page.more()) return absl::OkStatus();
  }
}

absl::StatusOr<BackPlan> ReadBackPlanHere(Session& session, mirror::Host& host,
                                          const mirror::CopiedTopics& topics) {
  ASSIGN_OR_RETURN(const auto admin, Connect(session));
  ASSIGN_OR_RETURN(const auto groups, ConnectGroups(session));
  BackPlan plan;
  plan.topics = topics;
  for (const mirror::CopiedTopic& topic : topics)
    RETURN_IF_ERROR(RepeatBackStep(host, "reading the ends", [&] {
      return AddBackPartitions(*admin, topic, &plan);
    }));
  RETURN_IF_ERROR(RepeatBackStep(host, "reading the groups", [&] {
    return AddBackGroups(*groups, &plan);
  }));
  return plan;
}

absl::Status AddBackPositions(const OpenMirror& open, BackPlan* plan) {
  mirror::CommittedOffsets stored;
  // The request would make a source without groups create its offsets topic.
  if (std::any_of(plan->topics.begin(), plan->topics.end(),
                  [](const auto& topic) { return topic.copy().returned(); })) {
    ASSIGN_OR_RETURN(stored, open.source->Committed(
                                 BackGroupOf(open.described.mirror().name())));
  }
  std::vector<mirror::SourcePosition> ends;
  ends.reserve(plan->partitions.size());
  for (const auto& [name, partition] : plan->partitions)
    ends.push_back({name, partition.id_at_source});
  ASSIGN_OR_RETURN(ends, LocateSourceEnds(*open.source, ends));
  for (const mirror::SourcePosition& end : ends) {
    BackPartition& partition = plan->partitions.at(end.name);
    BackPosition& position = partition.position;
    position = DecodeBackPosition(stored[end.name], partition.id_here)
                   .value_or(position);
    ASSIGN_OR_RETURN(const bool appended,
                     HasAppended(*open.source, end, position));
    if (appended) position.before = position.after;
    if (position.after.here > partition.extent.end)
      return MakeError(
          ErrorCode::kWrongMirrorState,
          absl::StrCat(end.name.ToString(),
                       " has lost records in this cluster: it ends at offset ",
                       partition.extent.end, " instead of ",
                       position.after.here),
          "name only the other topics, and merge this one with `barnabas "
          "consume`");
  }
  return absl::OkStatus();
}

void SetBackAgeLimit(mirror::Settings& settings, BackPartition* partition) {
  if (settings["message.timestamp.type"] == "LogAppendTime") return;
  // The older setting applies only while the newer one has no limit (KIP-937).
  for (const char* key : {"message.timestamp.difference.max.ms",
                          "message.timestamp.before.max.ms"}) {
    int64_t limit = 0;
    if (!absl::SimpleAtoi(settings[key], &limit) || limit < 0 ||
        limit == INT64_MAX)
      continue;
    partition->age_ms_max = limit;
    partition->age_setting = key;
  }
}

// Any record can be the oldest, so it reads all of the topics that have a
// limit.
absl::Status CheckBackRecordAges(Session& session, const BackPlan& plan) {
  const int64_t now_ms = session.clock().WallMs();
  ReadRanges ranges;
  for (const auto& [name, partition] : plan.partitions) {
    if (partition.age_ms_max < now_ms)
      ranges[{name.topic, name.partition}] = partition.unwritten();
  }
  ASSIGN_OR_RETURN(const auto options, ClientOptionsFor(session));
  RangeReader reader(
      {.client = options, .on_deleted = [&](const std::string& what) {
         session.WarnDespiteQuiet(what);
       }});
  RETURN_IF_ERROR(reader.Begin(ranges));
  while (!reader.done()) {
    if (session.interrupt().WaitFor({}))
      return SilentExit(static_cast<int>(ExitCode::kInterrupted));
    ASSIGN_OR_RETURN(const auto chunks,
                     reader.PollAll(absl::Milliseconds(200)));
    for (const ReadChunk& chunk : chunks) {
      const BackPartition& partition = plan.partitions.at(
          {chunk.partition.topic, chunk.partition.partition});
      for (const record::RecordView& record : chunk.records) {
        if (record.timestamp_ms == -1 ||
            record.timestamp_ms >= now_ms - partition.age_ms_max)
          continue;
        return MakeError(
            ErrorCode::kInvalidTimestamp,
            absl::StrCat("the source would refuse offset ",
                         record.offset.value(), " of ",
                         PartitionLabel(chunk.partition),
                         ", which is older than ", partition.age_setting, "=",
                         partition.age_ms_max),
            "raise that setting of the topic at the source, and repeat the "
            "command");
      }
    }
  }
  return absl::OkStatus();
}

absl::Status AddBackSettings(mirror::Source& source, BackPlan* plan) {
  auto settings = source.TopicSettings(mirror::NamesOf(plan->topics), -1);
  plan->warnings.clear();
  for (size_t i = 0; i < settings.size(); ++i) {
    RETURN_IF_ERROR(settings[i].status());
    const std::string& topic = plan->topics[i].name();
    int64_t bytes_max = 0;
    if (!absl::SimpleAtoi(settings[i]->effective["max.message.bytes"],
                          &bytes_max))
      bytes_max = kMiB;
    int64_t deleted = 0;
    bool writes = false;
    for (auto at = plan->partitions.find({topic, 0});
         at != plan->partitions.end() && at->first.topic == topic; ++at) {
      BackPartition& partition = at->second;
      partition.batch_bytes_max = bytes_max;
      SetBackAgeLimit(settings[i]->effective, &partition);
      deleted += partition.unwritten().begin - partition.position.before.here;
      writes = writes || !partition.unwritten().empty();
    }
    if (deleted > 0)
      plan->warnings.push_back(
          absl::StrCat(topic, ": retention or a trim has removed ", deleted,
                       " offsets here that the source will not get"));
    if (writes && plan->topics[i].compacted())
      plan->warnings.push_back(
          topic +
          ": the source may keep keys that were deleted here more "
          "than delete.retention.ms ago");
    if (writes &&
        settings[i]->effective["message.timestamp.type"] == "LogAppendTime")
      plan->warnings.push_back(topic +
                               ": the source replaces the timestamps, because "
                               "the topic has LogAppendTime");
  }
  return absl::OkStatus();
}

absl::Status AddBackSourceGroups(mirror::Source& source, BackPlan* plan) {
  ASSIGN_OR_RETURN(plan->groups_at_source,
                   source.Groups(
                       [&](const std::string& name) {
                         return plan->groups_here.contains(name);
                       },
                       [&](const std::string& name) {
                         return plan->partitions.contains({name, 0});
                       },
                       /*stable=*/true));
  for (const auto& [name, group] : plan->groups_at_source) {
    if (group.has_members)
      return MakeError(
          ErrorCode::kGroupNotEmpty,
          "group " + name +
              " has members at the source, which therefore refuses its offsets",
          "stop them, and repeat the command");
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<BackPlan> ReadBackPlan(Session& session, const OpenMirror& open,
                                      const std::vector<std::string>& names) {
  ASSIGN_OR_RETURN(const auto topics, ReturnableTopics(open, names));
  ASSIGN_OR_RETURN(BackPlan plan,
                   ReadBackPlanHere(session, *open.host, topics));
  RETURN_IF_ERROR(RepeatBackStep(*open.host, "reading the source", [&] {
    RETURN_IF_ERROR(AddBackPositions(open, &plan));
    RETURN_IF_ERROR(AddBackSettings(*open.source, &plan));
    return AddBackSourceGroups(*open.source, &plan);
  }));
  RETURN_IF_ERROR(CheckBackRecordAges(session, plan));
  return plan;
}

absl::Status CheckUnchangedHere(Session& session, const OpenMirror& open,
                                const BackPlan& plan) {
  ASSIGN_OR_RETURN(const BackPlan now,
                   ReadBackPlanHere(session, *open.host, plan.topics));
  for (const auto& [name, partition] : now.partitions) {
    const auto before = plan.partitions.find(name);
    if (partition.extent.end !=
        (before == plan.partitions.end() ? 0 : before->second.extent.end))
      return MakeError(
          ErrorCode::kWrongMirrorState,
          "an application wrote to " + name.ToString() +
              " in this cluster meanwhile, so the source is incomplete",
          kStopApplicationsHint);
  }
  for (const auto& [name, offsets] : now.groups_here) {
    const auto before = plan.groups_here.find(name);
    if (before == plan.groups_here.end() || before->second != offsets)
      return MakeError(
          ErrorCode::kWrongMirrorState,
          "group " + name + " committed offsets in this cluster meanwhile",
          kStopApplicationsHint);
  }
  return absl::OkStatus();
}

}  // namespace barnabas::cli
