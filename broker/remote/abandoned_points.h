// AbandonedPoints: bounds the objects that failed attempts at a point leave.
//
// A sweep deletes such objects only after a later complete point, which a
// lasting failure prevents. The keeper therefore calls Settle before each
// attempt:
//
// * It deletes the bundles of earlier attempts that no point names.
// * It repeats the failed write of a point until that succeeds. A restore may
//   choose such a point, so its bundles must stay. The point is not committed,
//   because a late request could still damage it.
// * Each attempt that remains in the store doubles the delay before the next.
//
// It runs on the loop of the context.
#ifndef BARNABAS_BROKER_REMOTE_ABANDONED_POINTS_H_
#define BARNABAS_BROKER_REMOTE_ABANDONED_POINTS_H_

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "broker/remote/remote_context.h"

namespace barnabas::broker {

class AbandonedPoints {
 public:
  // The bundles of older attempts are left to the sweep.
  static constexpr size_t kAttemptsMax = 64;

  explicit AbandonedPoints(RemoteContext* context) : context_(context) {}

  // Calls `done` with OK if the next attempt may begin. No attempt may be in
  // progress, and the caller must have checked the claim.
  void Settle(const archive::Done& done);
  // The leaders are about to upload the bundles of this version.
  void OnUploading(int64_t version);
  // Writes `bytes`, the encoded `point`, and protects its bundles.
  void Write(const std::string& name, const archive::Point& point,
             std::string bytes, const archive::Done& done);
  // The commit of the written point has ended with `status`.
  void OnCommit(const absl::Status& status, bool complete);

  // Returns true if the store has refused the last deletions.
  bool DeletionsFail() const { return !deletion_.ok(); }

 private:
  struct Unwritten {
    std::string name;
    std::string bytes;
  };

  bool IsUnused(const std::string& name) const;
  void DeleteUnused(const archive::Done& done);
  // Returns OK if the attempts that remain in the store permit another one.
  absl::Status CheckRemaining(const std::vector<std::string>& undeleted);
  void PutUnwritten(const archive::Done& done);

  RemoteContext* const context_;

  // For the version of each attempt, the new bundles that its point names.
  std::map<int64_t, std::set<std::string>> attempts_;
  std::optional<Unwritten> unwritten_;
  // The points that were sent to the store since the last commit.
  int uncommitted_ = 0;
  // The number of attempts that remain in the store, and when it last grew.
  int remaining_ = 0;
  absl::Duration grown_at_;
  // The results of the last deletions and of the last commit.
  absl::Status deletion_;
  absl::Status commit_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REMOTE_ABANDONED_POINTS_H_
