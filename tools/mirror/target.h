// Target: the cluster with the copy, as one mirror uses it.
//
// ClusterTarget implements it, and so does the simulator. All methods block and
// are thread-safe. After an error, a change may have taken effect.
#ifndef BARNABAS_TOOLS_MIRROR_TARGET_H_
#define BARNABAS_TOOLS_MIRROR_TARGET_H_

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "barnabas/v1/mirrors.pb.h"
#include "barnabas/v1/transactions.pb.h"
#include "tools/mirror/source.h"

namespace barnabas::mirror {

using GroupOffsets = std::map<std::string, std::vector<v1::GroupOffset>>;

class Target {
 public:
  // Waits for the results, one for each partition of the request.
  using PendingAppend = std::function<std::vector<v1::MirrorEnd>()>;

  virtual ~Target() = default;

  // Reflects every change that was answered before the call.
  virtual absl::StatusOr<v1::DescribedMirror> Describe() = 0;
  // It sets the name of the mirror in the request.
  virtual absl::StatusOr<v1::AlterMirrorResponse> Alter(
      v1::AlterMirrorRequest request) = 0;
  // Sends each entry to the leader of its partition, once.
  virtual PendingAppend StartAppend(std::vector<v1::MirrorBatches> entries) = 0;
  // Returns the first offset of each partition that the retention of the topic
  // would keep. Brokers apply no retention to a copy.
  virtual absl::StatusOr<std::vector<int64_t>> RetainedStarts(
      const v1::DescribedMirrorTopic& topic) = 0;

  // Takes the transactional id of the mirror. Its earlier owners commit nothing
  // from now on.
  virtual absl::StatusOr<v1::TransactionRef> TakeTransactionalId() = 0;
  // Commits the offsets of each group atomically, and advances `transaction`.
  // Returns the groups that have refused theirs. After an error, take the id
  // again.
  virtual absl::StatusOr<std::map<std::string, absl::Status>> CommitOffsets(
      const GroupOffsets& offsets, v1::TransactionRef* transaction) = 0;
  virtual absl::StatusOr<std::set<std::string>> GroupsWithMembers() = 0;
};

}  // namespace barnabas::mirror

#endif  // BARNABAS_TOOLS_MIRROR_TARGET_H_
