// RequestBudget: bounds the memory of all gRPC requests of a process.
//
// A request reserves memory before it is parsed, and keeps it until it is
// answered. One client may use a quarter of the memory limit, and all clients
// together a third. Calls that another node has passed on may use some more:
// otherwise full brokers would refuse each other, and no call could end. So
// may a client that uses little, so that others cannot shut it out.
// Small requests are counted but never refused, so heartbeats and commits
// continue. ConnectionWatch bounds their number.
//
// Thread-safe. A reservation keeps the budget alive.
#ifndef BARNABAS_CLIENT_SERVING_REQUEST_BUDGET_H_
#define BARNABAS_CLIENT_SERVING_REQUEST_BUDGET_H_

#include <cstdint>
#include <memory>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "proto/types/units.h"

namespace barnabas::rpc {

// The memory is released with the last reference to this object.
struct ReservedMemory {
  // Whether more than half of a bound is in use. A stream should then answer
  // its requests before it reads another one.
  bool scarce = false;
};
using Reservation = std::shared_ptr<const ReservedMemory>;

class RequestBudget : public std::enable_shared_from_this<RequestBudget> {
 public:
  static constexpr int64_t kSmallBytes = 64 * kKiB;
  // A lower memory limit counts as this one, so that the largest batch fits.
  static constexpr int64_t kMemoryBytesMin = 512 * kMiB;

  explicit RequestBudget(int64_t memory_limit_bytes);

  // Errors: MESSAGE_TOO_LARGE if the request never fits, otherwise OVERLOADED.
  absl::StatusOr<Reservation> Reserve(const std::string& client, int64_t bytes,
                                      bool relayed);

 private:
  class Entry;

  const int64_t client_bytes_max_;
  const int64_t total_bytes_max_;

  // No other lock is taken while this one is held.
  absl::Mutex mutex_;
  absl::flat_hash_map<std::string, int64_t> clients_ ABSL_GUARDED_BY(mutex_);
  int64_t total_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace barnabas::rpc

#endif  // BARNABAS_CLIENT_SERVING_REQUEST_BUDGET_H_
