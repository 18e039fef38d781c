#include "broker/requests/read_wait.h"

#include "absl/status/status.h"
#include "storage/env/task_group.h"

namespace barnabas::broker {

std::shared_ptr<ReadWait> ReadWait::Begin(env::EventLoop* loop,
                                          std::vector<Place> places,
                                          env::Task wake, Isolation isolation) {
  std::shared_ptr<ReadWait> wait(
      new ReadWait(loop, std::move(places), std::move(wake)));
  wait->Register(isolation);
  return wait;
}

ReadWait::ReadWait(env::EventLoop* loop, std::vector<Place> places,
                   env::Task wake)
    : loop_(loop), places_(std::move(places)), wake_(std::move(wake)) {}

void ReadWait::Register(Isolation isolation) {
  for (size_t i = 0; i < places_.size(); ++i) {
    const auto& [partition, offset] = places_[i];
    // The registrations own this object, so its address remains unique.
    const auto woken = [self = shared_from_this(), i](bool may_read_here) {
      env::Task wake = [self, i] { self->Woken(i); };
      if (may_read_here) {
        env::TaskGroup::RunOrPost(self->loop_, std::move(wake));
      } else {
        env::TaskGroup::PostAlways(self->loop_, std::move(wake));
      }
    };
    const absl::Status awaited =
        partition->readers()->Await(id(), offset, woken, isolation);
    if (!awaited.ok()) woken(/*may_read_here=*/false);
  }
}

void ReadWait::Woken(size_t place) {
  if (over_) return;
  env::Task wake = std::move(wake_);
  Forget(place);
  wake();
}

void ReadWait::Cancel() {
  if (!over_) Forget(places_.size());
}

void ReadWait::Forget(size_t woken) {
  over_ = true;
  wake_ = nullptr;
  for (size_t i = 0; i < places_.size(); ++i) {
    if (i != woken) places_[i].first->readers()->Cancel(id());
  }
}

}  // namespace barnabas::broker
