// The rules for the partitions of a point, and for the objects that it keeps.
// The functions are pure.
#ifndef BARNABAS_BROKER_ARCHIVE_CUTS_H_
#define BARNABAS_BROKER_ARCHIVE_CUTS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "barnabas/internal/v1/remote_state.pb.h"
#include "proto/types/topic_partition.h"

namespace barnabas::archive {

using Point = internal::v1::Point;
using Cut = internal::v1::PartitionCut;
// Sizes by name.
using Objects = std::map<std::string, int64_t>;

TopicPartition KeyOf(const Cut& cut);
// Returns the partition of a chunk, page or manifest, and nullopt for all other
// names.
std::optional<TopicPartition> PartitionOfObject(const std::string& name);
// Whether the partition is backed up, or keeps an earlier backup.
bool HasRecords(const Cut& cut);
// The result begins at the remote end, and has no manifest.
Cut WithoutChunks(Cut cut);
// The result refers to `point`.
std::map<TopicPartition, const Cut*> CutsOf(const Point& point);
// Whether it has a known format, and all its pieces lie in its bundles.
bool IsValid(const Point& point);
// Returns true if chunks and pieces reach the end of each complete partition.
bool IsCovered(const Point& point);
// Returns the first offset that the piece with this index adds.
int64_t BeginOfPiece(const Cut& cut, int index);

// Gives `cut` the pieces of `previous` that it still needs.
void CarryPieces(const Cut& previous, Cut* cut);
// Whether the pieces should be replaced: they are many and small, or compaction
// has halved the log.
bool IsWasteful(const internal::v1::PieceChain& chain, int64_t log_bytes);
// Adds what a leader has uploaded. Its bundles begin at `first_bundle` in the
// point.
void AddPieces(const Cut& uploaded, int32_t first_bundle, Cut* cut);
void DropUnusedBundles(Point* point);

// Tells the objects that neither a root nor any later manifest or point can
// name (O5). It keeps all names that it does not know.
class GarbageRule {
 public:
  GarbageRule(int64_t version, const Point& root, Objects named);

  // Keeps all objects of this partition.
  void Spare(const TopicPartition& key) { committed_.erase(key); }
  // Also gives up the objects from this version on; see Catalog::RevokedFrom.
  void DropFrom(int64_t version) { revoked_from_ = version; }
  int64_t revoked_from() const { return revoked_from_; }

  bool IsGarbage(const std::string& name) const;

 private:
  const int64_t version_;
  const int64_t base_version_;
  const Objects named_;
  // The version of each partition's manifest.
  std::map<TopicPartition, int64_t> committed_;
  std::set<TopicId> topics_;
  int64_t revoked_from_ = INT64_MAX;
};

}  // namespace barnabas::archive

#endif  // BARNABAS_BROKER_ARCHIVE_CUTS_H_
