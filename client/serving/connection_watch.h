// ConnectionWatch: monitors the connections of a listener.
//
// It passes the traffic of each round to the ConnectionGuard and closes the
// connections that the guard selects. While the process uses too much memory,
// it closes the connection that needs the most, and it returns the memory of
// closed connections to the kernel.
//
// In each round it checks up to kLooksPerRound connections, those with the most
// traffic first. While memory is short, it checks the same number of others,
// beginning with the ones not checked for the longest time, because gRPC counts
// a stream only when it reads it and streams of a few bytes use as much memory
// as others. A connection is closed only after a new check, and logged once
// with the reason. Without traffic it does nothing, unless memory is short.
//
// OnRound is called by one thread at a time; offenders() is thread-safe.
#ifndef BARNABAS_CLIENT_SERVING_CONNECTION_WATCH_H_
#define BARNABAS_CLIENT_SERVING_CONNECTION_WATCH_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "absl/container/flat_hash_map.h"
#include "absl/time/time.h"
#include "client/serving/connection_guard.h"
#include "storage/env/net/tcp_acceptor.h"

namespace barnabas::rpc {

class ConnectionWatch {
 public:
  static constexpr size_t kLooksPerRound = 64;
  // Connections that received less than this are not checked.
  static constexpr int64_t kLookBytes = 64 * kKiB;

  struct Deps {
    // Name of the listener, for logs.
    std::string name;
    ConnectionGuard::Options guard;
    // Above this limit, connections are closed.
    int64_t memory_bytes_max = 0;
    // Returns nullopt if gRPC does not know the peer.
    std::function<std::optional<StreamCounts>(const std::string& peer)> counts;
    std::function<void(const std::string& peer)> forget;
    std::function<void(uint64_t id)> shut;
    // Returns the resident memory of the process.
    std::function<int64_t()> memory;
    std::function<void()> trim;
  };

  explicit ConnectionWatch(Deps deps);

  // Returns true if it must be called again even without traffic.
  bool OnRound(const env::TrafficRound& round);

  // Number of connections closed so far.
  int64_t offenders() const { return offenders_; }

 private:
  void Note(const env::TrafficRound& round);
  // Checks a connection. Returns whether it was closed.
  bool Look(uint64_t id, absl::Duration now);
  // Closes the connections with the most useless data while there is too much
  // of it.
  void CloseLeastProductive(absl::Duration now);
  // Closes the connections that use the most memory while there is too little.
  // Returns whether memory is still short.
  bool ShedMemory(absl::Duration now);
  // Checks the connections that were not checked for some time. Returns whether
  // one was closed.
  bool RecheckConnections(absl::Duration now);
  void Shut(uint64_t id, absl::Duration now, const std::string& why);
  void Forget(uint64_t id);
  void TrimLater(absl::Duration at);

  struct Known {
    std::string peer;
    absl::Duration checked_at = -absl::InfiniteDuration();
    // Closed by this class, but not reported as ended yet.
    bool shut = false;
  };

  const Deps deps_;
  ConnectionGuard guard_;
  // Open connections that had traffic.
  absl::flat_hash_map<uint64_t, Known> known_;
  absl::Duration next_shed_ = -absl::InfiniteDuration();
  // Time at which to return memory to the kernel, or infinite.
  absl::Duration trim_at_ = absl::InfiniteDuration();
  absl::Duration trimmed_ = -absl::InfiniteDuration();
  // Time at which this class last closed a connection.
  absl::Duration shut_at_ = -absl::InfiniteDuration();
  std::atomic<int64_t> offenders_ = 0;
};

}  // namespace barnabas::rpc

#endif  // BARNABAS_CLIENT_SERVING_CONNECTION_WATCH_H_
