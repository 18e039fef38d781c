#include "metadata/access/authorizer.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/cord.h"
#include "absl/strings/str_cat.h"
#include "metadata/access/principal.h"
#include "proto/types/error.h"

namespace barnabas::access {
namespace {

constexpr char kRefusedTypePayload[] = "barnabas/refused-type";
constexpr char kTriedUserPayload[] = "barnabas/tried-user";

std::vector<std::string> PrincipalsOf(const Rules& rules, const Identity& who) {
  std::vector<std::string> all = RolesOf(rules, who);
  all.push_back(who.principal);
  if (!who.alias.empty()) all.push_back(who.alias);
  all.emplace_back(kAllUsers);
  all.insert(all.end(), who.groups.begin(), who.groups.end());
  return all;
}

bool AppliesTo(const Acl& acl, v1::Operation asked, const std::string& host) {
  if (acl.host != "*" && acl.host != host &&
      CanonicalHost(acl.host) != CanonicalHost(host))
    return false;
  const v1::Operation own = acl.operation;
  if (own == asked || own == v1::OPERATION_ALL) return true;
  if (acl.deny) return false;
  if (asked == v1::OPERATION_DESCRIBE_CONFIGS)
    return own == v1::OPERATION_ALTER_CONFIGS;
  return asked == v1::OPERATION_DESCRIBE &&
         (own == v1::OPERATION_READ || own == v1::OPERATION_WRITE ||
          own == v1::OPERATION_DELETE || own == v1::OPERATION_ALTER);
}

void ForEachCovering(const Rules& rules, const std::string& principal,
                     const Resource& resource,
                     absl::FunctionRef<void(const Acl&)> visit) {
  Acl from{principal, resource.type};
  // Visits the ACLs with this name, and returns the next one of the same kind.
  const auto seek = [&](std::string_view name) {
    const Acl* next = nullptr;
    from.name = name;
    rules.acls.ForEachFrom(from, [&](const Acl& acl, int64_t) {
      if (acl.type != from.type || acl.prefixed != from.prefixed ||
          acl.principal != principal)
        return false;
      if (acl.name == name) {
        visit(acl);
      } else {
        next = &acl;
      }
      return next == nullptr;
    });
    return next;
  };
  const std::string_view name = resource.name.substr(0, kNameBytesMax + 1);
  // Most principals of a caller have no ACL of this type.
  bool any = false;
  rules.acls.ForEachFrom(from, [&](const Acl& acl, int64_t) {
    any = acl.type == from.type && acl.principal == principal;
    return false;
  });
  if (!any) return;
  seek(name);
  seek("*");
  from.prefixed = true;
  // No stored prefix lies between the sought one and `next`, so the lengths
  // that `next` shares with the name are skipped.
  for (size_t length = 1; length <= name.size();) {
    const Acl* const next = seek(name.substr(0, length));
    if (next == nullptr || next->name > name) return;
    const size_t shared = std::mismatch(name.begin(), name.end(),
                                        next->name.begin(), next->name.end())
                              .first -
                          name.begin();
    length = shared == next->name.size() ? shared : shared + 1;
  }
}

// The rights on a subject that follow from other rights.
Decision DecideImplied(const Rules& rules, const Identity& who,
                       v1::Operation operation, const Resource& subject) {
  const bool reads =
      operation == v1::OPERATION_READ || operation == v1::OPERATION_DESCRIBE;
  if (!reads && operation != v1::OPERATION_WRITE) return {};
  Decision implied;
  if (reads) implied = Decide(rules, who, v1::OPERATION_WRITE, subject);
  if (subject.name.ends_with("-key") || subject.name.ends_with("-value")) {
    const Resource topic =
        Topic(subject.name.substr(0, subject.name.rfind('-')));
    if (!implied.allowed)
      implied = Decide(rules, who, v1::OPERATION_WRITE, topic);
    if (!implied.allowed && reads)
      implied = Decide(rules, who, v1::OPERATION_READ, topic);
  }
  return implied.allowed ? implied : Decision();
}

absl::Status Refusal(v1::ResourceType type, const std::string& message,
                     const std::string& hint) {
  absl::Status status = MakeError(type == v1::RESOURCE_TYPE_TOPIC
                                      ? ErrorCode::kTopicPermissionDenied
                                      : ErrorCode::kPermissionDenied,
                                  message, hint);
  status.SetPayload(kRefusedTypePayload,
                    absl::Cord(std::string(1, static_cast<char>(type))));
  return status;
}

absl::Status CheckEvent(const Session::Event& event, bool enforced) {
  const auto& [rules, caller, operation, resource] = event;
  Session* const session = caller.session.get();
  if (session != nullptr && session->HasAllowed(event)) return absl::OkStatus();
  const Decision decision = Decide(rules, caller, operation, resource);
  const bool refused = decision.blocked || (enforced && !decision.allowed);
  if (session != nullptr) session->Record(event, decision, refused);
  if (!refused) return absl::OkStatus();
  return Refusal(
      resource.type,
      absl::StrCat(caller.principal, " may not ", TextOf(operation), " ",
                   TextOf(resource), ": ", ReasonOf(caller, decision)),
      RemedyOf(caller, operation, resource, decision));
}

}  // namespace

Decision Decide(const Rules& rules, const Identity& who,
                v1::Operation operation, const Resource& resource) {
  if (who.IsNode()) return {true};
  if (rules.Blocks(who)) return {.blocked = true};
  const std::vector<std::string> principals = PrincipalsOf(rules, who);
  if (std::count(principals.begin(), principals.end(),
                 absl::StrCat(kRoleKind, kAdminRole)) > 0)
    return {true};
  Decision decision;
  for (const std::string& principal : principals) {
    ForEachCovering(rules, principal, resource, [&](const Acl& acl) {
      if ((decision.acl == nullptr || (decision.allowed && acl.deny)) &&
          AppliesTo(acl, operation, who.host))
        decision = {!acl.deny, &acl};
    });
  }
  if (decision.acl == nullptr && resource.type == v1::RESOURCE_TYPE_SUBJECT)
    return DecideImplied(rules, who, operation, resource);
  return decision;
}

std::string ReasonOf(const Identity& who, const Decision& decision) {
  if (decision.acl != nullptr)
    return absl::StrCat("an ACL says '", TextOf(*decision.acl), "'");
  if (decision.blocked) return "it is blocked";
  if (!decision.allowed) return "no ACL allows it";
  return who.IsNode() ? "it is a node" : "it has the role admin";
}

std::string RemedyOf(const Identity& who, v1::Operation operation,
                     const Resource& resource, const Decision& decision) {
  if (decision.acl != nullptr)
    return "barnabas security acl delete " + FlagsOf(*decision.acl);
  if (decision.blocked) return kUnblockHint;
  if (resource.name == "*")
    return "use another name, because * in an ACL means all names";
  const bool grants = resource.type == v1::RESOURCE_TYPE_CLUSTER &&
                      operation == v1::OPERATION_ALTER;
  if (grants && who.principal == kAnonymous)
    return "log in as an administrator, or run the command on a node with "
           "--node-file FILE";
  return absl::StrCat(
      who.principal == kAnonymous
          ? "use a certificate, a password or a token; or: "
          : "",
      "barnabas security acl create ",
      FlagsOf({who.principal, resource.type, false,
               std::string(resource.name.substr(0, kNameBytesMax)), operation}),
      grants ? "  # this right can grant all others" : "");
}

int32_t PermittedOperations(const Rules& rules, const Identity& who,
                            const Resource& resource, int32_t all) {
  for (int bit = 0; bit <= v1::Operation_MAX; ++bit) {
    if ((all >> bit & 1) != 0 &&
        !Permits(rules, who, static_cast<v1::Operation>(bit), resource))
      all &= ~(1 << bit);
  }
  return all;
}

absl::Status Check(const Rules& rules, const Caller& caller,
                   v1::Operation operation, const Resource& resource) {
  if ((rules.mode == v1::AUTHORIZATION_MODE_OFF || caller.IsNode()) &&
      !caller.change.has_value() && !rules.Blocks(caller))
    return absl::OkStatus();
  return CheckEvent({rules, caller, operation, resource}, rules.enforced());
}

absl::Status CheckOrCluster(const Rules& rules, const Caller& caller,
                            v1::Operation operation, const Resource& resource) {
  return Check(rules, caller, operation,
               Decide(rules, caller, operation, Cluster()).allowed ? Cluster()
                                                                   : resource);
}

absl::Status CheckUnnamed(const Rules& rules, const Caller& caller,
                          v1::Operation operation, const Resource& resource) {
  absl::Status status = Check(rules, caller, operation, resource);
  if (status.ok() || MaySee(rules, caller, resource)) return status;
  return Refusal(resource.type,
                 absl::StrCat(caller.principal, " may not ", TextOf(operation),
                              " this ", TextOf(resource.type)),
                 RemedyOf(caller, operation, {resource.type, "NAME"}, {}));
}

Decision DecideWriteSomeTopic(const Rules& rules, const Identity& who) {
  Decision found;
  for (const std::string& principal : PrincipalsOf(rules, who)) {
    rules.acls.ForEachFrom(
        Acl{principal, v1::RESOURCE_TYPE_TOPIC}, [&](const Acl& acl, int64_t) {
          if (acl.principal != principal || acl.type != v1::RESOURCE_TYPE_TOPIC)
            return false;
          // No ACL has a control character, so only a deny of the whole pattern
          // covers such a name.
          const std::string example = acl.prefixed      ? acl.name + "\n"
                                      : acl.name == "*" ? "\n"
                                                        : acl.name;
          if (!acl.deny && AppliesTo(acl, v1::OPERATION_WRITE, who.host))
            found = Decide(rules, who, v1::OPERATION_WRITE, Topic(example));
          return !found.allowed;
        });
    if (found.allowed) break;
  }
  return found;
}

absl::Status CheckMayProduce(const Rules& rules, const Caller& caller) {
  if (rules.mode == v1::AUTHORIZATION_MODE_OFF ||
      DecideWriteSomeTopic(rules, caller).allowed)
    return absl::OkStatus();
  if (Check(rules, caller, v1::OPERATION_IDEMPOTENT_WRITE, Cluster()).ok())
    return absl::OkStatus();
  return Refusal(v1::RESOURCE_TYPE_CLUSTER,
                 caller.principal + " may not write any topic",
                 RemedyOf(caller, v1::OPERATION_WRITE, Topic("NAME"), {}));
}

absl::Status CheckMayGrant(const Rules& rules, const Caller& caller) {
  if (rules.administrators == 0)
    return Check(rules, caller, v1::OPERATION_ALTER, Cluster());
  return CheckEvent({rules, caller, v1::OPERATION_ALTER, Cluster()},
                    /*enforced=*/true);
}

std::optional<v1::ResourceType> RefusedTypeOf(const absl::Status& status) {
  const auto payload = status.GetPayload(kRefusedTypePayload);
  if (!payload.has_value()) return std::nullopt;
  return static_cast<v1::ResourceType>((*payload)[0]);
}

absl::Status WithTriedUser(absl::Status error, const std::string& user) {
  error.SetPayload(kTriedUserPayload, absl::Cord(user));
  return error;
}

std::optional<std::string> TriedUserOf(const absl::Status& error) {
  const auto payload = error.GetPayload(kTriedUserPayload);
  if (!payload.has_value()) return std::nullopt;
  return std::string(*payload);
}

}  // namespace barnabas::access
