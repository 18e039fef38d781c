#include "tools/cli/security/warnings.h"

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "metadata/access/principal.h"
#include "proto/types/status_macros.h"

namespace barnabas::cli {
namespace {

constexpr char kBlockAdvice[] =
    "; to shut out one user: barnabas security user block PRINCIPAL";

// Returns none if the caller may not list the roles.
absl::StatusOr<std::vector<std::string>> VisibleMembers(
    client::SecurityAdmin& admin, const std::string& role) {
  v1::DescribeAccessRequest request;
  request.set_include_roles(true);
  const auto reply = admin.DescribeAccess(request);
  std::vector<std::string> members;
  if (absl::IsPermissionDenied(reply.status())) return members;
  RETURN_IF_ERROR(reply.status());
  for (const v1::RoleMember& each : reply->roles()) {
    if (each.role() == role) members.push_back(each.member());
  }
  return members;
}

bool IsEverChecked(const access::Acl& acl) {
  const v1::Operation operation = acl.operation;
  if (operation == v1::OPERATION_ALL || operation == v1::OPERATION_DESCRIBE)
    return true;
  switch (acl.type) {
    case v1::RESOURCE_TYPE_TOPIC:
      return operation != v1::OPERATION_IDEMPOTENT_WRITE &&
             operation != v1::OPERATION_CLUSTER_ACTION;
    case v1::RESOURCE_TYPE_GROUP:
      return operation == v1::OPERATION_READ ||
             operation == v1::OPERATION_DELETE ||
             operation == v1::OPERATION_DESCRIBE_CONFIGS ||
             operation == v1::OPERATION_ALTER_CONFIGS;
    case v1::RESOURCE_TYPE_SUBJECT:
      return operation == v1::OPERATION_READ ||
             operation == v1::OPERATION_WRITE ||
             operation == v1::OPERATION_DELETE ||
             operation == v1::OPERATION_ALTER_CONFIGS;
    case v1::RESOURCE_TYPE_TRANSACTIONAL_ID:
      return operation == v1::OPERATION_WRITE;
    case v1::RESOURCE_TYPE_CLUSTER:
      return operation != v1::OPERATION_READ &&
             operation != v1::OPERATION_WRITE;
    default:
      return true;
  }
}

}  // namespace

void WarnAboutPrincipal(Session& session, const std::string& principal) {
  const auto has = [&](const char* text) {
    return absl::StrContains(principal, text);
  };
  const char* const fault =
      has("*") && principal != access::kAllUsers ? "only User:* is a wildcard"
      : has(",User:") || has(",Group:") || has(",Role:")
          ? "a comma does not make a list"
      : has(": ") || has(" = ") || (has(", ") && !has("\\, ")) ||
              principal.ends_with(' ')
          ? "its spaces count; compare it with barnabas security whoami"
          : nullptr;
  if (fault != nullptr)
    session.WarnOnce(absl::StrCat(
        "\"", principal, "\" matches only exactly this name: ", fault));
}

void WarnAboutAcl(Session& session, const access::Acl& acl) {
  WarnAboutPrincipal(session, acl.principal);
  if (acl.type == v1::RESOURCE_TYPE_TOPIC &&
      (acl.name != "*" || acl.prefixed) &&
      acl.name.find_first_of("*?,^$[| ") != std::string::npos) {
    session.WarnOnce(absl::StrCat(
        "no topic can match \"", acl.name,
        "\"; only a final * is special, and --topic may be repeated"));
  }
  if (!IsEverChecked(acl))
    session.WarnOnce(absl::StrCat("no call needs ",
                                  access::TextOf(acl.operation), " on a ",
                                  access::TextOf(acl.type)));
}

absl::Status WarnAboutDenies(Session& session, client::SecurityAdmin& admin,
                             const std::vector<access::Acl>& acls) {
  std::set<std::string> denied;
  for (const access::Acl& acl : acls) {
    if (acl.deny) denied.insert(acl.principal);
  }
  if (denied.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const auto members,
                   VisibleMembers(admin, access::kAdminRole));
  const bool tokens =
      !std::all_of(denied.begin(), denied.end(), access::IsSubject);
  for (const std::string& member : members) {
    const bool group = member.starts_with(access::kGroupKind);
    if (group ? tokens : denied.contains(member))
      session.WarnOnce(
          absl::StrCat(member, " has the role admin, which bypasses each deny",
                       group ? " for its members" : "", kBlockAdvice));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string> NoteOnGroupsOfRole(
    client::SecurityAdmin& admin, const std::string& role,
    const std::vector<std::string>& removed) {
  if (std::all_of(removed.begin(), removed.end(), access::IsSubject)) return "";
  ASSIGN_OR_RETURN(auto groups, VisibleMembers(admin, role));
  std::erase_if(groups, [&](const std::string& member) {
    return !member.starts_with(access::kGroupKind) ||
           std::count(removed.begin(), removed.end(), member) > 0;
  });
  if (groups.empty()) return "";
  return absl::StrCat("the members of ", absl::StrJoin(groups, " and "),
                      " keep the role ", role, kBlockAdvice);
}

absl::Status WarnAboutAdministrators(Session& session,
                                     client::SecurityAdmin& admin,
                                     const std::vector<std::string>& members) {
  ASSIGN_OR_RETURN(const auto self, admin.WhoAmI({}));
  // The other modes already have an administrator.
  if (self.mode() != v1::AUTHORIZATION_MODE_OFF) return absl::OkStatus();
  v1::DescribeAccessRequest request;
  request.set_include_roles(true);
  request.set_include_users(true);
  ASSIGN_OR_RETURN(const auto reply, admin.DescribeAccess(request));
  for (const v1::RoleMember& each : reply.roles()) {
    if (each.role() == access::kAdminRole) return absl::OkStatus();
  }
  std::set<std::string> known(self.groups().begin(), self.groups().end());
  known.insert({self.principal(), self.alias()});
  for (const v1::PasswordUser& user : reply.users())
    known.insert(access::kUserKind + user.name());
  for (const std::string& member : members) {
    if (known.contains(member)) return absl::OkStatus();
  }
  session.WarnOnce(
      "the first administrator is neither you nor a user with a password; if "
      "it cannot log in, add another one with --node-file FILE");
  return absl::OkStatus();
}

}  // namespace barnabas::cli
