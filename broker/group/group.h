// Group: the members of one consumer group and their partitions (KIP-848).
//
// GroupCore changes members and topics, and then calls Settle. Settle computes
// new targets if necessary, moves each member towards its target, and adds the
// records for all changes to the table:
//
//   state             condition                          next state
//   stable, waiting   has a partition outside of target  revoking, same epoch
//   stable, waiting   another member has part of target  waiting, group epoch
//   stable, waiting   otherwise                          stable, group epoch
//   revoking          Release                            as from waiting
//
// A partition has at most one owner (G1). It changes its owner only after the
// old one has released it or was removed (G3). A member that uses Kafka's
// protocol takes these steps only after OnReport.
//
// While a group has only classic members, ClassicGroup decides about them, and
// this class stores the results and follows their topics. They move into
// members() when another kind of member joins, and back after the last such
// member has gone (mixed_members.h).
#ifndef BARNABAS_BROKER_GROUP_GROUP_H_
#define BARNABAS_BROKER_GROUP_GROUP_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "barnabas/v1/groups.pb.h"
#include "broker/group/classic_group.h"
#include "broker/group/group_records.h"
#include "broker/group/group_table.h"
#include "broker/group/topic_match.h"
#include "metadata/access/caller.h"
#include "metadata/image/cluster_image.h"

namespace barnabas::group {

// Identifies the stream of a member. Never 0.
using SessionId = uint64_t;

// What a member says about itself in a ConsumerGroupHeartbeat or a JoinGroup.
struct Report {
  GroupEpoch epoch;
  // Absent if they have not changed.
  std::optional<std::set<TopicPartition>> owned = {};
};

struct Member {
  bool IsConnected() const {
    return session != 0 || (value.uses_kafka && !away);
  }
  void Prolong(const Instant& now) {
    expires = now.monotonic + absl::Milliseconds(value.session_timeout_ms);
  }

  // Stored in the log.
  MemberValue value;
  TargetValue target;
  CurrentValue current;

  // In memory only. `session` is 0 while the member is not connected.
  SessionId session = 0;
  // The member is removed at this time, unless it sends something before.
  absl::Duration expires;
  // The same while it is revoking, unless it releases the partitions before.
  absl::Duration release_by;
  // The same for a classic member that was asked to join, and for one that has
  // joined, until its SyncGroup.
  std::optional<absl::Duration> join_by;
  std::optional<absl::Duration> sync_by;
  // A static member has left, so it reads nothing.
  bool away = false;
  // The member was not sent its present assignment yet.
  bool outdated = false;
  // For Kafka's members: the partitions that it has last reported as its own,
  // and when it was sent an assignment that it has not confirmed in this way.
  std::set<TopicPartition> reported;
  std::optional<absl::Duration> unconfirmed_since;
  // From OnReport until Settle, if the member has not reached its target.
  std::optional<Report> report;
  // Who reads. Unknown after a move of the coordinator, until the member calls.
  std::optional<access::Identity> reader;
  // The topics of its subscription, if the rules hide matches of its pattern.
  std::optional<std::set<TopicId>> permitted;
};

class Group {
 public:
  // Reads the group, if the table has it. The timeouts of its members begin
  // again, because they must first find this coordinator (G12).
  Group(std::string name, GroupTable* table, const Instant& now);
  Group(const Group&) = delete;
  Group& operator=(const Group&) = delete;

  const std::string& name() const { return name_; }
  bool exists() const { return exists_; }
  const GroupValue& value() const { return value_; }
  const std::map<std::string, Member>& members() const { return members_; }
  // Callers change only the fields that are not stored.
  std::map<std::string, Member>& members() { return members_; }
  const ClassicGroup& classic() const { return classic_; }
  // Callers add classic members only while members() is empty.
  ClassicGroup& classic() { return classic_; }
  // The number of members of all kinds.
  size_t size() const { return members_.size() + classic_.members().size(); }
  // Whether all of the group is in the table.
  bool idle() const { return members_.empty() && classic_.idle(); }
  // Whether its present or last members are in classic(), or it never had any.
  bool IsClassic() const;
  // The one that most members name; of several, the first by name.
  std::string assignor() const;
  v1::GroupState state() const;
  bool Subscribes(const TopicId& topic) const;
  // Also true if classic members do not show what they read.
  bool MayRead(const TopicId& topic) const {
    return !classic_topics_.has_value() || Subscribes(topic);
  }
  // These return a member id, or an empty text.
  std::string OwnerOf(const TopicPartition& partition) const;
  std::string FindInstance(const std::string& instance_id) const;
  std::string FindConsumer(const std::string& consumer_id) const;

  // Call it first, and whenever topics were created, deleted or extended, or
  // the access rules have changed.
  void OnTopicsChanged(const image::ClusterImage& image);
  // Adds or updates a member. A new one takes over the partitions of `former`,
  // which must not be connected, or else of a member with its instance id.
  // Errors, after which nothing has changed: GROUP_FULL, UNSUPPORTED_ASSIGNOR,
  // UNRELEASED_INSTANCE_ID, INVALID_PATTERN, INVALID_REQUEST,
  // INCONSISTENT_GROUP_PROTOCOL. During a classic rebalance, it returns
  // COORDINATOR_NOT_AVAILABLE and only removes the holder of the instance id.
  absl::Status Put(const std::string& id, MemberValue value,
                   const image::ClusterImage& image, const Instant& now,
                   const std::string& former = "");
  // A pattern matches only the topics that `reader` may read.
  void SetReader(const std::string& id, const access::Identity& reader,
                 const image::ClusterImage& image);
  // `what` continues the sentence "member ID …".
  void Remove(const std::string& id, v1::RebalanceCause cause,
              const std::string& what);
  // The member no longer reads the partitions that it had to release.
  void Release(const std::string& id);
  // A static member has left, and keeps its partitions for a successor.
  void MarkAway(const std::string& id);
  // Lets a member that uses Kafka's protocol move towards its target.
  void OnReport(const std::string& id, Report report);
  // Forgets the topics whose last subscription ended at `time_ms` or earlier.
  void ForgetTopics(int64_t time_ms);
  // Returns the rebalance, if there was one.
  std::optional<v1::Rebalance> Settle(const image::ClusterImage& image,
                                      const Instant& now);

  // For groups without members. Both add their records immediately.
  void Create();
  void Delete();

 private:
  // Topics, pattern, and `uses_kafka`: only Kafka's patterns match internal
  // topics.
  using SubscriptionKey =
      std::tuple<std::vector<std::string>, std::string, bool>;

  RecordKey KeyOf(RecordType type, const std::string& member = "") const;
  const TopicMatch& Resolve(const MemberValue& member,
                            const image::ClusterImage& image);
  const std::set<TopicId>& TopicsOf(const Member& member,
                                    const image::ClusterImage& image);
  // Computes `permitted`, and returns whether the member has other topics now.
  bool ApplyRules(Member& member, const image::ClusterImage& image);
  void OnRightsChanged();
  std::set<TopicId> SubscribedTopics(const image::ClusterImage& image);
  // `replaced` is the id of the member whose place `value` takes, if any.
  absl::Status CheckAdmission(const MemberValue& value,
                              const std::string& replaced,
                              const image::ClusterImage& image);
  // Moves the classic members into `members_`, if `id` can then join.
  absl::Status MixClassicMembers(const std::string& id,
                                 const MemberValue& value,
                                 const image::ClusterImage& image,
                                 const Instant& now);
  void TryBecomeClassic(const Instant& now);
  void TakeOver(const std::string& old_id, const std::string& id);
  // Makes the next Settle compute new targets.
  void AddCause(v1::RebalanceCause cause, const std::string& reason);
  void UpdateKnownTopics(const image::ClusterImage& image, const Instant& now);
  v1::Rebalance ComputeTargets(const image::ClusterImage& image,
                               const Instant& now);
  void AddRebalance(const v1::Rebalance& rebalance);
  std::optional<v1::Rebalance> SettleClassic(const image::ClusterImage& image,
                                             const Instant& now);
  // Derives `owners_` from the assignments of classic members.
  void FindClassicOwners(const image::ClusterImage& image);
  void ForgetClassic();
  void Revoke(const std::string& id, Member& member, const Instant& now);
  void Grant(const std::string& id, Member& member);
  void MarkAllRecords(const std::string& id);
  void Store(const Instant& now);

  const std::string name_;
  GroupTable* const table_;

  bool exists_ = false;
  GroupValue value_;
  std::map<std::string, Member> members_;
  // The member that has each partition, assigned or revoking.
  std::map<TopicPartition, std::string> owners_;
  // The topics of each distinct subscription.
  std::map<SubscriptionKey, TopicMatch> resolved_;
  ClassicGroup classic_{&value_};
  // ClassicGroup::SubscribedTopics at the last Settle.
  std::optional<std::set<std::string>> classic_topics_{std::in_place};

  // Changes since the last Settle: the records to write, by type and member id;
  // the causes of a rebalance; the targets of removed members.
  std::set<std::pair<RecordType, std::string>> changed_;
  v1::Rebalance next_;
  int causes_ = 0;
  std::map<TopicPartition, std::string> vacated_;
  // A member has a `report`; topics have changed while members() was empty.
  bool reported_ = false;
  bool topics_changed_ = false;
};

}  // namespace barnabas::group

#endif  // BARNABAS_BROKER_GROUP_GROUP_H_
