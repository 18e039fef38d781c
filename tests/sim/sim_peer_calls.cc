#include "tests/sim/sim_peer_calls.h"

#include <utility>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "broker/coordinator/coordinator.h"
#include "proto/types/error.h"

namespace barnabas::sim {

void SimPeerCalls::Send(BrokerId broker, const std::string&,
                        transaction::Call call, broker::TransactionDone done) {
  (*waiting_)[call.number()] = std::move(done);
  const broker::TransactionDone reply =
      [world = world_, loop = loop_, self = self_, broker,
       weak = std::weak_ptr(waiting_),
       number = call.number()](absl::StatusOr<transaction::Answer> answer) {
        if (weak.expired() || world->links->IsCut(broker.value(), self.value()))
          return;
        loop->After(world->links->DrawDelay(),
                    [weak, number, answer = std::move(answer)] {
                      const auto waiting = weak.lock();
                      if (waiting == nullptr) return;
                      if (const auto found = waiting->extract(number))
                        found.mapped()(answer);
                    });
      };
  if (world_->links->IsCut(self_.value(), broker.value())) return;
  if (call.has_mark() &&
      call.transactional_id().starts_with(kIdWithLostMarkers))
    return reply(transaction::Answer());
  BrokerNode* const node = world_->broker_at(broker);
  if (!node->up())
    return reply(
        MakeError(ErrorCode::kBrokerNotAvailable, "the broker is down"));
  const auto shared =
      std::make_shared<const transaction::Call>(std::move(call));
  const auto deliver = [&](bool late) {
    const absl::Duration delay =
        late ? absl::Milliseconds(world_->scheduler->Draw() % 1000)
             : world_->links->DrawDelay();
    node->coordinator_loop().After(
        delay, [world = world_, node, shared, reply] {
          node->coordinator().Serve(
              shared, [=](absl::StatusOr<transaction::Answer> answer) {
                if (answer.ok() && shared->has_mark())
                  world->on_marked(*node, *shared);
                reply(std::move(answer));
              });
        });
  };
  deliver(world_->scheduler->Draw() % 20 == 0);
  if (shared->subject().once()) return;
  if (world_->scheduler->Draw() % 5 == 0) deliver(/*late=*/true);
}

}  // namespace barnabas::sim
