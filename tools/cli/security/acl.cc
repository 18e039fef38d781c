// `security acl create`, `list` and `delete`.
#include <algorithm>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "proto/types/status_macros.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/frame/text_decoder.h"
#include "tools/cli/frame/values.h"
#include "tools/cli/security/acl_flags.h"
#include "tools/cli/security/changes.h"
#include "tools/cli/security/commands.h"
#include "tools/cli/security/warnings.h"

namespace barnabas::cli {
namespace {

struct AclArguments {
  AclFlags flags;
  std::vector<std::string> files;
  bool match = false;
};

absl::StatusOr<std::set<access::Acl>> NamedAcls(const AclArguments& given) {
  if (given.files.empty()) {
    ASSIGN_OR_RETURN(const auto acls, AclsOf(given.flags));
    return std::set<access::Acl>(acls.begin(), acls.end());
  }
  if (given.flags != AclFlags()) {
    return UsageError("--file cannot be used with the flags of an ACL",
                      "add them to the lines of the file");
  }
  std::set<access::Acl> all;
  for (const std::string& file : given.files) {
    ASSIGN_OR_RETURN(const std::string text, ReadTextFile(file));
    const auto acls = ParseAclFile(text);
    RETURN_IF_ERROR(WithPrefix(acls.status(), InputName(file)));
    all.insert(acls->begin(), acls->end());
  }
  return all;
}

absl::StatusOr<std::set<access::Acl>> MatchingAcls(client::SecurityAdmin& admin,
                                                   const AclArguments& given) {
  ASSIGN_OR_RETURN(const auto filters, FiltersOf(given.flags));
  std::set<access::Acl> all;
  for (const v1::AclFilter& filter : filters) {
    v1::DescribeAccessRequest request;
    *request.mutable_acls() = filter;
    if (given.match)
      request.mutable_acls()->set_pattern(v1::PATTERN_TYPE_MATCH);
    while (true) {
      ASSIGN_OR_RETURN(const auto page, admin.DescribeAccess(request));
      for (const v1::Acl& message : page.acls()) {
        ASSIGN_OR_RETURN(access::Acl acl, access::AclFrom(message));
        all.insert(std::move(acl));
      }
      if (!page.more() || page.acls().empty()) break;
      *request.mutable_after() = *page.acls().rbegin();
    }
  }
  return all;
}

// Denies are created first and deleted last, so that a command with several
// calls never allows more than before or after it.
std::vector<access::Acl> InSafeOrder(const std::set<access::Acl>& acls,
                                     bool creating) {
  std::vector<access::Acl> ordered(acls.begin(), acls.end());
  std::stable_partition(
      ordered.begin(), ordered.end(),
      [&](const access::Acl& acl) { return acl.deny == creating; });
  return ordered;
}

absl::Status RunAclCreate(Session& session, const AclArguments& given) {
  ASSIGN_OR_RETURN(const auto named, NamedAcls(given));
  const std::vector<access::Acl> acls = InSafeOrder(named, /*creating=*/true);
  std::vector<v1::Acl> messages;
  for (const access::Acl& acl : acls) {
    messages.push_back(access::ToMessage(acl));
    WarnAboutAcl(session, acl);
  }
  ASSIGN_OR_RETURN(const auto admin, ConnectSecurityAdmin(session));
  RETURN_IF_ERROR(WarnAboutDenies(session, *admin, acls));
  ASSIGN_OR_RETURN(
      const auto reply,
      SendChanges(session, *admin, &client::SecurityAdmin::CreateAcls,
                  &v1::CreateAclsRequest::add_acls, messages));
  Tree tree = TreeOf(reply);
  std::vector<Outcome> outcomes;
  for (int i = 0; i < reply.results_size(); ++i) {
    outcomes.push_back(AccessOutcome(session, access::TextOf(acls[i]),
                                     reply.results(i), "created",
                                     "already exists"));
    tree.Find("results")->items[i].Add("acl", TreeOf(messages[i]));
  }
  return PrintOutcomes(session, "ACL", "created", outcomes, std::move(tree),
                       "results");
}

absl::Status RunAclList(Session& session, const AclArguments& given) {
  if (given.match && given.flags.resources.empty())
    return UsageError("--match needs a resource", "add --topic NAME");
  ASSIGN_OR_RETURN(const auto admin, ConnectSecurityAdmin(session));
  ASSIGN_OR_RETURN(const auto acls, MatchingAcls(*admin, given));
  Table table{{{"PRINCIPAL"},
               {"PERMISSION"},
               {"OPERATION"},
               {"RESOURCE"},
               {"PATTERN"},
               {"HOST"}}};
  Tree list = Tree::List();
  for (const access::Acl& acl : acls) {
    table.rows.push_back({acl.principal, acl.deny ? "deny" : "allow",
                          access::TextOf(acl.operation),
                          access::TextOf(access::Resource{acl.type, acl.name}) +
                              (acl.prefixed ? "*" : ""),
                          acl.prefixed ? "prefixed" : "literal", acl.host});
    list.items.push_back(TreeOf(access::ToMessage(acl)));
  }
  return session.Print({Tree::Object().Add("acls", std::move(list)),
                        "acls",
                        {{"", std::move(table)}}});
}

v1::AclFilter ExactFilter(const access::Acl& acl) {
  const v1::Acl message = access::ToMessage(acl);
  v1::AclFilter filter;
  filter.set_principal(message.principal());
  filter.set_host(message.host());
  filter.set_permission(message.permission());
  filter.set_operation(message.operation());
  filter.set_resource_type(message.resource_type());
  filter.set_name(message.name());
  // --cluster stands for both patterns, which have the same effect.
  if (acl.type != v1::RESOURCE_TYPE_CLUSTER)
    filter.set_pattern(message.pattern());
  return filter;
}

absl::StatusOr<std::set<access::Acl>> AclsToDelete(Session& session,
                                                   client::SecurityAdmin& admin,
                                                   const AclArguments& given) {
  const AclFlags& flags = given.flags;
  if (!given.files.empty() || flags.IsComplete()) return NamedAcls(given);
  if (flags.principals.empty() && flags.resources.empty() &&
      flags.hosts.empty()) {
    return UsageError("a principal, a resource or a host is missing",
                      "use the flags of acl create, or --principal User:NAME");
  }
  ASSIGN_OR_RETURN(auto acls, MatchingAcls(admin, given));
  if (acls.empty()) return acls;
  RETURN_IF_ERROR(session.Confirm(absl::StrCat(
      "delete \"", access::TextOf(*acls.begin()), "\"",
      acls.size() > 1 ? absl::StrCat(" and ", acls.size() - 1, " more") : "")));
  return acls;
}

absl::Status RunAclDelete(Session& session, const AclArguments& given) {
  ASSIGN_OR_RETURN(const auto admin, ConnectSecurityAdmin(session));
  ASSIGN_OR_RETURN(const auto named, AclsToDelete(session, *admin, given));
  const std::vector<access::Acl> acls = InSafeOrder(named, /*creating=*/false);
  std::vector<v1::AclFilter> filters(acls.size());
  std::ranges::transform(acls, filters.begin(), ExactFilter);
  ASSIGN_OR_RETURN(
      const auto reply,
      SendChanges(session, *admin, &client::SecurityAdmin::DeleteAcls,
                  &v1::DeleteAclsRequest::add_filters, filters));
  std::vector<Outcome> outcomes;
  size_t missing = 0;
  for (const v1::DeletedAcls& deleted : reply.results()) {
    v1::AccessResult result;
    if (deleted.has_error()) *result.mutable_error() = deleted.error();
    result.set_changed(!deleted.acls().empty());
    if (!result.changed() && !result.has_error()) ++missing;
    outcomes.push_back(AccessOutcome(session,
                                     access::TextOf(acls[outcomes.size()]),
                                     result, "deleted", "did not exist"));
  }
  if (missing == acls.size()) {
    RETURN_IF_ERROR(NothingToDelete(session, "no ACL matches",
                                    "barnabas security acl list"));
  } else if (missing > 0 && !session.flags().writes.if_exists) {
    session.WarnOnce(absl::StrCat(missing, " of the ACLs did not exist"));
  }
  return PrintOutcomes(session, "ACL", "deleted", outcomes, TreeOf(reply),
                       "results");
}

Flag AclFileFlag(AclArguments* given) {
  return {.names = "--file",
          .value = "FILE",
          .help =
              "Lines of these flags, as acl suggest prints them, or the "
              "output of acl list -o json; - is standard input.",
          .set = AddText(&given->files),
          .completes = CompletionKind::kFile};
}

Command AclCreate() {
  auto given = std::make_shared<AclArguments>();
  Command command{.name = "create", .summary = "Allow or deny operations"};
  command.details =
      "Flags may be repeated; each combination is an ACL. Examples:\n"
      "  --allow User:billing --producer --topic orders\n"
      "  --allow Group:k8s:shop --consumer --topic 'orders.*' --group 'shop-*'";
  command.flags = AclFlagTable(&given->flags, /*filter=*/false);
  command.flags.push_back(AclFileFlag(given.get()));
  command.writes = Writes{
      .dry_run = true, .if_not_exists = true, .columns = OutcomeColumns()};
  command.run = [given](Session& session) {
    return RunAclCreate(session, *given);
  };
  return command;
}

Command AclListCommand() {
  auto given = std::make_shared<AclArguments>();
  Command command{.name = "list", .aliases = {"ls"}, .summary = "List ACLs"};
  command.details = "Flags limit the list to the ACLs that have these values.";
  command.flags = AclFlagTable(&given->flags, /*filter=*/true);
  command.flags.push_back(
      {.names = "--match",
       .help = "Also the prefixes and wildcards that cover the resource.",
       .set = SetSwitch(&given->match)});
  command.run = [given](Session& session) {
    return RunAclList(session, *given);
  };
  return command;
}

Command AclDelete() {
  auto given = std::make_shared<AclArguments>();
  Command command{
      .name = "delete", .aliases = {"rm"}, .summary = "Delete ACLs"};
  command.details =
      "With the flags of an acl create, it deletes what that command creates.\n"
      "With fewer, it deletes what acl list shows for them, and asks first.";
  command.flags = AclFlagTable(&given->flags, /*filter=*/true);
  command.flags.push_back(AclFileFlag(given.get()));
  command.writes =
      Writes{.dry_run = true, .if_exists = true, .columns = OutcomeColumns()};
  command.run = [given](Session& session) {
    return RunAclDelete(session, *given);
  };
  return command;
}

}  // namespace

Command AclCommands() {
  return {
      .name = "acl",
      .summary = "Manage access rules",
      .children = {AclCreate(), AclListCommand(), AclDelete(), AclSuggest()}};
}

}  // namespace barnabas::cli
