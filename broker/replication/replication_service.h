// ReplicationService: the gRPC service barnabas.internal.v1.Replication, on the
// peer listener.
//
// It connects each stream of a follower with a LeaderFeed, which runs on the
// `following` loop. A follower has one stream: a new one replaces the old one,
// and a stream with an older broker epoch is refused with STALE_BROKER_EPOCH,
// because it belongs to an earlier run of the follower. The frames of a stream
// move to a socket of PeerSockets if its follower opens one.
#ifndef BARNABAS_BROKER_REPLICATION_REPLICATION_SERVICE_H_
#define BARNABAS_BROKER_REPLICATION_REPLICATION_SERVICE_H_

#include <grpcpp/support/server_callback.h>

#include <map>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "barnabas/internal/v1/replication.grpc.pb.h"
#include "broker/replication/catch_up_limit.h"
#include "broker/replication/leader_feed.h"
#include "broker/replication/peer_sockets.h"
#include "broker/service/raw_stream.h"
#include "broker/service/service_context.h"

namespace barnabas::broker {

using RawReplication = internal::v1::Replication::WithRawCallbackMethod_Follow<
    internal::v1::Replication::Service>;

class ReplicationService final : public RawReplication {
 public:
  struct Deps {
    const ServiceContext* context = nullptr;
    std::string cluster_id;
    // Shared with streams, which may end later.
    std::shared_ptr<env::EventLoop> following;
    PeerSockets* sockets = nullptr;
  };

  explicit ReplicationService(const Deps& deps);

  grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer>* Follow(
      grpc::CallbackServerContext* context) override;

 private:
  class Stream;
  // Accessed on the loop only.
  struct Streams {
    std::map<BrokerId, std::weak_ptr<Stream>> by_follower;
    CatchUpLimit limit;
  };

  const Deps deps_;
  const std::shared_ptr<Streams> streams_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REPLICATION_REPLICATION_SERVICE_H_
