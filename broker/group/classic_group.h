// ClassicGroup: the members of a group that uses Kafka's JoinGroup and
// SyncGroup.
//
// In a rebalance all members join again. One of them, the leader, then gets all
// subscriptions and sends all assignments. Both are only bytes to this class.
//
//   state        event                                         next state
//   empty        a member joins                                preparing
//   preparing    all members have joined, but in the first
//                rebalance only after the initial delay        completing
//   preparing    rebalance timeout; dynamic members that have
//                not joined are removed                        completing
//   completing   the leader sends the assignments              stable
//   completing   a static member is replaced                   preparing
//   stable       a static member is replaced                   stable
//   stable       the leader joins                              preparing
//   completing,  another member joins as before                unchanged
//   stable       a new member joins, or one with other
//                protocols; a member leaves, is silent, or
//                does not sync within the rebalance timeout    preparing
//   any          the last member is removed                    empty
//
// Each rebalance raises the epoch of the group when it begins, and that epoch
// becomes the generation. No generation is therefore used twice, also after a
// move of the coordinator (G13). The members are stored when the assignments
// arrive, when a static member of a stable group is replaced, and when the
// group becomes empty.
//
// Group owns the object and stores its changes. Join and Sync are answered
// through TakeAnswers, perhaps many rounds later.
#ifndef BARNABAS_BROKER_GROUP_CLASSIC_GROUP_H_
#define BARNABAS_BROKER_GROUP_CLASSIC_GROUP_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "barnabas/v1/groups.pb.h"
#include "broker/group/group_records.h"
#include "broker/group/group_table.h"
#include "broker/group/kafka_request.h"

namespace barnabas::group {

struct ClassicMember {
  // Empty if the member does not support the protocol.
  const std::string& SubscriptionFor(const std::string& protocol) const;

  // Empty for a dynamic member.
  std::string instance_id = {};
  std::string client_name = {};
  std::string host = {};
  int32_t session_timeout_ms = 0;
  int32_t rebalance_timeout_ms = 0;
  // Names and subscriptions, the preferred one first. Each name occurs once.
  std::vector<std::pair<std::string, std::string>> protocols = {};
  std::string assignment = {};

  // The JoinGroup or SyncGroup that waits, according to the state of the group.
  std::optional<CallId> waiting = {};
  // The member is removed at this time, unless it waits or sends something.
  absl::Duration expires = {};
  // It has sent SyncGroup in this generation.
  bool synced = true;
  // An earlier coordinator may have given its instance id to another member
  // without storing that, or it comes from a mixed group, which does not store
  // whole subscriptions. It is kept only if it joins in time.
  bool doubtful = false;
};

class ClassicGroup {
 public:
  enum class State { kEmpty, kPreparing, kCompleting, kStable };

  // A valid JoinGroup.
  struct Joining {
    // Whether the client must first be given its member id (KIP-394).
    bool NeedsId() const;

    CallId call = 0;
    kafka::Version version = 0;
    // Empty for a new member, which gets `new_id`.
    std::string member_id = {};
    std::string new_id = {};
    std::string protocol_type = {};
    ClassicMember member = {};
    // The client's text for the description of the rebalance.
    std::string reason = {};
    absl::Duration initial_delay = {};
  };

  struct Changes {
    // The rebalance that has begun. The epoch of the group has risen.
    std::optional<v1::Rebalance> rebalance;
    // The record to store.
    std::optional<ClassicValue> stored;
    // The members have new assignments, or none is left.
    bool assigned = false;
    // The result of SubscribedTopics may have changed.
    bool subscribed = false;
  };
  using Answers = std::vector<std::pair<CallId, KafkaResponse>>;

  // `group` outlives the object, which raises its epoch.
  explicit ClassicGroup(GroupValue* group) : group_(group) {}

  // Continues the stored group. The timeouts of its members begin again.
  void Load(ClassicValue value, const Instant& now);
  // Continues a mixed group whose other members are gone, with a rebalance.
  void Resume(ClassicValue value, v1::RebalanceCause cause,
              const std::string& reason, const Instant& now);
  // Makes an empty or stable group one that never had classic members. The
  // reserved ids stay valid.
  void Forget();

  // Answers a join that NeedsId. A mixed group keeps such ids here too.
  kafka::JoinGroupResponse ReserveId(const Joining& joining,
                                     const Instant& now);
  // Returns whether the join names a reserved id.
  bool TakeReservedId(const Joining& joining);

  State state() const { return state_; }
  // Empty unless the present or last members of the group are classic.
  const std::string& protocol_type() const { return protocol_type_; }
  const std::string& protocol() const { return protocol_; }
  GroupEpoch generation() const { return generation_; }
  const std::map<std::string, ClassicMember>& members() const {
    return members_;
  }
  // Whether the object has nothing that is only in memory.
  bool idle() const { return members_.empty() && pending_.empty(); }
  // The wall-clock time of the last change of state.
  int64_t changed_ms() const { return changed_ms_; }
  // Returns a member id, or an empty text.
  std::string FindInstance(const std::string& instance_id) const;
  // The names of the topics that the members read. Absent if the members are no
  // consumers, or if a subscription cannot be decoded.
  std::optional<std::set<std::string>> SubscribedTopics() const;

  void Join(Joining joining, const Instant& now);
  void Sync(CallId call, const kafka::SyncGroupRequest& request,
            const Instant& now);
  kafka::Error Heartbeat(const KafkaSender& sender, const Instant& now);
  // Whether a member may commit (G14). It also counts as a heartbeat.
  kafka::Error CheckCommit(const KafkaSender& sender, const Instant& now);
  // The same for the offsets of a transaction. REBALANCE_IN_PROGRESS would be
  // fatal there, and the next assignment waits for staged offsets anyway.
  kafka::Error CheckStaging(const KafkaSender& sender) const {
    return CheckGeneration(sender);
  }
  // Without a member id, it removes the member with the instance id.
  kafka::Error Leave(const KafkaSender& sender, const std::string& reason,
                     const Instant& now);
  // `what` continues the sentence "member ID …".
  void Remove(const std::string& id, v1::RebalanceCause cause,
              const std::string& what, const Instant& now);

  // Handles the timeouts up to `until`. Returns whether there were any.
  bool Expire(absl::Duration until, const Instant& now);
  void ExtendTimeouts(absl::Duration by);

  Changes TakeChanges() { return std::exchange(changes_, {}); }
  Answers TakeAnswers() { return std::exchange(answers_, {}); }

 private:
  void LoadMembers(ClassicValue value, bool doubtful, const Instant& now);
  kafka::Error CheckMember(const KafkaSender& sender) const;
  // Also checks the generation.
  kafka::Error CheckGeneration(const KafkaSender& sender) const;
  kafka::Error Admit(const Joining& joining) const;
  void JoinAsNew(Joining joining, const Instant& now);
  void JoinAgain(Joining joining, const Instant& now);
  void Replace(const std::string& old_id, Joining joining, const Instant& now);
  // Both keep the indexes. Extract answers the call that waits with `error`.
  ClassicMember& Insert(const std::string& id, ClassicMember member);
  ClassicMember Extract(const std::string& id, kafka::Error error);

  // Does nothing while the group prepares a rebalance.
  void BeginRebalance(v1::RebalanceCause cause, const std::string& reason,
                      const Instant& now);
  // Ends the joins if no member is missing.
  void TryEndJoins(const Instant& now);
  void EndJoins(const Instant& now);
  void RemoveMembersThatDidNotJoin();
  void RemoveMembersThatDidNotSync(const Instant& now);
  // Returns false if the record would be too large.
  bool TryAssign(const kafka::SyncGroupRequest& request, const Instant& now);
  std::string ChooseProtocol() const;
  absl::Duration RebalanceTimeout() const;
  void SetState(State state, const Instant& now);
  void Store();

  kafka::JoinGroupResponse JoinResponseFor(const std::string& id) const;
  kafka::SyncGroupResponse SyncResponseFor(const ClassicMember& member) const;
  void Refuse(const std::string& id, ClassicMember& member, kafka::Error error);

  GroupValue* group_;

  State state_ = State::kEmpty;
  int64_t changed_ms_ = 0;
  GroupEpoch generation_;
  std::string protocol_type_;
  std::string protocol_;
  std::string leader_;
  std::map<std::string, ClassicMember> members_;
  // The ids that were given out with MEMBER_ID_REQUIRED, and when they expire.
  std::map<std::string, absl::Duration> pending_;
  // When the joins end, or when all members must have synced.
  absl::Duration deadline_ = absl::InfiniteDuration();
  // In the first rebalance: how far new members may postpone `deadline_`.
  std::optional<absl::Duration> delay_limit_;

  // Indexes of `members_`: ids by instance id, how many support each protocol,
  // and their size without the assignments.
  std::map<std::string, std::string> instances_;
  std::map<std::string, size_t> supporters_;
  int64_t bytes_ = 0;

  Changes changes_;
  Answers answers_;
};

}  // namespace barnabas::group

#endif  // BARNABAS_BROKER_GROUP_CLASSIC_GROUP_H_
