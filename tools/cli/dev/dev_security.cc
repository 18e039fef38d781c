#include "tools/cli/dev/dev_security.h"

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "client/admin/security_admin.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"
#include "tools/cli/dev/dev_certificates.h"
#include "tools/cli/frame/exit_code.h"

namespace barnabas::cli {
namespace {

constexpr absl::Duration kEnforcementStep = absl::Milliseconds(10);

absl::Status AwaitEnforcement(const Session& session, const DevCluster& cluster,
                              const DevNode& node) {
  const client::ClientOptions options = PeerOptionsOf(cluster, node);
  ASSIGN_OR_RETURN(const auto admin, client::SecurityAdmin::Create(options));
  const absl::Duration until =
      session.clock().Monotonic() + options.request_timeout;
  while (session.clock().Monotonic() < until) {
    ASSIGN_OR_RETURN(const v1::WhoAmIResponse answer, admin->WhoAmI({}));
    if (answer.mode() == v1::AUTHORIZATION_MODE_ON) return absl::OkStatus();
    if (session.interrupt().WaitFor(kEnforcementStep))
      return SilentExit(static_cast<int>(ExitCode::kInterrupted));
  }
  return MakeError(
      ErrorCode::kRequestTimedOut,
      absl::StrCat("broker ", node.id, " has not turned authorization on"),
      absl::StrCat("barnabas dev logs ", node.id));
}

}  // namespace

absl::Status SecureCluster(Session& session, const DevCluster& cluster,
                           bool turn_on) {
  ASSIGN_OR_RETURN(const auto as_user,
                   client::SecurityAdmin::Create(UserOptionsOf(cluster)));
  ASSIGN_OR_RETURN(const v1::WhoAmIResponse user, as_user->WhoAmI({}));
  ASSIGN_OR_RETURN(const auto as_node,
                   client::SecurityAdmin::Create(
                       PeerOptionsOf(cluster, cluster.nodes.front())));
  v1::AlterRolesRequest roles;
  v1::RoleChange* const change = roles.add_changes();
  change->set_role("admin");
  change->set_member(user.principal());
  ASSIGN_OR_RETURN(const v1::AlterRolesResponse added,
                   as_node->AlterRoles(roles));
  for (const v1::AccessResult& result : added.results()) {
    RETURN_IF_ERROR(FromProto(result.error()));
    turn_on = turn_on || result.changed();
  }
  if (!turn_on) return absl::OkStatus();
  v1::SetAuthorizationRequest mode;
  mode.set_mode(v1::AUTHORIZATION_MODE_ON);
  RETURN_IF_ERROR(as_node->SetAuthorization(mode).status());
  for (const DevNode& node : cluster.nodes) {
    if (!node.controller)
      RETURN_IF_ERROR(AwaitEnforcement(session, cluster, node));
  }
  session.PrintLine(
      absl::StrCat("  authorization is on; the ",
                   cluster.foreground ? "client certificate" : "context",
                   " is the administrator ", user.principal()));
  return absl::OkStatus();
}

}  // namespace barnabas::cli
