#include "tools/cli/remote/commands.h"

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
#include "tools/cli/output/units.h"

namespace barnabas::cli {
namespace {

using RemoteStub = v1::Remote::Stub;

// If this number of brokers cannot use the store, it is probably down.
constexpr int kStoreRefusalsMax = 3;

// The timeout without --timeout of the calls that wait for the store.
constexpr absl::Duration kStoreTimeout = absl::Minutes(10);

template <typename Request, typename Response>
using RemoteMethod = grpc::Status (RemoteStub::*)(grpc::ClientContext*,
                                                  const Request&, Response*);

// Calls one broker once, because that repeats its requests to the store itself.
template <typename Request, typename Response>
absl::StatusOr<Response> AskBroker(Session& session, const BrokerTarget& broker,
                                   RemoteMethod<Request, Response> method) {
  ASSIGN_OR_RETURN(client::ClientOptions options, ClientOptionsFor(session));
  options.request_timeout = session.flags().timeout.value_or(kStoreTimeout);
  client::NodeCaller caller(options, {broker.endpoint});
  return client::AskAt<v1::Remote, Response>(
      &caller, broker.endpoint, client::CallKind::kRead, Request(), method);
}

template <typename Request, typename Response>
absl::StatusOr<Response> AskAnyBroker(Session& session,
                                      RemoteMethod<Request, Response> method) {
  ASSIGN_OR_RETURN(const auto brokers,
                   BrokerTargets(session, {}, /*local=*/false));
  absl::StatusOr<Response> answer =
      MakeError(ErrorCode::kBrokerNotAvailable, "the cluster has no broker",
                "barnabas cluster health");
  absl::Status refusal;
  int refusals = 0;
  for (const BrokerTarget& each : brokers) {
    answer = AskBroker(session, each, method);
    if (!absl::IsUnavailable(answer.status())) return answer;
    if (CodeOf(answer.status()) != ErrorCode::kRemoteUnavailable) continue;
    refusal.Update(answer.status());
    if (++refusals == kStoreRefusalsMax) break;
  }
  RETURN_IF_ERROR(refusal);
  return answer;
}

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
  Table table{{{"TOPIC"}, {"BACKUP"}, {"EVICTS"}, {"CHUNKS", true}}, {}};
  for (const v1::RemoteTopic& each : reply.topics())
    table.rows.push_back({each.name(), each.backed_up() ? "yes" : "no",
                          each.evicts() ? "yes" : "no",
                          ByteText(each.size_bytes())});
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
  return reply.has_error() ? StoreFailure(FromProto(reply.error()))
                           : absl::OkStatus();
}

absl::Status RunRemotePoints(Session& session) {
  ASSIGN_OR_RETURN(const auto reply,
                   AskAnyBroker(session, &RemoteStub::ListPoints));
  Table table{{{"TIME"}, {"STATE"}, {"VERSION", true}}, {}};
  for (const v1::RestorePoint& each : reply.points())
    table.rows.push_back({TimeText(each.time_ms()),
                          each.complete() ? "COMPLETE" : "PARTIAL",
                          absl::StrCat(each.version())});
  return session.Print({TreeOf(reply), "points", {{"", std::move(table)}}});
}

absl::Status RunRemoteVerify(Session& session) {
  ASSIGN_OR_RETURN(const auto reply,
                   AskAnyBroker(session, &RemoteStub::VerifyRemote));
  Table table{
      {{"POINT"}, {"OBJECTS", true}, {"SIZE", true}, {"MISSING", true}},
      {{TimeText(reply.point().time_ms()), absl::StrCat(reply.objects()),
        ByteText(reply.size_bytes()), absl::StrCat(reply.missing())}}};
  RETURN_IF_ERROR(session.Print({TreeOf(reply), "", {{"", std::move(table)}}}));
  if (reply.missing() == 0) return absl::OkStatus();
  for (const std::string& name : reply.missing_names())
    session.PrintLine("missing: " + name);
  return StoreFailure(MakeError(
      ErrorCode::kCorruptRecord,
      "the store lacks objects of the newest restore point",
      "run it again soon, because brokers now upload what they still have; "
      "restore the rest from a copy, and check that no lifecycle rule or other "
      "program changes the store"));
}

absl::Status RunRemoteCheck(Session& session) {
  ASSIGN_OR_RETURN(const auto brokers,
                   BrokerTargets(session, {}, /*local=*/false));
  Table table{{{"BROKER", true}, {"STATUS"}, {"MESSAGE"}}, {}};
  Tree list = Tree::List();
  absl::Status first;
  for (const BrokerTarget& each : brokers) {
    const auto reply = AskBroker(session, each, &RemoteStub::CheckRemote);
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
  return CodeOf(first) == ErrorCode::kRemoteUnavailable ? StoreFailure(first)
                                                        : first;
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
      "barnabas cluster restore starts a cluster from the store.\nExample: "
      "barnabas remote status";
  const auto add = [&](const char* name, const char* summary,
                       absl::Status (*run)(Session&)) {
    remote.children.push_back({.name = name, .summary = summary});
    remote.children.back().run = run;
  };
  add("status", "Show the tiered topics and the newest restore point",
      RunRemoteStatus);
  add("points", "List the restore points in the object store", RunRemotePoints);
  add("verify", "Check that all objects of the newest restore point exist",
      RunRemoteVerify);
  add("check", "Have each broker write, read, list and delete an object",
      RunRemoteCheck);
  return remote;
}

}  // namespace barnabas::cli
