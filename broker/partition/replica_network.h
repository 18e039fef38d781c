// ReplicaNetwork: what partitions need from the connections between brokers.
//
// A follower opens a CopySession to the leader of its partition, and gets the
// leader's answers and records as CopyEvents. A leader gets a FollowerStream
// for each follower and notifies it when there is something to send.
// broker/replication implements both sides.
//
// Events are delivered on the loop of the partition. They carry the number that
// the follower gave its session, so that it can ignore those of earlier ones.
#ifndef BARNABAS_BROKER_PARTITION_REPLICA_NETWORK_H_
#define BARNABAS_BROKER_PARTITION_REPLICA_NETWORK_H_

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "barnabas/internal/v1/controller.pb.h"
#include "barnabas/internal/v1/replication.pb.h"
#include "broker/partition/core/leader_state.h"
#include "broker/partition/core/log_comparison.h"
#include "proto/types/ids.h"
#include "proto/types/offsets.h"
#include "proto/types/topic_partition.h"
#include "storage/env/event_loop.h"
#include "storage/record/batch_header.h"

namespace barnabas::broker {

// Batches from a leader, which have passed CheckBatch.
struct CopiedBatches {
  struct Batch {
    record::BatchHeader header;
    absl::InlinedVector<std::string_view, 8> slices;
  };
  // The log end to which the batches are appended.
  Offset begin;
  Offset high_watermark;
  Offset log_start;
  std::vector<Batch> batches;
  int64_t bytes = 0;
  // Owns the memory of the slices. Releasing it returns their size to the
  // leader's credit.
  std::shared_ptr<const void> keeper;
};

// The receiver of a session, called on the partition's loop. `session` is the
// number given to Follow.
class CopyEvents {
 public:
  virtual ~CopyEvents() = default;

  virtual void OnAnswer(uint64_t session,
                        const internal::v1::ReplicaAnswer& answer) = 0;
  virtual void OnBatches(uint64_t session, CopiedBatches batches) = 0;
  virtual void OnMarks(uint64_t session,
                       const internal::v1::ReplicaMark& mark) = 0;
  // The connection broke or could not be opened. No more events follow.
  virtual void OnDisconnected(uint64_t session, const absl::Status& why) = 0;
};

// The follower's side of a partition on a stream. Destroying it ends the
// session. Called on the partition's loop.
class CopySession {
 public:
  virtual ~CopySession() = default;

  // Asks the leader to compare the logs. Repeat it after each truncation.
  // `copy` has batches that the leader has asked for, and may be null.
  virtual void Compare(
      const replica::LogSummary& log,
      std::shared_ptr<const internal::v1::WantedBatches> copy) = 0;
  // Reports positions. With an error, the session ends.
  virtual void Report(const replica::ReplicaEnds& ends,
                      const absl::Status& error) = 0;
};

// A partition to copy, and from where.
struct CopySource {
  TopicPartition key;
  LeaderEpoch epoch;
  BrokerId leader;
  // "host:port" of the leader's peer listener.
  std::string endpoint;

  bool operator==(const CopySource&) const = default;
};

class ReplicaNetwork {
 public:
  virtual ~ReplicaNetwork() = default;

  // Thread-safe. `events` are called on `loop` as long as they exist.
  virtual std::unique_ptr<CopySession> Follow(
      const CopySource& source, uint64_t session, env::EventLoop* loop,
      std::weak_ptr<CopyEvents> events) = 0;
};

// The leader's side of a stream to a follower. Thread-safe.
class FollowerStream {
 public:
  virtual ~FollowerStream() = default;

  // The log of the partition grew.
  virtual void OnAppended(uint32_t session) = 0;
  // The high watermark or the log start advanced.
  virtual void OnMarksAdvanced(uint32_t session) = 0;
  // Only the high watermark advanced, and no reader of the follower awaits it.
  virtual void OnUnreadCommit(uint32_t session) = 0;
  // The follower shall return `probe` with its position, without delay.
  virtual void SendProbe(uint32_t session, uint64_t probe) = 0;
  // This broker no longer leads the partition in the epoch of the session.
  virtual void OnLeadershipEnded(uint32_t session, const absl::Status& why) = 0;
};

// Sends changes of in-sync replicas to the controller. Thread-safe.
class PartitionReporter {
 public:
  virtual ~PartitionReporter() = default;

  // Calls `done` on any thread when the controller has accepted or refused the
  // proposal. Calls without an answer are repeated. After such a repetition,
  // `in_doubt` is true: an earlier attempt may still be accepted.
  using Done =
      absl::AnyInvocable<void(const absl::Status& result, bool in_doubt)>;
  virtual void Propose(internal::v1::PartitionProposal proposal, Done done) = 0;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PARTITION_REPLICA_NETWORK_H_
