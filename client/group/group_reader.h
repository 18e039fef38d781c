// GroupReader: reads the partitions that a group assigns, without blocking.
//
// It connects a Membership with an AssignedConsumer and applies the two reset
// policies. GroupConsumer uses it on the application's thread, and the broker's
// relay on the loop itself. Create and destroy it on the loop; one thread at a
// time calls the methods. After each `on_news`, and at least once in each
// poll_interval_max, the caller does this:
//
//   BeginPoll
//   TakeCommitOutcomes, TakeResets
//   NextChange, until there is none. After kRevoked: Commit, then Release.
//   Read
//
// A partition without a valid committed offset returns no records until its
// start is committed, so the group decides only once where it begins. The first
// records are those of the partition with the oldest commit, so members that
// read only a few records take the partitions in turn.
#ifndef BARNABAS_CLIENT_GROUP_GROUP_READER_H_
#define BARNABAS_CLIENT_GROUP_GROUP_READER_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/consumer/assigned_consumer.h"
#include "client/group/group_link.h"
#include "client/group/group_options.h"

namespace barnabas::client {

inline constexpr absl::Duration kPollIntervalMax = absl::Hours(24);

// Returns INVALID_REQUEST for options that a GroupReader must not get.
absl::Status CheckOptions(const GroupConsumerOptions& options);

// Returns INVALID_REQUEST for a negative offset or invalid metadata.
absl::Status CheckCommitOffset(const CommitOffset& offset);

class GroupReader {
 public:
  struct Change {
    AssignmentChange::Kind kind = AssignmentChange::Kind::kAssigned;
    std::vector<ConsumerPartition> partitions;
    std::string reason;
    // For kAssigned: the committed offsets that have no metadata.
    std::vector<CommitOffset> plain_commits = {};
  };

  // Listener, interceptors and automatic commits are left to the caller.
  GroupReader(const GroupConsumerOptions& options, AssignedConsumer::Deps deps);

  absl::Status Subscribe(const std::vector<std::string>& topics,
                         const std::string& pattern);
  void BeginPoll();
  std::vector<CommitOutcome> TakeCommitOutcomes();
  std::vector<PositionReset> TakeResets() { return std::exchange(resets_, {}); }
  // Revoked partitions return no more records, but keep their positions until
  // Release.
  std::optional<Change> NextChange();
  void Release();
  // The error if the group has refused the member for good. Read returns it
  // too.
  absl::Status Failure() const;
  absl::StatusOr<PollOutcome> Read(int64_t records_max);

  // Returns the positions that are not known to be committed.
  std::vector<CommitOffset> Uncommitted() const;
  std::optional<CommitOffset> UncommittedPosition(
      const ConsumerPartition& partition) const;
  // Validates the offsets and returns the number of the commit.
  absl::StatusOr<uint64_t> Commit(std::vector<CommitOffset> offsets);
  // Drops all partitions. The commits so far complete before HasLeft is true.
  void Leave(bool permanent, const std::string& reason);
  bool HasLeft() const;

  // These three include revoked partitions until Release.
  std::vector<ConsumerPartition> Assignment() const;
  bool HasPartitions() const { return !partitions_.empty(); }
  bool Has(const ConsumerPartition& partition) const {
    return partitions_.contains(partition);
  }
  bool IsRevoked(const ConsumerPartition& partition) const;
  // For positions only; the reader changes the assignment.
  AssignedConsumer& consumer() { return consumer_; }
  GroupLink::Locked membership() const { return link_->Access(); }

 private:
  struct Progress {
    // The offset of the group; absent while a commit may be changing it.
    std::optional<int64_t> committed;
    uint64_t last_commit = 0;
  };
  // A partition that waits for the commit of its start.
  struct PendingStart {
    bool reported = false;
    // 0 while no commit is under way.
    uint64_t commit = 0;
    absl::Duration retry_at = -absl::InfiniteDuration();
  };

  void AddAll(std::vector<v1::AssignedPartition> partitions);
  void Add(const v1::AssignedPartition& assigned);
  void Remove(const ConsumerPartition& partition);
  void CommitStarts();
  // Returns false if the application must handle `trouble`.
  bool TryRecover(const PartitionTrouble& trouble);
  absl::Duration Now() const { return deps_.loop->clock().Monotonic(); }

  const GroupConsumerOptions options_;
  const AssignedConsumer::Deps deps_;
  AssignedConsumer consumer_;
  const std::shared_ptr<GroupLink> link_;

  std::map<ConsumerPartition, Progress> partitions_;
  std::map<ConsumerPartition, PendingStart> starts_;
  std::vector<ConsumerPartition> revoked_;
  std::vector<PositionReset> resets_;
};

}  // namespace barnabas::client

#endif  // BARNABAS_CLIENT_GROUP_GROUP_READER_H_
