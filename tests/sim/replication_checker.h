// ReplicationChecker: checks the invariants of replicated partitions.
//
// It records the content of each partition up to the highest high watermark
// that any broker published, and compares every replica with it.
// invariants.md defines the names of the invariants. Violations are reported
// to the ControllerChecker.
//
// OnTask runs after every task and is cheap as long as no high watermark
// changes. CheckHealed runs once, when all replicas are in sync and no producer
// is waiting.
#ifndef BARNABAS_TESTS_SIM_REPLICATION_CHECKER_H_
#define BARNABAS_TESTS_SIM_REPLICATION_CHECKER_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "barnabas/internal/v1/controller.pb.h"
#include "barnabas/v1/common.pb.h"
#include "broker/partition/partition.h"
#include "broker/partition/produced_batch.h"
#include "metadata/image/cluster_image.h"
#include "proto/types/flush_mode.h"
#include "proto/types/ids.h"
#include "proto/types/offsets.h"
#include "proto/types/topic_partition.h"
#include "tests/sim/broker_node.h"
#include "tests/sim/controller_checker.h"
#include "tests/sim/produce_history.h"

namespace barnabas::sim {

// A partition of the simulated cluster.
struct SimPartition {
  TopicPartition key;
  std::string name;
  // Number of replicas.
  size_t replicas = 3;
  // The lowest value of min.insync.replicas.
  int32_t min_in_sync = 1;
  // Whether the value changes during the run.
  bool min_varies = false;
  FlushMode flush = FlushMode::kDisk;
  bool compacted = false;
  // Coordinators write it, not producers.
  bool internal = false;
};

class ReplicationChecker {
 public:
  using Brokers = std::vector<std::unique_ptr<BrokerNode>>;

  // All must outlive the checker.
  ReplicationChecker(ControllerChecker* checker, const Brokers* brokers,
                     const ProduceHistory* history, const env::Clock* clock)
      : checker_(checker),
        brokers_(brokers),
        history_(history),
        clock_(clock) {}

  void Add(const SimPartition& partition);
  const SimPartition& Find(const TopicPartition& key) const {
    return partitions_.at(key).about;
  }

  // A controller has committed an entry.
  void OnCommitted(const image::ClusterImage& image);
  // Returns false if the task cannot have changed a replica.
  bool OnTask();
  // P9, P10.
  void OnReceipt(const TopicPartition& key, v1::Acks acks, int32_t records,
                 const broker::ProduceReceipt& receipt);
  // `leader` may remove the records below `offset` from now on.
  void OnTrimRequested(const TopicPartition& key, BrokerId leader,
                       Offset offset);
  // They are removed on all in-sync replicas.
  void OnTrimmed(const TopicPartition& key, Offset offset);

  // The leaders of partitions propose changes to the controllers: P7, P15.
  void OnProposed(const internal::v1::AlterPartitionsRequest& request);

  // A broker has lost records of the partition. As long as the metadata counts
  // its replica as in sync or eligible, the other replicas must remain.
  void OnLost(BrokerId broker, const TopicPartition& key);
  bool IsLossPending() const;

  // The log of a broker is an older copy, lacks files or has flipped bits. It
  // counts as wrong until it has all committed records, undamaged.
  void OnWrongLog(BrokerId broker, const TopicPartition& key,
                  bool flipped = false);
  // The log of a broker with a wrong one was read without an error.
  void OnVerified(BrokerId broker, const TopicPartition& key);
  bool HasWrongLog() const;
  bool IsWrong(BrokerId broker, const TopicPartition& key) const {
    return partitions_.at(key).wrong == broker;
  }
  // Whether the log of `broker` has every committed record, also if it is down.
  bool Holds(BrokerId broker, const TopicPartition& key) const {
    return partitions_.at(key).holders.contains(broker);
  }
  // Whether the last synced record of `log` is not the committed one at its
  // offset.
  bool Contradicts(const log::PartitionLog& log,
                   const TopicPartition& key) const;
  // The shortest time for which an election waits for absent replicas.
  void SetElectionWait(absl::Duration wait) { election_wait_ = wait; }
  // What the run ends with when records are lost because the replicas that have
  // them were absent for longer than an election waits. That is no violation.
  static constexpr char kWaitedInVain[] = "an election has waited in vain";

  // The latest committed metadata.
  const image::ClusterImage& image() const { return image_; }
  // The highest high watermark that any broker published.
  Offset CommittedEnd(const TopicPartition& key) const {
    return partitions_.at(key).committed_end;
  }
  // No leader was asked to remove records from this offset on.
  Offset TrimRequested(const TopicPartition& key) const {
    return partitions_.at(key).trim_requested;
  }
  // Whether `broker` is in sync in the latest metadata, runs and will continue,
  // and has all committed records of the partition.
  bool IsComplete(const BrokerNode& broker, const TopicPartition& key) const;

  // What happened before CheckHealed.
  struct Past {
    // Leaders were only replaced by planned changes. Where there always was
    // one, records with acks=leader must also be present (P15).
    bool planned_only = false;
    // After a full disk, files that recovery rebuilds may be outdated.
    bool full_disks = false;
  };
  // P1, P4, P8, P9, P13, P14, P16, I1, I2 and I5.
  void CheckHealed(const Past& past);

  int64_t elections() const { return elections_; }
  // Leaders without all committed records that a follower has had replaced.
  int64_t refused_leaders() const { return refused_leaders_; }
  int64_t isr_changes() const { return isr_changes_; }
  // Empty logs that were opened although the partition has records.
  int64_t full_copies() const { return full_copies_; }
  // A hash of everything that became visible, where and in which order.
  uint64_t fingerprint() const { return fingerprint_; }

 private:
  // A record in a log.
  struct Stored {
    int64_t number = -1;
    LeaderEpoch epoch;
    // Sequence numbers begin again with each epoch of a producer.
    ProducerEpoch producer_epoch;

    bool operator==(const Stored&) const = default;
  };
  using Records = std::map<Offset, Stored>;
  // The broker that leads an epoch, and the end of its log when it began.
  struct Led {
    BrokerId broker;
    Offset start;
  };
  // What was last seen of a replica, in one run of its broker.
  struct Seen {
    int64_t life = 0;
    // Its address is not used again as long as this exists.
    std::weak_ptr<const broker::Partition> object;
    bool open = false;
    Offset high_watermark;
    LeaderEpoch leads = kNoLeaderEpoch;
    Offset log_start;
    // Its highest high watermark since it last removed records.
    Offset published;
    Offset log_end;
    // It was empty while the partition had records.
    bool refilled = false;
    // The entries of set-aside for the partition.
    int64_t set_aside = 0;
  };
  // A successor that a leader has proposed, and the end of its log then.
  struct Handover {
    BrokerId leader;
    BrokerId successor;
    LeaderEpoch epoch;
    PartitionEpoch partition_epoch;
    Offset end;
    bool committed = false;
  };
  struct Tracked {
    SimPartition about;
    Records committed;
    Offset committed_end;
    Offset trim_requested;
    Offset trimmed;
    std::map<BrokerId, Seen> seen;
    std::map<LeaderEpoch, Led> leaders;
    // The partition epoch of the latest proposals, and the broker epochs with
    // which they name the in-sync replicas.
    PartitionEpoch proposed{-1};
    std::map<BrokerId, std::set<BrokerEpoch>> proposed_members;
    // Brokers that have lost records and still count as in sync or eligible.
    std::set<BrokerId> lost;
    // At some time, no replica could lead.
    bool interrupted = false;
    // The highest trim that each broker has carried out as leader.
    std::map<BrokerId, Offset> trimmed_by;
    std::set<BrokerId> holders;
    // The broker with a wrong log, and since when.
    BrokerId wrong = kNoBroker;
    absl::Duration wrong_since;
    bool flipped = false;
    // Brokers whose files may have flipped bits below the log start.
    std::set<BrokerId> ever_flipped;
    // The present leader lacks committed records because of that log.
    bool misled = false;
    // A replica with all committed records was live at the last election.
    bool witnessed = false;
    std::optional<Handover> handover;
  };

  void Break(const std::string& invariant, const Tracked& tracked,
             const std::string& what);
  void LookAt(BrokerNode& broker, Tracked& tracked);
  void OnLeads(const BrokerNode& broker, const log::PartitionLog& log,
               LeaderEpoch epoch, Tracked& tracked);
  // W1: a replica removes committed records only for a cause that it can check,
  // or after it has set them aside.
  void CheckRemovals(BrokerNode& broker, const log::PartitionLog::Facts& facts,
                     Seen& seen, Tracked& tracked);
  // P15: a leader appends nothing after its successor was elected.
  void CheckHandedOver(BrokerId broker, const broker::LeaderRole& leader,
                       Offset log_end, const Tracked& tracked);
  // Whether `log` has the last committed record, or has deleted it.
  bool HasCommitted(const log::PartitionLog& log, const Tracked& tracked) const;
  // Compares the records that became visible on a replica.
  void CheckVisible(const BrokerNode& broker, const log::PartitionLog& log,
                    Offset from, Offset end, Tracked& tracked);
  // P3: every in-sync replica has what the leader publishes.
  void CheckEarned(LeaderEpoch epoch, Offset high_watermark,
                   const Tracked& tracked);
  // P5: the in-sync and the eligible replicas have everything.
  void CheckMembers(const Tracked& tracked);
  // P7: `broker` has reached the start of the leader epoch and the high
  // watermark when its leader proposes that it joins.
  void CheckJoining(BrokerId broker, const image::PartitionState& now,
                    const Tracked& tracked);
  // P15: `successor` has everything when the leader proposes it.
  void CheckSuccessor(BrokerId successor, const image::PartitionState& now,
                      const Tracked& tracked);
  // P7: replicas that join have reached the start of the leader epoch, in the
  // present run of their brokers.
  void CheckJoined(const image::PartitionState& before,
                   const image::PartitionState& now, const Tracked& tracked);
  // P11: clients read nothing at or above the high watermark.
  void CheckReaders(const broker::Partition& partition, Offset from,
                    const Tracked& tracked);
  // Returns the log of a replica if its broker runs and is registered.
  std::shared_ptr<const log::PartitionLog> LogOf(BrokerId id,
                                                 const Tracked& tracked) const;
  // Whether `log` has flipped bits. A damaged header may hide later batches
  // too.
  bool IsFlipped(const log::PartitionLog& log, const Tracked& tracked) const;
  // Returns the records in [from, end), or nullopt after a violation.
  std::optional<Records> ReadLog(const log::PartitionLog& log, Offset from,
                                 Offset end, const Tracked& tracked,
                                 std::string* bytes = nullptr);
  void CheckReplicas(const Tracked& tracked, const Past& past);
  void CheckOutcomes(const Tracked& tracked, const Records& records,
                     Offset log_start, bool planned_only);
  // P8: epochs, indexes and snapshots agree with the batches.
  void CheckDerived(BrokerId id, const log::PartitionLog& log,
                    const Records& records, const Past& past,
                    const Tracked& tracked);
  // I5: the replica recognizes the last batches of each producer in `bytes`,
  // which are the contents of its log.
  void CheckProducers(BrokerId id, std::string_view bytes,
                      const Tracked& tracked);
  BrokerNode* Node(BrokerId id) const;
  void CheckKeys(const Tracked& tracked, const Records& records,
                 BrokerId broker);
  void CheckOrder(const Tracked& tracked, const Records& records);
  const SentRecord& SentAs(int64_t number) const {
    return history_->records()[static_cast<size_t>(number)];
  }

  ControllerChecker* const checker_;
  const Brokers* const brokers_;
  const ProduceHistory* const history_;
  const env::Clock* const clock_;
  absl::Duration election_wait_;

  std::map<TopicPartition, Tracked> partitions_;
  image::ClusterImage image_;
  int64_t tasks_ = 0;
  // BrokerNode::partition_tasks at the last look, in the order of `brokers_`.
  std::vector<int64_t> partition_tasks_;
  int64_t elections_ = 0;
  int64_t isr_changes_ = 0;
  int64_t refused_leaders_ = 0;
  int64_t full_copies_ = 0;
  uint64_t fingerprint_ = 0;
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_REPLICATION_CHECKER_H_
