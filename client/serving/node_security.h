// NodeSecurity: the TLS of one broker or controller, from its node file.
//
// It provides the settings for listeners and channels. Its thread reads the
// certificate folders every second, and logs what has changed. Without `tls` in
// the node file, everything uses plaintext and there is no thread.
//
// Open fails with INVALID_NODE_FILE if the files cannot be used. Thread-safe.
#ifndef BARNABAS_CLIENT_SERVING_NODE_SECURITY_H_
#define BARNABAS_CLIENT_SERVING_NODE_SECURITY_H_

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "barnabas/v1/config.pb.h"
#include "client/rpc/channel_tls.h"
#include "client/serving/gate.h"
#include "client/serving/listener.h"
#include "storage/env/http_server.h"
#include "storage/env/metrics.h"
#include "storage/env/system_clock.h"
#include "storage/env/thread_event_loop.h"
#include "storage/env/tls/certificate_source.h"

namespace barnabas::rpc {

class NodeSecurity {
 public:
  // The arguments are parts of a validated node file.
  static absl::StatusOr<std::unique_ptr<NodeSecurity>> Open(
      const v1::NodeTls& tls, const v1::NodeListeners& listeners,
      const std::string& cluster_id, int32_t node_id);
  ~NodeSecurity();

  ListenerSecurity ForListener(const v1::ListenerConfig& listener) const;
  void SecureHttp(env::HttpServer::Options* options) const;
  // For ChannelPools that connect to peer listeners, and to the client
  // listeners of brokers. Null for plaintext.
  std::shared_ptr<ChannelTls> to_peers() const { return to_peers_; }
  std::shared_ptr<ChannelTls> to_clients() const { return to_clients_; }

  // Says which files are refused or which certificate expires soon. Empty if
  // all is well.
  std::string Fault() const;
  void RegisterMetrics(env::Registry* registry) const;

 private:
  NodeSecurity(const v1::NodeTls& tls, const std::string& cluster_id)
      : tls_(tls), cluster_id_(cluster_id) {}

  const std::string& FolderOf(const v1::ListenerConfig& listener) const;
  absl::Status OpenFolders(const v1::NodeListeners& listeners, int32_t node_id);
  void Reload();

  const v1::NodeTls tls_;
  const std::string cluster_id_;
  const env::SystemClock clock_;

  // Constant after Open.
  std::map<std::string, std::shared_ptr<tls::CertificateSource>> folders_;
  // If the client listener has its own folder: the certificate of the node, and
  // the CAs that may vouch for that listener on other brokers.
  std::shared_ptr<tls::CertificateSource> client_trust_;
  std::shared_ptr<ChannelTls> to_peers_;
  std::shared_ptr<ChannelTls> to_clients_;

  std::string logged_fault_;
  std::unique_ptr<env::ThreadEventLoop> loop_;
};

}  // namespace barnabas::rpc

#endif  // BARNABAS_CLIENT_SERVING_NODE_SECURITY_H_
