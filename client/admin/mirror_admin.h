// MirrorAdmin: the calls of mirrors.proto.
//
// Threads and errors are those of Admin.
#ifndef BARNABAS_CLIENT_ADMIN_MIRROR_ADMIN_H_
#define BARNABAS_CLIENT_ADMIN_MIRROR_ADMIN_H_

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "barnabas/v1/mirrors.pb.h"
#include "client/admin/node_caller.h"
#include "client/client_options.h"

namespace barnabas::client {

class MirrorAdmin {
 public:
  // A leader that hangs has been replaced by then. An append also gets the time
  // that a slow link needs for its bytes.
  static constexpr absl::Duration kAppendTimeout = absl::Seconds(10);

  // Makes no connection yet.
  explicit MirrorAdmin(const ClientOptions& options);

  absl::StatusOr<v1::AlterMirrorResponse> AlterMirror(
      const v1::AlterMirrorRequest& request);
  absl::StatusOr<v1::DescribeMirrorsResponse> DescribeMirrors(
      const v1::DescribeMirrorsRequest& request);
  absl::StatusOr<v1::MirrorHeartbeatResponse> MirrorHeartbeat(
      const v1::MirrorHeartbeatRequest& request);

  // Sends each entry to the leader of its partition, to all leaders at the same
  // time. The returned function waits for the results, in the order of the
  // entries. Call it at most once, and destroy it before this object.
  std::function<std::vector<v1::MirrorEnd>()> StartAppend(
      std::vector<v1::MirrorBatches> entries);

 private:
  // An empty endpoint stands for any broker.
  std::vector<v1::MirrorEnd> AppendAt(const std::string& endpoint,
                                      const v1::MirrorAppendRequest& request);

  NodeCaller caller_;

  absl::Mutex mutex_;
  // By topic id and partition. Empty if the leader is not known.
  std::map<std::pair<std::string, int32_t>, std::string> leaders_
      ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::client

#endif  // BARNABAS_CLIENT_ADMIN_MIRROR_ADMIN_H_
