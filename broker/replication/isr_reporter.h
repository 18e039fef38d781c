// IsrReporter: sends changes of in-sync replicas to the active controller.
//
// Proposals of all partitions that arrive while a call is in progress are sent
// together in the next one. A call without an answer is repeated, with another
// controller if necessary. A handover is not repeated after its
// deadline; it ends with REQUEST_TIMED_OUT. Thread-safe; the work runs on the
// given loop.
#ifndef BARNABAS_BROKER_REPLICATION_ISR_REPORTER_H_
#define BARNABAS_BROKER_REPLICATION_ISR_REPORTER_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "barnabas/internal/v1/controller.pb.h"
#include "broker/cluster/controller_choice.h"
#include "broker/partition/replica_network.h"
#include "client/rpc/channel_pool.h"
#include "proto/types/ids.h"
#include "storage/env/event_loop.h"
#include "storage/env/lifetime_token.h"

namespace barnabas::broker {

class IsrReporter final : public PartitionReporter {
 public:
  static constexpr size_t kProposalsPerCall = 500;

  using Response = internal::v1::AlterPartitionsResponse;
  using Answer = absl::AnyInvocable<void(absl::StatusOr<Response>)>;
  struct Options {
    BrokerId broker;
    // The present broker epoch, or nullopt while the broker is not registered.
    std::function<std::optional<BrokerEpoch>()> epoch;
    uint64_t seed = 0;
  };
  struct Deps {
    std::shared_ptr<env::EventLoop> loop;
    ControllerChoice* controllers = nullptr;
    // Calls AlterPartitions at an endpoint. `answer` may be called on any
    // thread.
    std::function<void(const std::string& endpoint,
                       const internal::v1::AlterPartitionsRequest& request,
                       Answer answer)>
        call;
  };

  IsrReporter(Options options, Deps deps);

  void Propose(internal::v1::PartitionProposal proposal, Done done) override;
  // Drops all proposals. Call it on the loop; nothing is called afterwards.
  void Stop() { lifetime_.Expire(); }

 private:
  struct Item {
    internal::v1::PartitionProposal proposal;
    Done done;
    absl::Duration proposed_at;
    bool in_doubt = false;
  };

  void DropLateSuccessors();
  void SendNext();
  void OnAnswer(const std::string& endpoint, absl::StatusOr<Response> answer);

  const Options options_;
  const Deps deps_;
  env::LifetimeToken lifetime_;

  // Accessed on the loop only.
  std::deque<Item> waiting_;
  std::vector<Item> sent_;
  int attempt_ = 0;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REPLICATION_ISR_REPORTER_H_
