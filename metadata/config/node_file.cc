#include "metadata/config/node_file.h"

#include <algorithm>
#include <cstdint>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "metadata/config/address.h"
#include "metadata/config/authentication.h"
#include "metadata/config/message_yaml.h"
#include "proto/types/error.h"
#include "proto/types/text.h"
#include "proto/types/units.h"
#include "proto/types/uuid.h"

namespace barnabas::config {
namespace {

// Entries of the metadata log between two snapshots.
constexpr int64_t kSnapshotBytes = 8 * kMiB;
constexpr int32_t kNodeIdMax = 1000 * 1000;
constexpr int32_t kKafkaPort = 9092;
constexpr int32_t kSchemasPort = 8081;
constexpr int32_t kVerbosityMax = 9;
constexpr std::string_view kVariablePrefix = "BARNABAS_CFG_";

// An error may quote the password in remote.proxy.
std::string WithoutLogins(std::string text) {
  // A misspelt assignment may lack the scheme.
  const size_t key_end = text.find_first_of(" :=", text.find("remote.prox"));
  const size_t login_end = text.rfind('@');
  if (login_end != std::string::npos && key_end < login_end &&
      text.find("://", key_end) > login_end)
    text.replace(key_end + 1, login_end - key_end - 1, "***");
  for (size_t at = text.find("://"); at != std::string::npos;
       at = text.find("://", at + 1)) {
    const size_t end = text.rfind('@', text.find("://", at + 1));
    if (end != std::string::npos && end > at)
      text.replace(at + 3, end - at - 3, "***");
  }
  return text;
}

// Collects errors, which contain the file name and the key.
class Faults {
 public:
  explicit Faults(const std::string& file) : file_(file) {}

  std::vector<std::string>& list() { return list_; }
  void Add(const std::string& what) {
    list_.push_back(absl::StrCat(file_, ": ", what));
  }
  absl::Status Finish(std::string_view program) const {
    if (list_.empty()) return absl::OkStatus();
    std::string text;
    if (list_.size() > 1) text = absl::StrCat(list_.size(), " faults: ");
    absl::StrAppend(
        &text, absl::StrJoin(list_, "; ",
                             [](std::string* out, const std::string& fault) {
                               out->append(WithoutLogins(fault));
                             }));
    return MakeError(
        ErrorCode::kInvalidNodeFile, text,
        AsStd(absl::StrCat("correct the file, or set the keys ", "to ",
                           AsAbsl(program), " with --set key=value")));
  }

 private:
  const std::string& file_;
  std::vector<std::string> list_;
};

// Sets the id from `id_base`, if there is one, and checks it.
template <typename Node>
void CheckNodeId(const std::string& host_name, Node& node, Faults& faults) {
  int64_t id = node.id();
  if (node.has_id_base()) {
    if (id != 0)
      return faults.Add("\"node.id\" and \"node.id_base\" are both set");
    const std::string host = host_name.substr(0, host_name.find('.'));
    int32_t ordinal = 0;
    if (!absl::SimpleAtoi(host.substr(host.find_last_not_of("0123456789") + 1),
                          &ordinal)) {
      return faults.Add(
          absl::StrCat("\"node.id_base\" needs a host name that ends in a "
                       "number, like \"broker-0\", but it is \"",
                       host, "\""));
    }
    id = int64_t{node.id_base()} + ordinal;
  } else if (id == 0) {
    return faults.Add("\"node.id\" is missing");
  }
  if (id < 1 || id > kNodeIdMax) {
    return faults.Add(absl::StrCat(
        node.has_id_base() ? "\"node.id_base\" plus the number in the host name"
                           : "\"node.id\"",
        " is ", id, ", not in 1…", kNodeIdMax));
  }
  node.set_id(static_cast<int32_t>(id));
}

// A server runs as another user than the one who has written its file, so "~"
// has no clear meaning.
void CheckPath(const std::string& key, const std::string& path,
               Faults& faults) {
  if (!path.starts_with('~')) return;
  faults.Add(absl::StrCat("\"", key, "\" is \"", path,
                          "\", but ~ is not expanded here: write the whole "
                          "path, or \"./",
                          path, "\" for a folder with this name"));
}

void CheckTlsChoice(const std::string& key, const std::string& value,
                    const std::vector<std::string>& choices, Faults& faults) {
  if (value.empty() || std::count(choices.begin(), choices.end(), value) > 0)
    return;
  faults.Add(absl::StrCat("\"", key, "\" is \"", value, "\", not one of ",
                          absl::StrJoin(choices, ", ")));
}

// Applies the defaults of TLS. Returns whether listeners may leave loopback.
template <typename Config>
bool CheckTls(Config& config, Faults& faults) {
  const v1::NodeListeners& listeners = config.listeners();
  if (listeners.peer().has_tls() || listeners.http().has_tls()) {
    faults.Add(
        "only the listeners for clients can have their own \"tls\", not "
        "\"listeners.peer\" or \"listeners.http\"");
  }
  if (!config.has_tls() && !listeners.client().has_tls() &&
      !listeners.external().has_tls() && !listeners.kafka().has_tls() &&
      !listeners.kafka_external().has_tls() && !listeners.schemas().has_tls())
    return config.insecure();
  const bool own_tls = config.has_tls();
  v1::NodeTls& tls = *config.mutable_tls();
  if (tls.folder().empty())
    faults.Add(absl::StrCat("\"tls.folder\" is missing",
                            own_tls
                                ? ""
                                : ": a listener with its own \"tls\" needs "
                                  "that of the node too, at the top level"));
  CheckPath("tls.folder", tls.folder(), faults);
  if (tls.mode().empty()) tls.set_mode("require");
  if (tls.client_certificates().empty()) tls.set_client_certificates("require");
  CheckTlsChoice("tls.mode", tls.mode(), {"allow", "prefer", "require"},
                 faults);
  CheckTlsChoice("tls.client_certificates", tls.client_certificates(),
                 {"require", "optional"}, faults);
  CheckTlsChoice("tls.principal", tls.principal(), {"subject", "common_name"},
                 faults);
  return config.insecure() || tls.mode() == "require";
}

// Applies the defaults of a listener and checks it.
void CheckListener(const std::string& key, const std::string& address,
                   bool remote, v1::ListenerConfig& listener, Faults& faults) {
  CheckTlsChoice(key + ".tls.client_certificates",
                 listener.tls().client_certificates(), {"require", "optional"},
                 faults);
  if (listener.bind().empty()) listener.set_bind(address);
  const std::optional<HostPort> bind = ParseHostPort(listener.bind());
  if (!bind.has_value()) {
    return faults.Add(absl::StrCat("\"", key, ".bind\" is \"", listener.bind(),
                                   "\", not host:port"));
  }
  if (!bind->IsLoopback() && !remote) {
    faults.Add(absl::StrCat("\"", key, ".bind\" is ", listener.bind(),
                            ": connections are not encrypted, so an address "
                            "other than loopback requires \"insecure: true\", "
                            "or \"tls\" with the mode \"require\""));
  }
  if (listener.advertised().empty()) {
    if (bind->IsWildcard()) {
      return faults.Add(absl::StrCat(
          "\"", key, ".advertised\" is missing: ", "clients cannot connect to ",
          listener.bind()));
    }
    return listener.set_advertised(listener.bind());
  }
  const std::optional<HostPort> advertised =
      ParseHostPort(listener.advertised());
  if (!advertised.has_value() || advertised->IsWildcard() ||
      (advertised->port == 0 && bind->port != 0)) {
    faults.Add(absl::StrCat(
        "\"", key, ".advertised\" is \"", listener.advertised(),
        "\", not an address to which clients can connect (host:port)"));
  }
}

// Fills a listener without `bind`: the hosts of the client listener, with
// `port`.
void FollowClientListener(const v1::ListenerConfig& client, int32_t port,
                          v1::ListenerConfig& listener) {
  if (!listener.bind().empty()) return;
  const std::optional<HostPort> bind = ParseHostPort(client.bind());
  const std::optional<HostPort> advertised = ParseHostPort(client.advertised());
  // The error is reported for the client listener.
  if (!bind.has_value() || !advertised.has_value()) return;
  listener.set_bind(HostPort{bind->host, port}.ToString());
  if (listener.advertised().empty()) {
    listener.set_advertised(HostPort{advertised->host, port}.ToString());
  }
}

// A listener for HTTP on all addresses advertises the host of `main`.
void AdvertiseHostOf(const v1::ListenerConfig& main, v1::ListenerConfig& http) {
  const std::optional<HostPort> bind = ParseHostPort(http.bind());
  const std::optional<HostPort> node = ParseHostPort(main.advertised());
  if (http.advertised().empty() && bind.has_value() && bind->IsWildcard() &&
      node.has_value()) {
    http.set_advertised(HostPort{node->host, bind->port}.ToString());
  }
}

// The HTTP listener carries no records, so it may leave loopback without TLS.
void CheckHttpListener(const v1::ListenerConfig& main, v1::ListenerConfig& http,
                       Faults& faults) {
  AdvertiseHostOf(main, http);
  CheckListener("listeners.http", "127.0.0.1:9294", /*remote=*/true, http,
                faults);
}

void CheckDistinctPorts(const v1::NodeListeners& listeners, Faults& faults) {
  std::set<std::string> seen;
  for (const v1::ListenerConfig* listener :
       {&listeners.client(), &listeners.peer(), &listeners.http(),
        &listeners.external(), &listeners.kafka(), &listeners.kafka_external(),
        &listeners.schemas()}) {
    const std::optional<HostPort> bind = ParseHostPort(listener->bind());
    if (!bind.has_value() || bind->port == 0) continue;
    if (!seen.insert(listener->bind()).second) {
      faults.Add(absl::StrCat("two listeners bind to ", listener->bind()));
    }
  }
}

// Returns the ids in the list.
std::set<int32_t> CheckCluster(const v1::NodeCluster& cluster, Faults& faults) {
  const std::optional<Uuid> id = Uuid::Parse(cluster.id());
  if (cluster.id().empty()) {
    faults.Add("\"cluster.id\" is missing");
  } else if (!id.has_value() || id->IsNil()) {
    faults.Add(absl::StrCat("\"cluster.id\" is \"", cluster.id(),
                            "\", not 22 characters of "
                            "`barnabas storage random-id`"));
  }
  std::set<int32_t> ids;
  for (const std::string& text : cluster.controllers()) {
    const std::optional<ControllerAddress> address =
        ParseControllerAddress(text);
    if (!address.has_value()) {
      faults.Add(absl::StrCat("\"cluster.controllers\" has \"", text,
                              "\", not ID@HOST:PORT"));
    } else if (!ids.insert(address->id.value()).second) {
      faults.Add(absl::StrCat("\"cluster.controllers\" names controller ",
                              address->id.value(), " twice"));
    }
  }
  return ids;
}

void CheckLog(const v1::NodeLog& log, Faults& faults) {
  CheckPath("log.directory", log.directory(), faults);
  CheckPath("log.audit_file", log.audit_file(), faults);
  if (log.verbosity() < 0 || log.verbosity() > kVerbosityMax) {
    faults.Add(absl::StrCat("\"log.verbosity\" is ", log.verbosity(),
                            ", not in 0…", kVerbosityMax));
  }
}

void CheckAuthentication(const v1::NodeAuthentication& section,
                         Faults& faults) {
  for (const std::string& fault : AuthenticationFaults(section))
    faults.Add(fault);
  for (int i = 0; i < section.issuers_size(); ++i) {
    const v1::TokenIssuer& issuer = section.issuers(i);
    CheckPath(KeyOfIssuer(i, "keys_file"), issuer.keys_file(), faults);
    CheckPath(KeyOfIssuer(i, "ca_file"), issuer.ca_file(), faults);
    CheckPath(KeyOfIssuer(i, "bearer_file"), issuer.bearer_file(), faults);
  }
}

// The HTTP listener takes no passwords or tokens, so it keeps its default.
void MakeCertificatesOptional(v1::NodeListeners& listeners) {
  const auto change = [](v1::ListenerConfig* listener) {
    if (listener->tls().client_certificates().empty())
      listener->mutable_tls()->set_client_certificates("optional");
  };
  change(listeners.mutable_client());
  if (listeners.has_external()) change(listeners.mutable_external());
  if (listeners.has_kafka()) change(listeners.mutable_kafka());
  if (listeners.has_kafka_external())
    change(listeners.mutable_kafka_external());
  if (listeners.has_schemas()) change(listeners.mutable_schemas());
}

void CheckSnapshots(v1::ControllerSnapshots& snapshots, Faults& faults) {
  if (snapshots.bytes() == 0) snapshots.set_bytes(kSnapshotBytes);
  if (snapshots.bytes() < 0) {
    faults.Add(absl::StrCat("\"snapshots.bytes\" is ", snapshots.bytes(),
                            ", not above 0"));
  }
}

bool Merge(const NodeFile& file, google::protobuf::Message& message,
           Faults& faults) {
  if (!MergeYaml(file.name, file.text, message, faults.list())) return false;
  for (const std::string& assignment : file.overrides) {
    MergeOverride(assignment, message, faults.list());
  }
  return true;
}

template <typename Config>
NodeClusterAccess AccessOf(const NodeFile& file, Faults& faults) {
  Config config;
  if (!Merge(file, config, faults)) return {};
  CheckCluster(config.cluster(), faults);
  CheckTls(config, faults);
  // A tool may run on a host whose name does not give the id.
  Faults of_id(file.name);
  CheckNodeId(file.host_name, *config.mutable_node(), of_id);
  return {config.cluster(), config.tls(),
          of_id.list().empty() ? config.node().id() : 0};
}

}  // namespace

absl::StatusOr<NodeClusterAccess> ParseNodeCluster(const NodeFile& file) {
  Faults of_controller(file.name);
  NodeClusterAccess access =
      AccessOf<v1::ControllerNodeConfig>(file, of_controller);
  if (of_controller.list().empty()) return access;
  Faults of_broker(file.name);
  access = AccessOf<v1::BrokerNodeConfig>(file, of_broker);
  if (of_broker.list().empty()) return access;
  return of_broker.list().size() < of_controller.list().size()
             ? of_broker.Finish("barnabas-broker")
             : of_controller.Finish("barnabas-controller");
}

namespace {

void CheckRemote(const v1::NodeRemote& remote, Faults& faults) {
  if (remote.url().starts_with("s3://")) {
    if (remote.credentials().empty())
      faults.Add(
          "\"remote.credentials\" is missing: name file:PATH, environment, "
          "web_identity, container or instance");
  } else if (remote.url().find("://") != std::string::npos) {
    faults.Add(
        "\"remote.url\" must be s3://BUCKET/PREFIX or the path of a folder; "
        "the URL of a server belongs in \"remote.endpoint\"");
  } else if (!(remote.endpoint() + remote.region() + remote.credentials() +
               remote.ca_file() + remote.proxy() + remote.addressing() +
               remote.sse() + remote.sse_kms_key_id())
                  .empty()) {
    faults.Add(
        "\"remote\" has settings of a bucket, but \"remote.url\" does not "
        "begin with s3://");
  } else if (!remote.url().empty()) {
    CheckPath("remote.url", remote.url(), faults);
  }
}

}  // namespace

absl::StatusOr<v1::BrokerNodeConfig> ParseBrokerNode(const NodeFile& file) {
  v1::BrokerNodeConfig config;
  Faults faults(file.name);
  if (!Merge(file, config, faults)) return faults.Finish("barnabas-broker");
  CheckNodeId(file.host_name, *config.mutable_node(), faults);
  if (config.has_authentication()) {
    CheckAuthentication(config.authentication(), faults);
    if (config.has_tls() && config.tls().client_certificates().empty())
      MakeCertificatesOptional(*config.mutable_listeners());
  }
  const bool remote = CheckTls(config, faults);
  if (config.node().data_dirs_size() != 1 ||
      config.node().data_dirs(0).empty()) {
    faults.Add(absl::StrCat("\"node.data_dirs\" names ",
                            config.node().data_dirs_size(),
                            " directories; exactly one is supported"));
  }
  for (const std::string& path : config.node().data_dirs()) {
    CheckPath("node.data_dirs", path, faults);
  }
  constexpr int32_t kDataLoopsMax = 64;
  if (const int32_t loops = config.node().data_loops();
      config.node().has_data_loops() && (loops < 1 || loops > kDataLoopsMax)) {
    faults.Add(absl::StrCat("\"node.data_loops\" is ", loops, "; use 1 to ",
                            kDataLoopsMax,
                            ", or leave it out to follow the processors"));
  }
  const std::set<int32_t> controllers = CheckCluster(config.cluster(), faults);
  if (config.cluster().controllers_size() == 0) {
    faults.Add("\"cluster.controllers\" is missing: name at least one");
  }
  if (controllers.count(config.node().id()) != 0) {
    faults.Add(absl::StrCat("\"node.id\" ", config.node().id(),
                            " belongs to a controller; brokers and controllers "
                            "need different ids"));
  }
  v1::NodeListeners& listeners = *config.mutable_listeners();
  CheckListener("listeners.client", "127.0.0.1:9292", remote,
                *listeners.mutable_client(), faults);
  // The kernel chooses the port, because that of controllers could be in use on
  // the same host.
  FollowClientListener(listeners.client(), 0, *listeners.mutable_peer());
  CheckListener("listeners.peer", "127.0.0.1:0", remote,
                *listeners.mutable_peer(), faults);
  if (listeners.has_external()) {
    CheckListener("listeners.external", "", remote,
                  *listeners.mutable_external(), faults);
  }
  if (listeners.has_kafka()) {
    FollowClientListener(listeners.client(), kKafkaPort,
                         *listeners.mutable_kafka());
    CheckListener("listeners.kafka",
                  HostPort{"127.0.0.1", kKafkaPort}.ToString(), remote,
                  *listeners.mutable_kafka(), faults);
  }
  if (listeners.has_kafka_external()) {
    CheckListener("listeners.kafka_external", "", remote,
                  *listeners.mutable_kafka_external(), faults);
  }
  if (listeners.has_schemas()) {
    FollowClientListener(listeners.client(), kSchemasPort,
                         *listeners.mutable_schemas());
    AdvertiseHostOf(listeners.client(), *listeners.mutable_schemas());
    CheckListener("listeners.schemas",
                  HostPort{"127.0.0.1", kSchemasPort}.ToString(), remote,
                  *listeners.mutable_schemas(), faults);
  }
  CheckHttpListener(listeners.client(), *listeners.mutable_http(), faults);
  CheckDistinctPorts(listeners, faults);
  CheckLog(config.log(), faults);
  CheckRemote(config.remote(), faults);
  const absl::Status status = faults.Finish("barnabas-broker");
  if (!status.ok()) return status;
  return config;
}

absl::StatusOr<v1::ControllerNodeConfig> ParseControllerNode(
    const NodeFile& file) {
  v1::ControllerNodeConfig config;
  Faults faults(file.name);
  if (!Merge(file, config, faults)) return faults.Finish("barnabas-controller");
  CheckNodeId(file.host_name, *config.mutable_node(), faults);
  const bool remote = CheckTls(config, faults);
  if (config.node().data_dir().empty()) {
    faults.Add("\"node.data_dir\" is missing");
  }
  CheckPath("node.data_dir", config.node().data_dir(), faults);
  CheckCluster(config.cluster(), faults);
  if (config.listeners().has_client()) {
    faults.Add(
        "\"listeners.client\" is only for brokers; a controller uses "
        "\"listeners.peer\" for clients");
  }
  v1::NodeListeners& listeners = *config.mutable_listeners();
  CheckListener("listeners.peer", "127.0.0.1:9293", remote,
                *listeners.mutable_peer(), faults);
  if (listeners.has_external())
    faults.Add("\"listeners.external\" is only for brokers");
  if (listeners.has_kafka() || listeners.has_kafka_external())
    faults.Add(
        "\"listeners.kafka\" and \"listeners.kafka_external\" are only for "
        "brokers");
  if (listeners.has_schemas())
    faults.Add("\"listeners.schemas\" is only for brokers");
  CheckHttpListener(listeners.peer(), *listeners.mutable_http(), faults);
  CheckDistinctPorts(listeners, faults);
  CheckLog(config.log(), faults);
  CheckSnapshots(*config.mutable_snapshots(), faults);
  const absl::Status status = faults.Finish("barnabas-controller");
  if (!status.ok()) return status;
  return config;
}

std::optional<std::string> OverrideOfVariable(std::string_view variable,
                                              std::string_view value) {
  if (variable.substr(0, kVariablePrefix.size()) != kVariablePrefix) {
    return std::nullopt;
  }
  const std::string name =
      absl::AsciiStrToLower(AsAbsl(variable.substr(kVariablePrefix.size())));
  if (name.empty()) return std::nullopt;
  return absl::StrCat(absl::StrReplaceAll(name, {{"__", "."}}), "=",
                      AsAbsl(value));
}

NodeFile WithVariables(
    NodeFile file,
    const std::vector<std::pair<std::string, std::string>>& variables) {
  if (file.name.empty()) file.name = "the command line";
  std::vector<std::string> overrides;
  for (const auto& [variable, value] : variables) {
    std::optional<std::string> setting = OverrideOfVariable(variable, value);
    if (setting.has_value()) overrides.push_back(*std::move(setting));
  }
  overrides.insert(overrides.end(), file.overrides.begin(),
                   file.overrides.end());
  file.overrides = std::move(overrides);
  return file;
}

}  // namespace barnabas::config
