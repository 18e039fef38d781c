// BundleRepack: copies the live pieces of old bundles into new ones.
//
// Topics share bundles, so one idle topic would otherwise keep the deleted
// records of others in the store. The pieces come from the store, so a repack
// depends on no log and no setting of a topic. A sweep later deletes the old
// bundles. A failure leaves the pieces where they are, and is reported by
// health. A repack begins no further bundle once it would delay the point by a
// quarter of its interval. The keeper calls it on the loop of the context.
#ifndef BARNABAS_BROKER_REMOTE_BUNDLE_REPACK_H_
#define BARNABAS_BROKER_REMOTE_BUNDLE_REPACK_H_

#include <functional>
#include <string>
#include <vector>

#include "broker/archive/repack_plan.h"
#include "broker/remote/remote_context.h"
#include "broker/remote/work_schedule.h"

namespace barnabas::broker {

class BundleRepack {
 public:
  explicit BundleRepack(RemoteContext* context) : context_(context) {}

  // Returns true if Run would copy pieces of `point`, or could end its finding.
  bool IsDue(const archive::Point& point) const {
    return schedule_.IsDue() && (failed_ || !Plan(point).empty());
  }
  // Changes `point`, whose version is `stamp`. The caller must leave the point
  // alone until `done` is called.
  void Run(archive::Point* point, int64_t stamp,
           const std::function<void()>& done);
  // Ends the finding, because another broker is the keeper.
  void Reset();

 private:
  int64_t AgeMsMin() const;
  std::vector<archive::RepackGroup> Plan(const archive::Point& point) const;
  void Copy(const archive::RepackGroup& group, const archive::Done& done);
  void Read(const archive::LiveBundle& source, const archive::Done& done);
  void Write(const archive::Done& done);

  RemoteContext* const context_;

  WorkSchedule schedule_{context_->loop->clock(),
                         {absl::Seconds(1), absl::Hours(1)}};
  bool failed_ = false;

  // The running repack, and its first failure to read a bundle.
  archive::Point* point_ = nullptr;
  int64_t stamp_ = 0;
  absl::Status unread_;
  // The bytes of the next bundle, and the pieces in them.
  std::string bytes_;
  std::vector<archive::PiecePlace> copied_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REMOTE_BUNDLE_REPACK_H_
