// Converts fetched batches into those that MirrorAppend takes.
//
// Records keep their bytes and offsets. Headers lose the producer, and get the
// source's leader epoch as their base sequence. Empty batches replace aborted
// batches, markers and gaps. Nothing is decompressed.
#ifndef BARNABAS_TOOLS_MIRROR_BATCH_CONVERSION_H_
#define BARNABAS_TOOLS_MIRROR_BATCH_CONVERSION_H_

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "tools/mirror/source.h"

namespace barnabas::mirror {

// The end of a copy, and the source's leader epoch there.
struct CopyPosition {
  int64_t end = 0;
  int32_t epoch = -1;
};

struct Converted {
  std::string batches;
  // After `batches`.
  CopyPosition position;
  // Why the copy cannot continue after them.
  absl::Status fault = {};
};

// `fetched` is the answer of a leader with `leader_epoch` to a fetch at the end
// of the copy, or at its log start if that is higher. It may contain anything.
Converted ConvertBatches(const FetchedPartition& fetched, CopyPosition position,
                         int32_t leader_epoch);

// Appends empty batches towards `to`. One call covers at most 2^34 offsets,
// because the broker needs a segment for each 2^31.
void FillGap(CopyPosition to, Converted* converted);

}  // namespace barnabas::mirror

#endif  // BARNABAS_TOOLS_MIRROR_BATCH_CONVERSION_H_
