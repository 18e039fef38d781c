#include "metadata/access/rules.h"

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "metadata/access/principal.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"

namespace barnabas::access {
namespace {

absl::Status CheckVerifier(const v1::ScramVerifier& verifier) {
  constexpr size_t kSaltBytesMax = 1024;
  if (verifier.iterations() < kIterationsMin ||
      verifier.iterations() > kIterationsMax) {
    return MakeError(
        ErrorCode::kInvalidRequest,
        absl::StrCat("the password has ", verifier.iterations(), " iterations"),
        absl::StrCat("use ", kIterationsMin, " to ", kIterationsMax));
  }
  const size_t bytes = verifier.mechanism() == v1::SCRAM_MECHANISM_SHA_256 ? 32
                       : verifier.mechanism() == v1::SCRAM_MECHANISM_SHA_512
                           ? 64
                           : 0;
  if (bytes > 0 && verifier.stored_key().size() == bytes &&
      verifier.server_key().size() == bytes && !verifier.salt().empty() &&
      verifier.salt().size() <= kSaltBytesMax)
    return absl::OkStatus();
  return MakeError(
      ErrorCode::kInvalidRequest,
      "the mechanism, salt or keys of a verifier are invalid",
      "send a salt of 1 to 1,024 bytes and keys of the size of the hash");
}

absl::Status ApplyUser(const internal::v1::ScramCredentialRecord& record,
                       int64_t offset, Rules& rules) {
  RETURN_IF_ERROR(CheckPasswordUser(record.user()));
  const auto* const before = rules.users.Find(record.user());
  auto user = std::make_shared<User>();
  user->created = before == nullptr ? offset : (*before)->created;
  for (const v1::ScramVerifier& verifier : record.verifiers()) {
    RETURN_IF_ERROR(CheckVerifier(verifier));
    if (user->Find(verifier.mechanism()) != nullptr) {
      return MakeError(ErrorCode::kInvalidRequest,
                       "two verifiers have the same mechanism",
                       "send one for each mechanism");
    }
    user->verifiers.push_back(verifier);
  }
  rules.users = user->verifiers.empty() ? rules.users.Erase(record.user())
                                        : rules.users.Set(record.user(), user);
  return absl::OkStatus();
}

absl::Status ApplyMember(const internal::v1::RoleMemberRecord& record,
                         int64_t offset, Rules& rules) {
  RETURN_IF_ERROR(CheckCredentialName(record.role()));
  if (record.role().find(':') != std::string::npos) {
    return MakeError(ErrorCode::kInvalidRequest,
                     "the name of the role contains ':'",
                     "name the role without \"Role:\", and then its member");
  }
  RETURN_IF_ERROR(CheckRoleMember(record.member()));
  const std::pair key(record.member(), record.role());
  if ((rules.members.Find(key) == nullptr) == record.removed())
    return absl::OkStatus();
  rules.members = record.removed() ? rules.members.Erase(key)
                                   : rules.members.Set(key, offset);
  if (record.role() == kAdminRole)
    rules.administrators += record.removed() ? -1 : 1;
  return absl::OkStatus();
}

absl::Status ApplyQuota(const internal::v1::QuotaRecord& record, int64_t offset,
                        Rules& rules) {
  ASSIGN_OR_RETURN(const QuotaKey key,
                   QuotaKeyFrom(record.entity(), record.key()));
  if (record.has_value())
    RETURN_IF_ERROR(CheckQuotaValue(key.kind, record.value()));
  rules.quotas = record.has_value()
                     ? rules.quotas.Set(key, {record.value(), offset})
                     : rules.quotas.Erase(key);
  return absl::OkStatus();
}

}  // namespace

const v1::ScramVerifier* User::Find(v1::ScramMechanism mechanism) const {
  for (const v1::ScramVerifier& verifier : verifiers) {
    if (verifier.mechanism() == mechanism) return &verifier;
  }
  return nullptr;
}

absl::Status Rules::Apply(const internal::v1::ClusterRecord& record,
                          int64_t offset) {
  if (record.has_scram_credential())
    return ApplyUser(record.scram_credential(), offset, *this);
  if (record.has_role_member())
    return ApplyMember(record.role_member(), offset, *this);
  if (record.has_quota()) return ApplyQuota(record.quota(), offset, *this);
  if (record.has_blocked_user()) {
    RETURN_IF_ERROR(CheckAnyUser(record.blocked_user().user()));
    const std::string principal = kUserKind + record.blocked_user().user();
    blocked = record.blocked_user().removed() ? blocked.Erase(principal)
                                              : blocked.Set(principal, offset);
    return absl::OkStatus();
  }
  if (record.has_acl()) {
    ASSIGN_OR_RETURN(const Acl acl, AclFrom(record.acl().acl()));
    acls = record.acl().removed() ? acls.Erase(acl) : acls.Set(acl, offset);
    return absl::OkStatus();
  }
  const internal::v1::AuthorizationRecord& change = record.authorization();
  if (!v1::AuthorizationMode_IsValid(change.mode()) ||
      change.ByteSizeLong() == 0) {
    return MakeError(ErrorCode::kInvalidRequest,
                     "the mode of authorization is missing or unknown",
                     "use OFF, OBSERVE or ON");
  }
  if (change.mode() != v1::AUTHORIZATION_MODE_UNSPECIFIED) mode = change.mode();
  if (!change.salt_key().empty()) salt_key = change.salt_key();
  return absl::OkStatus();
}

void Rules::WriteRecords(
    absl::FunctionRef<internal::v1::ClusterRecord*(int64_t)> add) const {
  if (mode != v1::AUTHORIZATION_MODE_OFF || !salt_key.empty()) {
    auto* const record = add(0)->mutable_authorization();
    record->set_mode(mode);
    record->set_salt_key(salt_key);
  }
  acls.ForEach([&](const Acl& acl, int64_t offset) {
    *add(offset)->mutable_acl()->mutable_acl() = ToMessage(acl);
  });
  members.ForEach([&](const auto& key, int64_t offset) {
    auto* const record = add(offset)->mutable_role_member();
    record->set_member(key.first);
    record->set_role(key.second);
  });
  users.ForEach([&](const std::string& name, const auto& user) {
    auto* const record = add(user->created)->mutable_scram_credential();
    record->set_user(name);
    record->mutable_verifiers()->Add(user->verifiers.begin(),
                                     user->verifiers.end());
  });
  blocked.ForEach([&](const std::string& principal, int64_t offset) {
    add(offset)->mutable_blocked_user()->set_user(
        principal.substr(std::string_view(kUserKind).size()));
  });
  quotas.ForEach([&](const QuotaKey& key, const QuotaLimit& limit) {
    auto* const record = add(limit.offset)->mutable_quota();
    *record->mutable_entity() = EntityOf(key);
    record->set_key(KeyOf(key.kind));
    record->set_value(limit.value);
  });
}

const std::shared_ptr<const Rules>& NoRules() {
  static const auto* const rules =
      new std::shared_ptr<const Rules>(std::make_shared<Rules>());
  return *rules;
}

std::vector<std::string> RolesOf(const Rules& rules, const Identity& who) {
  std::set<std::string> roles;
  const auto add = [&](const std::string& member) {
    rules.members.ForEachFrom(std::pair(member, std::string()),
                              [&](const auto& key, int64_t) {
                                if (key.first == member)
                                  roles.insert(kRoleKind + key.second);
                                return key.first == member;
                              });
  };
  add(who.principal);
  if (!who.alias.empty()) add(who.alias);
  for (const std::string& group : who.groups) add(group);
  return {roles.begin(), roles.end()};
}

std::optional<AppliedQuota> FindQuota(const Rules& rules, const Caller& caller,
                                      QuotaKind kind) {
  if (rules.quotas.empty() || caller.IsNode()) return std::nullopt;
  using Match = QuotaKey::Match;
  constexpr std::array kOrder = {Match::kNamed, Match::kDefault, Match::kAny};
  constexpr double kRequestsPerPercent = 100;
  const std::string user =
      caller.principal.substr(std::string_view(kUserKind).size());
  const std::string client = caller.client_name.substr(0, kNameBytesMax);
  for (const Match of_user : kOrder) {
    for (const Match of_client : kOrder) {
      QuotaKey key{of_user, of_user == Match::kNamed ? user : "", of_client,
                   of_client == Match::kNamed ? client : "", kind};
      const QuotaLimit* limit = rules.quotas.Find(key);
      if (limit == nullptr && of_user == Match::kNamed &&
          !caller.alias.empty()) {
        key.user = caller.alias.substr(std::string_view(kUserKind).size());
        limit = rules.quotas.Find(key);
      }
      if (limit == nullptr) continue;
      if (of_user == Match::kDefault) key.user = user;
      if (of_client == Match::kDefault) key.client = client;
      return AppliedQuota{
          std::move(key),
          limit->value *
              (kind == QuotaKind::kRequests ? kRequestsPerPercent : 1)};
    }
  }
  return std::nullopt;
}

absl::Status CheckNotBlocked(const Rules& rules, const Identity& who) {
  if (!rules.Blocks(who)) return absl::OkStatus();
  return MakeError(ErrorCode::kUnauthenticated, who.principal + " is blocked",
                   kUnblockHint);
}

absl::Status CheckValidity(const Rules& rules, const Validity& validity,
                           int64_t now_ms) {
  const auto ended = [](const char* why) {
    return MakeError(ErrorCode::kCredentialsExpired, why,
                     "call again with a current credential");
  };
  if (now_ms >= validity.expiry_ms.value_or(INT64_MAX))
    return ended("the token has expired");
  if (validity.key.has_value() && validity.key->expired())
    return ended("the issuer has withdrawn the key of the token");
  if (validity.user.empty()) return absl::OkStatus();
  const auto* const user = rules.users.Find(validity.user);
  if (user == nullptr || (*user)->created != validity.user_created)
    return ended("the user was deleted");
  return absl::OkStatus();
}

}  // namespace barnabas::access
