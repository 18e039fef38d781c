#include "tools/cli/group/commands.h"

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "client/admin/group_admin.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"
#include "re2/re2.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/outcomes.h"
#include "tools/cli/frame/values.h"
#include "tools/cli/output/units.h"
#include "tools/cli/txn/lookup.h"

namespace barnabas::cli {
namespace {

// Limits the number of pages, in case a server repeats them.
constexpr int kPagesMax = 10'000;
// The protocol type of classic Kafka members that read partitions.
constexpr char kConsumerType[] = "consumer";

struct Flags {
  std::string group;
  std::vector<std::string> groups;
  std::string member;
  std::string state;
  std::optional<int64_t> fail_above;
  // The sections of `describe`; all if none is set.
  bool summary = false;
  bool members = false;
  bool partitions = false;
  bool rebalances = false;
};

std::string StateText(v1::GroupState state) {
  return std::string(
      absl::StripPrefix(v1::GroupState_Name(state), "GROUP_STATE_"));
}

// `type` is the protocol type of the group.
std::string ProtocolText(int protocol, const std::string& type) {
  // Earlier coordinators have only gRPC members, and name no protocol.
  if (protocol == v1::GROUP_PROTOCOL_UNSPECIFIED ||
      protocol == v1::GROUP_PROTOCOL_GRPC) {
    return "grpc";
  }
  if (protocol == v1::GROUP_PROTOCOL_KAFKA_CONSUMER) return "kafka-consumer";
  if (protocol != v1::GROUP_PROTOCOL_KAFKA_CLASSIC) return "unknown";
  return type == kConsumerType ? "kafka-classic" : "kafka-classic:" + type;
}

// `group` is a GroupSummary or a DescribeGroupResponse.
template <typename Group>
std::string ProtocolsText(const Group& group) {
  if (group.protocols().empty() && group.state() != v1::GROUP_STATE_EMPTY) {
    return ProtocolText(v1::GROUP_PROTOCOL_UNSPECIFIED, "");
  }
  return absl::StrJoin(
      group.protocols(), ",", [&](std::string* out, int protocol) {
        out->append(ProtocolText(protocol, group.protocol_type()));
      });
}

bool IsClassic(const v1::DescribeGroupResponse& group) {
  return group.protocols_size() == 1 &&
         group.protocols(0) == v1::GROUP_PROTOCOL_KAFKA_CLASSIC;
}

// False if the members share other work than partitions, as Connect's do.
bool ReadsPartitions(const v1::DescribeGroupResponse& group) {
  return !IsClassic(group) || group.protocol_type() == kConsumerType;
}

absl::StatusOr<v1::ListGroupsResponse> ListAll(client::GroupAdmin& admin) {
  v1::ListGroupsRequest request;
  v1::ListGroupsResponse all;
  for (int page = 0; page < kPagesMax; ++page) {
    ASSIGN_OR_RETURN(const auto reply, admin.ListGroups(request));
    all.MergeFrom(reply);
    all.clear_more();
    if (!reply.more() || reply.groups().empty()) return all;
    request.set_after(reply.groups().rbegin()->group());
  }
  return MakeError(ErrorCode::kInternal,
                   absl::StrCat("the list has more than ", kPagesMax, " pages"),
                   "barnabas rpc ListGroups");
}

absl::Status CheckComplete(const v1::ListGroupsResponse& list) {
  if (list.errors().empty()) return absl::OkStatus();
  return WithPrefix(FromProto(list.errors(0)),
                    "the list of groups may be incomplete");
}

// Returns the given names, or with --regex the matching ones.
absl::StatusOr<std::vector<std::string>> ExpandGroups(
    const Session& session, client::GroupAdmin& admin,
    const std::vector<std::string>& given) {
  if (!session.flags().regex) return given;
  ASSIGN_OR_RETURN(const std::string joined, JoinPatterns(given));
  const RE2 pattern(joined, RE2::Quiet);
  ASSIGN_OR_RETURN(const auto list, ListAll(admin));
  RETURN_IF_ERROR(CheckComplete(list));
  std::vector<std::string> names;
  for (const v1::GroupSummary& one : list.groups()) {
    if (RE2::FullMatch(one.group(), pattern)) names.push_back(one.group());
  }
  if (!names.empty() || session.flags().writes.if_exists) return names;
  return MakeError(
      ErrorCode::kUnknownGroup,
      absl::StrCat("no group matches ", absl::StrJoin(given, " or ")),
      "barnabas group list");
}

absl::StatusOr<v1::DescribeGroupResponse> Described(client::GroupAdmin& admin,
                                                    const std::string& group,
                                                    bool include_lag) {
  v1::DescribeGroupRequest request;
  request.set_group(group);
  request.set_include_lag(include_lag);
  return admin.DescribeGroup(request);
}

absl::Status List(Session& session, const Flags& flags) {
  ASSIGN_OR_RETURN(const auto admin, ConnectGroups(session));
  ASSIGN_OR_RETURN(const auto all, ListAll(*admin));
  v1::ListGroupsResponse shown;
  *shown.mutable_errors() = all.errors();
  Table table{{{"GROUP"},
               {"STATE"},
               {"MEMBERS", true},
               {"COORDINATOR", true},
               {"PROTOCOL"}},
              {}};
  for (const v1::GroupSummary& one : all.groups()) {
    const std::string state = StateText(one.state());
    if (!flags.state.empty() && absl::AsciiStrToLower(state) != flags.state) {
      continue;
    }
    *shown.add_groups() = one;
    table.rows.push_back({one.group(), state, absl::StrCat(one.members()),
                          absl::StrCat(one.coordinator_id()),
                          ProtocolsText(one)});
  }
  RETURN_IF_ERROR(
      session.Print({TreeOf(shown), "groups", {{"", std::move(table)}}}));
  return CheckComplete(all);
}

PartitionSet SetOf(
    const google::protobuf::RepeatedPtrField<v1::PartitionList>& lists) {
  PartitionSet partitions;
  for (const v1::PartitionList& list : lists) {
    for (const int32_t index : list.partitions()) {
      partitions.emplace(list.topic(), index);
    }
  }
  return partitions;
}

Table MemberTable(const v1::DescribeGroupResponse& group) {
  // Classic members have no stream, and move partitions among themselves.
  const bool classic = IsClassic(group);
  Table table{{{"MEMBER"},
               {"INSTANCE"},
               {"CLIENT"},
               {"HOST"},
               {"CONNECTED", false, classic},
               {"PARTITIONS", false, !ReadsPartitions(group)},
               {"RELEASING", false, classic},
               {"AWAITING", false, classic},
               {"EPOCH", true, true},
               {"RACK", false, true},
               {"TOPICS", false, true},
               {"PATTERN", false, true},
               {"PROTOCOL"}},
              {}};
  for (const v1::GroupMember& member : group.members()) {
    const PartitionSet assigned = SetOf(member.assigned());
    PartitionSet awaited = SetOf(member.target());
    for (const auto& partition : assigned) awaited.erase(partition);
    table.rows.push_back(
        {member.member_id(), member.instance_id(), member.client_name(),
         member.host(),
         classic              ? ""
         : member.connected() ? "yes"
                              : "no",
         PartitionsText(assigned), PartitionsText(SetOf(member.revoking())),
         PartitionsText(awaited), absl::StrCat(member.member_epoch()),
         member.rack(), absl::StrJoin(member.subscription().topics(), ","),
         member.subscription().pattern(),
         ProtocolText(member.protocol(), group.protocol_type())});
  }
  return table;
}

Table RebalanceTable(const v1::DescribeGroupResponse& group) {
  Table table{{{"EPOCH", true}, {"TIME"}, {"MOVED", true}, {"REASON"}}, {}};
  for (const v1::Rebalance& one : group.rebalances()) {
    table.rows.push_back({absl::StrCat(one.group_epoch()),
                          TimeText(one.time_ms()),
                          absl::StrCat(one.moved_count()), one.reason()});
  }
  return table;
}

Table MoveTable(const v1::DescribeGroupResponse& group) {
  Table table{{{"EPOCH", true}, {"FROM"}, {"TO"}, {"PARTITIONS"}}, {}};
  for (const v1::Rebalance& one : group.rebalances()) {
    std::map<std::pair<std::string, std::string>, PartitionSet> moves;
    for (const v1::MovedPartition& moved : one.moved()) {
      moves[{moved.from_member(), moved.to_member()}].emplace(
          moved.topic(), moved.partition());
    }
    const std::string epoch = absl::StrCat(one.group_epoch());
    for (const auto& [members, partitions] : moves) {
      table.rows.push_back(
          {epoch, members.first, members.second, PartitionsText(partitions)});
    }
    if (const int more = one.moved_count() - one.moved_size(); more > 0) {
      table.rows.push_back({epoch, "...", "...", absl::StrCat(more, " more")});
    }
  }
  return table;
}

Table EmptyLagTable() {
  return {{{"GROUP"},
           {"TOPIC"},
           {"PARTITION", true},
           {"COMMITTED", true},
           {"END", true},
           {"LAG", true},
           {"MEMBER"},
           {"LOG-START", true, true},
           {"ERROR", false, true}},
          {}};
}

void AddLagRows(const v1::DescribeGroupResponse& group, Table* table) {
  for (const v1::PartitionLag& one : group.partitions()) {
    const auto of_leader = [&one](int64_t value) {
      return one.has_high_watermark() ? absl::StrCat(value) : "?";
    };
    table->rows.push_back(
        {group.group(), one.topic(), absl::StrCat(one.partition()),
         one.has_committed_offset() ? absl::StrCat(one.committed_offset()) : "",
         of_leader(one.high_watermark()),
         one.has_lag() ? absl::StrCat(one.lag()) : "?", one.member_id(),
         of_leader(one.log_start()), one.error().message()});
  }
}

void NameTransactionsOf(Session& session,
                        const v1::DescribeGroupResponse& group) {
  std::vector<HeldPartition> held;
  for (const v1::PartitionLag& one : group.partitions()) {
    if (one.has_blocking_producer_id())
      held.push_back({one.topic(), one.partition(), one.last_stable_offset(),
                      one.blocking_producer_id()});
  }
  NameBlockingTransactions(session, held);
  NameStagingTransactions(session, group);
}

// The lag of a group: the sum of the partitions whose lag is known.
struct TotalLag {
  int64_t known = 0;
  // Names the first partition with an unknown lag.
  absl::Status unknown;
};

TotalLag TotalLagOf(const v1::DescribeGroupResponse& group) {
  TotalLag total;
  for (const v1::PartitionLag& one : group.partitions()) {
    total.known += one.lag();
    if (one.has_lag() || !total.unknown.ok()) continue;
    const bool beyond_end = one.has_high_watermark();
    total.unknown =
        MakeError(beyond_end ? ErrorCode::kOffsetOutOfRange
                             : ErrorCode::kLeaderNotAvailable,
                  absl::StrCat("the lag of group \"", group.group(), "\" in ",
                               one.topic(), "[", one.partition(),
                               "] is unknown: ", one.error().message()),
                  beyond_end ? one.error().hint() : "barnabas cluster health");
  }
  return total;
}

absl::Status DescribeOneGroup(Session& session, const Flags& flags) {
  const bool all = !flags.summary && !flags.members && !flags.partitions &&
                   !flags.rebalances;
  ASSIGN_OR_RETURN(const auto admin, ConnectGroups(session));
  ASSIGN_OR_RETURN(
      const auto group,
      Described(*admin, flags.group, all || flags.summary || flags.partitions));
  const TotalLag lag = TotalLagOf(group);
  NameTransactionsOf(session, group);
  const bool has_lag = ReadsPartitions(group) || !group.partitions().empty();
  Document document{TreeOf(group), "", {}};
  if (all || flags.summary) {
    Table table{{{"GROUP"},
                 {"STATE"},
                 {"EPOCH", true},
                 {"ASSIGNOR"},
                 {"MEMBERS", true},
                 {"LAG", true},
                 {"COORDINATOR", true},
                 {"PROTOCOL"}},
                {}};
    const std::string total = lag.unknown.ok() ? absl::StrCat(lag.known) : "?";
    table.rows.push_back(
        {group.group(), StateText(group.state()),
         absl::StrCat(group.group_epoch()), group.assignor(),
         absl::StrCat(group.members_size()), has_lag ? total : "",
         absl::StrCat(group.coordinator_id()), ProtocolsText(group)});
    document.sections.push_back({"summary", std::move(table)});
  }
  if (flags.members || (all && !group.members().empty())) {
    if (document.sections.empty()) document.list = "members";
    document.sections.push_back({"members", MemberTable(group)});
  }
  if (flags.partitions || (all && has_lag)) {
    if (document.sections.empty()) document.list = "partitions";
    document.sections.push_back({"partitions", EmptyLagTable()});
    AddLagRows(group, &document.sections.back().table);
  }
  if (flags.rebalances || (all && !group.rebalances().empty())) {
    if (document.sections.empty()) document.list = "rebalances";
    document.sections.push_back({"rebalances", RebalanceTable(group)});
    Table moves = MoveTable(group);
    if (!IsClassic(group) || !moves.rows.empty()) {
      document.sections.push_back({"moves", std::move(moves)});
    }
  }
  RETURN_IF_ERROR(session.Print(document));
  if (!lag.unknown.ok()) {
    session.PrintLine(Visible(std::string(lag.unknown.message())));
  }
  return absl::OkStatus();
}

absl::Status Lag(Session& session, const Flags& flags) {
  ASSIGN_OR_RETURN(const auto admin, ConnectGroups(session));
  ASSIGN_OR_RETURN(const auto names,
                   ExpandGroups(session, *admin, flags.groups));
  Table table = EmptyLagTable();
  Tree partitions = Tree::List();
  Tree totals = Tree::List();
  std::vector<std::string> lines;
  absl::Status unknown;
  bool any_above = false;
  bool any_empty = false;
  for (const std::string& name : names) {
    ASSIGN_OR_RETURN(const auto group,
                     Described(*admin, name, /*include_lag=*/true));
    AddLagRows(group, &table);
    for (const v1::PartitionLag& one : group.partitions()) {
      partitions.items.push_back(TreeOf(one).Add("group", Tree::Text(name)));
    }
    any_empty = any_empty || group.partitions().empty();
    const TotalLag lag = TotalLagOf(group);
    NameTransactionsOf(session, group);
    totals.items.push_back(
        Tree::Object()
            .Add("group", Tree::Text(name))
            .Add("lag", lag.unknown.ok() ? Tree::Text(absl::StrCat(lag.known))
                                         : Tree()));
    unknown.Update(lag.unknown);
    const bool above = lag.known > flags.fail_above.value_or(INT64_MAX);
    any_above = any_above || above;
    lines.push_back(absl::StrCat(
        "total lag of ", Visible(name), ": ",
        lag.unknown.ok() ? "" : "at least ", lag.known,
        above ? absl::StrCat(", which is above ", *flags.fail_above) : ""));
  }
  if (any_empty) WarnAboutHiddenTopics(session);
  Tree tree = Tree::Object();
  tree.Add("groups", std::move(totals))
      .Add("partitions", std::move(partitions));
  RETURN_IF_ERROR(
      session.Print({std::move(tree), "partitions", {{"", std::move(table)}}}));
  // With --watch, the table is printed only when it changes.
  if (any_above || session.flags().watch == absl::ZeroDuration()) {
    for (const std::string& line : lines) session.PrintLine(line);
  }
  return any_above ? SilentExit(static_cast<int>(ExitCode::kConditionNotMet))
                   : unknown;
}

absl::Status PrintResults(Session& session, const std::string& noun,
                          const std::string& verb,
                          std::vector<Outcome> outcomes) {
  Tree results = Tree::List();
  for (Outcome& outcome : outcomes) {
    outcome.message =
        session.flags().writes.dry_run.empty() ? verb : verb + " (dry run)";
    ApplyExistsFlags(session, &outcome);
    Tree& result = results.items.emplace_back(Tree::Object());
    result.Add("name", Tree::Text(outcome.name));
    if (outcome.status.ok()) {
      result.Add("message", Tree::Text(outcome.message));
    } else {
      result.Add("error", TreeOf(ToProto(outcome.status)));
    }
  }
  return PrintOutcomes(session, noun, verb, outcomes,
                       Tree::Object().Add("results", std::move(results)),
                       "results");
}

absl::Status DeleteOne(client::GroupAdmin& admin, const std::string& name,
                       bool dry_run) {
  if (!dry_run) {
    v1::DeleteGroupRequest request;
    request.set_group(name);
    return admin.DeleteGroup(request).status();
  }
  ASSIGN_OR_RETURN(const auto group,
                   Described(admin, name, /*include_lag=*/false));
  if (group.members().empty()) return absl::OkStatus();
  return MakeError(ErrorCode::kGroupNotEmpty, "the group has members",
                   "stop them; barnabas group describe GROUP shows them");
}

absl::Status Delete(Session& session, const Flags& flags) {
  ASSIGN_OR_RETURN(const auto admin, ConnectGroups(session));
  ASSIGN_OR_RETURN(const auto names,
                   ExpandGroups(session, *admin, flags.groups));
  RETURN_IF_ERROR(session.Confirm(absl::StrCat(
      "delete ", names.size(), names.size() == 1 ? " group (" : " groups (",
      Visible(absl::StrJoin(names, " ")), ") with all committed offsets")));
  const bool dry_run = !session.flags().writes.dry_run.empty();
  std::vector<Outcome> outcomes;
  outcomes.reserve(names.size());
  for (const std::string& name : names) {
    outcomes.push_back({name, DeleteOne(*admin, name, dry_run)});
  }
  return PrintResults(session, "group", "deleted", std::move(outcomes));
}

absl::Status RemoveOne(client::GroupAdmin& admin, const Flags& flags,
                       bool dry_run) {
  if (!dry_run) {
    v1::RemoveMemberRequest request;
    request.set_group(flags.group);
    request.set_member(flags.member);
    return admin.RemoveMember(request).status();
  }
  ASSIGN_OR_RETURN(const auto group,
                   Described(admin, flags.group, /*include_lag=*/false));
  for (const v1::GroupMember& one : group.members()) {
    if (one.member_id() == flags.member || one.instance_id() == flags.member) {
      return absl::OkStatus();
    }
  }
  return MakeError(ErrorCode::kUnknownMember, "the group has no such member",
                   "barnabas group describe GROUP -m");
}

absl::Status RemoveMember(Session& session, const Flags& flags) {
  RETURN_IF_ERROR(session.Confirm(
      Visible(absl::StrCat("remove member \"", flags.member, "\" from group \"",
                           flags.group, "\""))));
  ASSIGN_OR_RETURN(const auto admin, ConnectGroups(session));
  const bool dry_run = !session.flags().writes.dry_run.empty();
  return PrintResults(session, "member", "removed",
                      {{flags.member, RemoveOne(*admin, flags, dry_run)}});
}

Argument GroupsArgument(std::vector<std::string>* groups) {
  return {.name = "GROUP",
          .help = "Groups; regular expressions with -r.",
          .min = 1,
          .max = -1,
          .set =
              [groups](const std::string& text) {
                return SetName(&groups->emplace_back(),
                               kKafkaGroupIdBytesMax)(text);
              },
          .completes = CompletionKind::kGroup};
}

Command GroupList() {
  auto flags = std::make_shared<Flags>();
  Command command{
      .name = "list", .aliases = {"ls"}, .summary = "List the groups"};
  command.details = "Example: barnabas group list --state empty";
  command.flags = {
      {.names = "--state",
       .value = "empty|reconciling|stable",
       .help = "Only groups in this state.",
       .set = SetChoice(&flags->state, {"empty", "reconciling", "stable"})}};
  command.run = [flags](Session& session) { return List(session, *flags); };
  return command;
}

Command GroupDescribe() {
  auto flags = std::make_shared<Flags>();
  Command command{.name = "describe",
                  .aliases = {"info"},
                  .summary = "Show members, offsets, and what moved and why"};
  command.details =
      "Shows all sections, unless flags select some.\n"
      "Example: barnabas group describe billing -m --watch";
  command.flags = {
      {.names = "-s,--summary",
       .help = "State, total lag, coordinator and protocol.",
       .set = SetSwitch(&flags->summary)},
      {.names = "-m,--members",
       .help = "The members with their partitions.",
       .set = SetSwitch(&flags->members)},
      {.names = "-p,--partitions",
       .help = "Committed offset, lag and owner of each partition.",
       .set = SetSwitch(&flags->partitions)},
      {.names = "--rebalances",
       .help = "The last five rebalances and what they moved.",
       .set = SetSwitch(&flags->rebalances)}};
  command.arguments = {GroupArgument(&flags->group)};
  command.run = [flags](Session& session) {
    return DescribeOneGroup(session, *flags);
  };
  return command;
}

Command GroupLag() {
  auto flags = std::make_shared<Flags>();
  Command command{.name = "lag", .summary = "Show how far groups are behind"};
  command.details =
      "If the lag of a partition is unknown, the exit code is 3.\n"
      "If an offset is beyond the end, it is 1.\n"
      "Example: barnabas group lag billing --fail-above 1000";
  command.flags = {
      {.names = "--fail-above",
       .value = "N",
       .help = "Exit with 7 if the total lag of a group is above N.",
       .set = SetInteger(&flags->fail_above, 0, INT64_MAX)}};
  command.arguments = {GroupsArgument(&flags->groups)};
  command.run = [flags](Session& session) { return Lag(session, *flags); };
  return command;
}

Command GroupRemoveMember() {
  auto flags = std::make_shared<Flags>();
  Command command{.name = "remove-member",
                  .summary = "Give the partitions of a member to the others"};
  command.writes =
      Writes{.dry_run = true, .if_exists = true, .columns = OutcomeColumns()};
  command.details =
      "For a member that will not return. One that still runs joins again.\n"
      "Example: barnabas group remove-member billing worker-3 --yes";
  command.arguments = {GroupArgument(&flags->group),
                       {.name = "MEMBER",
                        .help = "A member id or an instance id.",
                        .set = SetName(&flags->member)}};
  command.run = [flags](Session& session) {
    return RemoveMember(session, *flags);
  };
  return command;
}

Command GroupDelete() {
  auto flags = std::make_shared<Flags>();
  Command command{.name = "delete",
                  .aliases = {"rm"},
                  .summary = "Delete groups with their committed offsets"};
  command.writes = Writes{.dry_run = true,
                          .if_exists = true,
                          .regex = true,
                          .columns = OutcomeColumns()};
  command.details =
      "The groups must have no members.\n"
      "Example: barnabas group delete -r 'test-.*' --dry-run";
  command.arguments = {GroupsArgument(&flags->groups)};
  command.run = [flags](Session& session) { return Delete(session, *flags); };
  return command;
}

}  // namespace

Argument GroupArgument(std::string* group) {
  return {.name = "GROUP",
          .help = "The group.",
          .set = SetName(group, kKafkaGroupIdBytesMax),
          .completes = CompletionKind::kGroup};
}

Command GroupCommands() {
  Command group{.name = "group",
                .aliases = {"groups", "g"},
                .summary = "Show and manage consumer groups and their offsets"};
  group.details = "To read as a member: barnabas consume TOPIC -g GROUP";
  group.children = {GroupList(),  GroupDescribe(), GroupLag(),
                    GroupSeek(),  GroupOffsets(),  GroupRemoveMember(),
                    GroupDelete()};
  return group;
}

}  // namespace barnabas::cli
