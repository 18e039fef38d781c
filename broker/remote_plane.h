// RemotePlane: the RemoteAgent of a broker, with its store and its threads.
//
// It creates them when the first topic is tiered or the first call needs them,
// so a cluster without a store has none of them. Thread-safe.
#ifndef BARNABAS_BROKER_REMOTE_PLANE_H_
#define BARNABAS_BROKER_REMOTE_PLANE_H_

#include <memory>
#include <optional>

#include "absl/synchronization/mutex.h"
#include "broker/archive/configured_store.h"
#include "broker/remote/counted_store.h"
#include "broker/remote/remote_agent.h"
#include "broker/requests/metadata_notifier.h"

namespace barnabas::broker {

class RemotePlane final : private MetadataWatcher {
 public:
  // `deps` lacks the loop, the workers and the store. All arguments outlive
  // this object.
  RemotePlane(const v1::BrokerNodeConfig* config, const env::Clock* clock,
              const env::PosixFileSystem* logs, MetadataNotifier* metadata,
              RemoteDeps deps)
      : config_(config),
        clock_(clock),
        logs_(logs),
        metadata_(metadata),
        deps_(std::move(deps)) {}

  // Fails if the node file names a bucket wrongly. The bucket may be away.
  absl::Status Start();
  // Returns null after Stop.
  RemoteAgent* agent();
  void AddFindings(internal::v1::BrokerFaults* faults);
  void Stop();

 private:
  void OnChange(const image::ClusterImage& image,
                const image::ImageChanges& changes) override;

  const v1::BrokerNodeConfig* const config_;
  const env::Clock* const clock_;
  const env::PosixFileSystem* const logs_;
  MetadataNotifier* const metadata_;

  // It is taken after that of the notifier. The members below do not change
  // after the agent exists, or after Stop.
  absl::Mutex mutex_;
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
  RemoteDeps deps_;
  std::unique_ptr<archive::ConfiguredStore> store_;
  std::optional<CountedStore> counted_;
  std::shared_ptr<env::ThreadEventLoop> loop_;
  std::optional<env::ThreadPool> workers_;
  std::optional<env::ThreadPool> chunk_workers_;
  std::optional<RemoteAgent> agent_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REMOTE_PLANE_H_
