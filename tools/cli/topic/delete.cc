#include <memory>
#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "proto/types/status_macros.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/frame/outcomes.h"
#include "tools/cli/frame/values.h"
#include "tools/cli/output/units.h"
#include "tools/cli/topic/commands.h"
#include "tools/cli/topic/topic_names.h"

namespace barnabas::cli {
namespace {

// The most names in the confirmation question.
constexpr size_t kNamesShown = 10;

std::string Question(const std::vector<std::string>& names) {
  std::vector<std::string> shown(
      names.begin(), names.begin() + static_cast<std::ptrdiff_t>(
                                         std::min(names.size(), kNamesShown)));
  if (shown.size() < names.size()) shown.push_back("...");
  return absl::StrCat("delete ", names.size(),
                      names.size() == 1 ? " topic (" : " topics (",
                      absl::StrJoin(shown, " "), ") with all records");
}

// Returns the sizes of the topics, or nothing if the store has none of their
// records.
std::string SizesText(client::Admin& admin,
                      const std::vector<std::string>& names) {
  const auto listed = ListAllTopics(admin, /*pattern=*/"", /*internal=*/false);
  // A deletion needs no broker that can answer this.
  if (!listed.ok()) return "";
  const std::set<std::string> wanted(names.begin(), names.end());
  int64_t local = 0;
  int64_t remote = 0;
  bool is_known = true;
  for (const v1::TopicSummary& each : listed->topics()) {
    if (!wanted.contains(each.name())) continue;
    local += each.size_bytes();
    remote += each.remote_bytes();
    is_known &= each.sized_partitions() == each.partitions();
  }
  if (remote == 0) return "";
  return absl::StrCat(is_known ? "" : "at least ", ByteText(local),
                      " on the brokers, and ", ByteText(remote),
                      " in the object store");
}

absl::Status RunDelete(Session& session,
                       const std::vector<std::string>& given) {
  ASSIGN_OR_RETURN(const std::shared_ptr<client::Admin> admin,
                   Connect(session));
  ASSIGN_OR_RETURN(const std::vector<std::string> names,
                   NamesToChange(session, *admin, given));
  if (names.empty()) {
    return PrintOutcomes(session, "topic", "deleted", {},
                         TreeOf(v1::DeleteTopicsResponse()), "results");
  }
  const SafeWrites& writes = session.flags().writes;
  const bool previews = writes.dry_run == "server";
  const bool asks =
      !writes.yes && !session.dry_run() && session.world().terminal.in_is_tty;
  const std::string sizes = previews || asks ? SizesText(*admin, names) : "";
  if (previews && !sizes.empty()) session.PrintLine("records: " + sizes);
  const auto& warnings = session.world().dialing.deletion_warnings;
  if (writes.dry_run != "client" && warnings != nullptr) {
    ASSIGN_OR_RETURN(const auto options, ClientOptionsFor(session));
    for (const std::string& warning : warnings(options, names))
      session.WarnDespiteQuiet(warning);
  }
  RETURN_IF_ERROR(session.Confirm(
      absl::StrCat(Question(names), sizes.empty() ? "" : ": ", sizes)));
  v1::DeleteTopicsRequest request;
  request.set_validate_only(!writes.dry_run.empty());
  request.set_request_id(session.RequestId());
  for (const std::string& name : names) {
    v1::DeleteTopic* topic = request.add_topics();
    topic->mutable_topic()->set_name(name);
    if (writes.expect_version.has_value()) {
      topic->set_expected_version(*writes.expect_version);
    }
  }
  ASSIGN_OR_RETURN(const v1::DeleteTopicsResponse reply,
                   admin->DeleteTopics(request));
  AwaitBrokers(session, reply.metadata_version());
  std::vector<Outcome> outcomes;
  for (const v1::TopicResult& result : reply.results()) {
    outcomes.push_back(OutcomeOf(
        result, writes.dry_run.empty() ? "deleted" : "deleted (dry run)"));
    ApplyExistsFlags(session, &outcomes.back());
  }
  return PrintOutcomes(session, "topic", "deleted", outcomes, TreeOf(reply),
                       "results");
}

}  // namespace

Command TopicDelete() {
  auto names = std::make_shared<std::vector<std::string>>();
  Command command{.name = "delete",
                  .aliases = {"rm"},
                  .summary = "Delete topics with all their records"};
  command.writes = Writes{.dry_run = true,
                          .expect_version = true,
                          .if_exists = true,
                          .regex = true,
                          .columns = OutcomeColumns()};
  command.arguments = {{.name = "NAME",
                        .help = "Topics; regular expressions with -r.",
                        .min = 1,
                        .max = -1,
                        .set = AddText(names.get()),
                        .completes = CompletionKind::kTopic}};
  command.run = [names](Session& session) {
    return RunDelete(session, *names);
  };
  return command;
}

}  // namespace barnabas::cli
