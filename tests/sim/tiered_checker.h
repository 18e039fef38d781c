// TieredChecker: compares the store, and what replicas serve, with the
// committed batches (O1 to O6).
//
// It reads the objects directly. It checks a point by the order of commits: a
// state of a transaction or an offset of a group can only depend on batches
// that were committed before it. It ignores the partitions that Deps does not
// list.

#ifndef BARNABAS_TESTS_SIM_TIERED_CHECKER_H_
#define BARNABAS_TESTS_SIM_TIERED_CHECKER_H_

#include <map>
#include <set>
#include <string>
#include <vector>

#include "broker/archive/catalog.h"
#include "broker/archive/cuts.h"
#include "storage/remote/manifest.h"
#include "tests/sim/committed_log.h"
#include "tests/storage/object/sim_store.h"

namespace barnabas::sim {

class TieredChecker {
 public:
  static constexpr int64_t kWindowMs = 1000;

  // All outlive the checker.
  struct Deps {
    env::EventLoop* loop;
    const ReplicationChecker* replicas;
    const ReplicationChecker::Brokers* brokers;
    const std::vector<SimPartition>* partitions;
    ControllerChecker* violations;
  };

  struct Batch {
    record::BatchHeader header;
    std::string bytes;
    // The number of the task that has committed it.
    int64_t task = 0;
  };
  // By the end offset.
  using Batches = std::map<Offset, Batch>;
  using Names = std::set<std::string>;
  struct CheckedPoint {
    archive::PointName name;
    archive::Point point;
    Names names;
  };

  TieredChecker(const Deps& deps, const object::SimStore* store)
      : deps_(deps), objects_(store->objects) {}

  void OnTask();
  void OnCommitted(const image::ClusterImage& image);
  // Checks new points, and that no needed object is missing.
  void CheckStore();
  // Reads a replica from this share of its offsets on, until it must wait.
  // Returns whether it has read all evicted records.
  bool CheckReplica(BrokerNode& broker, const SimPartition& partition,
                    int64_t percent);
  // A restore has written its claim, and may now use any point from the floor
  // on.
  void OnClaimed() { floor_at_claim_ = ReadCatalog().floor; }
  bool claimed() const { return floor_at_claim_.has_value(); }
  // Returns what the newest point lacks, or an object that a sweep must still
  // delete.
  std::string FindBacklog(bool sweeps) const;

  // Returns where the pieces of a partition end in the newest point, or 0.
  Offset EndOfNewestPoint(const TopicPartition& key) const;

  archive::Catalog ReadCatalog() const;
  std::map<std::string, int64_t>& counts() { return counts_; }

  const Deps& deps() const { return deps_; }
  // All committed batches of a partition, as they were before any compaction.
  const Batches& BatchesOf(const TopicPartition& key) const {
    return tracked_.at(key).batches;
  }
  // Returns the first offsets of the transactions that are open at `end`.
  std::set<Offset> OpenAt(const TopicPartition& key, Offset end) const;
  // All points of the run by their versions, including the deleted ones.
  const std::map<int64_t, CheckedPoint>& points() const { return points_; }
  // Returns the objects of the store as if no sweep had passed `point`.
  std::map<std::string, std::string> StoreWith(const CheckedPoint& point) const;

 private:
  struct Tracked {
    CommittedLog log;
    Batches batches = {};
    // The objects of the committed manifest.
    Names names = {};
    // Where the log of each broker began at its last check.
    std::map<BrokerId, Offset> local_starts = {};
  };

  // Compares the records that a backfill has added since the last check.
  void CheckBackfill(BrokerId broker, const broker::Partition& replica,
                     Offset local_start);
  bool IsAborted(const TopicPartition& key,
                 const record::BatchHeader& header) const;

  void Break(const char* invariant, const TopicPartition& key,
             const std::string& what);
  // Adds the name to `names`. The result is empty if the object is missing.
  std::string_view Load(const std::string& name, Names* names);
  // Compares batches with the committed ones from `from` on, and returns their
  // end.
  Offset Compare(const char* invariant, const TopicPartition& key, Offset from,
                 std::string_view bytes);
  Names CheckManifest(const TopicPartition& key,
                      const image::RemotePartition& record);
  void CheckPoint(const archive::PointName& name, CheckedPoint& checked);
  void CheckKeys(const archive::Cut& cut, std::string_view bytes);
  void CheckSharing(const CheckedPoint& checked);
  void CheckOrder(const archive::Point& point);
  void CheckProducers(const broker::Partition& replica, Offset from);

  const Deps deps_;
  const std::map<std::string, std::string>& objects_;

  int64_t tasks_ = 0;
  image::ClusterImage image_;
  std::map<TopicPartition, Tracked> tracked_;
  // The task that has committed each version of the metadata.
  std::map<int64_t, int64_t> versions_;
  // By their references and by their versions.
  std::map<std::string, Names> manifests_;
  std::map<int64_t, CheckedPoint> points_;
  // The objects of all manifests and points, including the deleted ones.
  std::map<std::string, std::string> loaded_;
  int64_t floor_ = 0;
  std::optional<int64_t> floor_at_claim_;
  std::map<std::string, int64_t> counts_;
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_TIERED_CHECKER_H_
