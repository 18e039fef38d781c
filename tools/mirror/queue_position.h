// QueuePosition: the progress of a queue in one partition, as a standby has it.
//
// The position is a committed offset of the queue's reserved group. The offset
// is `next`, and the metadata is a text with the generation of the topic:
//
//   1:GENERATION:7,2,30   the offsets 7, 9 and 39 are unfinished
//   1:GENERATION:7,+2,30  the same, and 9 is requeued
//   1:GENERATION:         all offsets below `next` are finished
//   1:GENERATION:removed  the queue of the source no longer reads the topic
//
// The first number is the version of this format. All functions are pure.
#ifndef BARNABAS_TOOLS_MIRROR_QUEUE_POSITION_H_
#define BARNABAS_TOOLS_MIRROR_QUEUE_POSITION_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "barnabas/v1/queues.pb.h"
#include "tools/mirror/source.h"

namespace barnabas::mirror {

// Each partition of a queue has room for this many, whatever its broker holds.
inline constexpr int32_t kUnfinishedOffsetsMax = 200;

struct QueuePosition {
  // The offsets below it are finished, except those in `unfinished`.
  int64_t next = 0;
  // In rising order.
  std::vector<int64_t> unfinished = {};
  // The unfinished offsets that a redrive has requeued.
  std::vector<int64_t> requeued = {};
  bool removed = false;

  bool operator==(const QueuePosition&) const = default;
};

// The reserved group of a queue. Brokers leave it out of their listings.
std::string PositionGroupOf(const std::string& queue);
bool IsPositionGroup(const std::string& group);
// Returns an empty name unless `group` is QUEUE.redrive.
std::string QueueOfRedriveGroup(const std::string& group);

// The unfinished records below `next_offset`, whether they are listed or not.
int64_t UnfinishedCountOf(const v1::QueueProgress& progress);
// The latest position that finishes no unfinished record of `progress`.
QueuePosition PositionOf(const v1::QueueProgress& progress);

CommittedOffset EncodePosition(const QueuePosition& position,
                               int64_t generation);
// Returns nullopt for a position of another generation. Error:
// WRONG_MIRROR_STATE for metadata that does not have the format above.
absl::StatusOr<std::optional<QueuePosition>> DecodePosition(
    const CommittedOffset& committed, int64_t generation);

// What a queue would do wrong if it continued at a position. Both numbers count
// offsets, of which some may have no record.
struct PositionDifference {
  int64_t repeated = 0;
  // Only after a reset or a redrive at the source, until the next checkpoint.
  int64_t skipped = 0;
};
PositionDifference DifferenceOf(const QueuePosition& position,
                                const v1::QueueProgress& source);

}  // namespace barnabas::mirror

#endif  // BARNABAS_TOOLS_MIRROR_QUEUE_POSITION_H_
