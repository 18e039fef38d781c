#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "proto/types/status_macros.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/outcomes.h"
#include "tools/cli/frame/values.h"
#include "tools/cli/topic/commands.h"
#include "tools/cli/topic/topic_names.h"

namespace barnabas::cli {
namespace {

struct AlterFlags {
  std::vector<std::string> names;
  std::vector<std::string> settings;
  std::vector<std::string> unset;
  std::optional<int32_t> partitions;
};

absl::StatusOr<v1::AlterTopicsRequest> MakeAlterRequest(
    Session& session, const std::vector<std::string>& names,
    const AlterFlags& flags) {
  v1::AlterTopicsRequest request;
  const SafeWrites& writes = session.flags().writes;
  request.set_validate_only(!writes.dry_run.empty());
  request.set_request_id(session.RequestId());
  ASSIGN_OR_RETURN(const std::vector<v1::SettingValue> settings,
                   ParseSettings(flags.settings));
  for (const std::string& name : names) {
    v1::AlterTopic* topic = request.add_topics();
    topic->set_name(name);
    for (const v1::SettingValue& setting : settings) {
      *topic->add_settings() = setting;
    }
    for (const std::string& key : flags.unset) {
      topic->add_settings()->set_key(key);
    }
    if (writes.expect_version.has_value()) {
      topic->set_expected_version(*writes.expect_version);
    }
  }
  return request;
}

// Topics with the versions that they must have.
using Versions = std::vector<std::pair<std::string, std::optional<int64_t>>>;

// Both calls return results per topic. The first error of a topic is kept.
class Results {
 public:
  void Add(const google::protobuf::RepeatedPtrField<v1::TopicResult>& results,
           const std::string& message) {
    for (const v1::TopicResult& result : results) {
      Outcome outcome = OutcomeOf(result, message);
      const auto [at, added] =
          index_.try_emplace(result.name(), outcomes_.size());
      if (added) {
        outcomes_.push_back(std::move(outcome));
      } else if (outcomes_[at->second].status.ok()) {
        absl::StrAppend(&outcomes_[at->second].message, ", ", message);
        outcomes_[at->second].status = outcome.status;
      }
    }
  }

  std::vector<Outcome>& outcomes() { return outcomes_; }

 private:
  std::map<std::string, size_t> index_;
  std::vector<Outcome> outcomes_;
};

// Adds partitions to the topics of `versions`, each if it still has its
// version.
absl::Status AddPartitions(Session& session, client::Admin& admin,
                           const Versions& versions, int32_t total,
                           Results* results, Tree* tree) {
  if (versions.empty()) return absl::OkStatus();
  v1::AddPartitionsRequest request;
  request.set_validate_only(session.dry_run());
  request.set_request_id(session.RequestId());
  for (const auto& [name, version] : versions) {
    v1::AddPartitions* topic = request.add_topics();
    topic->set_name(name);
    topic->set_total(total);
    if (version.has_value()) topic->set_expected_version(*version);
  }
  ASSIGN_OR_RETURN(const v1::AddPartitionsResponse reply,
                   admin.AddPartitions(request));
  results->Add(reply.results(), absl::StrCat(total, " partitions"));
  for (const v1::TopicResult& result : reply.results()) {
    if (result.has_error()) continue;
    // Producers select a partition by the hash of the key modulo the number of
    // partitions.
    session.PrintLine(absl::StrCat(
        "warning: topic ", result.name(), ": with ", total,
        " partitions, new records of a key may go to another partition than "
        "its earlier records, and consumers may read them out of order"));
  }
  *tree = TreeOf(reply);
  return absl::OkStatus();
}

absl::Status RunAlter(Session& session, const AlterFlags& flags) {
  const bool has_settings = !flags.settings.empty() || !flags.unset.empty();
  if (!has_settings && !flags.partitions.has_value()) {
    return UsageError("nothing to change",
                      "-c KEY=VALUE, --delete-config KEY or --partitions N");
  }
  ASSIGN_OR_RETURN(const std::shared_ptr<client::Admin> admin,
                   Connect(session));
  ASSIGN_OR_RETURN(const std::vector<std::string> names,
                   ExpandNames(session, *admin, flags.names));
  Results results;
  Tree tree = Tree::Object();
  const std::optional<int64_t> expected = session.flags().writes.expect_version;
  Versions versions;
  if (!has_settings) {
    for (const std::string& name : names) versions.emplace_back(name, expected);
  } else {
    ASSIGN_OR_RETURN(const v1::AlterTopicsRequest request,
                     MakeAlterRequest(session, names, flags));
    ASSIGN_OR_RETURN(const v1::AlterTopicsResponse reply,
                     admin->AlterTopics(request));
    results.Add(reply.results(), "settings changed");
    tree = TreeOf(reply);
    // Partitions cannot be removed, so a topic whose settings were refused
    // gets none. The new settings have raised the version of the others.
    for (const v1::TopicResult& result : reply.results()) {
      if (result.has_error()) continue;
      const bool raised = expected.has_value() && !session.dry_run();
      versions.emplace_back(result.name(),
                            raised ? result.version() : expected);
    }
  }
  if (flags.partitions.has_value()) {
    RETURN_IF_ERROR(AddPartitions(session, *admin, versions, *flags.partitions,
                                  &results, &tree));
  }
  for (Outcome& outcome : results.outcomes()) {
    ApplyExistsFlags(session, &outcome);
    if (!session.flags().writes.dry_run.empty()) {
      absl::StrAppend(&outcome.message, " (dry run)");
    }
  }
  return PrintOutcomes(session, "topic", "changed", results.outcomes(),
                       std::move(tree), "results");
}

}  // namespace

Command TopicAlter() {
  auto flags = std::make_shared<AlterFlags>();
  Command command{.name = "alter",
                  .aliases = {"set"},
                  .summary = "Change settings and partition counts of topics"};
  command.writes = Writes{.dry_run = true,
                          .expect_version = true,
                          .if_exists = true,
                          .regex = true,
                          .columns = OutcomeColumns()};
  command.flags = {
      {.names = "-c,--config",
       .value = "KEY=VALUE",
       .help = "Set a setting; may be repeated.",
       .set = AddText(&flags->settings),
       .completes = CompletionKind::kTopicSetting},
      {.names = "--delete-config",
       .value = "KEY",
       .help = "Reset a setting to its default; may be repeated.",
       .set = AddText(&flags->unset),
       .completes = CompletionKind::kTopicKey},
      {.names = "-p,--partitions",
       .value = "N",
       .help = "New number of partitions; it cannot decrease. Keys may move to "
               "other partitions.",
       .set = SetInteger(&flags->partitions, 1, INT32_MAX)},
  };
  command.arguments = {{.name = "NAME",
                        .help = "Topics; regular expressions with -r.",
                        .min = 1,
                        .max = -1,
                        .set = AddText(&flags->names),
                        .completes = CompletionKind::kTopic}};
  command.run = [flags](Session& session) { return RunAlter(session, *flags); };
  return command;
}

}  // namespace barnabas::cli
