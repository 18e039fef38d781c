// TransferTimeout: a timeout that grows until a large message fits in it.
//
// gRPC delivers only whole messages, so a receiver cannot tell a slow link from
// a silent peer. With a fixed timeout, it would abort and repeat a slow
// transfer without end. This timeout doubles each time it expires, up to the
// time of the largest message on the slowest link (transfer_time.h).
//
// It returns to its normal length when all transfers have been quick for the
// recovery time. One quick transfer is not enough, because small messages may
// precede the large one in every attempt. The class is not thread-safe.
#ifndef BARNABAS_CLIENT_RPC_TRANSFER_TIMEOUT_H_
#define BARNABAS_CLIENT_RPC_TRANSFER_TIMEOUT_H_

#include "absl/time/time.h"

namespace barnabas::rpc {

class TransferTimeout {
 public:
  static constexpr absl::Duration kRecovery = absl::Minutes(1);

  TransferTimeout() = default;
  explicit TransferTimeout(absl::Duration recovery) : recovery_(recovery) {}

  // Returns the present length of a timeout whose normal length is `normal`.
  absl::Duration Extend(absl::Duration normal) const;

  // The timeout has ended an attempt.
  void OnExpired();
  // A transfer has ended at the monotonic time `now`. It is quick if the normal
  // timeout would have been enough.
  void OnTransferred(bool quick, absl::Duration now);

 private:
  absl::Duration recovery_ = kRecovery;
  int doublings_ = 0;
  // The end of the first quick transfer since the last slow one.
  absl::Duration quick_since_ = absl::InfiniteDuration();
};

}  // namespace barnabas::rpc

#endif  // BARNABAS_CLIENT_RPC_TRANSFER_TIMEOUT_H_
