// SegmentList: the segments of a log in order, as an immutable list.
//
// Readers keep a list while the writer publishes the next one. A removed
// segment stays open until its last reader has finished. Base offsets strictly
// increase, each segment ends where the next one begins, and the last one is
// active.
#ifndef BARNABAS_STORAGE_LOG_SEGMENT_LIST_H_
#define BARNABAS_STORAGE_LOG_SEGMENT_LIST_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "proto/types/offsets.h"
#include "storage/log/batch_walk.h"
#include "storage/log/segment.h"
#include "storage/record/batch_header.h"

namespace barnabas::log {

using SegmentList = std::vector<std::shared_ptr<Segment>>;

// Returns the index of the segment that contains `offset`: the last one whose
// base is not above it, or 0.
size_t FindSegment(const SegmentList& segments, Offset offset);

int64_t SizeOf(const SegmentList& segments);

// Visits the headers of all batches that end at or after `from`.
absl::Status WalkHeaders(
    const SegmentList& segments, Offset from,
    absl::FunctionRef<void(const record::BatchHeader&)> visit);

// The same with the place of each batch. An error of `visit` ends the walk.
absl::Status WalkBatches(
    const SegmentList& segments, Offset from,
    absl::FunctionRef<absl::Status(const Segment&, const BatchWalk::Step&)>
        visit);

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_SEGMENT_LIST_H_
