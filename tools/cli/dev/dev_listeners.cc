#include "tools/cli/dev/dev_listeners.h"

#include <algorithm>
#include <cstdint>

namespace barnabas::cli {
namespace {

constexpr char kLoopback[] = "127.0.0.1";
constexpr int32_t kNetworkPort = 19292;
constexpr int32_t kNetworkKafkaPort = 19092;
constexpr int32_t kUsualSchemasPort = 8081;

config::HostPort Reachable(const config::HostPort& bind) {
  return bind.IsWildcard() ? config::HostPort{kLoopback, bind.port} : bind;
}

std::vector<DevListener> BoundListeners(const DevCluster& cluster,
                                        const DevNode& broker) {
  const DevAddresses& addresses = cluster.addresses;
  const auto external = [&](const char* name, int32_t port,
                            const std::string& advertised) {
    const config::HostPort bind{addresses.bind, port};
    return DevListener{
        name, bind,
        config::ParseHostPort(advertised).value_or(Reachable(bind))};
  };
  const auto internal = [&](const char* name, int32_t port) {
    if (addresses.network_host.empty()) {
      return DevListener{name, {kLoopback, port}, {kLoopback, port}};
    }
    return DevListener{
        name, {addresses.bind, port}, {addresses.network_host, port}};
  };
  const int32_t first = cluster.ClientPort(broker);
  const bool usual = first == kDevPortBase;
  std::vector<DevListener> listeners = {
      external("external", first, addresses.advertised),
      internal("client", usual ? kNetworkPort : first + 4)};
  if (broker.kafka_port != 0) {
    listeners.push_back(external("kafka_external", broker.kafka_port,
                                 addresses.kafka_advertised));
    listeners.push_back(
        internal("kafka", usual ? kNetworkKafkaPort : first + 5));
  }
  if (cluster.schemas)
    listeners.push_back(
        external("schemas", usual ? kUsualSchemasPort : first + 6, ""));
  return listeners;
}

}  // namespace

std::vector<DevListener> ListenersOf(const DevCluster& cluster,
                                     const DevNode& node) {
  std::vector<DevListener> listeners;
  const auto add = [&](const char* name, const std::string& host,
                       int32_t port) {
    listeners.push_back({name, {kLoopback, port}, {host, port}});
  };
  if (!node.controller && !cluster.addresses.bind.empty()) {
    listeners = BoundListeners(cluster, node);
  } else if (!node.controller) {
    add("client", cluster.Host(), cluster.ClientPort(node));
    if (node.kafka_port != 0) add("kafka", kLoopback, node.kafka_port);
    if (cluster.schemas)
      add("schemas", kLoopback, cluster.ClientPort(node) + 4);
  }
  add("peer", cluster.Host(), cluster.PeerPort(node));
  add("http", cluster.Host(), cluster.HttpPort(node));
  return listeners;
}

std::string LocalEndpoint(const DevCluster& cluster, const DevNode& node,
                          std::string_view name) {
  for (const DevListener& listener : ListenersOf(cluster, node)) {
    if (listener.name != name) continue;
    return cluster.addresses.bind.empty() ? listener.advertised.ToString()
                                          : Reachable(listener.bind).ToString();
  }
  return "";
}

std::vector<std::string> HostsOf(const DevCluster& cluster,
                                 const DevNode& node) {
  std::vector<std::string> hosts = {"localhost", kLoopback};
  for (const DevListener& listener : ListenersOf(cluster, node)) {
    for (const std::string& host :
         {listener.advertised.host, Reachable(listener.bind).host}) {
      if (std::ranges::count(hosts, host) == 0) hosts.push_back(host);
    }
  }
  return hosts;
}

}  // namespace barnabas::cli
