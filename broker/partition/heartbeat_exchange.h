// HeartbeatExchange: what the partitions of a broker and the active controller
// tell each other in heartbeats.
//
// A heartbeat carries the wall time, the problems for `cluster health`, the
// load, and the logs of partitions without a leader. Its reply carries the
// comparison of the clocks, and requests to hand leadership over.
//
// All methods are called on the loop that sends the heartbeats. None of them
// waits for the disk or for the loop of a partition.
#ifndef BARNABAS_BROKER_PARTITION_HEARTBEAT_EXCHANGE_H_
#define BARNABAS_BROKER_PARTITION_HEARTBEAT_EXCHANGE_H_

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "absl/time/time.h"
#include "barnabas/internal/v1/controller.pb.h"
#include "broker/partition/clock_watch.h"
#include "broker/partition/disk_guard.h"
#include "broker/partition/partition_table.h"

namespace barnabas::broker {

class HeartbeatExchange {
 public:
  // The owner calls HasNews and ReadinessError at least this often.
  static constexpr absl::Duration kInterval = absl::Milliseconds(500);

  // Further reports follow in the next heartbeat.
  static constexpr int kReportsMax = 5000;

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
  // Sets `faults`, `wall_ms`, `losses`, `logs` and `load`.
  void Fill(internal::v1::BrokerHeartbeat& heartbeat);
  void OnReply(const internal::v1::BrokerHeartbeatReply& reply);

  // Whether the next heartbeat should not wait for its interval.
  bool HasNews() const;
  // Returns why the broker is not ready, or an empty text.
  std::string ReadinessError() const;

 private:
  // How long the disk has been stalled, or zero.
  absl::Duration DiskStall() const;
  void AddOffline(internal::v1::BrokerFaults& faults);
  void AddTroubles(internal::v1::BrokerFaults& faults);
  // Adds the reports that this session has not sent yet.
  void AddLogs(internal::v1::BrokerHeartbeat& heartbeat);
  void AddLoad(internal::v1::BrokerHeartbeat& heartbeat);

  const Deps deps_;
  std::vector<FindingSource> sources_;

  // What the last heartbeat has reported.
  size_t offline_ = 0;
  size_t troubles_ = 0;
  bool stalled_ = false;
  // The serialized reports that this session has sent and that still apply.
  absl::flat_hash_set<std::string> sent_;
  // When the last load report was taken, and whether this session has sent it.
  absl::Duration load_taken_ = -absl::InfiniteDuration();
  bool load_sent_ = false;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PARTITION_HEARTBEAT_EXCHANGE_H_
