#include "broker/archive/repack_plan.h"

#include <glog/logging.h>

#include <algorithm>
#include <bit>
#include <map>
#include <utility>

#include "storage/record/crc32c.h"

namespace barnabas::archive {
namespace {

// Only bundles of one class are joined. Otherwise the short-lived pieces of a
// small bundle would have a large one copied again and again.
uint64_t SizeClassOf(const LiveBundle& bundle) {
  return std::bit_width(static_cast<uint64_t>(bundle.bytes)) / 3;
}

std::vector<LiveBundle> DueBundlesOf(const Point& point,
                                     const RepackLimits& limits) {
  const auto time_of = [&](const LiveBundle& each) {
    return point.bundles(each.index).time_ms();
  };
  const auto is_small = [&](const LiveBundle& each) {
    return each.bytes < limits.bundle_bytes / 8;
  };
  std::vector<LiveBundle> due = LiveBundlesOf(point);
  // The clock may have been ahead when a bundle was written.
  std::erase_if(due, [&](const LiveBundle& each) {
    return time_of(each) > limits.now_ms - limits.age_ms_min &&
           time_of(each) < limits.now_ms + limits.age_ms_min;
  });
  std::map<uint64_t, int> small;
  for (const LiveBundle& each : due)
    small[SizeClassOf(each)] += is_small(each) ? 1 : 0;
  std::erase_if(due, [&](const LiveBundle& each) {
    const bool has_dead_bytes = each.bytes < point.bundles(each.index).size();
    return !has_dead_bytes && !point.bundles(each.index).damaged() &&
           !(is_small(each) && small[SizeClassOf(each)] >= kSmallBundlesMin);
  });
  std::stable_sort(due.begin(), due.end(),
                   [&](const LiveBundle& a, const LiveBundle& b) {
                     return time_of(a) < time_of(b);
                   });
  return due;
}

}  // namespace

std::vector<LiveBundle> LiveBundlesOf(const Point& point) {
  std::vector<LiveBundle> bundles(point.bundles_size());
  for (int cut = 0; cut < point.partitions_size(); ++cut) {
    for (int i = 0; i < point.partitions(cut).pieces_size(); ++i) {
      const internal::v1::Piece& piece = point.partitions(cut).pieces(i);
      LiveBundle& live = bundles.at(piece.bundle());
      live.index = piece.bundle();
      live.pieces.push_back({cut, i});
      live.bytes += piece.size();
      live.begin = std::min(live.begin, piece.position());
      live.end = std::max(live.end, piece.position() + piece.size());
    }
  }
  std::erase_if(bundles,
                [](const LiveBundle& each) { return each.pieces.empty(); });
  return bundles;
}

std::vector<RepackGroup> PlanRepack(const Point& point,
                                    const RepackLimits& limits) {
  std::vector<RepackGroup> groups;
  int sources = 0;
  int64_t read_bytes = 0;
  // For each class, the index and the free bytes of its last group.
  std::map<uint64_t, std::pair<size_t, int64_t>> last;
  for (LiveBundle& each : DueBundlesOf(point, limits)) {
    if (++sources > kRepackSourcesMax ||
        read_bytes >= kRepackedBundlesMax * limits.bundle_bytes)
      break;
    auto& [group, room] = last[SizeClassOf(each)];
    if (each.bytes > room) {
      group = groups.size();
      room = limits.bundle_bytes;
      groups.emplace_back();
    }
    read_bytes += each.end - each.begin;
    room -= each.bytes;
    groups[group].push_back(std::move(each));
  }
  return groups;
}

std::optional<std::string> ExtractPieces(const Point& point,
                                         const LiveBundle& source,
                                         std::string_view range) {
  if (std::ssize(range) != source.end - source.begin) return std::nullopt;
  std::string live;
  for (const PiecePlace place : source.pieces) {
    const internal::v1::Piece& piece =
        point.partitions(place.cut).pieces(place.piece);
    const std::string_view bytes =
        range.substr(piece.position() - source.begin, piece.size());
    if (record::Crc32c(bytes) != piece.crc()) return std::nullopt;
    live.append(bytes);
  }
  return live;
}

void MovePieces(const std::vector<PiecePlace>& pieces,
                const internal::v1::Bundle& bundle, Point* point) {
  int64_t position = 0;
  for (const PiecePlace place : pieces) {
    internal::v1::Piece& piece =
        *point->mutable_partitions(place.cut)->mutable_pieces(place.piece);
    piece.set_bundle(point->bundles_size());
    piece.set_position(position);
    position += piece.size();
  }
  CHECK_EQ(position, bundle.size()) << "O5: a new bundle has all moved pieces";
  *point->add_bundles() = bundle;
}

}  // namespace barnabas::archive
