// GroupPlane: the consumer groups, transactions and queues of a broker, with
// the two threads of their coordinator.
//
// It connects the Coordinator to RocksDB, the controllers and the metadata.
// BrokerProcess creates it after the partitions, and stops it before their logs
// are closed.
#ifndef BARNABAS_BROKER_GROUP_PLANE_H_
#define BARNABAS_BROKER_GROUP_PLANE_H_

#include <functional>
#include <memory>
#include <string>

#include "broker/cluster/controller_choice.h"
#include "broker/coordinator/coordinator.h"
#include "broker/dispatch/queue_reporter.h"
#include "broker/dispatch/queue_router.h"
#include "broker/partition/clock_watch.h"
#include "broker/requests/metadata_notifier.h"
#include "broker/routing/group_router.h"
#include "broker/routing/lag_reporter.h"
#include "broker/routing/peer_calls.h"
#include "broker/routing/transaction_writer.h"
#include "broker/service/service_context.h"
#include "client/rpc/channel_pool.h"
#include "storage/env/loop_watch.h"
#include "storage/env/thread_event_loop.h"
#include "storage/env/thread_pool.h"

namespace barnabas::broker {

class GroupPlane final : private MetadataWatcher {
 public:
  // All outlive this object.
  struct Deps {
    // Its field `groups` must be router() before Start is called.
    const ServiceContext* context = nullptr;
    MetadataNotifier* metadata = nullptr;
    ClockWatch* clock = nullptr;
    env::Registry* registry = nullptr;
    rpc::ChannelPool* controller_channels = nullptr;
    ControllerChoice* controllers = nullptr;
    BrokerTls tls;
    env::LoopWatch* loop_watch = nullptr;
    // For the peer listeners of other brokers.
    rpc::ChannelPool* peer_channels = nullptr;
    // The data directory is a copy.
    bool restored = false;
  };

  explicit GroupPlane(const Deps& deps);

  GroupRouter* router() { return &router_; }
  TransactionWriter* writer() { return &writer_; }
  QueueRouter* queues() { return &queues_; }
  QueueDispatcher* dispatcher() { return &dispatcher_; }
  // The metrics of each group and queue, in Prometheus' text format.
  std::string RenderMetrics() const {
    return lag_.Render() + queue_reporter_.Render();
  }

  absl::Status Start();
  // Ends the calls in progress, so that the listener can stop.
  void EndCalls();
  void Stop();

 private:
  void OnChange(const image::ClusterImage& image,
                const image::ImageChanges& changes) override;
  void CreateTopic(const char* name,
                   std::function<void(const absl::Status&)> done);

  const Deps deps_;
  const std::shared_ptr<env::ThreadEventLoop> loop_;
  env::ThreadPool worker_;
  PeerCalls peers_;
  TransactionWriter writer_;
  Coordinator coordinator_;
  GroupRouter router_;
  LagReporter lag_;
  QueueDispatcher dispatcher_;
  QueueRouter queues_{&dispatcher_};
  QueueReporter queue_reporter_{&queues_, &dispatcher_.context()};
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_GROUP_PLANE_H_
