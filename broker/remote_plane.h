// RemotePlane: starts the RemoteAgent of a broker when it is first needed.
//
// That is when the first topic is tiered, or a call asks for the agent. A
// cluster without a store therefore has no threads for it. Thread-safe.
#ifndef BARNABAS_BROKER_REMOTE_PLANE_H_
#define BARNABAS_BROKER_REMOTE_PLANE_H_

#include <memory>
#include <optional>

#include "absl/synchronization/mutex.h"
#include "broker/remote/counted_store.h"
#include "broker/remote/remote_agent.h"
#include "metadata/image/image_changes.h"

namespace barnabas::broker {

// Supplies and owns the object store, the loop and the workers of the agent.
class RemoteFactory {
 public:
  virtual ~RemoteFactory() = default;

  // Starts them, and returns `deps` with their fields set. It is called at most
  // once, and never after Stop.
  virtual RemoteDeps Start(RemoteDeps deps) = 0;
  // No task of the agent and no callback of the store runs afterwards.
  virtual void Stop() = 0;
};

class RemotePlane {
 public:
  // `deps` lacks the fields that the factory sets. The plane becomes the server
  // of SUBJECT_REMOTE in `deps.peers`.
  RemotePlane(std::unique_ptr<RemoteFactory> factory, RemoteDeps deps);

  // Starts the agent unless it runs. Returns null after Stop.
  RemoteAgent* agent();
  // The partitions have applied `image`.
  void OnChange(const image::ClusterImage& image,
                const image::ImageChanges& changes);
  void AddFindings(internal::v1::BrokerFaults* faults);
  void Stop();

 private:
  const std::unique_ptr<RemoteFactory> factory_;
  const RemoteDeps deps_;

  // It is taken after the lock of the MetadataNotifier.
  absl::Mutex mutex_;
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
  std::optional<CountedStore> counted_ ABSL_GUARDED_BY(mutex_);
  std::optional<RemoteAgent> agent_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REMOTE_PLANE_H_
