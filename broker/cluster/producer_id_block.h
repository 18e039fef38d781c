// ProducerIdBlock: provides unique producer ids.
//
// It gets blocks of ids from the controller and requests the next block when
// half of the current one is used, so producers rarely wait. Next is
// thread-safe; `done` is called on the loop.
//
// Errors: CONTROLLER_NOT_AVAILABLE if no block arrived in time; OVERLOADED if
// more than kWaitersMax callers wait; SHUTTING_DOWN after Stop.
#ifndef BARNABAS_BROKER_CLUSTER_PRODUCER_ID_BLOCK_H_
#define BARNABAS_BROKER_CLUSTER_PRODUCER_ID_BLOCK_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "barnabas/internal/v1/controller.pb.h"
#include "broker/cluster/controller_choice.h"
#include "client/rpc/channel_pool.h"
#include "proto/types/ids.h"
#include "storage/env/event_loop.h"

namespace barnabas::broker {

class ProducerIdBlock {
 public:
  static constexpr int32_t kWaitersMax = 10000;

  struct Options {
    BrokerId broker;
    absl::Duration timeout = absl::Seconds(10);
    uint64_t seed = 0;
    // Returns the present broker epoch (ControllerLink::epoch). Called on the
    // loop.
    std::function<std::optional<BrokerEpoch>()> epoch;
  };
  // All must outlive this object.
  struct Deps {
    std::shared_ptr<env::EventLoop> loop;
    rpc::ChannelPool* channels = nullptr;
    ControllerChoice* controllers = nullptr;
    // Sent with each request. Read on the loop; may be null.
    const internal::v1::DataOrigin* origin = nullptr;
  };
  using Done = absl::AnyInvocable<void(absl::StatusOr<ProducerId>)>;

  static std::unique_ptr<ProducerIdBlock> Make(const Options& options,
                                               const Deps& deps);

  // Destroy it on the loop.
  virtual ~ProducerIdBlock() = default;

  virtual void Next(Done done) = 0;
  virtual void Stop() = 0;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_CLUSTER_PRODUCER_ID_BLOCK_H_
