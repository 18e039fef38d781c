// ReadWait: waits for records in any of several partitions.
//
// It registers an offset with each partition and calls `wake` once, on a
// reading loop, when the first of them has records above its offset. Then it
// ends the other registrations. If a partition accepts no more readers, it
// calls `wake` as well, and the next read returns the error. `wake` is not
// called after Cancel. Everything runs on one reading loop.
#ifndef BARNABAS_BROKER_REQUESTS_READ_WAIT_H_
#define BARNABAS_BROKER_REQUESTS_READ_WAIT_H_

#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "broker/partition/partition.h"
#include "proto/types/offsets.h"
#include "storage/env/event_loop.h"

namespace barnabas::broker {

class ReadWait : public std::enable_shared_from_this<ReadWait> {
 public:
  using Place = std::pair<std::shared_ptr<Partition>, Offset>;

  // Keep the result. Destroying it does not cancel.
  static std::shared_ptr<ReadWait> Begin(
      env::EventLoop* loop, std::vector<Place> places, env::Task wake,
      Isolation isolation = Isolation::kUncommitted);

  void Cancel();

 private:
  ReadWait(env::EventLoop* loop, std::vector<Place> places, env::Task wake);

  void Register(Isolation isolation);
  void Woken(size_t place);
  // Ends all registrations except that of the partition that has called.
  void Forget(size_t woken);
  uint64_t id() const { return reinterpret_cast<uintptr_t>(this); }

  env::EventLoop* const loop_;
  const std::vector<Place> places_;
  env::Task wake_;
  bool over_ = false;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REQUESTS_READ_WAIT_H_
