// ReplicatedCluster: simulates a whole cluster from one seed: controllers,
// brokers that copy partitions from each other, and the workloads of a
// ClusterMix.
//
// After the setup, a phase with faults checks safety, and a phase without
// faults checks that all partitions recover and all records have an answer. Run
// returns the first violation, or an empty string. The same seed gives the same
// fingerprint. A mixed run may also have a LastingPhase.
#ifndef BARNABAS_TESTS_SIM_REPLICATED_CLUSTER_H_
#define BARNABAS_TESTS_SIM_REPLICATED_CLUSTER_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "tests/sim/broker_node.h"
#include "tests/sim/cluster_mix.h"
#include "tests/sim/controller_checker.h"
#include "tests/sim/controller_node.h"
#include "tests/sim/decisions.h"
#include "tests/sim/group_counts.h"
#include "tests/sim/health_checker.h"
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
class LastingPhase;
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
  NamedCounts tiered;
  // The further events of mixed runs. It is empty for other runs.
  NamedCounts mixed;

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
  explicit ReplicatedCluster(const SimOptions& options,
                             const ClusterMix& mix = {.producers = true});
  ~ReplicatedCluster();

  // Runs about `events` events with faults, then without faults until the
  // cluster has recovered.
  ReplicationOutcome Run(int64_t events);

 private:
  using TopicSettings = std::vector<std::pair<std::string, std::string>>;

  static TopicSettings PlainSettings();
  static TopicSettings CompactedSettings();

  void MakeControllers();
  void MakeBrokers();
  // Waits for the brokers and submits the settings of the cluster. This method
  // and those that create topics return false if the cluster does not respond.
  bool SetUp();
  // Creates the topics and the clients of all workloads.
  bool MakeWorkloads();
  bool CreateProducerTopics();
  // Does nothing if the topic exists.
  bool CreateInternalTopic(const char* name);
  bool CreateTransactionTopics();
  // Creates a topic with one partition, and returns it.
  std::optional<SimPartition> CreateTopic(const std::string& name,
                                          const TopicSettings& settings,
                                          int32_t replicas = 3);
  // Creates the topics, the settings and the queues.
  bool MakeQueues();
  // Repeats the request until a controller has accepted it.
  bool Submit(const active::AdminRequest& request);
  void MakeProducers();
  void MakeGroups();
  // The nodes, links and checker, for faults and workloads.
  ReplicationFaults::Deps Parts();
  // Like Parts, with the frequency of faults that suits the workloads.
  ReplicationFaults::Deps ChooseFaults();
  // The index in `partitions_` of a partition that exists.
  int64_t IndexOf(const std::string& name) const;

  // The phases of Run.
  void RunFaults(ReplicationFaults& faults, int64_t events);
  // Removes or sets the local retention, so that replicas backfill.
  void StepLocalRetention();
  void Recover(ReplicationFaults& faults);
  // O7 and H2: a partition that loses all its logs continues at its remote end,
  // and health reports the loss. Returns the violation.
  std::string LoseAllReplicas();
  ReplicationOutcome Finish();

  // These methods are in mixed_run.cc.
  void StepConditions();
  void EndConditions();
  void RunLastingPhase();
  // H3: all findings end.
  void CheckHealthSettles();
  void CountMixedEvents();

  bool IsBroken() const { return !controller_checker_.broken().empty(); }
  int64_t Draw(int64_t end) {
    return static_cast<int64_t>(scheduler_.Draw() % static_cast<uint64_t>(end));
  }
  bool RunUntil(const std::function<bool()>& done, absl::Duration limit);
  // P16: all replicas are in sync again, and all records have an answer.
  void CheckLiveness();
  // W2: every wrong log is repaired.
  void CheckRepaired();
  // Calls `settle` until it names nothing that is missing. After `limit`, its
  // text is a violation of `invariant`.
  void CheckSettles(const char* invariant, absl::Duration limit,
                    const std::function<std::string()>& settle);
  // T6: all transactions end.
  void CheckTransactionsSettle();
  // Q9: all records are finished.
  void CheckQueuesSettle();
  bool HasRecovered();
  bool IsInSync(const SimPartition& partition);
  // The leader according to the metadata of a random broker.
  SimProducer::Leader FindLeader(const TopicPartition& key);
  void Note(const std::string& event);
  // Notes the partitions that change with `image`.
  void NoteChanges(const image::ClusterImage& image);
  std::string Describe();

  const ClusterMix mix_;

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
  HealthChecker health_{
      {scheduler_.clock(), &controllers_, &controller_checker_}};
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
  std::unique_ptr<LastingPhase> lasting_;
  ReplicationOutcome outcome_;
};

class TransactionCluster : public ReplicatedCluster {
 public:
  explicit TransactionCluster(const SimOptions& options)
      : ReplicatedCluster(options, {.transactions = true}) {}
};

class TieredCluster : public ReplicatedCluster {
 public:
  explicit TieredCluster(const SimOptions& options)
      : ReplicatedCluster(options, {.producers = options.seed % 2 != 0,
                                    .transactions = options.seed % 2 == 0,
                                    .tiering = true}) {}
};

class QueueCluster : public ReplicatedCluster {
 public:
  explicit QueueCluster(const SimOptions& options)
      : ReplicatedCluster(options, {.queues = true}) {}
};

class GroupCluster : public ReplicatedCluster {
 public:
  explicit GroupCluster(const SimOptions& options)
      : ReplicatedCluster(options, {.groups = true}) {}
};

class MixedCluster : public ReplicatedCluster {
 public:
  explicit MixedCluster(const SimOptions& options)
      : ReplicatedCluster(options, ClusterMix::Draw(options.seed)) {}
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_REPLICATED_CLUSTER_H_
