// QueueChecker: checks Q1 to Q12.
//
// It replays the committed log of the coordinators, and demands a cause for
// each change of the stored progress (queue_progress_checks.cc). It compares
// each delivery and each answer to a settlement with that progress and with
// the other deliveries of the record. Violations go to the ControllerChecker.
//
// Report a call before it is sent, and an answer in the broker's callback.
#ifndef BARNABAS_TESTS_SIM_QUEUE_CHECKER_H_
#define BARNABAS_TESTS_SIM_QUEUE_CHECKER_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "barnabas/v1/queues.pb.h"
#include "broker/dispatch/share_requests.h"
#include "broker/queue/queue_partition.h"
#include "tests/sim/cluster_mix.h"
#include "tests/sim/controller_checker.h"
#include "tests/sim/queue_counts.h"
#include "tests/sim/queue_history.h"

namespace barnabas::sim {

class QueueChecker {
 public:
  // The value of max.message.bytes for the dead-letter topic.
  static constexpr size_t kLetterBytesMax = 1024;
  // The value of a delivered offset at which a share session finds no record.
  static constexpr char kGap[] = "gap";

  // All must outlive the checker.
  struct Deps {
    const ReplicationChecker* replicas = nullptr;
    const ReplicationChecker::Brokers* brokers = nullptr;
    ControllerChecker* violations = nullptr;
    const env::Clock* clock = nullptr;
    // May be null.
    std::function<void(const std::string&)> note = nullptr;
  };
  // A settlement on its way.
  struct Sent {
    SimDelivery* delivery = nullptr;
    queue::Action action = queue::Action::kAccept;
    std::optional<int32_t> delay_ms = std::nullopt;
    absl::Duration at = {};
    // The stored progress had already ruled the delivery out.
    bool is_stale = false;
  };

  // `queues` must outlive the checker.
  QueueChecker(Deps deps, const std::vector<SimQueue>& queues,
               const TopicPartition& letters,
               const queue::PartitionLimits& limits);

  void OnTask();

  // Both return the deliveries, which stay valid.
  std::vector<SimDelivery*> OnReceived(const SimQueue& queue,
                                       absl::Duration asked,
                                       const v1::ReceiveResponse& response);
  std::vector<SimDelivery*> OnAcquired(const SimQueue& queue, int64_t session,
                                       BrokerNode& leader, absl::Duration asked,
                                       const broker::AcquiredBatches& answer);
  Sent OnSettling(SimDelivery* delivery, queue::Action action,
                  std::optional<int32_t> delay_ms);
  void OnSettled(const Sent& sent, bool already_finished);
  void OnSessionClosed(int64_t session);
  // The interventions whose calls had all arrived at `asked` are now stored.
  void OnDescribed(const SimQueue& queue, absl::Duration asked,
                   const v1::DescribeQueueResponse& response);

  // From now on, a share session always waits for the first partition of each
  // queue, and no other record is due.
  void ExpectPunctuality() { punctual_in_ = deps_.replicas->image().version(); }
  // Names a record that is not finished and does not have the value `except`.
  std::string FindUnfinished(const std::string& except = "");
  // Q1 for partitions that lose records. Call it when all are finished.
  void CheckReplacedRecords();
  // Names a queue that has lost jobs without a finding of health.
  std::string FindUnreportedRemoval() const;
  // Demands a fate for each job, and adds the totals to `named_counts()`.
  void CheckAccount(const std::string& when);
  static bool IsPaused(const image::ClusterImage& image, const SimQueue& queue);

  std::deque<QueueHistory>& histories() { return histories_; }
  const RecordHistory& LogOf(const TopicPartition& key) const {
    return logs_.at(key);
  }
  QueueCounts& counts() { return counts_; }
  // Counts an event in `named_counts()` if only the store has the record.
  void CountIfEvicted(const char* event, const QueueHistory& history,
                      Offset offset);
  const NamedCounts& named_counts() const { return named_counts_; }
  uint64_t fingerprint() const { return fingerprint_; }

 private:
  // The records of a partition's progress in the log of the coordinator.
  struct Replayed {
    internal::v1::ProgressValue value;
    std::map<int32_t, internal::v1::ProgressRowValue> rows;
    bool changed = false;
  };

  absl::Duration Now() const { return deps_.clock->Monotonic(); }
  void Break(const char* invariant, const QueueHistory& history, Offset offset,
             const std::string& what);
  void Note(const QueueHistory& history, const std::string& event) const;
  // Returns null for another queue or partition.
  QueueHistory* Find(std::string_view queue, const TopicPartition& key);
  // Returns null unless the broker leads in the latest metadata.
  std::shared_ptr<broker::Partition> LeaderOf(const TopicPartition& key) const;
  // Whether the leader must read the record from the store.
  bool IsEvicted(const QueueHistory& history, Offset offset) const;

  void WatchPauses();

  // Completes `delivery`, whose `earliest` is the beginning of the call.
  SimDelivery* Add(SimDelivery delivery, size_t response_size);
  void CheckContent(const SimDelivery& delivery);
  void CheckNotClosed(const SimDelivery& delivery);
  void CheckAgainst(const SimDelivery& delivery, const SimDelivery& other);
  void CheckKeyOrder(const SimDelivery& delivery);
  void CheckDeposed(const SimDelivery& delivery, int64_t load);

  // In queue_progress_checks.cc.
  void ReplayProgress(const record::BatchView& batch);
  void ReplayLetter(const record::RecordView& letter);
  void ApplyChange(QueueHistory& history, Replayed& replayed);
  void CheckUnfinished(QueueHistory& history, const StoredProgress& next);
  void CheckFinished(QueueHistory& history, const StoredProgress& next);
  // Checks that a finished record without a result has not been requeued.
  void CheckNotRequeued(const QueueHistory& history, Offset offset);
  // Whether the log has nothing that the queue may deliver at `offset`.
  bool IsPassed(const QueueHistory& history, Offset offset);
  // No record from this offset on was trimmed or removed by retention.
  Offset RemovedBelow(const QueueHistory& history);

  const Deps deps_;
  const queue::PartitionLimits limits_;

  std::map<TopicPartition, RecordHistory> logs_;
  CommittedLog letters_;
  std::vector<CommittedLog> coordinators_;
  std::deque<QueueHistory> histories_;
  std::map<std::pair<std::string, TopicPartition>, Replayed> replayed_;
  std::deque<SimDelivery> deliveries_;
  // The highest log start of each partition that loses records.
  std::map<TopicPartition, Offset> log_starts_;
  // The version of the metadata for which ExpectPunctuality holds.
  std::optional<LogIndex> punctual_in_;
  QueueCounts counts_;
  NamedCounts named_counts_;
  // Since when all running brokers know that a queue is paused.
  std::map<const SimQueue*, absl::Duration> paused_since_;
  uint64_t fingerprint_ = 0;
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_QUEUE_CHECKER_H_
