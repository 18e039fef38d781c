// Poller: waits until sockets are ready, with epoll.
//
// A ThreadEventLoop sleeps in Wait and then calls Dispatch, so the callbacks of
// sockets run on that loop. Readiness is reported for as long as it lasts. Wake
// is thread-safe; call Add, Change and Remove on the loop. Errors: OVERLOADED
// if the kernel lacks descriptors or memory.
#ifndef BARNABAS_STORAGE_ENV_NET_POLLER_H_
#define BARNABAS_STORAGE_ENV_NET_POLLER_H_

#include <sys/epoll.h>

#include <array>
#include <cstdint>
#include <memory>

#include "absl/container/flat_hash_map.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "storage/env/net/socket.h"

namespace barnabas::env {

class Poller {
 public:
  static absl::StatusOr<std::unique_ptr<Poller>> Open();
  ~Poller();

  // `events` must exist until Remove. It is interested in reading at first.
  absl::Status Add(int descriptor, SocketEvents* events);
  void Change(int descriptor, Interest interest);
  void Remove(int descriptor);

  // Returns when a socket is ready, after Wake, or after `timeout`. It returns
  // whether a socket is ready. Other threads may use the loop meanwhile.
  bool Wait(absl::Duration timeout);
  // Reports the results of Wait, except for sockets that were removed since.
  void Dispatch();
  void Wake();

 private:
  struct Watched {
    SocketEvents* events = nullptr;
    // Distinguishes the sockets that have had the same descriptor.
    uint32_t number = 0;
  };

  Poller(int epoll, int wake) : epoll_(epoll), wake_(wake) {}
  int Control(int operation, int descriptor, Interest interest);

  const int epoll_;
  const int wake_;

  absl::flat_hash_map<int, Watched> watched_;
  uint32_t added_ = 0;
  // Accessed by the thread that calls Wait.
  std::array<epoll_event, 64> ready_{};
  int ready_count_ = 0;
};

}  // namespace barnabas::env

#endif  // BARNABAS_STORAGE_ENV_NET_POLLER_H_
