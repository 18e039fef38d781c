// GroupReplay: the state of all groups according to the committed records of
// __consumer_offsets.
//
// It shares only the decoding with the coordinator. Each batch must keep G1 to
// G4, G10, G12, G14 and G15, judged by what clients have sent (GroupHistory).
// Violations are reported to the ControllerChecker. Times are simulated
// milliseconds.
#ifndef BARNABAS_TESTS_SIM_GROUP_REPLAY_H_
#define BARNABAS_TESTS_SIM_GROUP_REPLAY_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/group/group_records.h"
#include "metadata/image/cluster_image.h"
#include "storage/record/batch_reader.h"
#include "tests/sim/controller_checker.h"

namespace barnabas::sim {

// The only pattern of the simulation. It matches all topics that members read,
// and no topic of another workload.
inline constexpr char kAllTopics[] = "[xy]";
// The only group with classic members. It may have others too.
inline constexpr char kClassicGroup[] = "d";
// The groups of GroupWorkload. "a" and "c" have the same coordinator. "c" never
// has members.
inline constexpr const char* kSimGroups[] = {"a", "b", "c", kClassicGroup};

// What the coordinators have received.
struct GroupHistory {
  struct Commit {
    // Empty for a commit without membership.
    std::string member;
    group::GroupEpoch epoch;
    // The member sent it on purpose after it had given up the partition.
    bool late = false;
    // A Kafka client has named its present epoch and another partition.
    bool without_owning = false;
    bool stored = false;
    bool acknowledged = false;
  };
  struct Member {
    // The arrival of its last request that was answered.
    int64_t heard_ms = 0;
    // The same for SyncGroup.
    int64_t synced_ms = 0;
    // When coordinators saw its streams end.
    std::vector<int64_t> closed_ms;
    // The member or an operator asked for its removal.
    bool removal_requested = false;
    // It may be removed before its own timeouts tell it so.
    bool unaware = false;
    bool removed = false;
    // For a classic member: the index in `changes` of the join that gave it its
    // id.
    std::optional<size_t> first_join;
  };
  // A call that may begin a rebalance of a classic group.
  struct Change {
    std::string group;
    // Only for a join without a member id.
    std::string instance_id;
    int64_t begin_ms = 0;
    int64_t end_ms = INT64_MAX;
  };
  // A call that deletes offsets; of all topics if `topic` is empty.
  struct Deletion {
    std::string group;
    std::string topic;
    int64_t begin_ms = 0;
    int64_t end_ms = INT64_MAX;
  };

  // The index of a commit is the offset that it commits, so each is unique.
  std::vector<Commit> commits;
  std::map<std::string, Member> members;
  std::vector<Deletion> deletions;
  std::vector<Change> changes;
};

struct ReplayedGroup {
  struct Member {
    bool Subscribes(const std::string& topic) const;

    group::MemberValue value;
    group::TargetValue target;
    group::CurrentValue current;
    int64_t revoking_since_ms = 0;
  };
  struct Version {
    // The `batches` of the group from which on it is valid.
    int64_t batch = 0;
    // Absent after a deletion.
    std::optional<group::OffsetValue> value;
  };
  struct Generation {
    // What its leader was told.
    std::string plan;
    // By member id: all that were ever stored.
    std::map<std::string, std::string> assignments;
    // The members that got theirs.
    std::set<std::string> synced;
  };
  // Topic name and partition.
  using OffsetKey = std::pair<std::string, int32_t>;

  bool Subscribes(const std::string& topic) const;
  bool IsStable() const;
  // Whether `classic` has the present members, and there are any.
  bool IsStableClassic() const;
  bool Has(const std::string& member) const;
  // The last committed offset in the topic with this id, or -1.
  int64_t OffsetOf(const OffsetKey& key, const std::string& topic_id) const;

  group::GroupValue value;
  std::map<std::string, Member> members;
  group::ClassicValue classic;
  // The generation at which the group last became mixed.
  int32_t classic_until = 0;
  std::map<int32_t, Generation> generations;
  // All values that each offset has had, oldest first.
  std::map<OffsetKey, std::vector<Version>> offsets;
  // The last time at which a member subscribed to each topic.
  std::map<std::string, int64_t> subscribed_ms;
  // The number of batches with records of the group, and the epoch of the last.
  int64_t batches = 0;
  LeaderEpoch written_in = kNoLeaderEpoch;
};

class GroupReplay {
 public:
  // The last record of a key.
  struct Row {
    Offset offset;
    std::optional<std::string> value;
  };
  struct Log {
    Offset end;
    std::map<std::string, Row, std::less<>> rows;
    // When the controllers committed each leader epoch.
    std::map<LeaderEpoch, int64_t> elected_ms;
  };

  // All must outlive this object. `image` is the latest committed metadata.
  GroupReplay(ControllerChecker* checker, const image::ClusterImage* image,
              GroupHistory* history, int64_t retention_ms)
      : retention_ms_(retention_ms),
        checker_(checker),
        image_(image),
        history_(history) {}

  // `batch` is the next committed one of its partition.
  absl::Status Replay(PartitionIndex index, const record::BatchView& batch);

  Log& log(PartitionIndex index) { return logs_[index]; }
  ReplayedGroup& Find(const std::string& name) { return groups_[name]; }
  bool IsClassic(const std::string& name) {
    return name == kClassicGroup && groups_[name].members.empty();
  }
  void Break(const char* invariant, const std::string& name,
             const std::string& what);

  int64_t rebalances() const { return rebalances_; }
  int64_t mixed() const { return mixed_; }
  int64_t classic_again() const { return classic_again_; }
  int64_t takeovers() const { return takeovers_; }
  int64_t expired_offsets() const { return expired_offsets_; }

 private:
  // A group before the present batch.
  struct Before {
    group::GroupValue value;
    std::map<std::string, ReplayedGroup::Member> members;
    // Whether the batch adds, changes or removes a member.
    bool members_written = false;
  };

  absl::Status ReplayRecord(const group::RecordKey& key,
                            std::optional<std::string_view> bytes);
  void CheckCommit(const group::RecordKey& key,
                   const group::OffsetValue& value);
  void CheckClassicCommit(const group::RecordKey& key,
                          const GroupHistory::Commit& commit);
  void ReplayClassic(const std::string& name, group::ClassicValue value);
  // G12: a stable classic group begins a rebalance.
  void CheckClassicRebalance(const std::string& name);
  void CheckDeletion(const group::RecordKey& key);
  void CheckChange(const std::string& name, const Before& before);
  void CheckRemoval(const std::string& name, const std::string& id,
                    const ReplayedGroup::Member& member);
  void CheckAssignments(const std::string& name);

  const int64_t retention_ms_;
  ControllerChecker* const checker_;
  const image::ClusterImage* const image_;
  GroupHistory* const history_;

  std::map<PartitionIndex, Log> logs_;
  std::map<std::string, ReplayedGroup> groups_;
  // When the present batch was written, and when its writer was elected.
  int64_t written_ms_ = 0;
  int64_t elected_ms_ = 0;
  int64_t rebalances_ = 0;
  int64_t mixed_ = 0;
  int64_t classic_again_ = 0;
  int64_t takeovers_ = 0;
  int64_t expired_offsets_ = 0;
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_GROUP_REPLAY_H_
