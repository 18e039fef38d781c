#include "broker/archive/cuts.h"

#include <glog/logging.h>

#include <algorithm>
#include <utility>

#include "broker/archive/catalog.h"
#include "proto/types/units.h"
#include "storage/remote/object_ref.h"

namespace barnabas::archive {

TopicPartition KeyOf(const Cut& cut) {
  return {TopicId::Parse(cut.topic_id()).value_or(TopicId()),
          PartitionIndex(cut.partition())};
}

std::optional<TopicPartition> PartitionOfObject(const std::string& name) {
  std::string folder = name.substr(0, name.rfind('/'));
  if (!IsUploadName(name) || std::count(folder.begin(), folder.end(), '/') != 1)
    return std::nullopt;
  folder[folder.find('/')] = '-';
  return TopicPartition::Parse(folder);
}

std::map<TopicPartition, const Cut*> CutsOf(const Point& point) {
  std::map<TopicPartition, const Cut*> cuts;
  for (const Cut& cut : point.partitions()) cuts[KeyOf(cut)] = &cut;
  return cuts;
}

bool HasRecords(const Cut& cut) {
  return cut.coverage() != Cut::COVERAGE_UNSPECIFIED ||
         !cut.remote().manifest().empty() || !cut.pieces().empty();
}

Cut WithoutChunks(Cut cut) {
  cut.set_start(std::max(cut.start(), cut.remote().end()));
  cut.clear_remote();
  return cut;
}

bool IsValid(const Point& point) {
  for (const Cut& cut : point.partitions()) {
    const std::string& manifest = cut.remote().manifest();
    if (cut.start() < 0 || cut.end() < cut.start() ||
        !(manifest.empty() || remote::ObjectRef::Decode(manifest).has_value()))
      return false;
    for (const internal::v1::Piece& piece : cut.pieces()) {
      if (piece.bundle() < 0 || piece.bundle() >= point.bundles_size() ||
          piece.size() <= 0 || piece.position() < 0 ||
          piece.position() > remote::kObjectBytesMax ||
          piece.position() + piece.size() >
              point.bundles(piece.bundle()).size())
        return false;
    }
  }
  return point.format() == 1;
}

bool IsCovered(const Point& point) {
  const auto is_covered = [](const Cut& cut) {
    const internal::v1::RemotePartitionRecord& remote = cut.remote();
    if (remote.end() > cut.start() &&
        (remote.manifest().empty() || remote.start() > cut.start()))
      return false;
    for (int i = 1; i < cut.pieces_size(); ++i) {
      if (cut.pieces(i).end() <= cut.pieces(i - 1).end()) return false;
    }
    return cut.coverage() != Cut::COVERAGE_COMPLETE ||
           (cut.chain().pieces() == cut.pieces_size() &&
            std::max({cut.start(), remote.end(), cut.chain().end()}) >=
                cut.end());
  };
  return std::all_of(point.partitions().begin(), point.partitions().end(),
                     is_covered);
}

int64_t BeginOfPiece(const Cut& cut, int index) {
  return std::max({cut.start(), cut.remote().end(),
                   index == 0 ? 0 : cut.pieces(index - 1).end()});
}

void CarryPieces(const Cut& previous, Cut* cut) {
  CHECK(cut->pieces().empty()) << "carried pieces are the first ones of a cut";
  // The pieces would not reach back far enough, or have lost records.
  if (cut->start() < previous.start() ||
      cut->remote().end() < previous.remote().end() ||
      cut->end() < previous.chain().end())
    return;
  int64_t bytes = 0;
  for (const internal::v1::Piece& piece : previous.pieces()) {
    if (piece.end() <= std::max(cut->start(), cut->remote().end())) continue;
    *cut->add_pieces() = piece;
    bytes += piece.size();
  }
  if (cut->pieces().empty()) return;
  *cut->mutable_chain() = previous.chain();
  cut->mutable_chain()->set_bytes(bytes);
  cut->mutable_chain()->set_pieces(cut->pieces_size());
}

bool IsWasteful(const internal::v1::PieceChain& chain, int64_t log_bytes) {
  constexpr int32_t kFewPieces = 16;
  constexpr int64_t kSmallPieceBytes = 4 * kKiB;
  return chain.bytes() > 2 * log_bytes ||
         (chain.pieces() > kFewPieces &&
          chain.bytes() < chain.pieces() * kSmallPieceBytes);
}

void AddPieces(const Cut& uploaded, int32_t first_bundle, Cut* cut) {
  if (uploaded.chain().pieces() == uploaded.pieces_size()) cut->clear_pieces();
  for (const internal::v1::Piece& piece : uploaded.pieces())
    (*cut->add_pieces() = piece).set_bundle(first_bundle + piece.bundle());
  *cut->mutable_chain() = uploaded.chain();
  cut->set_coverage(uploaded.coverage());
}

void DropUnusedBundles(Point* point) {
  CHECK(IsValid(*point)) << "each piece lies in a bundle of its point";
  const auto bundles = std::exchange(*point->mutable_bundles(), {});
  std::map<int32_t, int32_t> places;
  for (Cut& cut : *point->mutable_partitions()) {
    for (internal::v1::Piece& piece : *cut.mutable_pieces()) {
      const auto [place, added] =
          places.emplace(piece.bundle(), point->bundles_size());
      if (added) *point->add_bundles() = bundles.at(piece.bundle());
      piece.set_bundle(place->second);
    }
  }
}

GarbageRule::GarbageRule(int64_t version, const Point& root, Objects named)
    : version_(version),
      base_version_(root.base_version()),
      named_(std::move(named)) {
  for (const Cut& cut : root.partitions()) {
    committed_[KeyOf(cut)] = cut.remote().version();
    topics_.insert(KeyOf(cut).topic);
  }
}

bool GarbageRule::IsGarbage(const std::string& name) const {
  const std::optional<int64_t> stamp = StampOf(name);
  if (!stamp.has_value() || named_.contains(name)) return false;
  const bool revoked = *stamp >= revoked_from_;
  if (IsBundleName(name) || name == FloorName(*stamp) ||
      PointName::Parse(name).has_value())
    return *stamp < version_ || revoked;
  const std::optional<TopicPartition> key = PartitionOfObject(name);
  if (!key.has_value()) return false;
  if (revoked) return true;
  if (!topics_.contains(key->topic)) return *stamp < base_version_;
  return committed_.contains(*key) && *stamp < committed_.at(*key);
}

}  // namespace barnabas::archive
