// NodeCaller: makes a blocking call on any node that answers.
//
// It tries the given nodes in turn. If a node returns an error that is
// temporary or specific to the node, it retries until the deadline. If no node
// can be reached, it gives up after a short time, so that a wrong address is
// reported soon, but not before it has tried each node. A write is sent again
// only if the first one was refused. A read waits for a silent node only for
// kSilenceMax before it goes to the next one, and for twice as long in each
// further round, because all nodes may be slow. Call is thread-safe.
//
// Errors: Unavailable if no node could be reached; REQUEST_TIMED_OUT if a write
// got no response; otherwise the error of the node.
#ifndef BARNABAS_CLIENT_ADMIN_NODE_CALLER_H_
#define BARNABAS_CLIENT_ADMIN_NODE_CALLER_H_

#include <google/protobuf/message.h>
#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "client/client_options.h"
#include "client/rpc/channel_pool.h"
#include "storage/env/system_clock.h"

namespace barnabas::client {

enum class CallKind { kRead, kWrite };

// Whether a call to a coordinator may have taken effect despite its status.
bool MayHaveTakenEffect(const grpc::Status& status);

class NodeCaller {
 public:
  // Makes the call and returns gRPC's status. May be called several times.
  using Attempt = std::function<grpc::Status(
      const std::shared_ptr<grpc::Channel>&, grpc::ClientContext*)>;

  static constexpr absl::Duration kSilenceMax = absl::Milliseconds(1500);

  NodeCaller(const ClientOptions& options, std::vector<std::string> endpoints);

  // How long a node may be silent after this read. It is longer for a lookup by
  // time, which may have to download records.
  static absl::Duration SilenceMaxOf(const google::protobuf::Message& request);

  // Blocks for `duration`.
  static void Pause(absl::Duration duration);

  // Calls nodes in turn. The response may be a stream, so a silent node gets
  // the whole timeout.
  absl::Status Call(CallKind kind, const Attempt& attempt);
  // Calls nodes in turn, and at first waits only `silence_max` for each one.
  // `response` is the message that `attempt` fills. If a node answers only in
  // part within that time, it is asked once more with a longer timeout.
  absl::Status Call(CallKind kind, const Attempt& attempt,
                    absl::Duration silence_max,
                    google::protobuf::Message* response = nullptr);
  // The same on one node. Retries only for a quota or an expired token.
  absl::Status CallAt(const std::string& endpoint, CallKind kind,
                      const Attempt& attempt);
  // The same, but waits at most for `timeout`.
  absl::Status CallAt(const std::string& endpoint, CallKind kind,
                      const Attempt& attempt, absl::Duration timeout);
  // Calls the unary method that takes `request`, and reports the result to
  // ClientOptions::on_admin_call.
  absl::Status CallAndReport(CallKind kind,
                             const google::protobuf::Message& request,
                             const Attempt& attempt,
                             google::protobuf::Message* response = nullptr);

 private:
  absl::Status TryOnce(const std::string& endpoint, CallKind kind,
                       absl::Duration timeout, const Attempt& attempt);
  // Replaces a partial `response`, unless this attempt fails.
  void AskAgain(const std::string& endpoint, absl::Duration timeout,
                const Attempt& attempt, google::protobuf::Message* response);
  std::string Current();
  // Continues with the node in the hint, or the next one.
  void SelectNextNode(const std::string& endpoint, const absl::Status& status);

  const ClientOptions options_;
  // With unusable TLS files or credentials, every call returns this error.
  const absl::StatusOr<std::shared_ptr<rpc::ChannelPool>> channels_;
  const env::SystemClock clock_;
  const uint64_t seed_;

  absl::Mutex mutex_;
  std::vector<std::string> endpoints_ ABSL_GUARDED_BY(mutex_);
  size_t turn_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace barnabas::client

#endif  // BARNABAS_CLIENT_ADMIN_NODE_CALLER_H_
