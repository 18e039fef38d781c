// Admission: turns the credentials of a gRPC call into a Caller, and checks
// what the call's declared right permits to check before its handler.
//
// A password or token takes precedence over the certificate, and an invalid one
// is refused. Only a node on a peer listener may name another caller. A
// plaintext peer listener takes everybody for a node. Each listener has one
// object. Thread-safe, and never blocks.
#ifndef BARNABAS_CLIENT_SERVING_ACCESS_ADMISSION_H_
#define BARNABAS_CLIENT_SERVING_ACCESS_ADMISSION_H_

#include <grpcpp/server_context.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "barnabas/v1/access.pb.h"
#include "client/serving/access/access_recorder.h"
#include "metadata/access/rules.h"
#include "storage/env/net/peer_certificate.h"

namespace barnabas::rpc {

struct WebRequest;

// The newest rules that a node has.
struct KnownRules {
  std::shared_ptr<const access::Rules> rules;
  // A retriable error if the node has not caught up since its start.
  absl::Status current;
  // NOT_CONTROLLER on a controller that does not lead.
  absl::Status active = {};
};

class Admission {
 public:
  using Done = absl::AnyInvocable<void(absl::Status)>;

  struct Options {
    // "client", "external" or "peer"
    std::string listener;
    std::string cluster_id;
    // Brokers forward some calls, and their handlers wait for metadata.
    bool broker = false;
    bool common_name = false;
    bool anonymous = true;
    AccessRecorder* recorder = nullptr;
    std::function<KnownRules()> rules;
    // The members below are only for the client listeners of brokers. Delayed
    // calls continue on `loop`.
    env::EventLoop* loop = nullptr;
    // Checks the header `authorization` of a caller at a host. May be null.
    std::function<void(std::string_view, const std::string&,
                       absl::AnyInvocable<void(absl::StatusOr<access::Login>)>)>
        authenticate = nullptr;
    // Counts a request for the quota, and returns how long it must wait.
    std::function<absl::StatusOr<absl::Duration>(const access::Caller&)>
        charge = nullptr;
    std::function<std::string()> peer_endpoint = nullptr;
  };

  explicit Admission(Options options) : options_(std::move(options)) {}

  // Fills `caller`, and then calls `done` once, at once or on the loop. All
  // arguments stay valid until then.
  void Identify(const grpc::ServerContextBase& call, const v1::Right& right,
                access::Caller* caller, Done done);
  // The same for a request of HTTP.
  void IdentifyWeb(const WebRequest& request, access::Caller* caller,
                   Done done);
  // Checks a right on the cluster, and whether the node can check the others.
  // `request` is null for streams.
  absl::Status Authorize(const v1::Right& right,
                         const google::protobuf::Message* request,
                         access::Caller* caller) const;

 private:
  static constexpr size_t kCertificatesMax = 10'000;

  bool IsPeerListener() const { return options_.listener == "peer"; }
  // Uses the certificate, and the header in which a node names the caller.
  absl::Status IdentifyConnection(const grpc::ServerContextBase& call,
                                  const v1::Right& right,
                                  access::Caller* caller);
  // Continues with the password or token. `status` is the result so far.
  void LogIn(absl::Status status, std::optional<std::string_view> credential,
             const v1::Right& right, access::Caller* caller, Done done);
  absl::StatusOr<env::PeerCertificate> PeerOf(absl::string_view certificate);
  absl::Status CheckNotBlocked(const access::Caller& caller) const;
  void Throttle(const v1::Right& right, const access::Caller& caller,
                Done done) const;

  const Options options_;

  absl::Mutex mutex_;
  // By the text of the certificate.
  absl::flat_hash_map<std::string, env::PeerCertificate> peers_
      ABSL_GUARDED_BY(mutex_);
};

// Whether the cluster has neither an administrator nor a user. Everybody may
// then use the calls for recovery.
inline bool IsUnrestricted(const access::Rules& rules) {
  return rules.mode == v1::AUTHORIZATION_MODE_OFF &&
         rules.administrators == 0 && rules.users.empty();
}

absl::Status CheckIsNode(const access::Caller& caller);

}  // namespace barnabas::rpc

#endif  // BARNABAS_CLIENT_SERVING_ACCESS_ADMISSION_H_
