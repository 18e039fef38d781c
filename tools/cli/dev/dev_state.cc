#include "tools/cli/dev/dev_state.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <system_error>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "metadata/config/address.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/env/posix_file.h"
#include "tools/cli/dev/dev_listeners.h"
#include "tools/cli/output/tree.h"

namespace barnabas::cli {
namespace {

namespace fs = std::filesystem;

constexpr char kClusterFile[] = "/cluster.json";
constexpr char kSpareFile[] = "/cluster.json.spare";
// Fields of the pointer file. Earlier versions know only the first.
constexpr char kRunning[] = "data";
constexpr char kStopped[] = "stopped";

absl::StatusOr<std::optional<std::string>> ReadText(const std::string& path) {
  std::error_code error;
  if (!fs::exists(path, error)) return std::nullopt;
  std::ifstream in(path);
  std::ostringstream text;
  text << in.rdbuf();
  if (!in) {
    return MakeError(ErrorCode::kDirectoryUnusable,
                     absl::StrCat(path, " cannot be read"),
                     "check its owner and permissions");
  }
  return text.str();
}

absl::Status WriteText(const std::string& path, const std::string& text) {
  std::error_code error;
  fs::create_directories(fs::path(path).parent_path(), error);
  const std::string temporary = path + ".new";
  {
    std::ofstream out(temporary, std::ios::trunc);
    out << text;
    out.flush();
    if (!out) {
      return MakeError(
          ErrorCode::kDirectoryUnusable,
          absl::StrCat(temporary, " cannot be written: ", std::strerror(errno)),
          "choose another directory with --data");
    }
  }
  fs::rename(temporary, path, error);
  if (error) {
    return MakeError(
        ErrorCode::kDirectoryUnusable,
        absl::StrCat(path, " cannot be replaced: ", error.message()),
        "choose another directory with --data");
  }
  return absl::OkStatus();
}

// A test may fill the disk and then kill a node, which must be recorded. A
// spare file keeps the space for that.
absl::Status WriteRunState(const std::string& data, const std::string& text) {
  const std::string spare = data + kSpareFile;
  std::error_code error;
  absl::Status status = WriteText(data + kClusterFile, text);
  if (!status.ok() && fs::remove(spare, error))
    status = WriteText(data + kClusterFile, text);
  // If there is no space for the spare file, the next call tries again.
  if (status.ok() && (fs::file_size(spare, error) == 0 || error))
    std::ofstream(spare) << text;
  return status;
}

absl::Status NotOurs(const std::string& path, const std::string& why) {
  return MakeError(
      ErrorCode::kInvalidRequest,
      absl::StrCat(path, " is not a file of `barnabas dev`: ", why),
      "choose another directory with --data");
}

std::string TextOf(const Tree& tree, std::string_view key) {
  const Tree* field = tree.Find(key);
  return field == nullptr ? "" : field->Plain();
}

int64_t NumberOf(const Tree& tree, std::string_view key) {
  int64_t number = 0;
  return absl::SimpleAtoi(TextOf(tree, key), &number) ? number : 0;
}

// A directory that was moved, or that has another path here, is not a copy.
bool IsCopyOf(const std::string& original, const std::string& data) {
  std::error_code error;
  return original != data && fs::exists(original, error) &&
         !fs::equivalent(original, data, error);
}

std::string PointerPath(const DevEnvironment& environment) {
  return DefaultDevData(environment) + "-running.json";
}

// Returns an empty object if there is no pointer file.
absl::StatusOr<Tree> ReadPointer(const DevEnvironment& environment) {
  const std::string path = PointerPath(environment);
  ASSIGN_OR_RETURN(const std::optional<std::string> text, ReadText(path));
  if (!text.has_value()) return Tree::Object();
  absl::StatusOr<Tree> tree = ParseJson(*text);
  if (!tree.ok()) return NotOurs(path, std::string(tree.status().message()));
  return tree;
}

absl::Status WritePointer(const DevEnvironment& environment, const char* field,
                          const std::string& data) {
  Tree tree = Tree::Object();
  tree.Add(field, Tree::Text(data));
  return WriteText(PointerPath(environment), ToJson(tree, true) + "\n");
}

}  // namespace

std::string DevNode::KafkaAddress() const {
  // Kafka's clients may resolve "localhost" to ::1, where nothing listens.
  return kafka_port == 0 ? "" : absl::StrCat("127.0.0.1:", kafka_port);
}

DevNode* DevCluster::Find(int32_t id) {
  for (DevNode& node : nodes) {
    if (node.id == id) return &node;
  }
  return nullptr;
}

std::string DevCluster::RackOf(const DevNode& node) const {
  if (racks == 0 || node.controller) return "";
  return absl::StrCat("rack-", node.id % racks + 1);
}

std::vector<std::string> DevCluster::Bootstrap() const {
  std::vector<std::string> endpoints;
  for (const DevNode& node : nodes) {
    if (!node.controller) {
      endpoints.push_back(LocalEndpoint(*this, node, "client"));
    }
  }
  return endpoints;
}

std::string DevCluster::SchemaRegistryUrl(const DevNode& node) const {
  const std::string endpoint = LocalEndpoint(*this, node, "schemas");
  return endpoint.empty() ? "" : (tls ? "https://" : "http://") + endpoint;
}

// Not all clients take a list of URLs.
std::string DevCluster::SchemaRegistryUrl() const {
  for (const DevNode& node : nodes) {
    if (!node.controller) return SchemaRegistryUrl(node);
  }
  return "";
}

std::string DevCluster::KafkaBootstrap() const {
  std::vector<std::string> endpoints;
  for (const DevNode& node : nodes) {
    if (node.kafka_port != 0)
      endpoints.push_back(LocalEndpoint(*this, node, "kafka"));
  }
  return absl::StrJoin(endpoints, ",");
}

std::string DefaultDevData(const DevEnvironment& environment) {
  const std::optional<std::string> data = environment("XDG_DATA_HOME");
  if (data.has_value() && !data->empty()) return *data + "/barnabas/dev";
  return environment("HOME").value_or("/root") + "/.local/share/barnabas/dev";
}

absl::StatusOr<std::optional<DevCluster>> LoadCluster(const std::string& data) {
  const std::string path = data + kClusterFile;
  ASSIGN_OR_RETURN(const std::optional<std::string> text, ReadText(path));
  if (!text.has_value()) return std::nullopt;
  const absl::StatusOr<Tree> tree = ParseJson(*text);
  if (!tree.ok()) return NotOurs(path, std::string(tree.status().message()));
  DevCluster cluster;
  cluster.data = data;
  cluster.cluster_id = TextOf(*tree, "clusterId");
  cluster.port_base = static_cast<int32_t>(NumberOf(*tree, "portBase"));
  cluster.snapshot_bytes = NumberOf(*tree, "snapshotBytes");
  cluster.racks = static_cast<int32_t>(NumberOf(*tree, "racks"));
  cluster.metadata_level =
      static_cast<int32_t>(NumberOf(*tree, "metadataLevel"));
  cluster.tls = TextOf(*tree, "tls") == "true";
  cluster.secure = cluster.tls && TextOf(*tree, "secure") == "true";
  cluster.access = TextOf(*tree, "access") == "true";
  cluster.schemas = TextOf(*tree, "schemas") == "true";
  cluster.remote = TextOf(*tree, "remote") == "true";
  cluster.chosen_kafka_port =
      static_cast<int32_t>(NumberOf(*tree, "kafkaPort"));
  bool is_copy = false;
  if (const Tree* run = tree->Find("run")) {
    is_copy = IsCopyOf(TextOf(*run, "data"), data);
    cluster.foreground = true;
    cluster.ready = TextOf(*run, "ready") == "true";
    cluster.addresses = {TextOf(*run, "bind"), TextOf(*run, "advertised"),
                         TextOf(*run, "kafkaAdvertised"),
                         TextOf(*run, "networkHost")};
  }
  const Tree* nodes = tree->Find("nodes");
  if (cluster.cluster_id.empty() || nodes == nullptr) {
    return NotOurs(path, "clusterId and nodes are missing");
  }
  for (const Tree& item : nodes->items) {
    DevNode node;
    node.id = static_cast<int32_t>(NumberOf(item, "id"));
    node.controller = TextOf(item, "role") == "controller";
    node.slot = static_cast<int32_t>(NumberOf(item, "slot"));
    node.directory_id = TextOf(item, "directoryId");
    node.pid = NumberOf(item, "pid");
    node.start_ticks = NumberOf(item, "startTicks");
    // These processes belong to the original.
    if (is_copy) node.pid = node.start_ticks = 0;
    node.killed = TextOf(item, "killed") == "true";
    if (const auto kafka = config::ParseHostPort(TextOf(item, "kafka"))) {
      node.kafka_port = kafka->port;
      cluster.kafka = true;
    }
    cluster.nodes.push_back(node);
  }
  return cluster;
}

absl::Status SaveCluster(const DevCluster& cluster) {
  Tree nodes = Tree::List();
  for (const DevNode& node : cluster.nodes) {
    Tree item = Tree::Object();
    item.Add("id", Tree::Number(node.id))
        .Add("role", Tree::Text(node.Role()))
        .Add("slot", Tree::Number(node.slot))
        .Add("directoryId", Tree::Text(node.directory_id))
        .Add("pid", Tree::Number(node.pid))
        .Add("startTicks", Tree::Number(node.start_ticks));
    if (node.kafka_port != 0)
      item.Add("kafka", Tree::Text(node.KafkaAddress()));
    if (node.killed) item.Add("killed", Tree::Bool(true));
    nodes.items.push_back(std::move(item));
  }
  Tree tree = Tree::Object();
  tree.Add("clusterId", Tree::Text(cluster.cluster_id))
      .Add("portBase", Tree::Number(cluster.port_base))
      .Add("snapshotBytes", Tree::Number(cluster.snapshot_bytes))
      .Add("racks", Tree::Number(cluster.racks))
      .Add("metadataLevel", Tree::Number(cluster.metadata_level))
      .Add("tls", Tree::Bool(cluster.tls))
      .Add("secure", Tree::Bool(cluster.secure))
      .Add("access", Tree::Bool(cluster.access))
      .Add("schemas", Tree::Bool(cluster.schemas))
      .Add("remote", Tree::Bool(cluster.remote))
      .Add("kafkaPort", Tree::Number(cluster.chosen_kafka_port))
      .Add("nodes", std::move(nodes));
  if (cluster.foreground) {
    Tree run = Tree::Object();
    run.Add("ready", Tree::Bool(cluster.ready))
        .Add("data", Tree::Text(cluster.data))
        .Add("bind", Tree::Text(cluster.addresses.bind))
        .Add("advertised", Tree::Text(cluster.addresses.advertised))
        .Add("kafkaAdvertised", Tree::Text(cluster.addresses.kafka_advertised))
        .Add("networkHost", Tree::Text(cluster.addresses.network_host));
    tree.Add("run", std::move(run));
  }
  const std::string text = ToJson(tree, true) + "\n";
  return cluster.foreground ? WriteRunState(cluster.data, text)
                            : WriteText(cluster.data + kClusterFile, text);
}

absl::Status SaveNode(const DevCluster& cluster, const DevNode& node) {
  const int lock = ::open(cluster.data.c_str(), O_RDONLY | O_CLOEXEC);
  if (lock < 0) return env::PosixError(errno, "open", cluster.data);
  absl::Status status = [&]() -> absl::Status {
    if (flock(lock, LOCK_EX) != 0)
      return env::PosixError(errno, "lock", cluster.data);
    ASSIGN_OR_RETURN(const auto saved, LoadCluster(cluster.data));
    DevCluster current = saved.value_or(cluster);
    if (DevNode* const entry = current.Find(node.id)) *entry = node;
    return SaveCluster(current);
  }();
  ::close(lock);
  return status;
}

std::string RunLockFile(const std::string& data) {
  return data + "/dev-run.lock";
}

absl::Status DeleteCluster(const DevCluster& cluster) {
  std::error_code error;
  for (const std::string& path :
       {RunLockFile(cluster.data), cluster.data + kSpareFile}) {
    fs::remove(path, error);
    if (error) return env::PosixError(error.value(), "remove", path);
  }
  if (!fs::remove(cluster.data + kClusterFile, error) && error) {
    return MakeError(ErrorCode::kDirectoryUnusable,
                     absl::StrCat(cluster.data, kClusterFile,
                                  " cannot be deleted: ", error.message()),
                     "check its owner and permissions");
  }
  // Fails if the directory is not empty, because other files are not ours.
  ::rmdir(cluster.data.c_str());
  return absl::OkStatus();
}

std::string DataDirectory(const std::string& text) {
  const fs::path path = fs::absolute(text).lexically_normal();
  return (path.has_filename() ? path : path.parent_path()).string();
}

absl::StatusOr<DevCluster> LoadRunning(const DevEnvironment& environment) {
  ASSIGN_OR_RETURN(const Tree pointer, ReadPointer(environment));
  const std::string data = TextOf(pointer, kRunning);
  if (!data.empty()) {
    ASSIGN_OR_RETURN(std::optional<DevCluster> cluster,
                     LoadCluster(DataDirectory(data)));
    if (cluster.has_value()) return *std::move(cluster);
  }
  return MakeError(ErrorCode::kBrokerNotRegistered,
                   "no local cluster was started", "barnabas dev start");
}

absl::StatusOr<DevCluster> LoadAddressed(const DevEnvironment& environment) {
  const std::string data = environment(kDevDataVariable).value_or("");
  if (data.empty()) return LoadRunning(environment);
  ASSIGN_OR_RETURN(std::optional<DevCluster> cluster,
                   LoadCluster(DataDirectory(data)));
  if (cluster.has_value()) return *std::move(cluster);
  return MakeError(
      ErrorCode::kBrokerNotRegistered,
      absl::StrCat(kDevDataVariable, " names ", data,
                   ", which contains no local cluster"),
      "check that `barnabas dev run` still runs, or unset the variable");
}

absl::Status SetRunning(const DevEnvironment& environment,
                        const std::string& data) {
  return WritePointer(environment, kRunning, data);
}

absl::Status SetStopped(const DevEnvironment& environment,
                        const std::string& data) {
  return WritePointer(environment, kStopped, data);
}

absl::StatusOr<std::string> LastStarted(const DevEnvironment& environment) {
  ASSIGN_OR_RETURN(const Tree pointer, ReadPointer(environment));
  std::string data = TextOf(pointer, kRunning);
  if (data.empty()) data = TextOf(pointer, kStopped);
  return data.empty() ? data : DataDirectory(data);
}

absl::Status ForgetLastStarted(const DevEnvironment& environment) {
  std::error_code error;
  fs::remove(PointerPath(environment), error);
  if (!error) return absl::OkStatus();
  return MakeError(ErrorCode::kDirectoryUnusable,
                   absl::StrCat(PointerPath(environment),
                                " cannot be removed: ", error.message()),
                   "check its owner and permissions");
}

}  // namespace barnabas::cli
