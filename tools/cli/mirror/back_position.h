// BackPosition: how far `mirror back` has written a partition to the source.
//
// Before each batch, the command commits a position in the source's group
// mirror.NAME.back. The source appends a batch as a whole, so its log then ends
// either before or after that batch. Any other end shows another writer.
//
// The committed offset is `after.source`. The metadata has these words:
//
//   1 TOPIC_ID producer before.here before.source after.here
//
// The first is the version, and TOPIC_ID is the id in this cluster.
#ifndef BARNABAS_TOOLS_CLI_MIRROR_BACK_POSITION_H_
#define BARNABAS_TOOLS_CLI_MIRROR_BACK_POSITION_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "tools/mirror/link.h"

namespace barnabas::cli {

// One place in both logs. The offsets differ after a gap, such as a marker,
// because the source gives consecutive offsets to produced records.
struct OffsetPair {
  int64_t here = 0;
  int64_t source = 0;

  bool operator==(const OffsetPair&) const = default;
};

struct BackPosition {
  // -1 before the first batch.
  int64_t producer = -1;
  // They are equal if no batch is in doubt.
  OffsetPair before = {};
  OffsetPair after = {};
};

inline std::string BackGroupOf(const std::string& mirror) {
  return "mirror." + mirror + ".back";
}
mirror::CommittedOffset EncodeBackPosition(const BackPosition& position,
                                           const std::string& topic_id);
// Returns nullopt unless `stored` is a position of this topic.
std::optional<BackPosition> DecodeBackPosition(
    const mirror::CommittedOffset& stored, const std::string& topic_id);

// Returns the leaders of the partitions, with their high watermarks as offsets.
// Each name needs its `topic_id`, which the source must confirm.
absl::StatusOr<std::vector<mirror::SourcePosition>> LocateSourceEnds(
    mirror::Source& source, std::vector<mirror::SourcePosition> partitions);

// Returns whether the source, which ends at `end`, has appended the batch of
// `position`. Error: WRONG_MIRROR_STATE if it has other records or has lost
// some.
absl::StatusOr<bool> HasAppended(mirror::Source& source,
                                 mirror::SourcePosition end,
                                 const BackPosition& position);

// Repeats `step` like RepeatRead, but only after retriable errors.
absl::Status RepeatBackStep(mirror::Host& host, const std::string& subject,
                            absl::FunctionRef<absl::Status()> step);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_MIRROR_BACK_POSITION_H_
