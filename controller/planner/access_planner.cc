#include "controller/planner/access_planner.h"

#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "controller/planner/item_error.h"
#include "metadata/access/principal.h"
#include "metadata/access/rules.h"
#include "metadata/image/features.h"
#include "metadata/view/access_view.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"

namespace barnabas::planner {
namespace {

using AccessRecords = std::vector<internal::v1::ClusterRecord>;

constexpr size_t kDeletedAclsMax = 10'000;

absl::Status RequireAccessLevel(const PlanContext& context) {
  return image::RequireLevel(context.image, image::kAccessLevel,
                             "changing access rules, users or quotas");
}

absl::Status CheckRuleCounts(const access::Rules& rules) {
  const auto check = [](size_t count, size_t limit, const char* what) {
    if (count <= limit) return absl::OkStatus();
    return MakeError(
        ErrorCode::kLimitExceeded,
        absl::StrCat("a cluster has at most ", limit, " ", what),
        "delete some; prefixes, roles, groups and defaults cover many names");
  };
  RETURN_IF_ERROR(check(rules.acls.size(), access::kAclsMax, "ACLs"));
  RETURN_IF_ERROR(check(rules.users.size(), access::kEntriesMax, "users"));
  RETURN_IF_ERROR(
      check(rules.members.size(), access::kEntriesMax, "members of roles"));
  RETURN_IF_ERROR(
      check(rules.blocked.size(), access::kEntriesMax, "blocked users"));
  return check(rules.quotas.size(), access::kEntriesMax, "quotas");
}

// Counts those that can log in: a plain name needs a password. With
// `tls.principal: common_name` there may be more.
int CountUsableAdministrators(const access::Rules& rules) {
  int count = 0;
  rules.members.ForEach([&](const auto& key, int64_t) {
    if (key.second != access::kAdminRole || rules.Blocks({key.first})) return;
    const std::string name = key.first.substr(key.first.find(':') + 1);
    count += key.first.starts_with(access::kGroupKind) ||
             name.find_first_of(":=") != name.npos ||
             rules.users.Find(name) != nullptr;
  });
  return count;
}

absl::Status CheckAdministratorRemains(const access::Rules& before,
                                       const access::Rules& after) {
  if (before.administrators == 0 ||
      (after.administrators >= before.administrators &&
       after.users.size() >= before.users.size() &&
       after.blocked.size() <= before.blocked.size()))
    return absl::OkStatus();
  if (after.administrators > 0 && (CountUsableAdministrators(after) > 0 ||
                                   CountUsableAdministrators(before) == 0))
    return absl::OkStatus();
  return MakeError(ErrorCode::kInvalidRequest,
                   "this would remove the last administrator or its password",
                   "add another one first, which can log in: barnabas security "
                   "role add admin PRINCIPAL");
}

// `plan(rules, item, result)` returns the records of one item.
template <typename Response, typename Items, typename Plan>
absl::StatusOr<command::Planned<Response>> PlanAccessItems(
    const PlanContext& context, const Items& items, bool validate_only,
    Plan plan) {
  RETURN_IF_ERROR(RequireAccessLevel(context));
  RETURN_IF_ERROR(CheckItemCount("items", items.size()));
  access::Rules rules = context.image.rules();
  AccessRecords all;
  Response response;
  const auto add = [&](const auto& item, auto& result) -> absl::Status {
    ASSIGN_OR_RETURN(const AccessRecords records, plan(rules, item, result));
    access::Rules next = rules;
    for (const auto& record : records)
      RETURN_IF_ERROR(next.Apply(record, context.offset.value()));
    RETURN_IF_ERROR(CheckRuleCounts(next));
    if (!context.caller.IsNode())
      RETURN_IF_ERROR(CheckAdministratorRemains(rules, next));
    rules = next;
    all.insert(all.end(), records.begin(), records.end());
    if constexpr (requires { result.changed(); })
      result.set_changed(!records.empty());
    return absl::OkStatus();
  };
  for (const auto& item : items) {
    auto& result = *response.add_results();
    const absl::Status added = add(item, result);
    if (added.ok()) continue;
    result.Clear();
    *result.mutable_error() = ToProto(added);
  }
  return FinishPlan(context, validate_only, std::move(all),
                    std::move(response));
}

absl::StatusOr<AccessRecords> RecordsOfUser(const access::Rules& rules,
                                            const v1::UserChange& change,
                                            const std::string& salt_key) {
  RETURN_IF_ERROR(access::CheckPasswordUser(change.name()));
  if (change.remove() !=
          (change.verifiers().empty() && change.remove_mechanisms().empty()) ||
      change.iterations() != 0) {
    return MakeError(ErrorCode::kInvalidRequest,
                     "the change of user " + change.name() +
                         " is empty or contradicts itself",
                     "set either a password, or verifiers, or `remove`");
  }
  const auto* const found = rules.users.Find(change.name());
  if (found != nullptr && change.has_must_exist() && !change.must_exist()) {
    return MakeError(ErrorCode::kUserAlreadyExists,
                     "user " + change.name() + " exists",
                     "`barnabas security user alter` changes its password");
  }
  std::vector<v1::ScramVerifier> kept;
  if (found != nullptr && !change.remove()) kept = (*found)->verifiers;
  const auto erase = [&](int mechanism) {
    return std::erase_if(
        kept, [=](const auto& each) { return each.mechanism() == mechanism; });
  };
  bool missing = found == nullptr && (change.remove() || change.must_exist());
  for (const int mechanism : change.remove_mechanisms())
    missing |= erase(mechanism) == 0;
  if (missing) {
    return MakeError(
        ErrorCode::kUnknownUser,
        "user " + change.name() +
            (found == nullptr ? " does not exist"
                              : " has no password for this mechanism"),
        "barnabas security user list");
  }
  for (const v1::ScramVerifier& verifier : change.verifiers())
    erase(verifier.mechanism());
  if (!change.verifiers().empty())
    std::erase_if(kept, [](const auto& each) { return each.paired(); });
  AccessRecords records;
  if (rules.salt_key.empty())
    records.emplace_back().mutable_authorization()->set_salt_key(salt_key);
  auto* const record = records.emplace_back().mutable_scram_credential();
  record->set_user(change.name());
  record->mutable_verifiers()->Add(kept.begin(), kept.end());
  record->mutable_verifiers()->MergeFrom(change.verifiers());
  record->DiscardUnknownFields();
  return records;
}

absl::StatusOr<AccessRecords> RecordsOfBlock(const PlanContext& context,
                                             const access::Rules& rules,
                                             const v1::UserChange& change) {
  RETURN_IF_ERROR(image::RequireLevel(context.image, image::kSafeguardsLevel,
                                      "blocking a user"));
  RETURN_IF_ERROR(access::CheckAnyUser(change.name()));
  if (change.remove() || change.has_must_exist() || change.iterations() != 0 ||
      !change.verifiers().empty() || !change.remove_mechanisms().empty()) {
    return MakeError(ErrorCode::kInvalidRequest,
                     "the change has `blocked` and fields for a password",
                     "send two changes");
  }
  const std::string principal = access::kUserKind + change.name();
  AccessRecords records;
  if (rules.Blocks({principal}) == change.blocked()) return records;
  if (principal == context.caller.principal ||
      principal == context.caller.alias) {
    return MakeError(
        ErrorCode::kInvalidRequest,
        "a user cannot block itself, because it could not undo that",
        "run the command as another administrator, or on a node with "
        "--node-file FILE");
  }
  auto* const record = records.emplace_back().mutable_blocked_user();
  record->set_user(change.name());
  record->set_removed(!change.blocked());
  return records;
}

absl::StatusOr<AccessRecords> RecordsOfQuota(const access::Rules& rules,
                                             const v1::Quota& change,
                                             v1::AccessResult&) {
  AccessRecords records;
  std::set<access::QuotaKind> seen;
  for (const v1::QuotaValue& value : change.values()) {
    ASSIGN_OR_RETURN(const access::QuotaKey key,
                     access::QuotaKeyFrom(change.entity(), value.key()));
    if (!seen.insert(key.kind).second)
      return MakeError(ErrorCode::kInvalidRequest,
                       "the change names " + value.key() + " twice",
                       "name it once");
    const access::QuotaLimit* const old = rules.quotas.Find(key);
    if (old == nullptr ? !value.has_value() : old->value == value.value())
      continue;
    auto* const record = records.emplace_back().mutable_quota();
    *record->mutable_entity() = access::EntityOf(key);
    record->set_key(value.key());
    if (value.has_value()) record->set_value(value.value());
  }
  return records;
}

}  // namespace

absl::StatusOr<command::Planned<v1::CreateAclsResponse>> PlanCreateAcls(
    const PlanContext& context, const v1::CreateAclsRequest& request) {
  return PlanAccessItems<v1::CreateAclsResponse>(
      context, request.acls(), request.validate_only(),
      [&](const access::Rules& rules, const v1::Acl& item,
          auto&) -> absl::StatusOr<AccessRecords> {
        ASSIGN_OR_RETURN(const access::Acl acl, access::AclFrom(item));
        if (acl.type == v1::RESOURCE_TYPE_SUBJECT)
          RETURN_IF_ERROR(image::RequireLevel(
              context.image, image::kSchemasLevel, "an ACL for schemas"));
        if (acl.principal.size() - acl.principal.find(':') - 1 >
            access::kNameBytesMax)
          RETURN_IF_ERROR(
              image::RequireLevel(context.image, image::kSafeguardsLevel,
                                  "an ACL for such a long subject"));
        AccessRecords records;
        if (rules.acls.Find(acl) == nullptr)
          *records.emplace_back().mutable_acl()->mutable_acl() =
              access::ToMessage(acl);
        return records;
      });
}

absl::StatusOr<command::Planned<v1::DeleteAclsResponse>> PlanDeleteAcls(
    const PlanContext& context, const v1::DeleteAclsRequest& request) {
  // A filter without a principal reads all ACLs, on the loop of the controller.
  constexpr size_t kScannedMax = 20 * access::kAclsMax;
  size_t matched = 0;
  size_t scanned = 0;
  return PlanAccessItems<v1::DeleteAclsResponse>(
      context, request.filters(), request.validate_only(),
      [&](const access::Rules& rules, const v1::AclFilter& filter,
          v1::DeletedAcls& result) -> absl::StatusOr<AccessRecords> {
        const access::Rules& before = context.image.rules();
        if (!filter.has_principal() &&
            (scanned += before.acls.size()) > kScannedMax) {
          return MakeError(ErrorCode::kLimitExceeded,
                           "the call has too many filters without a principal",
                           "split the call");
        }
        AccessRecords records;
        RETURN_IF_ERROR(view::ForEachMatching(
            before, filter, {}, [&](const access::Acl& acl) {
              *result.add_acls() = access::ToMessage(acl);
              if (rules.acls.Find(acl) != nullptr) {
                auto* const record = records.emplace_back().mutable_acl();
                *record->mutable_acl() = access::ToMessage(acl);
                record->set_removed(true);
              }
              return ++matched <= kDeletedAclsMax;
            }));
        if (matched <= kDeletedAclsMax) return records;
        return MakeError(ErrorCode::kLimitExceeded,
                         absl::StrCat("the filters match more than ",
                                      kDeletedAclsMax, " ACLs"),
                         "delete them in several calls, with narrower filters");
      });
}

absl::StatusOr<command::Planned<v1::AlterUsersResponse>> PlanAlterUsers(
    const PlanContext& context, const UserChanges& request) {
  return PlanAccessItems<v1::AlterUsersResponse>(
      context, request.call.changes(), request.call.validate_only(),
      [&](const access::Rules& rules, const v1::UserChange& change, auto&) {
        if (change.has_blocked()) return RecordsOfBlock(context, rules, change);
        return RecordsOfUser(rules, change, request.salt_key);
      });
}

absl::StatusOr<command::Planned<v1::AlterRolesResponse>> PlanAlterRoles(
    const PlanContext& context, const v1::AlterRolesRequest& request) {
  return PlanAccessItems<v1::AlterRolesResponse>(
      context, request.changes(), request.validate_only(),
      [](const access::Rules& rules, const v1::RoleChange& change,
         auto&) -> absl::StatusOr<AccessRecords> {
        RETURN_IF_ERROR(access::CheckRoleMember(change.member()));
        AccessRecords records;
        if ((rules.members.Find(std::pair(change.member(), change.role())) ==
             nullptr) == change.remove())
          return records;
        auto* const record = records.emplace_back().mutable_role_member();
        record->set_role(change.role());
        record->set_member(change.member());
        record->set_removed(change.remove());
        return records;
      });
}

absl::StatusOr<command::Planned<v1::SetAuthorizationResponse>>
PlanSetAuthorization(const PlanContext& context,
                     const v1::SetAuthorizationRequest& request) {
  RETURN_IF_ERROR(RequireAccessLevel(context));
  access::Rules rules = context.image.rules();
  v1::SetAuthorizationResponse response;
  response.set_previous(rules.mode);
  AccessRecords records(1);
  records[0].mutable_authorization()->set_mode(request.mode());
  RETURN_IF_ERROR(rules.Apply(records[0], context.offset.value()));
  if (rules.mode != v1::AUTHORIZATION_MODE_OFF && rules.administrators == 0) {
    return MakeError(
        ErrorCode::kInvalidRequest,
        "the cluster has no administrator, so nobody could change the rules",
        "barnabas security role add admin PRINCIPAL");
  }
  if (rules.mode == response.previous()) records.clear();
  return FinishPlan(context, request.validate_only(), std::move(records),
                    std::move(response));
}

absl::StatusOr<command::Planned<v1::AlterQuotasResponse>> PlanAlterQuotas(
    const PlanContext& context, const v1::AlterQuotasRequest& request) {
  return PlanAccessItems<v1::AlterQuotasResponse>(
      context, request.changes(), request.validate_only(), RecordsOfQuota);
}

}  // namespace barnabas::planner
