// MirrorTarget: a model of the cluster with the copy.
//
// It uses the product's planner, metadata image and rules of an append. Each
// call takes effect at once; MirrorProcess adds the network. The checker sees
// each change.
#ifndef BARNABAS_TESTS_SIM_MIRROR_TARGET_H_
#define BARNABAS_TESTS_SIM_MIRROR_TARGET_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "tests/metadata/image/image_builder.h"
#include "tests/sim/mirror_checker.h"
#include "tests/sim/mirror_scheduler.h"
#include "tests/sim/mirror_source.h"
#include "tools/mirror/target.h"

namespace barnabas::sim {

class MirrorTarget : public mirror::Target {
 public:
  using Refusals = absl::StatusOr<std::map<std::string, absl::Status>>;

  // Creates a mirror of all topics and groups, at the first level with mirrors.
  MirrorTarget(MirrorScheduler* scheduler, MirrorSource* source);

  TopicCopies& copies() { return copies_; }
  // Each leader applies each change of the metadata within this time.
  void set_metadata_delay(absl::Duration delay) { metadata_delay_ = delay; }
  // The retention by age of all copies.
  void set_retention(absl::Duration retention) { retention_ = retention; }
  const image::ClusterImage& image() const { return metadata_.image(); }

  // Raises the metadata to the newest level.
  void Upgrade();
  // Call it after a restore of the source, to note the last copies.
  void OnRestore();

  // If it `fails`, it stores any number of the batches, and does not trim.
  v1::MirrorEnd Append(const v1::MirrorBatches& entry, bool fails,
                       bool by_runner);
  Refusals Commit(const mirror::GroupOffsets& offsets,
                  const v1::TransactionRef& transaction, bool by_runner);

  absl::StatusOr<v1::DescribedMirror> Describe() override;
  absl::StatusOr<v1::AlterMirrorResponse> Alter(
      v1::AlterMirrorRequest request) override;
  PendingAppend StartAppend(std::vector<v1::MirrorBatches> entries) override;
  absl::StatusOr<std::vector<int64_t>> RetainedStarts(
      const v1::DescribedMirrorTopic& topic) override;
  absl::StatusOr<v1::TransactionRef> TakeTransactionalId() override;
  Refusals CommitOffsets(const mirror::GroupOffsets& offsets,
                         v1::TransactionRef* transaction) override;
  absl::StatusOr<std::set<std::string>> GroupsWithMembers() override;

 private:
  int64_t WallTimeMs() const;
  void Publish(const image::TopicState& topic);
  absl::Status Store(const v1::MirrorBatches& entry, bool fails,
                     bool by_runner);

  MirrorScheduler* const scheduler_;
  MirrorSource* const source_;

  MirrorChecker checker_{scheduler_, source_};
  image::ImageBuilder metadata_;
  absl::Duration metadata_delay_;
  absl::Duration retention_ = absl::InfiniteDuration();
  TopicCopies copies_;
  // That of the present owner of the transactional id.
  int32_t producer_epoch_ = 0;
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_MIRROR_TARGET_H_
