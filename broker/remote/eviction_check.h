// EvictionCheck: reads chunks again before a replica evicts their records.
//
// A check of the content counts for an hour, and so does that of the witness.
// The leader reads for all replicas. A follower reads by itself if its leader
// cannot. Nothing is read until an eviction waits for it. It runs on the loop
// of the context.
#ifndef BARNABAS_BROKER_REMOTE_EVICTION_CHECK_H_
#define BARNABAS_BROKER_REMOTE_EVICTION_CHECK_H_

#include <memory>
#include <optional>
#include <utility>

#include "broker/remote/replica_context.h"
#include "broker/remote/work_schedule.h"

namespace barnabas::broker {

class EvictionCheck : public std::enable_shared_from_this<EvictionCheck> {
 public:
  static constexpr absl::Duration kLife = absl::Hours(1);
  // A follower uses the answer of its leader for this time. A request that is
  // not repeated ends after it.
  static constexpr absl::Duration kRequestLife = absl::Seconds(10);

  EvictionCheck(std::shared_ptr<ReplicaContext> replica, ChunkSlots* slots)
      : replica_(std::move(replica)), slots_(slots) {}

  void Tick();
  // Returns the offset up to which a log that begins at `start` may evict.
  Offset Limit(Offset start) const;
  // An eviction of this replica waits for these offsets.
  void Request(OffsetRange wanted);
  // Answers that request of a follower. Returns the end of the part that is
  // checked, or nullopt if the follower must read the chunks itself.
  std::optional<Offset> Serve(OffsetRange wanted);

 private:
  struct Checked {
    OffsetRange offsets = {};
    absl::Duration until = -absl::InfiniteDuration();
  };

  // Returns `start` unless `checked` is valid and has that offset.
  Offset EndOf(const Checked& checked, Offset start) const;
  // Begins to read the chunks on this broker.
  void ReadHere(OffsetRange wanted);
  void ReadNextChunk();

  const std::shared_ptr<ReplicaContext> replica_;
  RemoteContext* const context_ = replica_->context();
  const std::shared_ptr<Partition> partition_ = replica_->partition();
  ChunkSlots* const slots_;

  // The chunks from `recent_begin_` on were committed within kLife. The remote
  // end was `marked_end_` at the time `marked_at_`.
  Offset recent_begin_ = partition_->remote().end;
  Offset marked_end_ = recent_begin_;
  absl::Duration marked_at_ = context_->Now();

  Checked own_;
  Checked leaders_;
  Offset wanted_end_{0};
  absl::Duration wanted_until_ = -absl::InfiniteDuration();
  WorkSchedule read_{context_->loop->clock(),
                     {absl::Seconds(1), absl::Seconds(5)}};
  WorkSchedule ask_{context_->loop->clock()};
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REMOTE_EVICTION_CHECK_H_
