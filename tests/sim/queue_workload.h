// QueueWorkload: two queues in a simulated cluster, with their producers,
// workers and operator.
//
// One queue is ordered by key, and the seed selects the other settings. They
// read these topics:
//
//   jobs      is trimmed, and has large and malformed records. In some runs,
//             the queues begin shortly before the end of the first row.
//   keys      is compacted.
//   volatile  loses records in power cuts and unclean elections, and has a
//             short retention. Only the unordered queue reads it.
//
// Transactions write to the first two. The operator resets, requeues and
// pauses, and makes the dead-letter topic refuse for a while. A client of Kafka
// adds that topic to a queue.
#ifndef BARNABAS_TESTS_SIM_QUEUE_WORKLOAD_H_
#define BARNABAS_TESTS_SIM_QUEUE_WORKLOAD_H_

#include <cstdint>
#include <deque>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "barnabas/v1/config_admin.pb.h"
#include "tests/sim/queue_checker.h"
#include "tests/sim/replication_faults.h"
#include "tests/sim/sim_queue_worker.h"
#include "tests/sim/sim_transactional_producer.h"

namespace barnabas::sim {

class QueueWorkload {
 public:
  // All must outlive the workload, except for the brokers, which must end
  // first.
  struct Deps {
    ReplicationFaults::Deps cluster;
    support::SimScheduler* scheduler = nullptr;
    env::EventLoop* loop = nullptr;
    ControllerChecker* violations = nullptr;
    queue::PartitionLimits limits;
    // The partitions of jobs and keys, and perhaps those of volatile.
    std::vector<SimPartition> sources;
    SimPartition letters;
    // May be null.
    std::function<void(const std::string&)> note = nullptr;
  };

  explicit QueueWorkload(Deps deps);

  // Submit the settings first. Then call Prepare until it returns true.
  v1::AlterConfigRequest Settings() const;
  bool Prepare();

  void Step();
  // Producers stop, and workers accept all records.
  void Heal();
  // Call it repeatedly after Heal. Returns what is still missing, or an empty
  // text when all phases of SimQueueWorker are over (Q9).
  std::string Settle();
  void StopWorkers() {
    for (const auto& worker : workers_) worker->Stop();
  }

  QueueChecker& checker() { return checker_; }

 private:
  // Probability of each event in a step.
  struct Rates {
    double produce = 0;
    double start = 0;
    double die = 0;
    double reset = 0;
    double requeue = 0;
    double refuse = 0;
    double malformed = 0;
    double pause = 0;
  };

  int64_t Draw(int64_t end) const {
    return static_cast<int64_t>(deps_.scheduler->Draw() % end);
  }
  absl::Duration Now() const { return deps_.cluster.links->Now(); }
  std::vector<SimQueue> DrawQueues() const;
  // Returns null if the broker is down.
  broker::QueueRouter* AnyRouter() const;

  // Adds records with distinct values.
  void AddJobs(const SimPartition& partition, int64_t count,
               record::BatchBuilder* builder);
  // Sends the batch once to each broker that believes that it leads.
  void Append(const SimPartition& partition, std::string batch);
  void Produce(const SimPartition& partition);
  void StepTransactions();
  void StartWorkers(const SimQueue& queue);

  void Reset(QueueHistory& history, int64_t choice);
  void Requeue(QueueHistory& history, int64_t choice);
  // Trims a requeued record away, as retention may do with an old job.
  void RemoveSoon(const TopicPartition& key, Offset offset);
  // The callback of the call must keep the result. A broker may send the call
  // on until it has answered or died, even after the deadline.
  std::shared_ptr<void> Intervene(QueueHistory& history, Offset finished_below,
                                  OffsetRange revived);
  // Ends the interventions; see QueueChecker::OnDescribed.
  void DescribeQueues();
  void PermitLetters(bool permitted);
  bool IsPaused(const SimQueue& queue) const;
  void Pause(const SimQueue& queue, bool paused);
  void AddMemberTopic(const SimQueue& queue);

  const Deps deps_;
  Decisions& decisions_;
  // The records of jobs that precede the queues.
  const int64_t filler_;
  const std::vector<SimQueue> queues_;
  // Those of jobs and keys.
  const std::vector<SimPartition> transactional_;
  Rates rates_;

  QueueChecker checker_;
  QueuePhase phase_ = QueuePhase::kFaults;
  std::set<std::string> created_;
  std::set<std::string> started_;
  std::vector<std::unique_ptr<SimQueueWorker>> workers_;
  int64_t sessions_ = 0;
  int64_t jobs_ = 0;
  bool refuses_letters_ = false;
  // The end of jobs before the filler or the slow record, and when that batch
  // is sent again.
  Offset end_before_batch_{0};
  absl::Duration append_at_ = -absl::InfiniteDuration();

  TransactionChecker transaction_checker_;
  SimTransactionalProducer::Shared shared_;
  SimTransactionalProducer::Id id_{"jobs",
                                   SimTransactionalProducer::Kind::kNew};
  // The newest is the last.
  std::vector<std::shared_ptr<SimTransactionalProducer>> producers_;
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_QUEUE_WORKLOAD_H_
