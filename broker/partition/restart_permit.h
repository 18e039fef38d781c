// RestartPermit: tells a follower where its log may begin again, when its
// leader has evicted the records that it needs next.
//
// The follower calls TryUse at each attempt. The broker's agent for the object
// store sees this request, gathers the evidence, and grants a beginning for a
// short time. Times are monotonic. Thread-safe.
#ifndef BARNABAS_BROKER_PARTITION_RESTART_PERMIT_H_
#define BARNABAS_BROKER_PARTITION_RESTART_PERMIT_H_

#include <optional>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "proto/types/offsets.h"
#include "storage/log/producer_window.h"

namespace barnabas::broker {

class RestartPermit {
 public:
  // A request ends unless the follower repeats it within this time.
  static constexpr absl::Duration kRequestLife = absl::Seconds(5);

  struct Beginning {
    // Without an offset, the log begins at the end of the committed manifest.
    std::optional<Offset> offset = std::nullopt;
    // The producers of the records below `offset`.
    std::vector<log::ProducerEntry> producers = {};
  };
  struct Request {
    Offset least{0};
    // How many grants in a row the leader's eviction has overtaken.
    int overtaken = 0;
  };

  // Returns a granted beginning from `least` on, or else requests one.
  std::optional<Beginning> TryUse(Offset least, absl::Duration now);
  // Returns the request of a follower that waits for a grant.
  std::optional<Request> FindRequest(absl::Duration now) const;
  void Grant(Beginning beginning, absl::Duration until);

 private:
  mutable absl::Mutex mutex_;
  Request request_ ABSL_GUARDED_BY(mutex_);
  absl::Duration requested_until_ ABSL_GUARDED_BY(mutex_);
  Beginning granted_ ABSL_GUARDED_BY(mutex_);
  absl::Duration granted_until_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PARTITION_RESTART_PERMIT_H_
