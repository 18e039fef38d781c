// The history of an image: which entries it consists of.
//
// Controllers that were restored from a copy use offsets and terms again, so
// these do not identify an entry. But they begin a new term first, and each
// LeaderRecord has a random id. The entries from one LeaderRecord to the next
// are a *span*. An image keeps the first offset, the last offset and the id of
// its latest spans. A *position* is a history with only its last span.
//
// Earlier programs write no id, so the time of their LeaderRecord is used. They
// also drop the history from snapshots. Where spans are not known, only the
// offsets are compared.
#ifndef BARNABAS_METADATA_IMAGE_HISTORY_H_
#define BARNABAS_METADATA_IMAGE_HISTORY_H_

#include <cstddef>
#include <cstdint>

#include "barnabas/internal/v1/cluster_record.pb.h"
#include "metadata/image/cluster_image.h"
#include "metadata/image/image_parts.h"
#include "proto/types/offsets.h"

namespace barnabas::image {

inline constexpr size_t kSpansMax = 1024;
// The key of gRPC metadata in which a forwarded write has the serialized
// position of its broker.
inline constexpr char kPositionKey[] = "barnabas-position-bin";
// The hint of restored controllers that wait for absent nodes.
inline constexpr char kAwaitedNodesHint[] =
    "start these nodes; only if they are lost: barnabas quorum recover";

internal::v1::MetadataHistory HistoryOf(const ClusterImage& image);
internal::v1::MetadataHistory PositionOf(const ClusterImage& image);
// The offset at which the last `quorum recover` began the log, or 0.
LogIndex RecoveredAt(const ClusterImage& image);

// Whether `history` contains every entry of `position`.
bool Includes(const internal::v1::MetadataHistory& history,
              const internal::v1::MetadataHistory& position);

// Whether a node at `position` may continue with `history`: the history
// includes the position, or a later recovery has replaced it.
bool Continues(const internal::v1::MetadataHistory& history,
               const internal::v1::MetadataHistory& position);

// Whether `image` has another entry at the start of the last span of `position`
// that it has reached. The two then belong to different histories.
bool Contradicts(const ClusterImage& image,
                 const internal::v1::MetadataHistory& position);

// Whether `history` and the metadata from which `recovered` was recovered each
// have entries that the other lacks.
bool ForkedBeforeRecovery(const internal::v1::MetadataHistory& history,
                          const internal::v1::MetadataHistory& recovered);

// For replay, snapshots and recovery.
History ReadHistory(const internal::v1::MetadataHistory& history);
History WithNewSpan(const History& history, LogIndex begin, uint64_t id);
History WithEntry(History history, const internal::v1::MetadataEntry& entry,
                  LogIndex offset);

}  // namespace barnabas::image

#endif  // BARNABAS_METADATA_IMAGE_HISTORY_H_
