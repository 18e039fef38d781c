// Chooses the bundles of a point that a repack replaces, and moves their
// pieces.
//
// A bundle is due if it is old enough, and has bytes that no piece references
// or is one of many small bundles. The functions are pure, and need a valid
// point.
#ifndef BARNABAS_BROKER_ARCHIVE_REPACK_PLAN_H_
#define BARNABAS_BROKER_ARCHIVE_REPACK_PLAN_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/archive/cuts.h"

namespace barnabas::archive {

// One point copies about the bytes of 8 full bundles, from at most 256 bundles.
inline constexpr int64_t kRepackedBundlesMax = 8;
inline constexpr int kRepackSourcesMax = 256;
// Fewer small bundles are not worth a merge.
inline constexpr int kSmallBundlesMin = 16;

// The indexes of a cut in a point, and of a piece in that cut.
struct PiecePlace {
  int cut;
  int piece;
};

// The pieces that a point has in one of its bundles.
struct LiveBundle {
  int index = 0;
  std::vector<PiecePlace> pieces;
  int64_t bytes = 0;
  // All pieces lie between these positions.
  int64_t begin = INT64_MAX;
  int64_t end = 0;
};
// These bundles become one.
using RepackGroup = std::vector<LiveBundle>;

struct RepackLimits {
  int64_t now_ms;
  int64_t age_ms_min;
  int64_t bundle_bytes;
};

// Leaves out the bundles without pieces. Pieces are in the order of the point.
std::vector<LiveBundle> LiveBundlesOf(const Point& point);
// The oldest bundles come first.
std::vector<RepackGroup> PlanRepack(const Point& point,
                                    const RepackLimits& limits);
// Returns the pieces in `range`, the bytes from `source.begin` on, or nullopt
// if one of them is damaged.
std::optional<std::string> ExtractPieces(const Point& point,
                                         const LiveBundle& source,
                                         std::string_view range);
// Adds `bundle`, which consists of exactly these pieces in this order.
void MovePieces(const std::vector<PiecePlace>& pieces,
                const internal::v1::Bundle& bundle, Point* point);

}  // namespace barnabas::archive

#endif  // BARNABAS_BROKER_ARCHIVE_REPACK_PLAN_H_
