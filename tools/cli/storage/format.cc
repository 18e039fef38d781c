// `storage random-id` and `storage format`.
#include "controller/quorum/format.h"

#include <filesystem>
#include <memory>
#include <optional>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "metadata/config/address.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/env/posix_file.h"
#include "storage/env/random.h"
#include "storage/env/system_clock.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/session.h"
#include "tools/cli/frame/values.h"
#include "tools/cli/node_file/node_settings.h"
#include "tools/cli/storage/commands.h"

namespace barnabas::cli {
namespace {

struct FormatFlags {
  std::string directory;
  std::string cluster_id;
  std::string role;
  std::string config;
  std::optional<int32_t> node_id;
  std::vector<std::string> voters;
  std::optional<int32_t> metadata_level;
  bool join = false;
  bool ignore_formatted = false;
};

std::string RandomId() {
  return Uuid::FromRandom(env::RandomSeed(), env::RandomSeed()).ToString();
}

absl::Status RunRandomId(Session& session) {
  const std::string id = RandomId();
  Tree tree = Tree::Object();
  tree.Add("id", Tree::Text(id));
  if (session.flags().form.form == Form::kTable) {
    session.out().Write(id + "\n");
    return absl::OkStatus();
  }
  return session.Print({tree, "", {{"", Table{{{"ID"}}, {{id}}}}}});
}

// Parses "1@host:9293:DIRECTORY_ID". The id of the own directory may be omitted
// if this is the only voter.
absl::StatusOr<quorum::Voter> ReadVoter(const std::string& text) {
  const size_t last = text.rfind(':');
  const std::optional<Uuid> directory =
      last == std::string::npos ? std::nullopt
                                : Uuid::Parse(text.substr(last + 1));
  const std::optional<config::ControllerAddress> address =
      config::ParseControllerAddress(
          directory.has_value() ? text.substr(0, last) : text);
  if (!address.has_value()) {
    return UsageError(
        absl::StrCat("--voter \"", text,
                     "\" is not of the form ID@HOST:PORT[:DIRECTORY_ID]"),
        "--voter 1@localhost:9293");
  }
  quorum::Voter voter;
  voter.id = address->id;
  voter.host = address->address.host;
  voter.port = address->address.port;
  voter.directory = directory.value_or(Uuid());
  return voter;
}

// Returns all initial voters, including this node. Empty for a controller that
// joins later.
absl::StatusOr<std::vector<quorum::Voter>> ReadVoters(const FormatFlags& flags,
                                                      const Uuid& own) {
  std::vector<quorum::Voter> voters;
  if (flags.join && flags.voters.empty()) return voters;
  if (flags.join || flags.voters.empty()) {
    return UsageError("a controller is either an initial voter or joins later",
                      "--voter 1@localhost:9293, or --join");
  }
  for (const std::string& text : flags.voters) {
    ASSIGN_OR_RETURN(quorum::Voter voter, ReadVoter(text));
    if (voter.directory.IsNil() && flags.voters.size() > 1) {
      return UsageError(
          absl::StrCat(
              "--voter \"", text,
              "\" has no directory id, which is required with several voters"),
          "run barnabas storage random-id for each voter, then use --voter "
          "ID@HOST:PORT:DIRECTORY_ID");
    }
    if (voter.directory.IsNil()) voter.directory = own;
    voters.push_back(std::move(voter));
  }
  return voters;
}

absl::StatusOr<log::Identity> Format(const FormatFlags& flags,
                                     env::FileSystem* files,
                                     const env::Clock* clock) {
  const std::optional<Uuid> cluster = Uuid::Parse(flags.cluster_id);
  if (!cluster.has_value() || cluster->IsNil()) {
    return UsageError(absl::StrCat("--cluster-id \"", flags.cluster_id,
                                   "\" is not an id of 22 characters"),
                      "barnabas storage random-id");
  }
  quorum::FormatOptions options;
  options.files = files;
  options.clock = clock;
  options.directory = flags.directory;
  options.cluster_id = *cluster;
  options.node_id = NodeId(*flags.node_id);
  options.seed_high = env::RandomSeed();
  options.seed_low = env::RandomSeed();
  std::error_code error;
  std::filesystem::create_directories(flags.directory, error);
  if (error) {
    return MakeError(
        ErrorCode::kDirectoryUnusable,
        absl::StrCat(flags.directory, " cannot be created: ", error.message()),
        "use a directory that this user can write");
  }
  options.metadata_level =
      flags.metadata_level.value_or(options.metadata_level);
  if (flags.role == "broker") return quorum::FormatBroker(options);
  ASSIGN_OR_RETURN(
      const std::vector<quorum::Voter> voters,
      ReadVoters(flags, Uuid::FromRandom(options.seed_high, options.seed_low)));
  return quorum::FormatController(options, voters);
}

// Returns the role for which the file is valid. For an invalid file, returns
// the more likely one, so that its faults are reported.
std::string RoleOf(const config::NodeFile& file) {
  if (config::ParseControllerNode(file).ok()) return "controller";
  const std::string all = file.text + absl::StrJoin(file.overrides, " ");
  const bool controller = absl::StrContains(all, "data_dir") &&
                          !absl::StrContains(all, "data_dirs");
  return controller ? "controller" : "broker";
}

// Returns the flags with the values of the node file.
absl::StatusOr<FormatFlags> WithNodeFile(FormatFlags flags) {
  if (!flags.directory.empty() || !flags.cluster_id.empty() ||
      flags.node_id.has_value() || !flags.voters.empty() ||
      flags.metadata_level.has_value()) {
    return UsageError(
        "--config can be combined only with --role and --ignore-formatted",
        "set the values in the node file; barnabas quorum begin names the "
        "voters");
  }
  ASSIGN_OR_RETURN(const config::NodeFile file, LoadNodeFile(flags.config));
  if (flags.role.empty()) flags.role = RoleOf(file);
  if (flags.role == "broker") {
    const auto broker = config::ParseBrokerNode(file);
    if (!broker.ok()) return NodeFileError(broker.status());
    flags.directory = broker->node().data_dirs(0);
    flags.cluster_id = broker->cluster().id();
    flags.node_id = broker->node().id();
    return flags;
  }
  const auto controller = config::ParseControllerNode(file);
  if (!controller.ok()) return NodeFileError(controller.status());
  flags.directory = controller->node().data_dir();
  flags.cluster_id = controller->cluster().id();
  flags.node_id = controller->node().id();
  flags.join = true;
  return flags;
}

absl::Status RunFormat(Session& session, FormatFlags flags) {
  if (!flags.config.empty()) {
    ASSIGN_OR_RETURN(flags, WithNodeFile(flags));
  }
  if (flags.role.empty()) flags.role = "broker";
  if (flags.directory.empty()) {
    return UsageError("DIR is missing",
                      "barnabas storage format --config FILE");
  }
  if (!flags.node_id.has_value()) {
    return UsageError("--node-id is missing", "--node-id 100");
  }
  env::PosixFileSystem files;
  const env::SystemClock clock;
  if (session.flags().writes.if_not_exists || flags.ignore_formatted) {
    const absl::StatusOr<log::Identity> found =
        log::ReadIdentity(&files, flags.directory);
    if (found.ok()) {
      if (!flags.config.empty()) {
        RETURN_IF_ERROR(log::RequireIdentity(*found, NodeId(*flags.node_id),
                                             flags.role,
                                             Uuid::Parse(flags.cluster_id)));
      }
      session.PrintLine(absl::StrCat(flags.directory, " is already formatted"));
      return absl::OkStatus();
    }
  }
  if (session.dry_run()) {
    session.PrintDone("would format " + flags.directory);
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(const log::Identity identity, Format(flags, &files, &clock));
  session.PrintLine(absl::StrCat(
      flags.directory, " formatted for ", identity.role, " ",
      identity.node_id.value(), " of cluster ", identity.cluster_id.ToString(),
      ", directory id ", identity.directory_id.ToString()));
  return absl::OkStatus();
}

}  // namespace

Command StorageRandomId() {
  Command command{.name = "random-id",
                  .summary = "Print a new id, for a cluster or a directory"};
  command.run = RunRandomId;
  return command;
}

Command StorageFormat() {
  auto flags = std::make_shared<FormatFlags>();
  Command command{.name = "format",
                  .summary = "Format a data directory for a node"};
  command.details =
      "With --config, directory and ids are those of the server. A controller "
      "then\n"
      "waits for barnabas quorum begin, add or replace.\n"
      "Without it, format all initial voters with the same --voter flags, each "
      "with a\n"
      "directory id (barnabas storage random-id). Never repeat that after a "
      "lost disk:\n"
      "the controller would count as the same voter, but has forgotten its "
      "votes.\n"
      "Example: barnabas storage format --config /etc/barnabas/broker.yaml\n"
      "Example: barnabas storage format /var/lib/barnabas --cluster-id ID "
      "--role controller --node-id 1 --voter 1@localhost:9293";
  command.writes = Writes{.dry_run = true, .if_not_exists = true};
  command.flags = {
      ConfigFlag(&flags->config,
                 "The node file; BARNABAS_CFG_ variables apply too."),
      {.names = "--cluster-id",
       .value = "ID",
       .help = "Id of the cluster (barnabas storage random-id).",
       .set = SetText(&flags->cluster_id)},
      {.names = "--role",
       .value = "broker|controller",
       .help = "Role of the node (default: that of --config, or broker).",
       .set = SetChoice(&flags->role, {"broker", "controller"})},
      {.names = "--node-id",
       .value = "ID",
       .help = "Id of the node.",
       .set = SetInteger(&flags->node_id, 1, 1000000)},
      {.names = "--voter",
       .value = "ID@HOST:PORT[:DIRECTORY_ID]",
       .help = "For a controller: an initial voter; repeat the flag for each "
               "of them.",
       .set = AddText(&flags->voters)},
      {.names = "--join",
       .help = "For a controller that joins later, with barnabas quorum add.",
       .set = SetSwitch(&flags->join)},
      {.value = "N",
       .help = "Level of the feature \"metadata\", for tests.",
       .set = SetInteger(&flags->metadata_level, 1, quorum::kMetadataLevelMax),
       .hidden_names = "--metadata-level"},
      {.names = "--ignore-formatted",
       .help = "Accept a directory that is already formatted.",
       .set = SetSwitch(&flags->ignore_formatted)},
  };
  command.arguments = {{.name = "DIR",
                        .help = "The data directory, unless --config is given.",
                        .min = 0,
                        .set = SetText(&flags->directory),
                        .completes = CompletionKind::kFile}};
  command.run = [flags](Session& session) {
    return RunFormat(session, *flags);
  };
  return command;
}

}  // namespace barnabas::cli
