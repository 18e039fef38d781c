#include "broker/kafka_plane.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/kafka/api/apis.h"
#include "proto/types/status_macros.h"
#include "storage/env/memory.h"

namespace barnabas::broker {

// The buffers of all connections may use a quarter of the memory.
KafkaPlane::KafkaPlane()
    : budget_(env::MemoryLimitBytes() / 4, [this] {
        for (const auto& listener : listeners_) listener->Shed();
      }) {}

absl::StatusOr<std::unique_ptr<KafkaPlane>> KafkaPlane::Start(
    const env::Clock* clock, size_t loops, env::Histogram* lag) {
  std::unique_ptr<KafkaPlane> plane(new KafkaPlane());
  for (size_t i = 0; i < loops; ++i) {
    ASSIGN_OR_RETURN(std::unique_ptr<env::Poller> poller, env::Poller::Open());
    plane->loops_.push_back(std::make_unique<env::ThreadEventLoop>(
        env::ThreadEventLoop::Options{.clock = clock,
                                      .name = absl::StrCat("network-", i),
                                      .lag = lag,
                                      .poller = poller.get()}));
    plane->pollers_.push_back(std::move(poller));
  }
  return plane;
}

absl::StatusOr<int32_t> KafkaPlane::Bind(KafkaListener::Options options) {
  options.apis = KafkaApis();
  options.budget = &budget_;
  options.context.connections = connections_;
  for (size_t i = 0; i < loops_.size(); ++i)
    options.loops.push_back({loops_[i].get(), pollers_[i].get()});
  ASSIGN_OR_RETURN(std::unique_ptr<KafkaListener> listener,
                   KafkaListener::Bind(options));
  return listeners_.emplace_back(std::move(listener))->port();
}

void KafkaPlane::AddLoopsTo(env::LoopWatch* watch) {
  for (const auto& loop : loops_) watch->Add("network", loop.get());
}

absl::Status KafkaPlane::Open() {
  for (const auto& listener : listeners_) RETURN_IF_ERROR(listener->Open());
  return absl::OkStatus();
}

void KafkaPlane::Drain() {
  for (const auto& listener : listeners_) listener->Drain();
}

void KafkaPlane::Stop(absl::Duration patience) {
  Drain();
  for (const auto& listener : listeners_) listener->Close(patience);
  for (const auto& loop : loops_) loop->Stop();
}

}  // namespace barnabas::broker
