#include "metadata/view/access_question.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "metadata/access/authorizer.h"
#include "metadata/access/principal.h"
#include "metadata/access/subject_spelling.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"

namespace barnabas::view {
namespace {

// The active controller answers on its loop.
constexpr size_t kTriedFactsMax = 1000;
constexpr size_t kShownFactsMax = 5;

struct AccessQuestion {
  const access::Rules& rules;
  v1::Operation operation;
  access::Resource resource;

  bool ClusterSuffices() const {
    return resource.type == v1::RESOURCE_TYPE_TOPIC &&
           (operation == v1::OPERATION_CREATE ||
            operation == v1::OPERATION_DELETE);
  }
  bool SomeTopicSuffices() const {
    return resource.type == v1::RESOURCE_TYPE_CLUSTER &&
           operation == v1::OPERATION_IDEMPOTENT_WRITE;
  }
  bool DependsOn(const access::Acl& acl) const {
    if (acl.type == resource.type) return acl.Covers(resource.name);
    return (acl.type == v1::RESOURCE_TYPE_CLUSTER && ClusterSuffices()) ||
           (acl.type == v1::RESOURCE_TYPE_TOPIC && SomeTopicSuffices());
  }
};

// Also considers the other rights that calls accept in place of the asked one.
access::Decision DecideCall(const AccessQuestion& question,
                            const access::Identity& who) {
  const auto& [rules, operation, resource] = question;
  const access::Decision own = access::Decide(rules, who, operation, resource);
  if (operation == v1::OPERATION_ALL) {
    for (int each = v1::OPERATION_READ; each <= v1::Operation_MAX; ++each) {
      const access::Decision single = access::Decide(
          rules, who, static_cast<v1::Operation>(each), resource);
      if (!single.allowed) return single;
    }
  }
  if (own.allowed) return own;
  access::Decision other;
  if (question.ClusterSuffices())
    other = access::Decide(rules, who, operation, access::Cluster());
  if (question.SomeTopicSuffices())
    other = access::DecideWriteSomeTopic(rules, who);
  return other.allowed ? other : own;
}

// Returns the principal of a rule that seems to be the other spelling, or "".
std::string PresumedAlias(const AccessQuestion& question,
                          const std::string& principal) {
  std::string alias;
  const auto consider = [&](const std::string& other) {
    if (alias.empty() && access::LooksLikeAlias(principal, other))
      alias = other;
  };
  question.rules.blocked.ForEach(
      [&](const std::string& user, int64_t) { consider(user); });
  question.rules.members.ForEach(
      [&](const auto& key, int64_t) { consider(key.first); });
  question.rules.acls.ForEach([&](const access::Acl& acl, int64_t) {
    if (question.DependsOn(acl)) consider(acl.principal);
  });
  return alias;
}

bool MayHaveGroup(const access::Rules& rules, const access::Identity& who,
                  const std::string& group) {
  if (!group.starts_with(access::kGroupKind) || !who.groups.empty() ||
      who.principal == access::kAnonymous || access::IsSubject(who.principal))
    return false;
  // Only an issuer without a prefix shares names with the users of passwords.
  return group.find(':') == group.rfind(':') ||
         rules.users.Find(who.principal.substr(who.principal.find(':') + 1)) ==
             nullptr;
}

// Pairs of a group and an address. Either may be empty.
using CallerFacts = std::set<std::pair<std::string, std::string>>;

// Returns the facts with which a rule of the opposite effect would apply.
CallerFacts FactsOfOppositeRules(const AccessQuestion& question,
                                 const access::Identity& who, bool allowed) {
  const access::Rules& rules = question.rules;
  CallerFacts facts;
  std::map<std::string, std::vector<std::string>> groups_of_role;
  rules.members.ForEach([&](const auto& key, int64_t) {
    if (!MayHaveGroup(rules, who, key.first)) return;
    groups_of_role[access::kRoleKind + key.second].push_back(key.first);
    if (!allowed && key.second == access::kAdminRole &&
        facts.size() < kTriedFactsMax)
      facts.emplace(key.first, "");
  });
  rules.acls.ForEach([&](const access::Acl& acl, int64_t) {
    if (acl.deny != allowed || !question.DependsOn(acl)) return;
    const std::string host =
        who.host.empty() && acl.host != "*" ? acl.host : "";
    const auto add = [&](const std::string& group) {
      if (facts.size() < kTriedFactsMax) facts.emplace(group, host);
    };
    add(MayHaveGroup(rules, who, acl.principal) ? acl.principal : "");
    const auto role = groups_of_role.find(acl.principal);
    if (role != groups_of_role.end() && facts.size() < kTriedFactsMax)
      std::for_each(role->second.begin(), role->second.end(), add);
  });
  return facts;
}

// Says which unknown groups and addresses change the answer, or returns "".
std::string DoubtAbout(const AccessQuestion& question,
                       const access::Identity& who, bool allowed) {
  if (!who.principal.starts_with(access::kUserKind) ||
      who.principal == access::kAllUsers)
    return "the user is unknown, and its other rules may change the answer";
  const CallerFacts facts = FactsOfOppositeRules(question, who, allowed);
  std::vector<std::string> cases;
  for (const auto& [group, host] : facts) {
    access::Identity tried = who;
    if (!group.empty()) tried.groups = {group};
    if (!host.empty()) tried.host = host;
    if (DecideCall(question, tried).allowed == allowed) continue;
    if (cases.size() == kShownFactsMax) {
      cases.emplace_back("matches further rules");
      break;
    }
    cases.push_back(absl::StrCat(group.empty() ? "" : "is in ", group,
                                 group.empty() || host.empty() ? "" : " and ",
                                 host.empty() ? "" : "calls from ", host));
  }
  if (!cases.empty())
    return absl::StrCat("it is unknown whether the user ",
                        absl::StrJoin(cases, " or "),
                        ", and then the answer is ", allowed ? "no" : "yes");
  return facts.size() < kTriedFactsMax ? ""
                                       : "its groups or its address are "
                                         "unknown, and may change the answer";
}

// Says where calls get another answer than the rules for the resource give.
std::string RemarkOn(const AccessQuestion& question,
                     const access::Identity& who,
                     const access::Decision& decision) {
  const auto& [rules, operation, resource] = question;
  if (decision.allowed) {
    return operation == v1::OPERATION_DELETE &&
                   !access::Permits(rules, who, operation, resource)
               ? "; that suffices to delete the topic, but not to trim it"
               : "";
  }
  if (rules.enforced() || decision.blocked) return "";
  const bool grants =
      rules.administrators > 0 && resource.type == v1::RESOURCE_TYPE_CLUSTER &&
      (operation == v1::OPERATION_ALTER || operation == v1::OPERATION_ALL);
  return absl::StrCat("; but the call is allowed while the mode is ",
                      access::TextOf(rules.mode),
                      grants ? ", unless it changes the access rules" : "");
}

// `known` says that `who` has the groups, address and alias of a real call.
v1::CheckAccessResponse AnswerQuestion(const AccessQuestion& question,
                                       access::Identity who, bool known) {
  access::Decision decision = DecideCall(question, who);
  std::vector<std::string> doubts;
  if (!known) {
    who.alias = PresumedAlias(question, who.principal);
    const bool without_alias = decision.allowed;
    decision = DecideCall(question, who);
    if (decision.allowed != without_alias)
      doubts.push_back(
          absl::StrCat("the certificate is unknown, and this assumes that ",
                       who.alias, " names it too"));
    std::string doubt = DoubtAbout(question, who, decision.allowed);
    if (!doubt.empty()) doubts.push_back(std::move(doubt));
  }
  if (question.resource.name.ends_with('*'))
    doubts.emplace_back(
        "a question has no wildcards, so other names may get another answer");
  v1::CheckAccessResponse response;
  response.set_principal(who.principal);
  response.set_allowed(decision.allowed);
  response.set_uncertain(!doubts.empty());
  response.set_reason(absl::StrCat(
      access::ReasonOf(who, decision), RemarkOn(question, who, decision),
      doubts.empty() ? "" : "; ", absl::StrJoin(doubts, "; ")));
  response.set_mode(question.rules.mode);
  if (decision.acl != nullptr)
    *response.mutable_acl() = access::ToMessage(*decision.acl);
  if (!decision.allowed)
    response.set_hint(
        access::RemedyOf(who, question.operation, question.resource, decision));
  return response;
}

}  // namespace

absl::StatusOr<v1::CheckAccessResponse> CheckAccess(
    const access::Rules& rules, const access::Caller& caller,
    const v1::CheckAccessRequest& request) {
  constexpr int kGroupsMax = 200;
  access::Identity who = caller;
  if (!request.principal().empty() && request.principal() != who.principal &&
      request.principal() != who.alias) {
    RETURN_IF_ERROR(access::CheckAclPrincipal(request.principal()));
    who = {request.principal()};
  }
  if (!request.groups().empty())
    who.groups = {request.groups().begin(), request.groups().end()};
  if (!request.host().empty()) who.host = request.host();
  if (who != caller)
    RETURN_IF_ERROR(access::Check(rules, caller, v1::OPERATION_DESCRIBE,
                                  access::Cluster()));
  if (request.groups_size() > kGroupsMax ||
      !std::all_of(who.groups.begin(), who.groups.end(),
                   [](const std::string& group) {
                     return group.starts_with(access::kGroupKind);
                   })) {
    return MakeError(ErrorCode::kInvalidRequest, "the groups are invalid",
                     "name at most 200, each as Group:NAME");
  }
  // A question is valid if an ACL could allow it.
  ASSIGN_OR_RETURN(const access::Acl asked,
                   access::AclFrom(access::ToMessage(
                       {access::kAllUsers, request.resource_type(), false,
                        request.name(), request.operation(), request.host()})));
  return AnswerQuestion({rules, asked.operation, {asked.type, asked.name}}, who,
                        /*known=*/who.principal == caller.principal);
}

}  // namespace barnabas::view
