// ClusterTarget: the Target of a mirror, over gRPC.
#ifndef BARNABAS_TOOLS_CLI_MIRROR_CLUSTER_TARGET_H_
#define BARNABAS_TOOLS_CLI_MIRROR_CLUSTER_TARGET_H_

#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "client/admin/group_admin.h"
#include "client/admin/mirror_admin.h"
#include "client/admin/transaction_admin.h"
#include "client/client_options.h"
#include "storage/env/clock.h"
#include "tools/mirror/target.h"

namespace barnabas::cli {

class ClusterTarget final : public mirror::Target {
 public:
  // Makes no connection yet.
  ClusterTarget(const client::ClientOptions& options, std::string name,
                const env::Clock* clock)
      : options_(options), name_(std::move(name)), clock_(clock) {}

  const client::ClientOptions& options() const { return options_; }
  client::MirrorAdmin& admin() { return admin_; }

  absl::StatusOr<v1::DescribedMirror> Describe() override;
  absl::StatusOr<v1::AlterMirrorResponse> Alter(
      v1::AlterMirrorRequest request) override;
  PendingAppend StartAppend(std::vector<v1::MirrorBatches> entries) override;
  absl::StatusOr<std::vector<int64_t>> RetainedStarts(
      const v1::DescribedMirrorTopic& topic) override;
  absl::StatusOr<v1::TransactionRef> TakeTransactionalId() override;
  absl::StatusOr<std::map<std::string, absl::Status>> CommitOffsets(
      const mirror::GroupOffsets& offsets,
      v1::TransactionRef* transaction) override;
  absl::StatusOr<std::set<std::string>> GroupsWithMembers() override;

 private:
  const client::ClientOptions options_;
  const std::string name_;
  const env::Clock* const clock_;

  client::MirrorAdmin admin_{options_};
  client::TransactionAdmin transactions_{options_};
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_MIRROR_CLUSTER_TARGET_H_
