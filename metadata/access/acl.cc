#include "metadata/access/acl.h"

#include <algorithm>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "metadata/access/principal.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"

namespace barnabas::access {
namespace {

std::string WordOfEnum(const std::string& name, std::string_view prefix) {
  return absl::StrReplaceAll(
      absl::AsciiStrToLower(name.substr(std::min(name.size(), prefix.size()))),
      {{"_", "-"}});
}

std::string ShownName(std::string_view name) {
  if (CheckName("", name).ok()) return std::string(name);
  return absl::CHexEscape(AsAbsl(name.substr(0, kNameBytesMax)));
}

std::string ShellWord(const std::string& text) {
  const bool plain = std::all_of(text.begin(), text.end(), [](char letter) {
    return absl::ascii_isalnum(letter) ||
           std::string_view(":=,./_-@").find(letter) != std::string_view::npos;
  });
  if (plain && !text.empty()) return text;
  return "'" + absl::StrReplaceAll(text, {{"'", "'\\''"}}) + "'";
}

absl::Status InvalidAcl(const char* what, const char* hint) {
  return MakeError(ErrorCode::kInvalidRequest, what, hint);
}

}  // namespace

absl::StatusOr<Acl> AclFrom(const v1::Acl& message) {
  Acl acl{message.principal(),
          message.resource_type(),
          message.pattern() == v1::PATTERN_TYPE_PREFIXED,
          message.name(),
          message.operation(),
          message.host().empty() ? "*" : message.host(),
          message.permission() == v1::PERMISSION_DENY};
  RETURN_IF_ERROR(CheckAclPrincipal(acl.principal));
  if (!acl.deny && message.permission() != v1::PERMISSION_ALLOW)
    return InvalidAcl("the ACL has no known permission", "use ALLOW or DENY");
  if (acl.operation == 0 || !v1::Operation_IsValid(acl.operation))
    return InvalidAcl("the ACL has no known operation",
                      "name one, such as READ, or ALL");
  if (acl.type == 0 || !v1::ResourceType_IsValid(acl.type))
    return InvalidAcl("the ACL has no known resource type",
                      "name one, such as TOPIC");
  if (message.pattern() == v1::PATTERN_TYPE_MATCH ||
      !v1::PatternType_IsValid(message.pattern()))
    return InvalidAcl("the ACL has no valid pattern type",
                      "use LITERAL or PREFIXED");
  if (acl.host != "*" && !CanonicalHost(acl.host).has_value())
    return InvalidAcl(
        "the host of the ACL is not an IP address",
        "use one address, or *; names and ranges would never match");
  if (acl.type == v1::RESOURCE_TYPE_CLUSTER) {
    if (acl.name.empty()) acl.name = kClusterName;
    if (acl.name != kClusterName)
      return InvalidAcl("the ACL gives the cluster another name",
                        "use the name kafka-cluster");
  }
  RETURN_IF_ERROR(CheckName("the name of the resource", acl.name));
  return acl;
}

v1::Acl ToMessage(const Acl& acl) {
  v1::Acl message;
  message.set_principal(acl.principal);
  message.set_host(acl.host);
  message.set_permission(acl.deny ? v1::PERMISSION_DENY : v1::PERMISSION_ALLOW);
  message.set_operation(acl.operation);
  message.set_resource_type(acl.type);
  message.set_name(acl.name);
  message.set_pattern(acl.prefixed ? v1::PATTERN_TYPE_PREFIXED
                                   : v1::PATTERN_TYPE_LITERAL);
  return message;
}

std::string TextOf(v1::Operation operation) {
  return WordOfEnum(v1::Operation_Name(operation), "OPERATION_");
}

std::string TextOf(v1::ResourceType type) {
  return WordOfEnum(v1::ResourceType_Name(type), "RESOURCE_TYPE_");
}

std::string TextOf(v1::AuthorizationMode mode) {
  return WordOfEnum(v1::AuthorizationMode_Name(mode), "AUTHORIZATION_MODE_");
}

std::string TextOf(const Resource& resource) {
  if (resource.type == v1::RESOURCE_TYPE_CLUSTER) return "cluster";
  return TextOf(resource.type) + "/" + ShownName(resource.name);
}

std::string TextOf(const Acl& acl) {
  return absl::StrCat(
      acl.deny ? "deny " : "allow ", acl.principal, " to ",
      acl.operation == v1::OPERATION_ALL ? "do all with"
                                         : TextOf(acl.operation),
      " ", TextOf(Resource{acl.type, acl.name}), acl.prefixed ? "*" : "",
      acl.host == "*" ? "" : " from " + acl.host);
}

std::string FlagsOf(const Acl& acl) {
  std::string flags = absl::StrCat(
      acl.deny ? "--deny " : "--allow ", ShellWord(acl.principal),
      " --operation ", TextOf(acl.operation), " --", TextOf(acl.type),
      acl.type == v1::RESOURCE_TYPE_USER ? "-principal" : "");
  if (acl.type != v1::RESOURCE_TYPE_CLUSTER)
    absl::StrAppend(&flags, acl.name.starts_with('-') ? "=" : " ",
                    ShellWord(ShownName(acl.name) + (acl.prefixed ? "*" : "")));
  if (!acl.prefixed && acl.name.size() > 1 && acl.name.ends_with('*'))
    flags += " --literal";
  if (acl.host != "*") absl::StrAppend(&flags, " --host ", acl.host);
  return flags;
}

}  // namespace barnabas::access
