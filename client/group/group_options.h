// Options of a member of a consumer group, and the types of its commits.
//
// GroupConsumer::Create validates the options.
#ifndef BARNABAS_CLIENT_GROUP_GROUP_OPTIONS_H_
#define BARNABAS_CLIENT_GROUP_GROUP_OPTIONS_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "client/consumer/consumer_options.h"

namespace barnabas::client {

// The position of a group in a partition.
struct CommitOffset {
  ConsumerPartition partition;
  // The offset of the next record to read.
  int64_t offset = 0;
  // The leader epoch of the record before it; -1 if unknown.
  int32_t leader_epoch = -1;
  // Text of the application: UTF-8, at most 4,096 bytes.
  std::string metadata;
};

struct CommitOutcome {
  // Counts the commits of a consumer, from 1.
  uint64_t number = 0;
  // OK if all offsets were acknowledged, otherwise the first error. An offset
  // without acknowledgement may still have been stored.
  absl::Status status;
  std::vector<CommitOffset> acknowledged;
};
using CommitCallback = std::function<void(const CommitOutcome&)>;

// Reading does not continue at a committed offset.
struct PositionReset {
  ConsumerPartition partition;
  // The offset that is outside of the log. Absent if nothing was committed.
  std::optional<int64_t> old_offset;
  int64_t new_offset = 0;
};

// Callbacks of a GroupConsumer; each may be empty. They run on the thread of
// the application, within Poll and Close, and on_commit also within Commit.
// They may call all methods of the consumer except Poll and Close.
struct GroupListener {
  using Callback = std::function<void(const std::vector<ConsumerPartition>&,
                                      const std::string& reason)>;

  // Called before the first record of new partitions. After joining, it is
  // called even if there are none.
  Callback on_assigned;
  // The partitions still belong to the member. Their next owner begins after
  // the commits made here.
  Callback on_revoked;
  // Another member may have the partitions already. Commits for them fail.
  Callback on_lost;
  std::function<void(const PositionReset&)> on_reset;
  // Gets the result of every commit in order, including automatic ones.
  CommitCallback on_commit;
};

enum class OutOfRange {
  // Continue at the start or the end of the log, whichever is nearer.
  kNearest,
  // Poll reports OFFSET_OUT_OF_RANGE, and the partition stops until Seek.
  kFail,
};

struct GroupConsumerOptions {
  // `follow_topics` has no effect, because the group assigns new partitions.
  ConsumerOptions consumer;
  std::string group;
  // Makes the member static: after it has left, its partitions wait for a
  // member with the same instance id for one session timeout.
  std::string instance_id;
  // "uniform", "range" or "round-robin". If empty, that of the other members,
  // or "uniform".
  std::string assignor;
  // The group removes a member that is silent for this time; 1 s to 30 minutes.
  absl::Duration session_timeout = absl::Seconds(15);
  // The member gives up its partitions if Poll is not called for this time, and
  // joins again with the next call; 1 s to 24 hours.
  absl::Duration poll_interval_max = absl::Minutes(5);
  // Where the group begins in a partition without a committed offset.
  // Partitions that are added to a subscribed topic begin at their start.
  StartAt start;
  OutOfRange out_of_range = OutOfRange::kNearest;
  // Commits the records of earlier calls of Poll: at this interval, before
  // partitions move, and in Close.
  bool auto_commit = true;
  absl::Duration auto_commit_interval = absl::Seconds(5);
  GroupListener listener;
  // A random text of at most 64 bytes. The member replaces the one with the
  // same text at once, for example that of a process that has crashed. The
  // replaced member fails with MEMBER_REPLACED.
  std::string consumer_id;
};

}  // namespace barnabas::client

#endif  // BARNABAS_CLIENT_GROUP_GROUP_OPTIONS_H_
