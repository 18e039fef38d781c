// GroupCore: decides for all groups and queues in one partition of
// __consumer_offsets.
//
// It works in rounds, one at a time. Events may be queued at any moment.
//
// 1. Plan handles queued events and timeouts, and returns records.
// 2. The caller appends them, and waits until they are committed and in the
//    table. If there are none, it confirms that it still leads the partition.
// 3. Complete returns the replies.
//
// A reply thus states only what every later coordinator knows (G5, G9), and a
// commit is checked in the order of the log (G4). If any step fails, the caller
// destroys the core and creates another one; there is no rollback. Only groups
// with members stay in memory. They are read from the table when first needed.
//
// Each call gets one reply. That of a JoinGroup or SyncGroup may come many
// rounds later.
#ifndef BARNABAS_BROKER_GROUP_GROUP_CORE_H_
#define BARNABAS_BROKER_GROUP_GROUP_CORE_H_

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "barnabas/v1/groups.pb.h"
#include "broker/group/group.h"
#include "broker/group/group_offsets.h"
#include "broker/group/group_table.h"
#include "broker/group/kafka_request.h"
#include "broker/group/queue_members.h"
#include "broker/group/queue_store.h"
#include "broker/group/staged_offsets.h"
#include "metadata/image/cluster_image.h"

namespace barnabas::group {

// The calls that a coordinator answers.
using Request = std::variant<v1::ListGroupsRequest, v1::DescribeGroupRequest,
                             v1::GetOffsetsRequest, v1::CommitOffsetsRequest,
                             v1::DeleteOffsetsRequest, v1::DeleteGroupRequest,
                             v1::RemoveMemberRequest>;
using Response =
    std::variant<v1::ListGroupsResponse, v1::DescribeGroupResponse,
                 v1::GetOffsetsResponse, v1::CommitOffsetsResponse,
                 v1::DeleteOffsetsResponse, v1::DeleteGroupResponse,
                 v1::RemoveMemberResponse>;
// The core releases a frame when it has handled it.
using Frame = std::shared_ptr<const v1::JoinSessionRequest>;

// The number of groups that a response to `request` may have.
int32_t PageSizeOf(const v1::ListGroupsRequest& request);

class GroupCore {
 public:
  // The caller calls Plan at this interval, also without events.
  static constexpr absl::Duration kTick = absl::Milliseconds(100);
  // How long a member whose stream broke keeps its partitions.
  static constexpr absl::Duration kReconnectTimeout = absl::Seconds(3);
  // Kafka's clients cannot join further groups while so many have members.
  static constexpr size_t kActiveGroupsMax = 10 * size_t{1000};

  // The first frame of a stream, which is `join`.
  struct Joined {
    SessionId session = 0;
    Frame frame;
    std::string host;
    access::Identity caller = {};
  };
  struct Received {
    SessionId session = 0;
    Frame frame;
  };
  struct Closed {
    SessionId session = 0;
  };
  struct Called {
    CallId call = 0;
    std::shared_ptr<const Request> request;
  };
  struct KafkaCalled {
    CallId call = 0;
    std::shared_ptr<const KafkaRequest> request;
  };
  // A `mark`, or a `stage` that the coordinator of its transaction has admitted
  // with `number`.
  struct TransactionCalled {
    CallId call = 0;
    std::shared_ptr<const internal::v1::TransactionCall> request;
    TransactionNumber number;
  };
  // Its answer is the body of one in Replies::transactions.
  struct QueueCalled {
    CallId call = 0;
    std::shared_ptr<const QueueCall> request;
  };
  using Event = std::variant<Joined, Received, Closed, Called, KafkaCalled,
                             TransactionCalled, QueueCalled>;

  struct Metadata {
    // It must be at least as new as the image of any earlier coordinator.
    image::ClusterImage image;
    // Changes when a topic is created, deleted or extended.
    int64_t topics_version = 0;
    // Absent while nothing may expire by age.
    std::optional<int64_t> retention_ms;
    // How long an empty classic group waits for further members.
    absl::Duration initial_rebalance_delay = {};
    // The log has nothing but what a restore of the cluster has brought back.
    bool just_restored = false;
  };

  struct Replies {
    // `left` and `failed` are the last frames of their sessions.
    std::vector<std::pair<SessionId, v1::JoinSessionResponse>> frames;
    std::vector<std::pair<CallId, absl::StatusOr<Response>>> responses;
    std::vector<std::pair<CallId, absl::StatusOr<KafkaResponse>>> kafka;
    std::vector<
        std::pair<CallId, absl::StatusOr<internal::v1::TransactionAnswer>>>
        transactions;
    // For the log and for metrics, by group.
    std::vector<std::pair<std::string, v1::Rebalance>> rebalances;
    std::vector<std::pair<std::string, int32_t>> expired_offsets;
    // Queues, each with a deleted topic in which it had work left.
    std::set<std::pair<std::string, std::string>> deleted_jobs;
    int64_t committed_offsets = 0;
    int64_t refused_offsets = 0;
  };

  // Member ids are made from `seed`, so each core needs its own.
  GroupCore(BrokerId self, StoredRecords stored, uint64_t seed)
      : self_(self), table_(std::move(stored)), seed_(seed) {}

  void Enqueue(Event event, const Instant& now);
  bool HasEvents() const { return !queue_.empty(); }
  const StagedOffsets& staged() const { return staged_; }

  // Returns the batches to append in order, or nullopt if there are neither
  // records nor replies; no round begins then. Errors are those of the table.
  absl::StatusOr<std::optional<std::vector<Batch>>> Plan(
      const Metadata& metadata, const Instant& now);
  absl::StatusOr<Replies> Complete();

 private:
  struct Queued {
    Event event;
    absl::Duration arrived;
  };
  struct Session {
    Group* group = nullptr;
    std::string member;
    // The number of assignments that were sent.
    uint64_t assignments = 0;
  };
  // A ConsumerGroupHeartbeat that is answered at the end of its round.
  struct Heartbeat {
    CallId call = 0;
    Group* group = nullptr;
    std::string member;
    GroupEpoch epoch;
    // The request had all fields.
    bool full = false;
    // The heartbeat interval while the group is stable.
    int32_t interval_ms = 0;
  };
  // Absent if the reply is added later.
  using KafkaAnswer = std::optional<absl::StatusOr<KafkaResponse>>;

  // Returns the group, and makes it a part of this round.
  Group& Use(const std::string& name);
  absl::StatusOr<Group*> UseExisting(const std::string& name);
  GroupOffsets OffsetsOf(Group& group) {
    return {&group, &table_, &metadata_.image};
  }
  void Settle(Group& group);
  void HandleQueue();
  void ExtendTimeouts(absl::Duration by);
  void RemoveOverdueMembers();
  // They could commit offsets of records that the restore has lost.
  void RemoveRestoredMembers();
  // Continues the pass over all stored groups, which expires offsets and finds
  // the groups whose members did not return after the coordinator moved.
  void Sweep();
  void EndRound();
  absl::StatusOr<GroupOffsets::List<v1::RefusedOffset>> Commit(
      Group& group, const GroupOffsets::List<v1::GroupOffset>& offsets,
      const std::optional<GroupOffsets::Committer>& committer,
      GroupOffsets::Negative negative = GroupOffsets::Negative::kIsRefused,
      int64_t retention_ms = -1);
  // Also removes the staged offsets of these partitions.
  absl::StatusOr<int32_t> DeleteOffsets(
      Group& group, const GroupOffsets::List<v1::PartitionList>& topics);

  // The sessions of members, in member_sessions.cc.
  void On(const Joined& event);
  void On(const Received& event);
  void On(const Closed& event);
  absl::Status Join(const Joined& event);
  absl::Status Handle(SessionId id, const Session& session,
                      const v1::JoinSessionRequest& frame);
  void Leave(Group& group, const std::string& id, const v1::LeaveGroup& leave);
  void Fence(Group& group, const std::string& id, v1::RebalanceCause cause,
             const std::string& what);
  void Fail(SessionId id, const absl::Status& why);
  v1::JoinSessionResponse& Send(SessionId id);

  // Calls without a session, in group_calls.cc.
  void On(const Called& event);
  absl::StatusOr<Response> Answer(const v1::ListGroupsRequest& request);
  absl::StatusOr<Response> Answer(const v1::DescribeGroupRequest& request);
  absl::StatusOr<Response> Answer(const v1::GetOffsetsRequest& request);
  absl::StatusOr<Response> Answer(const v1::CommitOffsetsRequest& request);
  absl::StatusOr<Response> Answer(const v1::DeleteOffsetsRequest& request);
  absl::StatusOr<Response> Answer(const v1::DeleteGroupRequest& request);
  absl::StatusOr<Response> Answer(const v1::RemoveMemberRequest& request);

  // The calls of Kafka's clients, in kafka_calls.cc. `group` is null if no
  // group can have the name in the request.
  void On(const KafkaCalled& event);
  static kafka::Error RefusalOfName(const std::string& name);
  KafkaAnswer Answer(const KafkaCalled& event, Group* group,
                     const KafkaCommit& request);
  KafkaAnswer Answer(const KafkaCalled& event, Group* group,
                     const KafkaOffsetLookup& request);
  KafkaAnswer Answer(const KafkaCalled& event, Group* group,
                     const kafka::OffsetDeleteRequest& request);
  KafkaAnswer Answer(const KafkaCalled& event, Group* group,
                     const ClassicGroupLookup& request);
  KafkaAnswer Answer(const KafkaCalled& event, Group* group,
                     const ConsumerGroupLookup& request);
  KafkaAnswer Answer(const KafkaCalled& event, Group* group,
                     const KafkaGroupDeletion& request);
  KafkaAnswer Answer(const KafkaCalled& event, Group* group,
                     const KafkaListing& request);

  // Those of classic members, in classic_calls.cc.
  std::string NewMemberId(const std::string& prefix);
  absl::Status CheckRoomFor(const Group& group) const;
  KafkaAnswer Answer(const KafkaCalled& event, Group* group,
                     const kafka::JoinGroupRequest& request);
  KafkaAnswer Answer(const KafkaCalled& event, Group* group,
                     const kafka::SyncGroupRequest& request);
  KafkaAnswer Answer(const KafkaCalled& event, Group* group,
                     const kafka::HeartbeatRequest& request);
  KafkaAnswer Answer(const KafkaCalled& event, Group* group,
                     const kafka::LeaveGroupRequest& request);

  // The same in a mixed group, in mixed_calls.cc.
  kafka::JoinGroupResponse JoinMixed(Group& group,
                                     const ClassicGroup::Joining& joining,
                                     const access::Identity& caller);
  kafka::SyncGroupResponse SyncMixed(Group& group,
                                     const kafka::SyncGroupRequest& request);
  kafka::Error HeartbeatMixed(Group& group, const KafkaSender& sender);

  // The offsets of transactions, in transaction_calls.cc.
  void On(const TransactionCalled& event);
  absl::StatusOr<internal::v1::TransactionAnswer> Stage(
      const TransactionCalled& event);
  absl::Status CheckStable(const v1::GetOffsetsRequest& request) const;
  // Whether a transaction of somebody else has offsets of its partitions.
  bool AwaitsTransaction(const Group& group, const Member& member) const;

  // Those of KIP-848, in consumer_heartbeats.cc.
  KafkaAnswer Answer(const KafkaCalled& event, Group* group,
                     const kafka::ConsumerGroupHeartbeatRequest& request);
  void AnswerHeartbeats();

  // The calls of queues, in queue_calls.cc.
  void On(const QueueCalled& event);
  absl::StatusOr<QueueAnswer> Answer(const QueueCall& call);
  absl::StatusOr<QueueAnswer> AnswerHeartbeat(const QueueCall& call);
  QueueAnswer ListQueues(const v1::ListQueuesRequest& request);
  absl::StatusOr<internal::v1::QueueValue> FindQueue(const std::string& name);
  // Returns whether the queue was missing.
  absl::StatusOr<bool> CreateQueue(const std::string& name,
                                   const TopicNames& topics, bool from_kafka);
  absl::Status DeleteQueue(const std::string& name);
  // A name belongs either to a group or to a queue.
  absl::Status CheckNoQueue(const Group& group);
  absl::Status CheckNoGroup(const std::string& name);

  const BrokerId self_;

  GroupTable table_;
  StagedOffsets staged_{&table_};
  bool staged_loaded_ = false;
  QueueStore queues_{&table_};
  QueueMembers queue_members_;
  uint64_t seed_;
  std::deque<Queued> queue_;
  std::map<std::string, Group> groups_;
  // The size of `groups_` after the last round.
  size_t active_groups_ = 0;
  std::map<SessionId, Session> sessions_;
  absl::Duration last_tick_ = -absl::InfiniteDuration();
  // When the last sweep ended, and the last group of the present one.
  absl::Duration swept_at_ = -absl::InfiniteDuration();
  std::string swept_group_;

  // The present round.
  Metadata metadata_;
  Instant now_;
  std::set<std::string> used_;
  std::vector<Heartbeat> heartbeats_;
  Replies replies_;
};

}  // namespace barnabas::group

#endif  // BARNABAS_BROKER_GROUP_GROUP_CORE_H_
