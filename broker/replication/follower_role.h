// FollowerRole: what a broker does for a partition that another broker leads.
//
// It finds the point up to which its log equals the leader's, truncates the
// rest, and then appends what the leader sends.
//
//   state       event                  next
//   idle        Follow                 comparing
//   comparing   agreed                 copying
//               diverged, restart      truncating
//               ended, disconnected    waiting
//   truncating  done                   comparing
//               failed                 waiting
//   copying     disconnected, ended,   waiting
//               the log fails
//   waiting     time has passed        comparing
//   any         Stop                   idle
//
// A Partition owns one object. All methods and events are on the partition's
// loop. The high watermark that it publishes is the lower one of the leader's
// and its own log end, and does not decrease while it follows one epoch.
// Truncations run on a worker, because they sync several times; batches that
// arrive meanwhile wait within the leader's credit.
#ifndef BARNABAS_BROKER_REPLICATION_FOLLOWER_ROLE_H_
#define BARNABAS_BROKER_REPLICATION_FOLLOWER_ROLE_H_

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "barnabas/internal/v1/replication.pb.h"
#include "broker/replication/disk_guard.h"
#include "broker/replication/log_syncer.h"
#include "broker/replication/replica_network.h"
#include "broker/replication/replication_metrics.h"
#include "proto/types/offsets.h"
#include "storage/env/event_loop.h"
#include "storage/log/partition_log.h"

namespace barnabas::broker {

class FollowerRole final : private CopyEvents {
 public:
  // Delay before the next attempt after a failure; it doubles each time.
  static constexpr absl::Duration kRetryMin = absl::Milliseconds(10);
  static constexpr absl::Duration kRetryMax = absl::Seconds(1);
  // A new log start of the leader is applied after this time, because each
  // change syncs files.
  static constexpr absl::Duration kLogStartDelay = absl::Milliseconds(500);

  class Owner {
   public:
    virtual ~Owner() = default;
    // Keeps the owner and the role alive while a task refers to them.
    virtual std::shared_ptr<void> Share() = 0;
    virtual void PublishFollowed(Offset high_watermark) = 0;
  };
  struct Deps {
    env::EventLoop* loop = nullptr;
    LogSyncer* syncer = nullptr;
    ReplicationMetrics* metrics = nullptr;
    // May be null, for no limit.
    DiskGuard* disk = nullptr;
    ReplicaNetwork* network = nullptr;
  };

  // `owner` must outlive the role.
  FollowerRole(const Deps& deps, Owner* owner) : deps_(deps), owner_(owner) {}

  // Begins to copy from `source`, or changes to another source.
  // `high_watermark` is the one that the broker knows.
  void Follow(std::shared_ptr<log::PartitionLog> log, const CopySource& source,
              Offset high_watermark);
  void Stop();
  void OnSynced(const absl::Status& result);

  bool following() const { return source_.has_value(); }

 private:
  enum class State { kIdle, kWaiting, kComparing, kTruncating, kCopying };

  // CopyEvents.
  void OnAnswer(uint64_t session,
                const internal::v1::ReplicaAnswer& answer) override;
  void OnBatches(uint64_t session, CopiedBatches batches) override;
  void OnMarks(uint64_t session,
               const internal::v1::ReplicaMark& mark) override;
  void OnDisconnected(uint64_t session, const absl::Status& why) override;

  void Connect();
  void Compare();
  void OnAgreed(const internal::v1::ReplicaMark& mark);
  void Truncate(const internal::v1::LogDivergence& divergence);
  void Restart(const internal::v1::RestartLog& restart);
  // Runs `work` on a worker, then compares again.
  void ChangeLog(LogSyncer::Work work);
  void Append(const CopiedBatches& batches);
  void AppendHeld();
  // Connects again after a delay.
  void Retry(const absl::Status& why);
  // Reports to the leader that this replica cannot continue, and retries.
  void Fail(const absl::Status& why);
  void Report();
  void SetMarks(Offset high_watermark, Offset log_start);
  // The records from `end` on will be removed, although clients can read them.
  void LowerHighWatermark(Offset end);
  void AdoptLogStart();

  const Deps deps_;
  Owner* const owner_;

  State state_ = State::kIdle;
  std::optional<CopySource> source_;
  std::shared_ptr<log::PartitionLog> log_;
  std::unique_ptr<CopySession> stream_;
  // Identifies events of the present session.
  uint64_t session_ = 0;
  // Delay of the next attempt.
  absl::Duration retry_delay_ = kRetryMin;
  env::TimerId retry_timer_ = 0;
  bool log_start_armed_ = false;
  // The highest marks that the leader has sent in this session.
  uint64_t probe_ = 0;
  Offset leader_high_watermark_;
  Offset leader_log_start_;
  Offset high_watermark_;
  // Batches that arrived before the answer of the leader, or while the log was
  // lent.
  std::deque<CopiedBatches> held_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REPLICATION_FOLLOWER_ROLE_H_
