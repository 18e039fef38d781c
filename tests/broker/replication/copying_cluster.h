// CopyingCluster: brokers that copy partitions from each other, in simulated
// time.
//
// Partitions, logs, LeaderLinks and LeaderFeed are the product's own. The
// streams between brokers are simulated, and the test takes the place of the
// controllers: it changes the metadata, and accepts the proposals of leaders.
#ifndef BARNABAS_TESTS_BROKER_REPLICATION_COPYING_CLUSTER_H_
#define BARNABAS_TESTS_BROKER_REPLICATION_COPYING_CLUSTER_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/partition/partition_table.h"
#include "broker/partition/replication_metrics.h"
#include "broker/replication/leader_feed.h"
#include "broker/replication/leader_links.h"
#include "broker/requests/buffer_pool.h"
#include "metadata/image/features.h"
#include "storage/env/metrics.h"
#include "storage/log/log_directory.h"
#include "tests/metadata/image/image_builder.h"
#include "tests/support/fault_files.h"
#include "tests/support/sim_event_loop.h"
#include "tests/support/sim_scheduler.h"

namespace barnabas::broker {

// Collects the responses to produced batches by ticket.
class CollectedAnswers : public ProduceSink {
 public:
  void Answer(uint64_t ticket,
              const absl::StatusOr<ProduceReceipt>& receipt) override;
  void OnResponsesEnd() override {}

  std::map<uint64_t, absl::StatusOr<ProduceReceipt>> by_ticket;
};

class CopyingCluster {
 public:
  // Brokers 1 to `brokers` and the topic "t" with one partition on all of them,
  // led by broker 1. `settings` are those of the topic.
  explicit CopyingCluster(
      uint64_t seed, int32_t brokers = 3,
      const std::vector<std::pair<std::string, std::string>>& settings = {},
      int32_t level = image::kReplicationLevel);
  ~CopyingCluster();

  support::SimScheduler* scheduler() { return &scheduler_; }
  const image::PartitionState& state() const;
  image::ClusterImage image() const { return builder_.image(); }
  // Call ApplyMetadata after a change.
  image::ImageBuilder& builder() { return builder_; }
  const TopicPartition& key() const { return key_; }
  std::shared_ptr<Partition> PartitionOn(int32_t broker) const;
  log::PartitionLog::Facts FactsOf(int32_t broker) const;
  // All bytes of the log.
  std::string BytesOf(int32_t broker) const;
  int64_t TruncatedOn(int32_t broker) const;
  // Makes the broker refuse batches, or accept them again.
  void SetDiskFull(int32_t broker, bool full);
  // Makes syncs and truncations of the broker wait, or continue.
  void StallDisk(int32_t broker, bool stalled);
  support::FaultFiles* FilesOf(int32_t broker) {
    return disks_.at(broker).get();
  }

  // Ends the process of a broker; its files remain. The metadata still has it.
  void Kill(int32_t broker);
  // Starts it again with its files.
  void Start(int32_t broker);
  // Changes the files of a broker that does not run.
  void RemoveLogOf(int32_t broker);
  void DamageLogOf(int32_t broker);
  // Cuts or restores all streams of a broker.
  void Isolate(int32_t broker, bool isolated);

  // Changes leader and in-sync replicas, as controllers do.
  void Elect(int32_t leader, const std::vector<int32_t>& isr);
  void Reassign(const std::vector<int32_t>& replicas);
  // Changes the partition by a record that `fill` completes.
  void Change(
      const std::function<void(internal::v1::PartitionChangeRecord&)>& fill);
  void SetTopic(const std::string& name, const std::string& value);
  // Delays the decisions on proposals by this time.
  void SetControllerDelay(absl::Duration delay) { controller_delay_ = delay; }
  // The brokers that have refused a leader.
  const std::set<int32_t>& refusers() const { return refusers_; }
  PartitionTable& TableOf(int32_t broker);
  // Applies the metadata on all brokers, and runs what follows from it.
  void ApplyMetadata();

  // Sends a batch of five records to a broker.
  void Produce(int32_t broker, uint64_t ticket, v1::Acks acks = v1::ACKS_ALL);
  // Sends one record with this timestamp.
  void ProduceAt(int32_t broker, uint64_t ticket, int64_t timestamp_ms);
  // Sends one record, or a tombstone.
  void ProduceKeyed(int32_t broker, uint64_t ticket, const std::string& key,
                    const std::optional<std::string>& value);
  // Compacts everything that a leader has now.
  void Compact(int32_t broker);
  // Moves the log start of a leader.
  void Trim(int32_t broker, Offset log_start);
  std::set<std::string> KeysOn(int32_t broker) const;
  bool IsAnswered(uint64_t ticket) const {
    return answers_->by_ticket.contains(ticket);
  }
  const absl::StatusOr<ProduceReceipt>& AnswerTo(uint64_t ticket) const {
    return answers_->by_ticket.at(ticket);
  }
  void RunFor(absl::Duration time) { scheduler_.RunFor(time); }

 private:
  class Node;
  class Stream;
  class Controller;

  void Send(int32_t broker, uint64_t ticket, v1::Acks acks, std::string batch);
  void Propose(int32_t broker, const internal::v1::PartitionProposal& proposal,
               PartitionReporter::Done done);
  // What controllers do when the log of a replica is lost.
  static void LoseLog(BrokerId broker, const image::PartitionState& now,
                      internal::v1::PartitionChangeRecord* change);
  Node* NodeAt(const std::string& endpoint);
  bool IsCut(int32_t a, int32_t b) const {
    return isolated_.contains(a) || isolated_.contains(b);
  }

  support::SimScheduler scheduler_;
  image::ImageBuilder builder_;
  TopicPartition key_;
  std::shared_ptr<CollectedAnswers> answers_ =
      std::make_shared<CollectedAnswers>();
  std::map<int32_t, std::unique_ptr<support::FaultFiles>> disks_;
  std::map<int32_t, std::unique_ptr<Node>> nodes_;
  std::vector<std::weak_ptr<LeaderFeed>> feeds_;
  std::set<int32_t> isolated_;
  std::set<int32_t> refusers_;
  absl::Duration controller_delay_ = absl::Milliseconds(2);
  // Ended processes. Their loops are stopped, but tasks may refer to them.
  std::vector<std::unique_ptr<Node>> ended_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_TESTS_BROKER_REPLICATION_COPYING_CLUSTER_H_
