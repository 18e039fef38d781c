// DevState: the state of the local clusters of `barnabas dev`.
//
// DATA/cluster.json contains the cluster id, the first port, and the nodes with
// slots and process ids. A second file beside the default data directory
// contains the path of the cluster that was started last, and whether it was
// stopped, so that stop, status, kill, resume and purge need no flags. Both are
// replaced atomically.
//
// A node in slot s listens on port_base + 10 s (clients), + 1 (peers), + 2
// (HTTP), + 3 (Kafka's protocol; the first broker may have another port) and
// + 4 (schema registry).
// Brokers have the first slots. A process id is used only together with
// its start time, so another process with the same id never gets a signal.
//
// Errors: DIRECTORY_UNUSABLE; INVALID_REQUEST for a file of another program;
// NotFound from LoadRunning if there is no cluster.
#ifndef BARNABAS_TOOLS_CLI_DEV_DEV_STATE_H_
#define BARNABAS_TOOLS_CLI_DEV_DEV_STATE_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace barnabas::cli {

inline constexpr int32_t kDevPortBase = 9292;
// The port at which Kafka's clients expect a broker by default.
inline constexpr int32_t kUsualKafkaPort = 9092;

// Names the data directory of the cluster that `dev kill` and others address.
inline constexpr char kDevDataVariable[] = "BARNABAS_DEV_DATA";

// How clients outside a container reach the only broker of `dev run`. All
// fields are empty without --bind.
struct DevAddresses {
  // The host of the listeners "external" and "kafka_external".
  std::string bind;
  // What these listeners advertise; empty for the address that they bind.
  std::string advertised;
  std::string kafka_advertised;
  // The host that the listeners "client" and "kafka" advertise. If it is empty,
  // they stay on loopback.
  std::string network_host;
};

struct DevNode {
  int32_t id = 0;
  bool controller = false;
  int32_t slot = 0;
  // The directory id of a controller that is an initial voter. It is selected
  // before any directory is formatted, because all of them must contain it.
  // Empty for a controller that joins later.
  std::string directory_id;
  // 0 if not running.
  int64_t pid = 0;
  // Start time from /proc, in clock ticks after boot.
  int64_t start_ticks = 0;
  // The port of the Kafka listener; 0 if the node has none.
  int32_t kafka_port = 0;
  // Whether `dev kill` has ended this process of `dev run`.
  bool killed = false;

  std::string Role() const { return controller ? "controller" : "broker"; }
  // For example "127.0.0.1:9092", or empty.
  std::string KafkaAddress() const;
};

struct DevCluster {
  std::string data;
  std::string cluster_id;
  int32_t port_base = kDevPortBase;
  // Bytes between two snapshots of controllers; 0 for the default.
  int64_t snapshot_bytes = 0;
  // Number of racks over which brokers are distributed; 0 for none.
  int32_t racks = 0;
  // Level of the feature "metadata" with which it is formatted; 0 for the
  // default.
  int32_t metadata_level = 0;
  // Whether all listeners require TLS and client certificates.
  bool tls = false;
  // Whether the certificate of the context is an administrator, and brokers
  // take a password instead of a certificate. It implies `tls`.
  bool secure = false;
  // Whether the feature level permits passwords and access rules. Earlier
  // brokers refuse a node file with the section "authentication".
  bool access = false;
  // Whether brokers get a Kafka listener when they start. It is false until the
  // feature level permits one, because earlier brokers refuse such a node file.
  bool kafka = false;
  // The same for the REST API of the schema registry.
  bool schemas = false;
  // The same for the shared object store.
  bool remote = false;
  // The first broker's Kafka port if the user has chosen it, or else 0.
  int32_t chosen_kafka_port = 0;
  // Whether `dev run` started the cluster last.
  bool foreground = false;
  // Whether that run has completed its start, including the topics.
  bool ready = false;
  DevAddresses addresses;
  std::vector<DevNode> nodes;

  // A container may have no hosts file, so `dev run` uses no name.
  std::string Host() const { return foreground ? "127.0.0.1" : "localhost"; }
  std::string Address(int32_t port) const {
    return Host() + ":" + std::to_string(port);
  }
  // The command that hints name.
  std::string StartCommand() const {
    return foreground ? "barnabas dev run" : "barnabas dev start";
  }
  int32_t ClientPort(const DevNode& node) const {
    return port_base + 10 * node.slot;
  }
  int32_t PeerPort(const DevNode& node) const { return ClientPort(node) + 1; }
  int32_t HttpPort(const DevNode& node) const { return ClientPort(node) + 2; }
  // For example "rack-1", or empty.
  std::string RackOf(const DevNode& node) const;
  std::string Folder(const DevNode& node) const {
    return data + "/" + node.Role() + "-" + std::to_string(node.id);
  }
  std::string LogFile(const DevNode& node) const {
    return Folder(node) + "/log.txt";
  }
  // Returns nullptr if there is no such node.
  DevNode* Find(int32_t id);
  // Addresses of all brokers, for clients.
  std::vector<std::string> Bootstrap() const;
  // The Kafka addresses of all brokers, separated by commas, or empty.
  std::string KafkaBootstrap() const;
  // The URL of the registry on a broker, or on the first one. It may be empty.
  std::string SchemaRegistryUrl(const DevNode& node) const;
  std::string SchemaRegistryUrl() const;
};

using DevEnvironment =
    std::function<std::optional<std::string>(const std::string&)>;

// $XDG_DATA_HOME/barnabas/dev or ~/.local/share/barnabas/dev.
std::string DefaultDevData(const DevEnvironment& environment);

// Returns the cluster in a data directory, or nullopt.
absl::StatusOr<std::optional<DevCluster>> LoadCluster(const std::string& data);
absl::Status SaveCluster(const DevCluster& cluster);
// Saves one node, and keeps what other commands have saved about the others.
absl::Status SaveNode(const DevCluster& cluster, const DevNode& node);
// Deletes DATA/cluster.json, and also DATA if it is then empty.
absl::Status DeleteCluster(const DevCluster& cluster);

// The file that `dev run` locks while it uses the directory `data`.
std::string RunLockFile(const std::string& data);

// Returns a unique text for a directory: absolute, without ".", ".." and a
// slash at the end.
std::string DataDirectory(const std::string& text);

// Returns the cluster that was started and not stopped, or NotFound (exit 4).
absl::StatusOr<DevCluster> LoadRunning(const DevEnvironment& environment);
// Returns the cluster of BARNABAS_DEV_DATA, or without that variable the result
// of LoadRunning.
absl::StatusOr<DevCluster> LoadAddressed(const DevEnvironment& environment);
absl::Status SetRunning(const DevEnvironment& environment,
                        const std::string& data);
absl::Status SetStopped(const DevEnvironment& environment,
                        const std::string& data);

// The data directory that was started last, whether it is running or not. Empty
// if there is none, or if its data was purged.
absl::StatusOr<std::string> LastStarted(const DevEnvironment& environment);
absl::Status ForgetLastStarted(const DevEnvironment& environment);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_DEV_DEV_STATE_H_
