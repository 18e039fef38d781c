#include "tools/cli/console/api_bridge.h"

#include <algorithm>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "google/protobuf/util/json_util.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/env/system_clock.h"
#include "tools/cli/config/deletion_forecast.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/output/tree.h"
#include "tools/cli/queue/redrive.h"
#include "tools/cli/rpc/method_table.h"
#include "tools/cli/schema/commands.h"
#include "tools/cli/schema/schema_diff.h"

namespace barnabas::cli {
namespace {

constexpr absl::Duration kRedriveTimeMax = absl::Seconds(60);

constexpr const char* kPageMethods[] = {"ClusterAdmin/CheckHealth",
                                        "ClusterAdmin/DescribeBalance",
                                        "ConfigAdmin/AlterConfig",
                                        "ConfigAdmin/DescribeConfig",
                                        "Discovery/DescribeCluster",
                                        "Groups/DeleteGroup",
                                        "Groups/DescribeGroup",
                                        "Groups/ListGroups",
                                        "Groups/RemoveMember",
                                        "Groups/ResetOffsets",
                                        "Mirrors/DescribeMirrors",
                                        "Queues/CreateQueue",
                                        "Queues/DescribeQueue",
                                        "Queues/ListQueues",
                                        "Queues/Requeue",
                                        "Remote/DescribeRemote",
                                        "Remote/ListPoints",
                                        "Schemas/GetSchema",
                                        "Schemas/GetSchemaSettings",
                                        "Schemas/ListSchemas",
                                        "Security/CheckAccess",
                                        "Security/DescribeAccess",
                                        "Security/WhoAmI",
                                        "TopicAdmin/AddPartitions",
                                        "TopicAdmin/AlterTopics",
                                        "TopicAdmin/CreateTopics",
                                        "TopicAdmin/DeleteTopics",
                                        "TopicAdmin/DescribeTopic",
                                        "TopicAdmin/ListTopics",
                                        "Transactions/ListTransactions"};

std::unique_ptr<google::protobuf::Message> NewMessage(
    const google::protobuf::Descriptor* type) {
  return std::unique_ptr<google::protobuf::Message>(
      google::protobuf::MessageFactory::generated_factory()
          ->GetPrototype(type)
          ->New());
}

absl::Status ParsePageMessage(const std::string& json,
                              google::protobuf::Message& message) {
  const auto parsed =
      google::protobuf::util::JsonStringToMessage(json, &message);
  if (parsed.ok()) return absl::OkStatus();
  return UsageError("a field is invalid: " + parsed.message().as_string(),
                    "correct the form");
}

absl::Status WriteMessage(const google::protobuf::Message& message,
                          rpc::WebReply& reply) {
  google::protobuf::util::JsonPrintOptions options;
  options.always_print_primitive_fields = true;
  std::string json;
  const auto status =
      google::protobuf::util::MessageToJsonString(message, &json, options);
  return status.ok() ? reply.Write(json + "\n")
                     : MakeError(ErrorCode::kInternal, status.ToString());
}

}  // namespace

absl::StatusOr<const google::protobuf::MethodDescriptor*> FindPageMethod(
    const std::string& name) {
  if (std::ranges::count(kPageMethods, name) > 0) return FindMethod(name);
  return MakeError(ErrorCode::kPermissionDenied,
                   "the console does not offer " + name, "use barnabas rpc");
}

absl::Status CallMethod(const google::protobuf::MethodDescriptor& method,
                        const std::string& json, client::RawClient& raw,
                        const ApiCall& call) {
  const auto request = NewMessage(method.input_type());
  RETURN_IF_ERROR(ParsePageMessage(json, *request));
  const auto write = [&](const auto& merged) {
    return merged.ok() ? WriteMessage(*merged, call.reply) : merged.status();
  };
  if (const auto* list = dynamic_cast<v1::ListTopicsRequest*>(request.get()))
    return write(call.admin.ListTopics(*list));
  if (const auto* one = dynamic_cast<v1::DescribeTopicRequest*>(request.get()))
    return write(call.admin.DescribeTopic(*one));
  if (method.name() == "DescribeCluster")
    return write(call.admin.DescribeCluster());
  const auto response = NewMessage(method.output_type());
  RETURN_IF_ERROR(raw.Call(
      Changes(method) ? client::CallKind::kWrite : client::CallKind::kRead,
      absl::StrCat("/", method.service()->full_name(), "/", method.name()),
      request->SerializeAsString(),
      [&](const std::string& bytes) {
        return response->ParseFromString(bytes)
                   ? absl::OkStatus()
                   : MakeError(ErrorCode::kInternal,
                               "the response is malformed",
                               "compare the versions: barnabas version");
      },
      [] { return false; }));
  return WriteMessage(*response, call.reply);
}

absl::Status CompareSchemas(const ApiCall& call) {
  ASSIGN_OR_RETURN(const auto admin, client::SchemaAdmin::Create(call.options));
  std::vector<std::string> texts;
  for (const char* const side : {"from", "to"}) {
    ASSIGN_OR_RETURN(const int32_t version,
                     ParseSchemaVersion(call.Field(side)));
    ASSIGN_OR_RETURN(
        texts.emplace_back(),
        ComparableText(*admin, ToUtf8(call.Field("subject")), version));
  }
  Tree lines = Tree::List();
  for (const std::string& line : DiffLines(texts[0], texts[1]))
    lines.items.push_back(Tree::Text(line));
  return call.reply.Write(
      ToJson(Tree::Object().Add("lines", std::move(lines)), false) + "\n");
}

absl::Status PreviewDeletions(const std::string& json, const ApiCall& call) {
  v1::AlterConfig change;
  RETURN_IF_ERROR(ParsePageMessage(json, change));
  client::ClientOptions options = call.options;
  options.request_timeout = kForecastTimeout;
  ASSIGN_OR_RETURN(const auto admin, client::Admin::Create(options));
  const Tree deletions = DeletionsTree(
      ForecastDeletions(*admin, change, env::SystemClock().Wall()));
  return call.reply.Write(
      ToJson(Tree::Object().Add("deletions", deletions), false) + "\n");
}

absl::Status RedriveLetters(const ApiCall& call) {
  const env::SystemClock clock;
  absl::Duration progress_at = absl::Seconds(1);
  RedriveOptions options;
  options.queue = call.Field("queue");
  options.dry_run = call.Field("dryRun") == "true";
  options.republish = call.Field("republish") == "true";
  options.skip = call.Field("skip") == "true";
  options.room_timeout = kRedriveTimeMax;
  std::string wait;
  options.on_wait = [&wait](const std::string& text) {
    if (wait.empty()) wait = text;
  };
  options.cancelled = [&] {
    if (clock.Monotonic() < progress_at) return false;
    progress_at = clock.Monotonic() + absl::Seconds(1);
    // Only a write shows that the browser has left.
    return clock.Monotonic() >= kRedriveTimeMax ||
           !call.reply.Write("{\"progress\":{\"done\":false}}\n").ok();
  };
  ASSIGN_OR_RETURN(const RedriveResult result, Redrive(call.options, options));
  if (!result.stopped.ok())
    RETURN_IF_ERROR(call.reply.Write(StatusLine("problem", result.stopped)));
  Tree progress = Tree::Object();
  progress.Add("requeued", Tree::Text(absl::StrCat(result.requeued)))
      .Add("alreadyUnfinished",
           Tree::Text(absl::StrCat(result.already_unfinished)))
      .Add("republished", Tree::Text(absl::StrCat(result.republished)))
      .Add("skipped", Tree::Text(absl::StrCat(result.skipped)))
      .Add("wait", Tree::Text(wait))
      .Add("timedOut", Tree::Bool(result.cancelled))
      .Add("done", Tree::Bool(true));
  return call.reply.Write(
      ToJson(Tree::Object().Add("progress", std::move(progress)), false) +
      "\n");
}

}  // namespace barnabas::cli
