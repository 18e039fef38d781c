// GroupChecker: checks the answers of coordinators, their tables and the
// members against the committed log.
//
// Requests and answers are reported at the moment at which the coordinator
// receives or sends them. GroupReplay checks the log itself. invariants.md
// defines the names of the invariants.
#ifndef BARNABAS_TESTS_SIM_GROUP_CHECKER_H_
#define BARNABAS_TESTS_SIM_GROUP_CHECKER_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "barnabas/v1/groups.pb.h"
#include "broker/group/group_core.h"
#include "storage/env/clock.h"
#include "tests/sim/group_counts.h"
#include "tests/sim/group_replay.h"
#include "tests/sim/replication_checker.h"

namespace barnabas::sim {

// The situation in which a request reached a coordinator.
struct Arrival {
  std::string group;
  PartitionIndex index;
  BrokerNode* broker = nullptr;
  // The leader epoch of this coordinator, and the highest one that had
  // answered.
  LeaderEpoch epoch = kNoLeaderEpoch;
  LeaderEpoch answering = kNoLeaderEpoch;
  int64_t time_ms = 0;
  // ReplayedGroup::batches.
  int64_t batches = 0;
  // The index in GroupHistory::deletions, if the request deletes offsets.
  std::optional<size_t> deletion;
  // The same in GroupHistory::changes.
  std::optional<size_t> change;
  group::GroupEpoch group_epoch;
};

class GroupChecker {
 public:
  // All must outlive the checker. __consumer_offsets must exist.
  GroupChecker(ControllerChecker* checker,
               const ReplicationChecker* replication,
               const ReplicationChecker::Brokers* brokers,
               const env::Clock* clock, int64_t retention_ms);

  // Replays what was committed since the last task.
  void OnTask();
  // Returns the offset to commit.
  int64_t AddCommit(const GroupHistory::Commit& commit);
  TopicPartition PartitionOf(const std::string& name) const;

  Arrival OnArrival(BrokerNode* broker, const std::string& name);
  Arrival OnCall(BrokerNode* broker, const std::string& name,
                 const group::Request& request);
  void OnResponse(const Arrival& arrival, const group::Request& request,
                  const absl::StatusOr<group::Response>& response);
  // A frame that answers `request`.
  void OnAnswer(const Arrival& arrival, const std::string& member,
                const v1::JoinSessionRequest& request,
                const v1::JoinSessionResponse& response);
  // Frames that answer no request. `join` began their stream.
  void OnAssignment(const Arrival& join, const std::string& member,
                    const v1::MemberAssignment& assignment);
  void OnFailed(const Arrival& join, const std::string& member,
                const v1::Error& error);

  // The requests of Kafka's clients, in kafka_member_checks.cc.
  Arrival OnKafkaCall(BrokerNode* broker, const std::string& name,
                      const group::KafkaRequest& request);
  void OnKafkaResponse(const Arrival& arrival,
                       const group::KafkaRequest& request,
                       const absl::StatusOr<group::KafkaResponse>& response);
  // G1: a member that sends ConsumerGroupHeartbeat reads these partitions.
  void OnOwns(const std::string& name, const std::string& member,
              const std::set<TopicPartition>& partitions);
  // The same for a classic member while its group is mixed. It got them in the
  // generation that `member` names.
  void OnClassicOwns(const group::KafkaSender& member,
                     std::set<TopicPartition> partitions);

  // G5: an application begins to read a partition at its last commit.
  void OnBegins(const std::string& name, const std::string& member,
                const v1::AssignedPartition& partition);
  // G1: two applications may handle records of one partition at this moment.
  void OnSharedPartition(const std::string& name, const std::string& first,
                         const std::string& second);
  // G7, G8: each table that a coordinator would use equals the replayed log.
  // Returns whether all tables of the running `broker` are complete.
  bool CheckTables(BrokerNode& broker);
  void OnTableFault(BrokerId broker) { faulted_.insert(broker); }

  GroupHistory::Member& HistoryOf(const std::string& member) {
    return history_.members[member];
  }
  GroupReplay& replay() { return replay_; }
  GroupCounts Counts() const;
  // A hash of when and where requests were answered.
  uint64_t fingerprint() const { return fingerprint_; }

 private:
  template <typename Element>
  using List = google::protobuf::RepeatedPtrField<Element>;

  absl::Status ReplayUpTo(const TopicPartition& key, Offset end);
  bool CheckTable(BrokerNode& broker, PartitionIndex index);
  // G9.
  void CheckCoordinator(const Arrival& arrival);
  void CheckCommitted(const std::string& name,
                      const List<v1::GroupOffset>& offsets,
                      const List<v1::RefusedOffset>& refused);
  // G5, G6: each offset of `topic`, or of all topics if it is empty, had the
  // value in `offsets` at some moment since `arrival`.
  void CheckOffsets(const Arrival& arrival, const std::string& topic,
                    const List<v1::GroupOffset>& offsets);
  // G7: the memory of the coordinator equals the replayed log.
  void CheckDescription(const Arrival& arrival,
                        const v1::DescribeGroupResponse& description);
  void AddChange(Arrival& arrival, const std::string& instance_id);
  void OnHeard(const Arrival& arrival, const std::string& member);
  // G15.
  void CheckInstance(const Arrival& arrival, const std::string& member,
                     kafka::Error error);
  // G7, G13.
  void CheckAnswer(const Arrival& arrival,
                   const kafka::JoinGroupRequest& request,
                   const kafka::JoinGroupResponse& answer);
  void CheckAnswer(const Arrival& arrival,
                   const kafka::SyncGroupRequest& request,
                   const kafka::SyncGroupResponse& answer);
  void CheckAnswer(const Arrival& arrival,
                   const kafka::HeartbeatRequest& request,
                   const kafka::HeartbeatResponse& answer);
  void CheckAnswer(const Arrival& arrival,
                   const kafka::ConsumerGroupHeartbeatRequest& request,
                   const kafka::ConsumerGroupHeartbeatResponse& answer);

  ControllerChecker* const checker_;
  const ReplicationChecker* const replication_;
  const ReplicationChecker::Brokers* const brokers_;
  const env::Clock* const clock_;
  const TopicId topic_;

  GroupHistory history_;
  GroupReplay replay_;
  LogIndex image_version_{-1};
  // The first topic that had each name.
  std::map<std::string, TopicId> first_topics_;
  // The first answered request of the newest coordinator of each partition.
  std::map<PartitionIndex, Arrival> answering_;
  // Brokers whose table was lost or replaced at some time.
  std::set<BrokerId> faulted_;
  GroupCounts counts_;
  uint64_t fingerprint_ = 0;
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_GROUP_CHECKER_H_
