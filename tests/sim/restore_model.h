// RestoreModel: what a cluster must have after the restore of a point.
//
// It takes only the starts and ends of the partitions from the point, and all
// records from the history of the run. A transaction is committed if the cut
// has its decision or one of its markers. Of a compacted partition, only the
// last committed record of each key is required.
//
// A partial point may lack records, and may have only a part of a transaction.
// It must not yield a record that the run has never committed.
#ifndef BARNABAS_TESTS_SIM_RESTORE_MODEL_H_
#define BARNABAS_TESTS_SIM_RESTORE_MODEL_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "barnabas/v1/remote.pb.h"
#include "tests/sim/tiered_checker.h"

namespace barnabas::sim {

class RestoreModel {
 public:
  struct Record {
    std::optional<std::string> key;
    std::optional<std::string> value;
    int64_t timestamp_ms = 0;

    bool operator==(const Record&) const = default;
  };
  using Records = std::map<Offset, Record>;

  // Returns the records of a batch from the offset `from` on.
  static Records RecordsOf(const record::BatchView& batch, Offset from);

  // The arguments must outlive the model.
  RestoreModel(const TieredChecker& history,
               const TieredChecker::CheckedPoint& point);

  // The violation if the point itself divides a committed transaction.
  const std::string& broken() const { return broken_; }
  // The partitions of the run that the point has.
  const std::vector<SimPartition>& partitions() const { return partitions_; }
  const std::map<std::string, int64_t>& counts() const { return counts_; }
  // The partitions of users' topics that have records in the point.
  std::vector<SimPartition> RestorablePartitions() const;
  const std::string& TopicOf(const SimPartition& partition) const {
    return image_.FindTopic(partition.key.topic)->name;
  }

  // These return the first difference, or an empty string. `found` has the
  // committed records of a restored replica, which ends at `end`.
  std::string CompareLog(const SimPartition& partition, const Records& found,
                         Offset end) const;
  // Compares the offsets of groups and the state of queues in the table of a
  // partition of __consumer_offsets.
  std::string CompareTable(const TopicPartition& key, const Records& found,
                           const offsets::OffsetStore& table) const;
  std::string CompareGroups(const std::string& topic,
                            const v1::DescribeBackupResponse& backup) const;

 private:
  struct Expected {
    Records permitted;
    // These records must be present, unless compaction may remove them.
    std::set<Offset> required;
  };

  void AddDecisions(const SimPartition& partition);
  void AddRecords(const SimPartition& partition);
  // Returns the offsets by their keys, after the transactions have ended.
  std::map<std::string, Offset> GroupOffsetsOf(const TopicPartition& key) const;

  const TieredChecker& history_;
  const bool complete_;
  const std::map<TopicPartition, const archive::Cut*> cuts_;
  const image::ClusterImage image_;

  std::vector<SimPartition> partitions_;
  // The producer ids and numbers of the transactions that the cut commits.
  std::set<std::pair<int64_t, int32_t>> committed_;
  std::map<TopicPartition, Expected> expected_;
  std::map<std::string, int64_t> counts_;
  std::string broken_;
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_RESTORE_MODEL_H_
