// PointKeeper: takes the points of the cluster, on the broker that is its
// keeper.
//
//   1. It collects the ends of __transaction_state, whose coordinators pause.
//   2. It collects those of __consumer_offsets, and then all others.
//   3. It repeats step 1. Different ends show that the pause had expired.
//   4. It commits a record, whose image shows whether a leader had changed.
//   5. The leaders upload their bundles.
//   6. It writes the point, and commits its name unless another one was begun.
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
#include "broker/remote/remote_context.h"

namespace barnabas::broker {

class PointKeeper {
 public:
  // A point may be partial only after so many attempts have failed.
  static constexpr int kAttemptsBeforePartial = 3;

  explicit PointKeeper(RemoteContext* context) : context_(context) {}

  // Begins a point if one is due.
  void Tick(bool is_keeper);
  // The next point replaces the bundles and the point among these objects.
  void OnMissing(const archive::Objects& missing);
  // The age of the newest state that a complete point has. It is 0 on other
  // brokers.
  absl::Duration Age() const;

 private:
  using Step = internal::v1::CutCall::Step;
  using Cuts = std::map<TopicPartition, archive::Cut>;
  struct Attempt {
    uint64_t id = 0;
    int64_t time_ms = 0;
    // The images before and after the cut.
    image::ClusterImage before;
    image::ClusterImage after;
    std::set<TopicId> topics;

    // What the leaders have reported.
    Cuts reported;

    archive::Point point;
    std::map<TopicPartition, archive::Cut*> cuts;
    std::map<BrokerId, internal::v1::BundleCall> uploads;
    // Why the point is partial.
    absl::Status lack;
  };

  void Begin();
  void Collect(Step step);
  void OnCut();
  // Plans the point for the partitions of `image`.
  absl::Status Plan(const image::ClusterImage& image);
  void PlanPieces(const image::PartitionState& state,
                  const archive::Cut* previous, int64_t lag_max_ms,
                  archive::Cut* cut);
  // Returns true if the metadata and the cuts are those of the previous point.
  bool IsUnchanged() const;
  void UploadBundles();
  void Write();
  void End(const absl::Status& status);

  RemoteContext* const context_;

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
  AbandonedPoints abandoned_{context_};
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REMOTE_POINT_KEEPER_H_
