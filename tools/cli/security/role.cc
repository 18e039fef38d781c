// `security role`.
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "metadata/access/principal.h"
#include "proto/types/status_macros.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/security/acl_flags.h"
#include "tools/cli/security/changes.h"
#include "tools/cli/security/commands.h"
#include "tools/cli/security/warnings.h"

namespace barnabas::cli {
namespace {

constexpr char kRoleListHint[] = "barnabas security role list";

struct RoleArguments {
  std::string role;
  std::vector<std::string> members;
};

// An empty `role` means all roles.
absl::StatusOr<std::vector<v1::RoleMember>> MembersOf(Session& session,
                                                      const std::string& role) {
  v1::DescribeAccessRequest request;
  request.set_include_roles(true);
  ASSIGN_OR_RETURN(const auto admin, ConnectSecurityAdmin(session));
  ASSIGN_OR_RETURN(const auto reply, admin->DescribeAccess(request));
  std::vector<v1::RoleMember> members;
  for (const v1::RoleMember& member : reply.roles()) {
    if (role.empty() || member.role() == role) members.push_back(member);
  }
  std::stable_sort(
      members.begin(), members.end(),
      [](const auto& a, const auto& b) { return a.role() < b.role(); });
  return members;
}

absl::Status ChangeMembers(Session& session, const RoleArguments& given,
                           bool remove) {
  std::vector<v1::RoleChange> changes;
  for (const std::string& member : given.members) {
    v1::RoleChange& change = changes.emplace_back();
    change.set_role(given.role);
    change.set_member(member);
    change.set_remove(remove);
    if (!remove) WarnAboutPrincipal(session, member);
  }
  ASSIGN_OR_RETURN(const auto admin, ConnectSecurityAdmin(session));
  std::string note;
  if (remove) {
    ASSIGN_OR_RETURN(note,
                     NoteOnGroupsOfRole(*admin, given.role, given.members));
  } else if (given.role == access::kAdminRole) {
    RETURN_IF_ERROR(WarnAboutAdministrators(session, *admin, given.members));
  } else if (absl::EqualsIgnoreCase(given.role, access::kAdminRole)) {
    session.WarnOnce("the built-in role is admin, in small letters");
  }
  ASSIGN_OR_RETURN(
      const auto reply,
      SendChanges(session, *admin, &client::SecurityAdmin::AlterRoles,
                  &v1::AlterRolesRequest::add_changes, changes));
  const std::string verb = remove ? "removed" : "added";
  std::vector<Outcome> outcomes;
  for (int i = 0; i < reply.results_size(); ++i) {
    Outcome& outcome = outcomes.emplace_back(
        AccessOutcome(session, given.members[i], reply.results(i), verb,
                      remove ? "was not a member" : "is already a member"));
    if (remove && outcome.status.ok() && !reply.results(i).changed()) {
      outcome.status = NothingToDelete(
          session,
          absl::StrCat("it is not listed in the role ", given.role,
                       note.empty() ? "" : ", but ", note),
          kRoleListHint);
    }
    if (outcome.status.ok() && !note.empty()) session.WarnOnce(note);
  }
  return PrintOutcomes(session, "member", verb, outcomes, TreeOf(reply),
                       "results");
}

absl::Status RunRoleList(Session& session, const std::string& role) {
  ASSIGN_OR_RETURN(const auto members, MembersOf(session, role));
  Table table{{{"ROLE"}, {"MEMBER"}}};
  Tree list = Tree::List();
  for (const v1::RoleMember& member : members) {
    table.rows.push_back({member.role(), member.member()});
    list.items.push_back(TreeOf(member));
  }
  return session.Print({Tree::Object().Add("roles", std::move(list)),
                        "roles",
                        {{"", std::move(table)}}});
}

absl::Status RunRoleDelete(Session& session, const std::string& role) {
  if (role == access::kAdminRole) {
    return UsageError("the role admin cannot be deleted",
                      "barnabas security role remove admin PRINCIPAL");
  }
  ASSIGN_OR_RETURN(const auto members, MembersOf(session, role));
  RETURN_IF_ERROR(
      members.empty()
          ? NothingToDelete(session, "there is no role " + role, kRoleListHint)
          : session.Confirm("remove all members of the role " + role));
  RoleArguments all{role, {}};
  for (const v1::RoleMember& member : members)
    all.members.push_back(member.member());
  return ChangeMembers(session, all, /*remove=*/true);
}

Argument RoleArgument(std::string* role, int min) {
  return {.name = "ROLE",
          .help = "The name of the role.",
          .min = min,
          .set = [role](const std::string& text) {
            *role = std::string(absl::StripPrefix(text, access::kRoleKind));
            if (access::CheckRoleMember(text).ok()) {
              return UsageError(text + " is a member, not a role",
                                "name the role first");
            }
            return AsUsageError(access::CheckCredentialName(*role));
          }};
}

Command MemberCommand(const char* name, const char* summary, bool remove) {
  auto given = std::make_shared<RoleArguments>();
  Command command{.name = name, .summary = summary};
  command.arguments = {RoleArgument(&given->role, 1),
                       {.name = "PRINCIPAL",
                        .help = "User:NAME or Group:NAME, as whoami shows it.",
                        .max = -1,
                        .set = [given](const std::string& text) {
                          given->members.push_back(text);
                          return AsUsageError(access::CheckRoleMember(text));
                        }}};
  command.writes = Writes{.dry_run = true,
                          .if_exists = remove,
                          .if_not_exists = !remove,
                          .columns = OutcomeColumns()};
  command.run = [given, remove](Session& session) {
    return ChangeMembers(session, *given, remove);
  };
  return command;
}

}  // namespace

Command RoleCommands() {
  auto role = std::make_shared<std::string>();
  Command command{.name = "role", .summary = "Manage the members of roles"};
  command.details =
      "A role exists while it has a member. ACLs name it as Role:NAME.\n"
      "The members of the role admin may do everything.";
  command.children = {
      MemberCommand("add", "Add members to a role", /*remove=*/false),
      MemberCommand("remove", "Remove members from a role", /*remove=*/true),
      {.name = "list",
       .aliases = {"ls"},
       .summary = "List roles with their members",
       .arguments = {RoleArgument(role.get(), 0)},
       .run = [role](Session& session) { return RunRoleList(session, *role); }},
      {.name = "delete",
       .summary = "Remove all members of a role; its ACLs remain",
       .arguments = {RoleArgument(role.get(), 1)},
       .run =
           [role](Session& session) { return RunRoleDelete(session, *role); },
       .writes = Writes{
           .dry_run = true, .if_exists = true, .columns = OutcomeColumns()}}};
  return command;
}

}  // namespace barnabas::cli
