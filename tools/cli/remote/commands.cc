#include "tools/cli/remote/commands.h"

#include <functional>
#include <memory>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "barnabas/v1/remote.grpc.pb.h"
#include "client/admin/node_ask.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"
#include "tools/cli/broker/broker_targets.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/values.h"
#include "tools/cli/output/units.h"
#include "tools/cli/remote/direct_store.h"
#include "tools/cli/remote/store_caller.h"

namespace barnabas::cli {
namespace {

using RemoteStub = v1::Remote::Stub;

// A broker of the other cluster that needs longer counts as stopped.
constexpr absl::Duration kOtherClusterTimeout = absl::Seconds(3);

absl::StatusOr<v1::DescribeRemoteResponse> DescribeRemote(Session& session) {
  ASSIGN_OR_RETURN(const client::ClientOptions options,
                   ClientOptionsFor(session));
  client::NodeCaller caller(options, client::BootstrapOf(options));
  return client::Ask<v1::Remote, v1::DescribeRemoteResponse>(
      &caller, client::CallKind::kRead, v1::DescribeRemoteRequest(),
      &RemoteStub::DescribeRemote);
}

absl::Status StoreFailure(const absl::Status& status) {
  return status.ok()
             ? status
             : WithExitCode(status, static_cast<int>(ExitCode::kRefused));
}

absl::Status RunRemoteStatus(Session& session) {
  ASSIGN_OR_RETURN(const auto reply, DescribeRemote(session));
  Table table{
      {{"TOPIC"}, {"BACKUP"}, {"EVICTS"}, {"CHUNKS", true}, {"RESTORE-POINT"}},
      {}};
  for (const v1::RemoteTopic& each : reply.topics())
    table.rows.push_back({each.name(), each.backed_up() ? "yes" : "no",
                          each.evicts() ? "yes" : "no",
                          ByteText(each.size_bytes()),
                          each.has_point() ? TimeText(each.point().time_ms())
                          : reply.topics_have_points() ? "none"
                                                       : "?"});
  RETURN_IF_ERROR(
      session.Print({TreeOf(reply), "topics", {{"", std::move(table)}}}));
  session.PrintLine(absl::StrCat("store: ", reply.url(),
                                 reply.read_only() ? " (read-only)" : ""));
  if (reply.has_point()) {
    session.PrintLine(absl::StrCat(
        "newest restore point: ", TimeText(reply.point().time_ms()),
        reply.point().complete() ? "" : " (partial)"));
  } else {
    session.PrintLine(reply.topics().empty()
                          ? "no topic has remote.storage.enable=true"
                          : "there is no restore point yet");
  }
  for (const v1::RemoteTopic& each : reply.topics()) {
    if (each.backfill_unknown())
      session.PrintLine(absl::StrCat("backfill: unknown for ", each.name(),
                                     ", because a broker does not answer"));
    if (each.backfill_bytes() > 0)
      session.PrintLine(absl::StrCat(
          "backfill: the replicas of ", each.name(), " still copy about ",
          ByteText(each.backfill_bytes()), " back to their disks"));
  }
  if (reply.has_verification()) {
    const v1::BackupVerification& last = reply.verification();
    session.PrintLine(absl::StrCat("last verified: ", TimeText(last.time_ms()),
                                   ", by reading ", ByteText(last.read_bytes()),
                                   " of ", ByteText(last.size_bytes())));
  }
  return reply.has_error() ? StoreFailure(FromProto(reply.error()))
                           : absl::OkStatus();
}

absl::StatusOr<v1::ListPointsResponse> ListPoints(Session& session,
                                                  const std::string& config) {
  if (config.empty()) {
    ASSIGN_OR_RETURN(const auto caller, StoreCaller::Create(session));
    return caller->Ask(v1::ListPointsRequest(), &RemoteStub::ListPoints);
  }
  ASSIGN_OR_RETURN(const auto store, DirectStore::Open(&session, config));
  store->set_timeout(session.flags().timeout.value_or(StoreCaller::kTimeout));
  const auto catalog = store->ReadCatalog();
  RETURN_IF_ERROR(AsStoreRefusal(catalog.status()));
  return archive::ListPointsOf(*catalog);
}

absl::Status RunRemotePoints(Session& session, const std::string& config) {
  ASSIGN_OR_RETURN(const auto reply, ListPoints(session, config));
  Table table{{{"TIME"}, {"STATE"}, {"VERSION", true}}, {}};
  for (const v1::RestorePoint& each : reply.points())
    table.rows.push_back({TimeText(each.time_ms()),
                          each.complete() ? "COMPLETE" : "PARTIAL",
                          absl::StrCat(each.version())});
  return session.Print({TreeOf(reply), "points", {{"", std::move(table)}}});
}

absl::Status RunRemoteVerify(Session& session, bool full) {
  ASSIGN_OR_RETURN(const auto caller,
                   StoreCaller::Create(session, full ? StoreCaller::kFullTimeout
                                                     : StoreCaller::kTimeout));
  v1::VerifyRemoteRequest request;
  request.set_full(full);
  ASSIGN_OR_RETURN(const auto reply,
                   caller->Ask(request, &RemoteStub::VerifyRemote));
  if (full && !reply.has_read_bytes())
    return MakeError(ErrorCode::kUnsupportedFeature,
                     "the broker runs a version without --full",
                     "upgrade all brokers");
  Table table{{{"POINT"},
               {"OBJECTS", true},
               {"SIZE", true},
               {"MISSING", true},
               {"READ", true}},
              {{TimeText(reply.point().time_ms()),
                absl::StrCat(reply.objects()), ByteText(reply.size_bytes()),
                absl::StrCat(reply.missing()), ByteText(reply.read_bytes())}}};
  RETURN_IF_ERROR(session.Print({TreeOf(reply), "", {{"", std::move(table)}}}));
  if (reply.missing() == 0) return absl::OkStatus();
  for (const std::string& name : reply.missing_names())
    session.PrintLine("missing: " + name);
  for (const v1::BackupDamage& each : reply.damage()) {
    if (each.topic().empty()) continue;
    session.PrintLine("affected: " + archive::DamageText(each));
  }
  return StoreFailure(MakeError(
      ErrorCode::kCorruptRecord,
      "objects of the newest restore point are missing or damaged",
      "run it again soon, because brokers now upload what they still have; "
      "restore the rest from a copy, and check that no lifecycle rule or other "
      "program changes the store"));
}

// Returns an error if one of the brokers of the other cluster still answers.
absl::Status CheckOtherCluster(Session& session, StoreCaller& caller,
                               const v1::ReclaimRemoteResponse& plan) {
  ASSIGN_OR_RETURN(const auto own, DescribeRemote(session));
  for (const std::string& endpoint : plan.other_brokers()) {
    const auto answer =
        caller.AskAt(endpoint, v1::DescribeRemoteRequest(),
                     &RemoteStub::DescribeRemote, kOtherClusterTimeout);
    // This cluster may have the same address.
    if (answer.ok() ? answer->point().version() <= own.point().version()
                    : !client::IsAccessRefusal(answer.status()))
      continue;
    return MakeError(ErrorCode::kWrongIdentity,
                     "nothing was changed: the cluster that owns the store "
                     "still answers at " +
                         endpoint,
                     "make sure that no client needs it, and stop it");
  }
  return absl::OkStatus();
}

Table ReclaimTable() { return {{{"CHANGED"}, {"OTHER-POINT"}}, {}}; }

absl::Status RunRemoteReclaim(Session& session) {
  ASSIGN_OR_RETURN(const auto caller, StoreCaller::Create(session));
  v1::ReclaimRemoteRequest request;
  request.set_validate_only(true);
  ASSIGN_OR_RETURN(auto reply,
                   caller->Ask(request, &RemoteStub::ReclaimRemote));
  const std::string other = reply.has_other_point()
                                ? TimeText(reply.other_point().time_ms())
                                : "none";
  RETURN_IF_ERROR(CheckOtherCluster(session, *caller, reply));
  if (reply.changed() && !session.dry_run()) {
    RETURN_IF_ERROR(session.Confirm(absl::StrCat(
        "Take the store back? The restored cluster loses its backup (newest "
        "restore point: ",
        other, ") and the records that it has evicted.")));
    request.set_validate_only(false);
    ASSIGN_OR_RETURN(reply, caller->Ask(request, &RemoteStub::ReclaimRemote));
  }
  Table table = ReclaimTable();
  table.rows.push_back({reply.changed() ? "yes" : "no", other});
  RETURN_IF_ERROR(session.Print({TreeOf(reply), "", {{"", std::move(table)}}}));
  session.PrintDone(reply.changed() ? "this cluster owns the store again"
                                    : "this cluster already owns the store");
  return absl::OkStatus();
}

absl::Status RunRemoteCheck(Session& session) {
  ASSIGN_OR_RETURN(const auto caller, StoreCaller::Create(session));
  Table table{{{"BROKER", true}, {"STATUS"}, {"MESSAGE"}}, {}};
  Tree list = Tree::List();
  absl::Status first;
  for (const BrokerTarget& each : caller->brokers()) {
    const auto reply = caller->AskAt(each.endpoint, v1::CheckRemoteRequest(),
                                     &RemoteStub::CheckRemote);
    first.Update(reply.status());
    const std::string message =
        reply.ok() ? reply->url() : std::string(reply.status().message());
    table.rows.push_back({each.name, reply.ok() ? "OK" : "FAILED", message});
    list.items.push_back(Tree::Object()
                             .Add("broker", Tree::Text(each.name))
                             .Add("ok", Tree::Bool(reply.ok()))
                             .Add("message", Tree::Text(message)));
  }
  RETURN_IF_ERROR(session.Print({Tree::Object().Add("brokers", std::move(list)),
                                 "brokers",
                                 {{"", std::move(table)}}}));
  return AsStoreRefusal(first);
}

}  // namespace

void NameEvictingTopics(Session& session, const std::string& topic) {
  const auto reply = DescribeRemote(session);
  if (!reply.ok())
    return session.PrintLine(
        "tiered topics with a local retention now evict; barnabas remote "
        "status lists them");
  std::vector<std::string> names;
  for (const v1::RemoteTopic& each : reply->topics()) {
    if (each.evicts() && (topic.empty() || topic == each.name()))
      names.push_back(each.name());
  }
  if (!names.empty())
    session.PrintLine(absl::StrCat("old records of ",
                                   absl::StrJoin(names, ", "),
                                   " will be only in ", reply->url()));
}

Command RemoteCommands() {
  Command remote{.name = "remote",
                 .summary = "Show and check the object store and its backup"};
  remote.details =
      "barnabas topic restore brings a topic back from the store, and\n"
      "barnabas cluster restore a whole cluster.\nExample: barnabas remote "
      "status";
  const auto add = [&](const char* name, const char* summary,
                       std::function<absl::Status(Session&)> run) -> Command& {
    remote.children.push_back({.name = name, .summary = summary});
    remote.children.back().run = std::move(run);
    return remote.children.back();
  };
  add("status", "Show the tiered topics and the newest restore point",
      RunRemoteStatus);
  const auto config = std::make_shared<std::string>();
  Command& points = add(
      "points", "List the restore points in the object store",
      [config](Session& session) { return RunRemotePoints(session, *config); });
  points.flags = {{.names = "--config",
                   .value = "FILE",
                   .help = "Read the store that this node file of a broker "
                           "names. No cluster needs to run.",
                   .set = SetText(config.get()),
                   .completes = CompletionKind::kFile}};
  const auto full = std::make_shared<bool>(false);
  Command& verify =
      add("verify", "Check the objects of the newest restore point",
          [full](Session& session) { return RunRemoteVerify(session, *full); });
  verify.flags = {{.names = "--full",
                   .help = "Download all objects and compare their checksums. "
                           "Default: about 64 MiB of them.",
                   .set = SetSwitch(full.get())}};
  add("check", "Have each broker write, read, list and delete an object",
      RunRemoteCheck);
  Command& reclaim = add(
      "reclaim", "Take the store back from a cluster that was restored from it",
      RunRemoteReclaim);
  reclaim.details =
      "Use it after a rehearsal of cluster restore without --read-only. Stop\n"
      "the restored cluster first. It loses its backup.";
  reclaim.writes =
      Writes{.dry_run = true, .columns = ColumnNames(ReclaimTable())};
  return remote;
}

}  // namespace barnabas::cli
