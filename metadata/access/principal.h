// The spelling of principals and addresses.
//
// The rules keep names from different kinds of credentials apart. Errors are
// INVALID_REQUEST.
#ifndef BARNABAS_METADATA_ACCESS_PRINCIPAL_H_
#define BARNABAS_METADATA_ACCESS_PRINCIPAL_H_

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace barnabas::access {

inline constexpr size_t kNameBytesMax = 255;
// For the subjects of certificates in ACLs, which are long in Kafka's spelling.
inline constexpr size_t kSubjectBytesMax = 1024;

inline constexpr char kUserKind[] = "User:";
inline constexpr char kGroupKind[] = "Group:";
inline constexpr char kRoleKind[] = "Role:";
inline constexpr char kAllUsers[] = "User:*";
inline constexpr char kAdminRole[] = "admin";
// With this user name, the password is a token.
inline constexpr char kTokenUser[] = "token";

// Accepts 1 to `bytes_max` bytes of UTF-8 without control characters. `what` is
// the subject of the message.
absl::Status CheckName(std::string_view what, std::string_view name,
                       size_t bytes_max = kNameBytesMax);
// The name of a user or group from any credential: also not "*" or "ANONYMOUS".
absl::Status CheckCredentialName(std::string_view name);
// The name of a user with a password: also no ':' or '=', and not "token".
absl::Status CheckPasswordUser(std::string_view name);
// The name of the user of any credential, also a long subject.
absl::Status CheckAnyUser(std::string_view name);
// "User:NAME", "User:*", "Group:NAME" or "Role:NAME".
absl::Status CheckAclPrincipal(std::string_view principal);
// "User:NAME" or "Group:NAME".
absl::Status CheckRoleMember(std::string_view principal);

// Whether it names the subject of a certificate, which no token can do.
bool IsSubject(std::string_view principal);
// `name` is from env::PeerCertificate. An empty one gives User:ANONYMOUS.
// Error: UNAUTHENTICATED.
absl::StatusOr<std::string> PrincipalOfCertificate(const std::string& name);
// Returns "" if no rule can have the name.
std::string AliasOfCertificate(const std::string& name);

// Returns the shortest form of an IP address, and IPv4 for a mapped address.
std::optional<std::string> CanonicalHost(const std::string& host);
// Returns that form for "10.0.0.1:5000" or "[::1]:5000".
std::string HostOfPeer(const std::string& peer);

}  // namespace barnabas::access

#endif  // BARNABAS_METADATA_ACCESS_PRINCIPAL_H_
