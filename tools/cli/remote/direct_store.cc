#include "tools/cli/remote/direct_store.h"

#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "tools/cli/frame/node_access.h"
#include "tools/cli/node_file/node_settings.h"

namespace barnabas::cli {

absl::Status AsStoreRefusal(const absl::Status& status) {
  return CodeOf(status) == ErrorCode::kRemoteUnavailable
             ? WithExitCode(status, static_cast<int>(ExitCode::kRefused))
             : status;
}

absl::StatusOr<std::unique_ptr<DirectStore>> DirectStore::Open(
    Session* session, const std::string& node_file) {
  ASSIGN_OR_RETURN(const config::NodeFile file, LoadNodeFile(node_file));
  const auto broker = config::ParseBrokerNode(file);
  if (!broker.ok() && config::ParseControllerNode(file).ok())
    return UsageError(
        node_file + " is the node file of a controller, and names no store",
        "use the node file of a broker");
  if (!broker.ok()) return NodeFileError(broker.status());
  ASSIGN_OR_RETURN(auto store,
                   archive::ConfiguredStore::Open(*broker, &session->clock()));
  return std::make_unique<DirectStore>(session, std::move(store));
}

absl::Status DirectStore::CheckWait(absl::Duration began) const {
  if (session_.interrupt().WaitFor(absl::ZeroDuration()))
    return SilentExit(static_cast<int>(ExitCode::kInterrupted));
  if (session_.clock().Monotonic() - began < timeout_) return absl::OkStatus();
  return MakeError(ErrorCode::kRemoteUnavailable,
                   "the object store has not answered in time",
                   "check the store, or give a longer --timeout");
}

}  // namespace barnabas::cli
