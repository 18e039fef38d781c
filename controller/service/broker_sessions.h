// BrokerSessions: the BrokerSession streams of this controller.
//
// Each stream posts its frames to the driver's loop and writes the responses.
// It reads the next frame after the last one was processed, so a broker that
// sends too much only fills its own connection. When a stream ends,
// NodeDownProbe checks whether the broker is still running.
//
// Open is called on gRPC's threads; everything else runs on the loop. Each
// session of the ActiveController is closed exactly once.
//
// Errors: PROTOCOL_ERROR if the first frame is not `register`, or a later one
// is; PERMISSION_DENIED with another node's certificate; OVERLOADED beyond
// kSessionsMax; errors of the ActiveController. Each is sent as a `failed`
// frame and as the status of the stream.
#ifndef BARNABAS_CONTROLLER_SERVICE_BROKER_SESSIONS_H_
#define BARNABAS_CONTROLLER_SERVICE_BROKER_SESSIONS_H_

#include <grpcpp/support/server_callback.h>

#include <atomic>
#include <cstdint>

#include "barnabas/internal/v1/controller.pb.h"
#include "client/serving/gate.h"
#include "controller/service/active_driver.h"
#include "controller/service/history_guard.h"
#include "controller/service/node_down_probe.h"
#include "proto/types/limits.h"
#include "storage/env/event_loop.h"

namespace barnabas::controller {

class BrokerSessions {
 public:
  static constexpr int32_t kSessionsMax = 2 * kBrokersMax;
  using Reactor = grpc::ServerBidiReactor<internal::v1::BrokerSessionRequest,
                                          internal::v1::BrokerSessionResponse>;

  // All must outlive the sessions, which end with the listener.
  BrokerSessions(env::EventLoop* loop, ActiveDriver* driver,
                 NodeDownProbe* probe, HistoryGuard* guard);

  Reactor* Open(const rpc::CallerIdentity& caller);
  int32_t open() const { return open_; }

 private:
  class Session;

  env::EventLoop* const loop_;
  ActiveDriver* const driver_;
  NodeDownProbe* const probe_;
  HistoryGuard* const guard_;
  std::atomic<int32_t> open_ = 0;
};

}  // namespace barnabas::controller

#endif  // BARNABAS_CONTROLLER_SERVICE_BROKER_SESSIONS_H_
