// GroupConsumer: reads topics as a member of a consumer group.
//
//   ASSIGN_OR_RETURN(auto consumer, GroupConsumer::Create(options));
//   RETURN_IF_ERROR(consumer->Subscribe({"orders"}));
//   while (running) {
//     ASSIGN_OR_RETURN(PollOutcome polled, consumer->Poll(absl::Seconds(1)));
//     for (const auto& batch : polled.batches) Handle(*batch);
//   }
//   return consumer->Close();
//
// One thread at a time may use it, but Wakeup is thread-safe. A background
// thread fetches, sends heartbeats and follows the coordinator. The assignment
// changes only within Poll. Partitions that stay with the member keep their
// positions and prefetched records.
//
// Poll returns no records while the group may have removed the member, and
// continues without loss if it has not. A removed member reports its partitions
// as lost and joins again. Poll fails if the group refuses the member for good,
// for example with INVALID_PATTERN, UNSUPPORTED_ASSIGNOR, GROUP_FULL, or
// INCONSISTENT_GROUP_PROTOCOL in a group of Kafka Streams or Connect;
// another Subscribe tries again. consumer.h describes the errors of partitions.
#ifndef BARNABAS_CLIENT_GROUP_GROUP_CONSUMER_H_
#define BARNABAS_CLIENT_GROUP_GROUP_CONSUMER_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "barnabas/v1/transactions.pb.h"
#include "client/consumer/consumer.h"
#include "client/group/group_options.h"

namespace barnabas::client {

class GroupConsumer {
 public:
  // Validates the options and connects to a broker.
  static absl::StatusOr<std::unique_ptr<GroupConsumer>> Create(
      const GroupConsumerOptions& options);

  // Leaves the group. Unlike Close, it calls no callback and makes no automatic
  // commit, because the last records may not have been handled.
  virtual ~GroupConsumer() = default;

  // Replaces the subscription with `topics` and the topics whose whole name
  // matches the RE2 expression `pattern`. They need not exist yet. The first
  // call joins the group, in the background.
  virtual absl::Status Subscribe(const std::vector<std::string>& topics,
                                 const std::string& pattern = "") = 0;

  // Like Consumer::Poll. It also waits while the member has no partitions, and
  // returns early after the assignment has changed.
  virtual absl::StatusOr<PollOutcome> Poll(absl::Duration timeout,
                                           int64_t records_max = 0) = 0;
  // Makes the present or next Poll return at once.
  virtual void Wakeup() = 0;

  // Commits all records that Poll has returned, or the given offsets, and waits
  // for the answer. STALE_MEMBER_EPOCH if a partition does not belong to the
  // member. After REQUEST_TIMED_OUT the commit is still under way.
  virtual absl::Status Commit() = 0;
  virtual absl::Status Commit(std::vector<CommitOffset> offsets) = 0;
  // The same without waiting. Commits take effect in order. If the result is
  // OK, a later Poll, Commit or Close calls `done` once; it may be empty.
  // OVERLOADED if 1,024 commits are unanswered.
  virtual absl::Status CommitAsync(CommitCallback done) = 0;
  virtual absl::Status CommitAsync(std::vector<CommitOffset> offsets,
                                   CommitCallback done) = 0;
  // Asks the coordinator for the group's offset in any partition. It waits for
  // transactions that may change the offset.
  virtual absl::StatusOr<std::optional<CommitOffset>> Committed(
      const ConsumerPartition& partition) = 0;

  // The positions after all records that Poll has returned, for
  // Producer::AddOffsets. Automatic commits must be off.
  virtual absl::StatusOr<v1::AddOffsetsRequest> Offsets();
  // Continues at the committed offsets. Call it after an aborted transaction.
  absl::Status Rewind();

  // As in Consumer, for the partitions of Assignment().
  virtual absl::Status Seek(const ConsumerPartition& partition, StartAt to) = 0;
  virtual absl::Status Pause(const ConsumerPartition& partition) = 0;
  virtual absl::Status Resume(const ConsumerPartition& partition) = 0;
  virtual absl::StatusOr<int64_t> Position(
      const ConsumerPartition& partition) = 0;
  virtual absl::Status SkipCorrupt(const ConsumerPartition& partition) = 0;

  // The partitions of the member, in order.
  virtual std::vector<ConsumerPartition> Assignment() const = 0;

  struct Facts {
    // OK while the member has a session with the coordinator. Otherwise the
    // reason why it has none.
    absl::Status joined;
    std::string member_id;
    int32_t member_epoch = 0;
    // The broker of the last session; -1 before the first one.
    int32_t coordinator_id = -1;
  };
  virtual Facts facts() const = 0;

  // Revokes all partitions, waits for the commits and leaves the group. Returns
  // the first error of these commits. With `permanent`, the partitions of a
  // static member move at once. Can be called repeatedly.
  virtual absl::Status Close(absl::Duration timeout = absl::Seconds(10),
                             bool permanent = false) = 0;
};

}  // namespace barnabas::client

#endif  // BARNABAS_CLIENT_GROUP_GROUP_CONSUMER_H_
