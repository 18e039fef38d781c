// `broker drain`, `broker undrain` and `broker decommission`.
#include <algorithm>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"
#include "tools/cli/broker/commands.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/outcomes.h"
#include "tools/cli/frame/values.h"
#include "tools/cli/output/progress.h"
#include "tools/cli/output/units.h"

namespace barnabas::cli {
namespace {

// The most partitions that a message lists.
constexpr int kNamedMax = 3;
// Timeout of --wait without --timeout.
constexpr absl::Duration kDrainPatience = absl::Seconds(10);
constexpr absl::Duration kDrainPoll = absl::Milliseconds(200);
constexpr absl::Duration kLeavingPoll = absl::Seconds(1);

using Ids = std::vector<int32_t>;

std::string Counted(int64_t count, const char* what) {
  return absl::StrCat(count, " ", what, count == 1 ? "" : "s");
}

// "orders[0], orders[2] and 5 more".
std::string Named(const v1::BrokerResult& result) {
  std::vector<std::string> names;
  for (const v1::PartitionName& one : result.remaining()) {
    if (static_cast<int>(names.size()) == kNamedMax) break;
    names.push_back(absl::StrCat(one.topic(), "[", one.partition(), "]"));
  }
  std::string text = absl::StrJoin(names, ", ");
  const int64_t more =
      result.remaining_leaders() - static_cast<int64_t>(names.size());
  if (more > 0) absl::StrAppend(&text, " and ", more, " more");
  return text;
}

std::string DrainedText(const v1::BrokerResult& result) {
  std::string text = absl::StrCat(result.changed() ? "gets no new replicas"
                                                   : "was already draining");
  if (result.moved_leaders() > 0) {
    absl::StrAppend(&text, "; ", Counted(result.moved_leaders(), "partition"),
                    " moved to other leaders");
  }
  if (result.remaining_leaders() > 0) {
    absl::StrAppend(&text, "; still leads ",
                    Counted(result.remaining_leaders(), "partition"),
                    ", because no other replica is in sync: ", Named(result));
  }
  if (result.replicas() > 0) {
    absl::StrAppend(&text, "; has ", Counted(result.replicas(), "replica"));
  }
  return text;
}

std::string UndrainedText(const v1::BrokerResult& result) {
  return result.changed() ? "can get replicas and lead again; to make it lead "
                            "now: barnabas partition elect --all"
                          : "was not draining";
}

std::string DecommissionedText(const v1::BrokerResult& result) {
  if (result.leaving())
    return absl::StrCat("is leaving; has ",
                        Counted(result.replicas(), "replica"), " to move");
  return "removed; its id can be registered again";
}

template <typename Request>
Request RequestFor(Session& session, const Ids& ids) {
  Request request;
  for (const int32_t id : ids) request.add_broker_ids(id);
  request.set_validate_only(!session.flags().writes.dry_run.empty());
  request.set_request_id(session.RequestId());
  return request;
}

template <typename Reply>
absl::Status PrintResults(
    Session& session, const Reply& reply, const char* verb,
    const std::function<std::string(const v1::BrokerResult&)>& message) {
  const bool dry = !session.flags().writes.dry_run.empty();
  std::vector<Outcome> outcomes;
  for (const v1::BrokerResult& result : reply.results()) {
    Outcome outcome{absl::StrCat(result.broker_id())};
    if (result.has_error()) {
      outcome.status = FromProto(result.error());
    } else {
      outcome.message = absl::StrCat(message(result), dry ? " (dry run)" : "");
    }
    ApplyExistsFlags(session, &outcome);
    outcomes.push_back(std::move(outcome));
  }
  return PrintOutcomes(session, "broker", verb, outcomes, TreeOf(reply),
                       "results");
}

// Number of partitions that the brokers `ids` lead.
absl::StatusOr<int64_t> LeadersOf(client::Admin& admin, const Ids& ids) {
  ASSIGN_OR_RETURN(const v1::DescribeClusterResponse cluster,
                   admin.DescribeCluster());
  int64_t leaders = 0;
  for (const v1::BrokerInfo& broker : cluster.brokers()) {
    if (std::count(ids.begin(), ids.end(), broker.id()) > 0) {
      leaders += broker.leaders();
    }
  }
  return leaders;
}

// Waits until the brokers lead no partition. This may never happen if there is
// no other in-sync replica.
absl::Status AwaitIdle(Session& session, client::Admin& admin, const Ids& ids) {
  const absl::Duration until = session.clock().Monotonic() +
                               session.flags().timeout.value_or(kDrainPatience);
  while (true) {
    ASSIGN_OR_RETURN(const int64_t leaders, LeadersOf(admin, ids));
    if (leaders == 0) return absl::OkStatus();
    if (session.clock().Monotonic() > until) {
      return WithExitCode(
          MakeError(ErrorCode::kBrokerInUse,
                    absl::StrCat("broker ", absl::StrJoin(ids, ","),
                                 " still leads ", Counted(leaders, "partition"),
                                 ": no other replica is in sync"),
                    absl::StrCat("barnabas partition list --leaders-of ",
                                 absl::StrJoin(ids, ","))),
          static_cast<int>(ExitCode::kConditionNotMet));
    }
    if (session.interrupt().WaitFor(kDrainPoll)) {
      return SilentExit(static_cast<int>(ExitCode::kInterrupted));
    }
  }
}

absl::Status RunDrain(Session& session, const Ids& ids, bool wait) {
  ASSIGN_OR_RETURN(const std::shared_ptr<client::Admin> admin,
                   Connect(session));
  ASSIGN_OR_RETURN(const v1::DrainBrokersResponse reply,
                   admin->cluster().DrainBrokers(
                       RequestFor<v1::DrainBrokersRequest>(session, ids)));
  RETURN_IF_ERROR(PrintResults(session, reply, "drained", DrainedText));
  if (!wait || !session.flags().writes.dry_run.empty()) return absl::OkStatus();
  return AwaitIdle(session, *admin, ids);
}

absl::Status RunUndrain(Session& session, const Ids& ids) {
  ASSIGN_OR_RETURN(const std::shared_ptr<client::Admin> admin,
                   Connect(session));
  ASSIGN_OR_RETURN(const v1::UndrainBrokersResponse reply,
                   admin->cluster().UndrainBrokers(
                       RequestFor<v1::UndrainBrokersRequest>(session, ids)));
  return PrintResults(session, reply, "undrained", UndrainedText);
}

// The replicas of the brokers `ids`, which must be leaving or removed.
absl::StatusOr<int64_t> ReplicasToMove(
    const v1::DescribeClusterResponse& cluster, const Ids& ids) {
  int64_t replicas = 0;
  for (const v1::BrokerInfo& broker : cluster.brokers()) {
    if (std::count(ids.begin(), ids.end(), broker.id()) == 0) continue;
    if (!broker.leaving()) {
      return MakeError(ErrorCode::kBrokerInUse,
                       absl::StrCat("broker ", broker.id(),
                                    " was undrained, and no longer leaves"),
                       "do not stop it, or repeat this command");
    }
    replicas += broker.replicas();
  }
  return replicas;
}

// Waits until the leaving brokers have no replicas, and says what blocks that.
absl::Status AwaitEmpty(Session& session, client::Admin& admin, const Ids& ids,
                        int64_t total, int64_t version) {
  const absl::Duration until =
      session.clock().Monotonic() +
      session.flags().timeout.value_or(absl::InfiniteDuration());
  const std::string who = absl::StrCat("broker ", absl::StrJoin(ids, ","));
  Progress progress(session.world().err, session.world().terminal,
                    "replicas moved", total);
  std::set<std::string> said;
  session.interrupt().Arm();
  while (!session.interrupt().WaitFor(kLeavingPoll)) {
    ASSIGN_OR_RETURN(const v1::CheckHealthResponse health,
                     admin.cluster().CheckHealth({}));
    ASSIGN_OR_RETURN(const auto cluster, admin.DescribeCluster());
    ASSIGN_OR_RETURN(const int64_t left, cluster.metadata_version() < version
                                             ? absl::StatusOr<int64_t>(total)
                                             : ReplicasToMove(cluster, ids));
    if (left == 0) {
      progress.Done();
      session.PrintLine(
          "no replica is left on " + who +
          "; the cluster removes a leaving broker after it has stopped");
      return absl::OkStatus();
    }
    for (const v1::HealthFinding& finding : health.findings()) {
      if (finding.kind() != v1::HEALTH_KIND_REPAIR_BLOCKED) continue;
      if (!said.insert(finding.subject() + finding.hint()).second) continue;
      progress.Done();
      session.PrintLine(absl::StrCat("waiting: ", finding.subject(), ": ",
                                     finding.message(),
                                     "; try: ", finding.hint()));
    }
    progress.Update(session.clock().Monotonic(), total - left);
    if (session.clock().Monotonic() < until) continue;
    return WithExitCode(
        MakeError(ErrorCode::kBrokerInUse,
                  absl::StrCat(who, " still has ", Counted(left, "replica"),
                               ", and stays marked as leaving"),
                  "barnabas cluster balance"),
        static_cast<int>(ExitCode::kConditionNotMet));
  }
  progress.Done();
  session.PrintLine(
      "the moves continue; see them with: barnabas cluster balance");
  return SilentExit(static_cast<int>(ExitCode::kInterrupted));
}

// Says what the replicas of the brokers `ids` would do to the other disks.
absl::Status WarnOfFullDisks(Session& session, client::Admin& admin,
                             const Ids& ids) {
  v1::DescribeBalanceRequest request;
  request.mutable_leaving_broker_ids()->Add(ids.begin(), ids.end());
  const auto plan = admin.cluster().DescribeBalance(request);
  // The decommission reports these errors itself.
  if (CodeOf(plan.status()) == ErrorCode::kBrokerNotRegistered ||
      CodeOf(plan.status()) == ErrorCode::kUnsupportedFeature)
    return absl::OkStatus();
  RETURN_IF_ERROR(plan.status());
  if (plan->unplaced_replicas() > 0) {
    session.WarnDespiteQuiet(absl::StrCat(
        "the data does not fit: the other brokers have too little space for ",
        Counted(plan->unplaced_replicas(), "replica"), " with ",
        ByteText(plan->unplaced_bytes()),
        ", so the decommission cannot finish; add a broker, or free space"));
  }
  if (plan->disk_percent_max() == 0) {
    session.WarnOnce("the controller is too old to say whether the data fits");
  } else if (plan->unplaced_replicas() == 0 && !plan->obstacles().empty() &&
             plan->obstacles(0).goal() == v1::BALANCE_GOAL_REPLICAS) {
    session.WarnOnce(absl::StrCat(
        "some moves would have to wait: ", plan->obstacles(0).subject(), ": ",
        plan->obstacles(0).message()));
  }
  for (const v1::BrokerBalance& broker : plan->brokers()) {
    if (broker.planned_disk_percent() <=
        std::max(plan->disk_percent_max(), broker.disk_percent()))
      continue;
    session.WarnDespiteQuiet(absl::StrCat(
        "the moves fill the disk of broker ", broker.broker_id(), " to ",
        broker.planned_disk_percent(), " %, which is above the limit of ",
        plan->disk_percent_max(), " %"));
  }
  return absl::OkStatus();
}

absl::Status RunDecommission(Session& session, const Ids& ids, bool move) {
  if (move) {
    ASSIGN_OR_RETURN(const auto planner, Connect(session));
    RETURN_IF_ERROR(WarnOfFullDisks(session, *planner, ids));
  }
  RETURN_IF_ERROR(session.Confirm(absl::StrCat(
      move ? "move the replicas and " : "",
      "remove the registration of broker ", absl::StrJoin(ids, ", "))));
  ASSIGN_OR_RETURN(const std::shared_ptr<client::Admin> admin,
                   Connect(session));
  auto request = RequestFor<v1::DecommissionBrokersRequest>(session, ids);
  request.set_move(move);
  ASSIGN_OR_RETURN(const v1::DecommissionBrokersResponse reply,
                   admin->cluster().DecommissionBrokers(request));
  RETURN_IF_ERROR(
      PrintResults(session, reply, "decommissioned", DecommissionedText));
  Ids leaving;
  int64_t replicas = 0;
  for (const v1::BrokerResult& result : reply.results()) {
    if (result.leaving()) leaving.push_back(result.broker_id());
    replicas += result.replicas();
  }
  if (leaving.empty() || request.validate_only()) return absl::OkStatus();
  return AwaitEmpty(session, *admin, leaving, replicas,
                    reply.metadata_version());
}

Command Make(const char* name, const char* summary,
             std::function<absl::Status(Session&, const Ids&)> run) {
  auto ids = std::make_shared<Ids>();
  Command command{.name = name, .summary = summary};
  command.writes =
      Writes{.dry_run = true, .if_exists = true, .columns = OutcomeColumns()};
  command.arguments = {{.name = "ID",
                        .help = "Ids of the brokers.",
                        .min = 1,
                        .max = -1,
                        .set = AddIntegers(ids.get()),
                        .completes = CompletionKind::kBroker}};
  command.run = [ids, run](Session& session) { return run(session, *ids); };
  return command;
}

}  // namespace

Command BrokerDrain() {
  auto wait = std::make_shared<bool>(false);
  Command command = Make(
      "drain", "Move leadership away from a broker and give it no new replicas",
      [wait](Session& session, const Ids& ids) {
        return RunDrain(session, ids, *wait);
      });
  command.flags = {{.names = "--wait",
                    .help = "Wait until it leads no partition; exit code 7 if "
                            "this takes longer than --timeout (10s).",
                    .set = SetSwitch(wait.get())}};
  command.details =
      "Leadership moves if another replica is in sync; the other partitions "
      "are listed.\n"
      "The broker stays in this state until `broker undrain`, also after "
      "restarts.\n"
      "Example: barnabas broker drain 101; barnabas broker list";
  return command;
}

Command BrokerUndrain() {
  return Make("undrain", "End the draining or leaving of a broker", RunUndrain);
}

Command BrokerDecommission() {
  auto move = std::make_shared<bool>(false);
  Command command = Make("decommission", "Remove a broker from the cluster",
                         [move](Session& session, const Ids& ids) {
                           return RunDecommission(session, ids, *move);
                         });
  command.flags = {{.names = "--move",
                    .help = "Move its replicas away, and wait for that; exit "
                            "code 7 after --timeout.",
                    .set = SetSwitch(move.get())}};
  command.details =
      "With --move, the command first warns if the data does not fit on the\n"
      "other brokers; --dry-run shows this too. Stop the broker when the\n"
      "command has ended. The cluster then removes it. Until then,\n"
      "`barnabas broker undrain ID` keeps it.\n"
      "Without --move, it must have stopped and have no replicas.\n"
      "Its id can be registered again.";
  return command;
}

}  // namespace barnabas::cli
