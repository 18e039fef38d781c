// Creates a client from flags, environment and contexts.
//
// The address comes from the flag, BARNABAS_BOOTSTRAP, the context, or is
// localhost:9292, in this order. --trace prints each call. Errors are usage
// errors for invalid addresses and contexts; no connection is made yet.
#ifndef BARNABAS_TOOLS_CLI_FRAME_CONNECT_H_
#define BARNABAS_TOOLS_CLI_FRAME_CONNECT_H_

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "client/admin/admin.h"
#include "client/client_options.h"
#include "tools/cli/frame/session.h"

namespace barnabas::client {
class GroupAdmin;
}  // namespace barnabas::client

namespace barnabas::cli {

absl::StatusOr<client::ClientOptions> ClientOptionsFor(const Session& session);

absl::StatusOr<std::shared_ptr<client::Admin>> Connect(Session& session);
// The same for calls that take long. `patience` is the deadline unless
// --timeout is given.
absl::StatusOr<std::shared_ptr<client::Admin>> ConnectWithRetries(
    Session& session, absl::Duration patience);

absl::StatusOr<std::shared_ptr<client::NodeClient>> ConnectNode(
    Session& session, const std::string& endpoint);

absl::StatusOr<std::unique_ptr<client::GroupAdmin>> ConnectGroups(
    Session& session);

// The implementation for main.
Dialing RealDialing();

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_FRAME_CONNECT_H_
