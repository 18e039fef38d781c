// PeerSession: a stream that another controller opened to this one.
//
// It checks the peer's hello, answers with its own, passes frames to its owner,
// sends frames from the owner, and sends pings, which report certificate
// faults, the wall time and the position of the metadata. Begin and gRPC's
// callbacks run on gRPC's threads; everything else, including calls to the
// owner, runs on the loop. OnSessionClosed is called exactly once, also if
// there was no hello. The next frame is read after the last one was processed.
// At most kQueuedMax frames wait to be written. A peer that violates the
// protocol gets the error as the status of the stream.
#ifndef BARNABAS_CONTROLLER_SERVICE_PEER_SESSION_H_
#define BARNABAS_CONTROLLER_SERVICE_PEER_SESSION_H_

#include <grpcpp/support/server_callback.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "barnabas/internal/v1/raft.pb.h"
#include "client/serving/gate.h"
#include "controller/service/peer_hello.h"
#include "controller/service/stream_writer.h"
#include "metadata/raft/voter_set.h"
#include "storage/env/event_loop.h"

namespace barnabas::controller {

class PeerSession;

class PeerSessionEvents {
 public:
  virtual ~PeerSessionEvents() = default;

  // The hello is valid and peer() is set. Returning an error ends the stream.
  virtual absl::Status OnSessionOpened(
      const std::shared_ptr<PeerSession>& session) = 0;
  // A controller of this cluster expects this node id with another directory.
  virtual void OnOtherDirectoryExpected(const Uuid& directory) {}
  // Adds the state of this controller to a ping.
  virtual void FillPing(internal::v1::PeerPing& ping) {}
  virtual void OnSessionMessage(const raft::ReplicaKey& peer,
                                const internal::v1::RaftMessage& message) = 0;
  virtual void OnSessionClosed(const std::shared_ptr<PeerSession>& session) = 0;
};

using PeerReactor = grpc::ServerBidiReactor<internal::v1::PeerRequest,
                                            internal::v1::PeerResponse>;

class PeerSession final : public PeerReactor,
                          public std::enable_shared_from_this<PeerSession> {
 public:
  static constexpr size_t kQueuedMax = 1024;

  struct Deps {
    std::shared_ptr<env::EventLoop> loop;
    PeerIdentity self;
    PeerSessionEvents* events = nullptr;
    // Returns what is wrong with the certificates, or an empty text. May be
    // null.
    std::function<std::string()> certificate_fault = nullptr;
  };

  PeerSession(const Deps& deps, const rpc::CallerIdentity& caller)
      : deps_(deps), caller_(caller), writer_(this) {}

  void Begin();

  const std::optional<raft::ReplicaKey>& peer() const { return peer_; }
  // Returns false if the frame was dropped.
  bool Send(internal::v1::PeerFrame frame);
  void End(const absl::Status& status);

  void OnReadDone(bool ok) override;
  void OnWriteDone(bool ok) override { writer_.OnWriteDone(ok); }
  void OnCancel() override;
  void OnDone() override;

 private:
  template <typename Work>
  void Post(Work work) {
    deps_.loop->PostAlways([self = shared_from_this(), work] { work(); });
  }

  void Write(internal::v1::PeerFrame frame);
  void Take();
  absl::Status Dispatch();
  absl::Status OnHello();
  void WritePing();
  void WriteHeartbeat();
  void Closed();

  const Deps deps_;
  const rpc::CallerIdentity caller_;
  StreamWriter<PeerReactor, internal::v1::PeerResponse> writer_;
  // Keeps this object alive until gRPC has finished.
  std::shared_ptr<PeerSession> self_;
  internal::v1::PeerRequest incoming_;

  // Accessed on the loop only.
  std::optional<raft::ReplicaKey> peer_;
  absl::Duration heard_;
  bool ended_ = false;
  bool closed_ = false;
};

}  // namespace barnabas::controller

#endif  // BARNABAS_CONTROLLER_SERVICE_PEER_SESSION_H_
