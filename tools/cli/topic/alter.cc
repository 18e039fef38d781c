#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"
#include "tools/cli/config/deletion_warnings.h"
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

// The results of several calls, with one row for each topic.
class Results {
 public:
  explicit Results(const std::vector<std::string>& names) {
    for (const std::string& name : names) {
      if (!index_.try_emplace(name, outcomes_.size()).second) continue;
      outcomes_.emplace_back().name = name;
      merged_.add_results()->set_name(name);
    }
  }

  // An error also names the changes that were made before it.
  void Add(const v1::TopicResult& result, const std::string& message,
           int64_t metadata_version) {
    const auto found = index_.find(result.name());
    if (found == index_.end()) return;
    *merged_.mutable_results(static_cast<int>(found->second)) = result;
    merged_.set_metadata_version(metadata_version);
    Outcome& outcome = outcomes_[found->second];
    if (!result.has_error()) {
      absl::StrAppend(&outcome.message, outcome.message.empty() ? "" : ", ",
                      message);
    } else if (outcome.message.empty()) {
      outcome.status = FromProto(result.error());
    } else {
      outcome.status = WithPrefix(FromProto(result.error()),
                                  outcome.message + ", but no partition added");
    }
  }

  void AddDeletions(const std::string& name, Tree deletions) {
    const auto found = index_.find(name);
    if (found != index_.end()) deletions_[found->second] = std::move(deletions);
  }

  std::vector<Outcome>& outcomes() { return outcomes_; }
  int64_t metadata_version() const { return merged_.metadata_version(); }
  Tree tree() const {
    Tree tree = TreeOf(merged_);
    for (const auto& [index, deletions] : deletions_) {
      tree.Find("results")->items[index].Add("deletions", deletions);
    }
    return tree;
  }

 private:
  std::map<std::string, size_t> index_;
  std::vector<Outcome> outcomes_;
  v1::AlterTopicsResponse merged_;
  std::map<size_t, Tree> deletions_;
};

absl::StatusOr<v1::AddPartitionsResponse> AddPartitions(
    Session& session, client::Admin& admin, const Versions& versions,
    int32_t total, bool validate_only) {
  if (versions.empty()) return v1::AddPartitionsResponse();
  v1::AddPartitionsRequest request;
  request.set_validate_only(validate_only);
  request.set_request_id(session.RequestId());
  for (const auto& [name, version] : versions) {
    v1::AddPartitions* topic = request.add_topics();
    topic->set_name(name);
    topic->set_total(total);
    if (version.has_value()) topic->set_expected_version(*version);
  }
  return admin.AddPartitions(request);
}

// Changes the settings of the topics whose new number of partitions is valid.
// Returns the topics that still need their partitions.
absl::StatusOr<Versions> AlterSettings(Session& session, client::Admin& admin,
                                       const AlterFlags& flags,
                                       const Versions& topics,
                                       Results* results) {
  std::vector<std::string> names;
  std::set<std::string> growing;
  if (flags.partitions.has_value()) {
    ASSIGN_OR_RETURN(const v1::AddPartitionsResponse check,
                     AddPartitions(session, admin, topics, *flags.partitions,
                                   /*validate_only=*/true));
    for (const v1::TopicResult& result : check.results()) {
      if (!result.has_error()) {
        growing.insert(result.name());
      } else if (result.error().code() != v1::ERROR_CODE_NOTHING_TO_CHANGE) {
        results->Add(result, "", check.metadata_version());
        continue;
      }
      names.push_back(result.name());
    }
  } else {
    for (const auto& [name, version] : topics) names.push_back(name);
  }
  ASSIGN_OR_RETURN(const v1::AlterTopicsRequest request,
                   MakeAlterRequest(session, names, flags));
  if (names.empty()) return Versions();
  DeletionWarnings deletions(&session);
  for (const v1::AlterTopic& topic : request.topics()) {
    v1::AlterConfig change;
    change.mutable_scope()->set_kind(v1::SCOPE_KIND_TOPIC);
    change.mutable_scope()->set_name(topic.name());
    *change.mutable_settings() = topic.settings();
    RETURN_IF_ERROR(deletions.Forecast(change));
  }
  ASSIGN_OR_RETURN(const v1::AlterTopicsResponse reply,
                   admin.AlterTopics(request));
  const std::optional<int64_t> expected = session.flags().writes.expect_version;
  Versions rest;
  for (const v1::TopicResult& result : reply.results()) {
    results->Add(result, "settings changed", reply.metadata_version());
    if (result.has_error()) continue;
    results->AddDeletions(result.name(), deletions.Report(result.name()));
    if (!growing.contains(result.name())) continue;
    // The new settings have raised the version.
    const bool raised = expected.has_value() && !session.dry_run();
    rest.emplace_back(result.name(), raised ? result.version() : expected);
  }
  return rest;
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
                   NamesToChange(session, *admin, flags.names));
  Results results(names);
  Versions topics;
  for (const Outcome& outcome : results.outcomes()) {
    topics.emplace_back(outcome.name, session.flags().writes.expect_version);
  }
  if (has_settings) {
    ASSIGN_OR_RETURN(topics,
                     AlterSettings(session, *admin, flags, topics, &results));
  }
  if (flags.partitions.has_value()) {
    const int32_t total = *flags.partitions;
    ASSIGN_OR_RETURN(
        const v1::AddPartitionsResponse reply,
        AddPartitions(session, *admin, topics, total, session.dry_run()));
    for (const v1::TopicResult& result : reply.results()) {
      results.Add(result, absl::StrCat(total, " partitions"),
                  reply.metadata_version());
      if (result.has_error()) continue;
      // Producers select a partition by the hash of the key modulo the number
      // of partitions.
      session.PrintLine(absl::StrCat(
          "warning: topic ", result.name(), ": with ", total,
          " partitions, new records of a key may go to another partition than "
          "its earlier records, and consumers may read them out of order"));
    }
  }
  AwaitBrokers(session, results.metadata_version());
  for (Outcome& outcome : results.outcomes()) {
    ApplyExistsFlags(session, &outcome);
    if (session.dry_run()) absl::StrAppend(&outcome.message, " (dry run)");
  }
  return PrintOutcomes(session, "topic", "changed", results.outcomes(),
                       results.tree(), "results");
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
  command.details =
      "If the change deletes stored records, a warning says how many.\n"
      "Use --dry-run to see this warning before anything is deleted.";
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
