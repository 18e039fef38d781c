// Sweep: deletes the objects that no restore and no reader can need (O5).
//
// The keeper chooses a *root*, the newest complete point before the restore
// window, and lists the store. A second broker confirms the root and each name
// from its own metadata and clock (O4). The keeper then writes the floor,
// checks the claim, and deletes. A restore writes its claim before it reads the
// floor, so one of the two notices the other.
//
// Each sweep first verifies the newest point. It keeps the objects of
// partitions with a damaged chunk, and all objects while a bundle or the point
// is damaged. It runs on the loop of the context.
#ifndef BARNABAS_BROKER_REMOTE_SWEEP_H_
#define BARNABAS_BROKER_REMOTE_SWEEP_H_

#include <memory>
#include <string>
#include <vector>

#include "broker/remote/point_proof.h"
#include "broker/remote/remote_context.h"
#include "broker/remote/store_users.h"

namespace barnabas::broker {

class Sweep {
 public:
  static constexpr absl::Duration kIntervalMax = absl::Hours(1);
  // With more, the next sweep follows at once.
  static constexpr size_t kNamesMax = 20'000;

  Sweep(RemoteContext* context, StoreUsers* users, PointProof* proof)
      : context_(context), users_(users), proof_(proof) {}

  // The time between two sweeps.
  static absl::Duration IntervalOf(const image::ClusterImage& image);

  // Begins a sweep if one is due.
  void Tick(bool is_keeper);
  void Serve(const internal::v1::SweepCall& call, const RemoteReply& reply);

 private:
  using Rule = std::shared_ptr<archive::GarbageRule>;

  int64_t WindowMs() const;
  archive::Window RestoreWindow() const;
  void ReadOwnCatalog(bool whole,
                      const archive::Result<archive::Catalog>& done);
  void LoadRule(const std::string& root, const archive::Catalog& catalog,
                const archive::Result<Rule>& done);
  void OnVerified(const absl::StatusOr<archive::Objects>& missing);
  void FindGarbage();
  void Confirm();
  void ConfirmWithOneOf(std::vector<BrokerId> others);
  void Delete();
  void End(const absl::Status& status);

  RemoteContext* const context_;
  StoreUsers* const users_;
  PointProof* const proof_;

  bool running_ = false;
  absl::Duration began_;
  absl::Duration ended_ = -absl::InfiniteDuration();
  int failures_ = 0;
  // The verification has failed or found damage, and has its own finding.
  bool unproven_ = false;
  std::vector<TopicPartition> spared_;
  // The root and the garbage of the running sweep.
  internal::v1::SweepCall found_;
  // The rule of that root, and the restore window for which it was chosen.
  Rule rule_;
  int64_t window_ms_ = 0;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REMOTE_SWEEP_H_
