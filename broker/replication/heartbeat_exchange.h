// HeartbeatExchange: what the partitions of a broker and the active controller
// tell each other in heartbeats.
//
// A heartbeat carries the wall time, the problems for `cluster health`, and the
// logs of partitions without a leader. Its reply carries the comparison of the
// clocks, and requests to hand leadership over.
//
// All methods are called on the loop that sends the heartbeats. None of them
// waits for the disk or for the loop of a partition.
#ifndef BARNABAS_BROKER_REPLICATION_HEARTBEAT_EXCHANGE_H_
#define BARNABAS_BROKER_REPLICATION_HEARTBEAT_EXCHANGE_H_

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "barnabas/internal/v1/controller.pb.h"
#include "broker/replication/clock_watch.h"
#include "broker/replication/disk_guard.h"
#include "broker/replication/partition_table.h"

namespace barnabas::broker {

class HeartbeatExchange {
 public:
  // The owner calls HasNews and ReadinessError at least this often.
  static constexpr absl::Duration kInterval = absl::Milliseconds(500);

  // All must outlive this object.
  struct Deps {
    BrokerId self;
    PartitionTable* table = nullptr;
    ClockWatch* clock = nullptr;
    // May be null.
    const DiskGuard* disk = nullptr;
    // Returns how long the oldest unfinished write or sync has taken.
    std::function<absl::Duration()> disk_wait;
  };
  // Adds to `findings` of the faults. It must not block.
  using FindingSource = std::function<void(internal::v1::BrokerFaults&)>;

  explicit HeartbeatExchange(Deps deps) : deps_(std::move(deps)) {}

  // Call it before the first heartbeat.
  void AddFindings(FindingSource source) {
    sources_.push_back(std::move(source));
  }

  // A session begins. Its controller knows nothing from earlier ones.
  void OnRegistered();
  // Sets `faults`, `wall_ms` and `logs`.
  void Fill(internal::v1::BrokerHeartbeat& heartbeat);
  void OnReply(const internal::v1::BrokerHeartbeatReply& reply);

  // Whether the next heartbeat should not wait for its interval.
  bool HasNews() const;
  // Returns why the broker is not ready, or an empty text.
  std::string ReadinessError() const;

 private:
  const Deps deps_;
  std::vector<FindingSource> sources_;

  // The number of offline partitions in the last heartbeat.
  size_t offline_ = 0;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REPLICATION_HEARTBEAT_EXCHANGE_H_
