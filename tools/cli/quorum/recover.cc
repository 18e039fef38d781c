// `quorum recover`.
#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "barnabas/internal/v1/recovery.grpc.pb.h"
#include "barnabas/v1/quorum_admin.grpc.pb.h"
#include "client/channels.h"
#include "client/rpc/unary_call.h"
#include "metadata/image/features.h"
#include "metadata/image/history.h"
#include "metadata/image/image_changes.h"
#include "metadata/image/image_diff.h"
#include "metadata/image/recovery.h"
#include "metadata/image/snapshot_bytes.h"
#include "proto/types/error.h"
#include "proto/types/host_port.h"
#include "proto/types/status_macros.h"
#include "storage/env/random.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/values.h"
#include "tools/cli/node_file/node_settings.h"
#include "tools/cli/quorum/commands.h"
#include "tools/cli/quorum/metadata_survey.h"
#include "tools/cli/quorum/recover_plan.h"

namespace barnabas::cli {
namespace {

// The wait for the first leader without --timeout.
constexpr absl::Duration kRecoverTimeout = absl::Seconds(60);
constexpr absl::Duration kRecoverInterval = absl::Milliseconds(100);
constexpr absl::Duration kLeaderCallTimeout = absl::Seconds(1);
// Brokers try one controller per second.
constexpr absl::Duration kBrokersPatience = absl::Seconds(15);
// Names in one warning.
constexpr size_t kListedMax = 20;

struct RecoverFlags {
  std::string config;
  std::vector<std::string> brokers;
  std::optional<int32_t> from;
  std::vector<std::string> controllers;
};

// Returns for example "topic a" or "topics a, b".
std::string Listed(const std::string& noun,
                   const std::set<std::string>& names) {
  std::vector<std::string> shown(names.begin(), names.end());
  if (shown.size() > kListedMax) {
    shown.resize(kListedMax);
    shown.push_back(absl::StrCat("and ", names.size() - kListedMax, " more"));
  }
  return absl::StrCat(noun, names.size() == 1 ? " " : "s ",
                      absl::StrJoin(shown, ", "));
}

// One run of the command.
class QuorumRecovery {
 public:
  QuorumRecovery(Session* session, const RecoverFlags& flags,
                 ControllerAccess access,
                 std::shared_ptr<rpc::ChannelPool> channels)
      : session_(*session),
        flags_(flags),
        access_(std::move(access)),
        channels_(std::move(channels)),
        survey_(channels_.get(), access_.options.request_timeout,
                access_.cluster_id) {}

  absl::Status Run();

 private:
  absl::Status Survey();
  absl::Status FetchImages();
  absl::Status ChooseVoters();
  // Returns nullptr unless this controller has answered at `endpoint`.
  const NodeMetadata* FindController(NodeId id,
                                     const std::string& endpoint) const;
  bool IsNewVoter(int32_t id) const;
  // The nodes that are known and have not answered: role and address.
  std::map<int32_t, std::pair<std::string, std::string>> AbsentNodes() const;
  std::set<std::string> UnknownTopics() const;
  // Adds what the brokers have applied of partitions and settings, and the
  // source lacks.
  void AddUndoneChanges(std::vector<std::string>& warnings) const;
  // What may be lost, and what remains to do.
  std::vector<std::string> Warnings() const;
  absl::Status Print();

  absl::Status AwaitLeader(LogIndex version);
  // Names the brokers that have answered and do not follow the new quorum.
  void AwaitBrokers(LogIndex version);

  Session& session_;
  const RecoverFlags& flags_;
  const ControllerAccess access_;
  const std::shared_ptr<rpc::ChannelPool> channels_;

  MetadataSurvey survey_;
  const NodeMetadata* source_ = nullptr;
  image::RecoveryInputs inputs_;
};

absl::Status QuorumRecovery::Survey() {
  std::vector<std::string> given = access_.options.bootstrap;
  given.insert(given.end(), flags_.brokers.begin(), flags_.brokers.end());
  for (const config::ControllerAddress& controller : access_.controllers) {
    given.push_back(controller.address.ToString());
  }
  RETURN_IF_ERROR(survey_.Run(given));
  for (const std::string& broker : flags_.brokers) {
    const absl::Status failure = survey_.FailureOf(broker);
    if (failure.ok()) continue;
    return WithPrefix(
        failure, absl::StrCat("nothing was changed: the broker at ", broker,
                              " does not answer"));
  }
  return absl::OkStatus();
}

absl::Status QuorumRecovery::FetchImages() {
  ASSIGN_OR_RETURN(inputs_.source, survey_.FetchImage(*source_));
  std::vector<internal::v1::MetadataHistory> fetched = {
      image::HistoryOf(inputs_.source)};
  for (const auto& [id, node] : survey_.nodes()) {
    const internal::v1::DescribeMetadataResponse& answer = node.answer;
    const image::BrokerState* const broker =
        inputs_.source.FindBroker(BrokerId(id));
    if (broker != nullptr &&
        broker->directory.ToString() == answer.directory_id() &&
        !HasForked(node, *source_)) {
      inputs_.present.insert(broker->id);
    }
    if (!answer.has_history() ||
        std::any_of(fetched.begin(), fetched.end(), [&](const auto& history) {
          return image::Includes(history, answer.history());
        })) {
      continue;
    }
    ASSIGN_OR_RETURN(inputs_.others.emplace_back(), survey_.FetchImage(node));
    fetched.push_back(image::HistoryOf(inputs_.others.back()));
  }
  return absl::OkStatus();
}

const NodeMetadata* QuorumRecovery::FindController(
    NodeId id, const std::string& endpoint) const {
  const auto found = survey_.nodes().find(id.value());
  const bool answered = found != survey_.nodes().end() &&
                        found->second.answer.controller() &&
                        survey_.NodeAt(endpoint) == id.value();
  return answered ? &found->second : nullptr;
}

absl::Status QuorumRecovery::ChooseVoters() {
  const bool named = !flags_.controllers.empty();
  std::vector<config::ControllerAddress> candidates = access_.controllers;
  for (const image::VoterState& voter : inputs_.source.voters()) {
    // It cannot tell its state, so the earlier quorum may still work.
    const absl::Status failure =
        survey_.FailureOf(JoinHostPort(voter.host, voter.port));
    if (CodeOf(failure) == ErrorCode::kUnsupportedFeature) return failure;
    if (!named) candidates.push_back({voter.id, {voter.host, voter.port}});
  }
  for (const auto& [id, address] : candidates) {
    const std::string endpoint = address.ToString();
    const NodeMetadata* const node = FindController(id, endpoint);
    const absl::Status failure = survey_.FailureOf(endpoint);
    if (CodeOf(failure) == ErrorCode::kUnsupportedFeature) return failure;
    if (node == nullptr && named) {
      return MakeError(
          ErrorCode::kControllerNotAvailable,
          absl::StrCat("nothing was changed: controller ", id.value(),
                       " does not answer at ", endpoint,
                       failure.ok() ? "" : ": ", failure.message()),
          "start it, correct its address, or leave it out");
    }
    if (node == nullptr || IsNewVoter(id.value())) continue;
    inputs_.voters.push_back(
        {id, Uuid::Parse(node->answer.directory_id()).value_or(Uuid()),
         address.host, address.port});
  }
  std::sort(inputs_.voters.begin(), inputs_.voters.end(),
            [](const auto& a, const auto& b) { return a.id < b.id; });
  if (!inputs_.voters.empty()) return absl::OkStatus();
  return MakeError(ErrorCode::kControllerNotAvailable,
                   "nothing was changed: no controller answers",
                   "format and start the controllers; if they have new "
                   "addresses, name them: barnabas quorum recover "
                   "ID@HOST:PORT...");
}

bool QuorumRecovery::IsNewVoter(int32_t id) const {
  return std::any_of(
      inputs_.voters.begin(), inputs_.voters.end(),
      [id](const image::VoterState& voter) { return voter.id.value() == id; });
}

std::map<int32_t, std::pair<std::string, std::string>>
QuorumRecovery::AbsentNodes() const {
  std::map<int32_t, std::pair<std::string, std::string>> absent;
  for (const internal::v1::Voter& voter : source_->answer.voters()) {
    absent[voter.node_id()] = {"controller",
                               JoinHostPort(voter.host(), voter.port())};
  }
  for (const auto& [id, address] : access_.controllers) {
    absent[id.value()] = {"controller", address.ToString()};
  }
  for (const internal::v1::BrokerAddress& broker : source_->answer.brokers()) {
    absent.try_emplace(broker.broker_id(), "broker", broker.endpoint());
  }
  for (const auto& [id, node] : survey_.nodes()) absent.erase(id);
  return absent;
}

// Whether both histories have the same change at `offset`.
bool ShareEntry(const internal::v1::MetadataHistory& first,
                const internal::v1::MetadataHistory& second, int64_t offset) {
  const auto span_in = [offset](const internal::v1::MetadataHistory& history)
      -> std::optional<std::pair<int64_t, uint64_t>> {
    for (const internal::v1::HistorySpan& span : history.spans()) {
      if (span.begin() <= offset && offset <= span.last())
        return std::pair(span.begin(), span.id());
    }
    return std::nullopt;
  };
  const auto span = span_in(first);
  return span.has_value() && span == span_in(second);
}

std::set<std::string> QuorumRecovery::UnknownTopics() const {
  std::map<std::string, std::string> names;
  for (const auto& [id, node] : survey_.nodes()) {
    for (const std::string& topic : node.answer.topic_ids()) {
      names[topic] = "with id " + topic;
    }
  }
  const internal::v1::MetadataHistory source = image::HistoryOf(inputs_.source);
  // The source has these topics, or has deleted them.
  std::set<std::string> known;
  for (const image::ClusterImage& other : inputs_.others) {
    const internal::v1::MetadataHistory history = image::HistoryOf(other);
    other.ForEachTopic([&](const image::TopicState& topic) {
      names[topic.id.ToString()] = topic.name;
      if (ShareEntry(source, history, topic.version.value()))
        known.insert(topic.id.ToString());
    });
  }
  for (const std::string& id : known) names.erase(id);
  inputs_.source.ForEachTopic([&](const image::TopicState& topic) {
    names.erase(topic.id.ToString());
  });
  std::set<std::string> unknown;
  for (const auto& [id, name] : names) unknown.insert(name);
  return unknown;
}

void QuorumRecovery::AddUndoneChanges(
    std::vector<std::string>& warnings) const {
  std::set<std::string> moved;
  std::set<std::string> configured;
  for (const image::ClusterImage& other : inputs_.others) {
    const internal::v1::MetadataHistory history = image::HistoryOf(other);
    if (std::none_of(
            survey_.nodes().begin(), survey_.nodes().end(),
            [&](const auto& each) {
              return !each.second.answer.controller() &&
                     RelationToSource(each.second, *source_) == "DIFFERENT" &&
                     image::Includes(history, each.second.answer.history());
            })) {
      continue;
    }
    const image::ImageChanges changes =
        image::ChangesBetween(inputs_.source, other);
    for (const TopicPartition& key : changes.partitions) {
      const image::TopicState* const topic =
          inputs_.source.FindTopic(key.topic);
      const image::PartitionState* const kept =
          inputs_.source.FindPartition(key);
      if (topic != nullptr &&
          (kept == nullptr ||
           kept->replicas != other.FindPartition(key)->replicas))
        moved.insert(topic->name);
    }
    for (const auto& [scope, name] : changes.settings) {
      const std::optional<TopicId> id = TopicId::Parse(name);
      const image::TopicState* const topic =
          id.has_value() ? inputs_.source.FindTopic(*id) : nullptr;
      if (topic != nullptr) configured.insert("topic/" + topic->name);
      if (scope == image::ConfigScope::kCluster) configured.insert("cluster");
    }
  }
  if (!moved.empty()) {
    warnings.push_back(absl::StrCat(
        "may be lost: records of added or moved partitions of ",
        Listed("topic", moved), "; brokers keep such logs in set-aside"));
  }
  if (!configured.empty()) {
    warnings.push_back(
        absl::StrCat("may be lost: records that the source's retention "
                     "deletes, because it has other settings for ",
                     Listed("scope", configured)));
  }
}

std::vector<std::string> QuorumRecovery::Warnings() const {
  std::vector<std::string> warnings;
  std::set<std::string> absent;
  for (const auto& [id, node] : AbsentNodes()) absent.insert(absl::StrCat(id));
  if (!absent.empty()) {
    warnings.push_back(absl::StrCat(
        "may be lost: changes of topics and settings that are known only to ",
        Listed("absent node", absent)));
  }
  std::set<std::string> different;
  for (const auto& [id, node] : survey_.nodes()) {
    if (RelationToSource(node, *source_) == "DIFFERENT") {
      different.insert(absl::StrCat(id));
    }
  }
  if (!different.empty()) {
    warnings.push_back(absl::StrCat(
        "will be lost: changes of the metadata that are known only to ",
        Listed("node", different), "; --from selects another source"));
  }
  std::set<std::string> forked;
  for (const auto& [id, node] : survey_.nodes()) {
    if (!node.answer.controller() && HasForked(node, *source_))
      forked.insert(absl::StrCat(id));
  }
  if (!forked.empty()) {
    warnings.push_back(absl::StrCat("will be lost: records that are only on ",
                                    Listed("broker", forked),
                                    "; a broker with another history ends, and "
                                    "needs an empty data directory"));
  }
  if (const std::set<std::string> topics = UnknownTopics(); !topics.empty()) {
    warnings.push_back(absl::StrCat("will be lost: ", Listed("topic", topics),
                                    "; brokers keep such logs in set-aside"));
  }
  AddUndoneChanges(warnings);
  std::set<std::string> at_risk;
  inputs_.source.ForEachTopic([&](const image::TopicState& topic) {
    for (const image::PartitionState& partition : topic.partitions) {
      if (std::none_of(
              partition.isr.begin(), partition.isr.end(),
              [&](BrokerId id) { return inputs_.present.contains(id); })) {
        at_risk.insert(topic.name);
      }
    }
  });
  if (!at_risk.empty()) {
    warnings.push_back(absl::StrCat(
        "may be lost: the newest records of ", Listed("topic", at_risk),
        ", because no in-sync replica of a partition answers"));
  }
  if (!image::ComparesLogs(inputs_.source)) {
    warnings.push_back(absl::StrCat(
        "may be lost: records, if the in-sync replicas of the source are "
        "outdated; below metadata level ",
        image::kLogComparisonLevel, ", elections do not compare the logs"));
  }
  return warnings;
}

Table RecoveryTable() {
  return {{{"ID", true},
           {"ROLE"},
           {"ENDPOINT"},
           {"METADATA"},
           {"OFFSET", true},
           {"VOTER"}},
          {}};
}

absl::Status QuorumRecovery::Print() {
  struct Row {
    std::string role;
    std::string endpoint;
    std::string metadata;
    int64_t offset = -1;
  };
  std::map<int32_t, Row> rows;
  for (const auto& [id, node] : AbsentNodes()) {
    rows[id] = {node.first, node.second, "ABSENT"};
  }
  for (const auto& [id, node] : survey_.nodes()) {
    rows[id] = {
        node.answer.controller() ? "controller" : "broker", node.endpoint,
        RelationToSource(node, *source_),
        node.answer.has_history() ? node.answer.history().version() : -1};
  }
  Table table = RecoveryTable();
  Tree list = Tree::List();
  for (const auto& [id, row] : rows) {
    const char* const voter = IsNewVoter(id) ? "yes" : "no";
    table.rows.push_back({absl::StrCat(id), row.role, row.endpoint,
                          row.metadata,
                          row.offset < 0 ? "-" : absl::StrCat(row.offset),
                          row.role == "controller" ? voter : "-"});
    Tree item = Tree::Object();
    item.Add("id", Tree::Number(id))
        .Add("role", Tree::Text(row.role))
        .Add("endpoint", Tree::Text(row.endpoint))
        .Add("metadata", Tree::Text(row.metadata))
        .Add("offset", Tree::Number(row.offset))
        .Add("voter", Tree::Bool(IsNewVoter(id)));
    list.items.push_back(std::move(item));
  }
  const std::vector<std::string> warnings = Warnings();
  Tree losses = Tree::List();
  for (const std::string& each : warnings) {
    losses.items.push_back(Tree::Text(each));
  }
  const image::ClusterImage::Totals totals = inputs_.source.totals();
  Tree tree = Tree::Object();
  tree.Add("clusterId", Tree::Text(source_->answer.cluster_id()))
      .Add("source", Tree::Number(source_->answer.node_id()))
      .Add("topics", Tree::Number(totals.topics))
      .Add("partitions", Tree::Number(totals.partitions))
      .Add("losses", std::move(losses))
      .Add("nodes", std::move(list));
  RETURN_IF_ERROR(
      session_.Print({std::move(tree), "nodes", {{"", std::move(table)}}}));
  session_.PrintLine(absl::StrCat(
      "the metadata of node ", source_->answer.node_id(), " has ",
      totals.topics, totals.topics == 1 ? " topic" : " topics",
      "; its last change was at ",
      absl::FormatTime("%Y-%m-%d %H:%M:%S UTC",
                       absl::FromUnixMillis(inputs_.source.time_ms()),
                       absl::UTCTimeZone())));
  for (const std::string& each : warnings) session_.PrintLine(each);
  if (warnings.empty()) {
    session_.PrintLine("all nodes answer, and none has other metadata");
  }
  return absl::OkStatus();
}

absl::Status QuorumRecovery::AwaitLeader(LogIndex version) {
  const absl::Duration until =
      session_.clock().Monotonic() +
      session_.flags().timeout.value_or(kRecoverTimeout);
  std::vector<image::VoterState> waiting = inputs_.voters;
  while (session_.clock().Monotonic() < until) {
    std::erase_if(waiting, [&](const image::VoterState& voter) {
      const auto quorum = DescribeLocalQuorum(
          *channels_, voter.id, JoinHostPort(voter.host, voter.port),
          kLeaderCallTimeout);
      return quorum.ok() && quorum->committed_end() > version.Next().value();
    });
    if (waiting.empty()) return absl::OkStatus();
    if (session_.interrupt().WaitFor(kRecoverInterval)) {
      return SilentExit(static_cast<int>(ExitCode::kInterrupted));
    }
  }
  return MakeError(
      ErrorCode::kRequestTimedOut,
      absl::StrCat("the controllers have stored the recovered metadata, but "
                   "controller ",
                   waiting.front().id.value(), " has no leader yet"),
      "check in their logs that they run and reach each other");
}

void QuorumRecovery::AwaitBrokers(LogIndex version) {
  const absl::Duration until = session_.clock().Monotonic() + kBrokersPatience;
  std::set<std::string> missing;
  for (const auto& [id, node] : survey_.nodes()) {
    if (node.answer.controller() || HasForked(node, *source_)) continue;
    while (!survey_.HasReached(node, version)) {
      if (session_.clock().Monotonic() > until ||
          session_.interrupt().WaitFor(kRecoverInterval)) {
        missing.insert(absl::StrCat(id));
        break;
      }
    }
  }
  if (missing.empty()) return;
  session_.PrintLine(absl::StrCat(
      "not registered yet: ", Listed("broker", missing),
      "; read their logs, and check cluster.controllers in their node files"));
}

absl::Status QuorumRecovery::Run() {
  RETURN_IF_ERROR(Survey());
  RETURN_IF_ERROR(CheckQuorumIsLost(survey_.nodes()));
  ASSIGN_OR_RETURN(const int32_t source,
                   PlanRecoverySource(survey_.nodes(), flags_.from));
  source_ = &survey_.nodes().at(source);
  RETURN_IF_ERROR(FetchImages());
  RETURN_IF_ERROR(ChooseVoters());
  inputs_.span_id = env::RandomSeed();
  inputs_.history = PlanAppliedHistory(survey_.nodes(), *source_);
  ASSIGN_OR_RETURN(const image::ClusterImage recovered,
                   image::PlanRecoveredImage(inputs_));
  RETURN_IF_ERROR(Print());
  if (!flags_.from.has_value())
    RETURN_IF_ERROR(CheckSourceIsClear(survey_.nodes(), source));
  std::set<std::string> ids;
  for (const image::VoterState& voter : inputs_.voters) {
    ids.insert(voter.id.ToString());
  }
  const std::string voters = Listed("controller", ids);
  if (!session_.flags().writes.dry_run.empty()) {
    session_.PrintLine(
        absl::StrCat("a new quorum of ", voters, " would begin (dry run)"));
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(session_.Confirm(absl::StrCat(
      "Replace the metadata of ", voters, " with that of node ", source, "?")));
  RETURN_IF_ERROR(InstallImage(*channels_, access_.options.request_timeout,
                               recovered, recovered.voters()));
  RETURN_IF_ERROR(AwaitLeader(recovered.version()));
  AwaitBrokers(recovered.version());
  session_.PrintLine(absl::StrCat(
      "a new quorum of ", voters,
      " has begun; next: barnabas cluster health --exit-when-healthy"));
  for (const auto& [id, node] : AbsentNodes()) {
    if (node.first != "controller") continue;
    session_.PrintLine(absl::StrCat("when controller ", id,
                                    " runs again: barnabas quorum add ", id,
                                    "@", node.second));
  }
  return absl::OkStatus();
}

absl::Status RunRecover(Session& session, const RecoverFlags& flags) {
  ControllerAccess access;
  if (flags.config.empty()) {
    ASSIGN_OR_RETURN(access.options, ClientOptionsFor(session));
  } else {
    ASSIGN_OR_RETURN(access, LoadControllerAccess(session, flags.config));
  }
  if (!flags.controllers.empty()) access.controllers.clear();
  for (const std::string& text : flags.controllers) {
    const auto controller = config::ParseControllerAddress(text);
    if (!controller.has_value()) {
      return UsageError(
          absl::StrCat("\"", text, "\" is not of the form ID@HOST:PORT"),
          "barnabas quorum recover 1@host1:9293 2@host2:9293 3@host3:9293");
    }
    for (const config::ControllerAddress& earlier : access.controllers) {
      if (earlier.id == controller->id) {
        return UsageError(
            absl::StrCat("controller ", earlier.id.value(), " is named twice"));
      }
    }
    access.controllers.push_back(*controller);
  }
  for (const std::string& text : flags.brokers) {
    if (config::ParseHostPort(text).has_value()) continue;
    return UsageError(
        absl::StrCat("--broker \"", text, "\" is not of the form HOST:PORT"));
  }
  session.UseClientOptions(access.options);
  ASSIGN_OR_RETURN(std::shared_ptr<rpc::ChannelPool> channels,
                   client::OpenChannels(access.options));
  return QuorumRecovery(&session, flags, std::move(access), std::move(channels))
      .Run();
}

}  // namespace

Command QuorumRecover() {
  auto flags = std::make_shared<RecoverFlags>();
  Command command{
      .name = "recover",
      .summary = "Start a new quorum after controllers were lost or restored"};
  command.details =
      "Start all controllers and brokers first. The command takes the newest\n"
      "metadata that any of them has, and the controllers that answer become\n"
      "the voters. It refuses while a majority of the controllers has current\n"
      "metadata. --dry-run states what may be lost.\n"
      "Example: barnabas quorum recover --config controller.yaml --dry-run";
  command.writes =
      Writes{.dry_run = true, .columns = ColumnNames(RecoveryTable())};
  command.flags = {
      ConfigFlag(&flags->config,
                 "A node file with the cluster id, the controllers and the TLS "
                 "folder."),
      {.names = "--broker",
       .value = "HOST:PORT",
       .help = "Also ask this broker, which must answer. Can be repeated.",
       .set = AddText(&flags->brokers)},
      {.names = "--from",
       .value = "ID",
       .help = "Take the metadata of this node instead of the newest.",
       .set = SetInteger(&flags->from, 0, INT32_MAX)}};
  command.arguments = {{.name = "ID@HOST:PORT",
                        .help = "The new voters, if they are not the earlier "
                                "ones or have other addresses.",
                        .min = 0,
                        .max = -1,
                        .set = AddText(&flags->controllers)}};
  command.run = [flags](Session& session) {
    return RunRecover(session, WithNodeFile(session, *flags));
  };
  return command;
}

}  // namespace barnabas::cli
