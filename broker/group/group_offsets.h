// GroupOffsets: commits, reads, deletes and expires the offsets of one group.
//
// Offsets are never kept in memory: the methods read the table and add records
// to it. Those that delete require that the round has committed nothing yet,
// because they would not see it. An offset belongs to a topic id, so it is
// invisible as soon as its topic is deleted.
#ifndef BARNABAS_BROKER_GROUP_GROUP_OFFSETS_H_
#define BARNABAS_BROKER_GROUP_GROUP_OFFSETS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "barnabas/v1/groups.pb.h"
#include "broker/group/group.h"
#include "broker/group/group_table.h"
#include "metadata/image/cluster_image.h"

namespace barnabas::group {

class GroupOffsets {
 public:
  template <typename Message>
  using List = google::protobuf::RepeatedPtrField<Message>;

  // The partitions of the member that commits, and the epoch that it names.
  struct Committer {
    const CurrentValue* current = nullptr;
    GroupEpoch epoch;
    // It may also commit the partitions that have no owner.
    bool unowned_too = false;
  };
  // What a negative offset in a commit does.
  enum class Negative { kIsRefused, kDeletes };

  GroupOffsets(Group* group, GroupTable* table,
               const image::ClusterImage* image)
      : group_(group), table_(table), image_(image) {}

  // Returns the refused offsets (G4), or LIMIT_EXCEEDED for too many offsets.
  absl::StatusOr<List<v1::RefusedOffset>> Commit(
      const List<v1::GroupOffset>& offsets,
      const std::optional<Committer>& committer, Negative negative,
      int64_t now_ms, int64_t retention_ms = -1);

  // Checks offsets as Commit does, but stores none. Returns those that pass,
  // with their topic ids, and adds the others to `refused`.
  std::vector<v1::GroupOffset> Check(const List<v1::GroupOffset>& offsets,
                                     const std::optional<Committer>& committer,
                                     Negative negative,
                                     List<v1::RefusedOffset>* refused) const;
  // Commits an offset that has passed Check.
  void Store(const v1::GroupOffset& offset, TopicId topic, int64_t now_ms,
             int64_t retention_ms = -1);

  std::optional<OffsetValue> Find(const std::string& topic,
                                  const TopicPartition& key);
  // All offsets if `topics` is empty. Ordered by topic and partition.
  std::vector<v1::GroupOffset> Read(const List<v1::PartitionList>& topics);

  // Both return the number of deleted offsets.
  absl::StatusOr<int32_t> Delete(const List<v1::PartitionList>& topics);
  int32_t DeleteAll();

  struct Expiry {
    int32_t expired = 0;
    int32_t kept = 0;
  };
  // Deletes the offsets of deleted topics, and those that had neither a commit
  // nor a subscription after `time_ms` (G10) and whose own retention is over.
  Expiry Expire(int64_t time_ms, int64_t now_ms);

 private:
  RecordKey KeyOf(const std::string& topic, int32_t partition) const;
  void DeleteKey(const RecordKey& key);

  Group* const group_;
  GroupTable* const table_;
  const image::ClusterImage* const image_;
};

}  // namespace barnabas::group

#endif  // BARNABAS_BROKER_GROUP_GROUP_OFFSETS_H_
