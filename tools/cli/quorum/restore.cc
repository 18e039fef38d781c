// `cluster restore`.

#include <algorithm>
#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "broker/archive/archive.h"
#include "broker/archive/restore_plan.h"
#include "client/channels.h"
#include "metadata/config/effective.h"
#include "metadata/image/features.h"
#include "metadata/image/snapshot_bytes.h"
#include "proto/types/error.h"
#include "proto/types/host_port.h"
#include "proto/types/status_macros.h"
#include "storage/env/random.h"
#include "tools/cli/formats/offset_spec.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/node_access.h"
#include "tools/cli/frame/values.h"
#include "tools/cli/node_file/node_settings.h"
#include "tools/cli/output/progress.h"
#include "tools/cli/output/units.h"
#include "tools/cli/quorum/commands.h"
#include "tools/cli/quorum/metadata_survey.h"
#include "tools/cli/remote/direct_store.h"

namespace barnabas::cli {
namespace {

// For the nodes to answer, with and without --brokers.
constexpr absl::Duration kNamedNodesPatience = absl::Minutes(10);
constexpr absl::Duration kNodesPatience = absl::Seconds(10);
// For the nodes of the former cluster to answer.
constexpr absl::Duration kOwnerPatience = absl::Seconds(2);
constexpr absl::Duration kRestoreTimeout = absl::Hours(1);
constexpr absl::Duration kRestorePoll = absl::Milliseconds(200);

struct RestoreFlags {
  std::string config;
  std::string at;
  std::optional<int32_t> brokers;
  bool partial = false;
  bool read_only = false;
};

absl::Status RestoreInterrupted() {
  return SilentExit(static_cast<int>(ExitCode::kInterrupted));
}

Table RestoreTable() {
  return {{{"TOPIC"}, {"PARTITIONS", true}, {"RECORDS"}, {"DOWNLOAD", true}},
          {}};
}

// The partitions whose leader has completed its log, as far as the metadata
// shows that.
int64_t CountServed(const image::ClusterImage& image) {
  int64_t count = 0;
  image.ForEachTopic([&](const image::TopicState& topic) {
    for (const image::PartitionState& each : topic.partitions)
      count += each.HasLeader() &&
               each.isr.size() == each.replicas.size() - each.adding.size();
  });
  return count;
}

// One run of the command.
class StoreRestore {
 public:
  StoreRestore(Session* session, const RestoreFlags& flags,
               ControllerAccess access,
               std::shared_ptr<rpc::ChannelPool> channels,
               std::unique_ptr<DirectStore> store)
      : session_(*session),
        flags_(flags),
        access_(std::move(access)),
        channels_(std::move(channels)),
        store_(std::move(store)) {}

  absl::Status Run(int64_t at_ms);

 private:
  // Loads and checks the point.
  absl::Status Choose(archive::Catalog catalog, int64_t at_ms);
  void WarnAboutRetention();
  absl::Status WarnAboutOwner(const archive::Catalog& catalog);
  absl::Status Print();
  // Sets the voters and the brokers.
  absl::Status Survey();
  absl::Status AwaitNodes();
  // Returns a controller that has metadata, or else such a broker, or null.
  const NodeMetadata* FindUsedNode() const;
  absl::Status Resume(const NodeMetadata& used, int64_t at_ms);
  absl::Status Claim(int64_t at_ms);
  absl::Status AwaitPartitions(const image::ClusterImage& restored);

  Session& session_;
  const RestoreFlags& flags_;
  const ControllerAccess access_;
  const std::shared_ptr<rpc::ChannelPool> channels_;
  const std::unique_ptr<DirectStore> store_;

  std::optional<MetadataSurvey> survey_;
  archive::PointName name_;
  std::shared_ptr<const archive::Point> point_;
  image::ClusterImage source_;
  archive::RestoreInputs inputs_;
};

absl::Status StoreRestore::Choose(archive::Catalog catalog, int64_t at_ms) {
  for (point_ = nullptr; point_ == nullptr;) {
    ASSIGN_OR_RETURN(name_, catalog.ChoosePoint(at_ms, flags_.partial));
    inputs_.source = name_.ToString();
    const auto loaded = store_->LoadPoint(inputs_.source);
    if (CodeOf(loaded.status()) == ErrorCode::kCorruptRecord) {
      // A failed upload leaves such a point behind.
      session_.WarnDespiteQuiet("skipping the damaged restore point of " +
                                TimeText(name_.time_ms));
      std::erase_if(catalog.points, [this](const auto& each) {
        return each.ToString() == inputs_.source;
      });
    } else {
      ASSIGN_OR_RETURN(point_, loaded);
    }
  }
  ASSIGN_OR_RETURN(source_, image::ReadSnapshot(point_->image()));
  if (source_.cluster_id().ToString() != access_.cluster_id) {
    return MakeError(
        ErrorCode::kInconsistentClusterId,
        absl::StrCat("the store has cluster ", source_.cluster_id().ToString(),
                     ", but the node file has \"", access_.cluster_id, "\""),
        "set cluster.id of all nodes to the id in the store, and format them "
        "again");
  }
  ASSIGN_OR_RETURN(
      const auto verified,
      store_->Await<absl::StatusOr<archive::Verified>>(
          &archive::Archive::Verify,
          archive::VerifyScope{.point = inputs_.source,
                               .read_bytes = archive::kVerifiedBytes,
                               .all_bundles = true}));
  inputs_.missing = verified.missing;
  inputs_.damaged_topics.clear();
  if (verified.missing.empty()) return absl::OkStatus();
  const std::string lack = absl::StrCat(
      "the store lacks ", verified.missing.size(), " of the ", verified.objects,
      " objects of the restore point of ", TimeText(name_.time_ms),
      ", such as ", archive::DamageText(verified.damage.front()));
  if (!flags_.partial || verified.missing.contains(inputs_.source))
    return MakeError(ErrorCode::kCorruptRecord, lack,
                     "put them back, choose an earlier restore point with "
                     "--at, or give up their records with --partial");
  session_.WarnDespiteQuiet(lack);
  PartitionSet partitions;
  for (const v1::BackupDamage& each : verified.damage) {
    if (each.topic().empty()) continue;
    inputs_.damaged_topics.insert(each.topic_id());
    partitions.emplace(each.topic(), each.partition());
  }
  if (!partitions.empty())
    session_.WarnDespiteQuiet("these partitions lack records: " +
                              PartitionsText(partitions));
  return absl::OkStatus();
}

void StoreRestore::WarnAboutRetention() {
  const int64_t age_ms = session_.clock().WallMs() - name_.time_ms;
  std::set<std::string> topics;
  for (const archive::Cut& cut : point_->partitions()) {
    const image::TopicState* const topic =
        source_.FindTopic(archive::KeyOf(cut).topic);
    if (cut.start() == cut.end() || !archive::HasRecords(cut) ||
        topic->IsReadOnly() || topics.contains(topic->name))
      continue;
    const config::EffectiveTopicConfig set =
        config::EffectiveTopicConfigOf(source_, topic->id);
    // Whoever names a time may want the records that have just expired.
    if (set.cleanup.deletes && set.retention_ms >= 0 &&
        (!flags_.at.empty() || age_ms > set.retention_ms / 10))
      topics.insert(topic->name);
  }
  if (topics.empty()) return;
  constexpr size_t kShown = 10;
  session_.WarnDespiteQuiet(absl::StrCat(
      "retention at once deletes the records that have expired since the "
      "restore point, in ",
      absl::StrJoin(topics.begin(),
                    std::next(topics.begin(), static_cast<ptrdiff_t>(std::min(
                                                  topics.size(), kShown))),
                    ", "),
      topics.size() > kShown ? " and other topics" : "",
      "; barnabas topic restore and --read-only keep them"));
}

absl::Status StoreRestore::WarnAboutOwner(const archive::Catalog& catalog) {
  // The newest point has the present addresses.
  image::ClusterImage owner = source_;
  if (catalog.points.back().version != name_.version) {
    const auto newest = store_->LoadPoint(catalog.points.back().ToString());
    if (CodeOf(newest.status()) != ErrorCode::kCorruptRecord) {
      RETURN_IF_ERROR(newest.status());
      ASSIGN_OR_RETURN(owner, image::ReadSnapshot((*newest)->image()));
    }
  }
  std::vector<std::string> endpoints;
  for (const image::VoterState& each : owner.voters())
    endpoints.push_back(JoinHostPort(each.host, each.port));
  owner.ForEachBroker([&](const image::BrokerState& each) {
    if (const image::BrokerEndpoint* const at = each.FindEndpoint("client"))
      endpoints.push_back(JoinHostPort(at->host, at->port));
  });
  MetadataSurvey survey(channels_.get(), kOwnerPatience, access_.cluster_id);
  // After a disaster, no node answers.
  survey.Run(endpoints).IgnoreError();
  for (const auto& [id, node] : survey.nodes()) {
    if (!node.answer.has_history() ||
        node.answer.history().version() < catalog.points.back().version)
      continue;
    session_.WarnDespiteQuiet(absl::StrCat(
        "the cluster that owns the store still runs at ", node.endpoint,
        ", and loses its backup through this restore; for a rehearsal, add "
        "--read-only"));
    break;
  }
  return absl::OkStatus();
}

absl::Status StoreRestore::Print() {
  struct Sum {
    const char* records = "ALL";
    int64_t bytes = 0;
  };
  std::map<TopicId, Sum> sums;
  for (const archive::Cut& cut : point_->partitions()) {
    Sum& sum = sums[archive::KeyOf(cut).topic];
    sum.bytes += cut.chain().bytes();
    if (inputs_.damaged_topics.contains(cut.topic_id()))
      sum.records = "PARTIAL";
    if (cut.coverage() == archive::Cut::COVERAGE_COMPLETE ||
        sum.records == std::string_view("PARTIAL"))
      continue;
    sum.records = archive::HasRecords(cut) ? "PARTIAL" : "NONE";
  }
  Table table = RestoreTable();
  Tree list = Tree::List();
  source_.ForEachTopic([&](const image::TopicState& topic) {
    const Sum& sum = sums[topic.id];
    table.rows.push_back({topic.name, absl::StrCat(topic.partitions.size()),
                          sum.records, ByteText(sum.bytes)});
    list.items.push_back(
        Tree::Object()
            .Add("name", Tree::Text(topic.name))
            .Add("partitions", Tree::Number(std::ssize(topic.partitions)))
            .Add("records", Tree::Text(sum.records))
            .Add("downloadBytes", Tree::Number(sum.bytes)));
  });
  return session_.Print({Tree::Object()
                             .Add("clusterId", Tree::Text(access_.cluster_id))
                             .Add("timeMs", Tree::Number(name_.time_ms))
                             .Add("topics", std::move(list)),
                         "topics",
                         {{"", std::move(table)}}});
}

absl::Status StoreRestore::Survey() {
  std::vector<std::string> given;
  given.reserve(access_.controllers.size());
  for (const config::ControllerAddress& each : access_.controllers)
    given.push_back(each.address.ToString());
  inputs_.voters.clear();
  inputs_.brokers.clear();
  RETURN_IF_ERROR(survey_
                      .emplace(channels_.get(), access_.options.request_timeout,
                               access_.cluster_id)
                      .Run(given));
  const auto directory_of = [](const NodeMetadata& node) {
    return Uuid::Parse(node.answer.directory_id()).value_or(Uuid());
  };
  for (const auto& [id, address] : access_.controllers) {
    if (survey_->NodeAt(address.ToString()) != id.value())
      return MakeError(ErrorCode::kControllerNotAvailable,
                       absl::StrCat("controller ", id.value(),
                                    " does not answer at ", address.ToString()),
                       "format and start it, or correct cluster.controllers");
    inputs_.voters.push_back({id, directory_of(survey_->nodes().at(id.value())),
                              address.host, address.port});
  }
  std::sort(inputs_.voters.begin(), inputs_.voters.end(),
            [](const auto& a, const auto& b) { return a.id < b.id; });
  for (const auto& [id, node] : survey_->nodes()) {
    if (node.answer.controller()) continue;
    image::BrokerState& broker = inputs_.brokers.emplace_back();
    broker.id = BrokerId(id);
    broker.directory = directory_of(node);
    broker.rack = node.answer.rack();
    broker.features = image::UnderstoodFeatures();
  }
  return absl::OkStatus();
}

const NodeMetadata* StoreRestore::FindUsedNode() const {
  const NodeMetadata* used = nullptr;
  for (const auto& [id, node] : survey_->nodes()) {
    if ((node.answer.has_history() || !node.answer.topic_ids().empty()) &&
        (used == nullptr || !used->answer.controller()))
      used = &node;
  }
  return used;
}

absl::Status StoreRestore::AwaitNodes() {
  const int32_t wanted = flags_.brokers.value_or(source_.totals().brokers);
  const absl::Duration until =
      session_.clock().Monotonic() +
      (flags_.brokers.has_value()
           ? session_.flags().timeout.value_or(kNamedNodesPatience)
           : kNodesPatience);
  while (true) {
    const absl::Status answered = Survey();
    const bool late = session_.clock().Monotonic() >= until;
    if (!answered.ok() && (late || !absl::IsUnavailable(answered)))
      return answered;
    if (answered.ok() && (FindUsedNode() != nullptr ||
                          std::ssize(inputs_.brokers) >=
                              (late ? flags_.brokers.value_or(1) : wanted)))
      return answered;
    if (late)
      return MakeError(ErrorCode::kBrokerNotAvailable,
                       absl::StrCat(inputs_.brokers.size(), " of ", wanted,
                                    " brokers have called the controllers"),
                       "format and start the brokers");
    if (session_.interrupt().WaitFor(kRestorePoll)) return RestoreInterrupted();
  }
}

absl::Status StoreRestore::Resume(const NodeMetadata& used, int64_t at_ms) {
  image::ClusterImage image;
  if (used.answer.controller()) {
    ASSIGN_OR_RETURN(image, survey_->FetchImage(used));
  }
  const auto source = archive::PointName::Parse(image.remote_store().source());
  if (!source.has_value() || source->time_ms > at_ms ||
      image.remote_store().read_only() != flags_.read_only) {
    return MakeError(
        ErrorCode::kInvalidRequest,
        absl::StrCat("nothing was changed: node ", used.answer.node_id(),
                     " already has the data of a ",
                     image.remote_store().restored_at() > 0 ? "restored cluster"
                                                            : "cluster"),
        "a restore needs empty, formatted nodes, on which barnabas quorum "
        "begin has not run");
  }
  name_ = *source;
  session_.PrintLine("continuing with the restore point of " +
                     TimeText(name_.time_ms));
  // Once there is a leader, it sends the image to the others.
  if (image.version().value() == image.remote_store().restored_at()) {
    std::erase_if(inputs_.voters, [&](const image::VoterState& each) {
      return survey_->nodes().at(each.id.value()).answer.has_history();
    });
    RETURN_IF_ERROR(InstallImage(*channels_, access_.options.request_timeout,
                                 image, inputs_.voters));
  }
  return AwaitPartitions(image);
}

absl::Status StoreRestore::Claim(int64_t at_ms) {
  const std::string claim = archive::ClaimName(
      inputs_.version, source_.cluster_id(), inputs_.first_start_id);
  RETURN_IF_ERROR(store_->Await<absl::Status>(&archive::Archive::Mark, claim));
  // Until the claim, the former cluster could still add and delete points.
  ASSIGN_OR_RETURN(const archive::Catalog catalog, store_->ReadCatalog());
  if (catalog.claim != claim)
    return MakeError(ErrorCode::kVersionMismatch,
                     "another restore has claimed the store meanwhile",
                     "barnabas cluster health");
  ASSIGN_OR_RETURN(const auto newest,
                   catalog.ChoosePoint(at_ms, flags_.partial));
  return newest.ToString() != inputs_.source ? Choose(catalog, at_ms)
                                             : absl::OkStatus();
}

absl::Status StoreRestore::AwaitPartitions(
    const image::ClusterImage& restored) {
  const absl::Duration until =
      session_.clock().Monotonic() +
      session_.flags().timeout.value_or(kRestoreTimeout);
  Progress progress(session_.world().err, session_.world().terminal,
                    "partitions", restored.totals().partitions);
  for (size_t turn = 0; session_.clock().Monotonic() < until; ++turn) {
    const NodeId asked =
        access_.controllers[turn % access_.controllers.size()].id;
    // A controller does not answer while it starts again.
    const image::ClusterImage now =
        survey_->FetchImage(survey_->nodes().at(asked.value()))
            .value_or(restored);
    const int64_t served = CountServed(now);
    if (now.version() > restored.version())
      progress.Update(session_.clock().Monotonic(), served);
    if (served == now.totals().partitions && image::LiveBrokerCount(now) > 0 &&
        (flags_.read_only || now.remote_store().source().empty())) {
      progress.Done();
      session_.PrintLine(absl::StrCat("the cluster is restored to ",
                                      TimeText(name_.time_ms),
                                      "; restart its clients"));
      return absl::OkStatus();
    }
    if (session_.interrupt().WaitFor(kRestorePoll)) return RestoreInterrupted();
  }
  return MakeError(
      ErrorCode::kRequestTimedOut,
      "the brokers have not finished the restore yet, and continue with it",
      "barnabas cluster health");
}

absl::Status StoreRestore::Run(int64_t at_ms) {
  ASSIGN_OR_RETURN(const archive::Catalog catalog, store_->ReadCatalog());
  RETURN_IF_ERROR(Choose(catalog, at_ms));
  if (const auto newest = catalog.ChoosePoint(at_ms, /*partial=*/true);
      newest.ok() && !newest->complete && !flags_.partial)
    session_.WarnOnce("the newer restore point of " +
                      TimeText(newest->time_ms) +
                      " lacks records; --partial restores it instead");
  if (!flags_.read_only) WarnAboutRetention();
  if (session_.dry_run()) {
    RETURN_IF_ERROR(Print());
    session_.PrintDone("the cluster would be restored to " +
                       TimeText(name_.time_ms));
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(AwaitNodes());
  if (const NodeMetadata* used = FindUsedNode()) return Resume(*used, at_ms);
  // The claim may find a newer point, so only a question needs the table now.
  // Programs read the other formats, and expect one document.
  const std::string confirmed = inputs_.source;
  const bool asks = !session_.flags().writes.yes;
  const Form form = session_.flags().form.form;
  const bool shown = asks && (form == Form::kTable || form == Form::kWide);
  if (shown) RETURN_IF_ERROR(Print());
  const bool complete =
      std::all_of(point_->partitions().begin(), point_->partitions().end(),
                  [](const auto& each) {
                    return each.coverage() == archive::Cut::COVERAGE_COMPLETE;
                  });
  if (asks && !shown && !complete)
    session_.WarnDespiteQuiet(
        "the restore point lacks records of some topics; --dry-run lists them");
  if (!flags_.read_only) RETURN_IF_ERROR(WarnAboutOwner(catalog));
  const size_t brokers = inputs_.brokers.size();
  RETURN_IF_ERROR(session_.Confirm(absl::StrCat(
      "Restore the backup of ", TimeText(name_.time_ms), " onto ", brokers,
      brokers == 1 ? " broker" : " brokers",
      flags_.read_only ? "?"
                       : ", and take the store from the former cluster?")));
  inputs_.version = archive::NextClaim(catalog);
  inputs_.claims = catalog.claims;
  inputs_.seed = env::RandomSeed();
  inputs_.first_start_id =
      Uuid::FromRandom(env::RandomSeed(), env::RandomSeed());
  inputs_.read_only = flags_.read_only;
  if (!flags_.read_only) RETURN_IF_ERROR(Claim(at_ms));
  const bool changed = confirmed != inputs_.source;
  if (asks && changed)
    session_.PrintLine("the former cluster has added the restore point of " +
                       TimeText(name_.time_ms) + ", which is restored instead");
  if (!shown || changed) RETURN_IF_ERROR(Print());
  ASSIGN_OR_RETURN(const image::ClusterImage restored,
                   archive::PlanRestoredImage(*point_, inputs_));
  RETURN_IF_ERROR(InstallImage(*channels_, access_.options.request_timeout,
                               restored, restored.voters()));
  return AwaitPartitions(restored);
}

absl::Status RunRestore(Session& session, const RestoreFlags& flags) {
  if (flags.config.empty())
    return UsageError(
        "the command needs the node file of a broker, which names the store "
        "and the controllers",
        "add --config FILE");
  int64_t at_ms = INT64_MAX;
  if (!flags.at.empty()) {
    ASSIGN_OR_RETURN(at_ms, ParseTimePoint(flags.at, session.clock().Wall()));
  }
  ASSIGN_OR_RETURN(auto store, DirectStore::Open(&session, flags.config));
  ASSIGN_OR_RETURN(ControllerAccess access,
                   LoadControllerAccess(session, flags.config));
  session.UseClientOptions(access.options);
  ASSIGN_OR_RETURN(auto channels, client::OpenChannels(access.options));
  return AsStoreRefusal(StoreRestore(&session, flags, std::move(access),
                                     std::move(channels), std::move(store))
                            .Run(at_ms));
}

}  // namespace

Command ClusterRestore() {
  auto flags = std::make_shared<RestoreFlags>();
  Command command{
      .name = "restore",
      .summary = "Start empty nodes from the backup in the object store"};
  command.details =
      "Format and start all nodes with the former cluster id, and run this\n"
      "command instead of quorum begin. If the former cluster still runs, it\n"
      "can no longer write to the object store. --dry-run only reads the\n"
      "store. You can repeat an interrupted restore.\n"
      "Example: barnabas cluster restore --config broker.yaml --at -10m";
  command.writes =
      Writes{.dry_run = true, .columns = ColumnNames(RestoreTable())};
  command.flags = {
      ConfigFlag(&flags->config,
                 "The node file of a broker, which names the object store and "
                 "all controllers."),
      {.names = "--at",
       .value = "TIME",
       .help = "Use the last restore point up to this time, such as "
               "2026-05-01T12:00:00Z or -1h. Default: the newest.",
       .set = SetText(&flags->at)},
      {.names = "--brokers",
       .value = "N",
       .help = "Wait for at least this many brokers. By default, the command "
               "waits up to 10s for as many brokers as the cluster had.",
       .set = SetInteger(&flags->brokers, 1, INT32_MAX)},
      {.names = "--partial",
       .help = "Also accept a restore point that lacks records.",
       .set = SetSwitch(&flags->partial)},
      {.names = "--read-only",
       .help = "Leave the store to the former cluster. The new one never "
               "writes to it.",
       .set = SetSwitch(&flags->read_only)}};
  command.run = [flags](Session& session) {
    return RunRestore(session, WithNodeFile(session, *flags));
  };
  return command;
}

}  // namespace barnabas::cli
