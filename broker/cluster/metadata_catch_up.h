// MetadataCatchUp: waits until this broker has every change that was answered
// before the call, through whichever broker.
//
// One read of the active controller runs at a time. The callers that arrive
// meanwhile share the next one. Thread-safe.
#ifndef BARNABAS_BROKER_CLUSTER_METADATA_CATCH_UP_H_
#define BARNABAS_BROKER_CLUSTER_METADATA_CATCH_UP_H_

#include <functional>
#include <vector>

#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "broker/cluster/admin_forwarder.h"

namespace barnabas::broker {

class MetadataCatchUp {
 public:
  using Done = std::function<void(const absl::Status&)>;
  // It is shorter than the time for which a client waits for a silent broker.
  static constexpr absl::Duration kTimeout = absl::Seconds(1);

  MetadataCatchUp(BrokerId self, AdminForwarder* forwarder)
      : self_(self), forwarder_(forwarder) {}

  // `done` runs once, on any thread, and must not block. Its error is
  // CONTROLLER_NOT_AVAILABLE. The callers bound the number of their calls.
  void Run(Done done);
  // Whether the last read has failed. It then starts another one.
  bool CheckFailing();
  // Waits for the running read. Later calls fail.
  void Stop();

 private:
  void ReadNext();

  const BrokerId self_;
  AdminForwarder* const forwarder_;

  absl::Mutex mutex_;
  std::vector<Done> waiting_ ABSL_GUARDED_BY(mutex_);
  bool idle_ ABSL_GUARDED_BY(mutex_) = true;
  bool failing_ ABSL_GUARDED_BY(mutex_) = false;
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_CLUSTER_METADATA_CATCH_UP_H_
