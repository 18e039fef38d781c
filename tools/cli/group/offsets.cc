#include <map>
#include <memory>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "client/admin/group_admin.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"
#include "tools/cli/formats/offset_file.h"
#include "tools/cli/formats/offset_spec.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/outcomes.h"
#include "tools/cli/frame/text_decoder.h"
#include "tools/cli/frame/values.h"
#include "tools/cli/group/commands.h"
#include "tools/cli/output/units.h"

namespace barnabas::cli {
namespace {

constexpr char kTargets[] =
    "--to start, end, N, +N, -N, @TIME, -1h, file:FILE or group:OTHER";

using Topics = google::protobuf::RepeatedPtrField<v1::PartitionList>;

struct OffsetFlags {
  std::string group;
  // All if empty.
  Topics topics;
  std::string to;
  std::string file;
};

// Parses "orders", "orders,payments" and "orders:0,4-7".
Setter AddTopics(Topics* topics) {
  return [topics](const std::string& text) -> absl::Status {
    const size_t colon = text.find(':');
    const std::vector<std::string> names =
        absl::StrSplit(text.substr(0, colon), ',');
    for (const std::string& name : names) {
      RETURN_IF_ERROR(SetName(topics->Add()->mutable_topic())(name));
    }
    if (colon == std::string::npos) return absl::OkStatus();
    ASSIGN_OR_RETURN(const auto indexes,
                     ParseIntegerList(text.substr(colon + 1)));
    topics->rbegin()->mutable_partitions()->Add(indexes.begin(), indexes.end());
    return absl::OkStatus();
  };
}

Flag TopicsFlag(Topics* topics) {
  return {.names = "-t,--topics",
          .value = "TOPIC[:0,4-7]",
          .help = "Only these topics or partitions; can be repeated.",
          .set = AddTopics(topics),
          .hidden_names = "--topic",
          .completes = CompletionKind::kTopic};
}

std::string Counted(int count) {
  return absl::StrCat(count, count == 1 ? " offset" : " offsets");
}

absl::StatusOr<std::vector<FileOffset>> ReadOffsetFile(
    const std::string& path, const std::string& group) {
  ASSIGN_OR_RETURN(const std::string text, ReadTextFile(path));
  auto offsets = ParseOffsetFile(text, group);
  if (offsets.ok()) return offsets;
  return WithExitCode(WithPrefix(offsets.status(), InputName(path)),
                      static_cast<int>(ExitCode::kUsage));
}

// Fails if there are none, so that a mistyped name is no success.
absl::StatusOr<v1::GetOffsetsResponse> CommittedOffsets(
    client::GroupAdmin& admin, const std::string& group, const Topics& topics) {
  v1::GetOffsetsRequest request;
  request.set_group(group);
  *request.mutable_topics() = topics;
  ASSIGN_OR_RETURN(auto reply, admin.GetOffsets(request));
  if (!reply.offsets().empty()) return reply;
  return MakeError(
      ErrorCode::kUnknownGroup,
      absl::StrCat("group \"", group, "\" has no committed offsets",
                   topics.empty() ? "" : " in these partitions"),
      topics.empty() ? "barnabas group list" : "barnabas group lag GROUP");
}

void AddReset(const FileOffset& offset, v1::ResetOffsetsRequest* request) {
  v1::OffsetReset* reset = request->add_resets();
  reset->mutable_partitions()->set_topic(offset.topic);
  reset->mutable_partitions()->add_partitions(offset.partition);
  reset->mutable_position()->set_offset(offset.offset);
}

absl::StatusOr<v1::OffsetReset> ParseTarget(const std::string& to,
                                            absl::Time now) {
  // A duration ends with its unit, and a shift with a digit.
  const bool duration = to.starts_with('-') && absl::ascii_isalpha(to.back());
  const absl::StatusOr<OffsetPoint> point =
      ParseOffsetPoint(duration ? "@" + to : to, now);
  if (!point.ok()) {
    return to.starts_with('@') ? point.status()
                               : WithHint(point.status(), kTargets);
  }
  v1::OffsetReset reset;
  switch (point->kind) {
    case OffsetPoint::Kind::kStart:
      reset.mutable_position()->set_start(true);
      break;
    case OffsetPoint::Kind::kEnd:
      reset.mutable_position()->set_end(true);
      break;
    case OffsetPoint::Kind::kOffset:
      reset.mutable_position()->set_offset(point->value);
      break;
    case OffsetPoint::Kind::kTime:
      reset.mutable_position()->set_timestamp_ms(point->value);
      break;
    case OffsetPoint::Kind::kBeforeEnd:
      reset.set_shift(-point->value);
      break;
    case OffsetPoint::Kind::kAfterStart:
      reset.set_shift(point->value);
      break;
  }
  return reset;
}

absl::StatusOr<v1::ResetOffsetsRequest> SeekRequest(client::GroupAdmin& admin,
                                                    const OffsetFlags& flags,
                                                    absl::Time now) {
  if (flags.to.empty()) return UsageError("--to is missing", kTargets);
  v1::ResetOffsetsRequest request;
  request.set_group(flags.group);
  const std::string source = flags.to.substr(flags.to.find(':') + 1);
  if (flags.to.starts_with("file:")) {
    if (!flags.topics.empty()) {
      return UsageError("a file names its own partitions", "omit --topics");
    }
    ASSIGN_OR_RETURN(const auto offsets, ReadOffsetFile(source, flags.group));
    for (const FileOffset& one : offsets) AddReset(one, &request);
  } else if (flags.to.starts_with("group:")) {
    std::string other;
    RETURN_IF_ERROR(SetName(&other)(source));
    ASSIGN_OR_RETURN(const auto reply,
                     CommittedOffsets(admin, other, flags.topics));
    for (const v1::GroupOffset& one : reply.offsets()) {
      AddReset({one.topic(), one.partition(), one.offset()}, &request);
    }
  } else {
    ASSIGN_OR_RETURN(v1::OffsetReset reset, ParseTarget(flags.to, now));
    if (flags.topics.empty()) {
      const absl::Status known =
          CommittedOffsets(admin, flags.group, {}).status();
      if (absl::IsNotFound(known)) {
        return WithHint(known,
                        "barnabas group list; for a new group, add --topics");
      }
      RETURN_IF_ERROR(known);
      *request.add_resets() = reset;
    }
    for (const v1::PartitionList& topic : flags.topics) {
      *reset.mutable_partitions() = topic;
      *request.add_resets() = reset;
    }
  }
  return request;
}

Table ChangeTable(const v1::ResetOffsetsResponse& reply) {
  Table table{{{"TOPIC"},
               {"PARTITION", true},
               {"OLD", true},
               {"NEW", true},
               {"LOG-START", true},
               {"END", true}},
              {}};
  for (const v1::OffsetChange& one : reply.changes()) {
    table.rows.push_back(
        {one.topic(), absl::StrCat(one.partition()),
         one.has_old_offset() ? absl::StrCat(one.old_offset()) : "",
         absl::StrCat(one.new_offset()), absl::StrCat(one.log_start()),
         absl::StrCat(one.high_watermark())});
  }
  return table;
}

// Shows the plan before it asks.
absl::Status ConfirmChanges(Session& session, const std::string& group,
                            const v1::ResetOffsetsResponse& plan) {
  if (session.flags().writes.yes) return absl::OkStatus();
  if (session.world().terminal.err_is_tty) {
    session.PrintLine(
        Render(ChangeTable(plan), /*headers=*/true, /*colour=*/false));
  }
  return session.Confirm(absl::StrCat("set ", Counted(plan.changes_size()),
                                      " of group \"", Visible(group), "\""));
}

absl::Status PrintChanges(Session& session,
                          const v1::ResetOffsetsResponse& reply) {
  return session.Print({TreeOf(reply), "changes", {{"", ChangeTable(reply)}}});
}

absl::Status EndDryRun(Session& session, client::GroupAdmin& admin,
                       const std::string& group) {
  v1::DescribeGroupRequest request;
  request.set_group(group);
  const auto described = admin.DescribeGroup(request);
  if (!absl::IsNotFound(described.status())) {
    RETURN_IF_ERROR(described.status());
  }
  session.PrintLine("dry run: nothing was changed");
  if (described.ok() && !described->members().empty()) {
    session.PrintLine("the group has members; stop them before the change");
  }
  return absl::OkStatus();
}

absl::Status Seek(Session& session, const OffsetFlags& flags) {
  ASSIGN_OR_RETURN(const auto admin, ConnectGroups(session));
  ASSIGN_OR_RETURN(auto request,
                   SeekRequest(*admin, flags, session.clock().Wall()));
  request.set_dry_run(true);
  ASSIGN_OR_RETURN(const auto plan, admin->ResetOffsets(request));
  if (!session.flags().writes.dry_run.empty()) {
    RETURN_IF_ERROR(PrintChanges(session, plan));
    return EndDryRun(session, *admin, flags.group);
  }
  RETURN_IF_ERROR(ConfirmChanges(session, flags.group, plan));
  // The planned offsets are those that the user confirmed, and it is safe to
  // send them twice.
  request.set_dry_run(false);
  request.clear_resets();
  for (const v1::OffsetChange& one : plan.changes()) {
    AddReset({one.topic(), one.partition(), one.new_offset()}, &request);
  }
  ASSIGN_OR_RETURN(const auto reply, admin->ResetOffsets(request));
  return PrintChanges(session, reply);
}

absl::Status Export(Session& session, const OffsetFlags& flags) {
  ASSIGN_OR_RETURN(const auto admin, ConnectGroups(session));
  const auto committed = CommittedOffsets(*admin, flags.group, flags.topics);
  if (absl::IsNotFound(committed.status())) WarnAboutHiddenTopics(session);
  ASSIGN_OR_RETURN(const auto reply, committed);
  Table table{{{"TOPIC"},
               {"PARTITION", true},
               {"OFFSET", true},
               {"TIME"},
               {"METADATA"}},
              {}};
  for (const v1::GroupOffset& one : reply.offsets()) {
    table.rows.push_back({one.topic(), absl::StrCat(one.partition()),
                          absl::StrCat(one.offset()),
                          TimeText(one.commit_time_ms()), one.metadata()});
  }
  if (session.flags().form.form != Form::kTable) {
    return session.Print({TreeOf(reply), "offsets", {{"", std::move(table)}}});
  }
  ASSIGN_OR_RETURN(const auto rows,
                   KeptRows(table, session.flags().form.shape));
  for (const size_t row : rows) {
    const v1::GroupOffset& one = reply.offsets(static_cast<int>(row));
    session.out().Write(
        CsvLineOf({one.topic(), one.partition(), one.offset()}));
  }
  return session.out().Flush();
}

// Finds unknown partitions, and warns of offsets outside of their logs.
absl::StatusOr<v1::ResetOffsetsResponse> PlanImport(
    Session& session, client::GroupAdmin& admin, const std::string& group,
    const std::vector<FileOffset>& offsets) {
  v1::ResetOffsetsRequest request;
  request.set_group(group);
  request.set_dry_run(true);
  std::map<std::pair<std::string, int32_t>, int64_t> exact;
  for (const FileOffset& one : offsets) {
    AddReset(one, &request);
    exact[{one.topic, one.partition}] = one.offset;
  }
  ASSIGN_OR_RETURN(auto plan, admin.ResetOffsets(request));
  PartitionSet outside;
  for (v1::OffsetChange& one : *plan.mutable_changes()) {
    const int64_t offset = exact[{one.topic(), one.partition()}];
    if (offset == one.new_offset()) continue;
    outside.emplace(one.topic(), one.partition());
    one.set_new_offset(offset);
  }
  if (!outside.empty()) {
    session.PrintLine(
        absl::StrCat("warning: the offset is outside of the log in ",
                     PartitionsText(outside)));
  }
  return plan;
}

absl::Status Import(Session& session, const OffsetFlags& flags) {
  ASSIGN_OR_RETURN(const auto offsets, ReadOffsetFile(flags.file, flags.group));
  ASSIGN_OR_RETURN(const auto admin, ConnectGroups(session));
  ASSIGN_OR_RETURN(const auto plan,
                   PlanImport(session, *admin, flags.group, offsets));
  if (!session.flags().writes.dry_run.empty()) {
    RETURN_IF_ERROR(PrintChanges(session, plan));
    return EndDryRun(session, *admin, flags.group);
  }
  RETURN_IF_ERROR(ConfirmChanges(session, flags.group, plan));
  // Without topic ids and leader epochs, which differ in another cluster.
  v1::CommitOffsetsRequest request;
  request.set_group(flags.group);
  for (const FileOffset& one : offsets) {
    v1::GroupOffset* offset = request.add_offsets();
    offset->set_topic(one.topic);
    offset->set_partition(one.partition);
    offset->set_offset(one.offset);
    offset->set_metadata(one.metadata);
  }
  ASSIGN_OR_RETURN(const auto reply, admin->CommitOffsets(request));
  if (reply.refused().empty()) return PrintChanges(session, plan);
  PartitionSet refused;
  for (const v1::RefusedOffset& one : reply.refused()) {
    refused.emplace(one.topic(), one.partition());
  }
  return WithExitCode(WithPrefix(FromProto(reply.refused(0).error()),
                                 absl::StrCat("imported all offsets but ",
                                              PartitionsText(refused))),
                      static_cast<int>(ExitCode::kRefused));
}

absl::Status DeleteOffsets(Session& session, const OffsetFlags& flags) {
  ASSIGN_OR_RETURN(const auto admin, ConnectGroups(session));
  const SafeWrites& writes = session.flags().writes;
  const auto present = CommittedOffsets(*admin, flags.group, flags.topics);
  v1::DeleteOffsetsResponse reply;
  if (!writes.if_exists || !absl::IsNotFound(present.status())) {
    RETURN_IF_ERROR(present.status());
    reply.set_deleted(present->offsets_size());
  }
  if (reply.deleted() > 0 && writes.dry_run.empty()) {
    RETURN_IF_ERROR(session.Confirm(
        absl::StrCat("delete ", Counted(reply.deleted()), " of group \"",
                     Visible(flags.group), "\"")));
    v1::DeleteOffsetsRequest request;
    request.set_group(flags.group);
    *request.mutable_topics() = flags.topics;
    ASSIGN_OR_RETURN(reply, admin->DeleteOffsets(request));
  }
  const Outcome outcome{
      .name = flags.group,
      .message = absl::StrCat(Counted(reply.deleted()), " deleted",
                              writes.dry_run.empty() ? "" : " (dry run)")};
  return PrintOutcomes(session, "group", "changed", {outcome}, TreeOf(reply),
                       "");
}

Command OffsetsExport() {
  auto flags = std::make_shared<OffsetFlags>();
  Command command{.name = "export",
                  .summary = "Print the committed offsets as CSV or JSON"};
  command.details =
      "Prints topic,partition,offset like Kafka's tools. -o json and -o wide\n"
      "also show the time and the metadata of each commit.\n"
      "Example: barnabas group offsets export billing > billing.csv";
  command.flags = {TopicsFlag(&flags->topics)};
  command.arguments = {GroupArgument(&flags->group)};
  command.run = [flags](Session& session) { return Export(session, *flags); };
  return command;
}

Command OffsetsImport() {
  auto flags = std::make_shared<OffsetFlags>();
  Command command{.name = "import", .summary = "Commit the offsets in a file"};
  command.writes =
      Writes{.dry_run = true, .columns = ColumnNames(ChangeTable({}))};
  command.details =
      "The group must have no members. Unlike seek --to file:FILE, this keeps\n"
      "metadata, and offsets that are outside of the log.\n"
      "Example: barnabas group offsets import billing billing.csv --dry-run";
  command.arguments = {
      GroupArgument(&flags->group),
      {.name = "FILE",
       .help = "CSV or JSON as from export; - for standard input.",
       .set = SetText(&flags->file),
       .completes = CompletionKind::kFile}};
  command.run = [flags](Session& session) { return Import(session, *flags); };
  return command;
}

Command OffsetsDelete() {
  auto flags = std::make_shared<OffsetFlags>();
  Command command{.name = "delete",
                  .aliases = {"rm"},
                  .summary = "Delete the committed offsets of some topics"};
  command.writes =
      Writes{.dry_run = true, .if_exists = true, .columns = OutcomeColumns()};
  command.details =
      "No member may subscribe to the topics.\n"
      "Example: barnabas group offsets delete billing orders:0-2 --yes";
  command.arguments = {GroupArgument(&flags->group),
                       {.name = "TOPIC",
                        .help = "Topics, or partitions as TOPIC:0,4-7.",
                        .min = 1,
                        .max = -1,
                        .set = AddTopics(&flags->topics),
                        .completes = CompletionKind::kTopic}};
  command.run = [flags](Session& session) {
    return DeleteOffsets(session, *flags);
  };
  return command;
}

}  // namespace

Command GroupSeek() {
  auto flags = std::make_shared<OffsetFlags>();
  Command command{.name = "seek", .summary = "Set where a group continues"};
  command.writes =
      Writes{.dry_run = true, .columns = ColumnNames(ChangeTable({}))};
  command.details =
      "The group must have no members. Without --topics, it moves in every\n"
      "topic in which it has an offset. Offsets are limited to the log.\n"
      "  start, end   the oldest record; after the newest one\n"
      "  N            this offset\n"
      "  +N, -N       N records after or before the committed offset\n"
      "  @TIME, -1h   the first record at or after this time (UTC)\n"
      "  file:FILE    lines of topic,partition,offset\n"
      "  group:OTHER  the offsets of another group\n"
      "Example: barnabas group seek billing --to @2026-01-01T00:00 --dry-run";
  command.flags = {{.names = "--to",
                    .value = "WHERE",
                    .help = "The new position.",
                    .set = SetText(&flags->to)},
                   TopicsFlag(&flags->topics)};
  command.arguments = {GroupArgument(&flags->group)};
  command.run = [flags](Session& session) { return Seek(session, *flags); };
  return command;
}

Command GroupOffsets() {
  Command offsets{.name = "offsets",
                  .summary = "Export, import and delete committed offsets"};
  offsets.children = {OffsetsExport(), OffsetsImport(), OffsetsDelete()};
  return offsets;
}

}  // namespace barnabas::cli
