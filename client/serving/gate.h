// Decides who may call the services between nodes.
//
// With TLS, these services answer only to a certificate with the URI
// barnabas://CLUSTER_ID/node or barnabas://CLUSTER_ID/node/ID. The Gate checks
// that before any handler runs. A handler checks the id when the caller claims
// one. Plaintext callers pass, because a listener accepts them only while the
// cluster does not require TLS.
//
// Refusals are PERMISSION_DENIED and are logged. Thread-safe.
#ifndef BARNABAS_CLIENT_SERVING_GATE_H_
#define BARNABAS_CLIENT_SERVING_GATE_H_

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "storage/env/net/refusal_log.h"

namespace grpc {
class ServerContextBase;
}  // namespace grpc

namespace barnabas::rpc {

class Gate {
 public:
  // `services` are the full names of the services between nodes.
  Gate(std::string cluster_id, std::vector<std::string> services,
       std::shared_ptr<env::RefusalLog> refusals)
      : cluster_id_(std::move(cluster_id)),
        services_(std::move(services)),
        refusals_(std::move(refusals)) {}

  // gRPC does not tell the gate where a call comes from. The log names the
  // address of the last handshake with the same certificate.
  void OnHandshake(std::string_view certificate, const std::string& peer);

  // `path` is "/SERVICE/METHOD", and `uris` are those of `certificate`.
  absl::Status Check(std::string_view path, std::string_view certificate,
                     const std::vector<std::string>& uris);

 private:
  const std::string cluster_id_;
  const std::vector<std::string> services_;
  const std::shared_ptr<env::RefusalLog> refusals_;

  absl::Mutex mutex_;
  // By the hash of the certificate.
  absl::flat_hash_map<size_t, std::string> peers_ ABSL_GUARDED_BY(mutex_);
};

// The caller of a service between nodes. It may outlive the call.
class CallerIdentity {
 public:
  explicit CallerIdentity(const grpc::ServerContextBase* context);

  absl::Status CheckIsNode(int32_t id) const;
  // Also true for a plaintext caller.
  bool IsNodeOf(const std::string& cluster_id) const;

 private:
  bool tls_ = false;
  std::string peer_;
  std::vector<std::string> uris_;
};

inline absl::Status CheckCallerIsNode(const grpc::ServerContextBase* context,
                                      int32_t id) {
  return CallerIdentity(context).CheckIsNode(id);
}

}  // namespace barnabas::rpc

#endif  // BARNABAS_CLIENT_SERVING_GATE_H_
