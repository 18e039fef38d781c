// `security whoami`, `status`, `can` and `authorization`.
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "client/admin/security_admin.h"
#include "metadata/access/principal.h"
#include "proto/types/status_macros.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/values.h"
#include "tools/cli/output/units.h"
#include "tools/cli/security/acl_flags.h"
#include "tools/cli/security/commands.h"

namespace barnabas::cli {
namespace {

// Principals may contain commas.
std::string PrincipalsText(
    const google::protobuf::RepeatedPtrField<std::string>& principals) {
  return principals.empty() ? "-" : absl::StrJoin(principals, ";");
}

absl::Status RunWhoAmI(Session& session) {
  ASSIGN_OR_RETURN(const auto admin, ConnectSecurityAdmin(session));
  ASSIGN_OR_RETURN(const auto self, admin->WhoAmI({}));
  if (!self.alias().empty())
    session.PrintLine("the rules for Kafka's spelling also apply: " +
                      self.alias());
  const Table table{
      {{"PRINCIPAL"},
       {"GROUPS"},
       {"ROLES"},
       {"HOST"},
       {"EXPIRES"},
       {"AUTHORIZATION"}},
      {{self.principal(), PrincipalsText(self.groups()),
        PrincipalsText(self.roles()), self.host(),
        self.has_expiry_time_ms() ? TimeText(self.expiry_time_ms()) : "-",
        access::TextOf(self.mode())}}};
  return session.Print({TreeOf(self), "", {{"", table}}});
}

absl::Status RunAccessStatus(Session& session) {
  ASSIGN_OR_RETURN(const auto admin, ConnectSecurityAdmin(session));
  ASSIGN_OR_RETURN(const auto reply, admin->DescribeAccess({}));
  const Table table{
      {{"AUTHORIZATION"},
       {"ACLS", true},
       {"USERS", true},
       {"ADMINISTRATORS"},
       {"MAY-GRANT"},
       {"BLOCKED"}},
      {{access::TextOf(reply.mode()), absl::StrCat(reply.acl_count()),
        absl::StrCat(reply.user_count()),
        PrincipalsText(reply.administrators()),
        PrincipalsText(reply.grantors()), PrincipalsText(reply.blocked())}}};
  // The lists that were not requested would look empty.
  const Tree all = TreeOf(reply);
  Tree tree = Tree::Object();
  for (const char* key : {"mode", "administrators", "grantors", "blocked",
                          "aclCount", "userCount", "metadataVersion"})
    tree.Add(key, *all.Find(key));
  return session.Print({std::move(tree), "", {{"", table}}});
}

absl::Status SetResource(const std::string& text,
                         v1::CheckAccessRequest* request) {
  const std::pair<std::string, std::string> parts =
      absl::StrSplit(text, absl::MaxSplits('/', 1));
  const auto type = ParseResourceType(parts.first);
  if (!type.ok() ||
      (*type == v1::RESOURCE_TYPE_CLUSTER) != parts.second.empty()) {
    return UsageError(
        absl::StrCat("\"", text, "\" is not a resource"),
        "write topic/NAME, group/NAME, transactional-id/NAME or cluster");
  }
  request->set_resource_type(*type);
  request->set_name(parts.second.empty() ? access::kClusterName : parts.second);
  return AsUsageError(access::CheckName("the resource", request->name()));
}

absl::Status RunCan(Session& session, const v1::CheckAccessRequest& request) {
  if (request.principal().empty() && !request.groups().empty()) {
    return UsageError("--member-of needs a PRINCIPAL",
                      "omit it to ask with the groups of your own token");
  }
  ASSIGN_OR_RETURN(const auto admin, ConnectSecurityAdmin(session));
  ASSIGN_OR_RETURN(const auto reply, admin->CheckAccess(request));
  const Table table{
      {{"ALLOWED"}, {"PRINCIPAL"}, {"REASON"}},
      {{reply.allowed() ? "yes" : "no", reply.principal(), reply.reason()}}};
  RETURN_IF_ERROR(session.Print({TreeOf(reply), "", {{"", table}}}));
  if (reply.uncertain())
    session.WarnOnce(
        "the answer is not certain; state what is unknown with --member-of and "
        "--host, or ask with the credential of the user");
  if (reply.allowed()) return absl::OkStatus();
  if (reply.mode() != v1::AUTHORIZATION_MODE_ON) {
    session.WarnOnce("this is the answer of the mode on; the mode is " +
                     access::TextOf(reply.mode()));
  }
  session.PrintLine("try: " + reply.hint());
  return SilentExit(static_cast<int>(ExitCode::kNotAllowed));
}

absl::Status RunSetMode(Session& session, v1::AuthorizationMode mode,
                        bool force) {
  v1::SetAuthorizationRequest request;
  request.set_mode(mode);
  request.set_force(force);
  request.set_validate_only(session.dry_run());
  request.set_request_id(session.RequestId());
  ASSIGN_OR_RETURN(const auto admin, ConnectSecurityAdmin(session));
  ASSIGN_OR_RETURN(const auto reply, admin->SetAuthorization(request));
  if (session.dry_run()) session.PrintLine("nothing was changed (dry run)");
  const Table table{{{"AUTHORIZATION"}, {"PREVIOUS"}},
                    {{access::TextOf(mode), access::TextOf(reply.previous())}}};
  return session.Print(
      {TreeOf(reply).Add("mode", Tree::Text(v1::AuthorizationMode_Name(mode))),
       "",
       {{"", table}}});
}

Command ModeCommand(v1::AuthorizationMode mode, const char* summary) {
  auto force = std::make_shared<bool>(false);
  Command command{.name = access::TextOf(mode), .summary = summary};
  if (mode == v1::AUTHORIZATION_MODE_ON) {
    command.flags = {{.names = "--force",
                      .help = "Also if a peer listener accepts plaintext "
                              "outside loopback, where no rule protects it.",
                      .set = SetSwitch(force.get())}};
  }
  command.writes =
      Writes{.dry_run = true, .columns = {"AUTHORIZATION", "PREVIOUS"}};
  command.run = [mode, force](Session& session) {
    return RunSetMode(session, mode, *force);
  };
  return command;
}

}  // namespace

Command SecurityWhoAmI() {
  return {.name = "whoami",
          .summary = "Show the identity that the cluster gives to you",
          .run = RunWhoAmI};
}

Command SecurityStatus() {
  return {.name = "status",
          .summary = "Show the mode, and who can change the rules",
          .details =
              "MAY-GRANT lists the principals with an ACL that allows them to "
              "alter\nthe cluster. They can give any right to anybody.",
          .run = RunAccessStatus};
}

Command SecurityCan() {
  auto request = std::make_shared<v1::CheckAccessRequest>();
  Command command{.name = "can",
                  .summary = "Show whether the rules allow an operation"};
  command.details =
      "Example: barnabas security can User:billing write topic/orders\n"
      "The reason says if an unknown group or address changes the answer.\n"
      "Exit codes: 0 allowed, 6 not allowed.";
  command.arguments = {
      {.name = "PRINCIPAL",
       .help = "User:NAME; default: yourself.",
       .min = 0,
       .set =
           [request](const std::string& text) {
             request->set_principal(text);
             return AsUsageError(access::CheckAclPrincipal(text));
           }},
      {.name = "OPERATION",
       .help = "For example read, write or alter-configs.",
       .set = [request](const std::string& text) -> absl::Status {
         ASSIGN_OR_RETURN(const v1::Operation operation, ParseOperation(text));
         request->set_operation(operation);
         return absl::OkStatus();
       }},
      {.name = "RESOURCE",
       .help = "topic/NAME, group/NAME, transactional-id/NAME or cluster.",
       .set = [request](const std::string& text) {
         return SetResource(text, request.get());
       }}};
  command.flags = {
      {.names = "--member-of",
       .value = "Group:NAME",
       .help = "A group in the token of the principal; may be repeated.",
       .set =
           [request](const std::string& text) {
             if (!text.starts_with(access::kGroupKind))
               return UsageError("this is not a group", "write Group:NAME");
             request->add_groups(text);
             return AsUsageError(access::CheckAclPrincipal(text));
           }},
      {.names = "--host",
       .value = "IP",
       .help = "The address from which the principal calls.",
       .set = [request](const std::string& text) {
         request->set_host(access::CanonicalHost(text).value_or(""));
         if (!request->host().empty()) return absl::OkStatus();
         return UsageError("this is not an IP address", "--host 10.0.0.1");
       }}};
  command.run = [request](Session& session) {
    return RunCan(session, *request);
  };
  return command;
}

Command AuthorizationCommands() {
  return {
      .name = "authorization",
      .summary = "Choose whether the rules are enforced",
      .details =
          "observe and on need an administrator:\n"
          "  barnabas security role add admin PRINCIPAL",
      .children = {
          ModeCommand(v1::AUTHORIZATION_MODE_OFF, "Allow everything"),
          ModeCommand(v1::AUTHORIZATION_MODE_OBSERVE,
                      "Allow everything, and count what on would refuse"),
          ModeCommand(v1::AUTHORIZATION_MODE_ON, "Refuse what no ACL allows")}};
}

}  // namespace barnabas::cli
