#include "metadata/access/principal.h"

#include <arpa/inet.h>

#include <array>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "metadata/access/caller.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"

namespace barnabas::access {
namespace {

bool IsPrintable(std::string_view name) {
  for (size_t i = 0; i < name.size(); ++i) {
    const auto byte = static_cast<unsigned char>(name[i]);
    // U+0080 to U+009F are control characters too.
    if (absl::ascii_iscntrl(byte) ||
        (i > 0 && name[i - 1] == '\xc2' && byte < 0xa0))
      return false;
  }
  return IsUtf8(name);
}

bool IsReserved(std::string_view name) {
  return name == "*" || name == "ANONYMOUS";
}

std::string_view AfterKind(std::string_view principal) {
  return principal.substr(principal.find(':') + 1);
}

}  // namespace

absl::Status CheckName(std::string_view what, std::string_view name,
                       size_t bytes_max) {
  const char* const fault = name.empty()              ? " is empty"
                            : name.size() > bytes_max ? " is too long"
                            : !IsPrintable(name)
                                ? " has a control character or invalid UTF-8"
                                : nullptr;
  if (fault == nullptr) return absl::OkStatus();
  return MakeError(
      ErrorCode::kInvalidRequest, absl::StrCat(AsAbsl(what), fault),
      absl::StrCat("use 1 to ", bytes_max, " bytes of printable text"));
}

absl::Status CheckCredentialName(std::string_view name) {
  if (!IsReserved(name)) return CheckName("the name", name);
  return MakeError(ErrorCode::kInvalidRequest,
                   absl::StrCat("the name ", AsAbsl(name), " is reserved"),
                   "name one user or group");
}

absl::Status CheckPasswordUser(std::string_view name) {
  RETURN_IF_ERROR(CheckCredentialName(name));
  if (name != kTokenUser && name.find_first_of(":=") == name.npos)
    return absl::OkStatus();
  return MakeError(ErrorCode::kInvalidRequest,
                   absl::StrCat("the name ", AsAbsl(name),
                                " is reserved for tokens or certificates"),
                   name.starts_with(kUserKind)
                       ? "leave out \"User:\""
                       : "choose a name other than \"token\", without "
                         "\"User:\", ':' and '='");
}

absl::Status CheckAnyUser(std::string_view name) {
  if (name.starts_with(kUserKind) || name.starts_with(kGroupKind) ||
      name.starts_with(kRoleKind)) {
    return MakeError(ErrorCode::kInvalidRequest,
                     "the name of the user begins with the kind of a principal",
                     "name one user, without \"User:\"");
  }
  return IsReserved(name) ? CheckCredentialName(name)
                          : CheckName("the name", name, kSubjectBytesMax);
}

absl::Status CheckAclPrincipal(std::string_view principal) {
  RETURN_IF_ERROR(
      CheckName("the name of the principal", AfterKind(principal),
                IsSubject(principal) ? kSubjectBytesMax : kNameBytesMax));
  if (principal.starts_with(kUserKind)) return absl::OkStatus();
  if (principal.starts_with(kGroupKind) || principal.starts_with(kRoleKind))
    return CheckCredentialName(AfterKind(principal));
  return MakeError(
      ErrorCode::kInvalidRequest,
      "the principal does not begin with a known kind",
      "write User:NAME, Group:NAME or Role:NAME, with the capital letter");
}

absl::Status CheckRoleMember(std::string_view principal) {
  if (principal.starts_with(kUserKind) || principal.starts_with(kGroupKind))
    return CheckCredentialName(AfterKind(principal));
  return MakeError(ErrorCode::kInvalidRequest,
                   "the member of a role is neither a user nor a group",
                   "write User:NAME or Group:NAME, with the capital letter");
}

bool IsSubject(std::string_view principal) {
  const std::string_view name = AfterKind(principal);
  return principal.starts_with(kUserKind) && name.find('=') < name.find(':');
}

absl::StatusOr<std::string> PrincipalOfCertificate(const std::string& name) {
  if (name.empty()) return kAnonymous;
  if (!IsReserved(name) && IsPrintable(name)) return kUserKind + name;
  return MakeError(
      ErrorCode::kUnauthenticated,
      "the name in the certificate is reserved, or has a control character",
      "use a certificate with another name");
}

std::string AliasOfCertificate(const std::string& name) {
  return !name.empty() && IsPrintable(name) ? kUserKind + name : "";
}

std::optional<std::string> CanonicalHost(const std::string& host) {
  in6_addr address{};
  std::array<char, INET6_ADDRSTRLEN> text{};
  if (!IsPrintable(host)) return std::nullopt;
  if (inet_pton(AF_INET, host.c_str(), &address) == 1) return host;
  if (inet_pton(AF_INET6, host.c_str(), &address) != 1) return std::nullopt;
  const std::string shortest =
      inet_ntop(AF_INET6, &address, text.data(), text.size());
  return IN6_IS_ADDR_V4MAPPED(&address)
             ? shortest.substr(shortest.rfind(':') + 1)
             : shortest;
}

std::string HostOfPeer(const std::string& peer) {
  if (!peer.starts_with('[')) return peer.substr(0, peer.rfind(':'));
  const std::string host = peer.substr(1, peer.find_first_of("%]") - 1);
  return CanonicalHost(host).value_or(host);
}

}  // namespace barnabas::access
