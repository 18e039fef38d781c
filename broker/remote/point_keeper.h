// PointKeeper: takes the points of the cluster, on the broker that is its
// keeper.
//
//   1. It leaves out the brokers that do not answer.
//   2. It collects a cut from the others (cut_collector.h).
//   3. It commits a record, whose image shows whether a leader had changed.
//   4. The leaders upload their bundles, and the keeper repacks old ones.
//   5. It writes the point, and commits its name unless another one was begun.
//
// Each decided transaction thus has all its records in the point, and no
// committed offset is ahead of its input or output (O6). It runs on the loop of
// the context.
#ifndef BARNABAS_BROKER_REMOTE_POINT_KEEPER_H_
#define BARNABAS_BROKER_REMOTE_POINT_KEEPER_H_

#include <map>
#include <memory>
#include <set>
#include <string>

#include "broker/remote/abandoned_points.h"
#include "broker/remote/bundle_repack.h"
#include "broker/remote/cut_collector.h"
#include "broker/remote/remote_context.h"
#include "broker/remote/store_users.h"

namespace barnabas::broker {

class PointKeeper {
 public:
  // A point may be partial only after so many attempts have failed.
  static constexpr int kAttemptsBeforePartial = 3;

  PointKeeper(RemoteContext* context, StoreUsers* users)
      : context_(context), users_(users) {}

  // Begins a point if one is due.
  void Tick(bool is_keeper);
  // The next point replaces the bundles and the point among these objects.
  void OnMissing(const archive::Objects& missing);
  // The age of the newest state that a complete point has. It is 0 on other
  // brokers.
  absl::Duration Age() const;

 private:
  struct Attempt {
    uint64_t id = 0;
    int64_t time_ms = 0;
    // The images before and after the cut.
    image::ClusterImage before;
    image::ClusterImage after;
    std::set<TopicId> topics;

    // The brokers that answer, and what they have reported.
    std::vector<BrokerId> brokers;
    CutCollector::Cuts reported;

    archive::Point point;
    std::map<TopicPartition, archive::Cut*> cuts;
    std::map<BrokerId, internal::v1::BundleCall> uploads;
    // Why the point is partial.
    absl::Status lack;
  };

  void FindBrokers();
  void Begin();
  void OnCut(absl::StatusOr<CutCollector::Collected> collected);
  // Plans the point for the partitions of `image`.
  absl::Status Plan(const image::ClusterImage& image);
  void PlanPieces(const image::PartitionState& state,
                  const archive::Cut* previous, int64_t lag_max_ms,
                  archive::Cut* cut);
  // Returns true if the metadata and the cuts are those of the previous point.
  bool IsUnchanged() const;
  void UploadBundles();
  void OnUploaded();
  void Write();
  void End(const absl::Status& status);

  RemoteContext* const context_;
  StoreUsers* const users_;

  bool keeps_ = false;
  std::set<std::string> missing_;
  int failures_ = 0;
  // When the last attempt began and ended.
  absl::Duration began_ = -absl::InfiniteDuration();
  absl::Duration ended_ = -absl::InfiniteDuration();
  int64_t current_ms_ = 0;
  std::string previous_name_;
  std::shared_ptr<const archive::Point> previous_ =
      std::make_shared<archive::Point>();
  // The metadata entries of this keeper's attempts since the previous point.
  int64_t own_entries_ = 0;
  std::unique_ptr<Attempt> attempt_;
  CutCollector collector_{context_};
  BundleRepack repack_{context_};
  AbandonedPoints abandoned_{context_};
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REMOTE_POINT_KEEPER_H_
