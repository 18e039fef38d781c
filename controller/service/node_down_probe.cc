#include "controller/service/node_down_probe.h"

#include <utility>

#include "proto/types/backoff.h"

namespace barnabas::controller {
namespace {

constexpr absl::Duration kConnectTimeout = absl::Milliseconds(300);
// First delay between attempts; it doubles each time. The kernel closes the
// descriptors of a dead process one by one, so its port may still be open
// shortly after its stream has ended.
constexpr absl::Duration kPauseFirst = absl::Milliseconds(5);

// Prefers the address for other brokers, because they must be able to reach it.
const internal::v1::BrokerEndpoint* Choose(
    const internal::v1::RegisterBroker& broker) {
  const internal::v1::BrokerEndpoint* chosen = nullptr;
  for (const internal::v1::BrokerEndpoint& each : broker.endpoints()) {
    if (each.port() <= 0) continue;
    if (each.listener() == "peer") return &each;
    if (each.listener() == "client") chosen = &each;
  }
  return chosen;
}

}  // namespace

NodeDownProbe::NodeDownProbe(env::EventLoop* loop, env::WorkerPool* workers,
                             Connect connect)
    : loop_(loop), workers_(workers), connect_(std::move(connect)) {}

void NodeDownProbe::Look(const internal::v1::RegisterBroker& broker,
                         std::function<void()> gone) {
  const internal::v1::BrokerEndpoint* endpoint = Choose(broker);
  if (endpoint == nullptr) return;
  Look(endpoint->host(), endpoint->port(), std::move(gone));
}

void NodeDownProbe::Look(const std::string& host, int32_t port,
                         std::function<void()> gone) {
  if (running_ >= kProbesMax) return;
  auto target = std::make_shared<Target>();
  target->host = host;
  target->port = port;
  target->gone = std::move(gone);
  ++running_;
  Try(target);
}

void NodeDownProbe::Try(const std::shared_ptr<Target>& target) {
  ++target->tries;
  auto work = [this, target, alive = alive_, loop = loop_, connect = connect_] {
    const env::ProbeOutcome outcome =
        connect(target->host, target->port, kConnectTimeout);
    loop->PostAlways([this, target, alive, outcome] {
      if (*alive) Tried(target, outcome);
    });
  };
  if (!workers_->Run(std::move(work))) {
    Tried(target, env::ProbeOutcome::kUnknown);
  }
}

void NodeDownProbe::Tried(const std::shared_ptr<Target>& target,
                          env::ProbeOutcome outcome) {
  if (outcome == env::ProbeOutcome::kRefused) {
    --running_;
    return target->gone();
  }
  if (target->tries >= kProbeTimes) {
    --running_;
    return;
  }
  const absl::Duration pause =
      DoubledDelay({kPauseFirst, absl::InfiniteDuration()}, target->tries);
  loop_->After(pause, [this, target, alive = alive_] {
    if (*alive) Try(target);
  });
}

}  // namespace barnabas::controller
