// Opens a follower's Follow call, and moves its messages to a socket.
//
// If the ready frame has a ticket, the owner gets that frame only when the
// leader has accepted a socket, or when that has failed or taken a second. So
// only heartbeats are on the way when the path changes. Without a socket, the
// messages stay in the call. With one, the call stays open: its end closes the
// socket, and the end of the socket ends the call. It also carries heartbeats
// while the network loop of the socket is blocked.
//
// The stream runs on the loop of `sockets`. Unlike other ByteStreams, it does
// not call OnWritten for a write that was never pending.
#ifndef BARNABAS_BROKER_REPLICATION_FOLLOW_CALL_H_
#define BARNABAS_BROKER_REPLICATION_FOLLOW_CALL_H_

#include <memory>
#include <string>

#include "broker/replication/peer_sockets.h"
#include "client/rpc/byte_stream.h"
#include "client/rpc/channel_pool.h"
#include "storage/env/event_loop.h"

namespace barnabas::broker {

std::unique_ptr<rpc::ByteStream> OpenFollowCall(
    rpc::ChannelPool* channels, PeerSockets* sockets,
    const std::string& endpoint, std::shared_ptr<env::EventLoop> loop,
    rpc::ByteStreamEvents* events, std::shared_ptr<rpc::ByteStreamTap> tap);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REPLICATION_FOLLOW_CALL_H_
