#include "metadata/view/access_view.h"

#include <algorithm>
#include <cstdint>
#include <set>
#include <string>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "metadata/access/principal.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"

namespace barnabas::view {
namespace {

constexpr int kAclsPerPageMax = 5000;

bool MatchesFilter(const v1::AclFilter& filter, const access::Acl& acl) {
  if ((filter.has_host() && filter.host() != acl.host) ||
      (filter.operation() != 0 && filter.operation() != acl.operation) ||
      (filter.resource_type() != 0 && filter.resource_type() != acl.type) ||
      filter.permission() ==
          (acl.deny ? v1::PERMISSION_ALLOW : v1::PERMISSION_DENY) ||
      filter.pattern() ==
          (acl.prefixed ? v1::PATTERN_TYPE_LITERAL : v1::PATTERN_TYPE_PREFIXED))
    return false;
  if (!filter.has_name() ||
      (filter.name().empty() &&
       filter.resource_type() == v1::RESOURCE_TYPE_CLUSTER))
    return true;
  return filter.pattern() == v1::PATTERN_TYPE_MATCH ? acl.Covers(filter.name())
                                                    : acl.name == filter.name();
}

}  // namespace

absl::Status ForEachMatching(
    const access::Rules& rules, const v1::AclFilter& filter,
    const access::Acl& after,
    absl::FunctionRef<bool(const access::Acl&)> visit) {
  if (!v1::Permission_IsValid(filter.permission()) ||
      !v1::Operation_IsValid(filter.operation()) ||
      !v1::ResourceType_IsValid(filter.resource_type()) ||
      !v1::PatternType_IsValid(filter.pattern())) {
    return MakeError(ErrorCode::kInvalidRequest,
                     "the filter has an unknown permission, operation, "
                     "resource type or pattern type",
                     "leave a field unspecified to match all");
  }
  // The ACLs of one principal for one pattern are neighbours.
  const bool exact = filter.has_principal() && filter.resource_type() != 0 &&
                     !filter.name().empty() &&
                     filter.pattern() >= v1::PATTERN_TYPE_LITERAL;
  access::Acl first{filter.principal()};
  if (exact)
    first = {filter.principal(), filter.resource_type(),
             filter.pattern() == v1::PATTERN_TYPE_PREFIXED, filter.name()};
  rules.acls.ForEachFrom(std::max(after, first), [&](const access::Acl& acl,
                                                     int64_t) {
    if (filter.has_principal() && acl.principal != filter.principal())
      return false;
    if (exact && acl.name != first.name) return false;
    if (filter.kafka_resources_only() && acl.type == v1::RESOURCE_TYPE_SUBJECT)
      return true;
    return !MatchesFilter(filter, acl) || acl == after || visit(acl);
  });
  return absl::OkStatus();
}

absl::StatusOr<v1::DescribeAccessResponse> DescribeAccess(
    const image::ClusterImage& image,
    const v1::DescribeAccessRequest& request) {
  const access::Rules& rules = image.rules();
  v1::DescribeAccessResponse response;
  response.set_mode(rules.mode);
  response.set_acl_count(static_cast<int32_t>(rules.acls.size()));
  response.set_user_count(static_cast<int32_t>(rules.users.size()));
  response.set_metadata_version(image.version().value());
  rules.members.ForEach([&](const auto& key, int64_t) {
    if (key.second == access::kAdminRole)
      response.add_administrators(key.first);
    if (!request.include_roles()) return;
    v1::RoleMember* const entry = response.add_roles();
    entry->set_member(key.first);
    entry->set_role(key.second);
  });
  rules.blocked.ForEach([&](const std::string& principal, int64_t) {
    response.add_blocked(principal);
  });
  std::set<std::string> grantors;
  rules.acls.ForEach([&](const access::Acl& acl, int64_t) {
    if (!acl.deny && acl.type == v1::RESOURCE_TYPE_CLUSTER &&
        (acl.operation == v1::OPERATION_ALTER ||
         acl.operation == v1::OPERATION_ALL))
      grantors.insert(acl.principal);
  });
  response.mutable_grantors()->Add(grantors.begin(), grantors.end());
  if (request.include_users()) {
    rules.users.ForEach([&](const std::string& name, const auto& user) {
      v1::PasswordUser* const entry = response.add_users();
      entry->set_name(name);
      for (const v1::ScramVerifier& verifier : user->verifiers) {
        v1::UserMechanism* const shown = entry->add_mechanisms();
        shown->set_mechanism(verifier.mechanism());
        shown->set_iterations(verifier.iterations());
      }
    });
  }
  if (!request.has_acls()) return response;
  access::Acl after;
  if (request.has_after()) {
    ASSIGN_OR_RETURN(after, access::AclFrom(request.after()));
  }
  RETURN_IF_ERROR(ForEachMatching(
      rules, request.acls(), after, [&](const access::Acl& acl) {
        response.set_more(response.acls_size() == kAclsPerPageMax);
        if (!response.more()) *response.add_acls() = access::ToMessage(acl);
        return !response.more();
      }));
  return response;
}

v1::DescribeQuotasResponse DescribeQuotas(const image::ClusterImage& image) {
  v1::DescribeQuotasResponse response;
  response.set_metadata_version(image.version().value());
  access::QuotaKey previous;
  image.rules().quotas.ForEach(
      [&](const access::QuotaKey& key, const access::QuotaLimit& limit) {
        previous.kind = key.kind;
        if (std::exchange(previous, key) != key)
          *response.add_quotas()->mutable_entity() = access::EntityOf(key);
        v1::QuotaValue* const value =
            response.mutable_quotas()->rbegin()->add_values();
        value->set_key(access::KeyOf(key.kind));
        value->set_value(limit.value);
      });
  return response;
}

}  // namespace barnabas::view
