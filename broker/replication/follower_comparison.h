// Compares the log of a follower with that of the leader, before LeaderFeed
// sends batches. Thread-safe.

#ifndef BARNABAS_BROKER_REPLICATION_FOLLOWER_COMPARISON_H_
#define BARNABAS_BROKER_REPLICATION_FOLLOWER_COMPARISON_H_

#include <memory>
#include <optional>

#include "absl/status/statusor.h"
#include "barnabas/internal/v1/replication.pb.h"
#include "broker/partition/partition.h"

namespace barnabas::broker {

// The leader's log as it was compared.
struct Agreement {
  // The base of its first batch.
  Offset begin;
  Offset tombstone_floor;
};

// Returns nullopt if the follower must first truncate its log or begin again.
// `answer` then says where.
absl::StatusOr<std::optional<Agreement>> CompareFollower(
    Partition& partition, const Partition::Positions& now,
    const internal::v1::ReplicaStart& start,
    internal::v1::ReplicaAnswer* answer);

// Takes the batches that a follower with an agreeing log has sent for the
// repair of this log, and asks for the next ones.
void ExchangeCopies(const std::shared_ptr<Partition>& partition,
                    BrokerId follower, const internal::v1::ReplicaStart& start,
                    internal::v1::ReplicaMark* agreed);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REPLICATION_FOLLOWER_COMPARISON_H_
