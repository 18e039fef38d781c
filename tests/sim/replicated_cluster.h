// ReplicatedCluster: simulates a whole cluster from one seed: controllers,
// brokers that copy partitions from each other, and producers, consumer
// groups, transactions or queues.
//
// After the setup, a phase with faults checks safety, and a phase without
// faults checks that all partitions recover and all records have an answer. Run
// returns the first violation, or an empty string. The same seed gives the same
// fingerprint.
#ifndef BARNABAS_TESTS_SIM_REPLICATED_CLUSTER_H_
#define BARNABAS_TESTS_SIM_REPLICATED_CLUSTER_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "tests/sim/broker_node.h"
#include "tests/sim/controller_checker.h"
#include "tests/sim/controller_node.h"
#include "tests/sim/decisions.h"
#include "tests/sim/group_counts.h"
#include "tests/sim/produce_history.h"
#include "tests/sim/queue_counts.h"
#include "tests/sim/replication_checker.h"
#include "tests/sim/replication_faults.h"
#include "tests/sim/sim_follow_streams.h"
#include "tests/sim/sim_links.h"
#include "tests/sim/sim_network.h"
#include "tests/sim/sim_producer.h"
#include "tests/sim/transaction_checker.h"
#include "tests/sim/wrong_state_faults.h"
#include "tests/support/sim_event_loop.h"
#include "tests/support/sim_scheduler.h"

namespace barnabas::sim {

class GroupWorkload;
class QueueWorkload;
class TieredWorkload;
class TransactionWorkload;

struct ReplicationOutcome : SimReport {
  uint64_t fingerprint = 0;
  int64_t commits = 0;
  int64_t terms = 0;
  // Records that were acknowledged.
  int64_t stored = 0;
  int64_t elections = 0;
  int64_t isr_changes = 0;
  int64_t truncated_records = 0;
  // Logs that were copied again from the beginning.
  int64_t full_copies = 0;
  ReplicationFaults::Counts faults;
  WrongStateFaults::Counts wrong_state;
  int64_t refused_leaders = 0;
  // Runs that ended with ReplicationChecker::kWaitedInVain.
  int64_t waited_in_vain = 0;
  // Only in runs with groups.
  std::optional<GroupCounts> groups;
  std::optional<TransactionCounts> transactions;
  std::optional<QueueCounts> queues;
  // The events of runs with tiered topics, by name.
  std::map<std::string, int64_t> tiered;

  // Adds the counts of another run.
  void Add(const ReplicationOutcome& other);
  // The counts as text.
  std::string Text() const;
  std::string WrongStateText() const;
  // Whether everything that the simulation must cover has occurred.
  bool IsBusy() const;
};

class ReplicatedCluster {
 public:
  enum class Clients { kProducers, kGroups, kTransactions, kQueues };

  explicit ReplicatedCluster(const SimOptions& options,
                             Clients clients = Clients::kProducers,
                             bool tiered = false);
  ~ReplicatedCluster();

  // Runs about `events` events with faults, then without faults until the
  // cluster has recovered.
  ReplicationOutcome Run(int64_t events);

 private:
  void MakeControllers();
  void MakeBrokers();
  // Waits for the brokers and creates the topics.
  bool SetUp();
  bool CreateTopics();
  bool CreateInternalTopic(const char* name);
  bool CreateTransactionTopics();
  // Creates a topic with one partition, and returns it.
  std::optional<SimPartition> CreateTopic(
      const std::string& name,
      const std::vector<std::pair<std::string, std::string>>& settings,
      int32_t replicas = 3);
  // Creates the topics, the settings and the queues.
  bool MakeQueues(const ReplicationFaults::Deps& cluster);
  // Repeats the request until a controller has accepted it.
  bool Submit(const active::AdminRequest& request);
  void MakeProducers();
  void MakeGroups(const ReplicationFaults::Deps& cluster);
  int64_t Draw(int64_t end) {
    return static_cast<int64_t>(scheduler_.Draw() % static_cast<uint64_t>(end));
  }
  bool RunUntil(const std::function<bool()>& done, absl::Duration limit);
  // P16: all replicas are in sync again, and all records have an answer.
  void CheckLiveness();
  // W2: every wrong log is repaired.
  void CheckRepaired();
  // G12: all groups become stable.
  void CheckGroupsSettle();
  // T6: all transactions end.
  void CheckTransactionsSettle();
  // Q9: all records are finished.
  void CheckQueuesSettle();
  // O7: uploads, points and sweeps catch up.
  void CheckStoreSettles();
  bool HasRecovered();
  bool IsInSync(const SimPartition& partition);
  // The leader according to the metadata of a random broker.
  SimProducer::Leader FindLeader(const TopicPartition& key);
  void Note(const std::string& event);
  // Notes the partitions that change with `image`.
  void NoteChanges(const image::ClusterImage& image);
  std::string Describe();

  const Clients clients_;

  Decisions decisions_;
  support::SimScheduler scheduler_;
  // The event loop of the producers.
  support::SimEventLoop loop_;
  SimNetwork quorum_;
  SimLinks links_;
  SimFollowStreams streams_;
  ControllerChecker controller_checker_;
  ProduceHistory history_;
  std::vector<std::unique_ptr<ControllerNode>> controllers_;
  std::vector<std::unique_ptr<BrokerNode>> brokers_;
  ReplicationChecker checker_;
  std::vector<SimPartition> partitions_;
  std::vector<std::unique_ptr<SimProducer>> producers_;
  int32_t metadata_level_ = 0;
  // Null in runs without wrong state.
  std::unique_ptr<WrongStateFaults> wrong_state_;
  bool has_wrong_state_ = false;
  int64_t retention_ms_ = 0;
  std::unique_ptr<GroupWorkload> groups_;
  std::unique_ptr<TransactionWorkload> transactions_;
  std::optional<broker::QueueLimits> queue_limits_;
  std::unique_ptr<QueueWorkload> queues_;
  std::unique_ptr<TieredWorkload> tiered_;
  ReplicationOutcome outcome_;
};

class TransactionCluster : public ReplicatedCluster {
 public:
  explicit TransactionCluster(const SimOptions& options)
      : ReplicatedCluster(options, Clients::kTransactions) {}
};

class TieredCluster : public ReplicatedCluster {
 public:
  explicit TieredCluster(const SimOptions& options)
      : ReplicatedCluster(options,
                          options.seed % 2 == 0 ? Clients::kTransactions
                                                : Clients::kProducers,
                          /*tiered=*/true) {}
};

class QueueCluster : public ReplicatedCluster {
 public:
  explicit QueueCluster(const SimOptions& options)
      : ReplicatedCluster(options, Clients::kQueues) {}
};

class GroupCluster : public ReplicatedCluster {
 public:
  explicit GroupCluster(const SimOptions& options)
      : ReplicatedCluster(options, Clients::kGroups) {}
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_REPLICATED_CLUSTER_H_
