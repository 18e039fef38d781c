// `dev start` and `dev add`.
#include "tools/cli/dev/start.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/admin/admin.h"
#include "controller/quorum/format.h"
#include "metadata/image/features.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"
#include "proto/types/uuid.h"
#include "storage/env/random.h"
#include "tools/cli/context/context_store.h"
#include "tools/cli/dev/commands.h"
#include "tools/cli/dev/dev_certificates.h"
#include "tools/cli/dev/dev_nodes.h"
#include "tools/cli/dev/dev_security.h"
#include "tools/cli/dev/dev_state.h"
#include "tools/cli/dev/node_process.h"
#include "tools/cli/dev/port_block.h"
#include "tools/cli/dev/run_directory.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/session.h"
#include "tools/cli/frame/values.h"

namespace barnabas::cli {
namespace {

constexpr char kContext[] = "dev";
constexpr char kDevDescription[] = "the local cluster of `barnabas dev`";
constexpr int32_t kFirstBroker = 100;
constexpr int32_t kFirstController = 1;
constexpr int64_t kBrokersMax = 16;
constexpr int64_t kControllersMax = 9;
constexpr absl::Duration kReadyPatience = absl::Seconds(60);

int64_t Count(const DevCluster& cluster, bool controllers) {
  return std::count_if(
      cluster.nodes.begin(), cluster.nodes.end(),
      [&](const DevNode& node) { return node.controller == controllers; });
}

std::string RandomDevId() {
  return Uuid::FromRandom(env::RandomSeed(), env::RandomSeed()).ToString();
}

// Adds a node in the next free slot.
DevNode* AddNode(DevCluster* cluster, bool controller) {
  DevNode node;
  node.controller = controller;
  node.id = controller ? kFirstController : kFirstBroker;
  for (const DevNode& other : cluster->nodes) {
    node.slot = std::max(node.slot, other.slot + 1);
    if (other.controller == controller) {
      node.id = std::max(node.id, other.id + 1);
    }
  }
  cluster->nodes.push_back(node);
  return &cluster->nodes.back();
}

DevCluster NewCluster(const std::string& data, const StartFlags& flags) {
  DevCluster cluster;
  cluster.data = data;
  cluster.cluster_id = RandomDevId();
  cluster.port_base =
      static_cast<int32_t>(flags.port_base.value_or(kDevPortBase));
  cluster.snapshot_bytes = flags.snapshot_bytes;
  cluster.racks = static_cast<int32_t>(flags.racks.value_or(0));
  cluster.metadata_level = flags.metadata_level.value_or(0);
  cluster.kafka = flags.metadata_level.value_or(image::kReleasedLevel) >=
                  image::kKafkaLevel;
  cluster.schemas = flags.metadata_level.value_or(image::kReleasedLevel) >=
                    image::kSchemasLevel;
  cluster.remote = flags.metadata_level.value_or(image::kReleasedLevel) >=
                   image::kRemoteLevel;
  cluster.access = flags.metadata_level.value_or(image::kReleasedLevel) >=
                   image::kAccessLevel;
  for (int64_t i = 0; i < flags.brokers.value_or(1); ++i) {
    AddNode(&cluster, /*controller=*/false);
  }
  for (int64_t i = 0; i < flags.controllers.value_or(1); ++i) {
    AddNode(&cluster, /*controller=*/true)->directory_id = RandomDevId();
  }
  return cluster;
}

absl::Status HoldsOther(const DevCluster& cluster, int64_t have, int64_t want,
                        const std::string& what, const std::string& instead) {
  return WithExitCode(
      MakeError(ErrorCode::kInvalidRequest,
                absl::StrCat(cluster.data, " contains a cluster of ", have, " ",
                             what, "; it cannot start with ", want),
                absl::StrCat(instead, ", or another --data")),
      static_cast<int>(ExitCode::kConflict));
}

// Adds brokers to an existing cluster if more are requested. Other changes are
// errors.
absl::Status Grow(const StartFlags& flags, DevCluster* cluster) {
  const int64_t voters = Count(*cluster, /*controllers=*/true);
  if (flags.controllers.value_or(voters) != voters) {
    return HoldsOther(*cluster, voters, *flags.controllers, "controllers",
                      "barnabas dev add controller");
  }
  const int64_t have = Count(*cluster, /*controllers=*/false);
  const int64_t want = flags.brokers.value_or(have);
  if (want < have) {
    return HoldsOther(
        *cluster, have, want, "brokers",
        absl::StrCat(cluster->StartCommand(), " --brokers ", have));
  }
  for (int64_t i = have; i < want; ++i) AddNode(cluster, false);
  if (flags.racks.has_value()) {
    cluster->racks = static_cast<int32_t>(*flags.racks);
  }
  if (flags.port_base.has_value()) {
    cluster->port_base = static_cast<int32_t>(*flags.port_base);
  }
  return absl::OkStatus();
}

// Returns the data directory of `dev start`, unless another cluster is running.
absl::StatusOr<std::string> WantedDirectory(Session& session,
                                            const StartFlags& flags) {
  const DevEnvironment& environment = session.world().environment;
  const absl::StatusOr<DevCluster> running = LoadRunning(environment);
  std::string data = flags.data;
  if (data.empty()) {
    data = running.ok() ? running->data : DefaultDevData(environment);
  }
  data = DataDirectory(data);
  if (running.ok() && running->data != data) {
    for (const DevNode& node : running->nodes) {
      if (StateOf(node) == ProcessState::kDead) continue;
      return WithExitCode(
          MakeError(
              ErrorCode::kInvalidRequest,
              absl::StrCat("a local cluster is running from ", running->data),
              "barnabas dev stop"),
          static_cast<int>(ExitCode::kConflict));
    }
  }
  RETURN_IF_ERROR(CheckNoRunUses(data));
  return data;
}

// Applies --tls, --secure or --no-tls. Without them, a cluster keeps its
// protocol.
absl::Status ChooseProtocol(const Session& session, const StartFlags& flags,
                            DevCluster* cluster) {
  client::TlsOptions global = session.flags().tls;
  const bool tls =
      std::exchange(global.enabled, false) || flags.tls || flags.secure;
  if (global.used()) {
    return UsageError("a local cluster creates its own certificates",
                      cluster->StartCommand() + " --tls");
  }
  if (session.flags().login.used() || !session.flags().node_file.empty()) {
    return UsageError(
        "a local cluster starts without a password, token or node file",
        cluster->StartCommand() +
            ", and then barnabas security user create NAME");
  }
  if (flags.no_tls && (flags.secure || cluster->secure)) {
    return UsageError(
        "a cluster with --secure needs TLS, because its administrator has a "
        "certificate",
        "leave out --no-tls, or choose another --data");
  }
  if (flags.secure && cluster->metadata_level > 0 && !cluster->access) {
    return UsageError(
        absl::StrCat("--secure requires level ", image::kAccessLevel,
                     " of the feature \"metadata\""),
        "start a cluster without --metadata-level");
  }
  if (tls && flags.no_tls) {
    return UsageError("--tls and --no-tls exclude each other");
  }
  const bool secures = flags.secure && !cluster->secure;
  const bool changes = secures || (cluster->tls ? flags.no_tls : tls);
  if (!changes) return absl::OkStatus();
  for (const DevNode& node : cluster->nodes) {
    if (StateOf(node) == ProcessState::kDead) continue;
    return WithExitCode(
        MakeError(ErrorCode::kInvalidRequest,
                  absl::StrCat("the local cluster is running ",
                               secures        ? "without --secure"
                               : cluster->tls ? "with TLS"
                                              : "without TLS"),
                  "barnabas dev stop, and then repeat this command"),
        static_cast<int>(ExitCode::kConflict));
  }
  if (tls) RETURN_IF_ERROR(CheckNoOtherCertificates(*cluster));
  cluster->tls = tls;
  cluster->secure = flags.secure;
  return absl::OkStatus();
}

// Applies --kafka-port. Without it, a cluster keeps an earlier choice.
absl::Status ChooseKafkaPort(const StartFlags& flags, DevCluster* cluster) {
  if (!flags.kafka_port.has_value()) return absl::OkStatus();
  for (const DevNode& node : cluster->nodes) {
    if (node.slot != 0 || node.kafka_port == 0 ||
        node.kafka_port == *flags.kafka_port ||
        StateOf(node) == ProcessState::kDead) {
      continue;
    }
    return WithExitCode(
        MakeError(
            ErrorCode::kInvalidRequest,
            absl::StrCat("broker ", node.id, " is running with the Kafka port ",
                         node.kafka_port),
            "barnabas dev stop, and then repeat this command"),
        static_cast<int>(ExitCode::kConflict));
  }
  cluster->chosen_kafka_port = *flags.kafka_port;
  return absl::OkStatus();
}

// Names the variables that lead the next commands to another cluster.
void WarnAboutVariables(const Session& session, const DevCluster& cluster) {
  const DevEnvironment& environment = session.world().environment;
  session.WarnDespiteQuiet(OverrideWarning(environment, kContext));
  const std::string addressed = environment(kDevDataVariable).value_or("");
  if (addressed.empty() || DataDirectory(addressed) == cluster.data) return;
  session.WarnDespiteQuiet(absl::StrCat(
      "the other commands of `barnabas dev` in this shell use the cluster in ",
      addressed, "; to use this one: unset ", kDevDataVariable));
}

absl::Status SelectContext(Session& session, const DevCluster& cluster) {
  if (cluster.foreground) return absl::OkStatus();
  const std::string path = ContextsPath(session.world().environment);
  ASSIGN_OR_RETURN(Contexts contexts,
                   LoadContexts(session.world().environment));
  if (const auto present = contexts.Get(kContext);
      present.ok() && present->description != kDevDescription &&
      present->bootstrap != cluster.Bootstrap()) {
    session.WarnDespiteQuiet(
        absl::StrCat("the local cluster needs the name \"", kContext,
                     "\", so your context of that name is now \"",
                     contexts.MoveAside(kContext), "\""));
  }
  NamedContext& context = contexts.named[kContext];
  context.bootstrap = cluster.Bootstrap();
  context.tls = ClientTlsOf(cluster);
  context.login = {};
  context.description = kDevDescription;
  const std::string before = contexts.current;
  if (before != kContext) RETURN_IF_ERROR(contexts.Use(kContext));
  RETURN_IF_ERROR(SaveContexts(path, contexts));
  // The start may still fail, and then prints no summary with the context.
  if (before != kContext && !before.empty()) {
    session.PrintLine(absl::StrCat("context \"", kContext,
                                   "\" selected instead of \"", before, "\""));
  }
  WarnAboutVariables(session, cluster);
  return absl::OkStatus();
}

void AnnounceCluster(Session& session, const DevCluster& cluster,
                     absl::Duration took) {
  std::vector<int32_t> brokers;
  std::vector<int32_t> controllers;
  int32_t http_port = 0;
  for (const DevNode& node : cluster.nodes) {
    (node.controller ? controllers : brokers).push_back(node.id);
    if (!node.controller && http_port == 0) {
      http_port = cluster.HttpPort(node);
    }
  }
  const std::string tick =
      Painted("✔", Colour::kGreen, session.world().terminal.err_colour);
  session.PrintPainted(absl::StrCat(
      tick, controllers.size() == 1 ? " controller " : " controllers ",
      absl::StrJoin(controllers, ","), " ready   ", tick,
      brokers.size() == 1 ? " broker " : " brokers ",
      absl::StrJoin(brokers, ","), " ready   ",
      absl::ToInt64Milliseconds(took) / 100 / 10.0, " s"));
  if (cluster.foreground) return;
  const bool overridden =
      !OverrideWarning(session.world().environment, kContext).empty();
  session.PrintLine(absl::StrCat(
      "  bootstrap ", absl::StrJoin(cluster.Bootstrap(), ","), "   metrics ",
      cluster.tls ? "https" : "http", "://localhost:", http_port,
      "/metrics   context \"", kContext, "\" selected",
      overridden ? ", but overridden" : ""));
  if (cluster.kafka) {
    session.PrintLine(
        absl::StrCat("  Kafka clients ", cluster.KafkaBootstrap()));
  }
  if (cluster.schemas)
    session.PrintLine("  schema registry " + cluster.SchemaRegistryUrl());
  if (cluster.tls) {
    session.PrintLine(
        absl::StrCat("  TLS: clients need ca.crt, tls.crt and tls.key from ",
                     CertificateRoot(cluster), "/user"));
  }
  session.PrintLine(
      "  see it with: barnabas console   or: barnabas sql 'SELECT * FROM TOPIC "
      "LIMIT 5'");
  session.PrintLine(
      absl::StrCat("  data ", cluster.data, "   stop with: barnabas dev stop"));
}

absl::Status AwaitNodes(Session& session, const DevCluster& cluster,
                        bool controllers) {
  for (const DevNode& node : cluster.nodes) {
    if (node.controller != controllers) continue;
    const absl::Status ready =
        AwaitReady(session, cluster, node, kReadyPatience);
    // `quorum recover` needs the context.
    if (CodeOf(ready) == ErrorCode::kVersionMismatch) {
      RETURN_IF_ERROR(SelectContext(session, cluster));
    }
    RETURN_IF_ERROR(ready);
  }
  return absl::OkStatus();
}

// Starts the stopped nodes and waits for all. After a process may have been
// started, the state is saved in any case, so that `dev stop` finds it.
absl::Status StartNodes(Session& session, DevCluster* cluster,
                        bool waits = true) {
  RETURN_IF_ERROR(AssignKafkaPorts(session, cluster));
  for (const DevNode& node : cluster->nodes) {
    RETURN_IF_ERROR(CheckNode(session, *cluster, node));
  }
  RETURN_IF_ERROR(SaveCluster(*cluster));
  if (!cluster->foreground) {
    RETURN_IF_ERROR(SetRunning(session.world().environment, cluster->data));
  }
  RETURN_IF_ERROR(PrepareCertificates(session, *cluster));
  // Brokers need a controller to start. A single one elects itself while they
  // open their directories, so `dev run` waits only for its port.
  const bool overlaps =
      cluster->foreground && Count(*cluster, /*controllers=*/true) == 1;
  for (const bool controllers : {true, false}) {
    for (DevNode& node : cluster->nodes) {
      if (node.controller != controllers) continue;
      const absl::Status started = StartNode(session, *cluster, &node);
      RETURN_IF_ERROR(SaveCluster(*cluster));
      RETURN_IF_ERROR(started);
    }
    if (!waits) continue;
    if (overlaps && controllers) {
      for (const DevNode& node : cluster->nodes) {
        if (node.controller) {
          AwaitListener(session, *cluster, node);
        } else {
          RETURN_IF_ERROR(PrepareNode(*cluster, node));
        }
      }
      continue;
    }
    if (overlaps) {
      RETURN_IF_ERROR(AwaitNodes(session, *cluster, /*controllers=*/true));
    }
    RETURN_IF_ERROR(AwaitNodes(session, *cluster, controllers));
  }
  return SelectContext(session, *cluster);
}

// Gives a cluster that an earlier version created the features of this one,
// unless a test has chosen a level. Returns the level of the feature
// "metadata".
absl::StatusOr<int32_t> RaiseFeatures(Session& session,
                                      const DevCluster& cluster) {
  ASSIGN_OR_RETURN(const std::shared_ptr<client::Admin> admin,
                   session.world().dialing.admin(AdminOptionsOf(cluster)));
  ASSIGN_OR_RETURN(const v1::DescribeFeaturesResponse present,
                   admin->cluster().DescribeFeatures({}));
  v1::UpdateFeaturesRequest request;
  request.set_request_id(session.RequestId());
  int32_t metadata_level = 0;
  for (const v1::FeatureInfo& feature : present.features()) {
    const int32_t level = cluster.metadata_level > 0
                              ? feature.level()
                              : std::max(feature.level(), feature.max_level());
    if (feature.name() == image::kMetadataFeature) metadata_level = level;
    if (level == feature.level()) continue;
    v1::FeatureUpdate* update = request.add_updates();
    update->set_name(feature.name());
    update->set_level(level);
  }
  if (request.updates_size() == 0) return metadata_level;
  ASSIGN_OR_RETURN(const v1::UpdateFeaturesResponse reply,
                   admin->cluster().UpdateFeatures(request));
  for (const v1::FeatureResult& result : reply.results()) {
    if (result.has_error()) return FromProto(result.error());
    session.PrintLine(
        absl::StrCat("  an earlier version created this cluster; feature \"",
                     result.name(), "\" was raised from level ",
                     result.previous_level(), " to ", result.level()));
  }
  return metadata_level;
}

bool HasRunningBroker(const DevCluster& cluster) {
  return std::ranges::any_of(cluster.nodes, [](const DevNode& node) {
    return !node.controller && StateOf(node) != ProcessState::kDead;
  });
}

// Restarts the brokers of a cluster that lacks listeners or passwords,
// if `level` permits them. Brokers that ran before this command (`in_use`) are
// left unchanged.
absl::Status AddBrokerFeatures(Session& session, int32_t level, bool in_use,
                               DevCluster* cluster) {
  if (level < image::kKafkaLevel) {
    session.PrintLine(absl::StrCat("  no Kafka listener: it requires level ",
                                   image::kKafkaLevel, " of the feature \"",
                                   image::kMetadataFeature,
                                   "\", and the cluster has level ", level));
    return absl::OkStatus();
  }
  const bool had_access =
      std::exchange(cluster->access, level >= image::kAccessLevel);
  const bool schemas = level >= image::kSchemasLevel;
  const bool remote = level >= image::kRemoteLevel;
  if (cluster->kafka && cluster->access == had_access &&
      cluster->schemas == schemas && !remote)
    return absl::OkStatus();
  if (in_use) {
    session.PrintLine(absl::StrCat(
        "  no ",
        !cluster->kafka                  ? "Kafka listener"
        : had_access && cluster->schemas ? "shared object store"
        : had_access                     ? "REST API for schemas"
                                         : "passwords",
        " until the brokers restart: barnabas dev stop; barnabas dev start"));
    return SaveCluster(*cluster);
  }
  RETURN_IF_ERROR(EndNodes(session, cluster, /*controllers=*/false));
  cluster->kafka = true;
  cluster->schemas = schemas;
  cluster->remote = remote;
  return StartNodes(session, cluster);
}

absl::Status StartForRestore(Session& session, DevCluster* cluster) {
  ASSIGN_OR_RETURN(const std::optional<DevCluster> saved,
                   LoadCluster(cluster->data));
  if (!saved.has_value())
    return UsageError(
        cluster->data + " has no local cluster whose nodes could be restored",
        "name its folder with --data");
  std::string file;
  for (DevNode node : saved->nodes) {
    // An empty controller is then no voter.
    node.directory_id.clear();
    RETURN_IF_ERROR(PrepareNode(*cluster, node));
    if (!node.controller && file.empty())
      file = cluster->Folder(node) + "/node.yaml";
  }
  RETURN_IF_ERROR(StartNodes(session, cluster, /*waits=*/false));
  session.PrintLine("empty nodes wait for: barnabas cluster restore --config " +
                    file);
  return absl::OkStatus();
}

absl::Status RunStart(Session& session, const StartFlags& flags) {
  const absl::Duration begin = session.clock().Monotonic();
  ASSIGN_OR_RETURN(const std::string data, WantedDirectory(session, flags));
  ASSIGN_OR_RETURN(DevCluster cluster, PlanCluster(session, flags, data));
  RETURN_IF_ERROR(
      PortBlock().ExcludeCopies(session.world().environment, cluster));
  if (session.dry_run()) {
    session.PrintDone("would start the cluster in " + cluster.data);
    return absl::OkStatus();
  }
  if (flags.for_restore) return StartForRestore(session, &cluster);
  RETURN_IF_ERROR(StartCluster(session, &cluster));
  AnnounceCluster(session, cluster, session.clock().Monotonic() - begin);
  if (cluster.secure)
    RETURN_IF_ERROR(SecureCluster(session, cluster, flags.secure));
  return session.Print({.tree = DevStatusOf(cluster).tree});
}

absl::Status RunAdd(Session& session, const std::string& role) {
  const absl::Duration begin = session.clock().Monotonic();
  ASSIGN_OR_RETURN(DevCluster cluster,
                   LoadAddressed(session.world().environment));
  RETURN_IF_ERROR(CheckRunContinues(cluster));
  const bool controller = role == "controller";
  if (!controller && !cluster.addresses.bind.empty()) {
    return UsageError("a cluster with --bind has only one broker");
  }
  const int64_t most = controller ? kControllersMax : kBrokersMax;
  if (Count(cluster, controller) >= most) {
    return UsageError(
        absl::StrCat("a local cluster has at most ", most, " ", role, "s"));
  }
  const int32_t id = AddNode(&cluster, controller)->id;
  RETURN_IF_ERROR(StartNodes(session, &cluster));
  AnnounceCluster(session, cluster, session.clock().Monotonic() - begin);
  if (controller) {
    session.PrintLine(absl::StrCat(
        "  controller ", id, " is not a voter yet: barnabas quorum add ", id,
        "@", cluster.Address(cluster.PeerPort(*cluster.Find(id)))));
  }
  return absl::OkStatus();
}

}  // namespace

client::ClientOptions AdminOptionsOf(const DevCluster& cluster) {
  client::ClientOptions options;
  options.client_name = "barnabas-cli";
  options.bootstrap = cluster.Bootstrap();
  options.tls = ClientTlsOf(cluster);
  // Access rules may refuse the user of the context.
  if (cluster.access) options = PeerOptionsOf(cluster, cluster.nodes.front());
  return options;
}

absl::StatusOr<DevCluster> PlanCluster(const Session& session,
                                       const StartFlags& flags,
                                       const std::string& data) {
  ASSIGN_OR_RETURN(const std::optional<DevCluster> found, LoadCluster(data));
  DevCluster cluster = found.has_value() ? *found : NewCluster(data, flags);
  cluster.foreground = flags.foreground;
  cluster.addresses = {};
  if (found.has_value()) RETURN_IF_ERROR(Grow(flags, &cluster));
  RETURN_IF_ERROR(ChooseProtocol(session, flags, &cluster));
  RETURN_IF_ERROR(ChooseKafkaPort(flags, &cluster));
  return cluster;
}

absl::Status StartCluster(Session& session, DevCluster* cluster) {
  const bool in_use = HasRunningBroker(*cluster);
  RETURN_IF_ERROR(StartNodes(session, cluster));
  ASSIGN_OR_RETURN(const int32_t level, RaiseFeatures(session, *cluster));
  if (cluster->kafka && cluster->access && cluster->schemas && cluster->remote)
    return absl::OkStatus();
  return AddBrokerFeatures(session, level, in_use, cluster);
}

std::vector<Flag> StartFlagTable(StartFlags* flags) {
  return {
      {.names = "--brokers",
       .value = "N",
       .help =
           "Number of brokers (default: 1, or those in the data directory).",
       .set = SetInteger(&flags->brokers, 1, kBrokersMax)},
      {.names = "--controllers",
       .value = "N",
       .help = "Number of controllers (default: 1). Three tolerate the failure "
               "of one.",
       .set = SetInteger(&flags->controllers, 1, kControllersMax)},
      {.names = "--racks",
       .value = "N",
       .help =
           "Number of racks to which the brokers are assigned (default: none).",
       .set = SetInteger(&flags->racks, 0, kBrokersMax)},
      {.names = "--data",
       .value = "DIR",
       .help = flags->foreground
                   ? "Data directory, which is kept (default: a temporary one)."
                   : "Data directory (default: ~/.local/share/barnabas/dev).",
       .set = SetText(&flags->data)},
      {.names = "--port-base",
       .value = "PORT",
       .help = flags->foreground
                   ? "First port (default: a free one, or 9292 with --bind); "
                     "each node uses ten ports."
                   : "First port (default: 9292); each node uses ten ports.",
       .set = SetInteger(&flags->port_base, 1024, 65000)},
      {.names = "--kafka-port",
       .value = "PORT",
       .help = "Port of the first broker for Kafka's clients (default: 9092 if "
               "it is free and the first port is 9292, or else the first port "
               "+ 3). Later starts keep this.",
       .set = SetInteger(&flags->kafka_port, 1024, 65535)},
      {.names = "--tls",
       .help = "Create certificates, and require TLS and client certificates. "
               "Later starts keep this.",
       .set = SetSwitch(&flags->tls)},
      {.names = "--secure",
       .help =
           "Use TLS, accept certificates and passwords, and turn authorization "
           "on; the client certificate is an administrator. Later starts keep "
           "this.",
       .set = SetSwitch(&flags->secure)},
      {.names = "--no-tls",
       .help = "Return to plaintext.",
       .set = SetSwitch(&flags->no_tls)},
      {.names = "--snapshot-bytes",
       .value = "SIZE",
       .help = "Size of the metadata entries between two snapshots (default: "
               "8MiB).",
       .set = SetSize(&flags->snapshot_bytes, 1, int64_t{1} << 40)},
      {.value = "N",
       .help = "Level of the feature \"metadata\" in a new cluster, for tests.",
       .set = SetInteger(&flags->metadata_level, 1, quorum::kMetadataLevelMax),
       .hidden_names = "--metadata-level"},
  };
}

Command DevStart() {
  auto flags = std::make_shared<StartFlags>();
  Command command{
      .name = "start",
      .summary =
          "Start a local cluster, or those of its nodes that are not running"};
  command.details = "Example: barnabas dev start --controllers 3 --brokers 3";
  command.writes = Writes{.dry_run = true};
  command.flags = StartFlagTable(flags.get());
  command.flags.push_back(
      {.names = "--for-restore",
       .help = "Nodes whose data was deleted begin no new cluster, and wait "
               "for barnabas cluster restore.",
       .set = SetSwitch(&flags->for_restore)});
  command.run = [flags](Session& session) { return RunStart(session, *flags); };
  return command;
}

Command DevAdd() {
  auto role = std::make_shared<std::string>();
  Command command{.name = "add", .summary = "Add a node to the local cluster"};
  command.writes = Writes{};
  command.arguments = {
      {.name = "broker|controller",
       .help = "Role of the new node.",
       .set = SetChoice(role.get(), {"broker", "controller"})}};
  command.run = [role](Session& session) { return RunAdd(session, *role); };
  return command;
}

}  // namespace barnabas::cli
