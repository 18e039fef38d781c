// LeaderConnections: the connections on which a broker relays calls to the
// listeners of other brokers.
//
// A connection carries a limited number of calls, and its server closes it if
// too many are cancelled (client/serving/connection_guard.h). This class stays
// within both limits, whatever the clients of the broker do. It also keeps the
// timeout of polls, which grows on a slow link. Thread-safe.
#ifndef BARNABAS_BROKER_ROUTING_LEADER_CONNECTIONS_H_
#define BARNABAS_BROKER_ROUTING_LEADER_CONNECTIONS_H_

#include <google/protobuf/message.h>

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "broker/routing/broker_channels.h"
#include "client/rpc/channel_pool.h"
#include "client/rpc/transfer_timeout.h"
#include "storage/env/clock.h"

namespace barnabas::broker {

// Ends a call early if it is still in progress. May be empty.
using CancelCall = std::function<void()>;

class LeaderConnections {
 public:
  // `tls` is null for plaintext.
  LeaderConnections(const env::Clock* clock, BrokerTls tls)
      : clock_(clock), tls_(std::move(tls)) {}

  // Calls the method that takes `request`. `done` runs once on a thread of
  // gRPC, after `response` was filled, even if the call was cancelled.
  //
  // After an error nothing was sent, and `done` does not run: OVERLOADED, or
  // BROKER_NOT_AVAILABLE while the connection is not established.
  absl::StatusOr<CancelCall> Call(const BrokerRoute& route,
                                  const google::protobuf::Message& request,
                                  absl::Duration timeout,
                                  google::protobuf::Message* response,
                                  std::function<void(absl::Status)> done);

  // The time that leaders get to answer the first round of a poll.
  absl::Duration PollTimeout();
  // A round has used up `timeout`, which PollTimeout has returned.
  void OnPollExpired(absl::Duration timeout);
  // A round has ended within its timeout, after this time.
  void OnPollEnded(absl::Duration time);

  // The broker stops, so relayed calls must end.
  void Stop() { stopped_ = true; }
  bool stopped() const { return stopped_; }

 private:
  // One connection to each broker.
  struct Pool;

  static constexpr absl::Duration kPollTimeout = absl::Seconds(10);
  // A leader that cannot be reached delays the polls of its topics this long.
  static constexpr absl::Duration kPollTimeoutMax = absl::Seconds(40);
  // Exceeds the longest timeout, because other polls are quick while a large
  // response is in transit.
  static constexpr absl::Duration kPollRecovery = absl::Minutes(10);

  // Returns the first pool that has room for a call, or null.
  std::shared_ptr<Pool> FindPool();

  const env::Clock* const clock_;
  const BrokerTls tls_;

  std::atomic<bool> stopped_ = false;
  // No other lock is taken while this one is held.
  absl::Mutex mutex_;
  std::vector<std::shared_ptr<Pool>> pools_ ABSL_GUARDED_BY(mutex_);
  rpc::TransferTimeout poll_timeout_ ABSL_GUARDED_BY(mutex_){kPollRecovery};
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_ROUTING_LEADER_CONNECTIONS_H_
