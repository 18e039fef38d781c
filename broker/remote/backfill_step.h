// RunBackfillStep: prepends the last evicted batches to the log of a replica.
//
// It tries the store and then each of the other replicas, and takes all batches
// from one of them. Call it on the loop of the context, where `done` runs too.
// A step that fails leaves the log unchanged.
#ifndef BARNABAS_BROKER_REMOTE_BACKFILL_STEP_H_
#define BARNABAS_BROKER_REMOTE_BACKFILL_STEP_H_

#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "broker/remote/replica_context.h"

namespace barnabas::broker {

struct BackfillStep {
  std::shared_ptr<const remote::Manifest> manifest;
  // Where a step from the store begins. Without it, only replicas are asked.
  std::optional<Offset> store_begin;
  // A replica supplies about `bytes_max` from the end of these offsets.
  OffsetRange range;
  int64_t bytes_max = 0;
  std::vector<BrokerId> peers;
  LeaderEpoch leader_epoch;
  ByteRate* rate = nullptr;
};

struct BackfillOutcome {
  // The log begins earlier now.
  bool advanced = false;
  // Why the sources were of no use. A replica without the batches is no error.
  absl::Status store = {};
  absl::Status peers = {};
  // Why the log could not take the batches.
  absl::Status log = {};
};

void RunBackfillStep(std::shared_ptr<ReplicaContext> replica, BackfillStep step,
                     std::function<void(const BackfillOutcome&)> done);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REMOTE_BACKFILL_STEP_H_
